//! The story of a message that has left the dead-letter queue of a pipeline.

use std::path::Path;
use std::process::Command;

use kube::Api;
use kube::api::{ApiResource, DeleteParams, DynamicObject, GroupVersionKind};
use lapin::BasicProperties;
use serde_json::{Value, json};

use crate::inspect::run;
use crate::support::amqp::Wire;
use crate::support::replays::DLQ;
use crate::support::world::World;

async fn search(world: &World, text: &str) -> Value {
    let (_, out, error) =
        run(&["inspect", "orders", "--search", text, "-o=json", "-n", &world.namespace], &[]).await;
    serde_json::from_str::<Value>(&out).map_or(json!(error), |report| report["history"]["stories"][0].clone())
}

#[tokio::test]
async fn discarded_order_is_found_by_its_key_and_comes_back_alone_unless_bodies_are_hidden() {
    let mut world = World::for_replays("story").await;
    world.start();
    let policy = json!({"preset": "OnCall", "keepOriginals": true});
    world.create_ready("orders", json!({"messageKey": {"body": "/orderId"}, "replayPolicy": policy})).await;
    let wire = Wire::open(&world).await;
    for body in [br#"{"orderId":4711}"#, br#"{"orderId":4712}"#] {
        wire.publish_with_body("", DLQ, vec![BasicProperties::default()], body).await;
    }
    world.replay("cancelled", json!({"to": {"discard": {}}, "requestedBy": "ann"})).await;
    world.until_phase("cancelled", "AwaitingApproval").await;
    world.approve("cancelled", 2).await;
    world.until_phase("cancelled", "Completed").await;
    world.delete_replay("cancelled").await;
    world.until_replay_is_gone("cancelled").await;

    let story = search(&world, "orderId=4711").await;
    assert_eq!(
        (&story["state"], &story["events"][1]["requestedBy"]),
        (&json!("Discarded"), &json!("ann")),
        "{story}"
    );
    assert!(story["isIncomplete"].is_null(), "{story}");

    let binary = Path::new(env!("CARGO_BIN_EXE_redrive"));
    let undo = story["undoCommand"].as_str().unwrap().replace("redrive ", &format!("{} ", binary.display()));
    let undone = tokio::task::spawn_blocking(move || Command::new("sh").args(["-c", &undo]).output());
    let undone = undone.await.unwrap().unwrap();
    assert!(undone.status.success(), "{undone:?}");
    world.until_messages(&[(DLQ, 1)]).await;
    assert_eq!(search(&world, "orderId=4711").await["state"], "Waiting");

    world.edit("orders", json!({"replayPolicy": {"allowBody": false}})).await;
    let right_guess = search(&world, "orderId=4712").await;
    assert_eq!(right_guess, search(&world, "orderId=1").await);
    assert!(right_guess.as_str().unwrap().contains("allowBody"), "{right_guess}");
    wire.close().await;
    world.leave().await;
}

#[tokio::test]
async fn replayed_order_is_found_by_a_key_that_audit_records_have_only_if_the_pipeline_lists_it() {
    let mut world = World::for_replays("story-key").await;
    world.start();
    let spec = json!({"messageKey": {"body": "/orderId"}, "replayPolicy": {"preset": "OnCall", "keepOriginals": false}});
    world.create_ready("orders", spec).await;
    let wire = Wire::open(&world).await;
    wire.publish_with_body("", DLQ, vec![BasicProperties::default()], br#"{"orderId":1}"#).await;
    world.replay("unlisted", json!({})).await;
    world.until_phase("unlisted", "Completed").await;
    let advice = search(&world, "orderId=1").await;
    assert!(advice.as_str().unwrap().contains("add /orderId to replayPolicy.auditHeaders"), "{advice}");

    world.edit("orders", json!({"replayPolicy": {"auditHeaders": ["/orderId"]}})).await;
    wire.publish_with_body("", DLQ, vec![BasicProperties::default()], br#"{"orderId":4711}"#).await;
    world.replay("listed", json!({"requestedBy": "ann"})).await;
    world.until_phase("listed", "Completed").await;

    let story = search(&world, "orderId=4711").await;
    assert_eq!((&story["key"], &story["state"]), (&json!("orderId=4711"), &json!("Replayed")), "{story}");
    assert_eq!(
        (&story["events"][0]["kind"], &story["events"][1]["requestedBy"]),
        (&json!("Failed"), &json!("ann"))
    );
    for other in ["orderId=1", "orderId=471"] {
        let error = search(&world, other).await;
        assert!(error.as_str().unwrap().contains("audit records without a key"), "{error}");
    }
    wire.close().await;
    world.leave().await;
}

#[tokio::test]
async fn story_has_a_deleted_discard_that_neither_a_history_nor_an_original_has() {
    let mut world = World::for_replays("story-upgraded").await;
    world.start();
    let policy = json!({"preset": "OnCall", "keepOriginals": false, "auditHeaders": ["/orderId"]});
    world.create_ready("orders", json!({"messageKey": {"body": "/orderId"}, "replayPolicy": policy})).await;
    let wire = Wire::open(&world).await;
    wire.publish_with_body("", DLQ, vec![BasicProperties::default()], br#"{"orderId":4711}"#).await;
    world.replay("first", json!({"guard": {"waitForReturns": "0s"}})).await;
    world.until_phase("first", "Completed").await;
    assert!(search(&world, "orderId=4711").await["isIncomplete"].is_null());

    wire.publish_with_body("", DLQ, vec![BasicProperties::default()], br#"{"orderId":4711}"#).await;
    world.replay("discard", json!({"to": {"discard": {}}})).await;
    world.until_phase("discard", "AwaitingApproval").await;
    world.approve("discard", 1).await;
    world.until_phase("discard", "Completed").await;
    world.delete_replay("discard").await;
    world.until_replay_is_gone("discard").await;
    let kind = ApiResource::from_gvk(&GroupVersionKind::gvk("redrive.dev", "v1alpha1", "ReplayHistory"));
    let histories: Api<DynamicObject> = Api::namespaced_with(world.client.clone(), &world.namespace, &kind);
    histories.delete("orders", &DeleteParams::default()).await.unwrap();

    let story = search(&world, "orderId=4711").await;
    assert_eq!((&story["state"], &story["isIncomplete"]), (&json!("Discarded"), &json!(null)), "{story}");
    wire.close().await;
    world.leave().await;
}
