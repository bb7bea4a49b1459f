//! The problems of queues that take several polls to detect. A restarted operator reads them from the status.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// The maximum length of `status.queueProblems`.
pub const MAX_QUEUE_PROBLEMS: usize = 8;

/// A queue whose messages don't move.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct QueueProblem {
    /// The queue.
    #[schemars(length(max = 255))]
    pub queue: String,
    /// Stuck or Unavailable.
    pub problem: QueueProblemKind,
}

/// Why the messages of a queue don't move.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub enum QueueProblemKind {
    /// The broker holds its dead letters, because their next queue does not take them.
    Stuck,
    /// Too few of its nodes are running.
    Unavailable,
}
