//! The exits of a target through which a user accepts that messages are lost.

use redrive_replay::exits::ExitKind;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// A way in which a replay can lose messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum AcceptedLoss {
    /// A rejected message reaches no queue that keeps it.
    Rejection,
    /// A message expires before a consumer takes it.
    Expiry,
    /// The full target drops its oldest messages.
    Overflow,
    /// The broker deletes the target with its messages.
    QueueDeletion,
    /// After an interruption, duplicates that fail again push dead letters out of the full queue that is replayed.
    DlqOverflow,
}

impl From<AcceptedLoss> for ExitKind {
    fn from(loss: AcceptedLoss) -> Self {
        match loss {
            AcceptedLoss::Rejection => Self::Rejection,
            AcceptedLoss::Expiry => Self::Expiry,
            AcceptedLoss::Overflow => Self::Overflow,
            AcceptedLoss::QueueDeletion => Self::QueueDeletion,
            AcceptedLoss::DlqOverflow => Self::DlqOverflow,
        }
    }
}
