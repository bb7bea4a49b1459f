//! The activity of queues between two comparisons: consumers on queues that must have none, dead letters that are
//! stuck, and how the consumers of work queues handle their messages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use redrive_topology::consumers::{ConsumerMistake, ConsumerSamples};
use redrive_topology::queue_troubles::{ConsumerChecks, HeldDeadLetters, QueueFindings, UnavailableQueues};

/// The queues of a pipeline whose activity is watched.
#[derive(Clone, Debug)]
pub(crate) struct WatchedQueues {
    pub(crate) work_queue: String,
    /// Whether the pipeline has a status, which lists the retry queues and delays. Without it, the consumers can't be
    /// evaluated.
    pub(crate) has_status: bool,
    pub(crate) retry_queues: Vec<String>,
    pub(crate) delays: Vec<Duration>,
    /// Whether its mode has retry queues, from which no client may consume.
    pub(crate) has_tiers: bool,
    pub(crate) has_external_dlq: bool,
    /// Whether the broker itself delays retries.
    pub(crate) is_native: bool,
    pub(crate) is_quorum: bool,
    /// Whether the application may declare the work queue.
    pub(crate) is_shared: bool,
}

/// Problems that a pipeline's status reports, possibly since before this process began.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReportedProblems {
    /// Queues whose dead letters don't move.
    pub(crate) stuck: Vec<String>,
    /// Queues without a majority.
    pub(crate) unavailable: Vec<String>,
    pub(crate) consumers: Option<(String, ConsumerMistake)>,
}

/// The activity of a vhost's queues at the last poll. Only a poll changes it, so that comparisons of the same state
/// agree.
#[derive(Debug, Default)]
pub(crate) struct QueueActivity {
    pub(crate) seen: QueueFindings,
    pub(super) waiting: HeldDeadLetters,
    /// The number of consumers of each queue, if the broker reports it.
    pub(super) consumers: Option<BTreeMap<String, u64>>,
    /// The deliveries of each work queue, if the broker keeps statistics.
    pub(super) deliveries: BTreeMap<String, i64>,
}

impl QueueActivity {
    /// The dead letters that a queue has not handed to the next queue yet.
    pub(crate) fn dead_lettering(&self, queue: &str) -> i64 {
        self.waiting.count(queue)
    }

    /// The deliveries of a work queue since the broker keeps statistics.
    pub(crate) fn deliveries(&self, queue: &str) -> Option<i64> {
        self.deliveries.get(queue).copied()
    }

    /// The number of consumers of a queue, if the broker reports it.
    pub(crate) fn consumers(&self, queue: &str) -> Option<u64> {
        self.consumers.as_ref().map(|counts| counts.get(queue).copied().unwrap_or_default())
    }
}

/// A vhost worker's history of its queues' activity.
#[derive(Debug)]
pub(super) struct ActivityWatch {
    pub(super) began: Instant,
    pub(super) waiting: HeldDeadLetters,
    /// Queues without a majority.
    pub(super) unavailable: UnavailableQueues,
    pub(super) consumers: ConsumerChecks,
    /// What the consumers of work queues do with their messages.
    pub(super) consumer_history: ConsumerSamples,
    /// Queues that delay requeued messages, which the counts do not distinguish from pending dead letters.
    pub(super) delaying: BTreeSet<String>,
    pub(super) current: Arc<QueueActivity>,
    /// Whether nothing was read yet.
    pub(super) is_new: bool,
}

impl Default for ActivityWatch {
    fn default() -> Self {
        Self {
            began: Instant::now(),
            waiting: HeldDeadLetters::default(),
            unavailable: UnavailableQueues::default(),
            consumers: ConsumerChecks::default(),
            consumer_history: ConsumerSamples::default(),
            delaying: BTreeSet::new(),
            current: Arc::default(),
            is_new: true,
        }
    }
}

impl ActivityWatch {
    /// Restores the problems that a status reports, which may date from before this process.
    pub(super) fn restore(&mut self, reported: &ReportedProblems) {
        if let Some((queue, mistake)) = &reported.consumers {
            self.consumer_history.restore(queue, *mistake);
        }
        reported.stuck.iter().for_each(|queue| self.waiting.restore_stuck(queue));
        self.unavailable.restore(|name| reported.unavailable.iter().any(|reported| reported == name));
    }

    /// The activity at the last poll.
    pub(super) fn current(&self) -> Arc<QueueActivity> {
        self.current.clone()
    }

    /// Whether nothing was read yet.
    pub(super) fn is_new(&self) -> bool {
        self.is_new
    }

    /// Whether a check before the next poll is useful: dead letters are pending, or a consumer is suspicious.
    pub(super) fn is_waiting(&self) -> bool {
        !self.waiting.is_empty() || self.consumer_history.is_suspicious()
    }

    /// Whether a verdict on consumers was not reported yet.
    pub(super) fn has_new_verdicts(&self) -> bool {
        self.consumer_history.verdicts() != self.current.seen.verdicts
    }
}
