//! The deletion of a pipeline. It always ends, and loses messages only if the policy is Delete.
//!
//! Delete removes all objects that Redrive created. DeleteIfEmpty first proves all queues
//! empty with their bindings in place, removes the bindings that feed them, waits for the
//! longest delay, proves again, and only then deletes; if a queue holds messages, it restores
//! the bindings. Each stage is recorded before it begins, so that an operator that was killed
//! continues where it stopped. The deletion needs only inventory and ownership markers, not a
//! valid specification.

mod stages;
mod streams;

use std::sync::Arc;
use std::time::{Duration, Instant};

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::runtime::controller::Action;
use redrive_resources::annotations::RELEASE;
use redrive_resources::conditions::{PipelineReason, now};
use redrive_resources::{Cleanup, CleanupStage, DeletionPolicy, RetryPipeline};

use super::super::Context;
use super::super::api_server::WriteError;
use super::super::vhost::VhostError;
use super::obstacle::Obstacle;
use super::removal::{Deletion, RemovalStep};
use super::{
    conditions, deletion_backoff_key, finalizer, freshness, inventory, report, resolve, update_status,
};

/// The next action of a deletion.
enum CleanupNext {
    /// Removes the finalizer.
    Release,
    /// Checks again after this time.
    Wait(Duration),
}

/// Handles a deleted pipeline: reports the objects that are kept on the broker, or cleans up if the pipeline was
/// deleted before it got its finalizer.
pub(crate) async fn deleted(object: Arc<RetryPipeline>, context: &Context) {
    report::forget(&object, context);
    if object.spec.deletion_policy() == DeletionPolicy::Retain {
        report::left_behind(&object, context, "deletionPolicy is Retain").await;
    } else if object.metadata.deletion_timestamp.is_none() {
        clean_up_after_deletion(object, context).await;
    }
}

/// Whether the next pass, which follows shortly, may delete queues.
pub(super) fn is_about_to_delete(object: &RetryPipeline) -> bool {
    let stage =
        object.status.as_ref().and_then(|status| status.cleanup.as_ref()).map(|cleanup| cleanup.stage);
    object.metadata.deletion_timestamp.is_some()
        && match object.spec.deletion_policy() {
            DeletionPolicy::Retain => false,
            DeletionPolicy::DeleteIfEmpty => stage == Some(CleanupStage::ProvingAgain),
            DeletionPolicy::Delete => stage.is_none(),
        }
}

/// One pass over a pipeline that is being deleted.
pub(super) async fn run(object: Arc<RetryPipeline>, context: &Context) -> Action {
    if !finalizer::has(&object) {
        return Action::await_change();
    }
    // The next step depends on the stage, so the resource must include the last status write.
    let object = match freshness::current(object.clone(), context).await {
        Ok(object) => object,
        Err(WriteError::Gone) => return Action::await_change(),
        Err(error) => return try_again(&object, context, &error),
    };
    match pass(&object, context).await {
        Ok(CleanupNext::Wait(wait)) => Action::requeue(wait),
        Ok(CleanupNext::Release) => match finalizer::release(&object, context).await {
            Ok(()) => {
                report::forget(&object, context);
                Action::await_change()
            }
            Err(error) => try_again(&object, context, &error),
        },
        Err(error) => try_again(&object, context, &error),
    }
}

/// Cleans up after a pipeline that was deleted without its cleanup. The API server ignores a finalizer that was added
/// after the delete request arrived, however late it executes that request.
async fn clean_up_after_deletion(object: Arc<RetryPipeline>, context: &Context) {
    let began = Instant::now();
    let why = loop {
        let why = match delete_vanished(&object, context).await {
            Ok(()) => break None,
            Err(why) => why,
        };
        if object.spec.deletion_policy() != DeletionPolicy::Delete
            || began.elapsed() >= context.settings.release_after
        {
            break Some(why);
        }
        tokio::time::sleep(context.backoff.next(&deletion_backoff_key(&object))).await;
    };
    if let Some(why) = why {
        report::left_behind(&object, context, &why).await;
    }
    report::forget(&object, context);
}

async fn delete_vanished(object: &Arc<RetryPipeline>, context: &Context) -> Result<(), String> {
    if object.spec.deletion_policy() != DeletionPolicy::Delete {
        return Err("the resource was deleted before its queues were proven empty".to_owned());
    }
    if resolve::another_cluster(object, context).await.is_some() {
        return Ok(());
    }
    let endpoint = match resolve::last_endpoint(object, context).await {
        Ok(endpoint) => endpoint,
        Err(error) if error.is_broker_gone() => return Ok(()),
        Err(error) => return Err(error.to_string()),
    };
    match (Deletion { object, context, endpoint }).delete().await {
        Ok(_) => Ok(()),
        Err(CleanupStop::Write(error)) => Err(error.to_string()),
        Err(CleanupStop::Obstacle(obstacle)) => Err(conditions::explain(object, &obstacle).1),
    }
}

async fn pass(object: &Arc<RetryPipeline>, context: &Context) -> Result<CleanupNext, WriteError> {
    let has_streams = object.spec.broker.capabilities().has_collector;
    if inventory::read(object).is_empty() && !has_streams {
        return Ok(CleanupNext::Release);
    }
    if object.spec.deletion_policy() == DeletionPolicy::Retain {
        return Ok(release(object, context, "deletionPolicy is Retain").await);
    }
    if object.annotations().get(RELEASE).is_some_and(|value| value == "true") {
        return Ok(release(object, context, "the redrive.dev/release annotation is \"true\"").await);
    }
    if has_streams {
        return streams::pass(object, context).await;
    }
    if resolve::another_cluster(object, context).await.is_some() {
        return Ok(CleanupNext::Release);
    }
    let endpoint = match resolve::last_endpoint(object, context).await {
        Ok(endpoint) => endpoint,
        // Nothing is left to clean.
        Err(error) if error.is_broker_gone() => return Ok(CleanupNext::Release),
        // The wait has a time limit only if the credentials are permanently gone.
        Err(error) => {
            return give_up_later(object, context, error.reason(), error.to_string(), error.is_gone()).await;
        }
    };
    let removal = Deletion { object, context, endpoint };
    let result = match object.spec.deletion_policy() {
        DeletionPolicy::DeleteIfEmpty => removal.delete_if_empty().await,
        _ => removal.delete().await,
    };
    match result {
        Ok(next) => Ok(next),
        Err(CleanupStop::Write(error)) => Err(error),
        Err(CleanupStop::Obstacle(Obstacle::BrokerChanged { recorded, found })) => {
            let message = format!(
                "spec.broker leads to the broker {found}, but the objects to delete are on {recorded}: correct the \
                 Secret or the RabbitmqCluster"
            );
            give_up_later(object, context, PipelineReason::BrokerChanged, message, true).await
        }
        Err(CleanupStop::Obstacle(obstacle)) => {
            let (reason, message) = conditions::explain(object, &obstacle);
            let bounded = matches!(obstacle, Obstacle::Vhost(VhostError::Broker(_)));
            give_up_later(object, context, reason, message, bounded).await
        }
    }
}

/// Keeps all objects on the broker. Makes one attempt to restore the bindings that the deletion has removed.
async fn release(object: &Arc<RetryPipeline>, context: &Context, why: &str) -> CleanupNext {
    let cleanup = object.status.as_ref().and_then(|status| status.cleanup.as_ref());
    let is_back = match cleanup.map(|cleanup| cleanup.stage) {
        _ if !object.spec.broker.has_topology() => true,
        None | Some(CleanupStage::Proving) => true,
        // The stage before Waiting is unknown: possibly no binding was removed.
        Some(CleanupStage::Waiting) => {
            put_back(object, context).await;
            true
        }
        Some(_) => put_back(object, context).await,
    };
    let lost = if is_back { "" } else { ", and the bindings that fed the queues could not be restored" };
    report::left_behind(object, context, &format!("{why}{lost}")).await;
    CleanupNext::Release
}

async fn put_back(object: &Arc<RetryPipeline>, context: &Context) -> bool {
    match resolve::last_endpoint(object, context).await {
        Ok(endpoint) => Deletion { object, context, endpoint }.step(RemovalStep::Rebind).await.is_ok(),
        Err(_) => false,
    }
}

fn try_again(object: &RetryPipeline, context: &Context, error: &WriteError) -> Action {
    tracing::warn!(namespace = object.namespace(), name = object.name_any(), %error, "the deletion failed; retrying");
    Action::requeue(context.backoff.next(&deletion_backoff_key(object)))
}

/// Waits for a broker or Secret that can't be reached; if `bounded`, at most for `release_after`. That time counts from
/// the first failure, however long the deletion has waited for queues to become empty.
async fn give_up_later(
    object: &RetryPipeline,
    context: &Context,
    reason: PipelineReason,
    message: String,
    bounded: bool,
) -> Result<CleanupNext, WriteError> {
    let mut next = object.status.clone().unwrap_or_default();
    let waiting = next.cleanup.as_ref().filter(|cleanup| cleanup.stage == CleanupStage::Waiting);
    let waited = waiting.map_or(Duration::ZERO, |cleanup| since(cleanup.since.0));
    let left = context.settings.release_after.saturating_sub(waited);
    if bounded && waiting.is_some() && left.is_zero() {
        report::left_behind(object, context, &message).await;
        return Ok(CleanupNext::Release);
    }
    if bounded && waiting.is_none() {
        next.cleanup = Some(Cleanup { stage: CleanupStage::Waiting, since: now() });
    }
    let message = if bounded { format!("{message}. {}", end_of_wait(context)) } else { message };
    update_status::set_conditions(&mut next, object, conditions::of_deletion(reason, &message));
    report::save(object, &next, context).await?;
    let wait = context.backoff.next(&deletion_backoff_key(object));
    Ok(CleanupNext::Wait(if bounded { wait.min(left + Duration::from_millis(100)) } else { wait }))
}

fn end_of_wait(context: &Context) -> String {
    let minutes = context.settings.release_after.as_secs().div_ceil(60);
    format!(
        "The deletion waits for at most {minutes} min; the annotation redrive.dev/release: \"true\" ends \
         the wait immediately. In both cases the objects are kept on the broker"
    )
}

fn since(time: Timestamp) -> Duration {
    Duration::try_from(Timestamp::now().duration_since(time)).unwrap_or(Duration::ZERO)
}

/// Why a pass ends early.
enum CleanupStop {
    Write(WriteError),
    Obstacle(Obstacle),
}

impl From<Obstacle> for CleanupStop {
    fn from(obstacle: Obstacle) -> Self {
        Self::Obstacle(obstacle)
    }
}

impl From<WriteError> for CleanupStop {
    fn from(error: WriteError) -> Self {
        Self::Write(error)
    }
}
