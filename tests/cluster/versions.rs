//! End-to-end checks on each RabbitMQ version that the other tests don't use, and the upgrade from 3.13 to 4.

use rstest::rstest;
use serde_json::{Value, json};

use crate::inspect::run;
use crate::support::amqp::{Wire, numbered};
use crate::support::eventually;
use crate::support::proxy::Action;
use crate::support::replays::{DLQ, SOURCE, moved};
use crate::support::world::{World, message};

const MESSAGES: usize = 15;

async fn until_ready(wire: &Wire, queue: &str, messages: usize) {
    eventually(&format!("{messages} messages in {queue}"), async || {
        let ready = wire.ready(queue).await;
        if ready == messages { Ok(()) } else { Err(ready.to_string()) }
    })
    .await;
}

/// Publishes messages, rejects them until all are dead letters, and returns the number of attempts of each.
async fn fail(wire: &Wire, source: &str, dlq: &str) -> usize {
    wire.publish("", source, numbered(0..MESSAGES)).await;
    let consumer = wire.fail(source).await;
    until_ready(wire, dlq, MESSAGES).await;
    let attempts = consumer.rejected().div_ceil(MESSAGES);
    consumer.stop().await;
    attempts
}

/// Runs a command without Kubernetes, and returns its output.
async fn command(world: &World, arguments: &[&str]) -> String {
    let secret = world.secret();
    let broker = [
        "--broker",
        &secret["uri"],
        "--amqp",
        &secret["amqpUri"],
        "--username",
        &secret["username"],
        "--vhost",
        &world.vhost,
    ];
    let (code, out, err) =
        run(&[arguments, &broker].concat(), &[("REDRIVE_BROKER_PASSWORD", &secret["password"])]).await;
    assert_eq!(code, 0, "{arguments:?}: {out}{err}");
    out
}

async fn assert_exported(world: &World, dlq: &str) {
    assert_eq!(command(world, &["export", "--queue", dlq]).await.lines().count(), MESSAGES);
}

/// Replays some dead letters manually, and lets recovery replay the others.
async fn replay_and_recover(world: &World, wire: &Wire, pipeline: &str, source: &str) {
    world.replay(pipeline, json!({"pipelineRef": {"name": pipeline}, "select": {"limit": 5}})).await;
    assert_eq!(moved(&world.until_phase(pipeline, "Completed").await), 5);
    world.edit(pipeline, json!({"recovery": {"includeUnknownAge": true, "delays": ["1s"]}})).await;
    wire.collect(&[source], MESSAGES).await;
}

/// Imports, inspects, replays and recovers an application's queues of type `kind`, which is also the work queue's name.
async fn tour_external(world: &World, kind: &str, mut dlq_arguments: Value) {
    let (wire, dlq) = (Wire::open(world).await, format!("{kind}.dead"));
    dlq_arguments["x-queue-type"] = kind.into();
    let arguments =
        json!({"x-queue-type": kind, "x-dead-letter-exchange": "", "x-dead-letter-routing-key": dlq});
    for (name, arguments) in [(&*dlq, dlq_arguments), (kind, arguments)] {
        world
            .broker
            .put(&["queues", &world.vhost, name], json!({"durable": true, "arguments": arguments}))
            .await;
    }
    fail(&wire, kind, &dlq).await;
    // After a read, the broker's statistics can still list a consumer of the DLQ, which makes its role unclear.
    let imported = command(world, &["import", "--external", "--queue", kind, "-n", &world.namespace]).await;
    let inspected = command(world, &["inspect", "--queue", &dlq]).await;
    assert!(inspected.contains("rejected"), "{inspected}");
    assert_exported(world, &dlq).await;

    let manifest: Value = serde_yaml::from_str(&imported).unwrap();
    world.create(manifest).await;
    world.ready(kind).await;
    replay_and_recover(world, &wire, kind, kind).await;
}

async fn tour_managed(world: &World, is_supported: bool) {
    world.create(world.manifest("orders", json!({}))).await;
    if !is_supported {
        let refused = world.until_reason("orders", "UnsupportedBroker").await;
        assert!(message(&refused, "Ready").contains("x-last-death"));
        assert!(!world.broker.exists("queues", &world.vhost, DLQ).await);
        return;
    }
    world.ready("orders").await;
    let wire = Wire::open(world).await;
    assert_eq!(fail(&wire, SOURCE, DLQ).await, 3);
    assert_exported(world, DLQ).await;
    replay_and_recover(world, &wire, "orders", SOURCE).await;
}

#[rstest]
#[case::on_3_8("38", false)]
#[case::on_3_9("39", false)]
#[case::on_3_10("310", false)]
#[case::on_3_12("312", false)]
#[case::on_3_13("313", true)]
#[case::on_4_1("41", true)]
#[case::on_4_2("42", true)]
#[tokio::test]
async fn dead_letters_are_read_replayed_and_recovered(#[case] version: &str, #[case] has_managed: bool) {
    let mut world = World::for_replays_on(version, "tour").await;
    world.start();
    let unlimited = if version.starts_with('4') { json!({"x-delivery-limit": -1}) } else { json!({}) };
    tokio::join!(
        tour_external(&world, "classic", json!({})),
        tour_external(&world, "quorum", unlimited),
        tour_managed(&world, has_managed),
    );
    world.leave().await;
}

#[tokio::test]
async fn a_managed_pipeline_waits_for_the_feature_flag_on_3_13() {
    let mut world = World::on("313", "flag").await;
    // The response is faked, because a feature flag can't be disabled again.
    let flags = r#"[{"name": "message_containers_deaths_v2", "state": "disabled"}]"#;
    world.proxy.rule(move |request| match request.path.contains("/feature-flags") {
        true => Action::Answer(200, "Content-Type: application/json", flags),
        false => Action::Pass,
    });
    world.start();
    world.create(world.manifest("orders", json!({"retry": {"delays": ["1s"]}}))).await;
    let refused = world.until_reason("orders", "UnsupportedBroker").await;
    assert!(message(&refused, "Ready").contains("enable_feature_flag message_containers_deaths_v2"));
    assert!(world.proxy.writes().is_empty());
    world.proxy.heal();
    world.ready("orders").await;
    world.leave().await;
}

mod own {
    use std::process::Command;

    use super::*;
    use crate::support::broker::Broker;
    use crate::support::variable;

    /// A broker that keeps its data from one version to the next.
    struct UpgradedBroker;

    impl UpgradedBroker {
        async fn start(&self, version: &str) -> Broker {
            let mut command = Command::new(variable("REDRIVE_DEV"));
            command.args(["upgraded", "up", version]);
            let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
            assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
            let (uri, amqp) = str::from_utf8(&output.stdout).unwrap().trim().split_once(' ').unwrap();
            Broker::at(uri, amqp)
        }
    }

    impl Drop for UpgradedBroker {
        fn drop(&mut self) {
            let _ = Command::new(variable("REDRIVE_DEV")).args(["upgraded", "down"]).status();
        }
    }

    #[tokio::test]
    async fn pipelines_of_3_13_keep_their_dead_letters_and_objects_on_4_2() {
        let broker = UpgradedBroker;
        let mut world = World::for_replays_at(broker.start("313").await, "upgrade").await;
        let mirroring = json!({"pattern": "", "apply-to": "queues", "definition": {"ha-mode": "all"}});
        world.broker.put(&["policies", &world.vhost, "mirroring"], mirroring).await;
        world.start();
        let classic = |length: u32| json!({"source": {"queue": {"type": "classic", "maxLength": length}}});
        world.create_ready("mirrored", classic(9)).await;
        assert_eq!(
            world.broker.effective_policy(&world.vhost, "mirrored.queue", ":source").await["ha-mode"],
            "all"
        );
        world.create_ready("orders", json!({})).await;
        fail(&Wire::open(&world).await, SOURCE, DLQ).await;

        world.proxy.forget();
        broker.start("42").await;
        assert!(
            world.broker.get(&["overview"]).await["rabbitmq_version"].as_str().unwrap().starts_with("4.2.")
        );
        // More reads than the default delivery limit allows.
        for _ in 0..22 {
            assert_exported(&world, DLQ).await;
        }
        world.looked_at(2).await;
        for name in ["orders", "mirrored"] {
            assert_eq!(world.ready(name).await.status.unwrap().drift, None);
        }
        assert_eq!(world.proxy.writes().len(), 0);

        world.edit("mirrored", classic(10)).await;
        world.ready("mirrored").await;
        world.replay("all", json!({})).await;
        world.until_phase("all", "Completed").await;
        let wire = Wire::open(&world).await;
        assert_eq!(wire.copies(SOURCE).await.ids().len(), MESSAGES);
        assert_eq!(fail(&wire, SOURCE, DLQ).await, 3);
        world.leave().await;
    }
}
