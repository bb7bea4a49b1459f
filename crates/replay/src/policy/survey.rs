//! The read of the queue that precedes each adaptive round.

use crate::count::Count;
use crate::recovery::adaptive::{PacedMessage, TargetSample};

/// What a survey finds, in the order of the queue.
#[derive(Clone, Copy, Debug)]
pub enum SurveyItem {
    /// The replayed queue is open.
    Began,
    /// A message that may move.
    Waiting(PacedMessage),
    /// The id of a message that goes to the quarantine queue.
    Poison(u64),
    /// A message that this replay has moved.
    Returned { message: PacedMessage, has_headers: bool },
    /// When a message with this cause was last replayed, in milliseconds since 1970.
    LastReplay { cause: u64, time: u64 },
    /// A dead letter of the target that neither may move nor has returned.
    Other,
}

#[derive(Clone, Debug)]
pub struct SurveyResult {
    /// From before the read.
    pub target: TargetSample,
    pub returned: Count,
}
