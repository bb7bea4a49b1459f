//! Reads the work topics and the retry topics of a dead-letter topic.

use std::collections::HashMap;
use std::ops::ControlFlow;
use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use redrive_replay::exits::ExitQuery;
use redrive_replay::keys::LogRange;

use super::client::{Isolation, OffsetAt, OffsetRanges, Offsets, Operation, Topic};
use super::cluster_view::ClusterView;
use super::retry_topics::list_retry_topics;
use crate::interface::{BrokerError, RecordLogs, RecordVisitor};

pub(super) struct WorkTopics {
    cluster: Arc<ClusterView>,
    dead_letter_topic: String,
    /// Their last descriptions.
    topics: Mutex<HashMap<String, Topic>>,
}

impl WorkTopics {
    pub(super) fn new(cluster: Arc<ClusterView>, dead_letter_topic: &str) -> Self {
        Self { cluster, dead_letter_topic: dead_letter_topic.to_owned(), topics: Mutex::default() }
    }

    async fn describe(&self, name: &str) -> Result<Topic, BrokerError> {
        let client = &self.cluster.client;
        let topic = client.describe_topic(name).await?;
        if topic.allows(Operation::Read) == Some(false) {
            return Err(client.missing_acl(Operation::Read, name));
        }
        let mut topics = self.topics.lock();
        if topics.get(name).is_some_and(|earlier| earlier.id != topic.id) {
            let action = format!("read the topic {name:?}");
            return Err(BrokerError::NotFound { action, reason: "the topic was recreated".to_owned() });
        }
        topics.insert(name.to_owned(), topic.clone());
        Ok(topic)
    }

    /// The last description of a topic, or else a new one.
    async fn find(&self, name: &str) -> Result<Topic, BrokerError> {
        let known = self.topics.lock().get(name).cloned();
        match known {
            Some(topic) => Ok(topic),
            None => self.describe(name).await,
        }
    }

    async fn read_with(
        &self,
        isolation: Isolation,
        range: &LogRange,
        visitor: RecordVisitor<'_>,
    ) -> Result<ControlFlow<()>, BrokerError> {
        let topic = self.find(&range.topic).await?;
        let ranges = [(range.partition, range.offsets.clone())].into();
        let mut reader = self.cluster.client.read(&topic, ranges).await?.with_isolation(isolation);
        while let Some(record) = reader.next().await? {
            if visitor(record).is_break() {
                return Ok(ControlFlow::Break(()));
            }
        }
        Ok(ControlFlow::Continue(()))
    }
}

impl RecordLogs for WorkTopics {
    fn ranges<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<OffsetRanges, BrokerError>> {
        Box::pin(async move { self.cluster.client.offset_ranges(&self.describe(topic).await?).await })
    }

    fn read<'a>(
        &'a self,
        range: &'a LogRange,
        visitor: RecordVisitor<'a>,
    ) -> BoxFuture<'a, Result<ControlFlow<()>, BrokerError>> {
        Box::pin(self.read_with(Isolation::Committed, range, visitor))
    }

    fn written_ends<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<Offsets, BrokerError>> {
        Box::pin(async move {
            self.cluster.client.offsets(&self.find(topic).await?, OffsetAt::HighWatermark).await
        })
    }

    fn read_uncommitted<'a>(
        &'a self,
        range: &'a LogRange,
        visitor: RecordVisitor<'a>,
    ) -> BoxFuture<'a, Result<ControlFlow<()>, BrokerError>> {
        Box::pin(self.read_with(Isolation::Uncommitted, range, visitor))
    }

    fn is_compacted<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(async move {
            Ok(self.cluster.find_topic(topic).await?.settings().is_some_and(|found| found.is_compacted))
        })
    }

    fn uncommitted<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<Vec<LogRange>, BrokerError>> {
        Box::pin(async move {
            let stable = self.ranges(topic).await?;
            let Some(group) = self.cluster.read_watched_group(topic).await? else { return Ok(Vec::new()) };
            let ranges = group.position.partitions.into_iter().map(|(partition, position)| {
                let end = stable.get(&partition).map_or(0, |range| range.end);
                LogRange {
                    topic: topic.to_owned(),
                    partition,
                    offsets: position.unread.start.cast_signed()..end,
                }
            });
            Ok(ranges.filter(|range| !range.offsets.is_empty()).collect())
        })
    }

    fn waiting_retries<'a>(
        &'a self,
        work_topic: &'a str,
    ) -> BoxFuture<'a, Result<Vec<LogRange>, BrokerError>> {
        Box::pin(async move {
            let query = ExitQuery {
                replayed_queue: Some(self.dead_letter_topic.clone()),
                failure_queues: vec![self.dead_letter_topic.clone()],
                ..ExitQuery::for_storage(work_topic)
            };
            let mut waiting = Vec::new();
            for topic in list_retry_topics(&self.cluster, work_topic, &query).await?.into_keys() {
                match self.uncommitted(&topic).await {
                    Err(BrokerError::Forbidden { .. } | BrokerError::NotFound { .. }) => {}
                    ranges => waiting.extend(ranges?),
                }
            }
            Ok(waiting)
        })
    }
}
