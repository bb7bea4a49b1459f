//! How a message was dead-lettered: what the broker and the clients wrote into its headers.
//!
//! Guarantees: no header value causes a panic, and a malformed value counts as absent. The broker writes `x-death` and
//! `x-first-death-*` itself, but in a queue that applications publish to, any header may be forged, so these values
//! alone must never decide where a message goes.

use jiff::Timestamp;

use crate::message::{HeaderTable, HeaderValue, Message};
use crate::time::to_epoch_seconds;

/// The broker's list of deaths, the newest first.
const DEATHS: &str = "x-death";

/// The maximum number of entries to read; the broker keeps one for each queue and reason.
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
    /// How often this queue has dead-lettered it for this reason.
    pub count: u64,
    /// When that queue first dead-lettered it, in seconds since 1970.
    pub time: Option<u64>,
}

/// A message's dead-lettering timeline.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Deaths {
    /// The first death, as far as it is known.
    pub first: Option<Death>,
    /// The queue and the reason of the last death.
    pub last: Option<Death>,
    /// All entries, the newest first.
    pub entries: Vec<Death>,
    /// The latest time of all entries, in seconds since 1970. An entry holds the time of its *first* death, so the last
    /// death was at this time or later.
    pub time: Option<u64>,
}

/// Reads a message's dead-lettering timeline from its headers.
#[must_use]
pub fn deaths(message: &Message) -> Deaths {
    let entries = tables(message.properties.header(DEATHS)).map(entry).filter_map(known).collect();
    Deaths { first: first(message), last: last(message), entries, time: last_time(message) }
}

/// The last death, as [`Deaths::last`], without the rest.
pub fn last(message: &Message) -> Option<Death> {
    let newest = || tables(message.properties.header(DEATHS)).next();
    let read =
        |header, key| message.properties.header(header).and_then(text).or_else(|| text(newest()?.get(key)?));
    known(Death {
        queue: read("x-last-death-queue", "queue"),
        reason: read("x-last-death-reason", "reason"),
        ..Death::default()
    })
}

/// The queue of [`first`], without the rest.
pub fn first_queue(message: &Message) -> Option<String> {
    message.properties.header("x-first-death-queue").and_then(text).or_else(|| first(message)?.queue)
}

/// The queue of each entry.
pub fn queues(message: &Message) -> impl Iterator<Item = String> {
    tables(message.properties.header(DEATHS)).filter_map(|entry| text(entry.get("queue")?))
}

/// How often consumers have rejected a message, in all queues.
pub fn rejections(message: &Message) -> u64 {
    let entries = tables(message.properties.header(DEATHS));
    let rejected = entries.filter(|entry| entry.get("reason").and_then(text).as_deref() == Some("rejected"));
    rejected.filter_map(|entry| entry.get("count")?.as_count()).fold(0, u64::saturating_add)
}

/// The first death, as [`Deaths::first`], without the rest.
#[must_use]
pub fn first(message: &Message) -> Option<Death> {
    let properties = &message.properties;
    let text = |name: &str| properties.header(name).and_then(text);
    let queue = text("x-first-death-queue");
    let reason = text("x-first-death-reason");
    let tables = tables(properties.header(DEATHS));
    let listed = match queue {
        Some(_) => tables.map(entry).find(|death| death.queue == queue && death.reason == reason),
        None => tables.last().map(entry),
    };
    let listed = listed.unwrap_or_default();
    known(Death {
        queue: queue.or(listed.queue),
        reason: reason.or(listed.reason),
        exchange: text("x-first-death-exchange").or(listed.exchange),
        ..listed
    })
}

/// The latest time of all deaths, as [`Deaths::time`], without the rest.
#[must_use]
pub fn last_time(message: &Message) -> Option<u64> {
    tables(message.properties.header(DEATHS)).filter_map(time).max()
}

/// The earliest time of all deaths.
pub fn first_time(message: &Message) -> Option<u64> {
    tables(message.properties.header(DEATHS)).filter_map(time).min()
}

/// Whether a message was certainly dead-lettered after a time in milliseconds. The broker rounds down to seconds.
#[must_use]
pub fn is_after(message: &Message, time: Timestamp) -> bool {
    last_time(message).is_some_and(|seconds| seconds > to_epoch_seconds(time))
}

/// How often a message was delivered, as quorum queues count; the number rises with each
/// delivery, including those that only inspect the message.
#[must_use]
pub fn delivery_count(message: &Message) -> Option<u64> {
    let header = |name| message.properties.header(name).and_then(HeaderValue::as_count);
    header("x-acquired-count").or_else(|| header("x-delivery-count"))
}

fn known(death: Death) -> Option<Death> {
    (death != Death::default()).then_some(death)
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
    let text = |name: &str| table.get(name).and_then(text);
    Death {
        queue: text("queue"),
        reason: text("reason"),
        exchange: text("exchange"),
        routing_keys: routing_keys(table),
        count: table.get("count").and_then(HeaderValue::as_count).unwrap_or_default(),
        time: time(table),
    }
}

/// Clients that publish a copy may write a string as a byte array.
fn text(value: &HeaderValue) -> Option<String> {
    match value {
        HeaderValue::Bytes(bytes) => String::from_utf8(bytes.clone()).ok(),
        value => value.as_text().map(str::to_owned),
    }
}

fn time(table: &HeaderTable) -> Option<u64> {
    table.get("time")?.as_time()
}

fn routing_keys(table: &HeaderTable) -> Vec<String> {
    let Some(HeaderValue::Array(keys)) = table.get("routing-keys") else { return Vec::new() };
    keys.iter().filter_map(text).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::Properties;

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
    fn first_death_headers_select_the_entry_and_time_is_the_latest() {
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
        assert_eq!((found.last.unwrap().reason.as_deref(), found.time), (Some("rejected"), Some(200)));
    }

    #[test]
    fn first_and_last_death_fall_back_to_the_oldest_and_newest_entry() {
        let entries = vec![death("b", "expired", "x", "k", 7), death("a", "rejected", "y", "l", 5)];
        let found = deaths(&message([("x-death", HeaderValue::Array(entries))]));
        assert_eq!(found.first.and_then(|death| death.queue).as_deref(), Some("a"));
        assert_eq!(found.last.unwrap().reason.as_deref(), Some("expired"));
    }

    #[test]
    fn malformed_death_headers_count_as_absent() {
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
}
