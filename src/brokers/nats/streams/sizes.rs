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

/// A cluster shows its limit only by a refusal. The stream then keeps a quarter of the largest size that fits.
pub(crate) async fn create_fitted(
    client: &NatsClient,
    wanted: &StreamConfig,
) -> Result<StreamInfo, NatsError> {
    let mut config = wanted.clone();
    let mut created = loop {
        match client.create_stream(&config.name, &config).await {
            Err(error)
                if error.kind == NatsErrorKind::NoStorage && config.max_bytes > MIN_BYTES.cast_signed() =>
            {
                config.max_bytes /= 2
            }
            result => break result?,
        }
    };
    if config.max_bytes == wanted.max_bytes {
        return Ok(created);
    }
    created.config.max_bytes = (config.max_bytes / 4).max(MIN_BYTES.cast_signed()).min(config.max_bytes);
    client.update_stream(&config.name, &created.config).await
}

/// As [`create_fitted`], for a stream that gets its first size. It stays unlimited if twice its content does not fit.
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
