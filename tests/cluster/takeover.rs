//! Pipelines that move to another name or Kubernetes cluster with their queues, and two operators that claim the same
//! objects.

use redrive_resources::RetryPipelineStatus;
use reqwest::Method;
use serde_json::{Value, json};

use crate::support::replays::{DLQ, text_of};
use crate::support::world::{POLL, World, message};

const OWNER: &str = "redrive.owner";

/// Replaces the UID in all ownership markers, as the operator of another cluster does.
async fn mark_as(world: &World, uid: &str) {
    let path = ["exchanges", world.vhost.as_str(), OWNER, "bindings", "source"];
    for marker in world.broker.get(&path).await.as_array().unwrap() {
        let kind = if marker["destination_type"] == "queue" { "q" } else { "e" };
        let destination = marker["destination"].as_str().unwrap();
        let ends = ["bindings", &world.vhost, "e", OWNER, kind, destination];
        let mut arguments = marker["arguments"].clone();
        arguments["uid"] = uid.into();
        world.broker.post(&ends, json!({"routing_key": "", "arguments": arguments})).await;
        let key = marker["properties_key"].as_str().unwrap();
        let (status, answer) =
            world.broker.call(Method::DELETE, &[&ends[..], &[key]].concat(), Value::Null).await;
        assert!(status.is_success(), "{answer}");
    }
}

#[tokio::test]
async fn pipeline_taken_over_by_another_cluster_writes_and_deletes_nothing() {
    let mut world = World::new("twin").await;
    world.start();
    world
        .create_ready("orders", json!({"deletionPolicy": "Delete", "source": {"queue": {"maxLength": 900}}}))
        .await;
    world.broker.fill(&world.vhost, "orders.queue.dlq", 3).await;
    world.stop().await;
    mark_as(&world, "uid-in-the-other-cluster").await;
    let contents = world.broker.contents(&world.vhost).await;
    world.proxy.forget();
    world.start();
    let pipeline = world.until_reason("orders", "Conflict").await;
    let text = message(&pipeline, "Ready");
    assert!(text.contains("with the UID uid-in-the-other-cluster"), "{text}");
    world.writes_nothing("the other operator has the objects", POLL * 2).await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    assert_eq!(world.broker.contents(&world.vhost).await, contents);
    world.leave().await;
}

#[tokio::test]
async fn renamed_pipeline_adopts_the_objects_of_its_deleted_predecessor() {
    let mut world = World::new("renamed").await;
    // The operator watches a second namespace, which does not exist.
    world.settings.namespaces = vec![world.namespace.clone(), "redrive-nowhere".to_owned()];
    world.start();
    let spec = json!({"source": {
        "queue": {"name": "orders.queue", "maxLength": 900},
        "exchange": {"name": "orders.exchange"},
        "bindings": [{"exchange": "orders.exchange", "routingKey": "created"}],
    }});
    // Ignores the ownership markers and the pipeline's name in policy names, which both change.
    let contents = async || {
        let mut lines = world.broker.contents(&world.vhost).await;
        lines.retain(|line| !line.contains(OWNER));
        lines.iter().map(|line| line.replace(":orders-v2:", ":orders:")).collect::<Vec<_>>()
    };
    world.create_ready("orders", spec.clone()).await;
    world.broker.fill(&world.vhost, "orders.queue.dlq", 3).await;
    let before = contents().await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    world.create(world.manifest("orders-v2", spec)).await;
    let pipeline = world.until_reason("orders-v2", "Conflict").await;
    let text = message(&pipeline, "Ready");
    assert!(text.contains("/orders, which was deleted: set adopt: true"), "{text}");
    world.edit("orders-v2", json!({"adopt": true})).await;
    world.ready("orders-v2").await;
    assert_eq!(contents().await, before);
    world.leave().await;
}

#[tokio::test]
async fn take_over_annotation_moves_a_pipeline_to_another_cluster() {
    let mut world = World::new("moves").await;
    world.settings.cluster_id = Some("old-cluster".to_owned());
    world.start();
    world.create_ready("orders", json!({})).await;
    world.broker.fill(&world.vhost, "orders.queue.dlq", 3).await;
    world.stop().await;
    // The pipeline is recreated, because the new cluster has no status for it.
    world.settings.cluster_id = Some("new-cluster".to_owned());
    world.start();
    world.delete("orders").await;
    world.until_gone("orders").await;
    let queues = world.broker.names("queues", &world.vhost).await;
    world.create(world.manifest("orders", json!({"deletionPolicy": "Delete"}))).await;
    let pipeline = world.until_reason("orders", "Conflict").await;
    let owner = format!("old-cluster/{}/orders", world.namespace);
    let text = message(&pipeline, "Ready");
    assert!(text.contains(&format!("redrive.dev/take-over: \"{owner}\"")), "{text}");
    world.patch("orders", json!({"metadata": {"annotations": {"redrive.dev/take-over": owner}}})).await;
    world.ready("orders").await;
    assert_eq!(world.broker.names("queues", &world.vhost).await, queues);
    world.delete("orders").await;
    world.until_gone("orders").await;
    assert!(world.broker.names("queues", &world.vhost).await.is_empty(), "all of it was its own");
    world.leave().await;
}

#[tokio::test]
async fn take_over_annotation_applies_once_each_time_it_is_set() {
    let mut world = World::new("once").await;
    world.settings.cluster_id = Some("twin".to_owned());
    world.start();
    world.create_ready("orders", json!({})).await;
    let owner = format!("twin/{}/orders", world.namespace);
    for round in 0..2 {
        world.stop().await;
        mark_as(&world, &format!("other-{round}")).await;
        world.start();
        world.until_reason("orders", "Conflict").await;
        for value in [None, Some(&owner)] {
            world
                .patch("orders", json!({"metadata": {"annotations": {"redrive.dev/take-over": value}}}))
                .await;
            let has_noticed =
                |status: &RetryPipelineStatus| status.take_over_hash.is_some() == value.is_some();
            world
                .until("orders", "follows the annotation", |found| found.status.iter().any(has_noticed))
                .await;
        }
        world.ready("orders").await;
    }
    assert!(world.until_event("orders", "TakenOver").await.contains("with the UID other-"));
    world.leave().await;
}

#[tokio::test]
async fn replay_applied_with_its_pipeline_to_a_new_cluster_needs_an_approval() {
    let mut world = World::with_dead_letters("from-git", json!({}), 3).await;
    // As in a new cluster, only replays of other pipelines are recorded.
    world.create_ready("bills", json!({})).await;
    world.replay("other", json!({"pipelineRef": {"name": "bills"}, "ttlAfterFinished": "1s"})).await;
    world.until_replay_is_gone("other").await;
    world.stop().await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    world.replay("r", json!({})).await;
    let replay = world.until_phase("r", "AwaitingApproval").await;
    assert!(text_of(&replay, "Succeeded").contains("may have run"));
    world.until_messages(&[(DLQ, 3)]).await;
    let hash = replay.status.unwrap().plan.unwrap().hash;
    world
        .edit_replay("r", json!({"approval": {"approvedBy": "second", "planHash": hash, "maxMessages": 3}}))
        .await;
    world.until_phase("r", "Completed").await;
    world.leave().await;
}

#[tokio::test]
async fn replay_applied_with_a_renamed_pipeline_needs_an_approval() {
    let world = World::with_dead_letters("new-name", json!({}), 3).await;
    world.replay("r", json!({"select": {"limit": 1}, "ttlAfterFinished": "1s"})).await;
    world.until_replay_is_gone("r").await;
    let mut spec = json!(world.get("orders").await.spec);
    spec["adopt"] = json!(true);
    world.delete("orders").await;
    world.until_gone("orders").await;
    world.create_ready("orders-v2", spec).await;
    world.replay("r", json!({"pipelineRef": {"name": "orders-v2"}, "select": {"limit": 1}})).await;
    world.until_phase("r", "AwaitingApproval").await;
    world.leave().await;
}

#[tokio::test]
async fn first_replay_of_a_pipeline_that_was_applied_again_needs_no_approval() {
    let world = World::with_dead_letters("applied-again", json!({}), 3).await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    world.create_ready("orders", json!({})).await;
    world.replay("r", json!({})).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0)]).await;
    world.leave().await;
}
