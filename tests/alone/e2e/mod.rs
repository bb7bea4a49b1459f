//! The whole product as people run it: the built image, installed by helm, on the real node.
//!
//! It installs the definitions and admission policies of the chart for the whole cluster, so nothing
//! else may use that meanwhile: `cargo test --test alone e2e::`. It has to be that of `hack/dev`, whose node
//! takes the image.

mod node;
mod platform;
mod program;
mod registry;
mod release;
mod strict;
mod team_console;
mod tutorial;
mod upgrade;
use crate::support;

use std::fs::File;
use std::time::Instant;

use serde_json::{Value, json};

use crate::support::amqp::Wire;
use crate::support::eventually;
use crate::support::kubectl;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::{World, is_ready};
use node::Drained;
use release::Release;

/// Messages of each replay.
const MESSAGES: usize = 200;

/// One release at a time, across processes: some of its objects are cluster-wide.
fn turn() -> File {
    let lock = File::create(concat!(env!("CARGO_TARGET_TMPDIR"), "/e2e.lock")).unwrap();
    lock.lock().unwrap();
    lock
}

/// So slow that anything can happen to it on the way.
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

/// Pods with their phases, and nothing that changes by itself, such as their age.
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

/// Begins a slow replay of new dead letters, and waits until it has moved some; says how many were
/// moved before it.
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

/// Lets a replay move all, none of them lost; says how many may be there twice.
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

/// A replay is a pod with its own account, whose records kubectl shows.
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

/// Nobody cleans up any more.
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
async fn the_chart_runs_the_operator_through_all_that_happens_to_a_pod() {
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

    // Another version of the pod comes while a replay runs.
    let before = begin_replay(&world, "upgraded").await;
    release.upgrade("podAnnotations.changed=yes");
    let upgraded = next_pod(&world, "controller", Some(&operator)).await;
    release.is_available().await;
    end_replay(&world, "upgraded", before).await;

    // The pod is killed, and its work goes on.
    let before = begin_replay(&world, "killed").await;
    kubectl::say(&["delete", "pod", &upgraded, "-n", &world.namespace, "--grace-period=0", "--force"]);
    let after = next_pod(&world, "controller", Some(&upgraded)).await;
    world.edit("orders", json!({"deadLetter": {"maxLength": 5_000}})).await;
    world.ready("orders").await;
    end_replay(&world, "killed", before).await;

    // The node is drained under operator and worker, and comes back.
    let before = begin_replay(&world, "drained").await;
    let drained = Drained::now(&world.namespace);
    assert_eq!(pod_of(&world, "controller"), None);
    drop(drained);
    next_pod(&world, "controller", Some(&after)).await;
    let doubled = end_replay(&world, "drained", before).await;
    println!("a drained worker: {doubled} may be there twice");

    logs_are_json_without_secrets(&world);

    // What people have made stays.
    release.uninstall();
    assert!(is_ready(&world.get("orders").await));
    let_go(&world);
    world.leave().await;
}
