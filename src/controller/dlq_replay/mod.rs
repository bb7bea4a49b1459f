//! Reconciles a `DlqReplay`: [`gather`] reads the facts, [`decision::decide`] chooses one step, and [`execute`] carries
//! it out.
//!
//! Each decision is written to the status before it is acted on: `plan` before an approval is requested, `admission`
//! before a worker starts, `summary` before the pipeline records the run, and that record before the worker's Job is
//! deleted. So an operator that was killed continues where it stopped, and a run that has ended never starts again.

mod approval;
mod changes;
mod conditions;
mod decision;
mod execute;
mod facts;
mod finalizer;
mod finished_replays;
mod gather;
mod line;
mod make_plan;
mod originals;
pub(super) mod overdue_originals;
mod planning;
mod record_limit;
pub(super) mod recovery_inputs;
pub(super) mod refusal;
mod released_records;
mod replay_history;
pub(super) mod resolve;
mod step;
mod stored_plans;
mod undo;
mod update_status;
pub mod verifiability;
mod wiring;
mod workers;

use std::convert::Infallible;
use std::ops::ControlFlow;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use kube::ResourceExt;
use kube::runtime::controller::Action;
use kube::runtime::reflector::{ObjectRef, Store};
use redrive_brokers::address_guard::AddressGuard;
use redrive_resources::DlqReplay;
use tokio::sync::mpsc;
pub(crate) use wiring::{parts, work};

use super::Context;
use super::api_server::WriteError;
use super::retry_pipeline::ResolveError;
use crate::kubernetes::replay::job;
use crate::ops::metrics::ReconcileResult;

/// The time after its end in which a replay triggers the next one. After that, a periodic check has started the next
/// one.
const JUST_ENDED: Duration = Duration::from_secs(60);

/// A replay as the watch delivers it. One that can't be decoded does not stop the others.
pub(crate) type GuardedReplay = kube::core::DeserializeGuard<DlqReplay>;

/// Dependencies of every reconciliation of a replay.
pub(crate) struct Replays {
    settings: super::ReplaySettings,
    /// The namespace of the workers' Jobs and of the audit stream's Secret.
    namespace: String,
    pub(super) guard: AddressGuard,
    workers: workers::ReplayWorkers,
    plans: planning::Plans,
    stored_plans: stored_plans::StoredPlans,
    pub(super) recovery_memories: recovery_inputs::RecoveryMemories,
    claims: line::TurnClaims,
    store: Store<GuardedReplay>,
    due: mpsc::Sender<ObjectRef<GuardedReplay>>,
}

impl Replays {
    /// All replays in the watch's store.
    pub(crate) fn all(&self) -> Vec<Arc<GuardedReplay>> {
        self.store.state()
    }

    /// Whether the store has received the initial list of replays.
    pub(crate) fn is_listed(&self) -> bool {
        self.store.wait_until_ready().now_or_never().is_some_and(|listed| listed.is_ok())
    }

    /// Cancels plans and stops workers of this process, so that no message stays unacknowledged.
    pub(crate) async fn finish(&self) {
        let workers = async {
            if let Some(tasks) = self.workers.in_process() {
                tasks.finish().await;
            }
        };
        tokio::join!(self.plans.finish(), workers);
    }

    /// Returns a callback that triggers a reconciliation of the replay.
    fn wake(&self, object: &DlqReplay) -> impl FnOnce() + Send + 'static {
        let due = self.due.clone();
        let reference = reference(object);
        // If the channel is full, the next recheck reconciles the replay.
        move || drop(due.try_send(reference))
    }
}

fn reference(object: &DlqReplay) -> ObjectRef<GuardedReplay> {
    ObjectRef::new(&object.name_any()).within(&object.namespace().unwrap_or_default())
}

/// The replays that could be decoded.
fn decoded(stored: &[Arc<GuardedReplay>]) -> Vec<&DlqReplay> {
    stored.iter().filter_map(|replay| replay.0.as_ref().ok()).collect()
}

fn uid(object: &DlqReplay) -> String {
    object.uid().unwrap_or_default()
}

/// Why a reconciliation failed. It is retried.
#[derive(Debug, thiserror::Error)]
enum ReplayError {
    /// The API server refused a write or did not answer.
    #[error(transparent)]
    Write(#[from] WriteError),
    /// A Secret can't be read.
    #[error(transparent)]
    Dereference(#[from] ResolveError),
    /// The admission policies can't be read.
    #[error(transparent)]
    Verifiability(#[from] verifiability::VerifiabilityError),
    /// A worker's Job can't be created, read or deleted.
    #[error(transparent)]
    Job(#[from] job::JobError),
}

/// Takes the next step for one replay. Never returns an error, as every failure is retried.
pub(crate) async fn reconcile(
    object: Arc<GuardedReplay>,
    context: Arc<Context>,
) -> Result<Action, Infallible> {
    let object = match &object.0 {
        Ok(object) => object,
        Err(invalid) => {
            tracing::error!(
                namespace = invalid.metadata.namespace,
                name = invalid.metadata.name,
                error = invalid.error,
                "a DlqReplay can't be read: apply the CRDs of this version, or correct the resource"
            );
            return Ok(Action::await_change());
        }
    };
    match context.reconciles.count(wiring::KIND, pass(object, &context), metric_result).await {
        Ok(action) => {
            context.backoff.reset(&uid(object));
            Ok(action)
        }
        Err(ReplayError::Write(WriteError::Gone)) => Ok(forget(object, &context)),
        Err(ReplayError::Write(WriteError::Conflict)) => Ok(Action::requeue(Duration::from_millis(200))),
        Err(error) => {
            let namespace = object.namespace();
            let name = object.name_any();
            tracing::warn!(namespace, name, %error, "the replay can't be reconciled; retrying later");
            Ok(Action::requeue(context.backoff.next(&uid(object))))
        }
    }
}

/// The result of a reconciliation as metrics show it.
fn metric_result(passed: &Result<Action, ReplayError>) -> ReconcileResult {
    match passed {
        Ok(action) if *action == Action::await_change() => ReconcileResult::Success,
        Ok(_) | Err(ReplayError::Write(WriteError::Conflict)) => ReconcileResult::RequeueAfter,
        Err(ReplayError::Write(WriteError::Gone)) => ReconcileResult::Success,
        Err(_) => ReconcileResult::Error,
    }
}

/// Never called: [`reconcile`] has no error.
pub(crate) fn on_error(_: Arc<GuardedReplay>, error: &Infallible, _: Arc<Context>) -> Action {
    match *error {}
}

async fn pass(seen: &DlqReplay, context: &Arc<Context>) -> Result<Action, ReplayError> {
    let facts = gather::gather(seen, context).await?;
    // The next replay is triggered only when the store shows this one as ended, so that it finds the turn free.
    let has_just_ended = seen.summary().is_some_and(|summary| facts.since(&summary.finished) < JUST_ENDED);
    if has_just_ended && !finalizer::has(seen) {
        let stored = context.replays.all();
        if let Some(next) = line::next(seen, &decoded(&stored)) {
            context.replays.wake(next)();
        }
    }
    let ControlFlow::Break(step) = decision::decide(&facts);
    let recheck = execute::execute(step, &facts, context).await?;
    Ok(recheck.map_or_else(Action::await_change, Action::requeue))
}

/// Drops the in-memory state of a deleted replay.
fn forget(object: &DlqReplay, context: &Context) -> Action {
    context.replays.plans.forget(&uid(object));
    context.replays.stored_plans.forget(object);
    context.replays.claims.release(object);
    context.backoff.reset(&uid(object));
    if let Some(tasks) = context.replays.workers.in_process() {
        tasks.stop(&uid(object));
    }
    Action::await_change()
}
