//! After the last message: waits until the consumers have finished the moved messages.

use std::time::Duration;

use jiff::Timestamp;
use tokio::time::Instant;

use super::Worker;
use crate::api::ProgressState;
use crate::api::conditions::shortened;
use crate::replay::drain::{DrainState, TargetDrain};
use crate::replay::run::FailureHandling;
use crate::replay_worker::clock;
use crate::replay_worker::report::verdict::{FinalCheck, span};

/// The interval between reads of the target's depth. The broker updates it every five seconds.
pub(super) const DEPTH_INTERVAL: Duration = Duration::from_secs(6);

impl Worker {
    /// Waits for `waitForReturns`, and then while consumers may still work on moved messages. `None` if the worker is
    /// stopped.
    pub(super) async fn wait_for_consumers(&self, check: &mut FinalCheck) -> Option<()> {
        if self.task.is_leased() {
            return self.wait_for_failures(check).await;
        }
        let requested = self.supervision.controls.borrow().guard.wait_for_returns;
        let before = self.progress.update(|progress| progress.target_depth_before);
        // An earlier depth may lack the moved messages.
        let at_least = if before.is_some() { requested.max(DEPTH_INTERVAL) } else { requested };
        let ends = self.task.read_target_ends().await;
        self.report_waiting(describe_wait(at_least, requested));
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
            let depth = self.task.unfinished_depth(&ends).await;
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
                // The depth stands still while messages use up their deliveries.
                DrainState::Stalled
                    if self.task.failure_time() > Some(check.waited) && !self.is_past_deadline() => {}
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

    /// As [`Self::wait_for_consumers`] for a leased queue, and first as long as a failure takes. The depth of the target
    /// is approximate, so it can prolong the wait or leave the result open, but it proves no failure.
    async fn wait_for_failures(&self, check: &mut FinalCheck) -> Option<()> {
        let mut controls = self.supervision.controls.subscribe();
        let wait = async {
            self.wait_for_failure_time(check).await?;
            self.wait_for_backlog(check).await
        };
        let began = Instant::now();
        let is_skipped = tokio::select! {
            result = wait => result.map(|()| false)?,
            true = async { controls.wait_for(|controls| controls.guard.wait_for_returns.is_zero()).await.is_ok() } => true,
        };
        check.waited = began.elapsed();
        if is_skipped {
            check.add_gap("the wait for failures was skipped");
        }
        if let Some(target) = self.task.exits()
            && let Err(error) = target.refresh().await
        {
            check.add_gap(format!("the settings of the target can't be read: {error}"));
        }
        Some(())
    }

    async fn wait_for_failure_time(&self, check: &mut FinalCheck) -> Option<()> {
        let mut wait = self.supervision.controls.borrow().guard.wait_for_returns;
        let mut reason = String::new();
        if let Some(time) = self.task.failure_time() {
            let takes = format!("a failure takes {} on the target", span(time));
            if time > self.time_to_deadline() {
                check.add_gap(format!("{takes}, which is beyond the deadline"));
            } else {
                wait += time;
                reason = format!(", because {takes}");
            }
        }
        let until = clock::now().checked_add(wait).unwrap_or(Timestamp::MAX);
        self.report_waiting(format!("waiting until {until:.0} for messages that come back{reason}"));
        (!self.is_over_within(wait).await).then_some(())
    }

    async fn wait_for_backlog(&self, check: &mut FinalCheck) -> Option<()> {
        // A function has no depth.
        let Some(before) = self.progress.update(|progress| progress.target_depth_before) else {
            return Some(());
        };
        let mut drain = TargetDrain::new(before.unsigned_abs());
        let began = Instant::now();
        while let Some(depth) = self.task.target_depth().await {
            match drain.update(depth, began.elapsed()) {
                DrainState::Drained => return Some(()),
                DrainState::Draining
                    if self.supervision.controls.borrow().guard.require_consumers
                        && !self.is_past_deadline() => {}
                DrainState::Draining | DrainState::Stalled => {
                    check.add_gap(format!("about {depth} messages are still in the target"));
                    return Some(());
                }
            }
            self.report_waiting("waiting until the consumers have finished them".to_owned());
            if self.is_over_within(DEPTH_INTERVAL).await {
                return None;
            }
        }
        check.add_gap("the depth of the target can't be read");
        Some(())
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

    pub(super) fn report_waiting(&self, text: String) {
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
}

fn describe_wait(wait: Duration, requested: Duration) -> String {
    let reason =
        if wait > requested { ", because an earlier count of the target may be out of date" } else { "" };
    format!("waiting {} for messages that come back{reason}", span(wait))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wait_has_a_reason_if_it_is_longer_than_requested() {
        assert_eq!(describe_wait(DEPTH_INTERVAL, DEPTH_INTERVAL), "waiting 6s for messages that come back");
        assert!(describe_wait(DEPTH_INTERVAL, Duration::from_secs(1)).contains("come back, because"));
    }
}
