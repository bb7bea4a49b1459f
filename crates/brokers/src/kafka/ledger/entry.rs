//! The stored format of the ledger: JSON, as a record of its topic or a line of its file.

use redrive_dead_letter::kept::KeptFor;
use std::collections::BTreeMap;
use std::ops::Range;

use jiff::Timestamp;
use redrive_dead_letter::kafka::record::RecordPosition;
use serde::{Deserialize, Serialize};

use super::settled::RecordIdentity;

/// How every entry begins.
pub(super) const ENTRY_PREFIX: &[u8] = br#"{"topic":""#;

/// Keeps an entry far below the size limit of a record.
const MAX_RANGES: usize = 4096;

/// A dead-letter topic. One that is created again has another id, and starts its offsets at 0.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct TopicIdentity {
    pub(super) topic: String,
    /// Empty if the broker has no topic ids.
    pub(super) topic_id: String,
}

impl TopicIdentity {
    /// An entry without an id still applies after the broker has got topic ids. Its checksums verify it.
    pub(super) fn applies_to(&self, current: &Self) -> bool {
        self == current || self.topic_id.is_empty() && self.topic == current.topic
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LedgerEntry {
    #[serde(flatten)]
    pub(super) about: TopicIdentity,
    pub(super) event: LedgerEvent,
    #[serde(flatten)]
    pub(super) details: EntryDetails,
}

/// What an entry has in addition to its event. Versions that don't know a field ignore it, but refuse an unknown event.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct EntryDetails {
    /// The replay that has settled the records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) by: Option<LedgerMove>,
    /// The run marks of the topic's pipelines. Such an entry settles no records.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) finished_replays: Option<String>,
}

/// One session of a replay or discard.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct LedgerMove {
    /// When it began, which also identifies it.
    pub(crate) time: Timestamp,
    /// As `namespace/name`.
    pub(crate) replay: String,
    #[serde(flatten)]
    pub(crate) kept_for: KeptFor,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum LedgerEvent {
    /// The ledger knows nothing about replays before this time.
    Started(Timestamp),
    /// Takes or renews the claim, or releases it if `holder` is `None`. The writer has `seen` the ledger below that
    /// offset. The entry is void if the writer has missed a valid claim.
    Claimed {
        holder: Option<String>,
        seen: i64,
    },
    Settled(SettledRanges),
    /// Versions without this event refuse the ledger. Otherwise their next merge would hide the records again.
    Reopened(Reopening),
}

/// Records that a restore has made dead letters again. It cancels only the entries before it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Reopening {
    /// Unique among the entries of a topic, so it also identifies this one.
    pub(super) time: Timestamp,
    pub(super) by: String,
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(super) justification: String,
    pub(super) records: SettledRanges,
}

impl Reopening {
    const KEY_START: &str = "reopened/";

    /// The end of its key in the ledger topic.
    pub(super) fn name(&self) -> String {
        format!("{}{}", Self::KEY_START, self.time)
    }

    /// The time of the entry that has this key.
    pub(super) fn time_of_key(key: &[u8]) -> Option<Timestamp> {
        str::from_utf8(key).ok()?.rsplit_once(Self::KEY_START)?.1.parse().ok()
    }
}

impl LedgerEntry {
    pub(super) fn to_json(&self) -> Vec<u8> {
        serde_json::to_vec(self).expect("an entry has only strings and integers")
    }
}

/// The first offset, the last offset, the leader epoch, and the checksum of the last record.
type StoredRange = (i64, i64, i32, Option<u32>);

/// By partition.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct SettledRanges(BTreeMap<i32, Vec<StoredRange>>);

impl SettledRanges {
    /// Appends records, and continues in further entries where one would grow too large.
    pub(super) fn extended(mut self, records: impl IntoIterator<Item = RecordIdentity>) -> Vec<Self> {
        let mut entries = Vec::new();
        let mut count = self.count();
        for RecordIdentity { position, leader_epoch, checksum } in records {
            let RecordPosition { partition, offset } = position;
            if count >= MAX_RANGES {
                entries.push(std::mem::take(&mut self));
                count = 0;
            }
            let ranges = self.0.entry(partition).or_default();
            match ranges.last_mut() {
                Some((_, last, epoch, last_checksum)) if *last + 1 == offset && *epoch == leader_epoch => {
                    *last = offset;
                    *last_checksum = checksum;
                }
                _ => {
                    ranges.push((offset, offset, leader_epoch, checksum));
                    count += 1;
                }
            }
        }
        entries.extend((count > 0).then_some(self));
        entries
    }

    fn count(&self) -> usize {
        self.0.values().map(Vec::len).sum()
    }

    /// The number of gaps between the ranges of a partition, for all partitions.
    pub(super) fn count_gaps(&self) -> usize {
        self.count().saturating_sub(self.0.len())
    }

    /// The last record of each range.
    pub(super) fn last_records(&self) -> impl Iterator<Item = RecordIdentity> {
        self.0.iter().flat_map(|(&partition, ranges)| {
            ranges.iter().map(move |&(_, offset, leader_epoch, checksum)| RecordIdentity {
                position: RecordPosition { partition, offset },
                leader_epoch,
                checksum,
            })
        })
    }

    pub(super) fn contains(&self, record: RecordPosition) -> bool {
        self.ranges()
            .any(|(partition, offsets, _)| partition == record.partition && offsets.contains(&record.offset))
    }

    pub(super) fn ranges(&self) -> impl Iterator<Item = (i32, Range<i64>, i32)> {
        self.0.iter().flat_map(|(&partition, ranges)| {
            ranges
                .iter()
                .map(move |&(first, last, epoch, _)| (partition, first..last.saturating_add(1), epoch))
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::kafka::ledger::settled::SettledRecords;

    fn settle(offsets: impl IntoIterator<Item = i64>) -> Vec<SettledRanges> {
        let positions = offsets.into_iter().map(|offset| RecordPosition { partition: 2, offset });
        SettledRanges::default().extended(positions.map(|position| RecordIdentity {
            position,
            leader_epoch: 5,
            checksum: Some(9),
        }))
    }

    #[test]
    fn merged_ranges_keep_their_epochs() {
        let mut settled = SettledRecords::default();
        settled.try_extend([(0, 0..2, 0), (0, 2..4, 0), (0, 4..8, 1), (0, 6..9, 2)]).unwrap();
        let merged = SettledRanges::default().extended(settled.identities());
        assert_eq!(Vec::from_iter(merged[0].ranges()), [(0, 0..4, 0), (0, 4..8, 1), (0, 6..9, 2)]);
    }

    #[test]
    fn stored_format_stays_the_same() {
        let events = [
            (LedgerEvent::Started(Timestamp::UNIX_EPOCH), r#"{"started":"1970-01-01T00:00:00Z"}"#),
            (LedgerEvent::Claimed { holder: None, seen: 4 }, r#"{"claimed":{"holder":null,"seen":4}}"#),
            (
                LedgerEvent::Settled(settle([0, 1, 2, 7]).remove(0)),
                r#"{"settled":{"2":[[0,2,5,9],[7,7,5,9]]}}"#,
            ),
            (
                LedgerEvent::Reopened(Reopening {
                    justification: String::new(),
                    time: Timestamp::UNIX_EPOCH,
                    by: "ann".to_owned(),
                    records: settle([7]).remove(0),
                }),
                r#"{"reopened":{"time":"1970-01-01T00:00:00Z","by":"ann","records":{"2":[[7,7,5,9]]}}}"#,
            ),
        ];
        for (event, json) in events {
            let about = TopicIdentity { topic: "dlt".to_owned(), topic_id: "id".to_owned() };
            let entry = LedgerEntry { details: Default::default(), about, event };
            let json = format!(r#"{{"topic":"dlt","topicId":"id","event":{json}}}"#);
            assert_eq!(entry.to_json(), json.as_bytes());
            assert!(entry.to_json().starts_with(ENTRY_PREFIX));
            assert_eq!(serde_json::from_str::<LedgerEntry>(&json).unwrap(), entry);
        }
    }

    #[test]
    fn scattered_offsets_are_split_into_entries_and_none_is_left_out() {
        let entries = settle((0..20_000).step_by(2));
        assert_eq!(entries.len(), 3);
        let stored = entries.iter().flat_map(SettledRanges::ranges).flat_map(|(_, range, _)| range);
        assert!(stored.eq((0..20_000).step_by(2)));
        assert!(settle([]).is_empty());
    }
}
