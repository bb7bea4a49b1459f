//! Namespaces that share a RabbitmqCluster's user can access only what the cluster's owner grants them.

use std::time::Duration;

use serde_json::{Value, json};

use crate::deletion::nothing_is_left;
use crate::support::clusters::{CLUSTER, Owner};
use crate::support::eventually;
use crate::support::replays::{DLQ, SOURCE, moved, text_of};
use crate::support::world::{World, describe, merge, message, verdict};

const ALLOWED: &str = "rabbitmq.com/topology-allowed-namespaces";
const GRANTS: &str = "redrive.dev/grants";

/// A cluster in another namespace, with these annotations in addition to its addresses.
pub(crate) async fn shared(world: &World, annotations: Value) -> Owner {
    let owner = world.owner().await;
    let mut all = world.addresses();
    merge(&mut all, annotations);
    owner.create(CLUSTER, &world.broker, all).await;
    owner
}

/// Annotations that grant the test's namespace these name prefixes in its vhost. An empty string grants all names.
pub(crate) fn granted(world: &World, prefixes: &str) -> Value {
    let prefixes = if prefixes.is_empty() { String::new() } else { format!(":{prefixes}") };
    json!({ALLOWED: world.namespace, GRANTS: format!("{}={}{prefixes}", world.namespace, world.vhost)})
}

pub(crate) async fn leave(world: World, owner: Owner) {
    owner.leave().await;
    world.leave().await;
}

/// T-21. The annotation is absent, names another namespace, lists this one with and without spaces, or is `*`. The
/// pipeline is deleted after the permission is withdrawn.
#[tokio::test]
async fn cluster_in_another_namespace_must_allow_the_pipelines_namespace() {
    let mut world = World::new("tn-list").await;
    let owner = shared(&world, json!({GRANTS: format!("{}={}", world.namespace, world.vhost)})).await;
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({"deletionPolicy": "Delete"}))).await;
    let refused = world.until_reason("orders", "NamespaceNotAllowed").await;
    let told = message(&refused, "Ready");
    let wanted = format!(
        "does not allow the namespace {:?}: ask its owner to add the namespace to the {ALLOWED} annotation",
        world.namespace
    );
    assert!(told.contains(&wanted), "{told}");
    assert_eq!(verdict(&refused, "Stalled"), "True NamespaceNotAllowed");
    owner.annotate(CLUSTER, json!({ALLOWED: "somebody-else"})).await;
    assert!(world.proxy.seen().is_empty(), "nothing was asked of the broker");

    for list in [world.namespace.clone(), format!("somebody-else, {} ,x", world.namespace), "*".to_owned()] {
        owner.annotate(CLUSTER, json!({ALLOWED: list})).await;
        world.ready("orders").await;
        owner.annotate(CLUSTER, json!({ALLOWED: null})).await;
        world.until_reason("orders", "NamespaceNotAllowed").await;
    }
    // Objects that were created with permission are still deleted after it is withdrawn.
    world.delete("orders").await;
    world.until_gone("orders").await;
    nothing_is_left(&world).await;
    leave(world, owner).await;
}

#[tokio::test]
async fn withdrawn_grant_stops_all_writes_until_it_is_restored() {
    let mut world = World::new("tn-withdrawn").await;
    let owner = shared(&world, granted(&world, "orders.")).await;
    world.start();
    let spec = json!({"deletionPolicy": "Delete"});
    world.create(world.on_cluster(&owner, "orders", spec)).await;
    world.ready("orders").await;

    owner.annotate(CLUSTER, json!({GRANTS: null})).await;
    let refused = world.until_reason("orders", "NamespaceNotAllowed").await;
    let told = message(&refused, "Ready");
    let remedy = format!("{}={}:orders.exchange+orders.queue", world.namespace, world.vhost);
    assert!(told.contains(&format!("ask its owner to add {remedy:?} to the {GRANTS} annotation")), "{told}");
    world.proxy.forget();
    world.broker.delete(&["queues", &world.vhost, "orders.queue.retry.0"]).await;
    world.writes_nothing("without a grant nothing is repaired", Duration::from_secs(4)).await;

    // One malformed entry invalidates all grants, and the status does not quote it.
    let malformed = format!("rival=/hidden:; {remedy}");
    owner.annotate(CLUSTER, json!({GRANTS: malformed})).await;
    let told = world
        .until("orders", "knows that the grants are malformed", |pipeline| {
            message(pipeline, "Ready").contains("is malformed and grants nothing: its entry 1")
        })
        .await;
    assert!(!message(&told, "Ready").contains("hidden"), "{}", describe(&told));
    assert!(world.proxy.writes().is_empty());

    // The grant that the message suggested is sufficient.
    owner.annotate(CLUSTER, json!({GRANTS: remedy})).await;
    world.ready("orders").await;
    assert!(world.broker.exists("queues", &world.vhost, "orders.queue.retry.0").await);
    leave(world, owner).await;
}

/// Declares another tenant's objects in the same vhost, and returns the vhost's contents.
async fn rivals(world: &World) -> Vec<String> {
    let vhost = &world.vhost;
    let quorum = json!({"durable": true, "arguments": {"x-queue-type": "quorum"}});
    world.broker.put(&["queues", vhost, "bills.queue"], quorum).await;
    world
        .broker
        .put(&["exchanges", vhost, "bills.exchange"], json!({"type": "topic", "durable": true}))
        .await;
    world.broker.bind(vhost, "bills.exchange", "q", "bills.queue", "paid").await;
    world.broker.fill(vhost, "bills.queue", 3).await;
    world.broker.contents(vhost).await
}

/// Covers every field with which a pipeline could name another tenant's object.
#[tokio::test]
async fn no_field_of_a_pipeline_reaches_another_tenants_names() {
    let mut world = World::new("tn-fields").await;
    let owner = shared(&world, granted(&world, "orders.")).await;
    let before = rivals(&world).await;
    world.start();
    let bills = json!({"exchange": "bills.exchange", "routingKey": "#"});
    let attempts = [
        (
            "source",
            json!({"source": {"queue": {"name": "bills.queue"}}}),
            "queue \"bills.queue\" (source.queue.name)",
        ),
        (
            "adopted",
            json!({"source": {"queue": {"name": "bills.queue"}}, "adopt": true}),
            "queue \"bills.queue\"",
        ),
        (
            "external",
            json!({
                "source": {"ownership": "External", "queue": {"name": "bills.queue"}, "bindings": []},
                "mergePolicy": true,
            }),
            "queue \"bills.queue\" (source.queue.name)",
        ),
        (
            "exchange",
            json!({"source": {"exchange": {"name": "bills.exchange"}}}),
            "exchange \"bills.exchange\"",
        ),
        ("bound", json!({"source": {"bindings": [bills]}}), "(source.bindings[0].exchange)"),
        ("tapped", json!({"source": {"bindings": [{"exchange": "amq.topic"}]}}), "exchange \"amq.topic\""),
        ("retry", json!({"retry": {"naming": {"template": "bills.{attempt}"}}}), "(retry.naming.template)"),
        ("dlq", json!({"deadLetter": {"name": "bills.queue"}}), "queue \"bills.queue\" (deadLetter.name)"),
        ("kept", json!({"replayPolicy": {"originalsQueue": "bills.queue"}}), "originalsQueue)"),
        ("vhost", json!({"vhost": "/"}), "nothing on the vhost \"/\""),
    ];
    for (name, spec, _) in &attempts {
        let mut manifest = world.on_cluster(&owner, name, json!({}));
        // All other fields stay within the grant.
        manifest["spec"]["source"] = json!({
            "queue": {"name": format!("orders.{name}")},
            "exchange": {"name": format!("orders.{name}.exchange"), "type": "topic"},
            "bindings": [{"exchange": format!("orders.{name}.exchange"), "routingKey": "created"}],
        });
        if *name == "external" {
            manifest["spec"]["source"].as_object_mut().unwrap().remove("exchange");
        }
        merge(&mut manifest["spec"], spec.clone());
        world.create(manifest).await;
    }
    for (name, _, text) in &attempts {
        let refused = world.until_reason(name, "NamespaceNotAllowed").await;
        let told = message(&refused, "Ready");
        assert!(told.contains(text) && told.contains(GRANTS), "{name}: {told}");
        assert!(refused.status.unwrap().inventory.is_empty(), "{name}");
    }
    assert!(world.proxy.seen().is_empty(), "the broker is not even asked: {:#?}", world.proxy.seen());
    assert_eq!(world.broker.contents(&world.vhost).await, before);
    leave(world, owner).await;
}

/// The edit is refused as a whole, and a later deletion removes only the pipeline's own objects.
#[tokio::test]
async fn edit_outside_the_grant_writes_nothing() {
    let mut world = World::new("tn-edit").await;
    let owner = shared(&world, granted(&world, "orders.")).await;
    let before = rivals(&world).await;
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({"deletionPolicy": "DeleteIfEmpty"}))).await;
    world.ready("orders").await;
    world.proxy.forget();
    let bindings = json!([
        {"exchange": "orders.exchange", "routingKey": "created"}, {"exchange": "bills.exchange", "routingKey": "#"},
    ]);
    let edit = json!({"source": {"bindings": bindings}, "deadLetter": {"name": "bills.queue"}});
    world.edit("orders", edit).await;
    let refused = world.until_reason("orders", "NamespaceNotAllowed").await;
    assert!(message(&refused, "Ready").contains("exchange \"bills.exchange\""), "{}", describe(&refused));
    assert!(world.proxy.writes().is_empty(), "{:#?}", world.proxy.writes());

    // The DLQ is not empty, so the deletion keeps the applied bindings and adds none from the refused edit.
    world.broker.fill(&world.vhost, DLQ, 1).await;
    world.delete("orders").await;
    world.until_reason_of_deletion("QueueNotEmpty").await;
    let bound = world.broker.bindings(&world.vhost).await;
    assert!(!bound.iter().any(|line| line.starts_with("binding bills.exchange -> orders")), "{bound:#?}");
    world.broker.purge(&world.vhost, DLQ).await;
    world.until_gone("orders").await;
    let mut left = world.broker.contents(&world.vhost).await;
    left.retain(|line| !line.starts_with("exchange redrive.owner "));
    assert_eq!(left, before);
    leave(world, owner).await;
}

#[tokio::test]
async fn cluster_wide_rights_need_only_the_allowed_namespaces_annotation() {
    let mut world = World::new("tn-wide").await;
    world.settings.cluster_wide_rights = true;
    let owner = shared(&world, json!({ALLOWED: world.namespace})).await;
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({}))).await;
    world.ready("orders").await;
    owner.annotate(CLUSTER, json!({ALLOWED: "somebody-else"})).await;
    world.until_reason("orders", "NamespaceNotAllowed").await;
    leave(world, owner).await;
}

/// A world with replays, dead letters and a grant of `orders.`.
async fn with_replays(purpose: &str, messages: usize) -> (World, Owner) {
    let mut world = World::for_replays(purpose).await;
    let owner = shared(&world, granted(&world, "orders.")).await;
    world.delete_secret().await;
    world.start();
    let policy = json!({"allowedTargets": ["WorkQueue", "Queue", "Exchange", "Origin"]});
    world.create(world.on_cluster(&owner, "orders", json!({"replayPolicy": policy}))).await;
    world.ready("orders").await;
    world.broker.fill(&world.vhost, DLQ, messages).await;
    (world, owner)
}

#[tokio::test]
async fn a_replay_works_with_the_clusters_user_and_within_the_grant() {
    let (world, owner) = with_replays("tn-replay", 4).await;
    rivals(&world).await;
    let attempts = [
        ("queue", json!({"to": {"queue": {"name": "bills.queue"}}}), "queue \"bills.queue\" (to.queue.name)"),
        (
            "exchange",
            json!({"to": {"exchange": {"name": "bills.exchange", "routingKey": "paid"}}}),
            "exchange \"bills.exchange\" (to.exchange.name)",
        ),
        (
            "topic",
            json!({"to": {"exchange": {"name": "amq.topic", "routingKey": "paid"}}}),
            "exchange \"amq.topic\" (to.exchange.name)",
        ),
    ];
    for (name, spec, text) in attempts {
        world.replay(name, spec).await;
        let refused = world.until_phase(name, "PreflightFailed").await;
        let told = text_of(&refused, "Succeeded");
        assert!(told.contains(text) && told.contains(GRANTS), "{name}: {told}");
        assert!(refused.status.unwrap().plan.is_none(), "{name}: nothing is read for it");
    }
    world.until_messages(&[(DLQ, 4), (SOURCE, 0), ("bills.queue", 3)]).await;
    world.replay("r", json!({"pace": {"messagesPerSecond": 100}})).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 4), ("bills.queue", 3)]).await;
    leave(world, owner).await;
}

/// Any publisher can set the origin headers, so they may name another tenant's exchange.
#[tokio::test]
async fn forged_origin_headers_cannot_target_another_tenant() {
    let (world, owner) = with_replays("tn-origin", 0).await;
    rivals(&world).await;
    for exchange in ["bills.exchange", "amq.topic", ""] {
        let key = if exchange.is_empty() { "bills.queue" } else { "paid" };
        let headers = json!({"x-original-exchange": exchange, "x-original-routingKey": key});
        let body = json!({
            "properties": {"delivery_mode": 2, "headers": headers}, "routing_key": DLQ, "payload": "forged",
            "payload_encoding": "string",
        });
        world.broker.post(&["exchanges", &world.vhost, "amq.default", "publish"], body).await;
    }
    world.replay("r", json!({"to": {"origin": {}}, "allowFanout": true})).await;
    world
        .until_replay("r", "has ended", |replay| {
            replay.status.as_ref().is_some_and(|one| one.summary.is_some())
        })
        .await;
    world.until_messages(&[(DLQ, 3), ("bills.queue", 3)]).await;
    leave(world, owner).await;
}

#[tokio::test]
async fn replay_stops_once_its_namespaces_grant_is_withdrawn() {
    let (world, owner) = with_replays("tn-stop", 200).await;
    let slowly = json!({"messagesPerSecond": 1, "batch": 1});
    world.replay("r", json!({"pace": slowly})).await;
    world.until_replay("r", "has moved something", |replay| moved(replay) > 0).await;
    owner.annotate(CLUSTER, json!({GRANTS: null})).await;
    let ended = world.until_phase("r", "Stopped").await;
    assert!(text_of(&ended, "Succeeded").contains("no longer grants"), "{}", text_of(&ended, "Succeeded"));
    let before = u64::try_from(moved(&ended)).unwrap();
    world.until_messages(&[(DLQ, 200 - before), (SOURCE, before)]).await;
    leave(world, owner).await;
}

#[tokio::test]
async fn a_replay_stops_once_the_grant_of_its_target_is_withdrawn() {
    let (world, owner) = with_replays("tn-target", 200).await;
    let vhost = &world.vhost;
    owner.annotate(CLUSTER, granted(&world, "orders.+spare.")).await;
    // A Ready pipeline `spare` shows that the operator has seen the new grant. It also declares the target queue.
    world.create(world.on_cluster(&owner, "spare", json!({}))).await;
    world.ready("spare").await;
    let slowly = json!({"messagesPerSecond": 1, "batch": 1});
    let target = json!({"pace": slowly, "to": {"queue": {"name": "spare.queue"}}});
    world.until("orders", "is left alone", |pipeline| verdict(pipeline, "Ready") == "True Reconciled").await;
    world.replay("r", target).await;
    world.until_replay("r", "has moved something", |replay| moved(replay) > 0).await;
    owner.annotate(CLUSTER, granted(&world, "orders.")).await;
    let ended = world.until_phase("r", "Stopped").await;
    assert!(
        text_of(&ended, "Succeeded").contains("queue \"spare.queue\""),
        "{}",
        text_of(&ended, "Succeeded")
    );
    // Each message is either in the target or still in the DLQ.
    eventually("nothing is lost", async || {
        let count = async |queue: &str| world.broker.totals(vhost, queue).await["messages"].as_u64();
        let (left, there) = (count(DLQ).await, count("spare.queue").await);
        let sum = left.zip(there).map(|(left, there)| left + there);
        if sum == Some(200) && there < Some(200) { Ok(()) } else { Err(format!("{left:?} {there:?}")) }
    })
    .await;
    leave(world, owner).await;
}
