//! The controller's part of a replay's status, written only where it differs, with an event
//! where the phase has changed.

use kube::ResourceExt;

use super::super::Context;
use super::super::api_server::WriteError;
use super::super::events::EventKind;
use super::super::patch_status::{patch_status, steps};
use super::changes;
use super::conditions::{self, ReplayConditionUpdate, ReplayPhase};
use crate::api::conditions::{ReplayReason, now};
use crate::api::{DlqReplay, DlqReplayStatus, ReplayProgress, ReplaySummary, StayReason, StayedMessages};

/// The fields of the status that the worker writes.
const WORKER_FIELDS: [&str; 1] = ["progress"];

/// Writes the conditions, and what `change` does to the status.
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
    if let Some(why) = conditions::new_audit_trouble(object, &next) {
        let reason = ReplayReason::AuditStreamUnavailable.as_str();
        context.events.publish(object, EventKind::Warning, reason, action, why).await;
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

/// Ends a replay for good.
pub(super) async fn conclude(
    object: &DlqReplay,
    update: &ReplayConditionUpdate,
    context: &Context,
) -> Result<(), WriteError> {
    let mut progress = object.progress().cloned().unwrap_or_default();
    let mut stayed = object.stayed(update.reason);
    let is_exact = object.plan().is_some_and(|plan| plan.exact.is_some());
    // No worker has read the queue at the end.
    if let Some(count @ 1..) = stayed.as_mut().filter(|_| is_exact && progress.stayed_because.is_empty()) {
        let uncounted = progress.under_way.min(*count);
        *count -= uncounted;
        progress.uncounted = (uncounted > 0).then_some(uncounted);
        progress
            .stayed_because
            .extend((*count > 0).then_some(StayedMessages { reason: StayReason::Unchecked, count: *count }));
    }
    let summary = summary(update, &progress, stayed);
    tracing::info!(
        namespace = object.namespace(),
        name = object.name_any(),
        operation = object.spec.operation().as_str(),
        result = update.reason.as_str(),
        replayed = progress.replayed,
        "a replay has ended"
    );
    save(object, update, context, |status| status.summary = Some(summary)).await
}

fn summary(update: &ReplayConditionUpdate, progress: &ReplayProgress, stayed: Option<i64>) -> ReplaySummary {
    ReplaySummary {
        result: update.reason,
        message: update.message.clone(),
        started: progress.started.clone(),
        finished: progress.outcome.as_ref().map_or_else(now, |outcome| outcome.finished.clone()),
        selected: stayed.map(|stayed| progress.gone() + stayed),
        matched: progress.matched,
        replayed: progress.replayed,
        quarantined: Some(progress.quarantined).filter(|count| *count > 0),
        stayed,
        stayed_because: progress.stayed_because.clone(),
        failed: progress.failed,
        skipped: progress.skipped,
        duplicates_possible: progress.duplicates_possible,
        disappeared: progress.disappeared,
        uncounted: progress.uncounted,
        returned: progress.returned,
        audited: progress.audited,
        unaudited: progress.unaudited,
    }
}
