//! The part of a consumer group's lag that is no backlog: records that are handled, but not committed yet.

use std::time::Duration;

use crate::settings::thresholds::STATISTICS_DELAY;

#[derive(Debug, Default)]
pub(super) struct UncommittedRecords {
    committed: u64,
    sampled: Duration,
    /// The maximum number of offsets that the group has committed within the usual time between two commits.
    pub(super) estimate: u64,
}

impl UncommittedRecords {
    /// `committed` is 0 if it is unknown, and before a group's first commit, which can skip any number of records.
    pub(super) fn add_sample(&mut self, committed: u64, now: Duration) {
        if self.committed > 0 {
            let elapsed = now.saturating_sub(self.sampled).max(STATISTICS_DELAY);
            let offsets = committed.saturating_sub(self.committed) as f64;
            self.estimate = self.estimate.max((offsets * STATISTICS_DELAY.div_duration_f64(elapsed)) as u64);
        }
        self.committed = committed;
        self.sampled = now;
    }
}
