//! How the engine waits for [copies that can expire](super::kept_originals), and when it gives up.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::{CONFIRM_TIMEOUT, Engine, EnginePhase, Haste, PassNotice, TargetObservation, TargetQueueState};
use crate::exits::{TargetExpiry, TargetPermit};

/// How long a run that must end still waits for consumers. A pod has 30 seconds to terminate.
const MAX_WAIT_AT_END: Duration = Duration::from_secs(22);

impl Engine {
    /// Takes the target's report of a check that was `requested` at that time. Returns the copies that the target had
    /// by then, although their originals were kept.
    pub(crate) fn on_target_observed(
        &mut self,
        observation: &TargetObservation,
        target: Option<TargetQueueState>,
        requested: Timestamp,
        now: Timestamp,
    ) -> u64 {
        let kept = self.flow.kept.count_confirmed_before(requested);
        // A target that is deleted or can't be read has not lost its TTL.
        let is_seen = matches!(observation.permit, TargetPermit::Allows(_))
            && target != Some(TargetQueueState::MISSING);
        let earlier = self.flow.kept.expiry.take().filter(|_| !is_seen).map(TargetExpiry::without_evidence);
        self.flow.kept.observe(observation.expiry.clone().or(earlier), requested, now);
        self.settle_kept_originals();
        kept
    }

    /// Prolongs the settling of a pass while copies can expire.
    pub(super) fn wait_for_copies(&mut self, now: Timestamp) {
        let EnginePhase::Settling(_, until) = &mut self.phase else { return };
        if self.flow.kept.is_empty() {
            return;
        }
        *until = now.plus(CONFIRM_TIMEOUT);
        let at_end =
            (self.haste > Haste::None).then(|| self.ending_since.get_or_insert(now).plus(MAX_WAIT_AT_END));
        let at_timeout =
            self.progress.limits.consumer_timeout.map(|timeout| self.pass.began.plus(timeout / 10 * 9));
        if at_end.into_iter().chain(at_timeout).any(|limit| self.outbox.is_due(limit, now)) {
            self.flow.kept.stop_waiting();
            self.settle_kept_originals();
        }
    }

    fn settle_kept_originals(&mut self) {
        let staying = self.flow.settle_kept_originals(&mut self.pass, &mut self.outbox);
        self.progress.counts.duplicates_possible += staying;
        if let Some(expiry) = self.flow.kept.expiry.as_ref().filter(|_| staying > 0) {
            self.outbox.notify(PassNotice::OriginalsStay(expiry.stop_reason.clone()));
        }
    }
}
