//! The steps of a deletion on the broker.

use std::sync::Arc;

use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::Endpoint;
use redrive_resources::RetryPipeline;
use redrive_topology::changes::PipelineObjects;
use redrive_topology::model::Arg;
use redrive_topology::observed::Observed;
use redrive_topology::ownership::Inventory;
use redrive_topology::removal::Removal;
use redrive_topology::spec::Identity;

use super::obstacle::Obstacle;
use super::prepared::identity;
use super::{changed_broker, inventory, uid};
use crate::controller::Context;
use crate::controller::pipeline_name::PipelineName;
use crate::controller::vhost::{EmptinessProof, Observation, VhostError, VhostReader};

/// The maximum number of write rounds. A step needs fewer.
const MOST_WRITES: usize = 5;

/// One step of a deletion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum RemovalStep {
    /// Prove that all queues are empty.
    Prove,
    /// Remove the bindings that feed the queues.
    Unbind,
    /// Restore the bindings that feed the queues.
    Rebind,
    Delete,
}

/// What a step found or did.
#[derive(Clone, Debug)]
pub(super) enum RemovalResult {
    /// All queues are proven empty.
    Empty,
    /// Not yet proven: the second check must come later.
    NotYetProven,
    /// Queues that hold messages, with their counts.
    NotEmpty(Vec<(String, Option<i64>)>),
    /// No queue is known to have messages, but the AMQP check that must confirm this has failed.
    Unprovable(BrokerError),
    /// The feeding bindings are removed; the last delayed message arrives within this many milliseconds.
    Unbound { longest_delay: i64 },
    /// The bindings are restored.
    Rebound,
    /// All objects that Redrive created are deleted; the listed ones were not created by this pipeline.
    Deleted { left: Vec<String> },
}

/// A pipeline whose objects are deleted.
pub(super) struct Deletion<'a> {
    pub(super) object: &'a Arc<RetryPipeline>,
    pub(super) context: &'a Context,
    pub(super) endpoint: Arc<Endpoint>,
}

impl Deletion<'_> {
    /// Carries out a step: reads the vhost and writes until nothing is left to write.
    pub(super) async fn step(&self, step: RemovalStep) -> Result<RemovalResult, Obstacle> {
        let identity = identity(self.object, &self.context.cluster);
        let inventory = inventory::read(self.object);
        for _ in 0..MOST_WRITES {
            let observation = match self.observe().await {
                Err(VhostError::VhostGone { broker_id }) => {
                    return match changed_broker(self.object, broker_id.as_ref()) {
                        Some(obstacle) => Err(obstacle),
                        None => Ok(RemovalResult::Deleted { left: Vec::new() }),
                    };
                }
                observation => observation?,
            };
            if let Some(obstacle) = changed_broker(self.object, observation.state.broker.id.as_ref()) {
                return Err(obstacle);
            }
            let removal = self.removal(&identity, &inventory, &observation.state.observed);
            let (change_list, finished) = match step {
                RemovalStep::Prove => return Ok(prove(&removal, &observation).await),
                RemovalStep::Unbind => {
                    // Queues that were proven empty with the bindings in place must be proven empty again without them.
                    observation.forget_proofs(&removal.queues());
                    (removal.unbind(), RemovalResult::Unbound { longest_delay: longest_delay(&removal) })
                }
                RemovalStep::Rebind => (removal.rebind(), RemovalResult::Rebound),
                RemovalStep::Delete => {
                    (removal.delete(), RemovalResult::Deleted { left: removal.left_over() })
                }
            };
            if change_list.steps.is_empty() {
                return Ok(finished);
            }
            observation.delete(change_list).await?;
        }
        Err(Obstacle::Vhost(VhostError::Raced("the pipeline".to_owned())))
    }

    async fn observe(&self) -> Result<Observation, VhostError> {
        let reader = VhostReader {
            uid: uid(self.object),
            name: PipelineName::of(self.object),
            claim: None,
            known: PipelineObjects::default(),
            own_objects: None,
            is_settled: false,
            is_changed: true,
            deletes: true,
        };
        self.context.vhosts.observe(&self.endpoint, self.object.spec.vhost(), reader).await
    }

    fn removal<'a>(
        &'a self,
        identity: &'a Identity,
        inventory: &'a Inventory,
        observed: &'a Observed,
    ) -> Removal<'a> {
        let spec = &self.object.spec;
        Removal {
            identity,
            source: &spec.source.queue.name,
            inventory,
            observed,
            delete_adopted: spec.delete_adopted,
        }
    }
}

/// Whether all queues are empty.
async fn prove(removal: &Removal<'_>, observation: &Observation) -> RemovalResult {
    let queues = removal.queues_to_prove();
    let names = queues.iter().map(|&queue| queue.to_owned()).collect();
    let EmptinessProof { queues: found, .. } = observation.prove_empty(names, Vec::new()).await;
    let holding = queues.iter().filter_map(|name| found.holding.get_key_value(*name));
    let holding: Vec<_> = holding.map(|(name, count)| (name.clone(), *count)).collect();
    if !holding.is_empty() {
        // A known count is reported in preference to the error of the check.
        return match &found.unasked {
            Some(error) if holding.iter().all(|(_, count)| count.is_none()) => {
                RemovalResult::Unprovable(error.clone())
            }
            _ => RemovalResult::NotEmpty(holding),
        };
    }
    let all = queues.iter().all(|name| found.empty.contains(*name));
    if all { RemovalResult::Empty } else { RemovalResult::NotYetProven }
}

/// The longest time that a message may still spend in a retry queue of this pipeline, in milliseconds.
fn longest_delay(removal: &Removal<'_>) -> i64 {
    let ttl = |queue: &&str| match removal.observed.queues.get(*queue)?.arguments.get("x-message-ttl") {
        Some(Arg::Int(ttl))
            if removal.observed.queues.get(*queue)?.arguments.contains_key("x-dead-letter-exchange") =>
        {
            Some(*ttl)
        }
        _ => None,
    };
    removal.queues_to_prove().iter().filter_map(ttl).max().unwrap_or(0)
}
