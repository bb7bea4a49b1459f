//! A transfer on Kafka. The lock is a claim in the ledger, and an acknowledgement is an entry there. To requeue a record
//! is to forget its delivery.

mod consumer;
mod deliveries;
mod leaders;
mod publisher;

use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::sync::{Mutex as AsyncMutex, mpsc, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};

use self::consumer::PassConsumer;
use self::deliveries::Deliveries;
pub(crate) use self::leaders::PartitionLeaders;
pub(crate) use self::publisher::RecordPlacement;
use self::publisher::{PublishRequest, Publisher};
use super::client::RecordProducer;
use super::ledger::{DeadLetterTopic, LedgerClaim, LedgerError, RENEWAL_INTERVAL, RecordIdentity};
use super::queue::{OpenTopic, TopicContext};
use crate::brokers::interface::{
    BrokerError, CountedQueue, DeadLetterQueue, PendingPublish, ReadCommand, Requeue, ScanError,
    SessionEnded, SessionOutput, SessionSignal, TransferSession,
};
use crate::replay::end_offsets::EndOffsets;
use crate::replay::engine::Tag;

/// How long a session waits for the release of its claim, and for its driver's reaction to an error.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

pub(crate) struct SessionSetup {
    /// The replay as `namespace/name`.
    pub(crate) replay: String,
    pub(crate) topic: Arc<DeadLetterTopic>,
    pub(crate) context: Arc<dyn TopicContext>,
    pub(crate) placement: Arc<dyn RecordPlacement>,
    pub(crate) end_offsets: Option<EndOffsets>,
    pub(crate) has_exact_plan: bool,
    /// Shared by all sessions of a run. The plan lacks the id of a ledger that the run creates.
    pub(crate) first_ledger_id: Arc<OnceLock<String>>,
}

pub(crate) struct KafkaSession {
    setup: SessionSetup,
    output: SessionOutput,
    /// Not the target's producer, so that a slow target does not delay the renewal of the claim.
    ledger_producer: RecordProducer,
    publishes: mpsc::UnboundedSender<PublishRequest>,
    deliveries: watch::Sender<Deliveries>,
    held: Mutex<Option<HeldClaim>>,
    /// `None` for an exact plan, which takes no record that has replaced a lost one.
    leaders: AsyncMutex<Option<PartitionLeaders>>,
    /// Ends all tasks.
    closed: CancellationToken,
}

struct HeldClaim {
    claim: Arc<LedgerClaim>,
    /// Dropping it cancels the consumer.
    consumer: Option<DropGuard>,
    _renewal: DropGuard,
}

impl KafkaSession {
    pub(crate) async fn connect(
        setup: SessionSetup,
        output: SessionOutput,
    ) -> Result<Arc<dyn TransferSession>, BrokerError> {
        let publisher =
            Publisher { producer: setup.topic.client.producer().await?, placement: setup.placement.clone() };
        let (publishes, requests) = mpsc::unbounded_channel();
        let session = Self {
            ledger_producer: setup.topic.client.producer().await?,
            setup,
            output: output.clone(),
            publishes,
            deliveries: watch::Sender::default(),
            held: Mutex::default(),
            leaders: AsyncMutex::default(),
            closed: CancellationToken::new(),
        };
        session.spawn(Box::pin(async move { Ok(publisher.run(requests, &output).await?) }));
        Ok(Arc::new(session))
    }

    fn held(&self) -> MutexGuard<'_, Option<HeldClaim>> {
        self.held.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn claim(&self) -> Option<Arc<LedgerClaim>> {
        self.held().as_ref().map(|held| held.claim.clone())
    }

    async fn take_claim(&self, wait: Duration) -> Result<LedgerClaim, LedgerError> {
        let SessionSetup { replay, topic, end_offsets, first_ledger_id, .. } = &self.setup;
        if !self.setup.has_exact_plan {
            *self.leaders.lock().await = Some(PartitionLeaders::read(&topic.client, topic.name()).await?);
        }
        let planned = end_offsets.clone().map(|planned| EndOffsets {
            ledger_id: planned.ledger_id.or_else(|| first_ledger_id.get().cloned()),
            ..planned
        });
        let claim =
            LedgerClaim::take(topic.clone(), self.ledger_producer.clone(), replay, planned.as_ref(), wait)
                .await?;
        if let Some(id) = &claim.ledger_id {
            first_ledger_id.get_or_init(|| id.clone());
        }
        Ok(claim)
    }

    async fn settle(&self, claim: &LedgerClaim, records: Vec<RecordIdentity>) -> Result<(), LedgerError> {
        if let Some(leaders) = &mut *self.leaders.lock().await {
            leaders.check(&self.setup.topic.client).await?;
        }
        claim.settle(records).await
    }

    /// Runs a task whose error ends the session. Returns a token that stops it.
    fn spawn(&self, task: BoxFuture<'static, Result<(), LedgerError>>) -> CancellationToken {
        let output = self.output.clone();
        let stop = self.closed.child_token();
        tokio::spawn(stop.clone().run_until_cancelled_owned(async move {
            let Err(error) = task.await else { return };
            tracing::warn!(%error, "the session has ended");
            let error = ScanError::from(error);
            // The driver ignores a session while it opens it, so the signal is repeated.
            while output.signal(SessionSignal::from(error.clone())).await.is_ok() {
                sleep(RENEWAL_INTERVAL).await;
            }
        }));
        stop
    }

    /// The driver takes every error of a call for a lost connection, so it gets the reason as a signal first.
    async fn end_with(&self, error: ScanError) -> BrokerError {
        if self.output.signal(SessionSignal::from(error.clone())).await.is_ok() {
            let _ = timeout(CLOSE_TIMEOUT, self.closed.cancelled()).await;
        }
        match error {
            ScanError::Broker(error) => error,
            other => LedgerError::Unusable(other.to_string()).into(),
        }
    }

    fn start_consumer(&self, claim: Arc<LedgerClaim>) -> DropGuard {
        let consumer = PassConsumer {
            claim,
            schemas: self.setup.topic.schemas.clone(),
            deliveries: self.deliveries.clone(),
            planned: self.setup.end_offsets.clone(),
        };
        let cancel = CancellationToken::new();
        let guard = cancel.clone().drop_guard();
        let output = self.output.clone();
        self.spawn(Box::pin(async move { consumer.run(&output, cancel).await }));
        guard
    }
}

async fn keep_renewing(claim: Arc<LedgerClaim>) -> Result<(), LedgerError> {
    loop {
        sleep(RENEWAL_INTERVAL).await;
        claim.renew().await?;
    }
}

impl Drop for KafkaSession {
    fn drop(&mut self) {
        self.closed.cancel();
    }
}

impl TransferSession for KafkaSession {
    fn lock(&self, wait: Duration) -> BoxFuture<'_, Result<(), ScanError>> {
        Box::pin(async move {
            if let Some(claim) = self.claim() {
                return Ok(claim.renew().await?);
            }
            let claim = Arc::new(self.take_claim(wait).await?);
            let renewal = self.spawn(Box::pin(keep_renewing(claim.clone())));
            *self.held() = Some(HeldClaim { claim, consumer: None, _renewal: renewal.drop_guard() });
            Ok(())
        })
    }

    fn unlock(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Some(claim) = self.held().take().map(|held| held.claim) else { return };
            if !matches!(timeout(CLOSE_TIMEOUT, claim.release()).await, Ok(Ok(()))) {
                tracing::info!("the claim is not released: the next replay waits until it has expired");
            }
        })
    }

    /// Records are never in transit, so there is nothing to wait for.
    fn count_ready(&self, _: u64, _: Duration) -> BoxFuture<'_, Result<u64, BrokerError>> {
        Box::pin(async move {
            let snapshot = match self.claim() {
                Some(claim) => claim.snapshot().await?,
                None => self.setup.topic.snapshot().await?,
            };
            let records = snapshot.find_records().await?;
            Ok(records.without(&self.deliveries.borrow().delivered).count())
        })
    }

    fn count_queue<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>> {
        self.setup.context.count_queue(queue)
    }

    fn read(&self, command: ReadCommand) -> Result<(), SessionEnded> {
        let mut held = self.held();
        let HeldClaim { claim, consumer, .. } = held.as_mut().ok_or(SessionEnded)?;
        match command {
            ReadCommand::Consume { pass, channel, prefetch } => {
                self.deliveries.send_modify(|deliveries| deliveries.open_channel(pass, channel, prefetch));
                consumer.get_or_insert_with(|| self.start_consumer(claim.clone()));
            }
            ReadCommand::Cancel => *consumer = None,
        }
        Ok(())
    }

    /// A publisher that has ended signals its reason itself.
    fn publish(&self, tag: Tag, message: Arc<PendingPublish>) -> Result<(), SessionEnded> {
        let _ = self.publishes.send((tag, message));
        Ok(())
    }

    fn acknowledge(&self, channel: u16, number: u64, multiple: bool) {
        self.deliveries.send_modify(|deliveries| deliveries.acknowledge(channel, number, multiple));
    }

    fn flush(&self, requeues: Vec<Requeue>) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move {
            let mut positions = Vec::new();
            self.deliveries
                .send_modify(|deliveries| positions = std::mem::take(&mut deliveries.acknowledged));
            if !positions.is_empty() {
                let lost = || LedgerError::in_use(self.setup.topic.name());
                let claim = self.claim().ok_or_else(lost)?;
                let settled =
                    self.closed.run_until_cancelled(self.settle(&claim, positions)).await.ok_or_else(lost)?;
                if let Err(error) = settled {
                    return Err(self.end_with(error.into()).await);
                }
            }
            // The engine requeues all channels at once, at the end of a pass.
            if !requeues.is_empty() {
                self.deliveries.send_replace(Deliveries::default());
            }
            Ok(())
        })
    }

    fn open_queue(&self) -> BoxFuture<'_, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(async move {
            let open = OpenTopic::open(self.setup.topic.clone(), self.setup.context.clone()).await?;
            Ok(Box::new(open) as Box<dyn DeadLetterQueue>)
        })
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        self.closed.cancel();
        self.unlock()
    }
}
