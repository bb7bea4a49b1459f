//! After the last message: counts the moved messages that are dead letters again.

use futures::future::join_all;
use redrive_replay::count::Count;
use redrive_replay::engine::outcome::Checkpoint;
use redrive_replay::exits::UnverifiedExits;
use redrive_replay::results::returns::ReturnObservation;
use redrive_replay::settings::setting_names::NamedSetting;
use tokio_util::sync::CancellationToken;

use super::{RETRY_DELAY, WorkResult, Worker, WorkerGroup};
use crate::brokers::interface::{BrokerError, ExitWatch, ScanError};
use crate::replay_worker::report::outcome::with;
use crate::replay_worker::report::verdict::{FinalCheck, with_exits};
use crate::replay_worker::store::RequestedEnd;
use crate::replay_worker::transfer::left_in_queue;
use crate::resources::conditions::{ReplayReason, shortened};
use crate::resources::{ProgressOutcome, ReplayOperation};

impl FinalCheck {
    pub(super) fn add_gap(&mut self, why: impl Into<String>) {
        self.returned = self.returned.clone().with_gap(why);
    }
}

/// A run whose returns are being counted.
struct PendingCount<'a> {
    worker: &'a Worker,
    reached: ProgressOutcome,
    check: FinalCheck,
    /// The maximum number of messages that it has moved.
    possibly_moved: u64,
    /// The dead letters that may be among those messages.
    unidentified: u64,
}

/// The step that follows the last move.
enum FinalStep<'a> {
    Report(ProgressOutcome),
    Count(Box<PendingCount<'a>>),
}

impl WorkerGroup<'_> {
    /// Adds the returns of the moved messages to the outcomes of runs that have reached their end.
    pub(super) async fn with_returns(self, reached: Vec<ProgressOutcome>) -> Vec<WorkResult> {
        let mut steps = Vec::new();
        for (worker, reached) in self.0.iter().zip(reached) {
            steps.push(worker.choose_final_step(reached).await);
        }
        let mut pending = Vec::new();
        for step in &mut steps {
            if let FinalStep::Count(count) = step {
                pending.push(&mut **count);
            }
        }
        let waits = Vec::from_iter(
            pending
                .iter_mut()
                .map(|count| count.worker.wait_for_consumers(count.possibly_moved, &mut count.check)),
        );
        let is_stopped = join_all(waits).await.contains(&None) || count_returns(&mut pending).await.is_none();
        if is_stopped {
            Box::pin(self.count_after_cancellation()).await;
        }
        let to_result = |step| match step {
            FinalStep::Report(outcome) => WorkResult::Ended(outcome),
            FinalStep::Count(count) if is_stopped => count.worker.stopped(count.reached),
            FinalStep::Count(count) => WorkResult::Ended(count.worker.add_check(count.check, count.reached)),
        };
        steps.into_iter().map(to_result).collect()
    }

    /// The other requested ends withdraw the permission to read, and the read of a leased queue takes too long.
    async fn count_after_cancellation(self) {
        if let Some(first) = self.0.first().filter(|first| !first.task.is_leased())
            && first.supervision.requested_end().is_some_and(|end| end.reason == ReplayReason::Cancelled)
        {
            first.until_grace_ends(async |stop| self.count_returns_so_far(&stop).await).await;
        }
    }

    /// Reads one queue for dead letters. All runs must have begun.
    pub(super) async fn count_returns_in(
        self,
        from: &str,
        stop: &CancellationToken,
    ) -> Result<Vec<ReturnObservation>, ScanError> {
        let Some(first) = self.0.first() else { return Ok(Vec::new()) };
        let mut counters = Vec::new();
        for Worker { task, progress, .. } in self.0 {
            let Checkpoint { fence, counts, .. } = progress.checkpoint_so_far().expect("the run has begun");
            counters.push(
                task.returns.counter(fence, task.earlier_messages(from, left_in_queue(fence, &counts))),
            );
        }
        let queue = first.open_queue(from, stop).await?;
        let observed = first.task.returns.observe_all(&*queue, counters, stop).await;
        queue.close().await;
        for (worker, one) in self.0.iter().zip(observed.iter().flatten()) {
            worker.task.returns.record(from, one);
        }
        observed
    }

    /// Counts the returns of runs that end early, without waiting for their consumers.
    pub(super) async fn count_returns_so_far(self, stop: &CancellationToken) {
        let workers = Vec::from_iter(self.0.iter().copied().filter(|worker| {
            let is_wanted = !worker.supervision.controls.borrow().guard.wait_for_returns.is_zero();
            is_wanted && worker.progress.checkpoint_so_far().is_some_and(|last| last.started.is_some())
        }));
        let Some(first) = workers.first() else { return };
        let mut totals = vec![0; workers.len()];
        for from in first.task.failure_queues() {
            match WorkerGroup(&workers).count_returns_in(&from, stop).await {
                Ok(observed) => {
                    totals
                        .iter_mut()
                        .zip(observed)
                        .for_each(|(total, one)| *total += one.returned.at_least());
                }
                Err(error) => tracing::warn!(%error, "the messages that failed again can't be counted"),
            }
        }
        workers.iter().zip(totals).for_each(|(worker, total)| worker.progress.raise_returned(total));
    }
}

/// Scans all queues for dead letters. Waits for another reader or an outage until the deadline. `None` if the workers
/// are stopped.
async fn count_returns(pending: &mut [&mut PendingCount<'_>]) -> Option<()> {
    let workers = Vec::from_iter(pending.iter().map(|count| count.worker));
    let Some(first) = workers.first() else { return Some(()) };
    for from in first.task.failure_queues() {
        loop {
            match WorkerGroup(&workers).count_returns_in(&from, &first.stop).await {
                Ok(observations) => {
                    for (count, observed) in pending.iter_mut().zip(observations) {
                        count.unidentified += observed.count_possible_returns(count.possibly_moved);
                        count.check.returned = count.check.returned.clone() + observed.returned;
                    }
                }
                Err(ScanError::Cancelled) => return None,
                Err(error) if can_pass(&error) && !first.is_past_deadline() => {
                    for worker in &workers {
                        worker.report_waiting(format!("waiting to count those that failed again: {error}"));
                    }
                    if first.is_over_within(RETRY_DELAY).await {
                        return None;
                    }
                    continue;
                }
                Err(error) => pending.iter_mut().for_each(|count| count.check.add_gap(error.to_string())),
            }
            break;
        }
    }
    for PendingCount { check, unidentified, .. } in pending.iter_mut().filter(|count| count.unidentified > 0)
    {
        check.add_gap(format!(
            "{unidentified} of the dead letters may be moved {} without Redrive's headers, or other failures",
            first.capabilities().words.messages
        ));
    }
    Some(())
}

/// A missing permission to read another queue does not keep the replay waiting.
fn can_pass(error: &ScanError) -> bool {
    error.can_pass() && !matches!(error, ScanError::Broker(BrokerError::Forbidden { .. }))
}

impl Worker {
    async fn choose_final_step(&self, reached: ProgressOutcome) -> FinalStep<'_> {
        let run = &self.task.plan.run;
        let Some(Checkpoint { counts, in_flight, .. }) = self.progress.checkpoint_so_far() else {
            return FinalStep::Report(reached);
        };
        // A killed worker may have moved messages without counting them.
        let published = counts.replayed + counts.duplicates_possible + in_flight;
        if published == 0 {
            return FinalStep::Report(reached);
        }
        if ReplayOperation::of(run) != ReplayOperation::Replay {
            return FinalStep::Report(with_exits(reached, &self.unverified_exits()));
        }
        let mut check = FinalCheck::new(counts.replayed, run.criteria.recovery.is_some());
        if let Some(why) = self.reason_not_to_check().await {
            check.add_gap(why);
            return FinalStep::Report(self.add_check(check, self.with_unfinished(reached)));
        }
        self.progress.update(|progress| progress.unfinished = None);
        let possibly_moved = published + counts.uncounted;
        FinalStep::Count(Box::new(PendingCount {
            worker: self,
            reached,
            check,
            possibly_moved,
            unidentified: 0,
        }))
    }

    fn add_check(&self, mut check: FinalCheck, reached: ProgressOutcome) -> ProgressOutcome {
        // Another replay may have moved the messages that the replay guard has counted.
        let counted = self.progress.update(|progress| progress.returned).unwrap_or_default().unsigned_abs();
        check.returned =
            check.returned.clone() + Count::Complete(counted.saturating_sub(check.returned.at_least()));
        self.progress.raise_returned(check.returned.at_least());
        check.causes = self.task.returns.causes();
        let of_final_wait = std::mem::replace(&mut check.exits, self.unverified_exits());
        check.exits.causes.extend(of_final_wait.causes);
        if check.unknown() > 0 && !check.is_automatic {
            self.progress.update(|progress| progress.unfinished = Some(check.unknown().cast_signed()));
        }
        self.with_leftovers(self.with_missing_evidence(check.add_to(reached, self.capabilities().words)))
    }

    /// Adds the originals that the counts of returns have found, as possible duplicates. Call it once.
    pub(super) fn with_leftovers(&self, ended: ProgressOutcome) -> ProgressOutcome {
        let returns = &self.task.returns;
        let count = self.progress.update(|progress| {
            let count = returns.found_leftovers().min(progress.replayed.unsigned_abs());
            progress.duplicates_possible += count.saturating_sub(returns.possible_leftovers()).cast_signed();
            count
        });
        if count == 0 {
            return ended;
        }
        let text = format!(
            "an outage has brought back up to {count} originals of moved messages: discard those that consumers have handled"
        );
        with(ended, &text)
    }

    /// Adds the exits that this worker has seen to the progress, so that its successor reports them too. Returns all.
    pub(super) fn unverified_exits(&self) -> UnverifiedExits {
        let mut exits = self.task.exits().map(ExitWatch::unverified).unwrap_or_default();
        self.progress.update(|progress| {
            let seen =
                std::mem::replace(&mut exits.causes, progress.unverified_exits.iter().cloned().collect());
            seen.into_iter().for_each(|cause| exits.add(shortened(cause)));
            exits.dropped = progress.dropping_exit.take().or(exits.dropped.take().map(shortened));
            progress.unverified_exits = exits.causes.iter().cloned().collect();
            progress.dropping_exit.clone_from(&exits.dropped);
        });
        exits
    }

    async fn reason_not_to_check(&self) -> Option<String> {
        let guard = self.supervision.controls.borrow().guard.clone();
        let task = &self.task;
        if guard.wait_for_returns.is_zero() {
            return Some(match task.plan.run.criteria.recovery {
                Some(_) => "recovery finds later failures in its next read".to_owned(),
                None => format!("{} is 0s", task.plan.run.names.name(NamedSetting::WAIT_FOR_RETURNS)),
            });
        }
        if task.failure_queues().is_empty() {
            return Some(format!("the target is a {} for dead letters", self.capabilities().words.queue));
        }
        let target =
            task.plan.run.target.only_queue(&task.plan.shown.routes).filter(|_| !guard.require_consumers)?;
        let has_consumers = task
            .plan
            .broker
            .may_have_consumers(&task.plan.run.vhost, &target)
            .await
            .inspect_err(|error| tracing::warn!(%error, "the consumers can't be counted"))
            .unwrap_or(true);
        (!has_consumers).then(|| "the target has no consumer".to_owned())
    }

    /// Adds the messages that the last round of an adaptive replay has not waited for.
    pub(super) fn with_unfinished(&self, reached: ProgressOutcome) -> ProgressOutcome {
        match self.progress.update(|progress| progress.unfinished) {
            Some(count) => with(
                reached,
                &format!(
                    "{count} may still be in the target or its retry {}",
                    self.capabilities().words.queues
                ),
            ),
            None => reached,
        }
    }

    /// Adds the messages that the deadline has made move without evidence.
    pub(super) fn with_missing_evidence(&self, ended: ProgressOutcome) -> ProgressOutcome {
        let moved = self.progress.update(|progress| progress.replayed).unsigned_abs();
        let earlier = self.evidence.as_ref().and_then(|evidence| evidence.out_of_time.get());
        match earlier.map(|earlier| moved.saturating_sub(*earlier)) {
            Some(count @ 1..) => {
                with(ended, &format!("{count} moved without waiting for results, to meet the deadline"))
            }
            _ => ended,
        }
    }

    /// Another worker repeats the wait, unless the replay was cancelled.
    fn stopped(&self, reached: ProgressOutcome) -> WorkResult {
        let Some(end) = self.supervision.requested_end() else { return WorkResult::Interrupted };
        let ended = ended_before_count(reached, &end, self.task.returns.causes().describe());
        let ended = with_exits(self.with_missing_evidence(ended), &self.unverified_exits());
        WorkResult::Ended(self.with_leftovers(ended))
    }
}

/// A cancelled `DlqReplay` keeps the result of released versions, which scripts and alerts rely on.
fn ended_before_count(
    reached: ProgressOutcome,
    end: &RequestedEnd,
    causes: Option<String>,
) -> ProgressOutcome {
    let is_only_interrupted =
        reached.result == ReplayReason::Completed && *end == RequestedEnd::interruption();
    let text = match causes {
        Some(causes) => format!("{causes}; the replay was ended before the other results were known"),
        None => {
            "whether some failed again is unknown: the replay was ended before they were counted".to_owned()
        }
    };
    let ended = with(ProgressOutcome { result: ReplayReason::CompletedWithFailures, ..reached }, &text);
    if is_only_interrupted { ProgressOutcome { result: end.reason, ..ended } } else { ended }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay_worker::report::outcome::outcome;

    #[test]
    fn interruption_of_the_final_wait_reports_only_failures_that_happened() {
        let result =
            |reached| ended_before_count(outcome(reached, ""), &RequestedEnd::interruption(), None).result;
        assert_eq!(result(ReplayReason::Completed), ReplayReason::Cancelled);
        assert_eq!(result(ReplayReason::CompletedWithFailures), ReplayReason::CompletedWithFailures);
    }
}
