//! Whether a replayed message that fails again reaches the DLQ, if the application owns the dead-letter route.

use redrive_topology::effective::PolicyIndex;
use redrive_topology::observed::Observed;
use redrive_topology::routes::{DeadLetterRoute, follow};

/// Where a message goes if a consumer rejects it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FailureDestination {
    /// It reaches the DLQ.
    DeadLetterQueue,
    /// It reaches another queue, or its route depends on its headers.
    Elsewhere,
    /// The work queue has no dead-letter exchange, so its consumers must move failed messages themselves.
    NoRoute,
    /// The dead-letter exchange routes it to no queue.
    Dropped,
}

/// The dead-letter route of a work queue.
pub struct FailureRoute {
    /// The dead-letter exchange, and the dead-letter routing key if there is one.
    route: Option<(String, Option<String>)>,
    observed: Observed,
    policies: PolicyIndex,
    dlq: String,
}

impl FailureRoute {
    /// `observed` has the exchanges and bindings behind the route.
    #[must_use]
    pub fn new(route: Option<&DeadLetterRoute<'_>>, observed: Observed, dlq: &str) -> Self {
        Self {
            route: route.map(|route| (route.exchange.to_owned(), route.key.map(str::to_owned))),
            policies: PolicyIndex::new(&observed.policies, None),
            observed,
            dlq: dlq.to_owned(),
        }
    }

    /// The destination of a message that was replayed with this routing key.
    #[must_use]
    pub fn destination(&self, routing_key: &str) -> FailureDestination {
        let Some((exchange, key)) = &self.route else { return FailureDestination::NoRoute };
        let reached =
            follow(&self.observed, &self.policies, exchange, Some(key.as_deref().unwrap_or(routing_key)));
        if reached.queues.contains(&self.dlq) {
            FailureDestination::DeadLetterQueue
        } else if reached.queues.is_empty() && reached.unknown.is_none() {
            FailureDestination::Dropped
        } else {
            FailureDestination::Elsewhere
        }
    }
}
