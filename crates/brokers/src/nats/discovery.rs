//! Lists the dead-letter queues, and the application's durable consumers.

use futures::{StreamExt, TryStreamExt, stream};
use redrive_dead_letter::broker_rules::SubjectRoute;
use redrive_dead_letter::nats::format::desired::{OWNER_KEY, QUEUE_KEY};
use redrive_dead_letter::nats::format::{ConsumerInfo, ConsumerName, StreamInfo};
use redrive_replay::kafka::topic::is_dead_letter_name;

use super::client::{NatsClient, NatsErrorKind};
use super::collector::NatsCollector;
use super::dead_letters::{CollectedStream, DeadLetterStream};
use crate::interface::{BrokerError, ClientActivity, DiscoveredQueue, unless_missing};

/// The lookup of a dead-letter queue collects its failures, which holds a batch of messages.
const PARALLEL_LOOKUPS: usize = 4;

pub(super) async fn discover_queues(collector: &NatsCollector) -> Result<Vec<DiscoveredQueue>, BrokerError> {
    let streams = collector.client.list_online_streams().await?;
    let lookups = stream::iter(streams.entries).map(|info| discover_in(collector, info));
    let mut queues = lookups.buffer_unordered(PARALLEL_LOOKUPS).try_concat().await?;
    // Their depth is unknown, which must not look like the absence of dead letters.
    let offline = streams.offline.iter().filter(|name| is_dead_letter_name(name));
    queues.extend(
        offline.filter_map(|name| Some(to_uncounted(&DeadLetterStream::of_queue(collector, name).ok()?))),
    );
    queues.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(queues)
}

/// It needs no permission to list streams.
pub(super) async fn discover_queue(
    collector: &NatsCollector,
    name: &str,
) -> Result<DiscoveredQueue, BrokerError> {
    match ConsumerName::from_work_queue(name) {
        Ok(consumer) => Ok(to_work_queue(&consumer, &describe_consumer(&collector.client, &consumer).await?)),
        Err(_) => discover_dead_letters(&DeadLetterStream::of_queue(collector, name)?).await,
    }
}

/// It collects nothing. NATS has no counter of handled messages, so `acknowledged` never advances.
pub(super) async fn read_activity(
    collector: &NatsCollector,
    name: &str,
) -> Result<ClientActivity, BrokerError> {
    let Ok(consumer) = ConsumerName::from_work_queue(name) else {
        let ready = DeadLetterStream::of_queue(collector, name)?.describe().await?.state.messages;
        return Ok(ClientActivity { ready, ..ClientActivity::default() });
    };
    let info = describe_consumer(&collector.client, &consumer).await?;
    Ok(ClientActivity {
        ready: info.num_pending,
        held: info.num_ack_pending,
        delivered: info.delivered.consumer_seq,
        ..ClientActivity::default()
    })
}

pub(super) async fn describe_consumer(
    client: &NatsClient,
    name: &ConsumerName,
) -> Result<ConsumerInfo, BrokerError> {
    client.consumer_info(name.stream(), name.consumer()).await?.ok_or_else(|| BrokerError::NotFound {
        action: format!("find the consumer {:?} of the stream {:?}", name.consumer(), name.stream()),
        reason: "it does not exist".to_owned(),
    })
}

async fn discover_in(
    collector: &NatsCollector,
    info: StreamInfo,
) -> Result<Vec<DiscoveredQueue>, BrokerError> {
    if info.config.has_dead_letter_name() {
        let stream = DeadLetterStream::of_queue(collector, &info.config.name)?;
        return Ok(vec![to_counted(&stream, &CollectedStream { info, gap: None })]);
    }
    if !info.config.metadata.contains_key(OWNER_KEY) {
        let consumers = list_durable_consumers(&collector.client, &info).await?;
        return Ok(consumers.iter().map(|(name, info)| to_work_queue(name, info)).collect());
    }
    let queue = info.config.metadata.get(QUEUE_KEY);
    let stream = queue.and_then(|queue| DeadLetterStream::of_queue(collector, queue).ok());
    let Some(stream) = stream.filter(|stream| stream.name == info.config.name) else { return Ok(Vec::new()) };
    match discover_dead_letters(&stream).await {
        Err(BrokerError::Forbidden { .. }) => Ok(vec![to_uncounted(&stream)]),
        queue => Ok(Vec::from_iter(unless_missing(queue)?)),
    }
}

/// Leaves out the consumers that the user may not list.
async fn list_durable_consumers(
    client: &NatsClient,
    info: &StreamInfo,
) -> Result<Vec<(ConsumerName, ConsumerInfo)>, BrokerError> {
    let consumers = match client.list_consumers(&info.config.name).await {
        Err(error) if matches!(error.kind, NatsErrorKind::Forbidden | NatsErrorKind::StreamNotFound) => {
            Vec::new()
        }
        consumers => consumers?.entries,
    };
    let durable = consumers
        .into_iter()
        .filter(|one| !one.config.durable_name.is_empty() && one.name != super::claim::CONSUMER);
    Ok(durable.filter_map(|one| Some((ConsumerName::new(&one.stream_name, &one.name).ok()?, one))).collect())
}

/// The consumers to which the messages of an application's own stream can return. Empty without the right to list streams.
pub(super) async fn list_subject_routes(
    dead_letters: &DeadLetterStream,
) -> Result<Vec<SubjectRoute>, BrokerError> {
    let client = &dead_letters.client;
    let mut streams = match client.list_online_streams().await {
        Err(error) if error.kind == NatsErrorKind::Forbidden => Vec::new(),
        streams => streams?.entries,
    };
    streams.retain(|info| {
        info.config.is_of_application()
            && info.config.name != dead_letters.name
            && info.state.consumer_count > 0
    });
    let lookups = stream::iter(streams).map(|info| list_routes_of(client, info));
    lookups.buffered(PARALLEL_LOOKUPS).try_concat().await
}

async fn list_routes_of(client: &NatsClient, stream: StreamInfo) -> Result<Vec<SubjectRoute>, BrokerError> {
    let consumers = list_durable_consumers(client, &stream).await?.into_iter();
    Ok(Vec::from_iter(consumers.map(|(name, info)| SubjectRoute {
        work_queue: name.work_queue(),
        stream_subjects: stream.config.subjects.clone(),
        consumer: info.config,
    })))
}

async fn discover_dead_letters(stream: &DeadLetterStream) -> Result<DiscoveredQueue, BrokerError> {
    Ok(to_counted(stream, &stream.collect_and_describe().await?))
}

fn to_counted(stream: &DeadLetterStream, collected: &CollectedStream) -> DiscoveredQueue {
    DiscoveredQueue {
        messages: collected.depth().map(u64::cast_signed),
        has_pipeline: collected.owner().is_some(),
        capacity: collected.usage().capacity(),
        ..to_uncounted(stream)
    }
}

fn to_uncounted(stream: &DeadLetterStream) -> DiscoveredQueue {
    DiscoveredQueue {
        name: stream.queue(),
        is_dead_letter_queue: true,
        routes: stream.routes(),
        ..DiscoveredQueue::default()
    }
}

fn to_work_queue(name: &ConsumerName, info: &ConsumerInfo) -> DiscoveredQueue {
    let messages = info.num_pending.saturating_add(info.num_ack_pending).try_into().ok();
    DiscoveredQueue { name: name.work_queue(), messages, ..DiscoveredQueue::default() }
}
