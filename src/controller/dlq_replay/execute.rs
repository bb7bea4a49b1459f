//! Carries out the step that the decision has chosen.

use super::{overdue_originals, record_limit};
use crate::controller::patch_status::{patch_status, set};
use serde_json::json;
use std::sync::Arc;
use std::time::Duration;

use kube::ResourceExt;
use redrive_dead_letter::words::BrokerWords;
use redrive_resources::conditions::{ReplayReason, now};
use redrive_resources::{Admission, DlqReplay};
use redrive_topology::formatting::counted;
use redrive_worker::plan::NewPlan;

use super::approval::Allowance;
use super::conditions::ReplayConditionUpdate;
use super::facts::ReplayFacts;
use super::make_plan::{lock_between_rounds, make_plan};
use super::step::ReplayStep;
use super::update_status::{conclude, save};
use super::{ReplayError, decoded, finalizer, finished_replays, replay_history, resolve, uid};
use crate::controller::Context;
use crate::controller::api_server::WriteError;
use crate::controller::events::EventKind;
use crate::controller::retry_pipeline::replay_endpoint;
use crate::kubernetes::replay::WorkerInput;

/// The delay before the next decision; `None` waits for a change.
pub(super) type Recheck = Option<Duration>;

const AT_ONCE: Recheck = Some(Duration::ZERO);
const WHILE_STOPPING: Recheck = Some(Duration::from_secs(1));
const WHILE_WORKING: Recheck = Some(Duration::from_secs(5));
/// A fallback: a finished plan triggers a reconciliation itself.
const WHILE_PLANNING: Recheck = Some(Duration::from_secs(30));

pub(super) async fn execute(
    step: ReplayStep,
    facts: &ReplayFacts<'_>,
    context: &Arc<Context>,
) -> Result<Recheck, ReplayError> {
    let words = facts.capabilities().words;
    let replay = &facts.replay;
    let replays = &context.replays;
    let client = &context.client;
    match step {
        ReplayStep::AddFinalizer => drop(finalizer::add(client, replay).await?),
        ReplayStep::TakeTurn => replays.claims.claim(replay, &decoded(&replays.all())),
        ReplayStep::Plan(update) => {
            save(replay, &update, context, |status| status.accepted = status.accepted.take().or(Some(now())))
                .await?;
            start_plan(facts, context);
            return Ok(WHILE_PLANNING);
        }
        ReplayStep::SavePlan(plan) => save_plan(replay, *plan, context, words).await?,
        ReplayStep::DropPlan => drop_plan(replay, context).await?,
        ReplayStep::Wait(update, recheck) => {
            replays.plans.on_wait(&uid(replay));
            replays.claims.release(replay);
            save(replay, &update, context, |_| ()).await?;
            return Ok(recheck);
        }
        ReplayStep::Reverify => {
            let update =
                ReplayConditionUpdate::waiting(ReplayReason::AwaitingApproval, "an approval is required");
            save(replay, &update, context, |status| status.reverified = Some(now())).await?;
        }
        ReplayStep::Admit(allowance) => admit(allowance, facts, context).await?,
        ReplayStep::MarkAsRun => drop(finalizer::mark_as_run(client, replay).await?),
        ReplayStep::RunWorker(update) => return run_worker(&update, facts, context).await,
        ReplayStep::AdoptRun(kills) => adopt_run(Some(kills), facts, context).await?,
        ReplayStep::Resume => adopt_run(None, facts, context).await?,
        ReplayStep::PauseUntilEdit(update) => {
            save(replay, &update, context, |status| status.killed_generation = replay.metadata.generation)
                .await?;
        }
        ReplayStep::StopWorker if replays.workers.stop(replay).await? => {}
        ReplayStep::StopWorker => return Ok(WHILE_STOPPING),
        ReplayStep::ReplaceWorker(update) => {
            save(replay, &update, context, |_| ()).await?;
            replays.workers.stop(replay).await?;
            return Ok(WHILE_STOPPING);
        }
        ReplayStep::End(update) => end(&update, facts, context).await?,
        ReplayStep::CleanUp => return clean_up(facts, context).await,
        ReplayStep::Remember => {
            write_records(facts, context).await?;
            finalizer::mark_as_run(client, replay).await?;
        }
        ReplayStep::KeepPlan(recheck) => {
            write_records(facts, context).await?;
            replays.claims.release(replay);
            return Ok(recheck);
        }
        ReplayStep::Delete => finalizer::delete(client, replay).await?,
        ReplayStep::Idle(recheck) => return Ok(recheck),
    }
    Ok(AT_ONCE)
}

async fn drop_plan(replay: &DlqReplay, context: &Arc<Context>) -> Result<(), ReplayError> {
    let text = "no user has reviewed the plan, so it is made again for the start";
    let update = ReplayConditionUpdate::waiting(ReplayReason::Planning, text);
    save(replay, &update, context, |status| status.plan = None).await?;
    Ok(())
}

fn start_plan(facts: &ReplayFacts<'_>, shared: &Arc<Context>) {
    let Some(pipeline) = facts.pipeline.clone() else { return };
    let replay = facts.replay.clone();
    let context = shared.clone();
    let failed_before = facts.planning.failed.is_some();
    let lock = Box::pin(lock_between_rounds(replay.clone(), pipeline.clone(), context.clone()));
    let make =
        async move |locked, stop| make_plan(&replay, &pipeline, &context, locked, failed_before, &stop).await;
    // An attempt that was running when the facts were read may have ended since. The next decision gets its result.
    if !facts.planning.is_running {
        shared.replays.plans.start(uid(&facts.replay), lock, make, shared.replays.wake(&facts.replay));
    }
}

async fn save_plan(
    replay: &DlqReplay,
    NewPlan { mut shown, messages }: NewPlan,
    context: &Context,
    words: BrokerWords,
) -> Result<(), WriteError> {
    if let Some(messages) = messages.filter(|messages| messages.count() > 0 && !replay.spec.dry_run) {
        context.replays.stored_plans.save(replay, &mut shown, &messages, words).await?;
    }
    let update = ReplayConditionUpdate::waiting(ReplayReason::Planning, "the plan is complete");
    save(replay, &update, context, |status| status.plan = Some(shown)).await?;
    context.replays.plans.on_saved(&uid(replay));
    Ok(())
}

/// No user reads the plan of an automatic replay, so the pipeline gets its warning as an event.
async fn end(
    update: &ReplayConditionUpdate,
    facts: &ReplayFacts<'_>,
    context: &Context,
) -> Result<(), WriteError> {
    let replay = &facts.replay;
    conclude(replay, update, context).await?;
    let outdated = replay.progress().and_then(|progress| progress.replayed_outdated);
    if let Some((pipeline, count)) = facts.pipeline.as_ref().zip(outdated).filter(|_| replay.is_automatic()) {
        let note = format!(
            "the replay {} has moved {} just after a newer record with the same key had arrived: its result names the newer records",
            replay.name_any(),
            counted(count, "record")
        );
        context
            .events
            .publish(pipeline, EventKind::Warning, "OutdatedRecordsReplayed", "Recover", &note)
            .await;
    }
    Ok(())
}

async fn admit(allowance: Allowance, facts: &ReplayFacts<'_>, context: &Context) -> Result<(), WriteError> {
    let marked = finalizer::mark_as_run(&context.client, &facts.replay).await?;
    let admission = Admission { by: allowance.by, max_messages: allowance.max_messages, time: now() };
    let mut admitted = marked.clone();
    admitted.status.get_or_insert_default().admission = Some(admission.clone());
    replay_history::remember_start(&context.client, &admitted, facts.pipeline.as_ref()).await?;
    let update = allowance.shown_in(ReplayConditionUpdate::starting(), facts.capabilities().words);
    save(&marked, &update, context, |status| status.admission = Some(admission)).await
}

/// Ensures that a worker runs. A failure is shown in the conditions only if no worker can run.
async fn run_worker(
    update: &ReplayConditionUpdate,
    facts: &ReplayFacts<'_>,
    context: &Context,
) -> Result<Recheck, ReplayError> {
    let started = ensure_worker(facts, context).await;
    let prevents_start =
        |error: &ReplayError| matches!(error, ReplayError::Job(error) if error.prevents_start());
    let failure = started.as_ref().err().filter(|error| !facts.worker.is_running() || prevents_start(error));
    let paused =
        failure.map(|error| ReplayConditionUpdate::paused(format!("no worker can be started: {error}")));
    save(&facts.replay, paused.as_ref().unwrap_or(update), context, |_| ()).await?;
    started.map(|()| WHILE_WORKING)
}

async fn ensure_worker(facts: &ReplayFacts<'_>, context: &Context) -> Result<(), ReplayError> {
    let replay = &facts.replay;
    let replays = &context.replays;
    let Some(pipeline) = &facts.pipeline else { return Ok(()) };
    let input = WorkerInput {
        client: context.client.clone(),
        namespace: replay.namespace().unwrap_or_default(),
        name: replay.name_any(),
        uid: uid(replay),
        messages: replays.stored_plans.load(replay).await?,
        endpoint: replay_endpoint(pipeline, context, false).await?,
        guard: replays.guard.clone(),
        stream: resolve::stream(context).await?,
        print_records: replays.settings.print_records,
        memory: replays.settings.memory,
    };
    Ok(replays.workers.ensure(replay, input, replays.wake(replay)).await?)
}

/// Makes this process responsible for a run whose worker was killed, so that the kill is counted once.
async fn adopt_run(kills: Option<i64>, facts: &ReplayFacts<'_>, context: &Context) -> Result<(), WriteError> {
    save(&facts.replay, &ReplayConditionUpdate::starting(), context, |status| {
        status.operator_kills = kills;
        status.killed_generation = None;
    })
    .await?;
    if let Some(tasks) = context.replays.workers.in_process() {
        tasks.adopt(uid(&facts.replay));
    }
    Ok(())
}

/// Writes what keeps a replay that has ended from running again, and charges its pipeline's budget. Idempotent.
async fn write_records(facts: &ReplayFacts<'_>, context: &Arc<Context>) -> Result<(), WriteError> {
    let replay = &facts.replay;
    context.replays.plans.forget(&uid(replay));
    let history = replay_history::remember_end(&context.client, replay, facts.pipeline.as_ref()).await?;
    let Some((history, pipeline)) = history.zip(facts.pipeline.as_ref()) else { return Ok(()) };
    let own = history.replays.iter().filter(|record| record.uid == uid(replay));
    overdue_originals::schedule(
        pipeline,
        own.filter_map(|record| history.blocked_expiry(record, facts.now)),
        context,
    );
    if replay.progress().is_some_and(|progress| progress.recorded.is_some()) {
        tokio::spawn(record_limit::enforce(context.clone()));
    }
    if finished_replays::counts_as_run(replay) {
        finished_replays::mark_on_broker(history.run_hashes(), pipeline, context).await;
    }
    Ok(())
}

/// Lets the pipeline's readers know that its queues have changed.
async fn announce_end(facts: &ReplayFacts<'_>, context: &Context) -> Result<(), WriteError> {
    let replay = &facts.replay;
    let summary = replay.summary().filter(|_| replay.admission().is_some() && !replay.is_automatic());
    let Some((summary, pipeline)) = summary.zip(facts.pipeline.as_ref()) else { return Ok(()) };
    if pipeline.status.as_ref().is_none_or(|status| status.last_replay.as_ref() >= Some(&summary.finished)) {
        return Ok(());
    }
    match patch_status(
        &context.client,
        pipeline,
        true,
        vec![set("lastReplay", &json!(summary.finished))],
        true,
    )
    .await
    {
        Ok(_) | Err(WriteError::Gone) => Ok(()),
        Err(error) => Err(error),
    }
}

async fn clean_up(facts: &ReplayFacts<'_>, context: &Arc<Context>) -> Result<Recheck, ReplayError> {
    let replay = &facts.replay;
    let replays = &context.replays;
    write_records(facts, context).await?;
    announce_end(facts, context).await?;
    if replay.admission().is_some() && !replays.workers.stop(replay).await? {
        return Ok(WHILE_STOPPING);
    }
    if !replay.spec.dry_run && replay.status.as_ref().is_some_and(|status| status.accepted.is_some()) {
        replays.stored_plans.delete(replay).await?;
    }
    replays.claims.release(replay);
    finalizer::remove(&context.client, replay).await?;
    Ok(AT_ONCE)
}
