//! A transfer on Kafka. Its claim and its settled records are entries in the ledger.

mod consumer;
mod leaders;
mod publisher;

use super::ledger::LedgerMove;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use redrive_dead_letter::message::Outgoing;
use redrive_replay::engine::Tag;
use redrive_replay::selection::end_offsets::EndOffsets;
use redrive_replay::selection::log_scope::LogScope;
use tokio::sync::Mutex as AsyncMutex;

use self::consumer::{PassReader, PassRecords};
pub use self::leaders::PartitionLeaders;
use self::publisher::TargetPublisher;
use super::client::RecordProducer;
use super::ledger::{DeadLetterTopic, LedgerClaim, OffsetSet, RecordIdentity};
use super::queue::{OpenTopic, TopicContext};
use super::target_consumers::FollowedTargets;
use crate::interface::{
    BrokerError, CountedQueue, DeadLetterQueue, PendingPublish, ScanError, SessionOutput, TransferSession,
};
use crate::log_session::{DeadLetterLog, LogBatch, LogSession, PendingAnswer};

/// Chooses the partition of a record, in the topic that its routing key names.
pub trait RecordPlacement: Send + Sync {
    /// `None` leaves the choice to the producer.
    fn place<'a>(&'a self, message: &'a Outgoing) -> BoxFuture<'a, Result<Option<i32>, BrokerError>>;
}

pub struct SessionSetup {
    pub(super) by: LedgerMove,
    pub topic: Arc<DeadLetterTopic>,
    pub context: Arc<dyn TopicContext>,
    pub placement: Arc<dyn RecordPlacement>,
    pub targets: Arc<FollowedTargets>,
    pub end_offsets: Option<EndOffsets>,
    /// The records that it delivers and counts; `None` for all.
    pub scope: Option<LogScope>,
    pub has_exact_plan: bool,
    /// Shared by all sessions of a run. The plan lacks the id of a ledger that the run creates.
    pub first_ledger_id: Arc<OnceLock<String>>,
}

pub struct KafkaSession {
    setup: SessionSetup,
    publisher: TargetPublisher,
    ledger_producer: RecordProducer,
    /// The records of this pass. They don't count as ready.
    delivered: Mutex<OffsetSet>,
    /// `None` for an exact plan, which takes no record that has replaced a lost one.
    leaders: AsyncMutex<Option<PartitionLeaders>>,
}

impl KafkaSession {
    pub async fn connect(
        setup: SessionSetup,
        output: SessionOutput,
    ) -> Result<Arc<dyn TransferSession>, BrokerError> {
        let session = Self {
            publisher: TargetPublisher::new(setup.topic.client.producer().await?, setup.targets.clone()),
            ledger_producer: setup.topic.client.ledger_producer(),
            setup,
            delivered: Mutex::default(),
            leaders: AsyncMutex::default(),
        };
        Ok(LogSession::start(session, output))
    }
}

impl DeadLetterLog for KafkaSession {
    type Claim = LedgerClaim;
    type Entry = RecordIdentity;
    type Reader = PassReader;
    /// A topic stores a record even if it has no consumer.
    type Target = ();

    fn take_claim(&self, wait: Duration) -> BoxFuture<'_, Result<LedgerClaim, ScanError>> {
        Box::pin(async move {
            let SessionSetup { by, topic, end_offsets, first_ledger_id, .. } = &self.setup;
            if !self.setup.has_exact_plan {
                *self.leaders.lock().await = Some(PartitionLeaders::read(&topic.client, topic.name()).await?);
            }
            let planned = end_offsets.clone().map(|planned| EndOffsets {
                ledger_id: planned.ledger_id.or_else(|| first_ledger_id.get().cloned()),
                ..planned
            });
            let producer = self.ledger_producer.clone();
            let claim =
                LedgerClaim::take(topic.clone(), producer, &by.replay, planned.as_ref(), wait).await?;
            if let Some(id) = &claim.ledger_id {
                first_ledger_id.get_or_init(|| id.clone());
            }
            Ok(claim)
        })
    }

    fn renew_claim(claim: &LedgerClaim) -> BoxFuture<'_, Result<(), ScanError>> {
        Box::pin(async { Ok(claim.renew().await?) })
    }

    fn release_claim(claim: &LedgerClaim) -> BoxFuture<'_, Result<(), ScanError>> {
        Box::pin(async { Ok(claim.release().await?) })
    }

    fn deliver<'a>(
        &'a self,
        claim: &'a LedgerClaim,
        reader: &'a mut PassReader,
        limit: usize,
    ) -> BoxFuture<'a, Result<LogBatch<RecordIdentity>, ScanError>> {
        Box::pin(async move {
            let records = PassRecords {
                claim,
                schemas: &self.setup.topic.schemas,
                delivered: &self.delivered,
                scope: self.setup.scope.as_ref(),
                planned: self.setup.end_offsets.as_ref(),
            };
            let batch = reader.read_batch(&records, limit).await?;
            let mut delivered = self.delivered.lock();
            for letter in &batch {
                delivered.insert(letter.identity.position);
            }
            Ok(batch.into_iter().map(|letter| (letter.identity, letter.message)).collect())
        })
    }

    fn forget_deliveries(&self) {
        *self.delivered.lock() = OffsetSet::default();
    }

    fn count_ready<'a>(&'a self, claim: Option<&'a LedgerClaim>) -> BoxFuture<'a, Result<u64, BrokerError>> {
        Box::pin(async move {
            let snapshot = match claim {
                Some(claim) => claim.snapshot().await?,
                None => self.setup.topic.snapshot().await?,
            };
            let records = snapshot.within(self.setup.scope.as_ref()).find_records().await?;
            Ok(records.without(&self.delivered.lock()).count())
        })
    }

    fn settle<'a>(
        &'a self,
        claim: &'a LedgerClaim,
        records: Vec<RecordIdentity>,
    ) -> BoxFuture<'a, Result<(), ScanError>> {
        Box::pin(async move {
            if let Some(leaders) = &mut *self.leaders.lock().await {
                leaders.check(&self.setup.topic.client).await?;
            }
            Ok(claim.settle(records, &self.setup.by).await?)
        })
    }

    fn read_target(&self) -> BoxFuture<'_, Result<Self::Target, BrokerError>> {
        Box::pin(async { Ok(()) })
    }

    fn start_publish<'a>(
        &'a self,
        _: &'a Self::Target,
        tag: Tag,
        pending: Arc<PendingPublish>,
    ) -> BoxFuture<'a, Result<PendingAnswer, BrokerError>> {
        Box::pin(async move {
            let partition = self.setup.placement.place(&pending.message).await?;
            let message =
                Arc::try_unwrap(pending).map_or_else(|shared| shared.message.clone(), |own| own.message);
            Ok(self.publisher.publish(tag, message, partition).await)
        })
    }

    fn withdraw(&self) -> Vec<Tag> {
        self.publisher.withdraw()
    }

    fn count_queue<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>> {
        self.setup.context.count_queue(queue)
    }

    fn open_queue(&self) -> BoxFuture<'_, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(async move {
            let open = OpenTopic::open(self.setup.topic.clone(), self.setup.context.clone()).await?;
            Ok(Box::new(open) as Box<dyn DeadLetterQueue>)
        })
    }
}
