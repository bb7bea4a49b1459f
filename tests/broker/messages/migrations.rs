//! Recreation of queues under load, including with an operator that restarts after every step.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use redrive_topology::model::Args;
use rstest::rstest;

use crate::messages::edits::{CALM, edit, objects, spec};
use crate::messages::lab::{Act, Audit, Background, Broker, Lab, Publisher, Seen, eventually, pipeline};
use crate::messages::load::{Load, fails};

/// Changes the type and group size of the DLQ, the quarantine queue and the parking lot, and reverts them, while
/// messages are dead-lettered.
#[rstest]
#[case::by_a_steady_operator("43", usize::MAX)]
#[case::by_an_operator_that_dies_after_every_step("40", 1)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dlq_quarantine_and_parking_lot_are_recreated_under_load(
    #[case] version: &str,
    #[case] steps: usize,
) {
    let poison = "quarantine: [{category: late, reasons: [expired]}], parkingLot: true";
    let of = |dead: &str| spec("delays: [100ms]") + &format!("deadLetter: {{{poison}{dead}}}\n");
    let first = of("");
    let lab = Lab::new(Broker::of_version(version), "anew", &first).await;
    let before = objects(&lab).await;
    let parked: Vec<String> = (0..30).map(|number| format!("parked-{number}")).collect();
    let publisher = Publisher::new(lab.connect().await).await.expect("a publisher");
    publisher.send_all("", "orders.dlq.parking", &parked).await;
    let load = Load::start(&lab).await;
    let repair = lab.repair(Duration::from_millis(20), steps);
    for wanted in [of(", queueType: classic"), of(", queueType: quorum, groupSize: 1"), first] {
        edit(&lab, &wanted).await;
        let queues = lab.counts().await;
        assert!(queues.keys().any(|queue| queue.contains(".moving")), "one stands in: {queues:?}");
        load.goes_on().await;
        // The recreation is still in progress when the next edit arrives.
        eventually("dead letters wait in the temporary queue", async || {
            let queues = lab.counts().await;
            if queues.get("orders.dlq.moving") == Some(&0) { Err(format!("{queues:?}")) } else { Ok(()) }
        })
        .await;
    }
    load.finish(&lab, repair, 2, &format!("{version}, {steps} steps a look")).await;
    assert_eq!(objects(&lab).await, before, "nothing stands in any more");
    let mut audit = Audit::of(&parked);
    audit.found("orders.dlq.parking", &lab.drain("orders.dlq.parking").await);
    audit.assert_exactly_once();
}

/// Changes the spec, approves the recreation that it needs, and waits until it is fully applied.
async fn edit_with_consent(lab: &Lab, spec: &str) {
    let wanted = pipeline(spec);
    lab.operator.lock().await.allow(wanted).await.expect("a look");
    lab.settled(CALM).await;
}

/// Waits until every message has ended, accounts for each, and checks that no temporary object remains.
async fn account(lab: &Lab, mut load: Load, repair: Background, before: (usize, usize), what: &str) {
    let all = load.ended(lab, &["orders.dlq"]).await;
    lab.settled(CALM).await;
    lab.rest(repair).await;
    println!("{what}: {} messages", all.len());
    load.audit(lab, &all, &["orders.dlq"]).await;
    assert_eq!(objects(lab).await, before, "nothing stands in any more");
}

async fn source_arguments(lab: &Lab) -> Args {
    let observed = lab.management.snapshot(&lab.vhost).await.expect("a snapshot");
    observed.queues["orders"].arguments.clone()
}

/// What the consumer does with a message that fails.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Client {
    Rejects,
    /// Rejects with requeue, so that mode Native delays the message.
    Requeues,
    /// Publishes to the next retry queue, as a client library does in mode Application.
    Retries,
}

/// In mode Native the work queue has different arguments, and keeps the delayed messages itself.
#[rstest]
#[case::by_a_steady_operator(usize::MAX)]
#[case::by_an_operator_that_dies_after_every_step(1)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn switching_to_and_from_mode_native_under_load_loses_and_duplicates_nothing(#[case] steps: usize) {
    let first = spec("delays: [300ms, 400ms]");
    let lab = Lab::new(Broker::of_version("43"), "to-native", &first).await;
    let before = objects(&lab).await;
    let client = Arc::new(Mutex::new(Client::Rejects));
    let acts = Arc::clone(&client);
    let consumer = move |seen: &Seen| match (*acts.lock().unwrap(), seen.before) {
        _ if !fails(seen) => Act::Ack,
        (Client::Requeues, _) => Act::Requeue,
        (Client::Retries, tier @ 0..2) => Act::Retry(tier),
        (Client::Rejects | Client::Retries, _) => Act::Reject,
    };
    let load = Load::of(&lab, consumer).await;
    let repair = lab.repair(Duration::from_millis(20), steps);
    let native = spec("mode: Native, native: {min: 300ms, max: 600ms, attempts: 4}");
    let application = spec("mode: Application, delays: [300ms, 400ms]");
    for (wanted, then) in [
        (native.clone(), Client::Requeues),
        (application, Client::Retries),
        (native, Client::Requeues),
        (first, Client::Rejects),
    ] {
        // A client library stops publishing to the retry queues before they are deleted.
        {
            let mut now = client.lock().unwrap();
            if *now == Client::Retries {
                *now = Client::Rejects;
            }
        }
        edit_with_consent(&lab, &wanted).await;
        *client.lock().unwrap() = then;
        load.goes_on().await;
    }
    account(&lab, load, repair, before, &format!("43, {steps} steps a look")).await;
}

/// A consumer that retries like a client library while `application` is set, and otherwise rejects failed messages.
fn retries(application: &Arc<AtomicBool>) -> impl Fn(&Seen) -> Act + Send + Sync + 'static {
    let application = Arc::clone(application);
    move |seen: &Seen| match seen.before {
        _ if !fails(seen) => Act::Ack,
        tier @ 0..2 if application.load(Ordering::Relaxed) => Act::Retry(tier),
        _ => Act::Reject,
    }
}

/// Changes of mode, settings and a client's delay, in both directions.
#[rstest]
#[case::by_a_steady_operator("43", usize::MAX)]
#[case::by_an_operator_that_dies_after_every_step("40", 1)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn queues_that_clients_use_are_recreated_under_load(#[case] version: &str, #[case] steps: usize) {
    let first = spec("delays: [300ms, 400ms]");
    let lab = Lab::new(Broker::of_version(version), "known", &first).await;
    let before = objects(&lab).await;
    let application = Arc::new(AtomicBool::new(false));
    let load = Load::of(&lab, retries(&application)).await;
    let repair = lab.repair(Duration::from_millis(20), steps);
    let in_application = spec("mode: Application, delays: [300ms, 400ms]");
    // On 4.0 the delivery limit equals the broker's default, so no argument moves into a policy.
    let has_number = version == "43";
    for (wanted, retries, changes_source) in [
        (in_application, true, true),
        (spec("mode: Application, delays: [200ms, 400ms]"), true, false),
        (first.clone() + "settings: {arguments: {}}\n", false, true),
        (first, false, has_number),
    ] {
        // The client starts to retry before the switch to mode Application, and stops after the switch back.
        application.fetch_or(retries, Ordering::Relaxed);
        let arguments = source_arguments(&lab).await;
        edit_with_consent(&lab, &wanted).await;
        assert_eq!(source_arguments(&lab).await != arguments, changes_source, "{wanted}");
        application.store(retries, Ordering::Relaxed);
        load.goes_on().await;
    }
    account(&lab, load, repair, before, version).await;
}
