//! Phrases that name a resource's field in a message. The console shows no fields, and words them differently.

use std::fmt;

/// A stored format: a condition's reason doesn't show whether its message has one of these phrases.
#[derive(Clone, Copy, Debug)]
pub(crate) enum FieldPhrase {
    Suspended,
    Cancelled,
    PlanShows,
    SuspendOrReadPlan,
}

impl FieldPhrase {
    const ALL: [Self; 4] = [Self::Suspended, Self::Cancelled, Self::PlanShows, Self::SuspendOrReadPlan];

    fn as_str(self) -> &'static str {
        match self {
            Self::Suspended => "spec.suspend is true",
            Self::Cancelled => "spec.cancel is true",
            Self::PlanShows => "status.plan shows",
            Self::SuspendOrReadPlan => "suspend it, or read its status.plan",
        }
    }

    /// Replaces each phrase in a message with the caller's wording.
    pub(crate) fn reword_message<T: AsRef<str>>(message: &str, wording: impl Fn(Self) -> T) -> String {
        let mut message = message.to_owned();
        for phrase in Self::ALL {
            message = message.replace(phrase.as_str(), wording(phrase).as_ref());
        }
        message
    }
}

impl fmt::Display for FieldPhrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with_names(message: &str) -> String {
        FieldPhrase::reword_message(message, |phrase| format!("{phrase:?}"))
    }

    #[test]
    fn phrases_are_read_back_from_a_message() {
        for phrase in FieldPhrase::ALL {
            assert_eq!(with_names(&format!("a, {phrase}: b")), format!("a, {phrase:?}: b"));
        }
    }

    #[test]
    fn phrases_of_released_versions_are_read() {
        assert_eq!(
            with_names("spec.suspend is true: no messages are moved"),
            "Suspended: no messages are moved"
        );
        assert_eq!(with_names("spec.cancel is true"), "Cancelled");
        assert_eq!(
            with_names("status.plan shows what the replay would do"),
            "PlanShows what the replay would do"
        );
    }
}
