//! Conditions of a pipeline, computed from its state.
//!
//! Messages name what a user can act on. They contain no times or counts that change on their own, because a condition
//! is written only when it changes.

use redrive_brokers::interface::BrokerError;
use redrive_resources::conditions::{PipelineCondition, PipelineReason, put, shortened};
use redrive_resources::field_phrase::FieldPhrase;
use redrive_resources::{Broker, Condition, RetryPipeline};
use redrive_topology::change_list::{Blocked, BlockedBy, Move};
use redrive_topology::consumers::{ConsumerMistake, ConsumerVerdict};
use redrive_topology::validate::Unsupported;

use super::obstacle::Obstacle;
use super::state::PipelineState;
use crate::controller::vhost::VhostError;

/// The maximum number of findings that one message lists.
const NAMED: usize = 4;

/// A condition without its times.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct ConditionUpdate {
    pub(super) condition: PipelineCondition,
    pub(super) status: &'static str,
    pub(super) reason: PipelineReason,
    pub(super) message: String,
}

pub(super) fn update(
    condition: PipelineCondition,
    status: &'static str,
    reason: PipelineReason,
    message: impl Into<String>,
) -> ConditionUpdate {
    ConditionUpdate { condition, status, reason, message: shortened(message.into()) }
}

/// Conditions of a pipeline whose vhost was read.
pub(super) fn of_state(state: &PipelineState) -> Vec<ConditionUpdate> {
    use PipelineCondition::{Ready, Stalled, Suspended};
    let (ready, reason, message) = ready(state);
    let stalled =
        !state.unsupported.is_empty() || state.blocked.iter().any(|blocked| !blocked.by.may_recover());
    vec![
        update(Ready, ready, reason, message.clone()),
        at_least_once(state),
        drifted(state),
        update(Suspended, "False", PipelineReason::Reconciled, "the pipeline is not suspended"),
        match stalled {
            true => update(Stalled, "True", reason, message),
            false => update(Stalled, "False", PipelineReason::Reconciled, "no change by a user is needed"),
        },
        reconciling(state, ready == "True"),
    ]
}

/// Deployment tools wait while Reconciling is True. An old queue can take as long as its delay to drain, so it doesn't
/// count once messages follow the new spec.
fn reconciling(state: &PipelineState, is_ready: bool) -> ConditionUpdate {
    use PipelineCondition::Reconciling;
    if !state.migrates() {
        return update(Reconciling, "False", PipelineReason::Reconciled, "no changes are in progress");
    }
    let status = if is_ready && state.is_applied() { "False" } else { "True" };
    update(Reconciling, status, PipelineReason::Migrating, draining_text(state))
}

/// The condition ConsumersHealthy of a work queue.
pub(super) fn consumers(queue: &str, verdict: Option<ConsumerVerdict>) -> ConditionUpdate {
    let (status, reason, message) = match verdict {
        None => ("True", PipelineReason::Healthy, "no consumer problems were detected".to_owned()),
        Some(ConsumerVerdict::Mistake(mistake)) => {
            ("False", reason_of_mistake(mistake), mistake.describe(queue))
        }
        Some(ConsumerVerdict::Unknown(why)) => ("Unknown", PipelineReason::Inconclusive, why.describe(queue)),
    };
    update(PipelineCondition::ConsumersHealthy, status, reason, message)
}

fn reason_of_mistake(mistake: ConsumerMistake) -> PipelineReason {
    match mistake {
        ConsumerMistake::AutoAcknowledging => PipelineReason::AutoAcknowledging,
        ConsumerMistake::Requeueing => PipelineReason::Requeueing,
        ConsumerMistake::Crashing => PipelineReason::Crashing,
        ConsumerMistake::NotSettling => PipelineReason::NotSettling,
    }
}

/// The consumer mistake that a pipeline's status reports.
pub(crate) fn reported_mistake(object: &RetryPipeline) -> Option<ConsumerMistake> {
    let conditions = object.status.iter().flat_map(|status| &status.conditions);
    let is_meant = |found: &&Condition| {
        found.type_ == PipelineCondition::ConsumersHealthy.as_str() && found.status == "False"
    };
    let reason = conditions.into_iter().find(is_meant)?.reason.as_str();
    use ConsumerMistake::{AutoAcknowledging, Crashing, NotSettling, Requeueing};
    let all = [AutoAcknowledging, Requeueing, Crashing, NotSettling];
    all.into_iter().find(|mistake| reason_of_mistake(*mistake).as_str() == reason)
}

fn ready(state: &PipelineState) -> (&'static str, PipelineReason, String) {
    // No reason that permits reads and replays may hide another owner.
    let conflict = state.blocked.iter().find(|blocked| blocked.by == BlockedBy::Conflict);
    if let Some(first) = state.unsupported.first()
        && (conflict.is_none() || matches!(first, Unsupported::Version(_)))
    {
        let reason = match first {
            Unsupported::Version(_) => PipelineReason::UnsupportedBroker,
            Unsupported::Plugin(_) => PipelineReason::PluginMissing,
        };
        let texts = state
            .unsupported
            .iter()
            .map(|(Unsupported::Version(text) | Unsupported::Plugin(text))| text.clone());
        return ("False", reason, listed(texts.collect()));
    }
    if let Some(worst) = conflict.or(state.blocked.first()) {
        let texts = state.blocked.iter().map(Blocked::to_string).collect();
        return ("False", reason_of(worst.by), listed(texts));
    }
    let mut reported: Vec<String> = state.open_drift().map(ToString::to_string).collect();
    reported.extend(state.unlisted.iter().filter(|binding| binding.lost).map(|binding| {
        format!("exchange {} has lost its bindings to queue {} when the queue was deleted: bind it again, or delete the exchange", binding.exchange, binding.queue)
    }));
    if !reported.is_empty() {
        return ("False", PipelineReason::DriftFound, listed(reported));
    }
    let stranding = state.retired_queues.iter().filter(|queue| queue.strands_messages);
    let stranding: Vec<String> = stranding.map(|queue| stranded_text(&queue.name)).collect();
    if !stranding.is_empty() {
        return ("False", PipelineReason::QueueNotEmpty, listed(stranding));
    }
    if state.migrates() {
        let status = if state.holds_up_messages() { "False" } else { "True" };
        return (status, PipelineReason::Migrating, draining_text(state));
    }
    let message = "all queues, exchanges, bindings and policies match the spec";
    if state.warnings.is_empty() {
        return ("True", PipelineReason::Reconciled, message.to_owned());
    }
    let warnings = listed(state.warnings.iter().map(|warning| warning.message.clone()).collect());
    ("True", PipelineReason::Reconciled, format!("{message}, but {warnings}"))
}

fn stranded_text(queue: &str) -> String {
    // The preset drops its parking lot when the policy gets an originalsQueue, and a replay leaves kept originals.
    let keep =
        if queue.ends_with(".parking") { ". To keep it, set spec.deadLetter.parkingLot to true" } else { "" };
    format!(
        "queue {queue} was removed from spec.deadLetter and still contains messages: replay them with \
         `redrive replay PIPELINE --from queue:{queue}`. Redrive deletes the queue once it is empty{keep}"
    )
}

fn draining_text(state: &PipelineState) -> String {
    let line = |queue: &String| match state.moves.iter().find(|moved| moved.from == *queue) {
        Some(Move { to, .. }) => format!("{queue} (its messages are moved to {to})"),
        None => queue.clone(),
    };
    if state.draining.is_empty() {
        return "queues are being recreated under the same names".to_owned();
    }
    let queues = state.draining.iter().map(line).collect();
    let queues = listed(queues);
    match &state.interruption {
        Some(why) => {
            format!("old queues are deleted once they are empty, which is delayed ({why}): {queues}")
        }
        None => format!("old queues are deleted once they are empty: {queues}"),
    }
}

fn at_least_once(state: &PipelineState) -> ConditionUpdate {
    let classic = &state.at_most_once;
    if classic.is_empty() && state.is_external {
        let text = "the application configures the dead-lettering, which is at-least-once only with the \
            dead-letter-strategy of that name";
        return update(PipelineCondition::AtLeastOnce, "Unknown", PipelineReason::Inconclusive, text);
    }
    if classic.is_empty() {
        let text = "all queues are quorum queues, which dead-letter at least once";
        return update(PipelineCondition::AtLeastOnce, "True", PipelineReason::Reconciled, text);
    }
    let text = format!("classic queues lose messages when a node fails: {}", listed(classic.clone()));
    update(PipelineCondition::AtLeastOnce, "False", PipelineReason::ClassicQueue, text)
}

fn drifted(state: &PipelineState) -> ConditionUpdate {
    let differs = |blocked: &&Blocked| {
        use BlockedBy::{ArgumentMismatch, PolicyConflict, PolicyShadowed};
        // These obstacles count as differences even before the spec was applied, when there is no drift yet.
        matches!(blocked.by, ArgumentMismatch | PolicyShadowed | PolicyConflict)
            || state.has_drift_for(blocked)
    };
    let blocked: Vec<&Blocked> = state.blocked.iter().filter(differs).collect();
    let reason = blocked.first().map_or(PipelineReason::DriftFound, |first| reason_of(first.by));
    let others = state.open_drift().filter(|drift| !blocked.iter().any(|blocked| drift.reports(blocked)));
    let texts: Vec<String> =
        blocked.iter().map(ToString::to_string).chain(others.map(ToString::to_string)).collect();
    if !texts.is_empty() {
        return update(PipelineCondition::Drifted, "True", reason, listed(texts));
    }
    if !state.keeps_applied && state.blocked.iter().any(|blocked| blocked.by.refuses_edit()) {
        let text = "while an edit is refused, Redrive detects only missing objects";
        return update(PipelineCondition::Drifted, "Unknown", PipelineReason::NotSupportedYet, text);
    }
    update(PipelineCondition::Drifted, "False", PipelineReason::InSync, "no difference was found")
}

fn reason_of(by: BlockedBy) -> PipelineReason {
    match by {
        BlockedBy::Conflict => PipelineReason::Conflict,
        BlockedBy::ArgumentMismatch => PipelineReason::ArgumentMismatch,
        BlockedBy::PolicyShadowed => PipelineReason::PolicyShadowed,
        BlockedBy::PolicyConflict => PipelineReason::PolicyConflict,
        BlockedBy::Missing
        | BlockedBy::Leaderless
        | BlockedBy::Consumer
        | BlockedBy::AwaitsConsent
        | BlockedBy::Unavailable => PipelineReason::Blocked,
        BlockedBy::Stuck => PipelineReason::DeadLettersStuck,
        BlockedBy::NotSupportedYet => PipelineReason::NotSupportedYet,
    }
}

/// Conditions of a pipeline that can't be reconciled.
pub(super) fn of_obstacle(
    object: &RetryPipeline,
    obstacle: &Obstacle,
    permanent: bool,
) -> Vec<ConditionUpdate> {
    use PipelineCondition::{AtLeastOnce, Drifted, Ready, Reconciling, Stalled, Suspended};
    let (reason, message) = explain(object, obstacle);
    let unknown = "not checked yet";
    vec![
        update(Ready, "False", reason, message.clone()),
        update(AtLeastOnce, "Unknown", PipelineReason::Progressing, unknown),
        update(Drifted, "Unknown", PipelineReason::Progressing, unknown),
        update(Suspended, "False", PipelineReason::Progressing, "the pipeline is not suspended"),
        match permanent {
            true => update(Stalled, "True", reason, message.clone()),
            false => update(Stalled, "False", PipelineReason::Progressing, "Redrive retries automatically"),
        },
        match permanent {
            true => update(Reconciling, "False", reason, "a change by a user is needed"),
            false => update(Reconciling, "True", reason, message),
        },
    ]
}

/// Conditions of a suspended pipeline. All except Suspended are used only if the pipeline doesn't have them yet.
pub(super) fn of_suspended() -> Vec<ConditionUpdate> {
    use PipelineCondition::{AtLeastOnce, Drifted, Ready, Reconciling, Stalled, Suspended};
    let reason = PipelineReason::Suspended;
    let unknown = "not checked: the pipeline has been suspended since it was created";
    let suspended = format!("{}: Redrive changes nothing on the broker", FieldPhrase::Suspended);
    vec![
        update(Ready, "Unknown", reason, unknown),
        update(AtLeastOnce, "Unknown", reason, unknown),
        update(Drifted, "Unknown", reason, unknown),
        update(Suspended, "True", reason, suspended),
        update(Stalled, "False", reason, "no changes are in progress"),
        update(Reconciling, "False", reason, "no changes are in progress"),
    ]
}

/// Conditions of a pipeline whose broker was replaced: not Ready until its topology is declared there.
pub(super) fn of_rebuilding(reason: PipelineReason, message: &str) -> Vec<ConditionUpdate> {
    use PipelineCondition::{AtLeastOnce, Drifted, Ready, Reconciling, Stalled};
    let unknown = "not checked yet";
    vec![
        update(Ready, "False", reason, message),
        update(AtLeastOnce, "Unknown", reason, unknown),
        update(Drifted, "Unknown", reason, unknown),
        update(Stalled, "False", reason, "Redrive declares the topology"),
        update(Reconciling, "True", reason, message),
    ]
}

/// Conditions of a pipeline that is being deleted: not Ready, even if all its objects still exist, and
/// Reconciling until the finalizer is removed.
pub(super) fn of_deletion(reason: PipelineReason, message: &str) -> Vec<ConditionUpdate> {
    use PipelineCondition::{Ready, Reconciling, Stalled};
    vec![
        update(Ready, "False", reason, message),
        update(Stalled, "False", reason, "the deletion continues automatically"),
        update(Reconciling, "True", reason, message),
    ]
}

pub(super) fn explain(object: &RetryPipeline, obstacle: &Obstacle) -> (PipelineReason, String) {
    match obstacle {
        Obstacle::Invalid(problems) => {
            (PipelineReason::InvalidSpec, listed(problems.iter().map(ToString::to_string).collect()))
        }
        Obstacle::Unresolved(error) => (error.reason(), error.to_string()),
        Obstacle::Vhost(VhostError::Broker(error)) => (
            PipelineReason::from_word(error.reason()).unwrap_or(PipelineReason::Progressing),
            describe_error(object, error),
        ),
        Obstacle::Vhost(error) => (PipelineReason::Progressing, error.to_string()),
        Obstacle::Unrecorded(error) => (PipelineReason::Progressing, error.clone()),
        Obstacle::BrokerChanged { recorded, found } => {
            let describe = object.spec.broker.capabilities().kind.sentences().describe_other_broker;
            (PipelineReason::BrokerChanged, describe(recorded, found))
        }
    }
}

/// The message of a broker error. For a connection error it names the source of the connection settings.
pub(super) fn describe_error(object: &RetryPipeline, error: &BrokerError) -> String {
    let broker = &object.spec.broker;
    match (error, broker) {
        (BrokerError::Tls { .. } | BrokerError::Setup { .. }, Broker::SecretRef(_)) => {
            format!("{error} ({}, ca.crt, tls.crt, tls.key)", broker.connection_source())
        }
        _ if error.concerns_connection() => format!("{error} ({})", broker.connection_source()),
        _ => error.to_string(),
    }
}

/// Replaces a condition; its transition time moves only with its status.
pub(super) fn set(conditions: &mut Vec<Condition>, update: ConditionUpdate, generation: Option<i64>) {
    let ConditionUpdate { condition, status, reason, message } = update;
    put(conditions, condition.as_str(), status, reason.as_str(), message, generation);
}

pub(super) fn listed(texts: Vec<String>) -> String {
    let more = texts.len().saturating_sub(NAMED);
    let mut text = texts.into_iter().take(NAMED).collect::<Vec<_>>().join("; ");
    if more > 0 {
        text.push_str(&format!("; and {more} more"));
    }
    shortened(text)
}

#[cfg(test)]
mod tests {
    use k8s_openapi::jiff::Timestamp;
    use redrive_resources::Time;

    use super::*;

    #[test]
    fn the_transition_time_moves_only_with_the_status() {
        let mut conditions = Vec::new();
        let ready = |status, reason| update(PipelineCondition::Ready, status, reason, "text");
        set(&mut conditions, ready("True", PipelineReason::Reconciled), Some(1));
        let before = Time(Timestamp::from_second(1).unwrap());
        conditions[0].last_transition_time = before.clone();
        set(&mut conditions, ready("True", PipelineReason::Migrating), Some(2));
        assert_eq!(conditions[0].last_transition_time, before);
        set(&mut conditions, ready("False", PipelineReason::DriftFound), Some(2));
        assert_ne!(conditions[0].last_transition_time, before);
        assert_eq!(conditions.len(), 1);
    }
}
