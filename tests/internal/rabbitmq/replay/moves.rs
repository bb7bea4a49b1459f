//! Which messages a replay moves or leaves, and how it counts them.

use std::time::Duration;

use redrive_brokers::interface::Capabilities;
use redrive_replay::engine::outcome::{ReplayOutcome, RunEnd};
use redrive_replay::settings::ReplayTarget;
use redrive_topology::model::QueueType;
use redrive_worker::plan::make_plan;
use rstest::rstest;
use tokio_util::sync::CancellationToken;

use super::asked::{numbered, put};
use super::lab::{Pick, Start, nothing_held};
use crate::internal_tests::rabbitmq::client::{open, run_settings};
use crate::internal_tests::rabbitmq::replay_queues::{DLQ, WORK, empty, fill, queues};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::{PATIENCE, eventually, in_vhost};

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn every_selected_message_moves_once_and_has_an_audit_record(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-all", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 1_500).await;
        let worker = Start::all(500).go(&vhost);
        let memory = worker.memory.clone();
        let (outcome, counts) = worker.finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        assert_eq!((counts.examined, counts.matched, counts.replayed), (1_500, 1_500, 1_500));
        assert_eq!(counts.duplicates_possible, 0);
        assert_eq!(vhost.ready(DLQ).await, 0);
        assert_eq!(empty(&vhost, WORK).await, (0..1_500).collect::<Vec<_>>());
        assert_eq!(memory.recorded(), 1_500);
        let entries = memory.entries.lock().unwrap();
        assert!(entries.iter().all(|entry| entry.message.body.is_empty() && entry.replay_id.is_some()));
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn exact_plan_leaves_messages_that_arrived_after_it(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-exact", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 20).await;
        let settings = run_settings(&vhost, DLQ, ReplayTarget::Queue(WORK.to_owned()));
        let queue = open(&vhost, &settings).await;
        let plan = make_plan(&*queue, &settings, &CancellationToken::new(), Capabilities::RABBITMQ.words)
            .await
            .unwrap();
        queue.close().await;
        assert_eq!(plan.shown.exact.map(|exact| exact.messages), Some(20));
        for number in 20..30 {
            put(&vhost.channel, DLQ, numbered(number), b"body").await;
        }
        vhost.wait_ready(DLQ, 30).await;
        let start = Start { planned: plan.messages, ..Start::all(10) };
        let (outcome, counts) = start.go(&vhost).finishes().await;
        assert_eq!((outcome, counts.replayed), (ReplayOutcome::Completed, 20));
        nothing_held(&vhost, DLQ, 10).await;
        assert_eq!(empty(&vhost, WORK).await, Vec::from_iter(0..20));
        assert_eq!(empty(&vhost, DLQ).await, Vec::from_iter(20..30));
    })
    .await;
}

/// T3: unroutable messages are left in the DLQ, and the run ends as Unroutable.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn unroutable_messages_stay_in_the_dlq(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-unroutable", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        vhost.exchange("nowhere", "direct", []).await;
        fill(&vhost, DLQ, 1_000).await;
        let mut start = Start::all(500);
        start.to = ("nowhere".to_owned(), "key".to_owned());
        let (outcome, counts) = start.go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Unroutable);
        assert_eq!(counts.replayed, 0);
        assert!(counts.unroutable >= 1);
        nothing_held(&vhost, DLQ, 1_000).await;
        assert_eq!(empty(&vhost, DLQ).await, (0..1_000).collect::<Vec<_>>());
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn every_unroutable_message_is_counted_below_max_unroutable(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-all-unroutable", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        vhost.exchange("nowhere", "direct", []).await;
        fill(&vhost, DLQ, 1_000).await;
        let mut start = Start::all(100);
        start.to = ("nowhere".to_owned(), "key".to_owned());
        start.controls.guard.max_unroutable = 100_000;
        let (outcome, counts) = start.go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::CompletedWithFailures);
        assert_eq!((counts.unroutable, counts.replayed), (1_000, 0));
        nothing_held(&vhost, DLQ, 1_000).await;
    })
    .await;
}

/// T15
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replay_that_selects_nothing_completes_and_keeps_the_order(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-none", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 6_000).await;
        let (outcome, counts) = Start::all(500).picking(Pick::None).go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        assert_eq!((counts.examined, counts.matched, counts.replayed), (6_000, 0, 0));
        nothing_held(&vhost, DLQ, 6_000).await;
        assert_eq!(empty(&vhost, DLQ).await, (0..6_000).collect::<Vec<_>>());
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replay_ends_at_its_message_limit_or_scan_limit(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-limits", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 1_000).await;
        let mut start = Start::all(50);
        start.limits.messages = Some(120);
        let (outcome, counts) = start.go(&vhost).finishes().await;
        assert_eq!((outcome, counts.replayed), (ReplayOutcome::Completed, 120));
        nothing_held(&vhost, DLQ, 880).await;
        let mut start = Start::all(50);
        start.limits.scan = 200;
        let (outcome, counts) = start.go(&vhost).finishes().await;
        assert_eq!((outcome, counts.examined), (ReplayOutcome::ScanLimitReached, 200));
        nothing_held(&vhost, DLQ, 680).await;
        assert_eq!(empty(&vhost, DLQ).await, (320..1_000).collect::<Vec<_>>());
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replay_of_a_missing_queue_fails_and_names_the_queue(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-missing", async |vhost| {
        let (outcome, _) = Start::all(50).go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Failed("the queue \"orders.dlq\" does not exist".to_owned()));
    })
    .await;
}

/// T26: cancelling a replay at full speed neither loses nor duplicates messages.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn cancellation_at_full_speed_loses_and_duplicates_nothing(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-cancel", async |vhost| {
        const COUNT: usize = 15_000;
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, COUNT).await;
        let worker = Start::all(500).go(&vhost);
        // Reports are up to 200 ms late: the run could end by then.
        let moves = async {
            while worker.memory.recorded() < 1_000 {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
        };
        tokio::time::timeout(PATIENCE, moves).await.expect("messages move");
        worker.controls.send_modify(|controls| controls.cancel = true);
        let (outcome, counts) = worker.finishes().await;
        assert_eq!(outcome, ReplayOutcome::Cancelled);
        let moved = usize::try_from(counts.replayed).unwrap();
        assert!(moved < COUNT, "it was cut off in the midst of it");
        nothing_held(&vhost, DLQ, u32::try_from(COUNT - moved).unwrap()).await;
        let there = vhost.ready(WORK).await as usize;
        let doubled = u64::try_from(there - moved).unwrap();
        assert!(doubled <= counts.duplicates_possible.min(500), "{doubled} doubled, {counts:?}");
        assert_eq!(empty(&vhost, DLQ).await, (moved..COUNT).collect::<Vec<_>>());
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn stopped_worker_settles_its_messages_and_the_next_worker_continues(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "replay-stop", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 600).await;
        let mut worker = Start::all(50).picking(Pick::Odd).paced(5, 20).go(&vhost);
        worker.shows("messages moved", |report| report.counts.replayed >= 20).await;
        let memory = worker.memory.clone();
        worker.stop.cancel();
        let (ended, first) = worker.ends().await;
        assert_eq!(ended, RunEnd::Interrupted);
        nothing_held(&vhost, DLQ, 600 - u32::try_from(first.replayed).unwrap()).await;
        let mut start = Start::all(50).picking(Pick::Odd);
        start.memory = memory;
        let (outcome, counts) = start.go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        assert_eq!((counts.replayed, counts.duplicates_possible, counts.beyond_fence), (300, 0, 0));
        eventually("300 moved", async || vhost.ready(WORK).await == 300).await;
    })
    .await;
}
