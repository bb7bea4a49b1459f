//! Finds the DLQs of a vhost, and their work queues.

use std::collections::BTreeSet;

use super::Management;
use crate::brokers::interface::{BrokerError, DiscoveredQueue};
use crate::topology::effective::PolicyIndex;
use crate::topology::import::{ImportInput, QueueClients, dead_letter_queues};
use crate::topology::names::is_replay_lock;
use crate::topology::observed::BrokerFacts;

impl Management {
    pub(super) async fn discover(
        &self,
        facts: &BrokerFacts,
        vhost: &str,
    ) -> Result<Vec<DiscoveredQueue>, BrokerError> {
        let observed = self.snapshot(vhost).await?;
        let consumers = self.consumers(vhost).await?.counts.unwrap_or_default();
        let input = ImportInput {
            observed: &observed,
            facts,
            policies: &PolicyIndex::of(&observed),
            namespace: "",
            cluster: "",
            clients: &QueueClients { consumers, ..QueueClients::default() },
            work_queues: &BTreeSet::new(),
            prefers_external: true,
        };
        let mut dlqs = dead_letter_queues(&input);
        let queues = observed.queues.iter().filter(|(name, _)| !is_replay_lock(name));
        let discovered = queues.map(|(name, queue)| DiscoveredQueue {
            vhost: vhost.to_owned(),
            name: name.clone(),
            messages: queue.totals.messages,
            is_dead_letter_queue: dlqs.contains_key(name.as_str()),
            work_queues: dlqs.remove(name.as_str()).into_iter().flatten().collect(),
        });
        Ok(discovered.collect())
    }
}
