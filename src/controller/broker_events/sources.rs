//! The RabbitmqClusters on which pipelines are at work, and whose events are read with the clusters' credentials.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio::sync::Notify;

use super::{DEFAULT_VHOST, EventSource};
use crate::broker::Endpoint;
use crate::kubernetes::rabbitmq_cluster::ClusterName;

/// The clusters whose events are read.
#[derive(Debug, Default)]
pub(crate) struct EventSources {
    state: Mutex<EventSourcesState>,
    changed: Notify,
}

#[derive(Debug, Default)]
struct EventSourcesState {
    /// The cluster of each pipeline, by UID.
    cluster_of: HashMap<String, ClusterName>,
    clusters: BTreeMap<ClusterName, EventSource>,
}

impl EventSources {
    fn state(&self) -> MutexGuard<'_, EventSourcesState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Notes the cluster of a pipeline, with the endpoint that the cluster's own Secret leads to.
    pub(crate) fn add(
        &self,
        uid: &str,
        cluster: ClusterName,
        endpoint: &Arc<Endpoint>,
        vhost: Option<String>,
    ) {
        let vhost = vhost.unwrap_or_else(|| DEFAULT_VHOST.to_owned());
        let wanted = EventSource { endpoint: endpoint.clone(), vhost };
        let mut state = self.state();
        state.cluster_of.insert(uid.to_owned(), cluster.clone());
        if state.clusters.get(&cluster) != Some(&wanted) {
            state.clusters.insert(cluster, wanted);
            self.changed.notify_one();
        }
    }

    /// Forgets a pipeline, and its cluster if it was the last one there.
    pub(crate) fn forget(&self, uid: &str) {
        let mut state = self.state();
        let Some(cluster) = state.cluster_of.remove(uid) else { return };
        if !state.cluster_of.values().any(|other| *other == cluster) {
            state.clusters.remove(&cluster);
            self.changed.notify_one();
        }
    }

    /// All of them, in a fixed order.
    pub(super) fn clusters(&self) -> Vec<EventSource> {
        self.state().clusters.values().cloned().collect()
    }

    /// Waits until one is added, forgotten, or has another endpoint.
    pub(super) async fn changed(&self) {
        self.changed.notified().await;
    }
}
