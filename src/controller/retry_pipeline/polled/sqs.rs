//! One poll of a pipeline's queues with leased reads. It reads their settings and counts, and never a message.

use redrive_brokers::interface::{BrokerError, LeasedQueues};
use redrive_dead_letter::sqs::format::function_name;
use redrive_dead_letter::sqs::format::queue_settings::{QueueCounts, QueueSettings};
use redrive_replay::sqs::checks::check_source;
use redrive_resources::RetryPipelineSpec;
use redrive_resources::conditions::PipelineReason;
use redrive_topology::desired::QueuePurpose;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::rights::UsedName;

use super::super::conditions::{ConditionUpdate, update};
use super::result::{PollBlocker, PollResult, to_health, to_numbers};
use crate::controller::queue_metrics::QueueNumbers;

const VERIFIED: &str = "the dead-letter queue exists, and is safe to read";

/// The checks that make a dead-letter queue unhealthy, the most urgent first.
const QUEUE_PROBLEMS: [(FindingCode, PipelineReason); 3] = [
    (FindingCode::NoDeadLetterQueue, PipelineReason::RedrivePolicyMissing),
    (FindingCode::ShortRetention, PipelineReason::RetentionTooShort),
    (FindingCode::SingleReceive, PipelineReason::NoRetries),
];

/// The plan of a replay checks functions, further targets and the queue for originals.
pub(super) async fn poll(
    broker: &dyn LeasedQueues,
    spec: &RetryPipelineSpec,
) -> Result<PollResult, BrokerError> {
    let dlq_name = spec.dead_letter_name();
    let source_name = &spec.source.queue.name;
    let Some(dlq) = broker.queue_settings(&dlq_name).await? else {
        return Ok(blocked(spec, PollBlocker::MissingQueue(UsedName::queue("deadLetter.name", &dlq_name))));
    };
    let is_function = function_name(source_name).is_some();
    let source = if is_function { None } else { broker.queue_settings(source_name).await? };
    let sources = broker.dead_letter_sources(&dlq_name).await?;
    let checked = if dlq.redrive_policy.is_some() {
        blocked(spec, PollBlocker::UnsafeQueue(dlq_name))
    } else if source.is_none() && !is_function {
        blocked(spec, PollBlocker::MissingQueue(UsedName::queue("source.queue.name", source_name)))
    } else {
        PollResult::new(VERIFIED, check_health(spec, source.as_ref(), &dlq), None)
    };
    // Alerts need the depth of the DLQ even while no replay can run.
    let queues = source.iter().map(|source| count(QueuePurpose::Source, source));
    Ok(PollResult {
        queues: queues.chain([count(QueuePurpose::DeadLetter, &dlq)]).collect(),
        has_other_sources: sources.iter().any(|other| other != source_name),
        retention: dlq.retention,
        ..checked
    })
}

fn blocked(spec: &RetryPipelineSpec, blocker: PollBlocker) -> PollResult {
    let health =
        update(spec.broker.health_condition(), "False", blocker.reason(&spec.broker), blocker.to_string());
    PollResult::new(VERIFIED, health, Some(blocker))
}

/// `source` is `None` for a function.
fn check_health(
    spec: &RetryPipelineSpec,
    source: Option<&QueueSettings>,
    dlq: &QueueSettings,
) -> ConditionUpdate {
    let findings = source.map(|source| check_source(source, dlq)).unwrap_or_default();
    to_health(&spec.broker, &QUEUE_PROBLEMS, &findings)
}

fn count(role: QueuePurpose, queue: &QueueSettings) -> QueueNumbers {
    let mut numbers = to_numbers(role, &queue.name, queue.counts.map(QueueCounts::total));
    numbers.totals.ready = queue.counts.and_then(|counts| counts.visible.try_into().ok());
    numbers.totals.unacknowledged = queue.counts.and_then(|counts| counts.hidden.try_into().ok());
    numbers
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use redrive_dead_letter::sqs::format::queue_settings::RedrivePolicy;
    use redrive_resources::RetryPipeline;
    use rstest::rstest;

    use super::*;

    #[rstest]
    #[case(Some(("bin", 5)), Some(2), "True Healthy")]
    #[case(None, Some(2), "False RedrivePolicyMissing")]
    #[case(Some(("bin", 1)), Some(2), "False NoRetries")]
    #[case(Some(("bin", 1)), Some(1), "False RetentionTooShort")]
    #[case(Some(("bin", 5)), None, "Unknown Inconclusive")]
    #[case(Some(("other", 5)), Some(2), "Unknown Inconclusive")]
    fn condition_names_the_most_urgent_mistake(
        #[case] policy: Option<(&str, u32)>,
        #[case] retention_hours: Option<u64>,
        #[case] expected: &str,
    ) {
        let example = serde_yaml::from_str(include_str!("../../../../examples/sqs.yaml")).unwrap();
        let pipeline: RetryPipeline = serde_json::from_value(example).unwrap();
        let queue = |name: &str, hours: Option<u64>| QueueSettings {
            name: name.to_owned(),
            retention: hours.map(Duration::from_hours),
            ..QueueSettings::default()
        };
        let redrive_policy = policy.map(|(name, receives)| RedrivePolicy {
            dead_letter_queue: Some(name.to_owned()),
            max_receive_count: Some(receives),
        });
        let source = QueueSettings { redrive_policy, ..queue("orders", Some(1)) };
        let health = check_health(&pipeline.spec, Some(&source), &queue("bin", retention_hours));
        assert_eq!(format!("{} {}", health.status, health.reason), expected);
    }
}
