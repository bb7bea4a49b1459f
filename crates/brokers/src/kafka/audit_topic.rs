//! The topic that keeps the audit records of all replays.

use std::sync::Arc;

use futures::future::{BoxFuture, try_join_all};
use redrive_dead_letter::kafka::record::NewRecord;
use redrive_replay::kafka::topic::{TopicDurability, TopicLookup};
use redrive_topology::finding::Finding;
use tokio::sync::Mutex;

use super::client::{Operation, RecordProducer};
use super::cluster_view::ClusterView;
use super::discovery::discover_topics;
use crate::interface::{ALL_KEYS, BrokerError, RecordStream, RecordStreamError};

const CONFIGS: [(&str, &str); 3] =
    [("cleanup.policy", "delete"), ("retention.ms", "-1"), ("retention.bytes", "-1")];

const MAX_COMPARED_TOPICS: usize = 100;

pub struct AuditTopic {
    cluster: Arc<ClusterView>,
    name: String,
    /// `None` until the topic is checked, and again after an error.
    producer: Mutex<Option<RecordProducer>>,
}

impl AuditTopic {
    pub(super) fn new(cluster: Arc<ClusterView>, name: &str) -> Self {
        Self { cluster, name: name.to_owned(), producer: Mutex::default() }
    }

    /// The dead-letter topics of this cluster that the user can see.
    async fn read_dead_letter_topics(&self) -> Result<Vec<TopicDurability>, BrokerError> {
        let mut topics = discover_topics(&self.cluster).await?;
        topics.retain(|topic| topic.is_dead_letter_queue);
        let mut found = Vec::new();
        for topic in topics.iter().take(MAX_COMPARED_TOPICS) {
            match self.cluster.client.read_durability(&topic.name).await {
                Err(BrokerError::NotFound { .. } | BrokerError::Forbidden { .. }) => {}
                durability => found.push(durability?),
            }
        }
        Ok(found)
    }

    /// Creates the topic if it is missing.
    async fn prepare(&self) -> Result<(), RecordStreamError> {
        let client = &self.cluster.client;
        let mut topic = self.cluster.find_topic(&self.name).await?;
        if topic == TopicLookup::Missing {
            client.create_topic(&self.name, &CONFIGS, &self.read_dead_letter_topics().await?).await?;
            topic = TopicLookup::Found(self.cluster.read_facts(&self.name).await?);
        }
        if !topic.found().is_some_and(|facts| facts.may_write) {
            return Err(client.missing_acl(Operation::Write, &self.name).into());
        }
        if topic.settings().is_some_and(|settings| settings.is_compacted) {
            return Err(RecordStreamError::Client(Arc::new(CompactedAuditTopic(self.name.clone()))));
        }
        Ok(())
    }

    async fn producer(&self) -> Result<RecordProducer, RecordStreamError> {
        let mut known = self.producer.lock().await;
        if let Some(producer) = &*known {
            return Ok(producer.clone());
        }
        self.prepare().await?;
        Ok(known.insert(self.cluster.client.producer().await?).clone())
    }
}

#[derive(Debug, thiserror::Error)]
#[error(
    "the topic {0:?} is compacted, and would keep one record of each replay: set its cleanup.policy to delete"
)]
struct CompactedAuditTopic(String);

impl RecordStream for AuditTopic {
    fn append<'a>(
        &'a self,
        key: &'a str,
        records: Vec<Vec<u8>>,
    ) -> BoxFuture<'a, Result<(), RecordStreamError>> {
        Box::pin(async move {
            let producer = self.producer().await?;
            let mut pending = Vec::new();
            for value in records {
                let record = NewRecord { key: Some(key.into()), value: Some(value), headers: Vec::new() };
                // One partition keeps the order, even if an administrator adds others.
                pending.push(producer.enqueue(&self.name, Some(0), record).await);
            }
            if let Err(error) = try_join_all(pending).await {
                *self.producer.lock().await = None;
                return Err(BrokerError::from(error).into());
            }
            Ok(())
        })
    }

    fn read<'a>(
        &'a self,
        key: &'a str,
        visit: &'a mut (dyn FnMut(Vec<u8>) + Send),
    ) -> BoxFuture<'a, Result<(), RecordStreamError>> {
        Box::pin(async move {
            let client = &self.cluster.client;
            let topic = client.describe_topic(&self.name).await?;
            let mut reader = client.read(&topic, client.offset_ranges(&topic).await?).await?;
            while let Some(record) = reader.next().await? {
                if (key == ALL_KEYS || record.key.as_deref() == Some(key.as_bytes()))
                    && let Some(value) = record.value
                {
                    visit(value);
                }
            }
            Ok(())
        })
    }

    fn check(&self) -> BoxFuture<'_, Result<(), RecordStreamError>> {
        Box::pin(self.prepare())
    }

    fn compare_durability(&self) -> BoxFuture<'_, Result<Option<Finding>, RecordStreamError>> {
        Box::pin(async move {
            let own = self.cluster.client.read_durability(&self.name).await?;
            Ok(own.compare_with_all(&self.read_dead_letter_topics().await?))
        })
    }
}
