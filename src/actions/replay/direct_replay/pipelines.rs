//! Refuses the dead letters of a pipeline, whose policy and approvals must apply.

use redrive_brokers::interface::{PipelineClaim, PipelineOwner, QueueSurroundings};
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::words::BrokerWords;
use redrive_resources::{DlqReplaySpec, ReplayTo};
use redrive_topology::formatting::shell_word;

use super::DirectReplayError;
use super::assignment::TargetAssignment;
use crate::actions::replay::explanation::RefusalExplanation;

/// Only the cluster knows whether a pipeline exists, so the remedy must need rights in the cluster.
const IF_DELETED: &str = "If the pipeline was deleted, create it again. It keeps all messages.";
const IMPORT_ADVICE: &str =
    "If you no longer have its manifest, `redrive import` generates it from the broker.";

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
    pub(crate) fn with_advice(
        &self,
        spec: &DlqReplaySpec,
        flags: Option<&str>,
        words: BrokerWords,
    ) -> RefusalExplanation {
        let Self { reason, command, if_deleted } = self;
        // A pipeline knows no origin of an unroutable message.
        let is_to_origin = spec.to() == ReplayTo::Origin {};
        let flags = flags.filter(|_| !is_to_origin);
        let advice = match flags {
            _ if is_to_origin => {
                format!(
                    "Replay them through the pipeline, without --broker. For unroutable {}, use --routing-key KEY --to exchange:NAME --to-key KEY.",
                    words.messages
                )
            }
            Some(_) => "Run:".to_owned(),
            None => format!("Select these {} through the pipeline, without --broker.", words.messages),
        };
        let mut explanation = RefusalExplanation::from(format!("{reason} {advice}"));
        if let Some(flags) = flags {
            explanation.push_command(format!("{command}{flags}"));
        }
        explanation.push_prose(if_deleted);
        explanation
    }
}

fn pipeline_command(name: &str, namespace: &str, queue: &str) -> String {
    let [name, namespace, from] = [name, namespace, &format!("queue:{queue}")].map(shell_word);
    format!("redrive replay {name} -n {namespace} --from {from}")
}

pub(super) fn refuse_managed_queue(
    surroundings: &QueueSurroundings,
    dlq: &str,
    broker: BrokerKind,
) -> Result<(), DirectReplayError> {
    let Some(PipelineOwner { namespace, name }) = &surroundings.owner else { return Ok(()) };
    Err(DirectReplayError::HasPipeline(PipelineRefusal {
        reason: format!(
            "{dlq:?} belongs to the pipeline {namespace}/{name}, which has its own rules for replays."
        ),
        command: pipeline_command(name, namespace, dlq),
        if_deleted: match broker == BrokerKind::RabbitMq {
            true => format!("{IF_DELETED}\n{IMPORT_ADVICE}"),
            false => IF_DELETED.to_owned(),
        },
    }))
}

/// Refuses a DLQ of an application if selected messages belong to a work queue that has a pipeline.
pub(super) fn refuse_external_queue(
    surroundings: &QueueSurroundings,
    dlq: &str,
    assigned: &TargetAssignment,
) -> Result<(), DirectReplayError> {
    for (name, PipelineClaim { exchange, routes_here }) in &surroundings.claims {
        // An unroutable message has never been in its target.
        let is_target = assigned.targets.contains_key(name) && assigned.to != (ReplayTo::Origin {});
        let may_use_dlq = is_target || *routes_here;
        let has_messages = assigned.work_queues.contains(&Some(name.clone()))
            || may_use_dlq && assigned.work_queues.contains(&None);
        if has_messages {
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
