//! Resolves a `clusterRef` to a broker, from the RabbitmqCluster, its Service, and the Secrets with its user and its CA
//! certificate.
//!
//! A cluster is read once per half poll interval, however many pipelines refer to it, and again when the watch shows a
//! change of its facts. Service and Secrets are read by name and never listed or watched; their changes are found by a
//! poll, or at the first refusal. If the cluster operator is not installed, there are no clusters to refer to, and
//! Redrive still runs.

mod error;
pub(crate) mod facts;
mod locate;
mod rights;

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;
use std::time::{Duration, Instant};

pub(crate) use error::ClusterError;
pub(crate) use facts::{ClusterFacts, ClusterName};
use k8s_openapi::api::core::v1::{Secret, Service};
use kube::core::DynamicObject;
use kube::{Api, Client, ResourceExt};
use locate::{ClusterData, ClusterReferences, SecretData};
use parking_lot::Mutex;
use redrive_brokers::rabbitmq::Endpoint;
use redrive_resources::{Broker, RetryPipeline};
pub(crate) use rights::{check_names, check_namespace};

/// The cluster that a pipeline refers to, if it refers to one.
pub(crate) fn resource_of(object: &RetryPipeline) -> Option<ClusterName> {
    let Broker::ClusterRef(cluster) = &object.spec.broker else { return None };
    let namespace = cluster.namespace.clone().or_else(|| object.namespace()).unwrap_or_default();
    Some(ClusterName { namespace, name: cluster.name.clone() })
}

/// A cache of the facts and endpoints of clusters.
pub(crate) struct Clusters {
    client: Client,
    fresh_for: Duration,
    memory: Mutex<ClusterMemory>,
    /// A lock for each cluster, so that a thousand pipelines at startup cause one read.
    reading: Mutex<HashMap<ClusterName, Arc<tokio::sync::Mutex<()>>>>,
}

#[derive(Default)]
struct ClusterMemory {
    clusters: HashMap<ClusterName, KnownCluster>,
    /// The number of changes that the watch has shown. A read that overlaps a change is not cached.
    changes: u64,
}

/// The cached state of a cluster that a pipeline refers to.
#[derive(Default)]
struct KnownCluster {
    /// The facts from the last read; `None` if the cluster did not exist.
    facts: Option<Arc<ClusterFacts>>,
    /// The time of that read; `None` if the cluster has changed since.
    read: Option<Instant>,
    /// The endpoint, with the facts that it was built from and the time of its read.
    endpoint: Option<(Arc<ClusterFacts>, Arc<Endpoint>, Instant)>,
    /// The last endpoint, for pipelines that are deleted after one of the cluster's Secrets.
    last: Option<Arc<Endpoint>>,
}

impl ClusterMemory {
    /// Registers a cluster before it is read, so that a change during the read is noticed. Returns the
    /// number of changes so far.
    fn begin(&mut self, key: &ClusterName) -> u64 {
        self.clusters.entry(key.clone()).or_default();
        self.changes
    }

    fn record_facts(&mut self, key: &ClusterName, shown: Option<&ClusterFacts>) -> bool {
        let Some(known) = self.clusters.get_mut(key) else { return false };
        if known.facts.as_deref() == shown {
            return false;
        }
        known.read = None;
        known.endpoint = None;
        self.changes += 1;
        true
    }
}

impl Clusters {
    pub(crate) fn new(client: Client, fresh_for: Duration) -> Self {
        Self { client, fresh_for, memory: Mutex::default(), reading: Mutex::default() }
    }

    /// The facts of a cluster, from the cache if they are fresh.
    pub(crate) async fn facts(&self, key: &ClusterName) -> Result<Arc<ClusterFacts>, ClusterError> {
        if let Some(facts) = self.fresh_facts(key) {
            return Ok(facts);
        }
        let gate = self.gate(key);
        let _turn = gate.lock().await;
        match self.fresh_facts(key) {
            Some(facts) => Ok(facts),
            None => self.read_facts(key).await,
        }
    }

    /// The endpoint of a cluster's broker, from the cache if it is fresh. Failures are not cached.
    pub(crate) async fn endpoint(&self, facts: &Arc<ClusterFacts>) -> Result<Arc<Endpoint>, ClusterError> {
        if let Some(endpoint) = self.fresh_endpoint(facts) {
            return Ok(endpoint);
        }
        let gate = self.gate(&facts.key);
        let _turn = gate.lock().await;
        match self.fresh_endpoint(facts) {
            Some(endpoint) => Ok(endpoint),
            None => self.read_endpoint(facts).await,
        }
    }

    /// The endpoint of a cluster's broker, bypassing the cache.
    pub(crate) async fn read(&self, key: &ClusterName) -> Result<Arc<Endpoint>, ClusterError> {
        let gate = self.gate(key);
        let _turn = gate.lock().await;
        let facts = self.read_facts(key).await?;
        self.read_endpoint(&facts).await
    }

    /// The last known endpoint of a cluster's broker.
    pub(crate) fn last_known(&self, key: &ClusterName) -> Option<Arc<Endpoint>> {
        self.memory().clusters.get(key)?.last.clone()
    }

    /// Forgets a cluster unless a pipeline refers to it. This is checked under the lock, so that a later
    /// pipeline reads it again.
    pub(crate) fn forget_unless(&self, key: &ClusterName, is_referred_to: impl FnOnce() -> bool) {
        let mut memory = self.memory();
        if !is_referred_to() {
            memory.clusters.remove(key);
            self.reading.lock().remove(key);
        }
    }

    /// Records what the watch shows of a cluster. Returns whether a registered cluster has changed, which is
    /// then read again.
    pub(crate) fn record_facts(&self, key: &ClusterName, shown: Option<&ClusterFacts>) -> bool {
        self.memory().record_facts(key, shown)
    }

    /// The clusters that pipelines refer to.
    pub(crate) fn asked_for(&self) -> Vec<ClusterName> {
        self.memory().clusters.keys().cloned().collect()
    }

    fn memory(&self) -> parking_lot::MutexGuard<'_, ClusterMemory> {
        self.memory.lock()
    }

    fn gate(&self, key: &ClusterName) -> Arc<tokio::sync::Mutex<()>> {
        self.reading.lock().entry(key.clone()).or_default().clone()
    }

    fn fresh_facts(&self, key: &ClusterName) -> Option<Arc<ClusterFacts>> {
        let memory = self.memory();
        let known = memory.clusters.get(key)?;
        known.facts.clone().filter(|_| known.read.is_some_and(|read| read.elapsed() < self.fresh_for))
    }

    fn fresh_endpoint(&self, facts: &ClusterFacts) -> Option<Arc<Endpoint>> {
        let memory = self.memory();
        let (of, endpoint, read) = memory.clusters.get(&facts.key)?.endpoint.as_ref()?;
        (**of == *facts && read.elapsed() < self.fresh_for).then(|| endpoint.clone())
    }

    async fn read_facts(&self, key: &ClusterName) -> Result<Arc<ClusterFacts>, ClusterError> {
        let before = self.memory().begin(key);
        let result = self.fetch_cluster(key).await;
        let mut memory = self.memory();
        let is_current = memory.changes == before;
        let known = memory.clusters.entry(key.clone()).or_default();
        match &result {
            Ok(facts) => {
                known.facts = Some(facts.clone());
                known.read = is_current.then(Instant::now);
            }
            Err(error) if error.is_cluster_gone() => *known = KnownCluster::default(),
            Err(_) => known.read = None,
        }
        result
    }

    async fn read_endpoint(&self, facts: &Arc<ClusterFacts>) -> Result<Arc<Endpoint>, ClusterError> {
        let result = self.fetch_endpoint(facts).await;
        let mut memory = self.memory();
        let known = memory.clusters.entry(facts.key.clone()).or_default();
        match &result {
            Ok(endpoint) => {
                known.endpoint = Some((facts.clone(), endpoint.clone(), Instant::now()));
                known.last = Some(endpoint.clone());
            }
            Err(_) => known.endpoint = None,
        }
        result
    }

    async fn fetch_cluster(&self, key: &ClusterName) -> Result<Arc<ClusterFacts>, ClusterError> {
        let api: Api<DynamicObject> =
            Api::namespaced_with(self.client.clone(), &key.namespace, &facts::resource());
        let object = answered(key, "the resource", api.get(&key.name)).await?;
        let object = object.ok_or_else(|| ClusterError::NotFound(key.clone()))?;
        let facts = ClusterFacts::read(&object)
            .map_err(|source| ClusterError::Unknown { key: key.clone(), source })?;
        Ok(Arc::new(facts))
    }

    async fn fetch_endpoint(&self, facts: &ClusterFacts) -> Result<Arc<Endpoint>, ClusterError> {
        let needs = locate::needs(facts)?;
        let found = self.fetch(facts, &needs).await?;
        locate::endpoint(facts, &needs, &found).map(Arc::new)
    }

    async fn fetch(
        &self,
        facts: &ClusterFacts,
        needs: &ClusterReferences,
    ) -> Result<ClusterData, ClusterError> {
        let mut found = ClusterData {
            credentials: self.secret(&facts.key, &needs.credentials).await?,
            ..ClusterData::default()
        };
        if let Some(secret) = &needs.authority {
            found.authority = self.secret(&facts.key, secret).await?;
        }
        if let Some(secret) = &needs.certificate {
            found.certificate = match self.secret(&facts.key, secret).await {
                // Optional: one CA may have issued all certificates, and the operator's role may name only the CA's
                // Secret.
                Err(ClusterError::SecretNotFound { .. } | ClusterError::Forbidden { .. }) => {
                    SecretData::new()
                }
                read => read?,
            };
        }
        if let Some(service) = &needs.service {
            found.ports = self.ports(&facts.key, service).await?;
        }
        Ok(found)
    }

    async fn secret(&self, key: &ClusterName, name: &str) -> Result<SecretData, ClusterError> {
        let api: Api<Secret> = Api::namespaced(self.client.clone(), &key.namespace);
        let secret = answered(key, "a Secret", api.get(name)).await?;
        let secret =
            secret.ok_or_else(|| ClusterError::SecretNotFound { key: key.clone(), name: name.to_owned() })?;
        Ok(secret.data.unwrap_or_default().into_iter().map(|(key, value)| (key, value.0)).collect())
    }

    async fn ports(&self, key: &ClusterName, name: &str) -> Result<BTreeMap<String, u16>, ClusterError> {
        let api: Api<Service> = Api::namespaced(self.client.clone(), &key.namespace);
        let service = answered(key, "the Service", api.get(name)).await?;
        let service = service
            .ok_or_else(|| ClusterError::ServiceNotFound { key: key.clone(), name: name.to_owned() })?;
        let ports = service.spec.and_then(|spec| spec.ports).unwrap_or_default().into_iter();
        Ok(ports.filter_map(|port| Some((port.name?, u16::try_from(port.port).ok()?))).collect())
    }
}

/// Classifies the API server's response; `None` if the object does not exist.
async fn answered<T>(
    key: &ClusterName,
    what: &'static str,
    call: impl Future<Output = Result<T, kube::Error>>,
) -> Result<Option<T>, ClusterError> {
    let key = || key.clone();
    match call.await {
        Ok(found) => Ok(Some(found)),
        Err(kube::Error::Api(status)) if status.code == 404 => match is_unknown_kind(&status) {
            true => Err(ClusterError::NotInstalled(key())),
            false => Ok(None),
        },
        Err(kube::Error::Api(status)) if status.code == 403 => {
            Err(ClusterError::Forbidden { key: key(), what })
        }
        Err(source) => Err(ClusterError::Unreadable { key: key(), what, source: Box::new(source) }),
    }
}

/// Whether a 404 is about the kind. The 404 for a missing object names that object.
fn is_unknown_kind(status: &kube::core::Status) -> bool {
    status.details.as_ref().is_none_or(|details| details.name.is_empty())
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn facts(spec: serde_json::Value, status: serde_json::Value) -> ClusterFacts {
        let object = json!({
            "metadata": {"name": "rmq", "namespace": "messaging", "uid": "1"}, "spec": spec, "status": status,
        });
        ClusterFacts::read(&serde_json::from_value(object).unwrap()).unwrap()
    }

    fn asked(facts: Option<ClusterFacts>) -> (ClusterMemory, ClusterName) {
        let key = ClusterName { namespace: "messaging".to_owned(), name: "rmq".to_owned() };
        let known = KnownCluster {
            facts: facts.map(Arc::new),
            read: Some(Instant::now()),
            ..KnownCluster::default()
        };
        let clusters = HashMap::from([(key.clone(), known)]);
        (ClusterMemory { clusters, changes: 0 }, key)
    }

    #[test]
    fn only_a_change_of_the_facts_invalidates_the_cache() {
        let one = facts(json!({"replicas": 3}), json!({}));
        let (mut memory, key) = asked(Some(one));
        let conditions = json!({"conditions": [{"type": "AllReplicasReady", "status": "False"}]});
        let unrelated = facts(json!({"replicas": 3, "image": "rabbitmq:4.3"}), conditions);
        assert!(!memory.record_facts(&key, Some(&unrelated)));
        assert!(memory.clusters[&key].read.is_some(), "what is known stays known");
        assert!(memory.record_facts(&key, Some(&facts(json!({"replicas": 0}), json!({})))));
        assert!(memory.clusters[&key].read.is_none(), "it is read again");
        assert!(memory.record_facts(&key, None), "it is gone");
        assert_eq!(memory.changes, 2);
    }

    #[test]
    fn new_cluster_is_a_change_only_if_a_pipeline_refers_to_it() {
        let (mut memory, key) = asked(None);
        let other = ClusterName { name: "other".to_owned(), ..key.clone() };
        assert!(memory.record_facts(&key, Some(&facts(json!({}), json!({})))));
        assert!(!memory.record_facts(&key, None), "that it is not there is known");
        assert!(!memory.record_facts(&other, Some(&facts(json!({}), json!({})))), "nobody has asked for it");
    }

    #[test]
    fn a_change_during_the_first_read_invalidates_it() {
        let (mut memory, key) = asked(None);
        memory.clusters.clear();
        let before = memory.begin(&key);
        assert!(memory.record_facts(&key, Some(&facts(json!({}), json!({})))));
        assert_ne!(memory.changes, before, "what was read meanwhile is not kept");
    }

    #[tokio::test]
    async fn a_cluster_is_forgotten_with_the_last_pipeline_that_refers_to_it() {
        let _ = rustls::crypto::aws_lc_rs::default_provider().install_default();
        let nowhere = kube::Config::new("http://127.0.0.1:1".parse().unwrap());
        let clusters = Clusters::new(Client::try_from(nowhere).unwrap(), Duration::ZERO);
        let (_, key) = asked(None);
        clusters.memory().begin(&key);
        clusters.forget_unless(&key, || true);
        assert_eq!(clusters.asked_for(), vec![key.clone()]);
        clusters.forget_unless(&key, || false);
        assert_eq!(clusters.asked_for(), []);
    }

    #[test]
    fn missing_kind_is_distinguished_from_a_missing_object() {
        let status = |text: serde_json::Value| serde_json::from_value::<kube::core::Status>(text).unwrap();
        let object = json!({"status": "Failure", "code": 404, "message": "x", "reason": "NotFound",
            "details": {"name": "rmq", "group": "rabbitmq.com", "kind": "rabbitmqclusters"}});
        assert!(!is_unknown_kind(&status(object)));
        let page = json!({"status": "Failure", "code": 404, "message": "404 page not found", "reason": ""});
        assert!(is_unknown_kind(&status(page)));
    }
}
