//! The finalizer, which a pipeline has exactly if its deletion has work to do on the broker.
//!
//! It is set before the first write on the broker, so that no pipeline with objects is deleted without its cleanup.

use std::sync::Arc;

use kube::ResourceExt;
use redrive_resources::RetryPipeline;
use redrive_resources::annotations::CLEANUP_FINALIZER;

use super::super::Context;
use super::super::api_server::{WriteError, set_finalizers};
use super::freshness;

/// Immediate attempts to remove the finalizer, before the usual backoff.
const ATTEMPTS: usize = 3;

/// Adds or removes the finalizer according to the deletion policy. A pipeline with paused retries needs it too, because
/// its deletion resumes them.
pub(super) async fn ensure(
    object: Arc<RetryPipeline>,
    context: &Context,
) -> Result<Arc<RetryPipeline>, WriteError> {
    let wanted = object.spec.cleans_up() || object.should_pause_retries() || object.has_paused_retries();
    if wanted == has(&object) {
        return Ok(object);
    }
    let mut finalizers = object.finalizers().to_vec();
    if wanted {
        finalizers.push(CLEANUP_FINALIZER.to_owned());
    } else {
        finalizers.retain(|finalizer| finalizer != CLEANUP_FINALIZER);
    }
    Ok(Arc::new(set_finalizers(&context.client, &*object, finalizers).await?))
}

/// Removes the finalizer. The operator's own status writes have changed the resource version, so a conflict is
/// retried at once.
pub(super) async fn release(object: &RetryPipeline, context: &Context) -> Result<(), WriteError> {
    let mut object = Arc::new(object.clone());
    for _ in 0..ATTEMPTS {
        let mut finalizers = object.finalizers().to_vec();
        finalizers.retain(|finalizer| finalizer != CLEANUP_FINALIZER);
        match set_finalizers(&context.client, &*object, finalizers).await {
            Ok(_) | Err(WriteError::Gone) => return Ok(()),
            Err(WriteError::Conflict) => {}
            Err(error) => return Err(error),
        }
        object = match freshness::latest(&object, context).await {
            Ok(object) => object,
            Err(WriteError::Gone) => return Ok(()),
            Err(error) => return Err(error),
        };
    }
    Err(WriteError::Conflict)
}

pub(super) fn has(object: &RetryPipeline) -> bool {
    object.finalizers().iter().any(|finalizer| finalizer == CLEANUP_FINALIZER)
}
