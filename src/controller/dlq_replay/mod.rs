//! Reconciles a `DlqReplay`: plan, consent, turn, worker, end.
//!
//! Each reconciliation reads the resource again and takes the next step. The status holds each decision before
//! it is acted on: `plan` before an approval is requested, `admission` before a worker starts, `summary` before
//! the pipeline records the run, and that record before the worker's Job is deleted. So an operator that was
//! killed continues where it stopped, and a run that has ended never starts again.

mod active;
mod changes;
mod conditions;
mod consent;
mod end;
mod finalizer;
mod history;
mod memory;
mod planning;
mod prepare;
mod refusal;
mod resolve;
mod run;
mod settings;
mod update_status;
pub mod verifiability;
mod wiring;

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use kube::runtime::controller::Action;
use kube::runtime::reflector::{ObjectRef, Store};
use kube::{Api, ResourceExt};
use tokio::sync::mpsc;

use super::Context;
use super::api_server::{WriteError, written};
use super::retry_pipeline::ResolveError;
use crate::api::DlqReplay;
use crate::broker::AddressGuard;
use crate::ops::metrics::ReconcileResult;
use crate::replay_worker::{in_process, job};

pub use settings::{AuditStream, ReplaySettings, WorkerMode};
pub(crate) use wiring::{parts, work};

/// The interval between checks of a replay that waits for another object.
const RECHECK: Duration = Duration::from_secs(3);

/// A replay as the watch delivers it. One that can't be decoded does not stop the others.
pub(crate) type GuardedReplay = kube::core::DeserializeGuard<DlqReplay>;

/// What every reconciliation of a replay needs.
pub(crate) struct Replays {
    settings: ReplaySettings,
    /// Where Jobs and the audit trail's Secret are.
    namespace: String,
    guard: AddressGuard,
    launcher: WorkerLauncher,
    plans: planning::Plans,
    active: active::ActiveReplays,
    store: Store<GuardedReplay>,
    due: mpsc::Sender<ObjectRef<GuardedReplay>>,
}

/// Where workers run.
enum WorkerLauncher {
    Jobs(job::Jobs),
    InProcess(in_process::InProcessWorkers),
}

impl Replays {
    /// All replays in the watch's store.
    pub(crate) fn all(&self) -> Vec<Arc<GuardedReplay>> {
        self.store.state()
    }

    /// Cancels plans and stops workers of this process, so that no message stays unacknowledged.
    pub(crate) async fn finish(&self) {
        self.plans.stop();
        if let WorkerLauncher::InProcess(tasks) = &self.launcher {
            tasks.finish().await;
        }
    }

    /// Releases the pipeline of a replay, and triggers the oldest other replay that waits for it.
    fn hand_over(&self, object: &DlqReplay) {
        self.active.release(object);
        let all = self.all();
        if let Some(next) = active::next_in_line(object, all.iter().filter_map(|other| other.0.as_ref().ok()))
        {
            self.wake(next)();
        }
    }

    /// Triggers a reconciliation of the replay.
    fn wake(&self, object: &DlqReplay) -> impl FnOnce() + Send + 'static {
        let (due, reference) = (self.due.clone(), reference(object));
        // If the channel is full, the next recheck reconciles the replay.
        move || drop(due.try_send(reference))
    }
}

fn reference(object: &DlqReplay) -> ObjectRef<GuardedReplay> {
    ObjectRef::new(&object.name_any()).within(&object.namespace().unwrap_or_default())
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
    match context.reconciles.count(wiring::KIND, pass(object, &context), ended).await {
        Ok(action) => {
            context.backoff.reset(&uid(object));
            Ok(action)
        }
        Err(ReplayError::Write(WriteError::Gone)) => Ok(forget(object, &context)),
        Err(ReplayError::Write(WriteError::Conflict)) => Ok(Action::requeue(Duration::from_millis(200))),
        Err(trouble) => {
            let (namespace, name) = (object.namespace(), object.name_any());
            tracing::warn!(namespace, name, %trouble, "the replay can't be reconciled; retrying later");
            Ok(Action::requeue(context.backoff.next(&uid(object))))
        }
    }
}

/// The result of a reconciliation as metrics show it.
fn ended(passed: &Result<Action, ReplayError>) -> ReconcileResult {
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

async fn pass(seen: &DlqReplay, context: &Context) -> Result<Action, ReplayError> {
    let object = latest(seen, context).await?;
    let summary = object.status.as_ref().and_then(|status| status.summary.as_ref());
    if summary.is_some() {
        return end::ended(&object, context).await;
    }
    if object.metadata.deletion_timestamp.is_some() {
        return end::deleted(&object, context).await;
    }
    let object = match finalizer::has(&object) {
        true => object,
        false => finalizer::add(&context.client, &object).await?,
    };
    if object.status.as_ref().is_some_and(|status| status.admission.is_some()) {
        return run::supervise(&object, context).await;
    }
    prepare::step(&object, context).await
}

/// The resource as the API server has it now. The watch's store may lack the operator's last write.
async fn latest(seen: &DlqReplay, context: &Context) -> Result<DlqReplay, WriteError> {
    let api: Api<DlqReplay> = Api::namespaced(context.client.clone(), &seen.namespace().unwrap_or_default());
    let found = written(api.get(&seen.name_any())).await?;
    if found.metadata.uid == seen.metadata.uid { Ok(found) } else { Err(WriteError::Gone) }
}

/// Drops the memory of a deleted replay.
fn forget(object: &DlqReplay, context: &Context) -> Action {
    context.replays.plans.forget(&uid(object));
    context.replays.active.release(object);
    context.backoff.reset(&uid(object));
    if let WorkerLauncher::InProcess(tasks) = &context.replays.launcher {
        tasks.stop(&uid(object));
    }
    Action::await_change()
}
