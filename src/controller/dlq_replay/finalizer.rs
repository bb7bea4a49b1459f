//! The metadata that the operator sets on a replay: the annotation of a replay that has run, and the finalizer, which
//! is kept until the pipeline has recorded the run and the worker has ended.

use kube::api::{DeleteParams, Patch, PatchParams, Preconditions};
use kube::{Api, Client, ResourceExt};
use redrive_resources::DlqReplay;
use redrive_resources::annotations::{HAS_RUN, REPLAY_FINALIZER};
use serde_json::json;

use crate::controller::api_server::{WriteError, set_finalizers, written};

pub(super) fn has(object: &DlqReplay) -> bool {
    object.finalizers().iter().any(|finalizer| finalizer == REPLAY_FINALIZER)
}

pub(super) async fn add(client: &Client, object: &DlqReplay) -> Result<DlqReplay, WriteError> {
    let mut finalizers = object.finalizers().to_vec();
    finalizers.push(REPLAY_FINALIZER.to_owned());
    set_finalizers(client, object, finalizers).await
}

/// Marks a replay that may move messages from now on.
pub(super) async fn mark_as_run(client: &Client, object: &DlqReplay) -> Result<DlqReplay, WriteError> {
    let patch = json!({"metadata": {
        "uid": object.metadata.uid, "annotations": {HAS_RUN: super::finished_replays::run_mark(object)},
    }});
    written(api(client, object).patch(&object.name_any(), &PatchParams::default(), &Patch::Merge(&patch)))
        .await
}

/// Removes the finalizer. A resource that no longer exists is no error.
pub(super) async fn remove(client: &Client, object: &DlqReplay) -> Result<(), WriteError> {
    let mut finalizers = object.finalizers().to_vec();
    finalizers.retain(|finalizer| finalizer != REPLAY_FINALIZER);
    match set_finalizers(client, object, finalizers).await {
        Ok(_) | Err(WriteError::Gone) => Ok(()),
        Err(error) => Err(error),
    }
}

/// Deletes a replay whose `spec.ttlAfterFinished` has passed.
pub(super) async fn delete(client: &Client, object: &DlqReplay) -> Result<(), WriteError> {
    let only_this = Preconditions { uid: object.uid(), resource_version: None };
    let params = DeleteParams { preconditions: Some(only_this), ..DeleteParams::default() };
    match written(api(client, object).delete(&object.name_any(), &params)).await {
        Ok(_) | Err(WriteError::Gone) => Ok(()),
        Err(error) => Err(error),
    }
}

fn api(client: &Client, object: &DlqReplay) -> Api<DlqReplay> {
    Api::namespaced(client.clone(), &object.namespace().unwrap_or_default())
}
