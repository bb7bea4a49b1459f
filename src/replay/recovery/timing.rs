//! When recovery reads the DLQ, and when it creates a replay.

use std::time::Duration;

use super::super::run::millis;
use super::count::RecoveryCount;
use super::traffic::{TrafficHistory, TrafficWindow};

/// So many messages in a window may be chance.
const NOISE: u64 = 2;
/// With more successes for each dead letter, the failures are a busy pipeline's usual ones.
const SUCCESSES_PER_FAILURE: u64 = 20;
/// The growth in a window that shows an outage even though some deliveries succeed.
const LARGE_GROWTH: u64 = 10;
/// Steady failures look like an endless outage, so recovery tries at this interval regardless.
const LONGEST_WAIT: u64 = 3_600_000;
/// The least time between reads of the DLQ, and between replays. Single failures are batched by it.
const PAUSE: u64 = 300_000;
const PAUSE_AFTER_OUTAGE: u64 = 30_000;
/// A pause is at least so many times as long as the last read of the DLQ.
const PAUSE_PER_READ: u64 = 10;

/// What recovery does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryAction {
    /// It needs more samples.
    Observe,
    /// It waits for the end of an outage, at most until this time.
    AwaitEnd(u64),
    /// It reads the DLQ, to count the messages that are due.
    Count,
    /// It creates a replay.
    Replay {
        /// Whether consumers succeed, and the DLQ is not growing.
        others_succeed: bool,
    },
    /// Nothing can be done before this time.
    Wait(u64),
    /// No message is due, and none will be.
    Idle,
}

#[derive(Clone, Copy, Debug)]
struct LastCount {
    count: RecoveryCount,
    ended: u64,
    took: u64,
    is_outdated: bool,
}

/// What recovery remembers between decisions. A new process starts with the default.
#[derive(Clone, Debug, Default)]
pub struct RecoveryTiming {
    /// The traffic of the last seconds, if no replay has affected it.
    window: Option<TrafficWindow>,
    /// The highest growth of the DLQ since the last attempt.
    peak: u64,
    outage_since: Option<u64>,
    /// Whether deliveries have failed, and none has succeeded since.
    has_only_failures: bool,
    follows_outage: bool,
    /// Whether an outage has shown since the last read of the DLQ, for example during a replay.
    has_new_outage: bool,
    last_count: Option<LastCount>,
    last_replay: u64,
}

impl RecoveryTiming {
    /// Takes a new sample into account.
    pub fn observe(&mut self, traffic: &TrafficHistory) {
        self.window = traffic.recent(self.last_replay);
        let Some((window, sample)) = self.window.zip(traffic.last()) else { return };
        let TrafficWindow { successes, failures, growth, .. } = window;
        self.peak = self.peak.max(growth);
        let is_outage = growth > NOISE.max(self.peak / 4).max(successes / SUCCESSES_PER_FAILURE)
            || (failures > NOISE && successes == 0);
        self.outage_since = is_outage.then(|| self.outage_since.unwrap_or(sample.time));
        self.has_new_outage |=
            (is_outage && growth >= LARGE_GROWTH) || (self.has_only_failures && successes > 0);
        self.follows_outage |= self.has_new_outage;
        self.has_only_failures = successes == 0 && (self.has_only_failures || failures > 0);
        if let Some(last) = &mut self.last_count {
            last.is_outdated |= last.count.depth != sample.dead_letters;
        }
    }

    /// Takes the result of a read of the DLQ.
    pub fn on_count(&mut self, count: RecoveryCount, took: Duration, now: u64) {
        self.last_count = Some(LastCount { count, ended: now, took: millis(took), is_outdated: false });
        self.has_new_outage = false;
        if count.due == 0 {
            (self.peak, self.outage_since, self.follows_outage) = (0, None, false);
        }
    }

    /// Starts again, because a replay or an edit has changed what is due. With `continues_soon` the pause is short.
    pub fn restart(&mut self, continues_soon: bool, now: u64) {
        let (has_only_failures, peak) = (self.has_only_failures, if continues_soon { self.peak } else { 0 });
        *self = Self {
            follows_outage: continues_soon || self.has_new_outage,
            last_replay: now,
            has_only_failures,
            peak,
            ..Self::default()
        };
    }

    /// The result of the last read of the DLQ, unless a replay has followed it.
    #[must_use]
    pub fn count(&self) -> Option<RecoveryCount> {
        self.last_count.map(|last| last.count)
    }

    /// The due messages, unless the DLQ has changed or another message has become due since the last read.
    pub(crate) fn current_due(&self, now: u64) -> Option<u64> {
        let is_current =
            |last: &LastCount| !last.is_outdated && last.count.next_due.is_none_or(|due| now < due);
        self.last_count.filter(is_current).map(|last| last.count.due)
    }

    /// The next action. A rule whose first delay is shorter than a pause shortens that pause.
    #[must_use]
    pub fn decide(&self, first_delay: Duration, now: u64) -> RecoveryAction {
        let Some(window) = self.window else { return RecoveryAction::Observe };
        if let Some(until) = self.outage_since.map(|since| since + LONGEST_WAIT).filter(|until| now < *until)
        {
            return RecoveryAction::AwaitEnd(until);
        }
        let Some(LastCount { count, ended, took, is_outdated }) = self.last_count else {
            return RecoveryAction::Count;
        };
        let pause = if self.follows_outage { PAUSE_AFTER_OUTAGE } else { PAUSE };
        let pause = pause.min(millis(first_delay)).max(took * PAUSE_PER_READ);
        let others_succeed = self.outage_since.is_none() && window.successes > NOISE;
        let (time, action) = match count.next_due {
            _ if is_outdated => (ended + pause, RecoveryAction::Count),
            _ if count.due > 0 => (self.last_replay + pause, RecoveryAction::Replay { others_succeed }),
            Some(due) => (due.max(ended + pause), RecoveryAction::Count),
            None => return RecoveryAction::Idle,
        };
        if now < time { RecoveryAction::Wait(time) } else { action }
    }
}
