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

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    /// A group of `seen` messages, of which the discard takes the first ones, and a group that it leaves.
    fn groups(seen: u64, discarded: u64) -> DiscardedGroups {
        let mut groups = DiscardedGroups::default();
        (0..seen).for_each(|number| groups.add("affected".to_owned(), number < discarded));
        groups.add("other".to_owned(), false);
        groups
    }

    #[rstest]
    #[case::nothing(3, 0, false, false)]
    #[case::whole_group(3, 3, false, false)]
    #[case::part_of_a_group(3, 2, false, true)]
    #[case::group_with_unseen_messages(VISIBLE_MESSAGES, VISIBLE_MESSAGES, false, true)]
    #[case::unseen_messages_are_included(VISIBLE_MESSAGES, VISIBLE_MESSAGES, true, false)]
    fn discard_that_can_leave_a_part_of_a_group_gets_a_warning(
        #[case] seen: u64,
        #[case] discarded: u64,
        #[case] covers_unseen: bool,
        #[case] has_warning: bool,
    ) {
        assert_eq!(groups(seen, discarded).finding(seen + 1, false, covers_unseen).is_some(), has_warning);
    }

    #[test]
    fn limit_or_message_without_a_known_group_can_split_any_group() {
        assert!(groups(3, 3).finding(4, true, false).is_some());
        assert!(groups(3, 3).finding(5, false, false).is_some());
    }
}
