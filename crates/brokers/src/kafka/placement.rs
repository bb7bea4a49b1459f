//! Returns each record to the partition in which it has failed. Its key is not enough, because client libraries hash
//! keys differently.

use std::collections::HashMap;

use futures::future::BoxFuture;
use redrive_dead_letter::kafka::record::RecordSource;
use redrive_dead_letter::message::Outgoing;
use tokio::sync::Mutex;

use super::client::KafkaClient;
use super::session::RecordPlacement;
use crate::interface::BrokerError;

pub(super) struct RecordedPartitions {
    client: KafkaClient,
    /// The number of partitions of each target, when the session first wrote to it.
    counts: Mutex<HashMap<String, i32>>,
}

impl RecordedPartitions {
    pub(super) fn new(client: KafkaClient) -> Self {
        Self { client, counts: Mutex::default() }
    }

    async fn count_partitions(&self, topic: &str) -> Result<i32, BrokerError> {
        let mut counts = self.counts.lock().await;
        if let Some(count) = counts.get(topic) {
            return Ok(*count);
        }
        let count = Box::pin(self.client.describe_topic(topic)).await?.partitions;
        counts.insert(topic.to_owned(), count);
        Ok(count)
    }
}

impl RecordPlacement for RecordedPartitions {
    fn place<'a>(&'a self, message: &'a Outgoing) -> BoxFuture<'a, Result<Option<i32>, BrokerError>> {
        Box::pin(async move {
            let existing = 0..self.count_partitions(&message.routing_key).await?;
            Ok(RecordSource::of(&message.origin, &message.properties)
                .partition
                .filter(|partition| existing.contains(partition)))
        })
    }
}
