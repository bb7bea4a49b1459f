//! Reads the records that arrive in a dead-letter topic during a run.

use redrive_dead_letter::kafka::record::RecordSource;
use redrive_dead_letter::rewrite::last_replay;
use redrive_replay::kafka::topic::CopyId;

use super::client::{KafkaClient, OffsetAt, OffsetRanges, Offsets};
use crate::interface::BrokerError;

/// A read skips earlier arrivals. Only the last copies of a partition can lack a commit.
const MAX_RECORDS_PER_PARTITION: i64 = 500;

pub(super) struct ReturnReader {
    client: KafkaClient,
    topic: String,
    replay: String,
    /// Where the last read has ended.
    ends: Offsets,
}

pub(super) struct ReturnedCopy {
    pub(super) id: CopyId,
    /// The group in which it has failed.
    pub(super) group: Option<String>,
}

impl ReturnReader {
    pub(super) fn new(client: KafkaClient, topic: String, replay: String) -> Self {
        Self { client, topic, replay, ends: Offsets::new() }
    }

    pub(super) fn has_begun(&self) -> bool {
        !self.ends.is_empty()
    }

    /// The records of the replay that have arrived since the last call. The first call only marks the end.
    pub(super) async fn read(&mut self) -> Result<Vec<ReturnedCopy>, BrokerError> {
        let topic = self.client.describe_topic(&self.topic).await?;
        let ends = self.client.offsets(&topic, OffsetAt::LastStable).await?;
        let mut ranges = OffsetRanges::new();
        for (partition, end) in &ends {
            let start = self.ends.get(partition).unwrap_or(end);
            ranges.insert(*partition, (end - MAX_RECORDS_PER_PARTITION).max(*start)..*end);
        }
        let mut reader = self.client.read(&topic, ranges).await?;
        let mut returned = Vec::new();
        while let Some(record) = reader.next().await? {
            let message = record.into_message(&self.topic, "");
            if last_replay(&message) == Some(self.replay.as_str())
                && let Some(id) = CopyId::of(&message.properties)
            {
                returned.push(ReturnedCopy {
                    id,
                    group: RecordSource::of(&message.origin, &message.properties).group,
                });
            }
        }
        self.ends = ends;
        Ok(returned)
    }
}
