//! A session: the reading and the publishing connection, which are opened and closed together.

use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures::{Stream, StreamExt};
use lapin::{Connection, Event as ConnectionEvent};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tracing::Instrument;

use super::lock;
use super::publisher::Publisher;
use super::queue_counter::QueueCounter;
use super::read_check::HighestDeliveryCount;
use super::reader::{Channels, ReaderCommand, ReaderTask, ReadingEnd, UNCLASSIFIED_BYTES};
use super::replay_exchange::ReplayExchange;
use super::replayed_queue::ReplayedQueue;
use super::signals::{ClassifierInput, OutgoingPublish, SessionSignal};
use super::size_limit::MessageSizeLimit;
use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::{ReadingConnection, amqp, convert};
use crate::replay::engine::Tag;

/// The timeout for closing a connection gracefully. After it the connection is dropped.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(5);

const ACCESS_REFUSED: u16 = 403;
const NOT_FOUND: u16 = 404;

/// After this many reads that the broker ends with an internal error, a message counts as unreadable.
const MAX_READ_CRASHES: u32 = 3;

/// Larger than any window, so that the channel never fills.
const PUBLISH_CAPACITY: usize = 16_384;
/// A small capacity suffices: the reader gets about one command per window.
const COMMAND_CAPACITY: usize = 64;

/// The channels to which a session sends its output.
#[derive(Clone)]
pub(super) struct SessionSenders {
    pub(super) unclassified: mpsc::Sender<ClassifierInput>,
    pub(super) signals: mpsc::Sender<(u32, SessionSignal)>,
}

/// What all sessions of a run have in common.
#[derive(Clone)]
pub(super) struct SessionSettings {
    pub(super) is_round: bool,
    pub(super) from: ReplayedQueue,
    /// The queue whose depth and consumers the run checks.
    pub(super) target: Option<String>,
    /// The consumer timeout in milliseconds, if the broker allows setting it.
    pub(super) consumer_timeout: Option<u64>,
    pub(super) senders: SessionSenders,
    pub(super) size_limit: MessageSizeLimit,
    pub(super) delivery_count: HighestDeliveryCount,
    pub(super) replay_exchange: Option<ReplayExchange>,
    /// The number of reads that an unreadable message has ended.
    pub(super) crashes: Arc<AtomicU32>,
}

/// Both connections and their tasks.
pub(super) struct Session {
    pub(super) number: u32,
    pub(super) channels: Channels,
    pub(super) queue_counter: Arc<QueueCounter>,
    pub(super) reads: mpsc::Sender<ReaderCommand>,
    pub(super) publishes: mpsc::Sender<(Tag, Arc<OutgoingPublish>)>,
    reading: Arc<ReadingConnection>,
    publishing: Connection,
    queue: String,
    tasks: JoinSet<()>,
}

impl Session {
    /// Opens both connections, and starts the tasks.
    ///
    /// # Errors
    /// Connection errors.
    pub(super) async fn open(number: u32, settings: &SessionSettings) -> Result<Self, BrokerError> {
        let from = &settings.from;
        let ReplayedQueue { endpoint, guard, vhost, .. } = from;
        let reading =
            Arc::new(ReadingConnection::open(endpoint, guard, vhost, "redrive replay: reads").await?);
        let publishing = amqp::connect(endpoint, guard, vhost, "redrive replay: publishes").await?;
        let publisher = from
            .call(
                "publish",
                Publisher::open(&publishing, settings.size_limit.clone(), settings.replay_exchange.clone()),
            )
            .await?;
        Ok(Self::start(number, settings, reading, publishing, publisher))
    }

    fn start(
        number: u32,
        settings: &SessionSettings,
        reading: Arc<ReadingConnection>,
        publishing: Connection,
        publisher: Publisher,
    ) -> Self {
        let channels = Channels::default();
        let (reads, commands) = mpsc::channel(COMMAND_CAPACITY);
        let (publishes, to_publish) = mpsc::channel(PUBLISH_CAPACITY);
        let reader = ReaderTask {
            connection: Arc::clone(&reading),
            channels: channels.clone(),
            queue: convert::short(settings.from.queue.clone()).unwrap_or_default(),
            consumer_timeout: settings.consumer_timeout,
            session: number,
            unclassified: settings.senders.unclassified.clone(),
            memory: Arc::new(Semaphore::new(UNCLASSIFIED_BYTES as usize)),
        };
        let mut tasks = JoinSet::new();
        let signals = settings.senders.signals.clone();
        let connection = Arc::clone(&reading);
        tasks.spawn(
            async move {
                let error = reader.run(commands).await;
                // `listen` reports the end of a connection, with its reason.
                if !matches!(error, ReadingEnd::Unwanted) && connection.status().connected() {
                    tracing::warn!(%error, session = number, "reading has ended");
                    let _ = signals.send((number, SessionSignal::Lost)).await;
                }
            }
            .in_current_span(),
        );
        let signals = settings.senders.signals.clone();
        let shared = settings.clone();
        tasks.spawn(
            async move {
                if let Err(error) = publisher.run(to_publish, number, signals.clone()).await {
                    tracing::warn!(%error, session = number, "publishing has ended");
                    let _ = signals.send((number, publisher_lost(&error, &shared))).await;
                }
            }
            .in_current_span(),
        );
        tasks.spawn(listen(reading.events_listener(), number, settings.clone(), false).in_current_span());
        tasks.spawn(listen(publishing.events_listener(), number, settings.clone(), true).in_current_span());
        let queue_counter =
            Arc::new(QueueCounter::new(Arc::clone(&reading), settings.from.clone(), settings.target.clone()));
        let queue = settings.from.queue.clone();
        Self { number, channels, queue_counter, reads, publishes, reading, publishing, queue, tasks }
    }

    /// The connection that reads and has the lock.
    pub(super) fn reading(&self) -> Arc<ReadingConnection> {
        Arc::clone(&self.reading)
    }

    /// Ends the tasks and closes both connections, which requeues everything unacknowledged
    /// and frees the lock.
    pub(super) async fn close(mut self) {
        self.tasks.shutdown().await;
        // Unlocking first is safe: no message is unacknowledged by now, or the connection is lost and has no lock.
        let _ = timeout(CLOSE_TIMEOUT, lock::unlock(&self.reading, &self.queue)).await;
        // A blocked connection can't send its close frame, hence the time limit.
        let closing =
            [&**self.reading, &self.publishing].map(|connection| connection.close(200, "OK".into()));
        let closed = timeout(CLOSE_TIMEOUT, futures::future::join_all(closing)).await;
        tracing::debug!(?closed, session = self.number, "the connections are closed");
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
    if !amqp::is_unreadable(error) || settings.crashes.fetch_add(1, Ordering::Relaxed) + 1 < MAX_READ_CRASHES
    {
        return SessionSignal::Lost;
    }
    let action = format!("read queue {:?} in vhost {:?}", settings.from.queue, settings.from.vhost);
    SessionSignal::Failed(BrokerError::Unreadable { action }.to_string())
}

/// Forwards a connection's events as signals. Only a blocked publishing connection matters: an alarm doesn't stop
/// consumers.
async fn listen(
    events: impl Stream<Item = ConnectionEvent>,
    session: u32,
    settings: SessionSettings,
    publishes: bool,
) {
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
        if settings.senders.signals.send((session, signal)).await.is_err() {
            return;
        }
    }
}
