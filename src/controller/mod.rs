//! The operator: watches resources, reconciles them, and reports their state.
//!
//! [`retry_pipeline`] and [`dlq_replay`] each show one reconciliation from top to bottom. All that pipelines read and
//! write on a broker goes through [`vhost`], which has one worker for each vhost.
//!
//! Guarantees: no write on the broker, no status update and no event without a change; a broker that is down delays its
//! own pipelines only; a resource is never reconciled twice at the same time.

mod api_server;
mod backoff;
mod broker_budget;
mod broker_events;
mod claims;
mod cluster_watch;
mod collector_tasks;
mod consumer_pods;
pub(crate) mod consumer_verdicts;
mod crds;
mod delivery_counts;
mod dlq_identity;
pub mod dlq_replay;
mod events;
mod kubernetes_cluster;
mod metrics;
mod patch_status;
mod pipeline_clients;
mod pipeline_name;
mod queue_metrics;
mod recent_errors;
pub(crate) mod recovery;
mod replay_settings;
pub(crate) mod retry_pipeline;
mod secrets;
mod settings;
mod shared_pipeline;
mod survey;
mod survey_times;
pub(crate) mod vhost;
mod watching;

use std::sync::Arc;
use std::time::Duration;

pub use broker_events::EventSettings;
pub use crds::check as check_crds;
pub(crate) use crds::check_once as check_crds_once;
use futures::{FutureExt, Stream, StreamExt};
use kube::Client;
use kube::core::DeserializeGuard;
use kube::runtime::controller::Controller;
use kube::runtime::reflector::Store;
use kube::runtime::reflector::store::Writer;
use kube::runtime::watcher;
pub(crate) use kubernetes_cluster::api_server_addresses;
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::interface::QueueObserver;
use redrive_brokers::rabbitmq::{BrokerMeter, WriteSupervision};
use redrive_brokers::term::Term;
use redrive_resources::RetryPipeline;
pub use replay_settings::{AuditStream, ReplaySettings, WorkerMode};
pub use settings::OperatorSettings;
pub(crate) use settings::{BROKER_TIME_PERCENT, PROOF_INTERVAL};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use self::broker_events::{BrokerEvents, Listeners};
use self::cluster_watch::ClusterWatch;
use self::pipeline_name::PipelineName;
use self::retry_pipeline::watch_pipelines;
use self::shared_pipeline::SharedPipeline;
use crate::kubernetes::rabbitmq_cluster;
pub use crate::kubernetes::replay::job::WorkerPodTemplate;
use crate::ops::metrics::{Metrics, Reconciles};

/// A pipeline as the watch delivers it. One that can't be decoded does not stop the others.
type GuardedPipeline = DeserializeGuard<SharedPipeline>;

/// The maximum number of concurrent reconciliations of pipelines. Most of them only wait for their vhost worker, which
/// writes the policies of all of them before it declares a queue. Each one uses memory while it waits.
const CONCURRENCY: u16 = 1_024;

/// The name of this controller in metrics.
const KIND: &str = "retrypipeline";

/// Handles shared by every controller of this process.
#[derive(Clone)]
pub struct OperatorProcess {
    /// The client for the API server.
    pub client: Client,
    /// The leadership term, during which this process may write.
    pub term: Term,
    /// The metrics of this process.
    pub metrics: Metrics,
}

impl OperatorProcess {
    /// A process without leader election.
    #[must_use]
    pub fn alone(client: Client) -> Self {
        Self { client, term: Term::unlimited(), metrics: Metrics::default() }
    }
}

/// Dependencies of every reconciliation.
pub(crate) struct Context {
    pub(crate) client: Client,
    pub(crate) cluster: String,
    pub(crate) settings: OperatorSettings,
    pub(crate) secrets: Arc<secrets::Secrets>,
    pub(crate) clusters: Arc<rabbitmq_cluster::Clusters>,
    pub(crate) vhosts: vhost::VhostWorkers,
    pub(crate) pipeline_clients: pipeline_clients::PipelineClients,
    pub(crate) collector_tasks: collector_tasks::CollectorTasks,
    pub(crate) claims: Arc<claims::QueueClaims>,
    pub(crate) broker_events: Arc<BrokerEvents>,
    pub(crate) event_sources: broker_events::EventSources,
    pub(crate) queue_metrics: queue_metrics::QueueMetrics,
    pub(crate) survey_times: survey_times::SurveyTimes,
    pub(crate) delivery_counts: delivery_counts::DeliveryCounts,
    pub(crate) consumer_verdicts: consumer_verdicts::ConsumerVerdicts,
    pub(crate) unlisted_bindings: retry_pipeline::UnlistedBindings,
    pub(crate) queue_requests: retry_pipeline::QueueRequests,
    pub(crate) backoff: backoff::ReconcileBackoff,
    pub(crate) events: events::EventPublisher,
    pub(crate) reported: retry_pipeline::Reported,
    pub(crate) last_written: retry_pipeline::LastWritten,
    pub(crate) store: Store<GuardedPipeline>,
    pub(crate) replays: dlq_replay::Replays,
    pub(crate) reconciles: Reconciles,
    pub(crate) convergence: metrics::Convergence,
}

impl Context {
    /// The budget of the broker that a pipeline was last read from.
    fn budget_of(&self, uid: &str) -> Option<Arc<broker_budget::BrokerBudget>> {
        self.vhosts.budget_of(uid).or_else(|| Some(self.pipeline_clients.get(uid)?.budget))
    }

    /// The client with which a pipeline was last read.
    fn observer_of(&self, uid: &str) -> Option<Arc<dyn QueueObserver>> {
        match self.pipeline_clients.get(uid) {
            Some(client) => Some(client.broker),
            None => Some(Arc::new(self.vhosts.client_of(uid)?)),
        }
    }
}

/// Why the operator can't start or continue.
#[derive(Debug, thiserror::Error)]
pub enum ControllerError {
    /// A request to the API server failed.
    #[error("can't read {what}")]
    Kubernetes {
        /// The requested resource.
        what: &'static str,
        /// The client's error.
        #[source]
        source: kube::Error,
    },
    /// The CRDs are missing or of another version.
    #[error("the API server does not serve the kind RetryPipeline: apply the CRDs in crds/ first")]
    NotInstalled,
    /// The CRDs are those of an earlier version.
    #[error(
        "the API server's CRDs are older than this operator and would drop new fields: they lack {lacking}. Apply the \
         CRDs of this version first: the files in crds/, or the chart with crds.enabled=true"
    )]
    Outdated {
        /// Some of the fields that the CRDs lack.
        lacking: String,
    },
}

/// How an operator has stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ShutdownResult {
    /// All running reconciliations have finished.
    Complete,
    /// The shutdown deadline has passed. The next start continues the unfinished work.
    Interrupted,
}

/// Runs until `shutdown` is cancelled, and then finishes running reconciliations for up
/// to 20 seconds. The next start continues those that did not finish.
///
/// # Errors
///
/// If the cluster's id can't be read, or the API server does not serve the resources.
pub async fn run(
    process: OperatorProcess,
    settings: OperatorSettings,
    shutdown: CancellationToken,
) -> Result<ShutdownResult, ControllerError> {
    // Without the box, a crate that spawns this future exceeds its recursion limit while it proves `Send`.
    run_controllers(process, settings, shutdown).boxed().await
}

async fn run_controllers(
    process: OperatorProcess,
    settings: OperatorSettings,
    shutdown: CancellationToken,
) -> Result<ShutdownResult, ControllerError> {
    let client = process.client.clone();
    let cluster = match &settings.cluster_id {
        Some(id) => id.clone(),
        None => kubernetes_cluster::id(&client).await?,
    };
    let apis = watching::apis(&client, &settings.namespaces);
    crds::is_served(&apis).await?;

    let (triggers, due) = mpsc::channel(1_024);
    let writer = Writer::default();
    let guard = AddressGuard::new(settings.allow_local_brokers, api_server_addresses(&client).await);
    let (replays, parts) = dlq_replay::parts(&client, &settings, guard.clone());
    let broker_events = Arc::new(BrokerEvents::default());
    let listed = watching::ListedNamespaces::default();
    let watched = WatchParts {
        store: writer.as_reader(),
        triggers: triggers.clone(),
        replays,
        guard: guard.clone(),
        broker_events: broker_events.clone(),
        listed: listed.clone(),
    };
    let context = context(process, cluster, settings, watched, &shutdown);
    let connections = retry_pipeline::watch_connections(context.clone(), triggers.clone(), shutdown.clone());
    let wake = ClusterWatch { clusters: context.clusters.clone(), store: context.store.clone(), triggers };
    let (gone, deleted) = mpsc::channel(1_024);
    let mut farewell = tokio::spawn(forget_deleted(deleted, context.clone()));
    tokio::spawn(dlq_replay::overdue_originals::resume(context.clone()));
    tracing::info!(cluster = context.cluster, "the operator is running");
    let finished = async {
        let pipelines =
            run_pipelines(watch_pipelines(apis, writer, gone, listed), due, &shutdown, context.clone());
        let replays = dlq_replay::work(parts, &shutdown, context.clone());
        let clusters = cluster_watch::run(client, &context.settings.namespaces, wake, shutdown.clone());
        let tasks = run_status_tasks(&context, &shutdown);
        let listeners = listeners(broker_events, guard, &context);
        let events = broker_events::run(listeners, &context.event_sources, shutdown.clone());
        let workers = finish_replays(&shutdown, &context);
        futures::join!(pipelines, replays, tasks, clusters, connections, events, workers);
        context.vhosts.finish().await;
        let _ = (&mut farewell).await;
    };
    let result = tokio::select! {
        () = finished => ShutdownResult::Complete,
        () = wait_for_deadline(&shutdown) => {
            tracing::warn!("stopped before all reconciliations had finished; the next start continues them");
            ShutdownResult::Interrupted
        }
    };
    farewell.abort();
    Ok(result)
}

/// The tasks that each write their own part of a pipeline's status.
async fn run_status_tasks(context: &Arc<Context>, shutdown: &CancellationToken) {
    futures::join!(
        survey::run(context.clone(), shutdown),
        recent_errors::run(context.clone(), shutdown),
        consumer_pods::run(context.clone(), shutdown),
        recovery::run(context.clone(), shutdown),
    );
}

/// The watched resources, and the dependencies of their reconciliation.
struct WatchParts {
    store: Store<GuardedPipeline>,
    triggers: mpsc::Sender<PipelineName>,
    replays: dlq_replay::Replays,
    guard: AddressGuard,
    broker_events: Arc<BrokerEvents>,
    listed: watching::ListedNamespaces,
}

fn listeners(broker_events: Arc<BrokerEvents>, guard: AddressGuard, context: &Context) -> Listeners {
    Listeners {
        broker_events,
        guard,
        secrets: context.secrets.clone(),
        settings: context.settings.events.clone(),
        poll_interval: context.settings.poll_interval,
    }
}

/// Stops the plans and workers of this process at the shutdown, so that no message stays unacknowledged.
async fn finish_replays(shutdown: &CancellationToken, context: &Context) {
    shutdown.cancelled().await;
    context.replays.finish().await;
}

fn context(
    process: OperatorProcess,
    cluster: String,
    settings: OperatorSettings,
    watched: WatchParts,
    shutdown: &CancellationToken,
) -> Arc<Context> {
    let OperatorProcess { client, term, metrics } = process;
    let WatchParts { store, triggers, replays, guard, broker_events, listed } = watched;
    let meter = BrokerMeter::default();
    let convergence = metrics::Convergence::default();
    metrics.register(|registry| {
        meter.register(registry);
        convergence.register(registry);
    });
    let secrets = Arc::new(secrets::Secrets::new(client.clone(), settings.poll_interval / 2));
    let clusters = Arc::new(rabbitmq_cluster::Clusters::new(client.clone(), settings.poll_interval / 2));
    let claims = Arc::new(claims::QueueClaims::default());
    let pipelines = retry_pipeline::WatchedPipelines {
        store: store.clone(),
        namespaces: (!settings.namespaces.is_empty()).then_some(listed),
    };
    let pipeline_clients = pipeline_clients::PipelineClients::new(guard.clone(), term.clone());
    let collector_tasks = collector_tasks::CollectorTasks::new(term.clone(), shutdown.clone());
    let queue_requests = retry_pipeline::QueueRequests::new(triggers.clone());
    let vhosts = vhost::VhostWorkers::new(vhost::VhostWorkerContext {
        guard,
        broker_events: broker_events.clone(),
        supervision: WriteSupervision { term, meter },
        claims: claims.clone(),
        pipelines: Arc::new(pipelines),
        triggers,
        settings: worker_settings(&settings, shutdown),
    });
    let context = Arc::new(Context {
        client: client.clone(),
        cluster,
        secrets,
        clusters,
        vhosts,
        pipeline_clients,
        collector_tasks,
        claims,
        broker_events,
        event_sources: broker_events::EventSources::default(),
        queue_metrics: queue_metrics::QueueMetrics::default(),
        survey_times: survey_times::SurveyTimes::default(),
        delivery_counts: delivery_counts::DeliveryCounts::default(),
        consumer_verdicts: consumer_verdicts::ConsumerVerdicts::default(),
        unlisted_bindings: retry_pipeline::UnlistedBindings::default(),
        queue_requests,
        store,
        backoff: backoff::ReconcileBackoff::default(),
        events: events::EventPublisher::new(client),
        reported: retry_pipeline::Reported::default(),
        last_written: retry_pipeline::LastWritten::default(),
        settings,
        replays,
        reconciles: metrics.reconciles.clone(),
        convergence,
    });
    let resources = metrics::Resources(Arc::downgrade(&context));
    metrics.register(|registry| registry.register_collector(Box::new(resources)));
    context
}

fn worker_settings(settings: &OperatorSettings, shutdown: &CancellationToken) -> vhost::WorkerSettings {
    vhost::WorkerSettings {
        poll_interval: settings.poll_interval,
        broker_time_percent: settings.broker_time_percent,
        proof_interval: settings.proof_interval,
        stuck_after: settings.stuck_after,
        shutdown: shutdown.clone(),
    }
}

/// Reconciles until the shutdown.
async fn run_pipelines(
    changes: impl Stream<Item = Result<GuardedPipeline, watcher::Error>> + Send + 'static,
    due: mpsc::Receiver<PipelineName>,
    shutdown: &CancellationToken,
    context: Arc<Context>,
) {
    context.reconciles.limit(KIND, CONCURRENCY);
    let due = futures::stream::unfold(due, async |mut due| {
        let name: PipelineName = due.recv().await?;
        Some((name.reference(), due))
    });
    Controller::for_stream(changes, context.store.clone())
        .with_config(kube::runtime::controller::Config::default().concurrency(CONCURRENCY))
        .reconcile_on(due)
        .graceful_shutdown_on(shutdown.clone().cancelled_owned())
        .run(retry_pipeline::reconcile, retry_pipeline::on_error, context)
        .for_each(async |result| {
            if let Err(error) = result {
                tracing::debug!(%error, "the watch failed and is restarted");
            }
        })
        .await;
}

/// Cleans up after deleted pipelines, concurrently, because some wait for their broker.
async fn forget_deleted(mut deleted: mpsc::Receiver<GuardedPipeline>, context: Arc<Context>) {
    let mut farewells = JoinSet::new();
    while let Some(object) = deleted.recv().await {
        while farewells.try_join_next().is_some() {}
        if let Ok(pipeline) = object.0 {
            let context = context.clone();

            farewells.spawn(async move {
                let cluster = rabbitmq_cluster::resource_of(&pipeline);
                retry_pipeline::deleted(pipeline.0.clone(), &context).await;
                if let Some(key) = cluster {
                    context.clusters.forget_unless(&key, || is_referred_to(&key, &context.store));
                }
            });
        }
    }
    while farewells.join_next().await.is_some() {}
}

/// Whether a pipeline refers to this cluster.
fn is_referred_to(key: &rabbitmq_cluster::ClusterName, store: &Store<GuardedPipeline>) -> bool {
    let refers = |object: &RetryPipeline| rabbitmq_cluster::resource_of(object).as_ref() == Some(key);
    store.state().iter().any(|object| object.0.as_ref().is_ok_and(|pipeline| refers(pipeline)))
}

/// The time that running reconciliations get to finish at the shutdown. Less than the 30 seconds after which Kubernetes
/// kills a pod.
const STOP_WITHIN: Duration = Duration::from_secs(20);

async fn wait_for_deadline(shutdown: &CancellationToken) {
    shutdown.cancelled().await;
    tokio::time::sleep(STOP_WITHIN).await;
}
