//! The part of a message that its audit record needs. Copying all headers would take more memory and time than a typical
//! body.

use jiff::Timestamp;
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::{HeaderValue, Message, Properties, truncate};
use redrive_dead_letter::origin;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::rewrite::header;
use redrive_replay::inspection::export::ExportRules;
use redrive_replay::inspection::key::KeyLocation;
use redrive_replay::plan::settings::RunSettings;

/// A publisher can set the header to any text.
const MAX_REPLAY_ID: usize = 64;

/// What an audit record tells of a message's past. It is read before the replay changes the message.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct AuditedPast {
    /// The id of its last replay.
    pub previous_replay_id: Option<String>,
    /// As `NAME=VALUE`. `None` unless the pipeline allows it, and then the following fields are `None` too.
    pub key: Option<String>,
    pub error_type: Option<String>,
    pub failed: Option<Timestamp>,
}

#[derive(Default)]
pub struct AuditedFields {
    headers: Vec<String>,
    key: Option<KeyLocation>,
    queues: PipelineQueues,
    frameworks: FrameworkTable,
}

impl AuditedFields {
    pub fn of(run: &RunSettings) -> Self {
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
    pub fn extract(&self, message: &Message) -> Message {
        let (exchange, routing_key) = origin::arrival(message);
        let (exchange, routing_key) = origin::origin(message).map_or_else(
            || (exchange.to_owned(), routing_key.to_owned()),
            |origin| (origin.exchange, origin.routing_key),
        );
        let listed = |name: &String| Some((name.clone(), message.properties.header(name)?.clone()));
        let headers = self.headers.iter().filter_map(listed).collect();
        let message_id = message.properties.message_id.clone();
        let properties = Properties { headers: Some(headers), message_id, ..Properties::default() };
        Message { exchange, routing_key, properties, ..Message::default() }
    }

    pub(crate) fn read_past(&self, message: &Message) -> AuditedPast {
        let id = message.properties.header(header::ID).and_then(HeaderValue::as_text);
        let previous_replay_id = id.map(|id| truncate(id, MAX_REPLAY_ID).to_owned());
        let context = FailureContext { queues: &self.queues, frameworks: &self.frameworks };
        let key = self.key.as_ref().and_then(|location| {
            let rules = ExportRules { headers: None, with_bodies: matches!(location, KeyLocation::Body(_)) };
            Some(location.label(&location.read(message, context, &rules).ok()?))
        });
        if key.is_none() {
            return AuditedPast { previous_replay_id, ..AuditedPast::default() };
        }
        let seconds = self.frameworks.failure_time(message);
        AuditedPast {
            previous_replay_id,
            key,
            error_type: Some(Cause::read(message, context).summary().to_owned()),
            failed: seconds.and_then(|seconds| Timestamp::from_second(seconds.cast_signed()).ok()),
        }
    }
}
