//! Counts of moved and failed messages, and how to compare them.

use std::ops::{Add, AddAssign};

use crate::settings::thresholds::{SIGNIFICANCE, TOLERANCE};

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct FailureTally {
    pub(super) sent: u64,
    pub(super) failed: u64,
}

impl FailureTally {
    pub(super) fn share(self) -> f64 {
        self.failed.min(self.sent) as f64 / self.sent.max(1) as f64
    }

    /// Whether the share of failures is above the `usual` one by more than the tolerance and one standard deviation.
    pub(super) fn exceeds(self, usual: Self) -> bool {
        let deviation = (usual.variance() / self.sent.max(1) as f64).sqrt();
        usual.sent > 0 && self.share() > usual.share() + TOLERANCE + deviation
    }

    /// The two-proportion z-test.
    pub(super) fn is_significantly_above(self, other: Self) -> bool {
        let weight = 1.0 / self.sent.max(1) as f64 + 1.0 / other.sent.max(1) as f64;
        self.share() - other.share() > SIGNIFICANCE * ((self + other).variance() * weight).sqrt()
    }

    fn variance(self) -> f64 {
        self.share() * (1.0 - self.share())
    }
}

impl Add for FailureTally {
    type Output = Self;

    fn add(self, other: Self) -> Self {
        Self { sent: self.sent + other.sent, failed: self.failed + other.failed }
    }
}

impl AddAssign for FailureTally {
    fn add_assign(&mut self, other: Self) {
        *self = *self + other;
    }
}
