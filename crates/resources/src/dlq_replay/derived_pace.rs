//! The pace and the deadline that commands and the console derive for the settings that the user has left out.
//!
//! They write it into the spec. The defaults of a manifest can't follow the rate, because approvals and the admission
//! policies depend on them.

use redrive_replay::plan::duration;

use super::DlqReplaySpec;
use super::run::DEFAULT_DEADLINE;
use super::run::numbers::{DEFAULT_BATCH, DEFAULT_RATE, DEFAULT_WINDOW, MAX_RATE};
use crate::{Duration, ReplayOperation, ReplayPolicy};

/// Each batch waits for a check of the queues, and each window for its confirms.
const BATCHES_PER_SECOND: i32 = 10;
/// Limits how many messages move before the replay guard sees a failure.
const MAX_DERIVED_BATCH: i32 = 2_000;
/// Limits the memory, and the duplicates after a crash.
const MAX_DERIVED_WINDOW: i32 = 1_000;

/// Whole hours, with as much time for pauses as for the messages.
pub fn sufficient_deadline(expected: std::time::Duration) -> Duration {
    let hours = expected.as_secs().saturating_mul(2).div_ceil(3_600).max(1);
    Duration::from_secs(hours.cast_signed().saturating_mul(3_600))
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

    /// Gives a replay of at most `available` messages the time that it needs. Only for a user who confirms the plan:
    /// scripts and manifests may rely on the default deadline.
    pub fn derive_deadline(&mut self, available: u64, policy: &ReplayPolicy) {
        let select = self.select.clone().unwrap_or_default();
        let listed = (!select.fingerprints.is_empty()).then_some(select.fingerprints.len() as u64);
        let limits = [select.limit.map(i64::unsigned_abs), listed, Some(self.scan_limit().unsigned_abs())];
        let messages = limits.into_iter().flatten().fold(available, u64::min);
        let mut paced = self.within_max_rate(policy);
        paced.derive_discard_rate(Some(policy.resolved().max_rate));
        if let Ok(pace) = paced.to_pace(policy) {
            self.extend_deadline(duration::expected(messages, &pace));
        }
    }

    /// Replaces a default deadline that is too short for a run of this length.
    pub fn extend_deadline(&mut self, expected: std::time::Duration) {
        let deadline = sufficient_deadline(expected);
        if deadline > DEFAULT_DEADLINE {
            self.deadline.get_or_insert(deadline);
        }
    }

    /// Raises batch and window if their defaults would limit the rate. With a pause, the batch is a part of the rate.
    pub fn derive_batch_and_window(&mut self) {
        let Some(pace) = &mut self.pace else { return };
        let messages = pace.messages_per_second.unwrap_or_default() / BATCHES_PER_SECOND;
        if messages > DEFAULT_BATCH && pace.pause_between_batches.is_none() {
            pace.batch.get_or_insert(messages.min(MAX_DERIVED_BATCH));
        }
        if messages > DEFAULT_WINDOW {
            pace.window.get_or_insert(messages.min(MAX_DERIVED_WINDOW));
        }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;
    use crate::ReplayTo;

    #[rstest]
    #[case::small(json!({}), 18_000, None)]
    #[case::large(json!({}), 100_000, Some("6h"))]
    #[case::limited(json!({"select": {"limit": 10}}), 100_000, None)]
    #[case::above_the_maximum_rate(json!({"pace": {"messagesPerSecond": 5000}}), 360_000, Some("2h"))]
    #[case::discard(json!({"to": {"discard": {}}}), 100_000, None)]
    #[case::set_by_the_user(json!({"deadline": "10m"}), 100_000, Some("10m"))]
    fn deadline_is_derived_only_if_the_default_is_too_short(
        #[case] mut spec: Value,
        #[case] available: u64,
        #[case] wanted: Option<&str>,
    ) {
        spec["pipelineRef"] = json!({"name": "orders"});
        spec["justification"] = json!("fixed");
        let mut spec: DlqReplaySpec = serde_json::from_value(spec).unwrap();
        spec.derive_deadline(available, &ReplayPolicy::default());
        assert_eq!(spec.deadline, wanted.map(|text| text.parse().unwrap()));
    }

    #[rstest]
    #[case::slow(json!({"messagesPerSecond": 500}), None, None)]
    #[case::medium(json!({"messagesPerSecond": 2000}), Some(200), None)]
    #[case::fastest(json!({"messagesPerSecond": 100_000}), Some(2000), Some(1000))]
    #[case::set_by_the_user(json!({"messagesPerSecond": 9000, "batch": 5, "window": 1}), Some(5), Some(1))]
    #[case::with_a_pause(json!({"messagesPerSecond": 9000, "pauseBetweenBatches": "1s"}), None, Some(900))]
    fn batch_and_window_follow_the_rate(
        #[case] pace: Value,
        #[case] batch: Option<i32>,
        #[case] window: Option<i32>,
    ) {
        let mut spec = DlqReplaySpec { pace: serde_json::from_value(pace).ok(), ..DlqReplaySpec::default() };
        spec.derive_batch_and_window();
        assert_eq!(spec.pace.map(|pace| (pace.batch, pace.window)), Some((batch, window)));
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
