//! Pipelines with a `clusterRef`: discovery, scaling to zero, and recreation and deletion of the RabbitmqCluster.

use std::time::Duration;

use redrive_resources::DetectionMode;
use serde_json::{Value, json};

use crate::deletion::nothing_is_left;
use crate::support::broker::Broker;
use crate::support::clusters::{CLUSTER, Owner, addresses};
use crate::support::eventually;
use crate::support::proxy::Action;
use crate::support::scene::detection;
use crate::support::world::{World, condition, describe, message, verdict};

/// A poll interval longer than any test, so that only the watch can reveal a change.
const NEVER: Duration = Duration::from_secs(3_600);

/// A running operator and the cluster `rmq` in the same namespace.
async fn started(purpose: &str) -> (World, Owner) {
    let mut world = World::new(purpose).await;
    let owner = world.owner_here().await;
    owner.create(CLUSTER, &world.broker, world.addresses()).await;
    world.start();
    (world, owner)
}

pub(crate) async fn create_ready(world: &World, owner: &Owner, spec: Value) {
    world.create(world.on_cluster(owner, "orders", spec)).await;
    world.ready("orders").await;
}

fn cluster_uid(pipeline: &redrive_resources::RetryPipeline) -> Option<String> {
    pipeline.status.as_ref().and_then(|status| status.cluster_uid.clone())
}

#[tokio::test]
async fn pipeline_is_declared_on_its_referenced_cluster() {
    let mut world = World::new("cl-ready").await;
    // A `clusterRef` must work without the usual connection Secret.
    world.delete_secret().await;
    let owner = world.owner_here().await;
    let cluster = owner.create(CLUSTER, &world.broker, world.addresses()).await;
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({}))).await;
    let pipeline = world.ready("orders").await;
    let status = pipeline.status.as_ref().unwrap();
    assert_eq!(status.cluster_uid, cluster.metadata.uid);
    let named = format!("cluster {}/{CLUSTER}", world.namespace);
    assert_eq!(status.effective.as_ref().unwrap().broker, named);
    let queues = world.broker.names("queues", &world.vhost).await;
    assert_eq!(queues, ["orders.queue", "orders.queue.dlq", "orders.queue.retry.0", "orders.queue.retry.1"]);
    world.leave().await;
}

#[tokio::test]
async fn pipeline_created_before_its_cluster_reports_each_missing_part() {
    let mut world = World::new("cl-pieces").await;
    world.settings.poll_interval = NEVER;
    let owner = world.owner_here().await;
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({}))).await;
    let pipeline = world.until_reason("orders", "ClusterNotFound").await;
    assert!(
        message(&pipeline, "Ready").contains("create it, or correct spec.broker"),
        "{}",
        describe(&pipeline)
    );
    assert_eq!(verdict(&pipeline, "Stalled"), "False Progressing");

    // The cluster operator has not reconciled the cluster yet.
    let nothing = json!({"binding": null, "defaultUser": null});
    owner.create_with(CLUSTER, world.addresses(), json!({}), nothing.clone()).await;
    owner.set_status(CLUSTER, nothing).await;
    let told = world.until_reason("orders", "SecretNotFound").await;
    assert!(message(&told, "Ready").contains("sets status.binding"), "{}", describe(&told));
    owner.set_status(CLUSTER, json!({"binding": {"name": "rmq-default-user"}})).await;
    world
        .until("orders", "misses the Secret", |pipeline| {
            message(pipeline, "Ready").contains("the Secret \"rmq-default-user\" of the RabbitmqCluster")
        })
        .await;
    assert!(world.proxy.seen().is_empty(), "nothing was asked of any broker");
    owner.write_user("rmq-default-user", &world.broker.user, &world.broker.password).await;
    // A Secret isn't watched.
    world.ready("orders").await;
    world.leave().await;
}

#[tokio::test]
async fn credentials_are_read_from_the_clusters_external_secret() {
    let mut world = World::new("cl-external").await;
    let owner = world.owner_here().await;
    owner.write_user("from-elsewhere", &world.broker.user, &world.broker.password).await;
    let spec = json!({"secretBackend": {"externalSecret": {"name": "from-elsewhere"}}});
    // As with the real cluster operator, the status names a default-user Secret that does not exist.
    owner.create_with(CLUSTER, world.addresses(), spec, json!({"binding": {"name": "from-elsewhere"}})).await;
    world.start();
    create_ready(&world, &owner, json!({})).await;
    world.leave().await;
}

#[tokio::test]
async fn rotated_password_in_the_clusters_secret_is_used() {
    let mut world = World::new("cl-password").await;
    let owner = world.owner_here().await;
    let user = world.namespace.clone();
    world.broker.create_user(&user, "first", "administrator").await;
    world.broker.grant(&world.vhost, &user, ".*").await;
    owner.create(CLUSTER, &world.broker, world.addresses()).await;
    owner.write_user("rmq-default-user", &user, "first").await;
    world.start();
    create_ready(&world, &owner, json!({})).await;
    world.broker.create_user(&user, "second", "administrator").await;
    world.until_reason("orders", "Unauthorized").await;
    owner.write_user("rmq-default-user", &user, "second").await;
    world.ready("orders").await;
    world.leave().await;
}

/// T-15. Pipelines on other clusters are unaffected.
#[tokio::test]
async fn the_broker_of_a_cluster_without_nodes_is_not_contacted() {
    let (world, owner) = started("cl-zero").await;
    create_ready(&world, &owner, json!({})).await;
    owner.create("other", &world.broker, addresses(&world.broker.address, &world.broker)).await;
    let mut other = world.manifest("stock", json!({}));
    other["spec"]["broker"] = json!({"clusterRef": {"name": "other"}});
    world.create(other).await;
    world.ready("stock").await;

    owner.patch(CLUSTER, json!({"spec": {"replicas": 0}})).await;
    let pipeline = world.until_reason("orders", "ClusterScaledToZero").await;
    assert_eq!(verdict(&pipeline, "Ready"), "False ClusterScaledToZero");
    assert_eq!(verdict(&pipeline, "Stalled"), "False Progressing");
    // An earlier read may still be in progress.
    world.proxy.is_quiet().await;
    world.proxy.forget();
    world.broker.delete(&["queues", &world.vhost, "orders.queue.retry.0"]).await;
    world.broker.delete(&["queues", &world.vhost, "stock.queue.retry.0"]).await;
    world.until_event("stock", "queue stock.queue.retry.0 is missing").await;
    world.ready("stock").await;
    assert!(world.proxy.seen().is_empty(), "{:#?}", world.proxy.seen());

    owner.patch(CLUSTER, json!({"spec": {"replicas": 3}})).await;
    let back = world.ready("orders").await;
    assert_eq!(back.metadata.generation, pipeline.metadata.generation, "nobody had to edit it");
    assert!(world.broker.exists("queues", &world.vhost, "orders.queue.retry.0").await);
    world.leave().await;
}

/// T-17. The development cluster's other broker serves as the new cluster's nodes.
#[tokio::test]
async fn topology_is_declared_again_on_a_recreated_cluster() {
    let (world, owner) = started("cl-again").await;
    create_ready(&world, &owner, json!({})).await;
    let before = world.get("orders").await;
    owner.delete(CLUSTER).await;
    let gone = world.until_reason("orders", "ClusterNotFound").await;
    assert_eq!(verdict(&gone, "Ready"), "False ClusterNotFound");

    let new = Broker::of("40");
    new.create_vhost(&world.vhost).await;
    owner.create(CLUSTER, &new, addresses(&new.address, &new)).await;
    let after = world.ready("orders").await;
    assert!(cluster_uid(&after).is_some() && cluster_uid(&after) != cluster_uid(&before));
    let broker_id = |pipeline: &redrive_resources::RetryPipeline| pipeline.status.clone().unwrap().broker_id;
    assert_ne!(broker_id(&after), broker_id(&before));
    assert_eq!(new.names("queues", &world.vhost).await.len(), 4);
    let drift = after.status.as_ref().unwrap().drift.as_ref();
    assert!(drift.is_none(), "what was never there was not lost: {drift:?}");
    new.delete_vhost(&world.vhost).await;
    world.leave().await;
}

#[tokio::test]
async fn cluster_recreated_while_the_operator_is_down_is_treated_as_new() {
    let (mut world, owner) = started("cl-unseen").await;
    create_ready(&world, &owner, json!({})).await;
    let before = world.get("orders").await;
    world.stop().await;
    owner.delete(CLUSTER).await;
    let new = Broker::of("40");
    new.create_vhost(&world.vhost).await;
    // Another user's queue, although the inventory lists its name as created by Redrive.
    new.put(&["queues", &world.vhost, "orders.queue.dlq"], json!({"durable": true})).await;
    owner.create(CLUSTER, &new, addresses(&new.address, &new)).await;
    world.start();
    let pipeline = world.until("orders", "refuses what is not ours", |pipeline| {
        let reason = condition(pipeline, "Ready")["reason"].clone();
        assert_ne!(reason, "BrokerChanged", "{}", describe(pipeline));
        reason == "Conflict" || reason == "ArgumentMismatch"
    });
    let pipeline = pipeline.await;
    assert_ne!(cluster_uid(&pipeline), cluster_uid(&before));
    new.delete(&["queues", &world.vhost, "orders.queue.dlq"]).await;
    world.ready("orders").await;
    new.delete_vhost(&world.vhost).await;
    world.leave().await;
}

/// The same broker data under a new RabbitmqCluster: the ownership markers identify Redrive's objects.
#[tokio::test]
async fn recreated_cluster_with_the_old_data_keeps_objects_and_ownership() {
    let (mut world, owner) = started("cl-data").await;
    create_ready(&world, &owner, json!({"deletionPolicy": "Delete"})).await;
    world.stop().await;
    let contents = world.broker.contents(&world.vhost).await;
    owner.delete(CLUSTER).await;
    let cluster = owner.create(CLUSTER, &world.broker, world.addresses()).await;
    world.start();
    world
        .until("orders", "knows the new cluster", |pipeline| cluster_uid(pipeline) == cluster.metadata.uid)
        .await;
    world.ready("orders").await;
    assert_eq!(world.broker.contents(&world.vhost).await, contents);
    world.delete("orders").await;
    world.until_gone("orders").await;
    nothing_is_left(&world).await;
    world.leave().await;
}

/// T-13. In either order there is nothing left to clean up, so no deletion waits for the broker.
#[tokio::test]
async fn pipelines_deleted_with_their_cluster_do_not_wait_for_the_broker() {
    let (mut world, owner) = started("cl-together").await;
    world.stop().await;
    world.settings.release_after = NEVER;
    world.start();
    let names: Vec<String> = (0..50).map(|number| format!("orders-{number}")).collect();
    for (index, name) in names.iter().enumerate() {
        let policy = if index % 2 == 0 { "Delete" } else { "DeleteIfEmpty" };
        world.create(world.on_cluster(&owner, name, json!({"deletionPolicy": policy}))).await;
    }
    for name in &names {
        world.ready(name).await;
    }
    // The cluster's nodes are unreachable from here on.
    world.proxy.rule(|_| Action::Cut);
    for name in &names[..25] {
        world.delete(name).await;
    }
    owner.delete(CLUSTER).await;
    for name in &names[25..] {
        world.delete(name).await;
    }
    for name in &names {
        world.until_gone(name).await;
    }
    world.proxy.heal();
    world.leave().await;
}

#[tokio::test]
async fn terminating_cluster_does_not_block_pipeline_deletion() {
    let (world, owner) = started("cl-going").await;
    create_ready(&world, &owner, json!({"deletionPolicy": "DeleteIfEmpty"})).await;
    owner.patch(CLUSTER, json!({"metadata": {"finalizers": ["example.com/slow"]}})).await;
    world.proxy.rule(|_| Action::Cut);
    owner.delete(CLUSTER).await;
    let pipeline = world.until_reason("orders", "ClusterNotFound").await;
    assert!(message(&pipeline, "Ready").contains("is being deleted"), "{}", describe(&pipeline));
    world.delete("orders").await;
    world.until_gone("orders").await;
    owner.patch(CLUSTER, json!({"metadata": {"finalizers": null}})).await;
    world.leave().await;
}

/// The proxy hides the CRD from this operator only, because concurrent tests need it. `tests/alone/outages` really
/// deletes it.
#[tokio::test]
async fn operator_runs_without_the_rabbitmqcluster_crd_and_detects_its_installation() {
    let mut world = World::new("cl-absent").await;
    world.settings.poll_interval = NEVER;
    let owner = world.owner_here().await;
    owner.create(CLUSTER, &world.broker, world.addresses()).await;
    world.proxy_kubernetes().await;
    world.proxy.rule(|request| match request.path.starts_with("/apis/rabbitmq.com/") {
        true => Action::Answer(404, "Content-Type: text/plain", "404 page not found\n"),
        false => Action::Pass,
    });
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({}))).await;
    let pipeline = world.until_reason("orders", "ClusterNotFound").await;
    let told = message(&pipeline, "Ready");
    assert!(told.contains("does not know the kind: install the RabbitMQ cluster operator"), "{told}");
    // Pipelines with a `secretRef` are unaffected.
    world.create_ready("stock", json!({})).await;
    world.proxy.heal();
    world.ready("orders").await;
    // The watch has started automatically.
    owner.patch(CLUSTER, json!({"spec": {"replicas": 0}})).await;
    world.until_reason("orders", "ClusterScaledToZero").await;
    world.leave().await;
}

/// Changes the cluster, and returns the resulting number of broker requests and of RabbitmqCluster reads.
async fn cost(world: &World, owner: &Owner, number: usize) -> (usize, usize) {
    world.proxy.forget();
    owner.annotate(CLUSTER, json!({"redrive.dev/grants": format!("other=/{number}")})).await;
    let count = || {
        let seen = world.proxy.seen();
        let of_cluster = |request: &&crate::support::proxy::Request| {
            request.to_kubernetes && request.path.contains(&format!("/rabbitmqclusters/{CLUSTER}"))
        };
        (seen.iter().filter(|request| !request.to_kubernetes).count(), seen.iter().filter(of_cluster).count())
    };
    eventually("the change has an effect", async || {
        let (broker, cluster) = count();
        if broker > 0 && cluster > 0 { Ok(()) } else { Err(format!("{broker} {cluster}")) }
    })
    .await;
    world.proxy.is_quiet().await;
    count()
}

/// Waits until a pipeline receives broker events and the resulting full read has finished.
async fn hears(world: &World, name: &str) {
    let hears = |pipeline: &_| detection(pipeline) == Some((DetectionMode::Events, None));
    world.until(name, "hears", hears).await;
    world.proxy.is_quiet().await;
}

#[tokio::test]
async fn irrelevant_cluster_changes_trigger_no_reconciliation() {
    let mut world = World::new("cl-quiet").await;
    world.settings.poll_interval = NEVER;
    world.proxy_kubernetes().await;
    let owner = world.owner_here().await;
    owner.create(CLUSTER, &world.broker, world.addresses()).await;
    world.start();
    create_ready(&world, &owner, json!({})).await;
    hears(&world, "orders").await;
    // The first observed change proves that the watch has started.
    cost(&world, &owner, 0).await;
    let one = cost(&world, &owner, 1).await;
    assert_eq!(one.1, 1, "the cluster is read once for a change");

    world.proxy.forget();
    for number in 0..20 {
        let conditions =
            json!([{"type": "AllReplicasReady", "status": "False", "reason": format!("N{number}")}]);
        owner.set_status(CLUSTER, json!({"conditions": conditions, "observedGeneration": number})).await;
        let metadata = json!({"labels": {"n": number.to_string()}, "annotations": {"n": number.to_string()}});
        let image = format!("rabbitmq:4.3.{number}");
        owner.patch(CLUSTER, json!({"metadata": metadata, "spec": {"image": image}})).await;
    }
    let seen: Vec<_> = world.proxy.seen().into_iter().filter(|request| !request.to_kubernetes).collect();
    assert!(seen.is_empty(), "{seen:#?}");
    // Watch events are ordered, so all earlier changes have been ignored by now.
    assert_eq!(cost(&world, &owner, 2).await, one);
    world.leave().await;
}

#[tokio::test]
async fn change_of_one_cluster_reconciles_no_pipeline_of_another() {
    let mut world = World::new("cl-others").await;
    world.settings.poll_interval = NEVER;
    let owner = world.owner_here().await;
    owner.create(CLUSTER, &world.broker, world.addresses()).await;
    owner.create("other", &world.broker, addresses(&world.broker.address, &world.broker)).await;
    world.start();
    create_ready(&world, &owner, json!({})).await;
    let mut manifest = world.manifest("stock", json!({}));
    manifest["spec"]["broker"] = json!({"clusterRef": {"name": "other"}});
    world.create(manifest).await;
    world.ready("stock").await;
    hears(&world, "orders").await;
    world.proxy.forget();
    owner.patch("other", json!({"spec": {"replicas": 0}})).await;
    world.until_reason("stock", "ClusterScaledToZero").await;
    owner.patch("other", json!({"spec": {"replicas": 1}})).await;
    world.ready("stock").await;
    assert!(world.proxy.seen().is_empty(), "{:#?}", world.proxy.seen());
    world.leave().await;
}
