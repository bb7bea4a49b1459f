//! Phrases of status messages that describe a field. They don't name the field, because users of the commands and the
//! console never see it.

use std::fmt;

#[derive(Clone, Copy, Debug)]
pub enum FieldPhrase {
    Suspended,
    Cancelled,
    PlanShows,
}

impl FieldPhrase {
    fn as_str(self) -> &'static str {
        match self {
            Self::Suspended => "paused on request",
            Self::Cancelled => "cancelled on request",
            Self::PlanShows => "the plan shows",
        }
    }
}

impl fmt::Display for FieldPhrase {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}
