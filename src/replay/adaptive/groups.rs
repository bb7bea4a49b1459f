//! The messages of an adaptive replay by their cause, and the results of each group.

use std::cmp::Reverse;
use std::collections::{BTreeMap, HashMap};

use super::causes::CauseRecords;

/// The messages that test one group.
pub(super) const TEST_MESSAGES: usize = 5;
/// A group counts as interrupted if its earlier results predict this many successes, and none occurred.
const MISSED_SUCCESSES: u64 = 10;
/// Failures of one kind arrive together, so each group keeps the results of this many segments of its messages.
const SEGMENTS: usize = 16;
/// Further causes share the last group.
const MAX_GROUPS: usize = 1_000;
/// The maximum number of waiting messages to choose from, and of moved messages to remember.
const MAX_MESSAGES: usize = 100_000;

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
    segment: u8,
    replays: u8,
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
    pub(super) key: GroupKey,
    /// In the order of the queue.
    waiting: Vec<WaitingMessage>,
    sent: u64,
    returned: u64,
    /// The sent and the returned messages of each segment.
    segments: [(u64, u64); SEGMENTS],
    /// The sent and the returned messages at the end of the last round.
    judged: (u64, u64),
    /// The messages that were sent up to the last round with a success.
    sent_at_success: u64,
}

impl MessageGroup {
    fn successes(&self) -> u64 {
        self.sent_at_success.min(self.sent.saturating_sub(self.returned))
    }

    pub(super) fn size(&self) -> u64 {
        self.sent + self.waiting.len() as u64
    }

    fn state(&self) -> GroupState {
        let successes = self.successes();
        let since_success = self.sent - self.sent_at_success;
        match successes {
            0 if self.sent < TEST_MESSAGES as u64 => GroupState::Untested,
            0 => GroupState::Failing,
            _ if since_success * successes >= MISSED_SUCCESSES * self.sent_at_success => {
                GroupState::Interrupted
            }
            _ => GroupState::Succeeding,
        }
    }

    /// Test messages, spread evenly over the least replayed messages of the group, including the first and the last.
    pub(super) fn test_messages(&self) -> Vec<WaitingMessage> {
        let mut sorted = self.waiting.clone();
        sorted.sort_by_key(|message| (message.replays, Reverse(message.position)));
        let fewest = sorted.partition_point(|message| message.replays == sorted[0].replays);
        let last = fewest.max(TEST_MESSAGES) - 1;
        (0..TEST_MESSAGES).filter_map(|step| sorted.get(step * last / (TEST_MESSAGES - 1)).copied()).collect()
    }

    /// The oldest first. If many return, the best segments come first, each in a random order.
    pub(super) fn messages(&self) -> Vec<WaitingMessage> {
        let mut messages = self.waiting.clone();
        if self.returned * 10 > self.sent {
            let loss_percent = self.segments.map(|(sent, returned)| (100 * returned + 50) / (sent + 1));
            messages.sort_by_key(|message| {
                (loss_percent[usize::from(message.segment)], message.id.reverse_bits())
            });
        }
        messages
    }
}

#[derive(Debug, Default)]
pub(super) struct MessageGroups {
    groups: Vec<MessageGroup>,
    numbers: HashMap<GroupKey, u16>,
    pub(super) waiting: u32,
    pub(super) causes: CauseRecords,
    /// The moved messages that have not returned, by their return key, group and segment.
    moved: BTreeMap<(u64, u16, u8), u32>,
    /// The segment in which each waiting message was first seen.
    segments: HashMap<u64, u8>,
    last_moved: Option<u16>,
    /// For each returned message: its number of copies in this read, and the maximum in any read.
    returns: HashMap<u64, (u32, u32)>,
}

impl MessageGroups {
    pub(super) fn begin_read(&mut self) {
        self.waiting = 0;
        self.causes.begin_read();
        self.groups.iter_mut().for_each(|group| group.waiting.clear());
        self.returns.values_mut().for_each(|(copies, _)| *copies = 0);
    }

    pub(super) fn add_waiting(&mut self, message: PacedMessage) {
        self.causes.add_waiting(message.group.cause, message.group.was_replayed);
        if !self.numbers.contains_key(&message.group) && self.groups.len() < MAX_GROUPS {
            self.numbers.insert(message.group, self.groups.len() as u16);
            self.groups.push(MessageGroup { key: message.group, ..MessageGroup::default() });
        }
        let group = self.numbers.get(&message.group).copied().unwrap_or(MAX_GROUPS as u16 - 1);
        let waiting = &mut self.groups[usize::from(group)].waiting;
        // A large group at the head of the queue must not hide the others.
        if (self.waiting as usize) < MAX_MESSAGES || waiting.len() < MAX_MESSAGES / MAX_GROUPS {
            let PacedMessage { id, return_key, replays, .. } = message;
            let replays = u8::try_from(replays).unwrap_or(u8::MAX);
            waiting.push(WaitingMessage {
                id,
                return_key,
                cause: message.group.cause,
                position: self.waiting,
                group,
                segment: 0,
                replays,
            });
        }
        self.waiting = self.waiting.saturating_add(1);
    }

    pub(super) fn end_read(&mut self) {
        let known = std::mem::take(&mut self.segments);
        for MessageGroup { waiting, .. } in &mut self.groups {
            let count = waiting.len();
            for (index, message) in waiting.iter_mut().enumerate() {
                message.segment = known.get(&message.id).copied().unwrap_or((index * SEGMENTS / count) as u8);
                self.segments.insert(message.id, message.segment);
            }
        }
    }

    /// Counts a return once, for the group that it has moved from. Its cause may have changed since then.
    pub(super) fn add_return(&mut self, message: PacedMessage) {
        let (copies, most) = self.returns.entry(message.id).or_default();
        *copies += 1;
        if copies <= most {
            return;
        }
        *most = *copies;
        // A return before the first round belongs to an earlier worker.
        let Some(last) = self.last_moved else { return };
        let key = message.return_key;
        let groups = &mut self.groups;
        let sources = self.moved.range_mut((key, 0, 0)..(key, u16::MAX, 0)).filter(|(_, count)| **count > 0);
        let source = sources
            .max_by_key(|((_, group, _), _)| groups[usize::from(*group)].key.cause == message.group.cause);
        let group = match source {
            Some(((_, group, segment), count)) => {
                groups[usize::from(*group)].segments[usize::from(*segment)].1 += 1;
                *count -= 1;
                *group
            }
            // Its consumer has changed the message.
            None => {
                let is_source = |group: &MessageGroup| {
                    group.key.cause == message.group.cause && group.returned < group.sent
                };
                groups.iter().position(is_source).map_or(last, |group| group as u16)
            }
        };
        groups[usize::from(group)].returned += 1;
    }

    pub(super) fn on_moved(&mut self, messages: &[WaitingMessage]) {
        if self.moved.len() > MAX_MESSAGES {
            self.moved.clear();
        }
        for message in messages {
            *self.moved.entry((message.return_key, message.group, message.segment)).or_default() += 1;
            let group = &mut self.groups[usize::from(message.group)];
            group.sent += 1;
            group.segments[usize::from(message.segment)].0 += 1;
            self.causes.on_moved(message.cause);
            self.last_moved = Some(message.group);
        }
    }

    /// The returns since the end of the last round.
    pub(super) fn new_returns(&self) -> u64 {
        self.groups.iter().map(|group| group.returned - group.judged.1).sum()
    }

    /// Ends a round. Returns the numbers of sent and returned messages, counting only groups that had succeeded before
    /// the round.
    pub(super) fn end_round(&mut self, has_successes: bool) -> (u64, u64) {
        let mut total = (0, 0);
        for group in &mut self.groups {
            let sent = group.sent - group.judged.0;
            let returned = group.returned - group.judged.1;
            if group.sent_at_success > 0 {
                total = (total.0 + sent, total.1 + returned);
            }
            if has_successes && returned < sent {
                group.sent_at_success = group.sent;
            }
            group.judged = (group.sent, group.returned);
        }
        total
    }

    /// The successes of the groups that still succeed.
    pub(super) fn successes(&self) -> u64 {
        self.groups
            .iter()
            .filter(|group| group.state() == GroupState::Succeeding)
            .map(MessageGroup::successes)
            .sum()
    }

    /// The groups in this state that have waiting messages. Those that are most likely to succeed come first.
    pub(super) fn in_state(&self, state: GroupState) -> Vec<&MessageGroup> {
        let mut groups = Vec::from_iter(&self.groups);
        groups.retain(|group| group.state() == state && !group.waiting.is_empty());
        groups.sort_by_cached_key(|group| {
            let replays: usize = group.waiting.iter().map(|message| usize::from(message.replays)).sum();
            let newest = group.waiting.last().map(|message| message.position);
            (group.key.is_suspect, group.returned * 4 / group.sent.max(1), replays, Reverse(newest))
        });
        groups
    }

    /// The untested groups. Causes take turns across replays: those that were replayed longest ago come first, and each
    /// cause gets one test before any gets a second.
    pub(super) fn in_test_order(&self) -> Vec<&MessageGroup> {
        let mut groups = self.in_state(GroupState::Untested);
        groups.sort_by_cached_key(|group| {
            let cause = self.causes.get(group.key.cause);
            let is_second_test = cause.sent > 0 || (group.key.was_replayed && cause.has_new_messages);
            (group.key.is_suspect, is_second_test, cause.last_replay)
        });
        groups
    }
}
