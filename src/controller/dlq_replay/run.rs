//! An admitted replay: its worker, and the conditions that follow from the worker's progress.

use std::sync::Arc;
use std::time::{Duration, SystemTime};

use kube::ResourceExt;
use kube::runtime::controller::Action;

use super::conditions::{ReplayConditionUpdate, ReplayPhase};
use super::{ReplayError, WorkerLauncher, end, finalizer, history, resolve, uid, update_status};
use crate::api::conditions::ReplayReason;
use crate::api::{DlqReplay, ProgressState};
use crate::broker::Endpoint;
use crate::controller::Context;
use crate::controller::api_server::WriteError;
use crate::replay_worker::audit::Stream;
use crate::replay_worker::{WorkerInput, WorkerState};

/// The interval between checks of a worker that reports no progress.
const RECHECK: Duration = Duration::from_secs(5);
/// The same for a replay that waits without a worker.
const PAUSED_RECHECK: Duration = Duration::from_secs(30);

/// The cause of a worker's kill in mode `in-process`.
const WITH_OPERATOR: &str = "together with the operator";

/// Starts the worker if there is none, and sets the conditions from its progress.
pub(super) async fn supervise(object: &DlqReplay, context: &Context) -> Result<Action, ReplayError> {
    if !history::is_marked(object) {
        // An earlier version of Redrive has admitted it.
        finalizer::mark_as_run(&context.client, object).await?;
        return Ok(Action::requeue(Duration::ZERO));
    }
    if let Some(update) = outcome(object) {
        update_status::conclude(object, &update, context).await?;
        return Ok(Action::requeue(Duration::ZERO));
    }
    if let Some(why) = withdrawn(object, context).await? {
        // The summary must include the worker's last messages.
        if !end::stop(object, context).await? {
            return Ok(Action::requeue(end::SOON));
        }
        let object = &super::latest(object, context).await?;
        let update =
            outcome(object).unwrap_or_else(|| ReplayConditionUpdate::ended(ReplayReason::Stopped, why));
        update_status::conclude(object, &update, context).await?;
        return Ok(Action::requeue(Duration::ZERO));
    }
    // Renews the claim after a restart of the operator.
    let _ = context.replays.active.claim(object, []);
    let object = &count_operator_kill(object, context).await?;
    if object.status.as_ref().is_some_and(|status| status.killed_generation.is_some()) {
        return wait_for_edit(object, context).await;
    }
    let state = match ensure(object, context).await {
        Err(trouble @ (ReplayError::Dereference(_) | ReplayError::Job(_)))
            if !is_at_work(object, context).await? =>
        {
            let why = format!("no worker can be started: {trouble}");
            let next = object.status.clone().unwrap_or_default();
            let held = ReplayConditionUpdate::new(ReplayPhase::Held, ReplayReason::Paused, why);
            update_status::save(object, next, &held, context).await?;
            return Err(trouble);
        }
        other => other?,
    };
    report(object, state, context).await
}

/// Counts a kill of the previous operator: only then has its worker left messages in flight.
async fn count_operator_kill(object: &DlqReplay, context: &Context) -> Result<DlqReplay, WriteError> {
    let mut object = object.clone();
    let mut next = object.status.clone().unwrap_or_default();
    if let WorkerLauncher::InProcess(tasks) = &context.replays.launcher
        && next.progress.as_ref().is_some_and(|progress| progress.in_flight > 0)
        && tasks.is_new(&uid(&object))
    {
        if next.killed_generation.is_none() {
            *next.operator_kills.get_or_insert(0) += 1;
            object = update_status::save(&object, next, &starting(), context).await?;
        }
        tasks.inherit(uid(&object));
    }
    Ok(object)
}

/// Keeps a replay whose workers were killed without a Job, until its spec changes or it has to end.
async fn wait_for_edit(object: &DlqReplay, context: &Context) -> Result<Action, ReplayError> {
    if !end::stop(object, context).await? {
        return Ok(Action::requeue(end::SOON));
    }
    let mut next = object.status.clone().unwrap_or_default();
    next.operator_kills = None;
    let is_edited = next.killed_generation.take() != object.metadata.generation;
    if is_edited || resolve::pipeline(object, context).await?.is_none() {
        // Also if it is cancelled: only a worker can count what the killed one has moved.
        update_status::save(object, next, &starting(), context).await?;
    } else if is_past_deadline(object) {
        let text = "spec.deadline has passed: create a new replay for the remaining messages";
        let update = ReplayConditionUpdate::ended(ReplayReason::DeadlineExceeded, text);
        update_status::conclude(object, &update, context).await?;
    } else {
        return Ok(Action::requeue(PAUSED_RECHECK));
    }
    Ok(Action::requeue(Duration::ZERO))
}

fn is_past_deadline(object: &DlqReplay) -> bool {
    let admission = object.status.as_ref().and_then(|status| status.admission.as_ref());
    let passed = admission.and_then(|admission| SystemTime::from(admission.time.0).elapsed().ok());
    passed.is_some_and(|passed| passed >= object.spec.time_limit())
}

fn starting() -> ReplayConditionUpdate {
    ReplayConditionUpdate::new(ReplayPhase::Moving, ReplayReason::Running, "the worker starts")
}

/// Sets the conditions from the state of the worker.
async fn report(object: &DlqReplay, state: WorkerState, context: &Context) -> Result<Action, ReplayError> {
    let mut next = object.status.clone().unwrap_or_default();
    let update = match state {
        WorkerState::Working => moving(object),
        // No worker could carry it out.
        WorkerState::NotStarted(_) | WorkerState::KilledTwice(_) if object.spec.cancel => {
            ReplayConditionUpdate::ended(ReplayReason::Cancelled, "spec.cancel is true")
        }
        WorkerState::Restarted(why) => {
            let now = moving(object);
            let text =
                format!("a replay worker was killed ({why}), and another one continues: {}", now.message);
            ReplayConditionUpdate::new(now.phase, now.reason, text)
        }
        WorkerState::KilledTwice(why) => {
            next.killed_generation = object.metadata.generation;
            let text = format!(
                "the replay worker was killed twice ({why}), and each restart can duplicate messages: remove the \
                 cause, then suspend and resume the replay"
            );
            ReplayConditionUpdate::new(ReplayPhase::Held, ReplayReason::Paused, text)
        }
        WorkerState::NotStarted(why) => ReplayConditionUpdate::new(
            ReplayPhase::Held,
            ReplayReason::Paused,
            format!("the worker can't start: {why}"),
        ),
        WorkerState::Overdue => ReplayConditionUpdate::ended(
            ReplayReason::DeadlineExceeded,
            "the replay worker ran ten minutes longer than spec.deadline: create a new replay for the remaining messages",
        ),
        WorkerState::Failed(why) => ReplayConditionUpdate::ended(ReplayReason::Failed, why),
    };
    if update.phase != ReplayPhase::Ended {
        update_status::save(object, next, &update, context).await?;
        return Ok(Action::requeue(RECHECK));
    }
    // An outcome that the worker reported takes precedence over the state of its Job.
    let object = super::latest(object, context).await?;
    let update = outcome(&object).unwrap_or(update);
    update_status::conclude(&object, &update, context).await?;
    Ok(Action::requeue(Duration::ZERO))
}

/// Why the grants of the RabbitmqCluster no longer permit the replay's target. Grants that can't be read count
/// as unchanged.
async fn withdrawn(object: &DlqReplay, context: &Context) -> Result<Option<String>, ReplayError> {
    match resolve::pipeline(object, context).await? {
        Some(pipeline) => Ok(resolve::beyond_grants(object, &pipeline, context).await.unwrap_or_default()),
        None => Ok(None),
    }
}

async fn ensure(object: &DlqReplay, context: &Context) -> Result<WorkerState, ReplayError> {
    let endpoint = resolve::endpoint(object, context).await?;
    let stream = resolve::stream(context).await?;
    let Some(endpoint) = endpoint else {
        // The pipeline was deleted, and with it the connection to the broker. A running worker notices that too.
        return Ok(match is_at_work(object, context).await? {
            true => WorkerState::Working,
            false => WorkerState::Failed("the pipeline was deleted".to_owned()),
        });
    };
    match &context.replays.launcher {
        WorkerLauncher::Jobs(jobs) => Ok(jobs.ensure(object, &endpoint, stream.as_ref()).await?),
        WorkerLauncher::InProcess(tasks) => {
            let kills = object.status.as_ref().and_then(|status| status.operator_kills).unwrap_or(0);
            if kills > 1 {
                return Ok(WorkerState::KilledTwice(WITH_OPERATOR));
            }
            let work = || work(object, context, endpoint, stream);
            Ok(match tasks.ensure(&uid(object), work, context.replays.wake(object)).await {
                WorkerState::Working if kills > 0 => WorkerState::Restarted(WITH_OPERATOR),
                state => state,
            })
        }
    }
}

fn work(
    object: &DlqReplay,
    context: &Context,
    endpoint: Arc<Endpoint>,
    stream: Option<Stream>,
) -> WorkerInput {
    WorkerInput {
        client: context.client.clone(),
        namespace: object.namespace().unwrap_or_default(),
        name: object.name_any(),
        uid: uid(object),
        endpoint,
        guard: context.replays.guard.clone(),
        stream,
        print_records: context.replays.settings.print_records,
        memory: context.replays.settings.memory,
    }
}

/// Whether a worker is running that may still report its outcome.
pub(super) async fn is_at_work(object: &DlqReplay, context: &Context) -> Result<bool, WriteError> {
    match &context.replays.launcher {
        WorkerLauncher::Jobs(jobs) => Ok(jobs.is_at_work(object).await.unwrap_or(true)),
        WorkerLauncher::InProcess(tasks) => Ok(tasks.is_at_work(&uid(object))),
    }
}

/// The outcome that the worker has reported.
pub(super) fn outcome(object: &DlqReplay) -> Option<ReplayConditionUpdate> {
    let outcome = object.status.as_ref()?.progress.as_ref()?.outcome.as_ref()?;
    Some(ReplayConditionUpdate::ended(outcome.result, outcome.message.clone()))
}

fn moving(object: &DlqReplay) -> ReplayConditionUpdate {
    let progress = object.status.as_ref().and_then(|status| status.progress.as_ref());
    match progress.and_then(|progress| progress.state) {
        None => starting(),
        Some(ProgressState::Running) => {
            let text = progress.and_then(|progress| progress.message.as_deref()).unwrap_or("messages move");
            ReplayConditionUpdate::new(ReplayPhase::Moving, ReplayReason::Running, text)
        }
        Some(ProgressState::Canary) => {
            let text = "a few test messages (canary) show whether messages still fail";
            ReplayConditionUpdate::new(ReplayPhase::Moving, ReplayReason::Canary, text)
        }
        Some(ProgressState::Paused) => {
            let why = progress.and_then(|progress| progress.message.clone()).unwrap_or_default();
            ReplayConditionUpdate::new(ReplayPhase::Held, ReplayReason::Paused, why)
        }
    }
}
