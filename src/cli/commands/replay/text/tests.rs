//! Golden texts below `tests/golden/replay`; `UPDATE_EXPECT=1` rewrites them.

#![allow(clippy::unwrap_used)] // a test fails by panicking

use std::path::Path;

use expect_test::expect_file;
use redrive_brokers::interface::Capabilities;
use serde_json::{Value, json};

use super::*;
use crate::cli::commands::replay::short_text::{ReplayText, TextLength};

fn summary(replay: &DlqReplay, ended: &ReplaySummary, words: BrokerWords) -> String {
    ReplayText { length: TextLength::Whole, ..ReplayText::default() }.result(replay, ended, words)
}

/// Compares with a file below `tests/golden/replay`, or writes it.
fn assert_golden(name: &str, found: &str) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/golden/replay").join(name);
    expect_file![path].assert_eq(found);
}

fn replay(spec: Value, status: Value) -> DlqReplay {
    let mut object = json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay",
        "metadata": {"name": "orders-after-fix", "namespace": "shop"},
        "spec": {
            "pipelineRef": {"name": "orders"}, "justification": "fix for ORD-1123 deployed in 4.2.1",
            "requestedBy": "requester@example.com",
        },
        "status": status,
    });
    object["spec"].as_object_mut().unwrap().extend(spec.as_object().unwrap().clone());
    serde_json::from_value(object).unwrap()
}

fn made() -> Value {
    let many: Vec<Value> =
        (0..21).map(|tenant| json!({"value": format!("tenant-{tenant}"), "count": 40 - tenant})).collect();
    json!({
        "hash": "5f0c1d0e9a", "made": "2026-11-29T22:00:00Z", "inSource": 12_345, "matching": 1_204,
        "routes": ["orders.queue"], "routeCount": 1, "collidingIds": 2, "expectedDuration": "62s",
        "histogram": {
            "reasons": [{"value": "rejected", "count": 1_200}, {"value": "delivery_limit", "count": 4}],
            "errorTypes": [{"value": "Timeout\u{1b}[2J", "count": 1_204}],
            "ages": [{"value": "under 1m", "count": 1_204}],
            "headers": [{"name": "x-tenant-id", "values": many}],
        },
        "findings": [
            {"severity": "Info", "check": "OriginExpires", "message": "messages in the queue expire"},
            {"severity": "Error", "check": "TargetMissing", "message": "the target queue does not exist: create it, or choose another target, since messages that are routed nowhere would stay where they are"},
            {"severity": "Warning", "check": "OriginHasConsumers", "message": "the queue has 1 consumer"},
        ],
    })
}

fn plan_of(replay: &DlqReplay) -> String {
    plan_at(
        replay,
        replay.plan().unwrap(),
        &[],
        "2026-11-30T01:12:30Z".parse().unwrap(),
        Capabilities::RABBITMQ,
    )
}

#[test]
fn a_plan_shows_what_an_approver_needs() {
    assert_golden("plan.txt", &plan_of(&replay(json!({"select": {"limit": 500}}), json!({"plan": made()}))));
}

#[test]
fn adaptive_plan_shows_a_minimum_duration_and_no_circuit_breaker() {
    let mut plan = made();
    plan["histogram"] = Value::Null;
    plan["findings"] = json!([]);
    assert_golden(
        "plan-adaptive.txt",
        &plan_of(&replay(json!({"adaptivePace": true}), json!({"plan": plan}))),
    );
}

#[test]
fn a_plan_of_an_empty_queue_is_short() {
    let empty = json!({
        "hash": "5f0c1d0e9a", "made": "2026-11-29T22:00:00Z", "inSource": 0, "matching": 0, "routeCount": 0,
        "collidingIds": 0,
    });
    let spec = json!({"dryRun": true, "from": {"parkingLot": {}}, "to": {"discard": {}}});
    assert_golden("plan-empty.txt", &plan_of(&replay(spec, json!({"plan": empty}))));
}

#[test]
fn routes_beyond_the_named_ones_are_counted() {
    let mut fanned = made();
    fanned["routeCount"] = json!(9);
    assert!(plan_of(&replay(json!({}), json!({"plan": fanned}))).contains("orders.queue and 8 more"));
}

#[test]
fn summary_accounts_for_moved_and_remaining_messages() {
    let status = json!({
        "progress": {
            "examined": 12, "matched": 9, "replayed": 5, "failed": 3, "unroutable": 0, "nacked": 0,
            "quarantined": 0, "unmovable": 1, "unmovableMessages": ["id-7"], "skipped": 1, "duplicatesPossible": 2,
            "beyondFence": 0, "underWay": 0, "inFlight": 0,
        },
        "summary": {
            "result": "CompletedWithFailures", "message": "3 of 9 messages stayed",
            "started": "2026-11-29T22:00:00Z", "finished": "2026-11-29T22:01:05Z", "matched": 9, "replayed": 5,
            "selected": 9, "stayed": 4, "failed": 3, "skipped": 1, "duplicatesPossible": 2,
            "stayedBecause": [{"reason": "Unmovable", "count": 3}, {"reason": "TooManyReplays", "count": 1}],
        },
    });
    let ended = replay(json!({}), status);
    assert_golden(
        "summary.txt",
        &summary(
            &ended,
            ended.status.as_ref().unwrap().summary.as_ref().unwrap(),
            Capabilities::RABBITMQ.words,
        ),
    );
}

#[test]
fn progress_is_one_line_with_rate_and_time_left() {
    let status = json!({
        "plan": made(),
        "progress": {
            "examined": 2_000, "matched": 600, "replayed": 480, "failed": 1, "unroutable": 1, "nacked": 0,
            "quarantined": 0, "unmovable": 0, "skipped": 0, "duplicatesPossible": 0, "beyondFence": 0, "underWay": 0, "inFlight": 0,
            "rate": "19.8", "eta": "36s",
        },
    });
    let running = replay(json!({}), status);
    let line = progress(
        &running,
        running.status.as_ref().unwrap().progress.as_ref().unwrap(),
        Capabilities::RABBITMQ.words,
    );
    assert_eq!(line, "480 of 1,204 moved, 2,000 read, 1 failed, 19.8/s, 36s left");
}

#[test]
fn messages_beyond_the_fence_are_reported_in_progress_and_summary() {
    let status = json!({
        "progress": {
            "examined": 20, "matched": 20, "replayed": 20, "failed": 0, "unroutable": 0, "nacked": 0,
            "quarantined": 0, "unmovable": 0, "skipped": 0, "duplicatesPossible": 0, "beyondFence": 1_010,
            "underWay": 0, "inFlight": 0,
        },
        "summary": {
            "result": "Completed", "message": "all moved", "finished": "2026-11-29T22:01:05Z", "matched": 20,
            "replayed": 20, "failed": 0, "skipped": 0, "duplicatesPossible": 0,
        },
    });
    let replay = replay(json!({}), status);
    let status = replay.status.as_ref().unwrap();
    let line = progress(&replay, status.progress.as_ref().unwrap(), Capabilities::RABBITMQ.words);
    assert_eq!(line, "20 moved, 20 read, up to 1,010 that arrived after the start");
    assert_golden(
        "summary-past-fence.txt",
        &summary(&replay, status.summary.as_ref().unwrap(), Capabilities::RABBITMQ.words),
    );
}

#[test]
fn approval_limits_the_number_of_moved_messages() {
    let approval =
        json!({"approvedBy": "approver@example.com", "maxMessages": 300, "planHash": "5f0c1d0e9a"});
    let approved = replay(json!({"approval": approval, "select": {"limit": 500}}), json!({"plan": made()}));
    assert_eq!(most(&approved, approved.status.as_ref().unwrap().plan.as_ref().unwrap()), 300);
}

#[test]
fn control_characters_from_a_producer_are_escaped() {
    assert_eq!(clean("a\u{1b}[2J\r\nb\u{202e}c"), "a\\u{1b}[2J\\r\\nb\\u{202e}c");
    assert_eq!(clean("Müller 東京"), "Müller 東京");
}

#[test]
fn phase_includes_the_condition_message() {
    assert_eq!(phase(&replay(json!({}), json!({}))), "waiting for the operator");
    let condition = json!([{
        "type": "Succeeded", "status": "Unknown", "reason": "Paused", "message": "12 of the last 50 failed again",
        "lastTransitionTime": "2026-11-29T22:00:00Z",
    }]);
    let paused = replay(json!({}), json!({"conditions": condition}));
    assert_eq!(phase(&paused), "Paused: 12 of the last 50 failed again");
}

#[test]
fn expression_error_marker_is_shown_only_in_the_summary() {
    let why = "the expression is not valid CEL (line 1, column 3)\n  a b\n    ^";
    let status = json!({
        "conditions": [{
            "type": "Succeeded", "status": "False", "reason": "InvalidSpec", "message": why,
            "lastTransitionTime": "2026-11-29T22:00:00Z",
        }],
        "summary": {
            "result": "InvalidSpec", "message": why, "finished": "2026-11-29T22:01:05Z", "matched": 0,
            "replayed": 0, "failed": 0, "skipped": 0, "duplicatesPossible": 0,
        },
    });
    let ended = replay(json!({}), status);
    assert_eq!(phase(&ended), "InvalidSpec: the expression is not valid CEL (line 1, column 3)");
    let text = summary(
        &ended,
        ended.status.as_ref().unwrap().summary.as_ref().unwrap(),
        Capabilities::RABBITMQ.words,
    );
    assert!(text.starts_with(&format!("InvalidSpec: {why}\n")), "{text}");
}

#[test]
fn a_replay_that_was_refused_shows_its_reason_and_no_counts() {
    let refused = json!({
        "result": "PreflightFailed", "message": "the target queue does not exist", "matched": 0, "replayed": 0,
        "failed": 0, "skipped": 0, "duplicatesPossible": 0, "finished": "2026-11-29T22:00:00Z",
    });
    let ended: ReplaySummary = serde_json::from_value(refused).unwrap();
    assert_eq!(
        summary(&replay(json!({}), json!({})), &ended, Capabilities::RABBITMQ.words),
        "PreflightFailed: the target queue does not exist\n"
    );
}

#[rstest::rstest]
#[case("discard.txt", json!({"discard": {}}), "exact", json!({"messages": 7, "digest": "d"}))]
#[case("set-aside.txt", json!({"parkingLot": {}}), "cutOff", json!("2026-11-29T22:00:00Z"))]
fn discard_and_set_aside_use_their_own_terms_from_plan_to_summary(
    #[case] golden: &str,
    #[case] to: Value,
    #[case] scope: &str,
    #[case] value: Value,
) {
    let select = json!({
        "fingerprints": vec!["bcdfghjklmnpqrst"; 2_000], "limit": 5,
        "failedAfter": "2026-11-28T00:00:00Z", "failedBefore": "2026-11-29T00:00:00Z",
    });
    let status = json!({
        "plan": {
            "hash": "5f0c1d0e9a", "made": "2026-11-29T22:00:00Z", "inSource": 9, "matching": 7, "routeCount": 1,
            "routes": ["orders.queue.dlq.parking"], "collidingIds": 0, "forReview": true, scope: value,
        },
        "progress": ReplayProgress { examined: 8, replayed: 4, ..ReplayProgress::default() },
        "summary": {
            "result": "CompletedWithFailures", "message": "why", "finished": "2026-11-29T22:01:05Z", "selected": 7,
            "matched": 6, "replayed": 4, "stayed": 2, "stayedBecause": [{"reason": "AboveLimit", "count": 2}],
            "disappeared": 1, "failed": 0, "skipped": 0, "duplicatesPossible": 0,
        },
    });
    let ended = replay(json!({"to": to, "select": select}), status);
    let parts = [
        plan_of(&ended),
        progress(&ended, ended.progress().unwrap(), Capabilities::RABBITMQ.words),
        summary(&ended, ended.summary().unwrap(), Capabilities::RABBITMQ.words),
    ];
    assert_golden(golden, &parts.join("\n"));
}

#[test]
fn plan_with_an_untyped_error_names_the_command_that_shows_its_text() {
    let mut plan = made();
    plan["causes"] = json!([{"id": "bbbbbbbbbb", "summary": UNTYPED_ERROR, "count": 1}]);
    assert!(plan_of(&replay(json!({}), json!({"plan": plan}))).contains("redrive inspect orders -n shop\n"));
}

#[test]
fn wrapping_keeps_rows_and_commands() {
    let prose = ["word"; 17].join(" ");
    for command in ["`redrive approve r -n shop`,", "rabbitmqctl set_policy a b"] {
        assert_eq!(
            wrap(&format!("{prose} {command}\nMoved   2\n")),
            format!("{prose}\n    {command}\nMoved   2\n")
        );
    }
    let command = format!("  redrive replay {prose}\n");
    assert_eq!(wrap(&command), command);
}

#[test]
fn plans_list_the_variants_of_a_cause_and_account_for_all_its_messages() {
    let mut plan = made();
    plan["causes"] = json!([
        {"id": "bbbbbbbbbb", "summary": "SyncFailed", "count": 30},
        {"id": "cccccccccc", "summary": "Timeout", "count": 4},
    ]);
    plan["variants"] = json!([{"id": "bbbbbbbbbb-dddddd", "innerType": "KeyError", "count": 21}]);
    let replay = replay(json!({}), json!({"plan": plan}));
    for text in [
        plan_of(&replay),
        ReplayText { length: TextLength::Brief, ..ReplayText::default() }.plan(
            &replay,
            replay.plan().unwrap(),
            Capabilities::RABBITMQ,
        ),
    ] {
        for part in
            ["21  bbbbbbbbbb-dddddd  KeyError", "9  other variants", "other variants", "See the error texts"]
        {
            assert_eq!(text.matches(part).count(), 1, "{part}\n{text}");
        }
    }
}
