//! The clients of the pipelines without a topology. A client is kept between polls, because it caches Kafka's counts of
//! records, or the session of an AWS role.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_brokers::interface::Broker;
use redrive_brokers::term::Term;
use tokio::sync::Semaphore;

use super::broker_budget::BrokerBudget;
use super::settings::OperatorSettings;

/// The maximum number of pipelines that read one cluster in parallel. Each read holds some MiB of records.
const PARALLEL_READS: usize = 4;

/// The client of one pipeline. The pipelines with the same address share `budget` and `reads`.
#[derive(Clone)]
pub(crate) struct PipelineClient {
    pub(crate) broker: Arc<dyn Broker>,
    pub(crate) budget: Arc<BrokerBudget>,
    pub(crate) reads: Arc<Semaphore>,
    address: String,
    fingerprint: String,
    /// The client of a separate user for replays, with its fingerprint.
    reader: Option<(String, Arc<dyn Broker>)>,
    /// Whether the cluster answered the last poll.
    is_reachable: Option<bool>,
}

/// The clients, by the pipeline's UID.
pub(crate) struct PipelineClients {
    guard: AddressGuard,
    term: Term,
    clients: Mutex<HashMap<String, PipelineClient>>,
}

impl PipelineClients {
    pub(crate) fn new(guard: AddressGuard, term: Term) -> Self {
        Self { guard, term, clients: Mutex::default() }
    }

    /// Whether this process is still the leader.
    pub(crate) fn may_write(&self) -> bool {
        self.term.holds()
    }

    /// The client of a pipeline. It is replaced if the endpoint or its options have changed.
    pub(crate) fn connect(
        &self,
        uid: &str,
        endpoint: &BrokerEndpoint,
        settings: &OperatorSettings,
    ) -> PipelineClient {
        let mut clients = self.lock();
        let fingerprint = endpoint.fingerprint();
        if let Some(known) = clients.get(uid).filter(|known| known.fingerprint == fingerprint) {
            return known.clone();
        }
        let address = endpoint.address();
        let neighbour = clients.values().find(|other| other.address == address);
        let new_budget = || Arc::new(BrokerBudget::new(settings.broker_time_percent, settings.poll_interval));
        // One session serves all pipelines of a role and a namespace. A ledger's cache belongs to one pipeline.
        let equal = clients.values().find(|other| other.fingerprint == fingerprint);
        let shared = equal.filter(|_| !endpoint.capabilities().has_ledger).map(|other| other.broker.clone());
        let client = PipelineClient {
            broker: shared.unwrap_or_else(|| endpoint.client(self.guard.clone())),
            budget: neighbour.map_or_else(new_budget, |other| other.budget.clone()),
            reads: neighbour
                .map_or_else(|| Arc::new(Semaphore::new(PARALLEL_READS)), |other| other.reads.clone()),
            address,
            fingerprint,
            reader: None,
            is_reachable: None,
        };
        clients.insert(uid.to_owned(), client.clone());
        client
    }

    /// The client for periodic reads with this endpoint. A new client would read the whole topic to count it.
    pub(crate) fn reader_of(&self, uid: &str, endpoint: &BrokerEndpoint) -> Option<Arc<dyn Broker>> {
        let mut clients = self.lock();
        let client = clients.get_mut(uid)?;
        let fingerprint = endpoint.fingerprint();
        client.reader.take_if(|(known, _)| *known != fingerprint);
        if client.fingerprint == fingerprint {
            return Some(client.broker.clone());
        }
        let reader = client.reader.get_or_insert_with(|| (fingerprint, endpoint.client(self.guard.clone())));
        Some(reader.1.clone())
    }

    pub(crate) fn get(&self, uid: &str) -> Option<PipelineClient> {
        self.lock().get(uid).cloned()
    }

    pub(crate) fn record_poll(&self, uid: &str, is_reachable: bool) {
        if let Some(client) = self.lock().get_mut(uid) {
            client.is_reachable = Some(is_reachable);
        }
    }

    /// Whether any pipeline reaches a cluster, by its address and its empty vhost.
    pub(crate) fn reachable(&self) -> BTreeMap<(String, String), bool> {
        let mut clusters = BTreeMap::new();
        for client in self.lock().values() {
            if let Some(is_reachable) = client.is_reachable {
                *clusters.entry((client.address.clone(), String::new())).or_insert(false) |= is_reachable;
            }
        }
        clusters
    }

    pub(crate) fn forget(&self, uid: &str) {
        self.lock().remove(uid);
    }

    fn lock(&self) -> MutexGuard<'_, HashMap<String, PipelineClient>> {
        self.clients.lock()
    }
}
