//! The queues that the dead letters of a queue reach, as far as that can be determined without a message.

use std::collections::{BTreeSet, HashMap};
use std::rc::Rc;

use super::trace::RouteTracer;
use super::{DeadLetterRoute, RouteInput, follow};
use crate::model::Destination;

/// The maximum number of queues that are followed behind an exchange.
pub(super) const FOLLOWED: usize = 16;

/// Follows dead-letter routes, each pair of exchange and routing key once.
pub(super) struct DeadLetterTargets<'a> {
    input: RouteInput<'a>,
    followed: HashMap<(&'a str, Option<&'a str>), Rc<[&'a str]>>,
}

impl<'a> DeadLetterTargets<'a> {
    pub(super) fn new(input: &RouteInput<'a>) -> Self {
        Self { input: *input, followed: HashMap::new() }
    }

    pub(super) fn of(&mut self, queue: &'a str, route: &DeadLetterRoute<'a>) -> Vec<&'a str> {
        let keeps_key = route.key.is_none() && !route.exchange.is_empty();
        let by_own_keys = keeps_key.then(|| self.follow_own_keys(queue, route.exchange)).flatten();
        by_own_keys.unwrap_or_else(|| self.follow(route.exchange, route.key))
    }

    /// Follows the keys with which messages reach the queue. `None` if a key is unknown or leads to no queue.
    fn follow_own_keys(&mut self, queue: &'a str, exchange: &'a str) -> Option<Vec<&'a str>> {
        let observed = self.input.observed;
        let destination = Destination::Queue(queue.to_owned());
        let mut keys = Vec::new();
        for binding in observed.bindings_to(&destination) {
            let kind = observed.exchanges.get(&binding.source)?.kind.as_str();
            keys.push(matches!(kind, "direct" | "topic").then_some(binding.routing_key.as_str())?);
        }
        if keys.is_empty() {
            keys.push(queue);
        }
        let mut targets = BTreeSet::new();
        for key in keys {
            targets.extend(Some(self.follow(exchange, Some(key))).filter(|queues| !queues.is_empty())?);
        }
        Some(targets.into_iter().take(FOLLOWED).collect())
    }

    fn follow(&mut self, exchange: &'a str, key: Option<&'a str>) -> Vec<&'a str> {
        self.all_behind(exchange, key).iter().copied().take(FOLLOWED).collect()
    }

    /// Every queue that a message can reach, sorted by name.
    pub(super) fn all_behind(&mut self, exchange: &'a str, key: Option<&'a str>) -> Rc<[&'a str]> {
        let input = &self.input;
        self.followed.entry((exchange, key)).or_insert_with(|| possible_queues(input, exchange, key)).clone()
    }
}

/// An unknown key is assumed to match a binding, so it reaches no alternate exchange if there is a binding.
fn possible_queues<'a>(input: &RouteInput<'a>, exchange: &str, key: Option<&str>) -> Rc<[&'a str]> {
    let RouteInput { observed, policies, .. } = *input;
    let mut reached = follow(observed, policies, exchange, key);
    if reached.unknown.is_some() {
        reached.queues.extend(RouteTracer::new(observed, policies, key).trace(exchange).queues());
    }
    let existing = reached.queues.iter().filter_map(|name| observed.queues.get_key_value(name));
    existing.map(|(name, _)| name.as_str()).collect()
}
