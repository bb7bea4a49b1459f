//! The evidence that tells a handled message from an expired one, in a target that drops expired messages.
//!
//! The run stops, and keeps the originals of all copies in doubt, in these cases:
//!
//! - A copy is not taken within its TTL.
//! - A consumer leaves or a message is redelivered, and the target is not seen to recover within the TTL.
//! - A copy leaves the target after its TTL, and the broker has counted too few acknowledgements.
//! - A copy outlasts its TTL while consumers stall or requeue, and live traffic hides its acknowledgement.

use std::time::Duration;

use super::{QueueDepth, QueueStatistics, RunDepth};

/// What one check has shown. An age is `None` if it is unknown.
#[derive(Clone, Debug, Default)]
pub struct TargetExpiry {
    pub ttl: Duration,
    /// No ready message has been in the queue for longer.
    pub longest_wait: Option<Duration>,
    /// The queue had no ready and no unacknowledged message at most this long ago.
    pub since_empty: Option<Duration>,
    /// The broker's counters include all earlier events. `None` while consumers hold messages and acknowledge none.
    pub counter_age: Option<Duration>,
    /// Whether consumers may have requeued messages since the previous check.
    pub has_requeues: bool,
    /// Whether consumers have presumably finished all of the run's confirmed messages.
    pub has_finished_all: bool,
    /// How many of these they have acknowledged at most. `None` if the broker does not count their deliveries.
    pub acknowledged: Option<u64>,
    pub stop_reason: String,
}

impl TargetExpiry {
    pub(crate) fn without_evidence(self) -> Self {
        Self { ttl: self.ttl, stop_reason: self.stop_reason, ..Self::default() }
    }

    /// What is true for both queues of a fan-out.
    pub(super) fn and(self, other: Self) -> Self {
        let older = |first: Option<Duration>, second: Option<Duration>| Some(first?.max(second?));
        Self {
            ttl: self.ttl.min(other.ttl),
            longest_wait: older(self.longest_wait, other.longest_wait),
            since_empty: older(self.since_empty, other.since_empty),
            counter_age: older(self.counter_age, other.counter_age),
            has_requeues: self.has_requeues || other.has_requeues,
            acknowledged: None,
            ..self
        }
    }
}

/// The changes of a queue's counters during a run.
#[derive(Debug)]
pub(super) struct DeliveryCounters {
    at_start: QueueStatistics,
    run_at_start: RunDepth,
    consumers: u64,
    redelivered: u64,
}

impl DeliveryCounters {
    pub(super) fn new(statistics: &QueueStatistics, run: RunDepth) -> Self {
        Self {
            at_start: statistics.clone(),
            run_at_start: run,
            consumers: 0,
            redelivered: statistics.redelivered,
        }
    }

    /// Whether a message was delivered again or a consumer has gone, since the previous call.
    pub(super) fn detect_requeues(&mut self, statistics: &QueueStatistics, depth: QueueDepth) -> bool {
        let has_requeues = statistics.redelivered > self.redelivered || depth.consumers < self.consumers;
        self.redelivered = statistics.redelivered;
        // A quorum queue counts a client that polls as a consumer, but only while it holds a message.
        self.consumers = if statistics.consumers == Some(0) { 0 } else { depth.consumers };
        has_requeues
    }

    pub(super) fn has_deliveries(&self, statistics: &QueueStatistics) -> bool {
        statistics.delivered > self.at_start.delivered
    }

    /// Takes all acknowledgements for those of the run's messages.
    pub(super) fn acknowledged(&self, statistics: &QueueStatistics, run: RunDepth) -> Option<u64> {
        let delivered = statistics.delivered.checked_sub(self.at_start.delivered)?;
        let handled = statistics.handled?.checked_sub(self.at_start.handled.unwrap_or_default())?;
        // The counters are late, and lack the consumers of AMQP 1.0.
        let uncounted = run.tried.saturating_sub(self.run_at_start.moved + delivered);
        Some(self.run_at_start.confirmed + handled + uncounted)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::subscriber(Some(1), true)]
    #[case::without_statistics(None, true)]
    #[case::poller(Some(0), false)]
    fn only_a_subscriber_that_leaves_requeues(#[case] listed: Option<u64>, #[case] has_requeues: bool) {
        let statistics = QueueStatistics { consumers: listed, ..QueueStatistics::default() };
        let mut counters = DeliveryCounters::new(&statistics, RunDepth::default());
        assert!(!counters.detect_requeues(&statistics, QueueDepth { consumers: 1, ..QueueDepth::default() }));
        assert_eq!(counters.detect_requeues(&statistics, QueueDepth::default()), has_requeues);
    }
}
