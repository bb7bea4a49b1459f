//! The consumer groups of a topic, and how far they have read.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use redrive_dead_letter::topic_names::is_same_group;
use redrive_topology::routes::notes::list_names;

use crate::results::progress::{EvidenceGrade, QueueOrder, QueuePosition};

/// All numbers count offsets, which include the markers of transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupPosition {
    pub lag: u64,
    /// The sum of the committed offsets.
    pub consumed: u64,
    pub partitions: BTreeMap<i32, PartitionPosition>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PartitionPosition {
    /// From the commit, or else from the first record, to the high watermark.
    pub unread: Range<u64>,
    /// Without one, `auto.offset.reset` decides where a consumer starts. That includes a commit whose record has expired.
    pub has_commit: bool,
    /// The unfinished offsets. `None` if the broker does not report them for a share group.
    pub lag: Option<u64>,
}

/// The stored start of a share group omits its last acknowledgements, which only its lag includes.
#[derive(Clone, Copy, Debug)]
pub struct SharePosition {
    /// Negative until the group has acknowledged a record.
    pub start: i64,
    pub lag: Option<i64>,
}

impl PartitionPosition {
    /// An upper bound. `end` can be newer than this position.
    pub(super) fn count_unfinished_before(&self, end: u64) -> Option<u64> {
        let behind_start = end.saturating_sub(self.unread.start);
        if behind_start == 0 {
            return Some(0);
        }
        Some(behind_start.min(self.lag? + end.saturating_sub(self.unread.end)))
    }
}

impl From<GroupPosition> for QueuePosition {
    fn from(group: GroupPosition) -> Self {
        let mut offsets = BTreeMap::new();
        for (partition, position) in group.partitions {
            let end = position.unread.end;
            let Some(left) = position.count_unfinished_before(end) else { return Self::default() };
            offsets.insert(partition, end - left..end);
        }
        Self {
            ready: group.lag,
            order: QueueOrder::Offsets(offsets),
            grade: EvidenceGrade::Hint,
            ..Self::default()
        }
    }
}

impl GroupPosition {
    /// A partition without a commit counts as unread.
    pub fn new(ranges: &BTreeMap<i32, Range<i64>>, committed: &BTreeMap<i32, i64>) -> Self {
        let mut position = Self::default();
        for (partition, range) in ranges {
            let commit = committed.get(partition).copied();
            let next = commit.unwrap_or_default();
            let unread = next.max(range.start).unsigned_abs()..range.end.unsigned_abs();
            let lag = unread.end.saturating_sub(unread.start);
            position.lag += lag;
            position.consumed += u64::try_from(next).unwrap_or_default();
            let has_commit = commit >= Some(range.start);
            position.partitions.insert(*partition, PartitionPosition { unread, has_commit, lag: Some(lag) });
        }
        position
    }

    pub fn of_share_group(ranges: &BTreeMap<i32, Range<i64>>, shares: &BTreeMap<i32, SharePosition>) -> Self {
        let starts = shares.iter().map(|(partition, share)| (*partition, share.start)).collect();
        let mut group = Self::new(ranges, &starts);
        for (partition, share) in shares.iter().filter(|(_, share)| share.start >= 0) {
            let Some(position) = group.partitions.get_mut(partition) else { continue };
            let behind_start = position.lag.unwrap_or_default();
            position.lag = share.lag.map(|lag| lag.unsigned_abs().min(behind_start));
            let acknowledged = behind_start - position.lag.unwrap_or(behind_start);
            group.lag -= acknowledged;
            group.consumed += acknowledged;
        }
        group
    }

    /// `None` asks about any partition.
    pub fn lacks_commit(&self, partition: Option<i32>) -> bool {
        match partition {
            Some(partition) => self.partitions.get(&partition).is_none_or(|position| !position.has_commit),
            None => self.partitions.values().any(|position| !position.has_commit),
        }
    }
}

/// A group that has committed offsets for a topic, or whose members subscribe to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadingGroup {
    pub name: String,
    /// `None` for a share group, whose members are not counted.
    pub members: Option<u64>,
    /// A hash that changes with the members. `None` without members, and during a rebalance.
    pub stable_members: Option<u64>,
    pub position: GroupPosition,
}

impl ReadingGroup {
    /// A group that has read only what both have read.
    fn slowest_with(mut self, other: Self) -> Self {
        self.members = self.members.into_iter().chain(other.members).min();
        self.stable_members =
            self.stable_members.zip(other.stable_members).map(|(own, other)| own.wrapping_add(other));
        self.position.lag = self.position.lag.max(other.position.lag);
        for (own, other) in self.position.partitions.values_mut().zip(other.position.partitions.into_values())
        {
            own.unread.start = own.unread.start.min(other.unread.start);
            own.has_commit &= other.has_commit;
            own.lag = own.lag.zip(other.lag).map(|(own, other)| own.max(other));
        }
        self
    }
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ReadingGroups {
    pub groups: Vec<ReadingGroup>,
    /// False if ACLs may hide further groups.
    pub is_complete: bool,
    /// The position of a group that has read nothing.
    pub unread: GroupPosition,
}

impl ReadingGroups {
    /// Their names, and which of them are stopped.
    pub fn describe(&self) -> String {
        let all = list_names(self.groups.iter().map(|group| &group.name));
        let stopped = self.groups.iter().filter(|group| group.members == Some(0));
        match list_names(stopped.map(|group| &group.name)).as_str() {
            "" => all,
            stopped => format!("{all}; without members: {stopped}"),
        }
    }

    /// The group whose lag counts as the topic's depth: the slowest of the `failed` groups, else the slowest running
    /// group, else the one that has read the most. An abandoned group would otherwise hide all progress. `None` if it is
    /// unknown.
    pub fn followed(&self, failed: &BTreeSet<String>) -> Option<ReadingGroup> {
        let running = self.groups.iter().filter(|group| group.members != Some(0));
        // A group can have old commits under its name, and run with the suffix of a retry topic.
        let own = failed.iter().flat_map(|name| {
            let runs = running.clone().any(|group| is_same_group(name, &group.name));
            let same = self.groups.iter().filter(|group| is_same_group(name, &group.name));
            same.filter(move |group| !runs || group.members != Some(0))
        });
        let own = own.cloned().reduce(ReadingGroup::slowest_with);
        if let Some(group) = own.or_else(|| running.max_by_key(|group| group.position.lag).cloned()) {
            return Some(group);
        }
        let stopped = self.groups.iter().min_by_key(|group| group.position.lag).cloned();
        let position = self.unread.clone();
        let absent = ReadingGroup { name: String::new(), members: Some(0), stable_members: None, position };
        self.is_complete.then(|| stopped.unwrap_or(absent))
    }

    /// Includes the stopped groups.
    pub fn slowest_of_all(&self) -> Option<ReadingGroup> {
        self.groups.iter().cloned().reduce(ReadingGroup::slowest_with)
    }
}
