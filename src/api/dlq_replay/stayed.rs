//! Why planned messages are still in their queue.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Planned messages that have stayed for the same reason.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
pub struct StayedMessages {
    /// Why they have stayed.
    pub reason: StayReason,
    /// The number of messages.
    pub count: i64,
}

/// Why a planned message is still in its queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
pub enum StayReason {
    /// It is beyond select.limit, or the limit of the approval.
    AboveLimit,
    /// It has reached maxReplaysPerMessage.
    TooManyReplays,
    /// Its origin is unknown, or not allowed.
    UnknownOrigin,
    /// Its consumer may refuse or lose it.
    Incompatible,
    /// It can't be published again.
    Unmovable,
    /// The target has routed it to no queue.
    Unroutable,
    /// An interrupted worker may have moved it, and the message in the queue may be a later, equal one.
    HeldBack,
    /// The replay has ended or was interrupted before the message was settled.
    NotReached,
    /// The queue could not be read at the end, so the message may have left it.
    Unchecked,
}

impl StayReason {
    /// As in "3 stayed (above the limit)".
    pub(crate) const fn explanation(self) -> &'static str {
        match self {
            Self::AboveLimit => "above the limit",
            Self::TooManyReplays => "replayed too often",
            Self::UnknownOrigin => "unknown origin",
            Self::Incompatible => "incompatible with the consumer",
            Self::Unmovable => "can't be published again",
            Self::Unroutable => "routed to no queue",
            Self::HeldBack => {
                "held back, as an interrupted worker may already have taken as many equal messages"
            }
            Self::NotReached => "not reached before the end",
            Self::Unchecked => "not verified, as the queue could not be read to its end",
        }
    }
}
