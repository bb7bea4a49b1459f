//! How clients use the queues of a vhost: evidence for the roles of queues.

use std::collections::BTreeMap;

/// The minimum number of published messages that counts as traffic. Fewer may come from a manual test or repair.
const LEAST_TRAFFIC: u64 = 20;

/// Consumers and traffic of queues, as far as the broker reports them.
#[derive(Clone, Debug, Default)]
pub struct QueueClients {
    /// How many consumers each queue has.
    pub consumers: BTreeMap<String, u64>,
    /// Each queue's traffic since the broker started.
    pub traffic: BTreeMap<String, QueueTraffic>,
}

/// Messages that clients have published to a queue, and removed from it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QueueTraffic {
    /// Published messages, excluding dead letters from other queues.
    pub published: u64,
    /// Acknowledged, or taken without acknowledgement.
    pub consumed: u64,
}

impl QueueClients {
    pub(super) fn has_consumers(&self, queue: &str) -> bool {
        self.consumers.get(queue).is_some_and(|count| *count > 0)
    }

    /// Whether clients publish to the queue and consume most of these messages, as with a work queue.
    pub(super) fn is_processed(&self, queue: &str) -> bool {
        self.significant_traffic(queue).is_some_and(|traffic| traffic.consumed > traffic.published / 2)
    }

    /// Whether clients publish to the queue and consume hardly anything, as with a retry queue.
    pub(super) fn is_only_published_to(&self, queue: &str) -> bool {
        self.significant_traffic(queue).is_some_and(|traffic| traffic.consumed <= traffic.published / 100)
    }

    fn significant_traffic(&self, queue: &str) -> Option<&QueueTraffic> {
        self.traffic.get(queue).filter(|traffic| traffic.published >= LEAST_TRAFFIC)
    }
}
