//! Fits the sizes of Redrive's streams to the account and the server.

use redrive_dead_letter::nats::format::desired::StreamRole;
use redrive_dead_letter::nats::format::sizes::{MAX_LEDGER_BYTES, MIN_BYTES, StreamRoom};
use redrive_dead_letter::nats::format::{AccountInfo, ConsumerName, StreamConfig, StreamInfo};

use crate::nats::client::{NatsClient, NatsError, NatsErrorKind};

const MORE_THAN_ANY_DISK: u64 = 1 << 60;

const NO_STORAGE: &str = "the servers have no file storage to spare, and Redrive keeps no dead letters in memory: raise their max_file_store";

/// Without limits if they are unknown.
pub(crate) async fn read_account(client: &NatsClient) -> Result<AccountInfo, NatsError> {
    Ok(client.account_limits().await?.unwrap_or_default())
}

/// The room for `stream`, which the user may create, and for others like it. `stored` is their content. Changes nothing.
pub(crate) async fn read_room(
    client: &NatsClient,
    account: &AccountInfo,
    stream: &StreamConfig,
    stored: u64,
) -> Result<StreamRoom, NatsError> {
    let streams = match client.list_online_streams().await {
        Err(error) if error.kind == NatsErrorKind::Forbidden => Vec::new(),
        listed => listed?.entries,
    };
    let mut room = account.room(stream.num_replicas, &streams, stored);
    let bytes = find_accepted_size(room, |bytes| client.lacks_storage(&stream.name, bytes)).await;
    // A cluster does not refuse even that, so its storage stays unknown.
    if bytes < room.sufficient_bytes() || client.lacks_storage(&stream.name, MORE_THAN_ANY_DISK).await {
        room.on_server = Some(bytes);
    }
    Ok(room)
}

async fn find_accepted_size<F: Future<Output = bool>>(
    room: StreamRoom,
    is_refused: impl Fn(u64) -> F,
) -> u64 {
    let mut bytes = room.sufficient_bytes();
    while bytes >= MIN_BYTES && is_refused(bytes).await {
        bytes -= bytes / 4;
    }
    bytes
}

/// Creates a stream of a pipeline, below its planned size if a cluster's nodes have little storage. They show that only
/// to an update of an existing stream, so the ledger gets its final size after its creation.
pub(crate) async fn create_within_share(
    client: &NatsClient,
    name: &ConsumerName,
    wanted: &StreamConfig,
) -> Result<StreamInfo, NatsError> {
    let role = StreamRole::ALL.into_iter().find(|role| role.stream(name) == wanted.name);
    let Some(role) = role.filter(|role| *role != StreamRole::Ledger) else {
        let created = create_fitted(client, wanted).await?;
        let Some(room) = measure_cluster(client, &created.config).await? else { return Ok(created) };
        let size = room.new_size(StreamRole::Ledger).unwrap_or(MIN_BYTES);
        return client.update_stream(&wanted.name, &limit_to(&created.config, size)).await;
    };
    let room = match client.stream_info(&StreamRole::Ledger.stream(name)).await? {
        Some(ledger) => measure_cluster(client, &ledger.config).await?,
        None => None,
    };
    let Some(room) = room else { return create_fitted(client, wanted).await };
    let action = format!("create the stream {:?}", wanted.name);
    let size = room
        .new_size(role)
        .ok_or_else(|| NatsErrorKind::NoStorage.because(&action, &room.describe_shortage()))?;
    create_fitted(client, &limit_to(wanted, size)).await
}

fn limit_to(config: &StreamConfig, bytes: u64) -> StreamConfig {
    StreamConfig { max_bytes: config.max_bytes.min(bytes.cast_signed()), ..config.clone() }
}

/// The room, if no limit is reported, and a cluster has less than a plan then assumes.
async fn measure_cluster(
    client: &NatsClient,
    ledger: &StreamConfig,
) -> Result<Option<StreamRoom>, NatsError> {
    let mut room = read_room(client, &read_account(client).await?, ledger, 0).await?;
    if room.free_bytes().is_some() {
        return Ok(None);
    }
    let bytes = find_accepted_size(room, |bytes| client.cluster_lacks_storage(ledger, bytes)).await;
    let is_less = bytes < room.sufficient_bytes();
    room.on_server = Some(bytes);
    Ok(is_less.then_some(room))
}

/// A cluster checks a new stream against outdated statistics, and can then reserve more than it has. It checks an update
/// exactly, so the size follows the creation, unless the account requires it from the start.
///
/// A small stream has its size from the start. So nodes without file storage refuse the ledger, which is the first.
async fn create_fitted(client: &NatsClient, wanted: &StreamConfig) -> Result<StreamInfo, NatsError> {
    if wanted.max_bytes <= MAX_LEDGER_BYTES.cast_signed() {
        return client.create_stream(&wanted.name, wanted).await.map_err(|error| match error.kind {
            NatsErrorKind::NoStorage => {
                error.kind.because(&format!("create the stream {:?}", wanted.name), NO_STORAGE)
            }
            _ => error,
        });
    }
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
