//! Writes the controller's fields of a replay's status if they differ, and publishes an event if the phase has changed.

use kube::ResourceExt;
use redrive_resources::conditions::{ReplayReason, now};
use redrive_resources::{DlqReplay, DlqReplayStatus};

use super::super::Context;
use super::super::api_server::WriteError;
use super::super::events::EventKind;
use super::super::patch_status::{patch_status, steps};
use super::changes;
use super::conditions::{self, ReplayConditionUpdate, ReplayPhase};

/// The fields of the status that the worker writes.
const WORKER_FIELDS: [&str; 1] = ["progress"];

/// Applies `change` to the status, sets the conditions, and writes the differences.
pub(super) async fn save(
    object: &DlqReplay,
    update: &ReplayConditionUpdate,
    context: &Context,
    change: impl FnOnce(&mut DlqReplayStatus),
) -> Result<(), WriteError> {
    let mut next = object.status.clone().unwrap_or_default();
    change(&mut next);
    changes::record(object, &mut next, &now());
    conditions::set_conditions(&mut next, object, update);
    let before = object.status.clone().unwrap_or_default();
    let steps = steps(&before, &next, &WORKER_FIELDS);
    if steps.is_empty() {
        return Ok(());
    }
    let seen = object.status.is_some();
    patch_status(&context.client, object, seen, steps, seen).await?;
    let action = object.spec.operation().as_str();
    if let Some(trouble) = conditions::new_audit_trouble(object, &next) {
        context.events.publish(object, EventKind::Warning, &trouble.reason, action, &trouble.message).await;
    }
    if object.phase() != Some(update.reason) {
        let has_failed = update.phase == ReplayPhase::Ended && update.reason != ReplayReason::Completed;
        let warns = has_failed || matches!(update.reason, ReplayReason::Paused) && !object.spec.suspend;
        // Recovery expects some of its replays to fail, and reports its own problems.
        let kind = if warns && !object.is_automatic() { EventKind::Warning } else { EventKind::Normal };
        context.events.publish(object, kind, update.reason.as_str(), action, &update.message).await;
    }
    Ok(())
}

/// Writes the summary, which ends a replay permanently.
pub(super) async fn conclude(
    object: &DlqReplay,
    update: &ReplayConditionUpdate,
    context: &Context,
) -> Result<(), WriteError> {
    let summary = object.to_summary(update.reason, &update.message);
    tracing::info!(
        namespace = object.namespace(),
        name = object.name_any(),
        operation = object.spec.operation().as_str(),
        result = update.reason.as_str(),
        replayed = summary.replayed,
        "a replay has ended"
    );
    save(object, update, context, |status| status.summary = Some(summary)).await
}
