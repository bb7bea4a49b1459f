//! The typed origin of a dead letter: what its broker knows of it beyond the fields of a message.
//!
//! Shared code asks these questions, and names no broker. Each match is exhaustive, so a new broker must answer all.

pub(crate) mod kafka;
pub(crate) mod nats;
pub(crate) mod nats_time;
pub(crate) mod sqs;

use crate::message::Properties;
use crate::message::broker::BrokerKind;
use crate::message::origin::kafka::{RecordPosition, RecordView};
use crate::message::origin::sqs::{DeadLetterWriter, SqsView, is_fifo};
use crate::nats::format::NatsView;

#[derive(Clone, Copy, Debug)]
pub enum BrokerView<'a> {
    RabbitMq,
    Kafka(RecordView<'a>),
    Sqs(SqsView<'a>),
    Nats(NatsView<'a>),
}

impl<'a> BrokerView<'a> {
    #[inline]
    pub fn of(properties: &'a Properties) -> Self {
        match BrokerKind::of(properties) {
            BrokerKind::RabbitMq => Self::RabbitMq,
            BrokerKind::Kafka => Self::Kafka(RecordView::of(properties).unwrap_or_default()),
            BrokerKind::Sqs => Self::Sqs(SqsView::of(properties).unwrap_or_default()),
            BrokerKind::Nats => Self::Nats(NatsView::of(properties).unwrap_or_default()),
        }
    }

    /// Whether a replayed copy has the same `message_id`. A record's id is its position, and a replay on NATS replaces it.
    pub fn id_survives_replay(self) -> bool {
        match self {
            Self::RabbitMq | Self::Sqs(_) => true,
            Self::Kafka(_) | Self::Nats(_) => false,
        }
    }

    /// Whether the broker gives each sent message a new id, which dead-lettering keeps.
    pub fn is_identified_by_send(self) -> bool {
        match self {
            Self::Sqs(_) => true,
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => false,
        }
    }

    /// Whether each header is one line of text, and a list stands for a repeated header.
    pub fn has_text_headers(self) -> bool {
        match self {
            Self::Nats(_) => true,
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => false,
        }
    }

    /// Whether it is in a log, with a key and a value that can both be null.
    pub fn is_record(self) -> bool {
        match self {
            Self::Kafka(_) => true,
            Self::RabbitMq | Self::Sqs(_) | Self::Nats(_) => false,
        }
    }

    pub fn is_tombstone(self) -> bool {
        match self {
            Self::Kafka(record) => record.has_null_value,
            Self::RabbitMq | Self::Sqs(_) | Self::Nats(_) => false,
        }
    }

    /// The id of its topic, and its place there.
    pub fn log_position(self) -> Option<(&'a str, RecordPosition)> {
        match self {
            Self::Kafka(record) => Some((record.topic_id, record.position)),
            Self::RabbitMq | Self::Sqs(_) | Self::Nats(_) => None,
        }
    }

    /// The time that its producer has chosen, in milliseconds since 1970.
    pub fn log_timestamp(self) -> Option<i64> {
        match self {
            Self::Kafka(record) => Some(record.timestamp),
            Self::RabbitMq | Self::Sqs(_) | Self::Nats(_) => None,
        }
    }

    /// The key of a record. Its topic keeps the order of the records that share it.
    pub fn ordering_key(self) -> Option<&'a [u8]> {
        match self {
            Self::Kafka(record) => record.key,
            Self::RabbitMq | Self::Sqs(_) | Self::Nats(_) => None,
        }
    }

    pub fn group(self) -> Option<&'a str> {
        match self {
            Self::Sqs(view) => view.group,
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// The groups of a standard queue have no order, and hide no messages.
    pub fn ordered_group(self) -> Option<&'a str> {
        match self {
            Self::Sqs(view) => view.group.filter(|_| is_fifo(view.queue_arn)),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// The trace context that the broker keeps apart from the headers.
    pub fn trace_header(self) -> Option<&'a str> {
        match self {
            Self::Sqs(view) => view.trace,
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// The data type that the sender has declared for a header.
    pub fn header_type(self, name: &str) -> Option<&'a str> {
        match self {
            Self::Sqs(view) => view.listed_type(name),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// When its retention began by the broker's clock, in milliseconds since 1970.
    pub fn sent_at(self) -> Option<u64> {
        match self {
            Self::Sqs(view) => view.sent_at,
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// When it was sent, in seconds since 1970, if the broker has moved it at an unrecorded later time.
    pub fn earliest_failure(self) -> Option<u64> {
        match self {
            Self::Sqs(view) => view.source_arn.and(view.sent_at).map(|millis| millis / 1_000),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// Whether a restore has replaced [`Self::earliest_failure`].
    pub fn was_sent_after_failure(self) -> bool {
        match self {
            Self::Sqs(view) => view.writer == DeadLetterWriter::RedrivePolicy && view.source_arn.is_none(),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => false,
        }
    }

    /// When it arrived in the dead-letter queue by the broker's clock, in milliseconds since 1970.
    pub fn stored_at(self) -> Option<u64> {
        match self {
            Self::Nats(view) => Some(view.stored_at.millis()),
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    /// The subject of the failed message, which no move changes; empty if unknown.
    pub fn subject(self) -> Option<&'a str> {
        match self {
            Self::Nats(view) => Some(view.subject),
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    /// The position of the failed message in the application's stream.
    pub fn stream_sequence(self) -> Option<u64> {
        match self {
            Self::Nats(view) => view.stream_sequence,
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    pub fn deliveries(self) -> Option<u64> {
        match self {
            Self::Nats(view) => view.deliveries,
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    pub fn dlq_sequence(self) -> Option<u64> {
        match self {
            Self::Nats(view) => Some(view.sequence),
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    /// Whether Redrive's collector has copied it.
    pub fn is_collected(self) -> bool {
        match self {
            Self::Nats(view) => view.kind.is_some(),
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => false,
        }
    }

    /// Whether it is known to have only the headers of its producer.
    pub fn lacks_consumer_headers(self) -> bool {
        match self {
            Self::Sqs(view) => view.writer == DeadLetterWriter::RedrivePolicy,
            Self::Nats(view) => view.kind.is_some(),
            Self::RabbitMq | Self::Kafka(_) => false,
        }
    }

    /// Whether only its sender says that it belongs to `target`, although the broker can record that.
    pub fn is_target_unverified(self, target: &str) -> bool {
        match self {
            Self::Sqs(view) => view.source_arn.and_then(|arn| arn.rsplit(':').next()) != Some(target),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => false,
        }
    }
}
