//! The pace and the deadline that follow from the rate, for the settings that the user has left out.
//!
//! `admission/replay-after-approval.yaml` has the same formulas for the batch and the window.

use super::run::DEFAULT_DEADLINE;
use super::run::numbers::{DEFAULT_BATCH, DEFAULT_RATE, DEFAULT_WINDOW, MAX_RATE};
use super::{DlqReplay, DlqReplaySpec, ReplayPlan};
use crate::{Duration, Pace, ReplayOperation};

/// Each batch waits for a check of the queues, and each window for its confirms.
const BATCHES_PER_SECOND: i32 = 10;
/// Limits how many messages move before the replay guard sees a failure.
const MAX_DERIVED_BATCH: i32 = 2_000;
/// Limits the memory, and the duplicates after a crash.
const MAX_DERIVED_WINDOW: i32 = 1_000;

impl ReplayPlan {
    /// Whole hours, with as much time for pauses as for the messages.
    pub fn sufficient_deadline(&self) -> Duration {
        let expected = self.expected_duration.unwrap_or_default().to_std();
        let hours = expected.as_secs().saturating_mul(2).div_ceil(3_600).cast_signed();
        Duration::from_secs(hours.saturating_mul(3_600)).max(DEFAULT_DEADLINE)
    }
}

impl DlqReplay {
    /// How long the replay may take from its first message.
    pub fn deadline(&self) -> Duration {
        self.spec.deadline.or_else(|| Some(self.plan()?.sufficient_deadline())).unwrap_or(DEFAULT_DEADLINE)
    }
}

impl Pace {
    /// With a pause, the batch is a part of the rate.
    pub(super) fn batch_or_default(&self) -> i32 {
        let largest = if self.pause_between_batches.is_some() { DEFAULT_BATCH } else { MAX_DERIVED_BATCH };
        self.batch.unwrap_or(self.messages_per_batch().clamp(DEFAULT_BATCH, largest))
    }

    pub(super) fn window_or_default(&self) -> i32 {
        self.window.unwrap_or(self.messages_per_batch().clamp(DEFAULT_WINDOW, MAX_DERIVED_WINDOW))
    }

    fn messages_per_batch(&self) -> i32 {
        self.messages_per_second.unwrap_or_default() / BATCHES_PER_SECOND
    }
}

impl DlqReplaySpec {
    /// The rate for a user who names none. A discard reaches no consumer, so only a pipeline's `max_rate` limits it.
    pub fn usual_rate(&self, max_rate: Option<i32>) -> i32 {
        let rate = if self.operation() == ReplayOperation::Discard { MAX_RATE } else { DEFAULT_RATE };
        rate.min(max_rate.unwrap_or(MAX_RATE))
    }

    pub fn derive_discard_rate(&mut self, max_rate: Option<i32>) {
        if self.operation() == ReplayOperation::Discard {
            let rate = self.usual_rate(max_rate);
            self.pace.get_or_insert_default().messages_per_second.get_or_insert(rate);
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;
    use crate::{ReplayPolicy, ReplayTo};

    #[rstest]
    #[case::small("30m", Value::Null, "1h")]
    #[case::large("10000s", Value::Null, "6h")]
    #[case::set_by_the_user("10000s", json!("10m"), "10m")]
    fn deadline_follows_the_plan_unless_the_spec_sets_it(
        #[case] expected: &str,
        #[case] deadline: Value,
        #[case] wanted: &str,
    ) {
        let plan = json!({
            "hash": "h", "made": "2026-11-29T22:00:00Z", "inSource": 1, "matching": 1, "routeCount": 1,
            "collidingIds": 0, "expectedDuration": expected,
        });
        let spec = json!({"pipelineRef": {"name": "orders"}, "justification": "fixed", "deadline": deadline});
        let replay: DlqReplay =
            serde_json::from_value(json!({"metadata": {}, "spec": spec, "status": {"plan": plan}})).unwrap();
        assert_eq!(replay.deadline(), wanted.parse().unwrap());
    }

    #[rstest]
    #[case::slow(json!({"messagesPerSecond": 500}), 50, 500)]
    #[case::medium(json!({"messagesPerSecond": 2000}), 200, 500)]
    #[case::fastest(json!({"messagesPerSecond": 100_000}), 2000, 1000)]
    #[case::set_by_the_user(json!({"messagesPerSecond": 9000, "batch": 5, "window": 1}), 5, 1)]
    #[case::with_a_pause(json!({"messagesPerSecond": 9000, "pauseBetweenBatches": "1s"}), 50, 900)]
    fn batch_and_window_follow_the_requested_rate(
        #[case] pace: Value,
        #[case] batch: u32,
        #[case] window: u32,
    ) {
        let spec = DlqReplaySpec { pace: serde_json::from_value(pace).ok(), ..DlqReplaySpec::default() };
        let policy = ReplayPolicy::default();
        let pace = spec.within_max_rate(&policy).to_pace(&policy).unwrap();
        assert_eq!((pace.batch, pace.window), (batch, window));
    }

    #[rstest]
    #[case::without_a_pipeline(ReplayTo::Discard {}, None, None, Some(100_000))]
    #[case::in_a_pipeline(ReplayTo::Discard {}, None, Some(100), Some(100))]
    #[case::set_by_the_user(ReplayTo::Discard {}, Some(3), None, Some(3))]
    #[case::replay(ReplayTo::WorkQueue {}, None, None, None)]
    fn discard_defaults_to_the_highest_rate(
        #[case] to: ReplayTo,
        #[case] given: Option<i32>,
        #[case] max_rate: Option<i32>,
        #[case] expected: Option<i32>,
    ) {
        let pace = serde_json::from_value(json!({"messagesPerSecond": given})).ok();
        let mut spec = DlqReplaySpec { to: Some(to), pace, ..DlqReplaySpec::default() };
        spec.derive_discard_rate(max_rate);
        assert_eq!(spec.rate(), expected);
    }
}
