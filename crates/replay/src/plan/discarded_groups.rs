//! Whether a discard leaves parts of the groups of a FIFO queue. A restore can't undo that in order.

use std::collections::BTreeMap;

use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::groups::{SeenGroups, VISIBLE_MESSAGES};

#[derive(Default)]
struct GroupCounts {
    seen: u64,
    discarded: u64,
}

/// The size of a read limits the number of groups.
#[derive(Default)]
pub(super) struct DiscardedGroups(BTreeMap<String, GroupCounts>);

impl DiscardedGroups {
    pub(super) fn add(&mut self, name: String, is_discarded: bool) {
        let group = self.0.entry(name).or_default();
        group.seen += 1;
        group.discarded += u64::from(is_discarded);
    }

    /// The affected groups, if the discard takes all that a read can see of one.
    pub(super) fn to_planned(&self) -> Option<SeenGroups> {
        let affected = self.0.iter().filter(|(_, group)| group.discarded > 0);
        let has_long_group = self.0.values().any(|group| group.discarded >= VISIBLE_MESSAGES);
        has_long_group
            .then(|| SeenGroups::of_discard(affected.map(|(name, group)| (name.clone(), group.seen))))
    }

    /// `examined` includes the messages that were counted without their group.
    pub(super) fn finding(&self, examined: u64, is_limited: bool, covers_unseen: bool) -> Option<Finding> {
        let seen: u64 = self.0.values().map(|group| group.seen).sum();
        let may_leave_any = is_limited || seen < examined && !covers_unseen;
        let mut affected = self.0.values().filter(|group| group.discarded > 0);
        let message = "parts of the affected message groups may stay in the queue. A restore would put the \
            discarded messages behind them, out of order";
        affected
            .any(|group| {
                may_leave_any
                    || group.discarded < group.seen
                    || group.seen >= VISIBLE_MESSAGES && !covers_unseen
            })
            .then(|| Finding::warning(FindingCode::GroupPartlyDiscarded, message))
    }
}
