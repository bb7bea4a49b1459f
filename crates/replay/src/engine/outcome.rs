//! The progress and the outcome of a run.

use jiff::Timestamp;

use crate::settings::RunFence;

/// The message counts of a run; they only grow.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Counts {
    /// Messages read.
    pub examined: u64,
    /// Messages selected.
    pub matched: u64,
    /// Messages moved: confirmed, recorded and settled.
    pub replayed: u64,
    /// Messages that the target could not route; they were left in the queue.
    pub unroutable: u64,
    /// Publishes that the broker refused. They are retried.
    pub nacked: u64,
    /// Messages that were replayed too often, and went to the queue for the replay limit.
    pub quarantined: u64,
    /// Messages that can't be published any more; they were left in the queue.
    pub unmovable: u64,
    /// The first ten unmovable messages, by message id or position.
    pub unmovable_messages: Vec<String>,
    /// Messages that were left on purpose: an unknown origin, too many replays.
    pub skipped: u64,
    /// Messages that may have been published twice.
    pub duplicates_possible: u64,
    /// Messages that moved and may have arrived after the fence. An upper bound, of at most a batch for each crash or
    /// lost connection.
    pub beyond_fence: u64,
    /// Messages that were in the queue at the start and left it unread: purged, expired, or consumed by
    /// another client.
    pub disappeared: u64,
    /// Messages that left the queue while a worker was killed or had lost its connection.
    pub uncounted: u64,
}

/// The state that a worker needs to resume a run after a crash.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// Where reading stops.
    pub fence: RunFence,
    /// The message counts so far.
    pub counts: Counts,
    /// When the first message moved; the deadline counts from it.
    pub started: Option<Timestamp>,
    /// The maximum number of messages that may have moved since the checkpoint without being counted; zero if the run
    /// settled.
    pub under_way: u64,
    /// The maximum number of those messages that may have been published without being settled; zero if the run
    /// settled.
    pub in_flight: u64,
}

impl Checkpoint {
    /// How many messages the replayed queue must still hold.
    #[must_use]
    pub fn expected_in_queue(&self) -> u64 {
        self.not_moved().saturating_sub(self.under_way)
    }

    /// Counts the missing messages, given the number of ready ones. Each newer message in the queue hides a missing
    /// one.
    pub fn count_missing(&mut self, ready: u64) {
        let missing = self.not_moved().saturating_sub(ready);
        self.counts.uncounted = missing.min(self.under_way);
        self.counts.disappeared = missing - self.counts.uncounted;
    }

    fn not_moved(&self) -> u64 {
        self.fence.count.saturating_sub(self.counts.replayed + self.counts.quarantined)
    }
}

/// How a run has ended, or one of its parts.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunEnd {
    /// The run is finished and can't be resumed.
    Finished(ReplayOutcome),
    /// Nothing is unacknowledged, and another run continues from the last checkpoint: the worker was asked to stop, or the
    /// part has left a joint run.
    Interrupted,
}

/// How a run ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ReplayOutcome {
    /// Every selected message was moved.
    Completed,
    /// It reached the end, but some messages are still in the queue, or may have left it in another way.
    CompletedWithFailures,
    /// A user cancelled it.
    Cancelled,
    /// The replay guard ended it permanently, for this reason.
    Stopped(String),
    /// The target routed too many messages to no queue.
    Unroutable,
    /// It reached the scan limit.
    ScanLimitReached,
    /// It reached its deadline.
    DeadlineExceeded,
    /// It failed for this reason.
    Failed(String),
}

impl ReplayOutcome {
    /// Whether the run has reached its fence, or its limit of messages.
    #[must_use]
    pub fn is_at_end(&self) -> bool {
        matches!(self, Self::Completed | Self::CompletedWithFailures)
    }
}
