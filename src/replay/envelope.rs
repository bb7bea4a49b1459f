//! The envelope in which EasyNetQ puts a failed message into its error queue.

use super::message::Message;

/// The kind of message in which EasyNetQ wraps what failed.
const EASYNETQ_ENVELOPE: &str = "EasyNetQ.SystemMessages.Error";

/// The largest envelope that is opened, in bytes.
const MAX_ENVELOPE: usize = 1 << 20;

/// What EasyNetQ puts into its error queue in the place of a message.
pub(super) struct Envelope(serde_json::Value);

impl Envelope {
    /// A string; newer versions write names in camel case.
    pub(super) fn field(&self, names: [&str; 2]) -> Option<&str> {
        names.into_iter().find_map(|name| self.0.get(name)?.as_str())
    }

    /// The exception as it prints.
    pub(super) fn exception(&self) -> Option<&str> {
        self.field(["Exception", "exception"])
    }
}

/// Opens a message that is such an envelope.
pub(super) fn envelope(message: &Message) -> Option<Envelope> {
    let is_envelope = message.properties.kind.as_ref().is_some_and(|kind| kind.contains(EASYNETQ_ENVELOPE));
    if !is_envelope || message.body.len() > MAX_ENVELOPE {
        return None;
    }
    serde_json::from_slice(&message.body).ok().map(Envelope)
}
