//! The end of a pass: its messages in flight settle, and the held ones are requeued.

use jiff::Timestamp;
use redrive_dead_letter::time::TimestampExt;

use super::pass::ConsumerState;
use super::queue_checks::QueueChecks;
use super::{CONFIRM_TIMEOUT, Engine, EngineCommand, EnginePhase, PassEnd, PassNotice, PassPermit};

/// How long a pass may take to end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Haste {
    /// Another pass can follow, so this one waits until consumers have finished the copies of its kept originals.
    None,
    /// It waits only briefly for consumers.
    RunEnds,
    /// It waits for no slow confirms either.
    UserWaits,
}

impl Engine {
    /// Publishes no further message in this pass, and ends it.
    pub(crate) fn end_early(&mut self, haste: Haste, permit: &PassPermit, now: Timestamp) {
        self.haste = self.haste.max(haste);
        match self.phase {
            EnginePhase::Opening(_) => self.phase = EnginePhase::Idle,
            EnginePhase::Moving => {
                let end = self.reached_end(permit).unwrap_or(PassEnd::Interrupted);
                self.begin_settling(end, permit, now);
            }
            EnginePhase::Settling(..) => self.settle(permit, now),
            EnginePhase::Idle | EnginePhase::Requeueing(..) => {}
        }
    }

    pub(super) fn begin_settling(&mut self, end: PassEnd, permit: &PassPermit, now: Timestamp) {
        self.phase = EnginePhase::Settling(end, now.plus(CONFIRM_TIMEOUT));
        self.settle(permit, now);
    }

    /// Waits for the messages in flight, then requeues the held ones. At the time limit it closes the connections
    /// instead, which can duplicate the messages in flight.
    pub(super) fn settle(&mut self, permit: &PassPermit, now: Timestamp) {
        self.flow.hold_waiting(&mut self.pass, &mut self.outbox);
        self.wait_for_copies(now);
        self.advance_flow(now);
        let window = self.rate.pace().window;
        self.pass.advance_consumer(self.flow.is_settled(), &self.progress, window, &mut self.outbox);
        if self.pass.consumer.state == ConsumerState::Active || !self.flow.kept.is_empty() {
            self.check_queues(permit.check_interval, now);
        }
        let EnginePhase::Settling(end, until) = self.phase.clone() else { return };
        if self.pass.consumer.state == ConsumerState::Cancelled && self.flow.is_settled() {
            let mut requeues = self.pass.ledger.requeue_commands();
            if requeues.is_empty() && self.leftovers.unproven > 0 {
                // The session proves its acknowledgements when it closes a channel.
                requeues.push(EngineCommand::Requeue { channel: 0, messages: 0 });
            }
            if requeues.is_empty() {
                return self.end_pass(end);
            }
            self.outbox.commands.extend(requeues);
            self.phase = EnginePhase::Requeueing(end, self.outbox.request(EngineCommand::Flush));
        } else if self.outbox.is_due(until.max(self.pass.last_read.plus(CONFIRM_TIMEOUT)), now) {
            self.outbox.push(EngineCommand::Close);
            self.on_connection_lost(now);
        }
    }

    pub(super) fn end_pass(&mut self, end: PassEnd) {
        self.pass.on_requeued(&mut self.progress);
        self.phase = EnginePhase::Idle;
        self.checks.discard_pending();
        self.outbox.notify(PassNotice::Ended(end));
    }

    /// Saves a checkpoint without messages in flight, because the next pass may be far off.
    pub(crate) fn save_between_passes(&mut self) {
        self.checkpoints.save_settled(&self.progress, &mut self.outbox);
    }

    /// Restarts the time limits for confirms.
    pub(super) fn extend_timeouts(&mut self, now: Timestamp) {
        if self.haste == Haste::UserWaits {
            return;
        }
        if let EnginePhase::Settling(_, until) = &mut self.phase {
            *until = now.plus(CONFIRM_TIMEOUT);
        }
        self.flow.on_unblocked(now);
    }

    /// The broker has requeued all unacknowledged messages. Unsettled ones may be in the target as well.
    pub(super) fn on_connection_lost(&mut self, now: Timestamp) {
        self.has_lock = false;
        self.checks = QueueChecks::default();
        self.outbox.notify(PassNotice::ConnectionLost);
        let end = match &self.phase {
            EnginePhase::Moving | EnginePhase::Settling(PassEnd::Complete { .. }, _) => PassEnd::Interrupted,
            EnginePhase::Settling(end, _) | EnginePhase::Requeueing(end, _) => end.clone(),
            EnginePhase::Idle | EnginePhase::Opening(_) => return,
        };
        self.connection_problem = Some("the connection to the broker was lost: connecting again".to_owned());
        self.progress.counts.duplicates_possible += self.flow.unsettled;
        let unflushed = self.flow.reset();
        self.leftovers.on_connection_lost(self.depth_state(now).expected + unflushed.total());
        self.progress.counts.beyond_fence += self.progress.estimate.take_newer(unflushed.may_be_newer);
        self.pass.on_connection_lost(unflushed.total(), &mut self.progress);
        self.checkpoints.revoke();
        self.checkpoints.backoff.reset();
        self.phase = EnginePhase::Idle;
        self.outbox.notify(PassNotice::Ended(end));
    }
}
