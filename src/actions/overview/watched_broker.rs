//! What one broker has reported to one broker user: its vhosts, and the counts, routes and trends of their queues.

mod billed;

use std::collections::{BTreeMap, BTreeSet, HashMap};
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use parking_lot::Mutex;
use redrive_brokers::interface::{Broker, BrokerError, DiscoveredQueue, EarlierDepth};
use redrive_replay::inspection::depth_trend::{DepthSample, DepthSeries, DepthTrend};
use redrive_resources::RetryPipeline;
use redrive_worker::clock::now;
use tokio::sync::Semaphore;

use super::cache::{AnswerCache, CachedAnswer, OverviewAttempt};
use super::rows::{DataAge, DeadLetterOverview, DroppingQueue, QueueOverviewRow, UnlistedVhost};
use crate::actions::access::leased_read::BILLED_COUNT_PAUSE;
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::read::retries::{ApplicationRetryQueues, RetryCount, RetryCountError, count_retries};

const COUNT_PAUSE: Duration = Duration::from_secs(1);
/// The minimum pause of all other requests.
pub(super) const REQUEST_PAUSE: Duration = Duration::from_secs(5);
/// The age at which routes and Secrets are read again.
pub(super) const SETTINGS_AGE: SignedDuration = SignedDuration::from_secs(60);
/// The maximum number of parallel counts, and separately of other requests.
pub(super) const PARALLEL_REQUESTS: usize = 3;

/// The depth of each available queue of a vhost.
type VhostCounts = BTreeMap<String, u64>;
type RoutesAnswer = CachedAnswer<Result<BTreeMap<String, DiscoveredQueue>, BrokerError>>;
type BrokerCache<K, V> = AnswerCache<K, Result<V, BrokerError>>;

pub(super) struct WatchedBroker {
    pub(super) reached: Arc<ReachedBroker>,
    /// The address before any port is forwarded.
    pub(super) url: String,
    only_queue: Option<String>,
    count_turns: Arc<Semaphore>,
    other_turns: Arc<Semaphore>,
    vhosts: BrokerCache<(), Vec<String>>,
    counts: BrokerCache<String, VhostCounts>,
    routes: BrokerCache<String, BTreeMap<String, DiscoveredQueue>>,
    histories: BrokerCache<(String, String), Vec<DepthSample>>,
    series: Mutex<HashMap<(String, String), DepthSeries>>,
}

/// A queue as the broker has last counted it.
pub(super) struct LiveDepth {
    pub(super) sample: DepthSample,
    pub(super) unchanged_since: Timestamp,
    pub(super) is_full: bool,
    pub(super) trend: DepthTrend,
}

impl LiveDepth {
    pub(super) fn with_limit(mut self, capacity: Option<i64>) -> Self {
        if capacity.is_some_and(|limit| self.sample.depth.cast_signed() >= limit) {
            self.is_full = true;
            self.trend.growth = self.trend.growth.at_limit();
        }
        self
    }
}

impl WatchedBroker {
    pub(super) fn new(reached: Arc<ReachedBroker>, url: String) -> Self {
        let is_billed = reached.endpoint.capabilities().has_leased_reads;
        Self {
            reached,
            url,
            only_queue: None,
            count_turns: Arc::new(Semaphore::new(PARALLEL_REQUESTS)),
            other_turns: Arc::new(Semaphore::new(PARALLEL_REQUESTS)),
            vhosts: AnswerCache::new(REQUEST_PAUSE),
            counts: AnswerCache::new(if is_billed { BILLED_COUNT_PAUSE } else { COUNT_PAUSE }),
            routes: AnswerCache::new(if is_billed { BILLED_COUNT_PAUSE } else { REQUEST_PAUSE }),
            histories: AnswerCache::new(REQUEST_PAUSE),
            series: Mutex::default(),
        }
    }

    /// The vhosts of the broker user. A failure is added to the overview.
    pub(super) fn vhosts(&self, attempt: &OverviewAttempt, overview: &mut DeadLetterOverview) -> Vec<String> {
        let client = self.reached.client();
        let answer = self.vhosts.get((), attempt, |_| true, async move { client.vhosts().await });
        match value_of(answer.as_deref()) {
            Ok(vhosts) => vhosts.clone(),
            Err(error) => {
                overview.unlisted.push(UnlistedVhost { vhost: None, error: error.cloned() });
                Vec::new()
            }
        }
    }

    pub(super) fn counts(
        &self,
        vhost: &str,
        attempt: &OverviewAttempt,
    ) -> Option<Arc<CachedAnswer<Result<VhostCounts, BrokerError>>>> {
        if self.counts_by_name() {
            return self.billed_counts(vhost, attempt);
        }
        let client = self.reached.client();
        let name = vhost.to_owned();
        let request = in_turn(self.count_turns.clone(), async move { client.count_queues(&name).await });
        self.counts.get(vhost.to_owned(), attempt, |_| true, request)
    }

    /// `None` unless the last count of the vhost includes the queue.
    pub(super) fn depth(&self, vhost: &str, queue: &str, attempt: &OverviewAttempt) -> Option<LiveDepth> {
        // Locked first, so that concurrent callers record their counts in order.
        let mut all = self.series.lock();
        let counts = self.counts(vhost, attempt)?;
        let sample = DepthSample { time: counts.received, depth: *counts.value.as_ref().ok()?.get(queue)? };
        let key = (vhost.to_owned(), queue.to_owned());
        if all.len() == all.capacity() && !all.contains_key(&key) {
            all.retain(|_, series| attempt.now.duration_since(series.last.time) < SETTINGS_AGE);
        }
        let series = all.entry(key.clone()).or_insert_with(|| DepthSeries::new(sample));
        series.record(sample);
        // Most DLQs are empty, and each history is a request.
        let history = if sample.depth == 0 {
            self.histories.peek(&key)
        } else {
            let request = read_history(self.reached.client(), vhost.to_owned(), queue.to_owned());
            let request = in_turn(self.other_turns.clone(), request);
            self.histories.get(key, attempt, |last| last.received < series.began, request)
        };
        let history = history.filter(|history| history.received >= series.began);
        let trend = series.trend(value_of(history.as_deref()).map_or(&[], Vec::as_slice));
        Some(LiveDepth { sample, unchanged_since: series.unchanged_since(), is_full: false, trend })
    }

    fn routes(&self, vhost: &str, attempt: &OverviewAttempt) -> Option<Arc<RoutesAnswer>> {
        if self.counts_by_name() {
            return self.billed_routes(vhost, attempt);
        }
        let counts = self.counts(vhost, attempt);
        let counts = value_of(counts.as_deref());
        let is_outdated = |last: &RoutesAnswer| {
            // While the broker does not count, the earlier rows are kept with their age.
            let Ok(counts) = counts else { return false };
            let Ok(known) = &last.value else { return true };
            let has_new_queue = counts.keys().any(|name| !known.contains_key(name));
            let has_lost_queue =
                known.values().any(|queue| queue.messages.is_some() && !counts.contains_key(&queue.name));
            has_new_queue || has_lost_queue || last.is_older_than(SETTINGS_AGE)
        };
        let request = in_turn(self.other_turns.clone(), read_routes(self.reached.client(), vhost.to_owned()));
        self.routes.get(vhost.to_owned(), attempt, is_outdated, request)
    }

    pub(super) fn capacity(&self, vhost: &str, queue: &str, attempt: &OverviewAttempt) -> Option<i64> {
        self.routes(vhost, attempt)?.value.as_ref().ok()?.get(queue)?.capacity
    }

    /// The retry queues that an application has declared are found by their routes.
    pub(super) fn retries(&self, pipeline: &RetryPipeline, attempt: &OverviewAttempt) -> RetryCount {
        let spec = &pipeline.spec;
        let counts = self.counts(spec.vhost(), attempt);
        let counts = value_of(counts.as_deref()).map_err(|_| RetryCountError::NotCounted)?;
        count_retries(Some(pipeline), counts, || {
            let routes = self.routes(spec.vhost(), attempt);
            let queues = value_of(routes.as_deref()).map_err(|_| RetryCountError::NotCounted)?;
            let work_queues = std::slice::from_ref(&spec.source.queue.name);
            ApplicationRetryQueues::find(work_queues, queues.values()).count(counts)
        })
    }

    /// Adds a row for each wanted queue of the vhost and all its dropping queues, or names the vhost as unlisted.
    pub(super) fn add_queues(
        &self,
        vhost: &str,
        mut is_wanted: impl FnMut(&DiscoveredQueue) -> bool,
        attempt: &OverviewAttempt,
        overview: &mut DeadLetterOverview,
    ) {
        let counts = self.counts(vhost, attempt);
        let counts = value_of(counts.as_deref());
        let routes = self.routes(vhost, attempt);
        if let Err(error) = value_of(routes.as_deref()).and(counts) {
            overview.unlisted.push(UnlistedVhost { vhost: Some(vhost.to_owned()), error: error.cloned() });
        }
        let Some(CachedAnswer { value: Ok(queues), received }) = routes.as_deref() else { return };
        if let Some(name) = self.only_queue.as_ref().filter(|_| queues.is_empty()) {
            overview.omissions.push(format!("There is no queue {name:?}."));
        }
        overview.dropping_queues.extend(queues.values().filter_map(|queue| {
            let cause = queue.routes.dropping_cause.clone()?;
            Some(DroppingQueue { vhost: vhost.to_owned(), name: queue.name.clone(), cause })
        }));
        let filled =
            queues.values().filter(|queue| counts.is_ok_and(|counts| counts.get(&queue.name) > Some(&0)));
        let retrying = BTreeSet::from_iter(filled.flat_map(|queue| &queue.routes.returns_to));
        for queue in queues.values().filter(|queue| is_wanted(queue)) {
            let has_retries = queue.routes.work_queues.iter().any(|name| retrying.contains(name));
            let retry_queues = || ApplicationRetryQueues::find(&queue.routes.work_queues, queues.values());
            let retrying =
                counts.ok().filter(|_| has_retries).and_then(|counts| retry_queues().count(counts).ok());
            let row = self.queue_row(queue.clone(), *received, attempt);
            if let Some(outage) = &queue.outage
                && row.queue.messages.is_none()
                && queue.routes.role.keeps_messages()
            {
                overview
                    .omissions
                    .push(format!("The depth of {:?} is unknown, because {outage}.", queue.name));
            }
            overview.queues.push(QueueOverviewRow { has_retries, retrying, ..row });
        }
    }

    fn queue_row(
        &self,
        mut queue: DiscoveredQueue,
        mut counted: Timestamp,
        attempt: &OverviewAttempt,
    ) -> QueueOverviewRow {
        let mut trend = DepthTrend::default();
        if let Some(CachedAnswer { value: Ok(counts), received }) =
            self.counts(&queue.vhost, attempt).as_deref()
            && self.is_polled(&queue)
        {
            queue.messages = counts.get(&queue.name).map(|depth| depth.cast_signed());
            counted = *received;
        }
        if queue.routes.role.keeps_messages()
            && let Some(live) = self.depth(&queue.vhost, &queue.name, attempt)
        {
            trend = live.with_limit(queue.capacity).trend;
        }
        QueueOverviewRow {
            queue,
            broker: self.url.clone(),
            is_approximate: self.is_billed(),
            has_retries: false,
            retrying: None,
            age: DataAge::of_answer(counted, attempt.now),
            trend,
            causes: None,
            collection: None,
        }
    }
}

/// The error is `None` while there is no answer.
pub(super) fn value_of<V, E>(answer: Option<&CachedAnswer<Result<V, E>>>) -> Result<&V, Option<&E>> {
    answer.ok_or(None)?.value.as_ref().map_err(Some)
}

pub(super) async fn in_turn<T>(turns: Arc<Semaphore>, request: impl Future<Output = T>) -> T {
    let _turn = turns.acquire().await;
    request.await
}

async fn read_routes(
    client: Arc<dyn Broker>,
    vhost: String,
) -> Result<BTreeMap<String, DiscoveredQueue>, BrokerError> {
    Ok(client.discover(&vhost).await?.into_iter().map(|queue| (queue.name.clone(), queue)).collect())
}

async fn read_history(
    client: Arc<dyn Broker>,
    vhost: String,
    queue: String,
) -> Result<Vec<DepthSample>, BrokerError> {
    let mut history = client.depth_history(&vhost, &queue).await?;
    history.dedup_by_key(|sample| sample.depth);
    let now = now();
    let to_sample =
        |one: &EarlierDepth| Some(DepthSample { time: now.checked_sub(one.age).ok()?, depth: one.depth });
    Ok(history.iter().filter_map(to_sample).collect())
}
