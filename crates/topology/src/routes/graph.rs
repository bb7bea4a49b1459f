//! The dead-letter graph of the queues without an ownership marker, and the work queues in it.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::evidence::{Evidence, QueueRelation, is_consumed, queue_of};
use super::libraries::{self, DelayQueues};
use super::targets::DeadLetterTargets;
use super::{DeadLetterRoute, RouteInput, integer, ttl_argument};
use crate::effective::Subject;
use crate::names;
use crate::names::is_auxiliary_queue;
use crate::observed::{Observed, ObservedQueue};

/// The dead-letter routes of all queues without an ownership marker.
pub(crate) struct QueueGraph<'a> {
    pub(crate) observed: &'a Observed,
    pub(crate) marked: BTreeSet<&'a str>,
    pub(crate) dead_letter_routes: BTreeMap<&'a str, DeadLetterRoute<'a>>,
    /// The retry queues of each work queue that return messages through the default exchange.
    pub(crate) tiers: BTreeMap<&'a str, Vec<&'a str>>,
    /// The retry queues of each work queue that return messages through a named exchange.
    pub(crate) returns_via_exchange: BTreeMap<&'a str, Vec<&'a str>>,
    /// The queues whose TTL returns dead letters to the queue in which they have failed, each with those work queues.
    pub(crate) retry_loops: BTreeMap<&'a str, BTreeSet<&'a str>>,
    /// Queues and their dead-letter targets, if either of the two may be the work queue.
    pub(crate) unclear: BTreeMap<&'a str, &'a str>,
    /// The queues that dead-letter to each queue.
    pub(crate) dlq_senders: HashMap<&'a str, Vec<&'a str>>,
    /// The message TTL of each queue, from its argument or a policy.
    lifetimes: HashMap<&'a str, i64>,
    /// Queues in which client libraries delay messages.
    pub(crate) delays: Vec<DelayQueues<'a>>,
    /// The queues that the dead letters of each queue reach.
    targets: HashMap<&'a str, Vec<&'a str>>,
    /// By work queue: the queues whose names show that they keep its dead letters, the main queue first.
    pub(crate) named_dlqs: BTreeMap<&'a str, Vec<&'a str>>,
    /// The work queue of each queue in `named_dlqs`.
    pub(crate) named_after: HashMap<&'a str, &'a str>,
}

impl<'a> QueueGraph<'a> {
    pub(crate) fn new(input: &RouteInput<'a>) -> Self {
        let observed = input.observed;
        let marked =
            observed.bindings_from(names::OWNER_EXCHANGE).filter_map(|marker| queue_of(&marker.destination));
        let mut graph = Self {
            observed,
            marked: marked.collect(),
            dead_letter_routes: BTreeMap::new(),
            tiers: BTreeMap::new(),
            returns_via_exchange: BTreeMap::new(),
            retry_loops: BTreeMap::new(),
            unclear: BTreeMap::new(),
            dlq_senders: HashMap::new(),
            lifetimes: HashMap::new(),
            delays: Vec::new(),
            targets: HashMap::new(),
            named_dlqs: BTreeMap::new(),
            named_after: HashMap::new(),
        };
        graph.dead_letter_routes = graph
            .unmarked()
            .filter_map(|(name, queue)| Some((name, DeadLetterRoute::of(name, queue, input.policies)?)))
            .collect();
        let mut targets = DeadLetterTargets::new(input);
        graph.targets =
            graph.dead_letter_routes.iter().map(|(name, route)| (*name, targets.of(name, route))).collect();
        graph.lifetimes = graph
            .unmarked()
            .filter_map(|(name, queue)| Some((name, lifetime(input, name, queue)?)))
            .collect();
        graph.set_delay_queues_apart(input);
        let evidence = Evidence::new(input, graph.dead_letter_routes.values().map(|route| route.exchange));
        graph.retry_loops = graph.find_retry_loops(input, &mut targets);
        graph.find_tiers(&evidence);
        graph.find_named_dlqs(input);
        graph
    }

    pub(crate) fn unmarked(&self) -> impl Iterator<Item = (&'a str, &'a ObservedQueue)> {
        let queues = self.observed.queues.iter().map(|(name, queue)| (name.as_str(), queue));
        queues.filter(|(name, _)| !self.marked.contains(name) && !is_auxiliary_queue(name))
    }

    /// Removes the delay queues of client libraries from the routes: they serve any work queue, and are not retry
    /// queues.
    fn set_delay_queues_apart(&mut self, input: &RouteInput<'_>) {
        let levels: Vec<(&str, Vec<&str>)> = self
            .dead_letter_routes
            .iter()
            .filter(|(name, route)| self.lifetimes.contains_key(*name) && !route.exchange.is_empty())
            .filter(|(name, _)| !is_consumed(input, name))
            .map(|(name, _)| (*name, self.targets(name)))
            .collect();
        let unnamed =
            self.dead_letter_routes.keys().copied().filter(|name| !input.work_queues.contains(*name));
        self.delays = libraries::delay_queues(unnamed, &levels);
        for name in self.delays.iter().flat_map(|delays| &delays.queues) {
            self.dead_letter_routes.remove(name);
        }
    }

    fn find_tiers(&mut self, evidence: &Evidence<'a>) {
        for (name, route) in &self.dead_letter_routes {
            let is_straight = route.exchange.is_empty();
            for target in self.targets(name).into_iter().filter(|target| target != name) {
                self.dlq_senders.entry(target).or_default().push(name);
                if self.retry_loops.get(target).is_some_and(|work_queues| work_queues.contains(name)) {
                    continue;
                }
                // A route to a named exchange usually belongs to a work queue. A retry queue also has a message TTL, or
                // its target dead-letters back to it. That must be through another exchange, since work queues may
                // share one.
                let returns =
                    self.dead_letter_routes.get(target).is_some_and(|back| back.exchange != route.exchange)
                        && self.leads_to(target, name);
                if !is_straight
                    && self.lifetime(name).is_none()
                    && !returns
                    && !evidence.suggests_waiting(name, target)
                {
                    continue;
                }
                match self.role(evidence, name, target) {
                    QueueRelation::Waiting if is_straight => self.tiers.entry(target).or_default().push(name),
                    QueueRelation::Waiting => self.returns_via_exchange.entry(target).or_default().push(name),
                    QueueRelation::Unclear
                        if is_straight
                            || (!returns && self.targets(name) == [target] && !self.is_end(target)) =>
                    {
                        self.unclear.insert(name, target);
                    }
                    QueueRelation::Unclear | QueueRelation::Work => {}
                }
            }
        }
    }

    /// The role of a queue in relation to its dead-letter target.
    fn role(&self, evidence: &Evidence<'a>, name: &str, target: &str) -> QueueRelation {
        let structure = match (self.lifetime(name), self.lifetime(target)) {
            // The queues dead-letter to each other: the one with a TTL is the retry queue.
            (Some(_), None) if self.leads_to(target, name) => Some(QueueRelation::Waiting),
            (None, Some(_)) if self.leads_to(target, name) => Some(QueueRelation::Work),
            // A policy for all queues gives the DLQ a route too.
            _ if self.has_policy_route(target) && self.is_end(target) => Some(QueueRelation::Work),
            // Otherwise a DLQ rarely has a dead-letter route of its own.
            (Some(_), _) if self.dead_letter_routes.contains_key(target) => Some(QueueRelation::Waiting),
            _ => None,
        };
        evidence.role(name, target, structure)
    }

    pub(crate) fn leads_to(&self, from: &str, to: &str) -> bool {
        self.dead_letter_routes.contains_key(from) && self.targets(from).contains(&to)
    }

    /// The message TTL of a queue.
    pub(crate) fn lifetime(&self, name: &str) -> Option<i64> {
        self.lifetimes.get(name).copied()
    }

    /// Retry queues of a work queue that have no TTL as an argument.
    pub(crate) fn untimed(&self, queue: &str) -> Vec<&'a str> {
        let has_argument =
            |name: &&str| self.observed.queues.get(*name).is_some_and(|queue| ttl_argument(queue).is_some());
        self.tiers.get(queue).into_iter().flatten().copied().filter(|name| !has_argument(name)).collect()
    }

    /// The queues that the dead letters of a queue reach.
    pub(crate) fn targets(&self, queue: &str) -> Vec<&'a str> {
        self.targets.get(queue).cloned().unwrap_or_default()
    }

    /// Work queues: those that dead-letter and are no retry queues, and those that retry queues lead to.
    pub(crate) fn sources(&self) -> BTreeSet<&'a str> {
        let retries: BTreeSet<&str> =
            self.tiers.values().chain(self.returns_via_exchange.values()).flatten().copied().collect();
        let dead_lettering =
            self.dead_letter_routes.keys().filter(|name| !retries.contains(*name) && !self.is_orphan(name));
        let dead_lettering = dead_lettering.filter(|name| !self.is_end(name));
        let led_to = self
            .tiers
            .keys()
            .chain(self.returns_via_exchange.keys())
            .filter(|name| !self.marked.contains(*name));
        let moved_by_client = self.unmarked().map(|(name, _)| name);
        let moved_by_client =
            moved_by_client.filter(|name| !retries.contains(name) && self.published_dlq(name).is_some());
        let all = dead_lettering.chain(led_to).copied().chain(moved_by_client);
        all.filter(|name| !self.retry_loops.contains_key(name)).collect()
    }

    /// Whether a queue looks like a retry queue whose work queue does not exist.
    fn is_orphan(&self, name: &str) -> bool {
        self.lifetime(name).is_some()
            && self
                .dead_letter_routes
                .get(name)
                .is_some_and(|route| route.exchange.is_empty() && self.targets(name).is_empty())
            && !self.tiers.contains_key(name)
    }

    /// Whether other queues dead-letter here, and this one only to itself: a DLQ under a policy for all queues.
    fn is_end(&self, name: &str) -> bool {
        // A queue whose arguments name the queue itself retries its messages on purpose.
        let may_be_shared =
            |route: &DeadLetterRoute<'a>| !route.exchange.is_empty() || route.policy.is_some();
        self.dead_letter_routes.get(name).is_some_and(may_be_shared)
            && self.targets(name) == [name]
            && self.dead_letter_routes.keys().any(|other| *other != name && self.leads_to(other, name))
    }

    fn has_policy_route(&self, name: &str) -> bool {
        self.dead_letter_routes.get(name).is_some_and(|route| route.policy.is_some())
    }

    /// The retry queues and dead-letter targets of a work queue.
    pub(crate) fn related(&self, queue: &str) -> Vec<String> {
        let retries = self.retries(queue);
        let dead = self.dead_letter_routes.get(queue).into_iter().flat_map(|_| self.targets(queue));
        // A target with its own dead-letter route is reported separately, unless it has a TTL or routes only to itself.
        let dead = dead.filter(|name| {
            !self.dead_letter_routes.contains_key(name) || self.lifetime(name).is_some() || self.is_end(name)
        });
        let all: BTreeSet<&str> =
            retries.chain(dead).filter(|name| *name != queue && !self.marked.contains(name)).collect();
        all.into_iter().map(str::to_owned).collect()
    }

    /// The wanted queues, and those within two dead-letter hops before or after them.
    pub(crate) fn neighbours(&self, wanted: &dyn Fn(&str) -> bool) -> BTreeSet<&'a str> {
        let edges: Vec<(&str, &str)> = self
            .targets
            .iter()
            .flat_map(|(from, targets)| targets.iter().map(move |to| (*from, *to)))
            .collect();
        let mut found: BTreeSet<&str> =
            self.observed.queues.keys().map(String::as_str).filter(|name| wanted(name)).collect();
        let mut before = found.clone();
        let mut after = found.clone();
        found.extend(after.iter().filter_map(|name| self.error_queue(name)));
        found.extend(after.iter().filter_map(|name| self.named_dlqs.get(name)).flatten());
        for _ in 0..2 {
            before = edges.iter().filter(|(_, to)| before.contains(to)).map(|(from, _)| *from).collect();
            after = edges.iter().filter(|(from, _)| after.contains(from)).map(|(_, to)| *to).collect();
            found.extend(before.union(&after));
        }
        // All delay queues of the group are needed: one that has consumers is not a delay level.
        for delays in &self.delays {
            if delays.queues.iter().any(|name| found.contains(name)) {
                found.extend(&delays.queues);
            }
        }
        found
    }

    fn retries(&self, queue: &str) -> impl Iterator<Item = &'a str> {
        let lists = [self.tiers.get(queue), self.returns_via_exchange.get(queue)];
        lists.into_iter().flatten().flatten().copied().collect::<Vec<_>>().into_iter()
    }
}

/// A queue's message TTL: the shorter of its argument and its policy's value.
fn lifetime(input: &RouteInput<'_>, name: &str, queue: &ObservedQueue) -> Option<i64> {
    let policy = input.policies.user(name, Subject::Queue(queue.kind)).into_iter().next();
    let operator_policy = input.policies.operator(name, Subject::Queue(queue.kind)).into_iter().next();
    let by_policy = policy
        .into_iter()
        .chain(operator_policy)
        .filter_map(|policy| integer(policy.definition.get("message-ttl")));
    ttl_argument(queue).into_iter().chain(by_policy).min()
}
