//! Remembers the attempts of replayed messages by their id or body, because a consumer may publish its dead letter without
//! the headers that count them.
//!
//! A worker does not report which messages it has moved. They are the due messages of the read before the replay that the
//! read after it no longer finds.

use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::time::TimestampExt;

use crate::return_key::ReturnKey;
use crate::selection::attempts::MessageAttempts;
use crate::selection::schedule::{AttemptsByKey, MessageScheduler, has_replay_headers};

/// Further due messages are remembered at their next replay.
const MAX_DUE: usize = 10_000;
const MAX_REMEMBERED: usize = 100_000;

/// A message that has not returned by then has succeeded, and a later dead letter with its key is another message.
const RETURN_TIME: Duration = Duration::from_mins(15);

#[derive(Clone, Copy, Debug)]
struct DueMessage {
    fingerprint: Fingerprint,
    key: ReturnKey,
    /// Otherwise its key is that of its body, which different messages can share.
    has_id: bool,
    /// Its attempts after the next replay.
    next: MessageAttempts,
}

/// What one read has seen of the messages without the headers of a replay.
#[derive(Clone, Debug, Default)]
pub struct UnmarkedMessages {
    /// In the order of the queue.
    due: Vec<DueMessage>,
    /// The keys that are in the memory.
    remembered: HashSet<ReturnKey>,
}

impl UnmarkedMessages {
    pub(super) fn add(&mut self, message: &Message, is_due: bool, scheduler: MessageScheduler<'_>) {
        let remembered = &scheduler.context.remembered;
        let is_listed = is_due && self.due.len() < MAX_DUE;
        if has_replay_headers(message) || !is_listed && remembered.is_empty() {
            return;
        }
        let (key, has_id) = ReturnKey::identify(message);
        self.remembered.extend(remembered.contains_key(&key).then_some(key));
        if is_listed {
            // A worker knows nothing of this memory, and so could not quarantine the message.
            let next = MessageAttempts { repeats: 0, ..scheduler.next_attempt(message).to_record() };
            self.due.push(DueMessage { fingerprint: Fingerprint::of(message), key, has_id, next });
        }
    }
}

#[derive(Debug, Default)]
pub struct AttemptMemory {
    attempts: Arc<AttemptsByKey>,
    /// The due messages of the last read.
    due: Vec<DueMessage>,
    /// Set from the end of a replay until the next read.
    replay: Option<EndedReplay>,
    /// Whether any message has returned without its headers.
    has_dropped_headers: bool,
}

#[derive(Clone, Copy, Debug)]
struct EndedReplay {
    time: Timestamp,
    /// Its moved messages, if some have returned without their headers, and otherwise 0.
    unmarked_moves: u64,
}

impl AttemptMemory {
    pub fn attempts(&self) -> Arc<AttemptsByKey> {
        self.attempts.clone()
    }

    pub fn on_replay_ended(&mut self, moved: u64, has_dropped_headers: bool, now: Timestamp) {
        self.has_dropped_headers |= has_dropped_headers;
        let unmarked_moves = if has_dropped_headers { moved } else { 0 };
        self.replay = (moved > 0).then_some(EndedReplay { time: now, unmarked_moves });
    }

    /// Returns whether the read has taken replayed messages for new ones, and must be repeated.
    pub fn on_read(&mut self, read: UnmarkedMessages, now: Timestamp) -> bool {
        let Some(replay) = self.replay.take() else {
            let is_needed = |key: &ReturnKey, past: &mut MessageAttempts| {
                read.remembered.contains(key)
                    || past.replayed_at.is_some_and(|time| now < time.plus(RETURN_TIME))
            };
            Arc::make_mut(&mut self.attempts).retain(is_needed);
            self.due = read.due;
            return false;
        };
        let mut moved = find_moved(&self.due, &read.due, replay.unmarked_moves);
        moved.retain(|message| message.has_id || self.has_dropped_headers);
        let attempts = Arc::make_mut(&mut self.attempts);
        for message in &moved {
            if attempts.len() < MAX_REMEMBERED || attempts.contains_key(&message.key) {
                attempts
                    .insert(message.key, MessageAttempts { replayed_at: Some(replay.time), ..message.next });
            }
        }
        let moved_keys = HashSet::<ReturnKey>::from_iter(moved.iter().map(|message| message.key));
        self.due = read.due;
        self.due.iter().any(|message| moved_keys.contains(&message.key))
    }
}

/// A consumer's copy can be identical to the earlier dead letter. It is then behind the messages that have not moved.
fn find_moved(before: &[DueMessage], after: &[DueMessage], unmarked_moves: u64) -> Vec<DueMessage> {
    let fingerprints =
        |read: &[DueMessage]| HashSet::<Fingerprint>::from_iter(read.iter().map(|one| one.fingerprint));
    let earlier = fingerprints(before);
    let later = fingerprints(after);
    let mut moved = Vec::from_iter(before.iter().copied().filter(|one| !later.contains(&one.fingerprint)));
    let identical = usize::try_from(unmarked_moves).unwrap_or(usize::MAX).saturating_sub(moved.len());
    moved.extend(after.iter().rev().filter(|one| earlier.contains(&one.fingerprint)).take(identical));
    moved
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::time::from_epoch_seconds;
    use rstest::rstest;

    use super::*;

    const WITHOUT_ID: u64 = 9;

    /// Each message is its key and its fingerprint.
    fn read(messages: &[(u64, u64)]) -> UnmarkedMessages {
        let to_due = |&(key, fingerprint): &(u64, u64)| DueMessage {
            fingerprint: Fingerprint(fingerprint),
            key: ReturnKey(key),
            has_id: key != WITHOUT_ID,
            next: MessageAttempts { recoveries: 1, ..MessageAttempts::default() },
        };
        UnmarkedMessages { due: messages.iter().map(to_due).collect(), remembered: HashSet::new() }
    }

    /// Replays the first of two messages.
    fn replay(has_dropped_headers: bool, after: &[(u64, u64)]) -> (AttemptMemory, bool) {
        let now = from_epoch_seconds(1_000);
        let mut memory = AttemptMemory::default();
        memory.on_read(read(&[(1, 10), (2, 20)]), now);
        memory.on_replay_ended(1, has_dropped_headers, now);
        let must_repeat = memory.on_read(read(after), now);
        (memory, must_repeat)
    }

    #[rstest]
    #[case::new_copy(true, &[(2, 20), (1, 11)], true)]
    #[case::identical_copy(true, &[(2, 20), (1, 10)], true)]
    #[case::not_back_yet(false, &[(2, 20)], false)]
    fn only_the_moved_message_has_an_attempt(
        #[case] has_dropped_headers: bool,
        #[case] after: &[(u64, u64)],
        #[case] is_back: bool,
    ) {
        let (memory, must_repeat) = replay(has_dropped_headers, after);
        assert_eq!(Vec::from_iter(memory.attempts.keys().copied()), [ReturnKey(1)]);
        assert_eq!(must_repeat, is_back);
    }

    #[rstest]
    fn equal_body_is_a_return_only_if_consumers_drop_headers(
        #[values(false, true)] has_dropped_headers: bool,
    ) {
        let now = from_epoch_seconds(1_000);
        let mut memory = AttemptMemory::default();
        memory.on_read(read(&[(WITHOUT_ID, 10)]), now);
        memory.on_replay_ended(1, has_dropped_headers, now);
        assert_eq!(memory.on_read(read(&[(WITHOUT_ID, 11)]), now), has_dropped_headers);
    }

    #[rstest]
    fn attempts_are_kept_only_while_their_message_is_a_dead_letter(#[values(false, true)] is_back: bool) {
        let (mut memory, _) = replay(false, &[]);
        let remembered = HashSet::from_iter(is_back.then_some(ReturnKey(1)));
        memory.on_read(UnmarkedMessages { due: Vec::new(), remembered }, from_epoch_seconds(2_000));
        assert_eq!(memory.attempts.len(), usize::from(is_back));
    }
}
