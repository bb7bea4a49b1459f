//! What a process remembers about the log of a topic. A new or restarted leader can have other records at its offsets.

use std::collections::BTreeMap;

use super::index::SharedIndex;
use super::offset_set::OffsetSet;
use super::settled::{EpochEnds, RecordIdentity, SettledRecords, to_checksum};
use crate::brokers::interface::BrokerError;
use crate::brokers::kafka::client::{
    KafkaClient, LeaderConnection, LeaderEpochs, OffsetAt, OffsetRanges, Topic,
};

pub(super) enum SurvivingOffsets {
    Known(OffsetSet),
    Unknown(UnverifiedPartition),
}

/// Why a partition may have new records at listed offsets. Continues "the ledger".
#[derive(Debug, thiserror::Error)]
pub(super) enum UnverifiedPartition {
    /// The loss was within an epoch, so nothing shows where it begins.
    #[error(
        "lists records that partition {0} has lost, and would hide new ones at their offsets: delete the ledger and any ledger file, and select replays by time"
    )]
    Truncated(i32),
    #[error(
        "can't be verified, because compaction has removed its last record of partition {0}: set the dead-letter topic's cleanup.policy to delete, delete the ledger and any ledger file, and select replays by time"
    )]
    Compacted(i32),
}

#[derive(Default)]
pub(super) struct LogCache {
    topic_id: Option<String>,
    /// The epochs at the last refresh. The fields below describe the logs of their leaders.
    current: LeaderEpochs,
    connections: BTreeMap<i32, LeaderConnection>,
    ends: EpochEnds,
    /// The record of each partition whose checksum has matched.
    verified: BTreeMap<i32, RecordIdentity>,
    pub(super) index: SharedIndex,
}

impl LogCache {
    /// Returns the offsets of the topic, and forgets what may have changed. Safe to cancel.
    pub(super) async fn refresh(
        &mut self,
        client: &KafkaClient,
        topic: &Topic,
    ) -> Result<OffsetRanges, BrokerError> {
        if topic.id.is_none() || topic.id != self.topic_id {
            *self = Self { topic_id: topic.id.clone(), ..Self::default() };
        }
        let (ranges, current) = client.ranges_and_epochs(topic).await?;
        let connections = client.leader_connections(topic).await?;
        if current != self.current || connections != self.connections {
            let mut changed = self.current.clone();
            changed.retain(|partition, epoch| {
                current.get(partition) != Some(&*epoch)
                    || connections.get(partition) != self.connections.get(partition)
            });
            let ends = client.epoch_ends(topic, changed).await?;
            let index = self.index.after_leader_changes(&ends);
            *self = Self { topic_id: topic.id.clone(), current, connections, index, ..Self::default() };
        }
        Ok(ranges)
    }

    /// The offsets that still have their settled record. Sends no request while the leaders and the ledger stay the same,
    /// or for the entries that this process adds while it `is_replaying`.
    pub(super) async fn find_surviving(
        &mut self,
        client: &KafkaClient,
        topic: &Topic,
        ranges: &OffsetRanges,
        mut settled: SettledRecords,
        is_replaying: bool,
    ) -> Result<SurvivingOffsets, BrokerError> {
        settled.remove_expired(ranges);
        for (epoch, partitions) in settled.find_missing_ends(&self.current, &self.ends) {
            let epochs = partitions.into_iter().map(|partition| (partition, epoch)).collect();
            let ends = client.epoch_ends(topic, epochs).await?;
            self.ends.entry(epoch).or_default().extend(ends);
        }
        let last_records = settled.last_records(&self.ends);
        let surviving = settled.into_surviving(&self.ends);
        if let Some(partition) = surviving.find_beyond(ranges) {
            return Ok(SurvivingOffsets::Unknown(UnverifiedPartition::Truncated(partition)));
        }
        for (partition, last) in last_records {
            let is_verified =
                self.verified.get(&partition).is_some_and(|known| is_replaying || *known == last);
            if is_verified || !ranges.contains_key(&partition) {
                continue;
            }
            self.verified.remove(&partition);
            if let Some(why) = verify(client, topic, last).await? {
                return Ok(SurvivingOffsets::Unknown(why));
            }
            self.verified.insert(partition, last);
        }
        Ok(SurvivingOffsets::Known(surviving))
    }
}

/// `None` if the partition still has its `last` listed record, or if all its listed records have expired.
async fn verify(
    client: &KafkaClient,
    topic: &Topic,
    last: RecordIdentity,
) -> Result<Option<UnverifiedPartition>, BrokerError> {
    let partition = last.position.partition;
    if let Some(record) = client.read_at(topic, last.position).await? {
        let is_another = Some(to_checksum(&record)) != last.checksum;
        return Ok(is_another.then_some(UnverifiedPartition::Truncated(partition)));
    }
    let starts = client.offsets(topic, OffsetAt::Earliest).await?;
    let has_expired = starts.get(&partition) > Some(&last.position.offset);
    Ok((!has_expired).then_some(UnverifiedPartition::Compacted(partition)))
}
