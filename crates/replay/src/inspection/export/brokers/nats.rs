//! The key `nats`, with the parts of a NATS message that the other keys of a line can't hold.

use serde::{Deserialize, Serialize};

use crate::message::broker::RESERVED_HEADER;
use crate::message::{Message, Properties};
use crate::nats::format::{AdvisoryKind, NatsTime, NatsView, to_message};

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
    /// `None` for a message that is not from NATS.
    pub(crate) fn of(properties: &Properties) -> Option<Self> {
        let view = NatsView::of(properties)?;
        Some(Self {
            consumer: view.work_queue.to_owned(),
            sequence: view.sequence,
            stored_at: view.stored_at,
            failed_at: view.failed_at,
            reason: view.kind,
            stream_sequence: view.stream_sequence,
            published_at: view.published_at,
            deliveries: view.deliveries,
        })
    }

    pub(crate) fn attach_to(self, mut line: Message) -> Result<Message, InvalidNatsLine> {
        let headers = line.properties.headers.take().unwrap_or_default();
        if headers.contains_key(RESERVED_HEADER) || !line.exchange.is_empty() {
            return Err(InvalidNatsLine::OtherBroker);
        }
        let view = NatsView {
            work_queue: &self.consumer,
            sequence: self.sequence,
            stored_at: self.stored_at,
            subject: &line.routing_key,
            failed_at: self.failed_at,
            kind: self.reason,
            stream_sequence: self.stream_sequence,
            published_at: self.published_at,
            deliveries: self.deliveries,
        };
        let message = to_message(view, headers, line.body);
        let derived = Properties { headers: None, ..message.properties.clone() };
        if line.properties != derived && line.properties != Properties::default() {
            return Err(InvalidNatsLine::Property);
        }
        Ok(message)
    }
}
