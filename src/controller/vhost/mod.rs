//! Vhost workers: one task for each vhost and its credentials performs all reads and writes there.
//!
//! ```text
//!   reconciliation                        vhost worker
//!     observe ──────────────────────────► gathers requests, reads the vhost once for all of them
//!     compare ◄────────── Observation ───
//!     record what is about to exist
//!     declare or delete ────────────────► policies of all pipelines, then the rest, removed policies last
//!     compare ◄── expected Observation ── computed from the acknowledged writes
//! ```
//!
//! A worker knows nothing of specifications or conditions: reconciliations decide what to write and what to report.
//! Once per poll interval, and when the broker reports a change, it triggers the reconciliation of its pipelines. It
//! never repeats a failed call. It ends when its last pipeline is gone.

mod batch;
mod gathering;
mod moves;
mod observation;
mod poll;
mod polled;
mod proof;
mod queue_activity;
mod read;
mod read_activity;
mod state;
mod worker;
mod writer;

use std::collections::HashMap;
use std::sync::{Arc, Weak};
use std::time::Duration;

pub(crate) use observation::{EmptinessProof, Observation, ObserveRequest, OwnObjects, VhostReader};
use parking_lot::Mutex;
pub(crate) use queue_activity::{QueueActivity, ReportedProblems, WatchedQueues};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::{Endpoint, Management, WriteSupervision};
use redrive_topology::ownership::ExistingPipelines;
pub(crate) use state::VhostState;
use tokio::sync::{mpsc, oneshot};
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;
use tracing::Span;
pub(crate) use writer::write_changes;

use self::gathering::Arrivals;
use self::worker::VhostWorker;
use super::broker_budget::BrokerBudget;
use super::broker_events::BrokerEvents;
use super::claims::QueueClaims;
use super::pipeline_name::PipelineName;

/// The maximum number of requests in one batch.
const BATCH: usize = 2_048;

/// The vhost workers' queries about pipelines. The controller answers them from its store.
pub(crate) trait Pipelines: Send + Sync {
    /// The existing pipelines; `None` until the watch has listed them.
    fn existing(&self) -> Option<ExistingPipelines>;
    /// The queues of a pipeline whose activity is watched.
    fn watched_queues(&self, pipeline: &PipelineName) -> Option<WatchedQueues>;
    /// The problems that a pipeline's status reports.
    fn reported_problems(&self, pipeline: &PipelineName) -> Option<ReportedProblems>;
    /// Whether a pipeline matches its spec, so that its reconciliation finds nothing until something changes.
    fn is_at_rest(&self, pipeline: &PipelineName) -> bool;
    /// Whether the next reconciliation of a pipeline, which follows shortly, may delete queues.
    fn deletes_soon(&self, pipeline: &PipelineName) -> bool;
}

/// Why a vhost worker's read or write failed.
#[derive(Clone, Debug, thiserror::Error)]
pub(crate) enum VhostError {
    /// The broker failed or refused.
    #[error(transparent)]
    Broker(#[from] BrokerError),
    /// The vhost was deleted, as two reads confirm. Only a deletion gets this error.
    #[error("the vhost is gone")]
    VhostGone {
        /// The broker that reported it.
        broker_id: Option<String>,
    },
    /// Another process or pipeline has changed the same object in the same moment.
    #[error("{0} was changed meanwhile")]
    Raced(String),
    /// The operator is stopping.
    #[error("the operator is stopping")]
    Stopped,
}

/// Settings of every worker.
#[derive(Clone, Debug)]
pub(crate) struct WorkerSettings {
    pub(crate) poll_interval: Duration,
    pub(crate) broker_time_percent: u32,
    pub(crate) proof_interval: Duration,
    /// How long dead letters may be held before they count as stuck.
    pub(crate) stuck_after: Duration,
    pub(crate) shutdown: CancellationToken,
}

/// Dependencies of all vhost workers.
pub(crate) struct VhostWorkerContext {
    pub(crate) guard: AddressGuard,
    pub(crate) broker_events: Arc<BrokerEvents>,
    pub(crate) supervision: WriteSupervision,
    pub(crate) claims: Arc<QueueClaims>,
    pub(crate) pipelines: Arc<dyn Pipelines>,
    /// Pipelines to reconcile.
    pub(crate) triggers: mpsc::Sender<PipelineName>,
    pub(crate) settings: WorkerSettings,
}

/// Identifies a worker: nothing that was read is shared between credentials.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct WorkerKey {
    endpoint: String,
    vhost: String,
}

/// A pipeline and its worker.
struct PipelineRegistration {
    name: PipelineName,
    worker: WorkerKey,
    budget: Arc<BrokerBudget>,
}

/// State shared by all vhost workers.
struct SharedByWorkers {
    worker_context: VhostWorkerContext,
    /// The registered pipelines, by UID.
    members: Mutex<HashMap<String, PipelineRegistration>>,
    /// One client for each endpoint and its credentials, shared by all vhosts.
    clients: Mutex<HashMap<String, Management>>,
    /// The token that cancels a pipeline's moves when it is suspended, by UID.
    moving: Mutex<HashMap<String, CancellationToken>>,
    /// Whether each vhost could be read, by the address of the management API and the vhost's name.
    reachable: Mutex<HashMap<(String, String), bool>>,
    arrivals: Mutex<Arrivals>,
    /// The budget of each broker, by the address of the management API.
    budgets: Mutex<HashMap<String, Weak<BrokerBudget>>>,
}

/// All vhost workers.
pub(crate) struct VhostWorkers {
    shared: Arc<SharedByWorkers>,
    open: Mutex<HashMap<WorkerKey, mpsc::Sender<ObserveRequest>>>,
    running: Mutex<JoinSet<()>>,
}

impl VhostWorkers {
    pub(crate) fn new(worker_context: VhostWorkerContext) -> Self {
        let shared = SharedByWorkers {
            worker_context,
            members: Mutex::default(),
            clients: Mutex::default(),
            moving: Mutex::default(),
            reachable: Mutex::default(),
            arrivals: Mutex::default(),
            budgets: Mutex::default(),
        };
        Self { shared: Arc::new(shared), open: Mutex::default(), running: Mutex::default() }
    }

    /// The id of the broker at this endpoint.
    pub(crate) async fn broker_id(&self, endpoint: &Endpoint) -> Result<Option<String>, BrokerError> {
        self.shared.management(endpoint)?.internal_cluster_id().await
    }

    /// Reads a vhost for a pipeline, in one batch with concurrent requests.
    pub(crate) async fn observe(
        &self,
        endpoint: &Arc<Endpoint>,
        vhost: &str,
        reader: VhostReader,
    ) -> Result<Observation, VhostError> {
        let key = WorkerKey { endpoint: endpoint.fingerprint(), vhost: vhost.to_owned() };
        let member = PipelineRegistration {
            name: reader.name.clone(),
            worker: key.clone(),
            budget: self.shared.budget(endpoint),
        };
        let is_new = self.shared.members.lock().insert(reader.uid.clone(), member).is_none();
        if !reader.deletes && !reader.is_settled {
            self.shared.arrivals.lock().record(is_new, tokio::time::Instant::now());
        }
        let (reply, answer) = oneshot::channel();
        let mut request = ObserveRequest { reader, span: Span::current(), reply };
        // A worker that has just ended is started again.
        for _ in 0..3 {
            match self.worker(&key, endpoint)?.send(request).await {
                Ok(()) => return answer.await.unwrap_or(Err(VhostError::Stopped)),
                Err(mpsc::error::SendError(back)) => request = back,
            }
        }
        Err(VhostError::Stopped)
    }

    /// The fingerprint of the endpoint that a pipeline was last read with.
    pub(crate) fn endpoint_of(&self, uid: &str) -> Option<String> {
        self.shared.members.lock().get(uid).map(|member| member.worker.endpoint.clone())
    }

    /// The client that a pipeline was last read with. A pipeline that is suspended or lacks a grant has none.
    pub(crate) fn client_of(&self, uid: &str) -> Option<Management> {
        let endpoint = self.endpoint_of(uid)?;
        self.shared.clients.lock().get(&endpoint).cloned()
    }

    /// The budget of the broker that a pipeline was last read from.
    pub(crate) fn budget_of(&self, uid: &str) -> Option<Arc<BrokerBudget>> {
        self.shared.members.lock().get(uid).map(|member| member.budget.clone())
    }

    /// The time between two polls of a vhost, by the address of the management API.
    pub(crate) fn poll_intervals(&self) -> Vec<(String, Duration)> {
        let budgets = self.shared.budgets.lock();
        budgets
            .iter()
            .filter_map(|(address, budget)| Some((address.clone(), budget.upgrade()?.interval())))
            .collect()
    }

    /// Unregisters a pipeline, and cancels the moves of its messages.
    pub(crate) fn forget(&self, uid: &str) {
        if let Some(moves) = self.shared.moving.lock().remove(uid) {
            moves.cancel();
        }
        self.shared.worker_context.claims.remove(uid);
        self.shared.members.lock().remove(uid);
    }

    /// Whether each vhost could be read, by the address of the management API and the vhost's name.
    pub(crate) fn reachable(&self) -> Vec<((String, String), bool)> {
        self.shared.reachable.lock().iter().map(|(vhost, reachable)| (vhost.clone(), *reachable)).collect()
    }

    /// Returns when all vhost workers have stopped after the shutdown. Dropping the future early cancels them.
    pub(crate) async fn finish(&self) {
        self.open.lock().clear();
        let mut running = std::mem::take(&mut *self.running.lock());
        while running.join_next().await.is_some() {}
    }

    fn worker(
        &self,
        key: &WorkerKey,
        endpoint: &Arc<Endpoint>,
    ) -> Result<mpsc::Sender<ObserveRequest>, BrokerError> {
        let mut open = self.open.lock();
        if let Some(worker) = open.get(key).filter(|worker| !worker.is_closed()) {
            return Ok(worker.clone());
        }
        let management = self.shared.management(endpoint)?;
        let (sender, requests) = mpsc::channel(BATCH);
        let worker = VhostWorker::new(self.shared.clone(), key.clone(), endpoint.clone(), management);
        let mut running = self.running.lock();
        while running.try_join_next().is_some() {}
        running.spawn(worker.run(requests));
        drop(running);
        open.insert(key.clone(), sender.clone());
        Ok(sender)
    }
}

impl SharedByWorkers {
    fn management(&self, endpoint: &Endpoint) -> Result<Management, BrokerError> {
        let mut clients = self.clients.lock();
        let fingerprint = endpoint.fingerprint();
        if let Some(client) = clients.get(&fingerprint) {
            return Ok(client.clone());
        }
        let VhostWorkerContext { guard, supervision, .. } = &self.worker_context;
        let client = Management::supervised(endpoint, guard.clone(), supervision.clone())?;
        clients.insert(fingerprint, client.clone());
        Ok(client)
    }

    fn budget(&self, endpoint: &Endpoint) -> Arc<BrokerBudget> {
        let mut budgets = self.budgets.lock();
        let address = endpoint.management.to_string();
        if let Some(budget) = budgets.get(&address).and_then(Weak::upgrade) {
            return budget;
        }
        let settings = &self.worker_context.settings;
        let budget = Arc::new(BrokerBudget::new(settings.broker_time_percent, settings.poll_interval));
        budgets.retain(|_, budget| budget.strong_count() > 0);
        budgets.insert(address, Arc::downgrade(&budget));
        budget
    }

    /// The token that cancels a pipeline's moves when it is suspended.
    fn move_stop(&self, uid: &str) -> CancellationToken {
        self.moving.lock().entry(uid.to_owned()).or_default().clone()
    }

    /// The pipelines of a worker, by UID.
    fn members_of(&self, key: &WorkerKey) -> Vec<(String, PipelineName)> {
        let members = self.members.lock();
        let here = members.iter().filter(|(_, member)| member.worker == *key);
        here.map(|(uid, member)| (uid.clone(), member.name.clone())).collect()
    }

    fn count_members(&self, key: &WorkerKey) -> usize {
        self.members.lock().values().filter(|member| member.worker == *key).count()
    }

    /// Records whether a vhost could be read; `true` if that has changed.
    fn set_reachable(&self, address: &str, vhost: &str, is_reachable: bool) -> bool {
        let before = self.reachable.lock().insert((address.to_owned(), vhost.to_owned()), is_reachable);
        before != Some(is_reachable)
    }

    /// Removes the state of a worker that ends, and its client if no other worker uses it.
    fn close(&self, key: &WorkerKey, address: &str) {
        self.reachable.lock().remove(&(address.to_owned(), key.vhost.clone()));
        let is_in_use = self.members.lock().values().any(|member| member.worker.endpoint == key.endpoint);
        if !is_in_use {
            self.clients.lock().remove(&key.endpoint);
        }
    }
}
