//! End-to-end tests: the built image, installed by Helm, on a real node.
//!
//! They install the chart's CRDs and admission policies cluster-wide, so nothing else may use the cluster meanwhile:
//! `hack/cargo test --test alone e2e::`. The cluster must be that of `hack/dev`, whose node receives the image.

mod node;
mod platform;
mod program;
mod registry;
mod release;
mod rollout;
mod strict;
mod team_console;
mod tutorial;
mod upgrade;
use std::fs::File;
use std::time::Instant;

use node::Drained;
use release::Release;
use serde_json::{Value, json};

use crate::support;
use crate::support::amqp::Wire;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::{World, is_ready};
use crate::support::{eventually, kubectl};

/// Messages of each replay.
const MESSAGES: usize = 200;

/// One release at a time, across processes: some of its objects are cluster-wide.
fn turn() -> File {
    // Fails without the tests' own cluster: the shells of these tests inherit KUBECONFIG.
    redrive_testkit::test_cluster::kubeconfig();
    let lock = File::create(concat!(env!("CARGO_TARGET_TMPDIR"), "/e2e.lock")).unwrap();
    lock.lock().unwrap();
    lock
}

/// A pace so slow that a test can disrupt the replay while it runs.
fn slowly() -> Value {
    json!({"pace": {"messagesPerSecond": 2, "batch": 2}})
}

/// The name of a running pod of a component.
fn pod_of(world: &World, component: &str) -> Option<String> {
    let selector = format!("app.kubernetes.io/component={component}");
    let pods = kubectl::say(&[
        "get",
        "pods",
        "-n",
        &world.namespace,
        "-l",
        &selector,
        "--field-selector=status.phase=Running",
        "-o",
        "jsonpath={.items[*].metadata.name}",
    ]);
    pods.split_whitespace().next().map(str::to_owned)
}

/// The pods and their phases, without columns that keep changing, such as the age.
fn pods(namespace: &str) -> String {
    let columns = "custom-columns=NAME:.metadata.name,PHASE:.status.phase";
    kubectl::say(&["get", "pods", "-n", namespace, "-o", columns])
}

/// Waits until another pod of this component runs.
async fn next_pod(world: &World, component: &str, but: Option<&str>) -> String {
    eventually(&format!("a pod of the {component} runs"), async || {
        let pod = pod_of(world, component).filter(|pod| Some(pod.as_str()) != but);
        pod.ok_or_else(|| pods(&world.namespace))
    })
    .await
}

/// How many messages the work queue holds.
async fn in_queue(world: &World) -> usize {
    Wire::open(world).await.ready(SOURCE).await
}

/// Starts a slow replay of new dead letters, and waits until it has moved some. Returns the work queue's earlier depth.
async fn begin_replay(world: &World, name: &str) -> usize {
    let before = in_queue(world).await;
    world.broker.fill(&world.vhost, DLQ, MESSAGES).await;
    let mut spec = slowly();
    if !kubectl::knows_mutating_policies() {
        spec["requestedBy"] = json!("admin");
    }
    world.replay(name, spec).await;
    world
        .until_replay(name, "moves", |replay| {
            let progress = replay.status.as_ref().and_then(|status| status.progress.as_ref());
            progress.is_some_and(|progress| progress.replayed >= 4)
        })
        .await;
    before
}

/// Lets a replay complete, and asserts that no message is lost. Returns `duplicatesPossible`.
async fn end_replay(world: &World, name: &str, before: usize) -> i64 {
    world.edit_replay(name, json!({"pace": {"messagesPerSecond": 50}})).await;
    let ended = world.until_phase(name, "Completed").await;
    let summary = ended.status.unwrap().summary.unwrap();
    let doubled = usize::try_from(summary.duplicates_possible).unwrap();
    let moved = in_queue(world).await - before;
    assert!((MESSAGES..=MESSAGES + doubled).contains(&moved), "{moved}, of which {doubled} may be doubled");
    world.until_messages(&[(DLQ, 0)]).await;
    summary.duplicates_possible
}

/// Checks that a replay runs in a pod with its own service account, and that `kubectl logs` shows its audit records.
async fn first_replay(world: &World) {
    let before = begin_replay(world, "first").await;
    let worker = next_pod(world, "replay-worker", None).await;
    let account = kubectl::say(&[
        "get",
        "pod",
        &worker,
        "-n",
        &world.namespace,
        "-o",
        "jsonpath={.spec.serviceAccountName}",
    ]);
    assert_eq!(account, "redrive-replay-worker");
    let records = kubectl::say(&["logs", &worker, "-n", &world.namespace]);
    assert!(records.contains("\"outcome\""), "{records}");
    end_replay(world, "first", before).await;
}

fn logs_are_json_without_secrets(world: &World) {
    let log = kubectl::say(&[
        "logs",
        "-n",
        &world.namespace,
        "-l",
        "app.kubernetes.io/component=controller",
        "--tail=-1",
    ]);
    for line in log.lines() {
        serde_json::from_str::<Value>(line).unwrap_or_else(|_| panic!("{line:?} is no JSON"));
    }
    assert!(log.contains("the operator is running") && !log.contains(support::world::PASSWORD));
}

/// Removes all finalizers, because no operator is left to do it.
fn let_go(world: &World) {
    let unfinished = json!({"metadata": {"finalizers": null}}).to_string();
    for resource in ["retrypipelines", "dlqreplays"] {
        let names = kubectl::say(&["get", resource, "-n", &world.namespace, "-o", "name"]);
        for name in names.lines() {
            kubectl::say(&["patch", name, "-n", &world.namespace, "--type=merge", "-p", &unfinished]);
        }
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn replays_survive_an_upgrade_a_kill_and_a_drain_of_the_installed_operator() {
    let _turn = turn();
    let image = node::image();
    let world = World::new("e2e").await;
    let began = Instant::now();
    let release = Release::install(&world, &image, &[]);
    world.create(world.manifest("orders", json!({}))).await;
    world.ready("orders").await;
    println!("from helm install to the first pipeline Ready: {:.1} s", began.elapsed().as_secs_f64());
    release.is_available().await;
    let operator = next_pod(&world, "controller", None).await;
    release.serves_metrics(&["redrive_pipeline_condition", "process_resident_memory_bytes"]).await;

    first_replay(&world).await;

    // A Helm upgrade replaces the operator's pod during a replay.
    let before = begin_replay(&world, "upgraded").await;
    release.upgrade("podAnnotations.changed=yes");
    let upgraded = next_pod(&world, "controller", Some(&operator)).await;
    release.is_available().await;
    end_replay(&world, "upgraded", before).await;

    // The operator's pod is killed during a replay.
    let before = begin_replay(&world, "killed").await;
    kubectl::say(&["delete", "pod", &upgraded, "-n", &world.namespace, "--grace-period=0", "--force"]);
    let after = next_pod(&world, "controller", Some(&upgraded)).await;
    world.edit("orders", json!({"deadLetter": {"maxLength": 5_000}})).await;
    world.ready("orders").await;
    end_replay(&world, "killed", before).await;

    // The node of the operator and the worker is drained, and then uncordoned.
    let before = begin_replay(&world, "drained").await;
    let drained = Drained::now(&world.namespace);
    assert_eq!(pod_of(&world, "controller"), None);
    drop(drained);
    next_pod(&world, "controller", Some(&after)).await;
    let doubled = end_replay(&world, "drained", before).await;
    println!("a drained worker: {doubled} may be there twice");

    logs_are_json_without_secrets(&world);

    // Uninstalling keeps the users' resources.
    release.uninstall();
    assert!(is_ready(&world.get("orders").await));
    let_go(&world);
    world.leave().await;
}
