//! Reads ranges of offsets.

use krafka::error::ErrorCode;
use redrive_dead_letter::kafka::record::{Record, RecordPosition};
use tokio_util::task::AbortOnDropHandle;

use super::batches::FetchedBatches;
use super::connection::KafkaClient;
use super::errors::{KafkaCall, Operation};
use super::fetch::{Isolation, PartitionFetch};
use super::metadata::Topic;
use super::offsets::OffsetRanges;
use crate::interface::BrokerError;

/// Reads records, ordered by partition and offset. It holds up to two fetches and one decoded batch.
pub struct RecordReader {
    client: KafkaClient,
    topic: Topic,
    isolation: Isolation,
    /// No range is empty.
    unfetched: OffsetRanges,
    next_fetch: Option<AbortOnDropHandle<Result<FetchedBatches, BrokerError>>>,
    batches: FetchedBatches,
    records: std::vec::IntoIter<Record>,
    /// The next fetch starts at this offset, in the last quarter of the current one. Earlier it would only take memory.
    prefetch_offset: i64,
}

impl KafkaClient {
    /// Even an aborted record or a transaction's marker. `None` if retention or compaction has removed it.
    pub async fn read_at(
        &self,
        topic: &Topic,
        position: RecordPosition,
    ) -> Result<Option<Record>, BrokerError> {
        let RecordPosition { partition, offset } = position;
        let fetch = PartitionFetch {
            isolation: Isolation::Committed,
            topic: topic.clone(),
            partition,
            offsets: offset..offset + 1,
        };
        fetch.run(self.clone()).await?.decode_first().map_err(|error| {
            let reason = format!("the record {partition}:{offset} is unreadable: {error}");
            KafkaCall::Topic(Operation::Read, &topic.name).refused(ErrorCode::CorruptMessage, &reason)
        })
    }

    /// Reads committed records, and sends no request yet. A range must not end after the last stable offset.
    pub async fn read(&self, topic: &Topic, mut ranges: OffsetRanges) -> Result<RecordReader, BrokerError> {
        if topic.allows(Operation::Read) == Some(false) {
            return Err(self.missing_acl(Operation::Read, &topic.name));
        }
        ranges.retain(|_, offsets| !offsets.is_empty());
        Ok(RecordReader {
            client: self.clone(),
            topic: topic.clone(),
            isolation: Isolation::Committed,
            unfetched: ranges,
            next_fetch: None,
            batches: FetchedBatches::default(),
            records: Vec::new().into_iter(),
            prefetch_offset: 0,
        })
    }
}

impl RecordReader {
    pub(crate) fn with_isolation(self, isolation: Isolation) -> Self {
        Self { isolation, ..self }
    }

    /// `None` once all ranges are read. Expired records are skipped. Safe to cancel, and to repeat after an error.
    pub async fn next(&mut self) -> Result<Option<Record>, BrokerError> {
        loop {
            if let Some(record) = self.records.next() {
                if record.offset >= self.prefetch_offset {
                    self.start_fetch();
                }
                return Ok(Some(record));
            }
            if let Some(records) = self.batches.decode_next().map_err(|error| self.unreadable(&error))? {
                self.records = records.into_iter();
                continue;
            }
            self.start_fetch();
            let Some(fetch) = &mut self.next_fetch else { return Ok(None) };
            let result = fetch.await;
            self.next_fetch = None;
            self.batches = result.map_err(|error| self.unreadable(&error))??;
            if let Some(mut first) = self.unfetched.first_entry() {
                first.get_mut().start = self.batches.offsets.end;
                if first.get().is_empty() {
                    first.remove();
                }
            }
            let fetched = &self.batches.offsets;
            self.prefetch_offset = fetched.end - (fetched.end - fetched.start) / 4;
        }
    }

    /// The leader epoch in which the record that [`Self::next`] has just returned was written.
    pub(crate) fn leader_epoch(&self) -> i32 {
        self.batches.leader_epoch
    }

    fn start_fetch(&mut self) {
        if self.next_fetch.is_none()
            && let Some((&partition, offsets)) = self.unfetched.first_key_value()
        {
            let fetch = PartitionFetch {
                isolation: self.isolation,
                topic: self.topic.clone(),
                partition,
                offsets: offsets.clone(),
            };
            self.next_fetch = Some(AbortOnDropHandle::new(tokio::spawn(fetch.run(self.client.clone()))));
        }
    }

    fn unreadable(&self, cause: &dyn std::error::Error) -> BrokerError {
        let reason = format!(
            "the records from {}:{} on are unreadable: {cause}",
            self.batches.partition, self.batches.offsets.start
        );
        KafkaCall::Topic(Operation::Read, &self.topic.name).refused(ErrorCode::CorruptMessage, &reason)
    }
}
