//! Proves by its last record that a partition has lost nothing, where neither a topic id nor a leader epoch shows that.

use std::ops::Range;

use redrive_dead_letter::kafka::record::RecordPosition;

use super::settled::to_checksum;
use crate::interface::BrokerError;
use crate::kafka::client::{KafkaClient, OffsetRanges, Topic};

#[derive(Clone, Copy)]
pub(crate) struct LogEnd {
    position: RecordPosition,
    /// `None` if the record was removed, or is unreadable.
    checksum: Option<u32>,
}

impl LogEnd {
    /// `None` for an empty partition.
    pub(crate) async fn read(
        client: &KafkaClient,
        topic: &Topic,
        partition: i32,
        offsets: Range<i64>,
    ) -> Result<Option<Self>, BrokerError> {
        let Some(offset) = offsets.max() else { return Ok(None) };
        let position = RecordPosition { partition, offset };
        Ok(Some(Self { position, checksum: read_checksum(client, topic, position).await? }))
    }

    /// Whether the partition still has this record, and therefore no other records at earlier offsets. `None` if the
    /// record can't be compared, because retention or compaction has removed it.
    pub(crate) async fn has_survived(
        self,
        client: &KafkaClient,
        topic: &Topic,
        ranges: &OffsetRanges,
    ) -> Result<Option<bool>, BrokerError> {
        if ranges.get(&self.position.partition).is_none_or(|range| range.end <= self.position.offset) {
            return Ok(Some(false));
        }
        Ok(read_checksum(client, topic, self.position).await?.map(|current| Some(current) == self.checksum))
    }
}

async fn read_checksum(
    client: &KafkaClient,
    topic: &Topic,
    position: RecordPosition,
) -> Result<Option<u32>, BrokerError> {
    match client.read_at(topic, position).await {
        Err(BrokerError::Refused { .. }) => Ok(None),
        record => Ok(record?.as_ref().map(to_checksum)),
    }
}

/// Notices that a topic was created again: by its id, or else by one of its records.
#[derive(Default)]
pub(super) struct TopicInstance {
    id: Option<String>,
    end: Option<LogEnd>,
}

impl TopicInstance {
    /// The new instance, unless the topic is known to be the same.
    pub(super) async fn find_successor(
        &self,
        client: &KafkaClient,
        topic: &Topic,
        ranges: &OffsetRanges,
    ) -> Result<Option<Self>, BrokerError> {
        if topic.id.is_some() {
            return Ok((topic.id != self.id).then(|| Self { id: topic.id.clone(), end: None }));
        }
        if let Some(end) = self.end
            && end.has_survived(client, topic, ranges).await? == Some(true)
        {
            return Ok(None);
        }
        let end = match ranges.iter().find(|(_, offsets)| !offsets.is_empty()) {
            Some((partition, offsets)) => LogEnd::read(client, topic, *partition, offsets.clone()).await?,
            None => None,
        };
        Ok(Some(Self { id: None, end }))
    }
}
