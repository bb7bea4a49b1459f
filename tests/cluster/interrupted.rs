//! A write whose connection is cut is never assumed to have succeeded, and a pipeline can recover from a broker limit.

use std::time::Duration;

use reqwest::Method;
use rstest::rstest;
use serde_json::{Value, json};

use crate::support::amqp::{Wire, numbered};
use crate::support::eventually;
use crate::support::interrupt::{self, Timing};
use crate::support::proxy::Action;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::{SHORT_PROOF, World, describe, inventory, message, verdict};

async fn raft_states(world: &World, queue: &str) -> Value {
    let (_, members) = world
        .broker
        .call(Method::GET, &["queues", "quorum", &world.vhost, queue, "status"], Value::Null)
        .await;
    members
        .as_array()
        .into_iter()
        .flatten()
        .map(|member| json!([member["Raft State"], member["Term"]]))
        .collect()
}

/// Recreates a quorum queue, and cuts the request so that the queue never gets a leader.
async fn declare_halfway(world: &World, queue: &str, arguments: Value) {
    let broker = &world.broker;
    let url = format!(
        "http://{}:{}@{}/api/queues/{}/{queue}",
        broker.user, broker.password, broker.address, world.vhost
    );
    let body = json!({"durable": true, "arguments": arguments});
    let timing = async || match raft_states(world, queue).await {
        states if states == json!([["follower", 0]]) => Timing::Hit,
        states if states[0].is_null() || states[0][0] == "noproc" => Timing::Early,
        _ => Timing::Late,
    };
    interrupt::until_hit(async |_, after| {
        broker.call(Method::DELETE, &["queues", &world.vhost, queue], Value::Null).await;
        interrupt::cut("PUT", &url, &body, after).await;
        interrupt::final_timing(&timing).await
    })
    .await;
}

async fn until_leader(world: &World, queue: &str) {
    eventually("the queue has a leader", async || {
        let states = raft_states(world, queue).await;
        if states[0][0] == "leader" { Ok(()) } else { Err(states.to_string()) }
    })
    .await;
}

/// Three messages that are published to the exchange and always fail reach the DLQ.
async fn assert_dead_letters_arrive(world: &World) {
    let wire = Wire::open(world).await;
    let failing = wire.fail(SOURCE).await;
    wire.publish("orders.exchange", "created", numbered(0..3)).await;
    world.until_messages(&[(DLQ, 3)]).await;
    failing.stop().await;
}

/// A pipeline whose operator was killed while it declared the DLQ again.
async fn with_leaderless_dlq(version: &str, purpose: &str) -> World {
    let mut world = World::on(version, purpose).await;
    world.settings.proof_interval = SHORT_PROOF;
    world.start();
    world.create_ready("orders", json!({"retry": {"mode": "None", "delays": null}})).await;
    world.stop().await;
    let arguments = world.broker.queue(&world.vhost, DLQ).await["arguments"].clone();
    declare_halfway(&world, DLQ, arguments).await;
    world
}

#[rstest]
#[tokio::test]
async fn a_queue_that_an_earlier_process_left_without_a_leader_is_recreated(
    #[values("43", "40")] version: &str,
) {
    let mut world = with_leaderless_dlq(version, "half-declared").await;
    world.proxy.forget();
    world.start();
    world.until_event("orders", "has never had a leader").await;
    until_leader(&world, DLQ).await;
    let pipeline = world.ready("orders").await;
    let writes = world.proxy.writes();
    let first = writes.iter().find(|write| write.path.contains(DLQ)).unwrap();
    assert_eq!(
        first.method,
        Method::PUT,
        "nothing was bound to the queue before it was declared again: {writes:#?}"
    );
    assert_eq!(inventory(&pipeline, "Adopted"), [""; 0]);
    assert_dead_letters_arrive(&world).await;
    world.leave().await;
}

/// Released versions added the ownership marker and bindings to a leaderless queue.
#[tokio::test]
async fn stuck_dead_letters_trigger_the_repair_of_a_bound_leaderless_dlq() {
    let mut world = World::new("half-used").await;
    (world.settings.proof_interval, world.settings.stuck_after) = (SHORT_PROOF, Duration::from_secs(2));
    world.start();
    world.create_ready("orders", json!({"retry": {"mode": "None", "delays": null}})).await;
    world.stop().await;
    let bindings = world.broker.get(&["queues", &world.vhost, DLQ, "bindings"]).await;
    let arguments = world.broker.queue(&world.vhost, DLQ).await["arguments"].clone();
    declare_halfway(&world, DLQ, arguments).await;
    for binding in bindings.as_array().unwrap().iter().filter(|binding| binding["source"] != "") {
        let path = ["bindings", &world.vhost, "e", binding["source"].as_str().unwrap(), "q", DLQ];
        world.broker.post(&path, json!({"arguments": binding["arguments"]})).await;
    }
    world.start();
    let wire = Wire::open(&world).await;
    let failing = wire.fail(SOURCE).await;
    wire.publish("", SOURCE, numbered(0..3)).await;
    until_leader(&world, DLQ).await;
    failing.stop().await;
    if redrive_testkit::full::full("dead letters that were held for a queue without a leader") {
        crate::support::eventually_within(Duration::from_secs(450), "the broker tries again", async || {
            let count = wire.ready(DLQ).await;
            if count >= 3 { Ok(()) } else { Err(count.to_string()) }
        })
        .await;
    }
    world.leave().await;
}

#[tokio::test]
async fn new_queue_is_not_bound_before_it_has_a_leader() {
    let mut world = World::new("half-new").await;
    let electing =
        Action::Answer(200, "Content-Type: application/json", r#"[{"Raft State": "candidate", "Term": 1}]"#);
    world.proxy.rule(
        move |request| if request.path.ends_with(".dlq/status") { electing.clone() } else { Action::Pass },
    );
    world.start();
    world.create(world.manifest("orders", json!({}))).await;
    world.until_reason("orders", "Blocked").await;
    let writes = world.proxy.writes();
    assert!(!writes.iter().any(|write| write.path.ends_with(&format!("/q/{DLQ}"))), "{writes:#?}");
    world.proxy.heal();
    assert_eq!(inventory(&world.ready("orders").await, "Adopted"), [""; 0]);
    world.leave().await;
}

#[tokio::test]
async fn leaderless_external_queue_is_reported_and_not_changed() {
    let mut world = World::new("half-external").await;
    declare_halfway(&world, SOURCE, json!({"x-queue-type": "quorum"})).await;
    world.start();
    world.create(world.manifest("orders", json!({"source": {"ownership": "External"}}))).await;
    let pipeline = world.until_reason("orders", "Blocked").await;
    let text = message(&pipeline, "Ready");
    assert!(
        text.starts_with("queue orders.queue: has never had a leader") && text.contains("delete it"),
        "{text}"
    );
    assert_eq!(verdict(&pipeline, "Stalled"), "True Blocked");
    assert_eq!(world.proxy.writes().len(), 0);
    world.leave().await;
}

/// The first five attempts of each policy write and each work queue binding are cut.
#[rstest]
#[case::on_4_3("43")]
#[case::differs_on_4_0("40")]
#[tokio::test]
async fn a_pipeline_whose_writes_were_cut_works_once_it_is_ready(#[case] version: &str) {
    let mut world = World::on(version, "cut-writes").await;
    let classic = json!({"durable": true, "arguments": {"x-queue-type": "classic"}});
    world.broker.put(&["queues", &world.vhost, SOURCE], classic).await;
    // The delay grows with each attempt, to hit the moment when the write is listed but only half applied.
    let mut delay = Duration::from_micros(200);
    let mut paths = std::collections::BTreeMap::<String, usize>::new();
    world.proxy.rule(move |request| {
        let is_risky = request.path.contains("/policies/") || request.path.contains("/e/orders.exchange/");
        let attempts = paths.entry(request.path.clone()).or_default();
        *attempts += usize::from(request.is_write());
        if !request.is_write() || !is_risky || *attempts > 5 {
            return Action::Pass;
        }
        delay = if *attempts == 1 { Duration::from_micros(700) } else { delay.mul_f64(1.7) };
        Action::CutDuring(delay)
    });
    world.start();
    let source = json!({"ownership": "Shared", "queue": {"type": "classic"}});
    world.create_ready("orders", json!({"source": source, "retry": {"mode": "None", "delays": null}})).await;
    assert_dead_letters_arrive(&world).await;
    assert_eq!(world.broker.get(&["policies", &world.vhost]).await[0]["pattern"], "^orders\\.queue\\z");
    world.leave().await;
}

#[rstest]
#[case::before_the_routing(3, &["1s"])]
#[case::before_the_work_queue(4, &["7s"])]
#[tokio::test]
async fn a_spec_that_was_shortened_to_fit_a_queue_limit_becomes_ready(
    #[case] limit: usize,
    #[case] delays: &[&str],
) {
    let mut world = World::new("queue-limit").await;
    world.settings.proof_interval = SHORT_PROOF;
    world.broker.put(&["vhost-limits", &world.vhost, "max-queues"], json!({"value": limit})).await;
    world.start();
    world.create(world.manifest("orders", json!({"retry": {"delays": ["1s", "2s", "3s"]}}))).await;
    let pipeline = world.until_reason("orders", "Blocked").await;
    assert!(message(&pipeline, "Ready").contains("limit"), "{}", describe(&pipeline));
    world.edit("orders", json!({"retry": {"delays": delays}})).await;
    world.ready("orders").await;
    world.leave().await;
}
