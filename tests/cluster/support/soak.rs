//! Random edits, damage and outages under a flow of messages, with a record of every message.
//!
//! The steps follow from a seed, so that a run can be repeated (`make soak`). At the end each message that
//! the broker has confirmed was handled by the consumer, or is in a queue that the pipeline's status lists.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use futures::StreamExt;
use kube::Api;
use kube::api::{Patch, PatchParams};
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicPublishOptions, BasicQosOptions, BasicRejectOptions,
    ConfirmSelectOptions,
};
use lapin::types::FieldTable;
use lapin::{Channel, Confirmation, Connection, Event};
use proptest::prelude::*;
use proptest::strategy::ValueTree;
use proptest::test_runner::{Config, RngAlgorithm, TestRng, TestRunner};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::{Endpoint, amqp};
use redrive_resources::RetryPipeline;
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::amqp::{Wire, endpoint, id, numbered};
use super::proxy::Action;
use super::world::{World, describe, is_ready, verdict};
use super::{eventually, eventually_within};

const SOURCE: &str = "orders.queue";

/// How long the broker may hold a dead letter whose routing was damaged before it tries again.
const HELD: Duration = Duration::from_secs(450);

/// How long the publisher and the consumer wait before they connect again.
const RECONNECT_AFTER: Duration = Duration::from_millis(200);

/// Every message whose number is a multiple of this is always rejected.
const FAILING: usize = 5;

/// The seed and length of a run.
pub(crate) struct Extent {
    seed: u64,
    steps: usize,
}

impl Extent {
    /// The values that `make soak` sets in the environment, with the arguments as defaults.
    pub(crate) fn of_this_run(seed: u64, steps: usize) -> Self {
        let variable = |name: &str| std::env::var(name).ok().map(|value| value.parse().expect(name));
        Self {
            seed: variable("REDRIVE_SOAK_SEED").unwrap_or(seed),
            steps: variable("REDRIVE_SOAK_STEPS").map_or(steps, |steps| usize::try_from(steps).unwrap()),
        }
    }
}

/// One step of a run.
#[derive(Clone, Copy, Debug)]
enum Step {
    /// Merges one of [`edits`] into the specification.
    Edit(usize),
    DeleteAndCreate,
    RestartOperator,
    /// Deletes one of the exchanges between the queues.
    DeleteExchange(usize),
    DeletePolicy(usize),
    /// The management API is unreachable for this many milliseconds.
    CutManagement(u64),
    /// Cuts every `.0`-th of the operator's next writes while the broker carries it out; `.1` selects the moments.
    CutWrites(usize, usize),
    /// A failure that the calling test injects, such as the loss of a node.
    Fail(usize),
}

/// Spec patches for [`Step::Edit`]. [`consent`] approves any queue recreation that they need.
fn edits() -> Vec<Value> {
    let poison = json!([{"category": "poison", "reasons": ["delivery_limit"]}]);
    vec![
        json!({"retry": {"delays": ["1s"]}}),
        json!({"retry": {"delays": ["1s", "2s", "3s"]}}),
        json!({"deadLetter": {"name": "{queue}.failed"}}),
        json!({"deadLetter": {"name": null}}),
        json!({"deadLetter": {"queueType": "classic"}}),
        json!({"deadLetter": {"queueType": null}}),
        json!({"deadLetter": {"quarantine": poison}}),
        json!({"deadLetter": {"quarantine": null}}),
        json!({"settings": {"arguments": {}}}),
        json!({"settings": null}),
    ]
}

fn steps(extent: &Extent) -> Vec<(Step, Duration)> {
    let step = prop_oneof![
        6 => (0..edits().len()).prop_map(Step::Edit),
        1 => Just(Step::DeleteAndCreate),
        1 => Just(Step::RestartOperator),
        2 => any::<usize>().prop_map(Step::DeleteExchange),
        1 => any::<usize>().prop_map(Step::DeletePolicy),
        1 => (200u64..2_000).prop_map(Step::CutManagement),
        2 => (1..4_usize, 0..21_usize).prop_map(|(each, first)| Step::CutWrites(each, first)),
        1 => any::<usize>().prop_map(Step::Fail),
    ];
    let pause = (0u64..3_000).prop_map(Duration::from_millis);
    let mut bytes = [0; 32];
    bytes[..8].copy_from_slice(&extent.seed.to_be_bytes());
    let random = TestRng::from_seed(RngAlgorithm::ChaCha, &bytes);
    let mut runner = TestRunner::new_with_rng(Config::default(), random);
    prop::collection::vec((step, pause), extent.steps).new_tree(&mut runner).unwrap().current()
}

/// The numbers of the confirmed and of the handled messages.
#[derive(Default)]
struct Record {
    confirmed: Mutex<BTreeSet<usize>>,
    handled: Mutex<BTreeSet<usize>>,
}

/// The publisher and the consumer. Both reconnect after losing their connection.
struct Traffic {
    endpoint: Endpoint,
    vhost: String,
    record: Record,
}

impl Traffic {
    async fn connect(&self) -> Option<(Connection, Channel)> {
        let guard = AddressGuard::new(true, []);
        let connection = amqp::connect(&self.endpoint, &guard, &self.vhost, "soak").await.ok()?;
        let channel = confirming(&connection).await.ok()?;
        Some((connection, channel))
    }

    async fn publish(&self, stop: CancellationToken) {
        let mut next = 0;
        while !stop.is_cancelled() {
            let Some((_connection, channel)) = self.connect().await else {
                tokio::time::sleep(RECONNECT_AFTER).await;
                continue;
            };
            while !stop.is_cancelled() {
                next += 1;
                match publish(&channel, next - 1).await {
                    Ok(Confirmation::Ack(None)) => {
                        self.record.confirmed.lock().unwrap().insert(next - 1);
                    }
                    // A returned or nacked message does not count as confirmed.
                    Ok(_) => {}
                    Err(_) => break,
                }
                tokio::time::sleep(Duration::from_millis(5)).await;
            }
        }
    }

    async fn consume(&self, stop: CancellationToken) {
        let work = async {
            loop {
                if let Some((connection, channel)) = self.connect().await {
                    // The deliveries of a connection to a killed node may never end.
                    tokio::select! {
                        _ = self.handle(&channel) => {}
                        () = lost(&connection) => {}
                    }
                }
                tokio::time::sleep(RECONNECT_AFTER).await;
            }
        };
        stop.run_until_cancelled(work).await;
    }

    async fn handle(&self, channel: &Channel) -> lapin::Result<()> {
        channel.basic_qos(50, BasicQosOptions::default()).await?;
        let (options, arguments) = (BasicConsumeOptions::default(), FieldTable::default());
        let mut deliveries = channel.basic_consume(SOURCE.into(), "".into(), options, arguments).await?;
        while let Some(delivery) = deliveries.next().await {
            let delivery = delivery?;
            let number: usize = id(&delivery).parse().unwrap();
            if number.is_multiple_of(FAILING) {
                delivery.acker.reject(BasicRejectOptions { requeue: false }).await?;
            } else {
                self.record.handled.lock().unwrap().insert(number);
                delivery.acker.ack(BasicAckOptions::default()).await?;
            }
        }
        Ok(())
    }
}

/// Waits until a connection is lost.
async fn lost(connection: &Connection) {
    let mut events = Box::pin(connection.events_listener());
    while !matches!(events.next().await, None | Some(Event::Error(_))) {}
}

async fn confirming(connection: &Connection) -> lapin::Result<Channel> {
    let channel = connection.create_channel().await?;
    channel.confirm_select(ConfirmSelectOptions::default()).await?;
    Ok(channel)
}

async fn publish(channel: &Channel, number: usize) -> lapin::Result<Confirmation> {
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    let properties = numbered(number..number + 1).remove(0);
    channel.basic_publish("orders.exchange".into(), "created".into(), options, b"x", properties).await?.await
}

/// Approves every pending queue recreation until the task is aborted.
async fn consent(pipelines: Api<RetryPipeline>) {
    loop {
        tokio::time::sleep(Duration::from_millis(500)).await;
        let Ok(Some(pipeline)) = pipelines.get_opt("orders").await else { continue };
        if let Some(pending) = pipeline.status.and_then(|status| status.pending_plan) {
            let patch = json!({"metadata": {"annotations": {"redrive.dev/allow-recreate": pending.hash}}});
            let _ = pipelines.patch("orders", &PatchParams::default(), &Patch::Merge(patch)).await;
        }
    }
}

async fn check_markers(world: &World) -> Result<(), String> {
    let bindings = world.broker.bindings(&world.vhost).await;
    let mut objects = world.broker.names("queues", &world.vhost).await;
    let inventory = world.get("orders").await.status.unwrap_or_default().inventory;
    let exchanges = world.broker.names("exchanges", &world.vhost).await;
    objects.extend(
        exchanges.into_iter().filter(|name| inventory.iter().any(|entry| entry.names.contains(name))),
    );
    let has_marker = |name: &String| {
        let marker = format!("binding redrive.owner -> {name} [");
        bindings.iter().any(|binding| binding.starts_with(&marker))
    };
    let is_marked = objects.iter().any(|name| name == SOURCE) && objects.iter().all(has_marker);
    if is_marked {
        Ok(())
    } else {
        Err(format!("{}\n{}", describe(&world.get("orders").await), bindings.join("\n")))
    }
}

/// Without a marker and without a status, a queue has no known owner: a new pipeline would report a conflict until it
/// may adopt the queue. A running operator could declare one right after the check.
async fn stop_with_all_markers(world: &mut World) {
    loop {
        eventually("the ownership markers exist", async || check_markers(world).await).await;
        world.stop().await;
        if check_markers(world).await.is_ok() {
            return;
        }
        world.start();
    }
}

async fn take(world: &mut World, step: Step) {
    match step {
        Step::Edit(number) => drop(world.edit("orders", edits()[number].clone()).await),
        Step::DeleteAndCreate => {
            let spec = world.get("orders").await.spec;
            stop_with_all_markers(world).await;
            world.delete("orders").await;
            world.start();
            world.until_gone("orders").await;
            let mut manifest = world.manifest("orders", json!({}));
            manifest["spec"] = json!(spec);
            world.create(manifest).await;
            // The next step may delete the markers.
            eventually("the status lists the queues", async || {
                let status = world.get("orders").await.status.unwrap_or_default();
                if status.inventory.is_empty() { Err(format!("{:?}", status.conditions)) } else { Ok(()) }
            })
            .await;
        }
        Step::RestartOperator => {
            world.stop().await;
            world.start();
        }
        Step::DeleteExchange(number) => {
            let mut names = world.broker.names("exchanges", &world.vhost).await;
            names.retain(|name| name.starts_with("orders.queue.") || name == "redrive.owner");
            delete_one(world, "exchanges", &names, number).await;
        }
        Step::DeletePolicy(number) => {
            let names = world.broker.names("policies", &world.vhost).await;
            delete_one(world, "policies", &names, number).await;
        }
        Step::CutManagement(millis) => {
            world.proxy.rule(|_| Action::Cut);
            tokio::time::sleep(Duration::from_millis(millis)).await;
            world.proxy.heal();
        }
        Step::CutWrites(each, first) => world.proxy.cut_writes(each, 12, first),
        Step::Fail(_) => {}
    }
}

async fn delete_one(world: &World, kind: &str, names: &[String], number: usize) {
    if let Some(name) = names.get(number % names.len().max(1)) {
        // It may be gone by now.
        world.broker.call(reqwest::Method::DELETE, &[kind, &world.vhost, name], Value::Null).await;
    }
}

/// Runs the steps and then accounts for every confirmed message. `fail` injects test-specific failures.
pub(crate) async fn soak(world: &mut World, extent: Extent, mut fail: impl AsyncFnMut(&mut World, usize)) {
    println!("seed {}, {} steps", extent.seed, extent.steps);
    let spec = json!({"retry": {"delays": ["1s", "2s"]}, "deadLetter": null, "settings": null});
    world.start();
    world.create_ready("orders", spec.clone()).await;
    let traffic = Arc::new(Traffic {
        endpoint: endpoint(world),
        vhost: world.vhost.clone(),
        record: Record::default(),
    });
    let (publishing, consuming) = (CancellationToken::new(), CancellationToken::new());
    let publisher = tokio::spawn({
        let (traffic, stop) = (Arc::clone(&traffic), publishing.clone());
        async move { traffic.publish(stop).await }
    });
    let consumer = tokio::spawn({
        let (traffic, stop) = (Arc::clone(&traffic), consuming.clone());
        async move { traffic.consume(stop).await }
    });
    let consenting = tokio::spawn(consent(world.pipelines()));
    let began = Instant::now();
    for (step, pause) in steps(&extent) {
        println!("after {} s: {step:?}", began.elapsed().as_secs());
        match step {
            Step::Fail(number) => fail(world, number).await,
            step => take(world, step).await,
        }
        tokio::time::sleep(pause).await;
    }
    println!("after {} s: the traffic ends", began.elapsed().as_secs());
    publishing.cancel();
    world.proxy.heal();
    publisher.await.unwrap();
    world.edit("orders", spec).await;
    check(world, &traffic.record).await;
    consenting.abort();
    consuming.cancel();
    consumer.await.unwrap();
    println!("after {} s: all messages are accounted for", began.elapsed().as_secs());
}

async fn check(world: &World, record: &Record) {
    world
        .until("orders", "is as it was at first", |pipeline| {
            is_ready(pipeline)
                && verdict(pipeline, "Ready") == "True Reconciled"
                && verdict(pipeline, "Reconciling") == "False Reconciled"
        })
        .await;
    eventually_within(HELD, "only dead letters are left, and the status lists them", async || {
        let pipeline = world.get("orders").await;
        let listed: BTreeSet<String> = pipeline
            .status
            .iter()
            .flat_map(|status| &status.queues)
            .map(|queue| queue.name.clone())
            .collect();
        for queue in world.broker.names("queues", &world.vhost).await {
            let totals = world.broker.totals(&world.vhost, &queue).await;
            let is_for_dead_letters = queue.contains(".dlq") || queue.contains(".failed");
            let may_hold_messages = is_for_dead_letters && listed.contains(&queue);
            if totals["messages"] != 0 && !may_hold_messages {
                return Err(format!("{queue}: {totals}; {}", describe(&pipeline)));
            }
        }
        Ok(())
    })
    .await;
    let wire = Wire::open(world).await;
    let mut found = record.handled.lock().unwrap().clone();
    for queue in world.broker.names("queues", &world.vhost).await {
        found.extend(wire.drain(&queue).await.iter().map(|delivery| id(delivery).parse::<usize>().unwrap()));
    }
    let confirmed = record.confirmed.lock().unwrap().clone();
    let lost: Vec<&usize> = confirmed.difference(&found).collect();
    println!("{} messages were confirmed", confirmed.len());
    assert!(
        !confirmed.is_empty() && lost.is_empty(),
        "{} of {} are lost: {lost:?}",
        lost.len(),
        confirmed.len()
    );
}
