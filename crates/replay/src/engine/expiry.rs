//! How the engine waits for [messages that can expire](super::untaken), and when it leaves their originals in the queue.

use std::time::Duration;

use super::phase::{AfterPass, EnginePhase};
use super::{CONFIRM_TIMEOUT, Engine, Tag, TargetObservation, TargetQueueState};
use crate::exits::TargetPermit;

/// How long a run that must end still waits for consumers. A pod has 30 seconds to terminate.
const MAX_WAIT_AT_END: Duration = Duration::from_secs(15);

const HELD_TOO_LONG: &str =
    "consumers have not taken the moved messages within the broker's consumer timeout: check the consumers";

impl Engine {
    pub(super) fn check_expiry(
        &mut self,
        observation: &TargetObservation,
        target: Option<TargetQueueState>,
        requested: Duration,
        now: Duration,
    ) {
        if let Some(overdue) = self.flow.untaken.remove_overdue(now) {
            self.keep_originals(overdue.tags, overdue.why);
        }
        let is_complete = matches!(observation.permit, TargetPermit::Allows(_))
            && target != Some(TargetQueueState::MISSING);
        self.flow.untaken.observe(&observation.expiring, is_complete, requested);
        self.flow.release_taken();
    }

    /// Prolongs the settling of a pass while messages wait in the target.
    pub(super) fn wait_for_untaken(&mut self, now: Duration) {
        let EnginePhase::Settling(next, until) = &mut self.phase else { return };
        if self.flow.untaken.is_empty() {
            return;
        }
        *until = now + CONFIRM_TIMEOUT;
        let at_end = matches!(next, AfterPass::End(_) | AfterPass::HandOver)
            .then(|| *self.flags.ending_since.get_or_insert(now) + MAX_WAIT_AT_END);
        let at_timeout =
            self.progress.limits.consumer_timeout.map(|timeout| self.pass.began + timeout / 10 * 9);
        if at_end.into_iter().chain(at_timeout).any(|limit| self.outbox.is_due(limit, now)) {
            let tags = self.flow.untaken.remove_all();
            self.keep_originals(tags, HELD_TOO_LONG.to_owned());
        }
    }

    /// Ends the run, because another pass would publish the same messages again.
    fn keep_originals(&mut self, tags: Vec<Tag>, why: String) {
        self.progress.counts.duplicates_possible += tags.len() as u64;
        self.flow.hold_untaken(tags, &mut self.pass, &mut self.outbox);
        self.flags.target_end.get_or_insert(why);
    }
}
