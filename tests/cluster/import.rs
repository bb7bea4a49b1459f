//! Applies the output of `redrive import`: the operator adopts the existing objects, and adds only ownership markers
//! and the replay exchange.

use std::process::Command;

use redrive_resources::RetryPipeline;
use serde_json::{Value, json};

use crate::support::clusters::CLUSTER;
use crate::support::eventually;
use crate::support::proxy::Action;
use crate::support::world::{World, describe, inventory};

/// The manifests that describe this world's vhost.
async fn import(world: &World, arguments: &[&str]) -> Vec<Value> {
    let (manifests, report, code) = run_import(world, arguments).await;
    assert_eq!(code, Some(0), "{manifests:?}{report}");
    manifests
}

/// The manifests, the report and the exit code of `redrive import`.
pub(crate) async fn run_import(world: &World, arguments: &[&str]) -> (Vec<Value>, String, Option<i32>) {
    let (address, user) = (&world.proxy.address, &world.broker.user);
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(["import", "--vhost", &world.vhost, "--namespace", &world.namespace]);
    command.args(["--broker", &format!("http://{user}@{address}")]).args(arguments);
    command.env("REDRIVE_BROKER_PASSWORD", &world.broker.password);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    // Documents begin with their separator and comments.
    let documents = text.split("---\n").filter(|document| !document.is_empty());
    let manifests = documents.map(|document| serde_yaml::from_str(document).unwrap()).collect();
    (manifests, String::from_utf8(output.stderr).unwrap(), output.status.code())
}

/// Declares a work queue with rabbitkit's retry queues and DLQ, as its application would.
async fn declare_rabbitkits(world: &World, queue: &str) {
    let classic = |arguments: Value| json!({"durable": true, "auto_delete": false, "arguments": arguments});
    let way = |to: &str| json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": to});
    let dlq = format!("{queue}.dlq");
    world.broker.put(&["queues", &world.vhost, &dlq], classic(json!({}))).await;
    world.broker.put(&["queues", &world.vhost, queue], classic(way(&dlq))).await;
    for (number, delay) in [(1, 5_000), (2, 30_000), (3, 120_000), (4, 600_000)] {
        let mut arguments = way(queue);
        arguments["x-message-ttl"] = delay.into();
        let name = format!("{queue}.retry.{number}");
        world.broker.put(&["queues", &world.vhost, &name], classic(arguments)).await;
    }
    let exchange = format!("{queue}.exchange");
    let direct = json!({"type": "direct", "durable": true, "auto_delete": false, "arguments": {}});
    world.broker.put(&["exchanges", &world.vhost, &exchange], direct).await;
    world.broker.bind(&world.vhost, &exchange, "q", queue, queue).await;
}

/// Creates an imported pipeline and waits until it is Ready.
pub(crate) async fn apply(world: &World, manifest: &Value) -> RetryPipeline {
    let name = manifest["metadata"]["name"].as_str().unwrap().to_owned();
    world.create(manifest.clone()).await;
    world.ready(&name).await
}

fn assert_only_additions(world: &World) {
    let writes = world.proxy.writes();
    assert!(!writes.is_empty(), "whose it is, is marked");
    let others: Vec<_> = writes.iter().filter(|write| !is_addition(&write.path)).collect();
    assert!(others.is_empty(), "{others:#?}");
}

/// What every pipeline adds: its markers, and the exchange for replays.
fn is_addition(text: &str) -> bool {
    text.contains("redrive.owner") || text.contains(".return.replay")
}

/// The vhost's contents without those additions.
async fn contents(world: &World) -> Vec<String> {
    let mut lines = world.broker.contents(&world.vhost).await;
    lines.retain(|line| !is_addition(line));
    lines
}

async fn check_adopted(version: &str) {
    let mut world = World::on(version, "import").await;
    for queue in ["payments.queue", "refunds"] {
        declare_rabbitkits(&world, queue).await;
        world.broker.fill(&world.vhost, &format!("{queue}.dlq"), 3).await;
    }
    let before = contents(&world).await;
    let manifests = import(&world, &[]).await;
    assert_eq!(manifests.len(), 2, "{manifests:#?}");
    assert_eq!(import(&world, &["-o", "yaml"]).await, manifests);
    assert_eq!(import(&world, &["-o", "json"]).await[0]["items"], json!(manifests));
    world.start();
    world.proxy.forget();
    for manifest in &manifests {
        let pipeline = apply(&world, manifest).await;
        let created = inventory(&pipeline, "Created");
        assert!(created.len() == 1 && is_addition(&created[0]), "{}", describe(&pipeline));
        // Six queues, an exchange and its binding.
        assert_eq!(inventory(&pipeline, "Adopted").len(), 8, "{:?}", inventory(&pipeline, "Adopted"));
    }
    world.looked_at(2).await;
    assert_only_additions(&world);
    assert_eq!(contents(&world).await, before);
    // Adopted objects are kept when the pipeline is deleted, even with deletionPolicy Delete.
    world.edit("refunds", json!({"deletionPolicy": "Delete"})).await;
    world.ready("refunds").await;
    world.delete("refunds").await;
    world.until_gone("refunds").await;
    assert_eq!(contents(&world).await, before);
    world.leave().await;
}

#[tokio::test]
async fn imported_pipeline_adopts_the_applications_objects_unchanged() {
    check_adopted("43").await;
}

#[tokio::test]
async fn imported_pipeline_adopts_the_applications_objects_unchanged_on_4_0() {
    check_adopted("40").await;
}

/// The Kubernetes resources are lost, but the broker's objects still exist.
#[tokio::test]
async fn import_restores_lost_pipelines_without_changing_the_topology() {
    let mut world = World::new("rebuild").await;
    world.start();
    let everything = json!({
        "retry": {"delays": ["1s", "2s", "1m"], "jitter": {"percent": 10, "shards": 3}},
        "deadLetter": {
            "retention": "14d", "parkingLot": true,
            "quarantine": [
                {"category": "poison", "reasons": ["delivery_limit"]},
                {"category": "schema", "headers": {"x-opt-category": "schema"}},
            ],
        },
        "source": {"deliveryLimit": 7, "queue": {"consumerTimeout": "2h", "singleActiveConsumer": true}},
    });
    world.create_ready("orders", everything).await;
    world.create_ready("plain", json!({"retry": {"mode": "None", "delays": null}})).await;
    world
        .create_ready("client", json!({"retry": {"mode": "Application", "naming": {"numberFrom": 1}}}))
        .await;
    let native =
        json!({"mode": "Native", "delays": null, "native": {"min": "1s", "max": "1m", "attempts": 9}});
    world.create_ready("native", json!({"retry": native})).await;
    // Creates a second generation of a retry queue and of the routing.
    world.create_ready("edited", json!({})).await;
    world.edit("edited", json!({"retry": {"delays": ["1s", "3s"]}})).await;
    world.ready("edited").await;
    world
        .until("edited", "has drained what was before", |pipeline| {
            let created = inventory(pipeline, "Created");
            !created.iter().any(|entry| entry.ends_with("edited.queue.retry.1"))
        })
        .await;
    let before = contents(&world).await;
    let names = ["orders", "plain", "client", "native", "edited"];
    for name in names {
        world.delete(name).await;
        world.until_gone(name).await;
    }
    assert_eq!(contents(&world).await, before, "Retain leaves all");
    let manifests = import(&world, &[]).await;
    let found: Vec<&str> = manifests.iter().map(|one| one["metadata"]["name"].as_str().unwrap()).collect();
    assert_eq!(found, ["client", "edited", "native", "orders", "plain"]);
    world.proxy.forget();
    for manifest in &manifests {
        let pipeline = apply(&world, manifest).await;
        assert_eq!(inventory(&pipeline, "Intended"), [""; 0], "{}", describe(&pipeline));
    }
    world.looked_at(2).await;
    assert_only_additions(&world);
    assert_eq!(contents(&world).await, before);
    // Objects that Redrive created are recorded as Created again, not as Adopted.
    let orders = world.get("orders").await;
    let created = inventory(&orders, "Created");
    assert!(created.contains(&"Queue orders.queue".to_owned()), "{created:?}");
    assert!(created.contains(&"Queue orders.queue.retry.0.s2".to_owned()), "{created:?}");
    world.leave().await;
}

/// These tests need exclusive use of the cluster.
mod alone {
    use super::*;

    #[tokio::test]
    async fn import_and_adoption_work_among_a_thousand_unrelated_queues() {
        let mut world = World::new("many").await;
        declare_rabbitkits(&world, "payments").await;
        let body = json!({"durable": true, "auto_delete": false, "arguments": {"x-queue-type": "classic"}});
        let declared = (0..1_000).map(|number| {
            let (world, body) = (&world, body.clone());
            async move { world.broker.put(&["queues", &world.vhost, &format!("feed.{number}")], body).await }
        });
        futures::StreamExt::collect::<Vec<()>>(futures::StreamExt::buffer_unordered(
            futures::stream::iter(declared),
            16,
        ))
        .await;
        let manifests = import(&world, &[]).await;
        assert_eq!(manifests.len(), 1);
        world.start();
        world.proxy.forget();
        let pipeline = apply(&world, &manifests[0]).await;
        assert_eq!(inventory(&pipeline, "Adopted").len(), 8);
        assert_only_additions(&world);
        world.leave().await;
    }
}

#[tokio::test]
async fn import_with_cluster_ref_writes_a_cluster_reference() {
    let world = World::new("importref").await;
    declare_rabbitkits(&world, "payments").await;
    let manifests = import(&world, &["--cluster-ref", &format!("messaging/{CLUSTER}")]).await;
    let broker = json!({"clusterRef": {"name": CLUSTER, "namespace": "messaging"}});
    assert_eq!(manifests[0]["spec"]["broker"], broker);
    // The API server accepts the manifest. No operator runs, so the cluster need not exist.
    world.create(manifests[0].clone()).await;
    world.leave().await;
}

#[tokio::test]
async fn import_of_one_queue_reads_statistics_only_for_its_related_queues() {
    let world = World::new("import-narrow").await;
    for queue in ["mails", "orders"] {
        declare_rabbitkits(&world, queue).await;
    }
    let all = import(&world, &[]).await;
    // A manifest gets `survey` only after the broker's statistics show that the new DLQ has no consumer.
    eventually("one queue is imported as it is among all", async || {
        world.proxy.forget();
        let one = import(&world, &["--queue", "orders"]).await;
        if one == all[1..] { Ok(()) } else { Err(format!("{one:?} differs from {all:?}")) }
    })
    .await;
    let mut counted: Vec<String> = world.proxy.seen().into_iter().map(|request| request.path).collect();
    counted.retain(|path| {
        ["enable_queue_totals", "consumers", "message_stats"].iter().any(|part| path.contains(part))
    });
    let (related, lists): (Vec<_>, Vec<_>) = counted.iter().partition(|path| path.contains("/orders"));
    assert_eq!(related.len(), 3 * 6, "{counted:#?}");
    assert!(lists.is_empty(), "classic queues need no list: {counted:#?}");
    world.leave().await;
}

#[tokio::test]
async fn import_warns_and_continues_if_statistics_are_unavailable() {
    let world = World::new("import-statistics").await;
    declare_rabbitkits(&world, "orders").await;
    world.proxy.rule(|request| match request.path.contains("message_stats") {
        true => Action::Answer(500, "Content-Type: text/plain", ""),
        false => Action::Pass,
    });
    for arguments in [&[][..], &["--queue", "orders"]] {
        let (manifests, report, code) = run_import(&world, arguments).await;
        assert_eq!((manifests.len(), code), (1, Some(0)), "{report}");
        assert!(
            report.starts_with("warning: the import continues without the traffic of queues"),
            "{report}"
        );
    }
    world.leave().await;
}
