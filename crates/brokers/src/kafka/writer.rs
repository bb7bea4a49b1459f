//! Appends the records of a restore to one topic.

use std::sync::Arc;

use futures::future::BoxFuture;
use redrive_dead_letter::kafka::record::{NewRecord, RecordSource, smallest_size};
use redrive_dead_letter::message::Message;
use redrive_replay::exits::ExitQuery;
use redrive_replay::kafka::topic::{ReadingGroups, TopicFacts, TopicLookup, is_dead_letter_name};

use super::client::{KafkaClient, Operation, PendingRecord, ProduceError, RecordProducer};
use super::cluster_view::ClusterView;
use super::ledger::OffsetSet;
use super::target_watch::TopicWatch;
use crate::interface::{
    AppendedMessage, BatchReceipt, BrokerError, QueueRoom, QueueWriteError, QueueWriter, WriteOutcome,
};
use crate::unneeded_lock::OpeningRoom;

pub(super) struct TopicWriter {
    client: KafkaClient,
    /// `None` without the ACL Write.
    producer: Option<RecordProducer>,
    topic: TopicFacts,
    user: String,
    readers: ReadingGroups,
    /// The records that still wait for a replay; `None` if the user can't find that out.
    unsettled: Option<OffsetSet>,
}

impl TopicWriter {
    pub(super) async fn open(cluster: &ClusterView, name: &str) -> Result<Self, BrokerError> {
        let client = &cluster.client;
        let topic = match cluster.read_facts(name).await {
            Err(BrokerError::Forbidden { .. }) => return Err(client.missing_acl(Operation::Write, name)),
            facts => facts?,
        };
        let snapshot = cluster.dead_letter_topic(name).snapshot().await.ok();
        Ok(Self {
            client: client.clone(),
            producer: if topic.may_write { Some(client.producer().await?) } else { None },
            topic,
            user: client.endpoint().user(),
            readers: cluster.search_groups(name).await?,
            unsettled: snapshot.filter(|found| !found.ledger.may_lack_entries()).map(|found| found.unsettled),
        })
    }

    fn producer(&self) -> Result<&RecordProducer, BrokerError> {
        self.producer.as_ref().ok_or_else(|| self.client.missing_acl(Operation::Write, &self.topic.name))
    }

    /// The groups of a dead-letter topic expect dead letters. Those of any other topic would handle them as work.
    fn may_be_work_topic(&self, exported: &Message) -> bool {
        exported.routing_key != self.topic.name && !is_dead_letter_name(&self.topic.name)
    }

    /// A record returns to the partition from which it was exported, if the topic has that partition.
    async fn enqueue(&self, message: &AppendedMessage) -> Result<PendingRecord, QueueWriteError> {
        let record =
            NewRecord::from_parts(message.origin.clone(), message.properties.clone(), message.body.clone());
        let size = smallest_size(&message.origin, &message.properties, &message.body) as u64;
        if self
            .topic
            .settings
            .and_then(|settings| settings.max_message_bytes)
            .is_some_and(|limit| size > limit)
        {
            return Err(QueueWriteError::Rejected(format!("raise the topic's max.message.bytes to {size}")));
        }
        let existing = 0..self.topic.partitions.cast_signed();
        let exported = message.origin.kafka().map(|record| record.position.partition);
        let partition = exported.filter(|partition| existing.contains(partition));
        Ok(self.producer()?.enqueue(&self.topic.name, partition, record).await)
    }
}

impl QueueWriter for TopicWriter {
    fn user(&self) -> &str {
        &self.user
    }

    fn require_permission(&self) -> Result<(), BrokerError> {
        self.producer().map(drop)
    }

    fn refusal(&self, exported: &Message) -> Option<String> {
        let name = &self.topic.name;
        let why = if !self.may_be_work_topic(exported) {
            return None;
        } else if self.readers.groups.len() > 1 {
            format!("several consumer groups read {name:?} ({})", self.readers.describe())
        } else if RecordSource::of(&exported.origin, &exported.properties).topic.as_ref() == Some(name) {
            format!("{name:?} is the work topic of these records")
        } else {
            return None;
        };
        Some(format!("{why}: restore the file to a dead-letter topic, and replay it from there"))
    }

    fn warning(&self, exported: &Message) -> Option<&'static str> {
        (self.may_be_work_topic(exported) && !self.readers.is_complete).then_some(
            "it is unknown which consumer groups get the record: that needs the ACL Describe on all groups",
        )
    }

    fn has_waiting_original(&self, exported: &Message) -> bool {
        exported.origin.kafka().is_some_and(|record| {
            self.topic.id.as_deref() == Some(&record.topic_id)
                && self.unsettled.as_ref().is_some_and(|unsettled| unsettled.contains(record.position))
        })
    }

    fn append<'a>(&'a mut self, batch: &'a [AppendedMessage]) -> BoxFuture<'a, BatchReceipt> {
        Box::pin(async move {
            let mut pending = Vec::new();
            let mut refusal = None;
            for message in batch {
                match self.enqueue(message).await {
                    Ok(record) => pending.push(record),
                    Err(error) => {
                        refusal = Some(Err((WriteOutcome::Absent, error)));
                        break;
                    }
                }
            }
            let mut results = Vec::new();
            for record in pending {
                results.push(record.await.map(drop).map_err(|error| match error {
                    ProduceError::Rejected(why) => (WriteOutcome::Absent, QueueWriteError::Rejected(why)),
                    ProduceError::Broker(failure) => (WriteOutcome::InDoubt, failure.into()),
                }));
            }
            BatchReceipt::from_results(batch, results.into_iter().chain(refusal))
        })
    }
}

/// A writer needs no lock: readers hold no records, and its own records come after the end marker of every replay.
pub(super) fn open_room(cluster: Arc<ClusterView>, query: ExitQuery) -> OpeningRoom {
    Box::pin(async move {
        let watch = TopicWatch::open(cluster, query).await?;
        let exists = watch.target() != Some(TopicLookup::Missing);
        Ok(exists.then(|| Box::new(watch) as Box<dyn QueueRoom>))
    })
}
