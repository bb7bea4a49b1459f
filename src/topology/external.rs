//! Dead-letter queues that an application declares.

use super::effective::PolicyIndex;
use super::model::{Arg, Args, Destination, PRIORITIES};
use super::names::{OWNER_EXCHANGE, is_replay_lock};
use super::observed::{Observed, ObservedQueue};
use super::routes::{DeadLetterRoute, follow};
use super::validate::Pipeline;

/// Whether a queue other than the work queue may dead-letter to the DLQ.
#[must_use]
pub fn has_other_senders(pipeline: &Pipeline, observed: &Observed, policies: &PolicyIndex) -> bool {
    dead_letter_senders(&pipeline.dlq, observed, policies)
        .iter()
        .any(|(name, _)| *name != pipeline.spec.source.queue)
}

/// The other queues that may dead-letter to a queue.
pub(crate) fn dead_letter_senders<'a>(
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
    let is_other = |name: &str| name != dlq && !is_replay_lock(name);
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

/// Warnings about External queues that differ from the spec or can lose messages.
pub(super) fn warnings(pipeline: &Pipeline, observed: &Observed) -> Vec<String> {
    let spec = &pipeline.spec;
    let queues = [
        (&spec.source.queue, spec.source.kind, "source.queue.type"),
        (&pipeline.dlq, spec.dead_letter.kind, "deadLetter.queueType"),
    ];
    let mut warnings = Vec::new();
    for (name, kind, field) in queues.into_iter().filter(|_| spec.dead_letter.is_external) {
        let Some(found) = observed.queues.get(name) else { continue };
        if found.kind != kind {
            warnings.push(format!("queue {name} is a {} queue, and {field} is {kind}", found.kind));
        }
        if *name == pipeline.dlq && found.arguments.contains_key(PRIORITIES) {
            warnings.push(format!("queue {name} has priorities, so that new dead letters can overtake those that a replay has selected"));
        }
        if !found.durable {
            warnings
                .push(format!("queue {name} is not durable, and loses its messages when its node restarts"));
        }
    }
    warnings
}
