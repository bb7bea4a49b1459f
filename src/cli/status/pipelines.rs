//! The pipelines and the open replays of a cluster.

use std::fmt::Write as _;

use kube::ResourceExt;
use serde::Serialize;
use serde_json::json;

use super::{StatusArguments, StatusCommandError, count};
use crate::actions::{list, overview};
use crate::api::conditions::PipelineCondition;
use crate::api::{DlqReplay, RecoveryState, RecoveryStatus, RetryPipeline};
use crate::cli::CommandOutcome;
use crate::cli::escape::clean;
use crate::cli::suggested_command::SuggestedCommand;

/// The state of a resource whose current spec the operator has not reported on yet.
const PENDING: &str = "Pending";

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct PipelineStatusRow {
    namespace: String,
    name: String,
    dead_letters: Option<i64>,
    state: String,
    top_cause: Option<String>,
    recovery: Option<RecoveryStatus>,
    /// Set if no operator has updated `recovery` in time.
    #[serde(skip_serializing_if = "Option::is_none")]
    recovery_out_of_date: Option<String>,
    retries_paused: bool,
}

#[derive(Serialize)]
struct ReplayStatusRow {
    namespace: String,
    name: String,
    moved: i64,
    state: String,
    pipeline: String,
}

pub(super) async fn show(arguments: &StatusArguments) -> Result<CommandOutcome, StatusCommandError> {
    let cluster = arguments.cluster.connect().await.map_err(StatusCommandError::Cluster)?;
    let lists = match arguments.cluster.namespace {
        Some(_) => tokio::try_join!(list::in_namespace(&cluster), list::in_namespace(&cluster)),
        None => tokio::try_join!(list::everywhere(&cluster), list::everywhere(&cluster)),
    };
    let (mut pipelines, mut replays) = lists.map_err(StatusCommandError::ListResources)?;
    overview::sort_worst_first(&mut pipelines);
    overview::retain_open(&mut replays);
    let next = next_steps(arguments, &pipelines, &replays);
    let pipelines: Vec<_> = pipelines.iter().map(pipeline_row).collect();
    let replays: Vec<_> = replays.iter().map(replay_row).collect();
    let value = json!({"pipelines": pipelines, "replays": replays});
    Ok(arguments.output.print(&value, &(tables(arguments, pipelines, replays) + &next)))
}

fn pipeline_row(pipeline: &RetryPipeline) -> PipelineStatusRow {
    let status = pipeline.status.as_ref();
    let mut conditions = status.iter().flat_map(|status| &status.conditions);
    let state = match conditions.find(|condition| condition.type_ == PipelineCondition::Ready.as_str()) {
        _ if pipeline.spec.suspend => "Suspended",
        _ if pipeline.is_ready() => "Ready",
        Some(ready) if ready.status != "True" => &ready.reason,
        _ => PENDING,
    };
    PipelineStatusRow {
        namespace: pipeline.namespace().unwrap_or_default(),
        name: pipeline.name_any(),
        dead_letters: overview::dead_letters(pipeline),
        state: clean(state),
        top_cause: status.and_then(|status| status.dead_letters.as_ref()?.top_cause.as_deref()).map(clean),
        recovery: pipeline.recovery_status().cloned(),
        recovery_out_of_date: pipeline
            .recovery_status()
            .and_then(|status| status.staleness(jiff::Timestamp::now())),
        retries_paused: pipeline.has_paused_retries(),
    }
}

/// `None` if recovery has nothing to report.
fn recovery_row(row: &PipelineStatusRow) -> Option<[String; 5]> {
    let recovery = row.recovery.as_ref()?;
    let age = if row.recovery_out_of_date.is_some() { ", out of date" } else { "" };
    let state = format!("{:?} ({}){age}", recovery.state, recovery.reason);
    let retries = if row.retries_paused { "paused" } else { "on" }.to_owned();
    (recovery.state != RecoveryState::Idle || recovery.given_up > Some(0) || row.retries_paused)
        .then(|| [row.namespace.clone(), row.name.clone(), count(recovery.given_up), state, retries])
}

/// What recovery does next, and what it needs from the user.
fn recovery_notes(row: &PipelineStatusRow) -> Vec<String> {
    let Some(recovery) = &row.recovery else { return Vec::new() };
    let next = (recovery.state != RecoveryState::Idle && recovery.reason != "GivenUp")
        .then(|| recovery.message.clone());
    let mut notes = Vec::from_iter(row.recovery_out_of_date.clone().or(next));
    notes.extend(recovery.overload.iter().map(ToString::to_string));
    notes.extend(recovery.given_up_because.iter().map(ToString::to_string));
    notes.iter().map(|note| format!("{}/{}: {}\n", row.namespace, row.name, clean(note))).collect()
}

fn replay_row(replay: &DlqReplay) -> ReplayStatusRow {
    ReplayStatusRow {
        namespace: replay.namespace().unwrap_or_default(),
        name: replay.name_any(),
        moved: replay.progress().map_or(0, |progress| progress.replayed),
        state: replay.phase().map_or(PENDING, |phase| phase.as_str()).to_owned(),
        pipeline: replay.spec.pipeline_ref.name.clone(),
    }
}

fn tables(
    arguments: &StatusArguments,
    pipelines: Vec<PipelineStatusRow>,
    replays: Vec<ReplayStatusRow>,
) -> String {
    let recoveries: Vec<_> = pipelines.iter().filter_map(recovery_row).collect();
    let notes: String = pipelines.iter().flat_map(recovery_notes).collect();
    let rows = pipelines.into_iter().map(|row| {
        [row.namespace, row.name, count(row.dead_letters), row.state, row.top_cause.unwrap_or_default()]
    });
    let mut out = match rows.len() {
        0 => "No pipeline was found. `redrive status --broker URI` lists a broker's dead-letter queues.\n"
            .to_owned(),
        _ => arguments.table(["NAMESPACE", "PIPELINE", "DEAD LETTERS", "STATE", "TOP CAUSE"], rows),
    };
    if !recoveries.is_empty() {
        let head = ["NAMESPACE", "PIPELINE", "GIVEN UP", "RECOVERY", "RETRIES"];
        let _ = write!(out, "\n{}", arguments.table(head, recoveries.into_iter()));
    }
    if !notes.is_empty() {
        let _ = write!(out, "\n{notes}");
    }
    if !replays.is_empty() {
        let rows = replays
            .into_iter()
            .map(|row| [row.namespace, row.name, count(Some(row.moved)), row.state, row.pipeline]);
        let _ = write!(
            out,
            "\n{}",
            arguments.table(["NAMESPACE", "OPEN REPLAY", "MOVED", "STATE", "PIPELINE"], rows)
        );
    }
    out
}

fn next_steps(arguments: &StatusArguments, pipelines: &[RetryPipeline], replays: &[DlqReplay]) -> String {
    let broken = pipelines.iter().find(|one| !one.is_ready() && !one.spec.suspend);
    let filled = pipelines.iter().find(|one| overview::dead_letters(one) > Some(0));
    let waiting = replays.iter().find(|one| overview::is_awaiting_approval(one));
    let steps = [
        ("See why the pipeline is not Ready", "check", broken.map(|one| &one.metadata)),
        ("See why the messages have failed", "inspect", filled.map(|one| &one.metadata)),
        ("Review the replay", "approve", waiting.map(|one| &one.metadata)),
    ];
    let steps = steps.into_iter().filter_map(|(purpose, verb, resource)| {
        let mut cluster = arguments.cluster.clone();
        cluster.namespace.clone_from(&resource?.namespace);
        let command = SuggestedCommand::new(&[verb, resource?.name.as_ref()?]).with(cluster.flags());
        Some(format!("\n{purpose}:\n{}", command.to_block()))
    });
    steps.collect()
}
