//! Records each finished replay in its pipeline's `ReplayHistory`, and in the operator's log.

use kube::api::PostParams;
use kube::{Api, Client, ResourceExt};
use serde_json::json;

use crate::controller::api_server::{WriteError, written};
use crate::resources::replay_history::{FinishedReplay, ReplayHistory};
use crate::resources::{DlqReplay, RetryPipeline};

/// Idempotent. The CRDs and roles of earlier versions permit only the entry in the log.
pub(super) async fn remember(
    client: &Client,
    replay: &DlqReplay,
    pipeline: Option<&RetryPipeline>,
) -> Result<(), WriteError> {
    let Some(record) = FinishedReplay::of(replay, pipeline) else { return Ok(()) };
    // A mistyped name of a pipeline must not leave an object behind.
    let has_pipeline = pipeline.is_some() || replay.plan().is_some();
    let is_new = match has_pipeline {
        true => add(client, replay, record.clone()).await,
        false => Ok(true),
    };
    match is_new {
        Ok(false) => return Ok(()),
        Ok(true) => {}
        Err(error) if error.is_forbidden() || matches!(error, WriteError::Gone) => {
            tracing::warn!(%error, "the operator can't write a ReplayHistory: apply the CRDs and roles of this version");
        }
        Err(error) => return Err(error),
    }
    let namespace = replay.namespace();
    let pipeline = &replay.spec.pipeline_ref.name;
    tracing::info!(namespace, pipeline, record = %json!(record), "the audit record of a finished replay");
    Ok(())
}

/// Returns whether the record is new. A concurrent write is a conflict, after which the replay is reconciled again.
async fn add(client: &Client, replay: &DlqReplay, record: FinishedReplay) -> Result<bool, WriteError> {
    let api: Api<ReplayHistory> = Api::namespaced(client.clone(), &replay.namespace().unwrap_or_default());
    let name = &replay.spec.pipeline_ref.name;
    let found = written(api.get_opt(name)).await?;
    let exists = found.is_some();
    let mut history = found.unwrap_or_else(|| ReplayHistory::new(name, Default::default()));
    if !history.spec.add(record) {
        return Ok(false);
    }
    match exists {
        true => written(api.replace(name, &PostParams::default(), &history)).await?,
        false => written(api.create(&PostParams::default(), &history)).await?,
    };
    Ok(true)
}
