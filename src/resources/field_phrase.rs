//! Phrases of status messages that describe a field. They don't name the field, because users of the commands and the
//! console never see it.

use std::fmt;

#[derive(Clone, Copy, Debug)]
pub(crate) enum FieldPhrase {
    Suspended,
    Cancelled,
    PlanShows,
}

impl FieldPhrase {
    /// The wording that released versions have stored.
    const RELEASED: [(&str, Self); 3] = [
        ("spec.suspend is true", Self::Suspended),
        ("spec.cancel is true", Self::Cancelled),
        ("status.plan shows", Self::PlanShows),
    ];

    fn as_str(self) -> &'static str {
        match self {
            Self::Suspended => "paused on request",
            Self::Cancelled => "cancelled on request",
            Self::PlanShows => "the plan shows",
        }
    }

    /// Replaces the phrases of released versions in a stored message.
    pub(crate) fn reword_message(message: &str) -> String {
        let mut message = message.to_owned();
        for (released, phrase) in Self::RELEASED {
            message = message.replace(released, phrase.as_str());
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
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case("spec.suspend is true: no messages are moved", "paused on request: no messages are moved")]
    #[case("spec.cancel is true", "cancelled on request")]
    #[case("status.plan shows what the replay would do", "the plan shows what the replay would do")]
    fn phrases_of_released_versions_are_reworded(#[case] stored: &str, #[case] shown: &str) {
        assert_eq!(FieldPhrase::reword_message(stored), shown);
    }
}
