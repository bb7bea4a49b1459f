//! Checks the grants that a cluster's owner gives to other namespaces. Pure.
//!
//! The cluster's own user may do everything on it, so that the broker restricts no namespace: a
//! namespace other than the cluster's must be in the list of allowed namespaces, and needs a grant for
//! every name that it uses.

use redrive_resources::annotations::{GRANTS, TOPOLOGY_ALLOWED_NAMESPACES};
use redrive_topology::rights::{Grants, Missing, UsedName, lists_namespace};

use super::error::ClusterError;
use super::facts::ClusterFacts;

/// The maximum number of names that a message lists.
const NAMED: usize = 4;

/// Whether a namespace may refer to the cluster at all.
///
/// # Errors
/// `NotAllowed`, with the annotation that would allow it.
pub(crate) fn check_namespace(facts: &ClusterFacts, namespace: &str) -> Result<(), ClusterError> {
    if namespace == facts.key.namespace || lists_namespace(&facts.allowed_namespaces, namespace) {
        return Ok(());
    }
    Err(ClusterError::NotAllowed(format!(
        "the RabbitmqCluster {} does not allow the namespace {namespace:?}: ask its owner to add the namespace \
         to the {TOPOLOGY_ALLOWED_NAMESPACES} annotation",
        facts.key
    )))
}

/// Whether a namespace may use these names on a vhost. With `everything`, a namespace that may refer
/// to the cluster may use all names.
///
/// # Errors
/// `NotAllowed`, with the names and the narrowest grant that would allow them.
pub(crate) fn check_names(
    facts: &ClusterFacts,
    namespace: &str,
    vhost: &str,
    uses: &[UsedName],
    everything: bool,
) -> Result<(), ClusterError> {
    check_namespace(facts, namespace)?;
    if namespace == facts.key.namespace || everything {
        return Ok(());
    }
    let grants = Grants::parse(&facts.grants).map_err(|error| {
        ClusterError::NotAllowed(format!(
            "the {GRANTS} annotation of the RabbitmqCluster {} is malformed and grants nothing: its {error}",
            facts.key
        ))
    })?;
    match grants.missing(namespace, vhost, uses) {
        None => Ok(()),
        Some(missing) => Err(ClusterError::NotAllowed(sentence(facts, namespace, vhost, &missing))),
    }
}

fn sentence(facts: &ClusterFacts, namespace: &str, vhost: &str, missing: &Missing) -> String {
    let key = &facts.key;
    let remedy = missing.remedy(namespace, vhost);
    if missing.vhost {
        return format!(
            "the RabbitmqCluster {key} grants the namespace {namespace:?} nothing on the vhost {vhost:?}: ask its \
             owner to add {remedy:?} to the {GRANTS} annotation, or a wider grant"
        );
    }
    let more = missing.uses.len().saturating_sub(NAMED);
    let mut names: Vec<String> = missing.uses.iter().take(NAMED).map(ToString::to_string).collect();
    if more > 0 {
        names.push(format!("{more} more"));
    }
    format!(
        "the RabbitmqCluster {key} does not grant the namespace {namespace:?} on the vhost {vhost:?}: {}: use names \
         that are granted, or ask its owner to add {remedy:?} to the {GRANTS} annotation",
        names.join(", ")
    )
}

#[cfg(test)]
mod tests;
