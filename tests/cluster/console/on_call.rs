//! Eight jobs of an incident on `examples/on-call.yaml`, while orders keep failing and others wait in its retry queues.
//! `tests/console/on-call.mjs` has what the users do.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::ops::Range;
use std::process::Command;
use std::time::Duration;

use futures::{FutureExt as _, StreamExt as _};
use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::types::{AMQPValue, FieldTable};
use redrive::controller::OperatorSettings;
use redrive_resources::QueueRole;
use serde_json::{Value, json};

use super::{Started, browse, console, declare_emails};
use crate::admission::place::Place;
use crate::support::amqp::{Wire, header};
use crate::support::eventually;
use crate::support::replays::{DLQ, SOURCE, moved};
use crate::support::world::World;

const ORIGINALS: &str = "orders.queue.redrive.originals";
const OUTAGE: Range<u64> = 1_000..1_060;
const TYPO: Range<u64> = 2_000..2_200;
const RESTORED: Range<u64> = 3_000..3_003;
const BAD_ADDRESS: Range<u64> = 4_700..4_720;
const STOPPED: Range<u64> = 5_000..5_100;
const DISCARDED: [u64; 3] = [4_701, 4_703, 4_705];
const FIRST_ONGOING: u64 = 10_000;
/// Orders with this fault are rejected, and pass through the pipeline's retry queues for twelve minutes.
const RETRIED_FAULT: &str = "GatewayError";
const FIRST_RETRIED: u64 = 1_000_000;
/// The promised 15 seconds after the last acknowledgement, and as much again for a busy machine.
const MAX_FINAL_WAIT: Duration = Duration::from_secs(30);
const EARLIER_FAULTS: [(Range<u64>, &str); 5] = [
    (OUTAGE, "OperationalError"),
    (TYPO, "CurrencyError"),
    (RESTORED, "TaxError"),
    (BAD_ADDRESS, "AddressError"),
    (STOPPED, "StockError"),
];

/// The number of an order, its body, and the header `app-version`.
type Order = (u64, String, String);

/// Every order contains 4711, which a search for that order must ignore.
fn order(number: u64) -> Order {
    let currency = if TYPO.contains(&number) { "ERU" } else { "EUR" };
    let version = match number {
        ..2_000 => "2.3.0",
        2_000..2_050 => "2.4.0",
        _ => "2.4.1",
    };
    (number, format!(r#"{{"orderId":{number}, "amount":4711,"currency":"{currency}"}}"#), version.to_owned())
}

fn read_order(delivery: &Delivery) -> Order {
    let body = String::from_utf8(delivery.data.clone()).unwrap();
    let number = body.parse::<Value>().unwrap()["orderId"].as_u64().unwrap();
    (number, body, header(delivery, "app-version").unwrap())
}

fn sorted(orders: impl IntoIterator<Item = Order>) -> Vec<Order> {
    let mut orders = Vec::from_iter(orders);
    orders.sort();
    orders
}

fn with_headers(properties: BasicProperties, added: &[(&str, &str)]) -> BasicProperties {
    let mut headers: FieldTable = properties.headers().clone().unwrap_or_default();
    for (name, value) in added {
        headers.insert((*name).into(), AMQPValue::LongString((*value).into()));
    }
    properties.with_headers(headers)
}

/// The header `fault` names the error with which the order fails.
async fn publish(wire: &Wire, number: u64, fault: &str) {
    let (_, body, version) = order(number);
    let properties = BasicProperties::default().with_content_type("application/json".into());
    let properties = with_headers(properties, &[("app-version", &version), ("fault", fault)]);
    wire.publish_with_body("orders.exchange", "orders.created", vec![properties], body.as_bytes()).await;
}

/// An order with [`RETRIED_FAULT`] always fails. Each other order fails once, with a permanent error.
async fn consume(wire: &Wire, handled: &RefCell<Vec<Order>>) {
    let mut failed = BTreeSet::new();
    let mut deliveries = wire.deliveries(SOURCE).await;
    while let Some(delivery) = deliveries.next().await {
        let delivery = delivery.unwrap();
        let order = read_order(&delivery);
        let fault = header(&delivery, "fault").unwrap();
        if fault == RETRIED_FAULT {
            delivery.reject(Default::default()).await.unwrap();
            continue;
        }
        if failed.insert(order.0) {
            // Earlier orders have failed a second apart.
            let age = Duration::from_secs(FIRST_ONGOING.saturating_sub(order.0));
            let time = (jiff::Timestamp::now() - age).to_string();
            let report = [("x-error-type", &*fault), ("x-error-time", &time), ("x-opt-redrive", "dead")];
            let copy = vec![with_headers(delivery.properties.clone(), &report)];
            wire.publish_with_body("orders.queue.dlx.failed", "orders.created", copy, &delivery.data).await;
        } else {
            handled.borrow_mut().push(order);
        }
        delivery.ack(Default::default()).await.unwrap();
    }
}

/// Only the namespace and the vhost are added, which keep tests apart.
fn example_manifest(world: &World) -> Value {
    let mut manifest: Value = serde_yaml::from_str(include_str!("../../../examples/on-call.yaml")).unwrap();
    manifest["metadata"]["namespace"] = json!(world.namespace);
    manifest["spec"]["vhost"] = json!(world.vhost);
    manifest
}

/// A DLQ without a pipeline, which is larger than that of the orders, but does not grow.
async fn fill_emails_dlq(world: &World) {
    declare_emails(world).await;
    Wire::open(world).await.publish("", "emails.dead", vec![BasicProperties::default(); 900]).await;
}

async fn until_retrying(world: &World, count: u64) {
    let mut queues = world.get("orders").await.status.unwrap().queues;
    queues.retain(|queue| queue.role == QueueRole::Retry);
    eventually(&format!("{count} orders wait for a retry"), async || {
        let mut found = 0;
        for queue in &queues {
            found += world.broker.totals(&world.vhost, &queue.name).await["messages"].as_u64().unwrap_or(0);
        }
        if found == count { Ok(()) } else { Err(found.to_string()) }
    })
    .await;
}

/// Returns the numbers of the orders that have become dead letters.
async fn run_incident(world: &World, wire: &Wire) -> Vec<u64> {
    let mut published = Vec::new();
    for (numbers, fault) in EARLIER_FAULTS {
        for number in numbers {
            publish(wire, number, fault).await;
            published.push(number);
        }
    }
    world.until_messages(&[(DLQ, published.len() as u64)]).await;
    publish(wire, FIRST_RETRIED, RETRIED_FAULT).await;
    let mut retried = 1;
    until_retrying(world, retried).await;
    let verbs = ["get", "list", "create", "patch", "approve"];
    let requester = console(world, "requester", &verbs).await;
    let approver = console(world, "approver", &verbs).await;
    // The browser connects to this port to start a new fault.
    let trigger = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = trigger.local_addr().unwrap().port().to_string();
    let arguments = [&*requester.word, &*approver.word, &port];
    let mut users = browse("onCall", &arguments).boxed_local();
    let mut faults = vec!["TimeoutError"];
    let mut numbers = FIRST_ONGOING..;
    loop {
        publish(wire, FIRST_RETRIED + retried, RETRIED_FAULT).await;
        retried += 1;
        for (fault, number) in faults.iter().zip(&mut numbers) {
            publish(wire, number, fault).await;
            published.push(number);
        }
        tokio::select! {
            () = &mut users => break,
            _ = trigger.accept() => faults.push("CertificateError"),
            () = tokio::time::sleep(Duration::from_secs(2)) => {}
        }
    }
    until_retrying(world, retried).await;
    world.until_messages(&[(SOURCE, 0)]).await;
    published
}

async fn assert_prompt_ends_with_default_guard(world: &World) {
    for replay in world.replays().list(&Default::default()).await.unwrap() {
        assert_eq!(replay.spec.guard.unwrap_or_default(), Default::default());
        let progress = replay.status.unwrap().progress.unwrap();
        let outcome = progress.outcome.clone().unwrap();
        let waited =
            outcome.finished.0.duration_since(progress.checkpoint().last_checkpoint.as_ref().unwrap().0);
        assert!(waited.unsigned_abs() <= MAX_FINAL_WAIT, "after {waited:#}: {}", outcome.message);
    }
}

async fn assert_exact_moves(world: &World, wire: &Wire, published: &[u64], handled: Vec<Order>) {
    let replays = world.replays().list(&Default::default()).await.unwrap().items;
    let approvers =
        replays.iter().filter_map(|replay| Some(replay.spec.approval.as_ref()?.approved_by.as_str()));
    assert_eq!(Vec::from_iter(approvers), ["approver@example.com"; 3]);
    let before_stop =
        BTreeSet::from_iter(handled.iter().map(|order| order.0).filter(|number| STOPPED.contains(number)));
    let cancelled = replays.iter().find(|replay| replay.spec.cancel).unwrap();
    assert_eq!(before_stop.len() as i64, moved(cancelled));
    assert!((1..STOPPED.count()).contains(&before_stop.len()));

    let replayed = BTreeSet::from_iter(OUTAGE.chain(TYPO).chain([4_711]).chain(before_stop));
    let corrected = |(number, body, version): Order| (number, body.replace("ERU", "EUR"), version);
    assert_eq!(sorted(handled), sorted(replayed.iter().copied().map(order).map(corrected)));
    let stayed =
        published.iter().copied().filter(|number| !replayed.contains(number) && !DISCARDED.contains(number));
    let stayed = sorted(stayed.map(order));
    world.until_messages(&[(DLQ, stayed.len() as u64)]).await;
    assert_eq!(sorted(wire.drain(DLQ).await.iter().map(read_order)), stayed);
    let originals = wire.drain(ORIGINALS).await;
    let edited = originals.iter().map(read_order).filter(|order| TYPO.contains(&order.0));
    assert_eq!(sorted(edited), sorted(TYPO.map(order)));
    world.until_messages(&[("emails.dead", 900), (SOURCE, 0)]).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn eight_jobs_on_the_example_manifest_move_exactly_the_chosen_orders() {
    let mut world = World::for_replays("on-call").await;
    let defaults = OperatorSettings::default();
    world.settings.poll_interval = defaults.poll_interval;
    world.settings.survey_interval = defaults.survey_interval;
    let policies = Place::new("on-call-policies").await;
    policies.cover_namespace(&world.namespace).await;
    fill_emails_dlq(&world).await;
    world.start();
    world.create(example_manifest(&world)).await;
    world.ready("orders").await;

    let wire = Wire::open(&world).await;
    let application = Wire::open(&world).await;
    let handled = RefCell::default();
    let incident = async {
        let published = run_incident(&world, &wire).await;
        world.stop().await;
        assert_prompt_ends_with_default_guard(&world).await;
        assert_exact_moves(&world, &wire, &published, handled.take()).await;
    };
    tokio::select! {
        () = consume(&application, &handled) => panic!("the consumer was cancelled"),
        () = incident => {}
    }
    assert_eq!(world.get("orders").await.metadata.generation, Some(1));
    world.leave().await;
    policies.leave().await;
}

#[tokio::test]
async fn refused_form_works_after_the_one_patch_that_it_shows() {
    let world = World::with_dead_letters("console-refusal", Value::Null, 3).await;
    let requester =
        Started::new(Command::new(env!("CARGO_BIN_EXE_redrive")).args(["console", "-n", &world.namespace]))
            .await;
    browse("refusals", &[&requester.word]).await;
    world.leave().await;
}
