//! A transfer on SQS. A delivery is a lease, an acknowledgement a delete, and a requeue a release. There is no lock:
//! leases keep two replays from moving the same message.

mod consumer;
#[cfg(test)]
#[cfg(feature = "service-tests")]
mod on_sqs;
mod order;
mod publisher;
mod sender;

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use redrive_dead_letter::sqs::format::queue_settings::{QueueCounts, QueueSettings};
use redrive_replay::engine::Tag;
use redrive_replay::exits::QueueDepth;
use tokio::sync::mpsc;
use tokio::time::Instant;
use tokio_util::sync::{CancellationToken, DropGuard};

use self::consumer::{PassConsumer, SharedChannel};
use self::publisher::Publisher;
use self::sender::{BatchSender, PublishRequest};
use super::client::SqsClient;
use super::kept_read::KeptRead;
use super::leases::{IdHash, Leases, MovedIds};
use super::queue::SqsQueue;
use super::reader::read_refusal;
use super::target_watch::TargetWatch;
use crate::interface::{
    BrokerError, CountedQueue, DeadLetterQueue, PendingPublish, ReadCommand, Requeue, ScanError,
    SessionEnded, SessionOutput, SessionSignal, TransferSession,
};
use crate::session_tasks::SessionTasks;

/// The engine counts after each batch, but counts are late anyway, and each is a request.
const COUNT_INTERVAL: Duration = Duration::from_secs(1);

/// What all sessions of a run share.
#[derive(Clone)]
pub(super) struct SessionSetup {
    pub(super) client: SqsClient,
    pub(super) queue: String,
    /// `None` for a discard that keeps no originals.
    pub(super) watch: Option<Arc<TargetWatch>>,
    pub(super) moved: MovedIds,
    pub(super) kept: KeptRead,
}

pub(super) struct SqsSession {
    setup: SessionSetup,
    tasks: SessionTasks,
    /// The current or the last pass.
    pass: Mutex<Option<Arc<LeasedPass>>>,
    last_count: Mutex<Option<(Instant, u64)>>,
}

struct LeasedPass {
    leases: Arc<Leases>,
    channel: SharedChannel,
    /// The messages for the next flush.
    acknowledged: Mutex<Vec<IdHash>>,
    publishes: mpsc::UnboundedSender<PublishRequest>,
    cancel_consumer: CancellationToken,
    /// Stops the consumer and the publisher.
    ended: CancellationToken,
    _release_on_drop: DropGuard,
}

impl SqsSession {
    pub(super) fn new(setup: SessionSetup, output: SessionOutput) -> Self {
        Self {
            setup,
            tasks: SessionTasks::new(output, to_signal),
            pass: Mutex::default(),
            last_count: Mutex::default(),
        }
    }

    fn current_pass(&self) -> Option<Arc<LeasedPass>> {
        self.pass.lock().clone().filter(|pass| !pass.ended.is_cancelled())
    }

    fn start_pass(&self) -> Arc<LeasedPass> {
        let SessionSetup { client, queue, watch, moved, kept } = self.setup.clone();
        let (leases, release_on_drop) = kept.take().unwrap_or_else(|| Leases::start(client, &queue, moved));
        let (publishes, requests) = mpsc::unbounded_channel();
        let pass = Arc::new(LeasedPass {
            leases: leases.clone(),
            channel: SharedChannel::default(),
            acknowledged: Mutex::default(),
            publishes,
            cancel_consumer: CancellationToken::new(),
            ended: self.tasks.closed.child_token(),
            _release_on_drop: release_on_drop,
        });
        let consumer = PassConsumer::new(leases.clone(), pass.channel.clone(), self.tasks.output.clone());
        self.tasks.spawn(&pass.ended, Box::pin(consumer.run(pass.cancel_consumer.clone())));
        if let Some(watch) = watch {
            let publisher = Publisher::new(BatchSender { leases, watch }, self.tasks.output.clone());
            self.tasks.spawn(&pass.ended, Box::pin(publisher.run(requests)));
        }
        self.pass.lock().insert(pass).clone()
    }

    /// Every caller waits for the release, so that the process does not exit before it.
    async fn end_pass(&self) {
        let Some(pass) = self.pass.lock().clone() else { return };
        pass.ended.cancel();
        pass.leases.release().await;
    }

    /// The count is only a hint for the replay guard. It includes hidden messages, so that leases don't change it.
    fn record_count(&self, queue: &QueueSettings) -> Result<u64, BrokerError> {
        let count = require_count(&queue.name, queue.counts)?;
        *self.last_count.lock() = Some((Instant::now(), count));
        Ok(count)
    }
}

/// Without a count, failed test messages could pass unnoticed. The error is transient, so the run pauses and asks again.
fn require_count(queue: &str, counts: Option<QueueCounts>) -> Result<u64, BrokerError> {
    counts.map(QueueCounts::total).ok_or_else(|| BrokerError::ServerError {
        action: format!("count the messages of queue {queue:?} (SQS reports no count)"),
        code: None,
    })
}

/// A run does not wait for a missing permission: only a new attempt would show it, and without the permission to
/// delete, each attempt would duplicate messages.
fn to_signal(error: ScanError) -> SessionSignal {
    match error {
        ScanError::Broker(BrokerError::Forbidden { .. } | BrokerError::Refused { .. }) => {
            SessionSignal::Failed(error.to_string())
        }
        error => error.into(),
    }
}

impl TransferSession for SqsSession {
    fn lock(&self, _: Duration) -> BoxFuture<'_, Result<(), ScanError>> {
        Box::pin(async move {
            self.end_pass().await;
            let queue = self.setup.client.describe(&self.setup.queue).await?;
            self.record_count(&queue)?;
            read_refusal(&queue).map_or(Ok(()), |why| Err(ScanError::Failed(why)))
        })
    }

    fn unlock(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.end_pass())
    }

    fn count_ready(&self, _: u64, _: Duration) -> BoxFuture<'_, Result<u64, BrokerError>> {
        Box::pin(async move {
            let last = *self.last_count.lock();
            match last {
                Some((read_at, count)) if read_at.elapsed() < COUNT_INTERVAL => Ok(count),
                _ => self.record_count(&self.setup.client.describe(&self.setup.queue).await?),
            }
        })
    }

    fn count_queue<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>> {
        Box::pin(async move {
            let Some(queue) = self.setup.client.find_queue(queue).await? else {
                return Ok(CountedQueue::Missing);
            };
            // SQS does not count consumers, and no replay waits for one.
            let depth = queue.counts.map(|counts| QueueDepth {
                ready: counts.visible,
                consumers: 1,
                is_delayed: true,
            });
            Ok(depth.map_or(CountedQueue::Unknown, CountedQueue::Counted))
        })
    }

    fn read(&self, command: ReadCommand) -> Result<(), SessionEnded> {
        match command {
            ReadCommand::Consume { pass, channel, prefetch } => {
                let current = self.current_pass().unwrap_or_else(|| self.start_pass());
                current.channel.send_modify(|open| open.open_next(pass, channel, prefetch));
            }
            ReadCommand::Cancel => self.current_pass().ok_or(SessionEnded)?.cancel_consumer.cancel(),
        }
        Ok(())
    }

    fn publish(&self, tag: Tag, pending: Arc<PendingPublish>) -> Result<(), SessionEnded> {
        let pass = self.current_pass().ok_or(SessionEnded)?;
        let delivery = *pass.channel.borrow().find(tag).ok_or(SessionEnded)?;
        // A publisher that has ended signals its reason itself.
        let _ = pass.publishes.send(PublishRequest { tag, delivery, pending });
        Ok(())
    }

    fn acknowledge(&self, channel: u16, number: u64, multiple: bool) {
        let Some(pass) = self.current_pass() else { return };
        pass.channel.send_modify(|current| {
            let deliveries = current.acknowledge(channel, number, multiple);
            pass.acknowledged.lock().extend(deliveries.map(|delivery| delivery.id));
        });
    }

    fn flush(&self, requeues: Vec<Requeue>) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move {
            let Some(pass) = self.pass.lock().clone() else { return Ok(()) };
            let ids = std::mem::take(&mut *pass.acknowledged.lock());
            if let Err(error) = pass.leases.acknowledge(&ids).await {
                let signal = match to_signal(error.clone().into()) {
                    SessionSignal::Failed(mut why) if !pass.leases.may_have_deleted() => {
                        if self.setup.watch.is_some() {
                            why = format!("{why}; at least {} had already been copied", ids.len());
                        }
                        SessionSignal::FlushRefused(why)
                    }
                    signal => signal,
                };
                self.tasks.end_with(signal).await;
                return Err(error);
            }
            // The engine requeues all channels at once, at the end of a pass.
            if !requeues.is_empty() {
                self.end_pass().await;
            }
            Ok(())
        })
    }

    fn open_queue(&self) -> BoxFuture<'_, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(async move {
            self.end_pass().await;
            let queue =
                SqsQueue::open(self.setup.client.clone(), &self.setup.queue, self.setup.kept.clone()).await?;
            Ok(Box::new(queue) as Box<dyn DeadLetterQueue>)
        })
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        self.tasks.closed.cancel();
        self.unlock()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_count_is_a_transient_error_and_not_zero() {
        assert!(require_count("dlq", None).unwrap_err().is_transient());
    }
}
