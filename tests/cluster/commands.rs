//! Short commands, as users run them.

use std::process::Command;
use std::time::Duration;

use kube::Api;
use kube::api::ListParams;
use redrive_resources::DlqReplay;
use redrive_testkit::test_cluster;
use serde_json::{Value, json};

use crate::kill::Process;
use crate::support::replays::DLQ;
use crate::support::world::World;
use crate::support::{eventually, variable};

async fn redrive(arguments: &[&str]) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(arguments).env("KUBECONFIG", test_cluster::kubeconfig());
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).unwrap()
}

#[tokio::test]
async fn reconcile_command_triggers_a_repair() {
    let mut world = World::new("reconcile").await;
    world.settings.poll_interval = Duration::from_secs(3_600);
    world.start();
    world.create_ready("orders", json!({})).await;
    let before = world.broker.contents(&world.vhost).await;
    world.broker.unbind(&world.vhost, "orders.exchange", "q", "orders.queue").await;
    let printed = redrive(&["-n", &world.namespace, "reconcile", "rp/orders"]).await;
    assert_eq!(printed, "retrypipeline/orders reconciliation requested\n");
    eventually("the binding is back", async || {
        let now = world.broker.contents(&world.vhost).await;
        if now == before { Ok(()) } else { Err(format!("{now:#?}")) }
    })
    .await;
    world.leave().await;
}

#[tokio::test]
async fn version_is_printed_as_json() {
    let printed: Value = serde_json::from_str(&redrive(&["version", "-o", "json"]).await).unwrap();
    assert_eq!(printed["client"], env!("CARGO_PKG_VERSION"));
    assert!(printed["operators"].is_array() && printed["error"].is_null(), "{printed}");
}

#[tokio::test]
async fn a_replay_of_a_missing_pipeline_is_not_created() {
    let world = World::new("replay-missing").await;
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(["replay", "order", "-n", &world.namespace, "-j", "payments work again"]);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    let error = String::from_utf8(output.stderr).unwrap();
    assert_eq!(output.status.code(), Some(1));
    assert!(error.contains(&format!("\"order\" not found in namespace {}", world.namespace)), "{error}");
    let replays = Api::<DlqReplay>::namespaced(world.client.clone(), &world.namespace);
    assert!(replays.list(&ListParams::default()).await.unwrap().items.is_empty());
    world.leave().await;
}

#[tokio::test]
async fn operator_outside_a_pod_runs_replays_without_extra_flags() {
    let world = World::new("terminal").await;
    let _operator = Process::start(&world, &variable("KUBECONFIG"));
    world.create_ready("orders", json!({})).await;
    world.broker.fill(&world.vhost, DLQ, 2).await;
    world.replay("r", json!({})).await;
    world.until_phase("r", "Completed").await;
    world.leave().await;
}
