//! One poll of a pipeline's topics. Its only write starts the ledger.

use std::time::Duration;

use crate::api::{RecordedLedger, RetryPipelineSpec};
use crate::brokers::interface::{Broker, BrokerError, TopicCheck};
use crate::controller::kafka_clients::KafkaClients;
use crate::controller::queue_metrics::QueueNumbers;
use crate::replay::plan::preflight::PreflightFinding;
use crate::topology::desired::QueuePurpose;
use crate::topology::observed::Totals;
use crate::topology::rights::UsedName;

/// How long one poll counts dead letters. The next poll continues the count.
const COUNT_TIME: Duration = Duration::from_secs(10);

#[derive(Debug, Default)]
pub(super) struct PolledTopics {
    pub(super) blocker: Option<TopicBlocker>,
    /// The findings about the dead-letter topic.
    pub(super) findings: Vec<PreflightFinding>,
    pub(super) queues: Vec<QueueNumbers>,
    /// Whether the count of dead letters is unfinished.
    pub(super) is_counting: bool,
}

/// Why no replay can run, although the cluster answers.
#[derive(Debug, thiserror::Error)]
pub(super) enum TopicBlocker {
    #[error("the {0} does not exist: create it, or correct the name")]
    MissingTopic(UsedName),
    #[error("{0}")]
    UnreadableTopic(String),
    #[error("{0}")]
    UnusableLedger(String),
    #[error(
        "the ledger {0:?} was deleted or recreated, so replays would repeat records: to continue with a new ledger, delete this pipeline and apply it again"
    )]
    ReplacedLedger(String),
}

/// `recorded` is the ledger of earlier polls, and receives that of this poll.
pub(super) async fn poll(
    broker: &dyn Broker,
    spec: &RetryPipelineSpec,
    recorded: &mut Option<RecordedLedger>,
    clients: &KafkaClients,
) -> Result<PolledTopics, BrokerError> {
    let Some(topic_check) = broker.topic_check() else { unreachable!("the Secret was resolved for Kafka") };
    let dead_letter_topic = spec.dead_letter_name();
    let findings = topic_check.check_dead_letters(&dead_letter_topic, &spec.source.queue.name).await?;
    let unreadable = findings.iter().find(|finding| finding.check == "DeadLetterTopicForbidden");
    let blocker = if let Some(finding) = unreadable {
        Some(TopicBlocker::UnreadableTopic(finding.message.clone()))
    } else if let Some(topic) = find_missing_topic(broker, spec).await? {
        Some(TopicBlocker::MissingTopic(topic))
    } else {
        declare_ledger(broker, spec, recorded, clients).await?
    };
    if blocker.is_some() {
        return Ok(PolledTopics { blocker, findings, ..PolledTopics::default() });
    }
    let work_topic = count_work_topic(broker, topic_check, spec).await?;
    let count =
        tokio::time::timeout(COUNT_TIME, broker.count_messages(spec.vhost(), &dead_letter_topic)).await;
    let is_counting = count.is_err();
    let dead_letters = to_numbers(QueuePurpose::DeadLetter, &dead_letter_topic, count.unwrap_or(Ok(None))?);
    Ok(PolledTopics { blocker: None, findings, queues: vec![work_topic, dead_letters], is_counting })
}

/// The plan of a replay checks the topic for originals, because most replays don't need it.
async fn find_missing_topic(
    broker: &dyn Broker,
    spec: &RetryPipelineSpec,
) -> Result<Option<UsedName>, BrokerError> {
    let originals = spec.replay_policy.as_ref().and_then(|policy| policy.originals_queue.clone());
    let exempt = Vec::from_iter(spec.ledger_topic().into_iter().chain(originals));
    for topic in spec.used_topics() {
        if !exempt.contains(&topic.name) && !broker.has_queue(spec.vhost(), &topic.name).await? {
            return Ok(Some(topic));
        }
    }
    Ok(None)
}

async fn declare_ledger(
    broker: &dyn Broker,
    spec: &RetryPipelineSpec,
    recorded: &mut Option<RecordedLedger>,
    clients: &KafkaClients,
) -> Result<Option<TopicBlocker>, BrokerError> {
    let dead_letter_topic = spec.dead_letter_name();
    let Some(mut ledger) = broker.ledger(&dead_letter_topic).await? else { return Ok(None) };
    let topic = ledger.name.clone();
    if let Some(known) = recorded.as_ref().filter(|known| known.topic == topic) {
        let ids = known.topic_id.as_ref().zip(ledger.id.as_ref());
        if ledger.is_missing || ids.is_some_and(|(known, found)| known != found) {
            return Ok(Some(TopicBlocker::ReplacedLedger(topic)));
        }
    }
    if !ledger.has_history && ledger.refusal.is_none() {
        if !clients.may_write() {
            return Err(BrokerError::TermOver);
        }
        ledger = broker.prepare_ledger(&dead_letter_topic).await?.unwrap_or(ledger);
    }
    if ledger.refusal.is_none() {
        *recorded = Some(RecordedLedger { topic, topic_id: ledger.id });
    }
    Ok(ledger.refusal.map(TopicBlocker::UnusableLedger))
}

async fn count_work_topic(
    broker: &dyn Broker,
    topic_check: &dyn TopicCheck,
    spec: &RetryPipelineSpec,
) -> Result<QueueNumbers, BrokerError> {
    let topic = &spec.source.queue.name;
    let lag = if_permitted(broker.count_messages(spec.vhost(), topic).await)?.flatten();
    let activity = match lag {
        Some(_) => if_permitted(broker.read_activity(spec.vhost(), topic).await)?,
        None => None,
    };
    Ok(QueueNumbers {
        consumers: if_permitted(topic_check.count_consumers(topic).await)?.flatten(),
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

fn to_numbers(role: QueuePurpose, topic: &str, count: Option<u64>) -> QueueNumbers {
    let count = count.and_then(|count| i64::try_from(count).ok());
    QueueNumbers {
        name: topic.to_owned(),
        role,
        delay: None,
        max_length: None,
        totals: Totals { messages: count, ready: count, unacknowledged: None },
        dead_lettering: 0,
        consumers: None,
        deliveries: None,
        filled: None,
    }
}
