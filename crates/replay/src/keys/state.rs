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
    /// Its offset leads to another record, and its value does not show whether a later one is newer.
    OtherRecord,
    /// The last record of its key has the value of an earlier dead letter.
    Resent,
    /// A record of its key is behind an open transaction.
    OpenTransaction,
    /// A later record of its key has failed and does not move, but another group can have handled it.
    OtherGroup,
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
            Self::OtherRecord => "whose offset leads to another record, as in a mirrored topic",
            Self::Resent => "whose later record may be an old one that was sent again",
            Self::OpenTransaction => "with a record behind an open transaction",
            Self::OtherGroup => "with a later dead letter that another group may have handled",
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
    /// For a replay of states.
    States,
    /// For a replay of records of which the team has not said whether they are states or events.
    Undecided,
}

/// What a replay does with a record that all other filters select.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Treatment {
    Take,
    /// It is not selected.
    LeaveOut,
    /// It is selected and stays, so the replay is incomplete.
    Hold,
}

impl OutdatedSelector {
    /// An unknown record is neither moved as current nor discarded as outdated.
    pub fn treat(self, state: KeyState) -> Treatment {
        match (self, state) {
            (Self::Include, _) | (Self::Only, KeyState::Outdated(_)) => Treatment::Take,
            (Self::Only, _) => Treatment::LeaveOut,
            (_, KeyState::Current) => Treatment::Take,
            (Self::Exclude, _) | (Self::States, KeyState::Outdated(_)) => Treatment::LeaveOut,
            (Self::States | Self::Undecided, _) => Treatment::Hold,
        }
    }

    pub fn takes(self, state: KeyState) -> bool {
        self.treat(state) == Treatment::Take
    }

    pub fn takes_all(self) -> bool {
        self == Self::Include
    }

    pub fn takes_only_current(self) -> bool {
        matches!(self, Self::Exclude | Self::States | Self::Undecided)
    }

    /// Whether it leaves no record out of the selection. `Undecided` selects outdated records too, and then holds them.
    pub fn selects_all(self) -> bool {
        matches!(self, Self::Include | Self::Undecided)
    }
}
