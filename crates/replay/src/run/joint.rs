//! Parts that share their passes, so that the number of reads does not depend on the number of parts.
//!
//! Each part keeps its own policies. The depth of the shared queue does not show whose messages return, so each takes all
//! arrivals for its own, until a read has counted them. A part that needs a pause or a pace is handed over: it continues
//! in a run of its own afterwards.

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::Run;
use super::stage::ReplayStage;
use super::state::PartActivity;
use crate::engine::outcome::{Checkpoint, Counts, ReplayOutcome, RunEnd};
use crate::engine::{MessageLabel, PassEnd};
use crate::policy::{Allowance, MAX_SILENT_WAIT, Permit, TargetReport, Wait, takes_messages};
use crate::settings::RunFence;

impl Run {
    /// Takes the permit of each part that is moving.
    pub(super) fn join_permits(&mut self, permits: Vec<Option<Permit>>, now: Timestamp) -> Permit {
        let mut joint = Permit::UNLIMITED;
        for (index, permit) in permits.into_iter().enumerate() {
            let part = &mut self.parts[index];
            part.is_exhausted |= part.moved() >= part.facts.total;
            let Some(permit) = permit.filter(|_| !part.is_exhausted) else { continue };
            let remaining = part.facts.total.saturating_sub(part.moved() + part.flow.unsettled);
            let needs_own_pace = match &permit {
                // A consumer that finishes single messages would otherwise set the pace of all parts.
                Permit::Move(Allowance { messages, .. }) => {
                    let since = &mut part.flow.limited_since;
                    let is_limited = *messages < remaining && (*messages == 0 || since.is_some());
                    *since = is_limited.then(|| since.unwrap_or(now));
                    *messages == 0
                        && since.is_some_and(|since| self.output.is_due(since.plus(MAX_SILENT_WAIT), now))
                }
                Permit::Read(_) => false,
                Permit::Wait(_) | Permit::End(_) => true,
            };
            // The engine would repeat a refused message, and so delay all other parts.
            match needs_own_pace || part.flow.was_refused {
                true => self.hand_over(index, now),
                false => joint = joint.and(permit),
            }
        }
        // The messages of a part that has left would hold up those behind them.
        let pass = self.engine.pass_state();
        if !pass.is_idle && self.parts.iter().any(|part| part.flow.has_left_pass) {
            let why = format!("the replay checks each {}", self.parts[0].facts.words().work_queue);
            return Permit::Wait(Wait::for_consumers(why));
        }
        // A part that runs alone needs one pass. More passes than parts would save no reads.
        let moving = self.parts.iter().filter(|part| part.is_moving()).count();
        if pass.is_idle && (moving < 2 || self.passes >= self.parts.len()) {
            return Permit::End(ReplayOutcome::Completed);
        }
        joint
    }

    pub(super) fn check_joint_target(&mut self, index: usize, report: &TargetReport, now: Timestamp) {
        let part = &self.parts[index];
        let has_more = part.moved() + part.flow.unsettled < part.facts.total;
        if part.is_moving() && has_more && !takes_messages(report, &self.controls.guard, &part.facts) {
            self.hand_over(index, now);
        }
    }

    pub(super) fn hand_over(&mut self, index: usize, now: Timestamp) {
        let part = &mut self.parts[index];
        part.end = Some(RunEnd::Interrupted);
        part.handed_over = Some(now);
        part.flow.has_left_pass = self.engine.pass_state().is_moving;
        part.state.rate = 0.0;
        let others = part.facts.words().work_queues;
        let why =
            Some(format!("the other {others} are replayed first, each until its deadline at the latest"));
        part.state.activity =
            PartActivity { stage: ReplayStage::Paused { has_released_queue: false }, why, until: None };
    }

    pub(super) fn on_joint_pass_ended(&mut self, end: &PassEnd) {
        self.parts.iter_mut().for_each(|part| part.flow.has_left_pass = false);
        if let PassEnd::Complete { outcome, .. } = end {
            let has_read_all = *outcome == ReplayOutcome::Completed;
            for part in self.parts.iter_mut().filter(|part| part.is_moving() && !part.flow.was_refused) {
                part.is_exhausted = has_read_all && !part.needs_another_pass();
            }
            self.end_transfer(RunEnd::Finished(ReplayOutcome::Completed));
        }
    }

    /// Hands over the parts that have more to move. Each keeps only its share of the time.
    pub(super) fn divide_joint_run(&mut self, is_cancelled: bool, now: Timestamp) {
        let total = self.engine.counts().replayed.max(1);
        for index in 0..self.parts.len() {
            let part = &mut self.parts[index];
            let started = part.state.checkpoint.as_ref().and_then(|checkpoint| checkpoint.started);
            let own = now.elapsed_since(self.began).mul_f64(part.replayed().min(total) as f64 / total as f64);
            if let Some(started) = started.filter(|_| self.engine.has_connected()) {
                part.excused += now.elapsed_since(started).saturating_sub(own);
            }
            part.is_exhausted |= part.moved() >= part.facts.total;
            part.handed_over = None;
            part.end = None;
            if part.state.checkpoint.is_none() || !(part.is_exhausted || is_cancelled) {
                self.hand_over(index, now);
            }
        }
    }

    /// A part of a joint run has no checkpoint until its first publish.
    pub(super) fn begin_part(&mut self, label: MessageLabel, now: Timestamp) {
        let Some(fence) = self.engine.fence().filter(|_| self.is_joint()) else { return };
        let moved = self.parts.iter().map(super::Part::moved).sum();
        self.parts[usize::from(label.part)].state.checkpoint.get_or_insert_with(|| Checkpoint {
            fence: RunFence { count: fence.count.saturating_sub(moved), ..fence },
            counts: Counts::default(),
            started: Some(now),
            under_way: 0,
            in_flight: 0,
        });
    }

    pub(super) fn count_joint_move(&mut self, label: MessageLabel, is_quarantined: bool) {
        for (index, part) in self.parts.iter_mut().enumerate() {
            if index != usize::from(label.part) {
                part.on_moved_by_others(1);
            } else if let Some(Checkpoint { counts, .. }) = &mut part.state.checkpoint {
                *(if is_quarantined { &mut counts.quarantined } else { &mut counts.replayed }) += 1;
                counts.matched += 1;
            }
        }
    }

    /// The publishes of a part that have not led to a counted move bound its share of the uncertain messages.
    pub(super) fn update_joint_counts(&mut self) {
        let of_all = self.engine.counts();
        for part in self.parts.iter_mut().filter(|_| self.engine.has_connected()) {
            let Some(Checkpoint { counts, .. }) = &mut part.state.checkpoint else { continue };
            let uncertain = part.flow.abandoned + part.flow.possible_leftovers.min(counts.replayed);
            counts.examined = of_all.examined;
            counts.duplicates_possible = of_all.duplicates_possible.min(uncertain);
        }
    }

    pub(super) fn on_joint_checkpoint(&mut self, of_all: &Checkpoint) {
        for part in &mut self.parts {
            if let Some(checkpoint) = &mut part.state.checkpoint {
                checkpoint.under_way = of_all.under_way.min(part.flow.abandoned);
            }
        }
    }
}
