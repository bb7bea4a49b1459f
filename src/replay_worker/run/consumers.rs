//! After the last message: waits until the consumers have finished the moved messages.

use std::time::Duration;

use redrive_replay::results::progress::{LEASED_COUNT_DELAY, MAX_JOB_TIME};
use redrive_replay::results::returns::ReleasedQueue;
use redrive_replay::settings::thresholds::STATISTICS_DELAY;
use tokio::time::Instant;

use super::Worker;
use super::consumer_watch::{ConsumerReport, MIN_SAMPLE_INTERVAL};
use crate::replay_worker::report::verdict::{FinalCheck, span};
use crate::replay_worker::transfer::left_in_queue;
use crate::resources::ProgressState;
use crate::resources::conditions::shortened;

/// The interval between reads of the target's settings and of the replayed queue's depth.
const REFRESH_INTERVAL: Duration = Duration::from_secs(3);

const UNDELIVERED: &str = "more messages have left the target than the broker has counted deliveries, so moved ones may have been purged or dropped, or have expired";

impl Worker {
    /// Waits for `waitForReturns`, and until no message is outstanding or consumers stand still. `moved` is the maximum
    /// number of messages that have moved. `None` if the worker is stopped.
    pub(super) async fn wait_for_consumers(&self, moved: u64, check: &mut FinalCheck) -> Option<()> {
        let consumers = &self.evidence.as_ref()?.consumers;
        let last = self.progress.checkpoint_so_far()?;
        let mut released = ReleasedQueue::new(left_in_queue(last.fence, &last.counts).count);
        let began = Instant::now();
        let mut refreshed = began;
        let report = loop {
            let report = consumers.observe(moved).await;
            check.waited = began.elapsed();
            let wait = self.describe_wait(&report, moved, check.waited);
            if wait.is_none() || refreshed.elapsed() >= REFRESH_INTERVAL {
                self.refresh_exits(check).await;
                self.count_released_queue(&mut released, check.waited).await;
                refreshed = Instant::now();
            }
            let Some(wait) = wait else { break report };
            self.report_waiting(wait);
            if self.is_over_within(MIN_SAMPLE_INTERVAL).await {
                return None;
            }
        };
        check.unfinished = moved.saturating_sub(report.finished.certain);
        // The possible duplicates among the `moved` messages may never have arrived.
        if report.undelivered > moved.saturating_sub(check.moved) {
            check.exits.add(UNDELIVERED.to_owned());
        }
        check.counts_commits = self.task.plan.broker.storage().topics().is_some();
        check.has_retry_queues = consumers.has_retry_queues();
        if let Some(why) = report.problem.filter(|_| check.unfinished > 0) {
            check.add_gap(why);
        }
        if released.may_have_lost_returns() {
            check.add_gap("another client has taken new dead letters during the wait");
        }
        Some(())
    }

    /// `None` if the wait is over.
    fn describe_wait(&self, report: &ConsumerReport, moved: u64, waited: Duration) -> Option<String> {
        let guard = self.supervision.controls.borrow().guard.clone();
        let failure_time = self.task.plan.run.failure_time.duration();
        let time_left = self.time_to_deadline();
        let is_failure_in_time = failure_time <= time_left.saturating_add(waited);
        let patience = MAX_JOB_TIME + if is_failure_in_time { failure_time } else { Duration::ZERO };
        // A leased queue does not show whether it has consumers.
        let expects_consumers = guard.require_consumers || !self.task.is_leased();
        let can_learn_more = expects_consumers
            && !report.is_target_missing
            && (is_failure_in_time || report.problem.is_none())
            && report.standstill.min(waited) < patience;
        let has_time = !guard.wait_for_returns.is_zero() && !time_left.is_zero();
        let is_unknown = report.finished.presumed < moved || report.awaits_deliveries;
        if is_unknown && can_learn_more && has_time {
            return Some("waiting until the consumers have finished them".to_owned());
        }
        (waited < guard.wait_for_returns).then(|| {
            format!(
                "waiting {} for {messages} that fail again",
                span(guard.wait_for_returns),
                messages = self.capabilities().words.messages
            )
        })
    }

    /// Messages that still wait in the target can take an exit that has changed since their move.
    async fn refresh_exits(&self, check: &mut FinalCheck) {
        self.unverified_exits();
        if let Some(target) = self.task.exits()
            && let Err(error) = target.refresh().await
        {
            check.add_gap(format!("the settings of the target can't be read: {error}"));
        }
    }

    async fn count_released_queue(&self, released: &mut ReleasedQueue, waited: Duration) {
        let delay = if self.task.is_leased() { LEASED_COUNT_DELAY } else { STATISTICS_DELAY };
        if let Ok(Some(depth)) = self.task.replayed_depth().await {
            released.record_depth(depth, waited < delay);
        }
    }

    pub(super) fn report_waiting(&self, text: String) {
        let words = self.capabilities().words;
        let pause = self.supervision.controls.borrow().pause.clone();
        if let Some(why) = pause {
            return self.pause(&why);
        }
        self.progress.update(|progress| {
            progress.queue_released = true;
            progress.state = Some(ProgressState::Running);
            let state = if progress.moved() >= self.task.plan.total() {
                format!("all {} have moved", words.messages)
            } else {
                format!("no more {} move", words.messages)
            };
            if progress.message.replace(shortened(format!("{state}; {text}"))) != progress.message {
                tracing::info!(why = text, "the replay waits");
            }
            progress.rate = None;
            progress.eta = None;
        });
    }
}
