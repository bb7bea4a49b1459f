//! A number of messages or bytes that records whether it is complete.

use std::ops::Add;

/// Only a complete count may be used to permit an action. Each `why` is a clause for users.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Count {
    Complete(u64),
    Partial { at_least: u64, why: String },
    Unknown { why: String },
}

/// A count with commas between thousands.
pub fn with_separators(count: impl ToString) -> String {
    let mut digits = count.to_string();
    (1..=(digits.len() - 1) / 3).fold(digits.len(), |end, _| {
        digits.insert(end - 3, ',');
        end - 3
    });
    digits
}

impl Count {
    pub fn unknown(why: impl Into<String>) -> Self {
        Self::Unknown { why: why.into() }
    }

    pub fn complete(&self) -> Option<u64> {
        match self {
            Self::Complete(count) => Some(*count),
            Self::Partial { .. } | Self::Unknown { .. } => None,
        }
    }

    /// The lower bound. It may be used to refuse an action, but never to permit one.
    pub fn at_least(&self) -> u64 {
        match self {
            Self::Complete(count) | Self::Partial { at_least: count, .. } => *count,
            Self::Unknown { .. } => 0,
        }
    }

    /// Why there may be more.
    pub fn gap(&self) -> Option<&str> {
        match self {
            Self::Complete(_) => None,
            Self::Partial { why, .. } | Self::Unknown { why } => Some(why),
        }
    }

    /// Marks the count as incomplete for this reason. An earlier reason is kept.
    pub fn with_gap(self, why: impl Into<String>) -> Self {
        self + Self::unknown(why)
    }
}

/// A sum is complete only if both counts are. It keeps the first reason.
impl Add for Count {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        let at_least = self.at_least().saturating_add(other.at_least());
        match (&self, &other) {
            (Self::Unknown { .. }, Self::Unknown { .. }) => self,
            _ => match self.gap().or(other.gap()) {
                Some(why) => Self::Partial { at_least, why: why.to_owned() },
                None => Self::Complete(at_least),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sum_is_complete_only_if_both_counts_are() {
        assert_eq!((Count::Complete(2) + Count::Complete(3)).complete(), Some(5));
        let partial = Count::Complete(2) + Count::unknown("unread");
        assert_eq!((partial.complete(), partial.at_least(), partial.gap()), (None, 2, Some("unread")));
        assert_eq!(partial.with_gap("held").gap(), Some("unread"));
        assert_eq!(Count::unknown("unread") + Count::unknown("held"), Count::unknown("unread"));
    }
}
