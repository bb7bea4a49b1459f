//! Edits of the pipeline under load, including with an operator that restarts after every step.

use std::time::Duration;

use rstest::rstest;

use crate::messages::lab::{Broker, Control, Lab, eventually_within};
use crate::messages::load::{Load, random};

/// The time allowed for an old generation to drain, be proven empty and be deleted.
pub(crate) const CALM: Duration = Duration::from_secs(300);

pub(crate) fn spec(retry: &str) -> String {
    format!(
        "
source:
  queue: {{name: orders}}
  exchange: {{name: shop, type: topic}}
  bindings: [{{exchange: shop, routingKey: orders.*}}]
retry: {{{retry}}}
"
    )
}

fn with_poison(retry: &str) -> String {
    spec(retry) + "deadLetter: {quarantine: [{category: poison, reasons: [delivery_limit]}]}\n"
}

/// `spec` with classic queues, except for the DLQ.
fn classic(spec: &str) -> String {
    spec.replace("name: orders}", "name: orders, type: classic}")
        .replace("retry: {", "retry: {queueType: classic, ")
}

/// Changes the spec and waits until it is applied. Old queues may still be draining.
pub(crate) async fn edit(lab: &Lab, spec: &str) {
    lab.want(spec).await;
    eventually_within(CALM, "the edit is applied", async || {
        let round = lab.operator.lock().await.round(0).await.map_err(|error| error.to_string())?;
        if round.left.is_empty() && round.blocked.is_empty() { Ok(()) } else { Err(format!("{round:?}")) }
    })
    .await;
}

/// The numbers of queues and exchanges, without the broker's built-in exchanges.
pub(crate) async fn objects(lab: &Lab) -> (usize, usize) {
    let observed = lab.management.snapshot(&lab.vhost).await.expect("a snapshot");
    let own = |name: &&String| !name.is_empty() && !name.starts_with("amq.");
    let exchanges: Vec<_> = observed.exchanges.keys().filter(own).collect();
    println!("queues: {:?}, exchanges: {exchanges:?}", observed.queues.keys());
    (observed.queues.len(), exchanges.len())
}

#[rstest]
#[case::by_a_steady_operator(usize::MAX, 200)]
#[case::by_an_operator_that_dies_after_every_step(1, 20)]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn edits_under_load_lose_and_duplicate_nothing(
    #[values("43", "40")] version: &str,
    #[values("quorum", "classic")] kind: &str,
    #[case] steps: usize,
    #[case] pause: u64,
) {
    let variant = |spec: String| if kind == "classic" { classic(&spec) } else { spec };
    let first = variant(spec("delays: [300ms, 400ms, 500ms]"));
    let lab = Lab::new(Broker::of_version(version), "edits", &first).await;
    let before = objects(&lab).await;
    let control = Control::start(&lab).await;
    let load = Load::start(&lab).await;
    load.passes(&lab, "orders.retry.1").await;
    let repair = lab.repair(Duration::from_millis(pause), steps);
    // Each edit, and a retry queue that it creates.
    for (wanted, queue) in [
        (spec("delays: [300ms, 700ms, 500ms]"), Some("orders.retry.1.g2")),
        (spec("delays: [300ms, 700ms, 500ms, 200ms]"), Some("orders.retry.3")),
        (spec("delays: [300ms, 700ms]"), None),
        (with_poison("delays: [300ms, 700ms]"), None),
        (with_poison("delays: [200ms]"), Some("orders.retry.0.g2")),
        (spec("delays: [300ms, 400ms, 500ms]"), None),
    ] {
        edit(&lab, &variant(wanted)).await;
        load.goes_on().await;
        if let Some(queue) = queue {
            load.passes(&lab, queue).await;
        }
    }
    let mut waits = load.finish(&lab, repair, 5, &format!("{version} {kind}, {steps} steps a look")).await;
    let control = control.read();
    for (queue, delay) in [
        ("orders.retry.1", 400),
        ("orders.retry.1.g2", 700),
        ("orders.retry.3", 200),
        ("orders.retry.0.g2", 200),
    ] {
        control.assert_delay(waits.remove(queue).expect("it was passed"), delay, &format!("in {queue}"));
    }
    assert_eq!(objects(&lab).await, before, "the old generations are gone");
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn changes_of_mode_and_jitter_under_load_lose_and_duplicate_nothing(
    #[values("43", "40")] version: &str,
) {
    let first = spec("delays: [300ms, 400ms]");
    let lab = Lab::new(Broker::of_version(version), "modes", &first).await;
    let before = objects(&lab).await;
    let load = Load::start(&lab).await;
    let repair = lab.repair(Duration::from_millis(20), 1);
    for wanted in [
        "mode: None",
        "delays: [300ms, 400ms]",
        "delays: [300ms, 400ms], jitter: {percent: 30, shards: 3}",
        "delays: [300ms, 400ms], jitter: {percent: 50, shards: 3}",
        "delays: [300ms, 400ms], jitter: {percent: 50, shards: 2}",
        "delays: [400ms, 300ms]",
        "delays: [300ms, 400ms]",
    ] {
        edit(&lab, &spec(wanted)).await;
        load.goes_on().await;
    }
    load.finish(&lab, repair, 4, version).await;
    assert_eq!(objects(&lab).await, before, "the old generations are gone");
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn a_storm_of_edits_that_interrupt_each_other_loses_and_duplicates_nothing(
    #[values("43", "40")] version: &str,
    #[values(2, 5)] seed: usize,
) {
    let wishes = [
        spec("delays: [200ms, 300ms]"),
        spec("delays: [300ms, 200ms]"),
        spec("delays: [200ms]"),
        spec("delays: [200ms, 300ms, 400ms]"),
        with_poison("delays: [200ms, 300ms]"),
        with_poison("delays: [250ms, 300ms], jitter: {percent: 40, shards: 2}"),
        spec("mode: None"),
        spec("delays: [200ms, 300ms], naming: {numberFrom: 1}"),
    ];
    let lab = Lab::new(Broker::of_version(version), "storm", &wishes[0]).await;
    let before = objects(&lab).await;
    let load = Load::start(&lab).await;
    let repair = lab.repair(Duration::from_millis(5), seed);
    for turn in 0..40 {
        lab.want(&wishes[random(seed * 1000 + turn) % wishes.len()]).await;
        let millis = random(seed * 1000 + turn + 500) % 500;
        tokio::time::sleep(Duration::from_millis(u64::try_from(millis).expect("small"))).await;
    }
    edit(&lab, &wishes[0]).await;
    // If tiers are renumbered, a message may pass through one tier twice.
    load.finish(&lab, repair, 9, &format!("{version}, storm {seed}")).await;
    assert_eq!(objects(&lab).await, before, "the old generations are gone");
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn blocked_change_of_mode_leaves_the_routing_unchanged(
    #[values("43", "40")] version: &str,
    #[values("quorum", "classic")] kind: &str,
) {
    let variant = |spec: String| if kind == "classic" { classic(&spec) } else { spec };
    let first = variant(spec("delays: [300ms, 400ms]"));
    let lab = Lab::new(Broker::of_version(version), "blocked", &first).await;
    let before = objects(&lab).await;
    let load = Load::start(&lab).await;
    lab.want(&variant(spec("mode: Application, delays: [300ms, 400ms]"))).await;
    for _ in 0..5 {
        load.goes_on().await;
        let round = lab.operator.lock().await.round(usize::MAX).await.expect("a look");
        assert!(round.blocked.iter().any(|blocked| blocked.starts_with("spec.retry.mode:")), "{round:?}");
        assert!(round.steps.is_empty(), "{round:?}");
    }
    assert_eq!(objects(&lab).await, before, "all that the messages need is still there");
    lab.want(&first).await;
    let repair = lab.repair(Duration::from_millis(20), 1);
    load.finish(&lab, repair, 3, &format!("{version} {kind}")).await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn switching_to_another_dlq_under_load_loses_and_duplicates_nothing(
    #[values("43", "40")] version: &str,
    #[values("Broker", "None")] mode: &str,
    #[values(usize::MAX, 1)] steps: usize,
) {
    let retry = if mode == "None" { "mode: None" } else { "delays: [100ms]" };
    let named = |name: &str| spec(retry) + &format!("deadLetter: {{name: '{{queue}}.{name}'}}\n");
    let lab = Lab::new(Broker::of_version(version), "dead", &named("dlq")).await;
    let mut load = Load::start(&lab).await;
    let repair = lab.repair(Duration::from_millis(20), steps);
    for name in ["graves", "dlq", "tombs", "dlq"] {
        edit(&lab, &named(name)).await;
        load.goes_on().await;
    }
    let graves = ["orders.graves", "orders.tombs", "orders.dlq"];
    let all = load.ended(&lab, &graves).await;
    lab.rest(repair).await;
    load.audit(&lab, &all, &graves).await;
}
