//! Recognises the queues of pipelines, and declares the exchange through which messages keep their routing key.

use super::assignment::TargetAssignment;
use super::{DirectReplay, DirectReplayError};
use crate::api::{DlqReplaySpec, ReplayOperation};
use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::replay::ReplayedQueue;
use crate::brokers::rabbitmq::replay::preflight::PreflightReader;
use crate::brokers::rabbitmq::{Management, ReadingConnection, amqp};
use crate::topology::effective::PolicyIndex;
use crate::topology::model::{Args, Binding, Destination, Exchange};
use crate::topology::names::shell_word;
use crate::topology::observed::Observed;
use crate::topology::ownership::owner_of;
use crate::topology::pipeline::PipelineNames;
use crate::topology::routes::{DeadLetterRoute, follow};

/// The key with which `redrive replay --broker` binds `Q.return.replay`. A pipeline's binding has an empty key.
const DIRECT_REPLAY_KEY: &str = "redrive.cli";

/// The cluster id in the ownership markers of `redrive apply`. No operator replays such a pipeline.
const WITHOUT_OPERATOR: &str = "redrive-apply";

/// Only the cluster knows whether a pipeline exists, so the remedy must need rights in the cluster.
const IF_DELETED: &str = "If the pipeline was deleted, create it again and wait five minutes. It keeps all messages.\n\
    If you no longer have its manifest, `redrive import` generates it from the broker.";

/// The messages belong to a pipeline, whose policy and approvals must apply.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub(crate) struct PipelineRefusal {
    reason: String,
    /// The start of the command that reads the same queue through the pipeline.
    command: String,
    if_deleted: String,
}

impl PipelineRefusal {
    /// The refusal with its remedy. `flags` repeats the refused request, with a space before each flag. If it is
    /// `None`, no command is suggested.
    pub(crate) fn with_advice(&self, spec: &DlqReplaySpec, flags: Option<&str>) -> String {
        let Self { reason, command, if_deleted } = self;
        let advice = match flags {
            Some(flags) => format!("Run:\n  {command}{flags}"),
            None => "Select these messages through the pipeline, without --broker.".to_owned(),
        };
        let archive = match spec.operation() {
            ReplayOperation::Discard => {
                "A pipeline's discard writes no archive: save the messages with `redrive export` first.\n"
            }
            _ => "",
        };
        format!("{reason} {advice}\n{archive}{if_deleted}")
    }
}

fn pipeline_command(name: &str, namespace: &str, queue: &str) -> String {
    let [name, namespace, from] = [name, namespace, &format!("queue:{queue}")].map(shell_word);
    format!("redrive replay {name} -n {namespace} --from {from}")
}

pub(super) fn refuse_managed_queue(observed: &Observed, dlq: &str) -> Result<(), DirectReplayError> {
    let mut owners = observed.bindings_to(&Destination::Queue(dlq.to_owned())).filter_map(owner_of);
    let Some(owner) = owners.find(|owner| owner.cluster != WITHOUT_OPERATOR) else { return Ok(()) };
    let name = &owner.name;
    let namespace = &owner.namespace;
    Err(DirectReplayError::HasPipeline(PipelineRefusal {
        reason: format!(
            "{dlq:?} belongs to the pipeline {namespace}/{name}, which has its own rules for replays."
        ),
        command: pipeline_command(name, namespace, dlq),
        if_deleted: IF_DELETED.to_owned(),
    }))
}

/// Refuses the External DLQ of a pipeline. It has no ownership markers, so only the binding of the pipeline's replay
/// exchange identifies it.
pub(super) fn refuse_external_queue(
    observed: &Observed,
    dlq: &str,
    assigned: &TargetAssignment,
) -> Result<(), DirectReplayError> {
    let policies = PolicyIndex::of(observed);
    for (name, queue) in &observed.queues {
        let Some(binding) = replay_bindings(observed, name).find(|binding| binding.routing_key.is_empty())
        else {
            continue;
        };
        let exchange = &binding.source;
        let is_managed =
            observed.bindings_to(&Destination::Exchange(exchange.clone())).any(|one| owner_of(one).is_some());
        let may_use_dlq = assigned.targets.contains_key(name)
            || DeadLetterRoute::of(name, queue, &policies).is_some_and(|route| {
                follow(observed, &policies, route.exchange, route.key).queues.contains(dlq)
            });
        let has_messages = assigned.work_queues.contains(&Some(name.clone()))
            || may_use_dlq && assigned.work_queues.contains(&None);
        if has_messages && !is_managed {
            return Err(DirectReplayError::HasPipeline(PipelineRefusal {
                reason: format!(
                    "the dead letters of {name:?} belong to a pipeline, which has its own rules for replays.\n\
                     Find it with `kubectl get retrypipelines -A`."
                ),
                command: pipeline_command("PIPELINE", "NAMESPACE", dlq),
                if_deleted: format!("If no cluster has that pipeline, delete its exchange {exchange:?}."),
            }));
        }
    }
    Ok(())
}

fn replay_bindings<'a>(observed: &'a Observed, queue: &str) -> impl Iterator<Item = &'a Binding> {
    let exchange = PipelineNames::new(queue, "").replays();
    observed
        .bindings_to(&Destination::Queue(queue.to_owned()))
        .filter(move |binding| Some(&binding.source) == exchange.as_ref())
}

pub(super) fn has_replay_exchange(observed: &Observed, queue: &str) -> bool {
    replay_bindings(observed, queue).next().is_some()
}

impl DirectReplay {
    /// The exchanges are never deleted, because some consumers retry a message through the exchange that delivered it.
    pub(crate) async fn declare_exchanges(&self) -> Result<(), DirectReplayError> {
        for part in &self.parts {
            let (Some(exchange), queue) = (part.new_exchange(), &part.run.rewriting.work_queue) else {
                continue;
            };
            let problem = match self.declare_exchange(exchange, queue).await {
                Err(BrokerError::Forbidden { .. }) => Some(format!(
                    "give the broker user configure, write and read permission on it, and write permission on {queue:?}"
                )),
                declared => declared?,
            };
            if let Some(why) = problem {
                return Err(DirectReplayError::Unprepared(format!(
                    "messages need the exchange {exchange:?} to keep their routing key: {why}"
                )));
            }
        }
        Ok(())
    }

    /// Returns why the exchange can't be used.
    async fn declare_exchange(&self, name: &str, queue: &str) -> Result<Option<String>, BrokerError> {
        let ReplayedQueue { endpoint, guard, vhost, .. } = &self.from;
        let management = &Management::new(endpoint, guard.clone())?;
        let exchange = Exchange {
            name: name.to_owned(),
            kind: "fanout".to_owned(),
            internal: false,
            arguments: Args::new(),
        };
        management.put_exchange(vhost, &exchange).await?;
        let destination = Destination::Queue(queue.to_owned());
        let routing_key = DIRECT_REPLAY_KEY.to_owned();
        management
            .bind(vhost, &Binding { source: exchange.name, destination, routing_key, arguments: Args::new() })
            .await?;
        let connection =
            &ReadingConnection::for_checks(endpoint, guard, vhost, "redrive start of a replay").await?;
        let problem = PreflightReader { management, connection, endpoint, vhost }
            .replay_exchange_problem(name, queue)
            .await;
        amqp::close(connection).await;
        problem
    }
}
