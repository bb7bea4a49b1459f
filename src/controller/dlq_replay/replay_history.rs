//! Records each replay in its pipeline's `ReplayHistory`, and in the operator's log.
//!
//! A history keeps the users' replays apart from its last replays, so that automatic replays can't displace them.

use super::finished_replays;
use kube::api::PostParams;
use kube::{Api, Client, ResourceExt};
use redrive_replay::selection::unmatched::MovedNames;
use redrive_resources::replay_history::ReplayHistorySpec;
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
    if !admitted.is_automatic()
        && update(client, admitted, |history| history.add(record.clone())).await?.is_some()
    {
        log(admitted, &record, "the audit record of a replay that starts");
    }
    Ok(())
}

/// Records an ended replay, with its hash and its part of the budget. Returns the history if it has changed.
pub(super) async fn remember_end(
    client: &Client,
    replay: &DlqReplay,
    pipeline: Option<&RetryPipeline>,
) -> Result<Option<ReplayHistorySpec>, WriteError> {
    let Some(record) = FinishedReplay::of(replay, pipeline) else { return Ok(None) };
    let has_run = finished_replays::counts_as_run(replay);
    let mut is_new = true;
    let add = |history: &mut ReplayHistorySpec| {
        is_new = history.add(record.clone());
        let is_new_run = has_run
            && history.add_run(replay.run_hash(), finished_replays::unapproved_moves(replay, pipeline));
        is_new || is_new_run
    };
    // A mistyped name of a pipeline must not leave an object behind.
    let history = match pipeline.is_some() || replay.plan().is_some() {
        true => update(client, replay, add).await?,
        false => None,
    };
    if is_new {
        log(replay, &record, "the audit record of a finished replay");
    }
    Ok(history)
}

/// Empty if the replay's pipeline has none yet.
pub(super) async fn read(client: &Client, replay: &DlqReplay) -> Result<ReplayHistorySpec, WriteError> {
    let found = written(api(client, replay).get_opt(&replay.spec.pipeline_ref.name)).await?;
    Ok(found.map(|history| history.spec).unwrap_or_default())
}

fn api(client: &Client, replay: &DlqReplay) -> Api<ReplayHistory> {
    Api::namespaced(client.clone(), &replay.namespace().unwrap_or_default())
}

/// What earlier replays with the same operation have moved out of the same queue. The replays that still exist have more
/// names than their records.
pub(super) fn moved_before(replay: &DlqReplay, history: &ReplayHistorySpec, context: &Context) -> MovedNames {
    let spec = &replay.spec;
    let records = history.replays.iter();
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
    records.flat_map(|record| record.moved_names.clone()).chain(existing).collect()
}

fn log(replay: &DlqReplay, record: &FinishedReplay, message: &str) {
    let namespace = replay.namespace();
    let pipeline = &replay.spec.pipeline_ref.name;
    tracing::info!(namespace, pipeline, record = %json!(record), "{message}");
}

/// `change` returns whether it has changed the history, and so does this function. A concurrent write is a conflict, after
/// which the replay is reconciled again.
async fn update(
    client: &Client,
    replay: &DlqReplay,
    change: impl FnOnce(&mut ReplayHistorySpec) -> bool,
) -> Result<Option<ReplayHistorySpec>, WriteError> {
    let api = api(client, replay);
    let name = &replay.spec.pipeline_ref.name;
    let found = written(api.get_opt(name)).await?;
    let exists = found.is_some();
    let mut history = found.unwrap_or_else(|| ReplayHistory::new(name, Default::default()));
    if !change(&mut history.spec) {
        return Ok(None);
    }
    let written = match exists {
        true => written(api.replace(name, &PostParams::default(), &history)).await,
        false => written(api.create(&PostParams::default(), &history)).await,
    };
    match written {
        // A namespace that is being deleted takes no new object, and its replays must not keep it.
        Err(error) if error.is_permanent() && replay.metadata.deletion_timestamp.is_some() => {
            Ok(Some(history.spec))
        }
        written => written.map(|_| Some(history.spec)),
    }
}
