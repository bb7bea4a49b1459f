//! What has happened to a part, as its policies learn it.

use jiff::Timestamp;

use super::survey::{HeldBackRecords, SurveyItem, SurveyResult};
use crate::engine::{PassEnd, ReturnCount, TargetObservation, TargetQueueState};
use crate::results::replay_guard::DepthCheck;
use crate::selection::message_groups::GroupKey;
use crate::settings::RunFence;

/// What a broker reports about the target of one part.
#[derive(Clone, Debug, Default)]
pub struct TargetReport {
    /// The target, if it is one known queue.
    pub target: Option<TargetQueueState>,
    /// `None` if the transfer has no exits.
    pub observation: Option<TargetObservation>,
}

#[derive(Debug)]
pub(crate) enum Notice<'a> {
    PassBegan {
        /// The depth of the queue, if this pass sets the fence.
        first_count: Option<RunFence>,
        /// Compares the queue with the numbers of the previous pass.
        since_last_pass: Option<DepthCheck>,
    },
    Published(Option<GroupKey>),
    Refused,
    /// The numbers are from the time of the request.
    Checked {
        /// Its `moved` messages are those for the part's consumers.
        depth: DepthCheck,
        report: &'a TargetReport,
        /// The messages that had left the replayed queue, or whose copies were in the target.
        in_target: u64,
        finished: u64,
    },
    /// A message was read that may take an exit which no check has covered.
    ExitsChanged,
    /// Originals remain in the queue, because their copies may have expired. The text is the reason for users.
    OriginalsStay(&'a str),
    PassEnded(&'a PassEnd),
    ConnectionLost,
    /// The publishes with these numbers are dead letters again. The first publish of a run has the number 1.
    ReturnsSeen(&'a [u64]),
    Counted {
        count: ReturnCount,
        began: Timestamp,
    },
    Surveyed(&'a [SurveyItem]),
    SurveyEnded(&'a SurveyResult, HeldBackRecords),
    TestRequested,
}
