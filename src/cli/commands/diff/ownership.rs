//! Identity and inventory of a pipeline that is read from a file.
//!
//! A file has no UID, and often no status with the operator's inventory. Both are
//! derived from the ownership markers on the broker: objects marked with the file's
//! namespace and name belong to the pipeline. Markers don't show which bindings the
//! spec listed before an edit.

use std::collections::{BTreeMap, BTreeSet};

use redrive_topology::model::{Binding, ObjectKey};
use redrive_topology::names::OWNER_EXCHANGE;
use redrive_topology::observed::Observed;
use redrive_topology::ownership::{
    Inventory, ObjectRecord, RecordState, adopted_marker, is_policy_of, owner_of,
};
use redrive_topology::spec::Identity;

use crate::cli::manifest::Manifest;

/// The fallback id if the arguments, the file and the broker provide none.
const UNKNOWN: &str = "plan";

/// The ownership markers of a pipeline name several clusters.
#[derive(Debug, thiserror::Error)]
#[error(
    "the broker has objects of {namespace}/{name} from several clusters: pass --cluster-id with one of {}",
    .clusters.join(", ")
)]
pub(in crate::cli) struct AmbiguousOwnerError {
    namespace: String,
    name: String,
    clusters: Vec<String>,
}

/// Identity and inventory of a pipeline.
pub(super) fn read(
    manifest: &Manifest,
    cluster_id: Option<&str>,
    observed: &Observed,
) -> Result<(Identity, Inventory), AmbiguousOwnerError> {
    let marked: Vec<(Identity, &Binding)> = observed
        .bindings_from(OWNER_EXCHANGE)
        .filter_map(|marker| Some((owner_of(marker)?, marker)))
        .filter(|(owner, _)| owner.namespace == manifest.namespace && owner.name == manifest.name)
        .collect();
    let cluster = cluster(manifest, cluster_id, &marked)?;
    let uid = manifest.uid.clone().unwrap_or_else(|| uid(&cluster, &marked));
    let identity = Identity {
        cluster,
        namespace: manifest.namespace.clone(),
        name: manifest.name.clone(),
        uid,
        previous_owners: Vec::new(),
    };
    let inventory = inventory(&identity, &marked, observed);
    Ok((identity, inventory))
}

fn cluster(
    manifest: &Manifest,
    cluster_id: Option<&str>,
    marked: &[(Identity, &Binding)],
) -> Result<String, AmbiguousOwnerError> {
    if let Some(id) = cluster_id {
        return Ok(id.to_owned());
    }
    let of_uid = |owner: &Identity| manifest.uid.as_ref().is_none_or(|uid| *uid == owner.uid);
    let mut clusters: BTreeSet<&str> =
        marked.iter().filter(|(owner, _)| of_uid(owner)).map(|(owner, _)| owner.cluster.as_str()).collect();
    if clusters.is_empty() {
        clusters = marked.iter().map(|(owner, _)| owner.cluster.as_str()).collect();
    }
    match clusters.into_iter().collect::<Vec<_>>()[..] {
        [] => Ok(UNKNOWN.to_owned()),
        [one] => Ok(one.to_owned()),
        ref several => Err(AmbiguousOwnerError {
            namespace: manifest.namespace.clone(),
            name: manifest.name.clone(),
            clusters: several.iter().map(ToString::to_string).collect(),
        }),
    }
}

/// The UID that most of the cluster's markers have: the others belong to deleted resources.
fn uid(cluster: &str, marked: &[(Identity, &Binding)]) -> String {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for (owner, _) in marked.iter().filter(|(owner, _)| owner.cluster == cluster) {
        *counts.entry(&owner.uid).or_default() += 1;
    }
    counts
        .into_iter()
        .max_by_key(|(_, count)| *count)
        .map_or_else(|| UNKNOWN.to_owned(), |(uid, _)| uid.to_owned())
}

fn inventory(us: &Identity, marked: &[(Identity, &Binding)], observed: &Observed) -> Inventory {
    let record = |state| ObjectRecord { state, generation: 1 };
    let objects = marked.iter().filter(|(owner, _)| owner.cluster == us.cluster).map(|(owner, marker)| {
        let key = marker.destination.key();
        let adopted = **marker == adopted_marker(owner, marker.destination.clone());
        (key, record(if adopted { RecordState::Adopted } else { RecordState::Created }))
    });
    let policies = observed.policies.iter().filter(|policy| is_policy_of(us, policy));
    let policies =
        policies.map(|policy| (ObjectKey::Policy(policy.name.clone()), record(RecordState::Created)));
    objects.chain(policies).collect()
}
