//! Follows a dead letter from its queue to its final destination, through any number of delay queues.

use std::collections::{BTreeMap, BTreeSet};

use redrive_topology::model::QueueType;
use redrive_topology::routes::dropping::describe_unroutable;
use redrive_topology::routes::trace::{MessageRoute, RouteTracer};

use super::missing_route::expiry_remedy;
use super::outgoing::{MAX_KEYS, OutgoingMessages};
use super::pace::describe_time;
use super::vhost::{LengthLimits, VhostQueue, VhostState};
use super::{ExitQuery, MIN_RETENTION};

/// The maximum number of queues that are visited for one routing key.
const MAX_VISITS: usize = 2_000;

/// Why the broker dead-letters a message.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum DeadLetterReason {
    Rejected,
    Expired,
}

/// The final destination of a dead letter, ordered from best to worst. The strings follow the words "the message".
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum DeadLetterEnd {
    /// In a queue that the run watches, or with the target's consumers again.
    #[default]
    Watched,
    Elsewhere(String),
    Unknown(String),
    Dropped {
        cause: String,
        repair: String,
    },
}

/// The final destination of a dead letter, and the limited queues and delay queues on its path.
#[derive(Clone, Debug, Default)]
pub(super) struct DeadLetterPath {
    pub(super) end: DeadLetterEnd,
    /// The queues that drop a message if they are full.
    pub(super) limited: BTreeMap<String, LengthLimits>,
    pub(super) delay_queues: BTreeSet<String>,
    /// The queues that keep a message, and that the run does not watch.
    pub(super) unwatched: BTreeSet<String>,
    /// The queues that lose a message if they are down.
    pub(super) unconfirmed: BTreeSet<String>,
}

impl DeadLetterPath {
    fn ending(end: DeadLetterEnd) -> Self {
        Self { end, ..Self::default() }
    }

    /// Combines the paths of different messages.
    fn add(&mut self, other: Self) {
        self.end = std::mem::take(&mut self.end).max(other.end);
        self.unwatched.extend(other.unwatched);
        self.unconfirmed.extend(other.unconfirmed);
        self.limited.extend(other.limited);
        self.delay_queues.extend(other.delay_queues);
    }
}

/// One dead-lettering by a queue.
#[derive(Clone, Copy)]
struct DeadLetterHop<'a> {
    sender: &'a str,
    exchange: &'a str,
    /// `None` stands for any key.
    key: Option<&'a str>,
    is_at_least_once: bool,
}

pub(super) struct DeadLetterFollower<'a> {
    vhost: &'a VhostState,
    query: &'a ExitQuery,
    reason: DeadLetterReason,
    /// The queues that the message has passed, beginning with the target.
    passed: Vec<&'a str>,
    visits: usize,
    depends_on_key: bool,
    /// The queues whose statistics were consulted.
    pub(super) examined: BTreeSet<String>,
}

impl<'a> DeadLetterFollower<'a> {
    pub(super) fn new(vhost: &'a VhostState, query: &'a ExitQuery, reason: DeadLetterReason) -> Self {
        Self {
            vhost,
            query,
            reason,
            passed: Vec::new(),
            visits: 0,
            depends_on_key: false,
            examined: BTreeSet::new(),
        }
    }

    /// The worst path of these messages. `None` if the queue has no dead-letter exchange.
    pub(super) fn follow_all(
        &mut self,
        queue: &VhostQueue<'a>,
        messages: &'a OutgoingMessages,
    ) -> Option<DeadLetterPath> {
        let keys = BTreeSet::from_iter(messages.publishes().map(|(_, key)| key));
        let mut all = self.follow(queue, keys.first().copied(), self.reason)?;
        if !self.depends_on_key {
            return Some(all);
        }
        for key in keys.into_iter().skip(1) {
            self.visits = 0;
            all.add(self.follow(queue, Some(key), self.reason)?);
        }
        if messages.has_more_keys() {
            let why = format!("is followed only for the first {MAX_KEYS} routing keys");
            all.add(DeadLetterPath::ending(DeadLetterEnd::Unknown(why)));
        }
        Some(all)
    }

    fn follow(
        &mut self,
        sender: &VhostQueue<'a>,
        own_key: Option<&'a str>,
        reason: DeadLetterReason,
    ) -> Option<DeadLetterPath> {
        let route = sender.dead_letter_route.as_ref()?;
        let hop = DeadLetterHop {
            sender: sender.name,
            exchange: route.exchange,
            key: route.key.or(own_key),
            is_at_least_once: sender.settings.dead_letters_at_least_once(),
        };
        let header = match reason {
            DeadLetterReason::Rejected => "rejected",
            DeadLetterReason::Expired => "expired",
        };
        let mut tracer =
            RouteTracer::new(&self.vhost.observed, &self.vhost.policies, hop.key).with_reason(header);
        let traced = tracer.trace(hop.exchange);
        self.passed.push(sender.name);
        let path = self.follow_route(&traced, hop);
        self.passed.pop();
        // A dead-letter routing key replaces the message's own key for all later queues too.
        self.depends_on_key = route.key.is_none() && (self.depends_on_key || tracer.depends_on_key);
        Some(path)
    }

    fn follow_route(&mut self, route: &MessageRoute, hop: DeadLetterHop<'a>) -> DeadLetterPath {
        match route {
            MessageRoute::Queue(name) => self.enter(name, hop),
            MessageRoute::All(routes) => self.follow_copies(routes, hop),
            MessageRoute::OneOf(routes) => self.follow_alternatives(routes, hop),
            MessageRoute::Unknown => DeadLetterPath::ending(undetermined(hop)),
        }
    }

    /// The best path of any copy: it is enough that one copy is kept.
    fn follow_copies(&mut self, routes: &[MessageRoute], hop: DeadLetterHop<'a>) -> DeadLetterPath {
        let copies = self.follow_each(routes, hop);
        let best = copies.into_iter().min_by_key(|copy| (copy.end.clone(), copy.limited.len()));
        best.unwrap_or_else(|| DeadLetterPath::ending(self.unroutable(hop)))
    }

    fn follow_alternatives(&mut self, routes: &[MessageRoute], hop: DeadLetterHop<'a>) -> DeadLetterPath {
        let alternatives = self.follow_each(routes, hop);
        let is_dropped = |path: &DeadLetterPath| matches!(path.end, DeadLetterEnd::Dropped { .. });
        let may_be_kept = !alternatives.iter().all(is_dropped);
        let mut all = DeadLetterPath::default();
        alternatives.into_iter().for_each(|path| all.add(path));
        if may_be_kept && is_dropped(&all) {
            all.end = undetermined(hop);
        }
        all
    }

    fn follow_each(&mut self, routes: &[MessageRoute], hop: DeadLetterHop<'a>) -> Vec<DeadLetterPath> {
        let mut depends_on_key = self.depends_on_key;
        let mut paths = Vec::new();
        for route in routes {
            paths.push(self.follow_route(route, hop));
            depends_on_key |= self.depends_on_key;
        }
        self.depends_on_key = depends_on_key;
        paths
    }

    fn unroutable(&self, hop: DeadLetterHop<'_>) -> DeadLetterEnd {
        let DeadLetterHop { sender, exchange, key, is_at_least_once } = hop;
        let dlq = self.query.failure_queues.first().map_or("a queue".to_owned(), |dlq| format!("{dlq:?}"));
        let fault = describe_unroutable(&self.vhost.observed, exchange, key);
        let repair = match key {
            _ if exchange.is_empty() => "declare that queue".to_owned(),
            _ if !self.vhost.observed.exchanges.contains_key(exchange) => {
                format!("declare that exchange, and bind {dlq} to it")
            }
            Some(_) => format!("bind {dlq} to it with that key"),
            None => format!("bind {dlq} to it"),
        };
        if is_at_least_once {
            return DeadLetterEnd::Elsewhere(format!("stays hidden in {sender:?} while {fault}"));
        }
        DeadLetterEnd::Dropped { cause: format!("is lost, because {fault}"), repair }
    }

    fn enter(&mut self, name: &str, hop: DeadLetterHop<'a>) -> DeadLetterPath {
        self.visits += 1;
        let Some(queue) = self.vhost.queue(name).filter(|_| self.visits <= MAX_VISITS) else {
            return DeadLetterPath::ending(undetermined(hop));
        };
        if self.passed.contains(&name) {
            return DeadLetterPath::ending(self.cycle(name));
        }
        let mut path = self.follow_from(&queue, hop);
        if !hop.is_at_least_once {
            path.unconfirmed.insert(name.to_owned());
        }
        if let Some(limits) = queue.limits().filter(|_| Self::drops_when_full(&queue, hop)) {
            self.examined.insert(name.to_owned());
            path.limited.insert(name.to_owned(), limits);
        }
        path
    }

    /// The broker drops a message that returns to a queue, unless a consumer has rejected it on the way.
    fn cycle(&self, queue: &str) -> DeadLetterEnd {
        if self.reason == DeadLetterReason::Rejected && self.passed.first() == Some(&queue) {
            return DeadLetterEnd::Watched;
        }
        DeadLetterEnd::Dropped {
            cause: format!(
                "is lost, because its route returns to {queue:?}, and the broker drops such cycles"
            ),
            repair: "route expired messages to a queue that keeps them".to_owned(),
        }
    }

    fn drops_when_full(queue: &VhostQueue<'_>, hop: DeadLetterHop<'_>) -> bool {
        let declared = queue.declared;
        if declared.kind == QueueType::Stream || declared.exclusive {
            return false;
        }
        // A quorum queue refuses only publishers that wait for a confirm.
        !queue.settings.rejects() || declared.kind == QueueType::Classic && !hop.is_at_least_once
    }

    fn follow_from(&mut self, queue: &VhostQueue<'a>, hop: DeadLetterHop<'a>) -> DeadLetterPath {
        let name = queue.name;
        if self.query.failure_queues.iter().any(|watched| watched == name) {
            // A message that leaves such a queue early is missing from the count of returns.
            let end = match queue.message_ttl().filter(|ttl| *ttl < MIN_RETENTION) {
                Some(ttl) => DeadLetterEnd::Elsewhere(format!(
                    "goes to {name:?}, and expires there after {}",
                    describe_time(ttl)
                )),
                None if queue.declared.auto_delete => {
                    DeadLetterEnd::Elsewhere(format!("goes to {name:?}, which is auto-delete"))
                }
                None => DeadLetterEnd::Watched,
            };
            return DeadLetterPath::ending(end);
        }
        if queue.declared.exclusive || queue.declared.auto_delete {
            return DeadLetterPath::ending(DeadLetterEnd::Dropped {
                cause: format!("reaches only {name:?}, which the broker deletes when its consumer stops"),
                repair: format!("bind a durable queue to {:?}", hop.exchange),
            });
        }
        let elsewhere = || DeadLetterPath {
            unwatched: [name.to_owned()].into(),
            ..DeadLetterPath::ending(DeadLetterEnd::Elsewhere(format!("goes to {name:?}")))
        };
        let Some(ttl) = queue.message_ttl() else { return elsewhere() };
        if let Some(mut path) = self.follow(queue, hop.key, DeadLetterReason::Expired) {
            path.delay_queues.insert(name.to_owned());
            return path;
        }
        self.examined.insert(name.to_owned());
        if ttl >= MIN_RETENTION || self.vhost.consumers(name).is_some_and(|count| count > 0) {
            return elsewhere();
        }
        DeadLetterPath::ending(DeadLetterEnd::Dropped {
            cause: format!(
                "is lost, because it goes to {name:?} and expires there after {}",
                describe_time(ttl)
            ),
            repair: expiry_remedy(self.vhost, queue),
        })
    }
}

fn undetermined(hop: DeadLetterHop<'_>) -> DeadLetterEnd {
    DeadLetterEnd::Unknown(format!(
        "goes to the exchange {:?}, whose route can't be determined",
        hop.exchange
    ))
}
