//! A small operator that reads, compares and applies as the controller does, without Kubernetes. It keeps the inventory
//! in memory instead of in the status.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::moving::move_all;
use redrive_brokers::rabbitmq::{Endpoint, Management, amqp};
use redrive_topology::change_list::{Move, Step};
use redrive_topology::diff::{ComparisonInput, Diff, diff};
use redrive_topology::effective::PolicyIndex;
use redrive_topology::model::Destination;
use redrive_topology::names::OWNER_EXCHANGE;
use redrive_topology::observed::{BrokerFacts, Observed};
use redrive_topology::ownership::Inventory;
use redrive_topology::validate::Pipeline;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::Broker;

/// How long a queue must stay empty and unreachable before it may be deleted. Its totals can be five seconds old, or
/// older on a busy broker.
const PROOF: Duration = Duration::from_secs(10);

/// The result of one reconciliation.
#[derive(Debug, Default)]
pub(crate) struct Round {
    /// The steps applied.
    pub(crate) steps: Vec<String>,
    /// The steps left for the next round.
    pub(crate) left: Vec<String>,
    /// The reasons why changes are blocked.
    pub(crate) blocked: Vec<String>,
    /// Objects of the inventory that no longer exist.
    pub(crate) missing: Vec<String>,
    /// Queues that wait to be proven empty.
    pub(crate) draining: Vec<String>,
}

/// Reconciles one pipeline in one vhost.
pub(crate) struct Operator {
    pub(crate) management: Management,
    pub(crate) vhost: String,
    pub(crate) facts: BrokerFacts,
    pub(crate) pipeline: Pipeline,
    pub(crate) inventory: Inventory,
    empty_since: BTreeMap<String, Instant>,
    endpoint: Endpoint,
    asking: Option<lapin::Connection>,
    /// The hash of the approved pending plan.
    pub(crate) consent: Option<String>,
    /// Queues that the last plan drains or deletes. They can be proven empty even if they still have bindings.
    emptied: BTreeSet<String>,
    /// Gets a permit for each write.
    pub(crate) written: Option<Arc<Semaphore>>,
}

impl Operator {
    pub(crate) fn new(
        management: Management,
        endpoint: Endpoint,
        vhost: &str,
        facts: BrokerFacts,
        pipeline: Pipeline,
    ) -> Self {
        Self {
            management,
            vhost: vhost.to_owned(),
            facts,
            pipeline,
            inventory: Inventory::new(),
            empty_since: BTreeMap::new(),
            endpoint,
            asking: None,
            consent: None,
            emptied: BTreeSet::new(),
            written: None,
        }
    }

    /// Reads the vhost once and applies at most `most` steps. The next round plans the remaining steps again, as after
    /// a restart of the operator.
    pub(crate) async fn round(&mut self, most: usize) -> Result<Round, BrokerError> {
        let found = self.look().await?;
        let mut round = Round {
            blocked: found.change_list.blocked.iter().map(ToString::to_string).collect(),
            draining: found.change_list.draining.clone(),
            missing: found.missing.iter().map(ToString::to_string).collect(),
            ..Round::default()
        };
        let (now, later) = found.change_list.steps.split_at(most.min(found.change_list.steps.len()));
        round.left = later.iter().map(|planned| planned.step.to_string()).collect();
        for planned in now {
            self.apply(&planned.step).await?;
            if let Some(written) = &self.written {
                written.add_permits(1);
            }
            round.steps.push(planned.step.to_string());
        }
        if round.left.is_empty() {
            self.inventory = found.inventory;
        }
        for moved in &found.change_list.moves {
            self.move_messages(moved).await;
        }
        Ok(round)
    }

    /// Replaces the pipeline, and approves the pending plan that it needs.
    pub(crate) async fn allow(&mut self, pipeline: Pipeline) -> Result<(), BrokerError> {
        self.pipeline = pipeline;
        self.consent = self.look().await?.change_list.pending.map(|pending| pending.hash);
        Ok(())
    }

    /// Returns the planned steps without applying them, and records their objects in the inventory as intended.
    pub(crate) async fn change_list(&mut self) -> Result<Vec<Step>, BrokerError> {
        Ok(self.look().await?.change_list.steps.into_iter().map(|planned| planned.step).collect())
    }

    /// Ignores errors, because a later round repeats the move.
    async fn move_messages(&self, moved: &Move) {
        let (guard, stop) = (Broker::guard(), CancellationToken::new());
        drop(move_all(&self.endpoint, &guard, &self.vhost, moved, &stop).await);
    }

    async fn look(&mut self) -> Result<Diff, BrokerError> {
        let observed = self.management.snapshot(&self.vhost).await?;
        let proven_empty = self.proven_empty(&observed).await?;
        let policies = PolicyIndex::new(&observed.policies, observed.operator_policies.as_deref());
        let found = diff(&ComparisonInput {
            pipeline: &self.pipeline,
            facts: &self.facts,
            observed: &observed,
            policies: &policies,
            inventory: &self.inventory,
            adopt: false,
            proven_empty: &proven_empty,
            contested: &BTreeMap::new(),
            edited: true,
            consent: self.consent.as_deref(),
            inventory_is_own: false,
            existing_pipelines: None,
            applied: None,
        });
        let deleted = found.change_list.steps.iter().filter_map(|planned| match &planned.step {
            Step::DeleteQueue(name) => Some(name),
            _ => None,
        });
        self.emptied = found.change_list.draining.iter().chain(deleted).cloned().collect();
        self.inventory = found.intended(&self.inventory);
        Ok(found)
    }

    async fn apply(&self, step: &Step) -> Result<(), BrokerError> {
        let (broker, vhost) = (&self.management, self.vhost.as_str());
        match step {
            Step::CreateQueue { queue, marker } => {
                broker.put_queue(vhost, queue).await?;
                broker.bind(vhost, marker).await
            }
            Step::CreateExchange { exchange, marker } => {
                broker.put_exchange(vhost, exchange).await?;
                match marker {
                    Some(marker) => broker.bind(vhost, marker).await,
                    None => Ok(()),
                }
            }
            Step::Mark(binding) | Step::Bind(binding) => broker.bind(vhost, binding).await,
            Step::Unmark(binding) | Step::Unbind(binding) => broker.unbind(vhost, binding).await.map(|_| ()),
            Step::SetPolicy(policy) => broker.put_policy(vhost, policy).await.map(|_| ()),
            Step::ClearPolicy(name) => broker.delete_policy(vhost, name).await.map(|_| ()),
            Step::DeleteQueue(name) => broker.delete_queue(vhost, name).await.map(|_| ()),
            Step::DeleteExchange(name) => broker.delete_exchange(vhost, name, false).await.map(|_| ()),
        }
    }

    /// Queues that have been empty and unreachable for `PROOF`, and for which a passive declaration now reports no
    /// ready message.
    async fn proven_empty(&mut self, observed: &Observed) -> Result<BTreeSet<String>, BrokerError> {
        let unreachable = |name: &str| {
            let queue = Destination::Queue(name.to_owned());
            self.emptied.contains(name)
                || observed.bindings_to(&queue).all(|binding| binding.source == OWNER_EXCHANGE)
        };
        let empty = observed.queues.iter().filter(|(_, queue)| queue.totals.proven_empty());
        let empty: BTreeSet<&String> = empty.map(|(name, _)| name).filter(|name| unreachable(name)).collect();
        self.empty_since.retain(|name, _| empty.contains(name));
        for name in &empty {
            self.empty_since.entry((*name).clone()).or_insert_with(Instant::now);
        }
        let due = self.empty_since.iter().filter(|(_, since)| since.elapsed() >= PROOF);
        let mut proven: BTreeSet<String> = due.map(|(name, _)| name.clone()).collect();
        for name in proven.clone() {
            if self.ready(&name).await? > 0 {
                proven.remove(&name);
                self.empty_since.remove(&name);
            }
        }
        Ok(proven)
    }

    /// How many messages of a queue are ready: exact and current.
    async fn ready(&mut self, queue: &str) -> Result<u32, BrokerError> {
        let asking = self.asking.take().filter(|connection| connection.status().connected());
        let connection = match asking {
            Some(connection) => connection,
            None => {
                amqp::connect(&self.endpoint, &Broker::guard(), &self.vhost, "the lab's operator").await?
            }
        };
        let ready = amqp::ready_count(&connection, &self.endpoint, &self.vhost, queue).await?;
        self.asking = Some(connection);
        Ok(ready.unwrap_or_default())
    }
}
