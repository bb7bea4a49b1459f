//! The entries of a collector's ledger. The last entry has the whole state, and the earlier ones identify repeats.
//!
//! The totals become minimums if a creation time misleads. Before NATS 2.14.8, an update between two restarts of the
//! server can change that of a stream or consumer. Before 2.15, a stream from a snapshot keeps its creation time.
//! The total of lost messages can include one that a slow handler has acknowledged after its last delivery.

use std::collections::BTreeMap;
use std::time::Duration;

use redrive_dead_letter::message::origin::{AdvisoryKind, NatsTime};
use redrive_dead_letter::nats::format::{Advisory, ConsumerInfo, StreamInfo};
use serde::{Deserialize, Serialize};

use super::rewinds::SourceRewinds;
use crate::count::Count;

const MAX_LISTED_UNCOPYABLE: usize = 10;
/// As long as the alert `RedriveMessagesNotCollected` fires.
const RECENT_LOSS_AGE: Duration = Duration::from_hours(24);

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct CollectorEntry {
    pub cursor: AdvisoryCursor,
    pub totals: CollectorTotals,
    pub rewinds: SourceRewinds,
    /// The failures of this entry's batch.
    pub handled: HandledFailures,
    /// The originals to acknowledge before the next entry is written.
    pub unacknowledged: Vec<u64>,
    /// Identifies the consumer to which `unacknowledged` refers.
    pub consumer_created: NatsTime,
    /// When the originals were read, by the clock of their stream.
    pub read_at: NatsTime,
}

/// The last handled message of the advisory stream.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct AdvisoryCursor {
    pub stream_created: NatsTime,
    pub sequence: u64,
    pub stored_at: NatsTime,
    /// For each kind of advisory that comes from another stream: its last sequence there, and the latest time.
    sourced: BTreeMap<String, (u64, NatsTime)>,
}

impl AdvisoryCursor {
    /// Returns whether the advisory is new. After a restart, the server can fill a purged stream from its source again.
    pub fn advance_source(&mut self, advisory: &Advisory, source_sequence: u64) -> bool {
        let (sequence, time) = self.sourced.entry(advisory.kind.reason().to_owned()).or_default();
        let is_new = source_sequence > *sequence || advisory.time > *time;
        if is_new {
            *sequence = source_sequence;
            *time = advisory.time.max(*time);
        }
        is_new
    }
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct CollectorTotals {
    pub collected: u64,
    pub gone: u64,
    pub uncopyable: u64,
    pub uncopyable_sequences: Vec<u64>,
    /// Whether advisories or earlier totals were deleted or unreadable.
    pub has_gap: bool,
    untraceable: u64,
    /// The time of the last batch with a gone or uncopyable message.
    pub last_loss: NatsTime,
}

impl CollectorTotals {
    pub fn to_count(&self, total: u64) -> Count {
        let count = Count::Complete(total);
        if self.has_gap {
            count.with_gap("advisories or earlier totals were deleted or unreadable")
        } else {
            count
        }
    }

    pub fn count_losses(&self) -> u64 {
        self.gone + self.uncopyable
    }

    pub fn has_recent_loss(&self, now: NatsTime) -> bool {
        Duration::from_nanos(now.0.saturating_sub(self.last_loss.0)) < RECENT_LOSS_AGE
    }

    pub fn count_gone(&self) -> Count {
        let count = self.to_count(self.gone);
        match self.untraceable {
            0 => count,
            _ => count.with_gap("failed messages have left the stream, and may have been handled before"),
        }
    }
}

/// What the collector has done about a failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CollectionOutcome {
    Copied,
    Gone,
    Uncopyable,
    /// The consumer was deleted, so the work queue delivers the message to its successor.
    Requeued,
    /// The message has left the stream. A successor of the consumer may have handled it, or the advisory is a repeat.
    Untraceable,
}

impl CollectorEntry {
    /// The next entry, before its batch. Its cursor is valid for `advisories`.
    pub fn to_successor(&self, advisories: &StreamInfo) -> Self {
        let mut cursor = self.cursor.clone();
        let mut totals = self.totals.clone();
        if cursor.stream_created != advisories.created {
            totals.has_gap |= cursor.stream_created != NatsTime::default();
            cursor.stream_created = advisories.created;
            cursor.sequence = 0;
        }
        let last_deleted = advisories.state.first_seq.saturating_sub(1);
        totals.has_gap |= last_deleted > cursor.sequence;
        cursor.sequence = cursor.sequence.max(last_deleted);
        Self { cursor, totals, rewinds: self.rewinds.clone(), ..Self::default() }
    }

    /// Whether this successor of `last` is worth a write.
    pub fn changes(&self, last: &Self) -> bool {
        self.cursor != last.cursor
            || self.totals != last.totals
            || self.rewinds.is_worth_saving(&last.rewinds)
            || !self.handled.0.is_empty()
            || !last.unacknowledged.is_empty()
    }

    pub fn record(&mut self, advisory: &Advisory, outcome: CollectionOutcome, source: SourceIdentity) {
        self.handled.insert(advisory);
        let totals = &mut self.totals;
        match outcome {
            CollectionOutcome::Copied => {
                totals.collected += 1;
                if advisory.kind == AdvisoryKind::Exhausted && source.is_current_consumer(advisory.time) {
                    self.unacknowledged.push(advisory.sequence);
                    self.consumer_created = source.consumer_created.unwrap_or_default();
                }
            }
            CollectionOutcome::Gone => totals.gone += 1,
            CollectionOutcome::Uncopyable => {
                totals.uncopyable += 1;
                totals.uncopyable_sequences.push(advisory.sequence);
                if totals.uncopyable_sequences.len() > MAX_LISTED_UNCOPYABLE {
                    totals.uncopyable_sequences.remove(0);
                }
            }
            CollectionOutcome::Requeued => {}
            CollectionOutcome::Untraceable => totals.untraceable += 1,
        }
    }

    /// The server counts an exhausted message as redelivered until it is acknowledged. Read this entry first, then
    /// the consumer, then the number of waiting advisories, so that no failure falls between them.
    pub fn count_missed(&self, consumer: Option<&ConsumerInfo>, waiting_advisories: u64) -> Count {
        let Some(consumer) = consumer else {
            return Count::unknown("the consumer does not exist");
        };
        if consumer.config.max_deliver == 1 {
            return Count::unknown("the server does not count exhausted messages if max_deliver is 1");
        }
        if consumer.num_redelivered == 0 {
            return Count::Complete(0);
        }
        if waiting_advisories > 0 || !self.unacknowledged.is_empty() {
            return Count::unknown("failures are waiting for the collector");
        }
        match consumer.num_ack_pending + self.totals.uncopyable {
            0 => Count::Complete(consumer.num_redelivered),
            others => Count::Complete(consumer.num_redelivered.saturating_sub(others))
                .with_gap("the server counts them together with unacknowledged and uncopyable messages"),
        }
    }
}

/// A stream that deletes exhausted messages can have missed more than its consumer counts, and have fewer left.
pub fn bound_missed(missed: Count, source: Option<&StreamInfo>) -> Count {
    match source.filter(|source| source.config.deletes_exhausted()) {
        Some(source) => Count::Complete(missed.at_least().min(source.state.messages)).with_gap(
            "a replicated interest stream deletes exhausted messages, so a lost advisory leaves no trace",
        ),
        None => missed,
    }
}

/// The creation times of the application's stream and consumer, if they exist. Sequences repeat after a recreation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct SourceIdentity {
    stream_created: Option<NatsTime>,
    consumer_created: Option<NatsTime>,
}

impl SourceIdentity {
    pub fn of(stream: Option<&StreamInfo>, consumer: Option<&ConsumerInfo>) -> Self {
        Self {
            stream_created: stream.map(|stream| stream.created),
            consumer_created: consumer.map(|consumer| consumer.created),
        }
    }

    pub fn is_current_stream(self, time: NatsTime) -> bool {
        self.stream_created.is_some_and(|created| created <= time)
    }

    pub fn is_current_consumer(self, time: NatsTime) -> bool {
        self.consumer_created.is_some_and(|created| created <= time)
    }

    /// Whether a message with the advisory's sequence is the failed one. The two times come from different nodes,
    /// so they are compared only after a recreation.
    pub fn is_failed_message(self, advisory: &Advisory, published: NatsTime) -> bool {
        self.is_current_stream(advisory.time) || published <= advisory.time
    }

    fn is_same_consumer(self, first: NatsTime, second: NatsTime) -> bool {
        self.is_current_stream(first) == self.is_current_stream(second)
            && self.is_current_consumer(first) == self.is_current_consumer(second)
    }
}

/// Sorted pairs of a stream sequence and the time of its advisory, in nanoseconds.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct HandledFailures(Vec<(u64, u64)>);

impl HandledFailures {
    pub fn insert(&mut self, advisory: &Advisory) {
        let failure = (advisory.sequence, advisory.time.0);
        self.0.insert(self.0.partition_point(|earlier| *earlier < failure), failure);
    }

    /// The time of the latest advisory with the same sequence. One message can cause several advisories, for example
    /// if a slow handler terminates it after its last delivery.
    pub fn find_latest(&self, advisory: &Advisory, source: SourceIdentity) -> Option<NatsTime> {
        if self.0.last().is_none_or(|(highest, _)| *highest < advisory.sequence) {
            return None;
        }
        let start = self.0.partition_point(|(sequence, _)| *sequence < advisory.sequence);
        let failures = self.0[start..].iter().take_while(|(sequence, _)| *sequence == advisory.sequence);
        failures
            .map(|(_, time)| NatsTime(*time))
            .filter(|time| source.is_same_consumer(*time, advisory.time))
            .max()
    }
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::nats::format::StreamRetention;

    use super::*;

    fn advisory_at(time: u64) -> Advisory {
        Advisory {
            kind: AdvisoryKind::Exhausted,
            stream: "S".to_owned(),
            consumer: "c".to_owned(),
            sequence: 1,
            deliveries: 1,
            time: NatsTime(time),
            reason: None,
        }
    }

    #[test]
    fn sourced_advisory_is_new_only_with_a_later_sequence_or_time() {
        let mut cursor = AdvisoryCursor::default();
        let mut advance = |sequence, time| cursor.advance_source(&advisory_at(time), sequence);
        assert!(advance(7, 100));
        assert!(advance(8, 90), "the new leader's clock is behind");
        assert!(!advance(7, 100) && !advance(8, 90), "the source starts again");
        assert!(advance(1, 200), "the source was recreated");
    }

    #[test]
    fn message_that_is_newer_than_its_advisory_is_healthy_only_after_a_recreation() {
        let source = SourceIdentity { stream_created: Some(NatsTime(50)), consumer_created: None };
        assert!(source.is_failed_message(&advisory_at(99), NatsTime(100)));
        assert!(!source.is_failed_message(&advisory_at(49), NatsTime(100)));
    }

    #[test]
    fn missed_messages_of_a_replicated_interest_stream_are_a_minimum() {
        let mut source = StreamInfo::default();
        source.config.retention = StreamRetention::Interest;
        source.state.messages = 2;
        assert_eq!(bound_missed(Count::Complete(0), Some(&source)).complete(), Some(0));
        source.config.num_replicas = 3;
        assert_eq!(bound_missed(Count::Complete(0), Some(&source)).complete(), None);
        assert_eq!(bound_missed(Count::Complete(10), Some(&source)).at_least(), 2);
    }

    #[test]
    fn loss_is_recent_for_a_day() {
        let hours = |count: u64| NatsTime(count * 3_600_000_000_000);
        let totals = CollectorTotals { last_loss: hours(100), ..CollectorTotals::default() };
        assert_eq!([99, 123, 124].map(|now| totals.has_recent_loss(hours(now))), [true, true, false]);
    }

    #[test]
    fn missed_messages_are_unknown_with_a_single_delivery() {
        let mut consumer = ConsumerInfo::default();
        consumer.config.max_deliver = 1;
        assert!(matches!(CollectorEntry::default().count_missed(Some(&consumer), 0), Count::Unknown { .. }));
    }
}
