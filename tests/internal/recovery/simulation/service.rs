//! Models of a dependency, and of a pipeline's queues and consumers. Time advances in seconds.

use std::collections::{BTreeMap, VecDeque};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use super::{Consumer, Mode, Scenario};
use crate::replay::recovery::traffic::TrafficSample;
use crate::replay::selection::attempts::MessageAttempts;

const PREFETCH: usize = 20;
const STATISTICS_INTERVAL: u64 = 5;

pub(super) struct Random(pub u64);

impl Random {
    pub(super) fn below(&mut self, end: u64) -> u64 {
        self.0 = BuildHasherDefault::<DefaultHasher>::new().hash_one(self.0);
        self.0 % end
    }
}

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Item {
    pub id: u64,
    pub is_poison: bool,
    pub published: u64,
    pub failures: usize,
    pub attempts: MessageAttempts,
}

#[derive(Default)]
pub(super) struct Dependency {
    calls: u64,
    previous_calls: u64,
    down_until: u64,
    pub collapses: u64,
    pub failed_calls: u64,
}

impl Dependency {
    pub(super) fn begin_second(&mut self) {
        self.previous_calls = std::mem::take(&mut self.calls);
    }

    pub(super) fn call(&mut self, item: &Item, scenario: &Scenario, random: &mut Random, now: u64) -> bool {
        self.calls += 1;
        let is_down = scenario.is_down(now) && item.id % 100 < scenario.affected_percent;
        if !is_down && self.calls.midpoint(self.previous_calls) > scenario.collapses_above {
            self.collapses += u64::from(now >= self.down_until);
            self.down_until = now + 5;
        }
        let fails = is_down
            || now < self.down_until
            || self.calls > scenario.capacity
            || (now >= scenario.outage.end && random.below(100) < scenario.failure_percent);
        self.failed_calls += u64::from(fails);
        !fails && !item.is_poison
    }
}

/// The statistics that the management API reports. Each figure is updated at its own offset.
#[derive(Clone, Copy, Default)]
pub(super) struct Statistics {
    pub counters: TrafficSample,
    pub work: u64,
    pub retrying: u64,
    pub publish_rate: f64,
}

#[derive(Default)]
pub(super) struct Queues {
    work: VecDeque<Item>,
    /// Unacknowledged messages by the time at which the consumer settles them, and whether each succeeds.
    held: BTreeMap<(u64, u64), (Item, bool)>,
    retrying: BTreeMap<(u64, u64), Item>,
    pub dlq: Vec<Item>,
    pub quarantine: Vec<Item>,
    pub pauses_retries: bool,
    counters: TrafficSample,
    recent_publishes: u32,
    last_empty: u64,
    phases: [u64; 4],
    pub statistics: Statistics,
    pub handled: u64,
    pub last_recovered: u64,
    pub longest_live_wait: u64,
    /// The maximum number of attempts that a good message has used.
    pub most_attempts: u64,
}

impl Queues {
    pub(super) fn new(random: &mut Random) -> Self {
        Self { phases: [(); 4].map(|()| random.below(STATISTICS_INTERVAL)), ..Self::default() }
    }

    pub(super) fn publish(&mut self, item: Item) {
        self.recent_publishes += 1;
        self.work.push_back(item);
    }

    pub(super) fn ready(&self) -> u64 {
        self.work.len() as u64
    }

    pub(super) fn total(&self) -> u64 {
        (self.work.len() + self.held.len() + self.retrying.len() + self.dlq.len() + self.quarantine.len())
            as u64
    }

    /// The deliveries of this second.
    pub(super) fn deliver(&mut self, scenario: &Scenario, now: u64) -> Vec<Item> {
        while let Some(entry) = self.retrying.first_entry().filter(|entry| entry.key().0 <= now) {
            self.work.push_back(entry.remove());
        }
        if self.work.is_empty() {
            self.last_empty = now;
        }
        let most = match scenario.consumer {
            _ if scenario.failure_time > 0 && scenario.is_down(now) => {
                PREFETCH.saturating_sub(self.held.len())
            }
            Consumer::Polls(interval) if !now.is_multiple_of(interval) => 0,
            Consumer::StartsAfter(delay) if now < self.last_empty + delay => 0,
            Consumer::Slow(per_second) => per_second,
            _ => usize::MAX,
        };
        self.work.drain(..most.min(self.work.len())).collect()
    }

    pub(super) fn hold(&mut self, item: Item, succeeds: bool, scenario: &Scenario, now: u64) {
        self.counters.delivered += 1;
        if item.failures == 0 && item.attempts.recoveries == 0 && item.published > scenario.outage.end {
            self.longest_live_wait = self.longest_live_wait.max(now - item.published);
        }
        self.held.insert((now + if succeeds { 0 } else { scenario.failure_time }, item.id), (item, succeeds));
    }

    pub(super) fn settle(&mut self, scenario: &Scenario, now: u64) {
        while let Some(entry) = self.held.first_entry().filter(|entry| entry.key().0 <= now) {
            let (item, succeeds) = entry.remove();
            let is_replayed = item.attempts.recoveries > 0;
            let skips_retries = self.pauses_retries || (is_replayed && !scenario.mode.retries_replays());
            let failed = Item { failures: item.failures + 1, ..item };
            let is_acknowledged = if succeeds {
                self.handled += 1;
                self.most_attempts = self.most_attempts.max(item.attempts.recoveries - item.attempts.excused);
                if is_replayed && item.published < scenario.outage.end {
                    self.last_recovered = now;
                }
                true
            } else if let Some(delay) = scenario.retries.get(item.failures).filter(|_| !skips_retries) {
                self.retrying.insert((now + delay, item.id), failed);
                scenario.mode == Mode::Application
            } else {
                self.dlq.push(failed);
                let is_last_attempt = is_replayed || item.failures == scenario.retries.len();
                scenario.mode == Mode::ReportsErrors
                    || (scenario.mode == Mode::ReportsLastAttempt && is_last_attempt)
            };
            self.counters.acknowledged += u64::from(is_acknowledged);
        }
        self.update_statistics(now % STATISTICS_INTERVAL);
    }

    fn update_statistics(&mut self, phase: u64) {
        let (shown, [channel, work, retry, dlq]) = (&mut self.statistics, self.phases);
        if phase == channel {
            shown.counters.delivered = self.counters.delivered;
            shown.counters.acknowledged = self.counters.acknowledged;
            shown.publish_rate =
                f64::from(std::mem::take(&mut self.recent_publishes)) / STATISTICS_INTERVAL as f64;
        }
        if phase == work {
            shown.counters.held = self.held.len() as u64;
            shown.work = (self.work.len() + self.held.len()) as u64;
        }
        if phase == retry {
            shown.retrying = self.retrying.len() as u64;
        }
        if phase == dlq {
            shown.counters.dead_letters = self.dlq.len() as u64;
        }
    }
}
