//! How the engine waits for [copies that can expire](super::kept_originals), and when it gives up.

use std::time::Duration;

use redrive_topology::statistics::MAX_STATISTICS_DELAY;

use super::phase::{AfterPass, EnginePhase};
use super::{CONFIRM_TIMEOUT, Engine, TargetObservation, TargetQueueState};
use crate::exits::{TargetExpiry, TargetPermit};

/// How long a run that must end still waits for consumers. A pod has 30 seconds to terminate.
const MAX_WAIT_AT_END: Duration = Duration::from_secs(22);

impl Engine {
    pub(super) fn check_expiry(
        &mut self,
        observation: &TargetObservation,
        target: Option<TargetQueueState>,
        requested: Duration,
        now: Duration,
    ) {
        // A target that is deleted or can't be read has not lost its TTL.
        let is_seen = matches!(observation.permit, TargetPermit::Allows(_))
            && target != Some(TargetQueueState::MISSING);
        let earlier = self.flow.kept.expiry.take().filter(|_| !is_seen).map(TargetExpiry::without_evidence);
        self.checks.has_short_ttl =
            observation.expiry.as_ref().is_some_and(|expiry| expiry.ttl < MAX_STATISTICS_DELAY * 2);
        self.flow.kept.observe(observation.expiry.clone().or(earlier), requested, now);
        self.settle_kept_originals();
    }

    /// Prolongs the settling of a pass while copies can expire.
    pub(super) fn wait_for_copies(&mut self, now: Duration) {
        let EnginePhase::Settling(next, until) = &mut self.phase else { return };
        if self.flow.kept.is_empty() {
            return;
        }
        *until = now + CONFIRM_TIMEOUT;
        let at_end = matches!(next, AfterPass::End(_) | AfterPass::HandOver)
            .then(|| *self.flags.ending_since.get_or_insert(now) + MAX_WAIT_AT_END);
        let at_timeout =
            self.progress.limits.consumer_timeout.map(|timeout| self.pass.began + timeout / 10 * 9);
        if at_end.into_iter().chain(at_timeout).any(|limit| self.outbox.is_due(limit, now)) {
            self.flow.kept.stop_waiting();
            self.settle_kept_originals();
        }
    }

    /// An original that stays ends the run, because another pass would publish it again.
    fn settle_kept_originals(&mut self) {
        let staying = self.flow.settle_kept_originals(&mut self.pass, &mut self.outbox);
        self.progress.counts.duplicates_possible += staying;
        if let Some(expiry) = self.flow.kept.expiry.as_ref().filter(|_| staying > 0) {
            self.flags.target_end.get_or_insert_with(|| expiry.stop_reason.clone());
        }
    }
}
