//! What differs for the replay of a pipeline without exchanges: its target, and the fields that don't apply.

use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayTarget;
use redrive_topology::pipeline::Pipeline;
use redrive_topology::validate::Problem;

use super::super::{DlqReplaySpec, Expiration, ReplayFrom, ReplayTo};
use crate::{RetryPipelineSpec, TargetKind};

impl RetryPipelineSpec {
    /// The queues in which this pipeline's messages can fail, including its replay topic.
    pub fn to_queues(&self, checked: &Pipeline) -> PipelineQueues {
        let mut queues = PipelineQueues::of(checked);
        queues.retry_queues.extend(self.broker.replay_topic().cloned());
        queues
    }

    /// Where a replay with `to.workQueue` publishes.
    pub fn replay_queue(&self) -> &String {
        self.broker.replay_topic().unwrap_or(&self.source.queue.name)
    }

    /// A replay topic has no live records, whose partitions a replay would have to match.
    pub fn uses_replay_topic(&self, replay: &DlqReplaySpec) -> bool {
        self.broker.replay_topic().is_some() && replay.routed(self).to() == (ReplayTo::WorkQueue {})
    }

    pub(super) fn adapt_to_topics(
        &self,
        replay: &DlqReplaySpec,
        checked: &Pipeline,
        settings: &mut RunSettings,
    ) {
        if self.broker.has_topology() {
            return;
        }
        settings.replay_exchange = None;
        let broker = self.broker.capabilities().kind;
        settings.audit_headers.retain(|name| !broker.has_error_text_in(name));
        if settings.undone_replay.is_none() {
            settings.criteria.queues = self.to_queues(checked);
        }
        if replay.to() == (ReplayTo::WorkQueue {}) {
            settings.target = ReplayTarget::Queue(self.replay_queue().clone());
        }
    }

    /// Admission can't refuse these fields, because it doesn't see the replay's pipeline.
    pub(in crate::dlq_replay) fn refuse_inapplicable_fields(
        &self,
        replay: &DlqReplaySpec,
    ) -> Result<(), Vec<Problem>> {
        let broker = self.broker.capabilities();
        if broker.kind == BrokerKind::RabbitMq {
            return replay.problem_with_outdated(broker).map_or(Ok(()), |problem| Err(vec![problem]));
        }
        let to = replay.to();
        let select = replay.select.clone().unwrap_or_default();
        let is_set_aside = matches!(replay.from(), ReplayFrom::Quarantine(_) | ReplayFrom::ParkingLot {});
        let targets = match self.broker_has_target(TargetKind::Queue) {
            true => "write workQueue, queue or discard",
            false => "write workQueue or discard",
        };
        let fields = [
            ("from", is_set_aside, "leave it out"),
            ("to", to.kind().is_some_and(|kind| !self.broker_has_target(kind)), targets),
            ("expiration", replay.expiration == Some(Expiration::Keep), "leave it out"),
            ("select.reasons", !select.reasons.is_empty(), "select causes instead"),
            (
                "select.routingKeys",
                !select.routing_keys.is_empty() && !broker.has_message_groups && !broker.has_routing_keys,
                "compare recordKey in select.expression",
            ),
        ];
        let mut problems = replay.problems_with_broker(broker);
        for (field, _, remedy) in fields.into_iter().filter(|(_, is_refused, _)| *is_refused) {
            super::add(
                &mut problems,
                field,
                format!("this does not apply to {}: {remedy}", broker.words.product),
            );
        }
        if matches!(&to, ReplayTo::Queue(queue) if self.ledger_topic().as_ref() == Some(&queue.name)) {
            super::add(&mut problems, "to.queue.name", "this is the pipeline's ledger: choose another topic");
        }
        if replay.named_work_queues(self).len() > 1 {
            let why = format!(
                "{} return to where they have failed, and a replay has one target: make one replay for each {}",
                broker.words.messages, broker.words.queue
            );
            super::add(&mut problems, "select.firstDeathQueues", why);
        }
        if let Some(why) = self.why_unlisted_target(&to) {
            super::add(&mut problems, "to.queue.name", why);
        }
        if problems.is_empty() { Ok(()) } else { Err(problems) }
    }
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::{Value, json};

    use super::*;
    use crate::{DlqReplay, InvalidRun, RetryPipeline};

    fn to_settings(mut replay: Value) -> Result<RunSettings, InvalidRun> {
        // The replay topic counts as the target WorkQueue.
        let allowed = if replay["to"].is_null() { "WorkQueue" } else { "Queue" };
        let pipeline = json!({
            "broker": {"kafka": {"secretRef": {"name": "kafka"}, "replayTopic": "billing-replay"}},
            "source": {"ownership": "External", "queue": {"name": "orders"}},
            "deadLetter": {"ownership": "External", "name": "orders-dlt"},
            "replayPolicy": {"allowedTargets": [allowed]},
        });
        replay["pipelineRef"] = json!({"name": "orders"});
        replay["justification"] = json!("the fix is deployed");
        let pipeline = RetryPipeline::new("orders", serde_json::from_value(pipeline).unwrap());
        DlqReplay::new("fix", serde_json::from_value(replay).unwrap()).to_settings(&pipeline)
    }

    #[rstest]
    #[case(json!({}), "billing-replay")]
    #[case(json!({"to": {"queue": {"name": "orders"}}}), "orders")]
    fn replay_topic_replaces_only_the_default_target(#[case] replay: Value, #[case] topic: &str) {
        let settings = to_settings(replay).unwrap();
        assert_eq!(settings.target, ReplayTarget::Queue(topic.to_owned()));
        assert_eq!(settings.replay_exchange, None);
    }

    #[rstest]
    #[case(json!({"to": {"origin": {}}}), "write workQueue, queue or discard")]
    #[case(json!({"to": {"queue": {"name": "orders-dlt.redrive"}}}), "the pipeline's ledger")]
    #[case(json!({"from": {"parkingLot": {}}}), "does not apply to Kafka")]
    #[case(json!({"expiration": "Keep"}), "does not apply to Kafka")]
    #[case(json!({"select": {"routingKeys": ["a"]}}), "recordKey")]
    #[case(json!({"guard": {"maxUnroutable": 5}}), "it has no exchanges")]
    #[case(json!({"acceptLoss": ["Rejection"]}), "only by expiry or overflow")]
    fn field_that_does_not_apply_is_refused(#[case] replay: Value, #[case] expected: &str) {
        let error = to_settings(replay).unwrap_err().to_string();
        assert!(error.contains(expected), "{error}");
    }

    #[rstest]
    #[case::other_topic(json!(["refunds"]), Ok("refunds"))]
    #[case::own_topics(json!(["orders", "billing-replay"]), Ok("billing-replay"))]
    #[case::several(json!(["orders", "refunds"]), Err("one replay for each topic"))]
    fn records_of_a_shared_topic_return_to_where_they_have_failed(
        #[case] topics: Value,
        #[case] wanted: Result<&str, &str>,
    ) {
        let mut replay = json!({"select": {"firstDeathQueues": topics}});
        if wanted == Ok("refunds") {
            assert!(to_settings(replay.clone()).unwrap_err().to_string().contains("allowedTargets"));
            replay["to"] = json!({"workQueue": {}});
        }
        match wanted {
            Ok(topic) => {
                assert_eq!(to_settings(replay).unwrap().target, ReplayTarget::Queue(topic.to_owned()))
            }
            Err(why) => assert!(to_settings(replay).unwrap_err().to_string().contains(why)),
        }
    }
}
