//! Writes to the API server, with an error for each kind of failure.

use std::fmt::Debug;

use kube::api::{Patch, PatchParams};
use kube::core::{NamespaceResourceScope, Status};
use kube::{Api, Client, Resource, ResourceExt};
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::sync::Semaphore;

use crate::kubernetes::refusal::describe;

/// The maximum number of concurrent writes. More would not be faster, and a thousand pipelines that become ready
/// together would all keep their requests in memory.
pub(crate) const IN_FLIGHT: usize = 16;

static PLACES: Semaphore = Semaphore::const_new(IN_FLIGHT);

/// Why a write to the API server failed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum WriteError {
    /// Another client has written in between: read the resource again.
    #[error("another client has changed the resource in the meantime")]
    Conflict,
    /// The resource was deleted.
    #[error("the resource was deleted")]
    Gone,
    /// The API server refused or failed.
    #[error("the write to the API server failed: {}", describe(.0))]
    Refused(#[source] Box<kube::Error>),
}

impl WriteError {
    /// Whether a permission is missing, or a quota is used up.
    pub(crate) fn is_forbidden(&self) -> bool {
        matches!(self, Self::Refused(error) if matches!(&**error, kube::Error::Api(status) if status.code == 403))
    }

    /// Whether the same write would fail again.
    pub(crate) fn is_permanent(&self) -> bool {
        let Self::Refused(error) = self else { return matches!(self, Self::Gone) };
        match &**error {
            kube::Error::Api(status) => matches!(status.code, 400 | 403 | 413 | 422),
            error => matches!(error, kube::Error::SerdeError(_)),
        }
    }
}

/// Runs a write within the concurrency limit, and classifies its error.
pub(crate) async fn written<T>(write: impl Future<Output = Result<T, kube::Error>>) -> Result<T, WriteError> {
    // The semaphore is never closed. Without a permit the call is still correct.
    let _place = PLACES.acquire().await;
    match write.await {
        Ok(value) => Ok(value),
        Err(kube::Error::Api(status)) if is_conflict(&status) => Err(WriteError::Conflict),
        Err(kube::Error::Api(status)) if status.code == 404 => Err(WriteError::Gone),
        Err(error) => Err(WriteError::Refused(Box::new(error))),
    }
}

/// Replaces the list of finalizers. The resource version makes another writer's finalizer a conflict.
pub(crate) async fn set_finalizers<K>(
    client: &Client,
    object: &K,
    finalizers: Vec<String>,
) -> Result<K, WriteError>
where
    K: Resource<Scope = NamespaceResourceScope, DynamicType = ()> + Clone + Debug + DeserializeOwned,
{
    let api: Api<K> = Api::namespaced(client.clone(), &object.namespace().unwrap_or_default());
    let patch = json!({"metadata": {
        "uid": object.uid(), "resourceVersion": object.resource_version(), "finalizers": finalizers,
    }});
    written(api.patch(&object.name_any(), &PatchParams::default(), &Patch::Merge(&patch))).await
}

/// Whether a precondition of the write has failed. For a JSON patch whose test fails the API server returns 422 without
/// a cause; for an invalid resource it lists causes.
fn is_conflict(status: &Status) -> bool {
    let has_causes = status.details.as_ref().is_some_and(|details| !details.causes.is_empty());
    status.code == 409 || (status.code == 422 && !has_causes)
}
