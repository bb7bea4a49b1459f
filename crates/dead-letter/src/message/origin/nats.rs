//! The parts of a dead letter on NATS for which a message has no field.

use serde::{Deserialize, Serialize};

use super::nats_time::NatsTime;

/// Why the server has reported that a consumer has given up a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum AdvisoryKind {
    /// The message has used up its deliveries.
    #[serde(rename = "max_deliver", alias = "io.nats.jetstream.advisory.v1.max_deliver")]
    Exhausted,
    #[serde(rename = "terminated", alias = "io.nats.jetstream.advisory.v1.terminated")]
    Terminated,
}

impl AdvisoryKind {
    /// The broker's reason for the dead letter.
    pub fn reason(self) -> &'static str {
        match self {
            Self::Exhausted => "max_deliver",
            Self::Terminated => "terminated",
        }
    }

    pub(crate) fn from_reason(reason: &str) -> Option<Self> {
        [Self::Exhausted, Self::Terminated].into_iter().find(|kind| kind.reason() == reason)
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NatsMetadata {
    /// `STREAM.CONSUMER` of the dead-letter queue that it was read from. Empty for an application's own stream,
    /// where `subject` is that of the dead letter until a replay prepares it.
    pub work_queue: String,
    /// Its position in the dead-letter stream.
    pub sequence: u64,
    /// When it arrived in the dead-letter stream.
    pub stored_at: NatsTime,
    /// The subject of the failed message; empty if unknown. A consumer's own copy can name any subject.
    pub subject: String,
    pub failed_at: NatsTime,
    /// `None` for a consumer's own copy, which also lacks the following fields.
    pub kind: Option<AdvisoryKind>,
    /// The position of the failed message in the application's stream.
    pub stream_sequence: Option<u64>,
    pub published_at: Option<NatsTime>,
    pub deliveries: Option<u64>,
}

impl NatsMetadata {
    pub fn is_of_application_stream(&self) -> bool {
        self.work_queue.is_empty()
    }
}
