//! The one way to read a queue without changing it, for plans, inspections and counts of returned messages.
//!
//! A scanner takes the lock, refuses a queue that reading could damage, and passes the messages to a visitor on a
//! blocking thread. A scan that is cancelled, or whose visitor panics, leaves the queue in its order.

use std::sync::Arc;
use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::lock;
use super::preflight::PreflightReader;
use super::queue_read::QueueRead;
use super::read_check::HighestDeliveryCount;
use super::replayed_queue::ReplayedQueue;
use crate::brokers::interface::{BrokerError, ScanError};
use crate::brokers::rabbitmq::{Management, MessageSink, ReadingConnection, amqp, stream};
use crate::replay::coverage::{ReadCounts, ReadCoverage};
use crate::replay::message::Message;
use crate::replay::plan::facts::{QueueFacts, QueueKind};
use crate::replay::size;
use crate::topology::observed::BrokerFacts;
use crate::topology::read_safety::{ReadFacts, ReadRefusal, ReaderOptions, read_refusals};

/// The consumer timeout that a scan requests, if the broker supports that.
pub const CONSUMER_TIMEOUT: Duration = Duration::from_secs(2 * 3_600);

/// A visitor gets its messages in batches of at most about this size.
const BATCH_MESSAGES: usize = 256;
const BATCH_BYTES: usize = 1 << 20;

/// Whether a scanner may read without the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockPolicy {
    /// It fails without the lock.
    Required,
    /// It reads without the lock if the user has no permission to take it.
    IfPermitted,
}

/// Examines the messages of a scan. It may block its thread.
pub trait MessageVisitor: Send + 'static {
    /// Takes the next message, in the order of the queue.
    fn visit(&mut self, message: Message);
}

/// The result of a scan.
pub(crate) struct CoveredScan<V> {
    pub(crate) visitor: V,
    pub(crate) coverage: ReadCoverage,
    pub(crate) counts: ReadCounts,
}

/// A connection that holds the lock on a queue.
pub struct Scanner {
    from: ReplayedQueue,
    connection: Arc<ReadingConnection>,
    management: Management,
    /// The broker's version and capabilities.
    pub broker: BrokerFacts,
    /// The queue when the lock was taken; `None` if it does not exist.
    pub queue: Option<QueueFacts>,
    /// False only with [`LockPolicy::IfPermitted`].
    pub has_lock: bool,
    read_facts: ReadFacts,
    reader: ReaderOptions,
    delivery_count: HighestDeliveryCount,
}

impl Scanner {
    /// Connects, and takes the lock. The broker shows the connection as `name`.
    ///
    /// # Errors
    /// [`BrokerError::InUse`] if another reader has the lock, and connection errors.
    pub async fn open(from: &ReplayedQueue, name: &str, policy: LockPolicy) -> Result<Self, BrokerError> {
        Self::open_within(from, name, policy, Duration::ZERO).await
    }

    /// As [`Self::open`], but waits up to `wait` for another reader's lock. Safe to cancel.
    pub(crate) async fn open_within(
        from: &ReplayedQueue,
        name: &str,
        policy: LockPolicy,
        wait: Duration,
    ) -> Result<Self, BrokerError> {
        let connect = ReadingConnection::open(&from.endpoint, &from.guard, &from.vhost, name);
        Self::new(from, connect, policy, wait).await
    }

    /// Takes the lock over the connection of a run, which may have it already. The run has passed the check for unknown
    /// settings when it began.
    pub(super) async fn over(
        from: &ReplayedQueue,
        connection: Arc<ReadingConnection>,
    ) -> Result<Self, BrokerError> {
        let scanner =
            Self::new(from, std::future::ready(Ok(connection)), LockPolicy::Required, Duration::ZERO).await?;
        Ok(scanner.for_reader(ReaderOptions { allows_unknown: true, is_periodic: false }))
    }

    async fn new<C: Into<Arc<ReadingConnection>>>(
        from: &ReplayedQueue,
        connect: impl Future<Output = Result<C, BrokerError>>,
        policy: LockPolicy,
        wait: Duration,
    ) -> Result<Self, BrokerError> {
        let management = Management::new(&from.endpoint, from.guard.clone())?;
        let overview = management.overview().await?;
        let connection: Arc<ReadingConnection> = connect.await?.into();
        let has_lock = match lock::acquire_within(&connection, from, wait).await {
            Err(BrokerError::Forbidden { .. }) if policy == LockPolicy::IfPermitted => false,
            locked => locked.map(|()| true)?,
        };
        let ReplayedQueue { endpoint, vhost, queue: name, .. } = from;
        let (mut read_facts, observed) =
            management.read_facts(&overview, from, &connection, false).await?.unwrap_or_default();
        let preflight = PreflightReader { management: &management, connection: &connection, endpoint, vhost };
        let mut queue = preflight.queues(&observed, [name.clone()].into(), name).await?.remove(name);
        if let Some(queue) = &mut queue {
            read_facts.messages = queue.ready.map_or(read_facts.messages, u64::cast_signed);
            queue.correct_unknown_type(&read_facts);
        }
        Ok(Self {
            from: from.clone(),
            connection,
            management,
            broker: overview.facts,
            queue,
            has_lock,
            read_facts,
            reader: ReaderOptions::default(),
            delivery_count: HighestDeliveryCount::default(),
        })
    }

    pub(crate) fn for_reader(self, reader: ReaderOptions) -> Self {
        Self { reader, ..self }
    }

    /// Lets the check use the highest delivery count that an earlier scanner has seen.
    pub(crate) fn with_delivery_count(mut self, count: i64) -> Self {
        self.read_facts.delivery_count = count;
        self
    }

    /// The highest delivery count that its scans have seen, or 0.
    pub(crate) fn delivery_count(&self) -> i64 {
        self.delivery_count.get()
    }

    pub(crate) fn read_facts(&self) -> &ReadFacts {
        &self.read_facts
    }

    /// Why [`Self::scan`] will refuse the queue.
    pub(crate) fn refusals(&self) -> Vec<ReadRefusal> {
        read_refusals(&self.read_facts, self.reader)
    }

    fn check(&self) -> Result<(), ScanError> {
        let delivery_count = self.delivery_count().max(self.read_facts.delivery_count);
        let refusal = ReadFacts { delivery_count, ..self.read_facts.clone() }.refusal(self.reader);
        refusal.map_or(Ok(()), |why| Err(ScanError::Unsafe(why)))
    }

    /// Reads further facts over the same connection.
    #[must_use]
    pub fn preflight(&self) -> PreflightReader<'_> {
        let ReplayedQueue { endpoint, vhost, .. } = &self.from;
        PreflightReader { management: &self.management, connection: &self.connection, endpoint, vhost }
    }

    /// The largest frame that the broker accepts.
    #[must_use]
    pub fn frame_max(&self) -> u32 {
        self.connection.frame_max()
    }

    /// The size of all bodies in the queue, if the broker keeps statistics.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn bytes(&self) -> Result<Option<i64>, BrokerError> {
        self.management.message_bytes(&self.from.vhost, &self.from.queue).await
    }

    /// Passes at most `limit` messages to the visitor, and returns it when all messages are requeued. To cancel the
    /// scan use `stop`: dropping the future can reorder the queue.
    ///
    /// # Errors
    /// [`ScanError`].
    pub async fn scan<V: MessageVisitor>(
        &self,
        limit: u64,
        stop: &CancellationToken,
        visitor: V,
    ) -> Result<V, ScanError> {
        let (visitor, _) = self.read(self.readable_kind()?, limit, stop, visitor).await?;
        Ok(visitor)
    }

    /// As [`Self::scan`], and finds out whether the visitor has seen all messages. It does not wait for statistics.
    pub(crate) async fn scan_with_coverage<V: MessageVisitor>(
        &self,
        limit: u64,
        stop: &CancellationToken,
        visitor: V,
    ) -> Result<CoveredScan<V>, ScanError> {
        let kind = self.readable_kind()?;
        let others = self.preflight().other_clients(&self.from.queue, kind).await?;
        let (visitor, counts) = self.read(kind, limit, stop, visitor).await?;
        let coverage = match kind {
            QueueKind::Stream => ReadCoverage::of_stream(counts.read, limit),
            QueueKind::Classic | QueueKind::Quorum => ReadCoverage::of_queue(counts, others),
        };
        Ok(CoveredScan { visitor, coverage, counts })
    }

    /// The type of the queue, unless it must not be read.
    fn readable_kind(&self) -> Result<QueueKind, ScanError> {
        let queue = &self.from.queue;
        let facts = self.queue.as_ref().ok_or_else(|| ScanError::Missing { queue: queue.clone() })?;
        if !facts.available {
            return Err(ScanError::Unavailable { queue: queue.clone() });
        }
        self.check()?;
        Ok(facts.kind)
    }

    async fn read<V: MessageVisitor>(
        &self,
        kind: QueueKind,
        limit: u64,
        stop: &CancellationToken,
        visitor: V,
    ) -> Result<(V, ReadCounts), ScanError> {
        let ReplayedQueue { endpoint, vhost, queue, .. } = &self.from;
        let stop = &stop.child_token();
        let delivery_count = &self.delivery_count;
        let mut sink = VisitorThread {
            visitor: Some(visitor),
            batch: Vec::new(),
            bytes: 0,
            taken: 0,
            stop,
            delivery_count,
        };
        let read = if kind == QueueKind::Stream {
            stream::read(&self.connection, queue, None, limit, stop, &mut sink)
                .await
                .map(|()| ReadCounts { read: sink.taken, ..ReadCounts::default() })
                .map_err(ScanError::Failed)
        } else {
            let connection = &*self.connection;
            let is_quorum = kind == QueueKind::Quorum;
            let consumer_timeout =
                (is_quorum && self.broker.has_timeout_per_consumer()).then_some(CONSUMER_TIMEOUT);
            let read = QueueRead {
                connection,
                endpoint,
                vhost,
                queue,
                limit,
                consumer_timeout,
                appends_requeued: is_quorum,
                stop,
            };
            read.run_counted(&mut sink).await
        };
        sink.flush().await;
        let panicked = || {
            ScanError::Failed(
                "Redrive failed on one of the messages: please report this with its log".to_owned(),
            )
        };
        let visitor = sink.visitor.ok_or_else(panicked)?;
        let counts = read?;
        // Only the messages show how much of a delivery limit is used.
        self.check()?;
        if stop.is_cancelled() { Err(ScanError::Cancelled) } else { Ok((visitor, counts)) }
    }

    /// Releases the lock, and closes the connection.
    pub async fn close(self) {
        if self.has_lock {
            lock::unlock(&self.connection, &self.from.queue).await;
        }
        amqp::close(&self.connection).await;
    }
}

/// Runs a visitor on the blocking threads. The read waits for each batch, which bounds its memory.
struct VisitorThread<'a, V> {
    /// `None` after a panic.
    visitor: Option<V>,
    batch: Vec<Message>,
    bytes: usize,
    /// The number of messages in all batches so far.
    taken: u64,
    stop: &'a CancellationToken,
    delivery_count: &'a HighestDeliveryCount,
}

impl<V: MessageVisitor> VisitorThread<'_, V> {
    async fn flush(&mut self) {
        let batch = std::mem::take(&mut self.batch);
        self.bytes = 0;
        let Some(mut visitor) = self.visitor.take_if(|_| !self.stop.is_cancelled()) else { return };
        let visit = move || {
            batch.into_iter().for_each(|message| visitor.visit(message));
            visitor
        };
        self.visitor = tokio::task::spawn_blocking(visit).await.inspect_err(|_| self.stop.cancel()).ok();
    }
}

impl<V: MessageVisitor> MessageSink for VisitorThread<'_, V> {
    async fn take(&mut self, message: Message) {
        self.delivery_count.record(&message);
        self.bytes += message.body.len() + size::header_frame(&message.properties);
        self.taken += 1;
        self.batch.push(message);
        if self.batch.len() >= BATCH_MESSAGES || self.bytes >= BATCH_BYTES {
            self.flush().await;
        }
    }
}
