//! Bounds the memory of a history, by keeping only some keys of a large topic.
//!
//! A key is kept with all its dead letters or not at all, so every conclusion about it is true. The first read keeps a
//! share of the keys, chosen by their hash. A second read adds those that a run can't do without.

use std::collections::{HashMap, HashSet};

use super::letter::{KeyId, KeyedLetter, LetterRole};

/// Each takes about 500 bytes.
const MAX_LETTERS: usize = 50_000;

#[derive(Debug)]
pub(super) struct KeySample {
    pub(super) max_letters: usize,
    max_hash: u64,
    /// Set in the second read.
    required: Option<HashSet<KeyId>>,
    /// The keys of the selected dead letters, until there are too many.
    selected: Vec<KeyId>,
    /// The keys whose records would move in a wrong order without a history.
    disordered: HashSet<KeyId>,
    /// The highest first offset so far, by the partition of the dead letter, its work topic and its partition there.
    last_offsets: HashMap<(i32, u32, i32), i64>,
}

impl Default for KeySample {
    fn default() -> Self {
        Self {
            max_letters: MAX_LETTERS,
            max_hash: u64::MAX,
            required: None,
            selected: Vec::new(),
            disordered: HashSet::new(),
            last_offsets: HashMap::new(),
        }
    }
}

impl KeySample {
    pub(super) fn keeps(&self, key: KeyId) -> bool {
        key.to_number() <= self.max_hash || self.required.as_ref().is_some_and(|keys| keys.contains(&key))
    }

    pub(super) fn is_partial(&self) -> bool {
        self.max_hash < u64::MAX
    }

    /// Takes every dead letter, in the order of the read.
    pub(super) fn observe(&mut self, letter: &KeyedLetter) {
        if self.required.is_some() {
            return;
        }
        if letter.role != LetterRole::Other && self.selected.len() <= self.max_letters {
            self.selected.push(letter.key);
        }
        if letter.has_key && (self.is_late(letter) || letter.role == LetterRole::Delayed) {
            self.disordered.insert(letter.key);
        }
    }

    /// Whether a later record of its key can be in front of it.
    fn is_late(&mut self, letter: &KeyedLetter) -> bool {
        let Some(first) = letter.first else { return letter.arrival != Some(letter.id) };
        let last = self.last_offsets.entry((letter.id.partition, first.topic, first.partition)).or_default();
        *last = first.offset.max(*last);
        first.offset < *last
    }

    /// Halves the share of the keys if it has too many dead letters.
    pub(super) fn shrink(&mut self, letters: &mut Vec<KeyedLetter>) {
        if letters.len() > self.max_letters && self.required.is_none() {
            self.max_hash /= 2;
            letters.retain(|letter| self.keeps(letter.key));
        }
    }

    /// Ends the first read. Returns whether it has left out a key that is needed.
    pub(super) fn require_keys(&mut self) -> bool {
        let selected = std::mem::take(&mut self.selected);
        let disordered = std::mem::take(&mut self.disordered);
        let has_all_selected = selected.len() <= self.max_letters;
        let required = if has_all_selected { selected } else { Vec::from_iter(disordered) };
        if required.iter().all(|key| self.keeps(*key)) {
            return false;
        }
        if has_all_selected {
            self.max_hash = 0;
        }
        self.required = Some(HashSet::from_iter(required));
        true
    }
}
