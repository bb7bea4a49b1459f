//! Replays that move in rounds, and readers between the rounds.

use std::ops::Range;

use futures::StreamExt;
use kube::ResourceExt;
use kube::api::ListParams;
use lapin::BasicProperties;
use lapin::options::{BasicAckOptions, BasicRejectOptions};
use lapin::types::{AMQPValue, FieldTable};
use serde_json::json;

use crate::inspect::run;
use crate::support::amqp::{Wire, header, id, numbered};
use crate::support::eventually;
use crate::support::replays::{DLQ, SOURCE, moved};
use crate::support::world::World;

fn failed_with(error_type: &str, numbers: Range<usize>) -> Vec<BasicProperties> {
    let mut headers = FieldTable::default();
    headers.insert("x-error-type".into(), AMQPValue::LongString(error_type.into()));
    numbered(numbers).into_iter().map(|properties| properties.with_headers(headers.clone())).collect()
}

#[tokio::test]
async fn adaptive_replay_moves_the_fixed_cause_and_only_tests_the_failing_cause() {
    let world = World::with_dead_letters("ra-causes", json!({}), 0).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, [failed_with("InvalidOrder", 0..30), failed_with("Timeout", 30..70)].concat())
        .await;
    let mut deliveries = wire.deliveries(SOURCE).await;
    tokio::spawn(async move {
        while let Some(Ok(delivery)) = deliveries.next().await {
            match id(&delivery).parse::<usize>().unwrap() {
                ..30 => delivery.reject(BasicRejectOptions { requeue: false }).await.unwrap(),
                _ => delivery.ack(BasicAckOptions::default()).await.unwrap(),
            };
        }
    });

    world.replay("r", json!({"adaptivePace": true, "pace": {"messagesPerSecond": 100}})).await;
    let ended = world.until_phase("r", "Stopped").await;
    let summary = ended.summary().unwrap();
    assert_eq!((summary.replayed, summary.returned, summary.stayed), (45, Some(5), Some(25)), "{summary:?}");
    world.until_messages(&[(DLQ, 30), (SOURCE, 0)]).await;
    let left = wire.drain(DLQ).await;
    assert_eq!(left.iter().filter_map(|message| header(message, "x-redrive-replay-count")).count(), 5);
    world.leave().await;
}

#[tokio::test]
async fn automatic_replay_of_identical_messages_warns_in_its_result() {
    let world = World::with_dead_letters("ra-identical", json!({}), 0).await;
    let wire = Wire::open(&world).await;
    for _ in 0..2 {
        wire.publish("", DLQ, numbered(0..1)).await;
    }
    let _consumer = wire.succeed(SOURCE).await;

    world.edit("orders", json!({"recovery": {"includeUnknownAge": true}})).await;

    let result = eventually("an automatic replay has ended", async || {
        let replays = world.replays().list(&ListParams::default()).await.unwrap();
        replays.iter().find_map(|replay| replay.summary().cloned()).ok_or_else(String::new)
    })
    .await;
    assert!(result.replayed == 2 && result.message.contains("the same replay id"), "{result:?}");
    world.leave().await;
}

#[tokio::test]
async fn automatic_replay_continues_after_reads_and_unstarted_plans() {
    let world =
        World::with_dead_letters("ra-readers", json!({"allowBody": true, "requireApproval": true}), 0).await;
    let wire = Wire::open(&world).await;
    wire.publish("", DLQ, numbered(0..600)).await;
    let _consumer = wire.succeed(SOURCE).await;
    let rule = json!({"includeUnknownAge": true, "pace": {"messagesPerSecond": 1}});
    world.edit("orders", json!({"recovery": rule})).await;
    let automatic = eventually("an automatic replay has passed its test", async || {
        let replays = world.replays().list(&ListParams::default()).await.unwrap();
        let moving = replays.iter().find(|replay| moved(replay) > 5).map(ResourceExt::name_any);
        moving.ok_or_else(|| format!("{:?}", replays.iter().map(moved).max()))
    })
    .await;

    for command in ["inspect", "export"] {
        let (code, out, err) = run(&[command, "orders", "--namespace", &world.namespace], &[]).await;
        assert!(code == 0 && !out.is_empty(), "{command}: {err}");
    }
    world.replay("dry-run", json!({"dryRun": true})).await;
    world.replay("unapproved", json!({})).await;
    world.until_phase("dry-run", "Completed").await;
    world.until_phase("unapproved", "AwaitingApproval").await;

    let before = moved(&world.replays().get(&automatic).await.unwrap());
    let after = world
        .until_replay(&automatic, "continues", |replay| moved(replay) > before || replay.spec.cancel)
        .await;
    assert!(!after.spec.cancel);
    world.leave().await;
}
