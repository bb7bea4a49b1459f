//! The streams and the suspended plan that the operators of released versions have written.

use k8s_openapi::api::core::v1::ConfigMap;
use kube::api::{Patch, PatchParams};
use kube::{Api, ResourceExt};
use redrive_testkit::nats::Answer;
use rstest::rstest;
use serde_json::{Value, json};

use super::scene::{NatsScene, STREAM};
use crate::support::replays::moved;
use crate::support::world::World;

fn path(commit: &str, file: &str) -> String {
    format!("{}/tests/released/{commit}/nats/{file}", env!("CARGO_MANIFEST_DIR"))
}

fn read(commit: &str, file: &str) -> Value {
    serde_yaml::from_str(&std::fs::read_to_string(path(commit, file)).unwrap()).unwrap()
}

/// The hash that this version gives to the plan of a suspended replay.
async fn make_plan_hash(world: &World, spec: &Value) -> String {
    world.replay("again", spec.clone()).await;
    let replay =
        world.until_replay("again", "has a plan", |replay| json!(replay.status)["plan"].is_object()).await;
    world.delete_replay("again").await;
    world.until_replay_is_gone("again").await;
    replay.status.unwrap().plan.unwrap().hash
}

#[rstest]
#[tokio::test]
async fn released_plan_starts_on_the_released_streams_and_leaves_later_messages(
    #[values("3b39ebf", "d0c58ec", "7f8b5ca")] commit: &str,
) {
    let mut scene = NatsScene::new("nats-released", "limits").await;
    scene.nats.delete_stream(STREAM).await;
    scene.nats.load_streams(&path(commit, "streams.tar.gz"), STREAM).await;
    // The ownership markers contain the namespace, which differs in this test.
    let owner = format!("released-cluster/{}/orders", scene.world.namespace);
    for stream in scene.nats.stream_names().await.iter().filter(|name| *name != STREAM) {
        scene.nats.update_stream(stream, json!({"metadata": {"redrive.dev/owner": owner}})).await;
    }
    scene.world.settings.cluster_id = Some("released-cluster".to_owned());
    assert_eq!(scene.take_replayed().await.len(), 1);
    let spec = &read(commit, "pipeline.yaml")["spec"];
    scene.start(json!({"messageKey": spec["messageKey"], "replayPolicy": spec["replayPolicy"]})).await;
    let planned = read(commit, "planned-replay.yaml");
    assert_eq!(make_plan_hash(&scene.world, &planned["spec"]).await, planned["status"]["plan"]["hash"]);
    scene.fail(&["later".to_owned()], Answer::Nak).await;
    assert_eq!(scene.until_count("/collector/collected", 6).await.status.unwrap().drift, None);

    let world = &mut scene.world;
    world.stop().await;
    world.replay("planned", planned["spec"].clone()).await;
    let status = Patch::Merge(json!({"status": planned["status"]}));
    let replay = world.replays().patch_status("planned", &PatchParams::default(), &status).await.unwrap();
    let mut stored = read(commit, "planned-replay-fingerprints.yaml");
    stored["metadata"] = json!({"name": format!("redrive-plan-{}", replay.uid().unwrap())});
    let config_maps = Api::<ConfigMap>::namespaced(world.client.clone(), &world.namespace);
    config_maps.create(&Default::default(), &serde_json::from_value(stored).unwrap()).await.unwrap();

    world.start();
    world.edit_replay("planned", json!({"suspend": false})).await;
    assert_eq!(moved(&world.until_phase("planned", "Completed").await), 4);
    assert_eq!(scene.take_replayed().await.len(), 4);
    assert_eq!(scene.dead_letters().await, ["later"]);
    scene.world.leave().await;
}
