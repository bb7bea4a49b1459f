//! What happens in queues between two comparisons: who consumes from those that no client may consume from, whether dead
//! letters move, and what the consumers of work queues do with their messages.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};

use crate::topology::consumers::{ConsumerHistory, ConsumerMistake};
use crate::topology::queue_troubles::{ConsumerChecks, HeldDeadLetters, QueueFindings, UnavailableQueues};

/// The queues of a pipeline whose activity is watched.
#[derive(Clone, Debug)]
pub(crate) struct WatchedQueues {
    pub(crate) work_queue: String,
    /// Whether its status lists what follows: until then, its consumers can't be evaluated.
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

/// What the last poll has shown of all queues of a vhost. It changes with a poll alone, so that comparisons of the
/// same state agree.
#[derive(Debug, Default)]
pub(crate) struct QueueActivity {
    pub(crate) seen: QueueFindings,
    pub(super) waiting: HeldDeadLetters,
    /// How many consumers each queue has, where the broker reports it.
    pub(super) consumers: Option<BTreeMap<String, u64>>,
    /// The deliveries of each work queue, if the broker keeps statistics.
    pub(super) deliveries: BTreeMap<String, i64>,
}

impl QueueActivity {
    /// Dead letters of a queue that wait for the next one.
    pub(crate) fn dead_lettering(&self, queue: &str) -> i64 {
        self.waiting.count(queue)
    }

    /// The deliveries of a work queue since the broker keeps statistics.
    pub(crate) fn deliveries(&self, queue: &str) -> Option<i64> {
        self.deliveries.get(queue).copied()
    }

    /// How many consumers a queue has, where the broker reports it.
    pub(crate) fn consumers(&self, queue: &str) -> Option<u64> {
        self.consumers.as_ref().map(|counts| counts.get(queue).copied().unwrap_or_default())
    }
}

/// What a worker has seen of its queues.
#[derive(Debug)]
pub(super) struct ActivityWatch {
    pub(super) began: Instant,
    pub(super) waiting: HeldDeadLetters,
    /// Queues without a majority.
    pub(super) unavailable: UnavailableQueues,
    pub(super) consumers: ConsumerChecks,
    /// What the consumers of work queues do with their messages.
    pub(super) consumer_history: ConsumerHistory,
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
            consumer_history: ConsumerHistory::default(),
            delaying: BTreeSet::new(),
            current: Arc::default(),
            is_new: true,
        }
    }
}

impl ActivityWatch {
    /// Takes over what a status reports, which may be older than this operator.
    pub(super) fn restore(&mut self, reported: &ReportedProblems) {
        if let Some((queue, mistake)) = &reported.consumers {
            self.consumer_history.restore(queue, *mistake);
        }
        reported.stuck.iter().for_each(|queue| self.waiting.restore_stuck(queue));
        self.unavailable.restore(|name| reported.unavailable.iter().any(|reported| reported == name));
    }

    /// What is known at present.
    pub(super) fn current(&self) -> Arc<QueueActivity> {
        self.current.clone()
    }

    /// Whether nothing was read yet.
    pub(super) fn is_new(&self) -> bool {
        self.is_new
    }

    /// Whether another check soon would show more: dead letters wait, or a consumer is suspicious.
    pub(super) fn is_waiting(&self) -> bool {
        !self.waiting.is_empty() || self.consumer_history.is_suspicious()
    }

    /// Whether a verdict on consumers was not reported yet.
    pub(super) fn has_new_verdicts(&self) -> bool {
        self.consumer_history.verdicts() != self.current.seen.verdicts
    }
}
