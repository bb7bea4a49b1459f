//! Kafka behind the interface of brokers. It has one vhost, whose name is ignored.

use super::target_watch::KafkaTargetReader;
use crate::interface::{RunMarkPlace, RunMarks};
use crate::polled_target::TargetReader;
use redrive_dead_letter::kept::KeptFor;
use redrive_dead_letter::kept::OriginalsPlace;
use redrive_replay::kafka::topic::originals_problem;
use redrive_replay::originals::OriginalsState;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use jiff::Timestamp;
use redrive_replay::kafka::topic::{
    TopicLookup, check_dead_letter_topic, check_own_group, missing_topic_finding, unknown_expiry_finding,
    unreadable_topic_finding,
};
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::results::progress::QueuePosition;
use redrive_topology::finding::Finding;

use super::KafkaOptions;
use super::audit_topic::AuditTopic;
use super::client::KafkaClient;
use super::cluster_view::ClusterView;
use super::config::KafkaEndpoint;
use super::context::OtherTopics;
use super::discovery::{count_failure_topics, count_topics, discover_topics};
use super::earlier_depths::read_earlier_depths;
use super::ledger::{DeadLetterTopic, LedgerStatus};
use super::ledger_state::{admin_commands, needs_administrator, to_ledger_state};
use super::queue::OpenTopic;
use super::transfer::KafkaTransfer;
use super::writer::{TopicWriter, open_room};
use crate::address_guard::AddressGuard;
use crate::interface::{
    Broker, BrokerError, BrokerStorage, Capabilities, ClientActivity, DeadLetterQueue, DeadLetterTopics,
    DiscoveredQueue, EarlierDepth, LedgerState, ListedQueue, LoggedEvent, LoggedMessage, OpenOptions,
    QueueLock, QueueObserver, QueueWriter, ReopenOutcome, ScanError, Transfer, unless_missing,
};
use crate::unneeded_lock::without_lock;

/// How long a check searches for the oldest dead letter, which can follow many records of other groups.
const EXPIRY_CHECK_TIME: Duration = Duration::from_secs(10);

/// Clones share their connections and their counts. A new client reads a dead-letter topic again to count it.
#[derive(Clone)]
pub struct Kafka {
    cluster: Arc<ClusterView>,
}

impl Kafka {
    pub fn new(endpoint: impl Into<Arc<KafkaEndpoint>>, options: KafkaOptions, guard: AddressGuard) -> Self {
        let client = KafkaClient::new(Arc::unwrap_or_clone(endpoint.into()), guard);
        Self { cluster: Arc::new(ClusterView::new(client, options)) }
    }

    pub fn client(
        endpoint: impl Into<Arc<KafkaEndpoint>>,
        options: KafkaOptions,
        guard: AddressGuard,
    ) -> Arc<dyn Broker> {
        Arc::new(Self::new(endpoint, options, guard))
    }

    pub fn dead_letter_topic(&self, name: &str) -> Arc<DeadLetterTopic> {
        self.cluster.dead_letter_topic(name)
    }

    pub fn audit_topic(&self, name: &str) -> AuditTopic {
        AuditTopic::new(self.cluster.clone(), name)
    }

    async fn describe_ledger(&self, topic: &str, status: LedgerStatus) -> Result<LedgerState, BrokerError> {
        let client = &self.cluster.client;
        let mut commands = None;
        if needs_administrator(&status) {
            commands =
                Some(admin_commands(&status, &client.read_durability(topic).await?, client.endpoint()));
        }
        Ok(to_ledger_state(status, commands))
    }

    async fn check_dead_letter_topic(
        &self,
        name: &str,
        work_topic: Option<&str>,
    ) -> Result<Vec<Finding>, BrokerError> {
        let topic = match self.cluster.find_topic(name).await? {
            TopicLookup::Found(topic) => topic,
            TopicLookup::Missing => return Ok(vec![missing_topic_finding(name)]),
            TopicLookup::Hidden => return Ok(vec![unreadable_topic_finding(name)]),
        };
        let work_topic = match work_topic {
            Some(name) => self.cluster.find_topic(name).await?,
            None => TopicLookup::Missing,
        };
        let mut further = Vec::new();
        let mut oldest = None;
        if topic.may_read && topic.settings.is_some_and(|settings| settings.retention.is_some()) {
            match tokio::time::timeout(EXPIRY_CHECK_TIME, self.dead_letter_topic(name).oldest_time()).await {
                Ok(time) => oldest = time?,
                Err(_) => further.push(unknown_expiry_finding(name)),
            }
        }
        let age = oldest.and_then(|time| Duration::try_from(Timestamp::now().duration_since(time)).ok());
        if let Some(own) = &self.cluster.options.consumer_group
            && let Some(work_topic) = work_topic.found()
        {
            let watched = self.cluster.read_watched_group(&work_topic.name).await?.map(|group| group.name);
            further.extend(check_own_group(own, watched.as_deref(), &work_topic.name));
        }
        Ok([check_dead_letter_topic(&topic, work_topic.found(), age), further].concat())
    }
}

impl Broker for Kafka {
    fn storage(&self) -> BrokerStorage<'_> {
        BrokerStorage::Topics(self)
    }

    fn vhosts(&self) -> BoxFuture<'_, Result<Vec<String>, BrokerError>> {
        Box::pin(async move { self.id().await.map(|_| vec![String::new()]) })
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities::KAFKA
    }

    fn id(&self) -> BoxFuture<'_, Result<Option<String>, BrokerError>> {
        Box::pin(self.cluster.client.cluster_id())
    }

    /// Callers use it to test the login, so it connects.
    fn user(&self) -> BoxFuture<'_, Result<String, BrokerError>> {
        Box::pin(async move { self.id().await.map(|_| self.cluster.client.endpoint().user()) })
    }

    fn list_queues(&self) -> BoxFuture<'_, Result<Vec<ListedQueue>, BrokerError>> {
        Box::pin(async move {
            let names = self.cluster.list_topics().await?.into_iter();
            Ok(names.map(|name| ListedQueue { vhost: String::new(), name, messages: None }).collect())
        })
    }

    fn discover<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<Vec<DiscoveredQueue>, BrokerError>> {
        Box::pin(discover_topics(&self.cluster))
    }

    fn count_queues<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<BTreeMap<String, u64>, BrokerError>> {
        Box::pin(count_failure_topics(&self.cluster))
    }

    fn count_named_queues<'a>(
        &'a self,
        _: &'a str,
        names: Vec<String>,
    ) -> BoxFuture<'a, Result<BTreeMap<String, u64>, BrokerError>> {
        Box::pin(count_topics(&self.cluster, names))
    }

    fn depth_history<'a>(
        &'a self,
        _: &'a str,
        topic: &'a str,
    ) -> BoxFuture<'a, Result<Vec<EarlierDepth>, BrokerError>> {
        Box::pin(async move { read_earlier_depths(&self.dead_letter_topic(topic)).await })
    }

    fn has_queue<'a>(&'a self, _: &'a str, topic: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(
            async move { Ok(unless_missing(self.cluster.client.describe_topic(topic).await)?.is_some()) },
        )
    }

    fn may_have_consumers<'a>(
        &'a self,
        _: &'a str,
        topic: &'a str,
    ) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(async move {
            let group = unless_missing(self.cluster.read_watched_group(topic).await)?.flatten();
            Ok(group.is_none_or(|group| group.members != Some(0)))
        })
    }

    fn read_position<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<QueuePosition>, BrokerError>> {
        Box::pin(async move {
            let group = self.cluster.read_watched_group(queue).await?;
            Ok(Some(group.map(|group| group.position.into()).unwrap_or_default()))
        })
    }

    fn count_remaining<'a>(
        &'a self,
        _: &'a str,
        topic: &'a str,
        _: u64,
    ) -> BoxFuture<'a, Result<u64, BrokerError>> {
        Box::pin(
            async move { Ok(unless_missing(self.cluster.count_dead_letters(topic).await)?.unwrap_or(0)) },
        )
    }

    fn open<'a>(
        &'a self,
        _: &'a str,
        topic: &'a str,
        _: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(async move {
            let context = Arc::new(OtherTopics(self.cluster.clone()));
            Ok(Box::new(OpenTopic::open(self.dead_letter_topic(topic), context).await?)
                as Box<dyn DeadLetterQueue>)
        })
    }

    fn prepare_transfer<'a>(
        &'a self,
        settings: &'a RunSettings,
    ) -> BoxFuture<'a, Result<Arc<dyn Transfer>, ScanError>> {
        Box::pin(async move {
            Ok(Arc::new(KafkaTransfer::prepare(self.cluster.clone(), settings).await?) as Arc<dyn Transfer>)
        })
    }

    fn check_originals<'a>(
        &'a self,
        _: &'a str,
        _: &'a str,
        place: &'a OriginalsPlace,
        _: bool,
    ) -> BoxFuture<'a, Result<OriginalsState, BrokerError>> {
        Box::pin(async move {
            let topic = KafkaTargetReader(self.cluster.clone()).look_up(&place.queue).await?;
            Ok(OriginalsState::with_problem(originals_problem(&topic)))
        })
    }

    fn read_run_marks<'a>(&'a self, place: RunMarkPlace<'a>) -> BoxFuture<'a, Result<RunMarks, BrokerError>> {
        Box::pin(async move { self.cluster.dead_letter_topic(place.dlq).read_run_marks().await })
    }

    fn write_run_marks<'a>(
        &'a self,
        place: RunMarkPlace<'a>,
        marks: &'a RunMarks,
    ) -> BoxFuture<'a, Result<(), BrokerError>> {
        Box::pin(async move { self.cluster.dead_letter_topic(place.dlq).write_run_marks(marks).await })
    }

    fn open_writer<'a>(
        &'a self,
        _: &'a str,
        topic: &'a str,
        _: &'a str,
    ) -> BoxFuture<'a, Result<Box<dyn QueueWriter>, BrokerError>> {
        Box::pin(async move {
            Ok(Box::new(TopicWriter::open(&self.cluster, topic).await?) as Box<dyn QueueWriter>)
        })
    }

    fn lock<'a>(
        &'a self,
        _: &'a str,
        _: &'a str,
        _: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn QueueLock>, BrokerError>> {
        without_lock(self.cluster.clone(), open_room)
    }
}

impl DeadLetterTopics for Kafka {
    fn ledger<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<LedgerState, BrokerError>> {
        Box::pin(async move {
            let status = self.dead_letter_topic(topic).ledger_status().await?;
            self.describe_ledger(topic, status).await
        })
    }

    fn predates_ledger<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(async move {
            let topic = self.dead_letter_topic(topic);
            let Some(start) = topic.ledger_status().await?.start else { return Ok(true) };
            Ok(topic.oldest_time().await?.is_some_and(|oldest| oldest < start))
        })
    }

    fn prepare_ledger<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<LedgerState, BrokerError>> {
        Box::pin(async move {
            let status = self.dead_letter_topic(topic).create_ledger().await?;
            self.describe_ledger(topic, status).await
        })
    }

    fn reopen<'a>(
        &'a self,
        topic: &'a str,
        records: &'a [LoggedMessage],
        by: &'a KeptFor,
        undone_replay: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Vec<ReopenOutcome>, BrokerError>> {
        Box::pin(async move { Ok(self.dead_letter_topic(topic).reopen(records, by, undone_replay).await?) })
    }

    fn logged_replay<'a>(
        &'a self,
        topic: &'a str,
        replay: &'a str,
    ) -> BoxFuture<'a, Result<Option<KeptFor>, BrokerError>> {
        Box::pin(async move { Ok(self.dead_letter_topic(topic).logged_replay(replay).await?) })
    }

    fn logged_events<'a>(
        &'a self,
        topic: &'a str,
        ids: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<LoggedEvent>, BrokerError>> {
        Box::pin(async move { Ok(self.dead_letter_topic(topic).logged_events(ids).await?) })
    }

    fn check_dead_letters<'a>(
        &'a self,
        topic: &'a str,
        work_topic: Option<&'a str>,
    ) -> BoxFuture<'a, Result<Vec<Finding>, BrokerError>> {
        Box::pin(self.check_dead_letter_topic(topic, work_topic))
    }

    fn compare_durability<'a>(
        &'a self,
        ledger: &'a str,
        topic: &'a str,
    ) -> BoxFuture<'a, Result<Option<Finding>, BrokerError>> {
        Box::pin(async move {
            let client = &self.cluster.client;
            Ok(client.read_durability(ledger).await?.compare(&client.read_durability(topic).await?))
        })
    }

    fn count_consumers<'a>(&'a self, topic: &'a str) -> BoxFuture<'a, Result<Option<u64>, BrokerError>> {
        Box::pin(
            async move { Ok(self.cluster.read_watched_group(topic).await?.and_then(|group| group.members)) },
        )
    }
}

impl QueueObserver for Kafka {
    fn count_messages<'a>(
        &'a self,
        _: &'a str,
        topic: &'a str,
    ) -> BoxFuture<'a, Result<Option<u64>, BrokerError>> {
        Box::pin(self.cluster.count(topic))
    }

    fn read_activity<'a>(
        &'a self,
        _: &'a str,
        topic: &'a str,
    ) -> BoxFuture<'a, Result<ClientActivity, BrokerError>> {
        Box::pin(self.cluster.read_activity(topic))
    }
}
