//! Recovery with `recovery: {}` in simulated time. The timing, the attempts, the adaptive pace and the circuit breaker
//! are the real ones. The broker, the consumers and the dependency are models.
//!
//! `REDRIVE_SEEDS` sets the number of seeds for each scenario.

mod operator;
mod scenarios;
mod service;

use std::ops::Range;
use std::time::Duration;

use self::operator::Operator;
use self::service::{Dependency, Item, Queues, Random};

const MINUTE: u64 = 60;
const HOUR: u64 = 60 * MINUTE;
const DELAYS: [Duration; 5] = [
    Duration::from_secs(5 * MINUTE),
    Duration::from_secs(30 * MINUTE),
    Duration::from_secs(2 * HOUR),
    Duration::from_secs(8 * HOUR),
    Duration::from_secs(24 * HOUR),
];

#[derive(Clone, Copy, Debug, PartialEq)]
enum Mode {
    Broker,
    /// Mode Broker with a consumer that publishes its last failure to the DLQ, with the error.
    ReportsErrors,
    /// Like `ReportsErrors`, but the consumer rejects a message whose retries the circuit breaker skips.
    ReportsLastAttempt,
    Native,
    Application,
}

impl Mode {
    const ALL: [Self; 4] = [Self::Broker, Self::ReportsErrors, Self::Native, Self::Application];

    fn retries_replays(self) -> bool {
        matches!(self, Self::Native | Self::Application)
    }
}

#[derive(Clone, Copy, Debug)]
enum Consumer {
    Subscribed,
    Polls(u64),
    /// The consumer is scaled to zero whenever the queue is empty, and takes this many seconds to start.
    StartsAfter(u64),
    Slow(usize),
}

#[derive(Clone, Debug)]
struct Scenario {
    pipelines: usize,
    mode: Mode,
    retries: &'static [u64],
    has_breaker: bool,
    close_after: u64,
    consumer: Consumer,
    per_hour: u64,
    poison_percent: u64,
    /// Dead letters that appear when the outage begins, and the percentage of poison among them.
    backlog: (u64, u64),
    /// Messages that appear in the work queue when the outage begins.
    burst: u64,
    outage: Range<u64>,
    /// During the outage, the dependency alternates between down and up with this interval, in seconds.
    flaps_every: u64,
    affected_percent: u64,
    /// Random failures after the outage.
    failure_percent: u64,
    failure_time: u64,
    capacity: u64,
    collapses_above: u64,
    restarts_every: u64,
    /// How long the simulation continues after the outage, in seconds.
    runs_on: u64,
}

/// The plain drill of the benchmark.
const PLAIN: Scenario = Scenario {
    pipelines: 1,
    mode: Mode::Broker,
    retries: &[1, 2, 4],
    has_breaker: false,
    close_after: 30,
    consumer: Consumer::Subscribed,
    per_hour: 20 * HOUR,
    poison_percent: 1,
    backlog: (5, 100),
    burst: 0,
    outage: 30..75,
    flaps_every: u64::MAX,
    affected_percent: 100,
    failure_percent: 0,
    failure_time: 0,
    capacity: u64::MAX,
    collapses_above: u64::MAX,
    restarts_every: u64::MAX,
    runs_on: 4 * MINUTE,
};

#[derive(Debug, Default)]
struct Outcome {
    /// The time from the end of the outage until its last good dead letter is handled. `u64::MAX` if one is left.
    recovery_time: u64,
    /// The dead letters at the end of the outage.
    backlog: u64,
    good_dead_letters: u64,
    good_given_up: u64,
    quarantined: u64,
    most_attempts: u64,
    longest_live_wait: u64,
    failed_calls: u64,
    collapses: u64,
    replays: u64,
    moved: u64,
    counts: u64,
    openings: u64,
    /// The time from the end of the outage until the circuit breaker closes for the last time.
    closing_time: u64,
}

impl Scenario {
    fn is_down(&self, now: u64) -> bool {
        self.outage.contains(&now) && ((now - self.outage.start) / self.flaps_every).is_multiple_of(2)
    }

    fn seeds(&self) -> Range<u64> {
        let default = if self.outage.end + self.runs_on > HOUR { 2 } else { 8 };
        0..std::env::var("REDRIVE_SEEDS").map_or(default, |count| count.parse().unwrap())
    }

    /// Also asserts that no good message is given up, if the delays cover the outage.
    #[track_caller]
    fn assert(&self, expectation: impl Fn(&Outcome) -> bool) {
        let is_covered = self.outage.end - self.outage.start < DELAYS.iter().sum::<Duration>().as_secs();
        for seed in self.seeds() {
            let outcome = self.run(seed);
            let is_expected = expectation(&outcome) && (outcome.good_given_up == 0 || !is_covered);
            assert!(is_expected, "seed {seed}: {outcome:?}\n{self:?}");
        }
    }

    fn run(&self, seed: u64) -> Outcome {
        let (random, mut dependency) = (&mut Random(seed), Dependency::default());
        let mut pipelines: Vec<_> =
            (0..self.pipelines).map(|_| (Queues::new(random), Operator::default())).collect();
        let (mut published, mut outcome) = (0, Outcome::default());
        for now in 1 + random.below(5)..self.outage.end + self.runs_on {
            let mut calls = Vec::new();
            for (number, (queues, operator)) in pipelines.iter_mut().enumerate() {
                if now.is_multiple_of(self.restarts_every) {
                    operator.restart(now);
                }
                operator.step(queues, self, now);
                self.produce(queues, &mut published, random, now);
                for item in queues.deliver(self, now) {
                    calls.insert(random.below(calls.len() as u64 + 1) as usize, (number, item));
                }
            }
            dependency.begin_second();
            for (number, item) in calls {
                pipelines[number].0.hold(item, dependency.call(&item, self, random, now), self, now);
            }
            for (queues, _) in &mut pipelines {
                queues.settle(self, now);
                if queues.pauses_retries {
                    outcome.closing_time = now.saturating_sub(self.outage.end);
                }
                outcome.backlog += if now == self.outage.end { queues.dlq.len() as u64 } else { 0 };
            }
        }
        assert_eq!(
            published,
            pipelines.iter().map(|(queues, _)| queues.handled + queues.total()).sum::<u64>()
        );
        pipelines.iter().for_each(|(queues, operator)| outcome.add(queues, operator, self.outage.end));
        Outcome { failed_calls: dependency.failed_calls, collapses: dependency.collapses, ..outcome }
    }

    fn produce(&self, queues: &mut Queues, published: &mut u64, random: &mut Random, now: u64) {
        let mut item = |poison_percent| {
            *published += 1;
            Item {
                id: *published,
                is_poison: random.below(100) < poison_percent,
                published: now,
                ..Item::default()
            }
        };
        if now == self.outage.start {
            queues.dlq.extend((0..self.backlog.0).map(|_| item(self.backlog.1)));
            (0..self.burst).for_each(|_| queues.publish(item(0)));
        }
        for _ in (now - 1) * self.per_hour / HOUR..now * self.per_hour / HOUR {
            queues.publish(item(self.poison_percent));
        }
    }
}

impl Outcome {
    fn add(&mut self, queues: &Queues, operator: &Operator, outage_end: u64) {
        let good = || queues.dlq.iter().chain(&queues.quarantine).filter(|item| !item.is_poison);
        let is_recovered = good().all(|item| item.published >= outage_end);
        let time = if is_recovered { queues.last_recovered.saturating_sub(outage_end) } else { u64::MAX };
        self.recovery_time = self.recovery_time.max(time);
        self.good_dead_letters += good().count() as u64;
        self.good_given_up += operator.good_given_up;
        self.quarantined += queues.quarantine.len() as u64;
        self.most_attempts = self.most_attempts.max(queues.most_attempts);
        self.longest_live_wait = self.longest_live_wait.max(queues.longest_live_wait);
        self.replays += operator.replays;
        self.moved += operator.moved;
        self.counts += operator.counts;
        self.openings += operator.openings;
    }
}
