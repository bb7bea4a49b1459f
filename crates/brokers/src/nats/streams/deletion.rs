//! Deletes a pipeline's streams. The server has no conditional delete, so the DLQ is closed before its last count.

use redrive_dead_letter::nats::format::desired::OWNER_KEY;
use redrive_dead_letter::nats::format::desired::StreamRole;
use redrive_dead_letter::nats::format::{NatsHeaders, NewStreamMessage, StreamConfig};

use super::snapshot::{PipelineStreams, StreamsSnapshot};
use crate::interface::{BrokerError, StreamDeletion, StreamDeletionMode};
use crate::nats::client::NatsErrorKind;

/// The DLQ is last, so that an interrupted deletion stays visible. The advisories are first, so that one of two
/// parallel deletions sees that the recent messages are no longer shared.
const DELETION_ORDER: [StreamRole; 4] =
    [StreamRole::Advisories, StreamRole::Recent, StreamRole::Ledger, StreamRole::DeadLetters];

/// The caller has checked the ownership markers.
pub(crate) async fn delete_streams(
    streams: PipelineStreams<'_>,
    mode: StreamDeletionMode,
) -> Result<StreamDeletion, BrokerError> {
    let snapshot = streams.read().await?;
    let originals = match streams.client.stream_info(&streams.name.originals_stream()).await {
        // The permissions for earlier versions don't cover that stream, which then does not exist either.
        Err(error) if error.kind == NatsErrorKind::Forbidden => None,
        found => found?.filter(|stream| stream.config.metadata.contains_key(OWNER_KEY)),
    };
    if !mode.with_messages {
        if let Some(kept) = originals.as_ref().filter(|stream| stream.state.messages > 0) {
            return Ok(StreamDeletion::HasOriginals {
                stream: kept.config.name.clone(),
                messages: kept.state.messages,
            });
        }
        let refusal = match snapshot.stream(StreamRole::DeadLetters) {
            Some(queue) if !mode.dry_run => close_if_empty(streams, &snapshot, &queue.config).await?,
            _ => check_empty(&snapshot),
        };
        if let Some(refusal) = refusal {
            return Ok(refusal);
        }
    }
    let mut deleted = Vec::new();
    if let Some(stream) = originals {
        if !mode.dry_run {
            streams.writer()?.delete_stream(&stream.config.name).await?;
        }
        deleted.push(stream.config.name);
    }
    for role in DELETION_ORDER {
        let Some(stream) = snapshot.stream(role) else { continue };
        if role == StreamRole::Recent && streams.is_recent_shared().await? {
            continue;
        }
        if !mode.dry_run {
            streams.writer()?.delete_stream(&stream.config.name).await?;
        }
        deleted.push(stream.config.name.clone());
    }
    Ok(StreamDeletion::Deleted(deleted))
}

fn check_empty(snapshot: &StreamsSnapshot) -> Option<StreamDeletion> {
    let dead_letters = snapshot.stream(StreamRole::DeadLetters).map_or(0, |queue| queue.state.messages);
    let has_originals = snapshot.source.is_some() || snapshot.stream(StreamRole::Recent).is_some();
    let waiting_advisories = if has_originals { snapshot.waiting_advisories() } else { 0 };
    (dead_letters + waiting_advisories > 0)
        .then_some(StreamDeletion::NotEmpty { dead_letters, waiting_advisories })
}

async fn close_if_empty(
    streams: PipelineStreams<'_>,
    snapshot: &StreamsSnapshot,
    config: &StreamConfig,
) -> Result<Option<StreamDeletion>, BrokerError> {
    if let Some(refusal) = check_empty(snapshot) {
        return Ok(Some(refusal));
    }
    let refusal = close_and_count(streams, config).await;
    if !matches!(refusal, Ok(None)) {
        set_subjects(streams, config, streams.name.dead_letter_subjects()).await?;
    }
    refusal
}

async fn close_and_count(
    streams: PipelineStreams<'_>,
    config: &StreamConfig,
) -> Result<Option<StreamDeletion>, BrokerError> {
    let subject = closed_subject(streams);
    let in_use = || BrokerError::InUse { action: format!("delete stream {}", config.name) };
    set_subjects(streams, config, vec![subject.clone()]).await?;

    // Two writes without an effect wait for the messages that the stream has already received: a refused message
    // passes its input queue, and an empty purge its replication log.
    let mut headers = NatsHeaders::default();
    headers.push("Nats-Expected-Stream", "none").map_err(|_| in_use())?;
    let refused = NewStreamMessage { subject: subject.clone(), headers, body: Vec::new() };
    match streams.writer()?.publish(&refused).await {
        Err(error) if error.kind != NatsErrorKind::WrongStream => return Err(error.into()),
        _ => streams.writer()?.purge(&config.name, &subject, None).await?,
    };

    let snapshot = streams.read().await?;
    if snapshot.stream(StreamRole::DeadLetters).is_some_and(|queue| queue.config.subjects != [subject]) {
        return Err(in_use());
    }
    Ok(check_empty(&snapshot))
}

/// Opens a DLQ that an interrupted deletion has left closed, if it is no longer empty.
pub(crate) async fn reopen(
    streams: PipelineStreams<'_>,
    snapshot: &StreamsSnapshot,
) -> Result<(), BrokerError> {
    match snapshot.stream(StreamRole::DeadLetters) {
        Some(queue)
            if queue.config.subjects == [closed_subject(streams)] && check_empty(snapshot).is_some() =>
        {
            set_subjects(streams, &queue.config, streams.name.dead_letter_subjects()).await
        }
        _ => Ok(()),
    }
}

fn closed_subject(streams: PipelineStreams<'_>) -> String {
    streams.name.own_subject("closed")
}

async fn set_subjects(
    streams: PipelineStreams<'_>,
    config: &StreamConfig,
    subjects: Vec<String>,
) -> Result<(), BrokerError> {
    let config = StreamConfig { subjects, ..config.clone() };
    streams.writer()?.update_stream(&config.name, &config).await?;
    Ok(())
}
