//! Why planned messages are still in their queue.

use redrive_dead_letter::words::BrokerWords;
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
    /// It no longer matches select.outdated, as if its key has got a newer record since the plan. Only on Kafka.
    Outdated,
    /// Its key has or may have a newer record, and the replay does not include such records. Only on Kafka.
    MayOverwrite,
}

impl StayReason {
    /// As in "3 stayed (above the limit)".
    pub fn explanation(self, words: BrokerWords) -> String {
        match self {
            Self::AboveLimit => "above the limit".to_owned(),
            Self::TooManyReplays => "replayed too often".to_owned(),
            Self::UnknownOrigin => "unknown origin".to_owned(),
            Self::Incompatible => "incompatible with the consumer".to_owned(),
            Self::Unmovable => "can't be published again".to_owned(),
            Self::Unroutable => format!("routed to no {}", words.queue),
            Self::HeldBack => {
                format!(
                    "held back, as an interrupted worker may already have taken as many equal {}",
                    words.messages
                )
            }
            Self::Outdated => "a newer record of their key has arrived or failed since the plan".to_owned(),
            Self::MayOverwrite => "could overwrite newer data".to_owned(),
            Self::NotReached => "not reached before the end".to_owned(),
            Self::Unchecked => format!("not verified, as the {} could not be read to its end", words.queue),
        }
    }
}
