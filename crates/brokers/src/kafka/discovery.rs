//! Lists the topics of a cluster with their roles, and counts those that have failed records.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures::{StreamExt, stream};
use redrive_replay::kafka::topic::{find_binder_topic, topic_routes};
use redrive_topology::routes::roles::RouteRole;
use tokio::time::Instant;

use super::cluster_view::ClusterView;
use super::ledger::LEDGER_SUFFIX;
use crate::interface::{BrokerError, DiscoveredQueue};

/// The first count of a dead-letter topic reads it, and holds some megabytes.
const PARALLEL_COUNTS: usize = 4;
const MAX_COUNT_AGE: Duration = Duration::from_secs(3);

/// It reads no records, so the depths are unknown.
pub(super) async fn discover_topics(cluster: &ClusterView) -> Result<Vec<DiscoveredQueue>, BrokerError> {
    let topics = BTreeSet::from_iter(cluster.client.list_topics().await?);
    let discover = |name: &String| {
        let is_recognised =
            topics.contains(&format!("{name}{LEDGER_SUFFIX}")) || find_binder_topic(name, &topics).is_some();
        let is_dead_letter_queue =
            cluster.has_dead_letters(name) || is_recognised && cluster.options.dead_letter_topics.is_empty();
        DiscoveredQueue {
            name: name.clone(),
            is_dead_letter_queue,
            routes: topic_routes(name, &topics, is_dead_letter_queue),
            ..DiscoveredQueue::default()
        }
    };
    Ok(topics.iter().filter(|name| !cluster.is_ledger(name)).map(discover).collect())
}

/// The depths of the dead-letter topics, and of the retry topics of their work topics.
pub(super) async fn count_failure_topics(
    cluster: &ClusterView,
) -> Result<BTreeMap<String, u64>, BrokerError> {
    let topics = discover_topics(cluster).await?;
    let work_topics = BTreeSet::from_iter(topics.iter().flat_map(|topic| topic.routes.work_queues.clone()));
    let mut names = Vec::new();
    for topic in topics {
        if topic.routes.role == RouteRole::DeadLetter {
            cluster.add_dead_letter_topic(&topic.name);
            names.push(topic.name);
        } else if topic.routes.returns_to.iter().any(|name| work_topics.contains(name)) {
            names.push(topic.name);
        }
    }
    count_topics(cluster, names).await
}

/// Leaves out the topics that are missing, or that the user may not count.
pub(super) async fn count_topics(
    cluster: &ClusterView,
    names: Vec<String>,
) -> Result<BTreeMap<String, u64>, BrokerError> {
    repeat_if_slow(|| count_each(cluster, names.clone())).await
}

/// The first count of a large topic takes so long that it and the others are outdated. The second reads only new records.
async fn repeat_if_slow<T, F>(count: impl Fn() -> F) -> Result<T, BrokerError>
where
    F: Future<Output = Result<T, BrokerError>>,
{
    let began = Instant::now();
    let first = count().await?;
    if began.elapsed() <= MAX_COUNT_AGE { Ok(first) } else { count().await }
}

async fn count_each(cluster: &ClusterView, names: Vec<String>) -> Result<BTreeMap<String, u64>, BrokerError> {
    let count = |name: String| async move { cluster.count(&name).await.map(|depth| Some((name, depth?))) };
    let mut counts = stream::iter(names).map(count).buffer_unordered(PARALLEL_COUNTS);
    let mut depths = BTreeMap::new();
    while let Some(counted) = counts.next().await {
        match counted {
            Err(BrokerError::NotFound { .. } | BrokerError::Forbidden { .. }) => {}
            counted => depths.extend(counted?),
        }
    }
    Ok(depths)
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_slow_count_is_repeated_and_only_once() {
        for (duration, wanted) in [(MAX_COUNT_AGE / 2, 1), (MAX_COUNT_AGE * 2, 2)] {
            let calls = Cell::new(0);
            let count = || async {
                calls.set(calls.get() + 1);
                tokio::time::sleep(duration).await;
                Ok(calls.get())
            };
            assert_eq!(repeat_if_slow(count).await.unwrap(), wanted);
        }
    }
}
