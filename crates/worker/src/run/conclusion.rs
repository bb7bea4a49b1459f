//! From the end of a part to the outcome in its status.

use std::collections::BTreeSet;

use redrive_replay::engine::outcome::{ReplayOutcome, RunEnd};
use redrive_replay::run::{Part, PartState};
use redrive_resources::ProgressOutcome;

use super::{Worker, WorkerEnd};
use crate::report::causes::to_cause_results;
use crate::report::outcome::{at_end, outcome_of, with_counts, with_unreviewed_warning};
use crate::report::verdict::{Verdict, ended_before_count, with_exits, with_losses, without_success};
use crate::store::RequestedEnd;

const MAX_LISTED_RECORDS: usize = 20;

impl Worker {
    pub(super) fn conclude(&self, part: &Part) -> WorkerEnd {
        let Some(RunEnd::Finished(reached)) = part.end() else { return WorkerEnd::Interrupted };
        let plan = &self.task.plan;
        let state = part.state();
        let check = part.final_check();
        let has_moved = part.moved() > 0 || check.is_some();
        let exits = if has_moved { self.record_exits() } else { Default::default() };
        let verdict = check.map(|check| Verdict {
            check,
            causes: self.task.returns.causes(),
            exits: &exits,
            has_retry_queues: !self.task.retry_queues().is_empty(),
            is_automatic: part.facts().is_automatic,
            words: self.capabilities().words,
        });
        let requested = self.supervision.requested_end();
        let mut outcome = self.to_outcome(reached, state, verdict.as_ref(), requested.clone());
        if check.is_none_or(|check| check.is_cut_short) || !reached.is_at_end() {
            outcome = with_exits(check.into_iter().fold(outcome, with_losses), &exits);
        }
        if let Some(verdict) = &verdict {
            self.progress.conclude(|conclusion| {
                conclusion.causes =
                    to_cause_results(&plan.shown, state, verdict, &self.task.returns.causes_by_origin());
            });
        }
        let outcome = self.with_leftovers(with_unverified_moves(outcome, state, verdict.as_ref()));
        let mut outcome = self.with_overwritten(outcome);
        if let Some(note) = self.progress.update(|state| state.unkept.describe()) {
            outcome = outcome.with(&note);
        }
        if let Some(end) = requested.filter(|_| check.is_some_and(|check| check.is_cut_short)) {
            outcome = without_success(outcome, end.reason);
        }
        WorkerEnd::Finished(with_unreviewed_warning(outcome, plan))
    }

    fn to_outcome(
        &self,
        reached: &ReplayOutcome,
        state: &PartState,
        verdict: Option<&Verdict<'_>>,
        requested: Option<RequestedEnd>,
    ) -> ProgressOutcome {
        let plan = &self.task.plan;
        let causes = self.task.returns.causes().describe();
        let mut progress = self.progress.to_status();
        if !reached.is_at_end() {
            let ended = with_counts(outcome_of(reached.clone(), requested, plan), plan, &progress);
            return self.with_unfinished(
                causes.as_deref().into_iter().fold(ended, ProgressOutcome::with),
                state,
                verdict,
            );
        }
        let reached = at_end(reached.clone(), plan, &mut progress);
        self.progress.conclude(|conclusion| conclusion.disappeared = Some(progress.disappeared));
        match (verdict, requested) {
            (None, _) => reached,
            (Some(verdict), Some(_)) if verdict.check.is_cut_short => ended_before_count(reached, causes),
            (Some(verdict), _) if verdict.check.waited.is_none() => {
                verdict.add_to(self.with_unfinished(reached, state, Some(verdict)))
            }
            (Some(verdict), _) => {
                let unknown = if verdict.is_automatic { 0 } else { verdict.check.unknown() };
                self.progress.conclude(|conclusion| conclusion.unfinished = Some(unknown));
                verdict.add_to(reached)
            }
        }
    }

    /// Adds the messages that the last round of an adaptive replay has not waited for, unless they have finished since.
    fn with_unfinished(
        &self,
        ended: ProgressOutcome,
        state: &PartState,
        verdict: Option<&Verdict<'_>>,
    ) -> ProgressOutcome {
        let queues = self.capabilities().words.queues;
        let at_most = verdict.filter(|verdict| !verdict.is_automatic).map(|verdict| verdict.check.unknown());
        let count = state.findings.unfinished.min(at_most.unwrap_or(u64::MAX));
        self.progress.conclude(|conclusion| conclusion.unfinished = Some(count));
        match count {
            0 => ended,
            count => ended.with(&format!("{count} may still be in the target or its retry {queues}")),
        }
    }

    /// Adds the records that have become outdated between the last read of the work topic and their publish.
    fn with_overwritten(&self, ended: ProgressOutcome) -> ProgressOutcome {
        let newer = self.task.overwritten_records();
        let count = newer.len();
        if count == 0 {
            return ended;
        }
        self.progress.conclude(|conclusion| conclusion.outdated = count as u64);
        let positions = BTreeSet::from_iter(newer);
        let listed =
            Vec::from_iter(positions.iter().take(MAX_LISTED_RECORDS).map(ToString::to_string)).join(", ");
        for position in positions.iter().skip(MAX_LISTED_RECORDS) {
            tracing::warn!(%position, "a replayed record can have overwritten this record of the work topic");
        }
        let others = if positions.len() > MAX_LISTED_RECORDS { ", and those in the log" } else { "" };
        let text = format!(
            "{count} became outdated just before they moved, and can have overwritten newer data: check the keys of the work topic's records {listed}{others}"
        );
        // Recovery reports them in an event, and has nothing to repeat.
        if self.task.plan.run.criteria.recovery.is_some() {
            ended.with(&text)
        } else {
            ended.with_failure(&text)
        }
    }

    /// Adds the originals that the counts of returns have found, as possible duplicates.
    fn with_leftovers(&self, ended: ProgressOutcome) -> ProgressOutcome {
        let returns = &self.task.returns;
        let count = returns.found_leftovers().min(self.progress.to_status().replayed.unsigned_abs());
        if count == 0 {
            return ended;
        }
        self.progress
            .conclude(|conclusion| conclusion.leftovers = count.saturating_sub(returns.possible_leftovers()));
        let text = format!(
            "an outage has brought back up to {count} originals of moved messages: discard those that consumers have handled"
        );
        ended.with(&text)
    }
}

/// Adds the messages that have moved although the results of earlier ones were unknown.
fn with_unverified_moves(
    ended: ProgressOutcome,
    state: &PartState,
    verdict: Option<&Verdict<'_>>,
) -> ProgressOutcome {
    let for_deadline = Some(state.findings.moved_for_deadline).filter(|count| *count > 0);
    let is_proven = verdict.is_some_and(|verdict| verdict.check.unknown() == 0 && verdict.gap().is_none());
    let without_evidence = Some(state.moved_without_evidence).filter(|count| *count > 0 && !is_proven);
    let clauses = [
        for_deadline.map(|count| format!("{count} moved without waiting for results, to meet the deadline")),
        without_evidence.map(|count| {
            format!("not verified: {count} moved although the broker did not show the consumers' progress")
        }),
    ];
    clauses.iter().flatten().fold(ended, |ended, clause| ended.with(clause))
}
