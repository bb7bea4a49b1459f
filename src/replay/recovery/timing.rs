//! When recovery reads the DLQ, when it creates a replay, and which returns it excuses.

use std::time::Duration;

use super::super::adaptive::MAX_TESTS;
use super::super::run::millis;
use super::count::RecoveryCount;
use super::signs::{NOISE, OutageSigns};
use super::traffic::{TrafficHistory, TrafficWindow};

/// The pause after a replay with successes, or after the counters have improved, in milliseconds.
const SHORTEST_PAUSE: u64 = 2_000;
/// Any other pause doubles with each attempt, within these bounds. It also batches isolated failures.
const FIRST_PAUSE: u64 = 10_000;
const LONGEST_PAUSE: u64 = 300_000;
/// This many attempts without a success confirm that the remaining messages fail regardless of any outage.
const CONFIRMATIONS: u32 = 3;
/// If failed tests have kept messages waiting for this long, the next replay searches them for good ones.
const SEARCH_AFTER: u64 = 900_000;
/// Without a budget, a pause lasts this many times as long as a read of the DLQ, but at most `MAX_BUDGET_DELAYS` times
/// the first delay.
const PAUSE_PER_READ: u64 = 100;
const MAX_BUDGET_DELAYS: u64 = 3;
/// For this long after a replay, the window of the counters includes its messages.
const REPLAY_ECHO: u64 = 20_000;

/// What recovery does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryAction {
    /// It needs more samples.
    Observe,
    /// The counters show no success. The next test is at this time, or when the outage ends.
    AwaitEnd(u64),
    /// It reads the DLQ, to count the messages that are due.
    Count,
    /// It creates a replay.
    Replay {
        /// Whether consumers succeed with other messages.
        others_succeed: bool,
    },
    /// Nothing can be done before this time.
    Wait(u64),
    /// No message is due, and none will be.
    Idle,
}

/// The result of an automatic replay.
#[derive(Clone, Copy, Debug, Default)]
pub struct AttemptResult {
    /// Moved messages that consumers have finished, and that have not returned.
    pub succeeded: u64,
    /// Moved messages that are dead letters again.
    pub returned: u64,
    /// Whether due messages have not moved.
    pub has_left_messages: bool,
}

#[derive(Clone, Copy, Debug)]
struct LastCount {
    count: RecoveryCount,
    ended: u64,
    excused_since: Option<u64>,
    /// The depth of the DLQ, if it has changed since.
    new_depth: Option<u64>,
}

/// The replays whose returns an outage or an overload may explain.
#[derive(Clone, Copy, Debug)]
struct DoubtfulReturns {
    since: u64,
    /// Whether one of these replays has had a success. The doubt then ends when the confirmations are used up.
    has_success: bool,
}

/// What recovery remembers between decisions. A new process starts with the default.
#[derive(Clone, Debug, Default)]
pub struct RecoveryTiming {
    signs: OutageSigns,
    pause: u64,
    /// The last attempt, or the last improvement of the counters.
    last_activity: u64,
    confirmations_left: u32,
    doubtful: Option<DoubtfulReturns>,
    recent_successes: u64,
    /// Since when every replay has left due messages.
    left_since: Option<u64>,
    last_count: Option<LastCount>,
    given_up: Option<u64>,
    read_time: u64,
    lacks_budget: bool,
    /// The end of the last replay, and its returns.
    last_replay: (u64, u64),
    /// The returns of the last replay, if it has had no success.
    failed_tests: u64,
    is_replaying: bool,
    /// Whether other messages succeeded when the last replay was created.
    others_succeeded: bool,
}

impl RecoveryTiming {
    /// Updates the state with the latest sample.
    pub fn observe(&mut self, traffic: &TrafficHistory) {
        let sample = traffic.last().copied().unwrap_or_default();
        let returns = match self.last_replay {
            _ if self.is_replaying => u64::MAX,
            (ended, returned) if sample.time < ended + REPLAY_ECHO => returned,
            _ => 0,
        };
        if self.signs.observe(traffic, returns) {
            self.pause = 0;
            self.confirmations_left = CONFIRMATIONS;
            self.last_activity = sample.time;
        } else if sample.time > self.last_activity + 2 * LONGEST_PAUSE {
            self.pause = FIRST_PAUSE;
            self.confirmations_left = 0;
        }
        if let Some(last) = &mut self.last_count
            && (last.new_depth.is_some() || last.count.depth != sample.dead_letters)
        {
            last.new_depth = Some(sample.dead_letters);
        }
    }

    /// Records the result of a read of the DLQ.
    pub fn on_count(&mut self, count: RecoveryCount, took: Duration, now: u64) {
        // Giving up is final.
        if self.given_up.replace(count.given_up).is_some_and(|before| before < count.given_up)
            && self.excused_since().is_none()
        {
            self.doubtful = None;
        }
        if count.due == 0 {
            self.left_since = None;
            self.on_attempt(now);
        }
        self.read_time = millis(took);
        let excused_since = self.excused_since();
        self.last_count = Some(LastCount { count, ended: now, excused_since, new_depth: None });
    }

    /// Records a new replay. Call it after the replay's settings were derived from this state.
    pub fn on_replay_created(&mut self, now: u64) {
        let is_excusing = self.excused_since().is_some();
        self.doubtful.take_if(|doubtful| doubtful.has_success && !is_excusing);
        self.doubtful.get_or_insert(DoubtfulReturns { since: now, has_success: false });
        self.is_replaying = true;
        self.others_succeeded = self.signs.others_succeed();
        self.on_attempt(now);
    }

    /// Continues from the last replay of an earlier process: its creation, the returns that it has excused, and its
    /// result.
    pub fn resume(&mut self, created: u64, excused_since: Option<u64>, result: AttemptResult, now: u64) {
        self.doubtful = Some(DoubtfulReturns { since: excused_since.unwrap_or(created), has_success: false });
        self.confirmations_left = excused_since.map_or(0, |_| 1);
        self.on_replay_ended(result, created);
        self.last_activity = now;
    }

    /// Records the result of a replay.
    pub fn on_replay_ended(&mut self, result: AttemptResult, now: u64) {
        if result.succeeded > 0 {
            self.confirmations_left = CONFIRMATIONS;
            self.doubtful.iter_mut().for_each(|doubtful| doubtful.has_success = true);
        }
        if result.succeeded > NOISE {
            self.pause = 0;
        }
        self.recent_successes = match result.succeeded {
            0 => 0,
            successes => self.recent_successes.saturating_sub(result.returned) + successes,
        };
        self.failed_tests = if result.succeeded == 0 { result.returned } else { 0 };
        self.left_since = result.has_left_messages.then(|| self.left_since.unwrap_or(now));
        self.last_replay = (now, result.returned);
        self.last_activity = now;
        self.is_replaying = false;
        self.last_count = None;
    }

    /// Resets the timing, because a user or an edit has changed what is due. With `continues_soon` the pause is short.
    pub fn restart(&mut self, continues_soon: bool, now: u64) {
        self.on_replay_ended(AttemptResult::default(), now);
        self.pause = if continues_soon { FIRST_PAUSE } else { LONGEST_PAUSE };
    }

    /// Sets whether the broker's budget for surveys allows a read.
    pub fn set_budget(&mut self, has_budget: bool) {
        self.lacks_budget = !has_budget;
    }

    fn on_attempt(&mut self, now: u64) {
        self.pause = (2 * self.pause).clamp(FIRST_PAUSE, LONGEST_PAUSE);
        self.confirmations_left = self.confirmations_left.saturating_sub(1);
        self.last_activity = now;
    }

    /// The returns of the replays from this time on are excused: during an outage, and after a success or an
    /// improvement of the counters has shown that failures were temporary.
    #[must_use]
    pub fn excused_since(&self) -> Option<u64> {
        self.doubtful
            .filter(|_| self.confirmations_left > 0 || self.is_outage())
            .map(|doubtful| doubtful.since)
    }

    /// Whether the next replay searches all causes whose tests fail.
    #[must_use]
    pub fn searches_all(&self, now: u64) -> bool {
        !self.is_outage() && self.left_since.is_some_and(|since| since + SEARCH_AFTER <= now)
    }

    /// The successes since the last replay without any, minus the returns of later replays.
    #[must_use]
    pub fn recent_successes(&self) -> u64 {
        if self.is_outage() { 0 } else { self.recent_successes }
    }

    /// Whether deliveries fail, and none succeeds.
    #[must_use]
    fn is_outage(&self) -> bool {
        self.signs.is_outage()
    }

    /// Whether the next attempt may follow within seconds.
    #[must_use]
    pub fn is_urgent(&self) -> bool {
        self.is_outage() || (self.pause == 0 && self.count().is_some_and(|count| count.due > 0))
    }

    /// How many recent acknowledgements may belong to failed test messages. `moved` is the count of a running replay.
    #[must_use]
    pub fn failed_tests(&self, moved: Option<u64>, now: u64) -> u64 {
        let running = moved.filter(|moved| *moved <= MAX_TESTS as u64).map_or(0, |_| MAX_TESTS as u64);
        running + if now < self.last_replay.0 + REPLAY_ECHO { self.failed_tests } else { 0 }
    }

    pub(crate) fn window(&self) -> Option<TrafficWindow> {
        self.signs.window
    }

    pub(crate) fn read_time(&self) -> Duration {
        Duration::from_millis(self.read_time)
    }

    /// The result of the last read of the DLQ, unless a replay has followed it.
    #[must_use]
    pub fn count(&self) -> Option<RecoveryCount> {
        self.last_count.map(|last| last.count)
    }

    /// The due messages, unless the DLQ has changed or another message has become due since the last read.
    pub(crate) fn current_due(&self, now: u64) -> Option<u64> {
        let is_current =
            |last: &LastCount| !self.is_outdated(last) && last.count.next_due.is_none_or(|due| now < due);
        self.last_count.filter(is_current).map(|last| last.count.due)
    }

    fn is_outdated(&self, last: &LastCount) -> bool {
        let has_candidates = last.count.due > 0 || last.count.next_due.is_some();
        last.new_depth.is_some() || (has_candidates && last.excused_since != self.excused_since())
    }

    /// The next action. A rule whose first delay is shorter than a pause shortens that pause.
    #[must_use]
    pub fn decide(&self, first_delay: Duration, now: u64) -> RecoveryAction {
        if self.signs.window.is_none() {
            return RecoveryAction::Observe;
        }
        let Some(last) = self.last_count else { return RecoveryAction::Count };
        let follows_outage = last.count.due > 0 && self.signs.others_succeed() && !self.others_succeeded;
        let for_budget = match self.lacks_budget && self.pause > 0 && !follows_outage {
            true => {
                (self.read_time * PAUSE_PER_READ).min(millis(first_delay).saturating_mul(MAX_BUDGET_DELAYS))
            }
            false => 0,
        };
        let pause = self.pause.max(SHORTEST_PAUSE).min(millis(first_delay)).max(for_budget);
        let is_still_due = last.count.due > 0
            && last.new_depth != Some(0)
            && (last.excused_since.is_none() || self.excused_since().is_some());
        let replay = RecoveryAction::Replay { others_succeed: self.signs.others_succeed() };
        let (time, action) = match last.count.next_due {
            _ if is_still_due => (self.last_replay.0 + pause, replay),
            _ if self.is_outdated(&last) => (last.ended + pause, RecoveryAction::Count),
            Some(due) => (due.max(last.ended + pause), RecoveryAction::Count),
            None => return RecoveryAction::Idle,
        };
        match now < time {
            true if self.is_outage() => RecoveryAction::AwaitEnd(time),
            true => RecoveryAction::Wait(time),
            false => action,
        }
    }
}
