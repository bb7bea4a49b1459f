//! A broker that wrongly reports a missing vhost, and a connection limit that prevents proving queues empty.

use serde_json::json;

use crate::deletion::{deletion, nothing_is_left};
use crate::support::eventually;
use crate::support::proxy::{Action, Request};
use crate::support::world::{World, describe, inventory, message, verdict};

/// The broker's response to a list request for a missing vhost.
const NO_VHOST: &str = r#"{"error":"Object Not Found","reason":"Not Found"}"#;

fn no_vhost() -> Action {
    Action::Answer(404, "Content-Type: application/json", NO_VHOST)
}

/// Whether a request asks for something in this vhost.
fn is_in(vhost: &str) -> impl Fn(&Request) -> bool + Send + 'static {
    let segment = format!("/{vhost}");
    move |request| !request.is_write() && request.path.contains(&segment)
}

/// The request that distinguishes a missing vhost from a missing object.
fn asks_for_the_vhost(request: &Request) -> bool {
    request.path.contains("/amq.direct")
}

#[tokio::test]
async fn transient_vhost_not_found_keeps_the_inventory() {
    let mut world = World::new("doubt").await;
    world.start();
    let before = world.create_ready("orders", json!({})).await;
    world.proxy.forget();
    let concerns = is_in(&world.vhost);
    world.proxy.rule(move |request| if concerns(request) { no_vhost() } else { Action::Pass });
    let pipeline = world.until_reason("orders", "VhostNotFound").await;
    assert_eq!(inventory(&pipeline, "Created"), inventory(&before, "Created"));
    world.proxy.heal();
    let pipeline = world.ready("orders").await;
    assert_eq!(inventory(&pipeline, "Created"), inventory(&before, "Created"));
    assert!(pipeline.status.unwrap().drift.is_none());
    assert!(world.proxy.writes().is_empty(), "nothing was missing: {:#?}", world.proxy.writes());
    world.leave().await;
}

#[tokio::test]
async fn deletion_checks_again_after_one_vhost_not_found() {
    let mut world = World::new("once").await;
    world.start();
    world.create_ready("orders", deletion("Delete")).await;
    // The operator is stopped so that the deletion sends the first request.
    world.stop().await;
    world.proxy.forget();
    // All requests of the first read get a 404. The next read is forwarded.
    let (concerns, mut is_over) = (is_in(&world.vhost), false);
    world.proxy.rule(move |request| {
        if is_over || !concerns(request) {
            return Action::Pass;
        }
        is_over = asks_for_the_vhost(request);
        no_vhost()
    });
    world.delete("orders").await;
    world.start();
    world.until_gone("orders").await;
    let answers: Vec<u16> =
        world.proxy.seen().into_iter().filter(asks_for_the_vhost).filter_map(|seen| seen.answer).collect();
    assert_eq!(answers, [404, 200], "it looked twice");
    // If the operator had trusted the first response, all objects would still exist.
    nothing_is_left(&world).await;
    world.assert_no_event("orders", "Orphaned").await;
    world.leave().await;
}

#[tokio::test]
async fn connection_limit_that_blocks_a_deletion_is_reported() {
    let mut world = World::new("connections").await;
    world.broker.put(&["vhost-limits", &world.vhost, "max-connections"], json!({"value": 0})).await;
    world.start();
    world.create_ready("orders", deletion("DeleteIfEmpty")).await;
    let contents = world.broker.contents(&world.vhost).await;
    world.delete("orders").await;
    let pipeline = world.until_reason_of_deletion("Blocked").await;
    assert!(message(&pipeline, "Ready").contains("connection limit"), "{}", describe(&pipeline));
    assert_eq!(verdict(&pipeline, "Reconciling"), "True Blocked");
    assert_eq!(world.broker.contents(&world.vhost).await, contents, "nothing goes without a proof");
    world.broker.delete(&["vhost-limits", &world.vhost, "max-connections"]).await;
    world.until_gone("orders").await;
    nothing_is_left(&world).await;
    world.leave().await;
}

#[tokio::test]
async fn old_retry_queue_is_kept_while_a_connection_limit_prevents_the_proof() {
    let mut world = World::new("oldqueue").await;
    world.broker.put(&["vhost-limits", &world.vhost, "max-connections"], json!({"value": 0})).await;
    world.start();
    world.create_ready("orders", json!({"retry": {"delays": ["1s"]}})).await;
    world.edit("orders", json!({"retry": {"delays": ["2s"]}})).await;
    let pipeline = world
        .until("orders", "keeps both generations", |pipeline| verdict(pipeline, "Ready") == "True Migrating")
        .await;
    assert!(message(&pipeline, "Ready").contains("orders.queue.retry.0"), "{}", describe(&pipeline));
    world.broker.delete(&["vhost-limits", &world.vhost, "max-connections"]).await;
    eventually("the old generation goes", async || {
        let queues = world.broker.names("queues", &world.vhost).await;
        if queues.contains(&"orders.queue.retry.0".to_owned()) { Err(format!("{queues:?}")) } else { Ok(()) }
    })
    .await;
    world.leave().await;
}
