//! When retention deletes the next message of a queue. Pure.
//!
//! Only a read shows that time. CloudWatch's `ApproximateAgeOfOldestMessage` would promise too much: it counts from the
//! arrival in a dead-letter queue, while a standard queue's retention counts from the first send, and it leaves out
//! messages after three receives.

use jiff::Timestamp;
use redrive_dead_letter::message::Message;
use serde::Serialize;

/// The earliest start of a retention period among the messages of a read, in milliseconds since 1970.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OldestSend(Option<u64>);

impl OldestSend {
    pub(crate) fn add(&mut self, message: &Message) {
        let sent = message.origin.sent_at();
        self.0 = self.0.into_iter().chain(sent).min();
    }

    /// `retention` is in milliseconds.
    pub(crate) fn to_expiry(self, retention: Option<i64>, has_seen_all: bool) -> Option<NextExpiry> {
        let time = Timestamp::from_second(retention?.checked_add_unsigned(self.0?)? / 1_000).ok()?;
        Some(NextExpiry { time, may_be_earlier: !has_seen_all })
    }
}

#[derive(Clone, Copy, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct NextExpiry {
    time: Timestamp,
    /// Whether a message that was not read can expire before `time`.
    may_be_earlier: bool,
}

impl NextExpiry {
    pub(crate) fn describe(self, now: Timestamp) -> String {
        let remaining = match u64::try_from(self.time.as_second() - now.as_second()) {
            Ok(seconds) => format!("in {}", describe_period(seconds, u64::div_euclid)),
            Err(_) => "passed".to_owned(),
        };
        let doubt = if self.may_be_earlier { ", or earlier for a message that was not read" } else { "" };
        format!("{} ({remaining}){doubt}", self.time)
    }
}

/// What is known without a read: no message stays longer than the retention period.
pub(crate) fn describe_bound(retention_seconds: u64) -> String {
    format!("within {}", describe_period(retention_seconds, u64::div_ceil))
}

/// `divide` rounds in the direction that keeps the statement true.
fn describe_period(seconds: u64, divide: fn(u64, u64) -> u64) -> String {
    match seconds {
        ..120 => format!("{seconds} s"),
        120..7_200 => format!("{} min", divide(seconds, 60)),
        7_200..172_800 => format!("{} h", divide(seconds, 3_600)),
        _ => format!("{} days", divide(seconds, 86_400)),
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::sqs::format::{Arn, ReceivedMessage};

    use super::*;

    #[test]
    fn expiry_is_that_of_the_oldest_message_and_is_in_doubt_after_a_partial_read() {
        let mut oldest = OldestSend::default();
        assert!(oldest.to_expiry(Some(60_000), true).is_none());
        for sent_at in [Some(9_000), Some(5_000), None, Some(7_000)] {
            oldest.add(
                &ReceivedMessage { sent_at, ..ReceivedMessage::default() }.into_message(&Arn::default()),
            );
        }
        let describe =
            |has_seen_all, now| oldest.to_expiry(Some(60_000), has_seen_all).unwrap().describe(now);
        assert_eq!(describe(true, Timestamp::UNIX_EPOCH), "1970-01-01T00:01:05Z (in 65 s)");
        assert!(describe(false, Timestamp::MAX).contains("(passed), or earlier"));
    }

    #[test]
    fn bound_is_rounded_up() {
        assert_eq!(describe_bound(4 * 86_400), "within 4 days");
        assert_eq!(describe_bound(4 * 86_400 + 1), "within 5 days");
    }
}
