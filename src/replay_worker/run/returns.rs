//! After the last message: waits for the consumers, and counts the moved messages that are dead letters again.

use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::{RETRY_DELAY, WorkResult, Worker};
use crate::api::conditions::{ReplayReason, shortened};
use crate::api::{ProgressOutcome, ProgressState, ReplayOperation};
use crate::brokers::interface::{BrokerError, ExitWatch, ScanError};
use crate::replay::count::Count;
use crate::replay::drain::{DrainState, TargetDrain};
use crate::replay::exits::UnverifiedExits;
use crate::replay::outcome::{Checkpoint, Counts};
use crate::replay::returns::{EarlierMessages, ReturnObservation};
use crate::replay::run::{FailureHandling, RunFence, RunGuard};
use crate::replay::setting_names::NamedSetting;
use crate::replay_worker::report::outcome::with;
use crate::replay_worker::report::verdict::{FinalCheck, failed_to_count, span, with_exits};
use crate::replay_worker::store::RequestedEnd;
use crate::replay_worker::transfer::left_in_queue;

/// The interval between reads of the target's depth. The broker updates it every five seconds.
const DEPTH_INTERVAL: Duration = Duration::from_secs(6);

impl FinalCheck {
    fn add_gap(&mut self, why: impl Into<String>) {
        self.returned = self.returned.clone().with_gap(why);
    }

    /// Records a failure, whose reason takes precedence over earlier gaps.
    fn add_failure(&mut self, why: impl Into<String>) {
        if !std::mem::replace(&mut self.has_failed, true) {
            self.returned = Count::unknown(why) + self.returned.clone();
        }
    }
}

impl Worker<'_> {
    /// Adds the returns of the moved messages to the outcome of a run that has reached its end.
    pub(super) async fn with_returns(&self, reached: ProgressOutcome) -> WorkResult {
        let run = &self.task.plan.run;
        let Some(Checkpoint { fence, mut counts, in_flight, .. }) = self.progress.checkpoint_so_far() else {
            return WorkResult::Ended(reached);
        };
        // A killed worker may have moved messages without counting them.
        counts.duplicates_possible += in_flight;
        if counts.replayed + counts.duplicates_possible == 0 {
            return WorkResult::Ended(reached);
        }
        if run.operation() != ReplayOperation::Replay {
            return WorkResult::Ended(with_exits(reached, &self.unverified_exits()));
        }
        let mut check = FinalCheck {
            moved: counts.replayed,
            returned: Count::Complete(0),
            has_failed: false,
            waited: Duration::ZERO,
            exits: UnverifiedExits::default(),
            is_automatic: run.criteria.recovery.is_some(),
        };
        let guard = self.supervision.controls.borrow().guard.clone();
        let mut reached = reached;
        if let Some(why) = self.reason_not_to_check(&guard).await {
            reached = self.with_unfinished(reached);
            check.add_gap(why);
        } else {
            self.progress.update(|progress| progress.unfinished = None);
            let is_stopped = self.wait_for_consumers(guard.wait_for_returns, &mut check).await.is_none()
                || self.count_returns(fence, &counts, &mut check).await.is_none();
            if is_stopped {
                return self.stopped(reached);
            }
        }
        // Another replay may have moved the messages that the replay guard has counted.
        let counted = self.progress.update(|progress| progress.returned).unwrap_or_default().unsigned_abs();
        check.returned =
            check.returned.clone() + Count::Complete(counted.saturating_sub(check.returned.at_least()));
        if let returned @ 1.. = check.returned.at_least() {
            self.progress.update(|progress| progress.returned = i64::try_from(returned).ok());
        }
        check.exits = self.unverified_exits();
        WorkResult::Ended(check.add_to(reached))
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

    async fn reason_not_to_check(&self, guard: &RunGuard) -> Option<String> {
        let task = &self.task;
        if guard.wait_for_returns.is_zero() {
            return Some(match task.plan.run.criteria.recovery {
                Some(_) => "recovery finds later failures in its next read".to_owned(),
                None => format!("{} is 0s", task.plan.run.names.name(NamedSetting::WAIT_FOR_RETURNS)),
            });
        }
        if task.failure_queues().is_empty() {
            return Some("the target is a queue for dead letters".to_owned());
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

    /// Waits for `at_least`, and then while consumers may still work on moved messages. `None` if the worker is stopped.
    async fn wait_for_consumers(&self, at_least: Duration, check: &mut FinalCheck) -> Option<()> {
        let before = self.progress.update(|progress| progress.target_depth_before);
        // An earlier depth may lack the moved messages.
        let at_least = if before.is_some() { at_least.max(DEPTH_INTERVAL) } else { at_least };
        self.report_waiting(format!("waiting {} for messages that come back", span(at_least)));
        let mut drain = TargetDrain::new(before.unwrap_or_default().unsigned_abs());
        let began = Instant::now();
        let mut delay = at_least;
        loop {
            if self.is_over_within(delay).await {
                return None;
            }
            check.waited += delay;
            self.unverified_exits();
            // Messages that still wait in the target can take an exit that has changed since their move.
            if let Some(target) = self.task.exits()
                && let Err(error) = target.refresh().await
            {
                check.add_gap(format!("the settings of the target can't be read: {error}"));
            }
            let depth = self.task.target_depth().await;
            if depth.is_none() && before.is_none() {
                check.add_gap("the broker does not report the depth of the target");
                return Some(());
            }
            match drain.update(depth.unwrap_or(u64::MAX), began.elapsed()) {
                DrainState::Drained => {
                    self.check_delay_queues(check).await;
                    return Some(());
                }
                DrainState::Draining if !self.is_past_deadline() => {}
                DrainState::Draining | DrainState::Stalled => {
                    // The application may delay other messages there too.
                    let own = self.task.depth_of(self.task.delay_queues()).await.unwrap_or_default();
                    let in_target = depth.map(|depth| depth.saturating_sub(own));
                    if own > 0
                        && in_target.is_some_and(|count| count <= before.unwrap_or_default().unsigned_abs())
                    {
                        self.check_delay_queues(check).await;
                        return Some(());
                    }
                    let why = depth.map_or_else(
                        || "the depth of the target can't be read".to_owned(),
                        |depth| format!("{depth} messages are still in the target or its retry queues"),
                    );
                    check.add_failure(format!("{why} after {}", span(check.waited)));
                    return Some(());
                }
            }
            self.report_waiting("waiting until the consumers have finished them".to_owned());
            delay = DEPTH_INTERVAL;
        }
    }

    /// Moved messages that have failed can be among the messages that wait for a retry.
    async fn check_delay_queues(&self, check: &mut FinalCheck) {
        let plan = &self.task.plan;
        let mut queues = self.task.delay_queues();
        if plan.may_drop_headers || plan.run.rewriting.on_failure == FailureHandling::Retry {
            queues.extend(plan.retry_queues.iter().cloned());
        }
        if queues.is_empty() {
            return;
        }
        match self.task.depth_of(queues).await {
            Some(0) => {}
            Some(count) => check.add_gap(format!("{count} messages wait in the retry queues of the target")),
            None => check.add_gap("the depth of the retry queues can't be read"),
        }
    }

    fn report_waiting(&self, text: String) {
        let pause = self.supervision.controls.borrow().pause.clone();
        if let Some(why) = pause {
            return self.pause(&why);
        }
        tracing::info!(why = text, "the replay waits");
        self.progress.update(|progress| {
            progress.queue_released = false;
            progress.state = Some(ProgressState::Running);
            let state = if progress.moved() >= self.task.plan.total() {
                "all messages have moved"
            } else {
                "no more messages move"
            };
            progress.message = Some(shortened(format!("{state}; {text}")));
            progress.rate = None;
            progress.eta = None;
        });
    }

    /// Scans all queues for dead letters. Waits for another reader or an outage until the deadline. `None` if the worker
    /// is stopped.
    async fn count_returns(&self, fence: RunFence, counts: &Counts, check: &mut FinalCheck) -> Option<()> {
        let left = left_in_queue(fence, counts);
        let moved = counts.replayed + counts.duplicates_possible + counts.uncounted;
        let mut unidentified = 0;
        for from in self.task.failure_queues() {
            loop {
                match self.count_returns_in(&from, fence, left, self.stop).await {
                    Ok(observed) => {
                        unidentified += observed.count_possible_returns(moved);
                        check.returned = check.returned.clone() + observed.returned;
                    }
                    Err(ScanError::Cancelled) => return None,
                    Err(ScanError::Broker(error @ BrokerError::Forbidden { .. })) => {
                        check.add_gap(error.to_string())
                    }
                    Err(error) if error.can_pass() && !self.is_past_deadline() => {
                        self.report_waiting(format!("waiting to count those that came back: {error}"));
                        if self.is_over_within(RETRY_DELAY).await {
                            return None;
                        }
                        continue;
                    }
                    Err(error) => check.add_failure(error.to_string()),
                }
                break;
            }
        }
        if unidentified > 0 {
            check.add_gap(format!(
                "{unidentified} of the dead letters may be moved messages without Redrive's headers, or other failures"
            ));
        }
        Some(())
    }

    async fn count_returns_in(
        &self,
        from: &str,
        fence: RunFence,
        left: EarlierMessages,
        stop: &CancellationToken,
    ) -> Result<ReturnObservation, ScanError> {
        let earlier = self.task.earlier_messages(from, left);
        let queue = self.open_queue(from, stop).await?;
        let returned = self.task.returns.observe(&*queue, fence, earlier, stop).await;
        queue.close().await;
        returned
    }

    /// Counts the returns of a run that ends early, without waiting for its consumers.
    pub(super) async fn count_returns_so_far(&self, stop: &CancellationToken) {
        let is_wanted = !self.supervision.controls.borrow().guard.wait_for_returns.is_zero();
        let Some(last) = self.progress.checkpoint_so_far().filter(|last| is_wanted && last.started.is_some())
        else {
            return;
        };
        let mut returned = 0;
        for from in self.task.failure_queues() {
            match self
                .count_returns_in(&from, last.fence, left_in_queue(last.fence, &last.counts), stop)
                .await
            {
                Ok(observed) => returned += observed.returned.at_least().cast_signed(),
                Err(error) => tracing::warn!(%error, "the messages that came back can't be counted"),
            }
        }
        self.progress
            .update(|progress| progress.returned = progress.returned.max((returned > 0).then_some(returned)));
    }

    /// Adds the messages that the last round of an adaptive replay has not waited for.
    pub(super) fn with_unfinished(&self, reached: ProgressOutcome) -> ProgressOutcome {
        match self.progress.update(|progress| progress.unfinished) {
            Some(count) => with(reached, &format!("{count} may still be in the target or its retry queues")),
            None => reached,
        }
    }

    /// Another worker repeats the wait, unless the replay was cancelled.
    fn stopped(&self, reached: ProgressOutcome) -> WorkResult {
        match self.supervision.requested_end() {
            Some(end) => WorkResult::Ended(ended_before_count(reached, &end)),
            None => WorkResult::Interrupted,
        }
    }
}

/// A cancelled `DlqReplay` keeps the result of released versions, which scripts and alerts rely on.
fn ended_before_count(reached: ProgressOutcome, end: &RequestedEnd) -> ProgressOutcome {
    let is_only_interrupted =
        reached.result == ReplayReason::Completed && *end == RequestedEnd::interruption();
    let ended = failed_to_count(reached, "the replay was ended before they were counted");
    if is_only_interrupted { ProgressOutcome { result: end.reason, ..ended } } else { ended }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay_worker::report::outcome::outcome;

    #[test]
    fn interruption_of_the_final_wait_reports_only_failures_that_happened() {
        let result = |reached| ended_before_count(outcome(reached, ""), &RequestedEnd::interruption()).result;
        assert_eq!(result(ReplayReason::Completed), ReplayReason::Cancelled);
        assert_eq!(result(ReplayReason::CompletedWithFailures), ReplayReason::CompletedWithFailures);
    }
}
