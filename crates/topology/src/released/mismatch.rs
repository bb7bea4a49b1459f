//! The released comparison of a queue's settings, whose results are opaque.

use crate::mismatch;
use crate::model::Queue;
use crate::observed::ObservedQueue;

/// An immutable setting that differs from the spec.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettingMismatch(mismatch::SettingMismatch);

/// Compares a queue's immutable settings. A queue type that the broker filled in as a default is not a difference.
#[must_use]
pub fn queue_mismatches(wanted: &Queue, found: &ObservedQueue) -> Vec<SettingMismatch> {
    mismatch::queue_mismatches(wanted, found).into_iter().map(SettingMismatch).collect()
}
