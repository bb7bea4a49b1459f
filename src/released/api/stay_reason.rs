//! The released reasons for which a planned message stays.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::frozen::Frozen;
use crate::resources::StayReason as Current;

/// Why a planned message is still in its queue. A later reason becomes `NotReached`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, JsonSchema)]
#[allow(missing_docs, reason = "the schema describes the reasons")]
pub enum StayReason {
    AboveLimit,
    TooManyReplays,
    UnknownOrigin,
    Incompatible,
    Unmovable,
    Unroutable,
    HeldBack,
    #[serde(alias = "Outdated")]
    NotReached,
    Unchecked,
}

impl Frozen for StayReason {
    type Current = Current;

    fn from_current(current: Current) -> Self {
        match current {
            Current::AboveLimit => Self::AboveLimit,
            Current::TooManyReplays => Self::TooManyReplays,
            Current::UnknownOrigin => Self::UnknownOrigin,
            Current::Incompatible => Self::Incompatible,
            Current::Unmovable => Self::Unmovable,
            Current::Unroutable => Self::Unroutable,
            Current::HeldBack => Self::HeldBack,
            Current::NotReached | Current::Outdated => Self::NotReached,
            Current::Unchecked => Self::Unchecked,
        }
    }

    fn to_current(&self) -> Current {
        match self {
            Self::AboveLimit => Current::AboveLimit,
            Self::TooManyReplays => Current::TooManyReplays,
            Self::UnknownOrigin => Current::UnknownOrigin,
            Self::Incompatible => Current::Incompatible,
            Self::Unmovable => Current::Unmovable,
            Self::Unroutable => Current::Unroutable,
            Self::HeldBack => Current::HeldBack,
            Self::NotReached => Current::NotReached,
            Self::Unchecked => Current::Unchecked,
        }
    }
}
