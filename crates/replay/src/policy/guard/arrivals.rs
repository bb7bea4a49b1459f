//! The new dead letters of any origin, across the passes of a run.

use crate::evidence::Evidence;
use crate::policy::TargetReport;
use crate::results::replay_guard::DepthCheck;

#[derive(Debug, Default)]
pub(super) struct DeadLetterArrivals {
    earlier_passes: u64,
    this_pass: u64,
    elsewhere: u64,
    last_uncollected: Option<u64>,
    rejected: u64,
    /// The failures that no read can identify.
    pub(super) uncollected: u64,
}

impl DeadLetterArrivals {
    pub(super) fn total(&self) -> u64 {
        self.earlier_passes + self.this_pass + self.elsewhere + self.uncollected
    }

    pub(super) fn begin_pass(&mut self) {
        self.earlier_passes += std::mem::take(&mut self.this_pass);
    }

    pub(super) fn record_depth(&mut self, check: DepthCheck) {
        self.this_pass = self.this_pass.max(check.arrivals());
    }

    pub(super) fn record_target(&mut self, report: &TargetReport, evidence: &Evidence) {
        self.elsewhere = evidence.elsewhere.arrivals();
        let rejected = evidence.consumers().rejected();
        self.uncollected += rejected.saturating_sub(std::mem::replace(&mut self.rejected, rejected));
        if let Some(current) = report.observation.as_ref().and_then(|observation| observation.uncollected) {
            let last = self.last_uncollected.replace(current).unwrap_or(current);
            self.uncollected += current.saturating_sub(last);
        }
    }
}
