//! The key that each broker adds to a line.

pub(super) mod kafka;
pub(super) mod nats;
pub(super) mod sqs;

use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::message::{Message, MessageOrigin};
use serde::Serialize;
use serde_json::Value;

use self::kafka::ExportedRecord;
use self::nats::ExportedNatsParts;
use self::sqs::ExportedSqsParts;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum ExportedBrokerParts<'a, Bytes> {
    Record(ExportedRecord<&'a str, Bytes>),
    Sqs(ExportedSqsParts<&'a str>),
    Nats(ExportedNatsParts),
}

impl<'a, Bytes> ExportedBrokerParts<'a, Bytes> {
    pub(super) fn of(message: &'a Message, to_json: fn(&'a [u8]) -> Bytes) -> Option<Self> {
        match &message.origin {
            MessageOrigin::RabbitMq => None,
            MessageOrigin::Kafka(record) => Some(Self::Record(ExportedRecord::new(record, to_json))),
            MessageOrigin::Sqs(sqs) => Some(Self::Sqs(ExportedSqsParts::new(sqs, &message.properties))),
            MessageOrigin::Nats(nats) => Some(Self::Nats(ExportedNatsParts::new(nats))),
        }
    }

    /// Removes what is hidden with the body.
    pub(super) fn hide_content(&mut self) {
        match self {
            Self::Record(record) => record.key = None,
            Self::Sqs(parts) => parts.message_deduplication_id = None,
            Self::Nats(_) => {}
        }
    }
}

/// The broker's fields of a line that a page lists before the headers.
pub fn shown_broker_fields(line: &Value) -> impl Iterator<Item = (&String, &Value)> {
    BrokerKind::ALL.into_iter().flat_map(|broker| {
        let (key, is_shown): (&str, fn(&str, &Value) -> bool) = match broker {
            BrokerKind::RabbitMq => ("", |_, _| false),
            BrokerKind::Kafka => ("record", |name, _| ["key", "partition", "offset"].contains(&name)),
            BrokerKind::Sqs => ("sqs", |_, value| value.is_string()),
            BrokerKind::Nats => ("nats", |name, _| ["streamSequence", "deliveries"].contains(&name)),
        };
        line[key].as_object().into_iter().flatten().filter(move |(name, value)| is_shown(name, value))
    })
}

/// The data type that the sender has declared for a header of a line.
pub fn declared_header_type<'a>(line: &'a Value, header: &str) -> Option<&'a str> {
    line["sqs"]["attributeTypes"][header].as_str()
}
