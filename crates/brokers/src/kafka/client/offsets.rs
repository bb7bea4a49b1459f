//! Where the partitions of a topic begin and end.

use std::collections::BTreeMap;
use std::ops::Range;

use krafka::admin::{
    ListOffsetsOptions, ListedOffset, OffsetForLeaderEpochOptions, OffsetSpec, TopicPartition,
};

use super::connection::{KafkaClient, admin};
use super::errors::{KafkaCall, Operation, is_unsupported};
use super::metadata::Topic;
use crate::interface::BrokerError;

/// An offset for each partition.
pub type Offsets = BTreeMap<i32, i64>;
pub type OffsetRanges = BTreeMap<i32, Range<i64>>;
/// A leader epoch for each partition. Each election raises it.
pub(crate) type LeaderEpochs = BTreeMap<i32, i32>;

/// Where a leader epoch ends in the log of the current leader. Both fields are -1 for a future epoch.
#[derive(Clone, Copy, Debug)]
pub(crate) struct EpochEnd {
    /// The requested epoch, or an earlier one if the log has no record of the requested epoch.
    pub epoch: i32,
    pub offset: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum OffsetAt {
    Earliest,
    /// The end for a reader of committed records: the start of the oldest open transaction, if there is one.
    LastStable,
    HighWatermark,
}

impl KafkaClient {
    /// From the earliest to the last stable offset.
    pub async fn offset_ranges(&self, topic: &Topic) -> Result<OffsetRanges, BrokerError> {
        Ok(self.ranges_and_epochs(topic).await?.0)
    }

    /// From the earliest offset to the high watermark, which includes the records behind an open transaction.
    pub(crate) async fn written_ranges(&self, topic: &Topic) -> Result<OffsetRanges, BrokerError> {
        let starts = self.offsets(topic, OffsetAt::Earliest).await?;
        let ends = self.offsets(topic, OffsetAt::HighWatermark).await?;
        let pairs = starts.into_iter().zip(ends.into_values());
        Ok(pairs.map(|((partition, start), end)| (partition, start..end.max(start))).collect())
    }

    /// Adds the current epochs, unless the broker has none.
    pub(crate) async fn ranges_and_epochs(
        &self,
        topic: &Topic,
    ) -> Result<(OffsetRanges, LeaderEpochs), BrokerError> {
        let starts = self.offsets(topic, OffsetAt::Earliest).await?;
        let ends = self.list_offsets(topic, OffsetAt::LastStable).await?;
        let epochs =
            ends.iter().filter_map(|(partition, end)| Some((*partition, end.leader_epoch?))).collect();
        let pairs = starts.into_iter().zip(ends.into_values());
        let ranges = pairs.map(|((partition, start), end)| (partition, start..end.offset.max(start)));
        Ok((ranges.collect(), epochs))
    }

    /// Fails unless every partition answers.
    pub async fn offsets(&self, topic: &Topic, at: OffsetAt) -> Result<Offsets, BrokerError> {
        let listed = self.list_offsets(topic, at).await?;
        Ok(listed.into_iter().map(|(partition, listed)| (partition, listed.offset)).collect())
    }

    /// The first record with this timestamp or a later one, in milliseconds since 1970. Each of the `partitions` must have
    /// such a record: krafka takes the answer "none" for an outage, and repeats the request until its timeout.
    pub(crate) async fn offsets_at_time(
        &self,
        topic: &Topic,
        partitions: Vec<i32>,
        millis: i64,
    ) -> Result<Offsets, BrokerError> {
        if partitions.is_empty() {
            return Ok(Offsets::new());
        }
        let options = ListOffsetsOptions::default().read_committed(true);
        let listed = self.request_offsets(topic, partitions, OffsetSpec::Timestamp(millis), options).await?;
        Ok(listed.into_iter().map(|(partition, listed)| (partition, listed.offset)).collect())
    }

    /// By partition. Fails unless every partition answers, and sends no request without `epochs`.
    /// Empty if the broker lacks the request.
    pub(crate) async fn epoch_ends(
        &self,
        topic: &Topic,
        epochs: LeaderEpochs,
    ) -> Result<BTreeMap<i32, EpochEnd>, BrokerError> {
        let mut ends = BTreeMap::new();
        if epochs.is_empty() {
            return Ok(ends);
        }
        let epochs: Vec<_> = epochs
            .into_iter()
            .map(|(partition, epoch)| (TopicPartition::new(&topic.name, partition), epoch))
            .collect();
        let options = OffsetForLeaderEpochOptions::default();
        self.call(KafkaCall::Topic(Operation::Describe, &topic.name), |kafka| async move {
            for (key, end) in admin(&kafka).offset_for_leader_epoch(epochs, options).await? {
                let end = match end {
                    Err(error) if is_unsupported(&error) => continue,
                    end => end?,
                };
                ends.insert(key.partition, EpochEnd { epoch: end.leader_epoch, offset: end.end_offset });
            }
            Ok(ends)
        })
        .await
    }

    async fn list_offsets(
        &self,
        topic: &Topic,
        at: OffsetAt,
    ) -> Result<BTreeMap<i32, ListedOffset>, BrokerError> {
        let spec = match at {
            OffsetAt::Earliest => OffsetSpec::Earliest,
            OffsetAt::LastStable | OffsetAt::HighWatermark => OffsetSpec::Latest,
        };
        let options = ListOffsetsOptions::default().read_committed(at != OffsetAt::HighWatermark);
        self.request_offsets(topic, 0..topic.partitions, spec, options).await
    }

    async fn request_offsets(
        &self,
        topic: &Topic,
        partitions: impl IntoIterator<Item = i32>,
        spec: OffsetSpec,
        options: ListOffsetsOptions,
    ) -> Result<BTreeMap<i32, ListedOffset>, BrokerError> {
        let specs: Vec<_> = partitions
            .into_iter()
            .map(|partition| (TopicPartition::new(&topic.name, partition), spec))
            .collect();
        self.call(KafkaCall::Topic(Operation::Describe, &topic.name), |kafka| async move {
            let results = admin(&kafka).list_offsets(specs, options).await?;
            results.into_iter().map(|(key, listed)| Ok((key.partition, listed?))).collect()
        })
        .await
    }
}
