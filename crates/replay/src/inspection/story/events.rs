//! Turns the evidence about one message into its story.

use std::collections::{BTreeSet, HashMap};

use jiff::Timestamp;
use redrive_dead_letter::kept::KeptFor;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::time::{from_epoch_millis, to_epoch_millis};

use super::copy::{CopyPlace, HeaderMove, MessageCopy};
use super::records::{KnownReplay, RecordedMove, RecordedRestore};
use super::{MessageStory, StoryActor, StoryEvent, StoryEventKind, StoryState, UndoSource};
use crate::keys::NewerRecord;

/// An audit record and a ledger's entry that are this close are about the same restore.
const SAME_RESTORE_MILLIS: u64 = 60_000;

pub(super) struct MessageEvidence<'a> {
    pub(super) copies: Vec<&'a MessageCopy>,
    pub(super) moves: Vec<&'a RecordedMove>,
    pub(super) replays: &'a HashMap<String, KnownReplay>,
    pub(super) restores: &'a [RecordedRestore],
    pub(super) newer_records: &'a HashMap<String, NewerRecord>,
}

struct OrderedEvent {
    /// In milliseconds since 1970. It can differ from the time, which can be unknown, rounded or from another clock.
    order: u64,
    /// The copy that the event has taken out of its queue.
    taken: Option<Fingerprint>,
    event: StoryEvent,
}

fn to_whole_seconds(millis: u64) -> Timestamp {
    from_epoch_millis(millis - millis % 1_000)
}

impl OrderedEvent {
    fn new(kind: StoryEventKind, time: u64, actor: StoryActor) -> Self {
        let event = StoryEvent { kind, time: Some(to_whole_seconds(time)), error: None, actor };
        Self { order: time, taken: None, event }
    }

    fn of_original(header: &HeaderMove, kept_for: &KeptFor) -> Self {
        Self::new(
            kept_for.operation.into(),
            header.time,
            StoryActor::of(Some(header.replay.to_string()), kept_for),
        )
    }

    fn undated(kind: StoryEventKind, order: u64) -> Self {
        Self {
            order,
            taken: None,
            event: StoryEvent { kind, time: None, error: None, actor: StoryActor::default() },
        }
    }

    fn is_by(&self, replay: &str) -> bool {
        self.event.actor.replay.as_deref() == Some(replay)
    }

    /// `None` for an event that takes no message out of a queue.
    fn state_after(&self) -> Option<StoryState> {
        match self.event.kind {
            StoryEventKind::Replayed | StoryEventKind::Edited => Some(StoryState::Replayed),
            StoryEventKind::SetAside | StoryEventKind::Quarantined => Some(StoryState::SetAside),
            StoryEventKind::Discarded => Some(StoryState::Discarded),
            StoryEventKind::Removed => Some(StoryState::Removed),
            StoryEventKind::Failed
            | StoryEventKind::FailedAgain
            | StoryEventKind::ReplayedEarlier
            | StoryEventKind::Restored
            | StoryEventKind::Reappeared
            | StoryEventKind::Superseded => None,
        }
    }
}

/// A discarded message can move again only after it has come back. `events` are in order.
fn add_unrecorded_restores(events: &mut Vec<OrderedEvent>) {
    for position in (1..events.len()).rev() {
        let next = &events[position];
        if events[position - 1].event.kind == StoryEventKind::Discarded && next.state_after().is_some() {
            events.insert(position, OrderedEvent::undated(StoryEventKind::Reappeared, next.order));
        }
    }
}

impl MessageEvidence<'_> {
    /// `None` for a message that has only failed, and waits in `searched_queue`.
    pub(super) fn into_story(mut self, searched_queue: &str) -> Option<MessageStory> {
        self.copies.sort_by_key(|copy| (copy.trail.replays, copy.failed));
        let mut events = self.list_moves();
        self.add_restores(&mut events);
        self.add_recorded_failures(&mut events);
        self.add_failures(&mut events);
        self.add_unrecorded_removals(&mut events);
        events.sort_by_key(|event| event.order);
        add_unrecorded_restores(&mut events);

        let queues = BTreeSet::from_iter(self.copies.iter().filter_map(|copy| match &copy.place {
            CopyPlace::Queue(name) => Some(name.clone()),
            CopyPlace::Moved | CopyPlace::Settled | CopyPlace::Archive(_) | CopyPlace::Originals(_) => None,
        }));
        let has_only_failed = events.iter().all(|one| one.event.kind == StoryEventKind::Failed);
        let superseded = self.find_superseded();
        if has_only_failed && superseded.is_none() && queues.iter().all(|name| name == searched_queue) {
            return None;
        }
        let has_left =
            |event: &OrderedEvent| event.state_after().is_some_and(|state| state != StoryState::SetAside);
        if !queues.is_empty() && events.last().is_some_and(has_left) {
            events.push(OrderedEvent::undated(StoryEventKind::Reappeared, u64::MAX));
        }
        let last_move = events.iter().rfind(|event| event.state_after().is_some());
        let last_change = events
            .iter()
            .rfind(|event| event.state_after().is_some() || event.event.kind == StoryEventKind::Restored);
        let state = match queues.is_empty() {
            true if last_change.is_some_and(|last| last.state_after().is_none()) => StoryState::Restored,
            true => last_move.and_then(OrderedEvent::state_after).unwrap_or(StoryState::Removed),
            false => StoryState::Waiting,
        };
        let undo = last_move.filter(|_| state == StoryState::Discarded).and_then(|last| self.find_undo(last));
        // A record that follows a successful replay is no news.
        let last_order =
            last_move.filter(|_| state == StoryState::Replayed).map_or(u64::MAX, |last| last.order);
        if let Some(mut superseded) = superseded.filter(|superseded| superseded.order < last_order) {
            // The newer record can be written before a slow consumer has failed.
            superseded.order = superseded.order.max(events.first().map_or(0, |first| first.order));
            events.insert(events.partition_point(|event| event.order <= superseded.order), superseded);
        }
        Some(MessageStory {
            key: self.find_key(),
            id: self.find_id(),
            count: self.count_identical(),
            state,
            is_incomplete: false,
            queues: Vec::from_iter(queues),
            undo,
            events: events.into_iter().map(|ordered| ordered.event).collect(),
        })
    }

    fn find_superseded(&self) -> Option<OrderedEvent> {
        let mut logged =
            self.copies.iter().filter(|copy| matches!(copy.place, CopyPlace::Queue(_) | CopyPlace::Settled));
        let newer = logged.find_map(|copy| self.newer_records.get(copy.id.as_ref()?))?;
        let mut superseded = match u64::try_from(newer.timestamp) {
            Ok(time) => OrderedEvent::new(StoryEventKind::Superseded, time, StoryActor::default()),
            Err(_) => OrderedEvent::undated(StoryEventKind::Superseded, 0),
        };
        superseded.event.error = Some(format!("{newer} of partition {}", newer.position.partition));
        Some(superseded)
    }

    /// The number of identical messages: the maximum number of copies that share a fingerprint and a place.
    fn count_identical(&self) -> usize {
        let count = |copy: &&MessageCopy| {
            self.copies
                .iter()
                .filter(|other| other.place == copy.place && other.fingerprint == copy.fingerprint)
                .count()
        };
        self.copies.iter().map(count).max().unwrap_or(1)
    }

    fn find_key(&self) -> Option<String> {
        let of_copy = self.copies.iter().find_map(|copy| copy.key.clone());
        of_copy.or_else(|| self.moves.iter().find_map(|recorded| recorded.key.clone()))
    }

    /// Prefers the last id in the dead-letter queue, because a kept original has a new one in a log.
    fn find_id(&self) -> Option<String> {
        let is_original = |copy: &&&MessageCopy| matches!(copy.place, CopyPlace::Originals(_));
        let of_copy =
            self.copies.iter().rev().filter(|copy| !is_original(copy)).find_map(|copy| copy.id.clone());
        of_copy
            .or_else(|| self.moves.iter().rev().find_map(|recorded| recorded.message_id.clone()))
            .or_else(|| self.copies.iter().find_map(|copy| copy.id.clone()))
    }

    /// The audit records, and the moves that only headers show.
    fn list_moves(&self) -> Vec<OrderedEvent> {
        let mut events = Vec::from_iter(self.moves.iter().map(|recorded| OrderedEvent {
            taken: recorded.fingerprint,
            ..OrderedEvent::new(recorded.kind, to_epoch_millis(recorded.time), recorded.actor.clone())
        }));
        for (header, kept_for) in self
            .copies
            .iter()
            .filter_map(|copy| copy.trail.set_aside.as_ref().zip(copy.trail.kept_for.as_deref()))
        {
            if !events.iter().any(|event| event.is_by(&header.replay)) {
                events.push(OrderedEvent::of_original(header, kept_for));
            }
        }
        let replays = self.copies.iter().filter_map(|copy| {
            let replayed = copy.trail.replayed.as_ref()?;
            let is_edit =
                self.find_replay(replayed).is_some_and(|known| known.kind == StoryEventKind::Edited);
            Some((replayed, if is_edit { StoryEventKind::Edited } else { StoryEventKind::Replayed }))
        });
        let others = self.copies.iter().filter_map(|copy| {
            let set_aside = copy.trail.set_aside.as_ref()?;
            let kind = match (&copy.place, self.find_replay(set_aside).map(|known| known.kind)) {
                (CopyPlace::Originals(_), kind) => kind.unwrap_or(StoryEventKind::Removed),
                (_, Some(StoryEventKind::Discarded)) => StoryEventKind::Discarded,
                _ => StoryEventKind::SetAside,
            };
            Some((set_aside, kind))
        });
        for (header, kind) in replays.chain(others) {
            if !events.iter().any(|event| event.is_by(&header.replay)) {
                let unknown =
                    || StoryActor { replay: Some(header.replay.to_string()), ..StoryActor::default() };
                let actor = self.find_replay(header).map_or_else(unknown, |known| known.actor.clone());
                events.push(OrderedEvent::new(kind, header.time, actor));
            }
        }
        events
    }

    fn find_replay(&self, header: &HeaderMove) -> Option<&KnownReplay> {
        self.replays.get(&*header.replay).filter(|known| known.created <= header.time)
    }

    fn restores_of<'a>(&'a self, copy: &'a MessageCopy) -> impl Iterator<Item = &'a RecordedRestore> {
        self.restores.iter().filter(|restore| restore.fingerprint == copy.fingerprint)
    }

    /// The restores that only a ledger or a message's headers show.
    fn add_restores(&self, events: &mut Vec<OrderedEvent>) {
        let restores = |events: &[OrderedEvent]| {
            Vec::from_iter(
                events.iter().filter(|one| one.event.kind == StoryEventKind::Restored).map(|one| one.order),
            )
        };
        let recorded = restores(events);
        for copy in
            self.copies.iter().filter(|copy| matches!(copy.place, CopyPlace::Queue(_) | CopyPlace::Settled))
        {
            for restore in self.restores_of(copy) {
                let time = to_epoch_millis(restore.time);
                if recorded.iter().all(|other| other.abs_diff(time) > SAME_RESTORE_MILLIS) {
                    events.push(OrderedEvent::new(StoryEventKind::Restored, time, restore.actor.clone()));
                }
            }
        }
        for copy in &self.copies {
            let actor = StoryActor {
                requested_by: copy.trail.restored_by.as_deref().map(str::to_owned),
                justification: copy.trail.restored_for.as_deref().map(str::to_owned),
                ..StoryActor::default()
            };
            match copy.trail.restored_at {
                // An audit record is written after the header.
                Some(time) if restores(events).iter().all(|other| *other < time) => {
                    events.push(OrderedEvent::new(StoryEventKind::Restored, time, actor));
                }
                None if actor.requested_by.is_some() && matches!(copy.place, CopyPlace::Queue(_)) => {
                    let mut restored = OrderedEvent::undated(StoryEventKind::Restored, u64::MAX);
                    restored.event.actor = actor;
                    events.push(restored);
                }
                _ => {}
            }
        }
    }

    /// A failure follows the replay that has published its copy, and precedes the move that has taken that copy.
    fn order_of_failure(copy: &MessageCopy, events: &[OrderedEvent]) -> u64 {
        let replay =
            copy.trail.replayed.as_ref().and_then(|one| events.iter().find(|event| event.is_by(&one.replay)));
        let earliest = replay.map_or(0, |event| event.order.saturating_add(1));
        let is_taken = |event: &&OrderedEvent| {
            event.state_after().is_some() && event.taken == Some(copy.fingerprint)
                || copy.trail.set_aside_by().is_some_and(|replay| event.is_by(replay))
        };
        let latest = events.iter().filter(is_taken).map(|event| event.order.saturating_sub(1)).min();
        copy.failed.unwrap_or_default().saturating_mul(1_000).min(latest.unwrap_or(u64::MAX)).max(earliest)
    }

    /// The failures of which only an audit record is left.
    fn add_recorded_failures(&self, events: &mut Vec<OrderedEvent>) {
        let mut known = BTreeSet::from_iter(self.copies.iter().map(|copy| copy.failed));
        let mut moves = self.moves.clone();
        moves.sort_by_key(|recorded| recorded.time);
        let mut kind = StoryEventKind::Failed;
        for recorded in moves {
            let seconds = recorded.failed.map(|time| time.as_second().unsigned_abs());
            if recorded.error_type.is_some() && known.insert(seconds) {
                let mut failure =
                    OrderedEvent::undated(kind, to_epoch_millis(recorded.time).saturating_sub(1));
                failure.event.time = recorded.failed;
                failure.event.error.clone_from(&recorded.error_type);
                events.push(failure);
            }
            if matches!(recorded.kind, StoryEventKind::Replayed | StoryEventKind::Edited) {
                kind = StoryEventKind::FailedAgain;
            }
        }
    }

    fn add_failures(&self, events: &mut Vec<OrderedEvent>) {
        let mut failures = BTreeSet::new();
        for copy in self.copies.iter().filter(|copy| failures.insert((copy.trail.replays, copy.failed))) {
            let kind =
                if copy.trail.replays == 0 { StoryEventKind::Failed } else { StoryEventKind::FailedAgain };
            let mut failure = OrderedEvent::undated(kind, Self::order_of_failure(copy, events));
            failure.event.time = copy.failed.map(|seconds| from_epoch_millis(seconds.saturating_mul(1_000)));
            failure.event.error = Some(copy.error.clone());
            events.push(failure);
        }
        let (Some(first), Some(last)) = (self.copies.first(), self.copies.last()) else { return };
        if first.trail.replays > 0 && events.iter().all(|one| one.event.kind != StoryEventKind::Failed) {
            let mut failure = OrderedEvent::undated(StoryEventKind::Failed, 0);
            failure.event.time = first.trail.first_failure.map(to_whole_seconds);
            events.push(failure);
        }
        let Some(replayed) = &last.trail.replayed else { return };
        let last_replay =
            events.iter().find(|event| event.is_by(&replayed.replay)).map_or(0, |event| event.order);
        let is_earlier_replay = |event: &&OrderedEvent| {
            event.order <= last_replay
                && matches!(event.state_after(), Some(StoryState::Replayed | StoryState::Removed))
        };
        if (events.iter().filter(is_earlier_replay).count() as u64) < last.trail.replays {
            events
                .push(OrderedEvent::undated(StoryEventKind::ReplayedEarlier, last_replay.saturating_sub(1)));
        }
    }

    /// The entries of earlier versions and of a ledger file record neither the kind of a move, nor its time, nor its user.
    fn add_unrecorded_removals(&self, events: &mut Vec<OrderedEvent>) {
        for copy in self.copies.iter().rev().filter(|copy| copy.place == CopyPlace::Settled) {
            let restored = self.restores_of(copy).map(|restore| to_epoch_millis(restore.time)).max();
            let waiting_since = Self::order_of_failure(copy, events).max(restored.unwrap_or_default());
            let has_later_copy = self.copies.iter().any(|other| other.trail.replays > copy.trail.replays);
            let has_later_move =
                events.iter().any(|event| event.state_after().is_some() && event.order > waiting_since);
            if !has_later_move && (restored.is_some() || !has_later_copy) {
                let removed = OrderedEvent::undated(StoryEventKind::Removed, waiting_since.saturating_add(1));
                events.push(OrderedEvent { taken: Some(copy.fingerprint), ..removed });
            }
        }
    }

    /// An archive needs no export, and a settled record leaves no second copy.
    fn find_undo(&self, last_move: &OrderedEvent) -> Option<UndoSource> {
        let is_taken = |copy: &MessageCopy| last_move.taken == Some(copy.fingerprint);
        let rank = |copy: &MessageCopy| match copy.place {
            CopyPlace::Archive(_) if is_taken(copy) => Some(3),
            CopyPlace::Settled if is_taken(copy) || last_move.taken.is_none() => Some(2),
            CopyPlace::Originals(_) if last_move.is_by(copy.trail.set_aside_by()?) => Some(1),
            _ => None,
        };
        let (_, copy) =
            self.copies.iter().filter_map(|copy| Some((rank(copy)?, copy))).max_by_key(|(rank, _)| *rank)?;
        Some(UndoSource {
            replay: last_move.event.actor.replay.clone(),
            place: copy.place.clone(),
            fingerprint: copy.fingerprint,
            id: copy.id.clone(),
        })
    }
}
