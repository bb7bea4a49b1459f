//! A transfer on a broker with free reads. The lock is a claim that the session renews, and a flush settles the
//! acknowledged messages. To requeue a message is to forget its delivery.

mod consumer;
mod log;
mod publisher;
mod slow_call;

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use redrive_replay::engine::Tag;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};
use tokio_util::sync::{CancellationToken, DropGuard};

use self::consumer::LogConsumer;
use self::log::RENEWAL_INTERVAL;
pub(super) use self::log::{CLAIM_LEASE, DeadLetterLog, LogAnswer, LogBatch, POLL_INTERVAL, PendingAnswer};
use self::publisher::{QueuedPublish, publish_all};
use super::channel::EmulatedChannel;
use super::interface::{
    BrokerError, CountedQueue, DeadLetterQueue, PendingPublish, ReadCommand, Requeue, ScanError,
    SessionEnded, SessionOutput, SessionSignal, TransferSession,
};
use super::session_tasks::SessionTasks;

const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) struct LogSession<L: DeadLetterLog> {
    log: Arc<L>,
    tasks: SessionTasks,
    publishes: mpsc::UnboundedSender<QueuedPublish>,
    channel: watch::Sender<EmulatedChannel<L::Entry>>,
    /// The messages for the next flush.
    acknowledged: Mutex<Vec<L::Entry>>,
    held: Mutex<Option<HeldClaim<L::Claim>>>,
}

struct HeldClaim<C> {
    claim: Arc<C>,
    /// Dropping it cancels the consumer.
    consumer: Option<DropGuard>,
    _renewal: DropGuard,
}

impl<L: DeadLetterLog> LogSession<L> {
    pub(super) fn start(log: L, output: SessionOutput) -> Arc<dyn TransferSession> {
        let log = Arc::new(log);
        let (publishes, requests) = mpsc::unbounded_channel();
        let tasks = SessionTasks::new(output.clone(), SessionSignal::from);
        tasks.spawn(&tasks.closed, Box::pin(publish_all(log.clone(), requests, output)));
        Arc::new(Self {
            log,
            tasks,
            publishes,
            channel: watch::Sender::default(),
            acknowledged: Mutex::default(),
            held: Mutex::default(),
        })
    }

    fn claim(&self) -> Option<Arc<L::Claim>> {
        self.held.lock().as_ref().map(|held| held.claim.clone())
    }

    fn start_consumer(&self, claim: Arc<L::Claim>) -> DropGuard {
        let consumer = LogConsumer { log: self.log.clone(), claim, channel: self.channel.clone() };
        let cancel = CancellationToken::new();
        self.tasks
            .spawn(&self.tasks.closed, Box::pin(consumer.run(self.tasks.output.clone(), cancel.clone())));
        cancel.drop_guard()
    }

    async fn settle(&self, entries: Vec<L::Entry>) -> Result<(), BrokerError> {
        let lost = || BrokerError::InUse { action: "keep the claim of this replay".to_owned() };
        let claim = self.claim().ok_or_else(lost)?;
        let settled = self.tasks.closed.run_until_cancelled(self.log.settle(&claim, entries)).await;
        let Err(error) = settled.ok_or_else(lost)? else { return Ok(()) };
        self.tasks.end_with(error.clone().into()).await;
        Err(match error {
            ScanError::Broker(error) => error,
            other => {
                BrokerError::QuotaExceeded { action: "settle messages".to_owned(), reason: other.to_string() }
            }
        })
    }

    async fn keep_renewing(claim: Arc<L::Claim>) -> Result<(), ScanError> {
        loop {
            sleep(RENEWAL_INTERVAL).await;
            L::renew_claim(&claim).await?;
        }
    }
}

impl<L: DeadLetterLog> TransferSession for LogSession<L> {
    fn lock(&self, wait: Duration) -> BoxFuture<'_, Result<(), ScanError>> {
        Box::pin(async move {
            if let Some(claim) = self.claim() {
                return L::renew_claim(&claim).await;
            }
            let claim = Arc::new(self.log.take_claim(wait).await?);
            let renewal = self.tasks.closed.child_token();
            self.tasks.spawn(&renewal, Box::pin(Self::keep_renewing(claim.clone())));
            *self.held.lock() = Some(HeldClaim { claim, consumer: None, _renewal: renewal.drop_guard() });
            Ok(())
        })
    }

    fn unlock(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            let Some(claim) = self.held.lock().take().map(|held| held.claim) else { return };
            if !matches!(timeout(RELEASE_TIMEOUT, L::release_claim(&claim)).await, Ok(Ok(()))) {
                tracing::info!("the claim is not released: the next replay waits until it has expired");
            }
        })
    }

    /// Messages are never in transit, so there is nothing to wait for.
    fn count_ready(&self, _: u64, _: Duration) -> BoxFuture<'_, Result<u64, BrokerError>> {
        Box::pin(async move { self.log.count_ready(self.claim().as_deref()).await })
    }

    fn count_queue<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>> {
        self.log.count_queue(queue)
    }

    fn read(&self, command: ReadCommand) -> Result<(), SessionEnded> {
        let mut held = self.held.lock();
        let HeldClaim { claim, consumer, .. } = held.as_mut().ok_or(SessionEnded)?;
        match command {
            ReadCommand::Consume { pass, channel, prefetch } => {
                self.channel.send_modify(|open| open.open_next(pass, channel, prefetch));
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

    fn withdraw(&self) -> Vec<Tag> {
        self.log.withdraw()
    }

    fn acknowledge(&self, channel: u16, number: u64, multiple: bool) {
        self.channel.send_modify(|current| {
            self.acknowledged.lock().extend(current.acknowledge(channel, number, multiple));
        });
    }

    fn flush(&self, requeues: Vec<Requeue>) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move {
            let entries = std::mem::take(&mut *self.acknowledged.lock());
            if !entries.is_empty() {
                slow_call::report_wait(&self.tasks.output, self.settle(entries)).await?;
            }
            // The engine requeues all channels together, at the end of a pass.
            if !requeues.is_empty() {
                self.channel.send_replace(EmulatedChannel::default());
                self.log.forget_deliveries();
            }
            Ok(())
        })
    }

    fn open_queue(&self) -> BoxFuture<'_, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        self.log.open_queue()
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        self.tasks.closed.cancel();
        self.unlock()
    }
}
