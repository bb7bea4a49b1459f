//! Finds the queues through which dead letters return to their work queue.
//!
//! A dead letter keeps its routing key from queue to queue, so one queue can delay the messages of many work queues.

use std::collections::{BTreeMap, BTreeSet};

use super::evidence::{QueueRelation, by_names, is_consumed};
use super::graph::QueueGraph;
use super::targets::{DeadLetterTargets, FOLLOWED};
use super::{DeadLetterRoute, RouteInput};
use crate::model::Destination;

/// A dead letter that leaves a queue.
struct LeavingMessage<'a> {
    route: DeadLetterRoute<'a>,
    own_key: &'a str,
    /// The queues in which it has expired since it left the work queue.
    passed: Vec<&'a str>,
}

impl<'a> QueueGraph<'a> {
    pub(super) fn find_retry_loops(
        &self,
        input: &RouteInput<'a>,
        targets: &mut DeadLetterTargets<'a>,
    ) -> BTreeMap<&'a str, BTreeSet<&'a str>> {
        let mut loops = BTreeMap::<_, BTreeSet<_>>::new();
        if self.dead_letter_routes.keys().all(|name| self.lifetime(name).is_none()) {
            return loops;
        }
        for (work, route) in &self.dead_letter_routes {
            let destination = Destination::Queue((*work).to_owned());
            let bound = self.observed.bindings_to(&destination).map(|binding| binding.routing_key.as_str());
            for own_key in bound.filter(|_| route.key.is_none()).take(FOLLOWED).chain([*work]) {
                let first = LeavingMessage { route: route.clone(), own_key, passed: Vec::new() };
                for retry_queue in self.follow_back(input, targets, work, first) {
                    loops.entry(retry_queue).or_default().insert(*work);
                }
            }
        }
        loops
    }

    /// The queues on the paths that end in `work`.
    fn follow_back(
        &self,
        input: &RouteInput<'a>,
        targets: &mut DeadLetterTargets<'a>,
        work: &'a str,
        first: LeavingMessage<'a>,
    ) -> Vec<&'a str> {
        let mut found = Vec::new();
        let mut visited = BTreeSet::from([work]);
        let mut open = vec![first];
        while let Some(LeavingMessage { route, own_key, passed }) = open.pop() {
            let key = route.key.unwrap_or(own_key);
            let reached = targets.all_behind(route.exchange, Some(key));
            if reached.binary_search(&work).is_ok() {
                found.extend(passed);
                continue;
            }
            for next in reached.iter().copied() {
                if visited.len() <= FOLLOWED
                    && let Some(route) = self.dead_letter_routes.get(next)
                    && self.can_delay(input, next, work)
                    && visited.insert(next)
                {
                    let passed = passed.iter().copied().chain([next]).collect();
                    open.push(LeavingMessage { route: route.clone(), own_key: key, passed });
                }
            }
        }
        found
    }

    /// A work queue may have a TTL too. Names then decide which queue of a loop it is.
    fn can_delay(&self, input: &RouteInput<'_>, queue: &str, work: &str) -> bool {
        if self.lifetime(queue).is_none() || is_consumed(input, queue) {
            return false;
        }
        if self.returns_by_own_key(queue) || input.work_queues.contains(work) {
            return true;
        }
        by_names(queue, work).map_or(self.lifetime(work).is_none(), |role| role == QueueRelation::Waiting)
    }

    /// Whether each message expires into the queue that its routing key names.
    pub(super) fn returns_by_own_key(&self, queue: &str) -> bool {
        let route = self.dead_letter_routes.get(queue);
        self.lifetime(queue).is_some()
            && route.is_some_and(|route| route.exchange.is_empty() && route.key.is_none())
    }
}
