//! The message groups of a test. They move whole, because a part that fails would come back behind the rest.

use std::collections::HashSet;

use super::{GuardState, GuardStateMachine};
use crate::replay::message_groups::GroupKey;
use crate::replay::run::RunGuard;

#[derive(Debug, Default)]
pub(super) struct TestGroups {
    /// Includes those of earlier tests, so that a repeat completes the groups of an interrupted test.
    groups: HashSet<GroupKey>,
    /// The messages that the current test has admitted.
    admitted: u64,
    /// Whether the current pass has left a group for later.
    has_deferred: bool,
}

impl TestGroups {
    pub(super) fn begin_test(&mut self) {
        self.admitted = 0;
    }

    pub(super) fn begin_pass(&mut self) {
        self.has_deferred = false;
    }

    fn admit(&mut self, group: GroupKey, test_messages: u32) -> bool {
        if self.admitted < u64::from(test_messages) {
            self.groups.insert(group);
        }
        let is_admitted = self.groups.contains(&group);
        self.admitted += u64::from(is_admitted);
        self.has_deferred |= !is_admitted;
        is_admitted
    }
}

impl GuardStateMachine {
    pub(in crate::replay::engine) fn tests_groups(&self) -> bool {
        !self.test_groups.groups.is_empty()
    }

    /// Whether a selected message may move in this pass. A test takes only the groups of its first messages.
    pub(in crate::replay::engine) fn admit(&mut self, group: GroupKey, guard: &RunGuard) -> bool {
        !matches!(self.state, GuardState::Testing { .. })
            || self.test_groups.admit(group, guard.canary.messages.max(1))
    }

    /// Takes the end of a read, and returns whether other groups wait for its test. If none does, the count at the
    /// end of the run judges the test.
    pub(in crate::replay::engine) fn complete_test_groups(&mut self) -> bool {
        if self.test_groups.has_deferred {
            self.state = GuardState::Testing { unsent: 0 };
        }
        self.test_groups.has_deferred
    }
}
