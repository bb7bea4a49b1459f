//! Where the partitions of a topic begin and end.

use std::collections::BTreeMap;
use std::ops::Range;

use krafka::admin::{ListOffsetsOptions, OffsetSpec, TopicPartition};

use super::connection::{KafkaClient, admin};
use super::errors::{KafkaCall, Operation};
use super::metadata::Topic;
use crate::brokers::interface::BrokerError;

/// An offset for each partition.
pub(crate) type Offsets = BTreeMap<i32, i64>;
pub(crate) type OffsetRanges = BTreeMap<i32, Range<i64>>;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OffsetAt {
    Earliest,
    /// The end for a reader of committed records: the start of the oldest open transaction, if there is one.
    LastStable,
    HighWatermark,
}

impl KafkaClient {
    /// From the earliest to the last stable offset.
    pub(crate) async fn offset_ranges(&self, topic: &Topic) -> Result<OffsetRanges, BrokerError> {
        let starts = self.offsets(topic, OffsetAt::Earliest).await?;
        let ends = self.offsets(topic, OffsetAt::LastStable).await?;
        let pairs = starts.into_iter().zip(ends.into_values());
        Ok(pairs.map(|((partition, start), end)| (partition, start..end.max(start))).collect())
    }

    /// Fails unless every partition answers.
    pub(crate) async fn offsets(&self, topic: &Topic, at: OffsetAt) -> Result<Offsets, BrokerError> {
        let spec = match at {
            OffsetAt::Earliest => OffsetSpec::Earliest,
            OffsetAt::LastStable | OffsetAt::HighWatermark => OffsetSpec::Latest,
        };
        let specs: Vec<_> = (0..topic.partitions)
            .map(|partition| (TopicPartition::new(&topic.name, partition), spec))
            .collect();
        let options = ListOffsetsOptions::default().read_committed(at != OffsetAt::HighWatermark);
        self.call(KafkaCall::Topic(Operation::Describe, &topic.name), |kafka| async move {
            let results = admin(&kafka).list_offsets(specs, options).await?;
            results.into_iter().map(|(key, listed)| Ok((key.partition, listed?.offset))).collect()
        })
        .await
    }
}
