//! Moves the records of each key in their first order.
//!
//! A replayed record that fails again is behind its successors in the dead-letter topic. A pass therefore leaves a record
//! whose predecessor it has not read yet, and another pass follows. An adaptive round takes only the first record of each
//! key, and only after the result of its predecessor is known.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use redrive_dead_letter::message::fingerprint::Fingerprint;

use super::{HeldBackRecords, Notice, Permit, Policy, Situation, SurveyItem};
use crate::engine::{DeliveredMessage, PassEnd};
use crate::keys::{KeyId, KeySequence, PassOrder};
use crate::recovery::adaptive::PacedMessage;

/// For a run in which a user has chosen the records.
#[derive(Debug)]
pub(super) struct KeyOrderOfPasses {
    order: PassOrder<Fingerprint>,
    needs_another_pass: bool,
}

impl KeyOrderOfPasses {
    pub(super) fn new(sequences: &[KeySequence]) -> Self {
        let disordered = sequences.iter().filter(|sequence| !sequence.is_in_topic_order);
        Self {
            order: PassOrder::new(disordered.map(|sequence| sequence.records.clone())),
            needs_another_pass: false,
        }
    }
}

impl Policy for KeyOrderOfPasses {
    fn permit(&mut self, _: &Situation<'_>) -> Permit {
        Permit::UNLIMITED
    }

    fn on_notice(&mut self, notice: &Notice<'_>, _: &Situation<'_>) {
        match notice {
            Notice::PassEnded(PassEnd::Complete { is_at_limit: false, .. }) => {
                self.needs_another_pass = self.order.complete_pass();
            }
            Notice::PassEnded(_) => {
                self.order.interrupt_pass();
                self.needs_another_pass = false;
            }
            _ => {}
        }
    }

    fn admits(&mut self, message: &DeliveredMessage, _: &Situation<'_>) -> bool {
        message.fingerprint.is_none_or(|record| self.order.admit(&record))
    }

    fn needs_another_pass(&self) -> bool {
        self.needs_another_pass
    }
}

/// For a run in which the adaptive pace chooses the records.
#[derive(Debug)]
pub(super) struct KeyOrderOfRounds {
    sequences: Arc<Vec<KeySequence>>,
    /// The sequence of each record, and its index there.
    places: HashMap<Fingerprint, (usize, usize)>,
    turns: Vec<KeyTurn>,
    /// The keys of the records that have failed again.
    failed: HashSet<KeyId>,
    /// The moved records that consumers had finished before the current survey.
    finished: u64,
}

#[derive(Clone, Copy, Debug)]
struct KeyTurn {
    /// The index of the first record at the last survey.
    first: Option<usize>,
    /// The number of moved records that consumers must have finished before it may move.
    after: u64,
}

impl KeyOrderOfRounds {
    pub(super) fn new(sequences: &Arc<Vec<KeySequence>>, situation: &Situation<'_>) -> Self {
        let places = sequences.iter().enumerate().flat_map(|(sequence, KeySequence { records, .. })| {
            records.iter().enumerate().map(move |(index, record)| (*record, (sequence, index)))
        });
        Self {
            places: places.collect(),
            // An earlier worker can have moved a record of any key.
            turns: vec![KeyTurn { first: None, after: situation.replayed }; sequences.len()],
            sequences: sequences.clone(),
            failed: HashSet::new(),
            finished: 0,
        }
    }

    fn place(&self, message: &PacedMessage) -> Option<(usize, usize)> {
        self.places.get(&Fingerprint(message.id)).copied()
    }

    fn update_turns(&mut self, candidates: &[PacedMessage], moved: u64) {
        let mut firsts: HashMap<usize, usize> = HashMap::new();
        for (sequence, index) in candidates.iter().filter_map(|message| self.place(message)) {
            firsts.entry(sequence).and_modify(|first| *first = index.min(*first)).or_insert(index);
        }
        for (sequence, first) in firsts {
            let turn = &mut self.turns[sequence];
            if turn.first.replace(first).is_some_and(|earlier| earlier != first) {
                turn.after = moved;
            }
        }
    }
}

impl Policy for KeyOrderOfRounds {
    fn permit(&mut self, _: &Situation<'_>) -> Permit {
        Permit::UNLIMITED
    }

    fn on_notice(&mut self, notice: &Notice<'_>, situation: &Situation<'_>) {
        let Notice::Surveyed(items) = notice else { return };
        for item in *items {
            match item {
                SurveyItem::Began => self.finished = situation.evidence.finished().presumed,
                SurveyItem::FailedKey(key) => _ = self.failed.insert(*key),
                _ => {}
            }
        }
    }

    fn restrict_round(
        &mut self,
        candidates: &mut Vec<PacedMessage>,
        situation: &Situation<'_>,
    ) -> HeldBackRecords {
        self.update_turns(candidates, situation.replayed);
        let mut held = HeldBackRecords::default();
        candidates.retain(|message| {
            let Some((sequence, index)) = self.place(message) else { return true };
            let KeyTurn { first, after } = self.turns[sequence];
            let has_failed = self.failed.contains(&self.sequences[sequence].key);
            let has_result = self.finished >= after;
            held.behind_failure += u64::from(has_failed);
            held.awaiting_result += u64::from(!has_failed && !has_result);
            !has_failed && has_result && first == Some(index)
        });
        held
    }
}
