//! The dead-letter routes of a vhost, and the roles of queues that follow from them.
//!
//! [`follow`] gives the queues that a routing key alone determines, and `trace` adds headers, alternate exchanges and
//! alternatives. `graph` joins the routes of all queues. `roles` derives what commands, plans and the console report.

pub(crate) mod clients;
mod copies;
pub mod dropping;
mod error_queues;
pub mod evidence;
pub(crate) mod graph;
pub(crate) mod libraries;
pub(crate) mod marked;
pub mod notes;
mod retry_loops;
pub mod roles;
pub mod senders;
mod targets;
pub mod trace;
pub mod unroutable;

use std::collections::BTreeSet;

pub use self::clients::QueueClients;
use super::effective::{PolicyIndex, Subject, top_priority};
use super::model::{Arg, Args, Binding, Destination, Policy};
use super::observed::{Observed, ObservedExchange, ObservedQueue};
use super::topic::Pattern;

/// One read of a vhost.
#[derive(Clone, Copy)]
pub(crate) struct RouteInput<'a> {
    pub(crate) observed: &'a Observed,
    pub(crate) policies: &'a PolicyIndex,
    pub(crate) clients: &'a QueueClients,
    /// Queues that the user names as work queues.
    pub(crate) work_queues: &'a BTreeSet<String>,
}

/// Where a queue's dead letters go.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DeadLetterRoute<'a> {
    /// The dead-letter exchange; empty for the default one.
    pub exchange: &'a str,
    /// The dead-letter routing key; `None` if the message keeps its own.
    pub key: Option<&'a str>,
    /// The policy that sets the route; `None` if an argument does.
    pub policy: Option<&'a Policy>,
}

impl<'a> DeadLetterRoute<'a> {
    /// The route of a queue. For the exchange and for the key, an argument takes precedence over a policy.
    #[must_use]
    pub fn of(name: &str, queue: &'a ObservedQueue, policies: &'a PolicyIndex) -> Option<Self> {
        let policy = policies.user(name, Subject::Queue(queue.kind)).into_iter().next();
        let by_policy = |key: &str| text(policy?.definition.get(key));
        let exchange = text(queue.arguments.get("x-dead-letter-exchange"));
        let key = text(queue.arguments.get("x-dead-letter-routing-key"));
        Some(Self {
            exchange: exchange.or_else(|| by_policy("dead-letter-exchange"))?,
            key: key.or_else(|| by_policy("dead-letter-routing-key")),
            policy: policy.filter(|_| exchange.is_none()),
        })
    }
}

fn text(value: Option<&Arg>) -> Option<&str> {
    if let Arg::Str(text) = value? { Some(text) } else { None }
}

fn integer(value: Option<&Arg>) -> Option<i64> {
    if let Arg::Int(number) = value? { Some(*number) } else { None }
}

fn ttl_argument(queue: &ObservedQueue) -> Option<i64> {
    integer(queue.arguments.get("x-message-ttl"))
}

/// Whether a binding of a direct or topic exchange matches a routing key.
fn matches_key(kind: &str, binding: &Binding, key: &str) -> bool {
    let bound = &binding.routing_key;
    match bound.find(['*', '#']).filter(|_| kind == "topic") {
        // The prefix rules out most bindings of a large exchange without parsing them.
        Some(wildcard) => {
            key.starts_with(bound[..wildcard].trim_end_matches('.')) && Pattern::new(bound).matches(key)
        }
        None => bound == key,
    }
}

/// The alternate exchange of an exchange: its argument takes precedence over its policy.
#[must_use]
pub fn alternate(name: &str, exchange: &ObservedExchange, policies: &PolicyIndex) -> Option<String> {
    let tied = top_priority(policies.user(name, Subject::Exchange));
    let by_policy = || tied.iter().find_map(|policy| policy.definition.get("alternate-exchange"));
    text(exchange.arguments.get("alternate-exchange").or_else(by_policy)).map(str::to_owned)
}

/// The binding of a fanout exchange to itself. It reaches no queue but counts as a route, so the broker returns an
/// unroutable message to its publisher instead of passing it to an alternate exchange.
pub fn self_binding(exchange: &str) -> Binding {
    Binding {
        source: exchange.to_owned(),
        destination: Destination::Exchange(exchange.to_owned()),
        routing_key: String::new(),
        arguments: Args::new(),
    }
}

/// The destinations of a routed message.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct RouteStep {
    /// The queues that it reaches.
    pub queues: BTreeSet<String>,
    /// The exchanges that route it further.
    pub exchanges: BTreeSet<String>,
    /// Why it may have further destinations, which can't be determined.
    pub unknown: Option<String>,
}

/// The direct destinations of a message that an exchange routes. Without a key, those of any key. `observed` must
/// include the exchange's bindings.
#[must_use]
pub fn step(
    observed: &Observed,
    policies: &PolicyIndex,
    exchange: &str,
    routing_key: Option<&str>,
) -> RouteStep {
    let mut step = RouteStep::default();
    let Some(found) = observed.exchanges.get(exchange) else { return step };
    let matches = |binding: &Binding| match found.kind.as_str() {
        "fanout" => true,
        "direct" | "topic" => routing_key.is_none_or(|key| matches_key(&found.kind, binding, key)),
        _ => false,
    };
    let knows = matches!(found.kind.as_str(), "fanout" | "direct" | "topic");
    let mut bindings = observed.bindings_from(exchange).peekable();
    if !knows && bindings.peek().is_some() {
        step.unknown = Some(format!("{exchange:?} has the type {:?}", found.kind));
    }
    for binding in bindings.filter(|binding| matches(binding)) {
        match &binding.destination {
            Destination::Queue(queue) => drop(step.queues.insert(queue.clone())),
            Destination::Exchange(next) => drop(step.exchanges.insert(next.clone())),
        }
    }
    let goes_on = !step.queues.is_empty() || !step.exchanges.is_empty() || step.unknown.is_some();
    if !goes_on && let Some(alternate) = alternate(exchange, found, policies) {
        step.unknown =
            Some(format!("{exchange:?} passes unrouted messages to its alternate exchange {alternate:?}"));
    }
    step
}

/// The queues that a message reaches from an exchange, and the exchanges that it passes.
#[must_use]
pub fn follow(
    observed: &Observed,
    policies: &PolicyIndex,
    exchange: &str,
    routing_key: Option<&str>,
) -> RouteStep {
    let mut reached = RouteStep { exchanges: [exchange.to_owned()].into(), ..RouteStep::default() };
    if exchange.is_empty() {
        reached
            .queues
            .extend(routing_key.filter(|key| observed.queues.contains_key(*key)).map(str::to_owned));
        return reached;
    }
    let mut open = vec![exchange.to_owned()];
    while let Some(exchange) = open.pop() {
        let RouteStep { queues, exchanges, unknown } = step(observed, policies, &exchange, routing_key);
        reached.queues.extend(queues);
        reached.unknown = reached.unknown.or(unknown);
        open.extend(exchanges.into_iter().filter(|next| reached.exchanges.insert(next.clone())));
    }
    reached
}

#[cfg(test)]
mod tests {
    use super::*;

    fn observed(kind: &str, bindings: &[(&str, &str)]) -> Observed {
        let mut observed = Observed::default();
        let exchange = ObservedExchange {
            kind: kind.to_owned(),
            durable: true,
            auto_delete: false,
            internal: false,
            arguments: Args::new(),
        };
        observed.exchanges.insert("x".to_owned(), exchange);
        observed.set_bindings(bindings.iter().map(|(key, queue)| Binding {
            source: "x".to_owned(),
            destination: match queue.strip_prefix('@') {
                Some(exchange) => Destination::Exchange(exchange.to_owned()),
                None => Destination::Queue((*queue).to_owned()),
            },
            routing_key: (*key).to_owned(),
            arguments: Args::new(),
        }));
        observed
    }

    fn step(observed: &Observed, exchange: &str, key: &str) -> RouteStep {
        super::step(observed, &PolicyIndex::new(&[], None), exchange, Some(key))
    }

    fn queues(kind: &str, key: &str) -> Vec<String> {
        let observed = observed(kind, &[("a.b", "exact"), ("a.*", "word"), ("#", "all"), ("c", "other")]);
        step(&observed, "x", key).queues.into_iter().collect()
    }

    #[test]
    fn direct_topic_and_fanout_exchanges_match_by_their_own_rules() {
        assert_eq!(queues("direct", "a.b"), ["exact"]);
        assert_eq!(queues("topic", "a.b"), ["all", "exact", "word"]);
        assert_eq!(queues("fanout", "nothing").len(), 4);
    }

    #[test]
    fn step_lists_bound_exchanges_and_reports_other_exchange_types_as_unknown() {
        let chained = step(&observed("fanout", &[("", "@next"), ("", "q")]), "x", "k");
        assert_eq!(chained.exchanges.into_iter().collect::<Vec<_>>(), ["next"]);
        assert_eq!(chained.unknown, None);
        assert!(step(&observed("headers", &[("", "q")]), "x", "k").unknown.is_some());
        assert_eq!(step(&observed("headers", &[]), "x", "k"), RouteStep::default());
        assert_eq!(step(&observed("direct", &[]), "missing", "k"), RouteStep::default());
    }
}
