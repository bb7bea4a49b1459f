//! Whether the recent messages of `keepTerminated` have a copy of each message that the consumer has yet to finish.

use std::time::Duration;

use redrive_dead_letter::nats::format::{ConsumerInfo, ConsumerName, NatsTime, StreamInfo};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

/// How long a message can take to reach the stream of recent messages.
pub const MAX_REPUBLISH_LAG: Duration = Duration::from_secs(5);

/// A backlog is reported once it needs this share of a limit, while raising the limit still saves all copies.
const WARNING_PERCENT: u128 = 80;

/// No unfinished message of the consumer has a lower sequence. `None` if it has finished all.
pub fn backlog_start(consumer: &ConsumerInfo) -> Option<u64> {
    if consumer.num_ack_pending > 0 {
        return Some(consumer.ack_floor.stream_seq + 1);
    }
    (consumer.num_pending > 0).then_some(consumer.delivered.stream_seq + 1)
}

/// The times of messages are those at which the application's stream has stored them.
pub struct ConsumerBacklog<'a> {
    pub source: &'a StreamInfo,
    pub recent: &'a StreamInfo,
    pub oldest_sequence: u64,
    pub oldest_time: NatsTime,
    /// `None` if there is no copy.
    pub first_copy_time: Option<NatsTime>,
}

impl ConsumerBacklog<'_> {
    /// The texts have no counts, so they are fit for conditions.
    pub fn check(&self, name: &ConsumerName) -> Option<Finding> {
        let recent = name.recent_stream();
        let message = if self.lacks_copies() {
            format!(
                "messages that wait for consumer {name} have no copy in stream {recent}, and are lost if they are \
                 terminated: until they are finished, let the consumer publish its own copy instead of calling term. \
                 For the next backlog, raise the max_bytes and max_age of that stream"
            )
        } else {
            format!(
                "the backlog of consumer {name} will soon exceed the limits of stream {recent}, and terminated \
                 messages would then be lost: raise the {} of that stream",
                self.find_near_limit()?
            )
        };
        Some(Finding::warning(FindingCode::BacklogOutrunsCopies, message))
    }

    fn age(&self) -> Duration {
        Duration::from_nanos(self.source.ts.0.saturating_sub(self.oldest_time.0))
    }

    fn lacks_copies(&self) -> bool {
        match self.first_copy_time {
            Some(time) => time > self.oldest_time,
            None => self.age() > MAX_REPUBLISH_LAG,
        }
    }

    fn find_near_limit(&self) -> Option<&'static str> {
        let StreamInfo { config, state, .. } = self.recent;
        // The copies of other consumers' messages take room too.
        let copies =
            (self.source.state.last_seq + 1).saturating_sub(self.oldest_sequence).min(state.messages);
        let bytes = state.bytes.checked_div(state.messages).unwrap_or_default() * copies;
        let limits = [
            ("max_bytes", config.max_bytes, u128::from(bytes)),
            ("max_msgs", config.max_msgs, u128::from(copies)),
            ("max_age", config.max_age, self.age().as_nanos()),
        ];
        limits.into_iter().find_map(|(setting, limit, needed)| {
            (limit > 0 && needed * 100 >= u128::from(limit.unsigned_abs()) * WARNING_PERCENT)
                .then_some(setting)
        })
    }
}

pub fn unknown_backlog_finding(name: &ConsumerName) -> Finding {
    let message = format!(
        "it is unknown whether the messages that wait for consumer {name} have a copy: check that the user can read \
         the streams {} and {}",
        name.stream(),
        name.recent_stream()
    );
    Finding::warning(FindingCode::BacklogUnknown, message)
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{from_value, json};

    use super::*;

    fn at(seconds: u64) -> NatsTime {
        NatsTime(seconds * 1_000_000_000)
    }

    /// At second 1,000, the copies of the sequences 101 to 200 fill their stream. They expire after 100 seconds.
    #[rstest]
    #[case::short_backlog(190, 990, Some(950), None)]
    #[case::copy_on_its_way(200, 999, None, None)]
    #[case::nearly_all_bytes(121, 960, Some(950), Some("raise the max_bytes of"))]
    #[case::nearly_expired(190, 915, Some(910), Some("raise the max_age of"))]
    #[case::copies_deleted(100, 949, Some(950), Some("have no copy"))]
    #[case::all_copies_expired(200, 800, None, Some("have no copy"))]
    fn backlog_is_reported_before_and_after_its_copies_are_deleted(
        #[case] oldest_sequence: u64,
        #[case] oldest_second: u64,
        #[case] first_copy_second: Option<u64>,
        #[case] wanted: Option<&str>,
    ) {
        let mut source = StreamInfo { ts: at(1_000), ..StreamInfo::default() };
        source.state.last_seq = 200;
        let recent = json!({
            "config": {"max_bytes": 1_000, "max_age": at(100).0},
            "state": {"messages": 100, "bytes": 1_000},
        });
        let backlog = ConsumerBacklog {
            source: &source,
            recent: &from_value(recent).unwrap(),
            oldest_sequence,
            oldest_time: at(oldest_second),
            first_copy_time: first_copy_second.map(at),
        };
        let message = backlog.check(&ConsumerName::from_queue("S/c").unwrap()).map(|finding| finding.message);
        assert_eq!(message.is_some(), wanted.is_some(), "{message:?}");
        assert!(message.unwrap_or_default().contains(wanted.unwrap_or_default()));
    }
}
