//! Reads what decides the roles of a vhost's queues.

use std::collections::BTreeMap;

use futures::{StreamExt, stream};
use redrive_replay::inspection::fill_level::QueueUsage;
use redrive_topology::effective::PolicyIndex;
use redrive_topology::names::is_auxiliary_queue;
use redrive_topology::observed::Observed;
use redrive_topology::queue_settings::QueueSettings;
use redrive_topology::routes::QueueClients;
use redrive_topology::routes::dropping::DroppingRoutes;
use redrive_topology::routes::roles::{RouteRole, VhostRoles};

use super::Management;
use super::management::IN_FLIGHT;
use super::reading::CONSUMER_TAG_PREFIX;
use super::replay::has_pipeline;
use crate::interface::{BrokerError, DiscoveredQueue};

impl Management {
    pub async fn discover(&self, vhost: &str) -> Result<Vec<DiscoveredQueue>, BrokerError> {
        let observed = self.snapshot(vhost).await?;
        let clients = self.queue_clients(vhost, &observed).await;
        let policies = PolicyIndex::of(&observed);
        let roles = VhostRoles::new(&observed, &policies, &clients);
        let queues = observed.queues.iter().filter(|(name, _)| !is_auxiliary_queue(name));
        let mut dropping = DroppingRoutes::new(&observed, &policies);
        let discovered = queues.map(|(name, queue)| {
            let mut routes = roles.of(name);
            // A DLQ needs no route, and is often exempted from a policy for all queues.
            if !routes.role.keeps_messages() {
                routes.dropping_cause = dropping.find_cause(name);
            }
            let settings = QueueSettings::new(name, queue, &policies, None);
            let usage = QueueUsage {
                max_length: settings.lowest("max-length"),
                max_bytes: settings.lowest("max-length-bytes"),
                messages: queue.totals.messages.unwrap_or_default(),
                bytes: None,
            };
            let found = DiscoveredQueue {
                vhost: vhost.to_owned(),
                name: name.clone(),
                messages: queue.totals.messages,
                outage: observed.outages.get(name).cloned(),
                is_dead_letter_queue: roles.role(name) == RouteRole::DeadLetter,
                capacity: None,
                retention_seconds: None,
                has_pipeline: has_pipeline(&observed, &policies, name, &routes.work_queues),
                routes,
            };
            (found, usage)
        });
        let discovered = Vec::from_iter(discovered);
        let reads = stream::iter(discovered).map(|(queue, usage)| self.with_capacity(queue, usage));
        Ok(reads.buffered(IN_FLIGHT).collect().await)
    }

    /// Each size is a request, so it is read only for dead letters under a limit in bytes.
    async fn with_capacity(&self, queue: DiscoveredQueue, mut usage: QueueUsage) -> DiscoveredQueue {
        if usage.max_bytes.is_some() && usage.messages > 0 && queue.routes.role.keeps_messages() {
            usage.bytes = self.message_bytes(&queue.vhost, &queue.name).await.ok().flatten();
        }
        DiscoveredQueue { capacity: usage.capacity(), ..queue }
    }

    /// The consumers of applications. If they can't be read, routes and names decide the roles alone.
    pub async fn queue_clients(&self, vhost: &str, observed: &Observed) -> QueueClients {
        let listed = self.consumers(vhost).await;
        let listed = listed.inspect_err(|error| tracing::warn!(%error, "the consumers can't be listed"));
        let counts = listed.ok().and_then(|listed| listed.counts).unwrap_or_default();
        QueueClients {
            consumers: self.without_own_consumers(vhost, observed, counts).await,
            ..QueueClients::default()
        }
    }

    /// The broker's counts include Redrive's reads, until some seconds after their end. So the consumers of each queue
    /// that should have none are counted again, by their tags.
    pub async fn without_own_consumers(
        &self,
        vhost: &str,
        observed: &Observed,
        mut counts: BTreeMap<String, u64>,
    ) -> BTreeMap<String, u64> {
        counts.retain(|_, count| *count > 0);
        if counts.is_empty() {
            return counts;
        }
        let roles = VhostRoles::new(observed, &PolicyIndex::of(observed), &QueueClients::default());
        let unexpected =
            Vec::from_iter(counts.keys().filter(|queue| roles.role(queue) != RouteRole::Other).cloned());
        let reads = stream::iter(unexpected).map(|queue| self.count_application_consumers(vhost, queue));
        let recounted: Vec<_> = reads.buffer_unordered(IN_FLIGHT).collect().await;
        counts.extend(recounted.into_iter().flatten());
        counts
    }

    async fn count_application_consumers(&self, vhost: &str, queue: String) -> Option<(String, u64)> {
        let columns = self.queue_columns(vhost, &queue, "?columns=consumer_details").await.ok()??;
        let tags = columns["consumer_details"].as_array()?.iter().map(|one| one["consumer_tag"].as_str());
        let count = tags.filter(|tag| !tag.is_some_and(|tag| tag.starts_with(CONSUMER_TAG_PREFIX))).count();
        Some((queue, count as u64))
    }
}
