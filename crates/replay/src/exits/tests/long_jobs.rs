//! Slow jobs among quick live messages, in a queue with a TTL and without a dead-letter exchange.

use std::collections::VecDeque;

use redrive_dead_letter::time::from_epoch_seconds;

use super::*;
use crate::results::progress::{ConsumerProgress, FailureTime, ProgressSample, QueueOrder, QueuePosition};

const SECONDS: u64 = 600;

/// Times are in seconds. Each consumer has a prefetch of one.
#[derive(Clone, Copy, Debug, Default)]
struct Workload {
    ttl: u64,
    job: u64,
    consumers: u64,
    live_per_second: usize,
    is_quorum: bool,
    has_counters: bool,
}

#[derive(Clone, Copy)]
struct ReadyMessage {
    since: u64,
    is_moved: bool,
}

#[derive(Default)]
struct ExpiringQueue {
    ready: VecDeque<ReadyMessage>,
    job_ends: Vec<u64>,
    deliveries: u64,
    statistics: QueueStatistics,
    position: QueuePosition,
}

impl ExpiringQueue {
    fn advance(&mut self, load: Workload, second: u64) {
        self.ready.extend(vec![ReadyMessage { since: second, is_moved: false }; load.live_per_second]);
        while let Some(expired) = self.ready.pop_front_if(|message| message.since + load.ttl <= second) {
            assert!(!expired.is_moved, "{load:?}: a moved message expires at {second} s");
            assert_eq!(load.consumers, 1, "{load:?}: a live message expires at {second} s");
        }
        self.job_ends.retain(|end| *end > second);
        while (self.job_ends.len() as u64) < load.consumers
            && let Some(message) = self.ready.pop_front()
        {
            self.deliveries += 1;
            self.job_ends.extend(message.is_moved.then_some(second + load.job));
        }
        let held = self.job_ends.len() as u64;
        if second.is_multiple_of(5) {
            self.statistics.handled = load.has_counters.then_some(self.deliveries - held);
            self.position.order = QueueOrder::Deliveries(load.has_counters.then_some(self.deliveries));
        }
        if second.is_multiple_of(5) || !load.is_quorum {
            self.statistics.unacknowledged = Some(held);
            self.position.ready = self.ready.len() as u64;
            self.position.held = held;
            self.position.delay = Duration::from_secs(if load.is_quorum { 6 } else { 0 });
        }
    }
}

/// Returns the number of moved messages, or `None` if the run is stopped.
fn feed(load: Workload) -> Option<u64> {
    let kind = if load.is_quorum { "quorum" } else { "classic" };
    let replay = || Replay::to(json!({"x-message-ttl": load.ttl * 1_000, kind: true}));
    let sample = |target| ProgressSample { target, retry_queues: Vec::new() };
    let mut monitor = replay().monitor();
    let mut progress = ConsumerProgress::new(sample(QueuePosition::empty()), FailureTime::default());
    let mut queue = ExpiringQueue::default();
    let mut moved = 0;
    let mut is_stopped = false;
    for second in 0..SECONDS {
        let now = Duration::from_secs(second);
        queue.advance(load, second);
        progress.record(moved, &sample(queue.position.clone()), from_epoch_seconds(second));
        if second.is_multiple_of(2) {
            monitor.replace_vhost(replay().reporting("work", queue.statistics.clone()).vhost(), now);
        }
        let depth =
            QueueDepth { ready: queue.ready.len() as u64, consumers: load.consumers, is_delayed: false };
        let run = RunDepth { moved, tried: progress.tried(), ..RunDepth::default() };
        match monitor.permit(&[("work".to_owned(), depth)].into(), run, now) {
            TargetPermit::Allows(room) if !is_stopped => {
                moved += room;
                queue.ready.extend((0..room).map(|_| ReadyMessage { since: second, is_moved: true }));
            }
            other => is_stopped |= matches!(other, TargetPermit::End(_)),
        }
    }
    (!is_stopped).then_some(moved)
}

#[rstest]
fn no_moved_message_expires_behind_a_job_of_any_length(
    #[values(10, 60)] ttl: u64,
    #[values(0, 3)] live_per_second: usize,
    #[values(false, true)] is_quorum: bool,
    #[values(false, true)] has_counters: bool,
) {
    for job in [1, 3, 15, 25, 40, 70, 200] {
        for consumers in [1, 3] {
            let load = Workload { ttl, job, consumers, live_per_second, is_quorum, has_counters };
            let moved = feed(load);
            let starves_live_messages = job > ttl && live_per_second > 0 && consumers == 1;
            assert_eq!(moved.is_none(), starves_live_messages, "{load:?}");
            assert!(moved.is_none_or(|moved| moved >= SECONDS / job / 3), "{load:?}: moved {moved:?}");
        }
    }
}
