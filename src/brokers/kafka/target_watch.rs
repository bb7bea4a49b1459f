//! Keeps the exits of the topics to which a run writes current.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::future::BoxFuture;
use tokio::time::Instant;

use super::cluster_view::ClusterView;
use crate::brokers::interface::{BrokerError, ExitWatch, QueueRoom};
use crate::replay::exits::{
    ExitEffect, ExitQuery, OutgoingMessages, RunDepth, TargetExits, TargetPermit, TargetUse, UnverifiedExits,
};
use crate::replay::message::Outgoing;
use crate::replay::topic::{TopicLookup, list_topic_exits, originals_problem, retry_delay, to_permit};

/// How long a read of the settings permits records to move.
const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct TopicWatch {
    cluster: Arc<ClusterView>,
    query: ExitQuery,
    /// `None` for a discard.
    target: Option<String>,
    state: Mutex<WatchedTopics>,
}

#[derive(Default)]
struct WatchedTopics {
    topics: BTreeMap<String, TopicLookup>,
    read_at: Option<Instant>,
    exits: TargetExits,
    unverified: UnverifiedExits,
}

impl TopicWatch {
    pub(super) async fn open(cluster: Arc<ClusterView>, query: ExitQuery) -> Result<Self, BrokerError> {
        let target = query.target.only_queue(&[]);
        let mut state = WatchedTopics::default();
        state.exits.targets.extend(target.clone());
        if let Some(target) = target.as_ref().filter(|_| query.target_use == TargetUse::Consumption) {
            // A record that fails in a retry topic continues in the other retry topics of its work topic.
            let stem = target.rsplit_once("-retry").map(|(stem, _)| stem);
            let work_topic = stem.or(query.work_queue.as_deref()).unwrap_or(target);
            for topic in cluster.list_topics().await? {
                let is_other = topic != *target && !query.failure_queues.contains(&topic);
                if let Some(delay) = retry_delay(work_topic, &topic).filter(|_| is_other) {
                    state.exits.delay += delay;
                    state.exits.delay_queues.insert(topic);
                }
            }
        }
        let watch = Self { cluster, query, target, state: Mutex::new(state) };
        watch.refresh().await?;
        Ok(watch)
    }

    fn state(&self) -> MutexGuard<'_, WatchedTopics> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// The target by the last read.
    pub(super) fn target(&self) -> Option<TopicLookup> {
        self.state().topics.get(self.target.as_ref()?).cloned()
    }

    pub(super) fn max_record_size(&self, topic: &str) -> Option<u64> {
        Some(self.state().topics.get(topic)?.settings()?.max_message_bytes)
    }

    pub(super) fn originals_problem(&self) -> Option<&'static str> {
        originals_problem(self.state().topics.get(self.query.originals_queue.as_ref()?)?)
    }

    pub(super) async fn current_permit(&self) -> Result<TargetPermit, BrokerError> {
        let read_at = self.state().read_at;
        if read_at.is_none_or(|time| time.elapsed() >= REFRESH_INTERVAL) {
            self.refresh().await?;
        }
        Ok(match self.originals_problem() {
            Some(why) => TargetPermit::Unsafe(format!("the topic for the originals {why}")),
            None => to_permit(&self.state().exits),
        })
    }

    fn replace_topics(&self, topics: BTreeMap<String, TopicLookup>) {
        let state = &mut *self.state();
        for (name, topic) in &topics {
            let Some(before) = state.topics.get(name).and_then(TopicLookup::found) else { continue };
            if *topic == TopicLookup::Missing || topic.found().is_some_and(|now| now.id != before.id) {
                state.unverified.add(format!("{name:?} was deleted during the replay"));
            }
        }
        if let Some(name) = &self.target {
            let topic = &topics[name];
            state.exits.exits = list_topic_exits(name, topic, &self.query);
            // A topic that refuses records loses none.
            let takes_records = topic.found().is_some_and(|facts| facts.may_write);
            for exit in state.exits.exits.iter().filter(|_| takes_records) {
                match exit.effect {
                    ExitEffect::Drops => state.unverified.dropped = Some(exit.cause.clone()),
                    _ => state.unverified.add(exit.cause.clone()),
                }
            }
        }
        state.topics = topics;
        state.read_at = Some(Instant::now());
    }
}

/// The exits of a topic are the same for all records.
impl ExitWatch for TopicWatch {
    fn current(&self) -> TargetExits {
        self.state().exits.clone()
    }

    fn unverified(&self) -> UnverifiedExits {
        self.state().unverified.clone()
    }

    fn add(&self, _: &Outgoing) {}

    fn add_over_limit(&self) {}

    fn reserve_duplicate_room(&self) {}

    fn revision(&self) -> u64 {
        0
    }

    fn refresh(&self) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move {
            let mut topics = BTreeMap::new();
            for name in self.target.iter().chain(&self.query.originals_queue) {
                topics.insert(name.clone(), self.cluster.find_topic(name).await?);
            }
            self.replace_topics(topics);
            Ok(())
        })
    }
}

impl QueueRoom for TopicWatch {
    fn exits(&self) -> TargetExits {
        self.current()
    }

    fn permit(&self, _: OutgoingMessages, _: RunDepth) -> BoxFuture<'_, Result<TargetPermit, BrokerError>> {
        Box::pin(self.current_permit())
    }
}
