//! Notices a leader that may have restarted within its epoch, and lost records.
//!
//! The ledger shows that loss by the checksum of its last listed record. A session must therefore not list a lost record
//! and then a new one. It ends instead, and the next session compares the checksum first.
//!
//! After a reconnection to the same leader, as for a new login, a replay without an exact plan continues if the
//! partition still has its last record. Otherwise it repeats at most one window.

use std::collections::BTreeMap;

use crate::interface::BrokerError;
use crate::kafka::client::{KafkaClient, LeaderConnection, LeaderEpochs, OffsetRanges, Topic};
use crate::kafka::ledger::LogEnd;

pub struct PartitionLeaders {
    topic: Topic,
    connections: BTreeMap<i32, LeaderConnection>,
    epochs: LeaderEpochs,
    ranges: OffsetRanges,
    /// Of the partitions that have records. A run moves no later record.
    ends: BTreeMap<i32, LogEnd>,
}

impl PartitionLeaders {
    pub async fn read(client: &KafkaClient, topic: &str) -> Result<Self, BrokerError> {
        let topic = client.describe_topic(topic).await?;
        let (ranges, epochs) = client.ranges_and_epochs(&topic).await?;
        let connections = client.leader_connections(&topic).await?;
        let mut ends = BTreeMap::new();
        for (&partition, offsets) in &ranges {
            ends.extend(
                LogEnd::read(client, &topic, partition, offsets.clone()).await?.map(|end| (partition, end)),
            );
        }
        Ok(Self { topic, connections, epochs, ranges, ends })
    }

    /// Follows elections, and reconnections without a loss, such as for a new login.
    /// Sends no request while the connections are the same.
    pub async fn check(&mut self, client: &KafkaClient) -> Result<(), BrokerError> {
        if client.leader_connections(&self.topic).await? == self.connections {
            return Ok(());
        }
        let current = Self::read(client, &self.topic.name).await?;
        let may_have_restarted = |partition: &i32| {
            current.connections.get(partition) != self.connections.get(partition)
                && current.epochs.get(partition) == self.epochs.get(partition)
        };
        for (partition, end) in &self.ends {
            if may_have_restarted(partition)
                && end.has_survived(client, &current.topic, &current.ranges).await? == Some(false)
            {
                let address = client.endpoint().address();
                return Err(BrokerError::Unreachable {
                    address,
                    why: "the connection has ended",
                    source: None,
                });
            }
        }
        *self = current;
        Ok(())
    }
}
