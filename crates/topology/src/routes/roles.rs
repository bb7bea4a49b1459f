//! The role of each queue of a vhost, including queues that no pipeline could describe.

use std::collections::{BTreeMap, BTreeSet};

use serde::Serialize;

use super::copies::copy_groups;
use super::evidence::{dead_word_rank, is_consumed};
use super::graph::QueueGraph;
use super::trace::RouteTracer;
use super::unroutable::collecting_exchange;
use super::{DeadLetterRoute, QueueClients, RouteInput, marked, ttl_argument};
use crate::effective::PolicyIndex;
use crate::names::is_auxiliary_queue;
use crate::observed::Observed;

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
pub enum RouteRole {
    DeadLetter,
    /// Its messages return to a work queue without a replay.
    Retry,
    /// An alternate exchange fills it.
    Unroutable,
    #[default]
    Other,
}

impl RouteRole {
    /// Whether its messages stay until a user moves them.
    pub fn keeps_messages(self) -> bool {
        matches!(self, Self::DeadLetter | Self::Unroutable)
    }
}

/// What the routes of its vhost show about one queue. All lists are sorted.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct QueueRoutes {
    pub role: RouteRole,
    /// The queues whose dead letters it keeps.
    pub work_queues: Vec<String>,
    /// The known work queues of a retry queue.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub returns_to: Vec<String>,
    /// The other queues that get copies of its messages.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub copies_in: Vec<String>,
    /// The exchanges whose unroutable messages it collects.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub unroutable_of: Vec<String>,
    /// Why it loses its own dead letters, as a clause. Only the discovery of a vhost sets it.
    #[serde(skip)]
    pub dropping_cause: Option<String>,
}

impl QueueRoutes {
    /// Removes the names that a user may not see.
    pub fn retain_names(&mut self, is_visible: impl Fn(&String) -> bool) {
        for names in
            [&mut self.work_queues, &mut self.returns_to, &mut self.copies_in, &mut self.unroutable_of]
        {
            names.retain(&is_visible);
        }
    }
}

type NamesByQueue = BTreeMap<String, BTreeSet<String>>;

/// The roles of all queues, from one read of a vhost.
#[derive(Default)]
pub struct VhostRoles {
    dead_letter_queues: NamesByQueue,
    retry_queues: NamesByQueue,
    collecting_queues: NamesByQueue,
    /// The queues that have consumers or dead letters of their own.
    work_queues: BTreeSet<String>,
    copy_groups: BTreeSet<BTreeSet<String>>,
}

impl VhostRoles {
    pub fn new(observed: &Observed, policies: &PolicyIndex, clients: &QueueClients) -> Self {
        let input = RouteInput { observed, policies, clients, work_queues: &BTreeSet::new() };
        QueueGraph::new(&input).roles(&input)
    }

    pub fn role(&self, queue: &str) -> RouteRole {
        if self.dead_letter_queues.contains_key(queue) {
            RouteRole::DeadLetter
        } else if self.retry_queues.contains_key(queue) {
            RouteRole::Retry
        } else if self.collecting_queues.contains_key(queue) && !self.work_queues.contains(queue) {
            RouteRole::Unroutable
        } else {
            RouteRole::Other
        }
    }

    pub fn of(&self, queue: &str) -> QueueRoutes {
        let listed = |names: &NamesByQueue| names.get(queue).into_iter().flatten().cloned().collect();
        let copies =
            BTreeSet::from_iter(self.copy_groups.iter().filter(|group| group.contains(queue)).flatten());
        QueueRoutes {
            role: self.role(queue),
            work_queues: listed(&self.dead_letter_queues),
            returns_to: listed(&self.retry_queues),
            copies_in: copies.into_iter().filter(|other| *other != queue).cloned().collect(),
            unroutable_of: listed(&self.collecting_queues),
            dropping_cause: None,
        }
    }

    fn add_marked_queues(&mut self, input: &RouteInput<'_>) {
        for (owner, objects) in marked::owners(input) {
            let work = marked::source(input, &owner, &objects);
            for name in objects.queues.iter().filter(|name| work.as_deref() != Some(**name)) {
                let Some(queue) = input.observed.queues.get(*name) else { continue };
                if DeadLetterRoute::of(name, queue, input.policies).is_none() {
                    insert(&mut self.dead_letter_queues, name, work.as_deref());
                } else if ttl_argument(queue).is_some() {
                    insert(&mut self.retry_queues, name, work.as_deref());
                }
            }
        }
    }

    fn add_collecting_queues(&mut self, input: &RouteInput<'_>) {
        let RouteInput { observed, policies, .. } = *input;
        let mut by_alternate = BTreeMap::<_, Vec<&str>>::new();
        for name in observed.exchanges.keys() {
            if let Some(alternate) = collecting_exchange(observed, policies, name) {
                by_alternate.entry(alternate).or_default().push(name);
            }
        }
        for (alternate, exchanges) in by_alternate {
            for queue in RouteTracer::new(observed, policies, None).trace(&alternate).queues() {
                insert(&mut self.collecting_queues, &queue, exchanges.iter().copied());
            }
            self.add_copies(input, &alternate, None);
        }
    }

    fn add_copies(&mut self, input: &RouteInput<'_>, exchange: &str, key: Option<&str>) {
        for mut group in copy_groups(input, exchange, key) {
            group.retain(|queue| !self.retry_queues.contains_key(*queue));
            if group.len() > 1 {
                self.copy_groups.insert(group.into_iter().map(str::to_owned).collect());
            }
        }
    }
}

fn insert<'a>(all: &mut NamesByQueue, queue: &str, names: impl IntoIterator<Item = &'a str>) {
    all.entry(queue.to_owned()).or_default().extend(names.into_iter().map(str::to_owned));
}

impl QueueGraph<'_> {
    pub(crate) fn roles(&self, input: &RouteInput<'_>) -> VhostRoles {
        let sources = self.sources();
        let queues = input.observed.queues.keys();
        let work_queues = queues.filter(|name| sources.contains(name.as_str()) || is_consumed(input, name));
        let mut roles = VhostRoles {
            dead_letter_queues: self.dead_letter_queues(input, &sources),
            retry_queues: self.retry_queues(input),
            work_queues: work_queues.cloned().collect(),
            ..VhostRoles::default()
        };
        roles.add_marked_queues(input);
        // A DLQ can have a route back. Without a TTL, no dead letter takes it.
        roles.retry_queues.retain(|name, _| !roles.dead_letter_queues.contains_key(name));
        roles.add_collecting_queues(input);
        let routes = sources.iter().filter_map(|name| self.dead_letter_routes.get(name));
        for (exchange, key) in BTreeSet::from_iter(routes.map(|route| (route.exchange, route.key))) {
            roles.add_copies(input, exchange, key);
        }
        roles
    }

    /// Each DLQ with its work queues, as far as routes and names show them.
    fn dead_letter_queues(&self, input: &RouteInput<'_>, sources: &BTreeSet<&str>) -> NamesByQueue {
        let mut found = NamesByQueue::new();
        // A queue from which messages expire into another queue only delays them.
        let passes_on =
            |name: &str| self.lifetime(name).is_some() && self.targets(name).iter().any(|to| *to != name);
        let keeps = |name: &str| !passes_on(name) && !self.retry_loops.contains_key(name);
        let is_named = |name: &str| dead_word_rank(name).is_some() && !is_consumed(input, name);
        // Dead-lettering removes a message's own TTL, so only a TTL of the queue can return it.
        let strands = |name: &str| {
            self.lifetime(name).is_none() && !is_consumed(input, name) && !sources.contains(name)
        };
        for work in sources {
            let routed = self
                .targets(work)
                .into_iter()
                .filter(|to| !self.leads_to(to, work) || is_named(to) || strands(to));
            let named = self.named_dlqs.get(*work).into_iter().flatten().copied();
            for dlq in
                routed.chain(named).chain(self.published_dlq(work)).filter(|dlq| dlq != work && keeps(dlq))
            {
                insert(&mut found, dlq, [*work]);
            }
        }
        for (name, _) in self.unmarked() {
            if is_named(name) && keeps(name) && !sources.contains(name) && !is_auxiliary_queue(name) {
                insert(&mut found, name, []);
            }
        }
        found
    }

    /// Each retry queue with its known work queues. Consumers publish to the retry queues that are in no loop.
    fn retry_queues(&self, input: &RouteInput<'_>) -> NamesByQueue {
        let mut found = NamesByQueue::new();
        for (work, queues) in self.tiers.iter().chain(&self.returns_via_exchange) {
            for queue in queues.iter().filter(|_| !self.retry_loops.contains_key(work)) {
                insert(&mut found, queue, [*work]);
            }
        }
        for (queue, work_queues) in &self.retry_loops {
            insert(&mut found, queue, work_queues.iter().copied());
        }
        // Each message expires into the queue that its key names, by the queue's TTL or by its own.
        let shared = self.dead_letter_routes.iter().filter_map(|(name, route)| {
            (route.exchange.is_empty() && route.key.is_none() && !is_consumed(input, name)).then_some(name)
        });
        // DLQs under a policy for all queues resemble delay levels, but lead to themselves.
        let levels = self.delays.iter().flat_map(|delays| &delays.queues);
        for queue in levels.filter(|name| !self.targets(name).contains(name)).chain(shared) {
            insert(&mut found, queue, []);
        }
        found
    }
}
