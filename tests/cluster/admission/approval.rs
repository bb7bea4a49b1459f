//! Admission policies for the requester and the approver of a replay, tested with several users.

use serde_json::{Value, json};

use crate::admission::people::{APPROVER, Person, REQUESTER};
use crate::admission::place::{Place, replay, until};
use crate::support::kubectl;

const FROZEN: &str = "spec: an approval never changes once set: set cancel, and create a new DlqReplay";
const IMMUTABLE: &str = "spec: only suspend, cancel, pace, guard and approval may change: create a new DlqReplay \
                         for anything else";

fn refused(answer: Result<Value, String>, sentence: &str) {
    assert_eq!(answer.map(|object| object["spec"].clone()), Err(sentence.to_owned()));
}

fn approval() -> Value {
    json!({"approvedBy": APPROVER, "maxMessages": 500, "planHash": "abc"})
}

/// A requester, and an approver who may also request.
async fn two(place: &Place) -> (Person, Person) {
    (
        place.person(REQUESTER, &["redrive-requester"]).await,
        place.person(APPROVER, &["redrive-requester", "redrive-approver"]).await,
    )
}

#[tokio::test]
async fn requested_by_must_be_the_creating_user() {
    let place = Place::new("asks").await;
    let (requester, _) = two(&place).await;
    refused(
        requester.create(&replay("forged", json!({"requestedBy": APPROVER}))).await,
        "spec.requestedBy is approver@example.com, which is not your user name: set it to requester@example.com, the \
         user who creates the replay",
    );
    requester.create(&replay("own", json!({"requestedBy": REQUESTER}))).await.unwrap();
    let stamped = requester.create(&replay("stamped", json!({"requestedBy": null}))).await.unwrap();
    assert_eq!(stamped["spec"]["requestedBy"], REQUESTER);
    for change in [json!(APPROVER), Value::Null] {
        refused(requester.edit("own", json!({"spec": {"requestedBy": change}})).await, IMMUTABLE);
    }
    refused(
        requester.create(&replay("approved", json!({"approval": approval()}))).await,
        "spec: a DlqReplay can't be created with its approval: leave it out, and let another user add it to \
         the plan",
    );
    place.leave().await;
}

#[tokio::test]
async fn requested_by_is_required_without_the_mutating_policy() {
    let place = Place::without("unstamped", "Mutating").await;
    let (requester, _) = two(&place).await;
    refused(
        requester.create(&replay("mine", json!({"requestedBy": null}))).await,
        "spec.requestedBy is missing: set it to requester@example.com, the user who creates the replay",
    );
    requester.create(&replay("mine", json!({"requestedBy": REQUESTER}))).await.unwrap();
    place.leave().await;
}

#[tokio::test]
async fn changed_by_annotation_names_only_the_user_who_made_the_change() {
    for (purpose, stamps) in [("changes", true), ("unchanged", false)] {
        let place =
            if stamps { Place::new(purpose).await } else { Place::without(purpose, "Mutating").await };
        let (requester, approver) = two(&place).await;
        let created = requester.create(&replay("orders", json!({"requestedBy": REQUESTER}))).await.unwrap();
        let uid = created["metadata"]["uid"].as_str().unwrap().to_owned();
        let name_of = |replay: Value| replay["metadata"]["annotations"]["redrive.dev/changed-by"].clone();
        let change = json!({"spec": {"suspend": true}});
        let changed = approver.edit("orders", change).await.unwrap();
        assert_eq!(name_of(created), Value::Null);
        assert_eq!(name_of(changed), if stamps { json!(format!("{uid}/2 {APPROVER}")) } else { Value::Null });
        let named = |generation: u32, name: &str, spec: Value| {
            let annotations = json!({"redrive.dev/changed-by": format!("{uid}/{generation} {name}")});
            json!({"metadata": {"annotations": annotations}, "spec": spec})
        };
        let sentence =
            "the redrive.dev/changed-by annotation names another user or another change: leave it out";
        // Generation 2 is another user's change, and generation 3 does not exist yet.
        for generation in [2, 3] {
            refused(requester.edit("orders", named(generation, "other", json!({}))).await, sentence);
        }
        let change = json!({"suspend": false});
        if stamps {
            let changed = requester.edit("orders", named(3, APPROVER, change)).await.unwrap();
            assert_eq!(name_of(changed), format!("{uid}/3 {REQUESTER}"));
        } else {
            refused(requester.edit("orders", named(3, APPROVER, change.clone())).await, sentence);
            requester.edit("orders", named(3, REQUESTER, change)).await.unwrap();
        }
        place.leave().await;
    }
}

#[tokio::test]
async fn approval_needs_a_second_user_with_the_approver_role() {
    let place = Place::new("approves").await;
    let (requester, approver) = two(&place).await;
    let other = place.person("other@example.com", &["redrive-requester"]).await;
    requester.create(&replay("orders", json!({}))).await.unwrap();
    refused(
        requester.approve_as("orders", APPROVER).await,
        "spec.approval.approvedBy is approver@example.com, which is not your user name: set it to \
         requester@example.com, the user who approves",
    );
    refused(
        approver.approve_as("orders", "other@example.com").await,
        "spec.approval.approvedBy is other@example.com, which is not your user name: set it to approver@example.com, \
         the user who approves",
    );
    refused(
        other.approve("orders").await,
        &format!(
            "other@example.com may not approve replays in namespace {}: ask a user who may, or let the \
             redrive-approver role be bound to other@example.com",
            place.namespace
        ),
    );
    approver.approve("orders").await.unwrap();
    // An approver can't approve their own request.
    approver.create(&replay("own", json!({"requestedBy": APPROVER}))).await.unwrap();
    refused(
        approver.approve("own").await,
        "spec: the requester may not approve their own replay: let another user approve",
    );
    place.leave().await;
}

#[tokio::test]
async fn approval_is_immutable_for_every_user() {
    let place = Place::new("frozen").await;
    let (requester, approver) = two(&place).await;
    requester.create(&replay("orders", json!({}))).await.unwrap();
    approver.approve("orders").await.unwrap();
    for person in [&requester, &approver] {
        for change in [
            json!({"approvedBy": "other@example.com"}),
            json!({"maxMessages": 501}),
            json!({"maxMessages": 499}),
            json!({"planHash": "def"}),
            json!({"comment": "small batch first"}),
            Value::Null,
        ] {
            refused(person.try_edit("orders", json!({"spec": {"approval": change}})).await, FROZEN);
        }
        // An identical approval is no change, and the other fields stay editable.
        for change in [json!({"approval": approval()}), json!({"suspend": true}), json!({"cancel": true})] {
            person.try_edit("orders", json!({"spec": change})).await.unwrap();
        }
        person.try_edit("orders", json!({"metadata": {"labels": {"a": "b"}}})).await.unwrap();
    }
    place.leave().await;
}

#[tokio::test]
async fn a_replay_from_before_the_policies_without_a_requester_is_never_approved() {
    let place = Place::bare("before").await;
    let (requester, approver) = two(&place).await;
    requester.create(&replay("orders", json!({"requestedBy": null}))).await.unwrap();
    place.install().await;
    refused(
        approver.approve("orders").await,
        "this replay has no requester: create a new DlqReplay, with spec.requestedBy",
    );
    // The replay can still be cancelled.
    requester.edit("orders", json!({"spec": {"cancel": true}})).await.unwrap();
    place.leave().await;
}

#[tokio::test]
async fn replay_created_by_a_gitops_account_can_be_approved_by_a_user() {
    let place = Place::new("gitops").await;
    let (_, approver) = two(&place).await;
    let gitops = place.account("gitops", &["redrive-requester"]).await;
    let created = gitops.create(&replay("orders", json!({"requestedBy": null}))).await.unwrap();
    assert_eq!(created["spec"]["requestedBy"], format!("system:serviceaccount:{}:gitops", place.namespace));
    let approved = approver.approve("orders").await.unwrap();
    assert_eq!(approved["spec"]["approval"]["approvedBy"], APPROVER);
    place.leave().await;
}

/// Another user approves between two runs of `kubectl apply`.
#[tokio::test]
async fn repeated_kubectl_apply_keeps_requester_and_approval() {
    let place = Place::new("applies").await;
    let (requester, approver) = two(&place).await;
    if requester.kubeconfig.is_none() {
        // kubectl has client certificates only on the development cluster.
        return place.leave().await;
    }
    for (name, way) in [("client", "--server-side=false"), ("server", "--server-side=true")] {
        let manifest = replay(name, json!({"requestedBy": null}));
        let done = |verb: &str| format!("dlqreplay.redrive.dev/{name} {verb}");
        let (first, again) = if name == "client" {
            ("created", "unchanged")
        } else {
            ("serverside-applied", "serverside-applied")
        };
        assert_eq!(requester.kubectl(&["apply", way], &manifest), done(first));
        assert_eq!(requester.kubectl(&["apply", way], &manifest), done(again));
        approver.approve(name).await.unwrap();
        assert_eq!(requester.kubectl(&["apply", way], &manifest), done(again));
        let kept = requester.edit(name, json!({})).await.unwrap();
        assert_eq!(kept["spec"]["requestedBy"], REQUESTER);
        assert_eq!(kept["spec"]["approval"], approval());
    }
    place.leave().await;
}

/// The CRD's schema duplicates some of these rules and is checked first. The policies must not depend on it, because
/// another version of the CRD may lack the rules.
#[tokio::test]
async fn policies_apply_without_the_crds_validation_rules() {
    let place = Place::without_rules("ruleless").await;
    let (requester, approver) = two(&place).await;
    place.allow_copies().await;
    until("the role is in effect", || async {
        approver.try_edit("none", json!({})).await.is_err_and(is_missing)
    })
    .await;
    refused(
        requester.create(&replay("approved", json!({"approval": approval()}))).await,
        "a DlqReplay can't be created with its approval: leave it out, and let another user add it to the plan",
    );
    requester.create(&replay("orders", json!({}))).await.unwrap();
    for change in [json!(APPROVER), Value::Null] {
        refused(
            requester.edit("orders", json!({"spec": {"requestedBy": change}})).await,
            "spec.requestedBy never changes: create a new DlqReplay",
        );
    }
    approver.create(&replay("own", json!({"requestedBy": APPROVER}))).await.unwrap();
    refused(
        approver.approve("own").await,
        "the requester may not approve their own replay: let another user approve",
    );
    approver.approve("orders").await.unwrap();
    for change in [
        json!({"approvedBy": REQUESTER}),
        json!({"maxMessages": 501}),
        json!({"planHash": "def"}),
        json!({"comment": "small batch first"}),
        Value::Null,
    ] {
        refused(
            approver.edit("orders", json!({"spec": {"approval": change}})).await,
            "an approval never changes once set: set cancel, and create a new DlqReplay",
        );
    }
    place.leave().await;
}

/// Concurrent tests use kubectl on the same cluster and name the kinds without their group.
#[tokio::test]
async fn kubectl_resolves_kinds_to_the_original_crd_while_a_copy_exists() {
    let place = Place::without_rules("copied").await;
    let cache = format!("{}/{}-discovery", env!("CARGO_TARGET_TMPDIR"), place.namespace);
    let options = ["--cache-dir", &cache, "--namespace", &place.namespace];
    let complaint = kubectl::complaint(&[&["get", "dlqreplay", "none"], &options[..]].concat(), "");
    let category =
        kubectl::say(&[&["api-resources", "--categories=redrive", "--output=name"], &options[..]].concat());
    std::fs::remove_dir_all(&cache).unwrap();
    place.leave().await;
    assert_eq!(complaint.trim(), r#"Error from server (NotFound): dlqreplays.redrive.dev "none" not found"#);
    assert_eq!(category, "dlqreplays.redrive.dev\nretrypipelines.redrive.dev\n");
}

fn is_missing(complaint: String) -> bool {
    complaint.contains("not found")
}

/// The API server limits the cost of CEL rules.
#[tokio::test]
async fn largest_replay_stays_within_the_cel_cost_budget() {
    let place = Place::new("largest").await;
    let (requester, approver) = two(&place).await;
    let texts = |count: usize| (0..count).map(|number| format!("{number:0>255}")).collect::<Vec<_>>();
    let select = json!({
        "messageIds": texts(500), "routingKeys": texts(64), "firstDeathQueues": texts(64),
        "expression": "x".repeat(1_024),
    });
    let largest = json!({"select": select, "justification": "x".repeat(1_024)});
    requester.create(&replay("orders", largest)).await.unwrap();
    approver.approve("orders").await.unwrap();
    requester.edit("orders", json!({"spec": {"pace": {"batch": 1}}})).await.unwrap();
    place.leave().await;
}
