//! Reads the vhost to import.

use std::collections::BTreeMap;
use std::io::Write as _;

use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::Management;
use redrive_topology::import::{QueueClients, QueueTraffic, related_queues};
use redrive_topology::observed::{BrokerFacts, Observed};

use super::ImportRequest;

/// The maximum number of queues that are read one by one. Above it, list requests are cheaper.
const MAX_SINGLE_READS: usize = 200;

pub(super) struct LiveVhost {
    pub(super) facts: BrokerFacts,
    pub(super) observed: Observed,
    pub(super) clients: QueueClients,
    /// False if the broker keeps no statistics.
    pub(super) knows_consumers: bool,
}

/// The broker, the objects of the vhost, and how clients use its queues.
///
/// With `--queue` it reads statistics and clients only of related queues. It needs all declarations even then: a queue of
/// any name may dead-letter to a wanted one.
pub(super) async fn vhost(management: &Management, wanted: &ImportRequest) -> Result<LiveVhost, BrokerError> {
    let vhost = &wanted.vhost;
    let facts = management.overview().await?.facts;
    if !wanted.queues.is_empty() {
        let mut observed = management.declarations(vhost).await?;
        let related = wanted.with_input(&facts, &observed, &QueueClients::default(), related_queues);
        if related.len() <= MAX_SINGLE_READS {
            management.add_totals(vhost, &related, &mut observed).await?;
            let consumers = management.consumer_counts(vhost, &related).await?;
            let knows_consumers = !consumers.is_empty();
            let consumers = management.without_own_consumers(vhost, &observed, consumers).await;
            let traffic = management.traffic_of(vhost, &related).await.unwrap_or_else(without_traffic);
            return Ok(LiveVhost {
                facts,
                observed,
                clients: QueueClients { consumers, traffic },
                knows_consumers,
            });
        }
    }
    let observed = management.snapshot(vhost).await?;
    let consumers = management.consumers(vhost).await?.counts;
    let knows_consumers = consumers.is_some();
    let consumers = management.without_own_consumers(vhost, &observed, consumers.unwrap_or_default()).await;
    let traffic = management.traffic(vhost).await.unwrap_or_else(without_traffic);
    Ok(LiveVhost { facts, observed, clients: QueueClients { consumers, traffic }, knows_consumers })
}

/// Warns and continues without traffic statistics. They are optional, and the first list to fail on a busy broker.
fn without_traffic(error: BrokerError) -> BTreeMap<String, QueueTraffic> {
    let _ =
        writeln!(std::io::stderr(), "warning: the import continues without the traffic of queues: {error}");
    BTreeMap::new()
}
