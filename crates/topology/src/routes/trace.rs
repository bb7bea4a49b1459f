//! The routes of a message through exchanges, including alternate exchanges.

use std::collections::BTreeSet;

use super::{alternate, matches_key, text};
use crate::effective::PolicyIndex;
use crate::model::{Arg, Args, Binding, Destination};
use crate::observed::Observed;

/// The maximum number of exchanges that one trace visits.
const MAX_STEPS: usize = 500;

/// The header in which the broker records why it has dead-lettered a message.
const REASON_HEADER: &str = "x-last-death-reason";

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MessageRoute {
    Queue(String),
    /// Each route gets a copy. Without a route, the message is unroutable.
    All(Vec<MessageRoute>),
    /// The route depends on the message, for example on its headers.
    OneOf(Vec<MessageRoute>),
    Unknown,
}

impl MessageRoute {
    const NOWHERE: Self = Self::All(Vec::new());

    /// Whether every message reaches this queue.
    pub fn always_reaches(&self, queue: &str) -> bool {
        match self {
            Self::Queue(name) => name == queue,
            Self::All(routes) => routes.iter().any(|route| route.always_reaches(queue)),
            Self::OneOf(routes) => routes.iter().all(|route| route.always_reaches(queue)),
            Self::Unknown => false,
        }
    }

    /// Whether the message is known to reach no queue.
    pub(super) fn is_unroutable(&self) -> bool {
        match self {
            Self::Queue(_) | Self::Unknown => false,
            Self::All(routes) | Self::OneOf(routes) => routes.iter().all(Self::is_unroutable),
        }
    }

    /// The queues that get the message whichever alternative it takes.
    pub(super) fn certain_queues(&self) -> BTreeSet<&str> {
        match self {
            Self::Queue(name) => BTreeSet::from([name.as_str()]),
            Self::All(routes) => routes.iter().flat_map(Self::certain_queues).collect(),
            Self::OneOf(routes) => {
                routes.iter().map(Self::certain_queues).reduce(|all, next| &all & &next).unwrap_or_default()
            }
            Self::Unknown => BTreeSet::new(),
        }
    }

    /// The queues that the message can reach.
    pub fn queues(&self) -> BTreeSet<String> {
        match self {
            Self::Queue(name) => BTreeSet::from([name.clone()]),
            Self::All(routes) | Self::OneOf(routes) => routes.iter().flat_map(Self::queues).collect(),
            Self::Unknown => BTreeSet::new(),
        }
    }
}

pub struct RouteTracer<'a> {
    observed: &'a Observed,
    policies: &'a PolicyIndex,
    /// `None` stands for any key.
    key: Option<&'a str>,
    /// Why the message was dead-lettered, if it was.
    reason: Option<&'a str>,
    /// All headers of the message, if they are known.
    headers: Option<&'a Args>,
    path: Vec<String>,
    steps: usize,
    /// Whether another key could take another route.
    pub depends_on_key: bool,
    pub(super) depends_on_headers: bool,
    /// An alternate exchange that is certain to get the message.
    pub alternate: Option<String>,
}

impl<'a> RouteTracer<'a> {
    pub fn new(observed: &'a Observed, policies: &'a PolicyIndex, key: Option<&'a str>) -> Self {
        Self {
            observed,
            policies,
            key,
            reason: None,
            headers: None,
            path: Vec::new(),
            steps: 0,
            depends_on_key: false,
            depends_on_headers: false,
            alternate: None,
        }
    }

    pub fn with_reason(self, reason: &'a str) -> Self {
        Self { reason: Some(reason), ..self }
    }

    pub(super) fn with_headers(self, headers: &'a Args) -> Self {
        Self { headers: Some(headers), ..self }
    }

    pub fn trace(&mut self, exchange: &str) -> MessageRoute {
        self.steps += 1;
        if self.steps > MAX_STEPS {
            return MessageRoute::Unknown;
        }
        // The broker passes each exchange once.
        if self.path.iter().any(|passed| passed == exchange) {
            return MessageRoute::NOWHERE;
        }
        self.path.push(exchange.to_owned());
        let route = if exchange.is_empty() { self.trace_default() } else { self.trace_named(exchange) };
        self.path.pop();
        route
    }

    fn trace_default(&mut self) -> MessageRoute {
        self.depends_on_key = true;
        match self.key {
            Some(key) if self.observed.queues.contains_key(key) => MessageRoute::Queue(key.to_owned()),
            Some(_) => MessageRoute::NOWHERE,
            None => MessageRoute::Unknown,
        }
    }

    fn trace_named(&mut self, name: &str) -> MessageRoute {
        let observed = self.observed;
        let Some(exchange) = observed.exchanges.get(name) else { return MessageRoute::NOWHERE };
        let mut certain = Vec::new();
        let mut possible = Vec::new();
        for binding in observed.bindings_from(name) {
            match self.matches(&exchange.kind, binding) {
                Some(true) => certain.push(self.trace_destination(binding)),
                None => possible.push(self.trace_destination(binding)),
                Some(false) => {}
            }
        }
        if !certain.is_empty() {
            certain.extend((!possible.is_empty()).then(|| with_fallback(possible, MessageRoute::NOWHERE)));
            return MessageRoute::All(certain);
        }
        let alternate = alternate(name, exchange, self.policies);
        let fallback = alternate.as_ref().map_or(MessageRoute::NOWHERE, |next| self.trace(next));
        if possible.is_empty() {
            self.alternate = alternate.or(self.alternate.take());
            return fallback;
        }
        match exchange.kind.as_str() {
            "x-consistent-hash" | "x-modulus-hash" | "x-random" => MessageRoute::OneOf(possible),
            _ => with_fallback(possible, fallback),
        }
    }

    fn trace_destination(&mut self, binding: &Binding) -> MessageRoute {
        match &binding.destination {
            Destination::Queue(queue) => MessageRoute::Queue(queue.clone()),
            Destination::Exchange(exchange) => self.trace(exchange),
        }
    }

    /// `None` if the binding matches only some messages.
    fn matches(&mut self, kind: &str, binding: &Binding) -> Option<bool> {
        let bound = binding.routing_key.as_str();
        match kind {
            "fanout" => Some(true),
            "topic" if bound == "#" => Some(true),
            "topic" | "direct" => {
                self.depends_on_key = true;
                self.key.map(|key| matches_key(kind, binding, key))
            }
            "headers" => {
                self.depends_on_headers = true;
                self.matches_headers(&binding.arguments)
            }
            _ => None,
        }
    }

    /// Follows `rabbit_exchange_type_headers`: a binding without conditions matches every message, unless it needs any.
    fn matches_headers(&self, arguments: &Args) -> Option<bool> {
        let mode = text(arguments.get("x-match")).unwrap_or("all");
        let is_condition =
            |name: &str| name != "x-match" && (mode.ends_with("-with-x") || !name.starts_with("x-"));
        let conditions = arguments.iter().filter(|(name, _)| is_condition(name));
        let results = Vec::from_iter(conditions.map(|(name, wanted)| self.has_header(name, wanted)));
        let deciding = mode.starts_with("any");
        if results.contains(&Some(deciding)) {
            return Some(deciding);
        }
        (!results.contains(&None)).then_some(!deciding)
    }

    fn has_header(&self, name: &str, wanted: &Arg) -> Option<bool> {
        let Some(headers) = self.headers else {
            // A rejection also stands for an exceeded delivery limit, so an equal reason proves no match.
            let has_other_reason = self.reason.is_some_and(|reason| *wanted != Arg::from(reason));
            return (name == REASON_HEADER && has_other_reason).then_some(false);
        };
        match (headers.get(name), wanted) {
            (None, _) => Some(false),
            (Some(Arg::Other(_)), _) | (_, Arg::Other(_)) => None,
            (Some(value), _) => Some(value == wanted),
        }
    }
}

fn with_fallback(mut possible: Vec<MessageRoute>, fallback: MessageRoute) -> MessageRoute {
    possible.push(fallback);
    MessageRoute::OneOf(possible)
}
