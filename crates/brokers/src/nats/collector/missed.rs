//! Finds the exhausted messages of a work queue whose advisories were missed.
//!
//! A consumer never again delivers a message up to its ack floor, or, if it has none in work, up to its last delivered
//! sequence. Besides exhausted messages, that range can contain skipped ones, and acknowledged ones that the server has
//! yet to remove. The consumer's count of redelivered messages must therefore explain all that are found.

use std::time::{Duration, Instant};

use redrive_dead_letter::nats::format::{Advisory, ConsumerInfo, NewStreamMessage};
use serde_json::json;

use super::forward::{AdvisoryBuffer, publish_advisories};
use crate::interface::BrokerError;
use crate::nats::streams::snapshot::{PipelineStreams, StreamsSnapshot};

/// A search reads each message, and delays the collection of new failures.
const MAX_SEARCHED_MESSAGES: u64 = 100_000;
/// The time after a search that has found nothing to copy.
const SEARCH_INTERVAL: Duration = Duration::from_secs(60);

/// The time in which a replicated work queue removes an acknowledged message.
const REMOVAL_DELAY: Duration = Duration::from_secs(1);

#[derive(Default)]
pub(super) struct MissedSearch {
    last_fruitless: Option<Instant>,
}

impl MissedSearch {
    /// Returns whether it has added advisories to the advisory stream.
    pub(super) async fn run(
        &mut self,
        streams: PipelineStreams<'_>,
        earlier: &StreamsSnapshot,
    ) -> Result<bool, BrokerError> {
        let is_due = self.last_fruitless.is_none_or(|time| time.elapsed() >= SEARCH_INTERVAL);
        if !is_due || searchable_consumer(earlier).is_none() {
            return Ok(false);
        }
        // The earlier snapshot counts the originals that the pass has acknowledged since.
        let before = streams.read().await?;
        let Some(consumer) = searchable_consumer(&before) else {
            return Ok(false);
        };
        let max_payload = streams.client.max_payload().await?;
        let mut sequences = find_dead(streams, consumer, max_payload).await?;
        if !sequences.is_empty() && !has_exact_count(consumer) {
            tracing::debug!("waiting for the removal of acknowledged messages");
            tokio::time::sleep(REMOVAL_DELAY).await;
            sequences = find_dead(streams, consumer, max_payload).await?;
        }
        let after = streams.read().await?;
        // A dead message that was removed during the search would let a healthy one complete the count.
        let is_unchanged = after.identity() == before.identity()
            && after.last_entry == before.last_entry
            && after.consumer.as_ref().is_some_and(|now| {
                now.delivered.stream_seq >= last_settled(consumer)
                    && (!has_exact_count(consumer) || now.num_redelivered >= consumer.num_redelivered)
            });
        if !is_unchanged || sequences.is_empty() {
            self.last_fruitless = Some(Instant::now());
            return Ok(false);
        }
        sequences.sort_unstable();
        for chunk in sequences.chunks(1024) {
            let mut buffer = AdvisoryBuffer::default();
            for sequence in chunk {
                buffer.push(to_advisory(consumer, *sequence).as_bytes(), max_payload);
            }
            while let Some(body) = buffer.pop() {
                publish_advisories(streams, body).await?;
            }
        }
        Ok(true)
    }
}

fn searchable_consumer(snapshot: &StreamsSnapshot) -> Option<&ConsumerInfo> {
    snapshot.consumer.as_ref().filter(|consumer| {
        snapshot.is_work_queue()
            && snapshot.waiting_advisories() == 0
            && snapshot.source.as_ref().is_some_and(|source| source.state.first_seq <= last_settled(consumer))
            && (1..=MAX_SEARCHED_MESSAGES).contains(&max_exhausted(consumer))
    })
}

fn last_settled(consumer: &ConsumerInfo) -> u64 {
    if consumer.num_ack_pending == 0 { consumer.delivered.stream_seq } else { consumer.ack_floor.stream_seq }
}

/// With one delivery, the server does not always count an exhausted message as redelivered.
fn max_exhausted(consumer: &ConsumerInfo) -> u64 {
    match consumer.config.max_deliver {
        1 => consumer.delivered.consumer_seq.min(MAX_SEARCHED_MESSAGES),
        _ => consumer.num_redelivered,
    }
}

/// The count includes the redelivered messages that are still in work.
fn has_exact_count(consumer: &ConsumerInfo) -> bool {
    consumer.num_ack_pending == 0 && consumer.config.max_deliver != 1
}

/// The sequences of the dead messages that can be copied. Empty without a proof.
async fn find_dead(
    streams: PipelineStreams<'_>,
    consumer: &ConsumerInfo,
    max_payload: usize,
) -> Result<Vec<u64>, BrokerError> {
    let mut filters = consumer.config.filters();
    if filters.is_empty() {
        filters.push(">");
    }
    let mut stored = 0;
    let mut copyable = Vec::new();
    for filter in filters {
        let mut sequence = 0;
        while stored <= max_exhausted(consumer)
            && let Some(message) =
                streams.client.next_message(streams.name.stream(), sequence + 1, filter).await?
            && message.sequence <= last_settled(consumer)
        {
            stored += 1;
            sequence = message.sequence;
            if let Some(advisory) = Advisory::parse(to_advisory(consumer, sequence).as_bytes())
                && NewStreamMessage::collected(streams.name, message, &advisory, max_payload).is_ok()
            {
                copyable.push(sequence);
            }
        }
    }
    let is_explained =
        stored == max_exhausted(consumer) || stored < max_exhausted(consumer) && !has_exact_count(consumer);
    Ok(if is_explained { copyable } else { Vec::new() })
}

/// The time of the failure is unknown, so the advisory has the time of the search.
fn to_advisory(consumer: &ConsumerInfo, sequence: u64) -> String {
    let advisory = json!({
        "type": "io.nats.jetstream.advisory.v1.max_deliver",
        "timestamp": consumer.ts,
        "stream": consumer.stream_name,
        "consumer": consumer.name,
        "stream_seq": sequence,
        "deliveries": consumer.config.max_deliver.max(0),
    });
    advisory.to_string()
}
