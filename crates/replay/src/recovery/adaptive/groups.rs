//! The messages of an adaptive replay by their cause, and the results of each group.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use super::causes::{CauseRecords, MAX_REMEMBERED};
use super::tally::FailureTally;
use crate::settings::thresholds::{MAX_TESTS, TEST_MESSAGES};

/// Further causes share the last group.
const MAX_GROUPS: usize = 1_000;

/// What the messages of a group have in common.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub struct GroupKey {
    /// A hash of the cause.
    pub cause: u64,
    /// Whether a consumer has reported the error. Otherwise the group can mix any failures.
    pub is_reported: bool,
    /// Whether the messages have returned from an earlier replay. Such messages are more often poison.
    pub was_replayed: bool,
    /// Whether the messages are replayed before their delay, although they may be poison.
    pub is_suspect: bool,
}

/// The properties of a dead letter that the adaptive pace uses.
#[derive(Clone, Copy, Debug)]
pub struct PacedMessage {
    /// Identifies it while it is in the queue.
    pub id: u64,
    /// Identifies it after it has failed again.
    pub return_key: u64,
    /// How often it was replayed.
    pub replays: u64,
    /// Its group.
    pub group: GroupKey,
}

/// A round has one kind of messages, in this order, because each kind has its own share of poison.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum AttemptKind {
    #[default]
    First,
    Early,
    AfterDelay,
}

/// A message that may move.
#[derive(Clone, Copy, Debug)]
pub(super) struct WaitingMessage {
    pub(super) id: u64,
    return_key: u64,
    /// Stored per message, because the last group can mix several causes.
    cause: u64,
    /// Its position among the waiting messages of all groups.
    pub(super) position: u32,
    group: u16,
    pub(super) kind: AttemptKind,
    replays: u8,
}

/// In a random order each round has the same share of poison, so that only the rate can change its result.
pub(super) fn shuffle(messages: &mut [WaitingMessage]) {
    // With the order of their last replay, the messages that one overload has hit would stay together.
    let hasher = BuildHasherDefault::<DefaultHasher>::new();
    messages.sort_by_cached_key(|message| hasher.hash_one((message.return_key, message.replays)));
}

/// The state of a group, by its results so far.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum GroupState {
    Untested,
    Succeeding,
    /// All its moved messages have returned.
    Failing,
    /// Its messages have succeeded, and no longer do.
    Interrupted,
}

#[derive(Debug, Default)]
pub(super) struct MessageGroup {
    pub(super) cause: u64,
    pub(super) is_reported: bool,
    /// In the order of the queue.
    waiting: Vec<WaitingMessage>,
    /// The rounds that have ended.
    ended: FailureTally,
    round: FailureTally,
    /// The messages that were sent up to the last round with a success.
    sent_at_success: u64,
    early_repeats: u64,
}

impl MessageGroup {
    fn successes(&self) -> u64 {
        self.sent_at_success.min(self.ended.sent.saturating_sub(self.ended.failed))
    }

    /// Whether a message of the open round has succeeded, although `unfinished` messages can still fail.
    fn has_round_success(&self, unfinished: u64) -> bool {
        self.round.failed + unfinished < self.round.sent
    }

    /// Whether the open round may be the group's first success.
    fn has_open_test(&self) -> bool {
        self.successes() == 0 && self.has_round_success(0)
    }

    pub(super) fn state(&self) -> GroupState {
        let since_success = self.ended.sent - self.sent_at_success;
        match self.successes() {
            0 if self.ended.sent < TEST_MESSAGES => GroupState::Untested,
            0 => GroupState::Failing,
            // The earlier results predict as many successes as two tests have messages.
            successes if since_success * successes >= 2 * TEST_MESSAGES * self.sent_at_success => {
                GroupState::Interrupted
            }
            _ => GroupState::Succeeding,
        }
    }

    /// The messages whose delay has passed.
    pub(super) fn due(&self) -> impl Iterator<Item = WaitingMessage> {
        self.waiting.iter().copied().filter(|message| message.kind != AttemptKind::Early)
    }

    /// Each success of the group permits as many early repeats as a test has messages. `recent` successes, which may have
    /// had any cause, permit at most one round of tests.
    pub(super) fn permitted_repeats(&self, recent: u64) -> impl Iterator<Item = WaitingMessage> {
        let permitted = match self.state() {
            GroupState::Interrupted => 0,
            GroupState::Failing if self.is_reported => 0,
            GroupState::Untested if self.due().next().is_some() => 0,
            GroupState::Untested => TEST_MESSAGES * u64::from(recent > 0),
            _ => self.successes() * TEST_MESSAGES + recent.saturating_mul(TEST_MESSAGES).min(MAX_TESTS),
        };
        let mut early =
            Vec::from_iter(self.waiting.iter().copied().filter(|message| message.kind == AttemptKind::Early));
        shuffle(&mut early);
        early.into_iter().take(permitted.saturating_sub(self.early_repeats) as usize)
    }

    /// Test messages, spread evenly over the least replayed messages of the group, including the first and the last.
    pub(super) fn test_messages(&self) -> Vec<WaitingMessage> {
        let count = TEST_MESSAGES as usize;
        let mut sorted = Vec::from_iter(self.due());
        sorted.sort_by_key(|message| (message.replays, Reverse(message.position)));
        let fewest = sorted.partition_point(|message| message.replays == sorted[0].replays);
        let last = fewest.max(count) - 1;
        (0..count).filter_map(|step| sorted.get(step * last / (count - 1)).copied()).collect()
    }
}

/// How often one message has returned. Equal messages have the same id.
#[derive(Debug, Default)]
struct ReturnedCopies {
    in_read: u32,
    counted: u32,
}

#[derive(Debug, Default)]
pub(super) struct MessageGroups {
    groups: Vec<MessageGroup>,
    /// The group of each cause.
    numbers: HashMap<u64, u16>,
    pub(super) waiting: u32,
    pub(super) causes: CauseRecords,
    /// The moved messages that have not returned, by their return key and group.
    moved: BTreeMap<(u64, u16), u32>,
    last_moved: Option<u16>,
    returns: HashMap<u64, ReturnedCopies>,
}

impl MessageGroups {
    pub(super) fn begin_read(&mut self) {
        self.waiting = 0;
        self.causes.begin_read();
        self.groups.iter_mut().for_each(|group| group.waiting.clear());
        self.returns.values_mut().for_each(|copies| copies.in_read = 0);
    }

    pub(super) fn add_waiting(&mut self, message: PacedMessage) {
        let GroupKey { cause, is_reported, was_replayed, is_suspect } = message.group;
        self.causes.add_waiting(cause);
        if !self.numbers.contains_key(&cause) && self.groups.len() < MAX_GROUPS {
            self.numbers.insert(cause, self.groups.len() as u16);
            self.groups.push(MessageGroup { cause, is_reported, ..MessageGroup::default() });
        }
        let group = self.numbers.get(&cause).copied().unwrap_or(MAX_GROUPS as u16 - 1);
        let waiting = &mut self.groups[usize::from(group)].waiting;
        // A large group at the head of the queue must not hide the others.
        if (self.waiting as usize) < MAX_REMEMBERED || waiting.len() < MAX_REMEMBERED / MAX_GROUPS {
            let kind = match was_replayed {
                _ if is_suspect => AttemptKind::Early,
                true => AttemptKind::AfterDelay,
                false => AttemptKind::First,
            };
            waiting.push(WaitingMessage {
                id: message.id,
                return_key: message.return_key,
                cause,
                position: self.waiting,
                group,
                kind,
                replays: u8::try_from(message.replays).unwrap_or(u8::MAX),
            });
        }
        self.waiting = self.waiting.saturating_add(1);
    }

    /// Counts a return once, for the group that it has moved from. Its cause may have changed since then.
    pub(super) fn add_return(&mut self, message: PacedMessage) {
        let copies = self.returns.entry(message.id).or_default();
        copies.in_read += 1;
        if copies.in_read <= copies.counted {
            return;
        }
        copies.counted = copies.in_read;
        // A return before the first round belongs to an earlier worker.
        let Some(last) = self.last_moved else { return };
        let key = message.return_key;
        let of_cause = self.numbers.get(&message.group.cause).copied();
        let sources = self.moved.range_mut((key, 0)..(key, u16::MAX)).filter(|(_, count)| **count > 0);
        let group = match sources.max_by_key(|((_, group), _)| Some(*group) == of_cause) {
            Some(((_, group), count)) => {
                *count -= 1;
                *group
            }
            // Its consumer has changed the message.
            None => of_cause.filter(|group| self.groups[usize::from(*group)].round.sent > 0).unwrap_or(last),
        };
        self.groups[usize::from(group)].round.failed += 1;
    }

    pub(super) fn on_moved(&mut self, messages: &[WaitingMessage]) {
        if self.moved.len() > MAX_REMEMBERED {
            self.moved.clear();
        }
        for message in messages {
            *self.moved.entry((message.return_key, message.group)).or_default() += 1;
            let group = &mut self.groups[usize::from(message.group)];
            group.round.sent += 1;
            group.early_repeats += u64::from(message.kind == AttemptKind::Early);
            self.causes.on_moved(message.cause);
            self.last_moved = Some(message.group);
        }
    }

    pub(super) fn of(&self, message: &WaitingMessage) -> &MessageGroup {
        &self.groups[usize::from(message.group)]
    }

    /// The messages of the open round that have not returned.
    pub(super) fn outstanding(&self) -> u64 {
        self.groups.iter().map(|group| group.round.sent.saturating_sub(group.round.failed)).sum()
    }

    /// Whether the open round has taken the last messages of its groups.
    pub(super) fn is_last_round(&self) -> bool {
        self.all().all(|group| group.round.sent == 0 || group.waiting.is_empty())
    }

    /// Whether the open round may be the first success of a group.
    pub(super) fn has_open_test(&self) -> bool {
        self.all().any(MessageGroup::has_open_test)
    }

    /// Whether messages would stay in the queue only because the `unfinished` messages have no result yet.
    pub(super) fn needs_results(&self, unfinished: u64) -> bool {
        let has_success = self.successes() > 0 || self.all().any(|group| group.has_round_success(unfinished));
        let is_given_up = |group: &MessageGroup| {
            !group.waiting.is_empty() && group.ended.sent + group.round.sent >= TEST_MESSAGES
        };
        self.all()
            .filter(|group| group.has_open_test() && !group.has_round_success(unfinished))
            .any(|group| is_given_up(group) || (!has_success && self.waiting > 0))
    }

    /// The open round, without the groups that fail at any rate.
    pub(super) fn round_result(&self) -> FailureTally {
        let can_succeed =
            |group: &&MessageGroup| group.successes() > 0 || group.round.failed < group.round.sent;
        self.groups
            .iter()
            .filter(can_succeed)
            .fold(FailureTally::default(), |total, group| total + group.round)
    }

    /// Ends a round, of which up to `unfinished` messages can still fail.
    pub(super) fn end_round(&mut self, unfinished: u64) {
        for group in &mut self.groups {
            let has_success = group.has_round_success(unfinished);
            group.ended += std::mem::take(&mut group.round);
            if has_success {
                group.sent_at_success = group.ended.sent;
            }
        }
    }

    /// The successes of the groups that still succeed.
    pub(super) fn successes(&self) -> u64 {
        self.in_state(GroupState::Succeeding).map(MessageGroup::successes).sum()
    }

    pub(super) fn all(&self) -> impl Iterator<Item = &MessageGroup> {
        self.groups.iter()
    }

    pub(super) fn in_state(&self, state: GroupState) -> impl Iterator<Item = &MessageGroup> {
        self.all().filter(move |group| group.state() == state)
    }

    /// The untested groups. Causes take turns across replays: those that were replayed longest ago come first.
    pub(super) fn in_test_order(&self) -> Vec<&MessageGroup> {
        let mut groups = Vec::from_iter(self.in_state(GroupState::Untested));
        groups.sort_by_cached_key(|group| {
            let newest = group.waiting.last().map(|message| message.position);
            (self.causes.get(group.cause).last_replay, Reverse(newest))
        });
        groups
    }
}
