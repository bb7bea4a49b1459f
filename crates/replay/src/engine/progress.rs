//! The counts of a run across all its passes and workers, and the limits on them.

use jiff::Timestamp;

use super::fence_estimate::FenceEstimate;
use super::options::{EngineOptions, ReadExtent};
use crate::engine::outcome::{Checkpoint, Counts};
use crate::settings::{Limits, RunFence};

#[derive(Debug)]
pub(super) struct RunProgress {
    pub(super) limits: Limits,
    pub(super) extent: ReadExtent,
    /// The messages of an exact plan.
    pub(super) planned: Option<u64>,
    /// Whether the next consumer may begin while messages of the previous one are in flight.
    pub(super) overlaps_consumers: bool,
    pub(super) fence: Option<RunFence>,
    pub(super) counts: Counts,
    pub(super) estimate: FenceEstimate,
    /// When the first message moved.
    pub(super) started: Option<Timestamp>,
    /// Whether this worker continues a run, and has not yet read a message from before the fence.
    pub(super) may_be_purged: bool,
    /// Messages that earlier passes have requeued. The broker delivers them first.
    pub(super) requeued: u64,
    /// The messages that the target has confirmed, including duplicates.
    pub(super) confirmed: u64,
}

impl RunProgress {
    pub(super) fn new(limits: Limits, options: &EngineOptions, checkpoint: Option<Checkpoint>) -> Self {
        let mut progress = Self {
            limits,
            extent: options.extent,
            planned: options.planned,
            overlaps_consumers: options.extent != ReadExtent::UntilDrained,
            fence: None,
            counts: Counts::default(),
            estimate: FenceEstimate::default(),
            started: None,
            may_be_purged: false,
            requeued: 0,
            confirmed: 0,
        };
        if let Some(checkpoint) = checkpoint {
            progress.fence = Some(checkpoint.fence);
            progress.counts = checkpoint.counts;
            progress.counts.duplicates_possible += checkpoint.in_flight;
            progress.requeued = progress.counts.examined.saturating_sub(progress.moved());
            progress.confirmed = progress.counts.replayed + progress.counts.duplicates_possible;
            progress.started = checkpoint.started;
            progress.may_be_purged = true;
            progress.estimate = FenceEstimate::after_crash(checkpoint.under_way);
        }
        progress.requeued = progress.requeued.max(options.requeued);
        progress
    }

    pub(super) fn is_leased(&self) -> bool {
        self.extent == ReadExtent::UntilDrained
    }

    /// Messages whose acknowledgement the broker has processed.
    pub(super) fn moved(&self) -> u64 {
        self.counts.replayed + self.counts.quarantined
    }

    fn at_start(&self) -> u64 {
        self.fence.map_or(0, |fence| fence.count)
    }

    /// Messages before the fence that are not counted as moved. In a leased queue, only an exact plan bounds them.
    pub(super) fn remaining(&self) -> u64 {
        let total = if self.is_leased() { self.planned.unwrap_or(u64::MAX) } else { self.at_start() };
        total.saturating_sub(self.moved())
    }

    /// Whether the moved and the `unsettled` messages reach the limit. If the selection exceeds the limit, messages
    /// that may have moved at a crash count too.
    pub(super) fn is_limit_reached(&self, unsettled: u64) -> bool {
        let Some(limit) = self.limits.messages else { return false };
        let selected = self.at_start().saturating_sub(self.limits.unselected);
        let could_exceed = match self.extent {
            ReadExtent::AtStart | ReadExtent::AtPlan => selected > limit,
            ReadExtent::WholeQueue => false,
            ReadExtent::UntilDrained => self.planned.is_none(),
        };
        let uncounted = if could_exceed { self.estimate.uncounted() } else { 0 };
        self.moved() + unsettled + uncounted >= limit
    }

    /// Counts the messages before the fence that were neither moved nor `found` in the queue.
    pub(super) fn count_missing(&mut self, found: u64) {
        let missing = self.at_start().saturating_sub(found);
        self.counts.disappeared = self.estimate.without_uncounted(missing);
        self.counts.uncounted = missing - self.counts.disappeared;
    }

    /// A checkpoint that stays true while `allowance` more messages move. `None` before the fence is set.
    pub(super) fn checkpoint(&self, allowance: u64, window: u32) -> Option<Checkpoint> {
        let below_limit = self.limits.messages.unwrap_or(u64::MAX).saturating_sub(self.moved());
        let allowance = allowance.min(self.remaining()).min(below_limit);
        let mut counts = self.counts.clone();
        counts.beyond_fence += self.estimate.newer_among(allowance);
        Some(Checkpoint {
            fence: self.fence?,
            counts,
            started: self.started,
            under_way: self.estimate.uncounted() + allowance,
            in_flight: u64::from(window).min(allowance),
        })
    }
}
