//! Which replay has settled which records. Pure.

use redrive_dead_letter::kept::is_part_of;
use std::collections::BTreeMap;

use jiff::Timestamp;
use redrive_dead_letter::kafka::record::RecordPosition;

use super::entry::{LedgerMove, SettledRanges};
use super::offset_set::TooManyOffsets;
use super::settled::SettledRecords;

#[derive(Debug)]
struct MovedRecords {
    by: LedgerMove,
    /// The records that the ledger still hides because of this move.
    hidden: SettledRecords,
    reopened: Vec<SettledRanges>,
}

#[derive(Debug, Default)]
pub(super) struct LedgerMoves(BTreeMap<Timestamp, MovedRecords>);

impl LedgerMoves {
    pub(super) fn add(&mut self, by: &LedgerMove, records: &SettledRanges) -> Result<(), TooManyOffsets> {
        let new = || MovedRecords { by: by.clone(), hidden: SettledRecords::default(), reopened: Vec::new() };
        let hidden = &mut self.0.entry(by.time).or_insert_with(new).hidden;
        hidden.add_checksums(records.last_records());
        hidden.try_extend(records.ranges())
    }

    pub(super) fn reopen(&mut self, records: &SettledRanges) -> Result<(), TooManyOffsets> {
        let mut all = SettledRecords::default();
        all.try_extend(records.ranges())?;
        for moved in self.0.values_mut() {
            let own = all.clone().without(&all.clone().without(&moved.hidden));
            moved.reopened.extend(SettledRanges::default().extended(own.identities()));
            moved.hidden = std::mem::take(&mut moved.hidden).without(&own);
        }
        Ok(())
    }

    /// The records that an undo of this replay would reopen.
    pub(super) fn hidden_by(&self, replay: &str) -> SettledRecords {
        self.of_replay(replay).fold(SettledRecords::default(), |all, moved| all.with(&moved.hidden))
    }

    /// The records that other replays hide. An undo of this replay must leave them.
    pub(super) fn hidden_by_others(&self, replay: &str) -> SettledRecords {
        let others = self.0.values().filter(|moved| !is_part_of(&moved.by.replay, replay));
        others.fold(SettledRecords::default(), |all, moved| all.with(&moved.hidden))
    }

    pub(super) fn find(&self, replay: &str) -> Option<&LedgerMove> {
        self.of_replay(replay).next().map(|moved| &moved.by)
    }

    fn of_replay(&self, replay: &str) -> impl Iterator<Item = &MovedRecords> {
        self.0.values().filter(move |moved| is_part_of(&moved.by.replay, replay))
    }

    /// The moves that have settled a record, including those that were undone.
    pub(super) fn of_record(&self, record: RecordPosition) -> impl Iterator<Item = &LedgerMove> {
        let has_settled = move |moved: &&MovedRecords| {
            moved.hidden.has_position(record) || moved.reopened.iter().any(|ranges| ranges.contains(record))
        };
        self.0.values().filter(has_settled).map(|moved| &moved.by)
    }

    /// The fewest entries that list these records, each with the move that hides its records, if that is known.
    pub(super) fn to_entries(&self, settled: &SettledRecords) -> Vec<(Option<LedgerMove>, SettledRanges)> {
        let mut entries = Vec::new();
        let mut rest = settled.clone();
        for moved in self.0.values() {
            let others = rest.clone().without(&moved.hidden);
            let own = SettledRanges::default().extended(rest.without(&others).identities());
            entries.extend(own.into_iter().map(|ranges| (Some(moved.by.clone()), ranges)));
            rest = others;
        }
        entries.extend(
            SettledRanges::default().extended(rest.identities()).into_iter().map(|ranges| (None, ranges)),
        );
        entries
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::kept::{KeptFor, KeptOperation};

    use super::super::settled::RecordIdentity;
    use super::*;

    fn position(offset: i64) -> RecordPosition {
        RecordPosition { partition: 0, offset }
    }

    fn ranges(offsets: std::ops::Range<i64>) -> SettledRanges {
        let records = offsets.map(|offset| RecordIdentity {
            position: position(offset),
            leader_epoch: 0,
            checksum: None,
        });
        SettledRanges::default().extended(records).remove(0)
    }

    fn by(replay: &str, second: i64) -> LedgerMove {
        let kept_for = KeptFor {
            operation: KeptOperation::Discard,
            requested_by: None,
            approved_by: None,
            justification: String::new(),
        };
        LedgerMove { time: Timestamp::from_second(second).unwrap(), replay: replay.to_owned(), kept_for }
    }

    #[test]
    fn reopened_record_belongs_to_its_next_move_and_keeps_its_history() {
        let mut moves = LedgerMoves::default();
        moves.add(&by("shop/first", 1), &ranges(0..5)).unwrap();
        moves.reopen(&ranges(3..5)).unwrap();
        moves.add(&by("shop/second", 2), &ranges(4..6)).unwrap();
        assert_eq!(["shop/first", "shop/second"].map(|replay| moves.hidden_by(replay).count()), [3, 2]);
        assert_eq!(moves.hidden_by_others("shop/first").count(), 2);
        assert_eq!([0, 4, 9].map(|offset| moves.of_record(position(offset)).count()), [1, 2, 0]);
    }

    #[test]
    fn merged_entries_keep_the_move_of_each_record() {
        let mut moves = LedgerMoves::default();
        moves.add(&by("shop/first", 1), &ranges(0..5)).unwrap();
        let mut settled = SettledRecords::default();
        settled.try_extend(ranges(2..8).ranges()).unwrap();
        assert_eq!(
            moves.to_entries(&settled),
            [(Some(by("shop/first", 1)), ranges(2..5)), (None, ranges(5..8))]
        );
    }
}
