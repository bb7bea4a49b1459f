//! One life of both connections: opened together, closed together.

use std::future::Future;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::Duration;

use futures::{Stream, StreamExt};
use lapin::{Connection, Event as Happened};
use tokio::sync::{Semaphore, mpsc};
use tokio::task::JoinSet;
use tokio::time::timeout;

use super::classification::ClassifierInput;
use super::largest::MessageSizeLimit;
use super::lock::{self, Lock};
use super::publisher::{OutgoingPublish, Published, Publisher};
use super::queue_counter::QueueCounter;
use super::reader::{Channels, ReaderCommand, ReaderTask, ReadingEnd, UNCLASSIFIED_BYTES};
use super::return_exchange::ReturnExchange;
use super::returns::ReturnSearch;
use super::{ReplaySource, convert};
use crate::broker::http::REQUEST_TIMEOUT;
use crate::broker::{BrokerError, ReadingConnection, amqp};
use crate::replay::engine::Tag;

/// How long closing a connection in order may take before it is dropped.
const CLOSING: Duration = Duration::from_secs(5);

const ACCESS_REFUSED: u16 = 403;
const NOT_FOUND: u16 = 404;

/// Reads that the broker may end with an error of its own until a message is to blame.
const CRASHES: u32 = 3;

/// More than any window.
const PUBLISHES: usize = 16_384;
/// Each order to the reader comes after a window that was read.
const READS: usize = 64;

/// What the connections report in addition to messages.
#[derive(Debug)]
pub(super) enum SessionSignal {
    Blocked,
    Unblocked,
    Lost,
    /// As `Lost`, and another connection would be refused in the same way.
    Failed(String),
    Published(Vec<Published>),
}

/// The channels to which a session sends its output.
#[derive(Clone)]
pub(super) struct SessionSenders {
    pub(super) cases: mpsc::Sender<ClassifierInput>,
    pub(super) signals: mpsc::Sender<(u32, SessionSignal)>,
}

/// What all sessions of a run have in common.
#[derive(Clone)]
pub(super) struct SessionSettings {
    pub(super) site: ReplaySource,
    /// The queue whose depth and consumers count.
    pub(super) target: Option<String>,
    /// Counts replayed messages that returned to the origin queue.
    pub(super) returns: Arc<ReturnSearch>,
    /// The consumer timeout in milliseconds, if the broker allows setting it.
    pub(super) consumer_timeout: Option<u64>,
    pub(super) lines: SessionSenders,
    pub(super) largest: MessageSizeLimit,
    pub(super) return_exchange: Option<ReturnExchange>,
    /// Reads that the broker has ended with an error of its own.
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
    /// Connects both, takes the lock, and starts the tasks.
    ///
    /// # Errors
    /// [`BrokerError::InUse`] where another replay has the lock, and every error of a
    /// connection.
    pub(super) async fn open(number: u32, plan: &SessionSettings) -> Result<Self, BrokerError> {
        let site = &plan.site;
        let ReplaySource { endpoint, guard, vhost, .. } = site;
        let reading =
            Arc::new(ReadingConnection::open(endpoint, guard, vhost, "redrive replay: reads").await?);
        let queue = &site.queue;
        match ask(site, &format!("lock the queue {queue:?}"), lock::take(&reading, queue)).await? {
            Lock::Acquired => {}
            Lock::Taken => {
                let action = format!("replay the queue {queue:?}: another replay reads it");
                return Err(BrokerError::InUse { action });
            }
        }
        let publishing = amqp::connect(endpoint, guard, vhost, "redrive replay: publishes").await?;
        let publisher = ask(
            site,
            "publish",
            Publisher::open(&publishing, plan.largest.clone(), plan.return_exchange.clone()),
        )
        .await?;
        Ok(Self::start(number, plan, reading, publishing, publisher))
    }

    fn start(
        number: u32,
        plan: &SessionSettings,
        reading: Arc<ReadingConnection>,
        publishing: Connection,
        publisher: Publisher,
    ) -> Self {
        let channels = Channels::default();
        let (reads, orders) = mpsc::channel(READS);
        let (publishes, to_publish) = mpsc::channel(PUBLISHES);
        let reader = ReaderTask {
            connection: Arc::clone(&reading),
            channels: channels.clone(),
            queue: convert::short(plan.site.queue.clone()).unwrap_or_default(),
            consumer_timeout: plan.consumer_timeout,
            session: number,
            cases: plan.lines.cases.clone(),
            memory: Arc::new(Semaphore::new(UNCLASSIFIED_BYTES as usize)),
        };
        let mut tasks = JoinSet::new();
        let (signals, connection) = (plan.lines.signals.clone(), Arc::clone(&reading));
        tasks.spawn(async move {
            let is_lost = matches!(reader.run(orders).await, ReadingEnd::Lost);
            // `listen` reports the end of a connection, with its reason.
            if is_lost && connection.status().connected() {
                let _ = signals.send((number, SessionSignal::Lost)).await;
            }
        });
        let (signals, return_exchange) = (plan.lines.signals.clone(), plan.return_exchange.clone());
        tasks.spawn(async move {
            if let Err(error) = publisher.run(to_publish, number, signals.clone()).await {
                let _ = signals.send((number, publisher_lost(&error, return_exchange.as_ref()))).await;
            }
        });
        tasks.spawn(listen(reading.events_listener(), number, plan.clone(), false));
        tasks.spawn(listen(publishing.events_listener(), number, plan.clone(), true));
        let queue_counter =
            Arc::new(QueueCounter::new(Arc::clone(&reading), plan.site.clone(), plan.target.clone()));
        let queue = plan.site.queue.clone();
        Self { number, channels, queue_counter, reads, publishes, reading, publishing, queue, tasks }
    }

    /// The connection that reads and has the lock.
    pub(super) fn reading(&self) -> Arc<ReadingConnection> {
        Arc::clone(&self.reading)
    }

    /// Ends the tasks and closes both connections, which returns everything unacknowledged
    /// and frees the lock.
    pub(super) async fn close(mut self) {
        self.tasks.shutdown().await;
        // Nothing is held by now, or the connection is lost and has no lock any more.
        let _ = timeout(CLOSING, lock::release(&self.reading, &self.queue)).await;
        // A blocked connection never gets its farewell out, hence the limit.
        let closing =
            [&**self.reading, &self.publishing].map(|connection| connection.close(200, "OK".into()));
        let _ = timeout(CLOSING, futures::future::join_all(closing)).await;
    }
}

/// Asks the broker within the time of every call.
///
/// # Errors
/// What the broker answers, or that it does not.
pub(super) async fn ask<T>(
    site: &ReplaySource,
    verb: &str,
    call: impl Future<Output = lapin::Result<T>>,
) -> Result<T, BrokerError> {
    match timeout(REQUEST_TIMEOUT, call).await {
        Ok(answer) => answer.map_err(|error| amqp::sort(&site.endpoint, &site.vhost, verb, error)),
        Err(_) => Err(amqp::late(&site.endpoint)),
    }
}

/// What the end of a publishing channel means: an exchange that is gone or a missing right is
/// refused at every publish, everything else may be cured by another connection.
fn publisher_lost(error: &lapin::Error, return_exchange: Option<&ReturnExchange>) -> SessionSignal {
    match (amqp::reply(error), return_exchange) {
        (Some((_, reason)), Some(exchange)) if exchange.is_refused(&reason) => {
            exchange.give_up();
            SessionSignal::Lost
        }
        (reply, _) => refused_or_lost(reply),
    }
}

fn refused_or_lost(reply: Option<(u16, String)>) -> SessionSignal {
    match reply {
        Some((ACCESS_REFUSED | NOT_FOUND, reason)) => SessionSignal::Failed(format!(
            "the broker refuses publishes to the target ({reason}): correct that, then move the remaining messages with a new replay"
        )),
        _ => SessionSignal::Lost,
    }
}

/// What the end of the reading connection means. The broker ends each one at a message that it can't hand over.
fn reader_lost(error: &lapin::Error, plan: &SessionSettings) -> SessionSignal {
    if !amqp::is_unreadable(error) || plan.crashes.fetch_add(1, Ordering::Relaxed) + 1 < CRASHES {
        return SessionSignal::Lost;
    }
    let action = format!("read queue {:?} in vhost {:?}", plan.site.queue, plan.site.vhost);
    SessionSignal::Failed(BrokerError::Unreadable { action }.to_string())
}

/// Passes on what happens to a connection. Only the publisher's blocks matter: an alarm
/// stops no reading.
async fn listen(events: impl Stream<Item = Happened>, session: u32, plan: SessionSettings, publishes: bool) {
    let mut happened = Box::pin(events);
    while let Some(event) = happened.next().await {
        let signal = match event {
            Happened::ConnectionBlocked(_) if publishes => SessionSignal::Blocked,
            Happened::ConnectionUnblocked if publishes => SessionSignal::Unblocked,
            // Closes one channel, whose user handles it: the counter turns to the management API.
            Happened::Error(error)
                if !publishes && matches!(amqp::reply(&error), Some((ACCESS_REFUSED, _))) =>
            {
                continue;
            }
            Happened::Error(error) => {
                plan.largest.learn(&error);
                let return_exchange = plan.return_exchange.as_ref();
                if publishes { publisher_lost(&error, return_exchange) } else { reader_lost(&error, &plan) }
            }
            _ => continue,
        };
        if plan.lines.signals.send((session, signal)).await.is_err() {
            return;
        }
    }
}
