//! What the engine reports to its run.

use super::event::{CommandNumber, MessageLabel};
use super::outcome::ReplayOutcome;
use crate::results::replay_guard::DepthCheck;
use crate::selection::message_groups::GroupKey;
use crate::settings::RunFence;

#[derive(Clone, Debug)]
pub(crate) enum PassNotice {
    Began {
        /// The depth of the queue, if this pass sets the fence.
        first_count: Option<RunFence>,
        /// Compares the queue with the numbers of the previous pass.
        since_last_pass: Option<DepthCheck>,
    },
    Published(MessageLabel, Option<GroupKey>),
    /// The target has the message.
    Confirmed(MessageLabel),
    Refused(MessageLabel),
    Unroutable(MessageLabel),
    /// These messages have left the replayed queue.
    Settled {
        replayed: Vec<MessageLabel>,
        quarantined: Vec<MessageLabel>,
    },
    /// Originals remain in the queue, because their copies may have expired. The text is the reason for users.
    OriginalsStay(String),
    /// So many moved messages may be in the queue again.
    PossibleLeftovers(u64),
    Ended(PassEnd),
    /// The checkpoint with this number is saved, or can't be saved.
    Saved(CommandNumber),
    ConnectionLost,
    Failed(String),
}

/// Why a pass has ended.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum PassEnd {
    /// It has left messages for another pass.
    Interrupted,
    /// It has reached the fence, or else the limit of messages. The run has this outcome if no pass follows.
    Complete { outcome: ReplayOutcome, is_at_limit: bool },
    /// The target has routed too many messages to no queue.
    Unroutable,
}
