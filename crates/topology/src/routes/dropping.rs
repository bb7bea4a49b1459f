//! Dead-letter routes that are known to drop every message.

use std::collections::BTreeMap;

use super::DeadLetterRoute;
use super::trace::RouteTracer;
use crate::effective::{PolicyIndex, Subject};
use crate::model::{Destination, Policy, QueueType};
use crate::observed::{Observed, ObservedQueue};
use crate::ownership::owner_of;
use crate::pipeline::PipelineNames;
use crate::queue_settings::QueueSettings;

/// Whether a pipeline's ownership marker is on the object.
pub fn is_marked(observed: &Observed, object: &Destination) -> bool {
    observed.bindings_to(object).any(|binding| owner_of(binding).is_some())
}

/// Whether a pipeline declares the dead-letter route of this work queue. With an External DLQ, it marks no exchange.
pub fn has_managed_route(observed: &Observed, queue: &str) -> bool {
    let names = PipelineNames::new(queue, "");
    let mut exchanges = names.replays().into_iter().chain([names.fallback()]);
    exchanges.any(|exchange| is_marked(observed, &Destination::Exchange(exchange)))
}

/// A policy with a dead-letter exchange that matches a queue, but does not apply to it.
pub struct HiddenRoutePolicy<'a> {
    pub hidden: &'a Policy,
    pub applied: &'a Policy,
}

impl<'a> HiddenRoutePolicy<'a> {
    /// For a queue without a dead-letter exchange.
    pub fn find(name: &str, queue: &ObservedQueue, policies: &'a PolicyIndex) -> Option<Self> {
        let mut matching = policies.user(name, Subject::Queue(queue.kind)).into_iter();
        let applied = matching.next()?;
        let hidden = matching.find(|policy| policy.definition.contains_key("dead-letter-exchange"))?;
        Some(Self { hidden, applied })
    }
}

/// Finds the queues of one vhost that lose their dead letters.
pub struct DroppingRoutes<'a> {
    observed: &'a Observed,
    policies: &'a PolicyIndex,
    /// By exchange and routing key, because a policy can give thousands of queues the same route.
    is_unroutable: BTreeMap<(&'a str, Option<&'a str>), bool>,
}

impl<'a> DroppingRoutes<'a> {
    pub fn new(observed: &'a Observed, policies: &'a PolicyIndex) -> Self {
        Self { observed, policies, is_unroutable: BTreeMap::new() }
    }

    /// Why the queue loses its dead letters, as a clause. `None` if it keeps them, or was never meant to have a route.
    pub fn find_cause(&mut self, name: &str) -> Option<String> {
        let Self { observed, policies, .. } = *self;
        let queue =
            observed.queues.get(name).filter(|queue| queue.kind != QueueType::Stream && !queue.exclusive)?;
        let Some(DeadLetterRoute { exchange, key, .. }) = DeadLetterRoute::of(name, queue, policies) else {
            return self.describe_missing(name, queue);
        };
        let trace = || RouteTracer::new(observed, policies, key).trace(exchange).is_unroutable();
        let drops = *self.is_unroutable.entry((exchange, key)).or_insert_with(trace)
            && !QueueSettings::new(name, queue, policies, None).dead_letters_at_least_once();
        drops.then(|| describe_unroutable(observed, exchange, key))
    }

    fn describe_missing(&self, name: &str, queue: &ObservedQueue) -> Option<String> {
        match HiddenRoutePolicy::find(name, queue, self.policies) {
            Some(HiddenRoutePolicy { hidden, applied }) => Some(format!(
                "the policy {:?} hides the dead-letter exchange of the policy {:?}",
                applied.name, hidden.name
            )),
            None => has_managed_route(self.observed, name)
                .then(|| "the dead-letter exchange that Redrive manages is no longer set".to_owned()),
        }
    }
}

/// Why a dead-letter route reaches no queue, as a clause.
pub fn describe_unroutable(observed: &Observed, exchange: &str, key: Option<&str>) -> String {
    match key {
        _ if !exchange.is_empty() && !observed.exchanges.contains_key(exchange) => {
            format!("the dead-letter exchange {exchange:?} does not exist")
        }
        Some(key) if exchange.is_empty() => format!("there is no queue {key:?}"),
        Some(key) => format!("the exchange {exchange:?} routes the key {key:?} to no queue"),
        None => format!("the exchange {exchange:?} routes to no queue"),
    }
}
