//! What the keys of a plan's records show.

use std::collections::{BTreeMap, HashSet};

use redrive_dead_letter::kafka::record::{RecordPosition, original_key};
use redrive_dead_letter::message::{Message, truncate};

use super::letter::KeyId;
use super::records::KeyRecords;
use super::state::{KeyState, NewerRecord, UnknownReason};

const MAX_EXAMPLES: usize = 3;
/// In characters.
const MAX_SHOWN_KEY: usize = 40;

/// Numbers of selected records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyCounts {
    pub selected: u64,
    pub outdated: u64,
    pub(crate) unknown: BTreeMap<UnknownReason, u64>,
    /// Those that follow another selected record of their key.
    pub following: u64,
    /// Those that leave an earlier dead letter of their key behind.
    pub(crate) overtaking: u64,
    /// Those that repeat another selected dead letter.
    pub(crate) copies: u64,
    /// Those whose first position only the work topic shows.
    pub traced: u64,
    /// Those with a key that go to another topic than their work topic.
    pub(crate) redirected: u64,
    /// Those whose work topic is not the target, or that have no key.
    pub(crate) unchecked_in_target: u64,
    pub(crate) examples: Vec<OutdatedExample>,
    /// The keys of the selected records that can't move.
    staying: HashSet<KeyId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OutdatedExample {
    pub(crate) id: RecordPosition,
    /// Quoted, or in hexadecimal.
    pub(crate) key: String,
    pub(crate) newer: NewerRecord,
}

fn describe_key(key: &[u8]) -> String {
    match str::from_utf8(key).ok().filter(|text| !text.contains(char::is_control)) {
        Some(text) => format!("{:?}", truncate(text, MAX_SHOWN_KEY)),
        None => {
            let digits = key.iter().take(MAX_SHOWN_KEY / 2).map(|byte| format!("{byte:02x}"));
            format!("0x{}", String::from_iter(digits))
        }
    }
}

impl KeyCounts {
    /// `target` is the topic to which the record moves. The records of a key must come in their order.
    pub(crate) fn add(&mut self, message: &Message, key_records: &KeyRecords, target: Option<&str>) {
        let Some(record) = message.origin.kafka() else { return };
        let place = key_records.place(message);
        // Recovery's selection also matches the records that are not due.
        if !place.is_taken && key_records.find(record.position).is_some() {
            return;
        }
        self.selected += 1;
        self.following += u64::from(place.follows);
        self.overtaking +=
            u64::from(place.overtakes || KeyId::of(message).is_some_and(|key| self.staying.contains(&key)));
        self.copies += u64::from(place.is_copy);
        let letter = key_records.find(record.position).map(|index| &key_records.letters.letters[index]);
        self.traced += u64::from(letter.is_some_and(|letter| letter.is_traced));
        let is_redirected =
            key_records.work_topic(record.position).zip(target).map(|(topic, target)| topic != target);
        self.redirected += u64::from(is_redirected == Some(true));
        self.unchecked_in_target += u64::from(is_redirected != Some(false));
        match key_records.selected_state(message) {
            KeyState::Current => {}
            KeyState::Unknown(why) => *self.unknown.entry(why).or_default() += 1,
            KeyState::Outdated(newer) => {
                self.outdated += 1;
                if self.examples.len() < MAX_EXAMPLES {
                    let key = describe_key(original_key(message).unwrap_or_default());
                    self.examples.push(OutdatedExample { id: record.position, key, newer });
                }
            }
        }
    }

    /// Records that the last added record stays, such as at its limit of replays.
    pub(crate) fn add_staying(&mut self, key: KeyId) {
        self.staying.insert(key);
    }

    pub fn unknown(&self) -> u64 {
        self.unknown.values().sum()
    }
}
