//! The load that a round puts on its target. It decides whether the next round must wait for this one.

use crate::results::progress::FinishedMessages;

/// The counts of the target, from the broker's statistics.
#[derive(Clone, Copy, Debug, Default)]
pub struct TargetCounts {
    /// All its messages, and those of its retry queues. Without it, the counts are no evidence.
    pub depth: Option<u64>,
    /// The messages that wait for a consumer.
    pub ready: u64,
    /// The deliveries so far, or 0 if the broker counts none.
    pub delivered: u64,
}

/// The counts of the target, with the messages that its consumers hold.
#[derive(Clone, Copy, Debug, Default)]
pub struct TargetSample {
    pub counts: TargetCounts,
    pub held: u64,
    /// Of the messages that this pace has moved.
    pub finished: FinishedMessages,
    /// Whether the depth is the lag of a consumer group, which includes handled records until their commit.
    pub is_lag: bool,
    /// Whether the next round may begin although the results of earlier ones are unknown.
    pub needs_no_evidence: bool,
    /// Whether only the results of the moved messages can permit further ones.
    pub is_at_limit: bool,
}

impl TargetSample {
    fn retrying(self) -> u64 {
        self.counts.depth.unwrap_or_default().saturating_sub(self.counts.ready + self.held)
    }
}

#[derive(Debug, Default)]
pub(super) struct RoundLoad {
    before: TargetSample,
    pub(super) sent: u64,
}

impl RoundLoad {
    pub(super) fn new(before: TargetSample) -> Self {
        Self { before, ..Self::default() }
    }

    /// An estimate of the round's messages in the target. The depth alone is not enough: a shrinking backlog hides them.
    pub(super) fn in_target(&self, target: TargetCounts) -> u64 {
        let before = self.before.counts;
        let Some(depth) = target.depth else { return self.sent };
        let growth = depth.saturating_sub(before.depth.unwrap_or_default());
        let delivered = target.delivered.saturating_sub(before.delivered);
        let undelivered = (before.ready + self.sent).saturating_sub(delivered);
        growth.max(undelivered.min(target.ready))
    }

    /// The messages by which the retry queues have grown.
    pub(super) fn new_retries(&self, target: TargetSample) -> u64 {
        self.before.counts.depth.map_or(0, |_| target.retrying().saturating_sub(self.before.retrying()))
    }
}
