//! Connects the real decisions to the models, as the operator and the replay worker do.

use std::time::Duration;

use super::service::{Item, Queues, Statistics};
use super::{Consumer, DELAYS, HOUR, Mode, Scenario};
use crate::replay::adaptive::{
    AdaptivePace, AdaptiveSettings, AdaptiveStep, GroupKey, PacedMessage, ReplayRound, TargetCounts,
};
use crate::replay::recovery::count::RecoveryCount;
use crate::replay::recovery::retry_breaker::{BreakerThresholds, RetryBreaker};
use crate::replay::recovery::signs::UsualTraffic;
use crate::replay::recovery::timing::{AttemptResult, RecoveryAction, RecoveryTiming};
use crate::replay::recovery::traffic::{TrafficHistory, TrafficSample};
use crate::replay::run::RunPace;
use crate::replay::selection::attempts::{AttemptRule, MessageSchedule};

/// The seconds for a plan and the start of a Job.
const START_TIME: u64 = 4;

fn clock(second: u64) -> u64 {
    (1_800_000_000 + second) * 1_000
}

#[derive(Default)]
pub(super) struct Operator {
    timing: RecoveryTiming,
    traffic: TrafficHistory,
    usual: UsualTraffic,
    breaker: Option<RetryBreaker>,
    worker: Option<Worker>,
    last_rule: Option<AttemptRule<'static>>,
    last_result: AttemptResult,
    next_pass: u64,
    pub replays: u64,
    pub counts: u64,
    pub openings: u64,
    pub moved: u64,
    pub good_given_up: u64,
}

impl Operator {
    /// A new process knows only the last replay.
    pub(super) fn restart(&mut self, now: u64) {
        (self.timing, self.traffic, self.usual, self.breaker) = Default::default();
        if let Some(rule) = self.last_rule {
            self.timing.resume(rule.now, rule.excused_since, self.last_result, clock(now));
        }
    }

    pub(super) fn step(&mut self, queues: &mut Queues, scenario: &Scenario, now: u64) {
        if let Some(worker) = &mut self.worker {
            self.usual.skip_replay(Some(worker.moved), clock(now));
            if let Some(result) = worker.step(queues, scenario, now) {
                self.moved += worker.moved;
                self.timing.on_replay_ended(result, clock(now));
                (self.worker, self.last_result) = (None, result);
            }
        }
        if now < self.next_pass {
            return;
        }
        let shown = queues.statistics;
        self.usual.add(shown.publish_rate, clock(now));
        self.traffic
            .add_with_retries(TrafficSample { time: clock(now), ..shown.counters }, Some(shown.retrying));
        self.timing.observe(&self.traffic);
        if scenario.has_breaker {
            self.switch_retries(queues, scenario, now);
        }
        let is_busy = self.worker.is_some() || self.act(queues, scenario, now) || self.timing.is_urgent();
        self.next_pass = now + if is_busy || scenario.has_breaker { 1 } else { 5 };
    }

    fn switch_retries(&mut self, queues: &mut Queues, scenario: &Scenario, now: u64) {
        let (close_after, attempts) =
            (Duration::from_secs(scenario.close_after), scenario.retries.len() as u64 + 1);
        let thresholds =
            BreakerThresholds { failure_percent: 100, min_deliveries: 20, close_after, attempts };
        let breaker = self.breaker.get_or_insert(RetryBreaker::new(clock(now)));
        let moved = self.worker.as_ref().map(|worker| worker.moved);
        breaker.set_failed_tests(self.timing.failed_tests(moved, clock(now)));
        if queues.pauses_retries {
            queues.pauses_retries = !breaker.closes(&self.traffic, &thresholds);
        } else if breaker.opens(&self.traffic, &thresholds).is_some() {
            (queues.pauses_retries, self.openings) = (true, self.openings + 1);
        }
    }

    fn act(&mut self, queues: &Queues, scenario: &Scenario, now: u64) -> bool {
        let excused_since = self.timing.excused_since();
        let mut rule = AttemptRule { delays: &DELAYS, excused_since, others_succeed: false, now: clock(now) };
        match self.timing.decide(DELAYS[0], rule.now) {
            RecoveryAction::Count => self.count(queues, rule),
            RecoveryAction::Replay { others_succeed } => {
                rule.others_succeed = others_succeed && scenario.mode != Mode::Application;
                let settings = AdaptiveSettings {
                    others_succeed: rule.others_succeed,
                    searches_all: self.timing.searches_all(rule.now),
                    recent_successes: self.timing.recent_successes(),
                    has_retries: scenario.mode.retries_replays(),
                };
                self.worker = Some(Worker::new(
                    queues,
                    rule,
                    settings,
                    self.usual.rate_limit(settings.has_retries),
                    now,
                ));
                self.timing.on_replay_created(rule.now);
                (self.replays, self.last_rule) = (self.replays + 1, Some(rule));
            }
            _ => return false,
        }
        true
    }

    fn count(&mut self, queues: &Queues, rule: AttemptRule<'_>) {
        let mut count = RecoveryCount { depth: queues.dlq.len() as u64, ..RecoveryCount::default() };
        for item in &queues.dlq {
            let schedule = item.attempts.schedule(rule);
            match schedule {
                MessageSchedule::Due | MessageSchedule::Quarantine => count.due += 1,
                MessageSchedule::Later(time) => {
                    count.next_due = Some(count.next_due.unwrap_or(time).min(time))
                }
                _ => count.given_up += 1,
            }
            let is_given_up = matches!(schedule, MessageSchedule::Quarantine | MessageSchedule::GivenUp);
            self.good_given_up += u64::from(is_given_up && !item.is_poison);
        }
        self.counts += 1;
        self.timing.on_count(count, Duration::ZERO, rule.now);
    }
}

struct Worker {
    pace: AdaptivePace,
    limit: RunPace,
    rule: AttemptRule<'static>,
    /// The number of messages at the head of the DLQ that the plan covers.
    planned: usize,
    began: u64,
    next_read: u64,
    /// The current round, the number of messages that it has moved, and its start time.
    round: Option<(ReplayRound, usize, u64)>,
    moved: u64,
}

impl Worker {
    fn new(
        queues: &Queues,
        rule: AttemptRule<'static>,
        settings: AdaptiveSettings,
        rate: u32,
        now: u64,
    ) -> Self {
        let limit = RunPace { per_second: rate, batch: 50, pause: Duration::ZERO, ramp: None, window: 500 };
        let (pace, planned) = (AdaptivePace::new(settings, &limit), queues.dlq.len());
        Self { pace, limit, rule, planned, began: now, next_read: now + START_TIME, round: None, moved: 0 }
    }

    fn step(&mut self, queues: &mut Queues, scenario: &Scenario, now: u64) -> Option<AttemptResult> {
        let elapsed = Duration::from_secs(now - self.began);
        if self.round.is_none() && now >= self.next_read {
            let returned = self.read(queues, scenario, elapsed);
            let retrying = if scenario.mode.retries_replays() { queues.statistics.retrying } else { 0 };
            let Statistics { work, counters, .. } = queues.statistics;
            let target = TargetCounts {
                depth: Some(work + retrying),
                ready: work - counters.held,
                delivered: counters.delivered,
            };
            let step = self.pace.decide(target, &self.limit, elapsed);
            match if now > self.began + HOUR { AdaptiveStep::End { left: 1, unfinished: 0 } } else { step } {
                AdaptiveStep::Wait(time) => self.next_read = now + time.as_secs(),
                AdaptiveStep::Move(round) => self.round = Some((round, 0, now)),
                AdaptiveStep::End { left, unfinished } => {
                    let is_poison =
                        |item: &mut Item| item.attempts.schedule(self.rule) == MessageSchedule::Quarantine;
                    queues.quarantine.extend(queues.dlq.extract_if(..self.planned, is_poison));
                    let succeeded = self.moved.saturating_sub(returned + unfinished);
                    return Some(AttemptResult { succeeded, returned, has_left_messages: left > 0 });
                }
            }
        }
        self.move_messages(queues, scenario, now);
        None
    }

    fn read(&mut self, queues: &Queues, scenario: &Scenario, elapsed: Duration) -> u64 {
        self.pace.begin_read(elapsed);
        let (is_reported, mut returned) = (scenario.mode == Mode::ReportsErrors, 0);
        for (position, Item { id, is_poison, attempts, .. }) in queues.dlq.iter().copied().enumerate() {
            let (cause, is_suspect) = (u64::from(is_reported && is_poison), attempts.is_suspect(self.rule));
            let group = GroupKey { cause, is_reported, was_replayed: attempts.recoveries > 0, is_suspect };
            let message = PacedMessage { id, return_key: id, replays: attempts.recoveries, group };
            if attempts.replayed_at > Some(self.rule.now) {
                self.pace.add_return(message);
                returned += 1;
            } else if position < self.planned && attempts.schedule(self.rule) == MessageSchedule::Due {
                self.pace.add_waiting(message);
            }
        }
        returned
    }

    /// The engine checks the target once a second.
    fn move_messages(&mut self, queues: &mut Queues, scenario: &Scenario, now: u64) {
        let Some((round, sent, began)) = &mut self.round else { return };
        assert!(round.per_second <= self.limit.per_second);
        let max_depth = match scenario.consumer {
            Consumer::Polls(_) | Consumer::StartsAfter(_) => (self.moved / 2).clamp(20, 500),
            _ => round.max_target_depth,
        };
        let count = if queues.ready() > max_depth { 0 } else { round.per_second as usize };
        for id in round.messages.iter().skip(*sent).take(count) {
            let mut item = queues.dlq.remove(queues.dlq.iter().position(|item| item.id == *id).unwrap());
            (item.attempts, item.failures) = (item.attempts.after_replay(self.rule), 0);
            item.attempts.replayed_at = Some(clock(now));
            queues.publish(item);
            (*sent, self.moved, self.planned) = (*sent + 1, self.moved + 1, self.planned - 1);
        }
        if *sent == round.messages.len() || (*sent > 0 && now > *began + round.time_limit.as_secs()) {
            let gap =
                self.pace.on_moved(*sent as u64, &self.limit, Duration::from_secs(now + 1 - self.began));
            (self.round, self.next_read) = (None, now + 2 + gap.as_secs());
        }
    }
}
