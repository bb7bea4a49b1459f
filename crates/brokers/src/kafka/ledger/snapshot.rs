//! The unsettled records of a topic at one moment. Records that arrive later are not part of it.

use std::sync::Arc;

use redrive_dead_letter::kafka::record::RecordPosition;
use redrive_replay::selection::end_offsets::EndOffsets;
use redrive_replay::selection::log_scope::LogScope;

use super::offset_set::OffsetSet;
use super::reader::{MergedReader, ReadSource};
use super::status::LedgerStatus;
use crate::interface::BrokerError;
use crate::kafka::client::{OffsetRanges, Topic};

#[derive(Clone)]
pub struct TopicSnapshot {
    pub(super) source: Arc<ReadSource>,
    pub(super) ranges: OffsetRanges,
    /// The offsets that are neither settled nor known to be vacant.
    pub unsettled: OffsetSet,
    /// The offsets that the ledger hides.
    pub(super) settled: OffsetSet,
    pub ledger: LedgerStatus,
}

impl TopicSnapshot {
    pub fn topic(&self) -> &Topic {
        &self.source.topic
    }

    pub fn end_offsets(&self) -> EndOffsets {
        let topic = &self.source.topic;
        let end = |partition| self.ranges.get(&partition).map_or(0, |range| range.end);
        EndOffsets {
            topic_id: topic.id.clone().unwrap_or_default(),
            ledger_id: self.ledger.topic_id.clone(),
            offsets: (0..topic.partitions).map(end).collect(),
        }
    }

    /// Leaves out the records outside the scope. The scope does not apply to another topic or a truncated partition.
    pub fn within(mut self, scope: Option<&LogScope>) -> Self {
        let now = self.end_offsets();
        let Some(scope) = scope.filter(|scope| scope.after.topic_id == now.topic_id) else { return self };
        let mut named = OffsetSet::default();
        for position in scope.ids.iter().filter_map(|id| RecordPosition::from_id(id)) {
            named.insert(position);
        }
        let skipped = self.unsettled.clone().without(&named).before(|partition| {
            let end = scope.after.end_of(partition);
            if end <= now.end_of(partition) { end } else { 0 }
        });
        self.unsettled = self.unsettled.without(&skipped);
        self
    }

    /// A snapshot in which the newest settled records take the place of the unsettled ones.
    pub(crate) fn into_settled(self, limit: u64) -> Self {
        Self { unsettled: self.settled.clone().newest(limit), ..self }
    }

    /// Adds the settled records with these ids. `None` if none of them is settled.
    pub fn with_settled(mut self, ids: &[String]) -> Option<Self> {
        let before = self.unsettled.count();
        let named = ids.iter().filter_map(|id| RecordPosition::from_id(id));
        for position in named.filter(|position| self.settled.contains(*position)) {
            self.unsettled.insert(position);
        }
        (self.unsettled.count() > before).then_some(self)
    }

    pub fn read(&self, offsets: OffsetSet) -> MergedReader {
        MergedReader::new(self.source.clone(), offsets)
    }

    /// The offsets that a count has to read.
    pub(crate) fn unexamined(&self) -> OffsetSet {
        self.unsettled.clone().without(&self.source.index.lock().examined)
    }

    /// The offsets that have a dead letter. Safe to cancel: the next call continues.
    pub(crate) async fn find_records(&self) -> Result<OffsetSet, BrokerError> {
        let mut reader = self.read(self.unexamined());
        while reader.next().await?.is_some() {}
        Ok(self.unsettled.clone().without(&self.source.index.lock().vacant))
    }

    /// The mean size of the records that were read so far.
    pub fn mean_size(&self) -> u64 {
        let index = self.source.index.lock();
        index.bytes_read.checked_div(index.records_read).unwrap_or_default()
    }
}
