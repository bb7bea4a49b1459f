//! Which pipeline may use a consumer's streams.

use redrive_testkit::nats::Answer;
use serde_json::json;

use super::scene::{DLQ_STREAM, NatsScene, SECRET, STREAM};
use crate::kafka_replays::scene::numbered;
use crate::support::world::{POLL, message};
use crate::support::{kubectl, steadily};

#[tokio::test]
async fn second_pipeline_of_a_consumer_conflicts_until_it_takes_over() {
    let mut scene = NatsScene::new("nats-conflict", "limits").await;
    scene.start(json!({"deletionPolicy": "DeleteIfEmpty"})).await;
    let NatsScene { world, nats } = &scene;
    let streams = nats.stream_names().await;
    let cluster = kubectl::say(&["get", "namespace", "kube-system", "-o", "jsonpath={.metadata.uid}"]);
    let owner = format!("{}/{}/orders", cluster.trim(), world.namespace);
    let version = scene.until_verdict("CollectorHealthy", "True Healthy").await.metadata.resource_version;
    scene.create("second", json!({})).await;
    let second = world.until_stalled("second", "Conflict").await;
    assert!(message(&second, "Ready").contains(&owner));
    assert_eq!(second.status.unwrap().collector, None);
    steadily("the owner's status is not written", POLL * 2, async || {
        let current = world.get("orders").await.metadata.resource_version;
        if current == version { Ok(()) } else { Err(format!("{current:?}")) }
    })
    .await;

    world.patch("second", json!({"metadata": {"annotations": {"redrive.dev/take-over": owner}}})).await;
    world.ready("second").await;
    world.until_stalled("orders", "Conflict").await;
    for name in ["orders", "second"] {
        world.delete(name).await;
        world.until_gone(name).await;
    }
    world.until_event("second", &format!("stream {DLQ_STREAM}")).await;
    assert_eq!(nats.stream_names().await, streams);

    scene.fail(&numbered("order", 2), Answer::Nak).await;
    scene.create("second", json!({})).await;
    world.ready("second").await;
    nats.wait_for_count(DLQ_STREAM, 2).await;
    scene.world.leave().await;
}

#[tokio::test]
async fn streams_are_declared_only_with_a_grant_and_deleted_even_after_their_secret() {
    let mut scene = NatsScene::new("nats-grants", "limits").await;
    scene.world.start();
    let NatsScene { world, nats } = &scene;
    let grant = |prefix: &str| {
        let annotation = format!("redrive.dev/grants={}=queues:{prefix}", world.namespace);
        kubectl::say(&["annotate", "--overwrite", "secret", SECRET, "-n", &world.namespace, &annotation]);
    };
    grant("CARTS/");
    scene.create("orders", json!({"deletionPolicy": "DeleteIfEmpty"})).await;
    world.until_reason("orders", "NamespaceNotAllowed").await;
    assert_eq!(nats.stream_names().await, [STREAM]);
    grant("ORDERS/");
    world.ready("orders").await;

    kubectl::say(&["delete", "secret", SECRET, "-n", &world.namespace]);
    world.until_reason("orders", "SecretNotFound").await;
    world.delete("orders").await;
    world.until_gone("orders").await;
    assert_eq!(nats.stream_names().await, [STREAM]);
    scene.world.leave().await;
}
