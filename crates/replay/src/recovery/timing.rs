//! When recovery reads the DLQ, when it creates a replay, and when early repeats are due.
//!
//! Replays are `TEST_INTERVAL` apart. The next one follows immediately when an outage ends, or after a replay with
//! `TEST_MESSAGES` successes. Slow reads lengthen the pause, but never beyond the first delay.
//!
//! A cause whose tests fail can hide good messages. While other messages succeed, such a cause still moves for up to
//! `TEST_INTERVAL`, if it has no reported error or has waited for `MAX_WAIT`.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::count::{DeadLetterCensus, RecoveryCount};
use super::health::{ConsumerHealth, FalseAcknowledgements, HealthEvent};
use super::traffic::TrafficSamples;
use crate::settings::thresholds::{
    HOLD_TIME, MAX_TESTS, MAX_WAIT, PAUSE_PER_READ, TEST_INTERVAL, TEST_MESSAGES, WINDOW,
};

/// What recovery does next.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RecoveryAction {
    /// It needs more samples.
    Observe,
    /// The counters show no success. The next test is at this time, or when the outage ends.
    AwaitEnd(Timestamp),
    /// It reads the DLQ, to count the messages that are due.
    Count,
    /// It creates a replay.
    Replay {
        /// Whether consumers succeed with other messages.
        others_succeed: bool,
    },
    /// Nothing can be done before this time.
    Wait(Timestamp),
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
    /// When the depth of the DLQ first differed from the count.
    changed: Option<Timestamp>,
}

#[derive(Clone, Copy, Debug, Default)]
struct LastReplay {
    created: Timestamp,
    /// `None` while it runs.
    ended: Option<Timestamp>,
    returned: u64,
    /// Whether messages have succeeded just before it, while no dead letter was a consumer's copy.
    follows_successes: bool,
}

/// The time before the next read or replay.
#[derive(Clone, Copy, Debug, Default)]
struct AttemptPause {
    began: Timestamp,
    length: Duration,
}

/// What recovery remembers between decisions. A new process starts with the default.
#[derive(Clone, Debug, Default)]
pub struct RecoveryTiming {
    health: ConsumerHealth,
    has_samples: bool,
    /// The acknowledgements that consumers send for most failing messages, and the most for any.
    usual_acknowledgements: u64,
    most_acknowledgements: u64,
    counts_offsets: bool,
    pause: AttemptPause,
    /// The successes that no replay has followed yet. They make early repeats due.
    successes: u64,
    /// Since when every replay has left due messages.
    left_since: Option<Timestamp>,
    last_count: Option<LastCount>,
    last_replay: Option<LastReplay>,
    read_time: Duration,
    lacks_budget: bool,
}

impl RecoveryTiming {
    /// For consumers that commit offsets. A commit also passes each failed record.
    pub fn for_offsets() -> Self {
        Self { counts_offsets: true, usual_acknowledgements: 1, most_acknowledgements: 1, ..Self::default() }
    }

    /// Updates the state with the latest sample.
    pub fn observe(&mut self, traffic: &TrafficSamples) {
        self.has_samples = traffic.before(WINDOW).is_some();
        let Some(sample) = traffic.last() else { return };
        let discount = FalseAcknowledgements {
            are_offsets: self.counts_offsets,
            per_dead_letter: self.usual_acknowledgements,
            for_returns: self
                .most_acknowledgements
                .saturating_mul(self.recent_returns(sample.time).unwrap_or(u64::MAX)),
        };
        match self.health.observe(traffic, discount) {
            Some(HealthEvent::Resumed) => {
                self.successes += self.health.successes;
                self.pause = AttemptPause::default();
                self.last_count.take_if(|last| last.count.due == 0);
            }
            Some(HealthEvent::Failing) if self.successes > 0 => {
                self.successes = 0;
                self.last_count = None;
            }
            _ => {}
        }
        if let Some(last) = self.last_count.as_mut().filter(|last| last.count.depth != sample.dead_letters) {
            last.changed.get_or_insert(sample.time);
            // A user may have purged the queue.
            if sample.dead_letters == 0 {
                last.count.due = 0;
            }
        }
    }

    /// The returns that the counters may still include. `None` while a replay runs.
    fn recent_returns(&self, now: Timestamp) -> Option<u64> {
        let Some(last) = self.last_replay else { return Some(0) };
        Some(if now < last.ended?.plus(2 * WINDOW) { last.returned } else { 0 })
    }

    /// Learns from the dead letters how consumers report a failure. `retries` are those that consumers publish.
    pub fn learn_acknowledgements(&mut self, census: &DeadLetterCensus, retries: u64) {
        if self.counts_offsets {
            return;
        }
        let usual = retries + u64::from(census.copies > census.rejected);
        if std::mem::replace(&mut self.usual_acknowledgements, usual) < usual {
            self.health.successes = 0;
        }
        self.most_acknowledgements = retries + u64::from(census.copies > 0);
    }

    /// Records the result of a read of the DLQ.
    pub fn on_count(&mut self, count: RecoveryCount, took: Duration, now: Timestamp) {
        if count.due == 0 {
            self.left_since = None;
            self.successes = 0;
            // Dead letters that recovery ignores must not cause one read after another.
            if count.depth > 0 && self.last_count.is_some() {
                self.pause = AttemptPause { began: now, length: TEST_INTERVAL };
            }
        }
        self.read_time = took;
        self.last_count = Some(LastCount { count, changed: None });
    }

    /// Records a new replay. Call it after the replay's settings were derived from this state.
    pub fn on_replay_created(&mut self, now: Timestamp) {
        let follows_successes = self.successes > 0 && self.most_acknowledgements == 0;
        self.successes = 0;
        self.last_replay = Some(LastReplay { created: now, follows_successes, ..LastReplay::default() });
    }

    /// Records the result of a replay.
    pub fn on_replay_ended(&mut self, result: AttemptResult, now: Timestamp) {
        let created = self.last_replay.map_or(now, |last| last.created);
        let has_resumed = self.successes > 0;
        let length = match has_resumed || result.succeeded >= TEST_MESSAGES {
            true => Duration::ZERO,
            false => TEST_INTERVAL.saturating_sub(now.elapsed_since(created)).max(WINDOW),
        };
        self.pause = AttemptPause { began: now, length };
        self.successes += result.succeeded;
        self.health.failing_from.take_if(|_| result.succeeded > 0);
        self.left_since = result.has_left_messages.then(|| self.left_since.unwrap_or(now));
        self.last_replay = Some(LastReplay {
            created,
            ended: Some(now),
            returned: result.returned,
            ..LastReplay::default()
        });
        self.last_count = None;
    }

    /// Lets the next success count as the end of an outage that an earlier process has seen.
    pub fn assume_failing(&mut self) {
        self.health.failing_from.get_or_insert(u64::MAX);
    }

    /// Pauses, and reads the DLQ again. With `continues_soon` the pause is short.
    pub fn restart(&mut self, continues_soon: bool, now: Timestamp) {
        self.pause = AttemptPause { began: now, length: if continues_soon { WINDOW } else { HOLD_TIME } };
        self.last_count = None;
    }

    /// Reads the DLQ again, without changing the pause.
    pub fn forget_count(&mut self) {
        self.last_count = None;
    }

    /// Sets whether the broker's budget for surveys allows a read.
    pub fn set_budget(&mut self, has_budget: bool) {
        self.lacks_budget = !has_budget;
    }

    /// If early repeats are due: the creation of the last replay.
    #[must_use]
    pub fn excused_since(&self) -> Option<Timestamp> {
        self.last_replay.filter(|_| self.successes > 0).map(|last| last.created)
    }

    /// Whether the next replay moves all causes, even if their tests fail.
    #[must_use]
    pub fn searches_all(&self, now: Timestamp) -> bool {
        self.health.successes > 0 && self.left_since.is_some_and(|since| since.plus(MAX_WAIT) <= now)
    }

    /// The successes of the last replay, or those that have ended an outage.
    #[must_use]
    pub fn recent_successes(&self) -> u64 {
        self.successes
    }

    /// Whether as many messages as in a test have failed, and none has succeeded since.
    pub fn is_outage(&self) -> bool {
        self.health.is_outage()
    }

    /// Whether the next attempt may follow within seconds.
    #[must_use]
    pub fn is_urgent(&self) -> bool {
        self.count().is_some_and(|count| count.due > 0) && (self.health.is_outage() || self.successes > 0)
    }

    /// How many recent acknowledgements may belong to failed test messages. `moved` is the count of a running replay.
    #[must_use]
    pub fn failed_tests(&self, moved: Option<u64>, now: Timestamp) -> u64 {
        let is_test = !self.last_replay.is_some_and(|last| last.follows_successes);
        let running = moved.filter(|moved| is_test && *moved <= MAX_TESTS).map_or(0, |_| MAX_TESTS);
        let ended = self.recent_returns(now).filter(|_| self.successes == 0).unwrap_or_default();
        running + self.most_acknowledgements * ended
    }

    pub fn read_time(&self) -> Duration {
        self.read_time
    }

    /// The result of the last read of the DLQ, unless a replay has followed it.
    #[must_use]
    pub fn count(&self) -> Option<RecoveryCount> {
        self.last_count.map(|last| last.count)
    }

    /// The due messages, unless the DLQ has changed or another message has become due since the last read.
    pub fn current_due(&self, now: Timestamp) -> Option<u64> {
        let is_current =
            |last: &LastCount| last.changed.is_none() && last.count.next_due.is_none_or(|due| now < due);
        self.last_count.filter(is_current).map(|last| last.count.due)
    }

    /// The pause that slow reads need, if it is longer than the usual one. The end of an outage never waits for it.
    pub fn pause_for_reads(&self) -> Option<Duration> {
        let applies = self.lacks_budget && !self.pause.length.is_zero();
        Some(self.read_time * PAUSE_PER_READ)
            .filter(|pause| applies && *pause > TEST_INTERVAL.max(self.pause.length))
    }

    /// The next action. No pause is longer than the rule's first delay.
    #[must_use]
    pub fn decide(&self, first_delay: Duration, now: Timestamp) -> RecoveryAction {
        if !self.has_samples {
            return RecoveryAction::Observe;
        }
        let Some(last) = self.last_count else { return RecoveryAction::Count };
        let mut time =
            self.pause.began.plus(self.pause_for_reads().unwrap_or(self.pause.length).min(first_delay));
        if last.count.due == 0 {
            // New dead letters wait until the counters show whether other messages still succeed.
            let after_change = last.changed.map(|changed| changed.plus(WINDOW.min(first_delay)));
            let Some(next) = after_change.into_iter().chain(last.count.next_due).min() else {
                return RecoveryAction::Idle;
            };
            time = time.max(next);
        }
        match now < time {
            true if self.health.is_outage() => RecoveryAction::AwaitEnd(time),
            true => RecoveryAction::Wait(time),
            false if last.count.due == 0 => RecoveryAction::Count,
            false => RecoveryAction::Replay { others_succeed: self.health.successes > 0 },
        }
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::time::from_epoch_seconds;
    use rstest::rstest;

    use super::super::traffic::TrafficSample;
    use super::*;

    #[rstest]
    #[case::all_fail(10, 10, false)]
    #[case::all_fail_and_markers_take_offsets(40, 10, false)]
    #[case::none_fails(10, 0, true)]
    #[case::few_fail(100, 1, true)]
    fn commits_prove_successes_only_while_few_dead_letters_arrive(
        #[case] offsets_per_second: u64,
        #[case] failures_per_second: u64,
        #[case] others_succeed: bool,
    ) {
        let mut timing = RecoveryTiming::for_offsets();
        timing.learn_acknowledgements(&DeadLetterCensus::default(), 0);
        let mut traffic = TrafficSamples::default();
        for second in 0..=60 {
            let committed = second * offsets_per_second;
            traffic.add(TrafficSample {
                time: from_epoch_seconds(second),
                delivered: committed,
                acknowledged: committed,
                held: 0,
                dead_letters: second * failures_per_second,
            });
            timing.observe(&traffic);
        }
        timing.on_count(
            RecoveryCount { due: 1, ..RecoveryCount::default() },
            Duration::ZERO,
            from_epoch_seconds(60),
        );
        assert_eq!(
            timing.decide(TEST_INTERVAL, from_epoch_seconds(60)),
            RecoveryAction::Replay { others_succeed }
        );
    }
}
