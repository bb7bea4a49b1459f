use rstest::rstest;
use serde_json::Value;

use super::*;

fn plan() -> Value {
    json!({
        "hash": "abc", "made": "2026-11-29T22:00:00Z", "inSource": 9, "matching": 7, "routeCount": 1,
        "collidingIds": 0,
    })
}

fn replay(spec: Value, status: Value) -> DlqReplay {
    let mut object = json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay", "metadata": {"name": "r"},
        "spec": {
            "pipelineRef": {"name": "orders"}, "justification": "the fix is deployed",
            "requestedBy": "requester@example.com",
        },
        "status": status,
    });
    object["spec"].as_object_mut().unwrap().extend(spec.as_object().unwrap().clone());
    serde_json::from_value(object).unwrap()
}

fn named(name: &str) -> Approver {
    Approver { name: name.to_owned(), account: None }
}

fn refused(spec: Value, status: Value, me: &str) -> String {
    approvable(&replay(spec, status), &named(me)).unwrap_err().to_string()
}

#[test]
fn another_user_approves_a_plan() {
    let replay = replay(json!({}), json!({"plan": plan()}));
    assert_eq!(approvable(&replay, &named("approver@example.com")).unwrap().hash, "abc");
}

#[rstest]
#[case::own(json!({}), "requester@example.com", "requester@example.com requested this replay")]
#[case::dry_run(json!({"dryRun": true}), "approver@example.com", "the replay is a dry run")]
#[case::cancelled(json!({"cancel": true}), "approver@example.com", "the replay was cancelled")]
#[case::twice(
    json!({"approval": {"approvedBy": "other@example.com", "maxMessages": 5000, "planHash": "abc"}}),
    "approver@example.com",
    "other@example.com has already approved the replay, for at most 5000 messages"
)]
fn a_replay_that_this_user_can_not_approve_is_refused(
    #[case] spec: Value,
    #[case] me: &str,
    #[case] beginning: &str,
) {
    let why = refused(spec, json!({"plan": plan()}), me);
    assert!(why.starts_with(beginning), "{why}");
}

#[rstest]
#[case::renamed("new@example.com", "https://id.example", "ann", Some("as requester@example.com, and can't"))]
#[case::reassigned_name("requester@example.com", "https://id.example", "bob", Some("can't approve it"))]
#[case::other_subject("bob@example.com", "https://id.example", "bob", None)]
#[case::other_issuer("bob@example.com", "https://other.example", "ann", None)]
fn approver_needs_another_name_and_another_account(
    #[case] name: &str,
    #[case] issuer: &str,
    #[case] subject: &str,
    #[case] refusal: Option<&str>,
) {
    let spec = json!({"requesterAccount": {"issuer": "https://id.example", "subject": "ann"}});
    let replay = replay(spec, json!({"plan": plan()}));
    let account = Some(OidcAccount { issuer: issuer.to_owned(), subject: subject.to_owned() });
    let result = approvable(&replay, &Approver { account, ..named(name) });
    match refusal {
        Some(part) => assert!(result.unwrap_err().to_string().contains(part)),
        None => assert_eq!(result.unwrap().hash, "abc"),
    }
}

#[test]
fn request_without_an_account_can_be_approved_in_the_team_console() {
    let replay = replay(json!({}), json!({"plan": plan()}));
    let approver = Approver { account: Some(OidcAccount::default()), ..named("approver@example.com") };
    assert!(approvable(&replay, &approver).is_ok());
}

#[test]
fn replay_without_a_plan_is_not_approved() {
    let condition = json!([{
        "type": "Succeeded", "status": "Unknown", "reason": "Planning", "message": "the queue is being read",
        "lastTransitionTime": "2026-11-29T22:00:00Z",
    }]);
    let why = refused(json!({}), json!({"conditions": condition}), "approver@example.com");
    assert_eq!(
        why,
        "there is no plan to approve yet (Planning: the queue is being read): try again in a moment"
    );
}

#[test]
fn plan_with_an_error_or_without_messages_is_not_approved() {
    let mut bad = plan();
    bad["findings"] = json!([
        {"severity": "Error", "check": "TargetMissing", "message": "the target does not exist: create it"},
        {"severity": "Info", "check": "A", "message": "not this"},
    ]);
    let why = refused(json!({}), json!({"plan": bad}), "approver@example.com");
    assert_eq!(why, "the replay can't start: the target does not exist: create it");
    let mut empty = plan();
    empty["matching"] = json!(0);
    let why = refused(json!({}), json!({"plan": empty}), "approver@example.com");
    assert_eq!(why, "the plan selects no messages: there is nothing to approve");
}

#[test]
fn ended_replay_is_not_approved() {
    let summary = json!({
        "result": "Stopped", "message": "it failed again", "finished": "2026-11-29T22:00:00Z", "matched": 1,
        "replayed": 1, "failed": 0, "skipped": 0, "duplicatesPossible": 0,
    });
    let why = refused(json!({}), json!({"plan": plan(), "summary": summary}), "approver@example.com");
    assert_eq!(why, "the replay has ended (Stopped: it failed again): create a new one");
}

#[rstest]
#[case::suspended(json!({"suspend": true}), Some("abc"), None)]
#[case::new_plan(json!({}), Some("def"), Some("the plan has changed"))]
#[case::planning_again(json!({}), None, Some("the plan has changed"))]
#[case::faster(json!({"pace": {"messagesPerSecond": 99}}), Some("abc"), Some("the plan has changed"))]
#[case::cancelled(json!({"cancel": true}), Some("abc"), Some("the replay was cancelled"))]
fn approval_after_a_change_needs_the_reviewed_plan(
    #[case] spec: Value,
    #[case] hash: Option<&str>,
    #[case] refusal: Option<&str>,
) {
    let reviewed = replay(json!({}), json!({"plan": plan()}));
    let plan = reviewed.plan().unwrap().clone();
    let current = hash.map(|hash| ReplayPlan { hash: hash.to_owned(), ..plan.clone() });
    let pending = PendingApproval { replay: reviewed, plan, approver: named("approver@example.com") };
    let result = require_unchanged(&pending, &replay(spec, json!({"plan": current})));
    match refusal {
        Some(beginning) => assert!(result.unwrap_err().to_string().starts_with(beginning)),
        None => result.unwrap(),
    }
}
