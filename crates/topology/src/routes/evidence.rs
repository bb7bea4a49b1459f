//! Which of two queues is the work queue, if one dead-letters to the other.

use std::collections::BTreeSet;

use super::{QueueClients, RouteInput};
use crate::model::Destination;
use crate::names::{OWNER_EXCHANGE, of_queue};

/// Words in the names of retry and delay queues.
const WAITING: [&str; 11] = [
    "retry", "retries", "wait", "waiting", "delay", "delayed", "later", "defer", "deferred", "backoff",
    "hold",
];

/// Words in the names of queues that keep dead letters. The words for a main DLQ come first.
const DEAD: [&str; 17] = [
    "dlq",
    "dlx",
    "dead",
    "deadletter",
    "deadletters",
    "error",
    "errors",
    "failed",
    "failure",
    "failures",
    "poison",
    "parking",
    "parked",
    "quarantine",
    "rejected",
    "expired",
    "skipped",
];

/// Words that don't distinguish one work queue from another.
const GENERIC: [&str; 8] = ["", "queue", "q", "main", "work", "letter", "letters", "lot"];

/// The role of a queue in relation to its dead-letter target.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum QueueRelation {
    /// A work queue; the target is its DLQ.
    Work,
    /// A retry queue; the target is its work queue.
    Waiting,
    /// Either is possible.
    Unclear,
}

/// Evidence that a queue is a work queue, in addition to its own dead-lettering.
pub(super) struct Evidence<'a> {
    input: RouteInput<'a>,
    /// Queues that an application routes messages to by an exchange.
    bound: BTreeSet<&'a str>,
}

impl<'a> Evidence<'a> {
    /// Collects the bound queues. Dead-letter exchanges and the owner exchange don't count as an application's
    /// exchanges.
    pub(super) fn new(input: &RouteInput<'a>, dead_letter_exchanges: impl Iterator<Item = &'a str>) -> Self {
        let dead: BTreeSet<&str> = dead_letter_exchanges.chain([OWNER_EXCHANGE]).collect();
        let routes =
            input.observed.bindings().iter().filter(|binding| !dead.contains(binding.source.as_str()));
        Self { input: *input, bound: routes.filter_map(|binding| queue_of(&binding.destination)).collect() }
    }

    /// Whether `--work-queue` or the names indicate that `from` is a retry queue of `to`.
    pub(super) fn suggests_waiting(&self, from: &str, to: &str) -> bool {
        self.input.work_queues.contains(to) || by_names(from, to) == Some(QueueRelation::Waiting)
    }

    /// The user's choice takes precedence. Clients, bindings, `structure` and names must not contradict each other.
    pub(super) fn role(&self, from: &str, to: &str, structure: Option<QueueRelation>) -> QueueRelation {
        let is_named = |queue: &str| self.input.work_queues.contains(queue);
        if let Some(role) = one_of(is_named(from), is_named(to)) {
            return role;
        }
        let clients = by_clients(self.input.clients, from, to);
        let bindings = one_of(self.bound.contains(from), self.bound.contains(to));
        let mut said = [clients, bindings, structure, by_names(from, to)].into_iter().flatten();
        let Some(first) = said.next() else { return QueueRelation::Unclear };
        let agree = said.all(|role| role == first);
        // A retry queue has no consumers.
        if agree && !(first == QueueRelation::Waiting && has_clients_consuming(self.input.clients, from)) {
            first
        } else {
            QueueRelation::Unclear
        }
    }
}

/// Whether the user has named the queue as a work queue, or clients consume from it.
pub(crate) fn is_consumed(input: &RouteInput<'_>, queue: &str) -> bool {
    input.work_queues.contains(queue) || has_clients_consuming(input.clients, queue)
}

fn has_clients_consuming(clients: &QueueClients, queue: &str) -> bool {
    clients.has_consumers(queue) || clients.is_processed(queue)
}

/// The role by connected consumers, or else by traffic. Traffic on `to` alone proves nothing, since a DLQ can have
/// traffic too.
fn by_clients(clients: &QueueClients, from: &str, to: &str) -> Option<QueueRelation> {
    one_of(clients.has_consumers(from), clients.has_consumers(to)).or_else(|| {
        one_of(clients.is_processed(from), clients.is_processed(to))
            .filter(|role| *role == QueueRelation::Work || clients.is_only_published_to(from))
    })
}

/// The role of `from`, if a sign of a work queue applies to exactly one of the two queues.
fn one_of(from: bool, to: bool) -> Option<QueueRelation> {
    match (from, to) {
        (true, false) => Some(QueueRelation::Work),
        (false, true) => Some(QueueRelation::Waiting),
        _ => None,
    }
}

pub(super) fn by_names(from: &str, to: &str) -> Option<QueueRelation> {
    let has = |name: &str, known: &[&str]| words(name).iter().any(|word| known.contains(&word.as_str()));
    let only = |one: &str, other: &str, known: &[&str]| has(one, known) && !has(other, known);
    let extends = |one: &str, other: &str| of_queue(other, one) != one;
    if only(to, from, &DEAD) || only(to, from, &WAITING) {
        Some(QueueRelation::Work)
    } else if only(from, to, &WAITING) {
        Some(QueueRelation::Waiting)
    } else {
        one_of(extends(to, from), extends(from, to))
    }
}

/// Whether a name consists of the name of a work queue and words for dead letters.
pub(crate) fn is_named_dead(work_queue: &str, name: &str) -> bool {
    let Some((before, after)) = name.split_once(work_queue) else { return false };
    let mut added = [before, after].into_iter().flat_map(words).filter(|word| !word.is_empty()).peekable();
    added.peek().is_some() && added.all(|word| DEAD.contains(&word.as_str()) || word.starts_with("letter"))
}

/// The position in [`DEAD`] of the last word for dead letters in a name.
pub(crate) fn dead_word_rank(name: &str) -> Option<usize> {
    words(name).iter().rev().find_map(|word| DEAD.iter().position(|dead| dead == word))
}

/// The words that the names of a work queue and its DLQs have in common.
pub(super) fn stem(name: &str) -> Vec<String> {
    let mut words = words(name);
    words.retain(|word| !DEAD.contains(&word.as_str()) && !GENERIC.contains(&word.as_str()));
    words
}

pub(crate) fn only<T>(mut items: impl Iterator<Item = T>) -> Option<T> {
    items.next().filter(|_| items.next().is_none())
}

/// The words of a name in lower case: `jobsRetry_2` has jobs, retry and 2.
fn words(name: &str) -> Vec<String> {
    let mut words = vec![String::new()];
    let mut was_lower = false;
    for character in name.chars() {
        if !character.is_alphanumeric() || (was_lower && character.is_uppercase()) {
            words.push(String::new());
        }
        if character.is_alphanumeric() {
            words.last_mut().unwrap_or(&mut String::new()).extend(character.to_lowercase());
        }
        was_lower = character.is_lowercase();
    }
    words
}

pub(super) fn queue_of(destination: &Destination) -> Option<&str> {
    match destination {
        Destination::Queue(name) => Some(name),
        Destination::Exchange(_) => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn queue_names_distinguish_work_queues_from_retry_queues() {
        for (from, to, role) in [
            ("jobs", "jobs.dlq", Some(QueueRelation::Work)),
            ("jobs", "dead_letter_queue", Some(QueueRelation::Work)),
            ("mails", "mailsRetry", Some(QueueRelation::Work)),
            ("jobs.retry", "jobs", Some(QueueRelation::Waiting)),
            ("wait-5000", "orders", Some(QueueRelation::Waiting)),
            ("orders.5s", "orders", Some(QueueRelation::Waiting)),
            ("jobs.retry", "jobs.retry.dlq", Some(QueueRelation::Work)),
            ("a", "b", None),
        ] {
            assert_eq!(by_names(from, to), role, "{from} to {to}");
        }
    }
}
