//! One pass over the origin queue: from its opening until nothing is unacknowledged.

use std::time::Duration;

use super::Engine;
use super::event::{EngineCommand, PublishOutcome, Tag, millis};
use super::ledger::{Ledger, LedgerSlot, MessageState};
use super::phase::EnginePhase;
use super::prefetch::MessageMemory;
use crate::replay::run::{KeptReason, RunFence};

/// How many unmovable messages are named.
const NAMED: usize = 10;

/// Whether messages still come.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum ReadingState {
    /// They do.
    On,
    /// The consumer is being cancelled.
    Ending,
    /// They don't.
    #[default]
    Off,
}

/// What a pass has seen. Messages that stay are seen again by the next pass, so that these
/// numbers begin again with each.
#[derive(Debug, Default)]
pub(super) struct Pass {
    pub(super) number: u32,
    pub(super) began: Duration,
    /// Messages ready at its opening.
    pub(super) ready: u64,
    /// Messages moved by the run before this pass.
    pub(super) base: u64,
    /// Messages that it reads at most.
    pub(super) limit: u64,
    /// Whether the scan limit, not the fence, set `limit`.
    pub(super) scan_limited: bool,
    /// Messages read, up to `limit`.
    pub(super) read: u64,
    /// How many of these came after the fence.
    newer: u64,
    /// How many of the newer ones were in front of an older one.
    overtaking: u64,
    /// Messages read, all of them.
    pub(super) taken: u64,
    /// The size of these.
    pub(super) bytes: u64,
    /// The selected ones whose content is in memory.
    pub(super) memory: MessageMemory,
    /// Whether `limit` was lowered to the first message that did not fit into memory.
    pub(super) is_out_of_memory: bool,
    /// When the last one was read.
    pub(super) last_read: Duration,
    pub(super) acked: u64,
    pub(super) selected: u64,
    pub(super) skipped: u64,
    pub(super) unmovable: u64,
    pub(super) unroutable: u64,
    pub(super) timed_out: u64,
    pub(super) reading: ReadingState,
    /// The consumer at present: its channel, its credit, and how much is held since it came.
    pub(super) channel: u16,
    prefetch: u16,
    pub(super) held: u64,
}

impl Pass {
    pub(super) fn cancelled(&mut self) {
        if self.reading == ReadingState::Ending {
            self.reading = ReadingState::Off;
        }
    }

    /// Whether what it held may not come back in the order of the queue if its connection is
    /// lost: what came back before is not all read again, or channels end in any order.
    pub(super) fn is_cut_in_disorder(&self, back: u64) -> bool {
        (self.taken > 0 && self.taken < back) || self.channel > 0
    }

    /// Messages read that were in the queue when the run began.
    pub(super) fn read_before_fence(&self) -> u64 {
        self.read - self.newer
    }

    /// Newer messages in front of an older one have overtaken it by their priority, and take none of its places.
    fn make_room_for_older(&mut self, scan: u64) {
        if self.reading == ReadingState::On {
            let (limit, most) = (self.limit + self.newer - self.overtaking, scan.saturating_sub(self.base));
            self.scan_limited |= limit > most;
            (self.limit, self.overtaking) = (limit.min(most), self.newer);
        }
    }

    /// Selected messages that stayed.
    pub(super) fn stayed(&self) -> u64 {
        self.skipped + self.unmovable + self.unroutable + self.timed_out
    }
}

impl Engine {
    pub(super) fn opened(&mut self, ready: u64, now: Duration) {
        if self.phase != (EnginePhase::Closed { opening: true }) {
            return;
        }
        self.reconnects = false;
        if self.fence.is_none() {
            self.set_fence(RunFence { count: ready, time: millis(now) });
        }
        let (moved, left) = (self.moved(), self.left());
        let scan = self.limits.scan.saturating_sub(moved);
        let reach = left.min(ready);
        self.pass = Pass {
            number: self.pass.number + 1,
            began: now,
            ready,
            base: moved,
            limit: reach.min(scan),
            scan_limited: scan < reach,
            ..Pass::default()
        };
        self.fence_estimate.begin_pass(ready, left);
        self.counts.uncounted = left.saturating_sub(ready).min(self.fence_estimate.may_have_moved(0));
        self.ledger = Ledger::default();
        self.flow.begin_pass();
        self.checkpoints.begin_pass();
        self.queue_checks.begin_pass();
        self.breaker.begin_pass(moved, now);
        if !std::mem::take(&mut self.renews) {
            self.rate.restart(now);
        }
        self.phase = EnginePhase::Moving;
        if self.pass.limit > 0 {
            self.pass.reading = ReadingState::On;
            self.consume();
        }
    }

    /// Messages before the fence that are not surely gone.
    pub(super) fn left(&self) -> u64 {
        self.fence.map_or(0, |fence| fence.count.saturating_sub(self.moved()))
    }

    pub(super) fn read(&mut self, tag: Tag, bytes: u64, decision: PublishOutcome, now: Duration) {
        if tag.pass != self.pass.number {
            return;
        }
        self.pass.taken += 1;
        self.pass.bytes = self.pass.bytes.saturating_add(bytes);
        self.pass.last_read = now;
        let is_newer = matches!(
            decision,
            PublishOutcome::Leave { why: KeptReason::Returned | KeptReason::BehindFence, .. }
        );
        if !is_newer {
            self.may_be_purged = false;
            if self.phase == EnginePhase::Moving {
                self.pass.make_room_for_older(self.limits.scan);
            }
        }
        let is_wanted = self.pass.read < self.pass.limit && self.phase == EnginePhase::Moving;
        let is_selected = !matches!(decision, PublishOutcome::Leave { .. });
        if !is_wanted || (is_selected && !self.reserve_memory(tag, bytes)) {
            self.forget_content(tag);
            self.pass.held += 1;
            self.ledger.insert(tag, LedgerSlot::new(MessageState::Held));
            return;
        }
        self.pass.read += 1;
        self.pass.newer += u64::from(is_newer);
        let slot = match decision {
            PublishOutcome::Publish { over_limit } => {
                LedgerSlot { over_limit, ..LedgerSlot::new(MessageState::Waiting) }
            }
            PublishOutcome::Discard => LedgerSlot { discard: true, ..LedgerSlot::new(MessageState::Waiting) },
            PublishOutcome::Leave { why, name } => {
                self.leave(why, name);
                LedgerSlot::new(MessageState::Held)
            }
        };
        let beyond = self.fence_estimate.may_hold(self.pass.read);
        self.ledger.insert(tag, LedgerSlot { beyond, ..slot });
        if slot.state == MessageState::Waiting {
            self.pass.selected += 1;
            self.flow.waiting.push_back(tag);
        }
        self.counts.examined = self.counts.examined.max(self.pass.base + self.pass.read);
        self.counts.matched = self.counts.matched.max(self.pass.base + self.pass.selected);
    }

    fn leave(&mut self, why: KeptReason, name: Option<String>) {
        self.pass.held += 1;
        match why {
            KeptReason::NotSelected | KeptReason::Returned | KeptReason::BehindFence => return,
            KeptReason::UnknownOrigin | KeptReason::TooManyReplays => self.pass.skipped += 1,
            KeptReason::Unmovable => {
                self.pass.unmovable += 1;
                self.name_unmovable(name);
            }
        }
        self.pass.selected += 1;
        self.counts.skipped = self.counts.skipped.max(self.pass.skipped);
        self.counts.unmovable = self.counts.unmovable.max(self.pass.unmovable);
    }

    fn name_unmovable(&mut self, name: Option<String>) {
        let name = name.unwrap_or_else(|| format!("position {}", self.pass.base + self.pass.read));
        let names = &mut self.counts.unmovable_messages;
        if names.len() < NAMED && !names.contains(&name) {
            names.push(name);
        }
    }

    /// Keeps messages coming: by another consumer once this one's credit is held, none once
    /// enough are read.
    pub(super) fn read_on(&mut self) {
        if self.pass.reading != ReadingState::On {
            return;
        }
        let settled = self.phase != EnginePhase::Moving && self.flow.is_settled();
        let enough = self.pass.read >= self.pass.limit || settled;
        if enough && self.may_cancel() {
            self.stop_reading();
        } else if self.holds_all_credit() {
            self.ledger.seal(self.pass.channel);
            self.pass.held = 0;
            self.pass.channel += 1;
            self.consume();
        }
    }

    /// Whether nothing more comes to this consumer. What was held on channels before it counts
    /// no credit of its own.
    fn holds_all_credit(&self) -> bool {
        let prefetch = u64::from(self.pass.prefetch);
        self.pass.held >= prefetch && self.ledger.held_on(self.pass.channel) >= prefetch
    }

    /// Whether cancelling and returning keep the order. What the broker has sent to a consumer
    /// that it cancels it puts at the end of the queue, so nothing may be under way to us: all
    /// of the credit is used up by what we have seen, and nothing is acknowledged until the
    /// consumer is cancelled. That we hold nothing at all says nothing: what follows an
    /// acknowledgement is sent at once. And what the pass before returned must all be read
    /// again: it would come to stand before what is returned now.
    fn may_cancel(&self) -> bool {
        let full = self.ledger.unacked_on(self.pass.channel) >= u64::from(self.pass.prefetch);
        let drained = self.pass.taken >= self.pass.ready;
        self.pass.taken >= self.back && (full || drained)
    }

    pub(super) fn stop_reading(&mut self) {
        if self.pass.reading == ReadingState::On {
            self.pass.reading = ReadingState::Ending;
            self.out.push(EngineCommand::Cancel);
        }
    }

    fn consume(&mut self) {
        self.pass.prefetch = self.next_prefetch();
        self.out.push(EngineCommand::Consume {
            pass: self.pass.number,
            channel: self.pass.channel,
            prefetch: self.pass.prefetch,
        });
    }
}
