//! The queues that the dead letters of a queue reach, as far as that can be determined without a message.

use std::collections::{BTreeSet, HashMap};

use super::super::ImportInput;
use crate::topology::model::Destination;
use crate::topology::routes::{self, DeadLetterRoute};

/// The maximum number of queues that are followed behind an exchange.
const FOLLOWED: usize = 16;

/// Follows dead-letter routes, each pair of exchange and routing key once.
pub(super) struct DeadLetterTargets<'a> {
    input: ImportInput<'a>,
    followed: HashMap<(&'a str, Option<&'a str>), Vec<&'a str>>,
}

impl<'a> DeadLetterTargets<'a> {
    pub(super) fn new(input: &ImportInput<'a>) -> Self {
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
        let input = &self.input;
        self.followed.entry((exchange, key)).or_insert_with(|| possible_queues(input, exchange, key)).clone()
    }
}

/// Includes the queues behind alternate exchanges, and behind every binding of an exchange that ignores the key.
fn possible_queues<'a>(input: &ImportInput<'a>, exchange: &str, key: Option<&str>) -> Vec<&'a str> {
    let ImportInput { observed, policies, .. } = *input;
    let mut queues = BTreeSet::new();
    let mut passed = BTreeSet::new();
    let mut open = vec![exchange.to_owned()];
    while let Some(start) = open.pop() {
        let reached = routes::follow(observed, policies, &start, key);
        queues.extend(reached.queues);
        for name in reached.exchanges.iter().filter(|_| reached.unknown.is_some()) {
            let Some(found) = observed.exchanges.get(name) else { continue };
            if !passed.insert(name.clone()) || routes::step(observed, policies, name, key).unknown.is_none() {
                continue;
            }
            open.extend(routes::alternate(name, found, policies));
            let ignores_key = !matches!(found.kind.as_str(), "direct" | "topic");
            for binding in observed.bindings_from(name).filter(|_| ignores_key) {
                match &binding.destination {
                    Destination::Queue(queue) => drop(queues.insert(queue.clone())),
                    Destination::Exchange(next) => open.push(next.clone()),
                }
            }
        }
    }
    let existing = queues.iter().filter_map(|name| observed.queues.get_key_value(name));
    existing.map(|(name, _)| name.as_str()).take(FOLLOWED).collect()
}
