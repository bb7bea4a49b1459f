//! The objects of Redrive's pipelines, by their ownership markers.

use std::collections::{BTreeMap, BTreeSet};

use super::{RouteInput, text, ttl_argument};
use crate::effective::exact_name;
use crate::model::Destination;
use crate::names::{EXTERNAL_PARKING_SUFFIX, OWNER_EXCHANGE, is_auxiliary_queue};
use crate::ownership::{owner_of, policy_name};
use crate::spec::Identity;

/// The objects with one pipeline's markers.
#[derive(Clone, Debug, Default)]
pub(crate) struct OwnedObjects<'a> {
    pub(crate) queues: BTreeSet<&'a str>,
    pub(crate) exchanges: BTreeSet<&'a str>,
}

impl OwnedObjects<'_> {
    /// The work queue, if the only object is the parking lot of an External DLQ.
    pub(crate) fn external_work_queue(&self) -> Option<&str> {
        let queue = self.queues.first().filter(|_| self.queues.len() == 1 && self.exchanges.is_empty())?;
        queue.strip_suffix(EXTERNAL_PARKING_SUFFIX)
    }
}

/// The owners that markers name, and their objects except the auxiliary ones. Successive resources of the same name
/// count as one.
pub(crate) fn owners<'a>(input: &RouteInput<'a>) -> BTreeMap<Identity, OwnedObjects<'a>> {
    let mut found: BTreeMap<Identity, OwnedObjects<'a>> = BTreeMap::new();
    let markers = input.observed.bindings_from(OWNER_EXCHANGE);
    for marker in markers.filter(|marker| !is_auxiliary_queue(marker.destination.name())) {
        let Some(owner) = owner_of(marker) else { continue };
        let objects = found.entry(Identity { uid: String::new(), ..owner }).or_default();
        match &marker.destination {
            Destination::Queue(name) => objects.queues.insert(name),
            Destination::Exchange(name) => objects.exchanges.insert(name),
        };
    }
    found
}

/// The work queue: the queue that the routing is named after, that the pipeline's policy matches, or that the retry
/// queues return to.
pub(crate) fn source(input: &RouteInput<'_>, owner: &Identity, objects: &OwnedObjects<'_>) -> Option<String> {
    let by_chain = objects.exchanges.iter().find_map(|exchange| exchange.strip_suffix(".dlx.fallback"));
    if let Some(queue) = by_chain.or(objects.external_work_queue()) {
        return Some(queue.to_owned());
    }
    if let Some(policy) = input.policies.named(&policy_name(owner, "source")) {
        return exact_name(&policy.pattern);
    }
    let queue = |name: &&str| input.observed.queues.get(*name);
    // A work queue may have a TTL too. Its target is a DLQ, which has no dead-letter route.
    let dead_letters = |name: &&str| {
        let queue = input.observed.queues.get(*name);
        queue.is_some_and(|queue| queue.arguments.contains_key("x-dead-letter-exchange"))
    };
    let tiers = objects.queues.iter().filter_map(queue).filter(|queue| ttl_argument(queue).is_some());
    let mut targets = tiers.filter_map(|queue| text(queue.arguments.get("x-dead-letter-routing-key")));
    let by_tier = targets.find(dead_letters).map(str::to_owned);
    // Without retry queues, only the work queue has a dead-letter route.
    by_tier.or_else(|| objects.queues.iter().copied().find(dead_letters).map(str::to_owned))
}
