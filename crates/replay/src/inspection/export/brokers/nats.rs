//! The key `nats`, with the parts of a NATS message that the other keys of a line can't hold.

use redrive_dead_letter::message::origin::{AdvisoryKind, NatsMetadata, NatsTime};
use redrive_dead_letter::message::{Message, Properties};
use redrive_dead_letter::nats::format::to_message;
use serde::{Deserialize, Serialize};

/// The subject is the line's routing key.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub(crate) struct ExportedNatsParts {
    /// `STREAM.CONSUMER`.
    consumer: String,
    sequence: u64,
    stored_at: NatsTime,
    failed_at: NatsTime,
    #[serde(skip_serializing_if = "Option::is_none")]
    reason: Option<AdvisoryKind>,
    #[serde(skip_serializing_if = "Option::is_none")]
    stream_sequence: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    published_at: Option<NatsTime>,
    #[serde(skip_serializing_if = "Option::is_none")]
    deliveries: Option<u64>,
}

/// A part of a line that a restore could only drop.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InvalidNatsLine {
    #[error("a NATS message has no exchange, no key record or sqs, and no header without a name: remove it")]
    OtherBroker,
    #[error(
        "the properties of a NATS message only repeat its headers and nats.publishedAt: edit those, and write \"properties\":{{}}"
    )]
    Property,
}

impl ExportedNatsParts {
    pub(crate) fn new(nats: &NatsMetadata) -> Self {
        Self {
            consumer: nats.work_queue.clone(),
            sequence: nats.sequence,
            stored_at: nats.stored_at,
            failed_at: nats.failed_at,
            reason: nats.kind,
            stream_sequence: nats.stream_sequence,
            published_at: nats.published_at,
            deliveries: nats.deliveries,
        }
    }

    pub(crate) fn attach_to(self, mut line: Message) -> Result<Message, InvalidNatsLine> {
        let headers = line.properties.headers.take().unwrap_or_default();
        if !line.origin.is_rabbitmq() || headers.contains_key("") || !line.exchange.is_empty() {
            return Err(InvalidNatsLine::OtherBroker);
        }
        let nats = NatsMetadata {
            work_queue: self.consumer,
            sequence: self.sequence,
            stored_at: self.stored_at,
            subject: line.routing_key,
            failed_at: self.failed_at,
            kind: self.reason,
            stream_sequence: self.stream_sequence,
            published_at: self.published_at,
            deliveries: self.deliveries,
        };
        let message = to_message(nats, headers, line.body);
        let derived = Properties { headers: None, ..message.properties.clone() };
        if line.properties != derived && line.properties != Properties::default() {
            return Err(InvalidNatsLine::Property);
        }
        Ok(message)
    }
}
