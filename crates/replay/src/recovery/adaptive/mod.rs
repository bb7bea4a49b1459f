//! The adaptive pace: a replay moves in rounds, and the result of each round decides the next one.
//!
//! Between two rounds the caller reads the queue, and passes on the messages that may move and those that have
//! returned. Times count from the start of the replay.
//!
//! A round lasts from 2 to 10 seconds, or longer if a read is slow. Messages that were never replayed go first, and
//! otherwise a round chooses at random. While no test succeeds, the tests also end when consumers don't finish a round.
//! Recovery ends them after the first round, unless consumers succeed with other messages.

mod causes;
mod commits;
mod groups;
mod live_failures;
mod load;
mod rate;
mod tally;
#[cfg(test)]
mod tests;

use std::collections::HashSet;
use std::time::Duration;

use jiff::Timestamp;

pub(crate) use self::causes::RemainingCauses;
use self::commits::UncommittedRecords;
use self::groups::{AttemptKind, GroupState, MessageGroup, MessageGroups, WaitingMessage, shuffle};
pub use self::groups::{GroupKey, PacedMessage};
use self::live_failures::LiveFailures;
use self::load::RoundLoad;
pub use self::load::{TargetCounts, TargetSample};
use self::rate::{AdaptiveRate, RoundPace};
use crate::results::progress::{FailureTime, FinishedMessages};
use crate::settings::RunPace;
use crate::settings::thresholds::{
    MAX_FAILED_TESTS, MAX_TESTS, MAX_WAIT, PAUSE_PER_READ, RATE_FACTOR, STATISTICS_DELAY, TEST_INTERVAL,
    TEST_MESSAGES, TICK, WINDOW,
};

/// The settings that are fixed before the first round.
#[derive(Clone, Copy, Debug, Default)]
pub struct AdaptiveSettings {
    /// Whether consumers succeed with other messages. A failing cause without a reported error is then searched.
    pub others_succeed: bool,
    /// Whether every failing cause is searched for good messages.
    pub searches_all: bool,
    /// The successes just before the replay. They permit its first early repeats.
    pub recent_successes: u64,
    /// Whether a message that fails again is retried before it returns.
    pub has_retries: bool,
}

/// The next step after a read of the queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdaptiveStep {
    /// Move these messages, then call [`AdaptivePace::on_moved`].
    Move(ReplayRound),
    /// Read again after this time.
    Wait(Duration),
    /// No more messages move.
    End {
        /// The messages that stay because their cause keeps failing, or was not tested.
        left: u64,
        /// Moved messages that may still be in the target or its retry queues.
        unfinished: u64,
    },
}

/// The messages that move before the next result is known.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReplayRound {
    /// Their ids, in the order of the queue.
    pub messages: Vec<u64>,
    /// The rate.
    pub per_second: u32,
    /// The round pauses while the target has more ready messages, so that live messages don't wait behind it.
    pub max_target_depth: u64,
    /// The round ends early after this time from its first message.
    pub time_limit: Duration,
    /// Whether it has only test messages.
    pub is_test: bool,
}

/// A round whose result is not known yet.
#[derive(Debug)]
struct OpenRound {
    messages: Vec<WaitingMessage>,
    ended: Duration,
    load: RoundLoad,
    /// The maximum number of failures in any read. A later read can show fewer, because retry queues drain.
    failed: u64,
}

/// Decides the rounds of one replay.
#[derive(Debug)]
pub struct AdaptivePace {
    settings: AdaptiveSettings,
    tests_every_cause: bool,
    failure_time: FailureTime,
    follows_overload: bool,
    groups: MessageGroups,
    rate: AdaptiveRate,
    live_failures: LiveFailures,
    round: Option<OpenRound>,
    /// The ids of the last round's messages that test their cause.
    round_tests: HashSet<u64>,
    kind: AttemptKind,
    read_began: Duration,
    search_began: Option<Duration>,
    pub(crate) lowest_depth: Option<u64>,
    uncommitted: UncommittedRecords,
    pub moved: u64,
    empty_rounds: u64,
    /// The messages of a round whose result has stayed unknown. No further round follows it.
    unfinished: u64,
}

impl AdaptivePace {
    /// Whether a message of the current round tests its cause.
    pub(crate) fn is_test(&self, id: u64) -> bool {
        self.round_tests.contains(&id)
    }

    /// It starts at the first step of the ramp, or else at a quarter of the limit.
    #[must_use]
    pub fn new(settings: AdaptiveSettings, pace: &RunPace) -> Self {
        let first_rate =
            pace.ramp.as_ref().map_or(pace.per_second.div_ceil(RATE_FACTOR.pow(2)), |ramp| ramp.from);
        Self {
            settings,
            tests_every_cause: false,
            failure_time: FailureTime::default(),
            follows_overload: false,
            groups: MessageGroups::default(),
            rate: AdaptiveRate::new(first_rate),
            live_failures: LiveFailures::default(),
            round: None,
            round_tests: HashSet::new(),
            kind: AttemptKind::First,
            read_began: Duration::ZERO,
            search_began: None,
            lowest_depth: None,
            uncommitted: UncommittedRecords::default(),
            moved: 0,
            empty_rounds: 0,
            unfinished: 0,
        }
    }

    pub fn with_failure_time(self, failure_time: FailureTime) -> Self {
        Self { failure_time, ..self }
    }

    /// Whether an earlier replay has overloaded the dependency.
    pub fn after_overload(self, follows_overload: bool) -> Self {
        Self { follows_overload, ..self }
    }

    /// Stays below the harmful rate that an earlier worker has found.
    pub fn below(mut self, harmful_rate: Option<u32>) -> Self {
        self.rate.confirmed_harm = harmful_rate;
        self
    }

    /// Whether further causes are tested although all tests so far have failed. Recovery treats that as an outage
    /// instead.
    pub fn testing_every_cause(self, tests_every_cause: bool) -> Self {
        Self { tests_every_cause, ..self }
    }

    /// Forgets the waiting messages of the last read.
    pub fn begin_read(&mut self, now: Duration) {
        self.read_began = now;
        self.groups.begin_read();
        self.live_failures.begin_read(now);
    }

    /// Adds a message that may move, in the order of the queue.
    pub fn add_waiting(&mut self, message: PacedMessage) {
        self.groups.add_waiting(message);
    }

    /// Adds a message that this replay has moved, and that is a dead letter again.
    pub fn add_return(&mut self, message: PacedMessage) {
        self.groups.add_return(message);
    }

    /// Adds the time of a message's last replay, even if the message is not selected. Its cause has had a turn then.
    pub fn add_replay_time(&mut self, cause: u64, time: Timestamp) {
        self.groups.causes.add_replay(cause, time);
    }

    /// The causes of the waiting messages of the last read.
    pub fn remaining_causes(&self) -> RemainingCauses {
        self.groups.causes.remaining(self.unfinished == 0)
    }

    /// Adds a dead letter of the target that neither may move nor has returned.
    pub fn add_other(&mut self) {
        self.live_failures.add();
    }

    /// The lowest rate that has made messages fail.
    pub fn harmful_rate(&self) -> Option<u32> {
        self.rate.harmful()
    }

    /// The moved messages whose result is not known.
    pub fn unfinished(&self) -> u64 {
        self.unfinished + self.groups.outstanding()
    }

    /// Ends a read, and decides the next step. `target` must be from before the read.
    pub fn next_step(&mut self, target: TargetSample, pace: &RunPace, now: Duration) -> AdaptiveStep {
        self.lowest_depth = self.lowest_depth.into_iter().chain(target.counts.depth).min();
        if target.is_lag {
            self.uncommitted.add_sample(target.counts.delivered, self.read_began);
        }
        // Reading takes a bounded share of the time, however deep the queue is.
        let read_time = now.saturating_sub(self.read_began);
        if let Some(wait) = self.await_result(target, read_time, now) {
            return AdaptiveStep::Wait(wait.max(read_time));
        }
        let slowdown = read_time.clamp(TICK, TEST_INTERVAL).as_secs() as u32;
        let tests = self.choose_tests();
        let mut messages = self.choose_others(!tests.is_empty(), now);
        if self.empty_rounds >= TEST_MESSAGES {
            return AdaptiveStep::End { left: 0, unfinished: 0 };
        }
        if self.unfinished > 0 || (tests.is_empty() && messages.is_empty()) {
            return AdaptiveStep::End { left: self.groups.waiting.into(), unfinished: self.unfinished };
        }
        let RoundPace { per_second, length } = self.choose_pace(messages.first(), pace, now);
        messages
            .truncate((u64::from(per_second) * (length * slowdown).as_secs()).max(TEST_MESSAGES) as usize);
        let is_untested = |one: &&WaitingMessage| self.groups.of(one).state() == GroupState::Untested;
        let is_test = messages.iter().all(|one| is_untested(&one));
        self.round_tests = messages.iter().filter(is_untested).chain(&tests).map(|one| one.id).collect();
        messages.extend(tests);
        if !pace.pause.is_zero() && !is_test {
            messages.truncate(pace.batch as usize);
        }
        messages.sort_by_key(|message| message.position);
        let round = ReplayRound {
            messages: messages.iter().map(|message| message.id).collect(),
            per_second,
            max_target_depth: self.lowest_depth.unwrap_or_default()
                + self.uncommitted.estimate
                + u64::from(per_second).max(MAX_TESTS) / 2,
            time_limit: 2 * WINDOW * slowdown,
            is_test,
        };
        self.live_failures.begin_round();
        self.round = Some(OpenRound { messages, ended: now, load: RoundLoad::new(target), failed: 0 });
        AdaptiveStep::Move(round)
    }

    /// Records that the first `count` messages of the round have moved. Returns the time until the next read, in which
    /// other readers can take the lock.
    pub fn on_moved(&mut self, count: u64, pace: &RunPace, now: Duration) -> Duration {
        if let Some(round) = &mut self.round {
            round.messages.truncate(usize::try_from(count).unwrap_or(usize::MAX));
            round.ended = now;
            round.load.sent = count;
            self.groups.on_moved(&round.messages);
        }
        self.moved += count;
        self.empty_rounds = if count == 0 { self.empty_rounds + 1 } else { 0 };
        (TICK / 2).max(pace.pause)
    }

    /// Consumers that retry a message themselves acknowledge it, which proves nothing.
    fn others_succeed(&self) -> bool {
        self.settings.others_succeed && !self.settings.has_retries && self.failure_time.duration().is_zero()
    }

    /// Whether the next round must wait until the messages of this one can no longer fail.
    fn needs_evidence(&self) -> bool {
        let is_blind = matches!(self.failure_time, FailureTime::Stated(_)) && self.rate.is_new();
        is_blind || self.groups.is_last_round() || self.groups.has_open_test()
    }

    /// Evaluates the open round, or returns how long to wait for its result.
    fn await_result(&mut self, target: TargetSample, read_time: Duration, now: Duration) -> Option<Duration> {
        let needs_evidence = self.needs_evidence() || target.is_at_limit;
        let round = self.round.as_mut()?;
        let waited = now.saturating_sub(round.ended);
        let next_read = match STATISTICS_DELAY.saturating_sub(waited) {
            Duration::ZERO => (read_time * PAUSE_PER_READ).clamp(STATISTICS_DELAY, TEST_INTERVAL),
            rest => rest,
        };
        let mut result = self.groups.round_result();
        let failed = result.failed + round.load.new_retries(target) + self.live_failures.excess();
        round.failed = round.failed.max(failed);
        // Only returns can show that no message has succeeded.
        result.failed = result.failed.max(round.failed.min(result.sent.saturating_sub(1)));
        let outstanding = self.groups.outstanding();
        let is_overload = self.rate.is_overload(result);
        let is_behind = 2 * round.load.in_target(target.counts) > outstanding;
        let mut unfinished = Some(0);
        if outstanding > 0 && !target.needs_no_evidence && (needs_evidence || is_behind || is_overload) {
            let is_seen = target.counts.depth.is_some() || target.finished.certain >= self.moved;
            unfinished = count_unfinished(target.finished, self.moved, outstanding)
                .filter(|_| is_seen && waited >= STATISTICS_DELAY)
                .filter(|count| !self.groups.needs_results(*count));
        }
        match unfinished {
            None if waited < MAX_WAIT.saturating_add(self.failure_time.duration()) => return Some(next_read),
            None => self.unfinished = outstanding,
            Some(_) => self.rate.update(result),
        }
        self.groups.end_round(unfinished.unwrap_or(outstanding));
        self.round = None;
        None
    }

    /// The test messages of the next round.
    fn choose_tests(&self) -> Vec<WaitingMessage> {
        let successes = self.groups.successes();
        let limit = if self.moved == 0 || successes > 0 || self.others_succeed() || self.settings.searches_all
        {
            MAX_TESTS.max(successes)
        } else if self.tests_every_cause {
            MAX_TESTS.min(MAX_FAILED_TESTS.saturating_sub(self.moved))
        } else {
            0
        };
        self.groups
            .in_test_order()
            .into_iter()
            .flat_map(MessageGroup::test_messages)
            .take(limit as usize)
            .collect()
    }

    /// The messages that need no test.
    fn choose_others(&mut self, has_tests: bool, now: Duration) -> Vec<WaitingMessage> {
        let groups = &self.groups;
        let mut messages =
            Vec::from_iter(groups.in_state(GroupState::Succeeding).flat_map(MessageGroup::due));
        if !has_tests {
            messages.extend(
                groups.all().flat_map(|group| group.permitted_repeats(self.settings.recent_successes)),
            );
        }
        // New dead letters wait for the next replay, so a search ends after one test interval.
        if messages.is_empty() && !has_tests && now <= *self.search_began.get_or_insert(now) + TEST_INTERVAL {
            // Without a reported error, a cause can mix poison with good messages.
            let has_successes = self.others_succeed() || groups.successes() > 0;
            let is_searched =
                |group: &&MessageGroup| self.settings.searches_all || (has_successes && !group.is_reported);
            messages
                .extend(groups.in_state(GroupState::Failing).filter(is_searched).flat_map(MessageGroup::due));
        }
        let kind = messages.iter().map(|message| message.kind).min();
        messages.retain(|message| Some(message.kind) == kind);
        shuffle(&mut messages);
        messages
    }

    fn choose_pace(&mut self, first: Option<&WaitingMessage>, pace: &RunPace, now: Duration) -> RoundPace {
        if let Some(first) = first.filter(|first| first.kind != self.kind) {
            self.kind = first.kind;
            self.rate.forget_results();
        }
        let mut limit = pace.per_second_after(now) as u32;
        // A lowered limit can be just at the dependency's capacity, and a failed early repeat waits for its delay.
        if self.kind == AttemptKind::Early && (self.follows_overload || self.harmful_rate().is_some()) {
            limit =
                self.harmful_rate().map_or(limit, |harmful| limit.min(harmful / RATE_FACTOR)) / RATE_FACTOR;
        }
        self.rate.next_round(limit)
    }
}

/// Once few of a round's `outstanding` messages can still fail: their maximum number.
fn count_unfinished(finished: FinishedMessages, moved: u64, outstanding: u64) -> Option<u64> {
    if finished.presumed >= moved {
        return Some(0);
    }
    Some(moved - finished.certain).filter(|count| *count < outstanding.min(TEST_MESSAGES))
}
