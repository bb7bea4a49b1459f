//! How many messages of a restore fit into a dead-letter queue.

use futures::future::BoxFuture;
use redrive_dead_letter::nats::format::StreamInfo;
use redrive_dead_letter::nats::format::desired::lossy_settings;
use redrive_replay::exits::{ExitQuery, OutgoingMessages, RunDepth, TargetExits, TargetPermit};

use super::dead_letters::DeadLetterStream;
use crate::interface::{BrokerError, QueueRoom};
use crate::unneeded_lock::OpeningRoom;

/// A writer needs no lock: readers hold no messages, and a full queue refuses new ones.
pub(super) fn open_room(stream: DeadLetterStream, _: ExitQuery) -> OpeningRoom {
    Box::pin(async move {
        let exists = stream.find().await?.is_some();
        Ok(exists.then(|| Box::new(stream) as Box<dyn QueueRoom>))
    })
}

impl QueueRoom for DeadLetterStream {
    /// Redrive declares the stream without exits, and permits no message after a drift.
    fn exits(&self) -> TargetExits {
        TargetExits::default()
    }

    fn describe_limit(&self) -> String {
        format!(
            "Raise max_msgs or max_bytes of the stream {:?}, or replay or discard some messages",
            self.name
        )
    }

    fn permit(
        &self,
        messages: OutgoingMessages,
        _: RunDepth,
    ) -> BoxFuture<'_, Result<TargetPermit, BrokerError>> {
        Box::pin(async move {
            let StreamInfo { config, state, .. } = self.describe().await?;
            if self.consumer.is_none()
                && let Some(setting) = config.dropping_setting()
            {
                return Ok(TargetPermit::Unsafe(format!(
                    "the stream {:?} can drop restored messages because of its {setting}: change that first",
                    self.name
                )));
            }
            if self.consumer.is_some()
                && let Some(setting) = lossy_settings(&config).first()
            {
                return Ok(TargetPermit::Unsafe(format!(
                    "the stream {:?} can lose messages, because its setting {setting} was changed: apply the pipeline again",
                    self.name
                )));
            }
            let by_size = unused(config.max_bytes, state.bytes) / messages.largest.with_headers.max(1);
            Ok(TargetPermit::Allows(unused(config.max_msgs, state.messages).min(by_size)))
        })
    }
}

fn unused(limit: i64, used: u64) -> u64 {
    if limit > 0 { limit.unsigned_abs().saturating_sub(used) } else { u64::MAX }
}
