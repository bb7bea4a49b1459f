//! Publishes records in order, and waits for all in-sync replicas.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;
use krafka::error::ErrorCode;
use krafka::producer::{Acks, Producer};
use krafka::{CloseOptions, Compression, Kafka, KrafkaError, ProtocolErrorKind};
use redrive_dead_letter::kafka::record::{DEFAULT_RECORD_LIMIT, MIN_COMPRESSED_BYTES, NewRecord};
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::connection::{ConnectionUse, KafkaClient};
use super::errors::{KafkaCall, Operation};
use super::metadata::describe;
use super::quota::MAX_QUOTA_WAIT;
use crate::interface::{BrokerError, ReplyCode};

/// Unless a quota applies.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(30);
/// For each topic. It is also the size limit of a record.
const BUFFER_BYTES: usize = 32 * 1024 * 1024;
const MAX_BATCH_BYTES: usize = 256 * 1024;
/// For a topic whose `max.message.bytes` the user may not read.
const DEFAULT_BATCH_BYTES: usize = 32 * 1024;

/// Event Hubs closes the connection at a slightly larger request.
const DEFAULT_REQUEST_BYTES: usize = 1_040_000;
const REQUEST_OVERHEAD: usize = 1024;

/// The record is sent even if this is not polled, as long as it or its producer exists.
pub(crate) type PendingRecord = BoxFuture<'static, Result<Written, ProduceError>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Written {
    pub partition: i32,
    pub offset: i64,
}

#[derive(Clone, Debug, thiserror::Error)]
pub enum ProduceError {
    /// The record was not written, and others can be.
    #[error("{0}")]
    Rejected(String),
    /// The record may have been written.
    #[error(transparent)]
    Broker(#[from] BrokerError),
}

impl From<ProduceError> for BrokerError {
    fn from(error: ProduceError) -> Self {
        match error {
            ProduceError::Broker(error) => error,
            ProduceError::Rejected(reason) => Self::Refused {
                action: "publish a record".to_owned(),
                code: Some(ReplyCode::Kafka(ErrorCode::InvalidRecord.to_i16())),
                reason,
            },
        }
    }
}

/// An idempotent producer: its retries neither repeat nor reorder the records of a partition.
#[derive(Clone)]
pub struct RecordProducer {
    client: KafkaClient,
    topics: Arc<Mutex<BTreeMap<String, Arc<TopicProducer>>>>,
    usage: ConnectionUse,
}

/// Each topic needs its own batch size: the library splits a batch above `max.message.bytes` only twice, and then fails
/// all its records.
struct TopicProducer {
    client: KafkaClient,
    topic: String,
    producer: Arc<Producer>,
    /// The largest record that it takes. A producer that compresses leaves that to the broker.
    max_record_bytes: usize,
    /// Some errors end the library's producer for good.
    has_failed: AtomicBool,
    connection: Kafka,
}

impl KafkaClient {
    /// Fails if the cluster can't be reached.
    pub async fn producer(&self) -> Result<RecordProducer, BrokerError> {
        self.cluster_id().await?;
        Ok(RecordProducer { client: self.clone(), topics: Arc::default(), usage: ConnectionUse::Records })
    }

    /// A slow target does not delay it, so a claim is renewed in time.
    pub(crate) fn ledger_producer(&self) -> RecordProducer {
        RecordProducer { client: self.clone(), topics: Arc::default(), usage: ConnectionUse::LedgerEntries }
    }
}

impl RecordProducer {
    /// Queues a record with the current time, and waits only if the buffer is full. Without a partition, the key
    /// decides as in Java's client.
    pub async fn enqueue(&self, topic: &str, partition: Option<i32>, record: NewRecord) -> PendingRecord {
        match self.try_enqueue(topic, partition, record).await {
            Ok(pending) => pending,
            Err(error) => Box::pin(std::future::ready(Err(error))),
        }
    }

    async fn try_enqueue(
        &self,
        topic: &str,
        partition: Option<i32>,
        record: NewRecord,
    ) -> Result<PendingRecord, ProduceError> {
        if record.headers.iter().any(|header| header.name.contains(char::REPLACEMENT_CHARACTER)) {
            return Err(ProduceError::Rejected("a header name is not UTF-8 and would be altered".to_owned()));
        }
        let size = record.size();
        let mut outgoing = krafka::Record::new(topic.to_owned(), Bytes::new());
        outgoing.partition = partition;
        outgoing.key = record.key.map(Bytes::from);
        outgoing.value = record.value.map(Bytes::from);
        outgoing.headers =
            record.headers.into_iter().map(|header| (header.name, header.value.map(Bytes::from))).collect();

        let started = Instant::now();
        let target = self.producer_for(topic, size).await?;
        let delivery = target.wait_for(target.producer.enqueue(outgoing), started).await?;
        Ok(Box::pin(async move {
            let written = target.wait_for(delivery, started).await?;
            if written.offset < 0 {
                let unknown = KrafkaError::broker(ErrorCode::OffsetNotAvailable, "");
                return Err(target.on_error(unknown, started));
            }
            Ok(Written { partition: written.partition, offset: written.offset })
        }))
    }

    /// Compression begins with the first record that needs it, because it is slow, and some services refuse it. Only gzip
    /// is built into every consumer.
    async fn producer_for(
        &self,
        topic: &str,
        record_bytes: usize,
    ) -> Result<Arc<TopicProducer>, ProduceError> {
        let mut topics = self.topics.lock().await;
        let mut current = match topics.get(topic).filter(|known| !known.has_failed.load(Ordering::Relaxed)) {
            Some(known) if record_bytes <= known.max_record_bytes => return Ok(Arc::clone(known)),
            Some(known) => Arc::clone(known),
            None => Arc::new(TopicProducer::start(&self.client, self.usage, topic, Compression::None).await?),
        };
        if record_bytes > current.max_record_bytes {
            tracing::debug!(topic, "waiting for the earlier records, to continue with compression");
            current.wait_for(current.producer.flush(), Instant::now()).await?;
            current =
                Arc::new(TopicProducer::start(&self.client, self.usage, topic, Compression::Gzip).await?);
        }
        topics.insert(topic.to_owned(), Arc::clone(&current));
        Ok(current)
    }
}

impl TopicProducer {
    fn start<'a>(
        client: &'a KafkaClient,
        usage: ConnectionUse,
        topic: &'a str,
        compression: Compression,
    ) -> BoxFuture<'a, Result<Self, BrokerError>> {
        Box::pin(client.call(KafkaCall::Topic(Operation::Write, topic), move |_| async move {
            let kafka = client.connection(usage).await?;
            // The library would wait for a missing topic.
            describe(&kafka, topic).await?;
            let configs = client.topic_configs(topic).await.unwrap_or_default();
            let limit = configs.get("max.message.bytes").and_then(|bytes| bytes.parse().ok());
            let request_bytes = request_limit(client, limit, compression);
            let room = request_bytes.saturating_sub(REQUEST_OVERHEAD);
            let producer = kafka
                .producer()
                .acks(Acks::All)
                .idempotent(true)
                .compression(compression)
                .max_request_size(request_bytes)
                .batch_size(limit.unwrap_or(DEFAULT_BATCH_BYTES).min(room).clamp(1, MAX_BATCH_BYTES))
                .linger(Duration::ZERO)
                .buffer_memory(BUFFER_BYTES)
                .max_block(MAX_QUOTA_WAIT)
                .delivery_timeout(MAX_QUOTA_WAIT)
                .metrics_push(false)
                .build()
                .await?;
            Ok(Self {
                client: client.clone(),
                topic: topic.to_owned(),
                producer: Arc::new(producer),
                max_record_bytes: match compression {
                    Compression::None => {
                        limit.unwrap_or(DEFAULT_RECORD_LIMIT).max(MIN_COMPRESSED_BYTES - 1).min(room)
                    }
                    _ => usize::MAX,
                },
                has_failed: AtomicBool::new(false),
                connection: kafka,
            })
        }))
    }

    /// The library's own timeout counts throttled time, so this one grows by the time for which the connection was throttled.
    async fn wait_for<T>(
        &self,
        step: impl Future<Output = krafka::Result<T>>,
        started: Instant,
    ) -> Result<T, ProduceError> {
        let mut step = std::pin::pin!(step);
        let began = Instant::now();
        let mut deadline = began + DELIVERY_TIMEOUT;
        while Instant::now() < deadline {
            if let Ok(result) = tokio::time::timeout_at(deadline, &mut step).await {
                return result.map_err(|error| self.on_error(error, started));
            }
            let throttled = Duration::from_millis(self.connection.metrics().connections.throttle_delay_ms);
            deadline = began + DELIVERY_TIMEOUT + throttled;
        }
        self.close();
        Err(self.on_error(KrafkaError::timeout("delivery"), started))
    }

    /// The library would go on sending records whose result nothing records.
    fn close(&self) {
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            let producer = Arc::clone(&self.producer);
            runtime
                .spawn(async move { producer.close_with(CloseOptions::new().timeout(Duration::ZERO)).await });
        }
    }

    fn on_error(&self, error: KrafkaError, started: Instant) -> ProduceError {
        let reason = match error {
            KrafkaError::Broker { code: ErrorCode::MessageTooLarge | ErrorCode::RecordListTooLarge, .. } => {
                "it is larger than max.message.bytes".to_owned()
            }
            KrafkaError::Broker { code: ErrorCode::InvalidRecord, .. } => {
                "it or another record of its batch is invalid, such as one without a key for a compacted topic".to_owned()
            }
            KrafkaError::Config { message } | KrafkaError::Protocol { kind: ProtocolErrorKind::InvalidLength, message } => message,
            error => {
                self.has_failed.store(true, Ordering::Relaxed);
                return self.client.explain(KafkaCall::Topic(Operation::Write, &self.topic), error, started).into();
            }
        };
        ProduceError::Rejected(format!("topic {:?} does not take the record: {reason}", self.topic))
    }
}

impl Drop for TopicProducer {
    fn drop(&mut self) {
        self.close();
    }
}

/// Without the user's own limit, a request is large only for a topic or a record that needs that.
fn request_limit(client: &KafkaClient, topic_limit: Option<usize>, compression: Compression) -> usize {
    match client.endpoint().max_request_bytes {
        Some(bytes) => bytes as usize,
        None if compression == Compression::None && topic_limit <= Some(DEFAULT_RECORD_LIMIT) => {
            DEFAULT_REQUEST_BYTES
        }
        None => BUFFER_BYTES + REQUEST_OVERHEAD,
    }
}
