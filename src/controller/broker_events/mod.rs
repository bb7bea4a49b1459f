//! Broker events: one listener for each broker, and the feeds of the vhost workers.
//!
//! ```text
//!   broker ──events──► listener ──► BrokerEvents ──► ChangeFeed of each worker of that broker and vhost
//!                    (one per broker)                not Redrive's write, and concerns a pipeline?
//!                                                    then the worker triggers it, at most once a second
//!   sources: clusters in use, and the operator's own Secrets
//! ```
//!
//! Guarantees: events are never read with a tenant's credentials, since they show all vhosts: only with those of a
//! RabbitmqCluster, while a pipeline uses the cluster, or of a Secret that the operator's settings name. A worker only
//! learns which of its pipelines to reconcile, and the names of users who changed their objects, and only if its own
//! credentials lead to the same management API.
//!
//! After each gap all pipelines of the broker are compared, so events only speed up the detection of drift that polls
//! find too.

mod change_feed;
mod listener;
mod registry;
mod sources;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use change_feed::{ChangeFeed, ChangedPipelines};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::Endpoint;
pub(crate) use registry::{BrokerEvents, Detection};
pub(crate) use sources::EventSources;
use tokio::task::{AbortHandle, JoinSet};
use tokio_util::sync::CancellationToken;

use super::backoff::jittered;
use super::secrets::{self, SecretKey, Secrets};

/// How broker events are read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventSettings {
    /// The operator's own Secrets, by namespace and name, each with the credentials for the events of one broker. Never
    /// a tenant's Secret.
    pub secrets: Vec<(String, String)>,
    /// The vhost of the event exchange on those brokers.
    pub vhost: String,
}

impl Default for EventSettings {
    fn default() -> Self {
        Self { secrets: Vec::new(), vhost: DEFAULT_VHOST.to_owned() }
    }
}

/// The vhost of the plugin's exchange, unless the broker configures another one.
pub(crate) const DEFAULT_VHOST: &str = "/";

/// Dependencies of all listeners.
pub(crate) struct Listeners {
    pub(crate) broker_events: Arc<BrokerEvents>,
    pub(crate) guard: AddressGuard,
    pub(crate) secrets: Arc<Secrets>,
    pub(crate) settings: EventSettings,
    pub(crate) poll_interval: Duration,
}

/// The broker to read events from, with the credentials for it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct EventSource {
    pub(crate) endpoint: Arc<Endpoint>,
    /// The vhost of the event exchange.
    pub(crate) vhost: String,
}

/// A running listener and its event source.
struct RunningListener {
    wanted: EventSource,
    task: AbortHandle,
}

/// Runs a listener for each broker whose events are needed, until the shutdown.
pub(crate) async fn run(listeners: Listeners, sources: &EventSources, shutdown: CancellationToken) {
    let mut running = BTreeMap::new();
    let mut tasks = JoinSet::new();
    loop {
        let wanted = listeners.wanted(sources).await;
        listeners.adjust(wanted, &mut running, &mut tasks);
        while tasks.try_join_next().is_some() {}
        tokio::select! {
            () = sources.changed() => {}
            // Secrets are not watched.
            () = tokio::time::sleep(jittered(listeners.poll_interval)) => {}
            () = shutdown.cancelled() => break,
        }
    }
}

impl Listeners {
    /// The brokers to read events from, by the address of the management API: one entry for each broker,
    /// however many sources lead to it. Secrets from the operator's settings take precedence.
    async fn wanted(&self, sources: &EventSources) -> BTreeMap<String, EventSource> {
        let mut wanted = BTreeMap::new();
        for secret in &self.settings.secrets {
            if let Some(endpoint) = self.endpoint_of(secret).await {
                let vhost = self.settings.vhost.clone();
                wanted.entry(endpoint.base_url()).or_insert(EventSource { endpoint, vhost });
            }
        }
        for cluster in sources.clusters() {
            wanted.entry(cluster.endpoint.base_url()).or_insert(cluster);
        }
        wanted
    }

    /// The broker endpoint in a Secret. If the API server does not answer, the last known endpoint is used, so that a
    /// running listener continues.
    async fn endpoint_of(&self, secret: &SecretKey) -> Option<Arc<Endpoint>> {
        let error = match self.secrets.read(secret).await {
            Ok(endpoint) => return Some(endpoint),
            Err(error) => error,
        };
        tracing::warn!(namespace = secret.0, name = secret.1, %error, "can't use this Secret to read broker events");
        match error {
            secrets::SecretError::NotFound { .. } | secrets::SecretError::Invalid { .. } => None,
            secrets::SecretError::Forbidden(_) | secrets::SecretError::Unreadable { .. } => {
                self.secrets.last_known(secret)
            }
        }
    }

    /// Ends listeners that are no longer needed or have changed, and starts missing ones.
    fn adjust(
        &self,
        mut wanted: BTreeMap<String, EventSource>,
        running: &mut BTreeMap<String, RunningListener>,
        tasks: &mut JoinSet<()>,
    ) {
        running.retain(|place, listener| {
            let stays = wanted.get(place) == Some(&listener.wanted);
            if stays {
                wanted.remove(place);
            } else {
                tracing::info!(place, "stopped reading the broker's events");
                listener.task.abort();
                self.broker_events.listener_ended(place);
            }
            stays
        });
        for (place, wanted) in wanted {
            let listener =
                listener::run(wanted.clone(), self.broker_events.expect_listener(&place), self.guard.clone());
            running.insert(place, RunningListener { wanted, task: tasks.spawn(listener) });
        }
        self.broker_events.sources_are_known();
    }
}
