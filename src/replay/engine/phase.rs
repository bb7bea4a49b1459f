//! The phases of a run: opening, moving, settling, resting, ending.

use std::time::Duration;

use super::event::{CommandNumber, EngineCommand};
use super::ledger::Ledger;
use super::pass::ReadingState;
use super::{Engine, PATIENCE};
use crate::replay::outcome::{ReplayOutcome, RunEnd};

/// What a run is about.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum EnginePhase {
    /// Nothing is read; the queue is being opened, or will be.
    Closed { opening: bool },
    /// A pass is under way.
    Moving,
    /// Nothing more is published, and messages in flight have until this time to settle.
    Settling(AfterPass, Duration),
    /// What was held is being returned, and this flush makes sure of it.
    Returning(AfterPass, CommandNumber),
    /// Nothing is held, on purpose.
    Resting,
    /// The last checkpoint is being kept.
    Parting(RunEnd, CommandNumber),
    /// Nothing more happens.
    Over,
}

/// What comes after a pass.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum AfterPass {
    /// Rest, with nothing held.
    Rest,
    /// The end of the queue: the outcome is what the pass shows.
    Finish,
    /// This end, whatever the pass shows.
    End(ReplayOutcome),
    /// Leave the rest to another worker.
    Leave,
}

impl Engine {
    /// Handles cancellations, holds and deadlines before all other steps.
    pub(super) fn interrupt(&mut self, now: Duration) {
        let Some(next) = self.demanded(now) else { return };
        match &mut self.phase {
            EnginePhase::Moving => self.begin_settling(next, now),
            EnginePhase::Settling(before, _) | EnginePhase::Returning(before, _)
                if next != AfterPass::Rest && !matches!(before, AfterPass::End(_)) =>
            {
                *before = next;
            }
            EnginePhase::Closed { .. } if next == AfterPass::Rest => self.phase = EnginePhase::Resting,
            EnginePhase::Closed { .. } | EnginePhase::Resting if next != AfterPass::Rest => self.end(next),
            _ => {}
        }
    }

    fn demanded(&mut self, now: Duration) -> Option<AfterPass> {
        if self.orders.cancel {
            return Some(AfterPass::End(ReplayOutcome::Cancelled));
        }
        if self.stop {
            return Some(AfterPass::Leave);
        }
        let deadline = self.deadline();
        if deadline <= now {
            return Some(AfterPass::End(ReplayOutcome::DeadlineExceeded));
        }
        self.wake_at(deadline);
        if self.orders.hold.is_some() {
            return Some(AfterPass::Rest);
        }
        self.must_renew(now).then(|| self.renewal())
    }

    /// What comes after a pass that has run out of time or memory: another, unless messages that find no
    /// queue took all of it, as they would of the next, for ever.
    pub(super) fn renewal(&mut self) -> AfterPass {
        if self.pass.acked == 0 && self.pass.unroutable > 0 {
            return AfterPass::End(ReplayOutcome::Unroutable);
        }
        self.renews = true;
        AfterPass::Rest
    }

    /// Whether a pass has lasted so long that all must be returned and read again, before the
    /// broker takes it back with the channel. Half of the time is left for settling.
    fn must_renew(&mut self, now: Duration) -> bool {
        let Some(longest) = self.limits.hold.filter(|_| self.phase == EnginePhase::Moving) else {
            return false;
        };
        let due = self.pass.began + longest / 2;
        if due > now {
            self.wake_at(due);
            return false;
        }
        true
    }

    pub(super) fn rest_or_open(&mut self, now: Duration) {
        if self.orders.hold.is_some() || self.phase == (EnginePhase::Closed { opening: true }) {
            return;
        }
        if self.phase == (EnginePhase::Closed { opening: false }) || self.resume_canary(now) {
            self.phase = EnginePhase::Closed { opening: true };
            self.open();
        }
    }

    pub(super) fn begin_settling(&mut self, next: AfterPass, now: Duration) {
        if self.phase != EnginePhase::Moving {
            return;
        }
        self.phase = EnginePhase::Settling(next, now + PATIENCE);
        self.defer_publishes();
        self.finish_in_flight(now);
    }

    /// Waits for what is under way, but not for ever: then the connections are closed, which
    /// returns everything, and what was under way may be there twice.
    pub(super) fn finish_in_flight(&mut self, now: Duration) {
        self.advance_in_flight(now);
        self.read_on();
        if self.pass.reading == ReadingState::On {
            self.check_queues_each_second(now);
        }
        let EnginePhase::Settling(next, until) = &self.phase else { return };
        let (next, until) = (next.clone(), (*until).max(self.pass.last_read + PATIENCE));
        if self.pass.reading == ReadingState::Off && self.flow.is_settled() {
            let returns = self.ledger.returns();
            if returns.is_empty() {
                self.after_pass(next, now);
            } else {
                let order = self.next_order();
                self.phase = EnginePhase::Returning(next, order);
                self.out.extend(returns);
                self.out.push(EngineCommand::Flush(order));
            }
        } else if until <= now {
            self.out.push(EngineCommand::Close);
            self.lost(now);
        } else {
            self.wake_at(until);
        }
    }

    pub(super) fn everything_returned(&mut self, order: CommandNumber, now: Duration) {
        match &self.phase {
            EnginePhase::Returning(next, flush) if *flush == order => {
                let next = next.clone();
                self.after_pass(next, now);
            }
            _ => {}
        }
    }

    fn after_pass(&mut self, next: AfterPass, now: Duration) {
        self.back = self.ledger.unacked();
        self.fence_estimate.returned(&self.pass);
        self.ledger = Ledger::default();
        if next == AfterPass::Rest {
            self.pause_canary(now);
            self.phase = EnginePhase::Resting;
            self.keep_settled();
            self.rest_or_open(now);
        } else {
            self.end(next);
        }
    }

    /// Everything unacknowledged is back in the queue. What was under way may be there twice,
    /// and what was acknowledged last may be gone or not.
    pub(super) fn lost(&mut self, now: Duration) {
        if !matches!(self.phase, EnginePhase::Moving | EnginePhase::Settling(..) | EnginePhase::Returning(..))
        {
            return;
        }
        self.reconnects = true;
        self.counts.duplicates_possible += self.flow.open;
        self.checkpoints.use_up();
        let doubtful = self.flow.in_doubt();
        self.counts.beyond_fence += self.fence_estimate.moved(doubtful.beyond);
        self.fence_estimate.cut_off(&self.pass, self.back, doubtful.total());
        self.flow.begin_pass();
        self.checkpoints.begin_pass();
        self.back = self.back.saturating_sub(self.pass.taken) + self.ledger.unacked();
        self.ledger = Ledger::default();
        self.pass.reading = ReadingState::Off;
        self.queue_checks = super::queue_checks::QueueChecks::default();
        self.pause_canary(now);
        let phase = std::mem::replace(&mut self.phase, EnginePhase::Closed { opening: false });
        match phase {
            EnginePhase::Returning(AfterPass::Finish, _) => self.end(AfterPass::Finish),
            EnginePhase::Settling(next, _) | EnginePhase::Returning(next, _) => match next {
                AfterPass::Rest => self.phase = EnginePhase::Resting,
                AfterPass::Finish => {}
                next => self.end(next),
            },
            _ => {}
        }
    }

    /// What was lost would be lost again and again.
    pub(super) fn failed(&mut self, why: String, now: Duration) {
        self.lost(now);
        if matches!(self.phase, EnginePhase::Closed { .. } | EnginePhase::Resting) {
            self.end(AfterPass::End(ReplayOutcome::Failed(why)));
        }
    }

    /// Ends this worker's part, once what it did is kept.
    pub(super) fn end(&mut self, next: AfterPass) {
        if matches!(next, AfterPass::Finish | AfterPass::Rest) {
            self.count_missing();
        }
        let ended = match next {
            AfterPass::Leave => RunEnd::Interrupted,
            AfterPass::End(outcome) => RunEnd::Finished(outcome),
            AfterPass::Finish | AfterPass::Rest => RunEnd::Finished(self.outcome()),
        };
        match self.keep_settled() {
            Some(order) => self.phase = EnginePhase::Parting(ended, order),
            None => {
                self.phase = EnginePhase::Over;
                self.out.push(EngineCommand::End(ended));
            }
        }
    }

    /// Keeps that nothing is under way. Nothing may be sent then without another checkpoint.
    fn keep_settled(&mut self) -> Option<CommandNumber> {
        let checkpoint = self.checkpoint(0)?;
        let order = self.next_order();
        self.checkpoints.use_up();
        self.out.push(EngineCommand::Checkpoint(order, checkpoint));
        Some(order)
    }

    /// The last checkpoint is kept, or can't be: either way it is over.
    pub(super) fn parted(&mut self, order: CommandNumber) {
        match &self.phase {
            EnginePhase::Parting(ended, last) if *last == order => {
                let ended = ended.clone();
                self.phase = EnginePhase::Over;
                self.out.push(EngineCommand::End(ended));
            }
            _ => {}
        }
    }

    fn outcome(&self) -> ReplayOutcome {
        if self.pass.scan_limited {
            return ReplayOutcome::ScanLimitReached;
        }
        let is_purge_possible = self.may_be_purged && self.counts.uncounted > 0;
        let is_complete = self.pass.stayed() == 0 && self.counts.disappeared == 0 && !is_purge_possible;
        if is_complete { ReplayOutcome::Completed } else { ReplayOutcome::CompletedWithFailures }
    }

    /// Counts the messages before the fence that the last pass has not found.
    fn count_missing(&mut self) {
        if self.pass.scan_limited || self.is_limit_sent() {
            self.counts.disappeared = 0;
            return;
        }
        let at_start = self.fence.map_or(0, |fence| fence.count);
        let missing = at_start.saturating_sub(self.pass.base + self.pass.read_before_fence());
        self.counts.disappeared = self.fence_estimate.surely(missing);
        self.counts.uncounted = missing - self.counts.disappeared;
    }
}
