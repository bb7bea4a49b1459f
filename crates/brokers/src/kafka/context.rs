//! What an open dead-letter topic and its sessions know about the other topics.

use std::sync::Arc;

use futures::future::{BoxFuture, ready};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::exits::QueueDepth;
use redrive_replay::kafka::topic::ReadingGroup;
use redrive_replay::plan::settings::RunSettings;

use super::cluster_view::ClusterView;
use super::plan_check::KafkaPlanCheck;
use super::queue::TopicContext;
use super::record_logs::WorkTopics;
use crate::interface::{BrokerError, CountedQueue, PlanCheck, QueueSurroundings, RecordLogs, ScanError};

pub(super) struct OtherTopics(pub(super) Arc<ClusterView>);

impl TopicContext for OtherTopics {
    /// Only its headers attribute a record. A similar name is no proof of where it has failed.
    fn with_routes<'a>(
        &'a self,
        _: &'a str,
        queues: &'a PipelineQueues,
    ) -> BoxFuture<'a, Result<PipelineQueues, BrokerError>> {
        Box::pin(ready(Ok(queues.clone())))
    }

    fn surroundings<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<QueueSurroundings, BrokerError>> {
        Box::pin(async move {
            let mut other_queues = self.0.list_topics().await?;
            other_queues.remove(topic);
            Ok(QueueSurroundings { other_queues, may_hide_queues: true, ..QueueSurroundings::default() })
        })
    }

    fn check<'a>(
        &'a self,
        settings: &'a RunSettings,
        ready: Option<u64>,
    ) -> BoxFuture<'a, Result<Box<dyn PlanCheck + 'a>, ScanError>> {
        Box::pin(async move {
            Ok(Box::new(KafkaPlanCheck::read(&self.0, settings, ready).await?) as Box<dyn PlanCheck>)
        })
    }

    fn record_logs(&self, topic: &str) -> Arc<dyn RecordLogs> {
        Arc::new(WorkTopics::new(self.0.clone(), topic))
    }

    fn count_queue<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>> {
        Box::pin(async move {
            // The members of a share group are not counted, and no replay waits for them.
            let to_depth = |group: ReadingGroup| QueueDepth {
                ready: group.position.lag,
                consumers: group.members.unwrap_or(1),
                is_delayed: false,
            };
            match self.0.read_watched_group(topic).await {
                Err(BrokerError::NotFound { .. }) => Ok(CountedQueue::Missing),
                group => Ok(group?.map(to_depth).map_or(CountedQueue::Unknown, CountedQueue::Counted)),
            }
        })
    }
}
