//! Finds drift in a [`Lab`] with the function that the controller calls.

use super::lab::Lab;
use crate::topology::diff::diff;
use crate::topology::drift::find_drift;
use crate::topology::validate::Pipeline;

impl Lab {
    /// Each finding as the object, followed by what is wrong with it.
    pub(super) fn drift(&self, pipeline: &Pipeline) -> Vec<String> {
        let found = self.compare(pipeline, |input| find_drift(input, &diff(input)));
        found.iter().map(|drift| format!("{} {}", drift.object, drift.what)).collect()
    }
}
