//! Whether a discard leaves parts of the groups of a FIFO queue. A restore can't undo that in order.

use std::collections::BTreeMap;

use super::finding::PreflightFinding;
use super::groups::VISIBLE_MESSAGES;
use crate::selection::message_groups::GroupKey;

#[derive(Default)]
struct GroupCounts {
    seen: u64,
    discarded: u64,
}

/// The size of a read limits the number of groups.
#[derive(Default)]
pub(super) struct DiscardedGroups(BTreeMap<GroupKey, GroupCounts>);

impl DiscardedGroups {
    pub(super) fn add(&mut self, key: GroupKey, is_discarded: bool) {
        let group = self.0.entry(key).or_default();
        group.seen += 1;
        group.discarded += u64::from(is_discarded);
    }

    /// `examined` includes the messages that were counted without their group.
    pub(super) fn finding(&self, examined: u64, is_limited: bool) -> Option<PreflightFinding> {
        let seen: u64 = self.0.values().map(|group| group.seen).sum();
        let may_leave_any = is_limited || seen < examined;
        let mut affected = self.0.values().filter(|group| group.discarded > 0);
        let message = "parts of the affected message groups may stay in the queue. A restore would put the \
            discarded messages behind them, out of order";
        affected
            .any(|group| may_leave_any || group.discarded < group.seen || group.seen >= VISIBLE_MESSAGES)
            .then(|| PreflightFinding::warning("GroupPartlyDiscarded", message.to_owned()))
    }
}
