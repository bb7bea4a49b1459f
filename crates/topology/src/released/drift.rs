//! Drift as released versions return it: only as text.

use std::fmt;

use crate::diff::{ComparisonInput, Diff};
use crate::drift::find_drift;

/// One difference that another user or client has made.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Difference {
    /// The object, such as `queue orders.dlq`.
    pub object: String,
    /// What is wrong with it.
    pub what: String,
}

impl fmt::Display for Difference {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.object, self.what)
    }
}

/// The drift that a comparison shows. Obstacles to its repair are in the change list, as blocked.
#[must_use]
pub fn findings(context: &ComparisonInput<'_>, comparison: &Diff) -> Vec<Difference> {
    let found = find_drift(context, comparison);
    found.into_iter().map(|drift| Difference { object: drift.object, what: drift.what }).collect()
}
