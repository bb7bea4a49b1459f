//! `redrive inspect` on real dead letters, with and without access to the Secret.

use std::process::Command;

use kube::Api;
use kube::api::{Patch, PatchParams, PostParams};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::amqp;
use redrive_brokers::rabbitmq::replay::lock;
use redrive_resources::DlqReplay;
use serde_json::{Value, json};

use crate::support::amqp::endpoint;
use crate::support::clusters::CLUSTER;
use crate::support::eventually;
use crate::support::replays::DLQ;
use crate::support::world::World;

/// Runs `redrive inspect orders`. Returns the exit code, standard output and standard error.
pub(crate) async fn inspect(
    world: &World,
    arguments: &[&str],
    variables: &[(&str, &str)],
) -> (i32, String, String) {
    run(&[&["inspect", "orders", "--namespace", &world.namespace], arguments].concat(), variables).await
}

/// Runs `redrive` with these arguments and environment variables.
pub(crate) async fn run(arguments: &[&str], variables: &[(&str, &str)]) -> (i32, String, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(arguments);
    // Each test is a process, and gets its own state directory.
    command.env("XDG_STATE_HOME", format!("{}/state-{}", env!("CARGO_TARGET_TMPDIR"), std::process::id()));
    command.envs(variables.iter().copied());
    // The test's operator and proxy must keep running meanwhile.
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (output.status.code().unwrap(), text(output.stdout), text(output.stderr))
}

async fn publish(world: &World, queue: &str, id: usize, tenant: &str) {
    let path = ["exchanges", &world.vhost, "amq.default", "publish"];
    let headers = json!({"x-tenant-id": tenant, "x-token": "secret"});
    let message = json!({
        "properties": {"message_id": format!("m-{id}"), "headers": headers}, "routing_key": queue,
        "payload": format!("{{\"order\": {id}}}"), "payload_encoding": "string",
    });
    assert_eq!(world.broker.post(&path, message).await["routed"], true);
}

/// The ids of the first 100 messages, in order. The messages are requeued.
pub(crate) async fn ids(world: &World, queue: &str) -> Vec<Value> {
    let path = ["queues", &world.vhost, queue, "get"];
    let get = json!({"count": 100, "ackmode": "ack_requeue_true", "encoding": "auto"});
    let found = world.broker.post(&path, get).await;
    found.as_array().unwrap().iter().map(|one| one["properties"]["message_id"].clone()).collect()
}

/// A world with five dead letters of two tenants.
async fn with_dead_letters(purpose: &str, policy: Value) -> World {
    let mut world = World::new(purpose).await;
    world.start();
    let dead_letter =
        json!({"parkingLot": true, "quarantine": [{"category": "poison", "reasons": ["delivery_limit"]}]});
    world.create_ready("orders", json!({"replayPolicy": policy, "deadLetter": dead_letter})).await;
    for id in 0..5 {
        publish(&world, "orders.queue.dlq", id, if id < 4 { "a" } else { "b\u{1b}[2J" }).await;
    }
    world
}

#[tokio::test]
async fn inspect_shows_dead_letters_and_keeps_their_order() {
    let world = with_dead_letters("inspect", json!({"auditHeaders": ["x-tenant-id"]})).await;
    let (code, out, err) = inspect(&world, &["--samples", "2"], &[]).await;
    assert_eq!((code, err.as_str()), (0, ""), "{out}");
    assert!(out.starts_with("orders.queue.dlq: 5 messages, 5 of them read\n"), "{out}");
    assert!(out.contains("By header x-tenant-id\n  4  a\n  1  b\\u{1b}[2J\n"), "{out}");
    assert!(out.contains("  1. m-0\n") && out.contains("  2. m-1\n") && !out.contains("m-2"), "{out}");
    assert!(!out.contains("secret") && !out.contains("order\""), "{out}");
    assert_eq!(ids(&world, "orders.queue.dlq").await, ["m-0", "m-1", "m-2", "m-3", "m-4"]);

    let (_, out, _) = inspect(&world, &["--samples", "1", "-o", "json"], &[]).await;
    let report: Value = serde_json::from_str(&out).unwrap();
    assert_eq!((&report["queue"], &report["messages"]), (&json!("orders.queue.dlq"), &json!(5)), "{report}");
    assert_eq!(report["oldest"][0]["id"], "m-0", "{report}");
    let released: Value = serde_json::from_str(include_str!("../released/edcfc26/inspect.json")).unwrap();
    for part in ["", "/counts/0", "/counts/0/values/0"] {
        for field in released.pointer(part).unwrap().as_object().unwrap().keys() {
            assert!(report.pointer(&format!("{part}/{field}")).is_some(), "{part}/{field} in {report}");
        }
    }

    let (code, _, err) = inspect(&world, &["--show-bodies"], &[]).await;
    assert_eq!(code, 1);
    assert!(err.contains("replayPolicy.allowBody is false"), "{err}");
    let (code, out, _) = inspect(&world, &["--parking-lot"], &[]).await;
    assert_eq!((code, out.as_str()), (0, "orders.queue.dlq.parking: 0 messages, 0 of them read\n"));
    for flags in [["--from", "quarantine:other"], ["--quarantine", "other"]] {
        let (code, _, err) = inspect(&world, &flags, &[]).await;
        let wanted =
            "error: \"other\": the pipeline has no such category: write one of poison, replay-limit\n";
        assert_eq!((code, err.as_str()), (1, wanted));
    }
    world.leave().await;
}

#[tokio::test]
async fn inspect_uses_the_credentials_of_the_referenced_cluster() {
    let mut world = World::new("inspect-cluster").await;
    let owner = world.owner_here().await;
    owner.create(CLUSTER, &world.broker, world.addresses()).await;
    world.start();
    world.create(world.on_cluster(&owner, "orders", json!({}))).await;
    world.ready("orders").await;
    for id in 0..3 {
        publish(&world, "orders.queue.dlq", id, "a").await;
    }
    let (code, out, err) = inspect(&world, &[], &[]).await;
    assert_eq!((code, err.as_str()), (0, ""), "{out}");
    assert!(out.starts_with("orders.queue.dlq: 3 messages, 3 of them read\n"), "{out}");
    owner.delete(CLUSTER).await;
    let (code, _, err) = inspect(&world, &[], &[]).await;
    assert_eq!(code, 1);
    assert!(err.contains("does not exist") && err.contains("use --broker with a broker user"), "{err}");
    world.leave().await;
}

#[tokio::test]
async fn inspect_refuses_a_dlq_that_a_replay_is_reading() {
    let mut world = with_dead_letters("inspect-running", json!({})).await;
    // A running operator would overwrite the replay's status.
    world.stop().await;
    let replay = json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay", "metadata": {"name": "orders-1"},
        "spec": {"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed"},
    });
    let replays = Api::<DlqReplay>::namespaced(world.client.clone(), &world.namespace);
    replays.create(&PostParams::default(), &serde_json::from_value(replay).unwrap()).await.unwrap();
    let condition = json!([{
        "type": "Succeeded", "status": "Unknown", "reason": "Running", "message": "messages move",
        "lastTransitionTime": "2026-11-29T22:00:00Z",
    }]);
    let status = Patch::Merge(json!({"status": {"conditions": condition}}));
    replays.patch_status("orders-1", &PatchParams::default(), &status).await.unwrap();
    let (code, _, err) = inspect(&world, &[], &[]).await;
    assert_eq!(code, 1);
    assert!(err.starts_with("error: the replay orders-1 is reading the dead letters of orders"), "{err}");

    let rows = [" orders-1 0 Running orders", " Ready"];
    eventually("the status lists the pipeline and its replay", async || {
        let (_, out, err) = run(&["status", "-n", &world.namespace], &[]).await;
        let words = out.split_whitespace().collect::<Vec<_>>().join(" ");
        if rows.iter().all(|row| words.contains(row)) { Ok(()) } else { Err(out + &err) }
    })
    .await;
    let (_, _, err) = run(&["inspect", "odrers", "-n", &world.namespace], &[]).await;
    assert!(err.ends_with(&format!("in namespace {}: did you mean \"orders\"?\n", world.namespace)), "{err}");
    world.leave().await;
}

#[tokio::test]
async fn inspect_with_broker_credentials_needs_no_secret() {
    let world = with_dead_letters("inspect-user", json!({"allowBody": true})).await;
    world.delete_secret().await;
    let (code, _, err) = inspect(&world, &[], &[]).await;
    assert_eq!((code, err.as_str()), (1, "error: secrets \"rabbit-connection\" not found\n"));
    let uri = format!("http://{}", world.proxy.address);
    // A user with read permission on the DLQ only.
    let reader = format!("{}-reader", world.namespace);
    world.broker.create_user(&reader, "pass word", "policymaker").await;
    let rights = json!({"configure": "^$", "write": "^$", "read": "^orders\\.queue\\.dlq$"});
    world.broker.put(&["permissions", &world.vhost, &reader], rights).await;
    let user = ["--broker", &uri, "--amqp", &world.broker.amqp, "--username", &reader];
    let (code, _, err) = inspect(&world, &user, &[]).await;
    assert_eq!(code, 1);
    assert!(err.contains("use --password-file, or set REDRIVE_BROKER_PASSWORD"), "{err}");
    let password = [("REDRIVE_BROKER_PASSWORD", "pass word")];
    let arguments = [&user[..], &["--samples", "1", "--show-bodies"]].concat();
    let (code, out, err) = inspect(&world, &arguments, &password).await;
    assert!(code == 0 && err.contains("no configure permission on redrive.lock."), "{err}");
    assert!(out.contains("body         {\"order\": 0}\n"), "{out}");
    let rights = json!({"configure": "^redrive\\.lock\\.", "write": "^$", "read": "^orders\\.queue\\.dlq$"});
    world.broker.put(&["permissions", &world.vhost, &reader], rights).await;
    let file = std::env::temp_dir().join(&reader);
    std::fs::write(&file, "pass word\n").unwrap();
    let arguments = [&user[..], &["--password-file", file.to_str().unwrap()]].concat();
    let (code, out, err) = inspect(&world, &arguments, &[]).await;
    assert_eq!((code, err.as_str()), (0, ""), "{out}");
    // Another reader holds the queue's lock.
    let endpoint = endpoint(&world);
    let connection =
        amqp::connect(&endpoint, &AddressGuard::new(true, []), &world.vhost, "test").await.unwrap();
    lock::acquire(&connection, &endpoint, &world.vhost, DLQ).await.unwrap();
    let (code, _, err) = inspect(&world, &arguments, &[]).await;
    assert!(code == 1 && err.contains("during another replay, plan or inspection"), "{err}");
    assert!(err.starts_with("waiting up to 60s"), "{err}");
    std::fs::remove_file(file).unwrap();
    world.broker.delete(&["users", &reader]).await;
    world.leave().await;
}

#[tokio::test]
async fn a_stream_is_read_from_its_beginning() {
    let mut world = World::new("inspect-stream").await;
    let stream = json!({"durable": true, "arguments": {"x-queue-type": "stream"}});
    world.broker.put(&["queues", &world.vhost, "orders.queue.dlq"], stream).await;
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    for id in 0..3 {
        publish(&world, "orders.queue.dlq", id, "a").await;
    }
    for _ in 0..2 {
        // `inspect` treats an idle stream as fully read, and a busy broker may pause before the end.
        let out = eventually("all three are read", async || {
            let (code, out, err) = inspect(&world, &["--samples", "1"], &[]).await;
            assert_eq!((code, err.as_str()), (0, ""), "{out}");
            let reads_all = out.starts_with("orders.queue.dlq: a stream, 3 messages read\n");
            if reads_all { Ok(out) } else { Err(out) }
        })
        .await;
        assert!(out.contains("  1. m-0\n"), "{out}");
    }
    world.leave().await;
}

#[tokio::test]
async fn fingerprint_from_inspect_exports_one_message_for_each_mention() {
    let policy = json!({"allowBody": true, "auditHeaders": ["x-tenant-id", "x-token"]});
    let world = with_dead_letters("inspect-fingerprint", policy).await;
    publish(&world, DLQ, 1, "a").await;
    let report: Value = serde_json::from_str(&inspect(&world, &["-o", "json"], &[]).await.1).unwrap();
    let fingerprint = report["oldest"][1]["fingerprint"].as_str().unwrap();
    let (_, text, _) = inspect(&world, &[], &[]).await;
    assert!(text.contains(&format!("m-1\n       fingerprint  {fingerprint}\n")), "{text}");
    for (mentions, limit, exported, exit_code) in [(1, "9", 1, 0), (2, "1", 1, 0), (3, "9", 2, 2)] {
        let list = vec![fingerprint; mentions].join(",");
        let export = ["export", "orders", "-n", &world.namespace, "--fingerprint", &list, "--limit", limit];
        let (code, out, err) = run(&export, &[]).await;
        assert_eq!((code, out.lines().count()), (exit_code, exported), "{err}");
        assert_eq!(out.matches(&format!("\"fingerprint\":\"{fingerprint}\"")).count(), exported, "{out}");
        assert_eq!(err.contains("1 of the listed fingerprints were not found"), exit_code == 2, "{err}");
    }
    let replay = ["replay", "orders", "-n", &world.namespace, "--dry-run", "-o", "json", "--search"];
    let (_, out, err) = run(&[&replay[..], &["ORDER\": 1"]].concat(), &[]).await;
    let created: Value = serde_json::from_str(&out).expect(&err);
    assert_eq!(created["spec"]["select"]["fingerprints"], json!([fingerprint, fingerprint]));
    assert!(!out.contains("ORDER"), "{out}");
    world.leave().await;
}
