//! The type of a work queue that its application declares, if the spec names none.
//!
//! The type follows the existing queue until the spec is applied for the first time. From then on the status keeps it, so
//! that a deleted queue is declared again with the same type, and a queue of another type is drift.

use std::borrow::Cow;

use redrive_topology::model::QueueType;
use redrive_topology::observed::Observed;

use super::{ChosenQueueType, Ownership, RetryPipeline, RetryPipelineSpec};

impl RetryPipelineSpec {
    /// The type of the work queue on the broker. A missing queue has the default type.
    pub(crate) fn existing_source_type(&self, observed: &Observed) -> ChosenQueueType {
        match observed.queues.get(&self.source.queue.name).map(|queue| queue.kind) {
            Some(QueueType::Classic) => ChosenQueueType::Classic,
            _ => ChosenQueueType::default(),
        }
    }

    /// The spec with this type, if it leaves the type to the application.
    pub(crate) fn with_source_type(&self, existing: ChosenQueueType) -> Cow<'_, Self> {
        let queue = &self.source.queue;
        let is_open = queue.type_.is_none()
            && queue.group_size.is_none()
            && self.source.ownership() != Ownership::Managed;
        let mut spec = Cow::Borrowed(self);
        if is_open && existing != queue.queue_type() {
            spec.to_mut().source.queue.type_ = Some(existing);
        }
        spec
    }
}

impl RetryPipeline {
    /// `None` until a spec has been applied.
    pub(crate) fn applied_source_type(&self) -> Option<ChosenQueueType> {
        let status = self.status.as_ref().filter(|status| status.applied_generation.is_some())?;
        Some(status.effective.as_ref()?.source_type)
    }

    /// The spec with the type of the work queue that the operator has found.
    pub(crate) fn resolved_spec(&self) -> Cow<'_, RetryPipelineSpec> {
        self.spec.with_source_type(self.applied_source_type().unwrap_or_default())
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    #[rstest]
    #[case::shared("Shared", json!({"name": "q"}), ChosenQueueType::Classic)]
    #[case::external("External", json!({"name": "q"}), ChosenQueueType::Classic)]
    #[case::managed("Managed", json!({"name": "q"}), ChosenQueueType::Quorum)]
    #[case::named_type("Shared", json!({"name": "q", "type": "quorum"}), ChosenQueueType::Quorum)]
    #[case::replicas("Shared", json!({"name": "q", "groupSize": 3}), ChosenQueueType::Quorum)]
    fn classic_queue_is_used_only_if_the_spec_leaves_the_type_to_the_application(
        #[case] ownership: &str,
        #[case] queue: Value,
        #[case] wanted: ChosenQueueType,
    ) {
        let spec = json!({"broker": {"secretRef": {"name": "s"}}, "source": {"ownership": ownership, "queue": queue}});
        let spec: RetryPipelineSpec = serde_json::from_value(spec).unwrap();
        assert_eq!(spec.with_source_type(ChosenQueueType::Classic).source.queue.queue_type(), wanted);
    }
}
