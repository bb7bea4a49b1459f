//! The observations while messages move: checks of the queues, and samples of the consumers.

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::event::{CheckedTarget, RunObservation, TargetQuery};
use super::stage::ReplayStage;
use super::{Run, RunPhase};
use crate::engine::CommandNumber;
use crate::exits::RunDepth;
use crate::policy::{MAX_SILENT_WAIT, Notice};
use crate::results::replay_guard::DepthCheck;

#[derive(Debug)]
pub(super) struct PendingCheck {
    number: CommandNumber,
    parts: Vec<PartAtCheck>,
}

/// The numbers of a part from before the queues were counted. The counts thus include the failures among them.
#[derive(Debug)]
struct PartAtCheck {
    index: usize,
    moved: u64,
    sent: u64,
    replayed: u64,
    finished: u64,
    has_finished_all: bool,
}

impl Run {
    /// The exits of a part that has left still matter for the messages that wait in its target.
    pub(super) fn begin_check(&mut self, number: CommandNumber, now: Timestamp) -> Vec<TargetQuery> {
        let of_engine = self.engine.run_depth();
        let is_joint = self.is_joint();
        let mut check = PendingCheck { number, parts: Vec::new() };
        let mut queries = Vec::new();
        for (index, part) in self.parts.iter_mut().enumerate() {
            if !part.is_moving() && part.moved() == 0 {
                continue;
            }
            let mut depth = of_engine;
            if is_joint {
                depth = RunDepth { moved: part.moved(), confirmed: part.evidence.sent(), ..of_engine };
            }
            let consumers = part.evidence.consumers();
            let tried = consumers.tried().max(consumers.finished().presumed);
            depth.tried = depth.moved.saturating_sub(depth.confirmed.saturating_sub(tried));
            let has_finished_all = consumers.past_first_attempt() >= depth.confirmed;
            let replayed = part.replayed();
            let finished = part.evidence.finished().presumed.min(replayed);
            check.parts.push(PartAtCheck {
                index,
                moved: part.moved(),
                sent: part.evidence.sent(),
                replayed,
                finished,
                has_finished_all,
            });
            let is_guarded = part.facts.adaptive.is_none() && self.controls.guard.waits_for_evidence();
            let counts_other_queues = is_guarded && part.evidence.elsewhere.take_turn(finished, now);
            queries.push(TargetQuery { part: index, depth, counts_other_queues });
        }
        self.check = Some(check);
        queries
    }

    pub(super) fn on_checked(
        &mut self,
        number: CommandNumber,
        ready: u64,
        targets: Vec<CheckedTarget>,
        now: Timestamp,
    ) {
        let Some(check) = self.check.take_if(|check| check.number == number) else { return };
        let Some(depth) = self.engine.on_checked(number, ready, now) else { return };
        for (before, target) in check.parts.into_iter().zip(targets) {
            self.on_target_checked(&before, target, depth, now);
        }
        let parts = &mut self.parts;
        self.engine.hold_groups(|group| parts.iter_mut().any(|part| part.defers(group)));
    }

    fn on_target_checked(
        &mut self,
        before: &PartAtCheck,
        checked: CheckedTarget,
        depth: DepthCheck,
        now: Timestamp,
    ) {
        let CheckedTarget { mut report, loses_failures, drops_rejections, needs_progress, other_queues } =
            checked;
        let mut in_target = before.moved;
        if self.is_joint() {
            self.check_joint_target(before.index, &report, now);
        } else if let Some(observation) = &mut report.observation {
            observation
                .expiry
                .iter_mut()
                .for_each(|expiry| expiry.has_finished_all = before.has_finished_all);
            in_target += self.engine.on_target_observed(observation, report.target, depth.time, now);
        }
        let (parts, context) = self.split(now);
        let part = &mut parts[before.index];
        part.needs_progress = needs_progress;
        part.evidence.loses_failures = loses_failures;
        part.evidence.set_drops_rejections(drops_rejections);
        part.evidence.elsewhere.record(&other_queues);
        // A message that has expired would look like a finished one.
        if let Some(bound) = report.observation.as_ref().and_then(|observation| observation.max_unfinished)
            && !needs_progress
        {
            part.evidence.on_target_counted(before.sent, bound);
        }
        if part.is_moving() {
            let depth = DepthCheck { moved: before.replayed, ..depth };
            part.notify(
                &Notice::Checked { depth, report: &report, in_target, finished: before.finished },
                context,
            );
        }
    }

    /// A pause needs samples only while the consumers advance. A run that ends in it then knows their results.
    pub(super) fn request_samples(&mut self, now: Timestamp) {
        let is_over = match &self.phase {
            RunPhase::Moving | RunPhase::Settling(_) => false,
            RunPhase::Concluding(conclusion) => !conclusion.is_waiting(),
            RunPhase::Saving(..) | RunPhase::Disconnecting(_) | RunPhase::Ended => true,
        };
        let is_suspended = self.controls.pause.is_some() && self.engine.pass_state().is_idle;
        for (index, part) in self.parts.iter_mut().enumerate() {
            let is_paused = part.state.findings.next_test.is_some() || is_suspended;
            let is_quiet = part.state.activity.stage != ReplayStage::AwaitingResults
                && now >= part.evidence.consumers().last_advance().plus(MAX_SILENT_WAIT);
            let is_idle = is_over || (is_paused && is_quiet);
            if !is_idle
                && part.follows_consumers(&self.controls)
                && part.evidence.next_sample().is_some_and(|time| self.output.is_due(time, now))
            {
                part.evidence.on_sample_requested(now);
                self.output.observe(RunObservation::Consumers(index));
            }
        }
    }
}
