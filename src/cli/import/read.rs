//! Reads the vhost to import.

use std::collections::BTreeMap;

use super::ImportRequest;
use crate::broker::{AddressGuard, BrokerError, Endpoint, Management};
use crate::topology::import::related_queues;
use crate::topology::observed::{BrokerFacts, Observed};

/// Up to so many queues are read one by one. For more, lists take fewer requests.
const MAX_SINGLE_READS: usize = 200;

/// The broker, the objects of the vhost, and the number of consumers of its queues.
///
/// With `--queue` it reads totals and consumers only of related queues. It needs all declarations even then: a queue of
/// any name may dead-letter to a wanted one.
pub(super) async fn vhost(
    endpoint: &Endpoint,
    wanted: &ImportRequest,
) -> Result<(BrokerFacts, Observed, BTreeMap<String, u64>), BrokerError> {
    let (management, vhost) = (Management::new(endpoint, AddressGuard::new(true, []))?, &wanted.vhost);
    let facts = management.overview().await?.facts;
    if !wanted.queues.is_empty() {
        let mut observed = management.declarations(vhost).await?;
        let related = wanted.with_input(&facts, &observed, &BTreeMap::new(), related_queues);
        if related.len() <= MAX_SINGLE_READS {
            management.add_totals(vhost, &related, &mut observed).await?;
            return Ok((facts, observed, management.consumer_counts(vhost, &related).await?));
        }
    }
    let observed = management.snapshot(vhost).await?;
    Ok((facts, observed, management.consumers(vhost).await?.counts.unwrap_or_default()))
}
