//! The operator is killed or replaced while its collector works.

use redrive_testkit::nats::{Answer, TestMessage};
use rstest::rstest;
use serde_json::json;

use super::scene::{CONSUMER, DLQ_STREAM, NatsScene, STREAM, to_messages};
use crate::kafka_replays::scene::numbered;
use crate::kill::Process;
use crate::support::{eventually, kubectl, variable};

/// Nine of ten messages fail.
const MESSAGES_PER_ROUND: usize = 1_000;

#[rstest]
#[case::restarts("nats-kill", false, 4)]
#[case::standby("nats-standby", true, 1)]
#[tokio::test(flavor = "multi_thread")]
async fn killed_operator_loses_and_repeats_no_failure(
    #[case] purpose: &str,
    #[case] has_standby: bool,
    #[case] kills: usize,
) {
    let scene = NatsScene::new(purpose, "workqueue").await;
    let NatsScene { world, nats } = &scene;
    let election = ["--leader-elect", "--lease-name", &world.namespace];
    let start = || {
        Process::start_with(world, &variable("KUBECONFIG"), if has_standby { &election } else { &[] }, &[])
    };
    let mut leader = start();
    scene.create("orders", json!({})).await;
    world.ready("orders").await;
    let answer =
        |message: &TestMessage| if message.text().ends_with('0') { Answer::Ack } else { Answer::Nak };
    let ledger = nats.consume(STREAM, CONSUMER, answer).await;

    let failures_per_round = MESSAGES_PER_ROUND / 10 * 9;
    for round in 0..kills {
        let standby = has_standby.then(start);
        let messages = to_messages(&numbered(&format!("round-{round}"), MESSAGES_PER_ROUND));
        let (early, late) = messages.split_at(MESSAGES_PER_ROUND - 100);
        let kill = async {
            eventually("the collector has begun this round", async || {
                let count = nats.count(DLQ_STREAM).await;
                if count > (round * failures_per_round) as u64 { Ok(()) } else { Err(count.to_string()) }
            })
            .await;
            leader.kill();
        };
        tokio::join!(nats.publish(early), kill);
        println!("killed at {} dead letters", nats.count(DLQ_STREAM).await);
        nats.publish(late).await;
        leader = standby.unwrap_or_else(start);
    }

    nats.wait_for_count(STREAM, 0).await;
    scene.until_count("/collector/collected", kills * failures_per_round).await;
    let status = json!(scene.until_count("/collector/waitingAdvisories", 0).await.status);
    assert_eq!(status["collector"]["gone"], 0);
    let mut failed = ledger.failed();
    failed.dedup();
    assert_eq!(scene.dead_letters().await, failed);
    assert!(leader.stop().await.success());
    kubectl::say(&["delete", "lease", &world.namespace, "--ignore-not-found"]);
    scene.world.leave().await;
}
