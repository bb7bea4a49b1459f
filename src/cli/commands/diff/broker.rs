//! Reads the vhosts of the broker that `--broker` names.

use std::collections::{BTreeMap, BTreeSet};

use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq::{Endpoint, Management};
use redrive_topology::model::QueueType;
use redrive_topology::observed::Observed;
use redrive_topology::ownership::is_marked;
use redrive_topology::spec::Identity;

use super::compare::ComparedBroker;
use crate::cli::CommandError;
use crate::cli::manifest::Manifest;

/// Reads every vhost that has a pipeline, once.
pub(super) fn read_broker(
    endpoint: &Endpoint,
    pipelines: &[Manifest],
) -> Result<ComparedBroker, CommandError> {
    let runtime =
        tokio::runtime::Builder::new_current_thread().enable_all().build().map_err(CommandError::Runtime)?;
    Ok(runtime.block_on(read(endpoint, pipelines))?)
}

/// As [`read_broker`], in a runtime.
pub(super) async fn read(endpoint: &Endpoint, pipelines: &[Manifest]) -> Result<ComparedBroker, BrokerError> {
    let vhosts: BTreeSet<&str> = pipelines.iter().map(|manifest| manifest.spec.vhost()).collect();
    // Loopback is allowed: the caller typed the address. The address check is for Secrets of other users.
    let management = Management::new(endpoint, AddressGuard::new(true, []))?;
    let overview = management.overview().await?;
    let mut found: BTreeMap<String, Result<Observed, BrokerError>> = BTreeMap::new();
    for vhost in vhosts {
        let observed = match management.snapshot(vhost).await {
            Err(error @ (BrokerError::VhostNotFound { .. } | BrokerError::Forbidden { .. })) => Err(error),
            other => {
                let mut observed = other?;
                observed.default_queue_type = management.default_queue_type(vhost).await?;
                observed.max_queues = management.max_queues(vhost).await?;
                observed.leaderless =
                    management.leaderless(vhost, unmarked_queues(pipelines, vhost, &observed)).await?;
                Ok(observed)
            }
        };
        found.insert(vhost.to_owned(), observed);
    }
    let why_unmanageable = management.why_unmanageable(&overview).await?;
    Ok(ComparedBroker::observed(endpoint.base_url(), overview, why_unmanageable, found))
}

/// The existing quorum queues that these pipelines would adopt, which have no ownership marker yet.
fn unmarked_queues(pipelines: &[Manifest], vhost: &str, observed: &Observed) -> BTreeSet<String> {
    let manifests = pipelines.iter().filter(|manifest| manifest.spec.vhost() == vhost);
    let checked = manifests.filter_map(|manifest| manifest.pipeline(Identity::default()).ok());
    let names = checked.flat_map(|pipeline| pipeline.claimed_queues().collect::<Vec<_>>());
    let is_quorum =
        |name: &String| observed.queues.get(name).is_some_and(|found| found.kind == QueueType::Quorum);
    names.filter(|name| is_quorum(name) && !is_marked(observed, name)).collect()
}
