//! The reasons by which quarantine queues and replays select messages.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Why the broker dead-lettered a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "snake_case")]
pub enum DeathReason {
    /// A consumer rejected it.
    Rejected,
    /// It waited longer than its time to live.
    Expired,
    /// The queue was full.
    Maxlen,
    /// It was delivered too often.
    DeliveryLimit,
}

impl DeathReason {
    /// The reason as it appears in `x-death`.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Rejected => "rejected",
            Self::Expired => "expired",
            Self::Maxlen => "maxlen",
            Self::DeliveryLimit => "delivery_limit",
        }
    }
}
