//! Restores in the local console. `tests/console/restore.mjs` has what the users do.

use std::fs;
use std::time::Duration;

use lapin::BasicProperties;
use lapin::options::BasicAckOptions;
use redrive_testkit::command::keep_files_in;
use serde_json::json;

use super::{Started, broker_command, browse, console, without_cluster};
use crate::support::amqp::{Wire, numbered};
use crate::support::replays::DLQ;
use crate::support::tcp::Tunnel;
use crate::support::world::World;

const BODIES: [&[u8]; 3] = [br#"{"orderId": 4711}"#, b"<img src=x onerror=alert(1)>", b"\xff\0"];

#[tokio::test]
async fn upload_is_restored_once_and_only_with_write_rights() {
    let mut world = World::for_replays("console-restore").await;
    world.start();
    world.create_ready("orders", json!({"replayPolicy": {"allowBody": true}})).await;
    for (queue, arguments) in [("copy", json!({})), ("small", json!({"x-max-length": 2}))] {
        world
            .broker
            .put(&["queues", &world.vhost, queue], json!({"durable": true, "arguments": arguments}))
            .await;
    }
    let wire = Wire::open(&world).await;
    for body in BODIES {
        wire.publish_with_body("", DLQ, vec![BasicProperties::default()], body).await;
    }
    let directory = tempfile::tempdir().unwrap();
    let export = format!("{}/export.jsonl", directory.path().display());
    fs::write(&export, run_on_broker(&world, "export", &["--queue", DLQ]).await).unwrap();
    wire.poll(DLQ).await.unwrap().unwrap().ack(BasicAckOptions::default()).await.unwrap();
    world.until_messages(&[(DLQ, 2)]).await;
    let requester = console(&world, "requester", &["get", "list", "create", "patch"]).await;
    let viewer = console(&world, "viewer", &["get", "list"]).await;
    let writing =
        Started::new(keep_files_in(without_cluster(&world).arg("--allow-writes"), &directory)).await;
    let reading = Started::new(&mut without_cluster(&world)).await;

    browse("restore", &[&requester.word, &viewer.word, &writing.word, &reading.word, &world.vhost, &export])
        .await;
    world.until_messages(&[(DLQ, 3), ("copy", 3), ("small", 0)]).await;
    assert_eq!(Vec::from_iter(wire.drain("copy").await.into_iter().map(|message| message.data)), BODIES);
    world.leave().await;
}

/// What the page of a stopped restore says.
#[derive(Debug, serde::Deserialize)]
#[serde(rename_all = "camelCase")]
struct StoppedRestore {
    restored: usize,
    in_doubt: usize,
    from_line: String,
}

async fn run_on_broker(world: &World, subcommand: &str, arguments: &[&str]) -> Vec<u8> {
    let mut command = broker_command(world, subcommand, &world.secret()["amqpUri"]);
    command.args(["--vhost", &world.vhost]).args(arguments);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    output.stdout
}

#[tokio::test]
async fn lost_connection_shows_true_counts_and_the_advice_restores_the_rest() {
    const MESSAGES: usize = 5_000;
    let world = World::for_replays("console-restore-cut").await;
    for queue in ["original", "copy"] {
        world.broker.put(&["queues", &world.vhost, queue], json!({"durable": true})).await;
    }
    let wire = Wire::open(&world).await;
    wire.publish("", "original", numbered(0..MESSAGES)).await;
    let directory = tempfile::tempdir().unwrap();
    let export = format!("{}/export.jsonl", directory.path().display());
    let report = format!("{}/report.json", directory.path().display());
    fs::write(&export, run_on_broker(&world, "export", &["--queue", "original"]).await).unwrap();
    let tunnel = Tunnel::start(vec![world.broker.amqp.replace("amqp://", "")]).await;
    let mut command = broker_command(&world, "console", &format!("amqp://{}", tunnel.address));
    let writing = Started::new(keep_files_in(command.arg("--allow-writes"), &directory)).await;

    let cut = async {
        while wire.ready("copy").await < 250 {
            tokio::time::sleep(Duration::from_millis(5)).await;
        }
        tunnel.close();
    };
    let arguments = [&*writing.word, &*world.vhost, &*export, &*report];
    tokio::join!(browse("interruptedRestore", &arguments), cut);
    let page: StoppedRestore = serde_json::from_slice(&fs::read(report).unwrap()).unwrap();
    let arrived = wire.ready("copy").await;
    assert!((page.restored..=page.restored + page.in_doubt).contains(&arrived), "{arrived}, {page:?}");

    run_on_broker(&world, "restore", &[&export, "--queue", "copy", "--from-line", &page.from_line]).await;
    let copies = wire.copies("copy").await;
    assert_eq!(copies.lost(MESSAGES), Vec::<usize>::new());
    assert_eq!(copies.doubled(), 0);
    world.leave().await;
}
