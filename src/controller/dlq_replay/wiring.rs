//! Connects replays to the operator: watches, triggers, and where workers run.

use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::sync::Arc;

use futures::StreamExt;
use k8s_openapi::api::batch::v1::Job;
use kube::runtime::controller::Controller;
use kube::runtime::reflector::ObjectRef;
use kube::runtime::reflector::store::Writer;
use kube::runtime::{PredicateConfig, WatchStreamExt, watcher};
use kube::{Api, Client, Resource, ResourceExt};
use redrive_brokers::address_guard::AddressGuard;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use super::stored_plans::StoredPlans;
use super::workers::ReplayWorkers;
use super::{GuardedReplay, Replays, line, on_error, planning, reconcile};
use crate::controller::{Context, OperatorSettings, WorkerMode, watching};
use crate::kubernetes::replay::{in_process, job};

/// The maximum number of concurrent reconciliations of replays.
const CONCURRENCY: u16 = 64;

/// The name of this controller in metrics.
pub(super) const KIND: &str = "dlqreplay";

/// The store writer and the trigger channel of the watch of replays.
pub(crate) struct ReplayWatch {
    writer: Writer<GuardedReplay>,
    due: mpsc::Receiver<ObjectRef<GuardedReplay>>,
}

/// Creates the dependencies of the replay controller and of its watch.
pub(crate) fn parts(
    client: &Client,
    settings: &OperatorSettings,
    guard: AddressGuard,
) -> (Replays, ReplayWatch) {
    let writer = Writer::default();
    let (sender, due) = mpsc::channel(1_024);
    let own = || client.default_namespace().to_owned();
    let namespace = settings.replays.namespace.clone().unwrap_or_else(own);
    let workers = match settings.replays.worker_mode {
        WorkerMode::InProcess => ReplayWorkers::InProcess(in_process::InProcessWorkers::default()),
        WorkerMode::Job => ReplayWorkers::Jobs(job::Jobs::new(
            client.clone(),
            settings.replays.job_template(namespace.clone(), settings.allow_local_brokers),
        )),
    };
    let replays = Replays {
        settings: settings.replays.clone(),
        stored_plans: StoredPlans::new(client.clone(), &namespace),
        namespace,
        guard,
        workers,
        plans: planning::Plans::default(),
        recovery_memories: Default::default(),
        claims: line::TurnClaims::default(),
        store: writer.as_reader(),
        due: sender,
    };
    (replays, ReplayWatch { writer, due })
}

/// Reconciles replays until the shutdown.
pub(crate) async fn work(parts: ReplayWatch, shutdown: &CancellationToken, context: Arc<Context>) {
    let ReplayWatch { writer, due } = parts;
    context.reconciles.limit(KIND, CONCURRENCY);
    let apis = watching::apis(&context.client, &context.settings.namespaces);
    let changes = watching::watch(apis, writer.as_reader(), &watching::ListedNamespaces::default())
        .modify(drop_unused_fields)
        .reflect(writer)
        .applied_objects()
        .predicate_filter(hash_trigger_fields, PredicateConfig::default());
    let due = futures::stream::unfold(due, async |mut due| due.recv().await.map(|object| (object, due)));
    let mut controller = Controller::for_stream(changes, context.replays.store.clone())
        .with_config(kube::runtime::controller::Config::default().concurrency(CONCURRENCY))
        .reconcile_on(due);
    if matches!(context.replays.workers, ReplayWorkers::Jobs(_)) {
        let jobs: Api<Job> = Api::namespaced(context.client.clone(), &context.replays.namespace);
        controller = controller.watches(jobs, watcher::Config::default().labels(job::SELECTOR), replay_of);
    }
    controller
        .graceful_shutdown_on(shutdown.clone().cancelled_owned())
        .run(reconcile, on_error, context)
        .for_each(async |result| {
            if let Err(error) = result {
                tracing::debug!(%error, "the watch of replays reports an error");
            }
        })
        .await;
}

/// Keeps the largest fields out of the store.
fn drop_unused_fields(object: &mut GuardedReplay) {
    object.meta_mut().managed_fields = None;
    if let Some(progress) =
        object.0.as_mut().ok().and_then(|replay| replay.status.as_mut()?.progress.as_mut())
    {
        progress.audit_records = Default::default();
    }
}

/// The replay that a Job works for, by its labels.
fn replay_of(job: Job) -> Option<ObjectRef<GuardedReplay>> {
    let labels = job.labels();
    let namespace = labels.get(job::LABEL_NAMESPACE)?;
    let name = labels.get(job::LABEL_NAME)?;
    Some(ObjectRef::new(name).within(namespace))
}

/// A hash over all fields that a reconciliation depends on. Of the worker's status it includes the stage, but not
/// the counters.
fn hash_trigger_fields(object: &GuardedReplay) -> Option<u64> {
    let meta = object.meta();
    let mut hasher = DefaultHasher::new();
    meta.generation.hash(&mut hasher);
    meta.deletion_timestamp.is_some().hash(&mut hasher);
    meta.finalizers.hash(&mut hasher);
    let status = object.0.as_ref().ok().and_then(|replay| replay.status.as_ref());
    let progress = status.and_then(|status| status.progress.as_ref());
    progress
        .map(|progress| (progress.stage(), &progress.message, progress.next_test.as_ref().map(|time| time.0)))
        .hash(&mut hasher);
    progress.is_some_and(|progress| progress.outcome.is_some()).hash(&mut hasher);
    Some(hasher.finish())
}
