//! Lists, counts and checks queues by their attributes. It receives no message.

use std::collections::{BTreeMap, BTreeSet};

use futures::{StreamExt, TryStreamExt, stream};
use redrive_replay::sqs::checks::{self as sqs_checks, QueueLookup, unchecked_finding};
use redrive_replay::sqs::routes::{DeadLetterSources, queue_routes};
use redrive_topology::finding::Finding;
use redrive_topology::routes::roles::RouteRole;

use super::client::SqsClient;
use crate::interface::{BrokerError, DiscoveredQueue};

const PARALLEL_LOOKUPS: usize = 16;

pub(super) async fn discover_queues(client: &SqsClient) -> Result<Vec<DiscoveredQueue>, BrokerError> {
    let mut queues = look_up_all(client, client.list_queues().await?).await?;
    // SQS lists a deleted queue for another minute.
    queues.retain(|_, queue| *queue != QueueLookup::Missing);
    let sources = DeadLetterSources::new(queues.values().filter_map(QueueLookup::found));
    Ok(queues.iter().map(|(name, queue)| to_discovered(name, queue, sources.of(name))).collect())
}

/// It does not need `sqs:ListQueues`.
pub(super) async fn discover_queue(
    client: &SqsClient,
    name: &str,
) -> Result<Option<DiscoveredQueue>, BrokerError> {
    let Some(queue) = client.find_queue(name).await? else { return Ok(None) };
    let sources = match client.list_sources(name).await {
        Err(BrokerError::Forbidden { .. }) => Vec::new(),
        sources => sources?,
    };
    Ok(Some(to_discovered(name, &QueueLookup::Found(queue), sources)))
}

fn to_discovered(name: &str, queue: &QueueLookup, sources: Vec<String>) -> DiscoveredQueue {
    let routes = queue_routes(name, sources);
    DiscoveredQueue {
        name: name.to_owned(),
        messages: depth(queue).and_then(|depth| depth.try_into().ok()),
        is_dead_letter_queue: routes.role == RouteRole::DeadLetter,
        retention_seconds: queue
            .found()
            .and_then(|queue| queue.retention)
            .map(|retention| retention.as_secs()),
        routes,
        ..DiscoveredQueue::default()
    }
}

/// Leaves out the queues that are missing, or that the user may not count.
pub(super) async fn count_queues(
    client: &SqsClient,
    names: Vec<String>,
) -> Result<BTreeMap<String, u64>, BrokerError> {
    let queues = look_up_all(client, names).await?;
    Ok(queues.into_iter().filter_map(|(name, queue)| Some((name, depth(&queue)?))).collect())
}

pub(super) async fn check_queues(
    client: &SqsClient,
    names: &[String],
) -> Result<Vec<(String, Finding)>, BrokerError> {
    let mut queues = BTreeMap::new();
    for name in names {
        queues.insert(name.clone(), QueueLookup::Found(client.describe(name).await?));
    }
    let mut others = if names.is_empty() { client.list_queues().await? } else { Vec::new() };
    let mut unchecked = Vec::new();
    if let [name] = names {
        match client.list_sources(name).await {
            Err(BrokerError::Forbidden { .. }) => {
                unchecked.push((
                    name.clone(),
                    unchecked_finding(name, "allow sqs:ListDeadLetterSourceQueues on it"),
                ));
            }
            sources => others = sources?,
        }
    }
    queues.extend(look_up_all(client, others).await?);
    let targets = unread_targets(&queues);
    queues.extend(look_up_all(client, targets).await?);
    Ok([sqs_checks::check_queues(&queues), unchecked].concat())
}

fn unread_targets(queues: &BTreeMap<String, QueueLookup>) -> Vec<String> {
    let targets = BTreeSet::from_iter(queues.values().filter_map(|queue| queue.found()?.dead_letter_queue()));
    targets.into_iter().filter(|name| !queues.contains_key(*name)).map(str::to_owned).collect()
}

fn depth(queue: &QueueLookup) -> Option<u64> {
    Some(queue.found()?.counts?.total())
}

async fn look_up_all(
    client: &SqsClient,
    names: Vec<String>,
) -> Result<BTreeMap<String, QueueLookup>, BrokerError> {
    client.check_credentials().await?;
    let look_up = |name: String| async move {
        let queue = match client.find_queue(&name).await {
            Err(BrokerError::Forbidden { .. }) => QueueLookup::Forbidden,
            found => found?.map_or(QueueLookup::Missing, QueueLookup::Found),
        };
        Ok((name, queue))
    };
    stream::iter(names).map(look_up).buffer_unordered(PARALLEL_LOOKUPS).try_collect().await
}
