//! The messages that a plan names, and which of them a run has moved.

use std::collections::{BTreeSet, HashSet};
use std::io::{Read, Write};
use std::ops::Range;
use std::sync::Arc;

use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use sha2::{Digest, Sha256};

use crate::selection::message_groups::GroupKey;

/// The largest exact plan. Its 800,000 bytes fit into one Kubernetes object.
pub const MAX_EXACT_PLAN: usize = 100_000;
/// The largest plan without a cluster, which is never stored.
pub const MAX_LOCAL_PLAN: usize = 1_000_000;
/// The largest plan whose messages are listed for the user.
pub const MAX_LISTED_MESSAGES: usize = 10;

/// A fingerprint for each selected message: first those that can move, in the order of the queue, then the others.
/// For the replay of a FIFO queue: the sorted keys of its groups.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct PlannedMessages(pub(crate) Vec<Fingerprint>);

impl PlannedMessages {
    /// Reads the stored form. Only the digest shows whether it is intact.
    pub fn from_bytes(bytes: &[u8]) -> Self {
        Self(bytes.as_chunks().0.iter().map(|chunk| Fingerprint(u64::from_be_bytes(*chunk))).collect())
    }

    pub fn to_bytes(&self) -> Vec<u8> {
        self.0.iter().flat_map(|fingerprint| fingerprint.0.to_be_bytes()).collect()
    }

    /// The SHA-256 of the stored form.
    pub fn digest(&self) -> String {
        let mut digest = Sha256::new();
        self.0.iter().for_each(|fingerprint| digest.update(fingerprint.0.to_be_bytes()));
        format!("{:x}", digest.finalize())
    }

    pub fn to_groups(&self) -> HashSet<GroupKey> {
        self.0.iter().copied().map(GroupKey).collect()
    }

    pub fn count(&self) -> u64 {
        self.0.len() as u64
    }

    /// The messages that a run with this limit can touch.
    pub fn within(&self, limit: Option<u64>) -> impl Iterator<Item = Fingerprint> + Clone {
        self.0.iter().copied().take(limit.and_then(|limit| usize::try_from(limit).ok()).unwrap_or(usize::MAX))
    }
}

/// The position of a message in its plan.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct PlanPosition(usize);

/// Matches the messages of a queue with those of a plan. Each planned message matches once in a pass, and never after it
/// has moved, so an equal message that arrives later stays.
#[derive(Clone, Debug)]
pub struct PlanChecklist {
    messages: Arc<PlannedMessages>,
    /// The positions, ordered by their fingerprints.
    sorted: Arc<Vec<u32>>,
    /// At the first position of each fingerprint: how many of its positions this pass has used.
    used: Vec<u32>,
    /// The position after the last match. Messages usually arrive in the order of the plan, and then need no search.
    expected: u32,
    pass: u32,
    /// The positions that this pass has matched or passed over.
    visited: usize,
    /// A bit for each position.
    moved: Vec<u8>,
    /// For each position: whether another one has the same fingerprint.
    is_repeated: Vec<bool>,
    /// Repeated messages that may have moved without being counted. A later copy could take their place.
    withheld: BTreeSet<PlanPosition>,
    /// Only the first `limit` positions may move.
    limit: u64,
}

impl PlanChecklist {
    /// `saved` is the result of an earlier worker's [`Self::save`], or empty.
    pub fn new(messages: &Arc<PlannedMessages>, limit: Option<u64>, saved: &[u8]) -> Self {
        let fingerprint = |position: &u32| messages.0[*position as usize];
        let mut sorted = Vec::from_iter((0..).take(messages.0.len()));
        sorted.sort_by_key(fingerprint);
        let mut moved = vec![0; sorted.len().div_ceil(8)];
        if DeflateDecoder::new(saved).read_exact(&mut moved).is_err() {
            moved.fill(0);
        }
        let mut is_repeated = vec![false; sorted.len()];
        for position in sorted
            .chunk_by(|one, next| fingerprint(one) == fingerprint(next))
            .filter(|equal| equal.len() > 1)
            .flatten()
        {
            is_repeated[*position as usize] = true;
        }
        Self {
            used: vec![0; sorted.len()],
            messages: messages.clone(),
            sorted: Arc::new(sorted),
            expected: 0,
            pass: 0,
            visited: 0,
            moved,
            is_repeated,
            withheld: BTreeSet::new(),
            limit: limit.unwrap_or(u64::MAX),
        }
    }

    /// Withholds the next `uncounted` repeated messages, which an earlier worker may have moved without counting them.
    pub fn after_crash(self, uncounted: u64) -> Self {
        let positions = (0..self.sorted.len()).map(PlanPosition);
        let open = positions.filter(|position| self.is_repeated[position.0] && !self.has_moved(*position));
        Self { withheld: open.take(usize::try_from(uncounted).unwrap_or(usize::MAX)).collect(), ..self }
    }

    /// A checklist for one more read, which finds every message that is not known to have moved.
    pub fn to_recount(&self) -> Self {
        Self { used: vec![0; self.used.len()], visited: 0, withheld: BTreeSet::new(), ..self.clone() }
    }

    /// Lets each planned message match again. Every round numbers its passes from one, so the pass number alone does
    /// not reveal a new read.
    pub fn rewind(&mut self) {
        self.used.fill(0);
        self.visited = 0;
    }

    /// The moved positions, compressed.
    pub fn save(&self) -> Vec<u8> {
        let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
        // Writing to memory never fails.
        encoder.write_all(&self.moved).and_then(|()| encoder.finish()).unwrap_or_default()
    }

    /// Whether no further message of this pass can match.
    pub fn is_exhausted(&self, pass: u32) -> bool {
        self.pass == pass && self.visited == self.used.len()
    }

    /// The position of a message that this pass has read; `None` if the message is not planned.
    pub fn find(&mut self, fingerprint: Fingerprint, pass: u32) -> Option<PlanPosition> {
        if std::mem::replace(&mut self.pass, pass) != pass {
            self.rewind();
        }
        let expected = [self.expected];
        let positions = if self.is_only_at(fingerprint, self.expected) {
            &expected
        } else {
            &self.sorted[self.search(fingerprint)]
        };
        let first = *positions.first()? as usize;
        loop {
            let unused = *positions.get(self.used[first] as usize)?;
            let position = PlanPosition(unused as usize);
            self.used[first] += 1;
            self.visited += 1;
            self.expected = unused + 1;
            if !self.has_moved(position) && !self.withheld.contains(&position) {
                return Some(position);
            }
        }
    }

    pub fn contains(&self, fingerprint: Fingerprint) -> bool {
        self.sorted.binary_search_by_key(&fingerprint, |position| self.fingerprint_at(*position)).is_ok()
    }

    /// Whether any message with this fingerprint is within the limit, and has not moved.
    pub fn may_move(&self, fingerprint: Fingerprint) -> bool {
        let mut positions =
            self.sorted[self.search(fingerprint)].iter().map(|index| PlanPosition(*index as usize));
        positions.any(|position| self.is_within_limit(position) && !self.has_moved(position))
    }

    pub fn count_moved(&self) -> u64 {
        self.moved.iter().map(|bits| u64::from(bits.count_ones())).sum()
    }

    pub fn mark_moved(&mut self, PlanPosition(position): PlanPosition) {
        self.moved[position / 8] |= 1 << (position % 8);
    }

    pub fn withheld(&self) -> &BTreeSet<PlanPosition> {
        &self.withheld
    }

    pub fn is_within_limit(&self, PlanPosition(position): PlanPosition) -> bool {
        (position as u64) < self.limit
    }

    /// Records that the acknowledgement of a message may have been lost.
    pub fn mark_uncertain(&mut self, position: PlanPosition) {
        self.withheld.extend(self.is_repeated[position.0].then_some(position));
    }

    fn is_only_at(&self, fingerprint: Fingerprint, position: u32) -> bool {
        self.messages.0.get(position as usize) == Some(&fingerprint) && !self.is_repeated[position as usize]
    }

    /// The entries of `sorted` with this fingerprint.
    fn search(&self, fingerprint: Fingerprint) -> Range<usize> {
        let start = self.sorted.partition_point(|position| self.fingerprint_at(*position) < fingerprint);
        if self.sorted.get(start).is_none_or(|position| self.fingerprint_at(*position) != fingerprint) {
            return start..start;
        }
        let end = self.sorted.partition_point(|position| self.fingerprint_at(*position) <= fingerprint);
        start..end
    }

    fn fingerprint_at(&self, position: u32) -> Fingerprint {
        self.messages.0[position as usize]
    }

    fn has_moved(&self, PlanPosition(position): PlanPosition) -> bool {
        self.moved[position / 8] & 1 << (position % 8) != 0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(numbers: &[u64]) -> Arc<PlannedMessages> {
        Arc::new(PlannedMessages(numbers.iter().copied().map(Fingerprint).collect()))
    }

    fn positions(checklist: &mut PlanChecklist, pass: u32, queue: &[u64]) -> Vec<Option<usize>> {
        queue.iter().map(|number| Some(checklist.find(Fingerprint(*number), pass)?.0)).collect()
    }

    #[test]
    fn checklist_matches_each_planned_message_once_in_a_pass() {
        let mut checklist = PlanChecklist::new(&plan(&[7, 3, 7]), None, &[]);
        for pass in [1, 2] {
            let found = positions(&mut checklist, pass, &[1, 7, 5, 7, 7, 3, 3, 9]);
            assert_eq!(found, [None, Some(0), None, Some(2), None, Some(1), None, None]);
        }
    }

    #[test]
    fn checklist_matches_a_message_once_whether_it_arrives_in_order_or_not() {
        let mut checklist = PlanChecklist::new(&plan(&[5, 3, 9]), None, &[]);
        let found = positions(&mut checklist, 1, &[3, 5, 3, 9, 9]);
        assert_eq!(found, [Some(1), Some(0), None, Some(2), None]);
    }

    #[test]
    fn checklist_does_not_match_a_moved_message_again_even_after_a_restart() {
        let messages = plan(&[7, 3, 7]);
        let mut first = PlanChecklist::new(&messages, None, &[]);
        first.mark_moved(PlanPosition(0));
        first.mark_moved(PlanPosition(1));
        let second = PlanChecklist::new(&messages, None, &first.save());
        for mut checklist in [first, second] {
            assert_eq!(positions(&mut checklist, 1, &[7, 7, 3]), [Some(2), None, None]);
        }
    }

    #[test]
    fn checklist_after_a_crash_withholds_only_repeated_messages() {
        let mut checklist = PlanChecklist::new(&plan(&[3, 7, 7, 7, 7]), None, &[]).after_crash(2);
        checklist.mark_uncertain(PlanPosition(0));
        checklist.mark_uncertain(PlanPosition(3));
        assert_eq!(positions(&mut checklist, 1, &[3, 7, 7]), [Some(0), Some(4), None]);
        assert_eq!(positions(&mut checklist.to_recount(), 1, &[7, 7]), [Some(1), Some(2)]);
    }

    #[test]
    fn stored_plan_keeps_its_digest_unless_it_is_edited() {
        let messages = plan(&[7, u64::MAX]);
        let bytes = plan(&[7, u64::MAX]).to_bytes();
        assert_eq!(PlannedMessages::from_bytes(&bytes), *messages);
        assert_eq!(messages.digest(), format!("{:x}", Sha256::digest(&bytes)));
        assert_ne!(PlannedMessages::from_bytes(&bytes[..15]).digest(), messages.digest());
        assert_ne!(plan(&[u64::MAX, 7]).digest(), messages.digest());
    }
}
