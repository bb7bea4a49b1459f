//! The released functions that read a queue's problems from a condition's message.

use crate::queue_troubles::StoredQueueProblem;

/// Whether a report names a queue as one whose dead letters do not move.
#[must_use]
pub fn reports_stuck(report: &str, queue: &str) -> bool {
    StoredQueueProblem::Stuck.is_reported_in(report, queue)
}

/// Whether a message reports a queue as unavailable.
#[must_use]
pub fn reports_unavailable(report: &str, queue: &str) -> bool {
    StoredQueueProblem::Unavailable.is_reported_in(report, queue)
}
