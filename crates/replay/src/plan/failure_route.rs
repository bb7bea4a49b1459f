//! Whether a replayed message that fails again reaches the DLQ, if the application owns the dead-letter route.

use std::collections::HashMap;

use redrive_topology::effective::PolicyIndex;
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::observed::Observed;
use redrive_topology::routes::{DeadLetterRoute, follow};

/// The maximum number of routing keys whose result is cached.
const MAX_KEYS: usize = 1_000;

/// Where a message goes if a consumer rejects it, ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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
    by_key: HashMap<String, FailureDestination>,
    /// The worst destination so far, and the first routing key that has it.
    worst: Option<(FailureDestination, String)>,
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
            by_key: HashMap::new(),
            worst: None,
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

    /// Checks a message that would be replayed with this routing key.
    pub fn add(&mut self, routing_key: &str) {
        let destination =
            self.by_key.get(routing_key).copied().unwrap_or_else(|| self.destination(routing_key));
        if self.by_key.len() < MAX_KEYS {
            self.by_key.insert(routing_key.to_owned(), destination);
        }
        if self.worst.as_ref().is_none_or(|(worst, _)| destination > *worst) {
            self.worst = Some((destination, routing_key.to_owned()));
        }
    }

    /// The finding for the worst destination of the checked messages.
    #[must_use]
    pub fn finding(&self) -> Option<Finding> {
        let (destination, own_key) = self.worst.as_ref()?;
        let dlq = &self.dlq;
        let (exchange, key) = self.route.clone().unwrap_or_default();
        let key = key.as_ref().unwrap_or(own_key);
        let (severity, check, message) = match destination {
            FailureDestination::DeadLetterQueue => return None,
            FailureDestination::Elsewhere => (
                Severity::Warning,
                FindingCode::FailuresElsewhere,
                format!(
                    "a message that is rejected again goes to the exchange {exchange:?} with the key {key:?}, and may not reach {dlq:?}: test it with select.limit 1 first"
                ),
            ),
            FailureDestination::NoRoute => (
                Severity::Info,
                FindingCode::NoDeadLetterExchange,
                format!(
                    "the work queue has no dead-letter exchange: a message that fails again reaches {dlq:?} only if its consumer publishes it there"
                ),
            ),
            FailureDestination::Dropped => (
                Severity::Error,
                FindingCode::FailuresDropped,
                format!(
                    "a message that is rejected again would be lost, because the exchange {exchange:?} routes the key {key:?} to no queue: bind {dlq:?} with that key, or give the work queue a dead-letter-routing-key by policy"
                ),
            ),
        };
        Some(Finding::new(severity, check, message))
    }
}
