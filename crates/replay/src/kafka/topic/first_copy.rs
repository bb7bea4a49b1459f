//! Decides whether consumers get a record in a partition in which their group has no commit.
//!
//! A consumer with `auto.offset.reset=latest` starts at the end of such a partition whenever it is assigned, and the
//! broker does not show that setting. One record therefore goes first, and stays a dead letter until it has certainly
//! not been skipped.
//!
//! The record is published once the members have been the same for `STARTUP_TIME`. It is confirmed if the same members
//! commit just that record, if the group commits an earlier offset, or if the record fails again. It is published again
//! if the members change, if the first commit may be that of a later record, or after `FIRST_REPEAT_DELAY`.

use std::time::Duration;

use super::groups::PartitionPosition;

/// A member looks up its position within this time after its assignment.
const STARTUP_TIME: Duration = Duration::from_secs(5);

/// A consumer that gets its partition late can skip a copy although the group's members stay the same. Without other
/// traffic it then never commits, so the record is published again after this time, which doubles with each repeat.
/// It must exceed the usual intervals between commits: by default 30 seconds in Kafka Streams, and 60 in Kafka Connect.
const FIRST_REPEAT_DELAY: Duration = Duration::from_secs(75);

/// The period in which a group has the same members, without a rebalance.
#[derive(Clone, Copy, Debug, Default)]
pub struct GroupTerm {
    members: Option<u64>,
    began: Duration,
    last_seen: Duration,
}

impl GroupTerm {
    /// `members` is [`super::ReadingGroup::stable_members`]. Times count from any fixed moment.
    pub fn record(&mut self, members: Option<u64>, now: Duration) {
        if members != self.members {
            *self = Self { members, began: now, last_seen: now };
        }
        self.last_seen = now;
    }

    fn has_started(self) -> bool {
        self.members.is_some() && self.last_seen >= self.began + STARTUP_TIME
    }

    fn continues(self, earlier: Self) -> bool {
        self.members == earlier.members && self.began == earlier.began
    }
}

/// The copy that was last published, and the group at that time.
#[derive(Clone, Copy, Debug)]
pub struct FirstCopy {
    pub offset: u64,
    pub term: GroupTerm,
    /// The earlier copies of its record.
    pub repeats: u32,
}

impl FirstCopy {
    fn is_overdue(self, term: GroupTerm) -> bool {
        let delay = FIRST_REPEAT_DELAY.saturating_mul(2_u32.saturating_pow(self.repeats));
        term.last_seen.saturating_sub(self.term.last_seen) >= delay
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FirstCopyStep {
    Wait,
    /// Publish the record, and ask again.
    Publish,
    /// Consumers have read the copy, or will read it.
    Confirm,
}

impl FirstCopyStep {
    pub fn choose(copy: Option<FirstCopy>, partition: &PartitionPosition, term: GroupTerm) -> Self {
        let PartitionPosition { unread, has_commit, lag } = partition;
        let Some(copy) = copy else {
            return if *has_commit || term.has_started() { Self::Publish } else { Self::Wait };
        };
        let has_same_members = term.continues(copy.term);
        if !has_commit {
            let may_be_skipped = !has_same_members || copy.is_overdue(term);
            return if term.has_started() && may_be_skipped { Self::Publish } else { Self::Wait };
        }
        if unread.start <= copy.offset {
            return Self::Confirm;
        }
        // The end was read before the publish.
        if unread.end <= copy.offset {
            return Self::Wait;
        }
        // A consumer that has skipped the copy commits after a later record, or commits the position of its start.
        let is_commit_of_copy = unread.end == copy.offset + 1 && *lag == Some(0) && has_same_members;
        if is_commit_of_copy { Self::Confirm } else { Self::Publish }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::FirstCopyStep::{Confirm, Publish, Wait};
    use super::*;
    use crate::kafka::topic::GroupPosition;

    /// Each letter is the members during five seconds, and `-` a rebalance.
    fn term(history: &str) -> GroupTerm {
        let mut term = GroupTerm::default();
        for (step, members) in (0..).zip(history.bytes()) {
            term.record((members != b'-').then_some(members.into()), STARTUP_TIME * step);
        }
        term
    }

    fn choose(copy: Option<FirstCopy>, commit: Option<i64>, end: i64, history: &str) -> FirstCopyStep {
        let commits = commit.map(|offset| (0, offset)).into_iter().collect();
        let group = GroupPosition::new(&[(0, 3..end)].into(), &commits);
        FirstCopyStep::choose(copy, &group.partitions[&0], term(history))
    }

    #[rstest]
    #[case::no_members(None, "--", Wait)]
    #[case::starting(None, "-a", Wait)]
    #[case::started(None, "-aa", Publish)]
    #[case::committed(Some(7), "-", Publish)]
    #[case::commit_of_expired_records(Some(2), "-", Wait)]
    fn record_waits_for_a_commit_or_for_members_that_have_started(
        #[case] commit: Option<i64>,
        #[case] history: &str,
        #[case] wanted: FirstCopyStep,
    ) {
        assert_eq!(choose(None, commit, 7, history), wanted);
    }

    #[rstest]
    #[case::in_work(None, 8, "aaaa", Wait)]
    #[case::connect_commits_once_a_minute(None, 8, &"a".repeat(15), Wait)]
    #[case::no_commit_for_long(None, 8, &"a".repeat(17), Publish)]
    #[case::handled(Some(8), 8, "aaa", Confirm)]
    #[case::outdated_end(Some(8), 7, "aaa", Wait)]
    #[case::commit_in_front(Some(7), 9, "aa-b", Confirm)]
    #[case::restarting(None, 8, "aa-b", Wait)]
    #[case::restarted(None, 8, "aa-bb", Publish)]
    #[case::rebalanced(None, 8, "aa-aa", Publish)]
    #[case::new_member_commits_its_start(Some(8), 8, "aa-b", Publish)]
    #[case::slow_starter_commits_a_later_record(Some(9), 9, "aaa", Publish)]
    fn copy_that_may_have_been_skipped_is_published_again(
        #[case] commit: Option<i64>,
        #[case] end: i64,
        #[case] history: &str,
        #[case] wanted: FirstCopyStep,
    ) {
        assert_eq!(
            choose(Some(FirstCopy { offset: 7, term: term("aa"), repeats: 0 }), commit, end, history),
            wanted
        );
    }
}
