//! The console in Chromium, on a real cluster and broker. `tests/console/scenarios.mjs` has what the users do.

mod depths;
mod example;
mod keycloak;
mod live;
mod notes;
mod on_call;
mod restore;
mod rights;
mod triage;

use std::collections::BTreeSet;
use std::process::Command;

use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldTable};
use redrive_testkit::command::keep_files_in;
use serde_json::json;

use crate::support::amqp::{Wire, header, id};
use crate::support::browser::{Started, browse};
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::World;
use crate::support::{eventually, kubectl, variable};

const MARKUP: &str = "\"'><img src=x onerror=alert(1)>\u{202e}";

/// The console of a user with these verbs on replays. Only a user who may create them may read Secrets.
async fn console(world: &World, user: &str, verbs: &[&str]) -> Started {
    let (name, namespace) = (format!("{user}@example.com"), world.namespace.as_str());
    let secrets = if verbs.contains(&"create") { "secrets" } else { "configmaps" };
    let objects = json!({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "Role", "metadata": {"name": user}, "rules": [
            {"apiGroups": ["redrive.dev"], "resources": ["retrypipelines", "auditrecordsets"], "verbs": ["get", "list"]},
            {"apiGroups": ["redrive.dev"], "resources": ["dlqreplays"], "verbs": verbs},
            {"apiGroups": [""], "resources": [secrets], "verbs": ["get"]},
        ]},
        {
            "apiVersion": "rbac.authorization.k8s.io/v1", "kind": "RoleBinding", "metadata": {"name": user},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "Role", "name": user},
            "subjects": [{"kind": "User", "name": name}],
        },
    ]});
    kubectl::say_to(&["apply", "-n", namespace, "-f", "-"], &objects.to_string());
    eventually("the role applies", async || {
        let (code, _, err) =
            crate::inspect::run(&["audit", "none", "-n", namespace, "--as", &name], &[]).await;
        if code == 1 && err.contains("no records of the replay") { Ok(()) } else { Err(err) }
    })
    .await;
    Started::new(
        Command::new(env!("CARGO_BIN_EXE_redrive")).args(["console", "-n", namespace, "--as", &name]),
    )
    .await
}

/// Declares the work queue `emails` and its DLQ `emails.dead`, which have no pipeline.
async fn declare_emails(world: &World) {
    let route = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "emails.dead"});
    for (queue, arguments) in [("emails.dead", json!({})), ("emails", route)] {
        world
            .broker
            .put(&["queues", &world.vhost, queue], json!({"durable": true, "arguments": arguments}))
            .await;
    }
}

fn without_cluster(world: &World) -> Command {
    broker_command(world, "console", &world.secret()["amqpUri"])
}

fn broker_command(world: &World, subcommand: &str, amqp_uri: &str) -> Command {
    let secret = world.secret();
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args([subcommand, "--broker", &secret["uri"], "--amqp", amqp_uri]);
    command.args(["--username", &secret["username"]]).env("REDRIVE_BROKER_PASSWORD", &secret["password"]);
    command
}

#[tokio::test]
async fn one_cause_of_an_incident_is_replayed_in_six_clicks_with_an_approval() {
    let mut world = World::for_replays("console").await;
    world.start();
    let policy = json!({"requireApproval": true, "allowBody": true, "auditHeaders": ["tenant"]});
    world
        .create_ready(
            "orders",
            json!({"retry": {"delays": ["1s", "2s", "4s", "8s"]}, "replayPolicy": policy}),
        )
        .await;
    let python = Command::new(variable("REDRIVE_DEV")).arg("python").output().unwrap().stdout;
    let uri = format!("{}/{}", variable("REDRIVE_BROKER_43_AMQP_URI"), world.vhost);
    let script = concat!(env!("CARGO_MANIFEST_DIR"), "/hack/python/incident.py");
    let application =
        Started::new(Command::new(str::from_utf8(&python).unwrap().trim()).args([script, &uri, SOURCE]))
            .await;
    let requester = console(&world, "requester", &["get", "list", "create", "patch"]).await;
    let approver = console(&world, "approver", &["get", "list", "patch", "approve"]).await;

    browse("incident", &[&requester.word, &approver.word]).await;
    world.until_messages(&[(DLQ, 1_680), (SOURCE, 0)]).await;
    drop(application);
    world.leave().await;
}

#[tokio::test]
async fn console_escapes_markup_and_lets_only_authorized_users_change_a_replay() {
    let mut world = World::for_replays("console-markup").await;
    world.start();
    let owner = json!({"team": MARKUP, "contact": MARKUP, "runbook": "javascript:alert(1)"});
    world.create_ready("orders", json!({"owner": owner, "deadLetter": {"parkingLot": true}, "replayPolicy": {"auditHeaders": ["tenant"]}})).await;
    let mut headers = FieldTable::default();
    let marked =
        ["x-error-type", "x-error-message", "x-original-exchange", "x-original-routingKey", "tenant"];
    let stack = format!("{MARKUP}\n{MARKUP}");
    let others = [(MARKUP, "hidden-value"), ("x-error-stack", &stack)];
    for (name, value) in marked.map(|name| (name, MARKUP)).into_iter().chain(others) {
        headers.insert(name.into(), AMQPValue::LongString(value.into()));
    }
    let message = BasicProperties::default().with_headers(headers).with_content_type(MARKUP.into());
    let wire = Wire::open(&world).await;
    wire.publish(
        "",
        DLQ,
        (0..7).map(|number| message.clone().with_message_id(format!("{MARKUP}{number}").into())).collect(),
    )
    .await;
    let _application = wire.succeed(SOURCE).await;
    let owner = console(&world, "owner", &["get", "list", "create", "patch"]).await;
    let viewer = console(&world, "viewer", &["get", "list"]).await;
    let standalone = Started::new(&mut without_cluster(&world)).await;

    browse("markup", &[&owner.word, &viewer.word, &standalone.word]).await;
    world.until_messages(&[(DLQ, 0), ("orders.queue.dlq.parking", 2), (SOURCE, 0)]).await;
    world.leave().await;
}

#[tokio::test]
async fn paused_retries_show_on_the_overview_and_on_the_pipelines_page() {
    let mut world = World::for_replays("console-outage").await;
    world.start();
    world.create_ready("orders", json!({"recovery": {"circuitBreaker": {"mode": "ForceOpen"}}})).await;
    let viewer = console(&world, "viewer", &["get", "list"]).await;

    browse("outage", &[&viewer.word]).await;
    world.leave().await;
}

#[tokio::test]
async fn console_without_a_cluster_replays_discards_and_loses_nothing_on_sigint() {
    let mut world = World::with_dead_letters("console-direct", json!({}), 1).await;
    world.stop().await;
    let route = json!({"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "dead"});
    for (queue, arguments) in [("dead", &json!({})), ("mail", &route), ("bills", &route)] {
        world
            .broker
            .put(&["queues", &world.vhost, queue], json!({"durable": true, "arguments": arguments}))
            .await;
    }
    let wire = Wire::open(&world).await;
    for (kind, queue, count) in
        [("fixed", "mail", 4), ("fixed", "bills", 2), ("fixed", "deleted", 1), ("other", "bills", 300)]
    {
        let (mut death, mut headers) = (FieldTable::default(), FieldTable::default());
        for (name, value) in [("queue", queue), ("reason", "rejected")] {
            death.insert(name.into(), AMQPValue::LongString(value.into()));
        }
        headers.insert("x-death".into(), AMQPValue::FieldArray(vec![AMQPValue::FieldTable(death)].into()));
        let message = BasicProperties::default().with_headers(headers);
        let numbered = |number| message.clone().with_message_id(format!("{kind}-{queue}-{number}").into());
        wire.publish("", "dead", (0..count).map(numbered).collect()).await;
    }
    let directory = format!("{}/{}", env!("CARGO_TARGET_TMPDIR"), world.namespace);
    std::fs::create_dir_all(&directory).unwrap();
    let mut console =
        Started::new(keep_files_in(without_cluster(&world).arg("--allow-writes"), &directory)).await;

    browse("direct", &[&console.word, &world.vhost]).await;
    assert!(Command::new("kill").args(["-INT", &console.child.id().to_string()]).status().unwrap().success());
    assert!(tokio::task::spawn_blocking(move || console.child.wait()).await.unwrap().unwrap().success());
    let moved = wire.drain("mail").await;
    world.until_messages(&[(DLQ, 1), ("bills", 2), ("dead", (304 - moved.len()).try_into().unwrap())]).await;
    let ids: BTreeSet<_> = moved.iter().chain(&wire.drain("dead").await).map(id).collect();
    assert!(ids.len() == 304 && moved.len() < 304, "{} ids, {} moved", ids.len(), moved.len());
    std::fs::remove_dir_all(directory).unwrap();
    world.leave().await;
}

#[tokio::test]
async fn every_cause_variant_and_body_trait_links_to_its_messages() {
    let world = World::for_replays("console-causes").await;
    world.broker.put(&["queues", &world.vhost, "dead"], json!({"durable": true})).await;
    let (template, secret) = ("https://traces.example.com/{traceId}", world.secret());
    let console = Started::new(without_cluster(&world).args(["--trace-url", template])).await;
    let credentials = format!("{}:{}", secret["username"], secret["password"]);

    browse("causes", &[&console.word, &secret["uri"], &world.vhost, &credentials]).await;
    world.leave().await;
}

#[tokio::test]
async fn replay_of_a_search_leaves_messages_that_arrived_after_the_scan() {
    let mut world = World::for_replays("console-arrivals").await;
    world.start();
    world.create_ready("orders", json!({"replayPolicy": {"auditHeaders": ["tenant"]}})).await;
    let (wire, secret) = (Wire::open(&world).await, world.secret());
    let _application = wire.succeed(SOURCE).await;
    let owner = console(&world, "owner", &["get", "list", "create", "patch"]).await;
    let publish = format!("{}/api/exchanges/{}/amq.default/publish", secret["uri"], world.vhost);

    browse("arrivals", &[&owner.word, &publish, &format!("{}:{}", secret["username"], secret["password"])])
        .await;
    let left: Vec<_> = wire.drain(DLQ).await.iter().filter_map(|message| header(message, "tenant")).collect();
    assert_eq!((left.len(), left.iter().filter(|tenant| *tenant == "globex").count()), (29, 25));
    world.leave().await;
}

#[tokio::test]
async fn console_tests_a_paused_replay_on_request_and_labels_a_discard_as_deletion() {
    let mut world = World::for_replays("console-operations").await;
    world.start();
    let policy = json!({"allowedTargets": ["WorkQueue", "Discard"]});
    world
        .create_ready("orders", json!({"retry": {"mode": "None", "delays": null}, "replayPolicy": policy}))
        .await;
    let wire = Wire::open(&world).await;
    let message = |number: usize| BasicProperties::default().with_message_id(number.to_string().into());
    wire.publish("", DLQ, (0..500).map(message).collect()).await;
    let select = json!({"messageIds": ["0", "498", "499"]});
    world
        .replay(
            "cleanup",
            json!({"to": {"discard": {}}, "select": select, "suspend": true, "requestedBy": "ann"}),
        )
        .await;
    world.until_phase("cleanup", "AwaitingApproval").await;
    let application = wire.fail(SOURCE).await;
    let guard = json!({"canary": {"messages": 2, "after": "30m", "tries": 3}});
    world.replay("broken", json!({"guard": guard, "pace": {"messagesPerSecond": 5}})).await;
    let approver = console(&world, "approver", &["get", "list", "patch", "approve"]).await;

    browse("operations", &[&approver.word]).await;
    world.until_messages(&[(DLQ, 498)]).await;
    application.stop().await;
    world.leave().await;
}

#[tokio::test]
async fn depth_in_the_status_and_in_kubectl_includes_held_messages() {
    let world = World::with_dead_letters("held-depth", json!({}), 47).await;
    let reader = Wire::open(&world).await.keep(DLQ).await;
    world
        .until("orders", "the held messages are counted", |pipeline| {
            let mut queues = pipeline.status.iter().flat_map(|status| &status.queues);
            queues.any(|queue| queue.name == DLQ && (queue.ready, queue.messages) == (0, Some(47)))
        })
        .await;
    let table = kubectl::say(&["get", "rp", "-n", &world.namespace]);
    assert!(table.contains(" 47 "), "{table}");
    reader.close(200, "done".into()).await.unwrap();
    world.leave().await;
}
