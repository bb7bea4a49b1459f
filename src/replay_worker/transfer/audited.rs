//! The part of a message that its audit record needs. Copying all headers would take more memory and time than a typical
//! body.

use redrive_replay::cause::Cause;
use redrive_replay::dead_letter::failure::FailureContext;
use redrive_replay::dead_letter::origin;
use redrive_replay::dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::dead_letter::rewrite::header;
use redrive_replay::framework::FrameworkTable;
use redrive_replay::inspection::export::ExportRules;
use redrive_replay::inspection::key::KeyLocation;
use redrive_replay::message::{HeaderTable, HeaderValue, Message, Properties, truncate};
use redrive_replay::plan::settings::RunSettings;

// The released `MovedMessage` has no fields for these, so they reach the journal as headers.
pub(in crate::replay_worker) const KEY: &str = "x-redrive-audit-key";
pub(in crate::replay_worker) const ERROR_TYPE: &str = "x-redrive-audit-error-type";
pub(in crate::replay_worker) const FAILED: &str = "x-redrive-audit-failed";
pub(in crate::replay_worker) const PREVIOUS_REPLAY_ID: &str = "x-redrive-audit-previous-replay-id";

/// A publisher can set the header to any text.
const MAX_REPLAY_ID: usize = 64;

#[derive(Default)]
pub(crate) struct AuditedFields {
    headers: Vec<String>,
    key: Option<KeyLocation>,
    queues: PipelineQueues,
    frameworks: FrameworkTable,
}

impl AuditedFields {
    pub(crate) fn of(run: &RunSettings) -> Self {
        // The settings have dropped the headers with error texts.
        let is_dropped =
            |key: &KeyLocation| matches!(key, KeyLocation::Header(name) if !run.audit_headers.contains(name));
        Self {
            headers: run.audit_headers.clone(),
            key: run.audit_key.clone().filter(|key| !is_dropped(key)),
            queues: run.criteria.queues.clone(),
            frameworks: run.frameworks.clone(),
        }
    }

    /// A message with these headers and the id, and with the origin as its exchange and routing key.
    pub(in crate::replay_worker) fn extract(&self, message: &Message) -> Message {
        let (exchange, routing_key) = origin::arrival(message);
        let (exchange, routing_key) = origin::origin(message).map_or_else(
            || (exchange.to_owned(), routing_key.to_owned()),
            |origin| (origin.exchange, origin.routing_key),
        );
        let listed = |name: &String| Some((name.clone(), message.properties.header(name)?.clone()));
        let mut headers: HeaderTable = self.headers.iter().filter_map(listed).collect();
        if let Some(id) = message.properties.header(header::ID).and_then(HeaderValue::as_text) {
            headers.insert(PREVIOUS_REPLAY_ID.to_owned(), truncate(id, MAX_REPLAY_ID).into());
        }
        if let Some(location) = &self.key {
            self.add_key_and_failure(message, location, &mut headers);
        }
        let message_id = message.properties.message_id.clone();
        let properties = Properties { headers: Some(headers), message_id, ..Properties::default() };
        Message { exchange, routing_key, properties, ..Message::default() }
    }

    fn add_key_and_failure(&self, message: &Message, location: &KeyLocation, headers: &mut HeaderTable) {
        let context = FailureContext { queues: &self.queues, frameworks: &self.frameworks };
        let rules = ExportRules { headers: None, with_bodies: matches!(location, KeyLocation::Body(_)) };
        let Ok(key) = location.read(message, context, &rules) else { return };
        headers.insert(KEY.to_owned(), location.label(&key).as_str().into());
        headers.insert(ERROR_TYPE.to_owned(), Cause::read(message, context).summary().into());
        if let Some(seconds) = self.frameworks.failure_time(message) {
            headers.insert(FAILED.to_owned(), HeaderValue::Timestamp(seconds));
        }
    }
}
