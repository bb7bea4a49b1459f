//! The consumer through which the mirror of `keepTerminated` reads an interest stream. It has the mirror's name.
//!
//! An ordinary mirror reconnects to a recreated source, and consumes its live messages if that is a work queue. This
//! consumer is deleted with its stream, and the mirror can't create it again.

use serde::de::IgnoredAny;
use serde_json::{Value, json};

use super::snapshot::PipelineStreams;
use crate::brokers::interface::BrokerError;
use crate::brokers::nats::client::NatsErrorKind::{ConsumerNotFound, StreamNotFound};
use crate::replay::nats::StreamConfig;
use crate::replay::nats::desired::mirror_consumer;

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
