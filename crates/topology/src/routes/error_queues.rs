//! Queues to which consumers publish failed messages themselves. No route on the broker leads to them.

use std::collections::HashMap;

use super::RouteInput;
use super::evidence::{dead_word_rank, is_consumed, is_named_dead, only, stem};
use super::graph::QueueGraph;
use crate::model::Destination;

/// The exchange to which a framework binds each of its work queues.
#[derive(Clone, Copy)]
enum EndpointExchange {
    /// A fanout exchange with the queue's name. The error queue has such an exchange too.
    OwnFanout,
    /// This exchange. The error queue is bound to it too.
    Named(&'static str),
    /// A topic exchange named after a .NET type. The queue's name starts with the exchange's name.
    MessageType,
}

/// The frameworks with one error queue for all work queues, and the queue's usual name.
const SHARED: [(&str, &str, EndpointExchange); 4] = [
    ("NServiceBus", "error", EndpointExchange::OwnFanout),
    ("Rebus", "error", EndpointExchange::Named("RebusDirect")),
    ("Symfony Messenger", "failed", EndpointExchange::OwnFanout),
    ("EasyNetQ", "EasyNetQ_Default_Error_Queue", EndpointExchange::MessageType),
];

impl<'a> QueueGraph<'a> {
    /// Assigns queues such as `jobs_failed` and `in-dead-queue` to the work queues `jobs` and `in-main-queue`.
    pub(crate) fn find_named_dlqs(&mut self, input: &RouteInput<'_>) {
        let mut by_stem: HashMap<Vec<String>, Vec<&'a str>> = HashMap::new();
        self.unmarked().for_each(|(name, _)| by_stem.entry(stem(name)).or_default().push(name));
        // A name such as `payment.failed` may also be that of an event.
        let is_work = |name: &str| is_consumed(input, name) || self.error_queue(name).is_some();
        let is_routed = |name: &str| self.dlq_senders.contains_key(name) || !self.targets(name).is_empty();
        let mut found = Vec::new();
        for (stem, names) in &by_stem {
            for dlq in names.iter().copied().filter(|name| !is_work(name) && !is_routed(name)) {
                let Some(rank) = dead_word_rank(dlq) else { continue };
                let contained = || names.iter().copied().filter(|work| is_named_dead(work, dlq));
                let similar =
                    names.iter().copied().filter(|work| !stem.is_empty() && dead_word_rank(work).is_none());
                let work = contained()
                    .filter(|work| is_work(work))
                    .max_by_key(|work| work.len())
                    .or_else(|| {
                        contained()
                            .filter(|work| !stem.is_empty() || dead_word_rank(work).is_none())
                            .min_by_key(|work| work.len())
                    })
                    .or_else(|| only(similar));
                found.extend(work.map(|work| (rank, dlq, work)));
            }
        }
        found.sort_unstable();
        for (_, dlq, work) in found {
            self.named_dlqs.entry(work).or_default().push(dlq);
            self.named_after.insert(dlq, work);
        }
    }

    /// The main queue to which the consumers of a work queue publish failed messages.
    pub(crate) fn published_dlq(&self, queue: &str) -> Option<&'a str> {
        self.error_queue(queue)
            .or_else(|| self.named_dlqs.get(queue)?.first().copied())
            .or_else(|| Some(self.shared_error_queue(queue)?.1))
    }

    /// The queue to which MassTransit moves failed messages. It has an exchange of the same name.
    pub(crate) fn error_queue(&self, queue: &str) -> Option<&'a str> {
        let (name, _) = self.observed.queues.get_key_value(&format!("{queue}_error"))?;
        let dead_letters = self.dead_letter_routes.contains_key(queue)
            || self.dead_letter_routes.contains_key(name.as_str());
        let is_bound = self.is_bound(name, |exchange, _| exchange == name);
        (is_bound && !dead_letters && !self.marked.contains(name.as_str())).then_some(name)
    }

    /// The framework that declares queues like this work queue, and its error queue for all work queues.
    pub(crate) fn shared_error_queue(&self, queue: &str) -> Option<(&'static str, &'static str)> {
        let is_error_queue = self.named_after.contains_key(queue)
            || queue.ends_with("_error")
            || SHARED.iter().any(|(_, name, _)| *name == queue);
        if is_error_queue || queue == "audit" || queue.starts_with("nsb.") {
            return None;
        }
        let mut existing = SHARED.into_iter().filter(|(_, name, _)| self.observed.queues.contains_key(*name));
        let found = existing.find(|(_, error_queue, exchange)| {
            [queue, *error_queue].into_iter().all(|name| match *exchange {
                EndpointExchange::OwnFanout => {
                    self.is_bound(name, |exchange, kind| exchange == name && kind == "fanout")
                }
                EndpointExchange::Named(wanted) => self.is_bound(name, |exchange, _| exchange == wanted),
                EndpointExchange::MessageType => {
                    name != queue
                        || self.is_bound(name, |exchange, kind| {
                            kind == "topic" && exchange.contains([',', ':']) && name.starts_with(exchange)
                        })
                }
            })
        });
        found.map(|(framework, name, _)| (framework, name))
    }

    /// Whether the queue is bound to an exchange whose name and type match.
    fn is_bound(&self, queue: &str, matches: impl Fn(&str, &str) -> bool) -> bool {
        self.observed.bindings_to(&Destination::Queue(queue.to_owned())).any(|binding| {
            let exchange = self.observed.exchanges.get(&binding.source);
            exchange.is_some_and(|exchange| matches(&binding.source, &exchange.kind))
        })
    }
}
