//! The queues that dead-letter to one queue. Reconciliations and running replays ask often, so this builds no graph.

use super::{DeadLetterRoute, follow};
use crate::effective::PolicyIndex;
use crate::model::{Arg, Args, Destination};
use crate::names::{OWNER_EXCHANGE, is_auxiliary_queue};
use crate::observed::{Observed, ObservedQueue};

/// The other queues that may dead-letter to a queue.
pub fn dead_letter_senders<'a>(
    dlq: &str,
    observed: &'a Observed,
    policies: &PolicyIndex,
) -> Vec<(&'a str, &'a ObservedQueue)> {
    let senders = exchanges_before(dlq, observed);
    let has_sender = |settings: &Args, key: &str| {
        senders.iter().any(|exchange| matches!(settings.get(key), Some(Arg::Str(name)) if name == exchange))
    };
    // Matching every queue against the policies is the expensive part.
    let by_policy =
        observed.policies.iter().any(|policy| has_sender(&policy.definition, "dead-letter-exchange"));
    // A policy for all queues also matches the lock queue that a replay holds for this DLQ.
    let is_other = |name: &str| name != dlq && !is_auxiliary_queue(name);
    let others = observed.queues.iter().filter(|(name, _)| is_other(name));
    others
        .filter(|(_, queue)| by_policy || has_sender(&queue.arguments, "x-dead-letter-exchange"))
        .map(|(name, queue)| (name.as_str(), queue))
        .filter(|(name, queue)| {
            let Some(route) = DeadLetterRoute::of(name, queue, policies) else { return false };
            let reached = follow(observed, policies, route.exchange, route.key);
            reached.queues.contains(dlq) || (reached.unknown.is_some() && senders.contains(&route.exchange))
        })
        .collect()
}

/// The exchanges from which bindings lead to a queue, and the default exchange.
fn exchanges_before<'a>(queue: &str, observed: &'a Observed) -> Vec<&'a str> {
    let mut exchanges = vec![""];
    let mut open = vec![Destination::Queue(queue.to_owned())];
    while let Some(destination) = open.pop() {
        for source in observed.bindings_to(&destination).map(|binding| binding.source.as_str()) {
            if source != OWNER_EXCHANGE && !exchanges.contains(&source) {
                exchanges.push(source);
                open.push(Destination::Exchange(source.to_owned()));
            }
        }
    }
    exchanges
}
