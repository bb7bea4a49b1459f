//! Reads the facts of a replay.

use super::approval::ApprovalState;
use super::line::Turn;
use super::released_records::ReleasedHashes;
use super::{originals, replay_history};
use k8s_openapi::jiff::Timestamp;
use kube::{Api, ResourceExt};
use redrive_resources::{DlqReplay, Time};
use redrive_resources::{ReplayPlan, RetryPipeline};
use redrive_topology::finding_code::FindingCode;

use super::decision::current_plan;
use super::facts::ReplayFacts;
use super::{ReplayError, approval, decoded, finalizer, line, refusal, resolve, uid};
use crate::controller::Context;
use crate::controller::api_server::{WriteError, written};

/// Reads the replay again, and the facts that its stage depends on.
pub(super) async fn gather<'a>(
    seen: &DlqReplay,
    context: &'a Context,
) -> Result<ReplayFacts<'a>, ReplayError> {
    let mut facts =
        ReplayFacts::new(latest(seen, context).await?, &context.replays.settings, Timestamp::now());
    let replay = &facts.replay;
    if !finalizer::has(replay) {
        return Ok(facts);
    }
    if replay.summary().is_some() {
        facts.pipeline = resolve::pipeline(replay, context).await?;
    } else if replay.admission().is_some() {
        while_running(&mut facts, context).await?;
    } else if replay.spec.cancel {
        facts.pipeline = resolve::pipeline(replay, context).await?;
    } else if replay.metadata.deletion_timestamp.is_none() {
        // A replay whose facts can't be read must not keep the others waiting.
        before_start(&mut facts, context).await.inspect_err(|_| context.replays.claims.release(seen))?;
    }
    Ok(facts)
}

async fn before_start(facts: &mut ReplayFacts<'_>, context: &Context) -> Result<(), ReplayError> {
    let replays = &context.replays;
    let replay = &facts.replay;
    let stored = replays.all();
    let all = decoded(&stored);
    facts.planning = replays.plans.state(&uid(replay));
    // The turn is read first. If this replay has it, the history has the record of the previous replay, and the budget
    // is exact.
    facts.turn = replays.claims.turn(replay, &all);
    facts.plan_turn = replays.claims.plan_turn(replay, &all);
    facts.pipeline = resolve::pipeline(replay, context).await?;
    let Ok(pipeline) = refusal::usable_pipeline(replay, facts.pipeline.as_ref()) else { return Ok(()) };
    facts.finished.history = replay_history::read(&context.client, replay).await?;
    facts.reserved_budget =
        line::reserved_budget(replay, &all, |other| facts.finished.has_run(other, pipeline));
    facts.beyond_grants = resolve::beyond_grants(replay, pipeline, context).await?;
    match current_plan(facts, pipeline) {
        None => facts.finished.released = ReleasedHashes::read(context).await?,
        Some(plan) if approval::state(facts, pipeline, plan).needs_verification() => {
            facts.unverifiable = resolve::unverifiable(replay, Time(facts.now), pipeline, context).await?;
        }
        Some(_) => {}
    }
    if let Some(plan) =
        current_plan(facts, pipeline).filter(|plan| needs_originals_check(facts, pipeline, plan))
    {
        facts.originals_obstacle = Box::pin(originals::find_obstacle(replay, pipeline, plan, context)).await;
    }
    Ok(())
}

/// Whether the replay needs copies and could start now. A fresh plan has just made the check.
fn needs_originals_check(facts: &ReplayFacts<'_>, pipeline: &RetryPipeline, plan: &ReplayPlan) -> bool {
    let spec = &facts.replay.spec;
    let is_checked = facts.planning.is_fresh && facts.replay.finding(FindingCode::OriginalsKept).is_some();
    let is_due = !spec.dry_run && !spec.suspend && !matches!(facts.turn, Turn::Taken { .. });
    // The plan of an earlier version can lack the place, which the check then declares.
    plan.facts().originals.as_ref().is_none_or(|originals| originals.is_required)
        && is_due
        && !is_checked
        && matches!(approval::state(facts, pipeline, plan), ApprovalState::Given(_))
}

async fn while_running(facts: &mut ReplayFacts<'_>, context: &Context) -> Result<(), ReplayError> {
    facts.pipeline = resolve::pipeline(&facts.replay, context).await?;
    if let Some(pipeline) = &facts.pipeline {
        // Grants that can't be read count as unchanged.
        facts.beyond_grants =
            resolve::beyond_grants(&facts.replay, pipeline, context).await.unwrap_or_default();
    }
    facts.worker = context.replays.workers.state(&facts.replay).await?;
    if !facts.worker.is_running() {
        // The worker may have reported its outcome since the first read.
        facts.replay = latest(&facts.replay, context).await?;
    }
    Ok(())
}

/// The resource as the API server has it now. The watch's store may lack the operator's last write.
async fn latest(seen: &DlqReplay, context: &Context) -> Result<DlqReplay, WriteError> {
    let api: Api<DlqReplay> = Api::namespaced(context.client.clone(), &seen.namespace().unwrap_or_default());
    let found = written(api.get(&seen.name_any())).await?;
    if found.metadata.uid == seen.metadata.uid { Ok(found) } else { Err(WriteError::Gone) }
}
