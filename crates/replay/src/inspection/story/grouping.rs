//! Decides which evidence is about the same message.
//!
//! A shared fingerprint or replay id proves that, and so does a copy that names its source. A shared message id, key or
//! content only suggests it, because publishers repeat them. It therefore joins evidence only where nothing contradicts it.

use std::collections::HashSet;

use super::copy::{CopyPlace, MessageCopy, StoryLink};
use super::records::RecordedMove;

/// Evidence that is known to be about one message.
#[derive(Default)]
pub(super) struct EvidenceGroup<'a> {
    pub(super) copies: Vec<&'a MessageCopy>,
    pub(super) moves: Vec<&'a RecordedMove>,
    /// Whether the search has matched a part of it.
    pub(super) is_match: bool,
}

/// `has_lasting_ids` tells whether all copies of a message have the same id.
pub(super) fn join_groups(parts: Vec<EvidenceGroup<'_>>, has_lasting_ids: bool) -> Vec<EvidenceGroup<'_>> {
    let proven = join(parts, |one, other| {
        !one.proofs().is_disjoint(&other.proofs()) || one.is_copy_of(other) || other.is_copy_of(one)
    });
    join(proven, |one, other| {
        let is_suggested = one.shares_content(other)
            || has_lasting_ids && one.shares_id(other)
            || one.is_kept_by(other)
            || other.is_kept_by(one);
        is_suggested && !one.contradicts(other)
    })
}

fn join<'a>(
    parts: Vec<EvidenceGroup<'a>>,
    belong_together: impl Fn(&EvidenceGroup<'a>, &EvidenceGroup<'a>) -> bool,
) -> Vec<EvidenceGroup<'a>> {
    let mut groups: Vec<EvidenceGroup<'a>> = Vec::new();
    for mut part in parts {
        while let Some(position) = groups.iter().position(|known| belong_together(known, &part)) {
            let mut known = groups.remove(position);
            known.copies.append(&mut part.copies);
            known.moves.append(&mut part.moves);
            known.is_match |= part.is_match;
            part = known;
        }
        groups.push(part);
    }
    groups
}

impl EvidenceGroup<'_> {
    fn proofs(&self) -> HashSet<StoryLink> {
        let of_copies = self.copies.iter().flat_map(|copy| copy.proofs());
        of_copies.chain(self.moves.iter().flat_map(|recorded| recorded.proofs())).collect()
    }

    fn contents(&self) -> HashSet<StoryLink> {
        self.copies.iter().filter_map(|copy| copy.trail.content).collect()
    }

    fn ids(&self) -> HashSet<&str> {
        let of_copies = self.copies.iter().map(|copy| &copy.id);
        let ids = of_copies.chain(self.moves.iter().map(|recorded| &recorded.message_id));
        ids.flatten().map(String::as_str).filter(|id| !id.is_empty()).collect()
    }

    fn keys(&self) -> HashSet<&String> {
        let of_copies = self.copies.iter().map(|copy| &copy.key);
        of_copies.chain(self.moves.iter().map(|recorded| &recorded.key)).flatten().collect()
    }

    fn replays(&self) -> HashSet<&String> {
        self.moves.iter().filter_map(|recorded| recorded.actor.replay.as_ref()).collect()
    }

    fn is_copy_of(&self, other: &Self) -> bool {
        let mut source_ids = self.copies.iter().filter_map(|copy| copy.trail.source_id);
        source_ids
            .any(|source| other.ids().into_iter().any(|id| StoryLink::of_message_id(id) == Some(source)))
    }

    /// Whether `other` has only audit records, one of which is about the replay that has kept a copy with this key.
    fn is_kept_by(&self, other: &Self) -> bool {
        let mut writers = self.copies.iter().filter_map(|copy| copy.trail.set_aside_by());
        other.copies.is_empty()
            && writers.any(|writer| other.replays().iter().any(|replay| *replay == writer))
            && !self.keys().is_disjoint(&other.keys())
    }

    /// Whether the broker still has the dead letter of its first failure.
    fn has_first_dead_letter(&self) -> bool {
        let is_on_broker =
            |copy: &MessageCopy| matches!(copy.place, CopyPlace::Queue(_) | CopyPlace::Settled);
        self.copies.iter().any(|copy| is_on_broker(copy) && !copy.trail.was_moved)
    }

    fn contradicts(&self, other: &Self) -> bool {
        let keys = self.keys();
        let other_keys = other.keys();
        let has_other_key = !keys.is_empty() && !other_keys.is_empty() && keys.is_disjoint(&other_keys);
        // A replay moves each message once.
        has_other_key
            || !self.replays().is_disjoint(&other.replays())
            || self.has_first_dead_letter() && other.has_first_dead_letter()
    }

    fn shares_content(&self, other: &Self) -> bool {
        !self.contents().is_disjoint(&other.contents())
    }

    /// The id counts only where an audit record is all that is left of a message, and the other one has been moved too.
    fn shares_id(&self, other: &Self) -> bool {
        (self.copies.is_empty() || other.copies.is_empty())
            && !self.has_first_dead_letter()
            && !other.has_first_dead_letter()
            && !self.ids().is_disjoint(&other.ids())
    }
}
