//! Collects the evidence about the messages that a search matches, in bounded memory, and groups it by message.

use redrive_dead_letter::kept::KeptFor;
use std::collections::{HashMap, HashSet};

use jiff::Timestamp;
use redrive_dead_letter::capabilities::Capabilities;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::time::to_epoch_millis;

use super::copy::{CopyPlace, MessageCopy, StoryLink};
use super::events::MessageEvidence;
use super::grouping::{EvidenceGroup, join_groups};
use super::records::{KnownReplay, RecordedMove, RecordedRestore};
use super::{MessageStory, StoryActor, StoryEventKind};
use crate::keys::NewerRecord;

/// A search with more matching copies and audit records is not about one message.
pub const MAX_MATCHES: usize = 100;
/// The limit for all evidence, which includes what is only linked to a match.
const MAX_EVIDENCE: usize = 1_000;
const MAX_CANDIDATES: usize = 20_000;

#[derive(Debug)]
struct Found<T> {
    evidence: T,
    /// Otherwise it is only linked to a match.
    is_match: bool,
}

/// Add all copies first, and then the audit records, the oldest first.
#[derive(Debug)]
pub struct StoryEvidence {
    /// Whether all copies of a message have the same id. Elsewhere an id is a position.
    has_lasting_ids: bool,
    copies: Vec<Found<MessageCopy>>,
    /// Replayed or restored copies that don't match. An edit or a new id can be the reason.
    candidates: Vec<MessageCopy>,
    moves: Vec<Found<RecordedMove>>,
    links: HashSet<StoryLink>,
    /// Whether a candidate may have one of `links`.
    has_new_links: bool,
    replays: HashMap<String, KnownReplay>,
    restores: Vec<RecordedRestore>,
    /// By the id of a copy in a log.
    newer_records: HashMap<String, NewerRecord>,
    /// The name of a queue whose copies come from an earlier read, and the start of that read.
    earlier_read: Option<(String, Timestamp)>,
    matches: usize,
    has_dropped_matches: bool,
    has_dropped_candidates: bool,
}

impl StoryEvidence {
    pub fn new(broker: Capabilities) -> Self {
        Self {
            has_lasting_ids: broker.kind != BrokerKind::Kafka,
            copies: Vec::new(),
            candidates: Vec::new(),
            moves: Vec::new(),
            links: HashSet::new(),
            has_new_links: false,
            replays: HashMap::new(),
            restores: Vec::new(),
            newer_records: HashMap::new(),
            earlier_read: None,
            matches: 0,
            has_dropped_matches: false,
            has_dropped_candidates: false,
        }
    }

    /// The copies in this queue come from a read that began at `time`, so a later move may have taken them.
    pub fn set_earlier_read(&mut self, queue: String, time: Timestamp) {
        self.earlier_read = Some((queue, time));
    }

    /// Whether a message may have failed again after the earlier read.
    pub fn has_moves_after_read(&self) -> bool {
        let is_later = |time| self.moves.iter().any(|found| found.evidence.time > time);
        self.earlier_read.as_ref().is_some_and(|(_, time)| is_later(*time))
            || self.copies.iter().any(|found| found.evidence.place == CopyPlace::Moved)
    }

    /// Whether there were more matches than it keeps.
    pub fn has_dropped_matches(&self) -> bool {
        self.has_dropped_matches
    }

    /// Whether a later copy that does not match may be missing from a story.
    pub fn has_dropped_candidates(&self) -> bool {
        self.has_dropped_candidates
    }

    /// `read` is called only if there is room for the copy. A copy without a match is of use only with a trail.
    pub fn add_copy(&mut self, is_match: bool, has_trail: bool, read: impl FnOnce() -> MessageCopy) {
        if is_match && self.take_match() {
            self.keep_copy(read(), true);
        } else if has_trail && self.candidates.len() < MAX_CANDIDATES {
            self.candidates.push(read());
            self.has_new_links = true;
        } else {
            self.has_dropped_candidates |= has_trail;
        }
    }

    pub fn add_move(&mut self, recorded: RecordedMove, is_match: bool) {
        self.keep_linked_candidates();
        let links = self.links_of_move(&recorded);
        let is_linked = links.iter().any(|link| self.links.contains(link));
        // A worker that was killed can record a move twice.
        let is_repeated = |Found { evidence: known, .. }: &Found<RecordedMove>| {
            known.actor.replay == recorded.actor.replay
                && known.fingerprint == recorded.fingerprint
                && known.message_id == recorded.message_id
        };
        if is_linked && self.moves.iter().any(is_repeated) {
            return;
        }
        if (is_linked || is_match && self.take_match()) && self.has_room() {
            self.links.extend(links);
            self.has_new_links = true;
            if let Some(fingerprint) = recorded.fingerprint
                && self.earlier_read.as_ref().is_some_and(|(_, time)| recorded.time > *time)
            {
                self.mark_moved_copies(fingerprint);
            }
            self.moves.push(Found { evidence: recorded, is_match });
        }
    }

    pub fn add_replay(&mut self, created: Timestamp, kind: StoryEventKind, actor: StoryActor) {
        let name = actor.replay.clone().unwrap_or_default();
        self.replays.insert(name, KnownReplay { created: to_epoch_millis(created), kind, actor });
    }

    /// The ids of the copies in a log, for which [`Self::add_restore`] applies.
    pub fn logged_ids(&mut self) -> Vec<String> {
        self.keep_linked_candidates();
        self.logged_copies().filter_map(|copy| copy.id.clone()).collect()
    }

    /// A ledger's entry about the move of the record with this id. An audit record of the same replay takes precedence.
    pub fn add_logged_move(&mut self, id: &str, time: Timestamp, replay: String, kept_for: &KeptFor) {
        let Some(copy) = self.logged_copies().find(|copy| copy.id.as_deref() == Some(id)) else { return };
        let recorded = RecordedMove {
            kind: kept_for.operation.into(),
            time,
            actor: StoryActor::of(Some(replay), kept_for),
            message_id: copy.id.clone(),
            fingerprint: Some(copy.fingerprint),
            replay_id: None,
            previous_replay_id: None,
            key: None,
            error_type: None,
            failed: None,
        };
        self.add_move(recorded, false);
    }

    pub fn add_restore(&mut self, id: &str, time: Timestamp, kept_for: &KeptFor) {
        let actor = StoryActor::of(None, kept_for);
        let fingerprint =
            self.logged_copies().find(|copy| copy.id.as_deref() == Some(id)).map(|copy| copy.fingerprint);
        self.restores.extend(fingerprint.map(|fingerprint| RecordedRestore { fingerprint, time, actor }));
    }

    pub fn add_newer_record(&mut self, id: String, newer: NewerRecord) {
        self.newer_records.insert(id, newer);
    }

    /// One story for each message that has done more than fail and wait in `searched_queue`. The most recent is first.
    pub fn into_stories(mut self, searched_queue: &str) -> Vec<MessageStory> {
        self.keep_linked_candidates();
        let stories = self.group().into_iter().filter_map(|evidence| evidence.into_story(searched_queue));
        let mut stories = Vec::from_iter(stories);
        stories
            .sort_by_key(|story| std::cmp::Reverse(story.events.iter().filter_map(|event| event.time).max()));
        stories
    }

    fn mark_moved_copies(&mut self, fingerprint: Fingerprint) {
        let Some((queue, _)) = &self.earlier_read else { return };
        for Found { evidence: copy, .. } in &mut self.copies {
            if copy.fingerprint == fingerprint
                && matches!(&copy.place, CopyPlace::Queue(name) if name == queue)
            {
                copy.place = CopyPlace::Moved;
            }
        }
    }

    fn logged_copies(&self) -> impl Iterator<Item = &MessageCopy> {
        let copies = self.copies.iter().map(|found| &found.evidence);
        copies.filter(|copy| matches!(copy.place, CopyPlace::Queue(_) | CopyPlace::Settled))
    }

    fn take_match(&mut self) -> bool {
        self.matches += 1;
        self.has_dropped_matches |= self.matches > MAX_MATCHES;
        self.matches <= MAX_MATCHES
    }

    fn has_room(&mut self) -> bool {
        let has_room = self.copies.len() + self.moves.len() < MAX_EVIDENCE;
        self.has_dropped_matches |= !has_room;
        has_room
    }

    fn keep_copy(&mut self, copy: MessageCopy, is_match: bool) {
        if self.has_room() {
            self.links.extend(self.links_of_copy(&copy));
            self.has_new_links = true;
            // The ledger is read after the queue.
            if copy.place == CopyPlace::Settled {
                self.mark_moved_copies(copy.fingerprint);
            }
            self.copies.push(Found { evidence: copy, is_match });
        }
    }

    fn keep_linked_candidates(&mut self) {
        while std::mem::take(&mut self.has_new_links) {
            let is_linked =
                |copy: &mut MessageCopy| copy.exact_links().any(|link| self.links.contains(&link));
            for copy in Vec::from_iter(self.candidates.extract_if(.., is_linked)) {
                self.keep_copy(copy, false);
            }
        }
    }

    fn link_of_id(&self, id: Option<&str>) -> Option<StoryLink> {
        id.filter(|_| self.has_lasting_ids).and_then(StoryLink::of_message_id)
    }

    fn links_of_copy(&self, copy: &MessageCopy) -> Vec<StoryLink> {
        copy.exact_links().chain(self.link_of_id(copy.id.as_deref())).collect()
    }

    fn links_of_move(&self, recorded: &RecordedMove) -> Vec<StoryLink> {
        recorded.proofs().chain(self.link_of_id(recorded.message_id.as_deref())).collect()
    }

    fn group(&self) -> Vec<MessageEvidence<'_>> {
        let is_proven = |copy: &MessageCopy| {
            !matches!(copy.place, CopyPlace::Archive(_))
                || self.moves.iter().any(|one| one.evidence.fingerprint == Some(copy.fingerprint))
        };
        let copies = self.copies.iter().filter(|found| is_proven(&found.evidence)).map(|found| {
            EvidenceGroup { copies: vec![&found.evidence], moves: Vec::new(), is_match: found.is_match }
        });
        let moves = self.moves.iter().map(|found| EvidenceGroup {
            copies: Vec::new(),
            moves: vec![&found.evidence],
            is_match: found.is_match,
        });
        let groups = join_groups(copies.chain(moves).collect(), self.has_lasting_ids);
        let matches = groups.into_iter().filter(|group| group.is_match);
        matches
            .map(|EvidenceGroup { copies, moves, .. }| MessageEvidence {
                copies,
                moves,
                replays: &self.replays,
                restores: &self.restores,
                newer_records: &self.newer_records,
            })
            .collect()
    }
}
