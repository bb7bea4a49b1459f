//! The messages of one plan within a run: their counts, their evidence and their policies.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::time::TimestampExt;

use super::event::ReturnQuery;
use super::state::{FinalCheck, PartState};
use crate::engine::outcome::{Checkpoint, Counts, RunEnd};
use crate::engine::{DeliveredMessage, PassState};
use crate::evidence::{ConsumerSample, Evidence};
use crate::policy::{
    self, HeldBackRecords, Notice, PartFacts, Permit, Policy, Situation, SurveyItem, SurveyResult,
};
use crate::recovery::adaptive::PacedMessage;
use crate::selection::message_groups::GroupKey;
use crate::settings::{ReplayControls, RunFence};

/// What is the same for all parts in one step.
#[derive(Clone, Copy)]
pub(super) struct RunContext<'a> {
    pub(super) now: Timestamp,
    pub(super) controls: &'a ReplayControls,
    pub(super) pass: PassState,
    /// The unsettled messages of all parts.
    pub(super) unsettled: u64,
    /// The deadline counts from this time until the first message moves.
    pub(super) began: Timestamp,
    pub(super) time_limit: Duration,
    pub(super) is_joint: bool,
}

/// The publishes of one part in the current run.
#[derive(Debug, Default)]
pub(super) struct PartFlow {
    /// Those of the current pass that have not left the replayed queue.
    pub(super) unsettled: u64,
    /// Those of earlier passes that have not led to a counted move.
    pub(super) abandoned: u64,
    pub(super) possible_leftovers: u64,
    pub(super) was_refused: bool,
    /// Whether it was handed over during the current pass, which may hold its messages.
    pub(super) has_left_pass: bool,
    /// Since when its policies have limited a joint run.
    pub(super) limited_since: Option<Timestamp>,
}

#[derive(Debug)]
pub struct Part {
    pub(super) facts: PartFacts,
    pub(super) evidence: Evidence,
    pub(super) state: PartState,
    pub(super) flow: PartFlow,
    /// Whether the permits of its target depend on the progress of consumers.
    pub(super) needs_progress: bool,
    /// The time in which other parts have moved. It does not count towards its deadline.
    pub(super) excused: Duration,
    /// Since when it waits for its turn.
    pub(super) handed_over: Option<Timestamp>,
    /// Whether it has no more messages to move.
    pub(super) is_exhausted: bool,
    pub(super) end: Option<RunEnd>,
    pub(super) final_check: Option<FinalCheck>,
    policies: Vec<Box<dyn Policy>>,
    /// The messages of the current survey, if some of them can have to wait for others.
    candidates: Vec<PacedMessage>,
}

impl Part {
    /// `state` is that of an earlier worker, or else the default.
    pub fn new(facts: PartFacts, evidence: Evidence, state: PartState) -> Self {
        Self {
            facts,
            evidence,
            state,
            flow: PartFlow::default(),
            needs_progress: false,
            excused: Duration::ZERO,
            handed_over: None,
            is_exhausted: false,
            end: None,
            final_check: None,
            policies: Vec::new(),
            candidates: Vec::new(),
        }
    }

    pub fn facts(&self) -> &PartFacts {
        &self.facts
    }

    pub fn state(&self) -> &PartState {
        &self.state
    }

    /// Set once its run has ended.
    pub fn end(&self) -> Option<&RunEnd> {
        self.end.as_ref()
    }

    /// What has become of its moved messages. `None` unless it has finished, and a consumer has got one of them.
    pub fn final_check(&self) -> Option<&FinalCheck> {
        self.final_check.as_ref()
    }

    /// The messages that have left the replayed queue.
    pub fn moved(&self) -> u64 {
        self.counts().map_or(0, |counts| counts.replayed + counts.quarantined)
    }

    /// Its run would otherwise wait for these messages of its queue, and then report them as missing.
    pub fn on_moved_by_others(&mut self, count: u64) {
        if let Some(Checkpoint { fence, .. }) = &mut self.state.checkpoint {
            fence.count = fence.count.saturating_sub(count);
        }
    }

    /// Its moved messages whose originals may still be in the queue, at most.
    pub fn possible_leftovers(&self) -> u64 {
        self.flow.possible_leftovers
    }

    pub(super) fn counts(&self) -> Option<&Counts> {
        self.state.checkpoint.as_ref().map(|checkpoint| &checkpoint.counts)
    }

    pub(super) fn replayed(&self) -> u64 {
        self.counts().map_or(0, |counts| counts.replayed)
    }

    /// Whether the current run still moves its messages.
    pub(super) fn is_moving(&self) -> bool {
        self.end.is_none() && !self.is_exhausted
    }

    pub(super) fn begin_run(&mut self, context: RunContext<'_>) {
        self.excused +=
            self.handed_over.take().map_or(Duration::ZERO, |since| context.now.elapsed_since(since));
        self.end = None;
        self.flow = PartFlow::default();
        self.evidence.forget_pending_sample();
        if let Some(Checkpoint { counts, in_flight, .. }) = &self.state.checkpoint {
            self.evidence
                .on_settled(counts.replayed, counts.replayed + counts.duplicates_possible + in_flight);
        }
        self.policies = policy::for_part(&self.situation(context), &self.state.findings);
    }

    /// Returns whether the sample permits more than the last one.
    pub(super) fn on_sample(&mut self, sample: ConsumerSample, now: Timestamp) -> bool {
        let permits_more = self.evidence.on_sample(sample, now);
        if self.evidence.unfinished() == 0 {
            self.state.finished_by_cause.clone_from(&self.state.replayed_by_cause);
        }
        permits_more
    }

    pub(super) fn deadline(&self, context: RunContext<'_>) -> Timestamp {
        let started = self.state.checkpoint.as_ref().and_then(|checkpoint| checkpoint.started);
        started.unwrap_or(context.began).plus(context.time_limit).plus(self.excused)
    }

    fn situation<'a>(&'a self, context: RunContext<'a>) -> Situation<'a> {
        Situation {
            now: context.now,
            controls: context.controls,
            facts: &self.facts,
            evidence: &self.evidence,
            pass: context.pass,
            fence: self.state.checkpoint.as_ref().map(|checkpoint| checkpoint.fence),
            replayed: self.replayed(),
            quarantined: self.moved() - self.replayed(),
            unsettled: self.flow.unsettled.min(context.unsettled),
            deadline: self.deadline(context),
            time_limit: context.time_limit,
            shares_queue: context.is_joint,
        }
    }

    fn with_policies<T>(
        &mut self,
        context: RunContext<'_>,
        ask: impl FnOnce(&mut [Box<dyn Policy>], &Situation<'_>) -> T,
    ) -> T {
        let mut policies = std::mem::take(&mut self.policies);
        let answer = ask(&mut policies, &self.situation(context));
        policies.iter().for_each(|policy| policy.report(&mut self.state.findings));
        self.policies = policies;
        answer
    }

    /// Whether a message that moves now is a test of a user's replay. Recovery has its own count.
    pub fn is_test(&self, message: Fingerprint) -> bool {
        let is_test = self.state.activity.stage.is_testing()
            || self.policies.iter().any(|policy| policy.is_test(message));
        is_test && !self.facts.is_automatic
    }

    /// The strictest permit of its policies.
    pub(super) fn permit(&mut self, context: RunContext<'_>) -> Permit {
        self.with_policies(context, |policies, situation| {
            policies.iter_mut().map(|policy| policy.permit(situation)).fold(Permit::UNLIMITED, Permit::and)
        })
    }

    pub(super) fn notify(&mut self, notice: &Notice<'_>, context: RunContext<'_>) {
        self.with_policies(context, |policies, situation| {
            policies.iter_mut().for_each(|policy| policy.on_notice(notice, situation))
        });
    }

    /// Only the whole survey shows which record of a key is the first, so the policies learn of such records at its end.
    pub(super) fn on_surveyed(&mut self, mut items: Vec<SurveyItem>, context: RunContext<'_>) {
        if !self.facts.key_sequences.is_empty() {
            items.retain(|item| {
                match item {
                    SurveyItem::Began => self.candidates.clear(),
                    SurveyItem::Waiting(message) => self.candidates.push(*message),
                    _ => {}
                }
                !matches!(item, SurveyItem::Waiting(_))
            });
        }
        self.notify(&Notice::Surveyed(&items), context);
    }

    pub(super) fn on_survey_ended(&mut self, survey: &SurveyResult, context: RunContext<'_>) {
        let mut candidates = std::mem::take(&mut self.candidates);
        let mut held = HeldBackRecords::default();
        self.with_policies(context, |policies, situation| {
            policies.iter_mut().for_each(|policy| held += policy.restrict_round(&mut candidates, situation));
        });
        self.notify(
            &Notice::Surveyed(&Vec::from_iter(candidates.into_iter().map(SurveyItem::Waiting))),
            context,
        );
        self.notify(&Notice::SurveyEnded(survey, held), context);
    }

    pub(super) fn admits(&mut self, message: &DeliveredMessage, context: RunContext<'_>) -> bool {
        self.with_policies(context, |policies, situation| {
            policies.iter_mut().all(|policy| policy.admits(message, situation))
        })
    }

    pub(super) fn defers(&mut self, group: GroupKey) -> bool {
        self.policies.iter_mut().any(|policy| policy.defers(group))
    }

    pub(super) fn needs_another_pass(&self) -> bool {
        self.policies.iter().any(|policy| policy.needs_another_pass())
    }

    /// Whether anything depends on the progress of its consumers.
    pub(super) fn follows_consumers(&self, controls: &ReplayControls) -> bool {
        let is_requested = self.facts.adaptive.is_some() || !controls.guard.wait_for_returns.is_zero();
        self.facts.is_observed && (self.needs_progress || (self.facts.reaches_consumers && is_requested))
    }

    /// For the messages that have moved from `since` on. `None` before it has begun.
    pub(super) fn to_return_query(&self, part: usize, since: Timestamp) -> Option<ReturnQuery> {
        let Checkpoint { fence, counts, .. } = self.state.checkpoint.as_ref()?;
        Some(ReturnQuery {
            part,
            fence: RunFence::at(fence.count, fence.time.max(since)),
            moved: self.moved(),
            left_in_queue: fence.count.saturating_sub(self.moved() + counts.disappeared + counts.uncounted),
            sent: self.evidence.sent(),
            grown_queues: self.evidence.elsewhere.grown_queues(),
            has_steady_depth: false,
        })
    }
}
