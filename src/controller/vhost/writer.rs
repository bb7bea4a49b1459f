//! Writes plans, each step after step of its own, many of them side by side.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

use futures::StreamExt;
use tokio::sync::{OnceCell, Semaphore};
use tokio_util::task::AbortOnDropHandle;

use crate::broker::management::IN_FLIGHT;
use crate::broker::{AddressGuard, BrokerError, Declared, Endpoint, Management, TopologyClient};
use crate::topology::model::{Binding, Destination, Exchange, Queue, QueueType};
use crate::topology::names::OWNER_EXCHANGE;
use crate::topology::plan::{Plan, PlannedStep, Stage, Step};

use super::VhostError;
use crate::controller::broker_events::{BrokerEvents, ChangeFeed};

/// Plans under way at the same time, and steps of all of them: enough that the client, which bounds the calls,
/// always has one to make.
pub(super) const PLANS: usize = 2 * IN_FLIGHT;
const STEPS: usize = PLANS;

/// The result of a declaration.
type Declaration = Result<Declared, VhostError>;

/// An AMQP connection that is opened at its first use.
struct LazyTopologyClient {
    endpoint: Arc<Endpoint>,
    guard: AddressGuard,
    /// `None` if it can't be opened: the management API is used instead.
    client: OnceCell<Option<TopologyClient>>,
}

impl LazyTopologyClient {
    async fn open(&self, vhost: &str) -> Option<&TopologyClient> {
        let open = || async {
            let opened = Box::pin(TopologyClient::open(&self.endpoint, &self.guard, vhost)).await;
            opened.inspect_err(|error| tracing::debug!(%error, "using HTTP instead of AMQP")).ok()
        };
        self.client.get_or_init(open).await.as_ref()
    }

    fn if_open(&self) -> Option<&TopologyClient> {
        self.client.get()?.as_ref()
    }
}

/// Writes the plans of one batch.
pub(super) struct Writer {
    management: Management,
    vhost: String,
    /// So that our own writes don't count as changes.
    changes: Arc<ChangeFeed>,
    /// An exchange that several plans declare is declared once.
    exchanges: Mutex<BTreeMap<String, Arc<OnceCell<Declaration>>>>,
    amqp: Arc<LazyTopologyClient>,
    /// Places for steps: one under way takes kilobytes, one that waits next to nothing.
    places: Semaphore,
}

impl Writer {
    pub(super) fn new(
        management: Management,
        endpoint: Arc<Endpoint>,
        guard: AddressGuard,
        vhost: String,
        changes: Arc<ChangeFeed>,
    ) -> Self {
        let amqp = Arc::new(LazyTopologyClient { endpoint, guard, client: OnceCell::new() });
        Self { management, vhost, changes, exchanges: Mutex::default(), amqp, places: Semaphore::new(STEPS) }
    }

    /// Connects over AMQP to prove new queues. Until that is open they are proven over HTTP: nothing waits for it.
    pub(super) fn connect_in_background(&self) -> AbortOnDropHandle<()> {
        let (amqp, vhost) = (self.amqp.clone(), self.vhost.clone());
        AbortOnDropHandle::new(tokio::spawn(async move {
            amqp.open(&vhost).await;
        }))
    }

    /// Closes the AMQP connection, if one was opened.
    pub(super) async fn close(&self) {
        if let Some(client) = self.amqp.if_open() {
            client.close().await;
        }
    }

    /// Runs the steps of a plan, stage by stage; after the first that fails, no other
    /// stage begins.
    pub(super) async fn run(&self, mut plan: Plan) -> Result<(), VhostError> {
        plan.sort();
        let together = plan.steps.chunk_by(|a, b| (a.stage, a.step.rank()) == (b.stage, b.step.rank()));
        for steps in together {
            let calls: Vec<_> = steps.iter().map(|planned| self.step_in_turn(planned)).collect();
            let mut results = futures::stream::iter(calls).buffer_unordered(IN_FLIGHT);
            let mut failed = None;
            // A write that is under way is not dropped: its result would be unknown.
            while let Some(result) = results.next().await {
                failed = failed.or(result.err());
            }
            if let Some(error) = failed {
                return Err(error);
            }
        }
        Ok(())
    }

    async fn step_in_turn(&self, planned: &PlannedStep) -> Result<(), VhostError> {
        // Only fails if the places are closed, and they never are.
        let _place = self.places.acquire().await;
        Box::pin(self.step(planned)).await
    }

    async fn step(&self, PlannedStep { stage, step }: &PlannedStep) -> Result<(), VhostError> {
        let (management, vhost) = (&self.management, self.vhost.as_str());
        match step {
            Step::CreateQueue { queue, marker } => {
                self.changes.expect_write(step);
                let declared = self.declare_queue(queue, *stage).await.map_err(VhostError::Broker)?;
                self.mark_new(declared, marker).await
            }
            Step::CreateExchange { exchange, marker } => {
                let declared = self.declare_once(exchange, step).await?;
                match marker {
                    Some(marker) => self.mark_new(declared, marker).await,
                    None => Ok(()),
                }
            }
            Step::Mark(binding) | Step::Bind(binding) => {
                self.changes.expect_write(step);
                management.bind(vhost, binding).await.map_err(VhostError::Broker)
            }
            Step::Unmark(binding) | Step::Unbind(binding) => {
                self.changes.expect_write(step);
                unless_gone(management.unbind(vhost, binding).await.map(|_| ()))
            }
            Step::SetPolicy(policy) => {
                self.changes.expect_write(step);
                management.put_policy(vhost, policy).await.map(|_| ()).map_err(VhostError::Broker)
            }
            Step::ClearPolicy(name) => {
                self.changes.expect_write(step);
                unless_gone(management.delete_policy(vhost, name).await.map(|_| ()))
            }
            Step::DeleteQueue(name) => {
                self.changes.expect_write(step);
                unless_gone(self.delete(Destination::Queue(name.clone())).await)
            }
            Step::DeleteExchange(name) => {
                self.changes.expect_write(step);
                unless_gone(self.delete(Destination::Exchange(name.clone())).await)
            }
        }
    }

    /// Declares a queue and proves that it accepts messages. If a node failed meanwhile and it doesn't,
    /// it is deleted again, and the next attempt declares it: no binding leads to it yet. Applications may
    /// publish to the source queue by its name at once, so that one is never deleted.
    async fn declare_queue(&self, queue: &Queue, stage: Stage) -> Result<Declared, BrokerError> {
        let (management, vhost) = (&self.management, self.vhost.as_str());
        let declared = match management.put_queue(vhost, queue).await {
            // The snapshot had no such queue: the failed call may have declared it.
            Err(error) if error.is_transient() => {
                management.put_queue(vhost, queue).await?;
                Declared::Created
            }
            declared => declared?,
        };
        // The proof reads, which a single active consumer forbids.
        let is_readable = queue.arguments.get("x-single-active-consumer") != Some(&true.into());
        if declared == Declared::Created
            && queue.kind == QueueType::Quorum
            && stage != Stage::Source
            && is_readable
            && let Err(error) = self.prove_queue(&queue.name).await
        {
            let _ = self.delete(Destination::Queue(queue.name.clone())).await;
            return Err(error);
        }
        Ok(declared)
    }

    async fn prove_queue(&self, queue: &str) -> Result<(), BrokerError> {
        match self.amqp.if_open() {
            Some(client) if client.is_answered_by(queue).await => Ok(()),
            _ => self.management.prove_queue(&self.vhost, queue).await,
        }
    }

    async fn delete(&self, object: Destination) -> Result<(), BrokerError> {
        match self.amqp.open(&self.vhost).await {
            Some(client) => client.delete(&object, &self.management).await,
            None => self.management.delete_object(&self.vhost, &object).await,
        }
    }

    async fn declare_once(&self, exchange: &Exchange, step: &Step) -> Declaration {
        let cell = super::lock(&self.exchanges).entry(exchange.name.clone()).or_default().clone();
        let declare = || async {
            self.changes.expect_write(step);
            self.management.put_exchange(&self.vhost, exchange).await.map_err(VhostError::Broker)
        };
        cell.get_or_init(declare).await.clone()
    }

    /// Marks an object that was just declared. If it already existed, another client was faster: Redrive did not
    /// create it, and the next check decides.
    async fn mark_new(&self, declared: Declared, marker: &Binding) -> Result<(), VhostError> {
        debug_assert_eq!(marker.source, OWNER_EXCHANGE);
        if declared == Declared::Existed {
            return Err(VhostError::Raced(marker.destination.to_string()));
        }
        self.changes.expect_write(&Step::Mark(marker.clone()));
        self.management.bind(&self.vhost, marker).await.map_err(VhostError::Broker)
    }
}

/// Writes a plan for a command, without a worker. Its user has typed the address, so that every address is allowed.
pub(crate) async fn write_plan(endpoint: &Endpoint, vhost: &str, plan: Plan) -> Result<(), VhostError> {
    let guard = AddressGuard::new(true, []);
    let management = Management::new(endpoint, guard.clone()).map_err(VhostError::Broker)?;
    let changes = BrokerEvents::default().change_feed("", vhost);
    let writer = Writer::new(management, Arc::new(endpoint.clone()), guard, vhost.to_owned(), changes);
    let written = writer.run(plan).await;
    writer.close().await;
    written
}

/// What is gone already needs no removal.
fn unless_gone(result: Result<(), BrokerError>) -> Result<(), VhostError> {
    match result {
        Ok(()) | Err(BrokerError::NotFound { .. } | BrokerError::VhostNotFound { .. }) => Ok(()),
        Err(error) => Err(VhostError::Broker(error)),
    }
}
