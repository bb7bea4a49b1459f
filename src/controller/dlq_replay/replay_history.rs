//! Records each replay in its pipeline's `ReplayHistory`, and in the operator's log.
//!
//! A history keeps the users' replays apart from its last replays, so that automatic replays can't displace them.

use kube::api::PostParams;
use kube::{Api, Client, ResourceExt};
use redrive_replay::selection::unmatched::MovedNames;
use redrive_resources::replay_history::{FinishedReplay, ReplayHistory};
use redrive_resources::{DlqReplay, RetryPipeline};
use serde_json::json;

use super::decoded;
use crate::controller::Context;
use crate::controller::api_server::{WriteError, written};

/// Records the request of a user before it moves anything. Idempotent.
pub(super) async fn remember_start(
    client: &Client,
    admitted: &DlqReplay,
    pipeline: Option<&RetryPipeline>,
) -> Result<(), WriteError> {
    let record = FinishedReplay::at_start(admitted, pipeline);
    if !admitted.is_automatic() && is_new(add(client, admitted, record.clone()).await)? {
        log(admitted, &record, "the audit record of a replay that starts");
    }
    Ok(())
}

/// Idempotent.
pub(super) async fn remember_end(
    client: &Client,
    replay: &DlqReplay,
    pipeline: Option<&RetryPipeline>,
) -> Result<(), WriteError> {
    let Some(record) = FinishedReplay::of(replay, pipeline) else { return Ok(()) };
    // A mistyped name of a pipeline must not leave an object behind.
    let has_pipeline = pipeline.is_some() || replay.plan().is_some();
    if !has_pipeline || is_new(add(client, replay, record.clone()).await)? {
        log(replay, &record, "the audit record of a finished replay");
    }
    Ok(())
}

/// What earlier replays with the same operation have moved out of the same queue. The replays that still exist have more
/// names than their records.
pub(super) async fn moved_before(replay: &DlqReplay, context: &Context) -> Result<MovedNames, WriteError> {
    let spec = &replay.spec;
    let api: Api<ReplayHistory> =
        Api::namespaced(context.client.clone(), &replay.namespace().unwrap_or_default());
    let history = match written(api.get_opt(&spec.pipeline_ref.name)).await {
        Err(error) if error.is_permanent() => None,
        history => history?,
    };
    let records = history.into_iter().flat_map(|history| history.spec.replays);
    let records =
        records.filter(|record| record.operation == spec.operation() && record.from == json!(spec.from()));
    let is_alike = |other: &&DlqReplay| {
        other.namespace() == replay.namespace()
            && other.spec.pipeline_ref == spec.pipeline_ref
            && other.spec.operation() == spec.operation()
            && other.spec.from() == spec.from()
    };
    let stored = context.replays.all();
    let existing = decoded(&stored).into_iter().filter(is_alike).flat_map(DlqReplay::moved_names);
    Ok(records.flat_map(|record| record.moved_names).chain(existing).collect())
}

/// A history that can't be written, as with the CRDs and roles of earlier versions, must not block its pipeline. The log
/// then has the only record.
fn is_new(added: Result<bool, WriteError>) -> Result<bool, WriteError> {
    match added {
        Err(error) if error.is_permanent() => {
            tracing::warn!(%error, "the operator can't write a ReplayHistory: apply the CRDs and roles of this version");
            Ok(true)
        }
        added => added,
    }
}

fn log(replay: &DlqReplay, record: &FinishedReplay, message: &str) {
    let namespace = replay.namespace();
    let pipeline = &replay.spec.pipeline_ref.name;
    tracing::info!(namespace, pipeline, record = %json!(record), "{message}");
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
