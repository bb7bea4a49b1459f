//! What the keys of a plan's records show.

use std::collections::{BTreeMap, HashSet};

use redrive_dead_letter::kafka::record::{RecordPosition, original_key};
use redrive_dead_letter::message::{Message, truncate};

use super::failed_records::ReplayContent;
use super::letter::KeyId;
use super::records::KeyRecords;
use super::state::{KeyState, NewerRecord, Treatment, UnknownReason};

const MAX_EXAMPLES: usize = 3;
/// In characters.
const MAX_SHOWN_KEY: usize = 40;

/// Numbers of selected records.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct KeyCounts {
    pub selected: u64,
    /// Those that have a key, or whose failed record has one.
    pub keyed: u64,
    /// Those that stay because they are outdated or unknown.
    pub held: u64,
    pub outdated: u64,
    pub(crate) unknown: BTreeMap<UnknownReason, u64>,
    /// Those that follow another selected record of their key.
    pub following: u64,
    /// Those that leave an earlier dead letter of their key behind.
    pub(crate) overtaking: u64,
    /// Those that repeat another selected dead letter.
    pub copies: u64,
    /// Those for which the replay publishes the failed record instead.
    pub differing: u64,
    /// Those that stay because it can't do that.
    pub damaged: u64,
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
    /// Quoted, or in hexadecimal. `None` if the writer has dropped it.
    pub(crate) key: Option<String>,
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
        let letter = key_records.find(record.position).map(|index| &key_records.letters.letters[index]);
        let is_held = key_records.treatment(message) == Treatment::Hold;
        // Recovery's selection also matches the records that are not due.
        if !place.is_taken && !is_held && letter.is_some() {
            return;
        }
        self.selected += 1;
        let state = key_records.selected_state(message);
        let has_key = letter.map_or_else(|| KeyId::of(message).is_some(), |letter| letter.has_key);
        self.keyed += u64::from(has_key || state != KeyState::Current);
        self.add_state(state, record.position, message);
        if is_held {
            self.held += 1;
            return;
        }
        self.following += u64::from(place.follows);
        self.overtaking +=
            u64::from(place.overtakes || KeyId::of(message).is_some_and(|key| self.staying.contains(&key)));
        self.copies += u64::from(place.is_copy);
        match key_records.content(message) {
            ReplayContent::DeadLetter => {}
            ReplayContent::FailedRecord(_) => self.differing += 1,
            ReplayContent::Incompatible(_) | ReplayContent::Postponed(_) => self.damaged += 1,
        }
        self.traced += u64::from(letter.is_some_and(|letter| letter.is_traced));
        let is_redirected =
            key_records.work_topic(record.position).zip(target).map(|(topic, target)| topic != target);
        self.redirected += u64::from(is_redirected == Some(true));
        self.unchecked_in_target += u64::from(is_redirected != Some(false));
    }

    fn add_state(&mut self, state: KeyState, id: RecordPosition, message: &Message) {
        match state {
            KeyState::Current => {}
            KeyState::Unknown(why) => *self.unknown.entry(why).or_default() += 1,
            KeyState::Outdated(newer) => {
                self.outdated += 1;
                if self.examples.len() < MAX_EXAMPLES {
                    let key = original_key(message).map(describe_key);
                    self.examples.push(OutdatedExample { id, key, newer });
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
