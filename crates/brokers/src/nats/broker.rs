//! NATS behind the interface of brokers. It has one vhost, whose name is ignored.

use crate::interface::{RunMarkPlace, RunMarks};
use redrive_dead_letter::kept::OriginalsPlace;
use redrive_replay::originals::OriginalsState;
use std::sync::Arc;

use futures::future::BoxFuture;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::results::progress::QueuePosition;

use super::client::NatsClient;
use super::collector::NatsCollector;
use super::dead_letters::DeadLetterStream;
use super::discovery::{discover_queue, discover_queues, read_activity};
use super::endpoint::NatsEndpoint;
use super::position::{has_client, read_position};
use super::queue::NatsQueue;
use super::room::open_room;
use super::transfer::NatsTransfer;
use super::writer::NatsWriter;
use crate::address_guard::AddressGuard;
use crate::interface::{
    Broker, BrokerError, BrokerStorage, Capabilities, ClientActivity, DeadLetterQueue, DiscoveredQueue,
    OpenOptions, QueueLock, QueueObserver, QueueWriter, ScanError, Transfer, unless_missing,
};
use crate::unneeded_lock::without_lock;

/// In the metadata of a dead-letter stream.
const RUN_MARKS_KEY: &str = "redrive.dev/finished-replays";

pub struct Nats {
    client: NatsClient,
    collector: NatsCollector,
}

impl Nats {
    pub fn client(endpoint: impl Into<Arc<NatsEndpoint>>, guard: AddressGuard) -> Arc<dyn Broker> {
        let client = NatsClient::new(endpoint.into(), guard);
        Arc::new(Self { collector: NatsCollector::new(client.clone()), client })
    }
}

impl Broker for Nats {
    fn storage(&self) -> BrokerStorage<'_> {
        BrokerStorage::Streams(&self.collector)
    }

    fn vhosts(&self) -> BoxFuture<'_, Result<Vec<String>, BrokerError>> {
        Box::pin(async move { self.id().await.map(|_| vec![String::new()]) })
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities::NATS
    }

    /// NATS has no id that outlasts a restart. Callers use this method to test the login, so it connects.
    fn id(&self) -> BoxFuture<'_, Result<Option<String>, BrokerError>> {
        Box::pin(async move { Ok(self.client.max_payload().await.map(|_| None)?) })
    }

    fn user(&self) -> BoxFuture<'_, Result<String, BrokerError>> {
        Box::pin(async move { self.id().await.map(|_| self.client.endpoint().user()) })
    }

    fn discover<'a>(&'a self, _: &'a str) -> BoxFuture<'a, Result<Vec<DiscoveredQueue>, BrokerError>> {
        Box::pin(discover_queues(&self.collector))
    }

    fn discover_queue<'a>(
        &'a self,
        _: &'a str,
        name: &'a str,
    ) -> BoxFuture<'a, Result<Option<DiscoveredQueue>, BrokerError>> {
        Box::pin(async move { unless_missing(discover_queue(&self.collector, name).await) })
    }

    fn has_queue<'a>(&'a self, _: &'a str, queue: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(async move { Ok(unless_missing(read_activity(&self.collector, queue).await)?.is_some()) })
    }

    fn may_have_consumers<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(has_client(&self.collector.client, queue))
    }

    fn read_position<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<QueuePosition>, BrokerError>> {
        Box::pin(async move { read_position(&self.collector.client, queue).await.map(Some) })
    }

    fn count_remaining<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        _: u64,
    ) -> BoxFuture<'a, Result<u64, BrokerError>> {
        Box::pin(async move {
            let collected = DeadLetterStream::of_queue(&self.collector, queue)?.collect_and_describe().await;
            Ok(unless_missing(collected)?.map_or(0, |collected| collected.info.state.messages))
        })
    }

    fn open<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        _: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(async move { NatsQueue::open(DeadLetterStream::of_queue(&self.collector, queue)?).await })
    }

    fn prepare_transfer<'a>(
        &'a self,
        settings: &'a RunSettings,
    ) -> BoxFuture<'a, Result<Arc<dyn Transfer>, ScanError>> {
        Box::pin(async move {
            Ok(Arc::new(NatsTransfer::prepare(self.client.clone(), settings).await?) as Arc<dyn Transfer>)
        })
    }

    fn check_originals<'a>(
        &'a self,
        _: &'a str,
        _: &'a str,
        place: &'a OriginalsPlace,
        declares: bool,
    ) -> BoxFuture<'a, Result<OriginalsState, BrokerError>> {
        Box::pin(async move {
            super::originals::check(
                DeadLetterStream::of_queue(&self.collector, &place.queue)?,
                place,
                declares,
            )
            .await
        })
    }

    fn read_run_marks<'a>(&'a self, place: RunMarkPlace<'a>) -> BoxFuture<'a, Result<RunMarks, BrokerError>> {
        Box::pin(async move {
            let config = DeadLetterStream::of_queue(&self.collector, place.dlq)?.describe().await?.config;
            Ok(config
                .metadata
                .get(RUN_MARKS_KEY)
                .into_iter()
                .fold(RunMarks::default(), |marks, text| marks.with_text(text)))
        })
    }

    fn write_run_marks<'a>(
        &'a self,
        place: RunMarkPlace<'a>,
        marks: &'a RunMarks,
    ) -> BoxFuture<'a, Result<(), BrokerError>> {
        Box::pin(async move {
            let mut config = DeadLetterStream::of_queue(&self.collector, place.dlq)?.describe().await?.config;
            config.metadata.insert(RUN_MARKS_KEY.to_owned(), marks.to_text());
            Ok(self.client.update_stream(&config.name, &config).await.map(drop)?)
        })
    }

    fn open_writer<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        _: &'a str,
    ) -> BoxFuture<'a, Result<Box<dyn QueueWriter>, BrokerError>> {
        Box::pin(async move {
            let stream = DeadLetterStream::of_queue(&self.collector, queue)?;
            Ok(Box::new(NatsWriter::open(stream).await?) as Box<dyn QueueWriter>)
        })
    }

    fn lock<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        _: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn QueueLock>, BrokerError>> {
        Box::pin(
            async move { without_lock(DeadLetterStream::of_queue(&self.collector, queue)?, open_room).await },
        )
    }
}

impl QueueObserver for Nats {
    fn count_messages<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<u64>, BrokerError>> {
        Box::pin(
            async move { Ok(discover_queue(&self.collector, queue).await?.messages.map(i64::unsigned_abs)) },
        )
    }

    fn read_activity<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<ClientActivity, BrokerError>> {
        Box::pin(read_activity(&self.collector, queue))
    }
}
