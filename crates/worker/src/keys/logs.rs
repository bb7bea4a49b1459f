//! Reads the work topics into a history, within limits of bytes and time. What it can't read stays unknown.

use std::collections::BTreeMap;
use std::ops::{ControlFlow, Range};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::{StreamExt, stream};
use redrive_brokers::interface::{BrokerError, RecordLogs};
use redrive_dead_letter::kafka::record::{Record, ReplayedCopy};
use redrive_replay::keys::{KeyRecords, LogRange, NextRead, SharedKeyRecords, UnknownReason};
use tokio::sync::Mutex;
use tokio::time::{Instant, timeout};

pub(super) const TIME_LIMIT: Duration = Duration::from_secs(30);
/// Of keys, values and headers.
const BYTE_LIMIT: u64 = 1 << 30;
const PARALLEL_READS: usize = 4;
/// A run reads the new records of its work topic at most this often.
const UPDATE_INTERVAL: Duration = Duration::from_millis(500);
/// The last read of a run only adds to its result.
const LAST_READ_LIMIT: Duration = Duration::from_secs(5);

/// Adds a record of a topic to a history.
type RecordTaker = fn(&mut KeyRecords, &str, &Record);

struct TopicEnds {
    /// The offsets of each partition, up to its oldest open transaction.
    stable: BTreeMap<i32, Range<i64>>,
    /// Where each partition ended a moment before.
    written: BTreeMap<i32, i64>,
}

pub(super) struct LogReader<'a> {
    pub(super) logs: &'a dyn RecordLogs,
    pub(super) key_records: &'a SharedKeyRecords,
}

impl LogReader<'_> {
    /// Returns whether any dead letter can have a later record.
    pub(super) async fn open(&self, target: Option<&str>) -> Result<bool, BrokerError> {
        let work_topics = self.key_records.read().work_topics();
        let mut has_records = false;
        for topic in &work_topics {
            if topic.is_empty() {
                self.key_records.write().coverage.fail(topic, UnknownReason::NoOffset);
                continue;
            }
            match self.read_ends(topic).await {
                Ok(ends) => {
                    has_records |= self.key_records.write().open_work_topic(topic, &ends.stable);
                    self.read_pending(topic, &ends).await?;
                }
                Err(error) => self.on_error(topic, error)?,
            }
        }
        if let Some(topic) =
            target.filter(|target| has_records && work_topics.iter().all(|topic| topic != target))
        {
            let ranges = self.logs.ranges(topic).await;
            self.key_records.write().open_target(topic, ranges.as_ref().unwrap_or(&Default::default()));
            ranges.map_or_else(|error| self.on_error(topic, error), |_| Ok(()))?;
        }
        Ok(has_records)
    }

    /// In this order, no record is behind the stable offsets unless a transaction is open.
    async fn read_ends(&self, topic: &str) -> Result<TopicEnds, BrokerError> {
        let written = self.logs.written_ends(topic).await?;
        Ok(TopicEnds { stable: self.logs.ranges(topic).await?, written })
    }

    /// Reads the records behind open transactions.
    async fn read_pending(&self, topic: &str, ends: &TopicEnds) -> Result<(), BrokerError> {
        let ranges = ends.stable.iter().filter_map(|(partition, stable)| {
            let offsets = stable.end..*ends.written.get(partition)?;
            (!offsets.is_empty()).then(|| LogRange {
                topic: topic.to_owned(),
                partition: *partition,
                offsets,
            })
        });
        let ranges = Vec::from_iter(ranges);
        let mut pending = Vec::new();
        let bytes = AtomicU64::new(0);
        let mut add = |record: Record| {
            pending.extend(self.key_records.write().to_pending(topic, &record));
            count_bytes(&record, &bytes)
        };
        let read = async {
            for range in &ranges {
                if self.logs.read_uncommitted(range, &mut add).await?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
            Ok(ControlFlow::Continue(()))
        };
        match timeout(TIME_LIMIT, read).await.unwrap_or(Ok(ControlFlow::Break(()))) {
            Ok(ControlFlow::Continue(())) => self.key_records.write().set_pending(topic, pending),
            Ok(ControlFlow::Break(())) => {
                self.key_records.write().coverage.fail(topic, UnknownReason::OpenTransaction);
            }
            Err(error) => self.on_error(topic, error)?,
        }
        Ok(())
    }

    /// Fails only with an error that another attempt can avoid.
    fn on_error(&self, topic: &str, error: BrokerError) -> Result<(), BrokerError> {
        let mut key_records = self.key_records.write();
        let why = match error {
            BrokerError::Forbidden { .. } => UnknownReason::Forbidden,
            BrokerError::NotFound { .. } => UnknownReason::Expired,
            _ if error.is_transient() => return Err(error),
            _ => UnknownReason::Unreadable,
        };
        tracing::debug!(topic, %error, "it is unknown whether the keys have newer records");
        key_records.coverage.fail(topic, why);
        Ok(())
    }

    /// `gap` is why some dead letters were not read.
    async fn update_failures(&self, gap: Option<UnknownReason>) -> Result<(), BrokerError> {
        self.key_records.write().forget_retries();
        let read =
            timeout(TIME_LIMIT, self.read_recent_failures()).await.unwrap_or(Ok(ControlFlow::Break(())));
        let gap = match read {
            Ok(flow) => gap.or(flow.is_break().then_some(UnknownReason::ReadLimit)),
            Err(BrokerError::NotFound { .. }) => Some(UnknownReason::Unreadable),
            Err(error) if error.is_transient() => return Err(error),
            Err(_) => Some(UnknownReason::Unreadable),
        };
        self.key_records.write().end_failures(gap);
        Ok(())
    }

    pub(super) async fn read_back(
        &self,
        target: Option<&str>,
        gap: Option<UnknownReason>,
    ) -> Result<(), BrokerError> {
        self.update_failures(gap).await?;
        let bytes = AtomicU64::new(0);
        let read = async {
            loop {
                let ranges = self.key_records.read().coverage.older_ranges();
                if self.read_ranges(ranges, KeyRecords::add_record, &bytes).await?.is_break() {
                    return Ok(());
                }
                let next = self.key_records.write().next_read();
                match next {
                    NextRead::Older => {}
                    NextRead::Again => {
                        self.open(target).await?;
                        self.update_failures(None).await?;
                    }
                    NextRead::None => return Ok(()),
                }
            }
        };
        timeout(TIME_LIMIT, read).await.unwrap_or(Ok(()))
    }

    /// The new dead letters come last, because records move there from the retry topics.
    async fn read_recent_failures(&self) -> Result<ControlFlow<()>, BrokerError> {
        let work_topics = self.key_records.read().work_topics();
        let bytes = AtomicU64::new(0);
        for topic in work_topics.iter().filter(|topic| !topic.is_empty()) {
            for range in self.logs.waiting_retries(topic).await? {
                if self.read_failures(&range, true, &bytes).await?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
            }
        }
        let topics = self.key_records.read().dead_letters.open_topics();
        for topic in topics {
            let current = self.logs.ranges(&topic).await?;
            let ranges = self.key_records.write().dead_letters.newer_ranges(&topic, &current);
            for range in ranges {
                if self.read_failures(&range, false, &bytes).await?.is_break() {
                    return Ok(ControlFlow::Break(()));
                }
                self.key_records.write().dead_letters.on_read(&range, None);
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    /// A record that a replay has put into a retry topic has not failed there.
    async fn read_failures(
        &self,
        range: &LogRange,
        is_retrying: bool,
        bytes: &AtomicU64,
    ) -> Result<ControlFlow<()>, BrokerError> {
        let mut add = |record: Record| {
            let flow = count_bytes(&record, bytes);
            if ReplayedCopy::of(&record, &range.topic).is_none() {
                self.key_records.write().add_failure(&record.into_message(&range.topic, ""), is_retrying);
            }
            flow
        };
        self.logs.read(range, &mut add).await
    }

    /// Breaks at the limit of bytes.
    async fn read_ranges(
        &self,
        ranges: Vec<LogRange>,
        take: RecordTaker,
        bytes: &AtomicU64,
    ) -> Result<ControlFlow<()>, BrokerError> {
        let mut reads = stream::iter(ranges)
            .map(|range| self.read_range(range, take, bytes))
            .buffer_unordered(PARALLEL_READS);
        while let Some(flow) = reads.next().await {
            if flow?.is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }

    async fn read_range(
        &self,
        range: LogRange,
        take: RecordTaker,
        bytes: &AtomicU64,
    ) -> Result<ControlFlow<()>, BrokerError> {
        let mut newest = None;
        let mut add = |record: Record| {
            newest = newest.max(Some(record.timestamp));
            take(&mut self.key_records.write(), &range.topic, &record);
            count_bytes(&record, bytes)
        };
        match self.logs.read(&range, &mut add).await {
            Ok(ControlFlow::Break(())) => return Ok(ControlFlow::Break(())),
            Ok(ControlFlow::Continue(())) => self.key_records.write().coverage.on_read(&range, newest),
            Err(error) => self.on_error(&range.topic, error)?,
        }
        Ok(ControlFlow::Continue(()))
    }

    /// Reads the records that have arrived since the last read.
    async fn read_on(&self) -> Result<(), BrokerError> {
        if self.key_records.read().has_retrying_records() {
            self.update_failures(None).await?;
        }
        let topics = self.key_records.read().coverage.open_topics();
        let bytes = AtomicU64::new(0);
        for topic in topics {
            let ends = match self.read_ends(&topic).await {
                Ok(ends) => ends,
                Err(error) => {
                    self.on_error(&topic, error)?;
                    continue;
                }
            };
            let ranges = self.key_records.write().coverage.newer_ranges(&topic, &ends.stable);
            let read =
                timeout(TIME_LIMIT, self.read_ranges(ranges, KeyRecords::add_new_record, &bytes)).await;
            if read.unwrap_or(Ok(ControlFlow::Break(())))?.is_break() {
                self.key_records.write().coverage.fail(&topic, UnknownReason::ReadLimit);
            }
            self.read_pending(&topic, &ends).await?;
        }
        Ok(())
    }
}

fn count_bytes(record: &Record, total: &AtomicU64) -> ControlFlow<()> {
    match total.fetch_add(record.content_size() as u64, Ordering::Relaxed) {
        0..BYTE_LIMIT => ControlFlow::Continue(()),
        _ => ControlFlow::Break(()),
    }
}

/// Keeps the history of a run current.
pub struct KeyRecordUpdates {
    pub key_records: SharedKeyRecords,
    logs: Arc<dyn RecordLogs>,
    /// When the last update began.
    last: Mutex<Option<Instant>>,
}

impl KeyRecordUpdates {
    pub fn new(key_records: SharedKeyRecords, logs: Arc<dyn RecordLogs>) -> Self {
        Self { key_records, logs, last: Mutex::default() }
    }

    /// Reads nothing unless outdated records stay. Safe to cancel.
    pub async fn update(&self) -> Result<(), BrokerError> {
        let mut last = self.last.lock().await;
        let is_due = last.is_none_or(|last| last.elapsed() >= UPDATE_INTERVAL);
        if is_due && self.key_records.read().selector.takes_only_current() {
            let began = Instant::now();
            LogReader { logs: &*self.logs, key_records: &self.key_records }.read_on().await?;
            *last = Some(began);
        }
        Ok(())
    }

    /// Reads the last replayed copies, which show whether a newer record has arrived before them.
    pub async fn finish(&self) {
        *self.last.lock().await = None;
        if let Ok(Err(error)) = timeout(LAST_READ_LIMIT, self.update()).await {
            tracing::debug!(%error, "the last records of the work topic were not read");
        }
    }
}
