//! Divides what the engine reports among the parts.

use jiff::Timestamp;

use super::{Run, RunPhase};
use crate::engine::outcome::{Checkpoint, Counts, ReplayOutcome, RunEnd};
use crate::engine::{EngineEvent, MessageAction, MessageLabel, PassEnd, PassNotice};
use crate::policy::Notice;
use crate::settings::KeptReason;

impl Run {
    pub(super) fn handle_engine_event(&mut self, mut event: EngineEvent, now: Timestamp) {
        if let EngineEvent::Read(message) = &mut event {
            let (parts, context) = self.split(now);
            let part = &mut parts[usize::from(message.label.part)];
            message.label.is_further_copy =
                message.action == MessageAction::Discard && part.facts().reaches_consumers;
            let stays = match message.action {
                MessageAction::Leave { why, .. } => why.is_selected() && !part.is_moving(),
                _ => context.pass.is_moving && !(part.is_moving() && part.admits(message, context)),
            };
            if stays {
                message.action = MessageAction::Leave { why: KeptReason::NotSelected, name: None };
                self.engine.forget(message.tag);
            }
        }
        self.engine.handle(event, now);
    }

    pub(super) fn apply_notices(&mut self, now: Timestamp) {
        self.update_counts();
        for notice in self.engine.take_notices() {
            self.apply_notice(notice, now);
        }
    }

    fn apply_notice(&mut self, notice: PassNotice, now: Timestamp) {
        match notice {
            PassNotice::Began { first_count, since_last_pass } => {
                self.passes += 1;
                self.restarts_ramp = false;
                self.notify_moving_parts(&Notice::PassBegan { first_count, since_last_pass }, now);
            }
            PassNotice::Published(label, group) => {
                self.begin_part(label, now);
                let (parts, context) = self.split(now);
                let part = &mut parts[usize::from(label.part)];
                part.flow.unsettled += 1;
                part.state.moved_without_evidence += u64::from(part.evidence.is_waived());
                part.notify(&Notice::Published(group), context);
            }
            PassNotice::Confirmed(label) => self.parts[usize::from(label.part)].evidence.on_confirmed(),
            PassNotice::Refused(label) => {
                self.parts[usize::from(label.part)].flow.was_refused = true;
                let (parts, context) = self.split(now);
                parts[usize::from(label.part)].notify(&Notice::Refused, context);
            }
            PassNotice::Unroutable(label) => self.parts[usize::from(label.part)].flow.was_refused = true,
            PassNotice::Settled { replayed, quarantined } => {
                replayed.into_iter().for_each(|label| self.on_settled(label, false));
                quarantined.into_iter().for_each(|label| self.on_settled(label, true));
            }
            PassNotice::OriginalsStay(why) => self.notify_moving_parts(&Notice::OriginalsStay(&why), now),
            PassNotice::PossibleLeftovers(count) => {
                for part in &mut self.parts {
                    part.flow.possible_leftovers += count;
                }
                self.update_counts();
            }
            PassNotice::Ended(end) => self.on_pass_ended(&end, now),
            PassNotice::Saved(number) => {
                if let RunPhase::Saving(end, last) = &self.phase
                    && *last == number
                {
                    self.disconnect(end.clone(), now);
                }
            }
            PassNotice::ConnectionLost => {
                self.restarts_ramp = true;
                self.notify_moving_parts(&Notice::ConnectionLost, now);
            }
            PassNotice::Failed(why) => self.fail(why),
        }
    }

    fn on_settled(&mut self, label: MessageLabel, is_quarantined: bool) {
        let is_joint = self.is_joint();
        let part = &mut self.parts[usize::from(label.part)];
        part.flow.unsettled -= 1;
        if let Some(cause) = label.cause.filter(|_| !is_quarantined) {
            *part.state.replayed_by_cause.entry(cause).or_default() += 1;
        }
        if is_joint {
            self.count_joint_move(label, is_quarantined);
        }
    }

    fn on_pass_ended(&mut self, end: &PassEnd, now: Timestamp) {
        for part in &mut self.parts {
            part.flow.abandoned += std::mem::take(&mut part.flow.unsettled);
            part.evidence.on_settled(part.replayed(), 0);
        }
        self.update_counts();
        self.notify_moving_parts(&Notice::PassEnded(end), now);
        match end {
            _ if self.is_joint() => self.on_joint_pass_ended(end),
            PassEnd::Complete { outcome, .. } if !self.parts[0].needs_another_pass() => {
                self.end_transfer(RunEnd::Finished(outcome.clone()))
            }
            PassEnd::Unroutable => self.end_transfer(RunEnd::Finished(ReplayOutcome::Unroutable)),
            PassEnd::Complete { .. } | PassEnd::Interrupted => {}
        }
        if matches!(self.phase, RunPhase::Moving) {
            self.engine.save_between_passes();
        }
    }

    /// A part alone has the engine's counts, until its last pass has ended.
    fn update_counts(&mut self) {
        if matches!(self.phase, RunPhase::Concluding(_) | RunPhase::Ended) {
            return;
        }
        let ([part], Some(fence)) = (self.parts.as_mut_slice(), self.engine.fence()) else {
            return self.update_joint_counts();
        };
        let counts = self.engine.counts();
        let before = part.moved();
        let empty =
            || Checkpoint { fence, counts: Counts::default(), started: None, under_way: 0, in_flight: 0 };
        let checkpoint = part.state.checkpoint.get_or_insert_with(empty);
        // Messages that are counted by now no longer belong to `under_way`.
        checkpoint.under_way =
            checkpoint.under_way.saturating_sub(counts.replayed + counts.quarantined - before);
        checkpoint.in_flight = checkpoint.in_flight.min(checkpoint.under_way);
        let beyond_fence = checkpoint.counts.beyond_fence.max(counts.beyond_fence);
        checkpoint.counts = Counts { beyond_fence, ..counts.clone() };
        hide_missing_messages(checkpoint, part.facts.planned.is_some());
    }

    pub(super) fn on_checkpoint_requested(&mut self, requested: &Checkpoint) {
        let [part] = self.parts.as_mut_slice() else { return self.on_joint_checkpoint(requested) };
        let checkpoint = part.state.checkpoint.insert(requested.clone());
        hide_missing_messages(checkpoint, part.facts.planned.is_some());
    }
}

/// The engine infers missing messages from the depth of the queue, which includes messages outside an exact plan.
fn hide_missing_messages(checkpoint: &mut Checkpoint, is_exact: bool) {
    if is_exact {
        checkpoint.counts.disappeared = 0;
        checkpoint.counts.uncounted = 0;
    }
}
