//! A run with an adaptive pace: reads the queue, lets the engine move one round, and repeats that.

use std::time::Duration;

use redrive_replay::count::Count;
use redrive_replay::engine::outcome::{ReplayOutcome, RunEnd};
use redrive_replay::recovery::adaptive::{
    AdaptivePace, AdaptiveSettings, AdaptiveStep, ReplayRound, TargetSample,
};
use redrive_replay::results::progress::FinishedMessages;
use redrive_replay::settings::RunPace;
use redrive_replay::words::BrokerWords;
use tokio::time::Instant;

use super::round_reader::RoundReader;
use super::{RETRY_DELAY, StartedRun, Worker};
use crate::brokers::interface::ScanError;
use crate::replay_worker::transfer::left_in_queue;
use crate::resources::ProgressState;

/// The interval at which a wait checks for a pause and the deadline.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Another client can hold messages for a moment. After this many consecutive incomplete reads, the replay stops.
const MAX_INCOMPLETE_READS: u32 = 5;

impl Worker {
    pub(super) async fn drive_rounds(&self, started: &StartedRun) -> Result<RunEnd, ScanError> {
        let began = Instant::now();
        let mut pace = self.first_pace();
        let mut delay = Duration::ZERO;
        let mut awaited = None;
        let mut reached = ReplayOutcome::Completed;
        let mut incomplete_reads = 0;
        let earlier = self.progress.update(|progress| progress.replayed).unsigned_abs();
        loop {
            if let Some(end) = self.wait_between_rounds(delay, awaited.take()).await {
                return Ok(end);
            }
            let finished = self.count_finished().await.beyond(earlier);
            let target = TargetSample { finished, ..self.task.sample_target().await };
            let read = match Box::pin(self.read_queues(pace, started, began)).await {
                Err(ScanError::Cancelled) => return Ok(self.requested_end()),
                Err(ScanError::Unsafe(why)) => return Ok(RunEnd::Finished(ReplayOutcome::Failed(why))),
                read => read?,
            };
            pace = read.pace;
            let Some(returned) = read.returned.complete() else {
                incomplete_reads += 1;
                if incomplete_reads == MAX_INCOMPLETE_READS {
                    return Ok(RunEnd::Finished(outcome_without_returns(
                        &read.returned,
                        self.capabilities().words,
                    )));
                }
                delay = RETRY_DELAY;
                continue;
            };
            incomplete_reads = 0;
            let step = pace.next_step(target, &self.pace_limit(), began.elapsed());
            self.show_findings(&pace);
            match step {
                AdaptiveStep::Wait(time) => {
                    delay = time;
                    awaited = (finished.presumed < pace.moved).then_some(earlier + pace.moved);
                }
                AdaptiveStep::Move(round) => {
                    let before = self.progress.update(|progress| progress.replayed);
                    tracing::info!(moved = before, returned, ?target, "the replay continues");
                    match self.drive_round(started, &round).await? {
                        RunEnd::Finished(end) if is_end_of_round(&end) => reached = end,
                        end => return Ok(end),
                    }
                    let moved = self.progress.update(|progress| progress.replayed) - before;
                    delay = pace.on_moved(moved.unsigned_abs(), &self.pace_limit(), began.elapsed());
                }
                AdaptiveStep::End { left, unfinished } => {
                    tracing::info!(left, unfinished, returned, ?target, "the rounds end");
                    let outcome =
                        if left > 0 { self.outcome_with_failing_causes(&pace, returned) } else { reached };
                    return self.quarantine_poison(started, read.poison, outcome).await;
                }
            }
        }
    }

    async fn count_finished(&self) -> FinishedMessages {
        let Some(evidence) = &self.evidence else { return FinishedMessages::default() };
        let moved = self.progress.update(|progress| progress.replayed).unsigned_abs();
        evidence.consumers.observe(moved).await.finished
    }

    /// The progress has them after each read, because a replay can end at any time.
    fn show_findings(&self, pace: &AdaptivePace) {
        self.progress.update(|progress| {
            progress.unfinished = Some(pace.unfinished().cast_signed()).filter(|count| *count > 0);
            progress.harmful_rate = pace.harmful_rate().map(u32::cast_signed);
        });
    }

    fn first_pace(&self) -> AdaptivePace {
        let criteria = &self.task.plan.run.criteria;
        let settings = AdaptiveSettings {
            others_succeed: criteria.recovery.as_ref().is_some_and(|rule| rule.others_succeed),
            searches_all: criteria.recovery_scope.searches_all,
            recent_successes: criteria.recovery_scope.recent_successes,
            has_retries: self.task.plan.has_retries,
        };
        // An overload from the first round on would look like the usual share of failures.
        let mut first_limit = self.pace_limit();
        first_limit.per_second =
            first_limit.per_second.min(self.task.plan.run.recovery.default_limit.unwrap_or(u32::MAX));
        let broker = self.task.plan.broker.capabilities();
        AdaptivePace::new(settings, &first_limit)
            .testing_every_cause(criteria.recovery.is_none())
            .after_overload(self.task.plan.run.recovery.follows_overload)
            .with_failure_time(self.task.plan.run.failure_time)
            .with_lag(broker.has_consumer_groups && !broker.has_collector)
            .below(self.progress.update(|progress| progress.harmful_rate).map(i32::unsigned_abs))
    }

    fn pace_limit(&self) -> RunPace {
        self.supervision.controls.borrow().pace.clone()
    }

    async fn drive_round(&self, started: &StartedRun, round: &ReplayRound) -> Result<RunEnd, ScanError> {
        tracing::info!(size = round.messages.len(), rate = round.per_second, round.is_test, "a round begins");
        let end = self.drive_engine(started, Some(round)).await?;
        // The engine counts only the messages of its round as selected.
        self.progress.update(|progress| progress.matched = progress.matched.max(self.task.plan.total()));
        let has_timed_out = end == RunEnd::Interrupted && !self.stop.is_cancelled();
        Ok(if has_timed_out { RunEnd::Finished(ReplayOutcome::Completed) } else { end })
    }

    /// Moves poison to its quarantine queue in a last round. A run that has moved nothing also needs this round for its
    /// counts.
    async fn quarantine_poison(
        &self,
        started: &StartedRun,
        messages: Vec<u64>,
        outcome: ReplayOutcome,
    ) -> Result<RunEnd, ScanError> {
        if !messages.is_empty() || self.progress.checkpoint_so_far().is_none() {
            let round = ReplayRound {
                messages,
                per_second: u32::MAX,
                max_target_depth: u64::MAX,
                time_limit: self.task.plan.run.limits.deadline,
                is_test: false,
            };
            match self.drive_round(started, &round).await? {
                RunEnd::Finished(end) if is_end_of_round(&end) => {}
                end => return Ok(end),
            }
        }
        Ok(RunEnd::Finished(outcome))
    }

    fn outcome_with_failing_causes(&self, pace: &AdaptivePace, returned: u64) -> ReplayOutcome {
        let is_recovery = self.task.plan.run.criteria.recovery.is_some();
        ReplayOutcome::Stopped(pace.remaining_causes().describe(
            returned > 0,
            is_recovery,
            self.capabilities().words,
        ))
    }

    /// Waits for `time`, and while the replay is paused. Returns an end if there is to be no further round.
    ///
    /// After a slow read `time` is long, so the wait also ends when consumers have finished `awaited` messages.
    async fn wait_between_rounds(&self, time: Duration, awaited: Option<u64>) -> Option<RunEnd> {
        let until = Instant::now() + time;
        loop {
            let finished = self.count_finished().await;
            let has_result = awaited.is_some_and(|count| finished.presumed >= count);
            let pause = self.supervision.controls.borrow().pause.clone();
            let left = until.saturating_duration_since(Instant::now());
            match &pause {
                _ if self.is_past_deadline() => {
                    return Some(RunEnd::Finished(ReplayOutcome::DeadlineExceeded));
                }
                Some(why) => self.pause(why),
                None if left.is_zero() || has_result => return None,
                None if time > CHECK_INTERVAL => self.progress.update(|progress| {
                    progress.state.take_if(|state| *state == ProgressState::Paused);
                    progress.state.get_or_insert(ProgressState::Running);
                    progress.message = Some(format!(
                        "waiting for the result of the moved {}",
                        self.capabilities().words.messages
                    ));
                    progress.rate = None;
                    progress.eta = None;
                    progress.queue_released = false;
                }),
                None => {}
            }
            let step = if pause.is_some() { CHECK_INTERVAL } else { left.min(CHECK_INTERVAL) };
            if self.is_over_within(step).await {
                return Some(self.requested_end());
            }
        }
    }

    fn requested_end(&self) -> RunEnd {
        match self.supervision.ended.is_cancelled() {
            true => RunEnd::Finished(ReplayOutcome::Cancelled),
            false => RunEnd::Interrupted,
        }
    }

    /// Reads the replayed queue, and the other queues that moved messages may have returned to.
    async fn read_queues(
        &self,
        pace: AdaptivePace,
        started: &StartedRun,
        began: Instant,
    ) -> Result<RoundReader, ScanError> {
        let task = &self.task;
        let last = self.progress.checkpoint_so_far();
        let mut reader =
            RoundReader::new(pace, task, started.transfer.facts().max_header_size, last.as_ref())?;
        let replayed = &task.plan.run.from;
        let mut queues = if last.is_some() { task.failure_queues() } else { Vec::new() };
        queues.retain(|queue| queue != replayed);
        queues.insert(0, replayed.clone());
        for from in queues {
            let is_replayed = from == *replayed;
            let counter = last.as_ref().map(|last| {
                let earlier = task.earlier_messages(&from, left_in_queue(last.fence, &last.counts));
                task.returns.counter(last.fence, earlier)
            });
            reader.begin_queue(is_replayed, counter);
            let scan = async |stop| {
                let queue = self.open_queue(&from, &stop).await?;
                if is_replayed {
                    reader.pace.begin_read(began.elapsed());
                }
                let read = match queue.state() {
                    Some(_) => queue.scan(task.plan.run.limits.scan, &stop, reader).await.map(|mut scan| {
                        scan.visitor.end_queue(task.returns.gap(&*queue, &scan.coverage));
                        scan.visitor
                    }),
                    None => Ok(reader),
                };
                queue.close().await;
                read
            };
            reader = self.until_grace_ends(scan).await?;
        }
        let returned = Some(reader.returned.at_least().cast_signed()).filter(|count| *count > 0);
        self.progress.update(|progress| {
            progress.returned = progress.returned.max(returned);
            progress.headers_dropped |= reader.headers_dropped;
        });
        Ok(reader)
    }
}

/// Only a complete count of the returns permits another round.
fn outcome_without_returns(returned: &Count, words: BrokerWords) -> ReplayOutcome {
    let why = returned.gap().unwrap_or_default();
    ReplayOutcome::Stopped(format!(
        "the adaptive pace can't see the {} that fail again, because {why}",
        words.messages
    ))
}

fn is_end_of_round(outcome: &ReplayOutcome) -> bool {
    outcome.is_at_end() || *outcome == ReplayOutcome::ScanLimitReached
}
