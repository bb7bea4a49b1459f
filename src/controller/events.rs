//! Kubernetes events: one per transition or finding, never one per reconciliation.
//!
//! They are written directly. kube's recorder merges events that differ only in their message and keeps the first
//! message, but each drift finding must name its own object.

use k8s_openapi::api::events::v1::Event;
use k8s_openapi::apimachinery::pkg::apis::meta::v1::MicroTime;
use k8s_openapi::jiff::Timestamp;
use kube::api::{ObjectMeta, PostParams};
use kube::{Api, Client, Resource, ResourceExt};
use redrive_resources::conditions::cut;
use tokio::sync::Semaphore;

use super::api_server::written;

/// The maximum length of a note that the API server accepts.
const MAX_NOTE: usize = 1_000;

/// Only one event is written at a time, so that events of some resources don't delay the status of others.
const IN_FLIGHT: usize = 1;

/// The component that events name as their source.
const REPORTER: &str = "redrive.dev/operator";

/// Whether a Kubernetes event is normal or a warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum EventKind {
    Normal,
    Warning,
}

pub(crate) struct EventPublisher {
    client: Client,
    instance: String,
    places: Semaphore,
}

impl EventPublisher {
    pub(crate) fn new(client: Client) -> Self {
        let instance = std::env::var("HOSTNAME").ok().filter(|name| !name.is_empty());
        let instance = instance.unwrap_or_else(|| "redrive".to_owned());
        Self { client, instance, places: Semaphore::new(IN_FLIGHT) }
    }

    /// Publishes an event about a resource. A failure is only logged: the status has the
    /// same information.
    pub(crate) async fn publish(
        &self,
        about: &impl Resource<DynamicType = ()>,
        kind: EventKind,
        reason: &str,
        action: &str,
        note: &str,
    ) {
        let namespace = about.namespace().unwrap_or_default();
        let event = Event {
            action: Some(action.to_owned()),
            event_time: Some(MicroTime(Timestamp::now())),
            metadata: ObjectMeta {
                generate_name: Some(format!("{}-", about.name_any())),
                namespace: Some(namespace.clone()),
                ..ObjectMeta::default()
            },
            note: Some(cut(note, MAX_NOTE)),
            reason: Some(reason.to_owned()),
            regarding: Some(about.object_ref(&())),
            reporting_controller: Some(REPORTER.to_owned()),
            reporting_instance: Some(self.instance.clone()),
            type_: Some(match kind {
                EventKind::Normal => "Normal".to_owned(),
                EventKind::Warning => "Warning".to_owned(),
            }),
            ..Event::default()
        };
        // The semaphore is never closed. Without a permit the call is still correct.
        let _place = self.places.acquire().await;
        let events: Api<Event> = Api::namespaced(self.client.clone(), &namespace);
        let params = PostParams::default();
        if let Err(error) = written(events.create(&params, &event)).await {
            tracing::warn!(%error, reason, "an event can't be written");
        }
    }
}
