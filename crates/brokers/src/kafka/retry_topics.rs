//! Finds the topics in which a replayed record waits after it has failed in its target.

use std::collections::BTreeMap;
use std::time::Duration;

use redrive_dead_letter::kafka::delayed_retries::DelayedRetryTopics;
use redrive_replay::exits::ExitQuery;
use redrive_replay::kafka::topic::find_retry_topics;

use super::cluster_view::ClusterView;
use crate::interface::BrokerError;

/// The newest offsets of the dead-letter topic, in all partitions together.
const SAMPLED_OFFSETS: i64 = 1_000;
const SAMPLE_TIME: Duration = Duration::from_secs(10);

/// With their delays. Reads dead letters only if the cluster has further topics whose names end with a delay.
pub(super) async fn list_retry_topics(
    cluster: &ClusterView,
    target: &str,
    query: &ExitQuery,
) -> Result<BTreeMap<String, Duration>, BrokerError> {
    let topics = cluster.list_topics().await?;
    let mut found = BTreeMap::from_iter(find_retry_topics(target, query.work_queue.as_deref(), &topics));
    let others =
        topics.iter().map(String::as_str).filter(|topic| *topic != target && !found.contains_key(*topic));
    let mut delayed = DelayedRetryTopics::among(others);
    if let Some(dead_letters) = query.replayed_queue.as_ref().filter(|_| delayed.has_candidates()) {
        let work_topics = [target, query.work_queue.as_deref().unwrap_or(target)];
        let sample = sample_dead_letters(cluster, dead_letters, &work_topics, &mut delayed);
        match tokio::time::timeout(SAMPLE_TIME, sample).await {
            // The plan reports an unreadable topic itself.
            Ok(Err(BrokerError::NotFound { .. } | BrokerError::Forbidden { .. })) => {}
            Ok(result) => result?,
            Err(_) => {
                tracing::debug!(dead_letters, "the search for retry topics has read only some dead letters")
            }
        }
    }
    found.extend(delayed.into_delays());
    found.retain(|topic, _| !query.failure_queues.contains(topic));
    Ok(found)
}

async fn sample_dead_letters(
    cluster: &ClusterView,
    name: &str,
    work_topics: &[&str],
    delayed: &mut DelayedRetryTopics<'_>,
) -> Result<(), BrokerError> {
    let topic = cluster.client.describe_topic(name).await?;
    let mut ranges = cluster.client.offset_ranges(&topic).await?;
    let per_partition = (SAMPLED_OFFSETS / i64::from(topic.partitions.max(1))).max(1);
    for offsets in ranges.values_mut() {
        offsets.start = offsets.start.max(offsets.end - per_partition);
    }
    let mut reader = cluster.client.read(&topic, ranges).await?;
    while delayed.has_candidates()
        && let Some(record) = reader.next().await?
    {
        delayed.add(&record, work_topics);
    }
    Ok(())
}

#[cfg(test)]
#[cfg(feature = "service-tests")]
mod on_kafka {
    use redrive_testkit::kafka::{Kafka, TestRecord};

    use super::*;
    use crate::address_guard::AddressGuard;
    use crate::kafka::KafkaOptions;
    use crate::kafka::client::KafkaClient;
    use crate::kafka::config::ClientConfig;

    #[tokio::test]
    async fn dead_letters_show_the_retry_topics_that_quarkus_names_after_its_channel() {
        let kafka = Kafka::connect();
        let topics = ["orders", "dlt", "in_retry_10000", "in_retry_20000", "other_retry_10000"];
        let topics = topics.map(|name| kafka.name(name));
        for topic in &topics {
            kafka.create_topic(topic, 1, &[]).await;
        }
        let [orders, dead_letters, first, second, _] = topics;
        let failed =
            TestRecord::new("a").header("delayed-retry-topic", &first).header("delayed-retry-topic", &orders);
        kafka.produce(&dead_letters, &[failed]).await;
        let endpoint = ClientConfig::from_file(Some(kafka.address()), None, &[]).unwrap().endpoint;
        let client = KafkaClient::new(endpoint, AddressGuard::new(true, []));
        let query = ExitQuery { replayed_queue: Some(dead_letters), ..ExitQuery::for_storage(&orders) };

        let found =
            list_retry_topics(&ClusterView::new(client, KafkaOptions::default()), &orders, &query).await;

        assert_eq!(
            found.unwrap(),
            [(first, Duration::from_secs(10)), (second, Duration::from_secs(20))].into()
        );
    }
}
