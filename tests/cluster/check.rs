//! `redrive check`, as a developer runs it before the application goes live.

use std::collections::BTreeMap;
use std::process::Command;

use k8s_openapi::api::apps::v1::Deployment;
use kube::api::{Api, PostParams};
use lapin::options::{BasicConsumeOptions, BasicQosOptions};
use lapin::types::FieldTable;
use lapin::{Connection, ConnectionProperties};
use serde_json::{Value, json};

use crate::support::amqp::{Wire, numbered};
use crate::support::eventually;
use crate::support::replays::SOURCE;
use crate::support::world::{SECRET, World, condition};

async fn check(world: &World) -> (i32, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(["check", "orders", "--namespace", &world.namespace]);
    // The proxy of this test goes on meanwhile.
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    assert_eq!(String::from_utf8(output.stderr).unwrap(), "");
    (output.status.code().unwrap(), String::from_utf8(output.stdout).unwrap())
}

/// Consumes over a connection of its own.
async fn consume(world: &World, no_ack: bool, prefetch: u16) -> Connection {
    let broker = &world.broker;
    let address = broker.amqp.strip_prefix("amqp://").unwrap();
    let uri = format!("amqp://{}:{}@{address}/{}", broker.user, broker.password, world.vhost);
    let connection = Connection::connect(&uri, ConnectionProperties::default()).await.unwrap();
    let channel = connection.create_channel().await.unwrap();
    channel.basic_qos(prefetch, BasicQosOptions::default()).await.unwrap();
    let options = BasicConsumeOptions { no_ack, ..BasicConsumeOptions::default() };
    let consumer = channel.basic_consume(SOURCE.into(), "".into(), options, FieldTable::default());
    // They live as long as the connection.
    std::mem::forget((consumer.await.unwrap(), channel));
    connection
}

#[tokio::test]
async fn each_consumer_is_judged_by_its_settings() {
    let mut world = World::new("check").await;
    world.start();
    world.create_ready("orders", json!({"source": {"ownership": "Shared"}})).await;
    let (code, out) = check(&world).await;
    assert_eq!(code, 0, "{out}");
    assert!(out.starts_with("orders.queue: 0 consumers\n"), "{out}");
    let advice = format!("update_vhost_metadata {} --default-queue-type quorum", world.vhost);
    assert!(out.contains("406 PRECONDITION_FAILED") && out.contains(&advice), "{out}");
    assert!(out.contains("the exchange orders.exchange as durable, of type topic"), "{out}");
    assert!(
        out.contains("Not checked: Redrive can't see what a consumer does when its handler fails"),
        "{out}"
    );

    let expected = [
        (false, 10, 0, "uses manual acknowledgement and a prefetch of 10\n"),
        (false, 0, 0, "has no prefetch limit"),
        (true, 10, 2, "each message that fails is lost"),
    ];
    for (no_ack, prefetch, code, text) in expected {
        let connection = consume(&world, no_ack, prefetch).await;
        // The broker tells of consumers up to 5 seconds late.
        eventually(text, async || {
            let (found, out) = check(&world).await;
            let is_right = out.starts_with("orders.queue: 1 consumer\n") && out.contains(text);
            if is_right && found == code { Ok(()) } else { Err(format!("{found}: {out}")) }
        })
        .await;
        connection.close(200, "done".into()).await.unwrap();
    }
    world.leave().await;
}

#[tokio::test]
async fn a_pipeline_that_is_not_ready_fails_the_check() {
    let mut world = World::new("check-ready").await;
    world.broker.put(&["queues", &world.vhost, SOURCE], json!({"durable": true})).await;
    world.create(world.manifest("orders", json!({}))).await;
    let (code, out) = check(&world).await;
    assert!(
        code == 2 && out.starts_with("The pipeline is not Ready: the operator has not applied"),
        "{code}: {out}"
    );
    world.start();
    world.until_reason("orders", "ArgumentMismatch").await;
    let (code, out) = check(&world).await;
    assert!(
        code == 2 && out.starts_with("The pipeline is not Ready: ArgumentMismatch: queue orders.queue"),
        "{code}: {out}"
    );
    let (state, message) = &installation(&world).await["pipeline orders"];
    assert!(state == "Problem" && message.starts_with("ArgumentMismatch: "), "{state}: {message}");
    world.leave().await;
}

#[tokio::test]
async fn a_consumer_that_ended_with_messages_is_named_instead_of_the_declaration() {
    let mut world = World::new("check-ended").await;
    world.start();
    world.create_ready("orders", json!({"source": {"ownership": "Shared"}})).await;
    world.broker.fill(&world.vhost, SOURCE, 3).await;
    let connection = consume(&world, false, 10).await;
    let wire = Wire::open(&world).await;
    eventually(
        "it holds them",
        async || if wire.ready(SOURCE).await == 0 { Ok(()) } else { Err(String::new()) },
    )
    .await;
    connection.close(200, "crashed".into()).await.unwrap();
    eventually("the reason", async || {
        let (_, out) = check(&world).await;
        let is_right = out.contains("while it held messages, and the queue has 3 of them")
            && !out.contains("x-queue-type");
        if is_right { Ok(()) } else { Err(out) }
    })
    .await;
    world.leave().await;
}

/// Retries come back as redeliveries, and whoever rejects all that it gets holds as much at any time.
#[tokio::test]
async fn a_consumer_that_rejects_everything_is_no_mistake() {
    let mut world = World::new("check-rejects").await;
    world.start();
    let retry = json!({"delays": ["500ms", "700ms", "2s"]});
    world.create_ready("orders", json!({"source": {"ownership": "Shared"}, "retry": retry})).await;
    let wire = Wire::open(&world).await;
    let failing = wire.fail(SOURCE).await;
    // A mistake would be reported after a few polls.
    let mut polls = 0;
    while polls < 45 || failing.rejected() < 1_000 {
        wire.publish("", SOURCE, numbered(0..100)).await;
        world.looked_at(1).await;
        polls += 1;
        assert_eq!(condition(&world.get("orders").await, "ConsumersHealthy"), Value::Null);
    }
    failing.stop().await;
    world.leave().await;
}

/// The parts of the installation, by name.
async fn installation(world: &World) -> BTreeMap<String, (String, String)> {
    checked_parts(world).await.into_iter().collect()
}

async fn checked_parts(world: &World) -> Vec<(String, (String, String))> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(["check", "--output", "json", "--namespace", &world.namespace]);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    let parts: Vec<Value> = serde_json::from_slice(&output.stdout).unwrap();
    let text = |part: &Value, field: &str| part[field].as_str().unwrap().to_owned();
    parts.iter().map(|part| (text(part, "part"), (text(part, "state"), text(part, "message")))).collect()
}

#[tokio::test]
async fn the_check_of_an_installation_names_a_closed_amqp_port_and_the_key_that_cures_it() {
    let mut world = World::new("check-installation").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    let parts = installation(&world).await;
    for part in ["CRDs", "your rights", "pipelines", "broker of orders"] {
        assert_eq!(parts[part].0, "Works", "{parts:#?}");
    }
    let mut secret = world.secret();
    secret.insert("amqpUri", "amqp://127.0.0.1:1".to_owned());
    world.write_secret(&secret).await;
    let parts = installation(&world).await;
    let (state, message) = &parts["broker of orders"];
    assert_eq!(state, "Problem");
    assert!(
        message.starts_with("AMQP: 127.0.0.1:1 can't be reached") && message.contains("amqpUri"),
        "{message}"
    );
    secret.insert("uri", "http://127.0.0.1:1".to_owned());
    world.write_secret(&secret).await;
    let (state, message) = &installation(&world).await["broker of orders"];
    assert_eq!(state, "Problem");
    assert!(
        message.starts_with("management API: 127.0.0.1:1 can't be reached")
            && message.contains("correct `uri`"),
        "{message}"
    );
    world.leave().await;
}

#[tokio::test]
async fn an_audit_stream_that_only_pods_reach_is_not_called_broken() {
    let world = World::new("check-audit").await;
    let labels = json!({"app.kubernetes.io/name": "redrive", "app.kubernetes.io/component": "controller"});
    let env = json!([{"name": "REDRIVE_AUDIT_VHOST", "value": world.vhost}, {"name": "REDRIVE_AUDIT_SECRET", "value": SECRET}]);
    let pod = json!({"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "none", "env": env}]}});
    let operator = json!({
        "metadata": {"name": "redrive", "labels": labels},
        "spec": {"replicas": 0, "selector": {"matchLabels": labels}, "template": pod},
    });
    let deployments = Api::<Deployment>::namespaced(world.client.clone(), &world.namespace);
    deployments.create(&PostParams::default(), &serde_json::from_value(operator).unwrap()).await.unwrap();
    for (change, expected) in [
        (None, "Works"),
        (Some(("password", "wrong")), "Problem"),
        (Some(("amqpUri", "amqp://127.0.0.1:1")), "NotChecked"),
    ] {
        let mut secret = world.secret();
        secret.extend(change.map(|(key, value)| (key, value.to_owned())));
        world.write_secret(&secret).await;
        let parts = checked_parts(&world).await;
        // Each operator of the cluster is followed by its stream.
        let ours = parts
            .iter()
            .position(|(part, (_, text))| part == "operator" && text.starts_with(&world.namespace));
        assert_eq!(parts[ours.unwrap() + 1].1.0, expected, "{parts:#?}");
    }
    world.leave().await;
}
