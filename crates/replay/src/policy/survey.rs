//! The read of the queue that precedes each adaptive round.

use jiff::Timestamp;

use crate::count::Count;
use crate::keys::KeyId;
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
    /// The key of such a message.
    FailedKey(KeyId),
    /// When a message with this cause was last replayed.
    LastReplay { cause: u64, time: Timestamp },
    /// A dead letter of the target that neither may move nor has returned.
    Other,
}

#[derive(Clone, Debug)]
pub struct SurveyResult {
    /// From before the read.
    pub target: TargetSample,
    pub returned: Count,
}

/// The surveyed messages that wait for an earlier record of their key, which has moved.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct HeldBackRecords {
    /// Consumers have not finished that record yet.
    pub(crate) awaiting_result: u64,
    /// That record has failed again.
    pub(crate) behind_failure: u64,
}

impl std::ops::AddAssign for HeldBackRecords {
    fn add_assign(&mut self, other: Self) {
        self.awaiting_result += other.awaiting_result;
        self.behind_failure += other.behind_failure;
    }
}
