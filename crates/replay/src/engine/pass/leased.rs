//! The end of a pass over a leased queue.

use super::{Pass, PassCounts};
use crate::engine::options::DrainedRead;
use crate::engine::outcome::ReplayOutcome;
use crate::engine::progress::RunProgress;

#[derive(Debug, Default)]
pub(super) struct LeasedPass {
    /// The session's last report, unless a delivery has followed it.
    pub(super) drained: Option<DrainedRead>,
}

impl Pass {
    pub(super) fn is_leased(&self) -> bool {
        self.leased.is_some()
    }

    pub(in crate::engine) fn on_drained(&mut self, read: DrainedRead) {
        if let Some(leased) = &mut self.leased {
            leased.drained = Some(read);
        }
    }

    /// Whether no delivery can follow. Unless the run `is_idle`, it will acknowledge more messages.
    pub(in crate::engine) fn is_drained(&self, is_idle: bool) -> bool {
        self.drained()
            .filter(|_| !self.awaits_returns)
            .is_some_and(|read| read.after_acks.is_none_or(|acks| is_idle && acks >= self.counts.acked))
    }

    fn drained(&self) -> Option<DrainedRead> {
        self.leased.as_ref()?.drained
    }

    /// Counts no message as disappeared, because any reader can hide one.
    pub(super) fn finish_leased(&self, is_limit_reached: bool, progress: &RunProgress) -> ReplayOutcome {
        let PassCounts { read, skipped, unmovable, unroutable, timed_out, .. } = self.counts;
        let is_done = is_limit_reached || self.has_read_plan();
        if !is_done && read >= self.limit {
            return ReplayOutcome::ScanLimitReached;
        }
        let may_be_purged = progress.may_be_purged && progress.estimate.uncounted() > 0;
        let has_seen_all = is_done || (self.drained().is_some_and(|read| read.is_complete) && !may_be_purged);
        if has_seen_all && skipped + unmovable + unroutable + timed_out == 0 {
            ReplayOutcome::Completed
        } else {
            ReplayOutcome::CompletedWithFailures
        }
    }
}
