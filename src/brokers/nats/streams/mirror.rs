//! The mirror of `keepTerminated`, which reads an interest stream through a consumer with the mirror's name.
//!
//! An ordinary mirror reconnects to a recreated source, and consumes its live messages if that is a work queue. This
//! consumer is deleted with its stream, and the mirror can't create it again.

use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::snapshot::PipelineStreams;
use crate::brokers::interface::BrokerError;
use crate::brokers::nats::client::NatsErrorKind::{ConsumerNotFound, StreamNotFound};
use crate::brokers::nats::client::{NatsClient, NatsError};
use crate::replay::nats::desired::{can_follow, mirror_consumer};
use crate::replay::nats::{StreamConfig, StreamInfo};

/// Whether the stream of recent messages, which need not be a mirror, is fit for the new messages of `source`.
pub(crate) async fn is_following(
    client: &NatsClient,
    recent: &StreamInfo,
    source: &StreamInfo,
) -> Result<bool, NatsError> {
    Ok(can_follow(recent, source)
        && !lacks_consumer(client, recent).await?
        && !has_diverged(client, recent).await?)
}

/// Whether `recent` is a mirror whose consumer was deleted.
pub(super) async fn lacks_consumer(client: &NatsClient, recent: &StreamInfo) -> Result<bool, NatsError> {
    let Some(origin) = &recent.config.mirror else { return Ok(false) };
    Ok(client.consumer_info(&origin.name, &recent.config.name).await?.is_none())
}

/// Whether `recent` is a mirror whose source reuses sequences without a new creation time. The server does not mirror
/// those messages. It shows until the source has caught up, and while one of them is the source's oldest.
pub(crate) async fn has_diverged(client: &NatsClient, recent: &StreamInfo) -> Result<bool, NatsError> {
    let Some(origin) = &recent.config.mirror else { return Ok(false) };
    // A healthy mirror can be ahead of an earlier read.
    let source = client.stream_info(&origin.name).await?;
    let Some(source) = source.filter(|source| can_follow(recent, source)) else { return Ok(false) };
    if source.has_leader() && recent.state.last_seq > source.state.last_seq {
        return Ok(true);
    }
    let Some(oldest) = client.next_message(&origin.name, 1, ">").await? else { return Ok(false) };
    let mirrored = client.get_message(&recent.config.name, oldest.sequence).await?;
    Ok(mirrored.is_some_and(|mirrored| mirrored.time != oldest.time))
}

/// Does nothing unless `config` is a mirror.
pub(super) async fn declare_consumer(
    streams: PipelineStreams<'_>,
    config: &StreamConfig,
) -> Result<(), BrokerError> {
    if config.mirror.is_some() {
        let source = streams.name.stream();
        let action = format!("mirror stream {source} for keepTerminated");
        let api = format!("CONSUMER.CREATE.{source}.{}", config.name);
        let request = json!({"stream_name": source, "config": mirror_consumer(streams.name, config)});
        streams.writer()?.call::<IgnoredAny>(&action, &api, &request).await?;
    }
    Ok(())
}

/// Does nothing unless `config` is a mirror. Without its mirror, the consumer would keep messages in the source.
pub(super) async fn delete_consumer(
    streams: PipelineStreams<'_>,
    config: &StreamConfig,
) -> Result<(), BrokerError> {
    if config.mirror.is_none() {
        return Ok(());
    }
    let action = format!("delete the consumer {}", config.name);
    let api = format!("CONSUMER.DELETE.{}.{}", streams.name.stream(), config.name);
    match streams.writer()?.call::<IgnoredAny>(&action, &api, &Value::Null).await {
        Err(error) if !matches!(error.kind, ConsumerNotFound | StreamNotFound) => Err(error.into()),
        _ => Ok(()),
    }
}
