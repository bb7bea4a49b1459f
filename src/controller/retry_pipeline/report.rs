//! Reports the result of a reconciliation: the status if it differs, events on transitions.

use std::collections::HashMap;

use parking_lot::Mutex;
use redrive_resources::conditions::{PipelineCondition, PipelineReason};
use redrive_resources::{DeletionPolicy, DriftAction, RetryPipeline, RetryPipelineStatus};
use redrive_topology::ownership::Inventory;
use redrive_topology::temporary_queues;
use redrive_topology::validate::Pipeline;

use super::super::Context;
use super::super::api_server::WriteError;
use super::super::events::EventKind;
use super::super::vhost::VhostError;
use super::conditions::{self, ConditionUpdate};
use super::drift::add_drift;
use super::obstacle::Obstacle;
use super::open_drift::OpenDrift;
use super::state::{DetectedDrift, PipelineState};
use super::{inventory, uid, update_status};

/// The maximum number of findings that wait to be reported. The next check finds unrepaired drift again.
const MOST_UNREPORTED: usize = 256;

/// The reported drift of each pipeline, by UID.
#[derive(Debug, Default)]
pub(crate) struct Reported(Mutex<HashMap<String, ReportedDrift>>);

#[derive(Debug, Default)]
struct ReportedDrift {
    /// Unknown after a restart.
    open: Option<OpenDrift>,
    /// New drift that the API server did not accept: once it is repaired, no check finds it again.
    unreported: Vec<DetectedDrift>,
    /// Drift whose repair has started. If the repair fails halfway, no check finds the repaired part again.
    in_repair: Vec<DetectedDrift>,
    /// The number of differences repaired since the operator started.
    repaired: i64,
}

impl ReportedDrift {
    /// The findings of a state, and those that failed repairs have left unreported. These count as repaired once the
    /// whole spec is applied.
    fn with_earlier_repairs(&mut self, findings: &[DetectedDrift], is_applied: bool) -> Vec<DetectedDrift> {
        let mut findings = findings.to_vec();
        for earlier in std::mem::take(&mut self.in_repair) {
            match findings.iter_mut().find(|now| now.object == earlier.object) {
                Some(now) if now.is_open() => {}
                // An object that Redrive has recreated without its marker looks like another user's.
                Some(now) if now.what == earlier.what || earlier.is_missing => *now = earlier,
                // The earlier difference was not repaired: it has disappeared with its object.
                Some(now) if now.is_missing => {}
                _ if is_applied => findings.push(earlier),
                _ => self.in_repair.push(earlier),
            }
        }
        findings
    }
}

/// Drift of a pipeline, for metrics.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct DriftNumbers {
    /// The number of open differences.
    pub(crate) open: usize,
    /// The number of differences repaired since the operator started.
    pub(crate) repaired: i64,
}

impl Reported {
    pub(crate) fn drift(&self, uid: &str) -> DriftNumbers {
        let reported = self.0.lock();
        let numbers = |memory: &ReportedDrift| DriftNumbers {
            open: memory.open.as_ref().map_or(0, OpenDrift::len),
            repaired: memory.repaired,
        };
        reported.get(uid).map(numbers).unwrap_or_default()
    }

    /// Remembers drift before the first write of its repair.
    pub(super) fn begin_repair(&self, object: &RetryPipeline, findings: &[DetectedDrift]) {
        let mut reported = self.0.lock();
        let in_repair = &mut reported.entry(uid(object)).or_default().in_repair;
        add_drift(in_repair, findings);
        in_repair.retain(|finding| !finding.is_open());
        in_repair.truncate(MOST_UNREPORTED);
    }

    /// The findings that are new compared with the previous status.
    fn new_drift(&self, object: &RetryPipeline, state: &PipelineState) -> Vec<DetectedDrift> {
        let mut reported = self.0.lock();
        let memory = reported.entry(uid(object)).or_default();
        let findings = memory.with_earlier_repairs(&state.drift, state.is_applied());
        let open = OpenDrift::from_findings(&findings);
        // After a restart, only the status shows what was reported.
        let in_status = || object.status.as_ref().map(|status| OpenDrift::from_status(status, &open));
        let known = memory.open.take().or_else(in_status).unwrap_or_default();
        memory.open = Some(open);
        let is_new = |finding: &&DetectedDrift| !finding.is_open() || !known.contains(finding);
        let repaired = findings.iter().filter(|finding| finding.action == DriftAction::Repaired).count();
        memory.repaired += i64::try_from(repaired).unwrap_or_default();
        let mut new_drift = std::mem::take(&mut memory.unreported);
        new_drift.extend(findings.iter().filter(is_new).cloned());
        new_drift
    }

    /// Remembers finished repairs for [`save_with_repairs`].
    pub(super) fn record_repairs(
        &self,
        object: &RetryPipeline,
        repairs: impl Iterator<Item = DetectedDrift>,
    ) {
        let mut reported = self.0.lock();
        let memory = reported.entry(uid(object)).or_default();
        for repair in repairs {
            memory.repaired += 1;
            memory.unreported.push(repair);
        }
    }

    fn take_unreported(&self, object: &RetryPipeline) -> Vec<DetectedDrift> {
        let mut reported = self.0.lock();
        reported
            .get_mut(&uid(object))
            .map(|memory| std::mem::take(&mut memory.unreported))
            .unwrap_or_default()
    }

    /// Keeps new drift for the next report.
    fn keep_for_later(&self, object: &RetryPipeline, mut new_drift: Vec<DetectedDrift>) {
        new_drift.truncate(MOST_UNREPORTED);
        let mut reported = self.0.lock();
        reported.entry(uid(object)).or_default().unreported = new_drift;
    }

    /// Removes the state of a deleted pipeline.
    pub(super) fn forget(&self, uid: &str) {
        self.0.lock().remove(uid);
    }
}

/// Reports the state of a pipeline.
pub(super) async fn report_state(
    object: &RetryPipeline,
    pipeline: &Pipeline,
    found: &PipelineState,
    context: &Context,
) -> Result<(), WriteError> {
    context.consumer_verdicts.record(uid(object), found.consumers);
    let mut next = update_status::status_after(object, pipeline, found);
    if context.survey_times.affects_counts(&uid(object)) {
        update_status::keep_dlq_depth(&mut next, object);
    }
    let new_drift = context.reported.new_drift(object, found);
    write_with_drift(object, next, new_drift, context, !is_reported_as_drift(found)).await
}

/// As [`save`], and reports the recorded repairs.
pub(super) async fn save_with_repairs(
    object: &RetryPipeline,
    next: RetryPipelineStatus,
    context: &Context,
) -> Result<(), WriteError> {
    write_with_drift(object, next, context.reported.take_unreported(object), context, true).await
}

async fn write_with_drift(
    object: &RetryPipeline,
    mut next: RetryPipelineStatus,
    new_drift: Vec<DetectedDrift>,
    context: &Context,
    tells_transition: bool,
) -> Result<(), WriteError> {
    next.drift = update_status::drift(next.drift, &new_drift);
    if let Err(error) = write(object, &next, context, tells_transition).await {
        context.reported.keep_for_later(object, new_drift);
        return Err(error);
    }
    for finding in &new_drift {
        publish_finding(object, finding, context).await;
    }
    Ok(())
}

/// Whether findings, which have events of their own, cover everything that keeps a pipeline from being Ready.
fn is_reported_as_drift(found: &PipelineState) -> bool {
    found.open_drift().next().is_some()
        && found.unsupported.is_empty()
        && found.blocked.iter().all(|blocked| found.has_drift_for(blocked))
}

async fn publish_finding(object: &RetryPipeline, finding: &DetectedDrift, context: &Context) {
    let (action, done) = match finding.action {
        DriftAction::Repaired => ("Repair", "repaired"),
        DriftAction::Reported => ("Report", "left as it is"),
        DriftAction::Blocked => ("Block", "blocked"),
    };
    let by = author(finding).map(|user| format!("; by the user {user}")).unwrap_or_default();
    let note = format!("{finding}{by}; {done}");
    context
        .events
        .publish(object, EventKind::Warning, PipelineReason::DriftFound.as_str(), action, &note)
        .await;
}

/// The user who made the change, unless the finding already names them.
fn author(finding: &DetectedDrift) -> Option<&str> {
    let user = finding.by.as_deref().filter(|user| user.len() <= update_status::MAX_USER)?;
    (!finding.names_author).then_some(user)
}

/// Reports the obstacle that blocks a pipeline's reconciliation.
pub(super) async fn report_obstacle(
    object: &RetryPipeline,
    obstacle: &Obstacle,
    permanent: bool,
    inventory: Option<&Inventory>,
    context: &Context,
) -> Result<(), WriteError> {
    if matches!(obstacle, Obstacle::Vhost(VhostError::Stopped)) {
        return Ok(());
    }
    let mut next = object.status.clone().unwrap_or_default();
    update_status::set_conditions(&mut next, object, conditions::of_obstacle(object, obstacle, permanent));
    // These obstacles follow a successful read of the broker.
    if !matches!(obstacle, Obstacle::Vhost(VhostError::Raced(_)) | Obstacle::Unrecorded(_)) {
        next.broker_address_hash = None;
    }
    if permanent {
        next.observed_generation = object.metadata.generation;
    }
    if let Some(inventory) = inventory {
        next.inventory = inventory::write(inventory);
    }
    save(object, &next, context).await
}

/// Reports a suspended pipeline; Ready is unchanged.
pub(super) async fn report_suspended(object: &RetryPipeline, context: &Context) -> Result<(), WriteError> {
    let mut next = object.status.clone().unwrap_or_default();
    let mut condition_updates = conditions::of_suspended();
    let known = |update: &ConditionUpdate| {
        let kind = update.condition.as_str();
        next.conditions.iter().any(|condition| condition.type_ == kind)
    };
    condition_updates.retain(|update| update.condition == PipelineCondition::Suspended || !known(update));
    if object.spec.broker.capabilities().has_collector {
        let message = "the collector is stopped, so failed messages can leave their stream uncollected: set suspend to false";
        let condition = PipelineCondition::CollectorHealthy;
        condition_updates.push(conditions::update(condition, "False", PipelineReason::Suspended, message));
    }
    update_status::set_conditions(&mut next, object, condition_updates);
    context.backoff.reset(&uid(object));
    super::leave_vhost(&uid(object), context);
    save(object, &next, context).await
}

/// Writes a status, and publishes an event if Ready or a condition about health has changed.
pub(super) async fn save(
    object: &RetryPipeline,
    next: &RetryPipelineStatus,
    context: &Context,
) -> Result<(), WriteError> {
    write(object, next, context, true).await
}

async fn write(
    object: &RetryPipeline,
    next: &RetryPipelineStatus,
    context: &Context,
    tells_transition: bool,
) -> Result<(), WriteError> {
    match update_status::write(&context.client, object, next).await {
        Ok(Some(written)) => {
            context.last_written.record(&written);
            if tells_transition {
                publish_transition(object, next, PipelineCondition::Ready, "Reconcile", context).await;
            }
            publish_transition(object, next, PipelineCondition::ConsumersHealthy, "Consume", context).await;
            publish_transition(object, next, object.spec.broker.health_condition(), "Check", context).await;
            publish_transition(object, next, PipelineCondition::CollectorHealthy, "Collect", context).await;
        }
        // A deleted pipeline needs no status.
        Ok(None) | Err(WriteError::Gone) => {}
        Err(error) => return Err(error),
    }
    Ok(())
}

async fn publish_transition(
    object: &RetryPipeline,
    next: &RetryPipelineStatus,
    kind: PipelineCondition,
    action: &str,
    context: &Context,
) {
    let found = |status: &RetryPipelineStatus| {
        let condition = status.conditions.iter().find(|condition| condition.type_ == kind.as_str());
        condition
            .map(|condition| (condition.status.clone(), condition.reason.clone(), condition.message.clone()))
    };
    let before = object.status.as_ref().and_then(found);
    let Some(after) =
        found(next).filter(|after| before.as_ref().map(|b| (&b.0, &b.1)) != Some((&after.0, &after.1)))
    else {
        return;
    };
    let good = after.0 == "True"
        || [PipelineReason::Progressing, PipelineReason::Inconclusive]
            .map(PipelineReason::as_str)
            .contains(&after.1.as_str());
    let kind = if good { EventKind::Normal } else { EventKind::Warning };
    context.events.publish(object, kind, &after.1, action, &after.2).await;
}

/// Drops all in-memory state of a deleted pipeline.
pub(super) fn forget(object: &RetryPipeline, context: &Context) {
    super::leave_vhost(&uid(object), context);
    context.backoff.reset(&uid(object));
    context.backoff.reset(&super::deletion_backoff_key(object));
    context.reported.forget(&uid(object));
    context.last_written.forget(&uid(object));
    context.convergence.forget(&uid(object));
    context.consumer_verdicts.forget(&uid(object));
}

/// Publishes an event that lists the objects kept on the broker, if there are any.
pub(super) async fn left_behind(object: &RetryPipeline, context: &Context, why: &str) {
    let inventory = inventory::read(object);
    let streams = object.declared_streams().iter().map(|name| format!("stream {name}"));
    let names: Vec<String> = inventory.keys().map(ToString::to_string).chain(streams).collect();
    if temporary_queues::is_any(&inventory) {
        let why = format!(
            "{why}. Queues were being recreated, and messages wait in temporary queues until you create the pipeline again"
        );
        return orphaned(object, context, EventKind::Warning, &why, &names).await;
    }
    let kind = if object.spec.deletion_policy() == DeletionPolicy::Retain {
        EventKind::Normal
    } else {
        EventKind::Warning
    };
    orphaned(object, context, kind, why, &names).await;
}

/// Publishes an event that lists these objects as kept on the broker.
pub(super) async fn orphaned(
    object: &RetryPipeline,
    context: &Context,
    kind: EventKind,
    why: &str,
    names: &[String],
) {
    if names.is_empty() {
        return;
    }
    let note = format!("{why}; left on the broker: {}", names.join(", "));
    context.events.publish(object, kind, "Orphaned", "Delete", &note).await;
}

#[cfg(test)]
mod tests {
    use DriftAction::{Blocked, Repaired, Reported};
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case::no_longer_found("is missing", None, true, &["is missing"], 0)]
    #[case::spec_not_applied("is missing", None, false, &[], 1)]
    #[case::found_again("differs", Some(("differs", Repaired)), true, &["differs"], 0)]
    #[case::half_recreated("is missing", Some(("has no marker", Repaired)), true, &["is missing"], 0)]
    #[case::deleted_since("differs", Some(("is missing", Repaired)), true, &["is missing"], 0)]
    #[case::changed_since("differs", Some(("is full", Repaired)), true, &["is full", "differs"], 0)]
    #[case::only_reported_now("is missing", Some(("differs", Reported)), true, &["differs"], 0)]
    #[case::blocked_now("is missing", Some(("differs", Blocked)), false, &["differs"], 0)]
    fn drift_of_a_failed_repair_is_reported_once_it_is_repaired(
        #[case] earlier: &str,
        #[case] now: Option<(&str, DriftAction)>,
        #[case] is_applied: bool,
        #[case] reported: &[&str],
        #[case] remembered: usize,
    ) {
        let finding = |(what, action): (&str, DriftAction)| DetectedDrift {
            object: "queue orders".to_owned(),
            what: what.to_owned(),
            is_missing: what == "is missing",
            by: None,
            names_author: false,
            action,
        };
        let in_repair = vec![finding((earlier, Repaired))];
        let mut memory = ReportedDrift { in_repair, ..ReportedDrift::default() };
        let findings = memory.with_earlier_repairs(&Vec::from_iter(now.map(finding)), is_applied);
        assert_eq!(findings.iter().map(|finding| &finding.what).collect::<Vec<_>>(), reported);
        assert_eq!(memory.in_repair.len(), remembered);
    }
}
