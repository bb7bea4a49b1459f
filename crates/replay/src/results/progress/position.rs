//! What a broker reports about the consumers of one queue.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

/// How late the counts of a leased queue can be.
pub const LEASED_COUNT_DELAY: Duration = Duration::from_secs(60);

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QueuePosition {
    /// The messages that wait for a consumer.
    pub ready: u64,
    /// The other unfinished messages: consumers hold them, or the broker delays them.
    pub held: u64,
    /// Those of the `held` messages that the broker delays.
    pub delayed: u64,
    /// How long the broker delays each new message.
    pub delivery_delay: Duration,
    /// How old both counts can be.
    pub delay: Duration,
    pub order: QueueOrder,
    pub grade: EvidenceGrade,
    /// Whether later messages can overtake ready ones.
    pub has_priorities: bool,
    /// The counter of all deliveries, including repeated ones. It is late, can restart, and can be missing.
    pub deliveries: Option<u64>,
    /// The first deliveries minus the acknowledgements, both since the counters began. It is as late as `deliveries`.
    pub unacknowledged_deliveries: Option<i64>,
    /// The moved messages that are known to be dead letters again. That holds at any grade.
    pub returned: u64,
}

/// What it means that a message is no longer among the unfinished ones. The grade of a run only falls.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum EvidenceGrade {
    /// Nothing: a message has failed after it counted as finished.
    Contradicted,
    /// It is committed. A client that commits automatically may still work on it.
    Hint,
    /// Its consumer has finished it.
    #[default]
    Proof,
}

/// What shows that consumers have passed a message, although later ones keep the queue from emptying.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum QueueOrder {
    /// The unfinished offsets of each partition.
    Offsets(BTreeMap<i32, Range<u64>>),
    /// The sequences up to which all messages are acknowledged, delivered and stored.
    Sequences { acknowledged: u64, delivered: u64, stored: u64 },
    /// Messages are delivered in their order. The counter of first deliveries is late, can restart, and can be missing.
    Deliveries(Option<u64>),
    /// Only the counts are known.
    Unordered,
    /// Not even the counts are known.
    #[default]
    Hidden,
}

impl QueuePosition {
    /// For a queue that does not exist.
    pub fn empty() -> Self {
        Self { order: QueueOrder::Deliveries(None), ..Self::default() }
    }

    pub fn depth(&self) -> u64 {
        self.ready + self.held
    }

    pub fn is_hidden(&self) -> bool {
        self.order == QueueOrder::Hidden
    }
}
