//! Replay plans as the command line prints them, with one file per scenario in `tests/golden/replay`, and the fields
//! that a plan's hash covers.
//!
//! `UPDATE_EXPECT=1 cargo test --lib replay_golden::` rewrites the files. Review the diff before you commit it.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::time::Duration;

use expect_test::expect_file;
use jiff::Timestamp;
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::message::{HeaderTable, HeaderValue, Message, Properties};
use redrive_dead_letter::rewrite::{Wire, header};
use redrive_dead_letter::rewriting::{FailureHandling, Rewriting};
use redrive_dead_letter::time::to_epoch_seconds;
use redrive_replay::plan::counts::{SelectionCounter, SelectionCounts};
use redrive_replay::plan::facts::{
    ExchangeFacts, PreflightFacts, QueueFacts, QueueKind, Routes, TargetFacts,
};
use redrive_replay::plan::hash::hash;
use redrive_replay::plan::preflight::RequestedRun;
use redrive_replay::plan::{PlanInput, PlannedReplay};
use redrive_replay::selection::classifier::ReplayClassifier;
use redrive_replay::selection::{CompiledSelection, Criteria};
use redrive_replay::settings::{KeptReason, ReplayTarget, RunCanary, RunFence, RunGuard, RunPace, RunRamp};
use redrive_resources::{DlqReplay, ReplayPlan};
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::read_safety::{DeliveryLimit, ReadFacts, ReadRefusal, ReaderOptions, read_refusals};
use serde_json::{Value, json};

use super::plans::{findings_of, ready};
use crate::cli::plan_with_causes;

const FENCE: RunFence = RunFence { count: 1_000, time: Timestamp::constant(1_764_460_800, 0) };

pub(super) fn plan_of(
    input: &PlanInput<'_>,
    facts: &PreflightFacts,
    refusals: &[ReadRefusal],
    summary: Option<SelectionCounts>,
) -> PlannedReplay {
    let findings = findings_of(facts, refusals, input.asked, input.guard, summary.as_ref());
    PlannedReplay::with_findings(input, ready(facts), facts.target.routes(), findings, summary)
}

/// Compares the text that a user sees, after the plan's conversion to the status, with a golden file.
#[track_caller]
fn golden(name: &str, to: &str, plan: PlannedReplay) {
    let replay = json!({
        "metadata": {"name": "orders-1", "namespace": "shop"},
        "spec": {
            "pipelineRef": {"name": "orders"}, "to": serde_yaml::from_str::<Value>(to).expect("YAML"),
            "requestedBy": "requester@example.com", "justification": "the fix is deployed",
        },
    });
    let replay: DlqReplay = serde_json::from_value(replay).expect("a replay");
    let text = plan_with_causes(&replay, &ReplayPlan::from(plan), &[], Capabilities::RABBITMQ);
    let path =
        PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("tests/golden/replay").join(format!("{name}.txt"));
    expect_file![path].assert_eq(&text);
}

fn pace() -> RunPace {
    let ramp = RunRamp { from: 1, every: Duration::from_secs(30), factor: 2 };
    RunPace { per_second: 20, batch: 50, pause: Duration::from_secs(10), ramp: Some(ramp), window: 500 }
}

fn guard() -> RunGuard {
    RunGuard {
        stop_on_return_percent: 20,
        sample: 50,
        min_returns: 10,
        canary: RunCanary { messages: 5, after: Duration::from_secs(300), tries: 3 },
        pause_above_target_depth: None,
        require_consumers: true,
        max_unroutable: 1,
        wait_for_returns: Duration::ZERO,
    }
}

fn asked() -> RequestedRun {
    RequestedRun {
        allow_fanout: false,
        scan_limit: 1_000_000,
        keep_expiration: false,
        deadline: Duration::from_secs(3_600),
    }
}

fn queue(name: &str) -> QueueFacts {
    QueueFacts {
        name: name.into(),
        kind: QueueKind::Quorum,
        available: true,
        delivery_limit_remedy: "lift it".to_owned(),
        exclusive: false,
        single_active_consumer: false,
        delivery_limit: Some(-1),
        consumers: Some(0),
        ready: Some(120),
        max_length: None,
        max_length_bytes: None,
        rejects: false,
        message_ttl: None,
        consumer_timeout: None,
    }
}

fn facts() -> PreflightFacts {
    let work = QueueFacts { consumers: Some(2), ..queue("orders") };
    PreflightFacts {
        from: "orders.dlq".into(),
        from_queue: Some(queue("orders.dlq")),
        target: TargetFacts::Queue("orders".into(), Some(work)),
        limit_queue: None,
        alarms: Vec::new(),
        own_timeout: true,
        frame_max: 131_072,
        has_amqp10_clients: false,
    }
}

/// A dead letter of an order: every third timed out, every fifth was expired.
fn dead_letter(number: u64) -> Message {
    let reason = if number.is_multiple_of(5) { "expired" } else { "rejected" };
    let key = if number.is_multiple_of(2) { "orders.created" } else { "orders.paid" };
    let death = HeaderTable::from([
        ("queue".into(), HeaderValue::from("orders")),
        ("reason".into(), HeaderValue::from(reason)),
        ("exchange".into(), HeaderValue::from("shop")),
        ("routing-keys".into(), HeaderValue::Array(vec![HeaderValue::from(key)])),
        ("time".into(), HeaderValue::Timestamp(to_epoch_seconds(FENCE.time) - number * 60)),
    ]);
    let mut headers = HeaderTable::from([
        ("x-death".into(), HeaderValue::Array(vec![HeaderValue::Table(death)])),
        ("x-tenant-id".into(), HeaderValue::I32(i32::try_from(number % 30).expect("small"))),
    ]);
    if number.is_multiple_of(3) {
        headers.insert("x-error-type".into(), HeaderValue::from("HandlerTimeoutError"));
    }
    let message_id = Some(format!("m-{number}"));
    Message {
        exchange: "orders.dlx".into(),
        routing_key: key.into(),
        properties: Properties { headers: Some(headers), message_id, ..Properties::default() },
        body: number.to_string().into_bytes(),
        ..Message::default()
    }
}

fn counter(criteria: Criteria, target: ReplayTarget) -> SelectionCounter {
    let rewriting = Rewriting {
        work_queue: "orders".to_owned(),
        request: "shop/orders-1".into(),
        run: "uid-1".into(),
        on_failure: FailureHandling::DeadLetter,
        keep_expiration: false,
        idempotency: None,
        max_replays: 3,
        replay_limit_queue: None,
    };
    let selection = CompiledSelection::new(criteria, false).expect("an expression");
    let wire = Wire { frame_max: 131_072, max_body: Some(1_000) };
    let classifier = ReplayClassifier::new(selection, target, rewriting, wire, Box::new(|| FENCE.time));
    SelectionCounter::new(classifier, FENCE, &["x-tenant-id".into()])
}

fn plan(facts: &PreflightFacts, counter: Option<&SelectionCounter>) -> PlannedReplay {
    plan_with_refusals(facts, &[], counter)
}

fn plan_with_refusals(
    facts: &PreflightFacts,
    refusals: &[ReadRefusal],
    counter: Option<&SelectionCounter>,
) -> PlannedReplay {
    let input = PlanInput { spec: "{}", pace: &pace(), guard: &guard(), asked: asked(), limit: None };
    plan_of(&input, facts, refusals, counter.map(SelectionCounter::counts))
}

/// How many messages were read, and how many stay in the queue for each reason.
fn read_and_left(counter: &SelectionCounter) -> (u64, BTreeMap<KeptReason, u64>) {
    let summary = counter.counts();
    (summary.examined, summary.left)
}

fn to_work() -> ReplayTarget {
    ReplayTarget::Queue("orders".into())
}

#[test]
fn plan_without_a_selection_moves_all_messages_to_the_work_queue() {
    let mut counter = counter(Criteria::default(), to_work());
    (0..120).for_each(|number| counter.add(dead_letter(number)));
    assert_eq!(read_and_left(&counter), (120, BTreeMap::new()));
    golden("work-queue", "workQueue: {}", plan(&facts(), Some(&counter)));
}

#[test]
fn one_error_type_of_the_last_hour_is_selected() {
    let criteria = Criteria {
        headers: BTreeMap::from([("x-error-type".into(), "HandlerTimeoutError".into())]),
        reasons: BTreeSet::from(["rejected".into()]),
        newer_than: Some(Duration::from_secs(3_600)),
        expression: Some("headers[\"x-tenant-id\"] < 10".into()),
        ..Criteria::default()
    };
    let mut counter = counter(criteria, to_work());
    (0..120).for_each(|number| counter.add(dead_letter(number)));
    assert_eq!(read_and_left(&counter), (120, BTreeMap::from([(KeptReason::NotSelected, 114)])));
    golden("selected", "workQueue: {}", plan(&facts(), Some(&counter)));
}

#[test]
fn plan_counts_unusual_messages_by_the_reason_they_stay() {
    let mut counter = counter(Criteria::default(), ReplayTarget::Origin { exchanges: vec!["shop".into()] });
    let with = |name: &str, value: HeaderValue| {
        let mut message = dead_letter(1);
        message.properties.headers.get_or_insert_default().insert(name.into(), value);
        message
    };
    let large = Message { body: vec![0; 1_001], ..dead_letter(2) };
    let mut expiring = dead_letter(3);
    expiring.properties.expiration = Some("300".into());
    let odd = [
        dead_letter(0),
        dead_letter(0),
        Message::default(),
        with("x-death", HeaderValue::from("a text")),
        with(header::COUNT, HeaderValue::I64(3)),
        large,
        expiring,
    ];
    odd.into_iter().for_each(|message| counter.add(message));
    let shop = ExchangeFacts { name: "shop".into(), internal: false, alternate: Some("unrouted".into()) };
    let facts = PreflightFacts { target: TargetFacts::Origin(vec![shop]), ..facts() };
    let left = [(KeptReason::UnknownOrigin, 2), (KeptReason::TooManyReplays, 1), (KeptReason::Unmovable, 1)];
    assert_eq!(read_and_left(&counter), (7, BTreeMap::from(left)));
    golden("odd-messages", "origin: {}", plan(&facts, Some(&counter)));
}

#[test]
fn plan_is_refused_if_reading_would_lose_messages() {
    let remedy = "lift it".to_owned();
    let read = ReadFacts {
        name: "orders.dlq".into(),
        delivery_limit: Some(DeliveryLimit {
            deliveries: 20,
            is_default: true,
            remedy,
            ..DeliveryLimit::default()
        }),
        max_length: Some(100),
        messages: 120,
        has_other_consumers: true,
        ..ReadFacts::default()
    };
    let origin = QueueFacts { message_ttl: Some(1_209_600_000), consumers: Some(1), ..queue("orders.dlq") };
    let shop = ExchangeFacts { name: "shop".into(), internal: false, alternate: None };
    let queues = [queue("copy"), queue("orders")].map(|queue| (queue.name.clone(), Some(queue))).into();
    let target = TargetFacts::Exchange("shop".into(), Some(shop), Routes { queues, unknown: None });
    let alarms = vec!["memory on rabbit@a".into()];
    let facts = PreflightFacts { from_queue: Some(origin), target, alarms, own_timeout: false, ..facts() };
    let plan = plan_with_refusals(&facts, &read_refusals(&read, ReaderOptions::default()), None);
    assert!(plan.is_refused());
    golden("refused", "exchange: {name: shop, routingKey: orders.created}", plan);
}

fn routes(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

/// A mutation of the inputs of a plan's hash.
type Change = fn(&mut String, &mut RunPace, &mut RunGuard, &mut Vec<String>, &mut Vec<Finding>);

fn hash_after(change: Change) -> String {
    let (mut spec, mut pace, mut guard) = ("{\"a\":1}".to_owned(), pace(), guard());
    let mut routes = routes(&["a", "b"]);
    let mut findings = vec![
        Finding::warning(FindingCode::TargetDropsHead, "5 messages"),
        Finding::info(FindingCode::OriginEmpty, "nothing"),
    ];
    change(&mut spec, &mut pace, &mut guard, &mut routes, &mut findings);
    hash(&spec, &pace, &guard, &routes, &findings)
}

#[test]
fn plan_hash_covers_everything_that_the_approver_reviews() {
    let changes: [Change; 22] = [
        |_, _, _, _, _| {},
        |spec, _, _, _, _| spec.push(' '),
        |_, pace, _, _, _| pace.per_second += 1,
        |_, pace, _, _, _| pace.batch += 1,
        |_, pace, _, _, _| pace.pause += Duration::from_millis(1),
        |_, pace, _, _, _| pace.window += 1,
        |_, pace, _, _, _| pace.ramp = None,
        |_, pace, _, _, _| pace.ramp.iter_mut().for_each(|ramp| ramp.from += 1),
        |_, pace, _, _, _| pace.ramp.iter_mut().for_each(|ramp| ramp.factor += 1),
        |_, pace, _, _, _| pace.ramp.iter_mut().for_each(|ramp| ramp.every *= 2),
        |_, _, guard, _, _| guard.stop_on_return_percent += 1,
        |_, _, guard, _, _| guard.sample += 1,
        |_, _, guard, _, _| guard.min_returns += 1,
        |_, _, guard, _, _| guard.canary.messages += 1,
        |_, _, guard, _, _| guard.canary.tries += 1,
        |_, _, guard, _, _| guard.canary.after *= 2,
        |_, _, guard, _, _| guard.pause_above_target_depth = Some(0),
        |_, _, guard, _, _| guard.require_consumers = false,
        |_, _, guard, _, _| guard.max_unroutable += 1,
        |_, _, _, routes, _| routes.push("c".into()),
        |_, _, _, _, findings| findings.truncate(1),
        |_, _, _, _, findings| findings[0].severity = Severity::Error,
    ];
    let hashes: BTreeSet<String> = changes.into_iter().map(hash_after).collect();
    assert_eq!(hashes.len(), changes.len(), "each change changes the hash");
    assert!(hashes.iter().all(|hash| hash.len() == 64));
}

#[test]
fn plan_hash_ignores_order_and_the_text_and_count_of_findings() {
    let same: [Change; 4] = [
        |_, _, _, routes, _| routes.reverse(),
        |_, _, _, _, findings| findings.reverse(),
        |_, _, _, _, findings| findings[0].message = "6 messages".into(),
        |_, _, _, _, findings| {
            let other = Finding::warning(FindingCode::TargetDropsHead, "of another queue");
            findings.push(other);
        },
    ];
    for change in same {
        assert_eq!(hash_after(change), hash_after(|_, _, _, _, _| {}));
    }
}

#[test]
fn counts_ages_and_histogram_are_no_part_of_a_plans_hash() {
    let mut few = counter(Criteria::default(), to_work());
    few.add(dead_letter(3));
    let mut many = counter(Criteria::default(), to_work());
    (0..90).for_each(|number| many.add(dead_letter(number)));
    let fuller = QueueFacts { ready: Some(9_999), ..queue("orders.dlq") };
    let first = plan(&facts(), Some(&few));
    let second = plan(&PreflightFacts { from_queue: Some(fuller), ..facts() }, Some(&many));
    assert_ne!((first.in_queue, &first.summary), (second.in_queue, &second.summary));
    assert_eq!(first.hash, second.hash);
}
