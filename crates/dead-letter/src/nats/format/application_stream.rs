//! The settings and the messages of a stream to which an application publishes its own dead letters.

use super::dead_letter::{MESSAGE_ID, read_headers, to_message};
use super::desired::OWNER_KEY;
use super::headers::{NatsHeaders, PublishRefusal, is_server_header};
use super::settings::{StreamConfig, StreamRetention};
use super::stored::{NewStreamMessage, StoredMessage};
use crate::message::origin::NatsMetadata;
use crate::message::{Message, MessageOrigin, Properties};
use crate::topic_names::is_dead_letter_name;

/// A restored message has its `Nats-Msg-Id` in this header, which the server ignores.
const RESTORED_ID: &str = "Redrive-Original-Nats_Msg_Id";

/// Whether a stream can be meant as a dead-letter queue although it has consumers. Any other holds their work.
pub fn may_name_failures(stream: &str) -> bool {
    let words = ["failed", "failures", "error", "errors", "parked", "quarantine", "rejected"];
    is_dead_letter_name(stream)
        || stream.to_ascii_lowercase().split(['_', '-']).any(|word| words.contains(&word))
}

impl StreamConfig {
    /// False for Redrive's own streams, key-value buckets and object stores.
    pub fn is_of_application(&self) -> bool {
        let is_bucket =
            self.subjects.iter().any(|subject| subject.starts_with("$KV.") || subject.starts_with("$O."));
        !is_bucket && !self.metadata.contains_key(OWNER_KEY)
    }

    pub fn has_dead_letter_name(&self) -> bool {
        self.is_of_application() && is_dead_letter_name(&self.name)
    }

    /// The setting with which it can drop a message although it has room.
    pub fn dropping_setting(&self) -> Option<&'static str> {
        let settings = [
            (self.retention == StreamRetention::Interest, "interest retention"),
            (self.max_msgs_per_subject > 0 && !self.discard_new_per_subject, "max_msgs_per_subject"),
            (self.no_ack, "no_ack"),
        ];
        settings.into_iter().find_map(|(is_set, name)| is_set.then_some(name))
    }

    /// The setting that forbids deleting its messages.
    pub fn undeletable_setting(&self) -> Option<&'static str> {
        [(self.sealed, "sealed"), (self.deny_delete, "deny_delete")]
            .into_iter()
            .find_map(|(is_set, name)| is_set.then_some(name))
    }
}

impl StoredMessage {
    pub fn into_application_message(self) -> Message {
        let nats = NatsMetadata {
            sequence: self.sequence,
            stored_at: self.time,
            subject: self.subject,
            failed_at: self.time,
            ..NatsMetadata::default()
        };
        let mut headers = read_headers(self.headers);
        if let Some(id) = headers.remove(RESTORED_ID) {
            headers.entry(MESSAGE_ID.to_owned()).or_insert(id);
        }
        to_message(nats, headers, self.body)
    }
}

impl NewStreamMessage {
    /// It has no headers for the server, so the stream never drops it as a duplicate.
    pub fn restored_to_application(
        stream: &StreamConfig,
        origin: &MessageOrigin,
        properties: &Properties,
        body: Vec<u8>,
        max_bytes: usize,
    ) -> Result<Self, PublishRefusal> {
        let nats =
            origin.nats().filter(|nats| nats.is_of_application_stream() && stream.captures(&nats.subject));
        let subject = nats.ok_or(PublishRefusal::OtherStream)?.subject.clone();
        let mut headers = NatsHeaders::default();
        for (name, value) in properties.iter_headers().filter(|(name, _)| !is_server_header(name)) {
            headers.push_values(name, value)?;
        }
        if let Some(id) = properties.header(MESSAGE_ID) {
            headers.push_values(RESTORED_ID, id)?;
        }
        headers.room(body.len(), max_bytes)?;
        Ok(Self { subject, headers, body })
    }
}
