//! What a process remembers about the log of a topic. A new or restarted leader can have other records at its offsets.

use std::collections::BTreeMap;

use super::index::SharedIndex;
use super::log_end::TopicInstance;
use super::offset_set::OffsetSet;
use super::settled::{EpochEnds, RecordIdentity, SettledRecords, to_checksum};
use crate::interface::BrokerError;
use crate::kafka::client::{KafkaClient, LeaderConnection, LeaderEpochs, OffsetRanges, Topic};

pub(super) enum SurvivingOffsets {
    Known(OffsetSet),
    Unknown(TruncatedPartition),
}

/// A partition that may have new records at listed offsets. The loss was within an epoch, so nothing shows where it begins.
/// Its text continues "the ledger".
#[derive(Debug, thiserror::Error)]
#[error(
    "lists records that partition {0} has lost, and would hide new ones at their offsets: delete the ledger and any \
     ledger file, and select replays by time"
)]
pub(super) struct TruncatedPartition(i32);

#[derive(Default)]
pub(super) struct LogCache {
    instance: TopicInstance,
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
        let (ranges, current) = client.ranges_and_epochs(topic).await?;
        if let Some(instance) = self.instance.find_successor(client, topic, &ranges).await? {
            *self = Self { instance, ..Self::default() };
        }
        let connections = client.leader_connections(topic).await?;
        if current != self.current || connections != self.connections {
            let mut changed = self.current.clone();
            changed.retain(|partition, epoch| {
                current.get(partition) != Some(&*epoch)
                    || connections.get(partition) != self.connections.get(partition)
            });
            let ends = client.epoch_ends(topic, changed.clone()).await?;
            let has_all_ends = !current.is_empty() && ends.len() == changed.len();
            let index =
                if has_all_ends { self.index.after_leader_changes(&ends) } else { SharedIndex::default() };
            *self = Self {
                instance: std::mem::take(&mut self.instance),
                current,
                connections,
                index,
                ..Self::default()
            };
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
            return Ok(SurvivingOffsets::Unknown(TruncatedPartition(partition)));
        }
        for (partition, last) in last_records {
            let is_verified =
                self.verified.get(&partition).is_some_and(|known| is_replaying || *known == last);
            if is_verified || !ranges.contains_key(&partition) {
                continue;
            }
            self.verified.remove(&partition);
            // A reopened record is not among the surviving ones.
            if ranges[&partition].end <= last.position.offset {
                return Ok(SurvivingOffsets::Unknown(TruncatedPartition(partition)));
            }
            // Only retention and compaction leave an offset without a record.
            if client
                .read_at(topic, last.position)
                .await?
                .is_some_and(|record| Some(to_checksum(&record)) != last.checksum)
            {
                return Ok(SurvivingOffsets::Unknown(TruncatedPartition(partition)));
            }
            self.verified.insert(partition, last);
        }
        Ok(SurvivingOffsets::Known(surviving))
    }
}
