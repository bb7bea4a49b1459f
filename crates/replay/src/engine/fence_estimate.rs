//! Estimates which of the moved messages may have arrived after the fence.
//!
//! A queue doesn't report when a message arrived, but it delivers in order. So if N messages from before the fence are
//! left, every message after the first N arrived later. Two things make that inexact. A crash or a lost connection
//! leaves some messages uncounted: the run then reads up to that many messages too far. And a connection that is lost
//! while previously requeued messages are being read again puts the read ones behind the others, so that a later
//! message, read ahead, may end up in front.

/// What is known about the position of the fence. Every number is an upper bound, except `certain`.
#[derive(Debug, Default)]
pub(super) struct FenceEstimate {
    /// Messages that may have left the queue without being counted.
    uncounted: u64,
    /// Whether newer messages may be at any position.
    is_reordered: bool,
    /// The maximum number of messages that a pass has received beyond its limit.
    read_ahead: u64,
    /// Messages that were certainly before the fence when this pass began.
    certain: u64,
    /// Newer messages that this pass may still move.
    newer: u64,
}

impl FenceEstimate {
    /// After a crash it is unknown how often connections were lost before.
    pub(super) fn after_crash(uncounted: u64) -> Self {
        Self { uncounted, is_reordered: true, read_ahead: u64::from(u16::MAX), ..Self::default() }
    }

    /// Begins a pass. `remaining` is the number of messages before the fence that are not counted as moved.
    pub(super) fn begin_pass(&mut self, ready: u64, remaining: u64) {
        self.certain = self.without_uncounted(remaining);
        let displaced = if self.is_reordered { self.read_ahead } else { 0 };
        self.newer = ready.saturating_sub(self.certain).min(self.uncounted + displaced);
    }

    pub(super) fn uncounted(&self) -> u64 {
        self.uncounted
    }

    pub(super) fn without_uncounted(&self, messages: u64) -> u64 {
        messages.saturating_sub(self.uncounted)
    }

    /// Whether the message at this position of the pass may have arrived after the fence.
    pub(super) fn may_be_newer(&self, position: u64) -> bool {
        self.is_reordered || position > self.certain
    }

    /// The maximum number of newer messages among the next ones that move.
    pub(super) fn newer_among(&self, next: u64) -> u64 {
        next.min(self.newer)
    }

    /// Records that possibly newer messages have moved, and returns how many of them can be newer.
    pub(super) fn take_newer(&mut self, moved: u64) -> u64 {
        let newer = self.newer_among(moved);
        self.newer -= newer;
        newer
    }

    /// Records the end of a pass that has received `read_ahead` messages beyond its limit.
    pub(super) fn end_pass(&mut self, read_ahead: u64) {
        self.read_ahead = self.read_ahead.max(read_ahead);
    }

    /// Records a lost connection, with the acknowledgements that may have been lost with it.
    pub(super) fn on_connection_lost(&mut self, uncounted: u64, is_reordered: bool) {
        self.uncounted += uncounted;
        self.is_reordered |= is_reordered;
    }
}
