//! A target that drops expired messages. The monitor of RabbitMQ's exits follows it, from a description of the queue.

use std::time::Duration;

use redrive_replay::engine::TargetObservation;
use redrive_replay::exits::{
    ExitQuery, OutgoingMessages, QueueDepth, QueueStatistics, RunDepth, TargetMonitor, TargetUse, VhostState,
};
use redrive_topology::model::{Arg, QueueType};
use redrive_topology::observed::{Observed, ObservedQueue, Totals};
use tokio::time::Instant;

use super::state::MemoryQueue;

/// How often a run reads the settings and the statistics of its target.
const READ_INTERVAL: Duration = Duration::from_secs(2);

pub(super) struct ExpiringTarget {
    pub(super) monitor: TargetMonitor,
    name: String,
    began: Instant,
    /// The time of the last read, and the acknowledgements until then.
    last_read: (Duration, u64),
}

impl ExpiringTarget {
    pub(super) fn new(name: &str, queue: &MemoryQueue) -> Self {
        let query = ExitQuery {
            target_use: TargetUse::Consumption,
            work_queue: Some(name.to_owned()),
            has_own_retries: true,
            ..ExitQuery::for_storage(name)
        };
        let vhost = to_vhost(name, queue, 0.0);
        Self {
            monitor: TargetMonitor::new(query, OutgoingMessages::default(), vhost, Duration::ZERO),
            name: name.to_owned(),
            began: Instant::now(),
            last_read: (Duration::ZERO, queue.counters.acknowledged),
        }
    }

    pub(super) fn observe(&mut self, queue: &MemoryQueue, run: RunDepth) -> TargetObservation {
        let now = self.began.elapsed();
        let (read_at, acknowledged) = self.last_read;
        if now >= read_at + READ_INTERVAL {
            let handled = queue.counters.acknowledged.saturating_sub(acknowledged);
            let rate = handled as f64 / (now - read_at).as_secs_f64();
            self.monitor.replace_vhost(to_vhost(&self.name, queue, rate), now);
            self.last_read = (now, queue.counters.acknowledged);
        }
        let depth =
            QueueDepth { ready: queue.ready(), consumers: queue.consumers.len() as u64, is_delayed: false };
        let depths = [(self.name.clone(), depth)].into();
        let permit = self.monitor.permit(&depths, run, now);
        TargetObservation {
            expiry: self.monitor.check_expiry(&depths, run, now),
            ..TargetObservation::new(permit)
        }
    }
}

fn to_vhost(name: &str, queue: &MemoryQueue, handled_per_second: f64) -> VhostState {
    let to_argument =
        |ttl: Duration| ("x-message-ttl".to_owned(), Arg::from(serde_json::json!(ttl.as_secs() * 1_000)));
    let declared = ObservedQueue {
        kind: QueueType::Classic,
        durable: true,
        auto_delete: false,
        exclusive: false,
        arguments: queue.ttl.map(to_argument).into_iter().collect(),
        totals: Totals::default(),
    };
    let mut observed = Observed::default();
    observed.queues.insert(name.to_owned(), declared);
    let statistics = QueueStatistics {
        ready: Some(queue.ready()),
        unacknowledged: Some(queue.depth() - queue.ready()),
        consumers: Some(queue.consumers.len() as u64),
        handled: Some(queue.counters.acknowledged),
        delivered: queue.counters.delivered,
        redelivered: queue.redeliveries,
        handled_per_second,
        ..QueueStatistics::default()
    };
    let mut vhost = VhostState::new(observed, None);
    vhost.statistics.insert(name.to_owned(), statistics);
    vhost
}
