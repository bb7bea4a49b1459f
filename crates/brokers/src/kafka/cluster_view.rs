//! Reads the settings, the consumer groups and the depth of topics.

use std::collections::{BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use redrive_replay::kafka::topic::{
    ReadingGroup, ReadingGroups, TopicFacts, TopicLookup, TopicSettings, is_dead_letter_name,
};
use tokio::time::Instant;

use super::KafkaOptions;
use super::client::{KafkaClient, Operation};
use super::groups::GroupFinder;
use super::ledger::{DeadLetterTopic, DeadLetterTopics, LEDGER_SUFFIX};
use super::registry::SchemaReader;
use super::target_consumers::FollowedTargets;
use crate::interface::{BrokerError, ClientActivity};

/// The minimum time over which the rate of a topic's producers is measured.
const RATE_INTERVAL: Duration = Duration::from_secs(5);

/// The client and the caches that all parts of one broker share.
pub(super) struct ClusterView {
    pub(super) client: KafkaClient,
    pub(super) options: KafkaOptions,
    dead_letters: DeadLetterTopics,
    /// The topics that were used as dead-letter topics, under any name.
    opened: Mutex<BTreeSet<String>>,
    pub(super) groups: Arc<GroupFinder>,
    pub(super) targets: Arc<FollowedTargets>,
    rates: Mutex<HashMap<String, ProduceRate>>,
}

struct ProduceRate {
    measured_at: Instant,
    /// The sum of the end offsets.
    produced: u64,
    per_second: f64,
}

impl ClusterView {
    pub(super) fn new(client: KafkaClient, options: KafkaOptions) -> Self {
        let schemas = SchemaReader::new(client.endpoint(), client.guard());
        Self {
            dead_letters: DeadLetterTopics::new(client.clone(), &options, schemas),
            opened: Mutex::new(options.dead_letter_topics.clone()),
            groups: Arc::new(GroupFinder::new(client.clone())),
            targets: Arc::default(),
            rates: Mutex::default(),
            client,
            options,
        }
    }

    pub(super) fn dead_letter_topic(&self, name: &str) -> Arc<DeadLetterTopic> {
        self.add_dead_letter_topic(name);
        self.dead_letters.get(name)
    }

    pub(super) fn add_dead_letter_topic(&self, name: &str) {
        self.opened.lock().insert(name.to_owned());
    }

    pub(super) fn is_ledger(&self, name: &str) -> bool {
        name.ends_with(LEDGER_SUFFIX) || self.options.ledger_topic.as_deref() == Some(name)
    }

    pub(super) fn has_dead_letters(&self, name: &str) -> bool {
        let is_named = self.options.dead_letter_topics.is_empty() && is_dead_letter_name(name);
        is_named || self.opened.lock().contains(name)
    }

    /// The visible topics, without ledgers.
    pub(super) async fn list_topics(&self) -> Result<BTreeSet<String>, BrokerError> {
        Ok(self.client.list_topics().await?.into_iter().filter(|name| !self.is_ledger(name)).collect())
    }

    pub(super) async fn read_facts(&self, name: &str) -> Result<TopicFacts, BrokerError> {
        let topic = self.client.describe_topic(name).await?;
        let settings = TopicSettings::from_configs(&self.client.known_configs(&topic).await?);
        Ok(TopicFacts {
            name: name.to_owned(),
            id: topic.id.clone(),
            partitions: topic.partitions.unsigned_abs(),
            settings,
            may_read: topic.allows(Operation::Read) != Some(false),
            may_write: topic.allows(Operation::Write) != Some(false),
        })
    }

    pub(super) async fn find_topic(&self, name: &str) -> Result<TopicLookup, BrokerError> {
        match self.read_facts(name).await {
            Err(BrokerError::NotFound { .. }) => Ok(TopicLookup::Missing),
            Err(BrokerError::Forbidden { .. }) => Ok(TopicLookup::Hidden),
            facts => facts.map(TopicLookup::Found),
        }
    }

    pub(super) async fn search_groups(&self, name: &str) -> Result<ReadingGroups, BrokerError> {
        let topic = self.client.describe_topic(name).await?;
        self.groups.search(&topic, &self.client.written_ranges(&topic).await?).await
    }

    /// The group whose lag is the topic's depth. `None` if ACLs hide it.
    pub(super) async fn read_watched_group(&self, name: &str) -> Result<Option<ReadingGroup>, BrokerError> {
        let topic = match self.client.describe_topic(name).await {
            Err(BrokerError::Forbidden { .. }) => return Ok(None),
            described => described?,
        };
        let ranges = self.client.written_ranges(&topic).await?;
        self.update_rate(name, ranges.values().map(|range| range.end.unsigned_abs()).sum());
        let own = self.options.consumer_group.iter().cloned().collect();
        Ok(self.groups.read(&own, &topic, &ranges).await?.followed(&own))
    }

    pub(super) async fn count(&self, name: &str) -> Result<Option<u64>, BrokerError> {
        if self.has_dead_letters(name) {
            return self.dead_letters.get(name).count().await;
        }
        Ok(self.read_watched_group(name).await?.map(|group| group.position.lag))
    }

    /// A group commits the offsets of failed records too, so `acknowledged` includes them.
    pub(super) async fn read_activity(&self, name: &str) -> Result<ClientActivity, BrokerError> {
        if self.has_dead_letters(name) {
            let ready = self.count_dead_letters(name).await?;
            return Ok(ClientActivity { ready, ..ClientActivity::default() });
        }
        let group = self.read_watched_group(name).await?;
        let position =
            group.ok_or_else(|| self.uncounted(name, "Describe on it and on its consumer group"))?.position;
        let rates = self.rates.lock();
        Ok(ClientActivity {
            ready: position.lag,
            held: 0,
            delivered: position.consumed,
            acknowledged: position.consumed,
            published_per_second: rates.get(name).map_or(0.0, |rate| rate.per_second),
        })
    }

    pub(super) async fn count_dead_letters(&self, name: &str) -> Result<u64, BrokerError> {
        self.dead_letters.get(name).count().await?.ok_or_else(|| {
            self.uncounted(name, "Read on its ledger, or end the open transaction that hides them")
        })
    }

    fn uncounted(&self, topic: &str, acl: &str) -> BrokerError {
        BrokerError::Forbidden {
            username: Some(self.client.endpoint().user()),
            action: format!("count the waiting records of the topic {topic:?}"),
            reason: format!("grant the ACL {acl}"),
        }
    }

    fn update_rate(&self, name: &str, produced: u64) {
        let measured_at = Instant::now();
        let mut rates = self.rates.lock();
        let last =
            rates.entry(name.to_owned()).or_insert(ProduceRate { measured_at, produced, per_second: 0.0 });
        let elapsed = measured_at - last.measured_at;
        if elapsed >= RATE_INTERVAL {
            let per_second = produced.saturating_sub(last.produced) as f64 / elapsed.as_secs_f64();
            *last = ProduceRate { measured_at, produced, per_second };
        }
    }
}
