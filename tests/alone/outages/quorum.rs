//! Queues that lose their nodes in a real RabbitMQ cluster.
//!
//! The broker omits such a queue from the list that has the counts, and reports zero messages when the queue is read
//! individually. The queue is neither lost nor empty.

use std::time::Duration;

use redrive_resources::CleanupStage;
use redrive_testkit::full::full;
use serde_json::json;

use crate::outages::parts::alone;
use crate::support::broker::Broker;
use crate::support::steadily;
use crate::support::world::{World, describe, inventory, message, verdict};
use crate::trio::Trio;

/// The work queue and the retry queue are on all nodes, and the DLQ only on the third.
fn lonely(policy: &str) -> serde_json::Value {
    json!({
        "source": {"queue": {"groupSize": 3}},
        "retry": {"delays": ["1s"], "groupSize": 3},
        "deadLetter": {"groupSize": 1},
        "deletionPolicy": policy,
    })
}

/// GitOps tools fail a rollout at `Stalled`, and users follow advice to delete.
async fn until_it_waits_for_nodes(world: &World) {
    let pipeline = world.until_reason("orders", "Blocked").await;
    let text = message(&pipeline, "Ready");
    assert!(text.contains("queue orders.queue.dlq") && text.contains(r#"start the node "trio3"#), "{text}");
    assert!(!text.contains("delete"), "{text}");
    assert!(!verdict(&pipeline, "Stalled").starts_with("True"), "{}", describe(&pipeline));
}

/// Checks that the operator reports a queue that is down and writes nothing. `proof` is the number of seconds for which
/// the deletion must stay blocked after a node has restarted.
async fn check_left_alone(version: &str, proof: u64) {
    let _alone = alone();
    let trio = Trio::start("outage", version).await;
    let nodes: Vec<Broker> = trio.uris.iter().map(|(http, amqp)| Broker::at(http, amqp)).collect();
    let mut world = World::at(nodes[2].clone(), &format!("quorum{version}")).await;
    world.settings.release_after = Duration::from_secs(600);
    world.start();
    for (name, policy) in [("orders", "DeleteIfEmpty"), ("carts", "Delete")] {
        world.create_ready(name, lonely(policy)).await;
    }
    world.broker.fill(&world.vhost, "orders.queue.dlq", 3).await;
    let recorded = inventory(&world.get("orders").await, "Created");

    // The test and the operator use the first node from here on.
    world.proxy.lead_to(&nodes[0].address);
    world.broker = nodes[0].clone();
    world.write_secret(&world.secret()).await;
    trio.kill(3).await;
    until_it_waits_for_nodes(&world).await;
    world.proxy.forget();
    steadily("the queue is left alone", Duration::from_secs(4), async || {
        let writes = world.proxy.writes();
        if writes.is_empty() { Ok(()) } else { Err(format!("{writes:#?}")) }
    })
    .await;
    let pipeline = world.get("orders").await;
    assert_eq!(inventory(&pipeline, "Created"), recorded);
    assert_eq!(pipeline.status.as_ref().unwrap().drift, None, "it is not lost: {}", describe(&pipeline));

    // The DLQ's count is unknown, so it is not treated as empty. The deletion reports why it waits.
    world.delete("orders").await;
    let pipeline = world.until_reason_of_deletion("QueueNotEmpty").await;
    let text = message(&pipeline, "Ready");
    assert!(text.contains("orders.queue.dlq can't be proven empty"), "{}", describe(&pipeline));
    assert_eq!(verdict(&pipeline, "Reconciling"), "True QueueNotEmpty");
    // With deletionPolicy Delete, the deletion finishes although the DLQ may hold messages.
    world.delete("carts").await;
    world.until_gone("carts").await;

    // Requests still end when the cluster has lost its majority. RabbitMQ 4.0 pauses its last node.
    trio.kill(2).await;
    world
        .until("orders", "tells what is out of reach", |pipeline| {
            let text = message(pipeline, "Ready");
            text.contains("can't be reached") || text.contains("orders.queue can't be proven empty")
        })
        .await;
    trio.start_again(2).await;
    // Nodes that started without the third one may not even list the DLQ's ownership marker.
    steadily("it waits for the DLQ", Duration::from_secs(proof), async || {
        let found = world.pipelines().get("orders").await.map_err(|error| error.to_string())?;
        let stage = found.status.as_ref().and_then(|status| status.cleanup.as_ref());
        match stage.map(|cleanup| cleanup.stage) {
            Some(CleanupStage::Proving | CleanupStage::Waiting) => Ok(()),
            _ => Err(describe(&found)),
        }
    })
    .await;

    // The third node returns, and the DLQ still has its messages.
    trio.start_again(3).await;
    world
        .until("orders", "tells the messages", |pipeline| {
            message(pipeline, "Ready").contains("orders.queue.dlq holds 3 messages")
        })
        .await;
    world.leave().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_queue_that_has_lost_its_nodes_is_neither_lost_nor_empty() {
    check_left_alone("43", 5).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_queue_that_has_lost_its_nodes_is_neither_lost_nor_empty_on_4_0() {
    if full("a cluster of 4.0 that loses nodes") {
        // Longer than the two reads that would prove all other queues empty.
        check_left_alone("40", 30).await;
    }
}
