//! Jobs that take longer than the TTL of a queue without a dead-letter exchange.

use super::*;

const SECONDS: u64 = 900;

/// Feeds consumers with a prefetch of one. Returns the longest wait of a message in seconds, and the moved messages.
fn feed(queue: &Value, job: u64, consumers: u64, has_counter: bool) -> (u64, u64) {
    let report_interval = if queue.get("quorum").is_some() { 5 } else { 1 };
    let mut monitor = Replay::to(queue.clone()).monitor();
    let mut statistics = QueueStatistics::default();
    let mut ready = Vec::new();
    let mut job_ends = Vec::new();
    let mut moved = 0;
    let mut longest_wait = 0;
    for second in 0..SECONDS {
        let now = Duration::from_secs(second);
        job_ends.retain(|end| *end > second);
        longest_wait = longest_wait.max(ready.first().map_or(0, |since| second - since));
        while (job_ends.len() as u64) < consumers && !ready.is_empty() {
            ready.remove(0);
            job_ends.push(second + job);
        }
        if second.is_multiple_of(report_interval) {
            statistics.unacknowledged = Some(job_ends.len() as u64);
        }
        if has_counter && second.is_multiple_of(5) {
            statistics.handled = Some(moved - (job_ends.len() + ready.len()) as u64);
        }
        if second.is_multiple_of(2) {
            monitor
                .replace_vhost(Replay::to(queue.clone()).reporting("work", statistics.clone()).vhost(), now);
        }
        let depth = QueueDepth { ready: ready.len() as u64, consumers, is_delayed: false };
        let run = RunDepth { moved, ..RunDepth::default() };
        if let TargetPermit::Allows(room) = monitor.permit(&[("work".to_owned(), depth)].into(), run, now) {
            moved += room;
            ready.extend((0..room).map(|_| second));
        }
    }
    (longest_wait, moved)
}

#[rstest]
fn no_message_expires_behind_a_job_of_any_length(
    #[values(json!({}), json!({"quorum": true}))] mut queue: Value,
    #[values(10, 60)] ttl: u64,
    #[values(false, true)] has_counter: bool,
) {
    queue["x-message-ttl"] = json!(ttl * 1_000);
    for job in [1, 4, 15, 40, 70, 200] {
        for consumers in [1, 3] {
            let (longest_wait, moved) = feed(&queue, job, consumers, has_counter);
            assert!(longest_wait < ttl, "{consumers} consumers, {job} s: waited {longest_wait} s");
            assert!(moved >= SECONDS / job / 2, "{consumers} consumers, {job} s: moved {moved}");
        }
    }
}
