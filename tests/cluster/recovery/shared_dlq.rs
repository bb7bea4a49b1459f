//! Recovery of pipelines that share a DLQ.

use lapin::types::{AMQPValue, FieldTable};
use serde_json::json;

use crate::support::amqp::{Wire, numbered};
use crate::support::replays::{DLQ, moved};
use crate::support::world::World;

/// A pipeline on an application's work queue, with `messages` dead letters in the shared DLQ.
async fn add_pipeline(world: &World, wire: &Wire, name: &str, messages: usize) {
    let queue = format!("{name}.queue");
    let route = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": DLQ});
    world.broker.put(&["queues", &world.vhost, &queue], json!({"durable": true, "arguments": route})).await;
    let mut headers = FieldTable::default();
    headers.insert("NServiceBus.FailedQ".into(), AMQPValue::LongString(queue.into()));
    let failed = numbered(0..messages).into_iter().map(|properties| properties.with_headers(headers.clone()));
    wire.publish("", DLQ, failed.collect()).await;
    let spec = json!({
        "source": {"ownership": "External", "queue": {"type": "classic"}, "exchange": null, "bindings": null},
        "retry": null, "deadLetter": {"ownership": "External", "queueType": "classic", "name": DLQ},
    });
    world.create_ready(name, spec).await;
}

#[tokio::test]
async fn two_pipelines_recover_their_own_messages_while_the_replay_of_a_third_is_paused() {
    let mut world = World::for_replays("rc-shared").await;
    world.start();
    world.broker.put(&["queues", &world.vhost, DLQ], json!({"durable": true})).await;
    let wire = Wire::open(&world).await;
    for (name, messages) in [("jobs", 30), ("mails", 30), ("orders", 300)] {
        add_pipeline(&world, &wire, name, messages).await;
    }
    world.replay("manual", json!({"pace": {"messagesPerSecond": 1}})).await;
    world.until_replay("manual", "moves", |replay| moved(replay) > 0).await;
    world.edit_replay("manual", json!({"suspend": true})).await;

    let _consumers = (wire.succeed("jobs.queue").await, wire.succeed("mails.queue").await);
    for name in ["jobs", "mails"] {
        world.edit(name, json!({"recovery": {"includeUnknownAge": true}})).await;
    }

    let by_user = moved(&world.until_phase("manual", "Paused").await).unsigned_abs();
    world.until_messages(&[(DLQ, 300 - by_user), ("orders.queue", by_user)]).await;
    for name in ["jobs", "mails"] {
        world
            .until(name, "has recovered", |pipeline| {
                let status = pipeline.recovery_status();
                status.is_some_and(|status| status.reason == "NothingToReplay" && status.replay.is_some())
            })
            .await;
    }
    assert_eq!(moved(&world.until_phase("manual", "Paused").await).unsigned_abs(), by_user);
    world.leave().await;
}
