//! A pass while it publishes.

use std::collections::HashSet;
use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::{Engine, EngineCommand, EnginePhase, PassEnd, PassNotice, Tag};
use crate::selection::message_groups::GroupKey;

/// What the policies of a run permit in one step.
#[derive(Debug)]
pub(crate) struct PassPermit {
    /// How many more messages of each part may be published.
    pub(crate) room: Vec<u64>,
    /// The window from which the prefetch follows.
    pub(crate) read_window: u32,
    /// Whether the consumer outlasts the selected messages, to receive those that fail again.
    pub(crate) awaits_returns: bool,
    /// Replaces the usual interval between checks of the queues.
    pub(crate) check_interval: Option<Duration>,
    pub(crate) max_unroutable: u32,
}

impl Engine {
    /// Takes all steps of the open pass that are possible now.
    pub(crate) fn advance(&mut self, permit: &mut PassPermit, now: Timestamp) {
        match self.phase {
            EnginePhase::Moving => self.move_messages(permit, now),
            EnginePhase::Settling(..) => self.settle(permit, now),
            EnginePhase::Idle | EnginePhase::Opening(_) | EnginePhase::Requeueing(..) => {}
        }
    }

    /// Lets the driver drop the content of a message that no policy admits.
    pub(crate) fn forget(&mut self, tag: Tag) {
        self.outbox.push(EngineCommand::Forget(tag));
    }

    /// Leaves the waiting messages of these groups to a later pass.
    pub(crate) fn hold_groups(&mut self, mut is_held: impl FnMut(GroupKey) -> bool) {
        if self.pass.groups.is_empty() {
            return;
        }
        for tag in std::mem::take(&mut self.flow.waiting) {
            match self.pass.groups.get(&tag).is_some_and(|group| is_held(*group)) {
                true => self.pass.hold(tag, &mut self.outbox),
                false => self.flow.waiting.push_back(tag),
            }
        }
    }

    /// Leaves these messages in the queue, unless they are published already.
    pub(crate) fn hold_waiting(&mut self, tags: &HashSet<Tag>) {
        for tag in std::mem::take(&mut self.flow.waiting) {
            match tags.contains(&tag) {
                true => self.pass.hold(tag, &mut self.outbox),
                false => self.flow.waiting.push_back(tag),
            }
        }
    }

    fn move_messages(&mut self, permit: &mut PassPermit, now: Timestamp) {
        // The broker closes a channel at the consumer timeout. Half of the time is left for settling.
        let timeout = self.progress.limits.consumer_timeout;
        if timeout.is_some_and(|timeout| self.outbox.is_due(self.pass.began.plus(timeout / 2), now)) {
            return self.begin_settling(self.renewal(), permit, now);
        }
        self.check_queues(permit.check_interval, now);
        self.advance_flow(now);
        while let Some(&tag) = self.flow.waiting.front() {
            let label = self.pass.ledger.slot(tag).map(|slot| slot.label).unwrap_or_default();
            let room = &mut permit.room[usize::from(label.part)];
            if *room == 0 || !self.may_publish(now) {
                break;
            }
            *room -= 1;
            self.flow.publish_next(&mut self.pass, &mut self.outbox, now);
            self.checkpoints.on_publish();
            self.progress.started.get_or_insert(now);
            self.outbox.notify(PassNotice::Published(label, self.pass.groups.remove(&tag)));
            // Consumers finish it with the copy that they have got.
            if label.is_further_copy {
                self.progress.confirmed += 1;
                self.outbox.notify(PassNotice::Confirmed(label));
            }
        }
        // No confirm follows a discard.
        self.flow.record(self.rate.pace().window, &mut self.outbox, now);
        self.pass.awaits_returns = permit.awaits_returns && !self.flow.waiting.is_empty();
        if self.pass.is_drained(self.flow.waiting.is_empty() && self.flow.is_settled()) {
            self.pass.cancel(&mut self.outbox);
        }
        self.pass.advance_consumer(false, &self.progress, permit.read_window, &mut self.outbox);
        if let Some(end) = self.reached_end(permit) {
            self.begin_settling(end, permit, now);
        }
    }

    pub(super) fn advance_flow(&mut self, now: Timestamp) {
        let timed_out = self.flow.time_out(&mut self.pass, &mut self.outbox, now);
        if timed_out > 0 {
            self.progress.counts.duplicates_possible += timed_out;
            self.checkpoints.revoke();
        }
        let window = self.rate.pace().window;
        self.flow.record(window, &mut self.outbox, now);
        self.flow.acknowledge(window, &mut self.pass, &mut self.outbox, now);
    }

    /// Whether the next message may be published now. If so, it is counted against the rate limit.
    fn may_publish(&mut self, now: Timestamp) -> bool {
        let backoff = self.backoffs().into_iter().map(|backoff| backoff.at).max().unwrap_or_default();
        let is_possible = self.outbox.is_due(backoff, now)
            && !self.flow.is_blocked
            && self.flow.unsettled < self.checkpoints.window(self.rate.pace())
            && !self.progress.is_limit_reached(self.flow.unsettled);
        if !is_possible {
            return false;
        }
        if self.rate.between_batches() {
            let state = self.depth_state(now);
            let lasts = self.rate.batch_lasts(now);
            let may_begin = self.outbox.is_due(self.rate.due(now), now)
                && self.checks.permit_batch(state, lasts, &mut self.outbox)
                && self.has_checkpoint(now);
            if !may_begin {
                return false;
            }
            if self.rate.open_batch(now) {
                self.checks.on_batch_start();
            }
        } else if !self.has_checkpoint(now) {
            return false;
        }
        let has_turn = self.rate.take(now);
        if !has_turn {
            self.outbox.wake_at(self.rate.due(now));
        }
        has_turn
    }

    fn has_checkpoint(&mut self, now: Timestamp) -> bool {
        let unsettled = self.flow.unsettled;
        self.checkpoints.permit_publish(&self.progress, self.rate.pace(), unsettled, &mut self.outbox, now)
    }

    /// The end of a pass that can move no further message.
    pub(super) fn reached_end(&mut self, permit: &PassPermit) -> Option<PassEnd> {
        if self.pass.counts.unroutable >= u64::from(permit.max_unroutable.max(1)) {
            return Some(PassEnd::Unroutable);
        }
        let is_at_limit = self.progress.is_limit_reached(0);
        let is_read = self.pass.is_read() && self.flow.waiting.is_empty();
        if self.flow.unsettled > 0 || !(is_at_limit || is_read) {
            None
        } else if !is_at_limit && self.pass.is_out_of_memory {
            Some(self.renewal())
        } else {
            Some(PassEnd::Complete {
                outcome: self.pass.finish(is_at_limit, &mut self.progress),
                is_at_limit,
            })
        }
    }

    /// The end of a pass that has run out of time or memory. If only unroutable messages have used it up, the next pass
    /// would end the same way.
    fn renewal(&self) -> PassEnd {
        match self.pass.counts.acked == 0 && self.pass.counts.unroutable > 0 {
            true => PassEnd::Unroutable,
            false => PassEnd::Interrupted,
        }
    }
}
