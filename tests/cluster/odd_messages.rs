//! Dead letters whose properties are hard to parse.

use std::process::Command;

use rstest::rstest;
use serde_json::json;

use crate::inspect::inspect;
use crate::kill::Process;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::worker::Run;
use crate::support::world::World;

async fn create_pipeline(world: &World) {
    world.create_ready("orders", json!({"replayPolicy": {"auditHeaders": ["nested"]}})).await;
    world.broker.fill(&world.vhost, DLQ, 1).await;
}

fn publish(world: &World, version: &str, kind: &str) {
    let hack = concat!(env!("CARGO_MANIFEST_DIR"), "/hack");
    let python = Command::new(format!("{hack}/dev")).arg("python").output().unwrap().stdout;
    let uri = std::env::var(format!("REDRIVE_BROKER_{version}_AMQP_URI")).unwrap();
    let mut client = Command::new(String::from_utf8(python).unwrap().trim());
    client.args([&format!("{hack}/python/odd_publish.py"), &uri, &world.vhost, DLQ, kind]);
    let output = client.output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

async fn replay_and_inspect_nested(version: &str, levels: u32) {
    let world = World::for_replays_on(version, "odd-nested").await;
    // The threads of a test have smaller stacks than those of the binary.
    let _operator = Process::start(&world, &std::env::var("KUBECONFIG").unwrap());
    create_pipeline(&world).await;
    publish(&world, version, &levels.to_string());
    world.replay("r", json!({"select": {"expression": "size(headers) >= 0"}})).await;
    world.until_phase("r", "Completed").await;
    world.until_messages(&[(DLQ, 0), (SOURCE, 2)]).await;
    publish(&world, version, &levels.to_string());
    let (code, out, err) = inspect(&world, &["--samples", "1"], &[]).await;
    assert!(code == 0 && out.contains("1 message, 1 read"), "{out}{err}");
    world.leave().await;
}

#[tokio::test(flavor = "multi_thread")]
async fn deeply_nested_headers_are_read_and_moved() {
    replay_and_inspect_nested("43", 5_000).await;
}

/// The broker's time for a delivery grows with the square of the depth. Among other tests it exceeds the AMQP timeout.
mod alone {
    /// Each level takes five bytes, so 26,000 levels nearly fill a frame of 128 KiB.
    #[rstest::rstest]
    #[tokio::test(flavor = "multi_thread")]
    async fn the_deepest_headers_are_read_and_moved(#[values("43", "40")] version: &str) {
        super::replay_and_inspect_nested(version, 26_000).await;
    }
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn message_id_that_is_not_utf8_fails_replay_and_inspect_with_an_explanation(
    #[values("43", "40")] version: &str,
) {
    const WHY: &str = "an id that is not UTF-8";
    let mut world = World::for_replays_on(version, "odd-binary").await;
    Run::without_pods(&mut world);
    world.start();
    create_pipeline(&world).await;
    let replay = world.replay("r", json!({})).await;
    let mut run = Run::of(&world, &replay).await;
    publish(&world, version, "binary-id");
    run.start().succeeds().await;
    let summary = world.until_phase("r", "Failed").await.status.unwrap().summary.unwrap();
    assert!(summary.message.contains(WHY), "{summary:?}");
    let (code, _, err) = inspect(&world, &[], &[]).await;
    assert!(code == 1 && err.contains(WHY), "{err}");
    world.leave().await;
}
