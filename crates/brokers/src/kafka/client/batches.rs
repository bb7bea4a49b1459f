//! Decodes the committed records of a fetch, one batch at a time, so that compression does not multiply the memory.

use std::ops::Range;

use bytes::Bytes;
use krafka::__private::protocol::{self, AbortedTransaction, RecordBatch, RecordBatchHeader};
use krafka::{ProtocolErrorKind, TimestampType};
use redrive_dead_letter::kafka::record::{Record, RecordHeader};

const MAX_DECOMPRESSED_BYTES: usize = 64 * 1024 * 1024;
/// Several readers can be open at once, so the rest of a larger batch is decoded again later.
const MAX_KEPT_BYTES: usize = 2 * 1024 * 1024;
/// What follows the version in the key of a control record.
const ABORT_MARKER: &[u8] = &[0, 0];

#[derive(Default)]
pub(super) struct FetchedBatches {
    pub(super) partition: i32,
    /// The requested offsets that the fetch has covered, and that are not yet decoded.
    pub(super) offsets: Range<i64>,
    /// Of the batch that was decoded last.
    pub(super) leader_epoch: i32,
    bytes: Bytes,
    /// Those whose abort marker is still ahead.
    aborted: Vec<AbortedTransaction>,
}

impl FetchedBatches {
    pub(super) fn new(
        partition: i32,
        requested: Range<i64>,
        bytes: Bytes,
        aborted: Vec<AbortedTransaction>,
    ) -> krafka::Result<Self> {
        let mut end = requested.start;
        let mut length = 0;
        // The size limit of a fetch can cut the last batch.
        while end < requested.end {
            let header = match RecordBatchHeader::peek(&bytes[length..]) {
                Err(error) if error.protocol_error_kind() == Some(ProtocolErrorKind::TruncatedFrame) => break,
                header => header?,
            };
            if length + header.total_size() > bytes.len() {
                break;
            }
            length += header.total_size();
            end = end.max(header.last_offset().saturating_add(1));
        }
        let offsets = requested.start..end.min(requested.end);
        Ok(Self { partition, offsets, bytes: bytes.slice(..length), aborted, ..Self::default() })
    }

    /// Offsets whose records the broker has deleted.
    pub(super) fn expired(partition: i32, offsets: Range<i64>) -> Self {
        Self { partition, offsets, ..Self::default() }
    }

    /// The records of the next batch, which can be none. A batch that can't be decoded is never skipped.
    pub(super) fn decode_next(&mut self) -> krafka::Result<Option<Vec<Record>>> {
        if self.bytes.is_empty() {
            return Ok(None);
        }
        let undecoded = self.bytes.clone();
        let batch = RecordBatch::decode_with_limit(&mut self.bytes, MAX_DECOMPRESSED_BYTES)?;
        if self.bytes.is_empty() {
            // An empty slice would keep the response in memory.
            self.bytes = Bytes::new();
        }
        self.leader_epoch = batch.partition_leader_epoch;
        let last_offset = batch.base_offset.saturating_add(batch.last_offset_delta.into());
        let has_batch = |transaction: &AbortedTransaction| {
            transaction.producer_id == batch.producer_id && transaction.first_offset <= last_offset
        };
        let mut records = Vec::new();
        if batch.attributes.is_control_batch {
            if batch.records.first().and_then(|record| record.key.as_ref()?.get(2..4)) == Some(ABORT_MARKER) {
                self.aborted.retain(|transaction| !has_batch(transaction));
            }
        } else if !(batch.attributes.is_transactional && self.aborted.iter().any(has_batch)) {
            let mut kept = 0;
            for record in &batch.records {
                let Some(record) = self.to_record(&batch, record) else { continue };
                if kept >= MAX_KEPT_BYTES && record.offset > self.offsets.start {
                    self.bytes = undecoded;
                    self.offsets.start = record.offset;
                    return Ok(Some(records));
                }
                kept += record.content_size();
                records.push(record);
            }
        }
        self.offsets.start = self.offsets.start.max(last_offset.saturating_add(1));
        Ok(Some(records))
    }

    /// The first requested record, even if it is aborted or a transaction's marker.
    pub(super) fn decode_first(mut self) -> krafka::Result<Option<Record>> {
        if self.bytes.is_empty() {
            return Ok(None);
        }
        let batch = RecordBatch::decode_with_limit(&mut self.bytes, MAX_DECOMPRESSED_BYTES)?;
        Ok(batch.records.iter().find_map(|record| self.to_record(&batch, record)))
    }

    /// Copies the bytes, so that a record that is kept does not keep the whole response.
    fn to_record(&self, batch: &RecordBatch, record: &protocol::Record) -> Option<Record> {
        let offset = batch.base_offset.saturating_add(record.offset_delta.into());
        if !self.offsets.contains(&offset) {
            return None;
        }
        let timestamp = match batch.attributes.timestamp_type {
            // The broker writes its time only into the header of the batch.
            TimestampType::LogAppendTime => batch.max_timestamp,
            _ => batch.base_timestamp.saturating_add(record.timestamp_delta),
        };
        let headers = record.headers.iter().map(|header| RecordHeader {
            // A name with a replacement character is never published.
            name: String::from_utf8_lossy(&header.key).into_owned(),
            value: header.value.as_deref().map(Vec::from),
        });
        Some(Record {
            partition: self.partition,
            offset,
            timestamp,
            key: record.key.as_deref().map(Vec::from),
            value: record.value.as_deref().map(Vec::from),
            headers: headers.collect(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn batch_of_two(base_offset: i64) -> Vec<u8> {
        let mut batch = RecordBatch::new();
        batch.base_offset = base_offset;
        batch.last_offset_delta = 1;
        batch.records =
            (0..2).map(|delta| protocol::Record::new(None, None).with_offset_delta(delta)).collect();
        batch.encode().unwrap().to_vec()
    }

    #[test]
    fn large_batch_is_decoded_in_parts_and_gives_each_record_once() {
        let value = Some(Bytes::from(vec![0; MAX_KEPT_BYTES / 2]));
        let mut batch = RecordBatch::new();
        batch.last_offset_delta = 2;
        batch.records =
            (0..3).map(|delta| protocol::Record::new(None, value.clone()).with_offset_delta(delta)).collect();
        let bytes = [batch.encode().unwrap().to_vec(), batch_of_two(3)].concat();
        let mut fetched = FetchedBatches::new(0, 0..5, bytes.into(), Vec::new()).unwrap();

        let parts = std::iter::from_fn(|| fetched.decode_next().unwrap());

        let offsets = parts.map(|records| Vec::from_iter(records.iter().map(|record| record.offset)));
        assert_eq!(Vec::from_iter(offsets), [vec![0, 1], vec![2], vec![3, 4]]);
    }

    #[test]
    fn response_that_is_cut_anywhere_covers_only_its_complete_batches() {
        let first = batch_of_two(0);
        let both = Bytes::from([first.clone(), batch_of_two(2)].concat());
        for length in first.len()..both.len() {
            let mut batches = FetchedBatches::new(0, 1..4, both.slice(..length), Vec::new()).unwrap();
            assert_eq!(batches.offsets, 1..2);
            assert_eq!(batches.decode_next().unwrap().unwrap().len(), 1);
            assert_eq!(batches.decode_next().unwrap(), None);
        }
    }

    #[test]
    fn header_name_that_is_not_utf_8_gets_a_replacement_character() {
        let mut batch = RecordBatch::new();
        batch.add_record(protocol::Record::new(None, None).with_header(vec![b'a', 0xff], "value"));
        let mut batches = FetchedBatches::new(0, 0..1, batch.encode().unwrap(), Vec::new()).unwrap();
        assert_eq!(batches.decode_next().unwrap().unwrap()[0].headers[0].name, "a\u{fffd}");
    }

    #[test]
    fn first_record_can_be_a_marker_and_is_absent_after_compaction() {
        let mut batch = RecordBatch::new();
        batch.base_offset = 5;
        batch.attributes.is_control_batch = true;
        batch.add_record(protocol::Record::new(None, None));
        let fetch = |offsets| FetchedBatches::new(0, offsets, batch.encode().unwrap(), Vec::new()).unwrap();
        assert!(fetch(5..6).decode_first().unwrap().is_some());
        assert!(fetch(4..5).decode_first().unwrap().is_none());
    }

    #[test]
    fn damaged_batch_fails_every_time() {
        let mut bytes = batch_of_two(0);
        *bytes.last_mut().unwrap() ^= 1;
        let mut batches = FetchedBatches::new(0, 0..2, bytes.into(), Vec::new()).unwrap();
        assert!(batches.decode_next().is_err());
        assert!(batches.decode_next().is_err());
    }
}
