//! Compares a consumer's oldest unfinished message with the oldest copy of `keepTerminated`.

use redrive_dead_letter::nats::format::desired::{StreamRole, captures_republished, republishes_to_redrive};
use redrive_dead_letter::nats::format::{ConsumerInfo, NatsTime, StreamRetention};
use redrive_replay::nats::backlog::{ConsumerBacklog, backlog_start, unknown_backlog_finding};
use redrive_topology::finding::Finding;

use super::republished::RepublishedStream;
use crate::nats::client::NatsError;
use crate::nats::streams::snapshot::{PipelineStreams, StreamsSnapshot};

/// Sends no request unless the pipeline depends on the copies, and its consumer has unfinished messages.
pub(super) async fn check_backlog(
    streams: PipelineStreams<'_>,
    snapshot: &StreamsSnapshot,
) -> Option<Finding> {
    compare_with_copies(streams, snapshot).await.unwrap_or_else(|error| {
        tracing::debug!(%error, "the backlog was not compared with the recent messages");
        Some(unknown_backlog_finding(streams.name))
    })
}

async fn compare_with_copies(
    streams: PipelineStreams<'_>,
    snapshot: &StreamsSnapshot,
) -> Result<Option<Finding>, NatsError> {
    let (Some(source), Some(consumer), Some(recent)) =
        (&snapshot.source, &snapshot.consumer, snapshot.stream(StreamRole::Recent))
    else {
        return Ok(None);
    };
    let depends_on_copies = source.config.retention != StreamRetention::Limits
        && republishes_to_redrive(streams.name, &source.config)
        && captures_republished(streams.name, &recent.config);
    if !depends_on_copies {
        return Ok(None);
    }
    let Some((oldest_sequence, oldest_time)) = find_oldest_unfinished(streams, consumer).await? else {
        return Ok(None);
    };
    let copies = RepublishedStream { client: streams.client, stream: recent };
    let first_copy = copies.next_original(1, u64::MAX).await?;
    let first_copy_time = first_copy.map(|(_, original)| original.time);
    Ok(ConsumerBacklog { source, recent, oldest_sequence, oldest_time, first_copy_time }.check(streams.name))
}

/// Its sequence and its time.
async fn find_oldest_unfinished(
    streams: PipelineStreams<'_>,
    consumer: &ConsumerInfo,
) -> Result<Option<(u64, NatsTime)>, NatsError> {
    let Some(start) = backlog_start(consumer) else { return Ok(None) };
    let mut filters = consumer.config.filters();
    if filters.is_empty() {
        filters.push(">");
    }
    let mut firsts = Vec::new();
    for filter in filters {
        let first = streams.client.next_message(streams.name.stream(), start, filter).await?;
        firsts.extend(first.map(|message| (message.sequence, message.time)));
    }
    Ok(firsts.into_iter().min())
}
