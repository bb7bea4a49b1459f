//! After the last message: waits for the consumers, and counts the moved messages that are dead letters again.

use std::time::Duration;

use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::outcome::{outcome, with};
use super::{RETRY_DELAY, WorkResult, Worker};
use crate::api::conditions::{ReplayReason, shortened};
use crate::api::{self, ProgressOutcome, ProgressState};
use crate::broker::replay::queue_read::ScanError;
use crate::broker::replay::returns::left_in_queue;
use crate::broker::replay::{ReplayedQueue, may_have_consumers};
use crate::broker::{BrokerError, Management};
use crate::replay::drain::{DrainState, TargetDrain};
use crate::replay::outcome::{Checkpoint, Counts};
use crate::replay::returns::{EarlierMessages, ReturnCounter};
use crate::replay::run::RunFence;
use crate::replay_worker::store::RequestedEnd;

/// The interval between reads of the target's depth. The broker updates it every five seconds.
const DEPTH_INTERVAL: Duration = Duration::from_secs(6);

/// The moved messages that were found among the dead letters.
#[derive(Default)]
struct ReturnedMessages {
    returned: u64,
    /// Dead letters that may be moved messages.
    unidentified: u64,
    /// Why a queue was skipped because of a limit or permission that a user has set.
    skipped: Option<String>,
    /// Why more messages may have returned, or may still return.
    unknown: Option<String>,
}

impl Worker<'_> {
    /// Adds to the outcome of a run that has reached its end how many messages came back.
    pub(super) async fn with_returns(&self, reached: ProgressOutcome, management: &Management) -> WorkResult {
        let task = &self.task;
        let Some(Checkpoint { fence, mut counts, in_flight, .. }) = self.progress.checkpoint_so_far() else {
            return WorkResult::Ended(reached);
        };
        let guard = self.supervision.controls.borrow().guard.clone();
        // A killed worker may have moved messages without counting them.
        counts.duplicates_possible += in_flight;
        let may_have_moved = counts.replayed + counts.duplicates_possible > 0;
        let can_return =
            may_have_moved && !guard.wait_for_returns.is_zero() && task.failure_queues().next().is_some();
        // Another replay may have moved the messages that the replay guard has counted.
        let counted = self.progress.update(|progress| progress.returned).unwrap_or_default().unsigned_abs();
        let unchecked = |reached| WorkResult::Ended(self.returned(reached, counted, counts.replayed));
        if !can_return {
            return unchecked(self.with_unfinished(reached));
        }
        self.progress.update(|progress| progress.unfinished = None);
        if let Some(target) = task.target_queue().filter(|_| !guard.require_consumers)
            && !may_have_consumers(&task.plan.from, &target)
                .await
                .inspect_err(|error| tracing::warn!(%error, "the consumers can't be counted"))
                .unwrap_or(true)
        {
            return unchecked(reached);
        }
        let find = async {
            let (waited, unfinished) = self.wait_for_consumers(guard.wait_for_returns, management).await?;
            let found = self.count_returns(fence, &counts).await?;
            Some((
                waited,
                ReturnedMessages {
                    returned: found.returned.max(counted),
                    unknown: found.unknown.or(unfinished),
                    ..found
                },
            ))
        };
        let Some((waited, found)) = find.await else { return self.stopped(reached) };
        WorkResult::Ended(match found {
            ReturnedMessages { returned: returned @ 1.., .. } => {
                self.returned(reached, returned, counts.replayed)
            }
            ReturnedMessages { unknown: Some(why), .. } => unknown(reached, &why),
            ReturnedMessages { skipped: Some(why), .. } => {
                with(reached, &format!("whether some came back is unknown: {why}"))
            }
            ReturnedMessages { unidentified: count @ 1.., .. } => with(
                reached,
                &format!(
                    "whether some came back is unknown: {count} of the dead letters may be moved messages without Redrive's headers, or other failures"
                ),
            ),
            ReturnedMessages { .. } => with(reached, &format!("none came back within {}", span(waited))),
        })
    }

    /// Waits for `at_least`, and then while consumers may still work on moved messages. Returns the time, and why they
    /// have not finished. `None` if the worker is stopped.
    async fn wait_for_consumers(
        &self,
        at_least: Duration,
        management: &Management,
    ) -> Option<(Duration, Option<String>)> {
        let before = self.progress.update(|progress| progress.target_depth_before);
        // An earlier depth may lack the moved messages.
        let at_least = if before.is_some() { at_least.max(DEPTH_INTERVAL) } else { at_least };
        self.report_waiting(format!("waiting {} for messages that come back", span(at_least)));
        let mut drain = TargetDrain::new(before.unwrap_or_default().unsigned_abs());
        let (began, mut delay, mut waited) = (Instant::now(), at_least, Duration::ZERO);
        loop {
            if self.is_over_within(delay).await {
                return None;
            }
            waited += delay;
            let depth = self.task.target_depth(management).await;
            // The target has no depth, or its broker never reports one.
            if depth.is_none() && before.is_none() {
                return Some((waited, None));
            }
            match drain.update(depth.unwrap_or(u64::MAX), began.elapsed()) {
                DrainState::Drained => return Some((waited, None)),
                DrainState::Draining if !self.is_past_deadline() => {}
                DrainState::Draining | DrainState::Stalled => {
                    let why = depth.map_or_else(
                        || "the depth of the target can't be read".to_owned(),
                        |depth| format!("{depth} messages are still in the target or its retry queues"),
                    );
                    return Some((waited, Some(format!("{why} after {}", span(waited)))));
                }
            }
            self.report_waiting("waiting until the consumers have finished them".to_owned());
            delay = DEPTH_INTERVAL;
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
            (progress.rate, progress.eta) = (None, None);
        });
    }

    /// Scans all queues for dead letters. Waits for another reader or an outage until the deadline. `None` if the worker
    /// is stopped.
    async fn count_returns(&self, fence: RunFence, counts: &Counts) -> Option<ReturnedMessages> {
        let left = left_in_queue(fence, counts);
        let moved = counts.replayed + counts.duplicates_possible + counts.uncounted;
        let mut found = ReturnedMessages::default();
        for from in self.task.failure_queues() {
            loop {
                match self.count_returns_in(&from, fence, left, self.stop).await {
                    Ok(Some(counted)) => {
                        found.returned += counted.returned;
                        found.unidentified += counted.count_possible_returns(moved);
                    }
                    Ok(None) => {
                        let (queue, limit) = (&from.queue, self.task.returns.scan_limit);
                        found.skipped =
                            Some(format!("{queue} has more than {limit} messages (select.scanLimit)"));
                    }
                    Err(ScanError::Cancelled) => return None,
                    Err(ScanError::Broker(error @ BrokerError::Forbidden { .. })) => {
                        found.skipped = Some(error.to_string())
                    }
                    Err(error) if error.can_pass() && !self.is_past_deadline() => {
                        self.report_waiting(format!("waiting to count those that came back: {error}"));
                        if self.is_over_within(RETRY_DELAY).await {
                            return None;
                        }
                        continue;
                    }
                    Err(error) => found.unknown = Some(error.to_string()),
                }
                break;
            }
        }
        Some(found)
    }

    async fn count_returns_in(
        &self,
        from: &ReplayedQueue,
        fence: RunFence,
        left: EarlierMessages,
        stop: &CancellationToken,
    ) -> Result<Option<ReturnCounter>, ScanError> {
        let earlier = self.task.earlier_messages(from, left);
        let scanner = self.open_scanner(from, stop).await?;
        let returned = self.task.returns.count(&scanner, fence, earlier, stop).await;
        scanner.close().await;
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
                Ok(counted) => returned += counted.map_or(0, |counted| counted.returned.cast_signed()),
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

    fn returned(&self, reached: ProgressOutcome, returned: u64, moved: u64) -> ProgressOutcome {
        if returned == 0 {
            return reached;
        }
        self.progress.update(|progress| progress.returned = i64::try_from(returned).ok());
        let text = format!("{returned} of {} moved messages came back", moved.max(returned));
        if reached.result == ReplayReason::Completed {
            let next = match self.task.plan.run.criteria.recovery {
                Some(_) => "recovery replays those that have a delay left",
                None => "repair their consumer, then move them with a new replay",
            };
            outcome(ReplayReason::MessagesReturned, &format!("{text}: {next}"))
        } else {
            with(reached, &text)
        }
    }
}

/// A cancelled `DlqReplay` keeps the result of released versions, which scripts and alerts rely on.
fn ended_before_count(reached: ProgressOutcome, end: &RequestedEnd) -> ProgressOutcome {
    let is_only_interrupted =
        reached.result == ReplayReason::Completed && *end == RequestedEnd::interruption();
    let ended = unknown(reached, "the replay was ended before they were counted");
    if is_only_interrupted { ProgressOutcome { result: end.reason, ..ended } } else { ended }
}

fn unknown(reached: ProgressOutcome, why: &str) -> ProgressOutcome {
    let result = ReplayReason::CompletedWithFailures;
    with(ProgressOutcome { result, ..reached }, &format!("whether some came back is unknown: {why}"))
}

fn span(time: Duration) -> api::Duration {
    api::Duration::from_secs(i64::try_from(time.as_secs()).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn interruption_of_the_final_wait_reports_only_failures_that_happened() {
        let result = |reached| ended_before_count(outcome(reached, ""), &RequestedEnd::interruption()).result;
        assert_eq!(result(ReplayReason::Completed), ReplayReason::Cancelled);
        assert_eq!(result(ReplayReason::CompletedWithFailures), ReplayReason::CompletedWithFailures);
    }
}
