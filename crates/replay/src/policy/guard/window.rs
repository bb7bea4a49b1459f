//! How far a run may get ahead of its consumers.
//!
//! A commit on Kafka may be automatic, and precede the work. It counts towards the full rate only once the group has
//! also committed records that moved after it. Until a sample counts, at most two samples move.
//!
//! On RabbitMQ, a backlog keeps each prefetch full, so a delivered message may still be in work. The permitted number
//! then only doubles with each step, until a sample more than the consumers hold has been delivered. If five messages
//! fail before that, each later one counts as unfinished for as long as those can have taken, up to five minutes.

use std::time::Duration;

use redrive_dead_letter::time::TimestampExt;

use super::{FailureGuard, GuardState};
use crate::plan::duration::leaves_no_time_to_wait;
use crate::policy::{Allowance, Permit, Situation, Wait};
use crate::results::replay_guard::DepthCheck;
use crate::settings::setting_names::NamedSetting;

/// How long a run waits for its consumers before it reports that and releases its queue. A broker's statistics show a
/// healthy consumer within this time.
pub(crate) const MAX_SILENT_WAIT: Duration = Duration::from_secs(20);

impl FailureGuard {
    /// The number of replayed messages up to which the evidence permits the run.
    fn permitted(&self, situation: &Situation<'_>) -> u64 {
        let is_limited = self.finished.is_some() && self.leased.is_none() && !self.must_hurry(situation);
        let Some(samples) = self.samples.as_ref().filter(|_| is_limited) else { return u64::MAX };
        let Situation { evidence, controls, .. } = situation;
        let sample = u64::from(controls.guard.sample);
        let mut permitted =
            samples.permitted(&controls.guard).min(evidence.limit_behind_backlog(samples.earlier(), sample));
        if evidence.trusted() < evidence.finished().presumed.min(samples.earlier() + sample) {
            permitted = permitted.min(samples.earlier() + 2 * sample);
        }
        match samples.suspected(&controls.guard) {
            Some(_) => permitted,
            None => permitted.max(evidence.unverified_limit(sample)),
        }
    }

    /// Consumers that are slow, but not broken, get the remaining messages before the deadline.
    fn must_hurry(&self, Situation { evidence, controls, .. }: &Situation<'_>) -> bool {
        self.is_out_of_time
            && self
                .samples
                .as_ref()
                .is_some_and(|samples| samples.has_seen_success(evidence.trusted(), &controls.guard))
    }

    pub(super) fn permit_within_window(&mut self, situation: &Situation<'_>) -> Permit {
        let room = situation.room_up_to(self.permitted(situation));
        let is_held = room == 0 && situation.pass.is_moving && situation.pass.waiting > 0;
        self.held_since = is_held.then(|| self.held_since.unwrap_or(situation.now));
        if self.held_since.is_some_and(|since| situation.now >= since.plus(MAX_SILENT_WAIT)) {
            self.state = GuardState::AwaitingConsumers;
        }
        match self.state {
            GuardState::AwaitingConsumers => Permit::Wait(Wait::for_consumers(describe_wait(situation))),
            _ => Permit::Move(Allowance {
                awaits_returns: self.can_pause_for_returns(situation),
                ..Allowance::of(room)
            }),
        }
    }

    /// Each pass reads the queue again, so it waits for room for half a sample. Another replay may have changed the
    /// depth meanwhile, so a count precedes it.
    pub(super) fn check_window(&mut self, check: DepthCheck, situation: &Situation<'_>) {
        let guard = &situation.controls.guard;
        let needs_count = self.record_check(check, guard);
        if needs_count || self.permitted(situation) >= check.moved + u64::from(guard.sample.div_ceil(2)) {
            self.state = GuardState::CountingSample;
        }
    }

    pub(super) fn on_published(&mut self, situation: &Situation<'_>) {
        self.findings.moved_for_deadline += u64::from(self.must_hurry(situation));
        if !self.moves_groups()
            && let GuardState::Testing { unsent } = &mut self.state
        {
            *unsent -= 1;
        }
    }
}

/// Whether the remaining messages can still move before the deadline, but only if they wait for no further results.
pub(super) fn is_out_of_time(situation: &Situation<'_>) -> bool {
    let Situation { now, controls, facts, evidence, replayed, deadline, time_limit, .. } = *situation;
    let remaining = facts.total.saturating_sub(replayed);
    replayed > 0
        && !evidence.loses_failures
        && leaves_no_time_to_wait(remaining, &controls.pace, deadline.elapsed_since(now), time_limit)
}

pub(super) fn describe_wait(Situation { facts, .. }: &Situation<'_>) -> String {
    format!(
        "waiting for the results of the moved {} (to move without them, set {} to 0s)",
        facts.words().messages,
        facts.names.name(NamedSetting::WAIT_FOR_RETURNS),
    )
}
