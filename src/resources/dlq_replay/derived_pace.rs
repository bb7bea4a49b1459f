//! The pace that commands and the console derive for the settings that the user has left out.
//!
//! They write it into the spec. The defaults of a manifest can't follow the rate, because approvals and the admission
//! policies depend on them.

use super::DlqReplaySpec;
use super::run::numbers::{DEFAULT_BATCH, DEFAULT_RATE, DEFAULT_WINDOW, MAX_RATE};
use crate::resources::ReplayOperation;

/// Each batch waits for a check of the queues, and each window for its confirms.
const BATCHES_PER_SECOND: i32 = 10;
/// Limits how many messages move before the replay guard sees a failure.
const MAX_DERIVED_BATCH: i32 = 2_000;
/// Limits the memory, and the duplicates after a crash.
const MAX_DERIVED_WINDOW: i32 = 1_000;

impl DlqReplaySpec {
    /// The rate for a user who names none. A discard reaches no consumer, so only a pipeline's `max_rate` limits it.
    pub(crate) fn usual_rate(&self, max_rate: Option<i32>) -> i32 {
        let rate = if self.operation() == ReplayOperation::Discard { MAX_RATE } else { DEFAULT_RATE };
        rate.min(max_rate.unwrap_or(MAX_RATE))
    }

    pub(crate) fn derive_discard_rate(&mut self, max_rate: Option<i32>) {
        if self.operation() == ReplayOperation::Discard {
            let rate = self.usual_rate(max_rate);
            self.pace.get_or_insert_default().messages_per_second.get_or_insert(rate);
        }
    }

    /// Raises batch and window if their defaults would limit the rate. With a pause, the batch is a part of the rate.
    pub(crate) fn derive_batch_and_window(&mut self) {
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
    use crate::resources::ReplayTo;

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
