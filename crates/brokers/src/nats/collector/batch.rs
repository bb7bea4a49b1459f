//! Reads the next advisories, without the repeated ones.

use std::time::Duration;

use futures::{StreamExt, TryStreamExt};
use redrive_dead_letter::nats::format::desired::{DUPLICATE_WINDOW, StreamRole};
use redrive_dead_letter::nats::format::{Advisory, NatsHeaders, NatsTime, StoredMessage};
use redrive_replay::nats::ledger::{AdvisoryCursor, HandledFailures};

use super::failure_cache::FailureCache;
use crate::interface::BrokerError;
use crate::nats::streams::snapshot::{PipelineStreams, StreamsSnapshot};

/// Limits the advisories of a batch, and the copies that wait for a confirmation.
pub(super) const MAX_HELD_BYTES: usize = 2 << 20;
const MAX_REQUESTED_BYTES: usize = 8 << 20;
const MAX_PARALLEL_READS: usize = 32;
const MAX_FAILURES: usize = 256;
/// With this share of `max_payload` for each failure, a batch fits into one ledger entry.
const ENTRY_BYTES_PER_FAILURE: usize = 256;

/// A message's size is unknown until it arrives.
pub(super) fn parallel_reads(max_payload: usize) -> usize {
    (MAX_REQUESTED_BYTES / max_payload.max(1)).clamp(1, MAX_PARALLEL_READS)
}

pub(super) struct ReportedFailure {
    pub(super) advisory: Advisory,
    /// The time of an earlier advisory with the same sequence.
    earlier_report: Option<NatsTime>,
}

impl ReportedFailure {
    /// A message that is newer than the earlier advisory is another one: its stream has returned from a backup.
    /// A much later advisory is a new failure, after a restore or a reset of the consumer.
    pub(super) fn is_repeat(&self, original: Option<&StoredMessage>) -> bool {
        self.earlier_report.is_some_and(|earlier| {
            let elapsed = Duration::from_nanos(self.advisory.time.0.saturating_sub(earlier.0));
            elapsed < DUPLICATE_WINDOW && original.is_none_or(|original| original.time <= earlier)
        })
    }
}

pub(super) struct AdvisoryBatch {
    pub(super) failures: Vec<ReportedFailure>,
    pub(super) end: AdvisoryCursor,
    /// Whether an advisory was deleted or is unreadable.
    pub(super) has_gap: bool,
}

impl AdvisoryBatch {
    pub(super) async fn read(
        streams: PipelineStreams<'_>,
        snapshot: &StreamsSnapshot,
        history: &FailureCache,
        start: AdvisoryCursor,
    ) -> Result<Self, BrokerError> {
        let stream = snapshot.marked(StreamRole::Advisories)?;
        let source = snapshot.identity();
        let max_payload = streams.client.max_payload().await?;
        let max_failures = (max_payload / ENTRY_BYTES_PER_FAILURE).clamp(1, MAX_FAILURES);
        let reads = (start.sequence + 1..=stream.state.last_seq)
            .map(|sequence| streams.client.get_message(&stream.config.name, sequence));
        let mut messages = futures::stream::iter(reads).buffered(parallel_reads(max_payload)).boxed();

        let mut batch = Self { failures: Vec::new(), end: start, has_gap: false };
        let mut included = HandledFailures::default();
        let mut bytes = 0;
        while batch.failures.len() < max_failures
            && bytes < MAX_HELD_BYTES
            && let Some(message) = messages.try_next().await?
        {
            batch.end.sequence += 1;
            let Some(message) = message else {
                batch.has_gap = true;
                continue;
            };
            batch.end.stored_at = message.time;
            bytes += message.body.len();
            let sourced = source_sequence(&message);
            for line in message.body.split(|byte| *byte == b'\n') {
                let Some(advisory) = Advisory::parse(line) else {
                    batch.has_gap = true;
                    continue;
                };
                let earlier_report = included
                    .find_latest(&advisory, source)
                    .or_else(|| history.find_latest(&advisory, source));
                if advisory.is_of(streams.name)
                    && sourced.is_none_or(|sequence| batch.end.advance_source(&advisory, sequence))
                    && earlier_report.is_none_or(|earlier| earlier < advisory.time)
                {
                    included.insert(&advisory);
                    batch.failures.push(ReportedFailure { advisory, earlier_report });
                }
            }
        }
        Ok(batch)
    }
}

/// The sequence of an advisory in the other stream that has captured it.
fn source_sequence(message: &StoredMessage) -> Option<u64> {
    let headers = NatsHeaders::parse(&message.headers).ok()?;
    headers.get("Nats-Stream-Source")?.split(' ').nth(1)?.parse().ok()
}

#[cfg(test)]
mod tests {
    use redrive_dead_letter::nats::format::AdvisoryKind;

    use super::*;

    #[test]
    fn much_later_advisory_of_the_same_message_is_a_new_failure() {
        let is_repeat = |seconds: u64| {
            let advisory = Advisory {
                kind: AdvisoryKind::Exhausted,
                stream: "S".to_owned(),
                consumer: "c".to_owned(),
                sequence: 1,
                deliveries: 1,
                time: NatsTime(seconds * 1_000_000_000),
                reason: None,
            };
            let failure = ReportedFailure { advisory, earlier_report: Some(NatsTime(1)) };
            failure.is_repeat(Some(&StoredMessage::default()))
        };
        assert_eq!([30, 300].map(is_repeat), [true, false]);
    }
}
