//! A broker in memory, for tests with paused time. The contract suite holds it to the behaviour of RabbitMQ.
//!
//! It has one vhost, queues with a length limit, a TTL, priorities and a dead-letter queue, locks, and replay exchanges. A replay's target
//! is a queue or a discard: tests of other targets need RabbitMQ.

mod application;
mod expiry;
mod queue;
mod records;
mod session;
mod simulation;
mod state;
mod writer;

use redrive_brokers::interface::{RunMarkPlace, RunMarks};
use redrive_dead_letter::kept::OriginalsPlace;
use redrive_replay::originals::OriginalsState;
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_brokers::interface::{
    Broker, BrokerError, BrokerStorage, Capabilities, ClientActivity, DeadLetterQueue, DiscoveredQueue,
    OpenOptions, QueueLock, QueueObserver, QueueWriter, ScanError, Transfer,
};
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::results::progress::QueuePosition;
use redrive_topology::routes::roles::{QueueRoutes, RouteRole};

pub(crate) use self::application::ConsumerVerdict;
use self::queue::OpenQueue;
use self::session::MemoryTransfer;
pub(crate) use self::simulation::MemoryConsumer;
pub(crate) use self::state::HeldMessage;
use self::state::{Connection, SharedState};
use self::writer::{MemoryLock, MemoryWriter};

const USER: &str = "tester";

/// Clones are clients of the same broker.
#[derive(Clone)]
pub(crate) struct MemoryBroker {
    state: SharedState,
    lacks_read_permission: bool,
}

impl Default for MemoryBroker {
    fn default() -> Self {
        redrive_worker::clock::follow_runtime();
        Self { state: SharedState::default(), lacks_read_permission: false }
    }
}

impl MemoryBroker {
    /// A client whose user may count queues, but not read them.
    pub(crate) fn without_read_permission(&self) -> Self {
        Self { lacks_read_permission: true, ..self.clone() }
    }

    fn connect(&self) -> Result<Connection, BrokerError> {
        self.state.connect(!self.lacks_read_permission)
    }
}

impl Broker for MemoryBroker {
    fn storage(&self) -> BrokerStorage<'_> {
        BrokerStorage::Queues
    }

    fn vhosts(&self) -> BoxFuture<'_, Result<Vec<String>, BrokerError>> {
        Box::pin(async move { self.id().await.map(|_| vec![String::new()]) })
    }

    fn capabilities(&self) -> Capabilities {
        let state = self.state.0.borrow();
        let has_consumer_groups = state.queues.values().any(|queue| queue.offsets_per_message.is_some());
        let has_ledger = state.queues.values().any(|queue| queue.log.is_some());
        Capabilities { has_consumer_groups, has_ledger, ..Capabilities::RABBITMQ }
    }

    fn id(&self) -> BoxFuture<'_, Result<Option<String>, BrokerError>> {
        Box::pin(async move { self.connect().map(|_| Some("memory".to_owned())) })
    }

    fn user(&self) -> BoxFuture<'_, Result<String, BrokerError>> {
        Box::pin(async move { self.connect().map(|_| USER.to_owned()) })
    }

    fn discover<'a>(&'a self, vhost: &'a str) -> BoxFuture<'a, Result<Vec<DiscoveredQueue>, BrokerError>> {
        Box::pin(async move {
            self.connect()?.read(|state| {
                let discover = |name: &String| {
                    let senders = state
                        .queues
                        .iter()
                        .filter(|(_, queue)| queue.dead_letter_queue.as_ref() == Some(name));
                    let work_queues = Vec::from_iter(senders.map(|(sender, _)| sender.clone()));
                    let role = if work_queues.is_empty() { RouteRole::Other } else { RouteRole::DeadLetter };
                    DiscoveredQueue {
                        outage: None,
                        vhost: vhost.to_owned(),
                        name: name.clone(),
                        messages: Some(state.queues[name].depth().cast_signed()),
                        is_dead_letter_queue: !work_queues.is_empty(),
                        has_pipeline: false,
                        capacity: state.queues[name].max_length.map(u64::cast_signed),
                        retention_seconds: None,
                        routes: QueueRoutes { role, work_queues, ..QueueRoutes::default() },
                    }
                };
                Ok(state.queues.keys().map(discover).collect())
            })
        })
    }

    fn has_queue<'a>(&'a self, _: &'a str, queue: &'a str) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(async move { self.connect()?.read(|state| Ok(state.queues.contains_key(queue))) })
    }

    fn may_have_consumers<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<bool, BrokerError>> {
        Box::pin(async move {
            self.connect()?
                .read(|state| Ok(state.queues.get(queue).is_none_or(|queue| !queue.consumers.is_empty())))
        })
    }

    fn read_position<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<QueuePosition>, BrokerError>> {
        Box::pin(async move {
            let reported = self.read_activity("", queue).await?;
            self.connect()?.read(|state| Ok(Some(state.queue(queue)?.to_position(reported))))
        })
    }

    fn count_remaining<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        _: u64,
    ) -> BoxFuture<'a, Result<u64, BrokerError>> {
        Box::pin(async move {
            let connection = self.connect()?;
            connection.lock(queue, Duration::ZERO).await?;
            connection.read(|state| Ok(state.queues.get(queue).map_or(0, |queue| queue.ready())))
        })
    }

    fn open<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        options: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn DeadLetterQueue>, BrokerError>> {
        Box::pin(async move {
            Ok(Box::new(OpenQueue::open(Arc::new(self.connect()?), queue, options.lock_wait).await?)
                as Box<dyn DeadLetterQueue>)
        })
    }

    fn prepare_transfer<'a>(
        &'a self,
        settings: &'a RunSettings,
    ) -> BoxFuture<'a, Result<Arc<dyn Transfer>, ScanError>> {
        Box::pin(async move {
            Ok(Arc::new(MemoryTransfer::prepare(self.clone(), settings)?) as Arc<dyn Transfer>)
        })
    }

    fn declare_replay_exchange<'a>(
        &'a self,
        _: &'a str,
        exchange: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<String>, BrokerError>> {
        Box::pin(async move {
            self.connect()?.change(|state| {
                state.exchanges.insert(exchange.to_owned(), queue.to_owned());
                Ok(None)
            })
        })
    }

    fn open_writer<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        _: &'a str,
    ) -> BoxFuture<'a, Result<Box<dyn QueueWriter>, BrokerError>> {
        Box::pin(async move {
            Ok(Box::new(MemoryWriter { connection: self.connect()?, queue: queue.to_owned() })
                as Box<dyn QueueWriter>)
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
            self.connect()?.read(|state| {
                Ok(match state.queues.get(&place.queue) {
                    Some(queue) => {
                        OriginalsState { unmeasured_headers: queue.depth(), ..OriginalsState::default() }
                    }
                    None => OriginalsState::with_problem(Some("does not exist")),
                })
            })
        })
    }

    fn read_run_marks<'a>(&'a self, _: RunMarkPlace<'a>) -> BoxFuture<'a, Result<RunMarks, BrokerError>> {
        Box::pin(async move { self.connect()?.read(|state| Ok(state.run_marks.clone())) })
    }

    fn write_run_marks<'a>(
        &'a self,
        _: RunMarkPlace<'a>,
        marks: &'a RunMarks,
    ) -> BoxFuture<'a, Result<(), BrokerError>> {
        Box::pin(async move {
            self.connect()?.change(|state| {
                state.run_marks = marks.clone();
                Ok(())
            })
        })
    }

    fn lock<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
        options: OpenOptions<'a>,
    ) -> BoxFuture<'a, Result<Box<dyn QueueLock>, BrokerError>> {
        Box::pin(async move {
            let connection = self.connect()?;
            connection.lock(queue, options.lock_wait).await?;
            Ok(Box::new(MemoryLock { connection, queue: queue.to_owned() }) as Box<dyn QueueLock>)
        })
    }
}

impl QueueObserver for MemoryBroker {
    fn count_messages<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<u64>, BrokerError>> {
        Box::pin(async move {
            self.read_activity("", queue).await.map(|activity| Some(activity.ready + activity.held))
        })
    }

    fn read_activity<'a>(
        &'a self,
        _: &'a str,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<ClientActivity, BrokerError>> {
        Box::pin(async move {
            self.connect()?.read(|state| {
                if state.hides_counts {
                    return Err(BrokerError::Timeout {
                        address: "memory".to_owned(),
                        action: None,
                        source: None,
                    });
                }
                let queue = state.queue(queue)?;
                Ok(queue.statistics.unwrap_or_else(|| queue.activity()))
            })
        })
    }
}
