//! The type of a work queue that its application declares, if the spec names none.
//!
//! A classic queue is accepted only when the spec is first applied to a broker, and a quorum queue at any time. The status
//! keeps the type, so that a deleted queue is declared again as it was.

use std::borrow::Cow;

use redrive_topology::model::QueueType;
use redrive_topology::observed::Observed;

use super::{ChosenQueueType, Ownership, RetryPipeline, RetryPipelineSpec};

impl RetryPipelineSpec {
    /// The type of the work queue on the broker, if it exists.
    pub fn existing_source_type(&self, observed: &Observed) -> Option<ChosenQueueType> {
        observed.queues.get(&self.source.queue.name).map(|queue| match queue.kind {
            QueueType::Classic => ChosenQueueType::Classic,
            _ => ChosenQueueType::Quorum,
        })
    }

    pub fn leaves_source_type_to_application(&self) -> bool {
        let queue = &self.source.queue;
        queue.type_.is_none() && queue.group_size.is_none() && self.source.ownership() != Ownership::Managed
    }

    /// The spec with this type, if it leaves the type to the application.
    pub fn with_source_type(&self, existing: ChosenQueueType) -> Cow<'_, Self> {
        let mut spec = Cow::Borrowed(self);
        if self.leaves_source_type_to_application() && existing != self.source.queue.queue_type() {
            spec.to_mut().source.queue.type_ = Some(existing);
        }
        spec
    }
}

impl RetryPipeline {
    /// The type that the operator has found last. It outlasts the queue, and even its broker.
    pub fn recorded_source_type(&self) -> ChosenQueueType {
        let effective = self.status.as_ref().and_then(|status| status.effective.as_ref());
        effective.map(|effective| effective.source_type).unwrap_or_default()
    }

    /// The spec with the type of the work queue that the operator has found.
    pub fn resolved_spec(&self) -> Cow<'_, RetryPipelineSpec> {
        self.with_declared_parking_lot(self.spec.with_source_type(self.recorded_source_type()))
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
