//! A pipeline that is ready for comparison: its checked specification, and what its status records.

use std::sync::Arc;

use kube::ResourceExt;
use redrive_resources::{
    ChosenQueueType, ContractQueue, Ownership, RetryPipeline, RetryPipelineSpec, Source,
};
use redrive_topology::model::Args;
use redrive_topology::observed::Observed;
use redrive_topology::ownership::{Inventory, QueueClaim};
use redrive_topology::spec::Identity;
use redrive_topology::validate::{Pipeline, Problem, validate};

use super::{applied, inventory, takeover, uid};

/// A pipeline to compare with its vhost.
pub(crate) struct PreparedPipeline {
    pub(crate) object: Arc<RetryPipeline>,
    pub(crate) pipeline: Pipeline,
    /// The last applied spec, if the status records it and the current generation is not applied yet.
    pub(crate) applied: Option<Pipeline>,
    /// The inventory in the status.
    pub(crate) inventory: Inventory,
    /// Whether the inventory was recorded for the resource with this UID.
    pub(crate) inventory_is_own: bool,
    /// Whether the current specification has been applied before, so that every difference is drift.
    pub(crate) settled: bool,
}

impl PreparedPipeline {
    /// Checks the specification, and reads what the status records.
    pub(crate) fn new(object: Arc<RetryPipeline>, cluster: &str) -> Result<Self, Vec<Problem>> {
        let source_type = object.recorded_source_type();
        Self::with_source_type(object, cluster, source_type)
    }

    /// The pipeline with the type of the existing work queue. `None` if nothing changes, or the spec needs another type.
    pub(super) fn for_existing_source(&self, observed: &Observed) -> Option<Self> {
        let spec = &self.object.spec;
        let source_type =
            spec.with_source_type(spec.existing_source_type(observed)?).source.queue.queue_type();
        let is_applied =
            self.object.status.as_ref().is_some_and(|status| status.applied_generation.is_some());
        // A quorum queue that has become classic is drift, because it no longer dead-letters at least once.
        let is_drift = is_applied && source_type == ChosenQueueType::Classic;
        if is_drift || self.pipeline.spec.source.kind == source_type.into() {
            return None;
        }
        let prepared =
            Self::with_source_type(self.object.clone(), &self.pipeline.identity.cluster, source_type).ok()?;
        Some(prepared.for_requested_queue(self.pipeline.requested_queue.as_deref()))
    }

    /// The pipeline for a comparison that declares only this queue, even while an edit waits.
    pub(super) fn for_requested_queue(mut self, queue: Option<&str>) -> Self {
        for pipeline in [&mut self.pipeline].into_iter().chain(&mut self.applied) {
            pipeline.requested_queue = queue.map(str::to_owned);
            let is_parking_lot = queue == Some(&pipeline.names().parking_lot());
            pipeline.spec.dead_letter.parking_lot |= is_parking_lot;
        }
        self
    }

    fn with_source_type(
        object: Arc<RetryPipeline>,
        cluster: &str,
        source_type: ChosenQueueType,
    ) -> Result<Self, Vec<Problem>> {
        let source_arguments = source_arguments(&object, &object.spec.with_source_type(source_type).source);
        let check = |spec: &RetryPipelineSpec| {
            let spec = object.with_declared_parking_lot(spec.with_source_type(source_type));
            let pipeline = validate(identity(&object, cluster), spec.to_topology());
            pipeline.map(|pipeline| Pipeline {
                source_arguments: source_arguments.clone(),
                pauses_retries: object.should_pause_retries(),
                switches_retries: object.should_pause_retries() != object.has_paused_retries(),
                ..pipeline
            })
        };
        let pipeline = check(&object.spec)?;
        let inventory = inventory::read(&object);
        let settled = applied::is_settled(&object);
        let applied = if settled { None } else { applied::read(&object, &inventory) };
        let applied = applied.and_then(|spec| check(&spec).ok());
        let recorded_for = object.status.as_ref().and_then(|status| status.inventory_uid.as_ref());
        let inventory_is_own = recorded_for.is_some_and(|uid| *uid == pipeline.identity.uid);
        Ok(Self { object, pipeline, applied, inventory, inventory_is_own, settled })
    }

    /// The pipeline's claim on names without an owner.
    pub(super) fn claim(&self) -> QueueClaim {
        let Identity { namespace, name, uid, .. } = &self.pipeline.identity;
        QueueClaim {
            created: self.object.creation_timestamp().map_or(i64::MAX, |time| time.0.as_second()),
            uid: uid.clone(),
            who: format!("{namespace}/{name}"),
        }
    }
}

/// The arguments of a Shared work queue, as the client contract records them.
fn source_arguments(object: &RetryPipeline, source: &Source) -> Args {
    let is_source =
        |queue: &&ContractQueue| queue.name == source.queue.name && queue.type_ == source.queue.queue_type();
    let recorded = object.status.iter().flat_map(|status| &status.client_contract).find(is_source);
    let recorded = recorded.filter(|_| source.ownership() == Ownership::Shared);
    recorded.map(|queue| Args::from(&queue.arguments)).unwrap_or_default()
}

/// The pipeline's identity in ownership markers.
pub(super) fn identity(object: &RetryPipeline, cluster: &str) -> Identity {
    Identity {
        cluster: cluster.to_owned(),
        namespace: object.namespace().unwrap_or_default(),
        name: object.name_any(),
        uid: uid(object),
        previous_owners: takeover::requested_owner(object).into_iter().collect(),
    }
}

#[cfg(test)]
mod tests {
    use redrive_topology::model::QueueType;
    use serde_json::json;

    use super::*;
    use crate::controller::retry_pipeline::update_status::effective;

    #[test]
    fn classic_work_queue_is_declared_as_classic_on_a_replaced_broker() {
        let source = json!({"ownership": "Shared", "queue": {"name": "orders"}});
        let mut object: RetryPipeline = serde_json::from_value(json!({
            "metadata": {"name": "orders", "namespace": "shop", "uid": "1"},
            "spec": {"broker": {"secretRef": {"name": "rabbit"}}, "source": source},
        }))
        .unwrap();
        let found =
            PreparedPipeline::with_source_type(Arc::new(object.clone()), "test", ChosenQueueType::Classic);
        let recorded = effective(&object, &found.unwrap().pipeline, false);
        // The replacement clears the applied generation, and leaves the effective settings.
        object.status.get_or_insert_default().effective = Some(recorded);

        let prepared = PreparedPipeline::new(Arc::new(object), "test").unwrap();

        assert_eq!(prepared.pipeline.spec.source.kind, QueueType::Classic);
        assert!(prepared.for_existing_source(&Observed::default()).is_none());
    }
}
