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
use crate::api::{DlqReplay, DlqReplayStatus, ReplayProgress, ReplayRecord, ReplaySummary};

/// The worker's part.
const OF_THE_WORKER: [&str; 1] = ["progress"];

/// Writes the conditions and all other changes of the status.
pub(super) async fn save(
    object: &DlqReplay,
    mut next: DlqReplayStatus,
    update: &ReplayConditionUpdate,
    context: &Context,
) -> Result<DlqReplay, WriteError> {
    changes::record(object, &mut next, &now());
    conditions::set_conditions(&mut next, object, update);
    let before = object.status.clone().unwrap_or_default();
    let steps = steps(&before, &next, &OF_THE_WORKER);
    if steps.is_empty() {
        return Ok(object.clone());
    }
    let seen = object.status.is_some();
    let written = patch_status(&context.client, object, seen, steps, seen).await?;
    if let Some(why) = conditions::new_audit_trouble(object, &next) {
        let reason = ReplayReason::AuditStreamUnavailable.as_str();
        context.events.publish(object, EventKind::Warning, reason, "Replay", why).await;
    }
    if object.phase() != Some(update.reason) {
        let bad = update.phase == ReplayPhase::Ended && update.reason != ReplayReason::Completed;
        let warns = bad || matches!(update.reason, ReplayReason::Paused) && !object.spec.suspend;
        let kind = if warns { EventKind::Warning } else { EventKind::Normal };
        context.events.publish(object, kind, update.reason.as_str(), "Replay", &update.message).await;
    }
    Ok(written)
}

/// Ends a replay for good.
pub(super) async fn conclude(
    object: &DlqReplay,
    update: &ReplayConditionUpdate,
    context: &Context,
) -> Result<DlqReplay, WriteError> {
    let mut next = object.status.clone().unwrap_or_default();
    let progress = next.progress.clone().unwrap_or_default();
    next.summary = Some(summary(update, &progress, object.stayed(update.reason)));
    tracing::info!(
        namespace = object.namespace(),
        name = object.name_any(),
        result = update.reason.as_str(),
        replayed = progress.replayed,
        "a replay has ended"
    );
    save(object, next, update, context).await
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

/// The pipeline's record of an ended replay, or `None` for one that could not move a message and may be created
/// again.
pub(super) fn record(object: &DlqReplay) -> Option<ReplayRecord> {
    let status = object.status.as_ref()?;
    let summary = status.summary.as_ref()?;
    let quarantined = status.progress.as_ref().map_or(0, |progress| progress.quarantined);
    let is_approved =
        status.admission.as_ref().map(|admission| admission.by == crate::api::AdmittedBy::Approval);
    if is_approved.is_none() && !object.spec.cancel {
        return None;
    }
    Some(ReplayRecord {
        name: object.name_any(),
        spec_hash: super::history::spec_hash(&object.spec),
        result: summary.result,
        finished: summary.finished.clone(),
        moved: summary
            .replayed
            .saturating_add(quarantined)
            .saturating_add(summary.uncounted.unwrap_or_default()),
        approved: is_approved.unwrap_or(false),
    })
}
