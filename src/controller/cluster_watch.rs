//! Triggers the pipelines of a RabbitmqCluster when one of its relevant fields changes.
//!
//! Only [`ClusterFacts`] are compared; conditions and other fields that the cluster operator writes trigger nothing.
//! The watch is only a trigger: a cluster is read again before anything is written. If the CRD or the permission to
//! watch is missing, pipelines check their cluster at each poll, and the watch starts automatically once it can.

use std::collections::BTreeSet;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;

use backon::Retryable as _;
use futures::future::join_all;
use futures::{Stream, StreamExt};
use kube::api::ListParams;
use kube::core::DynamicObject;
use kube::runtime::WatchStreamExt;
use kube::runtime::reflector::Store;
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Api, Client, ResourceExt};
use redrive_resources::RetryPipeline;
use tokio::sync::mpsc;
use tokio_util::sync::CancellationToken;

use crate::controller::GuardedPipeline;
use crate::controller::backoff::{doubling_up_to, jittered};
use crate::controller::pipeline_name::PipelineName;
use crate::kubernetes::rabbitmq_cluster::facts::{self, ClusterFacts, ClusterName};
use crate::kubernetes::rabbitmq_cluster::{Clusters, resource_of};

/// The pipelines to trigger, and the channel for it.
pub(crate) struct ClusterWatch {
    pub(crate) clusters: Arc<Clusters>,
    pub(crate) store: Store<GuardedPipeline>,
    pub(crate) triggers: mpsc::Sender<PipelineName>,
}

/// The longest delay before the watch is retried.
const LONGEST: Duration = Duration::from_secs(30);

/// Watches all clusters until the shutdown. Without cluster-wide permission it watches only `namespaces`.
pub(crate) async fn run(
    client: Client,
    namespaces: &[String],
    wake: ClusterWatch,
    shutdown: CancellationToken,
) {
    let watching = async {
        let places = match is_forbidden(&client).await && !namespaces.is_empty() {
            // Only one watch for each cluster: of two, one could report an older state after the other.
            true => namespaces.iter().cloned().map(Some).collect(),
            false => vec![None],
        };
        join_all(places.into_iter().map(|namespace| watch(&client, namespace, &wake))).await;
    };
    tokio::select! {
        () = watching => {}
        () = shutdown.cancelled() => {}
    }
}

/// Whether listing the clusters of all namespaces is forbidden.
async fn is_forbidden(client: &Client) -> bool {
    let api: Api<DynamicObject> = Api::all_with(client.clone(), &facts::resource());
    let asked = api.list_metadata(&ListParams::default().limit(1)).await;
    matches!(asked, Err(kube::Error::Api(status)) if status.code == 403)
}

/// Watches the clusters of one namespace, or of all namespaces.
async fn watch(client: &Client, namespace: Option<String>, wake: &ClusterWatch) {
    let api: Api<DynamicObject> = match &namespace {
        None => Api::all_with(client.clone(), &facts::resource()),
        Some(namespace) => Api::namespaced_with(client.clone(), namespace, &facts::resource()),
    };
    loop {
        possible(&api).await;
        tracing::info!(namespace, "watching RabbitmqClusters");
        let events = watcher(api.clone(), watcher::Config::default().any_semantic()).default_backoff();
        follow(events, namespace.as_deref(), wake).await;
    }
}

/// Waits until the kind is served and may be listed. A watch would log a warning at each attempt.
async fn possible(api: &Api<DynamicObject>) {
    let mut is_logged = false;
    let log_once = |error: &kube::Error, _| {
        let why = match error {
            kube::Error::Api(status) if status.code == 404 => "their CRD is not installed".to_owned(),
            kube::Error::Api(status) => status.message.clone(),
            error => error.to_string(),
        };
        if !std::mem::replace(&mut is_logged, true) {
            tracing::info!(
                why,
                "RabbitmqClusters can't be watched: pipelines that refer to one check it at each poll"
            );
        }
    };
    let one = ListParams::default().limit(1);
    let retries = (|| api.list_metadata(&one)).retry(doubling_up_to(LONGEST));
    let _ = retries.adjust(|_, delay| delay.map(jittered)).notify(log_once).await;
}

/// Handles watch events until the CRD or the permission to watch is removed.
async fn follow(
    events: impl Stream<Item = Result<Event<DynamicObject>, watcher::Error>>,
    namespace: Option<&str>,
    wake: &ClusterWatch,
) {
    let mut events = pin!(events);
    let mut listed = BTreeSet::new();
    while let Some(event) = events.next().await {
        match event {
            Ok(event) => {
                for key in wake.changed_clusters(event, namespace, &mut listed) {
                    wake.pipelines_of(&key).await;
                }
            }
            Err(error) if is_impossible(&error) => return,
            Err(error) => tracing::debug!(%error, "the watch of RabbitmqClusters is tried again"),
        }
    }
}

/// Whether a watch fails because the CRD or the permission is missing.
fn is_impossible(error: &watcher::Error) -> bool {
    use watcher::Error::{InitialListFailed, WatchError, WatchFailed, WatchStartFailed};
    let code = match error {
        InitialListFailed(kube::Error::Api(status))
        | WatchStartFailed(kube::Error::Api(status))
        | WatchFailed(kube::Error::Api(status))
        | WatchError(status) => status.code,
        _ => return false,
    };
    matches!(code, 403 | 404)
}

impl ClusterWatch {
    /// The clusters that a watch event changes. `listed` collects the clusters of the current list request.
    fn changed_clusters(
        &self,
        event: Event<DynamicObject>,
        namespace: Option<&str>,
        listed: &mut BTreeSet<ClusterName>,
    ) -> Vec<ClusterName> {
        match event {
            Event::Init => {
                listed.clear();
                Vec::new()
            }
            Event::InitApply(object) => {
                listed.insert(facts::key_of(&object.metadata));
                self.shown(&object).into_iter().collect()
            }
            Event::Apply(object) => self.shown(&object).into_iter().collect(),
            Event::Delete(object) => {
                let key = facts::key_of(&object.metadata);
                self.clusters.record_facts(&key, None).then_some(key).into_iter().collect()
            }
            Event::InitDone => {
                let is_watched =
                    |key: &ClusterName| namespace.is_none_or(|namespace| namespace == key.namespace);
                let known = self.clusters.asked_for().into_iter().filter(is_watched);
                let gone = known.filter(|key| !listed.contains(key));
                gone.filter(|key| self.clusters.record_facts(key, None)).collect()
            }
        }
    }

    fn shown(&self, object: &DynamicObject) -> Option<ClusterName> {
        let key = facts::key_of(&object.metadata);
        match ClusterFacts::read(object) {
            Ok(facts) => self.clusters.record_facts(&key, Some(&facts)).then_some(key),
            Err(error) => {
                tracing::warn!(cluster = %key, %error, uid = object.uid(), "a RabbitmqCluster can't be read");
                None
            }
        }
    }

    async fn pipelines_of(&self, key: &ClusterName) {
        let refers = |pipeline: &RetryPipeline| resource_of(pipeline).as_ref() == Some(key);
        let pipelines = self.store.state();
        let theirs =
            pipelines.iter().filter_map(|object| object.0.as_ref().ok()).filter(|object| refers(object));
        let mut woken = 0;
        for pipeline in theirs {
            woken += 1;
            // Only fails when the operator stops.
            let _ = self.triggers.send(PipelineName::of(pipeline)).await;
        }
        tracing::debug!(cluster = %key, woken, "a RabbitmqCluster has changed");
    }
}
