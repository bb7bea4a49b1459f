//! What the engine does differently on a leased queue.
//!
//! Such a queue has no order to keep, so a pass can end at any time. Its counts are late and approximate, so they
//! decide no result.

use std::time::Duration;

use super::Engine;
use super::event::Tag;
use super::options::DrainedRead;
use super::phase::{AfterPass, EnginePhase};
use crate::results::replay_guard::{DepthCheck, are_too_many};
use crate::selection::message_groups::GroupKey;

impl Engine {
    pub(super) fn is_leased(&self) -> bool {
        self.options.extent.leased().is_some()
    }

    /// Takes a report of the session, for the next step.
    #[doc(hidden)]
    pub fn observe_drained(&mut self, read: DrainedRead) {
        self.pass.on_drained(read);
    }

    /// Takes the publishes whose messages a read has found among the dead letters. The first publish has the number 1.
    #[doc(hidden)]
    pub fn observe_returns(&mut self, publishes: impl IntoIterator<Item = u64>) {
        self.guard.add_returns(publishes);
    }

    /// Takes the group of a selected message before its delivery, if the run moves whole groups.
    #[doc(hidden)]
    pub fn observe_group(&mut self, tag: Tag, group: Option<GroupKey>) {
        self.pass.groups.extend(group.map(|group| (tag, group)));
    }

    /// Takes back a publish that was never sent, because the run or its session ends.
    #[doc(hidden)]
    pub fn withdraw(&mut self, tag: Tag, now: Duration) {
        self.flow.on_refused(tag, &mut self.pass, &self.options, now);
    }

    /// Counts a publish that is repeated although it may have arrived.
    #[doc(hidden)]
    pub fn count_possible_duplicate(&mut self) {
        self.progress.counts.duplicates_possible += 1;
        self.checkpoints.revoke();
    }

    /// The window from which the prefetch follows. A test leases few messages, because each lease has a price.
    pub(super) fn read_window(&self) -> u32 {
        let window = self.controls.pace.window;
        if self.is_leased() && self.guard.is_testing() {
            return window.min(self.controls.guard.canary.messages);
        }
        window
    }

    pub(super) fn on_depth_estimated(&mut self, check: DepthCheck, now: Duration) {
        let guard = &self.controls.guard;
        if self.phase == EnginePhase::Idle {
            let verdict = self.guard.watch_leased(check, &self.pass, guard, now);
            self.apply_verdict(verdict);
        } else if self.phase == EnginePhase::Moving
            && self.guard.trips_on_leases(check, &self.pass, guard, now)
        {
            if self.guard.moves_groups() {
                self.hold_unbegun_groups();
            } else {
                self.begin_settling(AfterPass::Idle, now);
            }
        }
    }

    /// Whether enough messages can come back to pause the run before its waiting messages have moved.
    pub(super) fn can_pause_for_returns(&self) -> bool {
        let waiting = self.flow.waiting.len() as u64;
        self.options.extent.leased().is_some_and(|run| run.failure_time.is_some())
            && !self.guard.is_testing()
            && waiting > 0
            && are_too_many(self.progress.moved() + self.flow.unsettled + waiting, &self.controls.guard)
    }

    /// Records the group of the message that is published next.
    pub(super) fn begin_next_group(&mut self) {
        if let Some(group) = self.flow.waiting.front().and_then(|tag| self.pass.groups.remove(tag)) {
            self.guard.begin_group(group);
        }
    }

    fn hold_unbegun_groups(&mut self) {
        for tag in std::mem::take(&mut self.flow.waiting) {
            if self.pass.groups.get(&tag).is_none_or(|group| self.guard.admit(*group, &self.controls.guard)) {
                self.flow.waiting.push_back(tag);
            } else {
                self.pass.hold(tag, &mut self.outbox);
            }
        }
    }

    /// Whether a test has moved the last messages. The count at the end of the run then replaces its read.
    pub(super) fn has_moved_all_leased(&self, is_read: bool) -> bool {
        self.is_leased() && (self.progress.is_limit_reached(0) || (is_read && !self.pass.is_out_of_memory))
    }
}
