//! Reads the consumers and counts of queues, and updates what the worker knows of their activity.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use redrive_brokers::interface::BrokerError;
use redrive_brokers::rabbitmq;
use redrive_topology::consumers::{QueueCounts, WorkQueue};
use redrive_topology::observed::Observed;
use redrive_topology::queue_troubles::QueueFindings;

use super::queue_activity::{QueueActivity, WatchedQueues};
use super::worker::VhostWorker;

/// The maximum number of work queues whose consumers are read individually in one check.
const MOST_SUSPECTS: usize = 16;

/// How long a queue must be unavailable before it is reported. The broker reports a queue as down for
/// up to 13 seconds when one of its nodes starts, although the others have a majority.
const REPORT_UNAVAILABLE_AFTER: Duration = Duration::from_secs(30);

/// What a poll reads of queues, in addition to the objects of the vhost.
pub(super) struct ActivityReading {
    pipelines: Vec<WatchedQueues>,
    consumers: Result<rabbitmq::VhostConsumers, BrokerError>,
    /// `None` in the first read, which delays the startup. Consumers are evaluated by the change between two reads.
    counts: Option<Result<BTreeMap<String, QueueCounts>, BrokerError>>,
}

impl VhostWorker {
    fn watched_queues(&self) -> Vec<WatchedQueues> {
        let members = self.shared.members_of(&self.key).into_iter();
        members.filter_map(|(_, name)| self.shared.worker_context.pipelines.watched_queues(&name)).collect()
    }

    /// Reads the consumers and the message counts of the vhost's queues.
    pub(super) async fn read_activity(&self) -> ActivityReading {
        let pipelines = self.watched_queues();
        let consumers = async {
            match pipelines.iter().any(|queues| queues.has_tiers || queues.has_external_dlq) {
                true => self.management.consumers(&self.key.vhost).await,
                false => Ok(rabbitmq::VhostConsumers::default()),
            }
        };
        let counts = async {
            match self.activity.is_new() {
                true => None,
                false => Some(self.management.queue_counts(&self.key.vhost).await),
            }
        };
        let (consumers, counts) = futures::join!(consumers, counts);
        ActivityReading { pipelines, consumers, counts }
    }

    /// Updates the queues' activity from a read of the vhost. Values that can't be read are kept.
    pub(super) async fn update_activity(&mut self, observed: &Observed, reading: ActivityReading) {
        let ActivityReading { pipelines, consumers, counts } = reading;
        // Before ended moves are collected, because the read may still list their consumers.
        let consumers = self.update_consumers(consumers);
        self.moves.collect_ended();
        let slows_requeues = self.broker.as_ref().is_some_and(|broker| broker.facts.has_delayed_retry());
        let delaying =
            pipelines.iter().filter(|queues| queues.is_native || (slows_requeues && queues.is_shared));
        self.activity.delaying = delaying.map(|queues| queues.work_queue.clone()).collect();
        let totals = observed.queues.iter();
        let waiting = totals.filter_map(|(name, queue)| Some((name.clone(), queue.totals.waiting()?)));
        self.update_waiting(waiting.collect()).await;
        let now = self.activity.began.elapsed();
        self.activity.unavailable.update(now, observed.unavailable.iter().cloned());
        if self.activity.is_new() {
            let members = self.shared.members_of(&self.key).into_iter();
            let reported =
                members.filter_map(|(_, name)| self.shared.worker_context.pipelines.reported_problems(&name));
            reported.for_each(|reported| self.activity.restore(&reported));
        }
        let has_statistics = self.broker.as_ref().is_some_and(|broker| broker.has_statistics);
        let known = counts.as_ref().and_then(|counts| counts.as_ref().ok()).filter(|_| has_statistics);
        let delivered = |queue: &String| Some((queue.clone(), known?.get(queue)?.delivered));
        let deliveries = pipelines.iter().filter_map(|queues| delivered(&queues.work_queue)).collect();
        if let Some(counts) = counts {
            self.observe_consumers(&pipelines, counts).await;
        }
        let now = self.activity.began.elapsed();
        let seen = QueueFindings {
            consumers: consumers.users,
            stuck: self.activity.waiting.stuck(now, self.shared.worker_context.settings.stuck_after),
            unavailable: self.activity.unavailable.longer_than(now, REPORT_UNAVAILABLE_AFTER),
            verdicts: self.activity.consumer_history.verdicts(),
        };
        let waiting = self.activity.waiting.clone();
        self.activity.current =
            Arc::new(QueueActivity { seen, waiting, consumers: consumers.counts, deliveries });
        self.activity.is_new = false;
    }

    /// The consuming users and the number of consumers of each queue. After an error, the last known values.
    fn update_consumers(
        &mut self,
        consumers: Result<rabbitmq::VhostConsumers, BrokerError>,
    ) -> rabbitmq::VhostConsumers {
        match consumers {
            Ok(rabbitmq::VhostConsumers { mut users, counts }) => {
                // Ignores the consumers of Redrive's own moves.
                users.retain(|queue, _| !self.moves.consumes_from(queue));
                rabbitmq::VhostConsumers { users: self.activity.consumers.update(users), counts }
            }
            Err(error) => {
                log_unread(&error);
                let known = &self.activity.current;
                rabbitmq::VhostConsumers {
                    users: known.seen.consumers.clone(),
                    counts: known.consumers.clone(),
                }
            }
        }
    }

    /// Checks pending dead letters and suspicious consumers again, between two polls.
    pub(super) async fn recheck_activity(&mut self) {
        if self.activity.consumer_history.is_suspicious() {
            let counts = self.management.queue_counts(&self.key.vhost).await;
            self.observe_consumers(&self.watched_queues(), counts).await;
        }
        if self.activity.waiting.is_empty() {
            return;
        }
        match self.management.waiting(&self.key.vhost).await {
            Ok(counts) => self.update_waiting(counts).await,
            Err(error) => log_unread(&error),
        }
    }

    /// Records how the consumers of the work queues handle their messages.
    async fn observe_consumers(
        &mut self,
        pipelines: &[WatchedQueues],
        counts: Result<BTreeMap<String, QueueCounts>, BrokerError>,
    ) {
        let vhost = &self.key.vhost;
        let counts = match counts {
            Ok(counts) => counts,
            Err(error) => return log_unread(&error),
        };
        let queues: BTreeMap<String, WorkQueue> =
            pipelines.iter().filter_map(|pipeline| work_queue(pipeline, &counts)).collect();
        let mut consumers = BTreeMap::new();
        for queue in self.activity.consumer_history.suspects(&queues).into_iter().take(MOST_SUSPECTS) {
            match self.management.consumers_of(vhost, &queue).await {
                Ok(found) => drop(consumers.insert(queue, found.unwrap_or_default())),
                Err(error) => return log_unread(&error),
            }
        }
        self.activity.consumer_history.observe(self.activity.began.elapsed(), &queues, &consumers);
    }

    async fn update_waiting(&mut self, mut counts: BTreeMap<String, i64>) {
        counts.retain(|_, count| *count > 0);
        if counts.keys().any(|name| self.activity.delaying.contains(name)) {
            match self.management.delayed(&self.key.vhost).await {
                Ok(delayed) => without_delayed(&mut counts, &self.activity.delaying, &delayed),
                Err(error) => return log_unread(&error),
            }
        }
        self.activity.waiting.update(self.activity.began.elapsed(), counts);
    }
}

/// The work queue of a pipeline, if it exists.
fn work_queue(
    watched: &WatchedQueues,
    counts: &BTreeMap<String, QueueCounts>,
) -> Option<(String, WorkQueue)> {
    if !watched.has_status {
        return None;
    }
    let retrying = watched.retry_queues.iter().filter_map(|queue| counts.get(queue));
    let queue = WorkQueue {
        counts: *counts.get(&watched.work_queue)?,
        retrying: retrying.map(|counts| counts.messages).sum(),
        delays: watched.delays.clone(),
        is_native: watched.is_native,
        is_quorum: watched.is_quorum,
    };
    Some((watched.work_queue.clone(), queue))
}

/// Subtracts delayed messages; if the broker does not report their number, the result is unknown.
fn without_delayed(
    counts: &mut BTreeMap<String, i64>,
    delaying: &BTreeSet<String>,
    delayed: &BTreeMap<String, i64>,
) {
    for name in delaying {
        let left = counts.get(name).zip(delayed.get(name)).map(|(count, delayed)| count - delayed);
        match left {
            Some(left) => drop(counts.insert(name.clone(), left)),
            None => drop(counts.remove(name)),
        }
    }
}

fn log_unread(error: &BrokerError) {
    tracing::info!(%error, "queue activity can't be read");
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn delayed_retries_are_no_dead_letters() {
        let table = |pairs: &[(&str, i64)]| -> BTreeMap<String, i64> {
            pairs.iter().map(|(name, count)| ((*name).to_owned(), *count)).collect()
        };
        let mut counts = table(&[("native", 9), ("unknown", 3), ("all", 4), ("orders", 5)]);
        let delaying = ["native", "unknown", "all", "quiet"].map(str::to_owned).into();
        without_delayed(&mut counts, &delaying, &table(&[("native", 7), ("all", 4), ("orders", 5)]));
        assert_eq!(counts, table(&[("native", 2), ("all", 0), ("orders", 5)]));
    }
}
