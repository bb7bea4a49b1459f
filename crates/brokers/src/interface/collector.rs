//! A dead-letter queue that Redrive declares and fills itself, because the broker only reports failures.

use futures::future::BoxFuture;
use redrive_replay::count::Count;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::error::BrokerError;
use crate::term::Term;

/// Each `queue` is the name of a dead-letter queue. Every method is safe to cancel, and any number of processes may
/// collect at the same time. Nothing is written after `term` has ended.
pub trait DeadLetterCollector: Send + Sync {
    /// What [`Self::declare`] would change. Writes nothing.
    fn compare<'a>(&'a self, spec: &'a CollectorSpec)
    -> BoxFuture<'a, Result<StreamComparison, BrokerError>>;

    /// Creates and repairs the streams, and returns what it has changed.
    fn declare<'a>(
        &'a self,
        spec: &'a CollectorSpec,
        term: &'a Term,
    ) -> BoxFuture<'a, Result<StreamComparison, BrokerError>>;

    /// Deletes the streams that have the marker of `owner`.
    fn delete<'a>(
        &'a self,
        queue: &'a str,
        owner: &'a str,
        mode: StreamDeletionMode,
        term: &'a Term,
    ) -> BoxFuture<'a, Result<StreamDeletion, BrokerError>>;

    /// Collects the failures that the broker has reported so far. Returns why some must wait, such as a full queue.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] if the streams are not declared.
    fn collect<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<Option<Finding>, BrokerError>>;

    /// Collects until the future is dropped, and retries after errors. Each pass reports a result like that of
    /// [`Self::collect`].
    fn run<'a>(
        &'a self,
        queue: &'a str,
        term: &'a Term,
        report: &'a CollectorReport<'a>,
    ) -> BoxFuture<'a, ()>;

    /// Writes nothing.
    fn counts<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<CollectorCounts, BrokerError>>;

    /// What the application's stream and consumer can lose, and how to prevent it. Needs no declared streams.
    fn findings<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<Vec<Finding>, BrokerError>>;
}

pub(crate) type CollectorReport<'a> = dyn Fn(Result<Option<Finding>, BrokerError>) + Send + Sync + 'a;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct CollectorSpec {
    pub queue: String,
    /// The ownership marker: `CLUSTER/NAMESPACE/NAME`.
    pub owner: String,
    /// `None` if the author has not chosen.
    pub keep_terminated: Option<bool>,
    pub replay_subject: Option<String>,
    /// The owner whose streams are taken over. A stream without a marker is never changed.
    pub previous_owner: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StreamComparison {
    /// The names of the streams that the pipeline needs.
    pub streams: Vec<String>,
    pub changes: Vec<StreamChange>,
    /// Why the streams can't match the spec. The texts change only with the settings.
    pub blockers: Vec<Finding>,
    /// As [`DeadLetterCollector::findings`], for this spec.
    pub findings: Vec<Finding>,
}

impl StreamComparison {
    /// A loss that the pipeline's author must prevent or rule out. The streams are declared nevertheless.
    pub fn unresolved_loss(&self) -> Option<&Finding> {
        self.findings.iter().find(|finding| finding.is_error() && finding.code != FindingCode::AckPolicy)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StreamChange {
    pub stream: String,
    pub action: StreamAction,
    /// Set if the change gives the stream its size.
    pub reservation: Option<StreamReservation>,
}

/// File storage that the application's streams can no longer reserve.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamReservation {
    /// For each replica.
    pub bytes: u64,
    pub replicas: u32,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamAction {
    Create,
    /// With the names of the settings that differ.
    Update(Vec<String>),
    Delete,
}

impl std::fmt::Display for StreamChange {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let stream = &self.stream;
        match &self.action {
            StreamAction::Create => write!(formatter, "create stream {stream}"),
            StreamAction::Update(settings) => {
                write!(formatter, "update stream {stream} ({})", settings.join(", "))
            }
            StreamAction::Delete => write!(formatter, "delete stream {stream}"),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StreamDeletionMode {
    /// Deletes dead letters too.
    pub with_messages: bool,
    /// Writes nothing.
    pub dry_run: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StreamDeletion {
    /// The stream of originals has copies that have not expired.
    HasOriginals { stream: String, messages: u64 },
    /// The names of the streams; empty if there were none.
    Deleted(Vec<String>),
    /// All streams are kept.
    NotEmpty { dead_letters: u64, waiting_advisories: u64 },
    /// The stream has another marker, or none. All streams are kept.
    NotOwned { stream: String, owner: Option<String> },
}

/// The broker stores the totals, which start when the streams are declared.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CollectorCounts {
    /// The depth of the dead-letter queue.
    pub dead_letters: u64,
    /// The total of the messages that were copied to the dead-letter queue.
    pub collected: Count,
    /// The total of the failed messages that had left their stream before they could be copied.
    pub gone: Count,
    /// The total of the failed messages that can't be copied faithfully, and were left in their stream.
    pub uncopyable: Count,
    /// The stream sequences of the latest uncopyable messages.
    pub uncopyable_sequences: Vec<u64>,
    /// Whether `gone` or `uncopyable` has risen within the last day.
    pub has_recent_loss: bool,
    /// The exhausted messages that are in their stream now, and whose advisory was missed. A missed advisory of a
    /// terminated message leaves no trace.
    pub missed: Count,
    /// The stored advisories that no collector has handled yet, including repeated ones.
    pub waiting_advisories: u64,
    /// When the oldest waiting advisory was stored, in seconds since 1970.
    pub waiting_since: Option<u64>,
}
