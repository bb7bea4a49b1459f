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
    // The test's proxy must keep running meanwhile.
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
    // The consumer and the channel must live as long as the connection.
    std::mem::forget((consumer.await.unwrap(), channel));
    connection
}

#[tokio::test]
async fn check_reports_each_consumers_ack_mode_and_prefetch() {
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
        // The broker lists consumers up to 5 seconds late.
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
async fn check_reports_a_consumer_that_disconnected_with_unacknowledged_messages() {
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

/// Retries arrive as redeliveries, and this consumer always holds about the same number of messages.
#[tokio::test]
async fn consumer_that_rejects_everything_is_not_reported_as_unhealthy() {
    let mut world = World::new("check-rejects").await;
    world.start();
    let retry = json!({"delays": ["500ms", "700ms", "2s"]});
    world.create_ready("orders", json!({"source": {"ownership": "Shared"}, "retry": retry})).await;
    let wire = Wire::open(&world).await;
    let failing = wire.fail(SOURCE).await;
    // A false warning would appear within a few polls.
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
async fn installation_check_names_a_closed_port_and_the_secret_key_to_fix() {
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
async fn team_console_without_a_ready_pod_is_a_problem() {
    let world = World::new("check-console").await;
    let labels = json!({"app.kubernetes.io/name": "redrive-console"});
    let pod =
        json!({"metadata": {"labels": labels}, "spec": {"containers": [{"name": "c", "image": "none"}]}});
    let console = json!({
        "metadata": {"name": "redrive-console", "labels": labels},
        "spec": {"replicas": 0, "selector": {"matchLabels": labels}, "template": pod},
    });
    let deployments = Api::<Deployment>::namespaced(world.client.clone(), &world.namespace);
    deployments.create(&PostParams::default(), &serde_json::from_value(console).unwrap()).await.unwrap();
    let parts = checked_parts(&world).await;
    deployments.delete("redrive-console", &kube::api::DeleteParams::default()).await.unwrap();
    let is_reported = parts.iter().any(|(part, (state, text))| {
        part == "team console" && state == "Problem" && text.starts_with(&world.namespace)
    });
    assert!(is_reported, "{parts:#?}");
    world.leave().await;
}

/// The commands of other tests would find the operator's audit stream, because they search all namespaces.
mod alone {
    use super::*;

    #[tokio::test]
    async fn audit_stream_unreachable_from_the_cli_is_reported_as_not_checked() {
        let world = World::new("check-audit").await;
        let labels =
            json!({"app.kubernetes.io/name": "redrive", "app.kubernetes.io/component": "controller"});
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
            // The output lists each operator's audit stream directly after that operator.
            let ours = parts
                .iter()
                .position(|(part, (_, text))| part == "operator" && text.starts_with(&world.namespace));
            assert_eq!(parts[ours.unwrap() + 1].1.0, expected, "{parts:#?}");
        }
        deployments.delete("redrive", &kube::api::DeleteParams::default()).await.unwrap();
        world.leave().await;
    }
}
