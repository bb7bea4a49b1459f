//! A transfer on NATS. To settle a message is to delete it from the dead-letter stream.

mod deletion;
mod delivered;
#[cfg(test)]
#[cfg(feature = "service-tests")]
mod on_nats;
mod publisher;

use std::sync::Arc;
use std::time::Duration;

use futures::TryFutureExt;
use futures::future::{BoxFuture, ready};
use parking_lot::Mutex;
use redrive_dead_letter::nats::format::{ConsumerInfo, ConsumerName, StoredMessage};
use redrive_replay::engine::Tag;
use redrive_replay::plan::settings::RunSettings;
use tokio::sync::Mutex as AsyncMutex;
use tokio::time::sleep;

use self::deletion::{StreamEntry, check_permissions, delete_all};
use self::delivered::DeliveredSequences;
use super::claim::StreamClaim;
use super::client::NatsClient;
use super::collector::NatsCollector;
use super::dead_letters::DeadLetterStream;
use super::queue::NatsQueue;
use super::reader::SequenceReader;
use crate::interface::{
    BrokerError, CountedQueue, DeadLetterQueue, PendingPublish, ScanError, SessionOutput, TransferSession,
};
use crate::log_session::{DeadLetterLog, LogBatch, LogSession, POLL_INTERVAL, PendingAnswer};

/// What all sessions of a run share.
#[derive(Clone)]
pub(super) struct NatsSessionSetup {
    stream: DeadLetterStream,
    /// `None` for a discard.
    target: Option<ConsumerName>,
    /// The replay as `namespace/name`.
    replay: String,
    /// Replaces the subject of each message.
    replay_subject: Option<String>,
}

impl NatsSessionSetup {
    pub(super) fn new(
        client: &NatsClient,
        settings: &RunSettings,
        replay_subject: Option<String>,
    ) -> Result<Self, BrokerError> {
        let stream = DeadLetterStream::of_queue(&NatsCollector::new(client.clone()), &settings.from)?;
        Ok(Self {
            target: stream.target_of(settings),
            stream,
            replay: settings.rewriting.request.clone(),
            replay_subject,
        })
    }

    pub(super) fn connect(&self, output: SessionOutput) -> Arc<dyn TransferSession> {
        LogSession::start(NatsSession::new(self.clone()), output)
    }
}

struct NatsSession {
    setup: NatsSessionSetup,
    delivered: Mutex<DeliveredSequences>,
    /// A count during a deletion could subtract a message twice.
    deleting: AsyncMutex<()>,
}

impl NatsSession {
    fn new(setup: NatsSessionSetup) -> Self {
        Self { setup, delivered: Mutex::default(), deleting: AsyncMutex::default() }
    }

    async fn wait_for_messages(
        &self,
        reader: &mut Option<SequenceReader>,
        limit: u64,
    ) -> Result<Vec<StoredMessage>, BrokerError> {
        let stream = &self.setup.stream;
        loop {
            if let Some(open) = reader {
                let batch = open.read_batch(stream, limit).await?;
                if !batch.is_empty() {
                    return Ok(batch);
                }
                tracing::debug!("waiting for further messages");
                sleep(POLL_INTERVAL).await;
            }
            let state = stream.describe().await?.state;
            // Finishes the batch of a killed collector, whose successor would copy a deleted message again.
            stream.collect().await?;
            *reader = Some(SequenceReader::new(&state, self.delivered.lock().last));
        }
    }
}

impl DeadLetterLog for NatsSession {
    type Claim = StreamClaim;
    type Entry = StreamEntry;
    type Reader = Option<SequenceReader>;
    type Target = Option<ConsumerInfo>;

    fn take_claim(&self, wait: Duration) -> BoxFuture<'_, Result<StreamClaim, ScanError>> {
        let NatsSessionSetup { stream, replay, .. } = &self.setup;
        let take = async move {
            stream.describe().await?;
            check_permissions(stream).await?;
            StreamClaim::take(stream, replay, wait).await
        };
        // A plan can't see permissions, so the run reports a missing one instead of waiting for it.
        Box::pin(take.map_err(|error| match error {
            ScanError::Broker(BrokerError::Forbidden { .. }) => ScanError::Failed(error.to_string()),
            error => error,
        }))
    }

    fn renew_claim(claim: &StreamClaim) -> BoxFuture<'_, Result<(), ScanError>> {
        Box::pin(async { Ok(claim.renew().await?) })
    }

    fn release_claim(claim: &StreamClaim) -> BoxFuture<'_, Result<(), ScanError>> {
        Box::pin(async { Ok(claim.release().await?) })
    }

    fn deliver<'a>(
        &'a self,
        claim: &'a StreamClaim,
        reader: &'a mut Self::Reader,
        limit: usize,
    ) -> BoxFuture<'a, Result<LogBatch<StreamEntry>, ScanError>> {
        Box::pin(async move {
            let batch = self.wait_for_messages(reader, limit as u64).await?;
            claim.check().await?;
            let mut delivered = self.delivered.lock();
            let deliver = |stored: StoredMessage| {
                delivered.on_delivered(stored.sequence);

                (StreamEntry::of(&stored), self.setup.stream.to_message(stored))
            };
            Ok(batch.into_iter().map(deliver).collect())
        })
    }

    fn forget_deliveries(&self) {
        *self.delivered.lock() = DeliveredSequences::default();
    }

    /// It collects first, so that the replay guard sees returned messages without an operator. The check of the target
    /// counts those that can't be collected.
    fn count_ready<'a>(&'a self, _: Option<&'a StreamClaim>) -> BoxFuture<'a, Result<u64, BrokerError>> {
        let stream = &self.setup.stream;
        Box::pin(async move {
            stream.collect().await?;
            let _no_deletion = self.deleting.lock().await;
            let state = stream.describe().await?.state;
            let ready = self.delivered.lock().count_ready(&state);
            let last = self.delivered.lock().last;
            if ready > 0 || last >= state.last_seq {
                return Ok(ready);
            }
            // The count can be too low, and 0 would end the pass.
            Ok(stream.client.next_message(&stream.name, last + 1, ">").await?.is_some().into())
        })
    }

    fn settle<'a>(
        &'a self,
        claim: &'a StreamClaim,
        entries: Vec<StreamEntry>,
    ) -> BoxFuture<'a, Result<(), ScanError>> {
        Box::pin(async move {
            let _no_count = self.deleting.lock().await;
            delete_all(&self.setup.stream, claim, &entries).await?;
            let mut delivered = self.delivered.lock();
            entries.iter().for_each(|entry| delivered.on_deleted(entry.sequence));
            Ok(())
        })
    }

    fn read_target(&self) -> BoxFuture<'_, Result<Self::Target, BrokerError>> {
        let client = &self.setup.stream.client;
        let Some(consumer) = &self.setup.target else { return Box::pin(ready(Ok(None))) };
        Box::pin(async move { Ok(client.consumer_info(consumer.stream(), consumer.consumer()).await?) })
    }

    fn start_publish<'a>(
        &'a self,
        target: &'a Self::Target,
        _: Tag,
        pending: Arc<PendingPublish>,
    ) -> BoxFuture<'a, Result<PendingAnswer, BrokerError>> {
        Box::pin(publisher::start_publish(&self.setup, target.as_ref(), pending))
    }

    /// The transfer counts its only target itself.
    fn count_queue<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>> {
        Box::pin(ready(Ok(CountedQueue::Unknown)))
    }

    fn open_queue(&self) -> BoxFuture<'_, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(NatsQueue::open(self.setup.stream.clone()))
    }
}
