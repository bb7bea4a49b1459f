//! The adaptive pace of released versions. It knows only the depth of its target.

use std::time::Duration;

use crate::recovery::adaptive::{
    self, AdaptiveSettings, AdaptiveStep, PacedMessage, TargetCounts, TargetSample,
};
use crate::results::progress::FinishedMessages;
use crate::settings::RunPace;

/// Decides the rounds of one replay.
#[derive(Debug)]
pub struct AdaptivePace(adaptive::AdaptivePace);

impl AdaptivePace {
    /// It starts at the first step of the ramp, or else at a quarter of the limit.
    #[must_use]
    pub fn new(settings: AdaptiveSettings, pace: &RunPace) -> Self {
        Self(adaptive::AdaptivePace::new(settings, pace))
    }

    /// Forgets the waiting messages of the last read.
    pub fn begin_read(&mut self, now: Duration) {
        self.0.begin_read(now);
    }

    /// Adds a message that may move, in the order of the queue.
    pub fn add_waiting(&mut self, message: PacedMessage) {
        self.0.add_waiting(message);
    }

    /// Adds a message that this replay has moved, and that is a dead letter again.
    pub fn add_return(&mut self, message: PacedMessage) {
        self.0.add_return(message);
    }

    /// Records that the first `count` messages of the round have moved. Returns the time until the next read.
    pub fn on_moved(&mut self, count: u64, pace: &RunPace, now: Duration) -> Duration {
        self.0.on_moved(count, pace, now)
    }

    /// Ends a read, and decides the next step.
    #[deprecated = "can't tell the messages that consumers hold from those in retry queues"]
    pub fn decide(&mut self, target: TargetCounts, pace: &RunPace, now: Duration) -> AdaptiveStep {
        let held = target.depth.unwrap_or_default().saturating_sub(target.ready);
        let depth = target.depth.unwrap_or(u64::MAX);
        let growth = depth.saturating_sub(self.0.lowest_depth.unwrap_or_default());
        let finished = FinishedMessages {
            certain: self.0.moved.saturating_sub(depth),
            presumed: self.0.moved.saturating_sub(growth),
        };
        self.0.next_step(
            TargetSample { counts: target, held, finished, ..TargetSample::default() },
            pace,
            now,
        )
    }
}
