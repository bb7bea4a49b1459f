//! RabbitMQ behind the interface of all brokers.

use crate::interface::ORIGINALS_CONNECTION;
use crate::interface::{RunMarkPlace, RunMarks};
use redrive_dead_letter::kept::OriginalsPlace;
use redrive_replay::originals::OriginalsState;
use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use redrive_dead_letter::message::Message;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::results::progress::QueuePosition;
use redrive_topology::names::is_auxiliary_queue;

use super::queue_writer::ConfirmedWriter;
use super::replay::scanner::Scanner;
use super::replay::{self, AmqpTransfer, ReplayedQueue, WriterLock};
use super::{Endpoint, Management, amqp};
use crate::address_guard::AddressGuard;
use crate::interface::{
    Broker, BrokerError, BrokerStorage, Capabilities, ClientActivity, DeadLetterQueue, DiscoveredQueue,
    EarlierDepth, ListedQueue, OpenOptions, QueueLock, QueueObserver, QueueWriter, ScanError, Transfer,
};

pub struct RabbitMq {
    endpoint: Arc<Endpoint>,
    guard: AddressGuard,
    /// Created with the first call that needs it, because that loads certificates.
    management: OnceLock<Management>,
}

impl RabbitMq {
    /// Nothing is resolved or connected yet.
    pub fn client(endpoint: Arc<Endpoint>, guard: AddressGuard) -> Arc<dyn Broker> {
        Arc::new(Self { endpoint, guard, management: OnceLock::new() })
    }

    fn management(&self) -> Result<&Management, BrokerError> {
        if let Some(management) = self.management.get() {
            return Ok(management);
        }
        let management = Management::new(&self.endpoint, self.guard.clone())?;
        Ok(self.management.get_or_init(|| management))
    }

    fn queue(&self, vhost: &str, queue: &str) -> ReplayedQueue {
        ReplayedQueue {
            endpoint: self.endpoint.clone(),
            guard: self.guard.clone(),
            vhost: vhost.to_owned(),
            queue: queue.to_owned(),
        }
    }
}

impl Broker for RabbitMq {
    fn storage(&self) -> BrokerStorage<'_> {
        BrokerStorage::Queues
    }

    fn capabilities(&self) -> Capabilities {
        Capabilities::RABBITMQ
    }

    fn id(&self) -> BoxFuture<'_, Result<Option<String>, BrokerError>> {
        Box::pin(async move { self.management()?.internal_cluster_id().await })
    }

    fn user(&self) -> BoxFuture<'_, Result<String, BrokerError>> {
        Box::pin(async move { Ok(self.management()?.whoami().await?.name) })
    }

    fn vhosts(&self) -> BoxFuture<'_, Result<Vec<String>, BrokerError>> {
        Box::pin(async move { self.management()?.list_vhosts().await })
    }

    fn list_queues(&self) -> BoxFuture<'_, Result<Vec<ListedQueue>, BrokerError>> {
        Box::pin(async move {
            let mut queues = self.management()?.list_queues().await?;
            queues.retain(|queue| !is_auxiliary_queue(&queue.name));
            Ok(queues)
        })
    }

    fn discover<'a>(&'a self, vhost: &'a str) -> BoxFuture<'a, Result<Vec<DiscoveredQueue>, BrokerError>> {
        Box::pin(async move { self.management()?.discover(vhost).await })
    }

    fn count_queues<'a>(
        &'a self,
        vhost: &'a str,
    ) -> BoxFuture<'a, Result<BTreeMap<String, u64>, BrokerError>> {
        Box::pin(async move { self.management()?.count_queues(vhost).await })
    }

    fn depth_history<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Vec<EarlierDepth>, BrokerError>> {
        Box::pin(async move { self.management()?.depth_history(vhost, queue).await })
    }

    fn has_queue<'a>(&'a self, vhost: &'a str, queue: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(async move { self.management()?.has_queue(vhost, queue).await })
    }

    fn may_have_consumers<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(async move {
            let connection =
                amqp::connect(&self.endpoint, &self.guard, vhost, "redrive end of a replay").await?;
            let declared = amqp::declared(&connection, &self.endpoint, vhost, queue).await?;
            Ok(declared.is_none_or(|declared| declared.consumers > 0))
        })
    }

    fn read_position<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<QueuePosition>, BrokerError>> {
        Box::pin(async move { self.management()?.read_position(vhost, queue).await })
    }

    fn count_remaining<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
        expected: u64,
    ) -> BoxFuture<'a, Result<u64, BrokerError>> {
        Box::pin(async move {
            replay::count_remaining(&self.queue(vhost, queue), self.management()?, expected).await
        })
    }

    fn open<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
        options: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(async move {
            Ok(Box::new(Scanner::connect(&self.queue(vhost, queue), self.management()?, options).await?)
                as Box<dyn DeadLetterQueue>)
        })
    }

    fn prepare_transfer<'a>(
        &'a self,
        settings: &'a RunSettings,
    ) -> BoxFuture<'a, Result<Arc<dyn Transfer>, ScanError>> {
        Box::pin(async move {
            let from = self.queue(&settings.vhost, &settings.from);
            Ok(Arc::new(AmqpTransfer::prepare(from, self.management()?, settings).await?)
                as Arc<dyn Transfer>)
        })
    }

    fn declare_replay_exchange<'a>(
        &'a self,
        vhost: &'a str,
        exchange: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<String>, BrokerError>> {
        Box::pin(async move {
            replay::declare_replay_exchange(&self.queue(vhost, queue), self.management()?, exchange).await
        })
    }

    fn read_recent_errors<'a>(
        &'a self,
        vhost: &'a str,
        name: &'a str,
        options: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Vec<Message>, ScanError>> {
        Box::pin(async move {
            replay::recent_errors::read(&self.queue(vhost, name), self.management()?, options).await
        })
    }

    fn check_originals<'a>(
        &'a self,
        vhost: &'a str,
        dlq: &'a str,
        place: &'a OriginalsPlace,
        declares: bool,
    ) -> BoxFuture<'a, Result<OriginalsState, BrokerError>> {
        Box::pin(async move {
            replay::originals::check(
                &self.queue(vhost, &place.queue),
                self.management()?,
                dlq,
                place,
                declares,
            )
            .await
        })
    }

    fn read_run_marks<'a>(&'a self, place: RunMarkPlace<'a>) -> BoxFuture<'a, Result<RunMarks, BrokerError>> {
        Box::pin(async move { super::run_marks::read_run_marks(self.management()?, place).await })
    }

    fn write_run_marks<'a>(
        &'a self,
        place: RunMarkPlace<'a>,
        marks: &'a RunMarks,
    ) -> BoxFuture<'a, Result<(), BrokerError>> {
        Box::pin(async move { super::run_marks::write_run_marks(self.management()?, place, marks).await })
    }

    fn open_originals<'a>(
        &'a self,
        vhost: &'a str,
        place: &'a OriginalsPlace,
    ) -> BoxFuture<'a, Result<Box<dyn QueueWriter>, BrokerError>> {
        Box::pin(async move {
            let writer = ConfirmedWriter::open(self.queue(vhost, &place.queue), ORIGINALS_CONNECTION).await?;
            Ok(Box::new(writer.through(replay::originals::exchange_of(place))) as Box<dyn QueueWriter>)
        })
    }

    fn open_writer<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
        purpose: &'a str,
    ) -> BoxFuture<'a, Result<Box<dyn QueueWriter>, BrokerError>> {
        Box::pin(async move {
            Ok(Box::new(ConfirmedWriter::open(self.queue(vhost, queue), purpose).await?)
                as Box<dyn QueueWriter>)
        })
    }

    fn lock<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
        options: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn QueueLock>, BrokerError>> {
        Box::pin(async move {
            Ok(Box::new(WriterLock::acquire(self.queue(vhost, queue), self.management()?, options).await?)
                as Box<dyn QueueLock>)
        })
    }
}

impl QueueObserver for RabbitMq {
    fn count_messages<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<u64>, BrokerError>> {
        Box::pin(async move { self.management()?.count_messages(vhost, queue).await })
    }

    fn read_activity<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<ClientActivity, BrokerError>> {
        Box::pin(async move { self.management()?.read_activity(vhost, queue).await })
    }
}

impl QueueObserver for Management {
    fn count_messages<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<u64>, BrokerError>> {
        Box::pin(
            async move { Ok(self.depth(vhost, queue).await?.and_then(|depth| u64::try_from(depth).ok())) },
        )
    }

    fn read_activity<'a>(
        &'a self,
        vhost: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<ClientActivity, BrokerError>> {
        Box::pin(async move { self.client_activity(vhost, queue).await })
    }
}
