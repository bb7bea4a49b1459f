//! Counts messages by their group, in bounded memory. Pure.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use redrive_dead_letter::message::Message;
use redrive_resources::Bucket;

use super::report::CountsBy;

const MAX_COUNTED_GROUPS: usize = 10_000;
const MAX_SHOWN_GROUPS: usize = 10;

#[derive(Default)]
pub(super) struct GroupCounts {
    by_group: BTreeMap<String, i64>,
    total: i64,
}

impl GroupCounts {
    pub(super) fn add(&mut self, message: &Message) {
        let Some(group) = message.origin.group() else { return };
        self.total += 1;
        if self.by_group.len() < MAX_COUNTED_GROUPS || self.by_group.contains_key(group) {
            *self.by_group.entry(group.to_owned()).or_default() += 1;
        }
    }

    /// `None` if no message has a group.
    pub(super) fn into_counts(self, has_seen_all: bool) -> Option<CountsBy> {
        let mut values =
            Vec::from_iter(self.by_group.into_iter().map(|(value, count)| Bucket { value, count }));
        values.sort_by_key(|bucket| Reverse(bucket.count));
        values.truncate(MAX_SHOWN_GROUPS);
        let others = self.total - values.iter().map(|bucket| bucket.count).sum::<i64>();
        values.extend((others > 0).then(|| Bucket { value: Bucket::ALL_OTHERS.to_owned(), count: others }));
        (self.total > 0).then(|| CountsBy {
            by: "message group".to_owned(),
            header: None,
            at_least: !has_seen_all,
            values,
        })
    }
}
