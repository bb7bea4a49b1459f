//! The offsets that the target has given to the replayed records, as far as consumers have not finished them.

use std::collections::{BTreeMap, HashSet, VecDeque};
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use redrive_dead_letter::message::Properties;
use redrive_dead_letter::rewrite::header;

use super::groups::GroupPosition;
use crate::results::progress::{EvidenceGrade, QueueOrder, QueuePosition};

/// Earlier copies, and further returns, are finished only by a commit.
const MAX_COPIES_PER_PARTITION: usize = 256;
const MAX_RETURNS: usize = 10_000;

/// A hash of the replay id, which a record keeps when it fails again.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub struct CopyId(u64);

impl CopyId {
    pub fn of(properties: &Properties) -> Option<Self> {
        let id = properties.header(header::ID)?.as_text()?;
        Some(Self(BuildHasherDefault::<DefaultHasher>::new().hash_one(id)))
    }
}

#[derive(Debug, Default)]
pub struct MovedCopies {
    partitions: BTreeMap<i32, PartitionCopies>,
    returned: HashSet<CopyId>,
    /// Whether a copy has become a dead letter after its commit.
    has_late_failure: bool,
}

#[derive(Debug, Default)]
struct PartitionCopies {
    latest: VecDeque<(u64, Option<CopyId>)>,
    /// Any record before this offset may be another copy.
    earlier_end: u64,
    /// The commit at the last read of the returns.
    last_commit: u64,
    /// The commit at the read before. The failures before it were due at the last read, unless the client commits early.
    settled: u64,
}

impl MovedCopies {
    /// The copies of a partition must be added in their order.
    pub fn add(&mut self, partition: i32, offset: u64, id: Option<CopyId>) {
        let copies = self.partitions.entry(partition).or_default();
        copies.latest.push_back((offset, id));
        if copies.latest.len() > MAX_COPIES_PER_PARTITION
            && let Some((offset, _)) = copies.latest.pop_front()
        {
            copies.earlier_end = copies.earlier_end.max(offset + 1);
        }
    }

    /// The offsets of an earlier worker's copies are unknown, so any record that the target has now may be one.
    pub fn add_earlier(&mut self, target: &GroupPosition) {
        for (partition, position) in &target.partitions {
            self.partitions.entry(*partition).or_default().earlier_end = position.unread.end;
        }
    }

    /// Takes the position from before a complete read of the returns, after all of them were added.
    pub fn on_returns_read(&mut self, group: &GroupPosition) {
        for (partition, copies) in &mut self.partitions {
            let commit = group.partitions.get(partition).filter(|position| position.has_commit);
            copies.settled = std::mem::replace(
                &mut copies.last_commit,
                commit.map_or(0, |position| position.unread.start),
            );
        }
    }

    /// A copy that is a dead letter again needs no commit.
    pub fn add_return(&mut self, id: CopyId) {
        let is_settled = |copies: &PartitionCopies| {
            copies.latest.iter().any(|(offset, copy)| *copy == Some(id) && *offset < copies.settled)
        };
        self.has_late_failure |= !self.returned.contains(&id) && self.partitions.values().any(is_settled);
        if self.returned.len() < MAX_RETURNS {
            self.returned.insert(id);
        }
    }

    pub fn has_returned(&self, id: Option<CopyId>) -> bool {
        id.is_some_and(|id| self.returned.contains(&id))
    }

    pub fn is_empty(&self) -> bool {
        self.partitions.is_empty()
    }

    /// The position of the group, in which each partition ends after its last unfinished copy.
    pub fn to_position(&self, group: &GroupPosition) -> QueuePosition {
        let mut offsets = BTreeMap::new();
        let mut unfinished = 0;
        for (partition, copies) in &self.partitions {
            let last = copies.latest.iter().rev().find(|(_, id)| !self.has_returned(*id));
            let end = last.map_or(0, |(offset, _)| offset + 1).max(copies.earlier_end);
            let left = match group.partitions.get(partition) {
                Some(position) => position.count_unfinished_before(end),
                None => Some(end),
            };
            let Some(left) = left else { return QueuePosition::default() };
            offsets.insert(*partition, end - left..end);
            unfinished += left;
        }
        let ready = group.lag.max(unfinished);
        // Nothing shows whether a client commits before its work or after it.
        let grade = if self.has_late_failure { EvidenceGrade::Contradicted } else { EvidenceGrade::Hint };
        let returned = self.returned.len() as u64;
        QueuePosition {
            ready,
            order: QueueOrder::Offsets(offsets),
            grade,
            returned,
            ..QueuePosition::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::time::from_epoch_seconds;
    use rstest::rstest;

    use super::*;
    use crate::kafka::topic::SharePosition;
    use crate::results::progress::{ConsumerProgress, FailureTime, ProgressSample};

    /// Five copies from offset 10 on.
    fn copies() -> MovedCopies {
        let mut copies = MovedCopies::default();
        (10..15).for_each(|offset| copies.add(0, offset, Some(CopyId(offset))));
        copies
    }

    /// Partition 1 has no copy, and is stuck.
    fn group(commit: i64, end: i64) -> GroupPosition {
        GroupPosition::new(&[(0, 0..end), (1, 0..900)].into(), &[(0, commit), (1, 3)].into())
    }

    /// The certain number, after a first sample in which no record has returned.
    fn count_finished(later: &MovedCopies, group: &GroupPosition) -> u64 {
        let mut progress = ConsumerProgress::new(ProgressSample::default(), FailureTime::default());
        for (second, copies) in [(1, &copies()), (2, later), (3, later)] {
            let sample = ProgressSample { target: copies.to_position(group), retry_queues: Vec::new() };
            progress.record(5, &sample, from_epoch_seconds(second));
        }
        progress.finished().certain
    }

    #[rstest]
    #[case::open_transaction_in_front(9, 15, 0)]
    #[case::read_before_the_copies(10, 10, 0)]
    #[case::partly(12, 15, 2)]
    #[case::marker_or_live_records_behind(15, 40, 5)]
    fn commit_finishes_exactly_the_copies_before_it(
        #[case] commit: i64,
        #[case] end: i64,
        #[case] wanted: u64,
    ) {
        assert_eq!(count_finished(&copies(), &group(commit, end)), wanted);
    }

    #[rstest]
    #[case(&[12, 13, 14], 5)]
    #[case(&[13, 14], 4)]
    fn returned_copies_need_no_commit(#[case] returned: &[u64], #[case] wanted: u64) {
        let mut copies = copies();
        returned.iter().for_each(|offset| copies.add_return(CopyId(*offset)));
        assert_eq!(count_finished(&copies, &group(12, 15)), wanted);
    }

    #[rstest]
    #[case::all_acknowledged(Some(0), 5)]
    #[case::two_in_work(Some(2), 3)]
    #[case::unreported(None, 0)]
    fn lag_of_a_share_group_finishes_copies_behind_its_start(#[case] lag: Option<i64>, #[case] wanted: u64) {
        let shares = [(0, SharePosition { start: 10, lag })].into();
        let group = GroupPosition::of_share_group(&[(0, 0..15)].into(), &shares);
        assert_eq!(count_finished(&copies(), &group), wanted);
    }

    #[rstest]
    #[case::with_its_commit(0, EvidenceGrade::Hint)]
    #[case::from_a_producer_that_does_not_wait(1, EvidenceGrade::Hint)]
    #[case::after_its_commit(2, EvidenceGrade::Contradicted)]
    fn late_return_contradicts_the_commits(#[case] earlier_reads: usize, #[case] wanted: EvidenceGrade) {
        let mut copies = copies();
        (0..earlier_reads).for_each(|_| copies.on_returns_read(&group(15, 15)));
        copies.add_return(CopyId(12));
        assert_eq!(copies.to_position(&group(15, 15)).grade, wanted);
    }

    #[test]
    fn records_from_before_a_restart_count_as_copies_and_later_ones_do_not() {
        let mut copies = MovedCopies::default();
        copies.add_earlier(&group(12, 15));
        let wanted = QueueOrder::Offsets([(0, 12..15), (1, 3..900)].into());
        assert_eq!(copies.to_position(&group(12, 40)).order, wanted);
    }

    #[test]
    fn forgotten_copies_stay_unfinished() {
        let mut copies = MovedCopies::default();
        for offset in 0..MAX_COPIES_PER_PARTITION as u64 + 2 {
            copies.add(0, offset, Some(CopyId(offset)));
            copies.add_return(CopyId(offset));
        }
        assert_eq!(copies.to_position(&group(0, 999)).order, QueueOrder::Offsets([(0, 0..2)].into()));
    }
}
