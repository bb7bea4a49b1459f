//! Tables of facts and the step that follows from them.

use crate::controller::dlq_replay::finished_replays::{counts_as_run, run_mark};
use sha2::{Digest, Sha256};
use std::sync::LazyLock;

use k8s_openapi::jiff::Timestamp;
use redrive_resources::annotations::{HAS_RUN, REPLAY_FINALIZER};
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{ReplayOperation, ReplayProgress, Time};
use redrive_worker::plan;
use redrive_worker::plan::NewPlan;
use rstest::rstest;
use serde_json::{Value, json};

use super::super::line::Turn;
use super::super::planning::{FailedPlan, PlanFailure};
use super::super::resolve::Unverifiable;
use super::*;
use crate::controller::ReplaySettings;
use crate::kubernetes::replay::WorkerState::{self, *};

type Facts = ReplayFacts<'static>;

const HOUR: i64 = 3_600;

fn ago(seconds: i64) -> Time {
    Time(Timestamp::from_second(1_800_000_000 - seconds).unwrap())
}

fn patched<T: serde::de::DeserializeOwned>(mut object: Value, patches: &[&Value]) -> T {
    for patch in patches {
        json_patch::merge(&mut object, patch);
    }
    serde_json::from_value(object).unwrap()
}

fn condition(kind: &str, status: &str, reason: &str, age: i64) -> Value {
    json!({"conditions": [{
        "type": kind, "status": status, "reason": reason, "message": "why", "observedGeneration": 1,
        "lastTransitionTime": ago(age),
    }]})
}

fn not_ready(reason: &str) -> Value {
    json!({"status": condition("Ready", "False", reason, 0)})
}

/// A two-minute-old replay that has its finalizer and its turn, and a Ready pipeline, each with a merge patch.
fn facts(replay: &[&Value], pipeline: &Value) -> Facts {
    static SETTINGS: LazyLock<ReplaySettings> = LazyLock::new(ReplaySettings::default);
    let new = json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay",
        "metadata": {
            "name": "r", "namespace": "shop", "uid": "u", "generation": 1, "creationTimestamp": ago(120),
            "finalizers": [REPLAY_FINALIZER],
        },
        "spec": {"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed"},
    });
    let ready = json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline",
        "metadata": {"name": "orders", "namespace": "shop", "generation": 1},
        "spec": {"broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": "q"}}},
        "status": condition("Ready", "True", "Reconciled", 0),
    });
    let pipeline = (!pipeline.is_null()).then(|| patched(ready, &[pipeline]));
    Facts {
        pipeline,
        turn: Turn::Ours,
        plan_turn: Turn::Ours,
        ..Facts::new(patched(new, replay), &SETTINGS, ago(0).0)
    }
}

/// Like `facts`, with a current plan of 60 messages.
fn planned(replay: &Value, pipeline: &Value) -> Facts {
    let unplanned = facts(&[&json!({"spec": replay.get("spec").unwrap_or(&json!({}))})], pipeline);
    let run = unplanned.replay.to_settings(unplanned.pipeline.as_ref().unwrap()).unwrap();
    let plan = json!({"status": {"plan": {
        "hash": "p1", "made": ago(60), "inSource": 60, "matching": 60, "routeCount": 1, "collidingIds": 0,
        "settingsHash": plan::settings_hash(&run), "operation": ReplayOperation::of(&run),
    }}});
    let mut facts = facts(&[&plan, replay], pipeline);
    facts.planning.is_fresh = true;
    facts
}

fn admitted(replay: &Value, worker: WorkerState) -> Facts {
    let admission = json!({
        "metadata": {"annotations": {}},
        "status": {"admission": {"by": "NotRequired", "time": ago(60)}},
    });
    let mut facts = Facts { worker, ..facts(&[&admission, replay], &json!({})) };
    let mark = run_mark(&facts.replay);
    if let Some(annotations) = &mut facts.replay.metadata.annotations {
        annotations.insert(HAS_RUN.to_owned(), mark);
    }
    facts
}

fn progress(fields: Value) -> Value {
    json!({"status": {"progress": patched::<Value>(json!(ReplayProgress::default()), &[&fields])}})
}

fn with_finding(severity: &str, check: &str, matching: i64) -> Value {
    let findings = json!([{"severity": severity, "check": check, "message": "the finding"}]);
    json!({"status": {"plan": {"matching": matching, "findings": findings}}})
}

fn policy(policy: Value) -> Value {
    json!({"spec": {"replayPolicy": policy}})
}

fn approval(hash: &str) -> Value {
    json!({"approval": {"approvedBy": "bob", "maxMessages": 10, "planHash": hash}})
}

/// Compares the step with `step reason: part of the message`, or a prefix of that.
#[track_caller]
fn assert_step(facts: &Facts, expected: &str) {
    let Break(step) = decide(facts);
    let (head, message) = match &step {
        ReplayStep::Plan(update)
        | ReplayStep::Wait(update, _)
        | ReplayStep::RunWorker(update)
        | ReplayStep::ReplaceWorker(update)
        | ReplayStep::PauseUntilEdit(update)
        | ReplayStep::End(update) => {
            let name = format!("{step:?}");
            (format!("{} {}", name.split('(').next().unwrap(), update.reason), update.message.as_str())
        }
        ReplayStep::Admit(allowance) => {
            (format!("Admit {:?} {:?}", allowance.by, allowance.max_messages), "")
        }
        other => (format!("{other:?}"), ""),
    };
    let (expected_head, part) = expected.split_once(": ").unwrap_or((expected, ""));
    assert!(
        head.starts_with(expected_head) && message.contains(part),
        "expected {expected}, got {head}: {message}"
    );
}

#[rstest]
#[case(json!({"metadata": {"finalizers": null}}), json!({}), "AddFinalizer")]
#[case(json!({}), json!({}), "Plan Planning: the queue is being read")]
#[case(json!({"spec": {"cancel": true}}), Value::Null, "End Cancelled: no messages were moved")]
#[case(json!({"metadata": {"deletionTimestamp": ago(0)}}), json!({}), "End Cancelled: was deleted")]
#[case(json!({"metadata": {"creationTimestamp": ago(59)}}), Value::Null, "Wait Planning: there is no RetryPipeline")]
#[case(json!({}), Value::Null, "End PipelineNotFound: in the same namespace as its pipeline")]
#[case(json!({}), json!({"spec": {"suspend": true}}), "End PreflightFailed: is suspended")]
#[case(json!({}), json!({"metadata": {"generation": 2}}), "End PreflightFailed: not Ready yet")]
#[case(json!({}), json!({"metadata": {"deletionTimestamp": ago(0)}}), "End PreflightFailed: is being deleted")]
#[case(json!({}), not_ready("Conflict"), "End PreflightFailed: not Ready (Conflict): why")]
#[case(json!({}), not_ready("BrokerUnreachable"), "Wait Planning: BrokerUnreachable")]
#[case(json!({"spec": {"deadline": "90s"}}), not_ready("BrokerUnreachable"), "End PreflightFailed")]
#[case::the_replay_is_the_cure(json!({}), not_ready("DeadLettersStuck"), "Plan")]
#[case::the_replay_is_the_cure(json!({}), not_ready("QueueNotEmpty"), "Plan")]
#[case(json!({"spec": {"to": {"origin": {}}}}), json!({}), "End InvalidSpec: Discard and not Origin")]
#[case::the_rate_is_capped(json!({"spec": {"pace": {"messagesPerSecond": 10}}}), policy(json!({"maxRate": 9})), "Plan")]
#[case::the_default_rate_gives_way(json!({}), policy(json!({"maxRate": 9})), "Plan")]
#[case(json!({"spec": {"from": {"quarantine": {"category": "other"}}}}), json!({}), "End InvalidSpec: other")]
#[case(json!({"spec": {"select": {"routingKeys": []}}}), json!({}), "End InvalidSpec: select.routingKeys")]
#[case(json!({"spec": {"select": {"headers": {}}}}), json!({}), "End InvalidSpec: select.headers")]
#[case(json!({}), policy(json!({"audit": "Required"})), "End PreflightFailed: --audit-vhost")]
#[case(json!({"spec": {"adaptivePace": true, "guard": {"maxUnroutable": 2}}}), json!({}), "Plan")]
#[case(json!({"spec": {"adaptivePace": true, "guard": {"sample": 20}}}), json!({}), "End InvalidSpec: replaces the failure check of the replay guard")]
#[case(json!({"spec": {"adaptivePace": true, "to": {"parkingLot": {}}}}), json!({}), "End InvalidSpec: a target with consumers")]
fn new_replay_is_checked_before_it_is_planned(
    #[case] replay: Value,
    #[case] pipeline: Value,
    #[case] expected: &str,
) {
    assert_step(&facts(&[&replay], &pipeline), expected);
}

#[rstest]
fn accepted_replay_waits_for_its_pipeline_unless_it_is_deleted(
    #[values(json!({"accepted": ago(HOUR)}), condition("Succeeded", "Unknown", "Scheduled", 0))]
    status: Value,
    #[values(json!({"spec": {"suspend": true}}), json!({"metadata": {"generation": 2}}), not_ready("Blocked"))]
    pipeline: Value,
) {
    let old = json!({"metadata": {"creationTimestamp": ago(48 * HOUR)}, "status": status});
    assert_step(&facts(&[&old], &pipeline), "Wait Scheduled: the pipeline");
    assert_step(&facts(&[&old], &Value::Null), "End PipelineNotFound");
}

#[test]
fn a_replay_never_runs_twice() {
    let first = facts(&[], &json!({})).replay;
    let corrected = json!({"spec": {"justification": "a corrected typo", "ttlAfterFinished": "1h"}});
    let mut again = facts(&[&corrected], &json!({}));
    again.finished.history.add_run(first.run_hash(), None);
    assert_step(&again, "End AlreadyRun: has run before");

    let copy = json!({"metadata": {"uid": "restored", "annotations": {HAS_RUN: run_mark(&first)}}});
    assert_step(&facts(&[&copy], &json!({})), "End AlreadyRun: from a backup");
}

#[test]
fn replay_with_another_selection_is_a_new_one() {
    let mut other = facts(&[&json!({"spec": {"select": {"limit": 3}}})], &json!({}));
    other.finished.history.add_run(facts(&[], &json!({})).replay.run_hash(), None);
    assert_step(&other, "Plan");
}

#[test]
fn replay_in_the_status_of_an_earlier_version_never_runs_again() {
    let hash = format!("{:x}", Sha256::digest(facts(&[], &json!({})).replay.spec.immutable()));
    let record =
        json!({"name": "r", "specHash": hash, "result": "Completed", "finished": ago(HOUR), "moved": 7});
    assert_step(&facts(&[], &json!({"status": {"replays": [record]}})), "End AlreadyRun: has run before");
}

#[rstest]
#[case(Turn::Free, "TakeTurn")]
#[case(Turn::Taken { by: "first".to_owned(), ahead: 0 }, "Wait Scheduled: the replay first")]
#[case(Turn::Taken { by: "first".to_owned(), ahead: 3 }, "Wait Scheduled: the earlier replays")]
fn a_plan_and_a_start_need_the_turn(#[case] turn: Turn, #[case] expected: &str) {
    for facts in [facts(&[], &json!({})), planned(&json!({}), &json!({}))] {
        assert_step(&Facts { turn: turn.clone(), plan_turn: turn.clone(), ..facts }, expected);
    }
}

#[rstest]
#[case(Turn::Free, "TakeTurn")]
#[case(Turn::Ours, "Plan Planning: between two rounds of the replay adaptive")]
#[case(Turn::Taken { by: "dry-run".to_owned(), ahead: 0 }, "Wait Scheduled: the replay dry-run")]
fn adaptive_replay_delays_a_start_but_no_plan(#[case] plan_turn: Turn, #[case] expected: &str) {
    let turn = Turn::Taken { by: "adaptive".to_owned(), ahead: 0 };
    let behind = |facts| Facts { turn: turn.clone(), plan_turn: plan_turn.clone(), ..facts };
    assert_step(&behind(facts(&[], &json!({}))), expected);
    assert_step(&behind(planned(&json!({}), &json!({}))), "Wait Scheduled: the replay adaptive");
}

#[rstest]
#[case(false, 0, 0, false, "End PreflightFailed: refused")]
#[case(true, 0, 0, false, "Wait Planning: refused")]
#[case(true, 60, 3, false, "Plan Planning: refused")]
#[case(true, 60, 0, true, "Plan Planning: refused")]
#[case::after_a_long_wait_in_line(true, 48 * HOUR, 48 * HOUR, false, "Plan")]
#[case(true, 48 * HOUR, 0, false, "End PreflightFailed: refused")]
fn failed_plan_is_retried_only_if_transient_and_before_the_deadline(
    #[case] can_pass: bool,
    #[case] first: i64,
    #[case] last: i64,
    #[case] is_running: bool,
    #[case] expected: &str,
) {
    let mut facts = facts(&[], &json!({}));
    let failure =
        PlanFailure { reason: ReplayReason::PreflightFailed, message: "refused".to_owned(), can_pass };
    facts.planning.failed = Some(FailedPlan { failure, first: ago(first), last: ago(last) });
    facts.planning.is_running = is_running;
    assert_step(&facts, expected);
}

#[test]
fn a_finished_plan_is_saved() {
    let mut facts = facts(&[], &json!({}));
    facts.planning.plan = planned(&json!({}), &json!({}))
        .replay
        .status
        .unwrap()
        .plan
        .map(|shown| NewPlan { shown, messages: None });
    let Break(ReplayStep::SavePlan(plan)) = decide(&facts) else { panic!("{:?}", decide(&facts)) };
    assert_eq!((plan.shown.matching, plan.shown.findings.len()), (60, 0));
}

#[rstest]
#[case(json!({}), "Admit NotRequired None")]
#[case(json!({"spec": {"dryRun": true}}), "End Completed: the plan shows")]
#[case(with_finding("Warning", "Other", 60), "Admit")]
#[case(with_finding("Error", "Other", 60), "End PreflightFailed: the finding")]
#[case(json!({"status": {"plan": {"matching": 0, "inSource": 0}}}), "End Completed: nothing had to move")]
#[case(
    with_finding("Warning", "Other", 0),
    "End Completed: for the causes, run `redrive inspect orders -n shop`"
)]
#[case(with_finding("Warning", "OtherQueues", 0), "End Completed: the finding")]
#[case(with_finding("Warning", "ScanLimit", 0), "End ScanLimitReached: the finding")]
#[case(with_finding("Warning", "NoSuchMessage", 0), "End PreflightFailed: the finding")]
#[case(with_finding("Warning", "MayHaveRun", 1), "Wait AwaitingApproval: the finding")]
#[case(json!({"spec": {"notBefore": ago(-HOUR)}, "status": {"plan": {"matching": 0}}}), "Wait Scheduled: spec.notBefore")]
#[case(json!({"spec": {"notBefore": ago(0)}}), "Admit")]
#[case::messages_may_have_arrived(json!({"spec": {"notBefore": ago(0)}, "status": {"plan": {"matching": 0}}}), "Plan")]
#[case(json!({"spec": {"notBefore": ago(90)}, "status": {"plan": {"matching": 0}}}), "End Completed")]
#[case(json!({"spec": {"suspend": true}}), "Wait Paused")]
#[case(json!({"spec": {"cancel": true}}), "End Cancelled")]
#[case::another_pace(json!({"status": {"plan": {"settingsHash": "other"}}}), "Plan")]
fn planned_replay_starts_waits_or_ends_according_to_plan_and_spec(
    #[case] replay: Value,
    #[case] expected: &str,
) {
    assert_step(&planned(&replay, &json!({})), expected);
}

#[rstest]
#[case(json!({"spec": {"notBefore": ago(0)}}), "DropPlan")]
#[case(json!({"spec": {"notBefore": ago(-HOUR)}}), "Wait Scheduled")]
#[case(json!({"spec": approval("p1")}), "Admit Approval")]
#[case(json!({"status": {"plan": {"forReview": true}}}), "Admit NotRequired")]
#[case::another_pace(json!({"status": {"plan": {"forReview": true, "settingsHash": "other"}}}), "Admit NotRequired")]
fn replay_that_has_waited_is_planned_again_unless_it_was_reviewed(
    #[case] replay: Value,
    #[case] expected: &str,
) {
    assert_step(&Facts { planning: Default::default(), ..planned(&replay, &json!({})) }, expected);
}

#[rstest]
#[case("60s", true, false, "End Cancelled: the plan has expired")]
#[case("61s", true, false, "Wait Paused")]
#[case("60s", false, false, "Admit")]
#[case("60s", true, true, "Wait AwaitingApproval")]
fn plan_expires_only_if_it_is_not_started(
    #[case] after: &str,
    #[case] suspend: bool,
    #[case] needs_approval: bool,
    #[case] expected: &str,
) {
    let replay = json!({"spec": {"planExpiresAfter": after, "suspend": suspend}});
    assert_step(&planned(&replay, &policy(json!({"requireApproval": needs_approval}))), expected);
}

#[rstest]
#[case(json!({"workQueue": {}}), "Admit")]
#[case(json!({"edited": {"removeHeaders": ["a"]}}), "Wait AwaitingApproval: would edit")]
#[case(json!({"discard": {}}), "Wait AwaitingApproval: would delete")]
fn preset_requires_an_approval_only_for_edits_and_discards(#[case] to: Value, #[case] expected: &str) {
    assert_step(&planned(&json!({"spec": {"to": to}}), &policy(json!({"preset": "OnCall"}))), expected);
}

#[rstest]
#[case(json!({}), "Plan")]
#[case(approval("p1"), "End ApprovalMismatch: does not name the messages")]
fn discard_never_starts_with_the_plan_of_a_released_version(#[case] mut spec: Value, #[case] expected: &str) {
    spec["to"] = json!({"discard": {}});
    let replay = json!({"spec": spec, "status": {"plan": {"operation": null}}});
    assert_step(&planned(&replay, &policy(json!({"allowedTargets": ["Discard"]}))), expected);
}

#[test]
fn empty_selection_names_the_causes_in_the_status_of_a_surveyed_pipeline() {
    let surveyed = json!({"spec": {"deadLetter": {"survey": true}}});
    let facts = planned(&with_finding("Warning", "NoSuchCause", 0), &surveyed);
    assert_step(&facts, "End Completed: status.deadLetters.causes of the pipeline orders");
}

#[test]
fn rate_above_the_limit_is_capped_with_a_finding() {
    let facts = planned(&json!({"spec": {"pace": {"messagesPerSecond": 500}}}), &json!({}));
    let pipeline = facts.pipeline.as_ref().unwrap();
    assert_eq!(facts.replay.to_settings(pipeline).unwrap().pace.per_second, 100);
    assert!(facts.replay.capped_rate_finding(pipeline).unwrap().message.contains("at most 100"));
    assert_step(&facts, "Admit");
}

#[rstest]
#[case(with_finding("Error", "Other", 60))]
#[case(with_finding("Warning", "ScanLimit", 0))]
#[case(with_finding("Warning", "NoSuchMessage", 0))]
#[case(with_finding("Warning", "EditNotApplicable", 0))]
#[case(with_finding("Warning", "MayHaveRun", 60))]
fn dry_run_is_refused_like_the_run(#[case] replay: Value) {
    let run = Facts { unverifiable: no_policies(), ..planned(&replay, &json!({})) };
    let mut dry_run = run.clone();
    dry_run.replay.spec.dry_run = true;
    assert_eq!(decide(&dry_run), decide(&run));
}

#[test]
fn planned_replay_waits_for_an_unready_pipeline_but_a_dry_run_completes() {
    assert_step(&planned(&json!({}), &not_ready("Blocked")), "Wait Scheduled");
    assert_step(&planned(&json!({"spec": {"dryRun": true}}), &not_ready("Blocked")), "End Completed");
}

#[rstest]
#[case(json!({"select": {"limit": 50}}), 0, "Admit Budget Some(50)")]
#[case(json!({}), 0, "Wait AwaitingApproval: the replay would move 60 messages, and the limit without approval is 50: another user")]
#[case(json!({}), 0, "Wait AwaitingApproval: `redrive approve r -n shop`, which approves the plan p1")]
#[case(json!({"select": {"limit": 20}}), 30, "Admit Budget Some(20)")]
#[case(json!({"select": {"limit": 21}}), 30, "Wait AwaitingApproval: is 20 (50 in 24 hours, minus the messages that earlier replays have moved)")]
#[case(json!({"select": {"limit": 1}}), i64::MAX, "Wait AwaitingApproval: would move 1 message,")]
#[case(json!({"select": {"limit": 1}, "to": {"discard": {}}}), 0, "Wait AwaitingApproval: would delete 1 message, which always")]
#[case(approval("p1"), i64::MAX, "Admit Approval Some(10)")]
#[case(approval("p2"), 0, "End ApprovalMismatch: the hash of the plan, p1")]
fn replay_needs_budget_or_approval_if_the_pipeline_requires_approval(
    #[case] spec: Value,
    #[case] reserved_budget: i64,
    #[case] expected: &str,
) {
    let pipeline = policy(json!({"requireApproval": true, "allowedTargets": ["WorkQueue", "Discard"]}));
    assert_step(&Facts { reserved_budget, ..planned(&json!({"spec": spec}), &pipeline) }, expected);
}

#[rstest]
#[case::budget_is_free(json!({"messagesWithoutApproval": 100}), json!({}), "Wait AwaitingApproval: already awaiting")]
#[case::policy_is_removed(json!({}), json!({}), "Wait AwaitingApproval: already awaiting")]
#[case::approved(json!({"messagesWithoutApproval": 100}), approval("p1"), "Admit Approval")]
fn request_that_has_awaited_approval_starts_only_with_one(
    #[case] replay_policy: Value,
    #[case] spec: Value,
    #[case] expected: &str,
) {
    let replay = json!({"spec": spec, "status": condition("Approved", "False", "AwaitingApproval", 60)});
    assert_step(&planned(&replay, &policy(replay_policy)), expected);
}

#[rstest]
#[case(json!({"approved": false, "moved": 41}), "Wait AwaitingApproval: is 59 (100 in 24 hours")]
#[case(json!({"approved": false, "moved": 40}), "Admit Budget Some(60)")]
#[case(json!({"approved": true, "moved": 41}), "Admit Budget Some(60)")]
fn the_budget_counts_earlier_replays(#[case] record: Value, #[case] expected: &str) {
    let earlier = json!({"name": "earlier", "specHash": "h", "result": "Completed", "finished": ago(HOUR)});
    let mut pipeline = policy(json!({"messagesWithoutApproval": 100}));
    pipeline["status"] = json!({"replays": [patched::<Value>(earlier, &[&record])]});
    assert_step(&planned(&json!({}), &pipeline), expected);
}

#[rstest]
#[case(condition("Approved", "True", "Approved", 24 * HOUR), "Admit Approval Some(10)")]
#[case(condition("Approved", "True", "Approved", 24 * HOUR + 1), "End ApprovalExpired")]
#[case(json!({"plan": {"settingsHash": "other"}}), "End ApprovalMismatch: the pace or the replay guard changed")]
fn approval_is_enforced_even_if_none_is_required(#[case] status: Value, #[case] expected: &str) {
    assert_step(&planned(&json!({"spec": approval("p1"), "status": status}), &json!({})), expected);
}

#[rstest]
#[case("ann", "End ApprovalUnverifiable: the approver's account has requested this replay")]
#[case("bob", "Admit Approval Some(10)")]
fn approval_counts_only_from_another_account(#[case] subject: &str, #[case] expected: &str) {
    let mut spec = approval("p1");
    spec["requesterAccount"] = json!({"issuer": "https://id.example", "subject": "ann"});
    spec["approval"]["approverAccount"] = json!({"issuer": "https://id.example", "subject": subject});
    assert_step(&planned(&json!({"spec": spec}), &json!({})), expected);
}

#[rstest]
#[case(approval("p1"), "End ApprovalUnverifiable: no policies")]
#[case(json!({}), "End ApprovalUnverifiable: no policies")]
#[case(json!({"select": {"limit": 1}}), "Admit Budget")]
fn only_the_budget_admits_a_replay_without_admission_policies(#[case] spec: Value, #[case] expected: &str) {
    let facts = planned(&json!({"spec": spec}), &policy(json!({"requireApproval": true})));
    assert_step(&Facts { unverifiable: no_policies(), ..facts }, expected);
}

#[rstest]
#[case(json!({}), Absent, "RunWorker Running: the worker starts")]
#[case(json!({"metadata": {"annotations": null}}), Working, "MarkAsRun")]
#[case(progress(json!({"state": "Canary"})), Working, "RunWorker Canary")]
#[case(progress(json!({"state": "Paused", "message": "an alarm"})), Working, "RunWorker Paused: an alarm")]
#[case(progress(json!({"state": "Running"})), Restarted("no memory"), "RunWorker Running: killed (no memory)")]
#[case(json!({}), NotStarted("no image".to_owned()), "RunWorker Paused: no image")]
#[case(json!({"spec": {"cancel": true}}), NotStarted(String::new()), "End Cancelled")]
#[case::only_a_worker_can_count(json!({"spec": {"cancel": true}}), Absent, "RunWorker")]
#[case(json!({}), WorkerState::Outdated, "ReplaceWorker Running: the worker starts")]
#[case(json!({}), WorkerState::Silent, "ReplaceWorker Paused: has stopped reporting")]
#[case(reported(60, false), Working, "RunWorker Running: messages move")]
#[case(reported(61, false), WorkerState::Stopping, "RunWorker Paused: has stopped reporting")]
#[case::next_worker_counts(reported(61, true), WorkerState::Silent, "ReplaceWorker")]
#[case::stuck_worker(cancelled_with_heartbeats(181), Working, "End Cancelled: no worker has answered")]
#[case::dead_node(reported(181, true), WorkerState::Stopping, "End Cancelled: no worker has answered")]
#[case(json!({}), Overdue, "End DeadlineExceeded")]
#[case(json!({}), Failed("its Job failed".to_owned()), "End Failed: its Job failed")]
#[case(json!({"status": {"operatorKills": 1}}), Orphaned, "AdoptRun(2)")]
#[case(json!({}), KilledTwice("no memory"), "PauseUntilEdit Paused: killed twice (no memory)")]
#[case(json!({"status": {"killedGeneration": 1}}), KilledTwice(""), "StopWorker")]
#[case(json!({"status": {"killedGeneration": 1}}), Orphaned, "Idle(Some")]
#[case(json!({"status": {"killedGeneration": 0}}), Absent, "Resume")]
#[case(json!({"spec": {"deadline": "1m"}, "status": {"killedGeneration": 1}}), Absent, "End DeadlineExceeded")]
#[case(json!({"metadata": {"deletionTimestamp": ago(19)}}), Working, "Idle(Some")]
#[case(json!({"metadata": {"deletionTimestamp": ago(20)}}), Working, "StopWorker")]
#[case(json!({"metadata": {"deletionTimestamp": ago(0)}}), Absent, "End Cancelled: was deleted")]
fn step_of_an_admitted_replay_follows_its_worker_state(
    #[case] replay: Value,
    #[case] worker: WorkerState,
    #[case] expected: &str,
) {
    assert_step(&admitted(&replay, worker), expected);
}

#[rstest]
fn the_workers_outcome_precedes_every_other_end(
    #[values(Absent, Orphaned, Working, Overdue, Failed(String::new()))] worker: WorkerState,
    #[values(None, Some(ago(HOUR)))] deleted: Option<Time>,
) {
    let outcome = json!({"outcome": {"result": "Completed", "message": "all moved", "finished": ago(0)}});
    let mut facts = Facts { pipeline: None, ..admitted(&progress(outcome), worker) };
    facts.replay.metadata.deletion_timestamp = deleted;
    assert_step(&facts, "End Completed: all moved");
}

#[rstest]
#[case(Working, "StopWorker", "Wait Running")]
#[case(NotStarted(String::new()), "StopWorker", "StopWorker")]
#[case(Absent, "End Stopped: not granted", "End Failed: the pipeline was deleted")]
fn a_replay_that_loses_its_access_ends_after_its_worker(
    #[case] worker: WorkerState,
    #[case] without_grant: &str,
    #[case] without_pipeline: &str,
) {
    let facts = admitted(&json!({}), worker);
    assert_step(&Facts { beyond_grants: Some("not granted".to_owned()), ..facts.clone() }, without_grant);
    assert_step(&Facts { pipeline: None, ..facts }, without_pipeline);
}

fn ended(result: &str, replay: &Value) -> Facts {
    let mut status = condition("Succeeded", "False", result, 0);
    status["observedGeneration"] = json!(1);
    status["summary"] = json!({
        "result": result, "message": "over", "finished": ago(60), "matched": 0, "replayed": 0, "failed": 0,
        "skipped": 0, "duplicatesPossible": 0,
    });
    facts(&[&json!({"status": status}), replay], &json!({}))
}

#[rstest]
#[case("Stopped", json!({"status": {"admission": {"by": "Budget", "time": ago(90)}}}), true)]
#[case("Cancelled", json!({"spec": {"cancel": true}}), true)]
#[case("Completed", json!({}), true)]
#[case("ScanLimitReached", json!({}), true)]
#[case("Completed", json!({"spec": {"dryRun": true}}), false)]
#[case("PreflightFailed", json!({}), false)]
fn an_ended_replay_is_remembered_unless_it_may_be_created_again(
    #[case] result: &str,
    #[case] replay: Value,
    #[case] has_run: bool,
) {
    let facts = ended(result, &replay);
    assert_step(&facts, "CleanUp");
    assert_eq!(counts_as_run(&facts.replay), has_run);
}

#[rstest]
#[case("InvalidSpec", json!({}), "Idle(None)")]
#[case("Completed", json!({}), "Remember")]
#[case("InvalidSpec", json!({"metadata": {"generation": 2}}), "Wait InvalidSpec: over")]
#[case("InvalidSpec", json!({"spec": {"ttlAfterFinished": "90s"}}), "Idle(Some(30s))")]
#[case("InvalidSpec", json!({"spec": {"ttlAfterFinished": "1m"}}), "Delete")]
fn cleaned_up_replay_is_marked_updated_and_deleted_after_its_ttl(
    #[case] result: &str,
    #[case] replay: Value,
    #[case] expected: &str,
) {
    let mut facts = ended(result, &replay);
    facts.replay.metadata.finalizers = None;
    assert_step(&facts, expected);
}

fn no_policies() -> Option<Unverifiable> {
    Some(Unverifiable { why: "no policies".to_owned(), is_enforced_now: false })
}

fn cancelled_with_heartbeats(seconds: i64) -> Value {
    let mut replay = reported(seconds, true);
    replay["status"]["progress"]["heartbeat"] = json!(ago(1));
    replay
}

/// A replay that was changed, and whose worker last reported, this many seconds ago.
fn reported(seconds: i64, is_cancelled: bool) -> Value {
    let mut replay = progress(json!({"state": "Running", "heartbeat": ago(seconds)}));
    replay["status"]["observedGeneration"] = json!(1);
    replay["status"]["changes"] = json!([{"generation": 1, "time": ago(seconds), "settings": "{}"}]);
    replay["spec"] = json!({"cancel": is_cancelled});
    replay
}

#[rstest]
#[case::policies_are_missing(json!({}), false, "Wait AwaitingApproval: until the admission policies")]
#[case::policies_are_back(json!({}), true, "Reverify")]
#[case::approved_meanwhile(approval("p1"), true, "End ApprovalUnverifiable")]
fn waiting_request_survives_a_reinstallation_unless_its_approval_was_unchecked(
    #[case] spec: Value,
    #[case] is_enforced_now: bool,
    #[case] expected: &str,
) {
    let replay = json!({"spec": spec, "status": condition("Approved", "False", "AwaitingApproval", 60)});
    let facts = planned(&replay, &policy(json!({"requireApproval": true})));
    let unverifiable = Some(Unverifiable { why: "newer policies".to_owned(), is_enforced_now });
    assert_step(&Facts { unverifiable, ..facts }, expected);
}

#[rstest]
#[case(59, "Admit Budget Some(1)")]
#[case(60, "End PreflightFailed: none of the selected messages can move")]
fn budget_counts_only_the_messages_that_can_move(#[case] staying: i64, #[case] expected: &str) {
    let replay = json!({"status": {"plan": {"staying": staying}}});
    assert_step(&planned(&replay, &policy(json!({"requireApproval": true}))), expected);
}
