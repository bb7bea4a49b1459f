//! Reads the topics to which a run writes.

use std::sync::Arc;

use futures::future::BoxFuture;
use redrive_dead_letter::message::Outgoing;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::exits::{ExitQuery, TargetExit, TargetUse};
use redrive_replay::kafka::topic::{TopicLookup, list_topic_exits};

use super::cluster_view::ClusterView;
use super::retry_topics::list_retry_topics;
use crate::interface::{BrokerError, Capabilities};
use crate::polled_target::{PolledWatch, TargetReader};

pub(super) type TopicWatch = PolledWatch<KafkaTargetReader>;

pub(super) struct KafkaTargetReader(pub(super) Arc<ClusterView>);

impl TopicWatch {
    pub(super) async fn open(cluster: Arc<ClusterView>, query: ExitQuery) -> Result<Self, BrokerError> {
        let watch = Self::start(KafkaTargetReader(cluster.clone()), query).await?;
        let query = &watch.query;
        if let Some(target) =
            query.target.only_queue(&[]).filter(|_| query.target_use == TargetUse::Consumption)
        {
            for (topic, delay) in list_retry_topics(&cluster, &target, query).await? {
                watch.add_delay_queue(topic, delay);
            }
        }
        Ok(watch)
    }

    pub(super) fn max_record_size(&self, topic: &str) -> Option<u64> {
        self.find(topic, |found| found.settings()?.max_message_bytes)
    }
}

impl TargetReader for KafkaTargetReader {
    type Lookup = TopicLookup;

    const WORDS: BrokerWords = Capabilities::KAFKA.words;
    const NOUN: &str = "topic";

    fn look_up<'a>(&'a self, name: &'a str) -> BoxFuture<'a, Result<TopicLookup, BrokerError>> {
        Box::pin(self.0.find_topic(name))
    }

    fn list_exits(&self, name: &str, target: &TopicLookup, query: &ExitQuery) -> Vec<TargetExit> {
        list_topic_exits(name, target, query)
    }

    fn takes_messages(target: &TopicLookup) -> bool {
        target.found().is_some_and(|facts| facts.may_write)
    }

    fn was_deleted(before: &TopicLookup, now: &TopicLookup) -> bool {
        let Some(before) = before.found() else { return false };
        *now == TopicLookup::Missing || now.found().is_some_and(|now| now.id != before.id)
    }

    fn add(&self, message: &Outgoing) -> bool {
        self.0.targets.find(message).is_some_and(|consumers| consumers.add_outgoing(message))
    }
}
