//! The third node of a RabbitMQ cluster dies at a chosen moment of a replay, whose connections lead to the first.

use futures::StreamExt;
use redrive_resources::DlqReplay;
use serde_json::{Value, json};

use crate::outages::parts::alone;
use crate::support::amqp::{Wire, numbered};
use crate::support::broker::Broker;
use crate::support::replays::{DLQ, moved, text_of};
use crate::support::world::World;
use crate::trio::Trio;

const MESSAGES: usize = 40;

/// Keeps the DLQ's leader from applying commands. Its followers notice nothing while its node runs.
const SUSPEND_DLQ: &str = r#"[_] = [sys:suspend(Name) || {Name, leader, _} <- ets:tab2list(ra_state),
    string:find(atom_to_list(Name), "dlq") =/= nomatch]."#;

/// The third node leads the DLQ. The classic queue `other` is on the first, and dead-letters to `failed` on the third.
async fn prepare(trio: &Trio, purpose: &str) -> World {
    let nodes: Vec<Broker> = trio.uris.iter().map(|(http, amqp)| Broker::at(http, amqp)).collect();
    let mut world = World::for_replays_at(nodes[0].clone(), purpose).await;
    world.proxy.lead_to(&nodes[2].address);
    world.start();
    let spec = json!({"deadLetter": {"groupSize": 3}, "replayPolicy": {"allowedTargets": ["Queue"]}});
    world.create_ready("orders", spec).await;
    world.proxy.lead_to(&nodes[0].address);
    let route = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "failed"});
    nodes[0].put(&["queues", &world.vhost, "other"], json!({"durable": true, "arguments": route})).await;
    nodes[2].put(&["queues", &world.vhost, "failed"], json!({"durable": true})).await;
    Wire::open(&world).await.publish("", DLQ, numbered(0..MESSAGES)).await;
    world
}

fn to_other(pace: &Value) -> Value {
    json!({"to": {"queue": {"name": "other"}}, "pace": pace})
}

fn has_ended(replay: &DlqReplay) -> bool {
    json!(replay.status)["progress"]["outcome"].is_object()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn acknowledgements_reach_the_next_leader_if_the_leader_dies_as_a_replay_ends() {
    let _alone = alone();
    let trio = Trio::start("stopped", "43").await;
    let world = prepare(&trio, "last-acks").await;
    let wire = Wire::open(&world).await;
    let mut deliveries = wire.deliveries("other").await;
    world.replay("r", to_other(&json!({"messagesPerSecond": 4}))).await;
    for number in 0..MESSAGES {
        deliveries.next().await.unwrap().unwrap().acker.ack(Default::default()).await.unwrap();
        if number == 0 {
            trio.evaluate(3, SUSPEND_DLQ).await;
        }
    }
    trio.kill(3).await;

    let ended = world.until_replay("r", "has ended", has_ended).await;
    let progress = ended.status.unwrap().progress.unwrap();
    assert_eq!((progress.replayed, progress.duplicates_possible), (40, 0), "{progress:?}");
    assert_eq!(wire.ready(DLQ).await, 0);
    trio.start_again(3).await;
    world.leave().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stopped_node_on_the_failure_route_pauses_a_replay_and_appears_in_its_result() {
    let _alone = alone();
    let trio = Trio::start("stopped", "43").await;
    let world = prepare(&trio, "route-down").await;
    let _consumer = Wire::open(&world).await.succeed("other").await;
    let slowly = json!({"messagesPerSecond": 100, "batch": 2, "pauseBetweenBatches": "10m"});
    world.replay("r", to_other(&slowly)).await;
    world.until_replay("r", "has moved a batch", |replay| moved(replay) == 2).await;

    trio.kill(3).await;
    let names_node = |replay: &DlqReplay| {
        let phase = replay.describe_phase();
        phase.contains(r#""failed", because its node "trio3"#) && phase.contains("start that node")
    };
    world.until_replay("r", "names the node", names_node).await;
    trio.start_again(3).await;
    world.edit_replay("r", json!({"pace": {"batch": 100, "pauseBetweenBatches": "1ms"}})).await;

    let ended = world.until_phase("r", "CompletedWithFailures").await;
    let text = text_of(&ended, "Succeeded");
    assert!(text.contains(r#"failures may have been dropped while "failed" was down"#), "{text}");
    assert_eq!(moved(&ended), 40);
    world.leave().await;
}
