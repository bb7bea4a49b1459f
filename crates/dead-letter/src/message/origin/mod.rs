//! The origin of a message: its broker, and what that broker knows of it beyond the fields of an AMQP message.
//!
//! Shared code asks these questions, and names no broker. Each match is exhaustive, so a new broker must answer all.

mod kafka;
mod nats;
mod nats_time;
mod sqs;
#[cfg(test)]
mod tests;

pub(crate) use self::kafka::{HeaderOrder, MatchedRows};
pub use self::kafka::{KafkaMetadata, OrderedHeader, OrderedValue, RecordPosition, RecordSource};
pub use self::nats::{AdvisoryKind, NatsMetadata};
pub use self::nats_time::NatsTime;
pub use self::sqs::{DeadLetterWriter, FIFO_SUFFIX, SqsMetadata, is_fifo};
use crate::message::broker::BrokerKind;

/// The broker from which a message was read. The metadata is boxed, so that it adds no size to other brokers' messages.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum MessageOrigin {
    #[default]
    RabbitMq,
    Kafka(Box<KafkaMetadata>),
    Sqs(Box<SqsMetadata>),
    Nats(Box<NatsMetadata>),
}

impl MessageOrigin {
    #[inline]
    pub fn broker(&self) -> BrokerKind {
        match self {
            Self::RabbitMq => BrokerKind::RabbitMq,
            Self::Kafka(_) => BrokerKind::Kafka,
            Self::Sqs(_) => BrokerKind::Sqs,
            Self::Nats(_) => BrokerKind::Nats,
        }
    }

    #[inline]
    pub fn is_rabbitmq(&self) -> bool {
        matches!(&self, Self::RabbitMq)
    }

    #[inline]
    pub fn kafka(&self) -> Option<&KafkaMetadata> {
        if let Self::Kafka(record) = self { Some(record) } else { None }
    }

    pub(crate) fn kafka_mut(&mut self) -> Option<&mut KafkaMetadata> {
        if let Self::Kafka(record) = self { Some(record) } else { None }
    }

    #[inline]
    pub fn sqs(&self) -> Option<&SqsMetadata> {
        if let Self::Sqs(sqs) = self { Some(sqs) } else { None }
    }

    pub(crate) fn sqs_mut(&mut self) -> Option<&mut SqsMetadata> {
        if let Self::Sqs(sqs) = self { Some(sqs) } else { None }
    }

    #[inline]
    pub fn nats(&self) -> Option<&NatsMetadata> {
        if let Self::Nats(nats) = self { Some(nats) } else { None }
    }

    pub(crate) fn nats_mut(&mut self) -> Option<&mut NatsMetadata> {
        if let Self::Nats(nats) = self { Some(nats) } else { None }
    }

    /// Whether a replayed copy has the same `message_id`. A record's id is its position, and a replay on NATS replaces it.
    pub fn id_survives_replay(&self) -> bool {
        match self {
            Self::RabbitMq | Self::Sqs(_) => true,
            Self::Kafka(_) | Self::Nats(_) => false,
        }
    }

    /// Whether the broker gives each sent message a new id, which dead-lettering keeps.
    pub fn is_identified_by_send(&self) -> bool {
        match self {
            Self::Sqs(_) => true,
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => false,
        }
    }

    /// Whether each header is one line of text, and a list stands for a repeated header.
    pub fn has_text_headers(&self) -> bool {
        match self {
            Self::Nats(_) => true,
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => false,
        }
    }

    /// Whether it is in a log, with a key and a value that can both be null.
    pub fn is_record(&self) -> bool {
        match self {
            Self::Kafka(_) => true,
            Self::RabbitMq | Self::Sqs(_) | Self::Nats(_) => false,
        }
    }

    pub fn is_tombstone(&self) -> bool {
        match self {
            Self::Kafka(record) => record.has_null_value,
            Self::RabbitMq | Self::Sqs(_) | Self::Nats(_) => false,
        }
    }

    /// The id of its topic, and its place there.
    pub fn log_position(&self) -> Option<(&str, RecordPosition)> {
        match self {
            Self::Kafka(record) => Some((&record.topic_id, record.position)),
            Self::RabbitMq | Self::Sqs(_) | Self::Nats(_) => None,
        }
    }

    /// The time that its producer has chosen, in milliseconds since 1970.
    pub fn log_timestamp(&self) -> Option<i64> {
        match self {
            Self::Kafka(record) => Some(record.timestamp),
            Self::RabbitMq | Self::Sqs(_) | Self::Nats(_) => None,
        }
    }

    /// The key of a record. Its topic keeps the order of the records that share it.
    pub fn ordering_key(&self) -> Option<&[u8]> {
        match self {
            Self::Kafka(record) => record.key.as_deref(),
            Self::RabbitMq | Self::Sqs(_) | Self::Nats(_) => None,
        }
    }

    pub fn group(&self) -> Option<&str> {
        match self {
            Self::Sqs(sqs) => sqs.group.as_deref(),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// The groups of a standard queue have no order, and hide no messages.
    pub fn ordered_group(&self) -> Option<&str> {
        match self {
            Self::Sqs(sqs) => sqs.group.as_deref().filter(|_| is_fifo(&sqs.queue_arn)),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// The trace context that the broker keeps apart from the headers.
    pub fn trace_header(&self) -> Option<&str> {
        match self {
            Self::Sqs(sqs) => sqs.trace.as_deref(),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// The data type that the sender has declared for a header.
    pub fn header_type(&self, name: &str) -> Option<&str> {
        match self {
            Self::Sqs(sqs) => sqs.listed_type(name),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// When its retention began by the broker's clock, in milliseconds since 1970.
    pub fn sent_at(&self) -> Option<u64> {
        match self {
            Self::Sqs(sqs) => sqs.sent_at,
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// When it was sent, in seconds since 1970, if the broker has moved it at an unrecorded later time.
    pub fn earliest_failure(&self) -> Option<u64> {
        match self {
            Self::Sqs(sqs) => sqs.source_arn.as_ref().and(sqs.sent_at).map(|millis| millis / 1_000),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => None,
        }
    }

    /// Whether a restore has replaced [`Self::earliest_failure`].
    pub fn was_sent_after_failure(&self) -> bool {
        match self {
            Self::Sqs(sqs) => sqs.writer == DeadLetterWriter::RedrivePolicy && sqs.source_arn.is_none(),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => false,
        }
    }

    /// When it arrived in the dead-letter queue by the broker's clock, in milliseconds since 1970.
    pub fn stored_at(&self) -> Option<u64> {
        match self {
            Self::Nats(nats) => Some(nats.stored_at.millis()),
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    /// The subject of the failed message, which no move changes; empty if unknown.
    pub fn subject(&self) -> Option<&str> {
        match self {
            Self::Nats(nats) => Some(&nats.subject),
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    /// The position of the failed message in the application's stream.
    pub fn stream_sequence(&self) -> Option<u64> {
        match self {
            Self::Nats(nats) => nats.stream_sequence,
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    pub fn deliveries(&self) -> Option<u64> {
        match self {
            Self::Nats(nats) => nats.deliveries,
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    pub fn dlq_sequence(&self) -> Option<u64> {
        match self {
            Self::Nats(nats) => Some(nats.sequence),
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => None,
        }
    }

    /// Whether Redrive's collector has copied it.
    pub fn is_collected(&self) -> bool {
        match self {
            Self::Nats(nats) => nats.kind.is_some(),
            Self::RabbitMq | Self::Kafka(_) | Self::Sqs(_) => false,
        }
    }

    /// Whether it is known to have only the headers of its producer.
    pub fn lacks_consumer_headers(&self) -> bool {
        match self {
            Self::Sqs(sqs) => sqs.writer == DeadLetterWriter::RedrivePolicy,
            Self::Nats(nats) => nats.kind.is_some(),
            Self::RabbitMq | Self::Kafka(_) => false,
        }
    }

    /// Whether only its sender says that it belongs to `target`, although the broker can record that.
    pub fn is_target_unverified(&self, target: &str) -> bool {
        match self {
            Self::Sqs(sqs) => sqs.source_arn.as_ref().and_then(|arn| arn.rsplit(':').next()) != Some(target),
            Self::RabbitMq | Self::Kafka(_) | Self::Nats(_) => false,
        }
    }
}
