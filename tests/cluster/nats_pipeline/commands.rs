//! The commands and the team console, by the name of a pipeline.

use redrive_testkit::nats::Answer;
use serde_json::json;

use super::scene::{CONSUMER, DLQ_STREAM, NatsScene, SECRET, STREAM};
use crate::inspect::run;
use crate::kafka_replays::scene::numbered;
use crate::support::browser::browse;

/// Three messages are dead letters. The stream has deleted a fourth while no operator ran.
async fn scene_with_a_loss(purpose: &str) -> NatsScene {
    let mut scene = NatsScene::new(purpose, "limits").await;
    scene.start(json!({"replayPolicy": {"allowBody": true}})).await;
    scene.world.stop().await;
    scene.fail(&numbered("lost", 1), Answer::Nak).await;
    scene.nats.api(&format!("STREAM.PURGE.{STREAM}"), json!({})).await;
    scene.fail(&numbered("order", 3), Answer::term("BankError: the bank is silent")).await;
    scene.world.start();
    scene.until_count("/collector/gone", 1).await;
    scene
}

#[tokio::test]
async fn commands_show_the_loss_and_restore_an_export() {
    let scene = scene_with_a_loss("nats-commands").await;
    let file = tempfile::NamedTempFile::new().unwrap();
    let redrive = async |line: &str| {
        run(&Vec::from_iter(line.split(' ').chain(["-n", &scene.world.namespace])), &[]).await
    };
    for (line, code, wanted) in [
        ("status", 0, "so use redrive inspect"),
        ("check orders", 2, "it is Ready"),
        ("inspect orders", 0, "the bank is silent"),
        ("export orders", 0, "order-000"),
    ] {
        let (ended, out, err) = redrive(line).await;
        let text = Vec::from_iter(out.split_whitespace().chain(err.split_whitespace())).join(" ");
        assert!(
            ended == code && text.contains(wanted) && text.contains("1 failed message is lost"),
            "{line}: {text}"
        );
        std::fs::write(&file, out).unwrap();
    }
    for (flag, count) in [("", 3), (" --allow-duplicates", 6)] {
        let (code, _, err) = redrive(&format!("restore {} orders{flag}", file.path().display())).await;
        assert_eq!((code, scene.nats.count(DLQ_STREAM).await), (0, count), "{err}");
    }
    scene.world.leave().await;
}

/// `tests/console/nats-pipeline.mjs` has what the users do.
#[tokio::test]
async fn team_console_shows_the_loss_hides_bodies_and_replays() {
    let scene = scene_with_a_loss("nats-console").await;
    let application = scene.nats.consume(STREAM, CONSUMER, |_| Answer::Ack).await;
    browse("natsPipeline", &[env!("CARGO_BIN_EXE_redrive"), &scene.world.namespace, SECRET]).await;
    application.wait_for_handled(3).await;
    assert_eq!(application.handled(), numbered("order", 3));
    scene.world.leave().await;
}
