//! What the keys of a plan's records show.

use std::collections::{BTreeMap, HashSet};

use super::history::KeyHistory;
use super::letter::KeyId;
use super::state::{KeyState, NewerRecord, UnknownReason};
use crate::kafka::record::{RecordPosition, RecordView, original_key};
use crate::message::Message;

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
    /// Those whose work topic is not the target, or that have no key.
    pub(crate) unchecked_in_target: u64,
    pub(crate) examples: Vec<OutdatedExample>,
    /// The keys of the selected records that can't move.
    staying: HashSet<KeyId>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct OutdatedExample {
    pub(crate) id: RecordPosition,
    pub(crate) key: String,
    pub(crate) newer: NewerRecord,
}

impl KeyCounts {
    /// `target` is the topic to which the record moves. The records of a key must come in their order.
    pub(crate) fn add(&mut self, message: &Message, history: &KeyHistory, target: Option<&str>) {
        let Some(record) = RecordView::of(&message.properties) else { return };
        let place = history.place(message);
        // Recovery's selection also matches the records that are not due.
        if !place.is_taken && history.find(record.position).is_some() {
            return;
        }
        self.selected += 1;
        self.following += u64::from(place.follows);
        self.overtaking +=
            u64::from(place.overtakes || KeyId::of(message).is_some_and(|key| self.staying.contains(&key)));
        self.copies += u64::from(place.is_copy);
        self.unchecked_in_target +=
            u64::from(target.is_none() || history.work_topic(record.position) != target);
        match history.selected_state(message) {
            KeyState::Current => {}
            KeyState::Unknown(why) => *self.unknown.entry(why).or_default() += 1,
            KeyState::Outdated(newer) => {
                self.outdated += 1;
                if self.examples.len() < MAX_EXAMPLES {
                    let key = String::from_utf8_lossy(original_key(&message.properties).unwrap_or_default());
                    let key = key.chars().take(MAX_SHOWN_KEY).collect();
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
