//! Changes of ownership. This pipeline can take over the objects of a deleted pipeline, or of one that the annotation
//! names. Another pipeline can likewise take over this pipeline's objects.

use std::borrow::Cow;
use std::collections::BTreeSet;

use super::super::model::{Destination, ObjectKey};
use super::super::observed::Observed;
use super::super::ownership::{
    ExistingPipelines, Inventory, MarkerOwnership, PipelineMarkers, RecordState, describe, marker_ownership,
    markers, markers_of, owner_of,
};
use super::super::spec::Identity;
use super::super::validate::Pipeline;
use super::objects::ObjectOwner;
use super::{ComparisonInput, DiffBuilder};
use crate::change_list::{BlockedBy, Stage, StagedStep, Step};

/// The pipeline with its previous owners: those from the annotation, and with `adopt: true` deleted
/// pipelines. Objects of an existing pipeline in the same cluster are never taken over.
pub(super) fn with_previous_owners<'a>(context: &ComparisonInput<'a>) -> Cow<'a, Pipeline> {
    let ComparisonInput { pipeline, observed, existing_pipelines, adopt, .. } = *context;
    let identity = &pipeline.identity;
    let is_deleted = |namespace: &str, name: &str| {
        existing_pipelines.is_some_and(|existing| existing.is_deleted(namespace, name))
    };
    let is_permitted = |[cluster, namespace, name]: &[String; 3]| {
        *cluster != identity.cluster
            || [namespace, name] == [&identity.namespace, &identity.name]
            || is_deleted(namespace, name)
    };
    let deleted = match existing_pipelines {
        Some(existing) if adopt => find_deleted_owners(pipeline, observed, existing),
        _ => BTreeSet::new(),
    };
    if identity.previous_owners.iter().all(is_permitted) && deleted.is_empty() {
        return Cow::Borrowed(pipeline);
    }
    let mut pipeline = pipeline.clone();
    pipeline.identity.previous_owners.retain(is_permitted);
    pipeline.identity.previous_owners.extend(deleted);
    Cow::Owned(pipeline)
}

/// The steps that replace the markers of previous owners. Until they run, those owners may still change or delete the
/// objects.
pub(super) fn replace_markers(context: &ComparisonInput<'_>) -> Vec<StagedStep> {
    let ComparisonInput { pipeline, observed, inventory, .. } = *context;
    let markers = PipelineMarkers::new(&pipeline.identity);
    let mut steps = Vec::new();
    for object in inventory.keys().filter_map(ObjectKey::destination) {
        let MarkerOwnership::Inherited { adopted, stale, .. } =
            marker_ownership(observed, &object, &pipeline.identity)
        else {
            continue;
        };
        let marker = markers.of(object, if adopted { RecordState::Adopted } else { RecordState::Created });
        steps.push(StagedStep { stage: Stage::Owner, step: Step::Mark(marker) });
        steps.extend(
            stale.into_iter().map(|marker| StagedStep { stage: Stage::Unbind, step: Step::Unmark(marker) }),
        );
    }
    steps
}

/// Deleted pipelines of this Kubernetes cluster that own queues which this pipeline needs.
fn find_deleted_owners(
    pipeline: &Pipeline,
    observed: &Observed,
    existing: &ExistingPipelines,
) -> BTreeSet<[String; 3]> {
    let identity = &pipeline.identity;
    let retry_queues = pipeline.tiers.iter().map(|tier| &tier.name);
    let queues = [&pipeline.spec.source.queue, &pipeline.dlq].into_iter().chain(retry_queues);
    let queues: Vec<Destination> = queues.map(|queue| Destination::Queue(queue.clone())).collect();
    let owners = queues.iter().flat_map(|queue| markers(observed, queue)).filter_map(owner_of);
    let deleted = owners.filter(|owner| {
        let has_same_name = [&owner.namespace, &owner.name] == [&identity.namespace, &identity.name];
        owner.cluster == identity.cluster
            && !has_same_name
            && existing.is_deleted(&owner.namespace, &owner.name)
    });
    deleted.map(|owner| [owner.cluster, owner.namespace, owner.name]).collect()
}

/// The pipeline with the same name but another UID that has taken over the objects which this one had created.
///
/// It must own more of these objects than this pipeline still owns, because a deleted predecessor may still mark a
/// single object that it was declaring.
fn find_new_owner(recorded: &Inventory, observed: &Observed, owner: &Identity) -> Option<Identity> {
    let created = recorded.iter().filter(|(_, record)| record.state == RecordState::Created);
    let markers = PipelineMarkers::new(owner);
    let (kept, others): (Vec<_>, Vec<_>) = created
        .filter_map(|(key, _)| key.destination())
        .partition(|object| markers.are_on(object, RecordState::Created, observed));
    let new_owner = |object: &Destination| match marker_ownership(observed, object, owner) {
        MarkerOwnership::Inherited { stale, .. } if markers_of(observed, object, owner).next().is_none() => {
            let has_same_name = |found: &Identity| found.all_names().next() == owner.all_names().next();
            stale.iter().filter_map(owner_of).find(has_same_name)
        }
        _ => None,
    };
    let mut taken: Vec<Identity> = others.iter().filter_map(new_owner).collect();
    let is_left = |object: &&Destination| {
        matches!(marker_ownership(observed, object, owner), MarkerOwnership::Owned { .. })
    };
    (!taken.is_empty() && taken.len() > kept.iter().filter(is_left).count()).then(|| taken.swap_remove(0))
}

impl DiffBuilder<'_> {
    /// Stops all writes if another operator has taken over the objects: otherwise both would overwrite
    /// each other's markers at every poll.
    pub(super) fn check_owner(&mut self) {
        let ComparisonInput { pipeline, observed, inventory, inventory_is_own, .. } = self.context;
        let identity = &pipeline.identity;
        let mut names = identity.all_names();
        let own_name = names.next();
        let takes_back = names.any(|name| Some(name) == own_name);
        if !inventory_is_own || takes_back {
            return;
        }
        let Some(owner) = find_new_owner(inventory, observed, identity) else { return };
        let Identity { cluster, namespace, name, uid, .. } = owner;
        let why = format!(
            "the objects on the broker belong to the RetryPipeline {namespace}/{name} with the UID {uid}: two \
             Kubernetes clusters use the cluster id {cluster}, or a backup was restored. This pipeline writes \
             nothing. Delete it, which changes nothing on the broker, or set the annotation redrive.dev/take-over: \
             \"{cluster}/{namespace}/{name}\" to take the objects back; if it is set already, remove it first"
        );
        self.block(BlockedBy::Conflict, "ownership", why);
    }

    /// Names the owner of an object, and the next step.
    pub(super) fn conflict_with(&self, owners: &[Identity]) -> ObjectOwner {
        let ComparisonInput { pipeline, existing_pipelines, .. } = self.context;
        let Some(Identity { cluster, namespace, name, .. }) = owners.first() else {
            return ObjectOwner::Unequal;
        };
        let owner = format!("belongs to the RetryPipeline {}", describe(owners));
        ObjectOwner::Conflict(if *cluster != pipeline.identity.cluster {
            format!(
                "{owner} of the cluster with the id {cluster}: use another name, or take over all its objects with \
                 the annotation redrive.dev/take-over: \"{cluster}/{namespace}/{name}\", then delete it there"
            )
        } else if existing_pipelines.is_some_and(|existing| existing.is_deleted(namespace, name)) {
            format!("{owner}, which was deleted: set adopt: true to take over its objects")
        } else {
            let name = [namespace.clone(), name.clone()];
            let exists = existing_pipelines.is_some_and(|existing| existing.names.contains(&name));
            let exists = if exists { ", which exists" } else { "" };
            format!(
                "{owner}{exists}: use another name, or delete that pipeline with deletionPolicy Retain and \
                 set adopt: true here"
            )
        })
    }
}
