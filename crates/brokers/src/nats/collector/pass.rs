//! One pass of a collector: batches up to the advisory that was the last one at its start.

use std::time::{Duration, Instant};

use futures::future::try_join_all;
use redrive_dead_letter::nats::format::desired::{StreamRole, ledger_subject, lossy_settings};
use redrive_dead_letter::nats::format::{ConsumerAckPolicy, ConsumerName, NatsHeaders, NewStreamMessage};
use redrive_replay::nats::ledger::CollectorEntry;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use serde_json::json;

use super::batch::AdvisoryBatch;
use super::copy::{BatchCopier, BatchInterruption};
use super::failure_cache::FailureCache;
use super::missed::MissedSearch;
use super::recent::RecentMessages;
use crate::interface::BrokerError;
use crate::nats::client::NatsErrorKind;
use crate::nats::streams::snapshot::{PipelineStreams, StreamsSnapshot};

const RETRY_DELAY: Duration = Duration::from_millis(100);
/// If two collectors acknowledge the same message, a replicated consumer answers only the later one. The other
/// repeats its acknowledgement after this time, which doubles until the client's own timeout applies.
const FIRST_ACK_TIMEOUT: Duration = Duration::from_millis(250);
/// A pass fails if no collector writes an entry for this time.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// Its fields only save reads in the next pass.
#[derive(Default)]
pub(super) struct CollectorPass {
    history: FailureCache,
    search: MissedSearch,
}

impl CollectorPass {
    pub(super) async fn run(&mut self, streams: PipelineStreams<'_>) -> Result<Option<Finding>, BrokerError> {
        let mut snapshot = streams.read().await?;
        let blocker = self.drain(streams, &mut snapshot).await?;
        if blocker.is_none() && self.search.run(streams, &snapshot).await? {
            return self.drain(streams, &mut streams.read().await?).await;
        }
        Ok(blocker)
    }

    async fn drain(
        &mut self,
        streams: PipelineStreams<'_>,
        snapshot: &mut StreamsSnapshot,
    ) -> Result<Option<Finding>, BrokerError> {
        let end = snapshot.marked(StreamRole::Advisories)?.state.last_seq;
        let mut progressed = Instant::now();
        let mut is_full = false;
        let inherited = snapshot.last_entry.clone();
        let replaced = find_replaced_originals(streams, snapshot).await?;
        while progressed.elapsed() < STALL_TIMEOUT {
            snapshot.marked(StreamRole::DeadLetters)?;
            let entries = snapshot.marked(StreamRole::Ledger)?.state.last_seq;
            let advisories = snapshot.marked(StreamRole::Advisories)?;
            let mut entry = snapshot.last_entry.to_successor(advisories);
            if let Some(source) = &snapshot.source {
                entry.rewinds.observe(source);
            }
            if advisories.state.messages > 0 && advisories.state.first_seq <= entry.cursor.sequence {
                streams
                    .writer()?
                    .purge(&advisories.config.name, ">", Some(entry.cursor.sequence + 1))
                    .await?;
            }
            let spared = if snapshot.last_entry == inherited { &replaced[..] } else { &[] };
            acknowledge_originals(streams, &snapshot.last_entry, spared).await?;

            let is_drained = entry.cursor.sequence >= end.min(advisories.state.last_seq);
            let blocker = if is_drained { None } else { find_blocker(streams.name, snapshot, is_full) };
            if is_drained || blocker.is_some() {
                append_entry(streams, snapshot, &entry).await?;
                return Ok(blocker);
            }
            let copied = self.copy_batch(streams, snapshot, &mut entry).await;
            if entry.totals.count_losses() > snapshot.last_entry.totals.count_losses() {
                entry.totals.last_loss = advisories.ts;
            }
            let is_recorded = append_entry(streams, snapshot, &entry).await?;
            match copied {
                Err(BatchInterruption::Failed(error)) => return Err(error),
                Ok(()) if is_recorded => {}
                Err(BatchInterruption::Full) if is_recorded => is_full = true,
                _ => {
                    tracing::debug!(is_recorded, "repeating an interrupted batch");
                    tokio::time::sleep(RETRY_DELAY).await;
                }
            }
            *snapshot = streams.read().await?;
            if snapshot.marked(StreamRole::Ledger)?.state.last_seq != entries {
                progressed = Instant::now();
            }
        }
        Err(BrokerError::ServerError {
            action: format!("store the dead letters of {}", streams.name),
            code: None,
        })
    }

    /// Advances the cursor of `entry` only if the whole batch is finished.
    pub(super) async fn copy_batch(
        &mut self,
        streams: PipelineStreams<'_>,
        snapshot: &StreamsSnapshot,
        entry: &mut CollectorEntry,
    ) -> Result<(), BatchInterruption> {
        self.history.update(streams, snapshot.marked(StreamRole::Ledger)?).await?;
        let batch = AdvisoryBatch::read(streams, snapshot, &self.history, entry.cursor.clone()).await?;
        let recent = RecentMessages::open(streams, snapshot, &mut entry.rewinds).await?;
        BatchCopier::new(streams, snapshot, recent).await?.copy(&batch.failures, entry).await?;
        entry.cursor = batch.end;
        entry.totals.has_gap |= batch.has_gap;
        Ok(())
    }
}

fn find_blocker(name: &ConsumerName, snapshot: &StreamsSnapshot, is_full: bool) -> Option<Finding> {
    if is_full {
        let message = format!(
            "stream {} is full, so failed messages wait in stream {}: replay or discard dead letters, or raise the \
             limits of the stream or the account",
            name.dead_letter_stream(),
            name.stream()
        );
        let terminated = snapshot.stream(StreamRole::Recent).map(|recent| {
            format!(". Terminated ones wait in stream {}, whose limits can delete them", recent.config.name)
        });
        return Some(Finding::error(
            FindingCode::DeadLetterQueueFull,
            message + &terminated.unwrap_or_default(),
        ));
    }
    // The stream may return from a backup. Recent messages can't wait for that, because they expire.
    if snapshot.source.is_none() && snapshot.stream(StreamRole::Recent).is_none() {
        return Some(snapshot.missing_source());
    }
    check_drift(name, snapshot)
}

/// An original must not be acknowledged for a copy that the DLQ confirms and then drops.
pub(super) fn check_drift(name: &ConsumerName, snapshot: &StreamsSnapshot) -> Option<Finding> {
    let config = &snapshot.marked(StreamRole::DeadLetters).ok()?.config;
    let mut settings = lossy_settings(config);
    if !config.captures_all(&name.dead_letter_subjects()) {
        settings.push("subjects".to_owned());
    }
    (!settings.is_empty()).then(|| {
        let message = format!(
            "stream {} was changed ({}) and could lose dead letters, so none are collected: apply the pipeline again",
            config.name,
            settings.join(", ")
        );
        Finding::error(FindingCode::DeadLetterQueueDrift, message)
    })
}

/// The entry of an interrupted pass can be of any age. Meanwhile, the stream may have returned from a backup, and
/// have given the sequences of the originals to healthy messages.
async fn find_replaced_originals(
    streams: PipelineStreams<'_>,
    snapshot: &StreamsSnapshot,
) -> Result<Vec<u64>, BrokerError> {
    let entry = &snapshot.last_entry;
    let mut replaced = Vec::new();
    if snapshot.source.is_none() {
        return Ok(replaced);
    }
    for &sequence in &entry.unacknowledged {
        let stored = streams.client.get_message(streams.name.stream(), sequence).await?;
        if stored.is_some_and(|stored| stored.time > entry.read_at) {
            replaced.push(sequence);
        }
    }
    Ok(replaced)
}

/// An acknowledgement names only a sequence, which is a healthy message for a recreated consumer.
async fn acknowledge_originals(
    streams: PipelineStreams<'_>,
    entry: &CollectorEntry,
    spared: &[u64],
) -> Result<(), BrokerError> {
    let mut sequences = entry.unacknowledged.clone();
    sequences.retain(|sequence| !spared.contains(sequence));
    let mut patience = FIRST_ACK_TIMEOUT;
    while !sequences.is_empty()
        && let Some(consumer) = streams.read_consumer().await?
        && consumer.created == entry.consumer_created
        && consumer.config.ack_policy == ConsumerAckPolicy::Explicit
    {
        // After a reset of the consumer, the server does not answer for later sequences.
        sequences.retain(|sequence| *sequence <= consumer.delivered.stream_seq);
        let client = streams.writer()?;
        let unanswered = sequences.into_iter().map(|sequence| async move {
            let subject = streams.name.ack_subject(sequence);
            let answer = tokio::time::timeout(patience, client.acknowledge(&subject, "+ACK")).await;
            answer.map_or(Ok(Some(sequence)), |answer| answer.map(|()| None))
        });
        sequences = try_join_all(unanswered).await?.into_iter().flatten().collect();
        patience *= 2;
    }
    Ok(())
}

/// The first entry identifies the advisory stream, so that its deletion shows as a gap in the totals.
pub(super) async fn start_ledger(streams: PipelineStreams<'_>) -> Result<(), BrokerError> {
    let snapshot = streams.read().await?;
    if snapshot.marked(StreamRole::Ledger)?.state.last_seq == 0 {
        let entry = snapshot.last_entry.to_successor(snapshot.marked(StreamRole::Advisories)?);
        append_entry(streams, &snapshot, &entry).await?;
    }
    Ok(())
}

/// Writes `entry` if it changes the state. Returns false if another collector has written one since the snapshot.
pub(super) async fn append_entry(
    streams: PipelineStreams<'_>,
    snapshot: &StreamsSnapshot,
    entry: &CollectorEntry,
) -> Result<bool, BrokerError> {
    if !entry.changes(&snapshot.last_entry) {
        return Ok(true);
    }
    let last_sequence = snapshot.marked(StreamRole::Ledger)?.state.last_seq;
    let mut headers = NatsHeaders::default();
    if headers.push("Nats-Expected-Last-Sequence", &last_sequence.to_string()).is_err() {
        return Ok(false);
    }
    let body = json!(entry).to_string().into_bytes();
    match streams
        .writer()?
        .publish(&NewStreamMessage { subject: ledger_subject(streams.name), headers, body })
        .await
    {
        Ok(_) => Ok(true),
        Err(error) if matches!(error.kind, NatsErrorKind::WrongLastSequence | NatsErrorKind::Unavailable) => {
            Ok(false)
        }
        Err(error) => Err(error.into()),
    }
}
