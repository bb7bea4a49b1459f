//! A broker that bills one request for each counted queue. Only dead-letter queues are counted again, and rarely.
//! A list of one queue is read in the same way.

use std::sync::Arc;

use jiff::SignedDuration;
use redrive_brokers::interface::{BrokerError, DiscoveredQueue};

use super::{RoutesAnswer, VhostCounts, WatchedBroker, read_routes};
use crate::actions::overview::cache::{CachedAnswer, OverviewAttempt};

const ROUTES_AGE: SignedDuration = SignedDuration::from_mins(10);

impl WatchedBroker {
    pub(in crate::actions::overview) fn with_only_queue(self, only_queue: Option<String>) -> Self {
        Self { only_queue, ..self }
    }

    pub(super) fn is_billed(&self) -> bool {
        self.reached.endpoint.capabilities().has_leased_reads
    }

    pub(super) fn counts_by_name(&self) -> bool {
        self.is_billed() || self.only_queue.is_some()
    }

    /// The other queues keep the count from their discovery.
    pub(super) fn is_polled(&self, queue: &DiscoveredQueue) -> bool {
        !self.is_billed() || self.only_queue.is_some() || queue.routes.role.keeps_messages()
    }

    pub(super) fn billed_routes(&self, vhost: &str, attempt: &OverviewAttempt) -> Option<Arc<RoutesAnswer>> {
        let client = self.reached.client();
        let only_queue = self.only_queue.clone();
        let scope = vhost.to_owned();
        let request = async move {
            let Some(name) = only_queue else { return read_routes(client, scope).await };
            let found = client.discover_queue(&scope, &name).await?;
            Ok(found.map(|queue| (name, queue)).into_iter().collect())
        };
        let is_outdated = |last: &RoutesAnswer| last.value.is_err() || last.is_older_than(ROUTES_AGE);
        self.routes.get(vhost.to_owned(), attempt, is_outdated, request)
    }

    pub(super) fn billed_counts(
        &self,
        vhost: &str,
        attempt: &OverviewAttempt,
    ) -> Option<Arc<CachedAnswer<Result<VhostCounts, BrokerError>>>> {
        let routes = self.billed_routes(vhost, attempt)?;
        let polled = routes.value.as_ref().ok()?.values().filter(|queue| self.is_polled(queue));
        let names = polled.map(|queue| queue.name.clone()).collect();
        let client = self.reached.client();
        let scope = vhost.to_owned();
        let request = async move { client.count_named_queues(&scope, names).await };
        self.counts.get(vhost.to_owned(), attempt, |_| true, request)
    }
}
