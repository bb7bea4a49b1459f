//! SQS behind the interface of brokers. It has one vhost, whose name is ignored.

use super::target_watch;
use crate::interface::{RunMarkPlace, RunMarks};
use redrive_dead_letter::kept::OriginalsPlace;
use redrive_replay::originals::OriginalsState;
use std::collections::BTreeMap;
use std::path::Path;
use std::sync::Arc;

use futures::future::BoxFuture;
use redrive_dead_letter::sqs::format::function_name;
use redrive_dead_letter::sqs::format::queue_settings::{QueueCounts, QueueSettings};
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::results::progress::{LEASED_COUNT_DELAY, QueueOrder, QueuePosition};
use redrive_topology::finding::Finding;

use super::client::SqsClient;
use super::discovery::{check_queues, count_queues, discover_queue, discover_queues};
use super::endpoint::SqsEndpoint;
use super::kept_read::KeptRead;
use super::queue::SqsQueue;
use super::transfer::SqsTransfer;
use super::writer::{SqsWriter, open_room};
use crate::interface::{
    Broker, BrokerError, BrokerStorage, Capabilities, ClientActivity, DeadLetterQueue, DiscoveredQueue,
    LeasedQueues, ListedQueue, OpenOptions, QueueLock, QueueObserver, QueueWriter, ScanError, Transfer,
    unless_missing,
};
use crate::unneeded_lock::without_lock;

pub struct Sqs {
    client: SqsClient,
    kept: KeptRead,
}

impl Sqs {
    pub fn client(endpoint: impl Into<Arc<SqsEndpoint>>) -> Arc<dyn Broker> {
        Arc::new(Self { client: SqsClient::new(endpoint.into()), kept: KeptRead::default() })
    }

    /// `None` for a function: Lambda does not show the events that wait for it.
    async fn read_counts(&self, queue: &str) -> Result<Option<QueueCounts>, BrokerError> {
        if function_name(queue).is_some() {
            return Ok(None);
        }
        Ok(self.client.describe(queue).await?.counts)
    }

    async fn require_counts(&self, queue: &str) -> Result<QueueCounts, BrokerError> {
        self.read_counts(queue).await?.ok_or_else(|| BrokerError::Refused {
            action: format!("count the messages of {queue:?}"),
            code: None,
            reason: "it reports no counts".to_owned(),
        })
    }
}

impl Broker for Sqs {
    fn storage(&self) -> BrokerStorage<'_> {
        BrokerStorage::LeasedQueues(self)
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities::SQS
    }

    fn id(&self) -> BoxFuture<'_, Result<Option<String>, BrokerError>> {
        self.client.identify()
    }

    fn user(&self) -> BoxFuture<'_, Result<String, BrokerError>> {
        Box::pin(async move { self.client.identify().await.map(|_| self.client.user()) })
    }

    fn vhosts(&self) -> BoxFuture<'_, Result<Vec<String>, BrokerError>> {
        Box::pin(async move { self.client.check_credentials().await.map(|()| vec![String::new()]) })
    }

    fn list_queues(&self) -> BoxFuture<'_, Result<Vec<ListedQueue>, BrokerError>> {
        Box::pin(async move {
            let names = self.client.list_queues().await?.into_iter();
            Ok(names.map(|name| ListedQueue { vhost: String::new(), name, messages: None }).collect())
        })
    }

    fn discover<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<Vec<DiscoveredQueue>, BrokerError>> {
        Box::pin(discover_queues(&self.client))
    }

    fn discover_queue<'a>(
        &'a self,
        _: &'a str,
        name: &'a str,
    ) -> BoxFuture<'a, Result<Option<DiscoveredQueue>, BrokerError>> {
        Box::pin(discover_queue(&self.client, name))
    }

    fn count_named_queues<'a>(
        &'a self,
        _: &'a str,
        names: Vec<String>,
    ) -> BoxFuture<'a, Result<BTreeMap<String, u64>, BrokerError>> {
        Box::pin(count_queues(&self.client, names))
    }

    fn has_queue<'a>(&'a self, _: &'a str, queue: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(async move {
            let found = match function_name(queue) {
                Some(function) => self.client.check_invoke(function).await,
                None => self.client.describe(queue).await.map(drop),
            };
            Ok(unless_missing(found)?.is_some())
        })
    }

    /// It includes hidden messages, because released ones can count as hidden for another minute.
    /// SQS does not count consumers.
    fn may_have_consumers<'a>(&'a self, _: &'a str, _: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(async { Ok(true) })
    }

    fn read_position<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<QueuePosition>, BrokerError>> {
        Box::pin(async move {
            if function_name(queue).is_some() {
                return Ok(Some(QueuePosition::default()));
            }
            let settings = self.client.describe(queue).await?;
            let to_position = |counts: QueueCounts| QueuePosition {
                ready: counts.visible,
                held: counts.hidden + counts.delayed,
                delayed: counts.delayed,
                delivery_delay: settings.delay.unwrap_or_default(),
                delay: LEASED_COUNT_DELAY,
                order: QueueOrder::Unordered,
                ..QueuePosition::default()
            };
            Ok(Some(settings.counts.map(to_position).unwrap_or_default()))
        })
    }

    fn count_remaining<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        _: u64,
    ) -> BoxFuture<'a, Result<u64, BrokerError>> {
        Box::pin(async move {
            Ok(unless_missing(self.require_counts(queue).await)?.map_or(0, QueueCounts::total))
        })
    }

    fn open<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        _: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(async move {
            Ok(Box::new(SqsQueue::open(self.client.clone(), queue, self.kept.clone()).await?)
                as Box<dyn DeadLetterQueue>)
        })
    }

    fn prepare_transfer<'a>(
        &'a self,
        settings: &'a RunSettings,
    ) -> BoxFuture<'a, Result<Arc<dyn Transfer>, ScanError>> {
        Box::pin(async move {
            Ok(Arc::new(SqsTransfer::prepare(self.client.clone(), settings, self.kept.clone()).await?)
                as Arc<dyn Transfer>)
        })
    }

    fn check_originals<'a>(
        &'a self,
        _: &'a str,
        dlq: &'a str,
        place: &'a OriginalsPlace,
        _: bool,
    ) -> BoxFuture<'a, Result<OriginalsState, BrokerError>> {
        Box::pin(target_watch::check_originals(self.client.clone(), dlq, &place.queue))
    }

    fn read_run_marks<'a>(&'a self, place: RunMarkPlace<'a>) -> BoxFuture<'a, Result<RunMarks, BrokerError>> {
        Box::pin(self.client.read_run_marks(place.dlq))
    }

    fn write_run_marks<'a>(
        &'a self,
        place: RunMarkPlace<'a>,
        marks: &'a RunMarks,
    ) -> BoxFuture<'a, Result<(), BrokerError>> {
        Box::pin(self.client.write_run_marks(place.dlq, marks))
    }

    fn open_writer<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        _: &'a str,
    ) -> BoxFuture<'a, Result<Box<dyn QueueWriter>, BrokerError>> {
        Box::pin(async move {
            Ok(Box::new(SqsWriter::open(self.client.clone(), queue).await?) as Box<dyn QueueWriter>)
        })
    }

    fn lock<'a>(
        &'a self,
        _: &'a str,
        _: &'a str,
        _: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn QueueLock>, BrokerError>> {
        without_lock(self.client.clone(), open_room)
    }
}

impl QueueObserver for Sqs {
    fn count_messages<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<u64>, BrokerError>> {
        Box::pin(async move { Ok(self.read_counts(queue).await?.map(QueueCounts::total)) })
    }

    /// Only CloudWatch has the counters of deliveries, so they never advance here.
    fn read_activity<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<ClientActivity, BrokerError>> {
        Box::pin(async move {
            let counts = self.require_counts(queue).await?;
            Ok(ClientActivity { ready: counts.visible, held: counts.hidden, ..ClientActivity::default() })
        })
    }
}

impl LeasedQueues for Sqs {
    fn check_queues<'a>(
        &'a self,
        names: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<(String, Finding)>, BrokerError>> {
        Box::pin(check_queues(&self.client, names))
    }

    fn queue_settings<'a>(
        &'a self,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<QueueSettings>, BrokerError>> {
        self.client.find_queue(queue)
    }

    fn dead_letter_sources<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<Vec<String>, BrokerError>> {
        self.client.list_sources(queue)
    }

    fn keep_next_read(&self, directory: &Path) {
        self.kept.request(directory);
    }

    fn release_kept_read(&self) -> BoxFuture<'_, ()> {
        Box::pin(self.kept.release())
    }
}
