//! The work queue is recreated while a node with one of its replicas is down.

use std::time::Duration;

use serde_json::json;

use crate::outages::parts::alone;
use crate::support::broker::Broker;
use crate::support::steadily;
use crate::support::world::{World, message};
use crate::trio::Trio;

/// Otherwise RabbitMQ may accept a consumer that resubscribes meanwhile, and never deliver to it.
#[tokio::test(flavor = "multi_thread")]
async fn the_work_queue_is_deleted_only_when_all_its_nodes_are_up() {
    let _alone = alone();
    let trio = Trio::start("anew", "43").await;
    let nodes: Vec<Broker> = trio.uris.iter().map(|(http, amqp)| Broker::at(http, amqp)).collect();
    let mut world = World::at(nodes[0].clone(), "recreation").await;
    world.start();
    world.create_ready("orders", json!({"retry": {"delays": ["1s"]}})).await;
    world.broker.fill(&world.vhost, "orders.queue", 3).await;
    let declared = || async { world.broker.queue(&world.vhost, "orders.queue").await["arguments"].clone() };
    let before = declared().await;
    trio.kill(3).await;
    world.edit("orders", json!({"settings": {"arguments": {}}})).await;
    let waits = world
        .until("orders", "asks for consent", |pipeline| {
            pipeline.status.as_ref().unwrap().pending_plan.is_some()
        })
        .await;
    let hash = waits.status.unwrap().pending_plan.unwrap().hash;
    world.patch("orders", json!({"metadata": {"annotations": {"redrive.dev/allow-recreate": hash}}})).await;
    let text = "orders.queue is recreated when trio3";
    world.until("orders", "names the node", |pipeline| message(pipeline, "Ready").contains(text)).await;
    steadily("it is not deleted", Duration::from_secs(5), async || {
        let now = declared().await;
        if now == before { Ok(()) } else { Err(now.to_string()) }
    })
    .await;
    trio.start_again(3).await;
    world.ready("orders").await;
    assert_ne!(declared().await, before);
    assert_eq!(world.broker.totals(&world.vhost, "orders.queue").await["messages"], 3);
    world.leave().await;
}
