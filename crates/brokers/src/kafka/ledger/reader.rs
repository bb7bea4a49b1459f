//! Reads a set of offsets, and adds what it finds to the index.
//!
//! Each partition is read in the order of its offsets. Among the partitions, the oldest timestamp comes first. That
//! order is the same for each read, and spreads a replay over the consumers of all partitions.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::sync::Arc;

use futures::future::try_join_all;
use redrive_dead_letter::kafka::record::{Record, RecordPosition, is_of_other_group};
use redrive_dead_letter::message::Message;

use super::index::SharedIndex;
use super::offset_set::{OffsetSet, PartitionOffsets};
use super::settled::{RecordIdentity, to_checksum};
use crate::interface::BrokerError;
use crate::kafka::client::{KafkaClient, RecordReader, Topic};

/// Each open partition keeps one fetch in memory. A further one is opened when one has ended.
const MAX_OPEN_PARTITIONS: usize = 16;

/// To skip more offsets than this, a new fetch is cheaper than reading on.
const MAX_READ_THROUGH: i64 = 2000;

/// What all readers of a snapshot share.
pub(super) struct ReadSource {
    pub(super) client: KafkaClient,
    pub(super) topic: Topic,
    /// Records that name another consumer group are left out.
    pub(super) group: Option<String>,
    pub(super) index: SharedIndex,
}

pub struct DeadLetter {
    pub identity: RecordIdentity,
    pub timestamp: i64,
    /// The size of its key, value and headers.
    pub bytes: usize,
    pub message: Message,
}

pub struct MergedReader {
    source: Arc<ReadSource>,
    unopened: VecDeque<PartitionOffsets>,
    open: Vec<PartitionReader>,
}

impl MergedReader {
    pub(super) fn new(source: Arc<ReadSource>, offsets: OffsetSet) -> Self {
        Self { source, unopened: offsets.into_partitions().collect(), open: Vec::new() }
    }

    /// Drop the reader after an error or a cancellation.
    pub async fn next(&mut self) -> Result<Option<DeadLetter>, BrokerError> {
        while self.open.len() < MAX_OPEN_PARTITIONS && !self.unopened.is_empty() {
            self.open_partitions().await?;
        }
        let Some(oldest) = (0..self.open.len()).min_by_key(|index| self.open[*index].head_time()) else {
            return Ok(None);
        };
        let letter = self.open[oldest].head.take();
        self.open[oldest].read_head().await?;
        if self.open[oldest].head.is_none() {
            self.open.remove(oldest);
        }
        Ok(letter)
    }

    /// The oldest timestamp among the first records of the partitions.
    pub(super) async fn oldest_time(self) -> Result<Option<i64>, BrokerError> {
        let mut times = Vec::new();
        for wanted in self.unopened {
            times.extend(PartitionReader::open(self.source.clone(), wanted).await?.head_time());
        }
        Ok(times.into_iter().filter(|time| *time >= 0).min())
    }

    async fn open_partitions(&mut self) -> Result<(), BrokerError> {
        let count = self.unopened.len().min(MAX_OPEN_PARTITIONS - self.open.len());
        let opening =
            self.unopened.drain(..count).map(|wanted| PartitionReader::open(self.source.clone(), wanted));
        let opened = try_join_all(opening).await?;
        self.open.extend(opened.into_iter().filter(|partition| partition.head.is_some()));
        Ok(())
    }
}

struct PartitionReader {
    source: Arc<ReadSource>,
    wanted: PartitionOffsets,
    records: RecordReader,
    /// The offsets that `records` has passed.
    passed: Range<i64>,
    /// The next dead letter; `None` at the end.
    head: Option<DeadLetter>,
}

impl PartitionReader {
    async fn open(source: Arc<ReadSource>, wanted: PartitionOffsets) -> Result<Self, BrokerError> {
        let records = source.read(wanted.partition, wanted.remaining.clone()).await?;
        let passed = wanted.remaining.start..wanted.remaining.start;
        let mut reader = Self { source, wanted, records, passed, head: None };
        reader.read_head().await?;
        Ok(reader)
    }

    fn head_time(&self) -> Option<i64> {
        self.head.as_ref().map(|head| head.timestamp)
    }

    async fn read_head(&mut self) -> Result<(), BrokerError> {
        let partition = self.wanted.partition;
        while self.head.is_none() && !self.wanted.remaining.is_empty() {
            let Range { start, end } = self.wanted.remaining;
            if start - self.passed.end > MAX_READ_THROUGH {
                self.records = self.source.read(partition, start..end).await?;
                let passed = std::mem::replace(&mut self.passed, start..start);
                self.source.index.lock().examined.insert_range(partition, passed);
            }
            let Some(record) = self.records.next().await? else {
                self.pass_vacant(end);
                return Ok(());
            };
            let offset = record.offset;
            self.pass_vacant(offset);
            self.wanted.advance_to(offset);
            if self.wanted.remaining.start == offset {
                self.head = self.source.to_dead_letter(record, self.records.leader_epoch());
                self.wanted.advance_to(offset + 1);
            }
            self.passed.end = offset + 1;
        }
        Ok(())
    }

    fn pass_vacant(&mut self, end: i64) {
        if self.passed.end < end {
            self.source.index.lock().vacant.insert_range(self.wanted.partition, self.passed.end..end);
            self.passed.end = end;
        }
    }
}

/// An interrupted read keeps its progress too.
impl Drop for PartitionReader {
    fn drop(&mut self) {
        self.source.index.lock().examined.insert_range(self.wanted.partition, self.passed.clone());
    }
}

impl ReadSource {
    async fn read(&self, partition: i32, range: Range<i64>) -> Result<RecordReader, BrokerError> {
        self.client.read(&self.topic, BTreeMap::from([(partition, range)])).await
    }

    /// `None` for another group's record.
    fn to_dead_letter(&self, record: Record, leader_epoch: i32) -> Option<DeadLetter> {
        let position = RecordPosition { partition: record.partition, offset: record.offset };
        let identity = RecordIdentity { position, leader_epoch, checksum: Some(to_checksum(&record)) };
        let timestamp = record.timestamp;
        let bytes = record.content_size();
        let message = record.into_message(&self.topic.name, self.topic.id.as_deref().unwrap_or_default());
        let mut index = self.index.lock();
        if let Some(own) = &self.group
            && is_of_other_group(&message, own)
        {
            index.vacant.insert(position);
            index.of_other_groups.insert(position);
            return None;
        }
        index.records_read += 1;
        index.bytes_read += bytes as u64;
        Some(DeadLetter { identity, timestamp, bytes, message })
    }
}
