//! The RabbitmqClusters that pipelines use. Their events are read with the clusters' own credentials.

use std::collections::{BTreeMap, HashMap};
use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};
use redrive_brokers::rabbitmq::Endpoint;
use tokio::sync::Notify;

use super::{DEFAULT_VHOST, EventSource};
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
        self.state.lock()
    }

    /// Records the cluster of a pipeline, with the endpoint from the cluster's own Secret.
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

    /// Removes a pipeline, and its cluster if no other pipeline uses it.
    pub(crate) fn forget(&self, uid: &str) {
        let mut state = self.state();
        let Some(cluster) = state.cluster_of.remove(uid) else { return };
        if !state.cluster_of.values().any(|other| *other == cluster) {
            state.clusters.remove(&cluster);
            self.changed.notify_one();
        }
    }

    /// The event sources of all clusters, in a fixed order.
    pub(super) fn clusters(&self) -> Vec<EventSource> {
        self.state().clusters.values().cloned().collect()
    }

    /// Waits until a cluster is added or removed, or its endpoint changes.
    pub(super) async fn changed(&self) {
        self.changed.notified().await;
    }
}
