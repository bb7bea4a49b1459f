//! Reads a queue without changing it, for plans, inspections and counts of returned messages.
//!
//! A scanner takes the lock, and refuses a queue that reading could damage. A read that is cancelled leaves the queue in
//! its order.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::TryFutureExt;
use futures::future::BoxFuture;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::inspection::coverage::{ReadCounts, ReadCoverage};
use redrive_replay::inspection::fill_level::QueueUsage;
use redrive_replay::plan::facts::{QueueFacts, QueueKind};
use redrive_replay::plan::settings::RunSettings;
use redrive_topology::observed::BrokerFacts;
use redrive_topology::outage::QueueOutage;
use redrive_topology::read_safety::{ReadFacts, ReaderOptions, UNREACHABLE_DELIVERY_LIMIT};
use tokio_util::sync::CancellationToken;

use super::lock;
use super::plan_check::ObjectCheck;
use super::preflight::PreflightReader;
use super::queue_read::QueueRead;
use super::read_check::HighestDeliveryCount;
use super::replayed_queue::ReplayedQueue;
use super::surroundings::surroundings_of;
use crate::interface::{
    BrokerError, DeadLetterQueue, MAX_PEEK_BYTES, MAX_PEEK_MESSAGES, OpenOptions, PeekedMessages, PlanCheck,
    QueueState, QueueSurroundings, ReadResult, ScanError, ScanSink,
};
use crate::rabbitmq::{Management, MessageSink, Overview, ReadingConnection, amqp, outages, stream};

/// The consumer timeout that a scan requests, if the broker supports that.
pub(crate) const CONSUMER_TIMEOUT: Duration = Duration::from_secs(2 * 3_600);

/// A connection that holds the lock on a queue.
pub(crate) struct Scanner {
    from: ReplayedQueue,
    connection: Arc<ReadingConnection>,
    management: Management,
    /// The broker's version and capabilities.
    pub broker: BrokerFacts,
    /// The queue when the lock was taken; `None` if it does not exist.
    pub queue: Option<QueueFacts>,
    /// False if the user may not take the lock, and may read without it.
    pub has_lock: bool,
    read_facts: ReadFacts,
    outages: BTreeMap<String, QueueOutage>,
    reader: ReaderOptions,
    delivery_count: HighestDeliveryCount,
}

impl Scanner {
    /// Connects, and takes the lock. Safe to cancel.
    pub(crate) async fn connect(
        from: &ReplayedQueue,
        management: &Management,
        options: OpenOptions<'_>,
    ) -> Result<Self, BrokerError> {
        let overview = management.overview().await?;
        let opened = ReadingConnection::open(&from.endpoint, &from.guard, &from.vhost, options.purpose);
        let connection =
            opened.or_else(async |error| Err(from.explain_by_cluster(management, error).await)).await?;
        Self::over(Arc::new(connection), from, management, overview, options).await
    }

    /// Takes the lock over a connection, which may have it already.
    pub(super) async fn over(
        connection: Arc<ReadingConnection>,
        from: &ReplayedQueue,
        management: &Management,
        overview: Overview,
        options: OpenOptions<'_>,
    ) -> Result<Self, BrokerError> {
        let has_lock = lock::acquire_by_policy(&connection, from, management, options).await?;
        let found = management.read_facts(&overview, from, &connection, false).await?;
        let (mut read_facts, observed) = found.unwrap_or_default();
        read_facts.delivery_count = options.delivery_count;
        let name = &from.queue;
        let preflight = from.preflight(management, &connection);
        let mut queue = preflight.queues(&observed, [name.clone()].into(), name).await?.remove(name);
        if let Some(queue) = &mut queue {
            read_facts.messages = queue.ready.map_or(read_facts.messages, u64::cast_signed);
            read_facts.has_other_consumers = queue.consumers.is_some_and(|count| count > 0);
            queue.correct_unknown_type(&read_facts);
        }
        Ok(Self {
            from: from.clone(),
            connection,
            management: management.clone(),
            broker: overview.facts,
            queue,
            outages: observed.outages,
            has_lock,
            read_facts,
            reader: options.reader,
            delivery_count: HighestDeliveryCount::default(),
        })
    }

    /// Reads further facts over the same connection.
    #[must_use]
    pub(crate) fn preflight(&self) -> PreflightReader<'_> {
        self.from.preflight(&self.management, &self.connection)
    }

    fn usage(&self, queue: &QueueFacts) -> QueueUsage {
        let mut facts = self.read_facts.clone();
        // The size of a queue that drops messages is extrapolated already.
        if facts.max_bytes.is_none() {
            facts.extrapolate_to(self.read_facts.messages);
        }
        QueueUsage {
            max_length: queue.max_length,
            max_bytes: queue.max_length_bytes.filter(|_| queue.kind != QueueKind::Stream),
            messages: facts.messages,
            bytes: facts.bytes,
        }
    }

    fn check_safety(&self) -> Result<(), ScanError> {
        let delivery_count = self.delivery_count.get().max(self.read_facts.delivery_count);
        let refusal = ReadFacts { delivery_count, ..self.read_facts.clone() }.refusal(self.reader);
        refusal.map_or(Ok(()), |why| Err(ScanError::Unsafe(why)))
    }

    /// The type of the queue, unless it must not be read.
    fn readable_kind(&self) -> Result<QueueKind, ScanError> {
        let queue = &self.from.queue;
        let facts = self.queue.as_ref().ok_or_else(|| ScanError::Missing { queue: queue.clone() })?;
        if !facts.available {
            return Err(outages::unavailable(queue, &self.outages));
        }
        self.check_safety()?;
        Ok(facts.kind)
    }

    async fn read_stream(
        &self,
        limit: u64,
        stop: &CancellationToken,
        sink: &mut CountingSink<'_>,
    ) -> Result<ReadResult, ScanError> {
        let read = stream::read(&self.connection, &self.from.queue, None, limit, stop, sink).await;
        read.map_err(|error| ScanError::Failed(error.to_string()))?;
        let counts = ReadCounts { read: sink.taken, ..ReadCounts::default() };
        Ok(ReadResult { coverage: ReadCoverage::of_stream(counts.read, limit), counts })
    }

    fn to_read<'a>(&'a self, kind: QueueKind, limit: u64, stop: &'a CancellationToken) -> QueueRead<'a> {
        let ReplayedQueue { endpoint, vhost, queue, .. } = &self.from;
        QueueRead {
            connection: &self.connection,
            endpoint,
            vhost,
            queue,
            limit,
            consumer_timeout: (kind == QueueKind::Quorum && self.broker.has_timeout_per_consumer())
                .then_some(CONSUMER_TIMEOUT),
            appends_requeued: kind != QueueKind::Classic,
            stop,
        }
    }

    /// A quorum queue expires only its first message, so a changed order would delay retries. It is read whole or not at all.
    ///
    /// From 4.3 on, a closed channel counts as a failed delivery, and the work queue inherits that count. A nack does not
    /// count. Before 4.3, the count restarts in each queue, but a nack can move a message to the end of a quorum queue.
    async fn peek_queue(&self) -> Result<PeekedMessages, ScanError> {
        let kind = self.readable_kind()?;
        let ready = self.queue.as_ref().and_then(|queue| queue.ready).unwrap_or_default();
        let bytes = self.size().await?.unwrap_or_default().unsigned_abs();
        let fitting = (MAX_PEEK_BYTES / (bytes / ready.max(1)).max(1)).min(MAX_PEEK_MESSAGES);
        let limit = match kind {
            QueueKind::Classic => fitting,
            // With room for the messages that have arrived since the count.
            QueueKind::Quorum if ready <= fitting => 2 * MAX_PEEK_MESSAGES,
            _ => {
                return Err(ScanError::Unsafe(format!(
                    "a read of more than {MAX_PEEK_MESSAGES} messages or {} MiB would delay their retries",
                    MAX_PEEK_BYTES >> 20
                )));
            }
        };
        let nacks = kind == QueueKind::Classic || self.broker.counts_deliveries_across_queues();
        let mut messages = Vec::new();
        let stop = CancellationToken::new();
        let ready =
            self.to_read(kind, limit, &stop).peek(nacks, &mut |message| messages.push(message)).await?;
        Ok(PeekedMessages { messages, has_more: ready > limit })
    }

    async fn read_queue(
        &self,
        kind: QueueKind,
        limit: u64,
        stop: &CancellationToken,
        sink: &mut CountingSink<'_>,
    ) -> Result<ReadResult, ScanError> {
        let others = self.preflight().other_clients(&self.from.queue, kind).await?;
        let read = self.to_read(kind, limit, stop);
        // A limit in bytes permits any number of messages.
        let max_length = self.read_facts.max_length.or(self.read_facts.max_bytes.map(|_| i64::MAX));
        let max_length = max_length.map(|limit| u32::try_from(limit).unwrap_or(u32::MAX));
        let counts = read.run_counted(max_length, sink).await?;
        Ok(ReadResult { coverage: ReadCoverage::of_queue(counts, others), counts })
    }
}

impl DeadLetterQueue for Scanner {
    fn name(&self) -> &str {
        &self.from.queue
    }

    fn state(&self) -> Option<QueueState> {
        self.queue.as_ref().map(|queue| QueueState {
            ready: queue.ready,
            consumers: queue.consumers,
            retention: queue.message_ttl,
            is_stream: queue.kind == QueueKind::Stream,
            has_limited_reads: self
                .read_facts
                .delivery_limit
                .as_ref()
                .is_some_and(|limit| limit.deliveries < UNREACHABLE_DELIVERY_LIMIT),
            room: self.usage(queue).room(),
            may_push_out: !queue.rejects
                && (queue.max_length_bytes.is_some()
                    || queue.max_length.is_some_and(|limit| queue.ready >= Some(limit.unsigned_abs()))),
        })
    }

    fn has_lock(&self) -> bool {
        self.has_lock
    }

    fn max_header_size(&self) -> u32 {
        self.connection.frame_max()
    }

    fn delivery_count(&self) -> i64 {
        self.delivery_count.get()
    }

    fn size(&self) -> BoxFuture<'_, Result<Option<i64>, BrokerError>> {
        Box::pin(async move { self.management.message_bytes(&self.from.vhost, &self.from.queue).await })
    }

    fn with_routes<'a>(
        &'a self,
        queues: &'a PipelineQueues,
    ) -> BoxFuture<'a, Result<PipelineQueues, BrokerError>> {
        Box::pin(async move { self.preflight().with_routes(queues, &self.from.queue).await })
    }

    fn surroundings(&self) -> BoxFuture<'_, Result<QueueSurroundings, BrokerError>> {
        Box::pin(async move {
            let observed = self.management.declarations(&self.from.vhost).await?;
            let clients = self.management.queue_clients(&self.from.vhost, &observed).await;
            Ok(surroundings_of(&self.from.queue, observed, clients))
        })
    }

    fn check<'a>(
        &'a self,
        settings: &'a RunSettings,
        assumes_exchange: bool,
    ) -> BoxFuture<'a, Result<Box<dyn PlanCheck + 'a>, ScanError>> {
        Box::pin(async move {
            let check = ObjectCheck::read(
                self.preflight(),
                &self.broker,
                &self.read_facts,
                settings,
                assumes_exchange,
            );
            Ok(Box::new(check.await?) as Box<dyn PlanCheck>)
        })
    }

    fn read<'a>(
        &'a self,
        limit: u64,
        stop: &'a CancellationToken,
        sink: &'a mut dyn ScanSink,
    ) -> BoxFuture<'a, Result<ReadResult, ScanError>> {
        Box::pin(async move {
            let mut sink = CountingSink { sink, taken: 0, delivery_count: &self.delivery_count };
            let result = match self.readable_kind()? {
                QueueKind::Stream => self.read_stream(limit, stop, &mut sink).await?,
                kind => self.read_queue(kind, limit, stop, &mut sink).await?,
            };
            // Only the messages show how much of a delivery limit is used.
            self.check_safety()?;
            Ok(result)
        })
    }

    fn permits_partial_read(&self) -> bool {
        self.queue.as_ref().is_some_and(|queue| queue.kind == QueueKind::Classic)
    }

    fn peek(&self) -> BoxFuture<'_, Result<PeekedMessages, ScanError>> {
        Box::pin(self.peek_queue())
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            if self.has_lock {
                lock::unlock(&self.connection, &self.from.queue).await;
            }
            amqp::close(&self.connection).await;
        })
    }
}

struct CountingSink<'a> {
    sink: &'a mut dyn ScanSink,
    taken: u64,
    delivery_count: &'a HighestDeliveryCount,
}

impl MessageSink for CountingSink<'_> {
    async fn take(&mut self, message: Message) {
        self.delivery_count.record(&message);
        self.taken += 1;
        self.sink.take(message).await;
    }
}
