//! How GitOps tools assess real objects: kstatus, Argo CD's interpreter with Redrive's health script (both through
//! `hack/gitops`), and kubectl.

use std::path::Path;
use std::process::{Command, Output};

use redrive_resources::Broker;
use serde::Serialize;
use serde_json::{Value, json};
use tokio::sync::OnceCell;

use crate::support::command::feed;
use crate::support::proxy::Action;
use crate::support::world::{World, verdict};

fn from_here(program: &str) -> Command {
    let mut command = Command::new(program);
    command.current_dir(env!("CARGO_MANIFEST_DIR"));
    command
}

/// Runs a command with this standard input, without blocking the test's operator.
async fn run(mut command: Command, input: String) -> Output {
    tokio::task::spawn_blocking(move || feed(&mut command, input)).await.unwrap()
}

fn text(bytes: &[u8]) -> String {
    String::from_utf8_lossy(bytes).into_owned()
}

/// The results of kstatus and Argo CD, such as `Current Healthy`.
async fn verdicts(object: &impl Serialize) -> String {
    static TOOL: OnceCell<String> = OnceCell::const_new();
    let make = async || {
        let mut tools = from_here("hack/tools");
        tools.arg("gitops");
        let made = run(tools, String::new()).await;
        assert!(made.status.success(), "{}", text(&made.stderr));
        text(&made.stdout).trim().to_owned()
    };
    let mut tool = from_here(TOOL.get_or_init(make).await);
    tool.arg("examples/argocd/health.lua");
    let said = run(tool, serde_json::to_string(object).unwrap()).await;
    assert!(said.status.success(), "{}", text(&said.stderr));
    let said: Value = serde_json::from_slice(&said.stdout).unwrap();
    let word = |key: &str| said[key]["status"].as_str().unwrap().to_owned();
    format!("{} {}", word("kstatus"), word("argo"))
}

async fn kubectl(arguments: &[&str], namespace: &str) -> Output {
    let mut command = from_here("kubectl");
    command.args(["--namespace", namespace]).args(arguments);
    // kubectl's cache may come from an earlier API server at the same address.
    command.env("KUBECACHEDIR", env!("CARGO_TARGET_TMPDIR"));
    run(command, String::new()).await
}

#[tokio::test]
async fn kstatus_and_argo_cd_report_a_pipelines_health() {
    let mut world = World::new("gitops").await;
    let unseen = world.create(world.manifest("orders", json!({}))).await;
    assert_eq!(verdicts(&unseen).await, "InProgress Progressing");
    world.start();
    let well = world.ready("orders").await;
    assert_eq!(verdicts(&well).await, "Current Healthy");

    let mut edited = well;
    edited.metadata.generation = edited.metadata.generation.map(|generation| generation + 1);
    assert_eq!(verdicts(&edited).await, "InProgress Progressing");

    world.proxy.rule(|_| Action::Cut);
    let lost = world.until("orders", "is not ready", |one| verdict(one, "Ready").starts_with("False")).await;
    assert_eq!(verdicts(&lost).await, "InProgress Degraded");
    world.proxy.heal();
    world.ready("orders").await;

    world.edit("orders", json!({"suspend": true})).await;
    let held =
        world.until("orders", "is suspended", |one| verdict(one, "Suspended").starts_with("True")).await;
    // A suspended pipeline is not reconciled, so observedGeneration stays behind.
    assert_eq!(verdicts(&held).await, "InProgress Suspended");
    let resumed = world.edit("orders", json!({"suspend": false})).await;
    assert_eq!(verdicts(&resumed).await, "InProgress Progressing");

    let invalid = json!({"retry": {"delays": ["3651d"]}});
    world.create(world.manifest("invalid", invalid)).await;
    let stalled = world.until_reason("invalid", "InvalidSpec").await;
    assert_eq!(verdicts(&stalled).await, "Failed Degraded");
    world.leave().await;
}

#[tokio::test]
async fn kstatus_and_argo_cd_report_a_replays_health() {
    let policy = json!({"requireApproval": true, "messagesWithoutApproval": 3});
    let world = World::with_dead_letters("gitops-replay", policy, 10).await;
    let unseen =
        world.replay("waits", json!({"select": {"limit": 2}, "notBefore": "2100-01-01T00:00:00Z"})).await;
    assert_eq!(verdicts(&unseen).await, "InProgress Progressing");
    let waits = world.until_phase("waits", "Scheduled").await;
    assert_eq!(verdicts(&waits).await, "InProgress Progressing");
    world.edit_replay("waits", json!({"cancel": true})).await;
    let cancelled = world.until_phase("waits", "Cancelled").await;
    assert_eq!(verdicts(&cancelled).await, "Failed Degraded");

    world.replay("some", json!({"select": {"limit": 2}})).await;
    let complete = world.until_phase("some", "Completed").await;
    assert_eq!(verdicts(&complete).await, "Current Healthy");

    world.replay("all", json!({})).await;
    let asks = world.until_phase("all", "AwaitingApproval").await;
    assert_eq!(verdicts(&asks).await, "InProgress Suspended");
    world.leave().await;
}

#[tokio::test]
async fn pipeline_is_current_while_a_retry_queue_drains_but_not_while_a_queue_is_recreated() {
    let mut world = World::new("gitops-edits").await;
    world.delete_secret().await;
    world.start();
    let spec = json!({"retry": {"delays": ["1h"]}, "deletionPolicy": "DeleteIfEmpty"});
    world.create(world.manifest("orders", spec)).await;
    let without_secret = world.until_reason("orders", "SecretNotFound").await;
    assert_eq!(verdicts(&without_secret).await, "InProgress Progressing");
    world.write_secret(&world.secret()).await;
    world.ready("orders").await;

    world.broker.fill(&world.vhost, "orders.queue.retry.0", 1).await;
    world.edit("orders", json!({"retry": {"delays": ["2h"]}})).await;
    let draining = world.until_reason("orders", "Migrating").await;
    assert_eq!(verdicts(&draining).await, "Current Healthy");

    world.create_ready("billing", json!({})).await;
    world.edit("billing", json!({"deadLetter": {"queueType": "classic"}})).await;
    let recreating = world.until_reason("billing", "Migrating").await;
    assert_eq!(verdicts(&recreating).await, "InProgress Progressing");

    world.delete("orders").await;
    let deleted = world.until_reason_of_deletion("QueueNotEmpty").await;
    assert_eq!(verdicts(&deleted).await, "Terminating Progressing");
    world.leave().await;
}

#[tokio::test]
async fn replay_is_in_progress_while_it_runs_or_is_suspended() {
    let world = World::with_dead_letters("gitops-running", json!({}), 200).await;
    world.replay("dry", json!({"dryRun": true})).await;
    assert_eq!(verdicts(&world.until_phase("dry", "Completed").await).await, "Current Healthy");
    world.replay("lost", json!({"pipelineRef": {"name": "missing"}})).await;
    assert_eq!(verdicts(&world.until_phase("lost", "PipelineNotFound").await).await, "Failed Degraded");

    world.replay("slow", json!({"pace": {"messagesPerSecond": 1}})).await;
    assert_eq!(verdicts(&world.until_phase("slow", "Running").await).await, "InProgress Progressing");
    world.edit_replay("slow", json!({"suspend": true})).await;
    assert_eq!(verdicts(&world.until_phase("slow", "Paused").await).await, "InProgress Suspended");
    world.edit_replay("slow", json!({"cancel": true})).await;
    assert_eq!(verdicts(&world.until_phase("slow", "Cancelled").await).await, "Failed Degraded");
    world.leave().await;
}

#[tokio::test]
async fn kubectl_wait_waits_for_the_current_generation() {
    let mut world = World::new("gitops-wait").await;
    world.start();
    world.create_ready("orders", json!({})).await;
    let wait = ["wait", "--for=condition=Ready", "retrypipeline/orders"];
    let old = kubectl(&[wait.as_slice(), &["--timeout=240s"]].concat(), &world.namespace).await;
    assert!(old.status.success(), "{}", text(&old.stderr));

    // Ready is still True for the old generation, which must not satisfy the wait.
    world.stop().await;
    let edited = world.edit("orders", json!({"retry": {"delays": ["1s", "2s", "3s"]}})).await;
    assert_eq!(verdict(&edited, "Ready"), "True Reconciled");
    let early = kubectl(&[wait.as_slice(), &["--timeout=3s"]].concat(), &world.namespace).await;
    assert!(!early.status.success() && !text(&early.stdout).contains("condition met"), "{early:?}");

    world.start();
    let late = kubectl(&[wait.as_slice(), &["--timeout=240s"]].concat(), &world.namespace).await;
    assert!(late.status.success(), "{}", text(&late.stderr));
    let pipeline = world.get("orders").await;
    let status = pipeline.status.unwrap();
    assert_eq!(status.observed_generation, pipeline.metadata.generation);
    assert_eq!(status.effective.unwrap().steps, 3);
    world.leave().await;
}

/// Needs only the development cluster's kubectl, not the cluster.
#[tokio::test]
async fn the_kustomize_example_is_a_valid_pipeline() {
    let built = kubectl(&["kustomize", "examples/kustomize/production"], "shop").await;
    assert!(built.status.success(), "{}", text(&built.stderr));
    let mut plan = from_here(env!("CARGO_BIN_EXE_redrive"));
    plan.args(["diff", "-f", "-"]);
    let planned = run(plan, text(&built.stdout)).await;
    let out = text(&planned.stdout);
    assert!(planned.status.success(), "{}", text(&planned.stderr));
    assert!(out.starts_with("shop/orders") && out.contains("orders.queue.retry.3"), "{out}");
}

/// kustomize names a generated Secret by its content.
#[tokio::test]
async fn pipeline_follows_the_name_of_a_generated_secret() {
    let mut world = World::new("kustomize").await;
    let overlay = Path::new(env!("CARGO_TARGET_TMPDIR")).join(&world.namespace);
    let base = overlay.join("base");
    std::fs::create_dir_all(&base).unwrap();
    for file in std::fs::read_dir("examples/kustomize/base").unwrap() {
        let file = file.unwrap();
        std::fs::copy(file.path(), base.join(file.file_name())).unwrap();
    }
    world.start();
    let apply = async |comment: &str| {
        let mut literals: Vec<String> =
            world.secret().into_iter().map(|(key, value)| format!("{key}={value}")).collect();
        literals.push(format!("comment={comment}"));
        let kustomization = json!({
            "namePrefix": "eu-", "namespace": world.namespace, "resources": ["base"],
            "secretGenerator": [{"name": "rabbit-connection", "literals": literals}],
            "patches": [{
                "target": {"kind": "RetryPipeline"},
                "patch": json!([{"op": "add", "path": "/spec/vhost", "value": world.vhost}]).to_string(),
            }],
        });
        std::fs::write(overlay.join("kustomization.yaml"), kustomization.to_string()).unwrap();
        let applied = kubectl(&["apply", "-k", overlay.to_str().unwrap()], &world.namespace).await;
        assert!(applied.status.success(), "{}", text(&applied.stderr));
        let pipeline = world.ready("eu-orders").await;
        let Broker::SecretRef(secret) = pipeline.spec.broker else { panic!("a Secret") };
        secret.name
    };
    let first = apply("before").await;
    let second = apply("after").await;
    assert!(first.starts_with("eu-rabbit-connection-") && first != second, "{first} {second}");
    // Deletes the old Secret, as a prune would.
    let pruned = kubectl(&["delete", "secret", &first], &world.namespace).await;
    assert!(pruned.status.success(), "{}", text(&pruned.stderr));
    world.edit("eu-orders", json!({"retry": {"delays": ["1s"]}})).await;
    world.ready("eu-orders").await;
    std::fs::remove_dir_all(overlay).unwrap();
    world.leave().await;
}
