//! Reads the vhosts of the broker that `--broker` names.

use std::collections::{BTreeMap, BTreeSet};

use super::compare::PlanBroker;
use crate::broker::{AddressGuard, BrokerError, Endpoint, Management};
use crate::cli::manifest::Manifest;
use crate::topology::observed::Observed;

/// Reads every vhost that has a pipeline, once.
pub(super) fn read_broker(endpoint: &Endpoint, pipelines: &[Manifest]) -> Result<PlanBroker, String> {
    let runtime = tokio::runtime::Builder::new_current_thread()
        .enable_all()
        .build()
        .map_err(|error| format!("no runtime can be started: {error}"))?;
    runtime.block_on(read(endpoint, pipelines)).map_err(|error| error.to_string())
}

/// As [`read_broker`], in a runtime.
pub(super) async fn read(endpoint: &Endpoint, pipelines: &[Manifest]) -> Result<PlanBroker, BrokerError> {
    let vhosts: BTreeSet<&str> = pipelines.iter().map(|manifest| manifest.spec.vhost()).collect();
    // Loopback is allowed: the caller typed the address. The guard is for Secrets of other users.
    let management = Management::new(endpoint, AddressGuard::new(true, []))?;
    let overview = management.overview().await?;
    let mut found: BTreeMap<String, Result<Observed, String>> = BTreeMap::new();
    for vhost in vhosts {
        let observed = match management.snapshot(vhost).await {
            Err(error @ (BrokerError::VhostNotFound { .. } | BrokerError::Forbidden { .. })) => {
                Err(error.to_string())
            }
            other => {
                let mut observed = other?;
                observed.default_queue_type = management.default_queue_type(vhost).await?;
                Ok(observed)
            }
        };
        found.insert(vhost.to_owned(), observed);
    }
    Ok(PlanBroker::observed(endpoint.base_url(), overview, found))
}
