//! Estimates which of the moved messages may have arrived after the fence.
//!
//! A queue doesn't report when a message arrived. It delivers in order, so a message that follows as many messages
//! as are certainly left arrived later. Two things make that inexact. A crash or a lost connection leaves some
//! messages uncounted: that many more are read than are left. And a connection that is lost while previously
//! requeued messages are being read again puts the read ones behind the others, so that a later message, read
//! ahead, may end up in front.

use std::cmp::min;

use super::pass::Pass;

/// What is known of the place of the fence. Every number errs towards more.
#[derive(Debug, Default)]
pub(super) struct FenceEstimate {
    /// Messages that may be gone from the origin queue without being counted.
    doubt: u64,
    /// Whether later messages may be at any position.
    scattered: bool,
    /// The most messages that a pass has read and did not take up.
    read_ahead: u64,
    /// Messages that were certainly before the fence when this pass began.
    certain: u64,
    /// Later messages that this pass may still move.
    possible: u64,
}

impl FenceEstimate {
    /// After a crash: it is unknown how often connections were lost before it.
    pub(super) fn after_crash(doubt: u64) -> Self {
        Self { doubt, scattered: true, read_ahead: u64::from(u16::MAX), ..Self::default() }
    }

    /// A pass begins, with so many messages in the queue and so many not counted as moved.
    pub(super) fn begin_pass(&mut self, ready: u64, left: u64) {
        self.certain = self.surely(left);
        let astray = if self.scattered { self.read_ahead } else { 0 };
        self.possible = min(ready.saturating_sub(self.certain), self.doubt + astray);
    }

    /// How many of those left are surely there.
    pub(super) fn surely(&self, left: u64) -> u64 {
        left.saturating_sub(self.doubt)
    }

    /// Whether the message read as this one of the pass may be a later one.
    pub(super) fn may_hold(&self, place: u64) -> bool {
        self.scattered || place > self.certain
    }

    /// How many of the moved ones that may be later ones can be.
    pub(super) fn moved(&mut self, maybe_later: u64) -> u64 {
        let later = min(maybe_later, self.possible);
        self.possible -= later;
        later
    }

    /// The most later messages among the next so many that move.
    pub(super) fn among(&self, next: u64) -> u64 {
        min(next, self.possible)
    }

    /// Messages that may have moved with a checkpoint that was never corrected.
    pub(super) fn may_have_moved(&self, allowed: u64) -> u64 {
        self.doubt + allowed
    }

    /// Records an interrupted pass. `back` is the number of messages requeued before it.
    pub(super) fn cut_off(&mut self, pass: &Pass, back: u64, uncounted: u64) {
        self.doubt += uncounted;
        self.read_ahead = self.read_ahead.max(pass.taken - pass.read);
        self.scattered |= pass.is_cut_in_disorder(back);
    }

    /// A pass has returned what it held, in order.
    pub(super) fn returned(&mut self, pass: &Pass) {
        self.read_ahead = self.read_ahead.max(pass.taken - pass.read);
    }
}
