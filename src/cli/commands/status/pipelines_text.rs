//! The overview of a cluster as text.

use std::fmt::Write as _;

use jiff::Timestamp;
use kube::ResourceExt;
use redrive_dead_letter::words::BrokerWords;
use redrive_resources::conditions::PipelineCondition;
use redrive_resources::{DlqReplay, RecoveryState, RetryPipeline};

use super::StatusArguments;
use super::text::{
    QueueCauses, cause_table, collection_notes, count, depth, estimate_note, notes, queue_table, sparkline,
};
use crate::actions::overview::recovery_label::recovery_label;
use crate::actions::overview::{
    DeadLetterOverview, OmissionReasons, PipelineRow, QueueOverviewRow, full_name, is_awaiting_approval,
};
use crate::cli::render::suggested_command::SuggestedCommand;

/// The state of a resource whose current spec the operator has not reported on yet.
const PENDING: &str = "Pending";

pub(super) fn to_text(arguments: &StatusArguments, overview: &DeadLetterOverview) -> String {
    let DeadLetterOverview { now, pipelines, queues, replays, .. } = overview;
    let head =
        ["NAMESPACE", "PIPELINE", "DEAD LETTERS", "GROWTH", "LAST 10 MIN", "RETRYING", "AS OF", "STATE"];
    let first = match pipelines.len() {
        0 => "No pipeline was found.\n".to_owned(),
        _ => arguments.table(head, pipelines.iter().map(|row| pipeline_cells(row, *now))),
    };
    let causes = Vec::from_iter(pipelines.iter().map(|row| QueueCauses {
        name: full_name(&row.pipeline),
        retrying: row.retrying.unwrap_or(0),
        recent_errors: &row.recent_errors,
        failure_loop: row.pipeline.failure_loop(),
        list: row.causes.as_ref(),
    }));
    let recoveries = pipelines.iter().filter_map(|row| recovery_cells(&row.pipeline));
    let expiries = pipelines
        .iter()
        .filter_map(|row| Some([row.pipeline.namespace()?, row.pipeline.name_any(), row.expiry_bound()?]));
    let mut sections = vec![
        first,
        arguments.table(["NAMESPACE", "PIPELINE", "NEXT EXPIRY"], expiries),
        queue_table(arguments, "DLQ WITHOUT A PIPELINE", queues, *now, BrokerWords::COMMON),
        cause_table(arguments, ["PIPELINE", "MESSAGES"], &causes, *now)
            + &notes(pipelines.iter().flat_map(release_notes)),
        collection_notes(arguments, overview),
        arguments.table(["NAMESPACE", "PIPELINE", "GIVEN UP", "RECOVERY", "RETRIES"], recoveries),
        notes(pipelines.iter().flat_map(|row| recovery_notes(&row.pipeline, *now))),
        arguments.table(
            ["NAMESPACE", "OPEN REPLAY", "MOVED", "STATE", "PIPELINE"],
            replays.iter().map(replay_cells),
        ),
        notes(
            cause_notes(pipelines)
                .into_iter()
                .chain(estimate_note(overview))
                .chain(overview.omissions.iter().cloned()),
        ),
    ];
    sections.retain(|section| !section.is_empty());
    sections.join("\n") + &next_steps(arguments, overview) + &steps_without_pipeline(arguments, overview)
}

pub(super) fn pipeline_state(pipeline: &RetryPipeline) -> &str {
    let mut conditions = pipeline.status.iter().flat_map(|status| &status.conditions);
    match conditions.find(|condition| condition.type_ == PipelineCondition::Ready.as_str()) {
        _ if pipeline.spec.suspend => "Suspended",
        _ if pipeline.is_ready() => "Ready",
        Some(ready) if ready.status != "True" => &ready.reason,
        _ => PENDING,
    }
}

pub(super) fn replay_state(replay: &DlqReplay) -> &'static str {
    replay.phase().map_or(PENDING, |phase| phase.as_str())
}

fn pipeline_cells(row: &PipelineRow, now: Timestamp) -> [String; 8] {
    let shared = match row.shared_total {
        Some(_) if row.is_own_share => format!(" of {} shared", count(row.shared_total)),
        Some(_) => " shared".to_owned(),
        None => String::new(),
    };
    [
        row.pipeline.namespace().unwrap_or_default(),
        row.pipeline.name_any(),
        depth(row.dead_letters, row.is_approximate()) + &shared,
        row.trend.growth.to_string(),
        sparkline(&row.trend.depths),
        count(row.retrying.ok().map(u64::cast_signed)),
        row.age.describe(now),
        pipeline_state(&row.pipeline).to_owned() + if row.is_failing() { ", failing" } else { "" },
    ]
}

/// The causes that are still failing and have begun soon after a release, and a rollout that delays replays.
fn release_notes(row: &PipelineRow) -> Vec<String> {
    let dead = row.causes.iter().flat_map(|list| &list.causes).filter(|line| !line.activity.has_ended());
    let dead = Vec::from_iter(dead.map(|line| &line.row));
    let retrying = row.recent_errors.iter().filter(|one| dead.iter().all(|known| known.id != one.id));
    let after_release = dead.iter().copied().chain(retrying).filter_map(|cause| {
        Some(format!(
            "{} was first seen {}",
            cause.id,
            row.pipeline.describe_release_before(cause.period.first_seen)?
        ))
    });
    let consumers = row.pipeline.consumer_status().filter(|status| status.delays_replays);
    let rolling = consumers.and_then(|status| {
        Some(format!("{} is rolling out", status.describe_rollout(status.rollouts.len().checked_sub(1)?)))
    });
    after_release.chain(rolling).map(|note| format!("{}: {note}.", full_name(&row.pipeline))).collect()
}

fn cause_notes(pipelines: &[PipelineRow]) -> Vec<String> {
    let mut reasons = OmissionReasons::default();
    for row in pipelines {
        if let Some(why) = &row.why_not_read {
            reasons.add(full_name(&row.pipeline), why.clone());
        }
    }
    reasons.to_sentences("No current causes for")
}

/// `None` if recovery has nothing to report.
fn recovery_cells(pipeline: &RetryPipeline) -> Option<[String; 5]> {
    let recovery = pipeline.recovery_status()?;
    let state = recovery_label(recovery).to_owned();
    let is_paused = pipeline.has_paused_retries();
    let retries = match is_paused {
        _ if !pipeline.spec.broker.has_topology() => "-".to_owned(),
        true => "paused".to_owned(),
        false => "on".to_owned(),
    };
    let namespace = pipeline.namespace().unwrap_or_default();
    (recovery.state != RecoveryState::Idle || recovery.given_up > Some(0) || is_paused)
        .then(|| [namespace, pipeline.name_any(), count(recovery.given_up), state, retries])
}

/// What recovery does next, and what it needs from the user.
fn recovery_notes(pipeline: &RetryPipeline, now: Timestamp) -> Vec<String> {
    let Some(recovery) = pipeline.recovery_status() else { return Vec::new() };
    let next = (recovery.state != RecoveryState::Idle && recovery.reason != "GivenUp")
        .then(|| recovery.message.clone());
    let mut notes = Vec::from_iter(recovery.staleness(now).or(next));
    notes.extend(recovery.overload.iter().map(ToString::to_string));
    notes.extend(recovery.given_up_because.iter().map(ToString::to_string));
    notes.iter().map(|note| format!("{}: {note}", full_name(pipeline))).collect()
}

fn replay_cells(replay: &DlqReplay) -> [String; 5] {
    [
        replay.namespace().unwrap_or_default(),
        replay.name_any(),
        count(Some(replay.progress().map_or(0, |progress| progress.replayed))),
        replay_state(replay).to_owned(),
        replay.spec.pipeline_ref.name.clone(),
    ]
}

fn next_steps(arguments: &StatusArguments, overview: &DeadLetterOverview) -> String {
    let broken = overview.pipelines.iter().find(|row| !row.pipeline.is_ready() && !row.pipeline.spec.suspend);
    let filled =
        overview.pipelines.iter().find(|row| row.dead_letters > Some(0) || row.retrying.unwrap_or(0) > 0);
    let looping = overview.pipelines.iter().find(|row| row.pipeline.failure_loop().is_some());
    let waiting = overview.replays.iter().find(|one| is_awaiting_approval(one));
    let steps = [
        ("See why the pipeline is not Ready", "check", broken.map(|row| &row.pipeline.metadata)),
        ("See what the consumers must change", "check", looping.map(|row| &row.pipeline.metadata)),
        ("See why the messages have failed", "inspect", filled.map(|row| &row.pipeline.metadata)),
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

fn steps_without_pipeline(arguments: &StatusArguments, overview: &DeadLetterOverview) -> String {
    let shown = overview.queues.iter().take(arguments.max_rows());
    let mut out = String::new();
    for row in shown.filter(|row| row.queue.messages != Some(0)) {
        if out.is_empty() {
            out.push_str("\nInspect a queue without a pipeline, with your own broker user:\n");
        }
        out += &inspect_command(row).to_block();
    }
    if let Some(row) = overview.queues.iter().find(|row| !row.queue.vhost.is_empty()) {
        let command = SuggestedCommand::new(&["import", "--external"])
            .with([("--broker", &row.broker), ("--vhost", &row.queue.vhost)]);
        let _ = write!(out, "\nWrite pipelines for the existing queues:\n{}", command.to_block());
    }
    out
}

pub(super) fn inspect_command(row: &QueueOverviewRow) -> SuggestedCommand {
    let flags = [("--broker", &row.broker), ("--vhost", &row.queue.vhost), ("--queue", &row.queue.name)];
    SuggestedCommand::new(&["inspect"]).with(flags.into_iter().filter(|(_, value)| !value.is_empty()))
}
