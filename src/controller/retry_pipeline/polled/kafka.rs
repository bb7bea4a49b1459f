//! One poll of a pipeline's topics. Its only write starts the ledger.

use std::time::Duration;

use redrive_brokers::interface::{Broker, BrokerError, DeadLetterTopics};
use redrive_resources::conditions::PipelineReason;
use redrive_resources::{RecordedLedger, RetryPipelineSpec};
use redrive_topology::desired::QueuePurpose;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::rights::UsedName;

use super::result::{PollBlocker, PollResult, to_health, to_numbers};
use crate::controller::pipeline_clients::PipelineClients;
use crate::controller::queue_metrics::QueueNumbers;

/// How long one poll counts dead letters. The next poll continues the count.
const COUNT_TIME: Duration = Duration::from_secs(10);

/// The checks that make a dead-letter topic unhealthy, the most urgent first.
const TOPIC_PROBLEMS: [(FindingCode, PipelineReason); 6] = [
    (FindingCode::DeadLetterTopicMissing, PipelineReason::TopicNotFound),
    (FindingCode::DeadLetterTopicCompacted, PipelineReason::TopicCompacted),
    (FindingCode::DeadLettersExpiring, PipelineReason::RecordsExpiring),
    (FindingCode::ConsumerGroupMissing, PipelineReason::GroupNotFound),
    (FindingCode::DeadLetterTopicTooSmall, PipelineReason::TopicTooSmall),
    (FindingCode::DeadLetterTopicLimited, PipelineReason::TopicSizeLimited),
];

/// `recorded` is the ledger of earlier polls, and receives that of this poll.
pub(super) async fn poll(
    broker: &dyn Broker,
    topics: &dyn DeadLetterTopics,
    spec: &RetryPipelineSpec,
    recorded: &mut Option<RecordedLedger>,
    clients: &PipelineClients,
) -> Result<PollResult, BrokerError> {
    let dead_letter_topic = spec.dead_letter_name();
    let findings = topics.check_dead_letters(&dead_letter_topic, Some(&spec.source.queue.name)).await?;
    let unreadable = findings.iter().find(|finding| finding.code == FindingCode::DeadLetterTopicForbidden);
    let blocker = if let Some(finding) = unreadable {
        Some(PollBlocker::UnreadableTopic(finding.message.clone()))
    } else if let Some(topic) = find_missing_topic(broker, spec).await? {
        Some(PollBlocker::MissingQueue(topic))
    } else {
        declare_ledger(topics, spec, recorded, clients).await?
    };
    let health = to_health(&spec.broker, &TOPIC_PROBLEMS, &findings);
    let checked = PollResult::new("the topics exist, and the ledger is writable", health, blocker);
    if checked.blocker.is_some() {
        return Ok(checked);
    }
    let work_topic = count_work_topic(broker, topics, spec).await?;
    let count =
        tokio::time::timeout(COUNT_TIME, broker.count_messages(spec.vhost(), &dead_letter_topic)).await;
    let is_counting = count.is_err();
    let dead_letters = to_numbers(QueuePurpose::DeadLetter, &dead_letter_topic, count.unwrap_or(Ok(None))?);
    Ok(PollResult { queues: vec![work_topic, dead_letters], is_counting, ..checked })
}

/// The plan of a replay checks the topic for originals, because most replays don't need it.
async fn find_missing_topic(
    broker: &dyn Broker,
    spec: &RetryPipelineSpec,
) -> Result<Option<UsedName>, BrokerError> {
    let originals = spec.replay_policy.as_ref().and_then(|policy| policy.originals_queue.clone());
    let exempt = Vec::from_iter(spec.ledger_topic().into_iter().chain(originals));
    for topic in spec.used_queues() {
        if !exempt.contains(&topic.name) && !broker.has_queue(spec.vhost(), &topic.name).await? {
            return Ok(Some(topic));
        }
    }
    Ok(None)
}

async fn declare_ledger(
    topics: &dyn DeadLetterTopics,
    spec: &RetryPipelineSpec,
    recorded: &mut Option<RecordedLedger>,
    clients: &PipelineClients,
) -> Result<Option<PollBlocker>, BrokerError> {
    let dead_letter_topic = spec.dead_letter_name();
    let mut ledger = topics.ledger(&dead_letter_topic).await?;
    let topic = ledger.name.clone();
    if let Some(known) = recorded.as_ref().filter(|known| known.topic == topic) {
        let ids = known.topic_id.as_ref().zip(ledger.id.as_ref());
        if ledger.is_missing || ids.is_some_and(|(known, found)| known != found) {
            return Ok(Some(PollBlocker::ReplacedLedger(topic)));
        }
    }
    if !ledger.has_history && ledger.refusal.is_none() {
        if !clients.may_write() {
            return Err(BrokerError::TermOver);
        }
        ledger = topics.prepare_ledger(&dead_letter_topic).await?;
    }
    if ledger.refusal.is_none() {
        *recorded = Some(RecordedLedger { topic, topic_id: ledger.id });
    }
    Ok(ledger.refusal.map(PollBlocker::UnusableLedger))
}

async fn count_work_topic(
    broker: &dyn Broker,
    topics: &dyn DeadLetterTopics,
    spec: &RetryPipelineSpec,
) -> Result<QueueNumbers, BrokerError> {
    let topic = &spec.source.queue.name;
    let lag = if_permitted(broker.count_messages(spec.vhost(), topic).await)?.flatten();
    let activity = match lag {
        Some(_) => if_permitted(broker.read_activity(spec.vhost(), topic).await)?,
        None => None,
    };
    Ok(QueueNumbers {
        consumers: if_permitted(topics.count_consumers(topic).await)?.flatten(),
        deliveries: activity.and_then(|activity| i64::try_from(activity.delivered).ok()),
        ..to_numbers(QueuePurpose::Source, topic, lag)
    })
}

/// A pipeline works without the right to describe groups. Their figures are then unknown.
fn if_permitted<T>(result: Result<T, BrokerError>) -> Result<Option<T>, BrokerError> {
    match result {
        Err(BrokerError::Forbidden { .. }) => Ok(None),
        result => result.map(Some),
    }
}
