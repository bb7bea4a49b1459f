//! The routes of a message through exchanges, including alternate exchanges.

use std::collections::BTreeSet;

use super::vhost::VhostState;
use crate::topology::model::{Arg, Binding, Destination};
use crate::topology::routes::alternate;
use crate::topology::topic::Pattern;

/// The maximum number of exchanges that one trace visits.
const MAX_STEPS: usize = 500;

/// The header in which the broker records why it has dead-lettered a message.
const REASON_HEADER: &str = "x-last-death-reason";

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum MessageRoute {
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
    pub(super) fn always_reaches(&self, queue: &str) -> bool {
        match self {
            Self::Queue(name) => name == queue,
            Self::All(routes) => routes.iter().any(|route| route.always_reaches(queue)),
            Self::OneOf(routes) => routes.iter().all(|route| route.always_reaches(queue)),
            Self::Unknown => false,
        }
    }

    /// The queues that the message can reach.
    pub(super) fn queues(&self) -> BTreeSet<String> {
        match self {
            Self::Queue(name) => BTreeSet::from([name.clone()]),
            Self::All(routes) | Self::OneOf(routes) => routes.iter().flat_map(Self::queues).collect(),
            Self::Unknown => BTreeSet::new(),
        }
    }
}

pub(super) struct RouteTracer<'a> {
    vhost: &'a VhostState,
    /// `None` stands for any key.
    key: Option<&'a str>,
    /// Why the message was dead-lettered, if it was.
    reason: Option<&'a str>,
    path: Vec<String>,
    steps: usize,
    /// Whether another key could take another route.
    pub(super) depends_on_key: bool,
    /// An alternate exchange that is certain to get the message.
    pub(super) alternate: Option<String>,
}

impl<'a> RouteTracer<'a> {
    pub(super) fn new(vhost: &'a VhostState, key: Option<&'a str>, reason: Option<&'a str>) -> Self {
        Self { vhost, key, reason, path: Vec::new(), steps: 0, depends_on_key: false, alternate: None }
    }

    pub(super) fn trace(&mut self, exchange: &str) -> MessageRoute {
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
            Some(key) if self.vhost.observed.queues.contains_key(key) => MessageRoute::Queue(key.to_owned()),
            Some(_) => MessageRoute::NOWHERE,
            None => MessageRoute::Unknown,
        }
    }

    fn trace_named(&mut self, name: &str) -> MessageRoute {
        let vhost = self.vhost;
        let Some(exchange) = vhost.observed.exchanges.get(name) else { return MessageRoute::NOWHERE };
        let mut certain = Vec::new();
        let mut possible = Vec::new();
        for binding in vhost.observed.bindings_from(name) {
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
        let alternate = alternate(name, exchange, &vhost.policies);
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
                let is_pattern = kind == "topic" && bound.contains(['*', '#']);
                self.key.map(|key| if is_pattern { Pattern::new(bound).matches(key) } else { bound == key })
            }
            "headers" if self.needs_other_reason(binding) => Some(false),
            _ => None,
        }
    }

    fn needs_other_reason(&self, binding: &Binding) -> bool {
        let needs_all = binding.arguments.get("x-match") == Some(&Arg::from("all-with-x"));
        let wanted = binding.arguments.get(REASON_HEADER).zip(self.reason);
        needs_all && wanted.is_some_and(|(wanted, reason)| *wanted != Arg::from(reason))
    }
}

fn with_fallback(mut possible: Vec<MessageRoute>, fallback: MessageRoute) -> MessageRoute {
    possible.push(fallback);
    MessageRoute::OneOf(possible)
}
