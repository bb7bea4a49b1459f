//! Recognises the queues of pipelines, and declares the exchange through which messages keep their routing key.

use std::sync::Arc;

use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::vhost_routes::VhostRoutes;
use redrive_topology::effective::PolicyIndex;
use redrive_topology::model::{Args, Binding, Destination, Exchange};
use redrive_topology::names::is_auxiliary_queue;
use redrive_topology::observed::Observed;
use redrive_topology::ownership::owner_of;
use redrive_topology::pipeline::PipelineNames;
use redrive_topology::routes::{DeadLetterRoute, QueueClients, follow};

use super::replayed_queue::ReplayedQueue;
use crate::interface::{BrokerError, PipelineClaim, PipelineOwner, QueueSurroundings};
use crate::rabbitmq::{Management, ReadingConnection, amqp};

/// The key with which `redrive replay --broker` binds `Q.return.replay`. A pipeline's binding has an empty key.
const DIRECT_REPLAY_KEY: &str = "redrive.cli";

pub(super) fn surroundings_of(dlq: &str, observed: Observed, clients: QueueClients) -> QueueSurroundings {
    let policies = PolicyIndex::of(&observed);
    let mut found =
        QueueSurroundings { owner: operator_pipeline(&observed, dlq), ..QueueSurroundings::default() };
    for name in observed.queues.keys().filter(|name| *name != dlq && !is_auxiliary_queue(name)) {
        found.other_queues.insert(name.clone());
        if replay_bindings(&observed, name).next().is_some() {
            found.with_replay_exchange.insert(name.clone());
        }
        if let Some(claim) = claim_on(&observed, &policies, name, dlq) {
            found.claims.insert(name.clone(), claim);
        }
    }
    let routes = Some(Arc::new(VhostRoutes::new(observed, dlq).with_clients(clients)));
    QueueSurroundings { attribution: PipelineQueues { routes, ..PipelineQueues::default() }, ..found }
}

/// Whether an operator's pipeline has declared the queue, or replays it to one of its work queues.
pub(in crate::rabbitmq) fn has_pipeline(
    observed: &Observed,
    policies: &PolicyIndex,
    queue: &str,
    work_queues: &[String],
) -> bool {
    operator_pipeline(observed, queue).is_some()
        || work_queues.iter().any(|work_queue| {
            claim_on(observed, policies, work_queue, queue).is_some_and(|claim| claim.routes_here)
        })
}

fn operator_pipeline(observed: &Observed, queue: &str) -> Option<PipelineOwner> {
    let mut owners = observed.bindings_to(&Destination::Queue(queue.to_owned())).filter_map(owner_of);
    let owner = owners.find(|owner| owner.cluster != PipelineOwner::WITHOUT_OPERATOR)?;
    Some(PipelineOwner { namespace: owner.namespace, name: owner.name })
}

/// A pipeline with an External DLQ has no ownership markers. Only the binding of its replay exchange shows it.
fn claim_on(
    observed: &Observed,
    policies: &PolicyIndex,
    work_queue: &str,
    dlq: &str,
) -> Option<PipelineClaim> {
    let exchange =
        &replay_bindings(observed, work_queue).find(|binding| binding.routing_key.is_empty())?.source;
    if observed.bindings_to(&Destination::Exchange(exchange.clone())).any(|one| owner_of(one).is_some()) {
        return None;
    }
    let routes_here = DeadLetterRoute::of(work_queue, observed.queues.get(work_queue)?, policies)
        .is_some_and(|route| follow(observed, policies, route.exchange, route.key).queues.contains(dlq));
    Some(PipelineClaim { exchange: exchange.clone(), routes_here })
}

fn replay_bindings<'a>(observed: &'a Observed, queue: &str) -> impl Iterator<Item = &'a Binding> {
    let exchange = PipelineNames::new(queue, "").replays();
    observed
        .bindings_to(&Destination::Queue(queue.to_owned()))
        .filter(move |binding| Some(&binding.source) == exchange.as_ref())
}

/// Returns why the exchange can't be used. It is never deleted, because some consumers retry a message through the
/// exchange that has delivered it.
pub(in crate::rabbitmq) async fn declare_replay_exchange(
    target: &ReplayedQueue,
    management: &Management,
    name: &str,
) -> Result<Option<String>, BrokerError> {
    match declare_and_check(target, management, name).await {
        Err(BrokerError::Forbidden { .. }) => Ok(Some(format!(
            "give the broker user configure, write and read permission on it, and write permission on {:?}",
            target.queue
        ))),
        declared => declared,
    }
}

async fn declare_and_check(
    target: &ReplayedQueue,
    management: &Management,
    name: &str,
) -> Result<Option<String>, BrokerError> {
    let ReplayedQueue { endpoint, guard, vhost, queue } = target;
    let exchange = Exchange {
        name: name.to_owned(),
        kind: "fanout".to_owned(),
        internal: false,
        arguments: Args::new(),
    };
    management.put_exchange(vhost, &exchange).await?;
    let binding = Binding {
        source: exchange.name,
        destination: Destination::Queue(queue.clone()),
        routing_key: DIRECT_REPLAY_KEY.to_owned(),
        arguments: Args::new(),
    };
    management.bind(vhost, &binding).await?;
    let connection =
        ReadingConnection::for_checks(endpoint, guard, vhost, "redrive start of a replay").await?;
    let problem = target.preflight(management, &connection).replay_exchange_problem(name, queue).await;
    amqp::close(&connection).await;
    problem
}
