//! The consumer groups of a topic, and how far they have read.

use std::collections::BTreeMap;
use std::ops::Range;

use redrive_topology::routes::notes::list_names;

use crate::results::progress::{QueueOrder, QueuePosition};

/// All numbers count offsets, which include the markers of transactions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct GroupPosition {
    pub lag: u64,
    /// The sum of the committed offsets.
    pub consumed: u64,
    pub uncommitted: BTreeMap<i32, Range<u64>>,
}

impl From<GroupPosition> for QueuePosition {
    fn from(group: GroupPosition) -> Self {
        Self { ready: group.lag, order: QueueOrder::Offsets(group.uncommitted), ..Self::default() }
    }
}

impl GroupPosition {
    /// A partition without a commit counts as unread.
    pub fn new(ranges: &BTreeMap<i32, Range<i64>>, committed: &BTreeMap<i32, i64>) -> Self {
        let mut position = Self::default();
        for (partition, range) in ranges {
            let next = committed.get(partition).copied().unwrap_or_default();
            position.lag += u64::try_from(range.end - next.max(range.start)).unwrap_or_default();
            position
                .uncommitted
                .insert(*partition, next.max(range.start).unsigned_abs()..range.end.unsigned_abs());
            position.consumed += u64::try_from(next).unwrap_or_default();
        }
        position
    }
}

/// A group that has committed offsets for a topic, or whose members subscribe to it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReadingGroup {
    pub name: String,
    /// `None` for a share group, whose members are not counted.
    pub members: Option<u64>,
    pub position: GroupPosition,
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

    /// The group whose lag counts as the topic's depth: the user's `own`, else the slowest running group, else the one
    /// that has read the most. An abandoned group would otherwise hide all progress. `None` if it is unknown.
    pub fn watched(&self, own: Option<&str>) -> Option<ReadingGroup> {
        let own = self.groups.iter().find(|group| Some(group.name.as_str()) == own);
        let running = self.groups.iter().filter(|group| group.members != Some(0));
        if let Some(group) = own.or_else(|| running.max_by_key(|group| group.position.lag)) {
            return Some(group.clone());
        }
        let stopped = self.groups.iter().min_by_key(|group| group.position.lag).cloned();
        let absent = ReadingGroup { name: String::new(), members: Some(0), position: self.unread.clone() };
        self.is_complete.then(|| stopped.unwrap_or(absent))
    }
}
