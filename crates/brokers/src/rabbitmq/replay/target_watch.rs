//! Keeps the exits of a target current, by reading its vhost and the statistics of its queues.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use futures::{StreamExt, TryStreamExt, stream};
use parking_lot::{Mutex, MutexGuard};
use redrive_dead_letter::message::Outgoing;
use redrive_replay::engine::TargetObservation;
use redrive_replay::exits::{
    ExitQuery, OutgoingMessages, QueueDepth, QueueDepths, QueueStatistics, RouteOutages, RunDepth,
    TargetExits, TargetMonitor, TargetPermit, UnverifiedExits, VhostState, list_exits,
};
use redrive_topology::observed::BrokerFacts;
use redrive_topology::routes::self_binding;
use serde_json::Value;
use tokio::sync::Mutex as AsyncMutex;
use tokio::time::{Instant, sleep, timeout};
use tracing::Instrument;

use crate::interface::{BrokerError, ExitWatch};
use crate::rabbitmq::Management;
use crate::rabbitmq::management::IN_FLIGHT;

const COLUMNS: &str =
    "?columns=messages,messages_unacknowledged,message_bytes,consumer_details,message_stats,delayed_retry";

const REFRESH_INTERVAL: Duration = Duration::from_secs(2);

const UNCHECKED_INTERVAL: Duration = Duration::from_secs(4);

/// A large vhost is read less often, so that the reads take a tenth of the time.
const PAUSE_PER_READ_TIME: u32 = 9;

/// How long messages may keep moving while a read is overdue.
const GRACE_PERIOD: Duration = Duration::from_secs(3);

/// Clones share their state.
#[derive(Clone)]
pub(super) struct TargetWatch(Arc<WatchedTarget>);

struct WatchedTarget {
    reader: VhostReader,
    began: Instant,
    monitor: Mutex<TargetMonitor>,
    /// When the next read is due. It is locked during a read.
    next_read: Arc<AsyncMutex<Instant>>,
    /// Until when the last read permits messages to move.
    valid_until: Mutex<Instant>,
}

struct VhostReader {
    management: Management,
    vhost: String,
    broker: BrokerFacts,
}

impl VhostReader {
    /// Reads the declarations, and the statistics that `list` asks for.
    async fn read(
        &self,
        list: impl Fn(&VhostState) -> TargetExits,
    ) -> Result<(VhostState, TargetExits), BrokerError> {
        let observed = self.management.declarations(&self.vhost).await?;
        let mut vhost = VhostState::new(observed, Some(self.broker.clone()));
        loop {
            let exits = list(&vhost);
            let missing = exits.examined.iter().filter(|name| !vhost.statistics.contains_key(*name));
            let missing = BTreeSet::from_iter(missing.cloned());
            if missing.is_empty() {
                return Ok((vhost, exits));
            }
            vhost.statistics.extend(self.statistics(missing).await?);
        }
    }

    /// The lists of a vhost are not read atomically, so a route that is being replaced can seem to be missing. An exit
    /// that drops messages is reported only if a second read confirms it.
    async fn read_confirmed(
        &self,
        list: impl Fn(&VhostState) -> TargetExits,
    ) -> Result<VhostState, BrokerError> {
        let (vhost, exits) = self.read(&list).await?;
        match exits.dropping() {
            Some(_) => self.read(&list).await.map(|(vhost, _)| vhost),
            None => Ok(vhost),
        }
    }

    async fn statistics(
        &self,
        queues: BTreeSet<String>,
    ) -> Result<BTreeMap<String, QueueStatistics>, BrokerError> {
        let read = async |queue: String| {
            let Some(columns) = self.management.target_columns(&self.vhost, &queue).await? else {
                return Ok((queue, QueueStatistics::default()));
            };
            let mut statistics = to_statistics(&columns);
            let totals = match self.management.totals(&self.vhost, &queue).await {
                Err(BrokerError::NodeDown { .. }) => return Ok((queue, QueueStatistics::default())),
                totals => totals?,
            };
            // The totals are newer, and are reported even without statistics.
            let unacknowledged = totals.unacknowledged.and_then(|count| u64::try_from(count).ok());
            statistics.unacknowledged = unacknowledged.or(statistics.unacknowledged);
            statistics.ready = totals.ready.and_then(|count| u64::try_from(count).ok());
            Ok((queue, statistics))
        };
        stream::iter(queues).map(read).buffer_unordered(IN_FLIGHT).try_collect().await
    }
}

impl TargetWatch {
    /// Reads the vhost for the first time.
    pub(super) async fn open(
        management: &Management,
        vhost: &str,
        broker: &BrokerFacts,
        query: ExitQuery,
        messages: OutgoingMessages,
    ) -> Result<Self, BrokerError> {
        let began = Instant::now();
        let reader =
            VhostReader { management: management.clone(), vhost: vhost.to_owned(), broker: broker.clone() };
        let state = reader.read_confirmed(|state| list_exits(state, &query, &messages)).await?;
        let monitor = Mutex::new(TargetMonitor::new(query, messages, state, Duration::ZERO));
        let due = next_read_after(began);
        let next_read = Arc::new(AsyncMutex::new(due));
        let valid_until = Mutex::new(due + GRACE_PERIOD);
        Ok(Self(Arc::new(WatchedTarget { reader, began, monitor, next_read, valid_until })))
    }

    fn monitor(&self) -> MutexGuard<'_, TargetMonitor> {
        self.0.monitor.lock()
    }

    fn valid_until(&self) -> MutexGuard<'_, Instant> {
        self.0.valid_until.lock()
    }

    pub(super) async fn bind_to_itself(&self, exchange: &str) -> Result<(), BrokerError> {
        let VhostReader { management, vhost, .. } = &self.0.reader;
        management.bind(vhost, &self_binding(exchange)).await
    }

    pub(super) fn replace_messages(&self, messages: OutgoingMessages) {
        self.monitor().replace_messages(messages);
    }

    async fn read(&self, next_read: &mut Instant) -> Result<(), BrokerError> {
        let began = Instant::now();
        let state = self.0.reader.read_confirmed(|state| self.monitor().exits_in(state)).await;
        *next_read = next_read_after(began);
        let state = state.inspect_err(|_| self.monitor().on_read_failed(self.0.began.elapsed()))?;
        self.monitor().replace_vhost(state, began - self.0.began);
        *self.valid_until() = *next_read + GRACE_PERIOD;
        Ok(())
    }

    /// Starts a read in the background if one is due, and waits for one only if the last read is too old.
    async fn keep_current(&self) -> Result<(), BrokerError> {
        let is_valid = || Instant::now() < *self.valid_until();
        if !is_valid() {
            let mut next_read = self.0.next_read.lock().await;
            return if is_valid() { Ok(()) } else { self.read(&mut next_read).await };
        }
        self.read_if_due();
        Ok(())
    }

    fn read_if_due(&self) {
        if let Ok(mut next_read) = self.0.next_read.clone().try_lock_owned()
            && *next_read <= Instant::now()
        {
            let watch = self.clone();
            let read = async move {
                if let Err(error) = watch.read(&mut next_read).await {
                    tracing::warn!(%error, "the settings of the target can't be read");
                }
            };
            tokio::spawn(read.in_current_span());
        }
    }

    /// Keeps reading until the watch is dropped. Nodes can stop, and moved messages can fail, while the run makes no
    /// checks because it is paused or waits for a connection.
    pub(super) fn read_between_checks(&self) {
        let watched = Arc::downgrade(&self.0);
        let read = async move {
            loop {
                sleep(UNCHECKED_INTERVAL).await;
                let Some(watch) = watched.upgrade().map(Self) else { return };
                watch.read_if_due();
            }
        };
        tokio::spawn(read.in_current_span());
    }

    /// Whether a publish that the broker has just refused may be in a queue nevertheless.
    pub(super) async fn may_deliver_refused(&self) -> bool {
        let is_current = matches!(timeout(GRACE_PERIOD, self.refresh()).await, Ok(Ok(())));
        !(is_current && self.monitor().exits().refuses_without_delivery)
    }

    /// The exits for all added messages, from a read that is at most some seconds old.
    pub(super) async fn current_exits(&self) -> Result<TargetExits, BrokerError> {
        self.keep_current().await?;
        loop {
            let missing = self.monitor().update_exits();
            if missing.is_empty() {
                return Ok(self.current());
            }
            let statistics = self.0.reader.statistics(missing).await?;
            self.monitor().add_statistics(statistics);
        }
    }

    /// `depths` has the counted queues of [`Self::current_exits`].
    pub(super) fn permit(&self, depths: &QueueDepths, run: RunDepth) -> TargetPermit {
        self.monitor().permit(depths, run, self.0.began.elapsed())
    }

    /// An upper bound for the messages of a queue. Its statistics can be seconds older.
    pub(super) fn max_unfinished(&self, queue: &str, depth: QueueDepth) -> Option<u64> {
        depth.max_unfinished(self.monitor().statistics(queue)?)
    }

    /// As [`Self::permit`], for a running replay.
    pub(super) fn observe(&self, depths: &QueueDepths, run: RunDepth) -> TargetObservation {
        let mut monitor = self.monitor();
        let now = self.0.began.elapsed();
        let permit = monitor.permit(depths, run, now);
        TargetObservation { expiry: monitor.check_expiry(depths, run, now), ..TargetObservation::new(permit) }
    }
}

impl ExitWatch for TargetWatch {
    fn current(&self) -> TargetExits {
        self.monitor().exits().clone()
    }

    fn unverified(&self) -> UnverifiedExits {
        self.monitor().unverified()
    }

    fn outages(&self) -> RouteOutages {
        self.monitor().exits().outages.clone()
    }

    fn may_have_leftovers(&self) -> bool {
        self.monitor().may_have_leftovers()
    }

    fn add(&self, message: &Outgoing) {
        self.monitor().add(message);
    }

    fn add_over_limit(&self) {
        self.monitor().add_over_limit();
    }

    fn reserve_duplicate_room(&self) {
        self.monitor().reserve_duplicate_room();
    }

    fn revision(&self) -> u64 {
        self.monitor().revision()
    }

    fn refresh(&self) -> BoxFuture<'_, Result<(), BrokerError>> {
        Box::pin(async move { self.read(&mut *self.0.next_read.lock().await).await })
    }
}

/// When the next read is due, after one that started at `began` and ends now.
fn next_read_after(began: Instant) -> Instant {
    Instant::now() + REFRESH_INTERVAL.max(began.elapsed() * PAUSE_PER_READ_TIME)
}

/// A prefetch of zero is unlimited.
fn sum_prefetch(consumers: &[Value]) -> Option<u64> {
    let active = consumers.iter().filter(|consumer| consumer["active"] != false);
    let counts = active.map(|consumer| consumer["prefetch_count"].as_u64().unwrap_or(1));
    counts.map(|count| if count == 0 { u64::MAX } else { count }).reduce(u64::saturating_add)
}

impl Management {
    pub async fn target_columns(&self, vhost: &str, queue: &str) -> Result<Option<Value>, BrokerError> {
        self.queue_columns(vhost, queue, COLUMNS).await
    }
}

fn to_statistics(columns: &Value) -> QueueStatistics {
    let consumers = columns["consumer_details"].as_array();
    let rate = |counter: &str| columns["message_stats"][counter]["rate"].as_f64().unwrap_or_default();
    let without_acknowledgement = rate("deliver_no_ack_details") + rate("get_no_ack_details");
    QueueStatistics {
        messages: columns["messages"].as_u64(),
        bytes: columns["message_bytes"].as_u64(),
        ready: None,
        unacknowledged: columns["messages_unacknowledged"].as_u64(),
        consumers: consumers.map(|all| all.len() as u64),
        prefetch: consumers.and_then(|all| sum_prefetch(all)),
        has_auto_acknowledgement: rate("get_no_ack_details") > 0.0
            || consumers.into_iter().flatten().any(|consumer| consumer["ack_required"] == false),
        handled: ["ack", "deliver_no_ack", "get_no_ack"]
            .into_iter()
            .filter_map(|counter| columns["message_stats"][counter].as_u64())
            .reduce(u64::saturating_add),
        delivered: columns["message_stats"]["deliver_get"].as_u64().unwrap_or_default(),
        redelivered: columns["message_stats"]["redeliver"].as_u64().unwrap_or_default(),
        handled_per_second: rate("ack_details") + without_acknowledgement,
        delivered_per_second: rate("deliver_get_details"),
        is_polled: rate("get_empty_details") > 0.0,
        has_delayed_retries: columns["delayed_retry"].as_str().is_some_and(|setting| setting != "disabled"),
    }
}
