//! Fits the sizes of Redrive's streams to the account and the server.

use redrive_replay::nats::format::account::{AccountTier, MIN_BYTES, StreamRoom};
use redrive_replay::nats::format::{StreamConfig, StreamInfo};

use crate::brokers::nats::client::{NatsClient, NatsError, NatsErrorKind};

/// Without limits if they are unknown.
pub(crate) async fn read_account(client: &NatsClient, replicas: u32) -> Result<AccountTier, NatsError> {
    Ok(client.account_limits().await?.unwrap_or_default().tier(replicas).clone())
}

/// `stream` is one that the user may create. Changes nothing.
pub(crate) async fn fit_to_server(client: &NatsClient, stream: &str, mut room: StreamRoom) -> StreamRoom {
    while room.bytes >= MIN_BYTES && client.lacks_storage(stream, room.bytes).await {
        room.bytes -= room.bytes / 4;
    }
    room
}

/// A cluster checks a new stream against outdated statistics, and can then reserve more than it has. It checks an update
/// exactly, so the size follows the creation, unless the account requires it from the start.
pub(crate) async fn create_fitted(
    client: &NatsClient,
    wanted: &StreamConfig,
) -> Result<StreamInfo, NatsError> {
    match client.create_stream(&wanted.name, &StreamConfig { max_bytes: -1, ..wanted.clone() }).await {
        Ok(created) => {
            limit_fitted(client, &StreamConfig { max_bytes: wanted.max_bytes, ..created.config }).await
        }
        // Another process may have created it with the same size.
        Err(error) if matches!(error.kind, NatsErrorKind::Refused | NatsErrorKind::NameInUse) => {
            client.create_stream(&wanted.name, wanted).await
        }
        Err(error) => Err(error),
    }
}

/// Gives a stream its first size. After a refusal, it keeps a quarter of the largest size that fits.
/// It stays unlimited if twice its content does not fit.
pub(crate) async fn limit_fitted(
    client: &NatsClient,
    wanted: &StreamConfig,
) -> Result<StreamInfo, NatsError> {
    let stored = client.stream_info(&wanted.name).await?.map_or(0, |stream| stream.state.bytes);
    let smallest = stored.saturating_mul(2).max(MIN_BYTES).cast_signed();
    let mut config = wanted.clone();
    let updated = loop {
        match client.update_stream(&config.name, &config).await {
            Err(error) if error.kind == NatsErrorKind::NoStorage && config.max_bytes > 0 => {
                config.max_bytes = if config.max_bytes / 2 >= smallest { config.max_bytes / 2 } else { -1 };
            }
            result => break result?,
        }
    };
    if config.max_bytes == wanted.max_bytes || config.max_bytes < 0 {
        return Ok(updated);
    }
    config.max_bytes = (config.max_bytes / 4).max(smallest);
    client.update_stream(&config.name, &config).await
}
