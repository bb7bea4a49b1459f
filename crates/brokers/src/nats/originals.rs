//! The stream that keeps the originals of one consumer's dead letters. The first replay that needs it declares it.

use redrive_dead_letter::kept::OriginalsPlace;
use redrive_dead_letter::nats::format::desired::{OWNER_KEY, QUEUE_KEY};
use redrive_dead_letter::nats::format::{StreamConfig, StreamDiscard};
use redrive_replay::originals::OriginalsState;

use super::dead_letters::DeadLetterStream;
use crate::interface::BrokerError;

pub(super) async fn check(
    stream: DeadLetterStream,
    place: &OriginalsPlace,
    declares: bool,
) -> Result<OriginalsState, BrokerError> {
    let measure = async {
        if declares {
            declare(&stream, place).await?;
        }
        stream.describe().await
    };
    match measure.await {
        Ok(info) => {
            let max_bytes = u64::try_from(info.config.max_bytes).ok().filter(|limit| *limit > 0);
            Ok(OriginalsState { bytes: info.state.bytes, max_bytes, ..OriginalsState::default() })
        }
        Err(error) if error.concerns_connection() => Err(error),
        Err(error) => Ok(OriginalsState::with_problem(Some(format!(
            "can't be used as the stream {:?}: {error}",
            stream.name
        )))),
    }
}

/// A stream reserves its limit in the account, so the originals get no more than the dead letters have.
async fn declare(stream: &DeadLetterStream, place: &OriginalsPlace) -> Result<(), BrokerError> {
    let Some((dlq, consumer)) = stream.undo_target().zip(stream.consumer.as_ref()) else { return Ok(()) };
    let dlq = dlq.describe().await?.config;
    let limits = place.max_bytes.map(u64::cast_signed).into_iter().chain([dlq.max_bytes]);
    let max_bytes = limits.filter(|limit| *limit > 0).min().unwrap_or(-1);
    match stream.find().await? {
        // A lower limit would remove copies. The worker applies it to new ones.
        Some(found) if found.config.max_bytes < max_bytes && found.config.max_bytes > 0 => {
            let raised =
                stream.client.update_stream(&stream.name, &StreamConfig { max_bytes, ..found.config }).await;
            raised.inspect_err(|error| tracing::warn!(%error, "the stream of originals can't grow")).ok();
        }
        Some(_) => {}
        None => {
            let mut metadata = dlq.metadata;
            metadata.retain(|key, _| [OWNER_KEY, QUEUE_KEY].contains(&key.as_str()));
            let config = StreamConfig {
                name: stream.name.clone(),
                description: format!("Originals of the replayed and discarded messages of {consumer}"),
                subjects: consumer.originals_subjects(),
                discard: StreamDiscard::New,
                storage: dlq.storage,
                num_replicas: dlq.num_replicas,
                max_bytes,
                allow_msg_ttl: true,
                metadata,
                ..StreamConfig::default()
            };
            stream.client.create_stream(&stream.name, &config).await?;
        }
    }
    Ok(())
}
