//! RabbitMQ behind the interface of all brokers.

use std::sync::{Arc, OnceLock};

use async_trait::async_trait;
use tokio::sync::OnceCell;

use super::queue_writer::ConfirmedWriter;
use super::replay::scanner::Scanner;
use super::replay::{self, AmqpTransfer, ReplayedQueue, WriterLock};
use super::{Endpoint, Management, amqp};
use crate::brokers::address_guard::AddressGuard;
use crate::brokers::interface::{
    Broker, BrokerError, ClientActivity, DeadLetterQueue, DiscoveredQueue, ListedQueue, OpenOptions,
    QueueLock, QueueObserver, QueueWriter, ScanError, Transfer,
};
use crate::replay::settings::RunSettings;
use crate::topology::names::is_replay_lock;
use crate::topology::observed::BrokerFacts;

pub(crate) struct RabbitMq {
    endpoint: Arc<Endpoint>,
    guard: AddressGuard,
    /// Created with the first call that needs it, because that loads certificates.
    management: OnceLock<Management>,
    /// For the discovery of several vhosts. Checks of safety read the current version.
    facts: OnceCell<BrokerFacts>,
}

impl RabbitMq {
    /// Nothing is resolved or connected yet.
    pub(crate) fn client(endpoint: Arc<Endpoint>, guard: AddressGuard) -> Arc<dyn Broker> {
        Arc::new(Self { endpoint, guard, management: OnceLock::new(), facts: OnceCell::new() })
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

#[async_trait]
impl Broker for RabbitMq {
    async fn id(&self) -> Result<Option<String>, BrokerError> {
        self.management()?.internal_cluster_id().await
    }

    async fn user(&self) -> Result<String, BrokerError> {
        Ok(self.management()?.whoami().await?.name)
    }

    async fn vhosts(&self) -> Result<Vec<String>, BrokerError> {
        self.management()?.list_vhosts().await
    }

    async fn list_queues(&self) -> Result<Vec<ListedQueue>, BrokerError> {
        let mut queues = self.management()?.list_queues().await?;
        queues.retain(|queue| !is_replay_lock(&queue.name));
        Ok(queues)
    }

    async fn discover(&self, vhost: &str) -> Result<Vec<DiscoveredQueue>, BrokerError> {
        let management = self.management()?;
        let read_facts = || async { management.overview().await.map(|overview| overview.facts) };
        management.discover(self.facts.get_or_try_init(read_facts).await?, vhost).await
    }

    async fn has_queue(&self, vhost: &str, queue: &str) -> Result<bool, BrokerError> {
        Ok(self.management()?.queue_totals(vhost, queue).await?.is_some())
    }

    async fn may_have_consumers(&self, vhost: &str, queue: &str) -> Result<bool, BrokerError> {
        let connection = amqp::connect(&self.endpoint, &self.guard, vhost, "redrive end of a replay").await?;
        let declared = amqp::declared(&connection, &self.endpoint, vhost, queue).await?;
        Ok(declared.is_none_or(|declared| declared.consumers > 0))
    }

    async fn count_remaining(&self, vhost: &str, queue: &str, expected: u64) -> Result<u64, BrokerError> {
        replay::count_remaining(&self.queue(vhost, queue), self.management()?, expected).await
    }

    async fn open(
        &self,
        vhost: &str,
        queue: &str,
        options: OpenOptions<'_>,
    ) -> Result<Box<dyn DeadLetterQueue>, BrokerError> {
        Ok(Box::new(Scanner::connect(&self.queue(vhost, queue), self.management()?, options).await?))
    }

    async fn prepare_transfer(&self, settings: &RunSettings) -> Result<Arc<dyn Transfer>, ScanError> {
        let from = self.queue(&settings.vhost, &settings.from);
        Ok(Arc::new(AmqpTransfer::prepare(from, self.management()?, settings).await?))
    }

    async fn declare_replay_exchange(
        &self,
        vhost: &str,
        exchange: &str,
        queue: &str,
    ) -> Result<Option<String>, BrokerError> {
        replay::declare_replay_exchange(&self.queue(vhost, queue), self.management()?, exchange).await
    }

    async fn open_writer(
        &self,
        vhost: &str,
        queue: &str,
        purpose: &str,
    ) -> Result<Box<dyn QueueWriter>, BrokerError> {
        Ok(Box::new(ConfirmedWriter::open(self.queue(vhost, queue), purpose).await?))
    }

    async fn lock(
        &self,
        vhost: &str,
        queue: &str,
        options: OpenOptions<'_>,
    ) -> Result<Box<dyn QueueLock>, BrokerError> {
        Ok(Box::new(WriterLock::acquire(self.queue(vhost, queue), self.management()?, options).await?))
    }
}

#[async_trait]
impl QueueObserver for RabbitMq {
    async fn count_messages(&self, vhost: &str, queue: &str) -> Result<Option<u64>, BrokerError> {
        self.management()?.count_messages(vhost, queue).await
    }

    async fn read_activity(&self, vhost: &str, queue: &str) -> Result<ClientActivity, BrokerError> {
        self.management()?.read_activity(vhost, queue).await
    }
}

#[async_trait]
impl QueueObserver for Management {
    async fn count_messages(&self, vhost: &str, queue: &str) -> Result<Option<u64>, BrokerError> {
        Ok(self.depth(vhost, queue).await?.and_then(|depth| u64::try_from(depth).ok()))
    }

    async fn read_activity(&self, vhost: &str, queue: &str) -> Result<ClientActivity, BrokerError> {
        self.client_activity(vhost, queue).await
    }
}
