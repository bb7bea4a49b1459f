//! How a message was dead-lettered: what the broker and the clients wrote into its headers.
//!
//! Guarantees: whatever a header holds, nothing panics; what is malformed counts as absent.
//! The broker writes `x-death` and `x-first-death-*` itself, but in a queue that applications
//! publish to, every header may be forged: none of this may decide alone where a message goes.

use super::error_type;
use super::message::{HeaderTable, HeaderValue, Message};

/// The broker's list of deaths, the newest first.
const DEATHS: &str = "x-death";

/// The most entries that are read; the broker keeps one for each queue and reason.
const MAX_DEATHS: usize = 1_000;

/// One entry of `x-death`: all deaths in one queue for one reason.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Death {
    /// The queue that dead-lettered it.
    pub queue: Option<String>,
    /// Why, such as `rejected` or `expired`.
    pub reason: Option<String>,
    /// The exchange that it had been published to.
    pub exchange: Option<String>,
    /// The routing keys that it had been published with, CC included.
    pub routing_keys: Vec<String>,
    /// When that queue first dead-lettered it, in seconds since 1970.
    pub time: Option<u64>,
}

/// What is known of a message's deaths.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deaths {
    /// The first one, as far as it is known.
    pub first: Option<Death>,
    /// Why it was last dead-lettered.
    pub last_reason: Option<String>,
    /// The latest time of all entries, in seconds since 1970. An entry holds the time of its
    /// *first* death, so that the last death was at this time or later.
    pub time: Option<u64>,
}

/// What failures are counted by in a plan; each part is absent where no client wrote it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Class {
    /// Why it was last dead-lettered.
    pub reason: Option<String>,
    /// The type of the error that it met.
    pub error_type: Option<String>,
    /// The header `x-opt-category`.
    pub category: Option<String>,
    /// The header `x-error-stack-hash`.
    pub stack_hash: Option<String>,
}

/// Reads a message's dead-lettering history from its headers.
#[must_use]
pub fn deaths(message: &Message) -> Deaths {
    let properties = &message.properties;
    let text = |name: &str| properties.header(name).and_then(HeaderValue::as_text).map(str::to_owned);
    let entries = entries(properties.header(DEATHS));
    let queue = text("x-first-death-queue");
    let reason = text("x-first-death-reason");
    let exchange = text("x-first-death-exchange");
    let named = |death: &&Death| death.queue == queue && death.reason == reason;
    let listed = match queue {
        Some(_) => entries.iter().find(named),
        None => entries.last(),
    };
    let listed = listed.cloned().unwrap_or_default();
    let first = Death {
        queue: queue.or(listed.queue),
        reason: reason.or(listed.reason),
        exchange: exchange.or(listed.exchange),
        ..listed
    };
    Deaths {
        first: (first != Death::default()).then_some(first),
        last_reason: text("x-last-death-reason").or_else(|| entries.first()?.reason.clone()),
        time: last_time(message),
    }
}

/// The latest time of all deaths, as [`Deaths::time`], without the rest.
#[must_use]
pub fn last_time(message: &Message) -> Option<u64> {
    tables(message.properties.header(DEATHS)).filter_map(time).max()
}

/// When a message entered the queue that it is in, in seconds since 1970: its last death,
/// else the time that its publisher wrote.
#[must_use]
pub fn entered(message: &Message) -> Option<u64> {
    last_time(message).or(message.properties.timestamp)
}

/// How often a message was delivered, as quorum queues count; the number rises with each
/// delivery, including those that only inspect the message.
#[must_use]
pub fn delivery_count(message: &Message) -> Option<u64> {
    let header = |name| message.properties.header(name).and_then(HeaderValue::as_count);
    header("x-acquired-count").or_else(|| header("x-delivery-count"))
}

/// What a message's failure is counted by.
#[must_use]
pub fn class(message: &Message) -> Class {
    let header = |name| message.properties.header(name).and_then(HeaderValue::printed);
    Class {
        reason: deaths(message).last_reason,
        error_type: error_type::error_type(message),
        category: header("x-opt-category"),
        stack_hash: header("x-error-stack-hash"),
    }
}

fn entries(header: Option<&HeaderValue>) -> Vec<Death> {
    tables(header).map(entry).collect()
}

fn tables(header: Option<&HeaderValue>) -> impl Iterator<Item = &HeaderTable> {
    let entries = match header {
        Some(HeaderValue::Array(entries)) => entries.as_slice(),
        _ => &[],
    };
    entries.iter().take(MAX_DEATHS).filter_map(|entry| match entry {
        HeaderValue::Table(table) => Some(table),
        _ => None,
    })
}

fn entry(table: &HeaderTable) -> Death {
    let text = |name: &str| table.get(name).and_then(HeaderValue::as_text).map(str::to_owned);
    Death {
        queue: text("queue"),
        reason: text("reason"),
        exchange: text("exchange"),
        routing_keys: routing_keys(table),
        time: time(table),
    }
}

fn time(table: &HeaderTable) -> Option<u64> {
    match table.get("time") {
        Some(HeaderValue::Timestamp(seconds)) => Some(*seconds),
        _ => None,
    }
}

fn routing_keys(table: &HeaderTable) -> Vec<String> {
    let Some(HeaderValue::Array(keys)) = table.get("routing-keys") else { return Vec::new() };
    keys.iter().filter_map(HeaderValue::as_text).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay::message::Properties;

    fn death(queue: &str, reason: &str, exchange: &str, key: &str, time: u64) -> HeaderValue {
        HeaderValue::Table(HeaderTable::from([
            ("queue".to_owned(), HeaderValue::from(queue)),
            ("reason".to_owned(), HeaderValue::from(reason)),
            ("exchange".to_owned(), HeaderValue::from(exchange)),
            ("routing-keys".to_owned(), HeaderValue::Array(vec![HeaderValue::from(key)])),
            ("count".to_owned(), HeaderValue::I64(1)),
            ("time".to_owned(), HeaderValue::Timestamp(time)),
        ]))
    }

    fn message(headers: impl IntoIterator<Item = (&'static str, HeaderValue)>) -> Message {
        let headers = headers.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        Message {
            properties: Properties { headers: Some(headers), ..Properties::default() },
            ..Message::default()
        }
    }

    #[test]
    fn the_first_death_is_looked_up_and_the_latest_time_counts() {
        let message = message([
            (
                "x-death",
                HeaderValue::Array(vec![
                    death("orders.retry.0", "expired", "orders.dlx", "orders.created", 200),
                    death("orders", "rejected", "shop", "orders.created", 100),
                ]),
            ),
            ("x-first-death-queue", HeaderValue::from("orders")),
            ("x-first-death-reason", HeaderValue::from("rejected")),
            ("x-first-death-exchange", HeaderValue::from("shop")),
            ("x-last-death-reason", HeaderValue::from("rejected")),
        ]);
        let found = deaths(&message);
        let first = found.first.expect("a first death");
        assert_eq!((first.queue.as_deref(), first.exchange.as_deref()), (Some("orders"), Some("shop")));
        assert_eq!((first.routing_keys, first.time), (vec!["orders.created".to_owned()], Some(100)));
        assert_eq!((found.last_reason.as_deref(), found.time), (Some("rejected"), Some(200)));
    }

    #[test]
    fn without_the_short_headers_the_oldest_entry_is_the_first_and_the_newest_the_last() {
        let entries = vec![death("b", "expired", "x", "k", 7), death("a", "rejected", "y", "l", 5)];
        let found = deaths(&message([("x-death", HeaderValue::Array(entries))]));
        assert_eq!(found.first.and_then(|death| death.queue).as_deref(), Some("a"));
        assert_eq!(found.last_reason.as_deref(), Some("expired"));
    }

    #[test]
    fn what_is_malformed_counts_as_absent() {
        let odd = [
            HeaderValue::from("text"),
            HeaderValue::Void,
            HeaderValue::Array(vec![HeaderValue::from("text"), HeaderValue::I64(1)]),
            HeaderValue::Array(vec![HeaderValue::Table(HeaderTable::from([
                ("queue".to_owned(), HeaderValue::I64(1)),
                ("routing-keys".to_owned(), HeaderValue::from("no list")),
                ("time".to_owned(), HeaderValue::from("yesterday")),
            ]))]),
            HeaderValue::Array(vec![HeaderValue::Table(HeaderTable::new())]),
        ];
        for odd in odd {
            assert_eq!(deaths(&message([("x-death", odd.clone())])), Deaths::default(), "{odd:?}");
        }
        let odd = message([("x-first-death-queue", HeaderValue::Text(vec![0xFF]))]);
        assert_eq!(deaths(&odd), Deaths::default());
        assert_eq!(deaths(&Message::default()), Deaths::default());
    }

    #[test]
    fn a_message_without_deaths_entered_when_it_was_published() {
        let mut message = message([]);
        assert_eq!(entered(&message), None);
        message.properties.timestamp = Some(9);
        assert_eq!(entered(&message), Some(9));
        let died = HeaderValue::Array(vec![death("a", "rejected", "y", "l", 5)]);
        message.properties.headers = Some(HeaderTable::from([("x-death".to_owned(), died)]));
        assert_eq!(entered(&message), Some(5));
    }

    #[test]
    fn failures_are_told_apart_by_what_clients_wrote() {
        let message = message([
            ("x-error-type", HeaderValue::from("Timeout")),
            ("x-opt-category", HeaderValue::I32(7)),
            ("x-error-stack-hash", HeaderValue::Table(HeaderTable::new())),
            ("x-delivery-count", HeaderValue::I64(3)),
        ]);
        let class = class(&message);
        assert_eq!((class.error_type.as_deref(), class.category.as_deref()), (Some("Timeout"), Some("7")));
        assert_eq!((class.stack_hash, class.reason), (None, None));
        assert_eq!(delivery_count(&message), Some(3));
    }
}
