//! What a selection may conclude where SQS records no time or place of a failure.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::broker_rules::{MissingTarget, missing_target};
use redrive_dead_letter::message::Message;

use super::{CompiledSelection, Criteria};
use crate::settings::RunFence;

/// When a message was sent, in seconds since 1970, if a redrive policy has moved it at some later time.
pub fn earliest_failure(message: &Message) -> Option<u64> {
    message.origin.earliest_failure()
}

impl Criteria {
    /// Why the selection leaves out a message that has only its time of sending. Continues "because".
    pub fn explain_unrecorded_time(&self, fence: RunFence) -> String {
        let before_fence = |age: Duration| fence.time.as_second().saturating_sub_unsigned(age.as_secs());
        let start = self.newer_than.map(before_fence).max(self.failed_after.map(Timestamp::as_second));
        let end = self
            .older_than
            .map(before_fence)
            .into_iter()
            .chain(self.failed_before.map(Timestamp::as_second))
            .min();
        let bounds = [(">=", start), ("<", end)]
            .into_iter()
            .filter_map(|(operator, second)| Some(format!("properties.timestamp {operator} {}", second?)));
        format!(
            "a redrive policy records no time of failure: select by the time of sending instead, with the expression '{}'",
            Vec::from_iter(bounds).join(" && ")
        )
    }

    /// Whether a failure is in the selected period, by its `time` or else by [`earliest_failure`]. `None` if neither
    /// decides that.
    pub fn fits_period(&self, time: Option<u64>, earliest: Option<u64>, fence: RunFence) -> Option<bool> {
        let to_timestamp = |second: u64| Timestamp::from_second(second.cast_signed()).ok();
        if let Some(failed) = time.and_then(to_timestamp) {
            return Some(self.is_old_enough(failed, fence) && self.is_recent_enough(failed, fence));
        }
        let earliest = earliest.and_then(to_timestamp)?;
        if !self.is_old_enough(earliest, fence) {
            return Some(false);
        }
        let has_end = self.older_than.is_some() || self.failed_before.is_some();
        (!has_end && self.is_recent_enough(earliest, fence)).then_some(true)
    }
}

impl CompiledSelection {
    /// The dead letter of an unnamed function does not belong to a work queue.
    pub(super) fn is_of_other_function(&self, message: &Message) -> bool {
        message.origin.broker().has_functions()
            && missing_target(message, &self.frameworks) == Some(MissingTarget::UnnamedFunction)
            && self
                .queues()
                .work_queue
                .as_deref()
                .is_some_and(|own| !message.origin.broker().is_function(own))
    }

    /// The only source of the queue, for a consumer's copy that names none.
    pub fn assumed_source(&self, message: &Message) -> Option<String> {
        missing_target(message, &self.frameworks).filter(|why| *why == MissingTarget::Unrecorded)?;
        let [source] = <[String; 1]>::try_from(self.queues().queue_routes().work_queues).ok()?;
        Some(source)
    }
}

#[cfg(test)]
#[allow(clippy::unwrap_used)] // a test fails by panicking
mod tests {
    use std::time::Duration;

    use redrive_dead_letter::sqs::format::{Arn, ReceivedMessage};
    use redrive_dead_letter::time::to_epoch_millis;
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case(None, Some(90), Some(true))]
    #[case(None, Some(30), None)]
    #[case(Some(90), None, Some(false))]
    #[case(Some(30), None, None)]
    #[case(Some(30), Some(90), None)]
    fn message_that_was_sent_a_minute_ago_is_judged_only_by_proof(
        #[case] older: Option<u64>,
        #[case] newer: Option<u64>,
        #[case] wanted: Option<bool>,
    ) {
        let fence = RunFence { count: 0, time: Timestamp::constant(1_800_000_000, 0) };
        let arn = |queue| format!("arn:aws:sqs:eu-west-1:111122223333:{queue}");
        let received = ReceivedMessage {
            sent_at: Some(to_epoch_millis(fence.time) - 60_000),
            source_arn: Some(arn("orders")),
            ..ReceivedMessage::default()
        };
        let message = received.into_message(&Arn::parse(&arn("dlq")).unwrap());
        let criteria = Criteria {
            older_than: older.map(Duration::from_secs),
            newer_than: newer.map(Duration::from_secs),
            ..Criteria::default()
        };
        assert_eq!(CompiledSelection::new(criteria, false).unwrap().fits_age(&message, fence), wanted);
    }
}
