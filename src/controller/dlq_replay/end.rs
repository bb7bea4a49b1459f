//! The end or deletion of a replay: its pipeline records it, its worker is stopped, and its finalizer is removed.

use std::time::Duration;

use k8s_openapi::jiff::Timestamp;
use kube::runtime::controller::Action;

use super::conditions::ReplayConditionUpdate;
use super::{ReplayError, WorkerLauncher, finalizer, history, memory, run, uid, update_status};
use crate::api::DlqReplay;
use crate::api::conditions::ReplayReason;
use crate::controller::Context;

/// The interval between checks of a worker that has to end.
pub(super) const SOON: Duration = Duration::from_secs(1);

/// How long the worker of a deleted replay may take to end and report its outcome. Then the operator stops it,
/// and the numbers of the last checkpoint count.
const OWN_END: Duration = Duration::from_secs(20);

/// For how long after its end a replay triggers the next one. After that a periodic check has done it.
const JUST_ENDED: Duration = Duration::from_secs(60);

/// A replay with a summary.
pub(super) async fn ended(object: &DlqReplay, context: &Context) -> Result<Action, ReplayError> {
    if finalizer::has(object) {
        let record = update_status::record(object);
        if let Some(record) = &record {
            history::remember(&context.client, object, record).await?;
        }
        if record.is_some() || has_selected_nothing(object) {
            memory::remember(object, context).await?;
        }
        if !stop(object, context).await? {
            return Ok(Action::requeue(SOON));
        }
        super::forget(object, context);
        finalizer::remove(&context.client, object).await?;
    } else if age(object).is_some_and(|age| age < JUST_ENDED) {
        // Only now does the store show the other replays that this one is over.
        context.replays.hand_over(object);
    }
    if object.metadata.deletion_timestamp.is_some() {
        return Ok(Action::await_change());
    }
    let has_run = object.status.as_ref().is_some_and(|status| status.admission.is_some());
    if (has_run || has_selected_nothing(object)) && !history::is_marked(object) {
        // It has ended without a worker, or under an earlier version.
        finalizer::mark_as_run(&context.client, object).await?;
    }
    acknowledge(object, context).await?;
    expire(object, context).await
}

/// Such a replay must not move later messages. Its pipeline keeps no record of it, which would displace those that the
/// budget counts.
fn has_selected_nothing(object: &DlqReplay) -> bool {
    let is_admitted = object.status.as_ref().is_some_and(|status| status.admission.is_some());
    object.phase() == Some(ReplayReason::Completed) && !is_admitted && !object.spec.dry_run
}

/// Writes `observedGeneration` after an edit of an ended replay, for clients that wait for it.
async fn acknowledge(object: &DlqReplay, context: &Context) -> Result<(), ReplayError> {
    let status = object.status.clone().unwrap_or_default();
    if status.observed_generation == object.metadata.generation {
        return Ok(());
    }
    if let (Some(reason), Some(summary)) = (object.phase(), status.summary.clone()) {
        update_status::save(object, status, &ReplayConditionUpdate::ended(reason, summary.message), context)
            .await?;
    }
    Ok(())
}

/// The time since the replay has ended.
fn age(object: &DlqReplay) -> Option<Duration> {
    let finished = object.status.as_ref()?.summary.as_ref()?.finished.0;
    Some(Duration::try_from(Timestamp::now().duration_since(finished)).unwrap_or_default())
}

/// Deletes the replay once `ttlAfterFinished` has passed.
async fn expire(object: &DlqReplay, context: &Context) -> Result<Action, ReplayError> {
    let (Some(ttl), Some(age)) = (object.spec.ttl_after_finished, age(object)) else {
        return Ok(Action::await_change());
    };
    match ttl.to_std().checked_sub(age) {
        Some(left) if !left.is_zero() => Ok(Action::requeue(left + Duration::from_millis(100))),
        _ => {
            finalizer::delete(&context.client, object).await?;
            Ok(Action::await_change())
        }
    }
}

/// Handles the deletion of a replay that has not ended. Its worker notices the deletion and settles its messages.
pub(super) async fn deleted(object: &DlqReplay, context: &Context) -> Result<Action, ReplayError> {
    if !finalizer::has(object) {
        return Ok(super::forget(object, context));
    }
    if let Some(outcome) = run::outcome(object) {
        update_status::conclude(object, &outcome, context).await?;
        return Ok(Action::requeue(Duration::ZERO));
    }
    let since = object.metadata.deletion_timestamp.as_ref().map(|time| time.0);
    let waited = since.and_then(|since| Duration::try_from(Timestamp::now().duration_since(since)).ok());
    if run::is_at_work(object, context).await? && waited.is_none_or(|waited| waited < OWN_END) {
        return Ok(Action::requeue(SOON));
    }
    if !stop(object, context).await? {
        return Ok(Action::requeue(SOON));
    }
    // The worker may have written its outcome since the last read.
    let object = super::latest(object, context).await?;
    let outcome = run::outcome(&object)
        .unwrap_or_else(|| ReplayConditionUpdate::ended(ReplayReason::Cancelled, "the replay was deleted"));
    update_status::conclude(&object, &outcome, context).await?;
    Ok(Action::requeue(Duration::ZERO))
}

/// Stops the worker, if there is one. Returns whether none is left.
pub(super) async fn stop(object: &DlqReplay, context: &Context) -> Result<bool, ReplayError> {
    context.replays.plans.forget(&uid(object));
    match &context.replays.launcher {
        WorkerLauncher::Jobs(jobs) => Ok(jobs.stop(object).await?),
        WorkerLauncher::InProcess(tasks) => Ok(tasks.stop(&uid(object))),
    }
}
