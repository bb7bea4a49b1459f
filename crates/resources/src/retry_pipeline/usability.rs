//! Whether a pipeline's dead letters may be read and replayed.
//!
//! That needs the connection, the grants and the ownership of the queues, which only the operator checks. The checks of
//! each read and each plan judge all other reasons for which a pipeline is not Ready.

use kube::ResourceExt;

use super::{InventoryState, ObjectKind, RetryPipeline};
use crate::conditions::{Condition, PipelineCondition, PipelineReason};

impl RetryPipeline {
    /// Why the pipeline's dead letters currently can't be replayed, surveyed, or read in the team console.
    pub fn why_unusable(&self) -> Option<String> {
        let name = self.name_any();
        if self.metadata.deletion_timestamp.is_some() {
            return Some(format!("the pipeline {name:?} is being deleted"));
        }
        if self.spec.suspend {
            return Some(format!("the pipeline {name:?} is suspended: set its spec.suspend to false"));
        }
        match self.ready_condition() {
            Some(ready) if ready.status != "True" && !self.has_access_despite(&ready.reason) => {
                Some(format!("the pipeline {name:?} is not Ready ({}): {}", ready.reason, ready.message))
            }
            Some(ready) if ready.observed_generation == self.metadata.generation => None,
            _ => Some(format!("the pipeline {name:?} is not Ready yet")),
        }
    }

    /// Whether the pipeline is not Ready for another reason than messages that wait for a replay.
    pub fn needs_repair(&self) -> bool {
        let needs_replay =
            [PipelineReason::DeadLettersStuck, PipelineReason::QueueNotEmpty].map(PipelineReason::as_str);
        self.ready_condition()
            .is_some_and(|ready| ready.status == "False" && !needs_replay.contains(&ready.reason.as_str()))
    }

    fn ready_condition(&self) -> Option<&Condition> {
        let conditions = &self.status.as_ref()?.conditions;
        conditions.iter().find(|condition| condition.type_ == PipelineCondition::Ready.as_str())
    }

    /// The operator reports the listed reasons only with the grants, and if it has found no other owner.
    fn has_access_despite(&self, reason: &str) -> bool {
        use PipelineReason::{
            ArgumentMismatch, Blocked, ConsumerNotFound, DeadLettersStuck, DriftFound, Migrating,
            NotSupportedYet, PluginMissing, PolicyConflict, PolicyShadowed, QueueNotEmpty, QueueNotFound,
            TerminatedMessagesLost, TopicNotFound,
        };
        // An error of the broker can have the same reason as a result of the comparison.
        let is_compared = self.status.as_ref().is_some_and(|status| status.broker_address_hash.is_some());
        match PipelineReason::from_word(reason) {
            Some(DeadLettersStuck | QueueNotEmpty | DriftFound | Migrating) => true,
            // A refused edit to an External DLQ is not compared with the claims of other pipelines.
            Some(NotSupportedYet) => is_compared && self.has_recorded_queues(),
            Some(
                ArgumentMismatch
                | Blocked
                | ConsumerNotFound
                | PluginMissing
                | PolicyConflict
                | PolicyShadowed
                | QueueNotFound
                | TerminatedMessagesLost
                | TopicNotFound,
            ) => is_compared && self.has_own_queues(),
            _ => false,
        }
    }

    fn has_own_queues(&self) -> bool {
        if self.spec.broker.capabilities().has_collector {
            return !self.declared_streams().is_empty();
        }
        self.spec.has_external_dlq() || self.has_recorded_queues()
    }

    /// Whether the inventory lists each queue for dead letters. A spec that is not applied can name any queue.
    fn has_recorded_queues(&self) -> bool {
        let is_recorded = |queue: String| {
            self.status.iter().flat_map(|status| &status.inventory).any(|entry| {
                entry.kind == ObjectKind::Queue
                    && entry.state != InventoryState::Intended
                    && entry.names.contains(&queue)
            })
        };
        let Ok(pipeline) = self.to_pipeline() else { return false };
        let names = pipeline.names();
        let quarantines = pipeline.quarantine_categories().map(|category| names.quarantine(category));
        let parking_lot = pipeline.spec.dead_letter.parking_lot.then(|| names.parking_lot());
        quarantines.chain(parking_lot).chain([pipeline.dlq.clone()]).all(is_recorded)
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;

    const RABBITMQ: &str =
        "{metadata: {name: orders}, spec: {broker: {secretRef: {name: s}}, source: {queue: {name: orders}}}}";
    const KAFKA: &str = include_str!("../../../../examples/kafka.yaml");
    const SQS: &str = include_str!("../../../../examples/sqs.yaml");
    const NATS: &str = include_str!("../../../../examples/nats.yaml");

    fn not_ready(manifest: &str, reason: &str, patch: &Value) -> RetryPipeline {
        let mut object: Value = serde_yaml::from_str(manifest).unwrap();
        object["status"] = json!({
            "conditions": [{
                "type": "Ready", "status": "False", "reason": reason, "message": "why",
                "lastTransitionTime": "2026-01-01T00:00:00Z",
            }],
            "brokerAddressHash": "hash",
            "inventory": [{"kind": "Queue", "state": "Created", "names": ["orders.dlq"]}],
            "collector": {"streams": ["DLQ"]},
        });
        json_patch::merge(&mut object, patch);
        serde_json::from_value(object).unwrap()
    }

    #[rstest]
    #[case(RABBITMQ, "PolicyShadowed")]
    #[case(RABBITMQ, "ArgumentMismatch")]
    #[case(RABBITMQ, "DriftFound")]
    #[case(RABBITMQ, "NotSupportedYet")]
    #[case(KAFKA, "TopicNotFound")]
    #[case(SQS, "QueueNotFound")]
    #[case(NATS, "ConsumerNotFound")]
    #[case(NATS, "TerminatedMessagesLost")]
    fn pipeline_with_access_to_its_queues_is_usable(#[case] manifest: &str, #[case] reason: &str) {
        let pipeline = not_ready(manifest, reason, &json!({}));
        assert_eq!(pipeline.why_unusable(), None);
        assert!(pipeline.needs_repair());
    }

    #[rstest]
    #[case(RABBITMQ, "Conflict", json!({}))]
    #[case(RABBITMQ, "NamespaceNotAllowed", json!({}))]
    #[case(RABBITMQ, "OfALaterVersion", json!({}))]
    #[case(RABBITMQ, "PolicyShadowed", json!({"metadata": {"generation": 2}}))]
    #[case(RABBITMQ, "Blocked", json!({"status": {"brokerAddressHash": null}}))]
    #[case(RABBITMQ, "ArgumentMismatch", json!({"spec": {"deadLetter": {"name": "payroll"}}}))]
    #[case(RABBITMQ, "ArgumentMismatch", json!({"spec": {"deadLetter": {"parkingLot": true}}}))]
    #[case(KAFKA, "LedgerReplaced", json!({}))]
    #[case(NATS, "Blocked", json!({"status": {"collector": null}}))]
    fn pipeline_without_proven_access_is_unusable(
        #[case] manifest: &str,
        #[case] reason: &str,
        #[case] patch: Value,
    ) {
        assert!(not_ready(manifest, reason, &patch).why_unusable().is_some());
    }
}
