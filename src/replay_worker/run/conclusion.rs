//! From the end of a transfer to the outcome of its runs.

use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_topology::finding_code::FindingCode;

use super::{WorkResult, Worker};
use crate::brokers::interface::Capabilities;
use crate::replay_worker::report::outcome::{at_end, outcome_of, with, with_counts};
use crate::replay_worker::report::verdict::with_exits;
use crate::resources::StayReason;
use crate::resources::conditions::ReplayReason;

/// One worker, or several that share their last reads of the queue. They have the same queue, limits and controls. Each
/// list of results is in the order of the workers.
#[derive(Clone, Copy)]
pub(super) struct WorkerGroup<'a>(pub(super) &'a [&'a Worker]);

impl WorkerGroup<'_> {
    pub(super) fn capabilities(&self) -> Capabilities {
        self.0.first().map(|worker| worker.capabilities()).unwrap_or_default()
    }

    /// Accounts for all planned messages, and counts those that have failed again.
    pub(super) async fn conclude(self, mut ended: ReplayOutcome) -> Vec<WorkResult> {
        let Some(first) = self.0.first() else { return Vec::new() };
        let plan = &first.task.plan;
        // Messages that arrived after an exact plan don't concern it.
        if ended == ReplayOutcome::ScanLimitReached
            && plan.messages.is_some()
            && plan.shown.finding(FindingCode::ScanLimit).is_none()
        {
            ended = ReplayOutcome::Completed;
        }
        if !ended.is_at_end() {
            return self.end_early(ended).await;
        }
        let is_accounted = if first.task.is_leased() {
            first.account_by_last_pass(StayReason::Unchecked);
            true
        } else {
            first.until_grace_ends(async |stop| self.account_for_plans(&stop).await).await
        };
        if !is_accounted && first.stop.is_cancelled() {
            return self.0.iter().map(|_| WorkResult::Interrupted).collect();
        }
        let mut reached = Vec::new();
        for worker in self.0 {
            reached
                .push(worker.progress.update(|progress| at_end(ended.clone(), &worker.task.plan, progress)));
        }
        Box::pin(self.with_returns(reached)).await
    }

    /// Counts what runs that have not reached their end leave in the queue, and what has failed again so far.
    pub(super) async fn end_early(self, ended: ReplayOutcome) -> Vec<WorkResult> {
        let Some(first) = self.0.first() else { return Vec::new() };
        let requested = first.supervision.requested_end();
        // The other requested ends withdraw the permission to read the queue.
        let may_read = requested.as_ref().is_none_or(|end| end.reason == ReplayReason::Cancelled);
        if first.task.is_leased() {
            first.account_by_last_pass(StayReason::NotReached);
        } else if may_read {
            let count = async |stop| {
                self.account_for_plans(&stop).await;
                for worker in self.0 {
                    worker.count_missing_by_depth().await;
                }
                self.count_returns_so_far(&stop).await;
            };
            first.until_grace_ends(count).await;
        }
        let mut results = Vec::new();
        for worker in self.0 {
            let plan = &worker.task.plan;
            let outcome = outcome_of(ended.clone(), requested.clone(), plan);
            let outcome = worker.progress.update(|progress| with_counts(outcome, plan, progress));
            let outcome = worker.task.returns.causes().describe().as_deref().into_iter().fold(outcome, with);
            let mut outcome = worker.with_missing_evidence(worker.with_unfinished(outcome));
            if worker.progress.update(|progress| progress.replayed) > 0 {
                outcome = with_exits(outcome, &worker.unverified_exits());
            }
            results.push(WorkResult::Ended(worker.with_leftovers(outcome)));
        }
        results
    }
}
