//! `redrive replay`, `approve` and `cancel`, run by several users with separate kubeconfigs.

use std::process::{Child, Command, Output, Stdio};

use redrive_resources::ReplayProgress;
use redrive_resources::annotations::{CHANGED_BY, TEST_NOW};
use serde_json::{Value, json};

use crate::admission::merged;
use crate::admission::people::{APPROVER, Person, REQUESTER};
use crate::admission::place::{Place, pipeline, until};

const WHY: &str = "fix for ORD-1123 deployed in 4.2.1";

/// A command's exit code, standard output and standard error.
type Ended = (i32, String, String);

fn start(person: &Person, arguments: &[&str]) -> Child {
    Command::new(env!("CARGO_BIN_EXE_redrive"))
        .args(arguments)
        .args(["--namespace", &person.namespace, "--kubeconfig", person.kubeconfig.as_ref().unwrap()])
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap()
}

fn ended(child: Child) -> Ended {
    let Output { status, stdout, stderr } = child.wait_with_output().unwrap();
    let text = |bytes| String::from_utf8(bytes).unwrap();
    (status.code().unwrap(), text(stdout), text(stderr))
}

fn run(person: &Person, arguments: &[&str]) -> Ended {
    ended(start(person, arguments))
}

/// Asserts exit code 1 and exactly this error message.
fn refused(found: Ended, wanted: &str) {
    assert_eq!((found.0, found.2.as_str()), (1, format!("error: {wanted}\n").as_str()), "{}", found.1);
}

fn condition(reason: &str, message: &str) -> Value {
    json!([{
        "type": "Succeeded", "status": "Unknown", "reason": reason, "message": message, "observedGeneration": 1,
        "lastTransitionTime": "2026-11-29T22:00:00Z",
    }])
}

fn planned() -> Value {
    json!({
        "conditions": condition("AwaitingApproval", "another user looks at status.plan"),
        "plan": {
            "hash": "5f0c1d0e9a", "made": "2026-11-29T22:00:00Z", "inSource": 9, "matching": 7,
            "routes": ["orders.queue"], "routeCount": 1, "collidingIds": 0,
        },
    })
}

fn finished(result: &str) -> Value {
    json!({
        "conditions": condition(result, "how it ended"),
        "summary": {
            "result": result, "message": "how it ended", "finished": "2026-11-29T22:00:00Z", "matched": 7,
            "replayed": 5, "failed": 2, "skipped": 0, "duplicatesPossible": 0,
        },
    })
}

/// The requester, the approver and the operator of a pipeline. `None` if users have no kubeconfigs.
async fn people(place: &Place) -> Option<(Person, Person, Person)> {
    let namespaced = json!({"metadata": {"namespace": place.namespace}});
    place.apply(&merged(&pipeline("orders", &json!({})), &namespaced)).await;
    let requester = place.person(REQUESTER, &["redrive-requester"]).await;
    let approver = place.person(APPROVER, &["redrive-approver"]).await;
    // Only the development cluster issues client certificates.
    requester.kubeconfig.as_ref()?;
    Some((requester, approver, place.account("redrive", &["redrive-operator"]).await))
}

#[tokio::test]
async fn approve_command_needs_a_plan_and_a_second_user() {
    let place = Place::new("command-approve").await;
    let Some((requester, approver, operator)) = people(&place).await else { return place.leave().await };
    let other = place.person("other@example.com", &["redrive-requester"]).await;
    let (code, out, err) =
        run(&requester, &["replay", "orders", "--name", "orders-1", "--justification", WHY]);
    let said = format!("dlqreplay/orders-1 created in namespace {}\n", place.namespace);
    assert_eq!((code, out), (0, said));
    assert!(err.contains("redrive replay --follow orders-1"), "{err}");
    let stored = requester.edit("orders-1", json!({})).await.unwrap();
    assert_eq!(stored["spec"]["requestedBy"], REQUESTER);

    let approve = ["approve", "orders-1", "--yes"];
    refused(
        run(&approver, &approve),
        "there is no plan to approve yet (waiting for the operator): try again in a moment",
    );
    operator.edit_status("orders-1", planned()).await.unwrap();
    refused(
        run(&requester, &approve),
        "requester@example.com requested this replay and can't approve it: ask another user to approve it",
    );
    refused(
        run(&other, &approve),
        &format!(
            "other@example.com may not approve replays in namespace {}: ask a user who may, or let the \
             redrive-approver role be bound to other@example.com",
            place.namespace
        ),
    );
    refused(
        run(&approver, &["approve", "orders-1"]),
        "standard input is not a terminal, so the command can't ask for confirmation: review the plan, and add --yes",
    );
    refused(
        run(&approver, &["approve", "orders-1", "--yes", "--plan-hash", "other"]),
        "the plan's hash is 5f0c1d0e9a and not other: review the plan before you approve it",
    );
    let (code, out, err) =
        run(&approver, &["approve", "orders-1", "--yes", "--comment", "small batch first"]);
    assert_eq!((code, err.as_str()), (0, ""), "{out}");
    assert!(out.contains("Plan          5f0c1d0e9a\n"), "{out}");
    assert!(out.ends_with("approved by approver@example.com: at most 7 messages move\n"), "{out}");
    let approval = json!({
        "approvedBy": APPROVER, "maxMessages": 7, "planHash": "5f0c1d0e9a", "comment": "small batch first",
    });
    let stored = requester.edit("orders-1", json!({})).await.unwrap();
    assert_eq!(stored["spec"]["approval"], approval);
    refused(
        run(&approver, &approve),
        "approver@example.com has already approved the replay, for at most 7 messages",
    );
    place.leave().await;
}

#[tokio::test]
async fn wait_and_watch_exit_with_the_replays_result() {
    let place = Place::new("command-wait").await;
    let Some((requester, approver, operator)) = people(&place).await else { return place.leave().await };
    let waiting = start(&requester, &["replay", "orders", "--name", "a", "--wait", "--justification", WHY]);
    until("the replay is there", async || requester.edit("a", json!({})).await.is_ok()).await;
    operator.edit_status("a", planned()).await.unwrap();
    let (code, out, err) = ended(waiting);
    assert_eq!(code, 5, "{out}{err}");
    assert!(out.ends_with("AwaitingApproval: another user looks at status.plan\n"), "{out}");
    assert!(!err.contains("AwaitingApproval"), "said once: {err}");

    let watching = start(&approver, &["approve", "a", "--yes", "--watch", "--limit", "5"]);
    until("the approval is there", async || {
        let stored = requester.edit("a", json!({})).await.unwrap();
        stored["spec"]["approval"]["maxMessages"] == 5
    })
    .await;
    operator.edit_status("a", finished("CompletedWithFailures")).await.unwrap();
    let (code, out, err) = ended(watching);
    assert_eq!(code, 3, "{out}");
    assert!(out.contains("CompletedWithFailures: how it ended\n"), "{out}");
    assert!(!err.contains("CompletedWithFailures"), "said once: {err}");
    refused(
        run(&approver, &["approve", "a", "--yes"]),
        "the replay has ended (CompletedWithFailures: how it ended): create a new one",
    );

    for (name, result, wanted) in [("b", "Completed", 0), ("c", "Stopped", 4), ("d", "PreflightFailed", 6)] {
        let arguments = ["replay", "orders", "--name", name, "--watch", "--justification", WHY];
        let watching = start(&requester, &arguments);
        until("the replay is there", async || requester.edit(name, json!({})).await.is_ok()).await;
        operator.edit_status(name, finished(result)).await.unwrap();
        assert_eq!(ended(watching).0, wanted, "{result}");
    }

    let arguments = ["replay", "orders", "--name", "e", "--wait", "-o", "json", "--justification", WHY];
    let waiting = start(&requester, &arguments);
    until("the replay is there", async || requester.edit("e", json!({})).await.is_ok()).await;
    operator.edit_status("e", finished("Completed")).await.unwrap();
    let (code, out, err) = ended(waiting);
    let found: Value = serde_json::from_str(&out).unwrap_or_else(|error| panic!("{error}: {out}"));
    assert_eq!((code, &found["status"]["summary"]["result"]), (0, &json!("Completed")), "{out}");
    assert!(err.starts_with("dlqreplay/e created in namespace "), "{err}");
    place.leave().await;
}

#[tokio::test]
async fn suspend_resume_and_cancel_commands_update_the_spec() {
    let place = Place::new("command-steer").await;
    let Some((requester, _, operator)) = people(&place).await else { return place.leave().await };
    run(&requester, &["replay", "orders", "--name", "a", "--justification", WHY]);
    for (command, field, value) in [
        ("suspend", "suspend", json!(true)),
        ("resume", "suspend", json!(false)),
        ("cancel", "cancel", json!(true)),
    ] {
        let (code, out, err) = run(&requester, &[command, "a"]);
        assert_eq!(code, 0, "{out}{err}");
        assert_eq!(requester.edit("a", json!({})).await.unwrap()["spec"][field], value, "{command}");
    }
    operator.edit_status("a", finished("Cancelled")).await.unwrap();
    refused(run(&requester, &["suspend", "a"]), "the replay has already ended, Cancelled: how it ended");
    let missing = format!("dlqreplays.redrive.dev \"none\" not found in namespace {}", place.namespace);
    refused(run(&requester, &["cancel", "none"]), &missing);
    place.leave().await;
}

#[tokio::test]
async fn rejection_needs_a_reason_which_its_requester_can_not_change() {
    let place = Place::new("command-reject").await;
    let Some((requester, approver, operator)) = people(&place).await else { return place.leave().await };
    run(&requester, &["replay", "orders", "--name", "a", "-j", WHY]);
    operator.edit_status("a", planned()).await.unwrap();
    let reject = |reason| run(&approver, &["reject", "a", "--reason", reason]).0;

    assert_eq!([" ", "real orders", "again"].map(reject), [1, 0, 1]);

    let found = requester.edit("a", json!({})).await.unwrap();
    assert_eq!(
        [&found["spec"]["cancel"], &found["spec"]["cancelReason"]],
        [&json!(true), &json!("real orders")]
    );
    assert!(found["metadata"]["annotations"][CHANGED_BY].as_str().unwrap().ends_with(APPROVER));
    for reason in [json!("another"), Value::Null] {
        assert!(requester.edit("a", json!({"spec": {"cancelReason": reason}})).await.is_err());
    }
    place.leave().await;
}

#[tokio::test]
async fn replay_that_has_ended_accepts_no_approval() {
    let place = Place::new("command-ended").await;
    let Some((requester, approver, operator)) = people(&place).await else { return place.leave().await };
    run(&requester, &["replay", "orders", "--name", "a", "-j", WHY]);
    operator.edit_status("a", finished("Completed")).await.unwrap();
    assert!(approver.approve("a").await.is_err());
    assert_eq!(requester.edit("a", json!({})).await.unwrap()["spec"]["approval"], Value::Null);
    place.leave().await;
}

#[tokio::test]
async fn refused_request_prints_only_the_error_message() {
    let place = Place::new("command-refused").await;
    let Some((requester, ..)) = people(&place).await else { return place.leave().await };
    let viewer = place.person("viewer@example.com", &["redrive-viewer"]).await;
    let ask = ["replay", "orders", "--name", "a", "--justification", WHY];
    refused(
        run(&viewer, &ask),
        &format!(
            "User \"viewer@example.com\" cannot create resource \"dlqreplays\" in API group \"redrive.dev\" in the \
             namespace \"{}\"",
            place.namespace
        ),
    );
    refused(
        run(&requester, &[&ask[..], &["--from", "parking-lot", "--to", "parking-lot"]].concat()),
        "from and to are the same queue: choose another target",
    );
    let (code, ..) = run(&requester, &ask);
    assert_eq!(code, 0);
    refused(run(&requester, &ask), "dlqreplays.redrive.dev \"a\" already exists");
    place.leave().await;
}

#[tokio::test]
async fn approval_of_a_discard_without_a_prompt_names_the_deletion() {
    let place = Place::new("command-discard").await;
    let Some((requester, approver, operator)) = people(&place).await else { return place.leave().await };
    run(&requester, &["replay", "orders", "--name", "a", "--to", "discard", "--limit", "5", "-j", WHY]);
    let exact = json!({"plan": {"exact": {"messages": 7, "digest": "d"}}});
    operator.edit_status("a", merged(&planned(), &exact)).await.unwrap();
    let (_, out, err) = run(&approver, &["approve", "a", "--yes", "--limit", "100"]);
    assert!(out.ends_with(": Redrive will delete 5 messages\n"), "{out}{err}");
    assert!(!out.contains("move") && !out.contains("replay"), "{out}");
    place.leave().await;
}

#[tokio::test]
async fn resume_requests_a_test_only_if_the_circuit_breaker_has_paused_the_replay() {
    let place = Place::new("command-test-now").await;
    let Some((requester, _, operator)) = people(&place).await else { return place.leave().await };
    run(&requester, &["replay", "orders", "--name", "a", "-j", WHY]);
    let resume = async |wanted: &str| {
        assert_eq!(run(&requester, &["resume", "a"]), (0, format!("dlqreplay/a {wanted}\n"), String::new()));
        requester.edit("a", json!({})).await.unwrap()["metadata"]["annotations"][TEST_NOW].clone()
    };
    operator.edit_status("a", json!({"conditions": condition("Paused", "no consumer")})).await.unwrap();
    assert_eq!(resume("unchanged: it is not suspended (Paused: no consumer)").await, Value::Null);
    let progress = merged(&json!(ReplayProgress::default()), &json!({"nextTest": "2026-11-29T22:05:00Z"}));
    operator.edit_status("a", json!({"progress": progress})).await.unwrap();
    let testing = "resumed: it sends its test messages now, and continues if they succeed";
    assert_ne!(resume(testing).await, resume(testing).await);
    place.leave().await;
}
