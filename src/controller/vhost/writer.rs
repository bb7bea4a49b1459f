//! Writes change lists: the stages of each list in order, and many lists in parallel.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures::StreamExt;
use parking_lot::Mutex;
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::management::IN_FLIGHT;
use redrive_brokers::rabbitmq::{Declared, Endpoint, Management, TopologyClient};
use redrive_topology::change_list::{ChangeList, Step};
use redrive_topology::changes::BrokerChange;
use redrive_topology::model::{Binding, Destination, Exchange, ObjectKey, Queue, QueueType};
use redrive_topology::names::OWNER_EXCHANGE;
use redrive_topology::observed::{BrokerFacts, Observed};
use tokio::sync::{OnceCell, Semaphore};

use super::VhostError;
use crate::controller::broker_events::{BrokerEvents, ChangeFeed};

/// The maximum number of concurrent change lists, and of their concurrent steps. It is enough to saturate the
/// management client, which limits the calls.
pub(super) const CHANGE_LISTS: usize = 2 * IN_FLIGHT;
const STEPS: usize = CHANGE_LISTS;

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

/// Writes the change lists of one batch.
pub(super) struct Writer {
    management: Management,
    vhost: String,
    /// Writes are registered here, so that their events don't count as changes.
    changes: Arc<ChangeFeed>,
    /// An exchange that several change lists declare is declared once.
    exchanges: Mutex<BTreeMap<String, Arc<OnceCell<Declaration>>>>,
    amqp: LazyTopologyClient,
    may_use_mnesia: bool,
    /// Limits the concurrent steps: a running step takes kilobytes, a waiting one almost no memory.
    places: Semaphore,
}

impl Writer {
    pub(super) fn new(
        management: Management,
        endpoint: Arc<Endpoint>,
        guard: AddressGuard,
        vhost: String,
        changes: Arc<ChangeFeed>,
        facts: Option<&BrokerFacts>,
    ) -> Self {
        let may_use_mnesia = facts.is_none_or(BrokerFacts::may_use_mnesia);
        let amqp = LazyTopologyClient { endpoint, guard, client: OnceCell::new() };
        Self {
            management,
            vhost,
            changes,
            exchanges: Mutex::default(),
            amqp,
            may_use_mnesia,
            places: Semaphore::new(STEPS),
        }
    }

    /// Closes the AMQP connection, if one was opened.
    pub(super) async fn close(&self) {
        if let Some(client) = self.amqp.if_open() {
            client.close().await;
        }
    }

    /// Runs the steps of a change list, stage by stage. After a failure, no further stage starts.
    ///
    /// The exception is a queue limit: unused queues and exchanges are still deleted, or there would never be room. No
    /// route led to them when the change list was made, so their deletion depends on no other step.
    pub(super) async fn run(&self, mut change_list: ChangeList) -> Result<(), VhostError> {
        change_list.sort();
        let result = self.run_stages(&change_list).await;
        if matches!(result, Err(VhostError::Broker(BrokerError::QuotaExceeded { .. }))) {
            change_list.steps.retain(|planned| planned.step.deleted().is_some());
            self.run_stages(&change_list).await?;
        }
        result
    }

    async fn run_stages(&self, change_list: &ChangeList) -> Result<(), VhostError> {
        let together =
            change_list.steps.chunk_by(|a, b| (a.stage, a.step.rank()) == (b.stage, b.step.rank()));
        for steps in together {
            let calls: Vec<_> = steps
                .iter()
                .map(|planned| self.step_in_turn(&planned.step, &change_list.unused_policies))
                .collect();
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

    async fn step_in_turn(&self, step: &Step, unused_policies: &[String]) -> Result<(), VhostError> {
        // Fails only if the semaphore is closed, which it never is.
        let _place = self.places.acquire().await;
        if !matches!(step.object(), Some(ObjectKey::Policy(name)) if unused_policies.contains(&name)) {
            Box::pin(self.prepare_policy(step)).await?;
        }
        Box::pin(self.step(step)).await
    }

    /// Makes the step of a policy safe to interrupt. Does nothing for other steps.
    async fn prepare_policy(&self, step: &Step) -> Result<(), BrokerError> {
        match step {
            Step::SetPolicy(policy) => {
                self.changes.expect_write(step);
                self.management.put_provisional_policy(&self.vhost, policy).await
            }
            Step::ClearPolicy(name) => {
                self.changes.expect_change(&BrokerChange::PolicySet(name.clone()));
                // A broker at its limit of policies refuses the write, and must still delete.
                let detached = self.management.detach_policy(&self.vhost, name).await;
                detached.or_else(|error| if error.is_transient() { Err(error) } else { Ok(()) })
            }
            _ => Ok(()),
        }
    }

    async fn step(&self, step: &Step) -> Result<(), VhostError> {
        let management = &self.management;
        let vhost = self.vhost.as_str();
        match step {
            Step::CreateQueue { queue, marker } => {
                self.changes.expect_write(step);
                let declared = self.declare_queue(queue).await?;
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
                if self.set_over_amqp(binding, true).await {
                    return Ok(());
                }
                management.bind(vhost, binding).await.map_err(VhostError::Broker)
            }
            Step::Unmark(binding) | Step::Unbind(binding) => {
                self.changes.expect_write(step);
                if self.set_over_amqp(binding, false).await {
                    return Ok(());
                }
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

    /// Declares a queue, and verifies that it has a leader before its marker is written. A queue without one stays
    /// unmarked, so that the next comparison verifies and recreates it.
    async fn declare_queue(&self, queue: &Queue) -> Result<Declared, VhostError> {
        let management = &self.management;
        let vhost = self.vhost.as_str();
        let declared = match management.put_queue(vhost, queue).await {
            // The snapshot had no such queue: the failed call may have declared it.
            Err(error) if error.is_transient() => {
                management.put_queue(vhost, queue).await?;
                Declared::Created
            }
            declared => declared?,
        };
        let needs_leader = declared == Declared::Created && queue.kind == QueueType::Quorum;
        if needs_leader && !management.leaderless(vhost, [queue.name.clone()].into()).await?.is_empty() {
            return Err(VhostError::Raced(format!("queue {}", queue.name)));
        }
        Ok(declared)
    }

    /// Binds or unbinds over AMQP if the exchange may be a topic exchange in Mnesia, and returns whether it has.
    async fn set_over_amqp(&self, binding: &Binding, is_bound: bool) -> bool {
        if !self.may_use_mnesia || binding.routing_key.is_empty() || !binding.arguments.is_empty() {
            return false;
        }
        match self.amqp.open(&self.vhost).await {
            Some(client) => client.set_binding(binding, is_bound, &self.management).await,
            None => false,
        }
    }

    async fn delete(&self, object: Destination) -> Result<(), BrokerError> {
        match self.amqp.open(&self.vhost).await {
            Some(client) => client.delete(&object, &self.management).await,
            None => self.management.delete_object(&self.vhost, &object).await,
        }
    }

    async fn declare_once(&self, exchange: &Exchange, step: &Step) -> Declaration {
        let cell = self.exchanges.lock().entry(exchange.name.clone()).or_default().clone();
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

/// Writes a change list for a CLI command, without a vhost worker. Every address is allowed, because the user has
/// supplied it.
pub(crate) async fn write_changes(
    endpoint: &Endpoint,
    vhost: &str,
    mut change_list: ChangeList,
    observed: &Observed,
) -> Result<(), VhostError> {
    change_list.unused_policies = change_list.find_unused_policies(observed);
    let guard = AddressGuard::new(true, []);
    let management = Management::new(endpoint, guard.clone()).map_err(VhostError::Broker)?;
    let changes = BrokerEvents::default().change_feed("", vhost);
    let facts = management.overview().await?.facts;
    let writer =
        Writer::new(management, Arc::new(endpoint.clone()), guard, vhost.to_owned(), changes, Some(&facts));
    let written = writer.run(change_list).await;
    writer.close().await;
    written
}

/// Treats the removal of a missing object as a success.
fn unless_gone(result: Result<(), BrokerError>) -> Result<(), VhostError> {
    match result {
        Ok(()) | Err(BrokerError::NotFound { .. } | BrokerError::VhostNotFound { .. }) => Ok(()),
        Err(error) => Err(VhostError::Broker(error)),
    }
}
