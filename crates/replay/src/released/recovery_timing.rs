//! The released members of the types that decide when and how fast recovery replays.

use std::time::Duration;

use crate::recovery::count::RecoveryCount;
use crate::recovery::timing::{self, AttemptResult, RecoveryAction};
use crate::recovery::traffic::TrafficHistory;
use crate::recovery::usual_traffic;

/// What recovery remembers between decisions. A new process starts with the default.
#[derive(Clone, Debug, Default)]
pub struct RecoveryTiming(timing::RecoveryTiming);

impl RecoveryTiming {
    /// Updates the state with the latest sample.
    pub fn observe(&mut self, traffic: &TrafficHistory) {
        self.0.observe(traffic);
    }

    /// Records the result of a read of the DLQ.
    pub fn on_count(&mut self, count: RecoveryCount, took: Duration, now: u64) {
        self.0.on_count(count, took, now);
    }

    /// Records a new replay. Call it after the replay's settings were derived from this state.
    pub fn on_replay_created(&mut self, now: u64) {
        self.0.on_replay_created(now);
    }

    /// Records the result of a replay.
    pub fn on_replay_ended(&mut self, result: AttemptResult, now: u64) {
        self.0.on_replay_ended(result, now);
    }

    /// Pauses, and reads the DLQ again. With `continues_soon` the pause is short.
    pub fn restart(&mut self, continues_soon: bool, now: u64) {
        self.0.restart(continues_soon, now);
    }

    /// Sets whether the broker's budget for surveys allows a read.
    pub fn set_budget(&mut self, has_budget: bool) {
        self.0.set_budget(has_budget);
    }

    /// If early repeats are due: the creation of the last replay.
    #[must_use]
    pub fn excused_since(&self) -> Option<u64> {
        self.0.excused_since()
    }

    /// Whether the next replay moves all causes, even if their tests fail.
    #[must_use]
    pub fn searches_all(&self, now: u64) -> bool {
        self.0.searches_all(now)
    }

    /// The successes of the last replay, or those that have ended an outage.
    #[must_use]
    pub fn recent_successes(&self) -> u64 {
        self.0.recent_successes()
    }

    /// Whether the next attempt may follow within seconds.
    #[must_use]
    pub fn is_urgent(&self) -> bool {
        self.0.is_urgent()
    }

    /// How many recent acknowledgements may belong to failed test messages. `moved` is the count of a running replay.
    #[must_use]
    pub fn failed_tests(&self, moved: Option<u64>, now: u64) -> u64 {
        self.0.failed_tests(moved, now)
    }

    /// The result of the last read of the DLQ, unless a replay has followed it.
    #[must_use]
    pub fn count(&self) -> Option<RecoveryCount> {
        self.0.count()
    }

    /// The next action. No pause is longer than the rule's first delay.
    #[must_use]
    pub fn decide(&self, first_delay: Duration, now: u64) -> RecoveryAction {
        self.0.decide(first_delay, now)
    }

    #[deprecated = "use `on_replay_created` and `on_replay_ended`"]
    pub fn resume(&mut self, created: u64, _excused_since: Option<u64>, result: AttemptResult, _now: u64) {
        self.on_replay_created(created);
        self.on_replay_ended(result, created);
    }
}

/// The rate at which producers usually publish to the work queue.
#[derive(Clone, Debug, Default)]
pub struct UsualTraffic(usual_traffic::UsualTraffic);

impl UsualTraffic {
    /// Adds the broker's current figure, in messages per second.
    pub fn add(&mut self, per_second: f64, now: u64) {
        self.0.add(per_second, now);
    }

    /// Ignores the next figures if a running replay has `moved` more than its test messages.
    pub fn skip_replay(&mut self, moved: Option<u64>, now: u64) {
        self.0.skip_replay(moved, now);
    }

    #[deprecated = "the limit does not depend on retries"]
    pub fn rate_limit(&self, _has_retries: bool) -> u32 {
        self.0.default_limit()
    }
}
