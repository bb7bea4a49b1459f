//! The progress and the outcome of a run.

use super::run::RunFence;

pub(crate) const TARGET_REFUSES: &str = "the target refuses messages; they are published again";

/// The numbers of a run; they only grow.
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
    /// Publishes that the broker refused; tried again.
    pub nacked: u64,
    /// Messages that went to the queue for those replayed too often.
    pub quarantined: u64,
    /// Messages that can't be published any more; they were left in the queue.
    pub unmovable: u64,
    /// The first ten of those, by message id or position.
    pub unmovable_messages: Vec<String>,
    /// Messages that were left on purpose: an unknown origin, too many replays.
    pub skipped: u64,
    /// Messages that may have been published twice.
    pub duplicates_possible: u64,
    /// Messages that moved and may have come after the fence: at most a batch for each crash or
    /// lost connection, and never fewer than really did.
    pub beyond_fence: u64,
    /// Messages that were in the queue at the start and left it unread: purged, expired, or consumed by
    /// another client.
    pub disappeared: u64,
    /// Messages that left the queue while a worker was killed or had lost its connection.
    pub uncounted: u64,
}

/// What a run that continues after a crash must know.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Checkpoint {
    /// Where reading stops.
    pub fence: RunFence,
    /// The numbers so far.
    pub counts: Counts,
    /// When the first message moved, in milliseconds since 1970; the deadline counts from it.
    pub started: Option<u64>,
    /// The most messages that may have moved since without being counted; zero where the
    /// run settled.
    pub under_way: u64,
    /// The most of them that may have been published without being settled; zero where the
    /// run settled.
    pub in_flight: u64,
}

impl Checkpoint {
    /// How many messages the replayed queue must still hold.
    #[must_use]
    pub fn expected_in_queue(&self) -> u64 {
        self.not_moved().saturating_sub(self.under_way)
    }

    /// Counts the messages that are missing if so many are ready. Newer messages hide as many missing ones.
    pub fn count_missing(&mut self, ready: u64) {
        let missing = self.not_moved().saturating_sub(ready);
        self.counts.uncounted = missing.min(self.under_way);
        self.counts.disappeared = missing - self.counts.uncounted;
    }

    fn not_moved(&self) -> u64 {
        self.fence.count.saturating_sub(self.counts.replayed + self.counts.quarantined)
    }
}

/// How a worker's part in a run is over.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RunEnd {
    /// The run is finished and can't be resumed.
    Finished(ReplayOutcome),
    /// The worker was asked to stop: nothing is unacknowledged, and another worker may resume
    /// from the last checkpoint.
    Interrupted,
}

/// What a run does at present.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Activity {
    /// Messages move.
    #[default]
    Running,
    /// It is held, with the reason in words.
    Paused(String),
    /// A few messages test whether the failures are over.
    Canary,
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
    /// The target took no messages.
    Unroutable,
    /// The most messages that it may read were read.
    ScanLimitReached,
    /// Its time is over.
    DeadlineExceeded,
    /// It can't be done, with the reason in words.
    Failed(String),
}

impl ReplayOutcome {
    /// Whether the run has reached its fence, or its limit of messages.
    #[must_use]
    pub fn is_at_end(&self) -> bool {
        matches!(self, Self::Completed | Self::CompletedWithFailures)
    }
}
