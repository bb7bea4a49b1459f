//! Whether consumers succeed, by the broker's counters. Without evidence the last finding stays.

use std::time::Duration;

use super::traffic::TrafficSamples;
use crate::settings::thresholds::{STATISTICS_INTERVAL, TEST_MESSAGES, TOLERANCE, WINDOW};

#[derive(Clone, Copy, Debug, Default)]
pub(super) struct ConsumerHealth {
    /// The successes that the last update of the counters proves.
    pub(super) successes: u64,
    /// While messages fail and none succeeds: the depth of the DLQ when that began.
    pub(super) failing_from: Option<u64>,
    depth: u64,
}

/// A consumer that publishes a copy of a failed message acknowledges the original, which looks like a success.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct FalseAcknowledgements {
    pub(super) per_dead_letter: u64,
    /// Those for replayed messages, which return without changing the depth of the DLQ.
    pub(super) for_returns: u64,
    /// Whether the counters are committed offsets. A failed record can take several, such as a transaction's marker.
    pub(super) are_offsets: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum HealthEvent {
    /// Dead letters have arrived, and no message has succeeded.
    Failing,
    /// The first successes after that.
    Resumed,
}

impl ConsumerHealth {
    pub(super) fn observe(
        &mut self,
        traffic: &TrafficSamples,
        discount: FalseAcknowledgements,
    ) -> Option<HealthEvent> {
        let successes = match discount.are_offsets {
            true => committed_successes(traffic, discount.for_returns),
            false => proven_successes(traffic, discount),
        };
        self.successes = successes.unwrap_or_default();
        let last = traffic.last()?;
        self.depth = last.dead_letters;
        if self.successes > 0 {
            return self.failing_from.take().map(|_| HealthEvent::Resumed);
        }
        let first = traffic.before(WINDOW)?;
        let growth = last.dead_letters.saturating_sub(first.dead_letters);
        let has_deliveries =
            last.delivered > first.delivered || (last.delivered > 0 && last.held < first.held);
        let may_have_successes = last.acknowledged - first.acknowledged > discount.per_dead_letter * growth;
        if growth == 0 || may_have_successes || !has_deliveries {
            return None;
        }
        self.failing_from = Some(self.failing_from.unwrap_or(u64::MAX).min(first.dead_letters));
        Some(HealthEvent::Failing)
    }

    /// Whether as many messages as in a test have failed, and none has succeeded.
    pub(super) fn is_outage(&self) -> bool {
        self.failing_from.is_some_and(|depth| self.depth.saturating_sub(depth) >= TEST_MESSAGES)
    }
}

fn proven_successes(traffic: &TrafficSamples, discount: FalseAcknowledgements) -> Option<u64> {
    // A copy can appear in the depth one update before or after its acknowledgement.
    let margin = if discount.per_dead_letter > 0 { STATISTICS_INTERVAL } else { Duration::ZERO };
    let end = traffic.before(margin)?;
    // The broker sometimes skips an update.
    let is_updated = traffic.before(margin + STATISTICS_INTERVAL)?.delivered < end.delivered;
    let start = margin + if is_updated { STATISTICS_INTERVAL } else { WINDOW };
    let acknowledged = end.acknowledged - traffic.before(start)?.acknowledged;
    let depth_before = traffic.before(start + margin)?.dead_letters;
    let growth = traffic.last()?.dead_letters.saturating_sub(depth_before);
    acknowledged.checked_sub(discount.per_dead_letter * growth)?.checked_sub(discount.for_returns)
}

/// A commit passes every record since the commit before it, which can be long ago. It proves successes only if few of
/// its offsets have become dead letters.
fn committed_successes(traffic: &TrafficSamples, returns: u64) -> Option<u64> {
    let last = traffic.last()?;
    let start = traffic.before(WINDOW)?;
    let committed = traffic.before(STATISTICS_INTERVAL)?.acknowledged - start.acknowledged;
    let depth_before = traffic.lowest_depth_since_commit(start);
    let failures = last.dead_letters.saturating_sub(depth_before).saturating_add(returns);
    committed.checked_sub((failures as f64 / TOLERANCE) as u64)
}
