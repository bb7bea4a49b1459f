//! Whether a dead letter is outdated, and the selector for that.

use std::fmt;

use redrive_dead_letter::kafka::record::RecordPosition;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum KeyState {
    /// All later records with its key have failed, or it has no key.
    Current,
    Outdated(NewerRecord),
    Unknown(UnknownReason),
}

/// The record that has superseded a dead letter.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct NewerRecord {
    /// Its first position in the work topic.
    pub position: RecordPosition,
    /// Milliseconds since 1970; negative if the record has no timestamp.
    pub timestamp: i64,
    pub is_tombstone: bool,
}

impl fmt::Display for NewerRecord {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let kind = if self.is_tombstone { "tombstone" } else { "record" };
        write!(formatter, "the {kind} at offset {} of the work topic", self.position.offset)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum UnknownReason {
    NoOffset,
    Forbidden,
    /// The read has failed for another reason.
    Unreadable,
    /// The work topic does not have the failed record at its offset.
    Expired,
    /// Its key has a later record in another partition.
    MovedKey,
    /// It or a later record of its key was replayed without its first position.
    NoFirstPosition,
    /// It or another dead letter of its key names only its position in a retry topic.
    RetryTopic,
    ReadLimit,
}

impl UnknownReason {
    /// Follows a number of records.
    pub fn describe(self) -> &'static str {
        match self {
            Self::NoOffset => {
                "without a recorded offset (if a header has it, name it in frameworkHeaders.offset)"
            }
            Self::Forbidden => "without the ACL Read on the work topic and the target",
            Self::Unreadable => "because the work topic can't be read",
            Self::Expired => "no longer in the work topic",
            Self::MovedKey => "with a key that has moved to another partition",
            Self::NoFirstPosition => "with a key that was replayed without its first position",
            Self::RetryTopic => "that name only a retry topic, and not their position in the work topic",
            Self::ReadLimit => "beyond the limit of the read",
        }
    }
}

/// Which records a selection takes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum OutdatedSelector {
    #[default]
    Include,
    Exclude,
    Only,
}

impl OutdatedSelector {
    /// An unknown record is neither moved as current nor discarded as outdated.
    pub fn takes(self, state: KeyState) -> bool {
        match self {
            Self::Include => true,
            Self::Exclude => state == KeyState::Current,
            Self::Only => matches!(state, KeyState::Outdated(_)),
        }
    }
}
