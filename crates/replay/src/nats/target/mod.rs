//! Whether a replay reaches its JetStream consumer, reaches no other, and displaces no message.
//!
//! NATS can't address one consumer, so a replay publishes to the consumer's stream. Only settings that are known to be
//! safe permit that.

mod application_dlq;
mod exits;
mod findings;
mod receivers;
mod recent_room;
mod room;
mod subject_room;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use redrive_dead_letter::capabilities::Capabilities;
use redrive_dead_letter::nats::format::{ConsumerInfo, ConsumerName, StreamInfo};

pub use self::application_dlq::ApplicationDlq;
pub use self::exits::collection_problem;
pub use self::findings::ConsumerRequest;
pub use self::receivers::{OtherReceiver, find_settled_sequence, list_other_receivers};
use crate::exits::{ExitBuilder, ExitQuery};

/// One read of a consumer and its stream.
#[derive(Clone, Debug)]
pub struct ConsumerTarget {
    pub name: ConsumerName,
    pub stream: StreamInfo,
    pub consumer: ConsumerInfo,
    /// The stored messages of each subject. `None` if they have no limit, or the server does not list all subjects.
    pub subject_counts: Option<BTreeMap<String, u64>>,
    pub context: Arc<StreamContext>,
}

/// The facts that take many requests to read.
#[derive(Clone, Debug)]
pub struct StreamContext {
    pub replay_subject: Option<String>,
    pub max_payload: u64,
    pub others: Result<Vec<OtherReceiver>, StreamContextError>,
    /// Whether the stream of `keepTerminated` exists, and can follow this stream.
    pub has_recent_stream: bool,
    /// The free bytes of that stream, if it has a size.
    pub recent_room: Option<u64>,
    /// The total of the failed messages that could not be collected, or why no failure is collected.
    pub uncollected: Result<u64, StreamContextError>,
    /// The failures that wait because the collector has an obstacle, such as a full DLQ.
    pub blocked_advisories: u64,
    /// Set if the application publishes its failures to a stream of its own.
    pub application_dlq: Option<ApplicationDlq>,
    /// A stream of the account whose sources are unknown.
    pub offline_stream: Option<String>,
    /// All consumers have finished the messages up to this sequence. `None` if some receivers are unknown.
    pub settled_sequence: Option<u64>,
}

/// Why a fact of a [`StreamContext`] is unknown. The text includes the remedy.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StreamContextError {
    /// With the server's refusal, which names the missing permission or stream.
    #[error("{0}")]
    Refused(String),
    #[error("apply the pipeline again, to repair the stream {stream:?}")]
    Drifted { stream: String },
    #[error("wait for the offline consumer {consumer:?}")]
    Offline { consumer: String },
}

/// The subject with which a consumer gets replayed messages.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum DeliveredSubject {
    Original,
    Replaced(String),
}

impl ConsumerTarget {
    pub fn delivered_subject(&self) -> DeliveredSubject {
        self.stored_replay_subject().map_or(DeliveredSubject::Original, DeliveredSubject::Replaced)
    }

    /// The subject to which a message is replayed.
    fn subject_for<'a>(&'a self, original: &'a str) -> &'a str {
        self.context.replay_subject.as_deref().unwrap_or(original)
    }

    /// The `replaySubject` as consumers see it. [`Self::check_transform`] refuses one for which that is unknown.
    fn stored_replay_subject(&self) -> Option<String> {
        let subject = self.context.replay_subject.as_ref()?;
        let transform = self.stream.config.subject_transform.as_ref();
        Some(transform.and_then(|transform| transform.transform(subject)).unwrap_or_else(|| subject.clone()))
    }

    /// Otherwise another stream gets the message, or this one confirms it and never delivers it.
    fn reaches_consumer(&self, subject: &str) -> bool {
        self.stream.config.captures(subject)
            && self.consumer.config.receives(self.stored_replay_subject().as_deref().unwrap_or(subject))
    }

    /// Whether the consumer would get a message with this original subject and size.
    pub fn accepts(&self, subject: &str, bytes: u64) -> bool {
        self.reaches_consumer(self.subject_for(subject)) && bytes <= self.size_limit(subject.len()).0
    }

    /// How long an unanswered message takes to use up its deliveries. A `nak` can take less, or more with a delay.
    pub fn failure_time(&self) -> Option<Duration> {
        let config = &self.consumer.config;
        let deliveries = usize::try_from(to_limit(config.max_deliver)?).ok()?;
        let listed = config.backoff.iter().take(deliveries).copied().fold(0, i64::saturating_add);
        let repeats = i64::try_from(deliveries.saturating_sub(config.backoff.len())).ok()?;
        let repeated = config.backoff.last().unwrap_or(&config.ack_wait).saturating_mul(repeats);
        to_limit(listed.saturating_add(repeated)).map(Duration::from_nanos)
    }

    /// The server counts only waiting clients. A busy one shows by its progress since an `earlier` read.
    pub fn has_client(&self, earlier: &Self) -> bool {
        let now = &self.consumer;
        now.num_waiting > 0
            || now.push_bound
            || now.delivered.consumer_seq > earlier.consumer.delivered.consumer_seq
            || now.num_ack_pending < earlier.consumer.num_ack_pending
    }

    /// For how long a client can work on its messages without a sign of life.
    pub fn busy_time(&self) -> Duration {
        let ack_wait = to_limit(self.consumer.config.ack_wait).filter(|_| self.consumer.num_ack_pending > 0);
        Duration::from_nanos(ack_wait.unwrap_or_default())
    }

    /// Why no message should move for now.
    pub fn describe_pause(&self) -> Option<String> {
        self.consumer.paused.then(|| format!("the consumer {:?} is paused: resume it", self.name.consumer()))
    }

    fn stream_exits<'a>(&'a self, query: &'a ExitQuery) -> ExitBuilder<'a> {
        ExitBuilder::new("stream", self.name.stream(), query, Capabilities::NATS.words)
    }
}

fn to_limit(setting: i64) -> Option<u64> {
    (setting > 0).then_some(setting.unsigned_abs())
}
