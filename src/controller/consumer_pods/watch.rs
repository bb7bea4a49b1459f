//! Watches the metadata of pods, and lists the pods of one selector.

use std::collections::BTreeMap;
use std::pin::pin;
use std::time::Duration;

use futures::StreamExt;
use k8s_openapi::api::core::v1::Pod;
use kube::api::ListParams;
use kube::core::PartialObjectMeta;
use kube::runtime::WatchStreamExt;
use kube::runtime::watcher::{self, Event, watcher};
use kube::{Api, Client, ResourceExt};
use tokio::sync::mpsc;

use super::rollouts::ConsumerPod;

const PAGE_SIZE: u32 = 100;
const FORBIDDEN_PAUSE: Duration = Duration::from_secs(10);

/// A namespace, or `None` for all.
pub(super) type WatchScope = Option<String>;

pub(super) enum PodEvent {
    Changed {
        namespace: String,
        name: String,
        labels: BTreeMap<String, String>,
    },
    /// The watch has begun. Any pod can have changed before.
    Listed(WatchScope),
    Forbidden(WatchScope),
}

/// Runs until its receiver is dropped.
pub(super) async fn watch_pods(
    client: Client,
    scope: WatchScope,
    events: mpsc::Sender<PodEvent>,
) -> Option<()> {
    let api: Api<PartialObjectMeta<Pod>> = match &scope {
        Some(namespace) => Api::namespaced(client, namespace),
        None => Api::all(client),
    };
    loop {
        let config = watcher::Config::default().page_size(PAGE_SIZE);
        let mut changes = pin!(watcher(api.clone(), config).default_backoff());
        while let Some(change) = changes.next().await {
            let event = match change {
                Ok(Event::Apply(pod) | Event::Delete(pod)) => PodEvent::Changed {
                    namespace: pod.namespace().unwrap_or_default(),
                    name: pod.name_any(),
                    labels: pod.metadata.labels.unwrap_or_default(),
                },
                Ok(Event::InitDone) => PodEvent::Listed(scope.clone()),
                Ok(Event::Init | Event::InitApply(_)) => continue,
                Err(error) if is_forbidden(&error) => break,
                Err(error) => {
                    tracing::debug!(%error, "the watch of pods has failed, and begins again");
                    continue;
                }
            };
            events.send(event).await.ok()?;
        }
        events.send(PodEvent::Forbidden(scope.clone())).await.ok()?;
        tokio::time::sleep(FORBIDDEN_PAUSE).await;
    }
}

fn is_forbidden(error: &watcher::Error) -> bool {
    use watcher::Error::{InitialListFailed, WatchError, WatchFailed, WatchStartFailed};
    match error {
        InitialListFailed(kube::Error::Api(status))
        | WatchStartFailed(kube::Error::Api(status))
        | WatchFailed(kube::Error::Api(status))
        | WatchError(status) => status.code == 403,
        _ => false,
    }
}

/// Each pod with its name.
pub(super) async fn list_pods(
    client: Client,
    namespace: &str,
    selector: &str,
) -> kube::Result<Vec<(String, ConsumerPod)>> {
    let api: Api<Pod> = Api::namespaced(client, namespace);
    let mut params = ListParams::default().labels(selector).limit(PAGE_SIZE);
    let mut pods = Vec::new();
    loop {
        let page = api.list(&params).await?;
        pods.extend(page.items.iter().filter_map(|pod| Some((pod.name_any(), ConsumerPod::of(pod)?))));
        params.continue_token = page.metadata.continue_.filter(|token| !token.is_empty());
        if params.continue_token.is_none() {
            return Ok(pods);
        }
    }
}
