//! `redrive status` with a cluster.

use std::time::Duration;

use redrive_resources::{QueueRole, RetryPipeline};
use serde_json::{Value, json};

use crate::inspect::{ids, run};
use crate::support::clusters::CLUSTER;
use crate::support::eventually;
use crate::support::replays::DLQ;
use crate::support::world::World;

/// The first output in which the JSON pointer has this value.
pub(crate) async fn until_status(world: &World, pointer: &str, expected: Value) -> Value {
    eventually("the status has the value", async || {
        let (_, out, err) = run(&["status", "-ojson", "-n", &world.namespace], &[]).await;
        let status: Value = serde_json::from_str(&out).unwrap_or_default();
        if status.pointer(pointer) == Some(&expected) { Ok(status) } else { Err(out + &err) }
    })
    .await
}

#[tokio::test]
async fn status_is_live_with_the_secret_and_has_the_operators_age_without_it() {
    let mut world = World::new("status-live").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    let pipeline = world.until("orders", "the DLQ is counted", |one| one.dead_letter_queues() == [DLQ]).await;
    world.stop().await;
    world.broker.fill(&world.vhost, DLQ, 30).await;

    let status = until_status(&world, "/pipelines/0/causes/messages", json!(30)).await;
    assert_eq!(status["pipelines"][0]["live"], true);
    until_status(&world, "/pipelines/0/deadLetters", json!(30)).await;
    assert_eq!(ids(&world, DLQ).await.len(), 30);

    world.delete_secret().await;
    let status = until_status(&world, "/pipelines/0/live", json!(false)).await;
    assert_eq!(status["pipelines"][0]["deadLetters"], 0);
    assert_eq!(status["pipelines"][0]["asOf"], json!(pipeline.status.unwrap().dead_letters_counted.unwrap()));
    world.leave().await;
}

#[tokio::test]
async fn status_contacts_no_address_that_the_operator_has_not_reached() {
    let mut world = World::new("status-address").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    world.stop().await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    listener.set_nonblocking(true).unwrap();
    let port = listener.local_addr().unwrap().port();

    let mut secret = world.secret();
    secret.insert("amqpUri", format!("amqp://localhost:{port}"));
    world.write_secret(&secret).await;
    let why = json!("the Secret names another host for messages, which is contacted only on request");
    assert_eq!(until_status(&world, "/pipelines/0/notRead", why).await["pipelines"][0]["live"], true);

    secret.insert("uri", format!("http://127.0.0.1:{port}"));
    world.write_secret(&secret).await;
    until_status(&world, "/pipelines/0/live", json!(false)).await;
    assert!(listener.accept().is_err());

    world.delete_secret().await;
    world.start();
    let has_no_hash = |one: &RetryPipeline| one.status.as_ref().unwrap().broker_address_hash.is_none();
    world.until("orders", "the address is withdrawn", has_no_hash).await;
    world.leave().await;
}

#[tokio::test]
async fn status_never_reads_a_queue_with_a_delivery_limit() {
    let mut world = World::new("status-limit").await;
    world.settings.survey_interval = Duration::ZERO;
    world.start();
    world.create_ready("orders", json!({})).await;
    world.stop().await;
    let policy = json!({"pattern": "dlq$", "apply-to": "queues", "definition": {"delivery-limit": 1_000}});
    world.broker.put(&["operator-policies", &world.vhost, "limit"], policy).await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    let why = json!("repeated reads would use up the queue's delivery limit");
    let status = until_status(&world, "/pipelines/0/notRead", why).await;
    assert_eq!(status["pipelines"][0]["causes"], Value::Null);
    world.leave().await;
}

#[tokio::test]
async fn status_lists_only_the_granted_queues_without_a_pipeline() {
    let mut world = World::new("status-grants").await;
    let owner = world.owner().await;
    let mut annotations = world.addresses();
    annotations["rabbitmq.com/topology-allowed-namespaces"] = json!(world.namespace);
    annotations["redrive.dev/grants"] = json!(format!("{}={}:orders.", world.namespace, world.vhost));
    owner.create(CLUSTER, &world.broker, annotations).await;
    let shared = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "orders.mails.dead"});
    for (queue, arguments) in
        [("billing", shared), ("billing.dead", json!({})), ("orders.mails.dead", json!({}))]
    {
        world
            .broker
            .put(&["queues", &world.vhost, queue], json!({"durable": true, "arguments": arguments}))
            .await;
    }
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({}))).await;
    world.ready("orders").await;
    let status = until_status(&world, "/queuesWithoutPipeline/0/name", json!("orders.mails.dead")).await;
    assert!(!status.to_string().contains("billing"), "{status}");
    world.leave().await;
    owner.leave().await;
}

#[tokio::test]
async fn retrying_messages_are_counted_by_status_and_named_by_a_search() {
    let mut world = World::new("status-retries").await;
    world.start();
    world.create_ready("orders", json!({"retry": {"delays": ["10m"]}})).await;
    let retry_queue = |pipeline: &RetryPipeline| {
        let mut queues = pipeline.status.iter().flat_map(|status| &status.queues);
        queues.find(|queue| queue.role == QueueRole::Retry).map(|queue| queue.name.clone())
    };
    let pipeline = world.until("orders", "the retry queue is listed", |one| retry_queue(one).is_some()).await;
    world.stop().await;
    world.broker.fill(&world.vhost, &retry_queue(&pipeline).unwrap(), 3).await;
    until_status(&world, "/pipelines/0/retrying", json!(3)).await;
    let (_, _, err) = run(&["inspect", "orders", "--search", "4711", "-n", &world.namespace], &[]).await;
    assert!(err.contains("Searched: orders.queue.dlq; the retry queues"), "{err}");
    world.leave().await;
}
