//! A test or a pause lets the groups that have begun move whole: a part that fails would come back behind the rest.

use std::collections::HashSet;

use super::{FailureGuard, GuardState};
use crate::selection::message_groups::GroupKey;

#[derive(Debug, Default)]
pub(super) struct BegunGroups {
    /// Includes those of earlier passes, so that a repeat completes the groups of an interrupted test.
    groups: HashSet<GroupKey>,
    /// The messages that the current test has admitted.
    admitted: u64,
    /// Whether the current pass has left a group for later.
    has_deferred: bool,
}

impl BegunGroups {
    pub(super) fn begin_test(&mut self) {
        self.admitted = 0;
    }

    pub(super) fn begin_pass(&mut self) {
        self.has_deferred = false;
    }

    pub(super) fn extend(&mut self, group: Option<GroupKey>) {
        self.groups.extend(group);
    }

    pub(super) fn admit(&mut self, group: GroupKey, test_messages: u64) -> bool {
        if self.admitted < test_messages {
            self.groups.insert(group);
        }
        let is_admitted = self.groups.contains(&group);
        self.admitted += u64::from(is_admitted);
        self.has_deferred |= !is_admitted;
        is_admitted
    }
}

impl FailureGuard {
    pub(super) fn moves_groups(&self) -> bool {
        !self.begun_groups.groups.is_empty()
    }

    /// Takes the end of a read, and returns whether other groups wait for a verdict. If none does, the count at the
    /// end of the run reports the returns.
    pub(super) fn complete_groups(&mut self) -> bool {
        if self.begun_groups.has_deferred {
            self.state = match self.state {
                GuardState::CompletingGroups => GuardState::CountingSample,
                _ => GuardState::Testing { unsent: 0 },
            };
        }
        self.begun_groups.has_deferred
    }
}
