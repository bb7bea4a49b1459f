//! What a `DlqReplay` does with its messages, and the words for it.

use redrive_dead_letter::words::BrokerWords;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// What happens to the selected messages.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize, JsonSchema)]
pub enum ReplayOperation {
    /// Consumers get them again.
    #[default]
    Replay,
    /// They move to the parking lot or a quarantine queue, and keep their failure.
    SetAside,
    /// They are deleted.
    Discard,
    /// The kept originals of an earlier replay or discard become dead letters again.
    Undo,
}

impl ReplayOperation {
    /// The name in the API.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Replay => "Replay",
            Self::SetAside => "SetAside",
            Self::Discard => "Discard",
            Self::Undo => "Undo",
        }
    }

    /// As in "the discard has ended".
    pub const fn noun(self) -> &'static str {
        match self {
            Self::Replay => "replay",
            Self::SetAside => "set-aside",
            Self::Discard => "discard",
            Self::Undo => "undo",
        }
    }

    /// As in "delete 5 messages".
    pub const fn verb(self, words: BrokerWords) -> &'static str {
        match self {
            Self::Replay => "replay",
            Self::SetAside => "set aside",
            Self::Discard => words.delete,
            Self::Undo => "restore",
        }
    }

    /// As in "5 messages were deleted". Scripts rely on "moved" in the results of replays.
    pub const fn participle(self, words: BrokerWords) -> &'static str {
        match self {
            Self::Replay => "moved",
            Self::SetAside => "set aside",
            Self::Discard => words.deleted,
            Self::Undo => "restored",
        }
    }
}
