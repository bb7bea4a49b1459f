//! Messages that an exchange could not route, and that its alternate exchange has collected in a queue.
//!
//! Such a message has no `x-death`. It keeps the exchange and the routing key with which it was published.

use super::alternate;
use super::trace::RouteTracer;
use crate::effective::PolicyIndex;
use crate::model::{Args, Destination};
use crate::names::OWNER_EXCHANGE;
use crate::observed::Observed;

/// Where a collected message would go if it were published again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CurrentRoute {
    /// It may reach an alternate exchange again, or no queue.
    Unroutable,
    /// `queue` is a durable queue, if the message reaches one.
    Reaches { queue: String, others: Vec<String> },
}

/// The alternate exchange of an application's exchange. Redrive's own alternate exchanges route dead letters.
pub(super) fn collecting_exchange(observed: &Observed, policies: &PolicyIndex, name: &str) -> Option<String> {
    let collecting = alternate(name, observed.exchanges.get(name)?, policies)?;
    let destination = Destination::Exchange(name.to_owned());
    let is_marked = observed.bindings_to(&destination).any(|binding| binding.source == OWNER_EXCHANGE);
    // A policy for all exchanges also matches the alternate exchange itself, and the default one, which ignores it.
    (!is_marked && !name.is_empty() && collecting != name).then_some(collecting)
}

/// A message in `queue`, as it was published.
pub struct PublishedMessage<'a> {
    pub queue: &'a str,
    pub exchange: &'a str,
    pub key: &'a str,
    pub headers: &'a Args,
}

#[derive(Default)]
pub struct CollectedTrace {
    /// `None` unless an alternate exchange has collected the message.
    pub route: Option<CurrentRoute>,
    pub depends_on_headers: bool,
}

impl PublishedMessage<'_> {
    pub fn trace(&self, observed: &Observed, policies: &PolicyIndex) -> CollectedTrace {
        let new_tracer = || RouteTracer::new(observed, policies, Some(self.key));
        let collecting = collecting_exchange(observed, policies, self.exchange);
        if !collecting.is_some_and(|exchange| new_tracer().trace(&exchange).queues().contains(self.queue)) {
            return CollectedTrace::default();
        }
        let mut tracer = new_tracer().with_headers(self.headers);
        let traced = tracer.trace(self.exchange);
        let mut queues = Vec::from_iter(traced.queues());
        let is_lasting = |name: &String| {
            observed
                .queues
                .get(name)
                .is_some_and(|queue| queue.durable && !queue.exclusive && !queue.auto_delete)
        };
        queues.sort_by_key(|name| !is_lasting(name));
        let route = if tracer.alternate.is_none() && traced.always_reaches(self.queue) {
            // An ordinary binding has delivered it.
            None
        } else if tracer.alternate.is_some()
            || queues.is_empty()
            || queues.iter().any(|name| name == self.queue)
        {
            Some(CurrentRoute::Unroutable)
        } else {
            Some(CurrentRoute::Reaches { queue: queues.remove(0), others: queues })
        };
        CollectedTrace { route, depends_on_headers: tracer.depends_on_headers }
    }
}
