//! Replays and recovery that follow the consumer's pods. No node runs these pods: each test reports their state itself.
//!
//! Kubernetes fails a terminating pod without a node, so only `alone/e2e/rollout.rs` has terminating pods.

use futures::StreamExt;
use k8s_openapi::api::core::v1::Pod;
use k8s_openapi::jiff::Timestamp;
use kube::Api;
use kube::api::{DeleteParams, Patch, PatchParams};
use lapin::options::{BasicAckOptions, BasicRejectOptions};
use serde_json::{Value, json};

use crate::inspect::run;
use crate::kafka_replays::scene::KafkaScene;
use crate::operator_roles::{account_with, forget_roles, grant_roles};
use crate::support::amqp::{Wire, numbered};
use crate::support::replays::{DLQ, SOURCE, moved, phase_of, text_of};
use crate::support::world::World;
use crate::support::{eventually, kubectl, kubernetes};

pub(crate) fn selector() -> Value {
    json!({"matchLabels": {"app": "orders"}})
}

impl World {
    fn pods(&self) -> Api<Pod> {
        Api::namespaced(self.client.clone(), &self.namespace)
    }

    async fn start_pod(&self, name: &str, version: &str) {
        let image = format!("example.com/shop/orders:{version}");
        let pod = json!({
            "metadata": {"name": name, "labels": {"app": "orders"}},
            "spec": {"schedulerName": "none", "containers": [{"name": "app", "image": image}]},
        });
        // The namespace's service account may not exist yet.
        eventually("the pod is created", async || {
            kubernetes::create(&self.pods(), &pod).await.map_err(|error| error.to_string())
        })
        .await;
        let state = json!({"running": {"startedAt": Timestamp::now().strftime("%FT%TZ").to_string()}});
        let container = json!({"name": "app", "image": image, "imageID": "", "ready": true, "restartCount": 0, "state": state});
        let status = json!({"status": {"phase": "Running", "containerStatuses": [container]}});
        self.pods().patch_status(name, &PatchParams::default(), &Patch::Merge(status)).await.unwrap();
    }

    async fn remove_pod(&self, name: &str) {
        self.pods().delete(name, &DeleteParams::default()).await.unwrap();
    }

    pub(crate) async fn until_pipeline_status(&self, pointer: &str, holds: impl Fn(&Value) -> bool) -> Value {
        eventually(pointer, async || {
            let status = kubectl::get(&["rp", "orders", "-n", &self.namespace])["status"].take();
            let value = status.pointer(pointer).cloned().unwrap_or_default();
            if holds(&value) {
                Ok(value)
            } else {
                Err(format!("{} {}", status["consumers"], status["recovery"]))
            }
        })
        .await
    }

    async fn until_replay_says(&self, name: &str, text: &str) -> redrive_resources::DlqReplay {
        self.until_replay(name, text, |replay| text_of(replay, "Succeeded").contains(text)).await
    }
}

/// One pod has run release 1 since before the pipeline.
async fn with_consumer(purpose: &str, mut spec: Value) -> World {
    let mut world = World::for_replays(purpose).await;
    world.start_pod("old", "1").await;
    world.start();
    spec["consumerSelector"] = selector();
    world.create_ready("orders", spec).await;
    world.until_pipeline_status("/consumers/releases/0", Value::is_object).await;
    world
}

#[tokio::test]
async fn replay_makes_its_plan_only_when_the_last_old_pod_has_gone() {
    let world = with_consumer("rollout-fix", json!({})).await;
    world.broker.fill(&world.vhost, DLQ, 3).await;
    world.replay("fix", json!({"afterRelease": {"image": "orders:2"}})).await;
    world.replay("late", json!({"afterRelease": {"image": "3", "timeout": "1s"}})).await;
    let late = world.until_phase("late", "DeadlineExceeded").await;
    assert!(
        text_of(&late, "Succeeded")
            .contains("3 has not reached every consumer within 1s (some pods have orders:1)")
    );

    world.start_pod("new", "2").await;
    let rollout =
        world.until_pipeline_status("/consumers/rollouts/1", |one| one["running"].is_string()).await;
    world.replay("plain", json!({"select": {"limit": 1}})).await;
    world.until_replay_says("plain", "waits for the rollout of orders:2").await;
    let waiting = world.until_replay_says("fix", "some pods have orders:1").await;
    assert!(waiting.status.unwrap().plan.is_none() && rollout["finished"].is_null(), "{rollout}");
    world.broker.fill(&world.vhost, DLQ, 2).await;
    world.remove_pod("old").await;

    world.until_messages(&[(SOURCE, 5), (DLQ, 0)]).await;
    world.until_pipeline_status("/consumers/rollouts/1/finished", Value::is_string).await;
    world.remove_pod("new").await;
    world.leave().await;
}

#[tokio::test]
async fn running_replay_pauses_for_a_rollout_and_its_cause_names_the_release() {
    let world = with_consumer("rollout-pause", json!({})).await;
    world.broker.fill(&world.vhost, DLQ, 600).await;
    world.replay("slow", json!({"pace": {"messagesPerSecond": 1}})).await;
    world.until_replay("slow", "has begun", |replay| moved(replay) > 0).await;

    world.start_pod("new", "2").await;
    assert_eq!(phase_of(&world.until_replay_says("slow", "the rollout of orders:2").await), "Paused");
    world.remove_pod("old").await;
    world.edit_replay("slow", json!({"pace": {"messagesPerSecond": 100}})).await;
    world
        .until_replay("slow", "has ended", |replay| replay.summary().is_some() && moved(replay) == 600)
        .await;

    world.broker.purge(&world.vhost, SOURCE).await;
    let wire = Wire::open(&world).await;
    let _failing = wire.fail(SOURCE).await;
    wire.publish("orders.exchange", "created", numbered(0..1)).await;
    world.until_messages(&[(DLQ, 1)]).await;
    let (_, out, _) = run(&["inspect", "orders", "-n", &world.namespace], &[]).await;
    assert!(
        out.contains("after orders:2 began to run") && out.contains("-l 'app=orders' --since-time 2"),
        "{out}"
    );
    world.remove_pod("new").await;
    world.leave().await;
}

#[tokio::test]
async fn replay_wakes_a_consumer_that_was_scaled_to_zero_and_waits_if_its_pod_lacks_the_fix() {
    let world = with_consumer("rollout-zero", json!({})).await;
    world.remove_pod("old").await;
    world.broker.fill(&world.vhost, DLQ, 40).await;
    let spec = json!({"afterRelease": {"image": "2"}, "guard": null, "pace": {"messagesPerSecond": 100}});
    world.replay("fix", spec).await;
    assert_eq!(moved(&world.until_replay_says("fix", "continues when one has started").await), 5);

    world.start_pod("woken", "1").await;
    assert_eq!(moved(&world.until_replay_says("fix", "some pods have orders:1").await), 5);
    world.start_pod("new", "2").await;
    let _consumer = Wire::open(&world).await.succeed(SOURCE).await;
    world.remove_pod("woken").await;

    assert_eq!(moved(&world.until_phase("fix", "Completed").await), 40);
    world.remove_pod("new").await;
    world.leave().await;
}

#[tokio::test]
async fn recovery_tests_given_up_messages_after_each_rollout_and_moves_them_once_they_succeed() {
    let spec = json!({"retry": {"mode": "None", "delays": null}, "recovery": {"delays": ["1s"]}});
    let world = with_consumer("rollout-recovery", spec).await;
    let wire = Wire::open(&world).await;
    let mut deliveries = wire.deliveries(SOURCE).await;
    let is_fixed = std::cell::Cell::new(false);
    let (failed, handled) = (std::cell::Cell::new(0), std::cell::Cell::new(0));
    let consume = async {
        while let Some(Ok(delivery)) = deliveries.next().await {
            let count = if is_fixed.get() { &handled } else { &failed };
            count.set(count.get() + 1);
            match is_fixed.get() {
                true => delivery.acker.ack(BasicAckOptions::default()).await.unwrap(),
                false => delivery.acker.reject(BasicRejectOptions { requeue: false }).await.unwrap(),
            };
        }
    };
    let roll_out = async |from: &str, to: &str, index: usize| {
        world.start_pod(to, to).await;
        world.remove_pod(from).await;
        let end = world
            .until_pipeline_status(&format!("/consumers/rollouts/{index}/finished"), Value::is_string)
            .await;
        world.until_pipeline_status("/recovery/testedRollout", |tested| *tested == end).await;
    };
    let incident = async {
        wire.publish("orders.exchange", "created", numbered(0..2)).await;
        world.until_pipeline_status("/recovery/givenUp", |count| *count == 2).await;
        let before = failed.get();
        roll_out("old", "broken", 1).await;
        world.until_pipeline_status("/recovery/reason", |reason| *reason == "GivenUp").await;
        assert_eq!(failed.get(), before + 2);
        is_fixed.set(true);
        roll_out("broken", "fixed", 2).await;
        world.until_pipeline_status("/recovery/reason", |reason| *reason == "NothingToReplay").await;
    };
    tokio::select! {
        () = incident => {}
        () = consume => panic!("the consumer has ended"),
    }

    assert_eq!(handled.get(), 2);
    world.remove_pod("fixed").await;
    world.leave().await;
}

#[tokio::test]
async fn rollouts_are_unknown_until_the_operator_may_watch_pods() {
    let mut world = World::for_replays("rollout-rights").await;
    let roles = ["redrive-operator", "redrive-operator-pods"];
    account_with(&mut world, &roles[..1], |_| {}).await;
    world.start_pod("old", "1").await;
    world.start();
    world.create_ready("orders", json!({"consumerSelector": selector()})).await;

    world.until_pipeline_status("/consumers/unknown", Value::is_string).await;
    let (code, out, _) = run(&["check", "orders", "-n", &world.namespace], &[]).await;
    assert!(code != 0 && out.contains("rbac.watchPods"), "{out}");

    grant_roles(&world, &roles[1..], |_| {}).await;
    world.until_pipeline_status("/consumers/releases/0", Value::is_object).await;
    world.remove_pod("old").await;
    forget_roles(&world, &roles).await;
    world.leave().await;
}

#[tokio::test]
async fn end_of_a_rollout_starts_the_next_test_of_a_replay_that_its_guard_has_paused() {
    let world = with_consumer("rollout-test", json!({})).await;
    let wire = Wire::open(&world).await;
    let failing = wire.fail(SOURCE).await;
    world.broker.fill(&world.vhost, DLQ, 300).await;
    world.replay("early", json!({"guard": null, "pace": {"messagesPerSecond": 20}})).await;
    world.until_replay_says("early", "the next test is at").await;

    failing.stop().await;
    let _consumer = wire.succeed(SOURCE).await;
    world.start_pod("new", "2").await;
    world.remove_pod("old").await;

    // The pause of five minutes is longer than this wait.
    world.until_replay("early", "continues", |replay| moved(replay) > 150).await;
    world.edit_replay("early", json!({"cancel": true})).await;
    world.remove_pod("new").await;
    world.leave().await;
}

#[tokio::test]
async fn replay_on_kafka_waits_for_its_release_and_wakes_a_group_without_members() {
    let mut scene = KafkaScene::new("rollout-kafka").await;
    scene.fail("order", 40).await;
    for partition in 0..2 {
        scene.kafka.commit(&scene.group, &scene.work, partition, 0).await;
    }
    scene.world.start_pod("old", "1").await;
    scene.start(json!({"consumerSelector": selector()})).await;
    let world = &scene.world;
    world.replay("fix", json!({"afterRelease": {"image": "orders:2"}, "guard": null})).await;
    world.until_replay_says("fix", "some pods have orders:1").await;
    assert!(scene.values(&scene.work).await.is_empty());

    world.remove_pod("old").await;

    world.until_replay_says("fix", "continues when one has started").await;
    assert_eq!(scene.values(&scene.work).await.len(), 5);
    world.edit_replay("fix", json!({"cancel": true})).await;
    scene.world.leave().await;
}
