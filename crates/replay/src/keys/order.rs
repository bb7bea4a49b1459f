//! The order in which the selected records of each key move.

use std::collections::HashMap;

use redrive_dead_letter::kafka::record::RecordPosition;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::topic_names::leads_to;

use super::letter::{KeyId, KeyedLetter, LetterPlace, LetterRole};
use super::passes::PassOrder;
use super::records::KeyRecords;
use super::state::KeyState;

/// The selected records of one key, in the order in which they must move.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeySequence {
    pub key: KeyId,
    pub records: Vec<Fingerprint>,
    /// Whether each read of the topic has them in this order.
    pub is_in_topic_order: bool,
}

/// Whether each read has these records in their order. The order among partitions can differ from read to read.
fn is_in_topic_order(letters: &[&KeyedLetter]) -> bool {
    letters.is_sorted_by(|earlier, later| earlier.id.partition == later.id.partition && earlier.id < later.id)
}

impl KeyRecords {
    /// Must follow the last record of the first read.
    pub fn end_read(&mut self) {
        let mut places = Vec::with_capacity(self.letters.letters.len());
        for of_key in self.letters.letters.chunk_by(|one, next| one.is_ordered_with(next)) {
            let mut last_taken: Option<&KeyedLetter> = None;
            let mut has_delayed = false;
            let mut last_left: HashMap<Option<u32>, &KeyedLetter> = HashMap::new();
            for letter in of_key {
                let state = self.state_of(places.len());
                let is_wanted = letter.role != LetterRole::Other && self.selector.takes(state);
                let is_taken = is_wanted && letter.role != LetterRole::Delayed && !has_delayed;
                let topic = letter.first.map(|first| first.topic);
                let is_same_record =
                    |other: &KeyedLetter| letter.first.is_some() && other.first == letter.first;
                places.push(LetterPlace {
                    is_taken,
                    is_behind_delayed: has_delayed,
                    overtakes: letter.has_key
                        && last_left.get(&topic).is_some_and(|left| !is_same_record(left)),
                    follows: letter.has_key && last_taken.is_some(),
                    is_copy: is_taken && last_taken.is_some_and(|taken| letter.is_copy_of(taken)),
                });
                has_delayed |= is_wanted && letter.has_key && letter.role == LetterRole::Delayed;
                if is_taken {
                    last_taken = Some(letter);
                } else if !matches!(state, KeyState::Outdated(_)) && !last_taken.is_some_and(is_same_record) {
                    last_left.insert(topic, letter);
                }
            }
        }
        self.places = places;
    }

    pub(super) fn place(&self, message: &Message) -> LetterPlace {
        let index = message.origin.kafka().and_then(|record| self.find(record.position));
        index.and_then(|index| self.places.get(index)).copied().unwrap_or_default()
    }

    /// Whether the replay takes another dead letter of the same record first.
    pub fn is_further_copy(&self, message: &Message) -> bool {
        self.place(message).is_copy
    }

    /// Whether recovery must first replay an earlier record of the key, which is not due yet.
    pub fn is_behind_delayed(&self, message: &Message) -> bool {
        self.place(message).is_behind_delayed
    }

    /// The taken letters of each key that has at least `min_count`.
    fn taken_by_key(&self, min_count: usize) -> Vec<Vec<&KeyedLetter>> {
        let placed = self.letters.letters.iter().zip(&self.places);
        let taken = Vec::from_iter(
            placed.filter(|(letter, place)| letter.has_key && place.is_taken).map(|(letter, _)| letter),
        );
        taken
            .chunk_by(|one, next| one.is_ordered_with(next))
            .filter(|all| all.len() >= min_count)
            .map(<[_]>::to_vec)
            .collect()
    }

    /// With `with_singles`, a single record has a sequence too, because its predecessors may have moved before the read.
    pub fn to_sequences(&self, with_singles: bool) -> Vec<KeySequence> {
        let fingerprint = |letter: &&KeyedLetter| match letter.role {
            LetterRole::Selected(fingerprint) => Some(fingerprint),
            LetterRole::Delayed | LetterRole::Other => None,
        };
        let to_sequence = |letters: Vec<&KeyedLetter>| KeySequence {
            key: letters[0].key,
            records: letters.iter().filter_map(fingerprint).collect(),
            is_in_topic_order: is_in_topic_order(&letters),
        };
        self.taken_by_key(if with_singles { 1 } else { 2 }).into_iter().map(to_sequence).collect()
    }

    /// A work topic and another topic, if the selected records of a key have failed in both. They have no order if each
    /// returns to its own.
    pub fn find_split_key(&self) -> Option<(&str, &str)> {
        let placed = self.letters.letters.iter().zip(&self.places);
        let taken = placed.filter(|(letter, place)| letter.has_key && place.is_taken);
        let name = |topic| self.letters.topics.name(topic);
        let topics = taken.filter_map(|(letter, _)| {
            Some((letter.key, name(letter.first?.topic), name(letter.last_topic?)))
        });
        topics.clone().zip(topics.skip(1)).find_map(
            |((key, first, last), (next_key, next_first, next_last))| {
                let work_topic = [(first, next_first), (next_first, first)]
                    .into_iter()
                    .find_map(|(earlier, later)| leads_to(earlier, later).then_some(earlier))?;
                (key == next_key && last != next_last)
                    .then_some((work_topic, if last == work_topic { next_last } else { last }))
            },
        )
    }

    /// For a read that takes the selected records of each key in their order.
    pub fn to_pass_order(&self) -> PassOrder<RecordPosition> {
        let disordered = self.taken_by_key(2).into_iter().filter(|letters| !is_in_topic_order(letters));
        PassOrder::new(disordered.map(|letters| letters.iter().map(|letter| letter.id).collect()))
    }
}
