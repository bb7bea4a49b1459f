//! What the entries of a ledger say about one dead-letter topic. Pure.

use super::moves::LedgerMoves;
use crate::interface::RunMarks;
use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;

use super::entry::{LedgerEntry, LedgerEvent, Reopening, TopicIdentity};
use super::offset_set::TooManyOffsets;
use super::settled::SettledRecords;

/// With more unknown records than this, the topic is no ledger, and is not read further.
const MAX_FOREIGN_KEYS: usize = 100;

pub(super) type Reopenings = BTreeMap<Timestamp, Reopening>;

#[derive(Debug, Default)]
pub(super) struct LedgerContents {
    pub(super) about: TopicIdentity,
    pub(super) started: Option<Timestamp>,
    pub(super) settled: SettledRecords,
    pub(super) moves: LedgerMoves,
    pub(super) run_marks: RunMarks,
    /// No merge replaces them: a reader that has missed one would keep its records hidden.
    pub(super) reopenings: Reopenings,
    pub(super) holder: Option<String>,
    /// The offset of the last valid claim, renewal or release.
    pub(super) claimed_at: Option<i64>,
    /// The keys of the entries that list offsets, and of all entries about an earlier topic of this name.
    pub(super) replaceable_keys: BTreeSet<Vec<u8>>,
    /// The keys of records that are no entries.
    pub(super) foreign_keys: BTreeSet<Vec<u8>>,
}

impl LedgerContents {
    pub(super) fn new(about: TopicIdentity) -> Self {
        Self { about, ..Self::default() }
    }

    /// Prepares for a read from the first record. Settled records stay settled, even if their entries are lost.
    pub(super) fn rewind(&mut self) {
        let settled = std::mem::take(&mut self.settled);
        *self = Self { settled, ..Self::new(self.about.clone()) };
    }

    /// The holder without the random name of its claim.
    pub(super) fn claimed_by(&self) -> Option<&str> {
        Some(self.holder.as_ref()?.split_once(' ')?.1)
    }

    pub(super) fn is_foreign_topic(&self) -> bool {
        self.foreign_keys.len() > MAX_FOREIGN_KEYS
    }

    /// Takes the next record of the ledger topic. A tombstone removes no offsets: another entry lists them, or they
    /// have expired.
    pub(super) fn add_record(&mut self, offset: i64, key: Vec<u8>, value: Option<&[u8]>) {
        self.foreign_keys.remove(&key);
        self.replaceable_keys.remove(&key);
        let Some(value) = value else {
            if let Some(time) = Reopening::time_of_key(&key) {
                self.reopenings.remove(&time);
            }
            return;
        };
        let entry = serde_json::from_slice::<LedgerEntry>(value).ok();
        let Some(entry) = entry.filter(|entry| self.add_entry(offset, entry).is_ok()) else {
            self.foreign_keys.insert(key);
            return;
        };
        let is_replaceable = !entry.about.applies_to(&self.about)
            || matches!(entry.event, LedgerEvent::Settled(_)) && entry.details.finished_replays.is_none();
        if entry.about.topic == self.about.topic && is_replaceable {
            self.replaceable_keys.insert(key);
        }
    }

    pub(super) fn add_entry(&mut self, offset: i64, entry: &LedgerEntry) -> Result<(), TooManyOffsets> {
        if !entry.about.applies_to(&self.about) {
            return Ok(());
        }
        match &entry.event {
            // The last one counts, because compaction keeps that one.
            LedgerEvent::Started(time) => self.started = Some(*time),
            LedgerEvent::Claimed { holder, seen } if self.claimed_at < Some(*seen) => {
                self.holder.clone_from(holder);
                self.claimed_at = Some(offset);
            }
            LedgerEvent::Claimed { .. } => {}
            LedgerEvent::Settled(settled) => {
                self.settled.try_extend(settled.ranges())?;
                self.settled.add_checksums(settled.last_records());
                entry.details.by.iter().try_for_each(|by| self.moves.add(by, settled))?;
                if let Some(text) = &entry.details.finished_replays {
                    self.run_marks = std::mem::take(&mut self.run_marks).with_text(text);
                }
            }
            LedgerEvent::Reopened(reopening) => {
                self.settled.remove_ranges(reopening.records.ranges())?;
                self.moves.reopen(&reopening.records)?;
                self.reopenings.insert(reopening.time, reopening.clone());
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    fn entry(topic: &str, id: &str, event: Value) -> Value {
        json!({"topic": topic, "topicId": id, "event": event})
    }

    /// The key of each record is its offset.
    fn read(entries: impl IntoIterator<Item = Value>) -> LedgerContents {
        let mut contents =
            LedgerContents::new(TopicIdentity { topic: "dlt".to_owned(), topic_id: "new".to_owned() });
        for (offset, entry) in (0_u8..).zip(entries) {
            contents.add_record(offset.into(), vec![offset], Some(entry.to_string().as_bytes()));
        }
        contents
    }

    #[rstest::rstest]
    #[case::first_of_two_at_once(&[(Some("a"), 0), (Some("b"), 0)], Some("a"))]
    #[case::renewal_before_a_takeover(&[(Some("a"), 0), (Some("a"), 1), (Some("b"), 1)], Some("a"))]
    #[case::renewal_after_a_takeover(&[(Some("a"), 0), (Some("b"), 1), (Some("a"), 1)], Some("b"))]
    #[case::release_after_a_takeover(&[(Some("a"), 0), (Some("b"), 1), (None, 1)], Some("b"))]
    #[case::release_after_a_void_claim(&[(Some("a"), 0), (Some("b"), 0), (None, 1)], None)]
    fn claim_is_void_if_its_writer_has_missed_a_valid_one(
        #[case] claims: &[(Option<&str>, i64)],
        #[case] expected: Option<&str>,
    ) {
        let events = claims.iter().map(|(holder, seen)| json!({"claimed": {"holder": holder, "seen": seen}}));
        assert_eq!(read(events.map(|event| entry("dlt", "new", event))).holder.as_deref(), expected);
    }

    #[test]
    fn entries_of_other_topics_hide_nothing_and_only_those_of_this_name_are_replaced() {
        let settled = |last: i64| json!({"settled": {"0": [[0, last, 0, null]]}});
        let contents = read([
            entry("dlt", "old", settled(9)),
            entry("other", "x", settled(9)),
            entry("dlt", "new", settled(1)),
        ]);
        assert_eq!(contents.settled.count(), 2);
        assert_eq!(contents.replaceable_keys, [vec![0], vec![2]].into());
    }

    #[test]
    fn reopening_cancels_only_earlier_entries_and_outlasts_merges() {
        let settled = |first: i64, last: i64| json!({"settled": {"0": [[first, last, 0, null]]}});
        let records = json!({"0": [[1, 2, 0, null]]});
        let reopened = json!({"reopened": {"time": "2027-01-03T04:00:00Z", "by": "ann", "records": records}});
        let mut contents =
            read([settled(0, 3), reopened, settled(2, 2)].map(|event| entry("dlt", "new", event)));

        let offsets = contents.settled.identities().map(|record| record.position.offset);
        assert_eq!(Vec::from_iter(offsets), [0, 2, 3]);
        assert_eq!(contents.replaceable_keys, [vec![0], vec![2]].into());

        let key = format!("new/{}", contents.reopenings.values().next().unwrap().name());
        contents.add_record(3, key.into_bytes(), None);
        assert_eq!((contents.reopenings.len(), contents.settled.count()), (0, 3));
    }

    #[test]
    fn unknown_record_is_reported_until_its_tombstone() {
        let endless = entry("dlt", "new", json!({"settled": {"0": [[0, i64::MAX, 0, null]]}}));
        let mut contents = read([json!({"order": 7}), endless]);
        contents.add_record(2, vec![0], None);
        assert_eq!(contents.foreign_keys, [vec![1]].into());
    }
}
