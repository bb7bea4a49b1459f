//! Spec edits that can't be applied yet are refused as a whole, and the status names the field. This module has one
//! case for each reason: `crates/topology/tests/topology/edits/refused.rs` has all edits.

use serde_json::{Value, json};

use crate::support::eventually;
use crate::support::world::{World, merge, message, verdict};

/// Publishes a message and rejects it in the work queue. Returns the queue in which it appears next.
async fn way_of_a_rejected_message(world: &World) -> &'static str {
    let publish = json!({
        "properties": {"delivery_mode": 2}, "routing_key": "created", "payload": "x", "payload_encoding": "string",
    });
    let path = ["exchanges", world.vhost.as_str(), "orders.exchange", "publish"];
    assert_eq!(world.broker.post(&path, publish).await["routed"], true);
    let take = async |queue: &str, ackmode: &str| {
        let get = json!({"count": 1, "ackmode": ackmode, "encoding": "auto"});
        let found = world.broker.post(&["queues", &world.vhost, queue, "get"], get).await;
        found.as_array().unwrap().len() == 1
    };
    eventually("the message is at the source", async || {
        let rejected = take("orders.queue", "reject_requeue_false").await;
        if rejected { Ok(()) } else { Err("nothing there".to_owned()) }
    })
    .await;
    eventually("the rejected message turns up", async || {
        for queue in ["orders.queue", "orders.queue.dlq"] {
            if take(queue, "ack_requeue_false").await {
                return Ok(queue);
            }
        }
        Err("it is in neither queue".to_owned())
    })
    .await
}

/// Combines an edit that can't be applied with others that could be. Checks that the refusal names the field, that
/// nothing is written and that message routing is unchanged. Then reverts the edit.
///
/// An edit that a user can approve has the reason `Blocked` and a pending plan.
async fn check_refused(
    (name, reason): (&str, &str),
    before: Value,
    edit: Value,
    back: Value,
    names: &[&str],
) {
    let mut world = World::new(name).await;
    world.start();
    world.create_ready("orders", before).await;
    let contents = world.broker.contents(&world.vhost).await;
    let way = way_of_a_rejected_message(&world).await;
    let status = world.get("orders").await.status.unwrap();
    world.proxy.forget();
    let mut whole = json!({
        "source": {"bindings": [
            {"exchange": "orders.exchange", "routingKey": "created"},
            {"exchange": "orders.exchange", "routingKey": "paid"},
        ]},
        "deadLetter": {"parkingLot": true},
    });
    merge(&mut whole, edit);
    world.edit("orders", whole).await;
    let pipeline = world.until_reason("orders", reason).await;
    let text = message(&pipeline, "Ready");
    for part in names {
        assert!(text.contains(part), "{part}: {text}");
    }
    let pending = pipeline.status.as_ref().unwrap().pending_plan.as_ref();
    let why = pending.map_or("is not supported yet", |pending| &pending.hash);
    assert!(text.contains(why) && text.contains("revert the edit"), "{text}");
    assert_eq!(pending.is_some(), reason == "Blocked", "{pending:?}");
    assert_eq!(verdict(&pipeline, "Ready"), format!("False {reason}"));
    assert_eq!(verdict(&pipeline, "Stalled"), format!("True {reason}"));
    assert_eq!(verdict(&pipeline, "Drifted"), "False InSync");
    assert_eq!(verdict(&pipeline, "Reconciling"), "False Reconciled");
    assert_eq!(world.broker.contents(&world.vhost).await, contents, "{name}: nothing of it is done");
    assert_eq!(way_of_a_rejected_message(&world).await, way, "{name}: messages go on as before");
    assert!(world.proxy.writes().is_empty(), "{name}: {:#?}", world.proxy.writes());
    let now = pipeline.status.unwrap();
    assert_eq!(now.inventory, status.inventory);
    assert_eq!((&now.effective, &now.client_contract), (&status.effective, &status.client_contract));
    assert_eq!(now.applied_generation, status.applied_generation);
    let mut whole = json!({
        "source": {"bindings": [{"exchange": "orders.exchange", "routingKey": "created"}]},
        "deadLetter": {"parkingLot": null},
    });
    merge(&mut whole, back);
    world.edit("orders", whole).await;
    let pipeline = world.ready("orders").await;
    assert_eq!(verdict(&pipeline, "Stalled"), "False Reconciled");
    assert_eq!(verdict(&pipeline, "Drifted"), "False InSync");
    assert_eq!(world.broker.contents(&world.vhost).await, contents, "{name}: as before");
    assert!(world.proxy.writes().is_empty(), "{name}: {:#?}", world.proxy.writes());
    assert_eq!(pipeline.status.unwrap().inventory, status.inventory);
    world.leave().await;
}

#[tokio::test]
async fn change_of_a_queue_argument_is_blocked_until_approved() {
    let before = json!({"settings": {"arguments": {}}, "source": {"queue": {"maxLength": 500}}, "retry": {"delays": ["1s"]}});
    let (edit, back) =
        (json!({"source": {"queue": {"maxLength": 9}}}), json!({"source": {"queue": {"maxLength": 500}}}));
    let names =
        ["spec.source.queue.maxLength: from 500 to 9", "queue orders.queue", "create another RetryPipeline"];
    check_refused(("arguments", "Blocked"), before, edit, back, &names).await;
}

#[tokio::test]
async fn change_from_managed_to_external_work_queue_is_refused() {
    let (edit, back) =
        (json!({"source": {"ownership": "External"}}), json!({"source": {"ownership": "Managed"}}));
    let names = ["spec.source.ownership: from Managed to External", "queue orders.queue"];
    check_refused(("giveaway", "NotSupportedYet"), json!({"retry": {"delays": ["1s"]}}), edit, back, &names)
        .await;
}

#[tokio::test]
async fn new_pipeline_that_differs_from_retained_queues_says_how_to_replace_them() {
    let mut world = World::new("retained").await;
    world.start();
    world.create_ready("orders", json!({"source": {"ownership": "Shared"}})).await;
    world.delete("orders").await;
    world.until_gone("orders").await;

    world.create(world.manifest("orders", json!({}))).await;

    let text = message(&world.until_reason("orders", "NotSupportedYet").await, "Ready");
    assert!(text.contains("an earlier pipeline with its name") && text.contains("DeleteIfEmpty"), "{text}");
    world.edit("orders", json!({"source": {"ownership": "Shared"}, "deletionPolicy": "DeleteIfEmpty"})).await;
    world.ready("orders").await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    world.create_ready("orders", json!({})).await;
    world.leave().await;
}

#[tokio::test]
async fn drift_is_repaired_while_an_edit_is_blocked() {
    let mut world = World::new("waiting").await;
    world.start();
    world.create_ready("orders", json!({"retry": {"delays": ["1s"]}})).await;
    let contents = world.broker.contents(&world.vhost).await;
    world.edit("orders", json!({"retry": {"mode": "Application"}})).await;
    world.until_reason("orders", "Blocked").await;
    world.broker.delete(&["queues", &world.vhost, "orders.queue.retry.0"]).await;
    world.until_event("orders", "queue orders.queue.retry.0 is missing").await;
    eventually("the topology of the applied spec is complete", async || {
        let found = world.broker.contents(&world.vhost).await;
        if found == contents { Ok(()) } else { Err(format!("{found:#?}")) }
    })
    .await;
    assert_eq!(verdict(&world.get("orders").await, "Ready"), "False Blocked", "the edit waits still");
    world.leave().await;
}
