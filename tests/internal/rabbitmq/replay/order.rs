//! The messages that a replay leaves in the queue keep their order.

use futures::StreamExt;
use lapin::options::{BasicConsumeOptions, BasicGetOptions};
use lapin::types::FieldTable;
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_topology::model::QueueType;
use rstest::rstest;

use super::lab::{Pick, Start, nothing_held};
use crate::internal_tests::rabbitmq::replay_queues::{DLQ, WORK, empty, fill, queues};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::{Vhost, in_vhost};

async fn odd_ones_leave(vhost: &Vhost, count: usize, window: u32) {
    fill(vhost, DLQ, count).await;
    let (outcome, counts) = Start::all(window).picking(Pick::Odd).go(vhost).finishes().await;
    assert_eq!(outcome, ReplayOutcome::Completed);
    assert_eq!((counts.examined, counts.replayed), (count as u64, count as u64 / 2));
    nothing_held(vhost, DLQ, u32::try_from(count / 2).unwrap()).await;
    assert_eq!(empty(vhost, DLQ).await, (0..count).step_by(2).collect::<Vec<_>>());
    assert_eq!(empty(vhost, WORK).await, (1..count).step_by(2).collect::<Vec<_>>());
}

/// T12: messages that a replay leaves in a classic queue keep their order.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn a_classic_queue_keeps_its_order(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-classic", async |vhost| {
        queues(&vhost, QueueType::Classic).await;
        odd_ones_leave(&vhost, 100, 500).await;
    })
    .await;
}

/// T13: messages that a replay leaves in a quorum queue keep their order.
#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test(flavor = "multi_thread")]
async fn a_quorum_queue_keeps_its_order(#[case] version: Version) {
    in_vhost(version, "replay-quorum", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        odd_ones_leave(&vhost, 100, 500).await;
    })
    .await;
}

/// Far more single acknowledgements than a channel passes to a quorum queue at a time, right before it closes.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn burst_of_single_acknowledgements_leaves_no_moved_message_behind(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "replay-burst", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        odd_ones_leave(&vhost, 2_000, 1_000).await;
    })
    .await;
}

/// T14: messages left in the queue keep their order when the replay reads it in several windows.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn queue_keeps_its_order_across_many_windows(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-windows", async |vhost| {
        for kind in [QueueType::Quorum, QueueType::Classic] {
            queues(&vhost, kind).await;
            odd_ones_leave(&vhost, 100, 20).await;
            odd_ones_leave(&vhost, 1_000, 40).await;
            vhost
                .raw(
                    "DELETE",
                    &format!(
                        "/queues/{}/{DLQ}",
                        crate::internal_tests::rabbitmq::support::encode(&vhost.name)
                    ),
                    None,
                )
                .await;
        }
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn repeated_pauses_keep_the_order(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-holds", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 400).await;
        let mut worker = Start::all(20).picking(Pick::Odd).paced(5, 5).go(&vhost);
        for moved in [5, 10, 15] {
            worker.shows("messages moved", |report| report.counts.replayed >= moved).await;
            worker.controls.send_modify(|controls| controls.pause = Some("suspended".to_owned()));
            worker.shows("a pause", |report| report.pause_reason().is_some()).await;
            let mut left = 0;
            crate::internal_tests::rabbitmq::support::eventually("nothing is held", async || {
                left = 400 - u32::try_from(worker.counts().replayed).unwrap();
                vhost.ready(DLQ).await == left
            })
            .await;
            worker.controls.send_modify(|controls| controls.pause = None);
        }
        worker.controls.send_modify(|controls| controls.pace.per_second = 1_000);
        let (outcome, counts) = worker.finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        assert_eq!((counts.examined, counts.replayed, counts.duplicates_possible), (400, 200, 0));
        nothing_held(&vhost, DLQ, 200).await;
        assert_eq!(empty(&vhost, DLQ).await, (0..400).step_by(2).collect::<Vec<_>>());
    })
    .await;
}

/// This is why a replay never uses `basic.get`: a quorum queue treats each get as a separate consumer, and requeues the
/// messages of several consumers in an unpredictable order.
#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test(flavor = "multi_thread")]
async fn requeue_keeps_the_order_after_basic_consume_but_not_after_basic_get(#[case] version: Version) {
    in_vhost(version, "replay-fetched", async |vhost| {
        const MESSAGES: u16 = 100;
        queues(&vhost, QueueType::Quorum).await;
        let sorted: Vec<usize> = (0..usize::from(MESSAGES)).collect();

        fill(&vhost, DLQ, sorted.len()).await;
        let channel = vhost.connection.create_channel().await.unwrap();
        for _ in &sorted {
            let got = channel.basic_get(DLQ.into(), BasicGetOptions { no_ack: false }).await.unwrap();
            assert!(got.is_some());
        }
        channel.close(200, "OK".into()).await.unwrap();
        vhost.wait_ready(DLQ, MESSAGES.into()).await;
        let mut fetched = empty(&vhost, DLQ).await;
        assert_ne!(fetched, sorted);
        fetched.sort_unstable();
        assert_eq!(fetched, sorted);

        fill(&vhost, DLQ, sorted.len()).await;
        let channel = vhost.connection.create_channel().await.unwrap();
        let (options, arguments) = (BasicConsumeOptions::default(), FieldTable::default());
        let mut consumer = channel.basic_consume(DLQ.into(), "".into(), options, arguments).await.unwrap();
        assert_eq!(consumer.by_ref().take(sorted.len()).count().await, sorted.len());
        channel.close(200, "OK".into()).await.unwrap();
        vhost.wait_ready(DLQ, MESSAGES.into()).await;
        assert_eq!(empty(&vhost, DLQ).await, sorted);
    })
    .await;
}
