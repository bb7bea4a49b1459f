//! The adaptive pace: a replay moves in rounds, and the result of each round decides the next one.
//!
//! Between two rounds the caller reads the queue, and passes on the messages that may move and those that have
//! returned. The broker does not report individual acknowledgements. A message therefore counts as a success if it has
//! not returned, the messages ahead of it are delivered, and the target has not grown by it. Times count from the start
//! of the replay.

mod causes;
mod groups;
mod rate;
#[cfg(test)]
mod tests;

use std::collections::HashSet;
use std::time::Duration;

pub(crate) use self::causes::RemainingCauses;
pub use self::groups::{GroupKey, PacedMessage};
use self::groups::{GroupState, MessageGroup, MessageGroups, TEST_MESSAGES, WaitingMessage};
use self::rate::AdaptiveRate;
use super::rate::RateLimit;
use super::run::RunPace;

/// The time between a round and the next read. Other readers can take the lock in it.
const ROUND_GAP: Duration = Duration::from_millis(500);
/// After this time the broker's statistics include a round.
const STATISTICS_DELAY: Duration = Duration::from_secs(6);
/// How long a round waits for consumers, which may poll or have to start.
const MAX_WAIT: Duration = Duration::from_secs(600);
/// [`MAX_WAIT`] if failed messages are retried before they return. The end of an outage can't be detected during the
/// wait.
const MAX_WAIT_WITH_RETRIES: Duration = Duration::from_secs(120);
/// For how long one replay searches failing groups for good messages. New dead letters wait meanwhile.
const MAX_SEARCH: Duration = Duration::from_secs(60);
/// The test messages of one round.
pub(crate) const MAX_TESTS: usize = 4 * TEST_MESSAGES;
/// Without any success, a replay that tests every cause ends after this many messages. Each test counts against its
/// message's replay limit.
const MAX_FAILED_TESTS: u64 = 100;
/// The replay ends after this many consecutive rounds that move no message.
const MAX_EMPTY_ROUNDS: u32 = 3;

/// The settings that are fixed before the first round.
#[derive(Clone, Copy, Debug, Default)]
pub struct AdaptiveSettings {
    /// Whether consumers succeed with other messages. A failing cause without a reported error is then searched.
    pub others_succeed: bool,
    /// Whether every failing cause is searched for good messages.
    pub searches_all: bool,
    /// The successes of recent replays. They raise the size limit for searching a failing group without a reported
    /// error, in which returns from overload can be mixed with poison.
    pub recent_successes: u64,
    /// Whether a message that fails again is retried before it returns.
    pub has_retries: bool,
}

/// The counts of the target, from the broker's statistics.
#[derive(Clone, Copy, Debug, Default)]
pub struct TargetCounts {
    /// All its messages, and those of its retry queues.
    pub depth: Option<u64>,
    /// The messages that wait for a consumer.
    pub ready: u64,
    /// The deliveries so far, or 0 if the broker counts none.
    pub delivered: u64,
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
    is_test: bool,
    before: TargetCounts,
    ended: Duration,
    /// Its unfinished messages at the last read with current statistics.
    unfinished: u64,
}

impl OpenRound {
    /// An upper bound for the round's messages that are still in the target. The depth alone is not enough: a shrinking
    /// backlog hides them.
    fn in_target(&self, target: TargetCounts) -> u64 {
        let growth =
            target.depth.zip(self.before.depth).map_or(0, |(now, before)| now.saturating_sub(before));
        let delivered = target.delivered.saturating_sub(self.before.delivered);
        let undelivered = (self.before.ready + self.messages.len() as u64).saturating_sub(delivered);
        growth.max(undelivered.min(target.ready))
    }
}

/// Decides the rounds of one replay.
#[derive(Debug)]
pub struct AdaptivePace {
    settings: AdaptiveSettings,
    tests_every_cause: bool,
    groups: MessageGroups,
    rate: AdaptiveRate,
    round: Option<OpenRound>,
    read_began: Duration,
    search_began: Option<Duration>,
    lowest_depth: Option<u64>,
    moved: u64,
    empty_rounds: u32,
    unfinished: u64,
}

impl AdaptivePace {
    /// It starts at the first step of the ramp, or else at a quarter of the limit.
    #[must_use]
    pub fn new(settings: AdaptiveSettings, pace: &RunPace) -> Self {
        Self {
            settings,
            tests_every_cause: false,
            groups: MessageGroups::default(),
            rate: AdaptiveRate::new(pace.ramp.as_ref().map_or(pace.per_second.div_ceil(4), |ramp| ramp.from)),
            round: None,
            read_began: Duration::ZERO,
            search_began: None,
            lowest_depth: None,
            moved: 0,
            empty_rounds: 0,
            unfinished: 0,
        }
    }

    /// Whether further causes are tested although all tests so far have failed. Recovery treats that as an outage
    /// instead.
    pub(crate) fn testing_every_cause(self, tests_every_cause: bool) -> Self {
        Self { tests_every_cause, ..self }
    }

    /// Forgets the waiting messages of the last read.
    pub fn begin_read(&mut self, now: Duration) {
        self.read_began = now;
        self.groups.begin_read();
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
    pub(crate) fn add_replay_time(&mut self, cause: u64, time: u64) {
        self.groups.causes.add_replay(cause, time);
    }

    /// The causes of the waiting messages of the last read.
    pub(crate) fn remaining_causes(&self) -> RemainingCauses {
        self.groups.causes.remaining(self.unfinished == 0)
    }

    /// Ends a read, and decides the next step.
    pub fn decide(&mut self, target: TargetCounts, pace: &RunPace, now: Duration) -> AdaptiveStep {
        self.groups.end_read();
        self.lowest_depth = self.lowest_depth.into_iter().chain(target.depth).min();
        // Reading takes a bounded share of the time, however deep the queue is.
        let read_time = now.saturating_sub(self.read_began);
        let slowdown = read_time.as_secs().clamp(1, 60) as u32;
        if let Some(wait) = self.await_result(target, pace, now) {
            return AdaptiveStep::Wait(wait.max(2 * read_time));
        }
        let limit = RateLimit::new(pace.clone(), Duration::ZERO).per_second(now);
        let (per_second, seconds) = self.rate.next_round(limit);
        let size = ((per_second * seconds * slowdown) as usize).max(TEST_MESSAGES);
        let (mut messages, is_test) = self.choose_messages(size, now);
        if messages.is_empty() || self.empty_rounds >= MAX_EMPTY_ROUNDS {
            let left = if messages.is_empty() { self.groups.waiting.into() } else { 0 };
            return AdaptiveStep::End { left, unfinished: self.unfinished };
        }
        if !pace.pause.is_zero() && !is_test {
            messages.truncate(pace.batch as usize);
        }
        messages.sort_by_key(|message| message.position);
        let round = ReplayRound {
            messages: messages.iter().map(|message| message.id).collect(),
            per_second,
            max_target_depth: self.lowest_depth.unwrap_or_default() + u64::from(per_second / 2).max(10),
            time_limit: Duration::from_secs(20) * slowdown,
            is_test,
        };
        self.round = Some(OpenRound { messages, is_test, before: target, ended: now, unfinished: u64::MAX });
        AdaptiveStep::Move(round)
    }

    /// Records that the first `count` messages of the round have moved. Returns the time until the next read.
    pub fn on_moved(&mut self, count: u64, pace: &RunPace, now: Duration) -> Duration {
        if let Some(round) = &mut self.round {
            round.messages.truncate(usize::try_from(count).unwrap_or(usize::MAX));
            round.ended = now;
            self.groups.on_moved(&round.messages);
        }
        self.moved += count;
        self.empty_rounds = if count == 0 { self.empty_rounds + 1 } else { 0 };
        ROUND_GAP.max(pace.pause)
    }

    /// Evaluates the open round, or returns how long to wait for its result.
    fn await_result(&mut self, target: TargetCounts, pace: &RunPace, now: Duration) -> Option<Duration> {
        let round = self.round.as_mut()?;
        let settings = self.settings;
        let waited = now.saturating_sub(round.ended);
        let outstanding = (round.messages.len() as u64).saturating_sub(self.groups.new_returns());
        let unfinished = round.in_target(target).min(outstanding);
        // If consumers are known to work, or the ramp names a safe rate, the next round may overlap with a test.
        let may_overlap = !settings.has_retries && (settings.others_succeed || pace.ramp.is_some());
        let is_behind = unfinished > outstanding / 4;
        let needs_statistics = is_behind || self.groups.waiting == 0 || (round.is_test && !may_overlap);
        if outstanding > 0 && needs_statistics && waited < STATISTICS_DELAY {
            return Some(STATISTICS_DELAY - waited);
        }
        let is_falling = unfinished < std::mem::replace(&mut round.unfinished, unfinished);
        let max_wait = if settings.has_retries { MAX_WAIT_WITH_RETRIES } else { MAX_WAIT };
        if is_behind && (is_falling || unfinished == outstanding) && waited < max_wait {
            return Some(STATISTICS_DELAY.max(waited / 8));
        }
        match self.groups.end_round(unfinished < outstanding) {
            (0, _) if round.is_test || round.messages.is_empty() => {}
            // Returns are expected while failing groups are searched.
            (0, _) => self.rate.raise(),
            (sent, returned) => self.rate.update(sent, returned + if is_behind { unfinished } else { 0 }),
        }
        self.round = None;
        self.unfinished = if is_behind { unfinished } else { 0 };
        None
    }

    /// The test messages of the next round.
    fn choose_tests(&self, successes: u64) -> Vec<WaitingMessage> {
        let AdaptiveSettings { others_succeed, searches_all, .. } = self.settings;
        let mut groups = self.groups.in_test_order();
        let is_first_round = self.moved < TEST_MESSAGES as u64;
        let mut limit = MAX_TESTS;
        if !(is_first_round || others_succeed || searches_all || successes > 0) {
            // Further tests would only wait behind the unfinished ones.
            if !self.tests_every_cause || self.unfinished > 0 {
                return Vec::new();
            }
            let mut chosen = HashSet::new();
            groups.retain(|group| {
                let cause = group.key.cause;
                self.groups.causes.get(cause).sent < TEST_MESSAGES as u64 && chosen.insert(cause)
            });
            limit = limit.min(MAX_FAILED_TESTS.saturating_sub(self.moved) as usize);
        }
        groups.into_iter().flat_map(MessageGroup::test_messages).take(limit).collect()
    }

    /// The messages of the next round, and whether all are test messages.
    fn choose_messages(&mut self, size: usize, now: Duration) -> (Vec<WaitingMessage>, bool) {
        let AdaptiveSettings { others_succeed, searches_all, .. } = self.settings;
        let groups = &self.groups;
        let succeeding = groups.in_state(GroupState::Succeeding);
        let mut messages = Vec::from_iter(succeeding.into_iter().flat_map(MessageGroup::messages).take(size));
        let is_test = messages.is_empty();
        let successes = groups.successes();
        messages.extend(self.choose_tests(successes));
        if !messages.is_empty() || now > *self.search_began.get_or_insert(now) + MAX_SEARCH {
            return (messages, is_test);
        }
        // Without a reported error, a group can mix poison with good messages. It is searched if it is no larger than
        // the number of successes.
        let may_hide_good_messages = |group: &&MessageGroup| match group.key {
            GroupKey { is_reported: false, .. }
                if group.size() <= successes + self.settings.recent_successes =>
            {
                true
            }
            GroupKey { is_suspect: true, .. } => false,
            GroupKey { is_reported, .. } => searches_all || (others_succeed && !is_reported),
        };
        let failing = groups.in_state(GroupState::Failing).into_iter().filter(may_hide_good_messages);
        (failing.flat_map(MessageGroup::messages).take(size).collect(), false)
    }
}
