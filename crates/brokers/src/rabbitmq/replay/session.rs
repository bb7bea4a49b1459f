//! A session: the reading and the publishing connection, which are opened and closed together.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{Stream, StreamExt};
use lapin::{Connection, Event as ConnectionEvent};
use redrive_replay::engine::Tag;
use redrive_topology::read_safety::{ReadFacts, ReaderOptions};
use tokio::sync::{Mutex, mpsc};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tracing::Instrument;

use super::channels::Channels;
use super::lock;
use super::pass_end::PassEnd;
use super::publisher::Publisher;
use super::queue_counter::QueueCounter;
use super::queue_read::requeue_order;
use super::read_check::HighestDeliveryCount;
use super::reader::{ReaderTask, ReadingEnd};
use super::replay_exchange::ReplayExchange;
use super::replayed_queue::ReplayedQueue;
use super::scanner::Scanner;
use super::size_limit::MessageSizeLimit;
use super::target_watch::TargetWatch;
use crate::interface::{
    BrokerError, CountedQueue, DeadLetterQueue, OpenOptions, PendingPublish, ReadCommand, Requeue, ScanError,
    SessionEnded, SessionOutput, SessionSignal, TransferSession,
};
use crate::rabbitmq::{Management, ReadingConnection, amqp, convert};

/// The timeout for closing a connection gracefully. After it the connection is dropped.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a commit on a closed channel delays its error, which may lack the broker's reason. This lets [`listen`]
/// report that reason first. The driver reconnects on that report, without waiting for the commit.
const CHANNEL_REPORT_WAIT: Duration = Duration::from_secs(5);

const ACCESS_REFUSED: u16 = 403;
const NOT_FOUND: u16 = 404;

/// After this many reads that the broker ends with an internal error, a message counts as unreadable.
const MAX_READ_CRASHES: u32 = 3;

/// A run has passed the check for unknown settings when it began.
const RUNNING_READER: ReaderOptions = ReaderOptions { allows_unknown: true, is_periodic: false };

/// Larger than any window, so that the channel never fills.
const PUBLISH_CAPACITY: usize = 16_384;
/// A small capacity suffices: the reader gets about one command per window.
const COMMAND_CAPACITY: usize = 64;

/// What all sessions of a transfer have in common. Clones share what a session has learnt.
#[derive(Clone)]
pub(crate) struct SessionSettings {
    from: ReplayedQueue,
    management: Management,
    /// The consumer timeout to request, if the broker allows setting it.
    pub consumer_timeout: Option<Duration>,
    pub replay_exchange: Option<ReplayExchange>,
    /// False if the queue is known to restore the positions of requeued messages.
    pub(super) appends_requeued: bool,
    pub(super) size_limit: MessageSizeLimit,
    pub(super) target: Option<TargetWatch>,
    delivery_count: HighestDeliveryCount,
    /// The number of reads that an unreadable message has ended.
    crashes: Arc<AtomicU32>,
}

impl SessionSettings {
    pub(crate) fn new(from: ReplayedQueue, management: Management) -> Self {
        Self {
            from,
            management,
            consumer_timeout: None,
            replay_exchange: None,
            appends_requeued: true,
            size_limit: MessageSizeLimit::default(),
            target: None,
            delivery_count: HighestDeliveryCount::default(),
            crashes: Arc::default(),
        }
    }
}

/// Both connections and their tasks.
pub(super) struct Session {
    number: u32,
    settings: SessionSettings,
    channels: Channels,
    queue_counter: QueueCounter,
    reads: mpsc::Sender<ReadCommand>,
    publishes: mpsc::Sender<(Tag, Arc<PendingPublish>)>,
    /// The connection that reads and has the lock.
    reading: Arc<ReadingConnection>,
    publishing: Connection,
    tasks: Mutex<JoinSet<()>>,
}

impl Session {
    /// Opens both connections, and starts the tasks.
    pub(super) async fn open(settings: SessionSettings, output: SessionOutput) -> Result<Self, BrokerError> {
        let from = &settings.from;
        let ReplayedQueue { endpoint, guard, vhost, .. } = from;
        let reading =
            Arc::new(ReadingConnection::open(endpoint, guard, vhost, "redrive replay: reads").await?);
        let publishing = amqp::connect(endpoint, guard, vhost, "redrive replay: publishes").await?;
        let publisher = Publisher::open(
            &publishing,
            settings.size_limit.clone(),
            settings.replay_exchange.clone(),
            settings.target.clone(),
        );
        let publisher = from.call("publish", publisher).await?;
        let channels = Channels::default();
        let reader = ReaderTask {
            connection: Arc::clone(&reading),
            channels: channels.clone(),
            queue: convert::short(from.queue.clone()).unwrap_or_default(),
            consumer_timeout: settings.consumer_timeout,
            delivery_count: settings.delivery_count.clone(),
            output: output.clone(),
        };
        let (reads, commands) = mpsc::channel(COMMAND_CAPACITY);
        let (publishes, to_publish) = mpsc::channel(PUBLISH_CAPACITY);
        let mut tasks = JoinSet::new();
        tasks.spawn(run_reader(reader, commands).in_current_span());
        tasks.spawn(run_publisher(publisher, to_publish, settings.clone(), output.clone()).in_current_span());
        tasks.spawn(
            listen(reading.events_listener(), output.clone(), settings.clone(), false).in_current_span(),
        );
        tasks.spawn(
            listen(publishing.events_listener(), output.clone(), settings.clone(), true).in_current_span(),
        );
        let queue_counter = QueueCounter::new(
            Arc::clone(&reading),
            from.clone(),
            settings.management.clone(),
            channels.clone(),
        );
        let tasks = Mutex::new(tasks);
        Ok(Self {
            number: output.number,
            settings,
            channels,
            queue_counter,
            reads,
            publishes,
            reading,
            publishing,
            tasks,
        })
    }
}

impl TransferSession for Session {
    /// A policy can change between two passes, and the run then waits until it is corrected. Unknown settings and
    /// length limits are checked only at the start of a run: a queue that fills up loses less if the run continues.
    fn lock(&self, wait: Duration) -> BoxFuture<'_, Result<(), ScanError>> {
        Box::pin(async move {
            let SessionSettings { from, management, delivery_count, .. } = &self.settings;
            lock::acquire_within(&self.reading, from, management, wait).await?;
            let facts = management.current_read_facts(&from.vhost, &from.queue).await?.unwrap_or_default();
            let facts = ReadFacts {
                max_length: None,
                max_bytes: None,
                delivery_count: delivery_count.get(),
                ..facts
            };
            facts.refusal(RUNNING_READER).map_or(Ok(()), |why| Err(ScanError::Unsafe(why)))
        })
    }

    fn unlock(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            lock::unlock(&self.reading, &self.settings.from.queue).await;
        })
    }

    fn count_ready(&self, expected: u64, wait: Duration) -> BoxFuture<'_, Result<u64, BrokerError>> {
        Box::pin(async move { self.queue_counter.settled_within(expected, wait).await })
    }

    fn count_queue<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>> {
        Box::pin(async move { self.queue_counter.count_any(queue).await })
    }

    fn read(&self, command: ReadCommand) -> Result<(), SessionEnded> {
        self.channels.on_cancel_requested();
        self.reads.try_send(command).map_err(|_| SessionEnded)
    }

    fn publish(&self, tag: Tag, message: Arc<PendingPublish>) -> Result<(), SessionEnded> {
        self.publishes.try_send((tag, message)).map_err(|_| SessionEnded)
    }

    fn acknowledge(&self, channel: u16, number: u64, multiple: bool) {
        self.channels.ack(channel, number, multiple);
    }

    fn flush(&self, requeues: Vec<Requeue>) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move {
            let ReplayedQueue { endpoint, vhost, .. } = &self.settings.from;
            let flushed = self.channels.commit().await;
            if flushed.is_err() && self.reading.status().connected() {
                sleep(CHANNEL_REPORT_WAIT).await;
            }
            flushed.map_err(|error| amqp::classify_error(endpoint, vhost, "acknowledge messages", error))?;
            if requeues.is_empty() {
                return Ok(());
            }
            let end =
                PassEnd { from: &self.settings.from, channels: &self.channels, counter: &self.queue_counter };
            end.requeue(requeue_order(requeues, self.settings.appends_requeued)).await
        })
    }

    fn unproven_acks(&self) -> u64 {
        self.channels.unproven_acks().count()
    }

    fn open_queue(&self) -> BoxFuture<'_, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(async move {
            let SessionSettings { from, management, .. } = &self.settings;
            let overview = management.overview().await?;
            let options = OpenOptions::new("redrive replay: reads", RUNNING_READER);
            Ok(Box::new(Scanner::over(Arc::clone(&self.reading), from, management, overview, options).await?)
                as Box<dyn DeadLetterQueue>)
        })
    }

    fn close(&self) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            self.tasks.lock().await.shutdown().await;
            self.channels.on_reader_stopped();
            self.channels.wait_for_buffered_acks().await;
            // Unlocking first is safe: no message is unacknowledged by now, or the connection is lost and has no lock.
            let _ = timeout(CLOSE_TIMEOUT, self.unlock()).await;
            // A blocked connection can't send its close frame, hence the time limit.
            let closing =
                [&**self.reading, &self.publishing].map(|connection| connection.close(200, "OK".into()));
            let closed = timeout(CLOSE_TIMEOUT, futures::future::join_all(closing)).await;
            tracing::debug!(?closed, session = self.number, "the connections are closed");
        })
    }
}

async fn run_reader(reader: ReaderTask, commands: mpsc::Receiver<ReadCommand>) {
    let error = reader.run(commands).await;
    // `listen` reports the end of a connection, with its reason.
    if !matches!(error, ReadingEnd::Unwanted) && reader.connection.status().connected() {
        tracing::warn!(%error, session = reader.output.number, "reading has ended");
        let exceeded =
            if let ReadingEnd::Failed(error) = &error { exceeded_consumer_timeout(error) } else { None };
        let _ =
            reader.output.signal(exceeded.map_or(SessionSignal::Lost, SessionSignal::ConsumerTimeout)).await;
    }
}

async fn run_publisher(
    publisher: Publisher,
    publishes: mpsc::Receiver<(Tag, Arc<PendingPublish>)>,
    settings: SessionSettings,
    output: SessionOutput,
) {
    if let Err(error) = publisher.run(publishes, &output).await {
        tracing::warn!(%error, session = output.number, "publishing has ended");
        let _ = output.signal(publisher_lost(&error, &settings)).await;
    }
}

/// The signal for a closed publishing channel.
fn publisher_lost(error: &lapin::Error, settings: &SessionSettings) -> SessionSignal {
    let ReplayedQueue { endpoint, vhost, .. } = &settings.from;
    match (amqp::reply(error), &settings.replay_exchange) {
        (Some((_, reason)), Some(exchange)) if exchange.is_refused(&reason) => {
            exchange.give_up();
            SessionSignal::Lost
        }
        (Some((ACCESS_REFUSED, _)), _) => SessionSignal::Refused(amqp::classify_error(
            endpoint,
            vhost,
            "publish to the target",
            error.clone(),
        )),
        (Some((NOT_FOUND, reason)), _) => SessionSignal::Failed(format!(
            "the broker refuses publishes to the target ({reason}): correct that, then move the remaining messages with a new replay"
        )),
        _ => SessionSignal::Lost,
    }
}

/// The signal for an error on the reading connection. An unreadable message closes every new connection, so the run
/// fails after [`MAX_READ_CRASHES`].
fn reader_lost(error: &lapin::Error, settings: &SessionSettings) -> SessionSignal {
    if let Some(timeout) = exceeded_consumer_timeout(error) {
        return SessionSignal::ConsumerTimeout(timeout);
    }
    if !amqp::is_unreadable(error) || settings.crashes.fetch_add(1, Ordering::Relaxed) + 1 < MAX_READ_CRASHES
    {
        return SessionSignal::Lost;
    }
    let action = format!("read queue {:?} in vhost {:?}", settings.from.queue, settings.from.vhost);
    SessionSignal::Failed(BrokerError::Unreadable { action }.to_string())
}

/// The consumer timeout for which the broker has closed a channel. No API shows the timeout of a node in advance.
fn exceeded_consumer_timeout(error: &lapin::Error) -> Option<Duration> {
    let reason = amqp::reply(error)?.1;
    let millis = reason.split("Timeout value used: ").nth(1)?.split(' ').next()?;
    millis.parse().ok().map(Duration::from_millis)
}

/// Forwards a connection's events as signals. Only a blocked publishing connection matters: an alarm doesn't stop
/// consumers.
async fn listen(
    events: impl Stream<Item = ConnectionEvent>,
    output: SessionOutput,
    settings: SessionSettings,
    publishes: bool,
) {
    let session = output.number;
    let mut events = Box::pin(events);
    while let Some(event) = events.next().await {
        let signal = match event {
            ConnectionEvent::ConnectionBlocked(why) if publishes => {
                tracing::warn!(%why, session, "the broker blocks publishers");
                SessionSignal::Blocked
            }
            ConnectionEvent::ConnectionUnblocked if publishes => SessionSignal::Unblocked,
            // These errors close only one channel. The counter reports the missing queue, or falls back to the
            // management API.
            ConnectionEvent::Error(error)
                if !publishes
                    && (amqp::is_missing_queue(&error)
                        || matches!(amqp::reply(&error), Some((ACCESS_REFUSED, _)))) =>
            {
                continue;
            }
            ConnectionEvent::Error(error) => {
                tracing::warn!(%error, session, publishes, "a connection or one of its channels has ended");
                settings.size_limit.learn(&error);
                if publishes { publisher_lost(&error, &settings) } else { reader_lost(&error, &settings) }
            }
            _ => continue,
        };
        if output.signal(signal).await.is_err() {
            return;
        }
    }
}
