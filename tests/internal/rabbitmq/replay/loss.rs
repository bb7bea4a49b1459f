//! Killed workers, lost connections and consumer timeouts.

use std::collections::BTreeSet;
use std::time::Duration;

use redrive_brokers::interface::BrokerError;
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_topology::model::QueueType;
use redrive_topology::names::replay_lock;
use rstest::rstest;
use serde_json::Value;

use super::lab::{Pick, Setting, Start, consumer_timeouts, nothing_held};
use crate::internal_tests::rabbitmq::replay_queues::{DLQ, WORK, empty, fill, queues};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::{Vhost, encode, eventually, in_vhost};

/// T2
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn messages_survive_a_worker_that_dies_while_it_holds_them(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-dies", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 100).await;
        let mut worker = Start::all(100).picking(Pick::Odd).paced(1, 10).go(&vhost);
        worker.shows("messages moved", |report| report.counts.replayed >= 10).await;
        let memory = worker.dies().await;
        let there = async || vhost.ready(DLQ).await + vhost.ready(WORK).await;
        eventually("all come back", async || there().await >= 100).await;
        // The broker requeues when the channels end, and deletes the lock only after their connection.
        let lock = format!("/queues/{}/{}", encode(&vhost.name), encode(&replay_lock(DLQ)));
        eventually("the lock is free", async || vhost.raw("GET", &lock, None).await.0 == 404).await;

        let mut start = Start::all(100).picking(Pick::Odd);
        start.memory = memory;
        let (outcome, counts) = start.go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        nothing_held(&vhost, DLQ, 50).await;
        let moved = empty(&vhost, WORK).await;
        let distinct: BTreeSet<_> = moved.iter().copied().collect();
        assert_eq!(distinct, (1..100).step_by(2).collect());
        let doubled = (moved.len() - distinct.len()) as u64;
        assert!(doubled <= counts.duplicates_possible && doubled <= 100, "{doubled} doubled, {counts:?}");
        assert_eq!(empty(&vhost, DLQ).await, (0..100).step_by(2).collect::<Vec<_>>());
    })
    .await;
}

async fn close_connections(vhost: &Vhost, name: &str) -> usize {
    let (_, body) = vhost.raw("GET", &format!("/vhosts/{}/connections", encode(&vhost.name)), None).await;
    let connections: Vec<Value> = serde_json::from_str(&body).unwrap_or_default();
    let mut closed = 0;
    for connection in connections {
        if connection["client_properties"]["connection_name"] == name {
            let id = encode(connection["name"].as_str().unwrap());
            closed += usize::from(vhost.raw("DELETE", &format!("/connections/{id}"), None).await.0 == 204);
        }
    }
    closed
}

async fn survives_the_loss_of(version: Version, connection: &str) {
    in_vhost(version, "replay-lost", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 1_000).await;
        // The replay must last until the broker lists the connection, which takes seconds.
        let mut worker = Start::all(100).paced(5, 50).go(&vhost);
        worker.shows("messages moved", |report| report.counts.replayed >= 20).await;
        eventually("the connection is listed and closed", async || {
            close_connections(&vhost, connection).await > 0
        })
        .await;
        worker.controls.send_modify(|controls| controls.pace.per_second = 100_000);
        let (outcome, counts) = worker.finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        nothing_held(&vhost, DLQ, 0).await;
        let moved = empty(&vhost, WORK).await;
        let distinct: BTreeSet<_> = moved.iter().copied().collect();
        assert_eq!(distinct.len(), 1_000, "none is lost");
        let doubled = (moved.len() - distinct.len()) as u64;
        assert!(doubled <= counts.duplicates_possible, "{doubled} doubled, {counts:?}");
        assert!(counts.duplicates_possible <= 100, "one window: {counts:?}");
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replay_survives_the_loss_of_its_reading_connection(#[values(V43, V40)] version: Version) {
    survives_the_loss_of(version, "redrive replay: reads").await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replay_survives_the_loss_of_its_publishing_connection(#[values(V43, V40)] version: Version) {
    survives_the_loss_of(version, "redrive replay: publishes").await;
}

/// Declares a DLQ with a consumer timeout of three seconds. 4.0 checks for timeouts once a minute by default, so its
/// interval is shortened until the result is dropped.
async fn impatient(vhost: &Vhost) -> Option<Setting> {
    let sooner = (vhost.version == V40).then(|| {
        let set = |millis| format!("application:set_env(rabbit, channel_tick_interval, {millis}).");
        Setting::change(vhost.version, &set(500), &set(60_000))
    });
    let arguments = [("x-delivery-limit", (-1i64).into()), ("x-consumer-timeout", 3_000i64.into())];
    vhost.queue(DLQ, QueueType::Quorum, arguments).await;
    vhost.queue(WORK, QueueType::Quorum, []).await;
    sooner
}

/// T28: after a consumer timeout the replay reopens the queue and counts no message twice.
#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_that_times_out_is_reopened_and_nothing_counts_twice(#[case] version: Version) {
    in_vhost(version, "replay-timeout", async |vhost| {
        let sooner = impatient(&vhost).await;
        fill(&vhost, DLQ, 60).await;
        // At this rate the last message would be held for 30 seconds, ten times the consumer timeout.
        let mut start = Start::all(100).picking(Pick::Odd).paced(1, 1);
        start.own_consumer_timeout = Some(Duration::from_secs(3));
        let mut worker = start.go(&vhost);
        eventually("the broker takes back what is held", async || consumer_timeouts(&vhost) > 0).await;
        let moved = worker.counts().replayed;
        assert!(moved < 30, "in the midst of it");
        worker.shows("more moved", |report| report.counts.replayed > moved).await;
        worker.controls.send_modify(|controls| controls.pace.per_second = 1_000);
        let (outcome, counts) = worker.finishes().await;
        drop(sooner);
        assert_eq!(outcome, ReplayOutcome::Completed);
        assert_eq!((counts.examined, counts.matched), (60, 30));
        // An acknowledgement that was in flight at the timeout counts as a possible duplicate.
        assert!(counts.replayed <= 30 && counts.replayed + counts.duplicates_possible >= 30, "{counts:?}");
        nothing_held(&vhost, DLQ, 30).await;
        let moved = empty(&vhost, WORK).await;
        let distinct: BTreeSet<_> = moved.iter().copied().collect();
        assert_eq!(distinct, (1..60).step_by(2).collect());
        assert!((moved.len() - distinct.len()) as u64 <= counts.duplicates_possible, "{counts:?}");
        assert_eq!(empty(&vhost, DLQ).await, (0..60).step_by(2).collect::<Vec<_>>());
    })
    .await;
}

#[tokio::test(flavor = "multi_thread")]
async fn a_consumer_that_sets_its_own_timeout_is_not_cut_off() {
    in_vhost(V43, "replay-own-timeout", async |vhost| {
        let _ = impatient(&vhost).await;
        fill(&vhost, DLQ, 40).await;
        let (outcome, counts) = Start::all(100).paced(5, 10).go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        assert_eq!((counts.replayed, counts.duplicates_possible, counts.beyond_fence), (40, 0, 0));
        assert_eq!(empty(&vhost, WORK).await, (0..40).collect::<Vec<_>>());
        assert_eq!(consumer_timeouts(&vhost), 0);
    })
    .await;
}

/// T28: a consumer can't set its own timeout on 4.0 or on a classic queue.
#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test(flavor = "multi_thread")]
async fn replay_requeues_held_messages_before_a_fixed_consumer_timeout(#[case] version: Version) {
    in_vhost(version, "replay-renewal", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 60).await;
        let mut start = Start::all(100).picking(Pick::Odd).paced(5, 10);
        start.limits.consumer_timeout = Some(Duration::from_secs(4));
        let memory = start.memory.clone();
        let (outcome, counts) = start.go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        assert_eq!((counts.examined, counts.matched, counts.replayed), (60, 30, 30));
        assert_eq!((counts.duplicates_possible, counts.beyond_fence), (0, 0));
        // The run takes six seconds, so it releases all held messages at least twice, and once more at the end.
        let settled = memory.checkpoints.lock().unwrap().iter().filter(|kept| kept.under_way == 0).count();
        assert!(settled >= 3, "{settled}");
        nothing_held(&vhost, DLQ, 30).await;
        assert_eq!(empty(&vhost, DLQ).await, (0..60).step_by(2).collect::<Vec<_>>());
        assert_eq!(empty(&vhost, WORK).await, (1..60).step_by(2).collect::<Vec<_>>());
    })
    .await;
}

/// T36
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn a_second_replay_of_the_same_queue_is_refused(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-lock", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        fill(&vhost, DLQ, 100).await;
        let mut first = Start::all(10).paced(1, 10).go(&vhost);
        first.shows("a fence", |report| report.fence.is_some()).await;
        let refused = Start::all(10).go(&vhost).task.await.unwrap();
        assert!(matches!(refused, Err(BrokerError::InUse { .. })), "{refused:?}");
        first.controls.send_modify(|controls| controls.cancel = true);
        assert_eq!(first.finishes().await.0, ReplayOutcome::Cancelled);
        let (outcome, _) = Start::all(10).go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed, "the lock is free again");
    })
    .await;
}
