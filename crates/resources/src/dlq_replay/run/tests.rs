#![allow(clippy::unwrap_used)] // a test fails by panicking

use redrive_replay::settings::setting_names::assert_names_no_field;
use redrive_topology::spec::Identity;
use redrive_topology::validate::validate;

use super::*;
use crate::RetryPipelineSpec;

const NAME: RunName<'static> = RunName { namespace: "shop", name: "orders-1", uid: "uid-1" };

/// A replay with these YAML lines and the required fields.
fn replay(lines: &str) -> DlqReplaySpec {
    let needed = "pipelineRef: {name: orders}\njustification: the fix is deployed\n";
    from_yaml(&format!("{needed}{lines}"))
}

/// Deserializes through JSON, as from the API server: `serde_yaml` expects another form for unions.
fn from_yaml<T: serde::de::DeserializeOwned>(text: &str) -> T {
    let value: serde_json::Value = serde_yaml::from_str(text).unwrap();
    serde_json::from_value(value).unwrap()
}

fn pipeline(dead_letter: &str) -> Pipeline {
    let text = format!(
        "broker: {{secretRef: {{name: rabbit}}}}
source:
  queue: {{name: orders}}
  exchange: {{name: shop, type: topic}}
  bindings: [{{exchange: shop, routingKey: orders.created}}, {{exchange: amq.topic, routingKey: x}}]
deadLetter: {dead_letter}"
    );
    let spec: RetryPipelineSpec = from_yaml(&text);
    let text = |text: &str| text.to_owned();
    let identity = Identity {
        cluster: text("c"),
        namespace: text("shop"),
        name: text("orders"),
        uid: text("u"),
        previous_owners: Vec::new(),
    };
    validate(identity, spec.to_topology()).unwrap()
}

const EVERYTHING: &str = "{parkingLot: true, quarantine: [{category: poison, reasons: [delivery_limit]}]}";

fn run(lines: &str, dead_letter: &str, policy: &str) -> Result<RunSettings, Vec<String>> {
    let policy: ReplayPolicy = from_yaml(policy);
    let texts = |problems: Vec<Problem>| problems.iter().map(Problem::to_string).collect();
    replay(lines).to_pipeline_settings(NAME, &pipeline(dead_letter), &[], &policy).map_err(texts)
}

#[test]
fn a_queue_that_was_removed_from_the_spec_is_read_while_the_status_lists_it() {
    let listed = ["orders.dlq", "orders.dlq.quarantine.old", "orders.dlq.parking", "orders.failed"];
    let origin = |from: &str| {
        let run = replay(&format!("from: {from}")).to_pipeline_settings(
            NAME,
            &pipeline("{}"),
            &listed,
            &ReplayPolicy::default(),
        );
        run.map(|run| run.from).map_err(|problems| problems[0].field.clone())
    };
    assert_eq!(origin("{quarantine: {category: old}}").unwrap(), listed[1]);
    assert_eq!(origin("{parkingLot: {}}").unwrap(), listed[2]);
    assert_eq!(origin("{queue: {name: orders.failed}}").unwrap(), listed[3]);
    assert!(origin("{queue: {name: payments}}").unwrap_err().ends_with("from.queue.name"));
}

#[test]
fn minimal_replay_has_the_documented_defaults() {
    let run = run("", "{}", "{}").unwrap();
    let seconds = std::time::Duration::from_secs;
    assert_eq!(run.from, "orders.dlq");
    assert_eq!(run.target, replay::ReplayTarget::Queue("orders".to_owned()));
    assert_eq!(run.criteria, Criteria { queues: run.criteria.queues.clone(), ..Criteria::default() });
    let pace = replay::RunPace { per_second: 10, batch: 50, pause: seconds(0), ramp: None, window: 500 };
    assert_eq!(run.pace, pace);
    let guard = replay::RunGuard {
        stop_on_return_percent: 20,
        sample: 50,
        min_returns: 10,
        canary: replay::RunCanary { messages: 5, after: seconds(300), tries: 3 },
        pause_above_target_depth: None,
        require_consumers: true,
        max_unroutable: 1,
        wait_for_returns: seconds(1),
    };
    assert_eq!(run.guard, guard);
    assert_eq!(
        run.limits,
        replay::Limits {
            messages: None,
            scan: 1_000_000,
            deadline: seconds(3_600),
            consumer_timeout: None,
            unselected: 0,
            resources: replay::ReadResources::default()
        }
    );
    let rewriting = Rewriting {
        work_queue: "orders".to_owned(),
        request: "shop/orders-1".to_owned(),
        run: "uid-1".to_owned(),
        on_failure: FailureHandling::DeadLetter,
        keep_expiration: false,
        idempotency: None,
        max_replays: 3,
        replay_limit_queue: None,
    };
    assert_eq!(run.rewriting, rewriting);
}

#[test]
fn explicit_settings_are_passed_to_the_run() {
    let lines = r##"
from: {quarantine: {category: poison}}
to: {parkingLot: {}}
select:
  headers: {x-error-type: Timeout}
  reasons: [rejected, delivery_limit]
  firstDeathQueues: [orders]
  routingKeys: ["orders.#"]
  messageIds: [a, b]
  olderThan: 10m
  newerThan: 48h
  expression: headers.a == 1
  limit: 500
  scanLimit: 1000
pace: {messagesPerSecond: 20, batch: 5, pauseBetweenBatches: 10s, ramp: {from: 1, every: 30s, factor: 2}, window: 50}
guard: {stopOnReturnPercent: 5, sample: 20, minReturns: 2, canary: {messages: 1, after: 1m, tries: 1}, pauseAboveTargetDepth: 9, requireConsumers: false, maxUnroutable: 4, waitForReturns: 1m}
onFailure: Retry
expiration: Keep
maxReplaysPerMessage: 7
idempotency: {header: x-key, generate: true}
allowFanout: true
deadline: 2h
approval: {approvedBy: b, maxMessages: 300, planHash: h}
"##;
    let run = run(lines, EVERYTHING, "{allowBody: true, auditHeaders: [x-tenant-id]}").unwrap();
    assert_eq!(run.from, "orders.dlq.quarantine.poison");
    assert_eq!(run.target, replay::ReplayTarget::Queue("orders.dlq.parking".to_owned()));
    assert_eq!(run.criteria.reasons.iter().collect::<Vec<_>>(), ["delivery_limit", "rejected"]);
    assert_eq!(run.criteria.older_than, Some(std::time::Duration::from_secs(600)));
    assert_eq!(run.limits.messages, Some(300));
    assert_eq!((run.pace.per_second, run.pace.batch, run.pace.window), (20, 5, 50));
    assert_eq!(run.pace.ramp.map(|ramp| (ramp.from, ramp.every.as_secs(), ramp.factor)), Some((1, 30, 2)));
    assert_eq!((run.guard.sample, run.guard.pause_above_target_depth), (20, Some(9)));
    assert_eq!(run.guard.wait_for_returns, std::time::Duration::from_secs(60));
    assert!(!run.guard.require_consumers && run.asked.allow_fanout && run.asked.keep_expiration);
    assert_eq!((run.rewriting.on_failure, run.rewriting.max_replays), (FailureHandling::Retry, 7));
    assert_eq!(run.rewriting.replay_limit_queue.as_deref(), Some("orders.dlq.quarantine.replay-limit"));
    assert!(run.allow_body);
    assert_eq!(run.audit_headers, ["x-tenant-id"]);
}

#[test]
fn replay_from_the_replay_limit_queue_has_no_replay_limit_queue() {
    let run = run("from: {quarantine: {category: replay-limit}}", EVERYTHING, "{}").unwrap();
    assert_eq!(run.from, "orders.dlq.quarantine.replay-limit");
    assert_eq!(run.rewriting.replay_limit_queue, None);
}

#[test]
fn each_target_resolves_to_its_destination() {
    let all = "{allowedTargets: [WorkQueue, Origin, Quarantine, ParkingLot, Queue, Exchange, Discard]}";
    let target = |to: &str| run(&format!("to: {to}"), EVERYTHING, all).unwrap().target;
    let queue = |name: &str| replay::ReplayTarget::Queue(name.to_owned());
    assert_eq!(target("{quarantine: {category: poison}}"), queue("orders.dlq.quarantine.poison"));
    assert_eq!(target("{queue: {name: other}}"), queue("other"));
    let exchange = replay::ReplayTarget::Exchange { name: "x".to_owned(), routing_key: "k".to_owned() };
    assert_eq!(target("{exchange: {name: x, routingKey: k}}"), exchange);
    assert_eq!(target("{discard: {}}"), replay::ReplayTarget::Discard);
    let exchanges = vec!["amq.topic".to_owned(), "shop".to_owned()];
    assert_eq!(target("{origin: {}}"), replay::ReplayTarget::Origin { exchanges });
}

#[test]
fn default_rate_is_capped_at_the_max_rate() {
    assert_eq!(run("", "{}", "{maxRate: 4}").unwrap().pace.per_second, 4);
}

/// Lines of a replay, the pipeline's policy, and the beginning of the expected problem.
const PROBLEMS: [(&str, &str, &str); 18] = [
    (
        "pace: {messagesPerSecond: 101}",
        "{}",
        "spec.pace.messagesPerSecond: 101 is above what the pipeline allows: write at most 100",
    ),
    (
        "to: {origin: {}}",
        "{}",
        "spec.to: the pipeline allows WorkQueue, Quarantine, ParkingLot, Discard and not Origin: choose",
    ),
    ("to: {workQueue: {}}", "{allowedTargets: []}", "spec.to: the pipeline allows no target at all"),
    (
        "select: {expression: size(body) < 3}",
        "{}",
        "spec.select.expression: the pipeline does not let expressions read bodies: set replayPolicy.allowBody",
    ),
    ("select: {expression: headers.}", "{}", "spec.select.expression: the expression is not valid CEL"),
    (
        "select: {olderThan: 2h, newerThan: 120m}",
        "{}",
        "spec.select.newerThan: nothing is older than 2h and newer than 2h",
    ),
    ("from: {parkingLot: {}}", "{}", "spec.from.parkingLot: the pipeline has no parking lot"),
    (
        "from: {quarantine: {category: a}}",
        "{}",
        "spec.from.quarantine.category: \"a\": the pipeline has no quarantine: add",
    ),
    (
        "pace: {ramp: {from: 11, every: 1s, factor: 2}}",
        "{}",
        "spec.pace.ramp.from: 11 is above the full rate of 10",
    ),
    (
        "pace: {ramp: {from: 1, every: 0s, factor: 2}}",
        "{}",
        "spec.pace.ramp.every: 0s is too short for a step",
    ),
    (
        "guard: {sample: 5, minReturns: 6}",
        "{}",
        "spec.guard.minReturns: 6 of the last 5 can never fail again",
    ),
    ("pace: {window: 0}", "{}", "spec.pace.window: 0 is out of range: write 1 to 10000"),
    ("maxReplaysPerMessage: -1", "{}", "spec.maxReplaysPerMessage: -1 is out of range: write 1 to 100"),
    ("select: {limit: 0}", "{}", "spec.select.limit: 0 is out of range: write 1 or more"),
    ("deadline: 0s", "{}", "spec.deadline: 0s is too short"),
    (
        "idempotency: {header: x-redrive-replay-id}",
        "{}",
        "spec.idempotency.header: \"x-redrive-replay-id\" is a header that a replay writes",
    ),
    (
        "to: {queue: {name: orders.dlq}}",
        "{allowedTargets: [Queue]}",
        "spec.to.queue.name: \"orders.dlq\" is the queue that is read",
    ),
    (
        "to: {queue: {name: ' a'}}",
        "{allowedTargets: [Queue]}",
        "spec.to.queue.name: the queue \" a\" begins or ends with whitespace",
    ),
];

#[test]
fn each_problem_says_what_to_write_instead() {
    for (lines, policy, beginning) in PROBLEMS {
        let problems = run(lines, "{}", policy).unwrap_err();
        assert_eq!(problems.len(), 1, "{lines}: {problems:?}");
        assert!(problems[0].starts_with(beginning), "{lines}: {}", problems[0]);
    }
    let problems = run("to: {quarantine: {category: a}}", EVERYTHING, "{}").unwrap_err();
    assert_eq!(
        problems,
        [
            "spec.to.quarantine.category: \"a\": the pipeline has no such category: write one of poison, replay-limit"
        ]
    );
}

#[test]
fn all_problems_are_reported_together() {
    let lines = "from: {parkingLot: {}}\nto: {origin: {}}\nselect: {expression: nobody}\npace: {messagesPerSecond: 500, window: 0}\nguard: {sample: 0}\ndeadline: 0s";
    let problems = run(lines, "{}", "{}").unwrap_err();
    let fields: Vec<&str> = problems.iter().map(|problem| problem.split(": ").next().unwrap()).collect();
    let expected = [
        "spec.from.parkingLot",
        "spec.to",
        "spec.select.expression",
        "spec.deadline",
        "spec.pace.messagesPerSecond",
        "spec.pace.window",
        "spec.guard.sample",
        "spec.guard.minReturns",
    ];
    assert_eq!(fields, expected);
}

#[test]
fn set_aside_requires_no_consumers_by_default() {
    let needs = |lines: &str| run(lines, "{parkingLot: true}", "{}").unwrap().guard.require_consumers;
    assert!(needs("to: {workQueue: {}}"));
    assert!(!needs("to: {parkingLot: {}}"));
    assert!(needs("to: {parkingLot: {}}\nguard: {requireConsumers: true}"));
}

#[test]
fn default_min_returns_is_capped_at_the_sample() {
    assert_eq!(run("guard: {sample: 5}", "{}", "{}").unwrap().guard.min_returns, 5);
}

#[test]
fn immutable_form_omits_mutable_fields_and_the_account() {
    let base = replay("dryRun: true").immutable();
    let may_change = "dryRun: true\nsuspend: true\ncancel: true\npace: {batch: 1}\nguard: {sample: 9}\napproval: {approvedBy: b, maxMessages: 3, planHash: h}";
    assert_eq!(replay(may_change).immutable(), base);
    let with_account = "dryRun: true\nrequesterAccount: {issuer: 'https://id.example', subject: ann}";
    assert_eq!(replay(with_account).immutable(), base, "a rollback drops the account");
    for other in [
        "",
        "dryRun: true\ndeadline: 2h",
        "dryRun: true\nselect: {limit: 1}",
        "dryRun: true\nttlAfterFinished: 1h",
    ] {
        assert_ne!(replay(other).immutable(), base, "{other}");
    }
}

const EDITED: &str = "to:\n  edited: ";

#[test]
fn edit_is_refused_with_its_remedy() {
    let header = "{removeHeaders: [a]}";
    let all = "{allowEdit: true, allowBody: true}";
    for (edit, policy, remedy) in [
        (header, "{allowBody: true}", "need replayPolicy.allowEdit"),
        (
            r#"{patch: '[{"op": "test", "path": "", "value": 1}]'}"#,
            "{allowEdit: true}",
            "set replayPolicy.allowBody",
        ),
        (header, "{allowEdit: true, allowedTargets: []}", "replayPolicy.allowedTargets"),
        ("{setHeaders: [{name: BCC, value: q}]}", all, "leave it out"),
        ("{removeHeaders: [a], target: {origin: {}}}", all, "and not Origin"),
        ("{target: {workQueue: {}}}", all, "changes nothing"),
        ("{patch: '{}'}", all, "write a list"),
        (r#"{patch: '[{"op": "add", "path": "/a"}]'}"#, all, "add takes exactly path and value"),
        (r#"{patch: '[{"op": "remove", "path": "a.b"}]'}"#, all, "/items/0/price"),
    ] {
        let problems = run(&format!("{EDITED}{edit}"), EVERYTHING, policy).unwrap_err();
        assert!(problems[0].contains(remedy), "{problems:?}");
    }
}

#[test]
fn edit_is_part_of_the_plan_hash() {
    let [one, other] = ["a", "b"].map(|name| {
        run(&format!("{EDITED}{{removeHeaders: [{name}]}}"), EVERYTHING, "{allowEdit: true}").unwrap()
    });
    assert_ne!(one.immutable, other.immutable);
}

fn originals_queue(lines: &str, policy: &str) -> Result<Option<String>, InvalidRun> {
    let spec = format!(
        "{{broker: {{secretRef: {{name: rabbit}}}}, source: {{queue: {{name: orders}}}}, replayPolicy: {policy}}}"
    );
    let run = DlqReplay::new("orders-1", replay(lines))
        .to_settings(&RetryPipeline::new("orders", from_yaml(&spec)))?;
    Ok(run.originals.map(|place| place.queue))
}

#[test]
fn originals_are_kept_unless_the_pipeline_asks_for_erasure() {
    let own = Some("orders.redrive.originals");
    for (lines, policy, expected) in [
        ("", "{}", own),
        ("to: {discard: {}}", "{}", own),
        ("to: {discard: {}}", "{originalsQueue: kept}", Some("kept")),
        ("to: {parkingLot: {}}", "{}", None),
        ("from: {originals: {of: earlier}}", "{}", None),
        ("to: {discard: {}}", "{keepOriginals: false}", None),
        ("to: {edited: {removeHeaders: [a]}}", "{keepOriginals: false, allowEdit: true}", own),
    ] {
        assert_eq!(originals_queue(lines, policy).unwrap().as_deref(), expected, "{lines} with {policy}");
    }
}

#[test]
fn keeping_originals_needs_a_named_queue_that_the_pipeline_does_not_read() {
    for (policy, remedy) in [
        ("{originalsRetention: 10ms}", "write 1s to 3650d"),
        ("{originalsQueue: orders.dlq}", "name another queue"),
        ("{originalsQueue: orders}", "name another queue"),
    ] {
        let error = originals_queue("", policy).unwrap_err().to_string();
        assert!(error.contains(remedy), "{error}");
    }
}

#[test]
fn recovery_follows_the_policy_for_originals_and_string_headers() {
    let recovery_run = |queue: &str| {
        let spec: RetryPipelineSpec = from_yaml(&format!(
            "broker: {{secretRef: {{name: rabbit}}}}
source: {{queue: {{name: orders}}}}
recovery: {{}}
replayPolicy: {{keepOriginals: true, originalsQueue: {queue}, stringHeaders: true}}"
        ));
        spec.recovery_settings(&pipeline("{}"))
    };
    let run = recovery_run("kept").unwrap().unwrap();
    assert_eq!(run.originals_queue().unwrap(), "kept");
    assert_eq!(run.edit.unwrap().header_types, HeaderTypes::Strings);
    assert_eq!(recovery_run("orders").unwrap_err()[0].field, "replayPolicy.originalsQueue");
}

#[test]
fn string_headers_are_no_edit_and_are_hashed_only_if_they_are_set() {
    let with_strings = run("stringHeaders: true", "{}", "{}").unwrap();
    assert!(!with_strings.edits_messages() && with_strings.originals_queue().is_none());
    assert!(with_strings.immutable.contains("stringHeaders"));
    assert_eq!(with_strings.edit.unwrap().header_types, HeaderTypes::Strings);
    assert!(!replay("").immutable().contains("stringHeaders"));
}

#[test]
fn edit_that_a_released_crd_has_pruned_is_no_valid_replay() {
    let released = concat!(env!("CARGO_MANIFEST_DIR"), "/../../tests/released/f263f3a/crd-fields.tsv");
    let fields = std::fs::read_to_string(released).unwrap();
    let mut spec = replay("");
    spec.set_edit(from_yaml("{removeHeaders: [a]}")).unwrap();
    let mut pruned = serde_json::json!(spec);
    pruned.as_object_mut().unwrap().retain(|name, _| fields.contains(&format!(" spec.{name}\t")));
    pruned["to"].as_object_mut().unwrap().retain(|name, _| fields.contains(&format!(" spec.to.{name}\t")));
    assert!(serde_json::from_value::<DlqReplaySpec>(pruned).is_err());
}

#[test]
fn refusal_with_flags_names_no_field() {
    let spec = replay(
        "to: {queue: {name: orders.dlq}}
select: {limit: 0, olderThan: 2h, newerThan: 1h, failedAfter: '2026-01-02T00:00:00Z', failedBefore: '2026-01-01T00:00:00Z'}
maxReplaysPerMessage: 0
idempotency: {header: x-death}
deadline: 0s
pace: {ramp: {from: 11, every: 0s, factor: 2}}
guard: {sample: 5, minReturns: 6, waitForReturns: 1h}",
    );
    let refusal = spec
        .to_direct_settings(NAME, "orders.dlq", "orders", SettingNames::Flags, Default::default())
        .unwrap_err();
    let refusal = refusal.to_string();
    let first =
        r#"--to: "orders.dlq" is the queue that is read: choose another target, or another --queue; "#;
    assert!(refusal.starts_with(first), "{refusal}");
    assert_eq!(refusal.split("; ").count(), 11, "{refusal}");
    assert_names_no_field(&refusal);
}
