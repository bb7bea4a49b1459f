//! The result of a vhost's last poll.

use std::collections::HashSet;
use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};
use std::time::{Duration, Instant};

use super::state::VhostState;
use crate::brokers::interface::BrokerError;

/// The time for which triggered pipelines reuse a poll's result. A pipeline may be late, for example because its Secret
/// could not be read before.
const RECENT: Duration = Duration::from_secs(10);

/// The read of a poll.
pub(super) struct PolledRead {
    ended: Instant,
    result: Result<VhostState, BrokerError>,
}

impl PolledRead {
    pub(super) fn new(result: Result<VhostState, BrokerError>) -> Self {
        Self { ended: Instant::now(), result }
    }

    /// The result, unless it is too old.
    pub(super) fn recent(self) -> Option<Result<VhostState, BrokerError>> {
        (self.ended.elapsed() < RECENT).then_some(self.result)
    }
}

/// Hashes of a poll's result: the vhost's state itself may take megabytes.
#[derive(Debug)]
pub(super) struct PolledVhost {
    /// The hash of the broker, the objects, the queues' activity and the detection method.
    pub(super) state: u64,
    /// A hash of the counts of each queue.
    counts: HashSet<u64>,
}

impl PolledVhost {
    pub(super) fn new(state: &VhostState, detection: impl Hash) -> Self {
        let VhostState { broker, observed, activity, .. } = state;
        let mut hasher = DefaultHasher::new();
        (&broker.id, broker.facts.version, broker.why_unmanageable.as_deref(), detection).hash(&mut hasher);
        observed.hash_objects(&mut hasher);
        activity.seen.hash(&mut hasher);
        let counts = observed.queues.keys().map(|queue| counts(state, queue)).collect();
        Self { state: hasher.finish(), counts }
    }

    /// The queues whose counts have changed since this poll.
    pub(super) fn changed_queues<'a>(&self, state: &'a VhostState) -> Vec<&'a str> {
        let queues = state.observed.queues.keys().map(String::as_str);
        queues.filter(|queue| !self.counts.contains(&counts(state, queue))).collect()
    }
}

fn counts(state: &VhostState, queue: &str) -> u64 {
    let VhostState { observed, activity, .. } = state;
    let totals = observed.queues.get(queue).map(|queue| queue.totals);
    let mut hasher = DefaultHasher::new();
    // Deliveries matter only for a backlog.
    let deliveries =
        activity.deliveries(queue).filter(|_| totals.is_some_and(|totals| totals.ready > Some(0)));
    (queue, totals, deliveries, activity.dead_lettering(queue), activity.consumers(queue)).hash(&mut hasher);
    hasher.finish()
}
