//! The conditions in which a replay pauses or stops automatically.

use std::sync::atomic::Ordering;
use std::time::Duration;

use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_replay::settings::RunCanary;
use redrive_topology::model::QueueType;
use rstest::rstest;

use super::lab::{Setting, Start, failing_consumer, nothing_held};
use super::report::RunReport;
use crate::internal_tests::rabbitmq::replay_queues::{DLQ, WORK, empty, fill, queues};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::{Vhost, eventually, in_vhost, throughout};

/// A work queue whose rejected messages fail again to the dead-letter queue.
async fn failing_work(vhost: &Vhost) {
    vhost.queue(DLQ, QueueType::Quorum, [("x-delivery-limit", (-1i64).into())]).await;
    let arguments = [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", DLQ.into())];
    vhost.queue(WORK, QueueType::Quorum, arguments).await;
}

/// T17: the end marker keeps a replay from moving a message again after it returns to the DLQ.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_that_fails_everything_gets_each_message_once(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-fence", async |vhost| {
        failing_work(&vhost).await;
        fill(&vhost, DLQ, 1_000).await;
        let consumer = failing_consumer(&vhost).await;
        let worker = Start::all(200).go(&vhost);
        let memory = worker.memory.clone();
        let (outcome, counts) = worker.finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        assert_eq!((counts.examined, counts.replayed), (1_000, 1_000));
        assert_eq!(memory.recorded(), 1_000);
        nothing_held(&vhost, DLQ, 1_000).await;
        consumer.close(200, "OK".into()).await.unwrap();
    })
    .await;
}

/// T18: returned messages trip the circuit breaker, and a failed canary test stops the replay.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn returned_messages_pause_the_replay_and_a_failed_canary_stops_it(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "replay-breaker", async |vhost| {
        failing_work(&vhost).await;
        fill(&vhost, DLQ, 1_000).await;
        let consumer = failing_consumer(&vhost).await;
        let mut start = Start::all(50).paced(5, 10);
        let guard = &mut start.controls.guard;
        (guard.stop_on_return_percent, guard.sample, guard.min_returns) = (20, 50, 10);
        guard.canary = RunCanary { messages: 5, after: Duration::from_secs(5), tries: 1 };
        let mut worker = start.go(&vhost);
        worker.shows("a pause", |report| report.is_paused_for("failed again")).await;
        let moved = worker.counts().replayed;
        assert!(moved <= 60, "within the sample and one batch: {moved}");
        let (outcome, counts) = worker.finishes().await;
        let ReplayOutcome::Stopped(why) = outcome else { panic!("{outcome:?}") };
        assert!(why.contains("test messages failed again, after 1 test: "), "{why}");
        assert!(counts.replayed <= 65, "{counts:?}");
        nothing_held(&vhost, DLQ, 1_000).await;
        consumer.close(200, "OK".into()).await.unwrap();
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn successful_canary_resumes_the_replay(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-canary", async |vhost| {
        failing_work(&vhost).await;
        fill(&vhost, DLQ, 300).await;
        let consumer = failing_consumer(&vhost).await;
        let mut start = Start::all(50).paced(5, 5);
        let guard = &mut start.controls.guard;
        (guard.stop_on_return_percent, guard.sample, guard.min_returns) = (20, 50, 10);
        guard.canary = RunCanary { messages: 5, after: Duration::from_secs(5), tries: 3 };
        let mut worker = start.go(&vhost);
        worker.shows("a pause", |report| report.is_paused_for("failed again")).await;
        // The fix is rolled out: nothing fails any more.
        let closing = consumer.close(200, "OK".into());
        // The canary test can end before the broker confirms the close.
        let testing = worker.shows("a test", |report| report.is_testing());
        tokio::join!(closing, testing).0.unwrap();
        worker.controls.send_modify(|controls| controls.pace.per_second = 1_000);
        let (outcome, counts) = worker.finishes().await;
        assert_eq!((outcome, counts.replayed), (ReplayOutcome::Completed, 300));
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replay_waits_for_a_consumer_and_for_room_in_the_target(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-target", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 100).await;
        let mut start = Start::all(10).paced(200, 10);
        start.controls.guard.require_consumers = true;
        let mut worker = start.go(&vhost);
        let paused = |what: &'static str| move |report: &RunReport| report.is_paused_for(what);
        worker.shows("a pause", paused("no consumer")).await;
        assert_eq!(vhost.ready(WORK).await, 0);
        worker.controls.send_modify(|controls| {
            controls.guard.require_consumers = false;
            controls.guard.pause_above_target_depth = Some(30);
        });
        worker.shows("a pause", paused("more than 30")).await;
        let there = vhost.ready(WORK).await;
        assert!((31..100).contains(&there), "{there}");
        empty(&vhost, WORK).await;
        worker.controls.send_modify(|controls| controls.guard.pause_above_target_depth = None);
        let (outcome, counts) = worker.finishes().await;
        assert_eq!((outcome, counts.replayed), (ReplayOutcome::Completed, 100));
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn no_message_leaves_the_dlq_while_the_audit_trail_fails(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-audit", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 200).await;
        let start = Start::all(50);
        start.memory.fails.store(true, Ordering::SeqCst);
        let mut worker = start.go(&vhost);
        worker.shows("a pause", |report| report.is_paused_for("audit")).await;
        assert_eq!(worker.counts().replayed, 0);
        worker.memory.fails.store(false, Ordering::SeqCst);
        let memory = worker.memory.clone();
        let (outcome, counts) = worker.finishes().await;
        assert_eq!((outcome, counts.replayed), (ReplayOutcome::Completed, 200));
        assert_eq!((memory.recorded(), vhost.ready(WORK).await), (200, 200));
    })
    .await;
}

/// Tests that need exclusive use of the broker.
mod alone {
    use super::*;

    /// T25: a memory alarm on the broker pauses the replay and does not count as a failure.
    #[tokio::test(flavor = "multi_thread")]
    async fn memory_alarm_pauses_the_replay_and_is_not_a_failure() {
        in_vhost(V43, "replay-alarm", async |vhost| {
            queues(&vhost, QueueType::Quorum).await;
            fill(&vhost, DLQ, 1_000).await;
            // The rate is so low that the replay can't end before the broker raises the alarm.
            let mut worker = Start::all(100).paced(10, 10).go(&vhost);
            worker.shows("messages moved", |report| report.counts.replayed >= 10).await;
            // The watermark is restored even after a panic, because the alarm blocks every publisher on this broker.
            let mark = "set_vm_memory_high_watermark";
            let alarm = Setting::by(V43, &[mark, "absolute", "1MB"], &[mark, "absolute", "2GB"]);
            worker.shows("a pause", |report| report.is_paused_for("short of memory")).await;
            let before = vhost.ready(WORK).await;
            // Without the pause thirty messages would move. One batch may have been in flight.
            throughout(3.0, "nothing moves", async || vhost.ready(WORK).await <= before + 10).await;
            drop(alarm);
            worker.controls.send_modify(|controls| controls.pace.per_second = 100_000);
            let (outcome, counts) = worker.finishes().await;
            assert_eq!(outcome, ReplayOutcome::Completed);
            assert_eq!((counts.replayed, counts.duplicates_possible, counts.nacked), (1_000, 0, 0));
            assert_eq!(vhost.ready(WORK).await, 1_000);
        })
        .await;
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn deadline_ends_the_replay_and_requeues_held_messages(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-deadline", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 500).await;
        let mut start = Start::all(50).paced(5, 5);
        start.limits.deadline = Duration::from_secs(20);
        let (outcome, counts) = start.go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::DeadlineExceeded);
        assert!(counts.replayed > 0);
        let left = 500 - u32::try_from(counts.replayed).unwrap();
        eventually("the rest is there", async || vhost.ready(DLQ).await == left).await;
    })
    .await;
}
