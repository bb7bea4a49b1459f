//! After the last pass: accounts for the planned messages, waits for the consumers, and counts the returns.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::event::{
    CountUrgency, CountedReturns, RemainingMessages, ReturnQuery, RunCommand, RunObservation,
};
use super::final_wait::FinalWait;
use super::stage::ReplayStage;
use super::state::PartActivity;
use super::{Run, RunPhase};
use crate::engine::outcome::{ReplayOutcome, RunEnd};

/// The time between two attempts to count the returns.
const RETRY_DELAY: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub(super) struct Conclusion {
    outcome: ReplayOutcome,
    step: ConclusionStep,
    /// The parts whose returns are to be counted.
    waits: Vec<FinalWait>,
    is_cut_short: bool,
}

#[derive(Debug, PartialEq, Eq)]
enum ConclusionStep {
    Starting,
    Accounting,
    /// The count begins when all waits are over, and not before this time.
    Waiting {
        count_at: Timestamp,
        obstacle: Option<String>,
    },
    Counting(Vec<usize>),
}

impl Conclusion {
    fn new(outcome: ReplayOutcome) -> Self {
        Self { outcome, step: ConclusionStep::Starting, waits: Vec::new(), is_cut_short: false }
    }

    pub(super) fn is_waiting(&self) -> bool {
        matches!(self.step, ConclusionStep::Waiting { .. })
    }
}

impl Run {
    /// A worker that starts after the last move opens no pass, because another replay may have the queue by now.
    pub(super) fn resume_conclusion(&mut self) {
        let [part] = self.parts.as_slice() else { return };
        let Some(counts) =
            part.counts().filter(|_| part.state.activity.stage == ReplayStage::AwaitingResults)
        else {
            return;
        };
        self.phase = RunPhase::Concluding(Conclusion::new(
            match counts.unroutable + counts.unmovable + counts.skipped {
                0 => ReplayOutcome::Completed,
                _ => ReplayOutcome::CompletedWithFailures,
            },
        ));
    }

    /// The run opens no pass, and only accounts for what earlier ones have moved.
    pub fn ended_with(self, outcome: ReplayOutcome) -> Self {
        Self { phase: RunPhase::Concluding(Conclusion::new(outcome)), ..self }
    }

    pub(super) fn on_disconnected(&mut self, now: Timestamp) {
        let RunPhase::Disconnecting(end) = &self.phase else { return };
        let mut end = end.clone();
        if self.is_joint() {
            self.divide_joint_run(self.controls.cancel, now);
            // The parts that are left have moved all messages that their plans have seen.
            if !self.controls.cancel && !self.is_stopping {
                end = RunEnd::Finished(ReplayOutcome::ScanLimitReached);
            }
        }
        let facts = &self.parts[0].facts;
        match end {
            // Messages that arrived after an exact plan don't concern it.
            RunEnd::Finished(ReplayOutcome::ScanLimitReached)
                if facts.planned.is_some() && !facts.exceeds_scan_limit =>
            {
                self.phase = RunPhase::Concluding(Conclusion::new(ReplayOutcome::Completed))
            }
            RunEnd::Finished(outcome) => self.phase = RunPhase::Concluding(Conclusion::new(outcome)),
            RunEnd::Interrupted => self.end_run(&RunEnd::Interrupted),
        }
    }

    fn open_parts(&self) -> Vec<usize> {
        (0..self.parts.len()).filter(|index| self.parts[*index].end.is_none()).collect()
    }

    pub(super) fn advance_conclusion(&mut self, now: Timestamp) {
        let parts = self.open_parts();
        let RunPhase::Concluding(conclusion) = &mut self.phase else { return };
        match conclusion.step {
            ConclusionStep::Starting if parts.iter().all(|index| !self.parts[*index].facts.is_observed) => {
                self.end_with_counts(&[], Vec::new(), now)
            }
            ConclusionStep::Starting => {
                conclusion.step = ConclusionStep::Accounting;
                let is_early = !conclusion.outcome.is_at_end();
                parts.iter().for_each(|index| self.parts[*index].show_accounting());
                self.output.observe(RunObservation::Remaining { parts, is_early });
            }
            ConclusionStep::Waiting { .. } => self.wait_for_results(now),
            ConclusionStep::Accounting | ConclusionStep::Counting(_) => {}
        }
    }

    pub(super) fn on_remaining_counted(
        &mut self,
        is_complete: bool,
        found: &[RemainingMessages],
        now: Timestamp,
    ) {
        let parts = self.open_parts();
        let RunPhase::Concluding(conclusion) = &mut self.phase else { return };
        let is_at_end = conclusion.outcome.is_at_end();
        if is_at_end && !is_complete && self.is_stopping {
            return self.end_run(&RunEnd::Interrupted);
        }
        for (index, found) in parts.into_iter().zip(found) {
            let part = &mut self.parts[index];
            part.on_accounted(found);
            conclusion.waits.extend(FinalWait::begin(index, part, found, &self.controls, now));
        }
        conclusion.step = ConclusionStep::Waiting { count_at: now, obstacle: None };
        if !is_at_end {
            self.count_returns(CountUrgency::Brief, now);
        }
    }

    fn wait_for_results(&mut self, now: Timestamp) {
        let (parts, context) = self.split(now);
        let deadlines = Vec::from_iter(parts.iter().map(|part| part.deadline(context)));
        let RunPhase::Concluding(Conclusion { waits, step, is_cut_short, .. }) = &mut self.phase else {
            return;
        };
        let ConclusionStep::Waiting { count_at, obstacle } = step else { return };
        let mut is_over = true;
        for wait in waits.iter_mut().filter(|wait| wait.counts_returns()) {
            let part = &mut self.parts[wait.part];
            let deadline = deadlines[wait.part];
            let activity = wait.advance(part, &self.controls, deadline, &mut self.output, now);
            is_over &= activity.is_none() && !wait.is_refreshing();
            let for_obstacle = obstacle
                .as_ref()
                .map(|why| (format!("waiting to count those that failed again: {why}"), deadline));
            if let Some((why, until)) = activity.or(for_obstacle) {
                part.show_final_wait(&why, until, &self.controls);
            }
        }
        let has_waits = waits.iter().any(FinalWait::counts_returns);
        if has_waits && self.controls.cancel {
            *is_cut_short = true;
            self.count_returns(CountUrgency::Brief, now);
        } else if has_waits && self.is_stopping {
            self.end_run(&RunEnd::Interrupted);
        } else if is_over && self.output.is_due(*count_at, now) {
            let has_time = waits.iter().all(|wait| now < deadlines[wait.part]);
            self.count_returns(
                if has_time { CountUrgency::CanRepeat } else { CountUrgency::LastAttempt },
                now,
            );
        }
    }

    pub(super) fn on_released_queue_counted(
        &mut self,
        part: usize,
        depth: Option<u64>,
        problem: Option<String>,
        now: Timestamp,
    ) {
        let RunPhase::Concluding(conclusion) = &mut self.phase else { return };
        if let Some(wait) = conclusion.waits.iter_mut().find(|wait| wait.part == part) {
            wait.on_refreshed(&self.parts[part], depth, problem, now);
        }
    }

    /// The read of a leased queue takes too long for a user who waits.
    fn count_returns(&mut self, urgency: CountUrgency, now: Timestamp) {
        let RunPhase::Concluding(conclusion) = &mut self.phase else { return };
        let to_query = |wait: &FinalWait| {
            let part = &self.parts[wait.part];
            let is_read =
                wait.counts_returns() && (urgency != CountUrgency::Brief || part.facts.leased.is_none());
            let query = part.to_return_query(wait.part, Timestamp::UNIX_EPOCH).filter(|_| is_read)?;
            Some(ReturnQuery { has_steady_depth: wait.has_steady_depth(), ..query })
        };
        let queries = Vec::from_iter(conclusion.waits.iter().filter_map(to_query));
        if queries.is_empty() {
            return self.end_with_counts(&[], Vec::new(), now);
        }
        conclusion.step = ConclusionStep::Counting(queries.iter().map(|query| query.part).collect());
        self.output.observe(RunObservation::FinalReturns { queries, urgency });
    }

    pub(super) fn on_final_returns_counted(&mut self, counts: Vec<CountedReturns>, now: Timestamp) {
        let RunPhase::Concluding(conclusion) = &mut self.phase else { return };
        let ConclusionStep::Counting(parts) = &mut conclusion.step else { return };
        let parts = std::mem::take(parts);
        self.end_with_counts(&parts, counts, now);
    }

    pub(super) fn on_final_count_postponed(&mut self, why: String, now: Timestamp) {
        if let RunPhase::Concluding(Conclusion { step: step @ ConclusionStep::Counting(_), .. }) =
            &mut self.phase
        {
            *step = ConclusionStep::Waiting { count_at: now.plus(RETRY_DELAY), obstacle: Some(why) };
        }
    }

    /// `counts` are the returns of the `counted` parts.
    fn end_with_counts(&mut self, counted: &[usize], counts: Vec<CountedReturns>, now: Timestamp) {
        let RunPhase::Concluding(conclusion) = std::mem::replace(&mut self.phase, RunPhase::Ended) else {
            return;
        };
        let mut counts = std::collections::BTreeMap::from_iter(counted.iter().copied().zip(counts));
        let end = RunEnd::Finished(conclusion.outcome);
        for wait in &conclusion.waits {
            let part = &mut self.parts[wait.part];
            part.final_check =
                Some(wait.finish(part, counts.remove(&wait.part), conclusion.is_cut_short, now));
            part.end = Some(end.clone());
        }
        self.end_run(&end);
    }

    /// Ends the parts that are still open.
    fn end_run(&mut self, end: &RunEnd) {
        for part in self.parts.iter_mut().filter(|part| part.end.is_none()) {
            part.state.rate = 0.0;
            part.end = Some(end.clone());
        }
        self.phase = RunPhase::Ended;
        self.output.commands.push(RunCommand::End);
    }
}

impl super::Part {
    fn show_accounting(&mut self) {
        self.state.rate = 0.0;
        self.state.findings.next_test = None;
        let has_unmoved = self.facts.planned > Some(self.moved()) && self.facts.leased.is_none();
        if has_unmoved && self.state.activity.stage != ReplayStage::AwaitingResults {
            let words = self.facts.words();
            let why =
                format!("counting the planned {} that are still in the {}", words.messages, words.queue);
            self.state.activity = PartActivity { stage: ReplayStage::Moving, why: Some(why), until: None };
        }
    }

    fn on_accounted(&mut self, found: &RemainingMessages) {
        if let Some(checkpoint) = &mut self.state.checkpoint {
            checkpoint.counts.disappeared = found.disappeared;
            checkpoint.counts.uncounted = found.uncounted;
        }
    }
}
