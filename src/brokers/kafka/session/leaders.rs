//! Notices a leader that may have restarted within its epoch, and lost records.
//!
//! The ledger shows that loss by the checksum of its last listed record. A session must therefore not list a lost record
//! and then a new one. It ends instead, and the next session compares the checksum first.

use std::collections::BTreeMap;

use crate::brokers::interface::BrokerError;
use crate::brokers::kafka::client::{KafkaClient, LeaderConnection, LeaderEpochs, Topic};

pub(crate) struct PartitionLeaders {
    topic: Topic,
    connections: BTreeMap<i32, LeaderConnection>,
    epochs: LeaderEpochs,
}

impl PartitionLeaders {
    pub(crate) async fn read(client: &KafkaClient, topic: &str) -> Result<Self, BrokerError> {
        let topic = client.describe_topic(topic).await?;
        let (_, epochs) = client.ranges_and_epochs(&topic).await?;
        let connections = client.leader_connections(&topic).await?;
        Ok(Self { topic, connections, epochs })
    }

    /// Follows elections, and fails after any other reconnection. Sends no request while the connections are the same.
    pub(crate) async fn check(&mut self, client: &KafkaClient) -> Result<(), BrokerError> {
        if client.leader_connections(&self.topic).await? == self.connections {
            return Ok(());
        }
        let current = Self::read(client, &self.topic.name).await?;
        let may_have_restarted = |partition: &i32| {
            current.connections.get(partition) != self.connections.get(partition)
                && current.epochs.get(partition) == self.epochs.get(partition)
        };
        if self.connections.keys().any(may_have_restarted) {
            let address = client.endpoint().address();
            return Err(BrokerError::Unreachable { address, why: "the connection has ended", source: None });
        }
        *self = current;
        Ok(())
    }
}
