//! `helm --wait` on an application's chart that contains a pipeline. Helm 3 doesn't wait for custom resources.

use std::path::Path;

use redrive::controller::OperatorSettings;
use redrive_resources::RetryPipeline;
use serde_json::{Value, json};

use crate::support::command::Ended;
use crate::support::helm::Helm;
use crate::support::world::{PASSWORD, World, describe, is_ready, verdict};

const PATIENT: &str = "--timeout=240s";

async fn helm(world: &World, arguments: &[&str]) -> Ended {
    let mut command = Helm::Four.command();
    command.args(arguments).args(["--wait", "--namespace", &world.namespace]);
    // The cache may come from an earlier API server at the same address.
    command.env("KUBECACHEDIR", env!("CARGO_TARGET_TMPDIR"));
    tokio::task::spawn_blocking(move || command.output().unwrap().into()).await.unwrap()
}

/// Installs or upgrades the release `shop`, from a chart with the pipeline `orders`.
async fn deploy(world: &World, verb: &str, spec: Value, timeout: &str) -> Ended {
    let chart = Path::new(env!("CARGO_TARGET_TMPDIR")).join(&world.namespace);
    std::fs::create_dir_all(chart.join("templates")).unwrap();
    std::fs::write(chart.join("Chart.yaml"), "{apiVersion: v2, name: shop, version: 1.0.0}").unwrap();
    let manifest = serde_yaml::to_string(&world.manifest("orders", spec)).unwrap();
    std::fs::write(chart.join("templates/pipeline.yaml"), manifest).unwrap();
    let ended = helm(world, &[verb, "shop", chart.to_str().unwrap(), timeout]).await;
    std::fs::remove_dir_all(chart).unwrap();
    ended
}

/// Asserts, without waiting, that Helm has succeeded and that the pipeline retries after this delay.
async fn assert_deployed(world: &World, helm: Ended, delay: &str) -> RetryPipeline {
    assert_eq!(helm.code, 0, "{}", helm.err);
    let pipeline = world.get("orders").await;
    let status = pipeline.status.as_ref().unwrap();
    assert_eq!(status.applied_generation, pipeline.metadata.generation, "{}", describe(&pipeline));
    assert_eq!(json!(status.effective.as_ref().unwrap().delays), json!([delay]));
    pipeline
}

fn with_delay(delay: &str) -> Value {
    json!({"retry": {"delays": [delay]}})
}

#[tokio::test]
async fn install_upgrade_and_rollback_wait_for_the_new_routes_but_not_for_old_retries() {
    let mut world = World::new("helm").await;
    world.start();
    let installed = deploy(&world, "install", with_delay("1h"), PATIENT).await;
    assert!(is_ready(&assert_deployed(&world, installed, "1h").await));

    world.broker.fill(&world.vhost, "orders.queue.retry.0", 1).await;
    let upgraded = deploy(&world, "upgrade", with_delay("2h"), PATIENT).await;
    assert_eq!(verdict(&assert_deployed(&world, upgraded, "2h").await, "Ready"), "True Migrating");

    world.broker.fill(&world.vhost, "orders.queue.retry.0.g2", 1).await;
    let rolled_back = helm(&world, &["rollback", "shop", PATIENT]).await;
    assert_eq!(verdict(&assert_deployed(&world, rolled_back, "1h").await, "Ready"), "True Migrating");

    let refused = deploy(&world, "upgrade", with_delay("3651d"), "--timeout=10s").await;
    assert!(refused.code != 0 && refused.err.contains("not ready"), "{}", refused.err);
    world.until_reason("orders", "InvalidSpec").await;
    let repaired = helm(&world, &["rollback", "shop", PATIENT]).await;
    assert_deployed(&world, repaired, "1h").await;
    let keeps_retries = |pipeline: &RetryPipeline| {
        let queues = pipeline.status.iter().flat_map(|status| &status.queues);
        queues.filter(|queue| json!(queue)["messages"] == 1).count() == 2
    };
    world.until("orders", "keeps both waiting retries", keeps_retries).await;
    world.leave().await;
}

#[tokio::test]
async fn helm_fails_before_the_operator_has_reported_and_for_a_stalled_pipeline() {
    let mut world = World::new("helm-stalled").await;
    let spec = json!({"vhost": format!("{}-missing", world.vhost)});
    let unseen = deploy(&world, "install", spec.clone(), "--timeout=10s").await;
    assert!(unseen.code != 0 && unseen.err.contains("InProgress"), "{}", unseen.err);

    world.start();
    world.until_stalled("orders", "VhostNotFound").await;
    let stalled = deploy(&world, "upgrade", spec, "--timeout=10s").await;
    assert!(stalled.code != 0 && stalled.err.contains("Failed"), "{}", stalled.err);
    world.leave().await;
}

#[tokio::test]
async fn install_waits_for_a_user_and_a_vhost_that_another_operator_creates() {
    let mut world = World::new("helm-late").await;
    world.settings.poll_interval = OperatorSettings::default().poll_interval;
    world.broker.delete(&["users", &world.namespace]).await;
    world.broker.delete_vhost(&world.vhost).await;
    world.start();
    let provision = async {
        world.until_reason("orders", "Unauthorized").await;
        world.broker.create_user(&world.namespace, PASSWORD, "policymaker").await;
        world.until_reason("orders", "VhostNotFound").await;
        world.broker.create_vhost(&world.vhost).await;
        world.until_reason("orders", "Forbidden").await;
        world.let_in(&world.broker).await;
    };
    let install = async {
        let installed = deploy(&world, "install", with_delay("1h"), PATIENT).await;
        assert_deployed(&world, installed, "1h").await;
    };
    tokio::join!(provision, install);
    world.leave().await;
}
