//! A pipeline on Kafka with pods: a worker's Job, and brokers that only the cluster can reach.

use std::collections::BTreeMap;

use redrive::controller::{AuditStream, WorkerMode};
use redrive_testkit::kafka::{Listener, pki};
use serde_json::json;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};

use super::replay_job::{IMAGE, make_account, make_image, until_nothing_is_left};
use crate::kafka_replays::scene::{KafkaScene, SECRET, numbered};
use crate::support::{eventually, kubectl};

/// A Service whose name is as long as the address that the broker advertises, so that no length in a response changes.
const ADVERTISED: &str = "brokers-0";

#[tokio::test]
async fn job_replays_with_the_credentials_the_group_and_the_ledger_of_its_pipeline() {
    make_image();
    let mut scene = KafkaScene::new("kafka-job").await;
    make_account(&scene.world).await;
    let read = |file| std::fs::read_to_string(pki(file)).unwrap();
    let secret = BTreeMap::from([
        ("bootstrapServers", scene.kafka.listener(Listener::MutualTls)),
        ("ca.crt", read("ca.crt")),
        ("tls.crt", read("user.crt")),
        ("tls.key", read("user.key")),
    ]);
    scene.world.write_named_secret(SECRET, &secret).await;
    let audit = scene.kafka.name("audit");
    let replays = &mut scene.world.settings.replays;
    replays.worker_mode = WorkerMode::Job;
    replays.image = IMAGE.to_owned();
    replays.host_network = true;
    replays.audit = Some(AuditStream { vhost: audit.clone(), secret: SECRET.to_owned() });
    scene.fail("order", 10).await;
    scene.fail_in("shipping", "foreign", 2).await;
    scene.kafka.consume(&scene.group, &scene.work, None).await;
    let broker = json!({"kafka": {"ledgerTopic": scene.kafka.name("ledger")}});
    scene.start(json!({"broker": broker, "replayPolicy": {"audit": "Required"}})).await;

    scene.world.replay("fix", json!({})).await;
    scene.world.until_phase("fix", "Completed").await;
    assert_eq!(scene.values(&scene.work).await, numbered("order", 10));
    assert_eq!(scene.count_audited("fix", &audit).await, 10);
    crate::status_command::until_status(&scene.world, "/pipelines/0/deadLetters", json!(0)).await;
    until_nothing_is_left(&scene.world).await;
    scene.world.leave().await;
}

#[tokio::test]
async fn inspect_forwards_the_bootstrap_service_and_the_advertised_broker() {
    let mut scene = KafkaScene::new("kafka-forward").await;
    scene.fail("order", 3).await;
    scene.start(json!({})).await;
    scene.world.stop().await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let broker = scene.kafka.address().to_owned();
    let port: u16 = broker.rsplit(':').next().unwrap().parse().unwrap();
    let ports = json!([{"port": port, "targetPort": listener.local_addr().unwrap().port()}]);
    tokio::spawn(async move {
        while let Ok((client, _)) = listener.accept().await {
            tokio::spawn(advertise_service(client, broker.clone()));
        }
    });
    let service = json!({"selector": {"app": "kafka"}, "ports": ports});
    let objects = json!({"apiVersion": "v1", "kind": "List", "items": [
        {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "kafka"}},
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "bootstrap"}, "spec": service},
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": ADVERTISED}, "spec": service},
        {
            "apiVersion": "v1", "kind": "Pod", "metadata": {"name": "kafka-0", "labels": {"app": "kafka"}},
            "spec": {
                "hostNetwork": true, "serviceAccountName": "kafka", "automountServiceAccountToken": false,
                "containers": [{"name": "kafka", "image": "localhost/pause:dev"}],
            },
        },
    ]});
    let namespace = scene.world.namespace.as_str();
    kubectl::say_to(&["apply", "-n", namespace, "-f", "-"], &objects.to_string());
    kubectl::say(&["wait", "-n", namespace, "--for=condition=Ready", "--timeout=180s", "pod/kafka-0"]);
    for (pod, code, expected) in [("kafka-1", 1, "has no ready pod"), ("kafka-0", 0, "3 records")] {
        let secret =
            BTreeMap::from([("bootstrapServers", format!("{pod}.bootstrap.{namespace}.svc:{port}"))]);
        scene.world.write_named_secret(SECRET, &secret).await;
        assert!(scene.command(&["inspect", "orders"], code).await.contains(expected));
    }

    let resources = "--resource=retrypipelines,dlqreplays,secrets,services,pods";
    kubectl::say(&["create", "role", "reader", "-n", namespace, "--verb=get,list", resources]);
    kubectl::say(&["create", "rolebinding", "reader", "-n", namespace, "--role=reader", "--user=reader"]);
    eventually("the user learns which right is missing", async || {
        let text = scene.command(&["inspect", "orders", "--as", "reader"], 1).await;
        if text.contains("pods/portforward") { Ok(()) } else { Err(text) }
    })
    .await;
    scene.world.leave().await;
}

/// Relays a connection, and replaces the broker's address in each response.
async fn advertise_service(client: TcpStream, broker: String) -> std::io::Result<()> {
    let (mut requests, mut to_client) = client.into_split();
    let (mut responses, mut to_broker) = TcpStream::connect(broker).await?.into_split();
    tokio::spawn(async move { tokio::io::copy(&mut requests, &mut to_broker).await });
    loop {
        let length = responses.read_u32().await?;
        let mut response = vec![0; length as usize];
        responses.read_exact(&mut response).await?;
        while let Some(start) = response.windows(ADVERTISED.len()).position(|bytes| bytes == b"127.0.0.1") {
            response[start..][..ADVERTISED.len()].copy_from_slice(ADVERTISED.as_bytes());
        }
        to_client.write_all(&[&length.to_be_bytes()[..], &response].concat()).await?;
    }
}
