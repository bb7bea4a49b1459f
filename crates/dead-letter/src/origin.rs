//! Where a message was first published, as Redrive, the broker and the common client libraries record it.
//!
//! Every client that may publish can forge these headers. So an origin that is used as a target must be checked
//! against the allowed exchanges.

use redrive_topology::names::MAX_NAME_BYTES;

pub use crate::framework::OriginWitness;
use crate::framework::{self, FAILURE_STAMP};
use crate::message::death::{self, Death};
use crate::message::header_types::read_list;
use crate::message::{HeaderValue, Message};

/// Headers in which a replayed message keeps its origin.
pub mod header {
    /// The queue in which it was first dead-lettered.
    pub const QUEUE: &str = "x-redrive-origin-queue";
    /// The exchange that it was first published to.
    pub const EXCHANGE: &str = "x-redrive-origin-exchange";
    /// The routing keys that it was first published with, a list.
    pub const KEYS: &str = "x-redrive-origin-keys";
    /// Why it was first dead-lettered.
    pub const REASON: &str = "x-redrive-origin-reason";
    /// When it was first dead-lettered, a timestamp.
    pub const TIME: &str = "x-redrive-origin-time";
    /// When it first failed, a timestamp. Absent if the origin's time is the same.
    pub(crate) const FIRST_FAILURE: &str = "x-redrive-first-failure";
    /// The user who first published it. The property `user_id` can only name the replay's user.
    pub const USER_ID: &str = "x-redrive-origin-user-id";
    /// On a set-aside or restored message: the exchange through which it had reached its dead-letter queue.
    pub const ARRIVAL_EXCHANGE: &str = "x-redrive-arrival-exchange";
    /// On a set-aside or restored message: the routing key with which it had reached its dead-letter queue.
    pub const ARRIVAL_KEY: &str = "x-redrive-arrival-key";
}

/// Where a message was first published.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Origin {
    /// The exchange; empty for the default one.
    pub exchange: String,
    /// The routing key.
    pub routing_key: String,
    /// What recorded this origin.
    pub witness: OriginWitness,
}

impl Origin {
    /// Whether the message can be published to its origin unchanged: an envelope can't.
    #[must_use]
    pub fn is_direct(&self) -> bool {
        self.witness != OriginWitness::EasyNetQ
    }
}

/// The origin of a message, from the first [`OriginWitness`], in declaration order, that has an exchange and a routing
/// key.
#[must_use]
pub fn origin(message: &Message) -> Option<Origin> {
    if message.origin.subject().is_some() {
        return (!message.routing_key.is_empty()).then(|| by_arrival(message));
    }
    by_redrive(message).or_else(|| by_broker(message)).or_else(|| by_framework(message))
}

/// The origin of a message that an alternate exchange has collected.
pub fn by_arrival(message: &Message) -> Origin {
    let (exchange, routing_key) = arrival(message);
    Origin {
        exchange: exchange.to_owned(),
        routing_key: routing_key.to_owned(),
        witness: OriginWitness::Broker,
    }
}

/// The exchange and the routing key with which a message has reached its dead-letter queue, even if it was set aside.
pub fn arrival(message: &Message) -> (&str, &str) {
    let text = |name| message.properties.header(name)?.as_text().filter(|text| text.len() <= MAX_NAME_BYTES);
    let recorded = text(header::ARRIVAL_EXCHANGE).zip(text(header::ARRIVAL_KEY));
    // On NATS, a restored message keeps its subject.
    let may_have_moved = message.exchange.is_empty() && message.origin.subject().is_none();
    recorded.filter(|_| may_have_moved).unwrap_or((&message.exchange, &message.routing_key))
}

fn text(message: &Message, name: &str) -> Option<String> {
    message.properties.header(name).and_then(HeaderValue::as_text).map(str::to_owned)
}

fn by_redrive(message: &Message) -> Option<Origin> {
    let exchange = text(message, header::EXCHANGE)?;
    let routing_key = read_list(message.properties.header(header::KEYS)?)?.into_iter().next()?;
    Some(Origin { exchange, routing_key, witness: OriginWitness::Redrive })
}

/// The first death, unless it was in a delay queue to which a consumer has published a copy by that queue's name.
pub fn first_failure(message: &Message) -> Option<Death> {
    let is_expiry = |death: &Death| death.reason.as_deref() == Some("expired");
    let first = death::first(message)?;
    if !is_expiry(&first) || first.routing_keys.first() != first.queue.as_ref() {
        return Some(first);
    }
    let later = death::deaths(message)
        .entries
        .into_iter()
        .rfind(|death| !is_expiry(death) && death.queue != first.queue);
    match (later, by_framework(message)) {
        (Some(later), Some(Origin { exchange, routing_key, .. })) => {
            Some(Death { exchange: Some(exchange), routing_keys: vec![routing_key], ..later })
        }
        (Some(later), None) => Some(later),
        // Without a sign of a later delivery, it may have expired in its work queue.
        (None, _) => FAILURE_STAMP.read(message).is_none().then_some(first),
    }
}

fn by_broker(message: &Message) -> Option<Origin> {
    let Death { exchange, routing_keys, .. } = first_failure(message)?;
    let routing_key = routing_keys.into_iter().next()?;
    Some(Origin { exchange: exchange?, routing_key, witness: OriginWitness::Broker })
}

/// The exchange and the routing key with which the failed consumer has received the message.
pub fn by_framework(message: &Message) -> Option<Origin> {
    let recorded = framework::formats_with(message, |row| row.origin.is_some()).filter_map(|row| {
        let (witness, exchange, key) = row.origin?;
        let routing_key = key.map_or(Some(String::new()), |key| key.read_text(message))?;
        Some(Origin { exchange: exchange.read_text(message)?, routing_key, witness })
    });
    recorded.min_by_key(|origin| origin.witness)
}

/// The first death, which an earlier replay may have recorded.
pub(crate) fn first_death(message: &Message) -> Option<Death> {
    let Some(Origin { routing_key, .. }) = by_redrive(message) else { return death::first(message) };
    let queue = text(message, header::QUEUE);
    let reason = text(message, header::REASON);
    Some(Death { queue, reason, routing_keys: vec![routing_key], ..Death::default() })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::{HeaderTable, Properties};

    fn message(headers: impl IntoIterator<Item = (&'static str, HeaderValue)>) -> Message {
        let headers = headers.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
        Message {
            properties: Properties { headers: Some(headers), ..Properties::default() },
            ..Message::default()
        }
    }

    fn list(key: &str) -> HeaderValue {
        HeaderValue::Array(vec![HeaderValue::from(key)])
    }

    fn found(message: &Message) -> Option<(String, String, OriginWitness)> {
        origin(message).map(|origin| (origin.exchange, origin.routing_key, origin.witness))
    }

    fn expected(
        exchange: &str,
        key: &str,
        witness: OriginWitness,
    ) -> Option<(String, String, OriginWitness)> {
        Some((exchange.to_owned(), key.to_owned(), witness))
    }

    #[test]
    fn origin_comes_from_redrive_then_the_broker_then_frameworks() {
        let death = HeaderValue::Table(HeaderTable::from([
            ("exchange".to_owned(), HeaderValue::from("by-broker")),
            ("routing-keys".to_owned(), list("b")),
        ]));
        let mut headers = vec![
            (header::EXCHANGE, HeaderValue::from("by-redrive")),
            (header::KEYS, list("r")),
            ("x-death", HeaderValue::Array(vec![death])),
            ("x-rabbitkit-original-exchange", HeaderValue::from("by-kit")),
            ("x-rabbitkit-original-routing-key", HeaderValue::from("k")),
            ("x-original-exchange", HeaderValue::from("by-spring")),
            ("x-original-routingKey", HeaderValue::from("s")),
            ("MT-Fault-InputAddress", HeaderValue::from("rabbitmq://host:5672/vhost/by-mt?durable=true")),
        ];
        let order = [
            (2, expected("by-redrive", "r", OriginWitness::Redrive)),
            (1, expected("by-broker", "b", OriginWitness::Broker)),
            (2, expected("by-kit", "k", OriginWitness::Rabbitkit)),
            (2, expected("by-spring", "s", OriginWitness::Spring)),
            (1, expected("by-mt", "", OriginWitness::MassTransit)),
        ];
        for (used, expected) in order {
            assert_eq!(found(&message(headers.clone())), expected);
            headers.drain(..used);
        }
        assert_eq!(found(&message(headers)), None);
    }

    #[test]
    fn easynetq_envelope_has_an_origin_that_is_not_direct() {
        let mut message = message([]);
        message.properties.kind = Some("EasyNetQ.SystemMessages.Error, EasyNetQ".to_owned());
        message.body = br#"{"RoutingKey":"k","Exchange":"e","Message":"{}"}"#.to_vec();
        let found = origin(&message);
        assert!(found.as_ref().is_some_and(|origin| !origin.is_direct()));
        assert_eq!(found.map(|origin| origin.exchange).as_deref(), Some("e"));
        for body in ["", "{", "[]", r#"{"Exchange":1}"#] {
            message.body = body.as_bytes().to_vec();
            assert_eq!(origin(&message), None, "{body}");
        }
    }

    #[test]
    fn incomplete_origin_headers_give_no_origin() {
        for name in [header::EXCHANGE, "x-rabbitkit-original-exchange", "x-original-routingKey"] {
            assert_eq!(found(&message([(name, HeaderValue::from("x"))])), None, "{name}");
        }
        for address in ["", "queue", "/queue", "rabbitmq://host/", "a/b"] {
            assert_eq!(
                found(&message([("MT-Fault-InputAddress", HeaderValue::from(address))])),
                None,
                "{address}"
            );
        }
    }
}
