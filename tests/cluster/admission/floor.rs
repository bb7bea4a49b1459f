//! A pipeline's `replayPolicy` can't be weaker than its namespace's floor, except for users with the verb `guard`.

use redrive_resources::annotations::REPLAY_FLOOR;
use serde_json::{Value, json};

use crate::admission::people::Person;
use crate::admission::place::{Place, pipeline};
use crate::manifests::{base, merged};

const EDITOR: &str = "editor@example.com";
const GUARD: &str = "guard@example.com";
const FULL: &str = "requireApproval=true,messagesWithoutApproval=50,maxRate=200,\
                    allowedTargets=WorkQueue|Quarantine,allowBody=false,audit=Required";

/// A `replayPolicy`, and the fix that the refusal names (`None` if the policy meets the floor).
type Row = (Value, Option<&'static str>);

fn weaker(namespace: &str, todo: &str) -> String {
    format!(
        "spec.replayPolicy is weaker than the minimum policy of namespace {namespace}: {todo}; or ask a user who has \
         the guard verb on retrypipelines"
    )
}

fn unreadable(namespace: &str) -> String {
    format!(
        "the redrive.dev/replay-floor annotation of namespace {namespace} can't be read, so no replayPolicy is \
         known to be strong enough: correct it, such as {FULL}"
    )
}

/// A pipeline editor and a pipeline guard in a new namespace with this floor.
async fn under_floor(place: &Place, number: usize, floor: &str) -> (Person, Person) {
    let namespace = format!("{}-{number}", place.namespace);
    place.add_namespace(&namespace, &json!({REPLAY_FLOOR: floor})).await;
    (
        place.person_in(&namespace, EDITOR, &["redrive-pipeline-editor"]).await,
        place.person_in(&namespace, GUARD, &["redrive-pipeline-guard"]).await,
    )
}

/// Cases for a floor that has all entries.
fn under_all_entries() -> Vec<Row> {
    let strict = json!({"requireApproval": true, "allowedTargets": ["WorkQueue"], "audit": "Required"});
    vec![
        (strict, None),
        (
            json!({"preset": "OnCall", "audit": "Required"}),
            Some(
                "set requireApproval to true, set messagesWithoutApproval to 50 at most, set \
                 allowedTargets to no more than WorkQueue and Quarantine, set allowBody to false",
            ),
        ),
        (
            Value::Null,
            Some(
                "set requireApproval to true, set messagesWithoutApproval to 50 at most, set \
                 allowedTargets to no more than WorkQueue and Quarantine, set audit to Required",
            ),
        ),
        (
            json!({
                "requireApproval": true, "allowBody": true, "maxRate": 201, "audit": "Required",
                "allowedTargets": ["WorkQueue", "Discard"],
            }),
            Some(
                "set maxRate to 200 at most, set allowedTargets to no more than WorkQueue and \
                 Quarantine, leave out allowBody",
            ),
        ),
    ]
}

fn with_the_preset() -> Vec<Row> {
    vec![
        (Value::Null, None),
        (json!({"visibleHeaders": ["tenant"]}), None),
        (json!({"visibleHeaders": ["*"]}), Some("list visibleHeaders by name instead of *")),
        (json!({"preset": "OnCall", "allowedTargets": ["WorkQueue"]}), Some("set allowBody to false")),
        (
            json!({"preset": "OnCall", "allowBody": false}),
            Some("set allowedTargets to no more than WorkQueue and Quarantine and ParkingLot"),
        ),
        (json!({"preset": "OnCall", "allowBody": false, "allowedTargets": ["WorkQueue"]}), None),
    ]
}

/// Floors of every form, each with policies that meet it and policies that don't.
fn floors() -> Vec<(&'static str, Vec<Row>)> {
    vec![
        (FULL, under_all_entries()),
        ("allowBody=false,allowedTargets=WorkQueue|Quarantine|ParkingLot", with_the_preset()),
        (
            "messagesWithoutApproval=50",
            vec![
                (Value::Null, Some("set messagesWithoutApproval to 50 at most")),
                (json!({"messagesWithoutApproval": 51}), Some("set messagesWithoutApproval to 50 at most")),
                (json!({"messagesWithoutApproval": 50}), None),
                (json!({"requireApproval": true}), None),
            ],
        ),
        (
            "messagesWithoutApproval=0",
            vec![
                (json!({"requireApproval": true}), Some("set messagesWithoutApproval to 0 at most")),
                (json!({"requireApproval": true, "messagesWithoutApproval": 0}), None),
            ],
        ),
        (
            "maxRate=99",
            vec![
                (Value::Null, Some("set maxRate to 99 at most")),
                (json!({"maxRate": 99}), None),
                (json!({"maxRate": 100}), Some("set maxRate to 99 at most")),
            ],
        ),
        // Whitespace, another order, and entries that restrict nothing.
        (
            " maxRate=100 , requireApproval=false,allowBody=true , audit=BestEffort",
            vec![
                (Value::Null, None),
                (json!({"allowBody": true}), None),
                (json!({"maxRate": 101}), Some("set maxRate to 100 at most")),
            ],
        ),
        (
            "allowedTargets=WorkQueue|Quarantine|ParkingLot|Origin",
            vec![
                (Value::Null, None),
                (json!({"allowedTargets": []}), None),
                (json!({"allowedTargets": ["Origin"]}), None),
                (
                    json!({"allowedTargets": ["Queue"]}),
                    Some(
                        "set allowedTargets to no more than WorkQueue and Quarantine and ParkingLot and Origin",
                    ),
                ),
            ],
        ),
    ]
}

#[tokio::test]
async fn policy_below_the_floor_is_refused_with_all_violations() {
    let place = Place::new("floors").await;
    let mut wrong = Vec::new();
    for (number, (floor, rows)) in floors().into_iter().enumerate() {
        let (editor, guard) = under_floor(&place, number, floor).await;
        for (policy, todo) in rows {
            let expected =
                todo.map_or(Ok(()), |todo| Err(weaker(&format!("{}-{number}", place.namespace), todo)));
            let found = editor.try_create(&pipeline("orders", &policy)).await.map(drop);
            if found != expected {
                wrong.push(format!("{floor}: {policy}\n  expected {expected:?}\n  found    {found:?}"));
            }
            guard.try_create(&pipeline("orders", &policy)).await.unwrap();
        }
    }
    place.leave().await;
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}

#[tokio::test]
async fn malformed_floor_refuses_every_policy_except_for_a_guard() {
    let place = Place::new("unreadable").await;
    let strictest = json!({
        "requireApproval": true, "messagesWithoutApproval": 0, "maxRate": 1, "allowedTargets": [],
        "audit": "Required",
    });
    let long = format!("maxRate=10{}", " ".repeat(1_024));
    let many = ",".repeat(1_024);
    let huge = "x".repeat(200_000);
    let floors = [
        "",
        "requireAproval=true",
        "requireApproval",
        "requireApproval=yes",
        "requireApproval=true,",
        "requireApproval=true;maxRate=10",
        "maxRate=10,maxRate=20",
        "maxRate=-1",
        "maxRate=10.5",
        "maxRate=10000000",
        "allowedTargets=",
        "allowedTargets=WorkQueue,Quarantine",
        "allowedTargets=workQueue",
        "allowBody=no",
        "audit=required",
        &long,
        &many,
        &huge,
    ];
    for (number, floor) in floors.into_iter().enumerate() {
        let (editor, guard) = under_floor(&place, number, floor).await;
        let found = editor.try_create(&pipeline("orders", &strictest)).await;
        let expected = unreadable(&format!("{}-{number}", place.namespace));
        assert_eq!(found.err(), Some(expected), "{floor:?}");
        guard.try_create(&pipeline("orders", &strictest)).await.unwrap();
    }
    place.leave().await;
}

#[tokio::test]
async fn weakening_a_policy_by_edit_or_recreation_needs_the_verb_guard() {
    let place = Place::new("recreated").await;
    let (editor, guard) = under_floor(&place, 0, "requireApproval=true").await;
    let refusal = weaker(&format!("{}-0", place.namespace), "set requireApproval to true");
    let strong = pipeline("orders", &json!({"requireApproval": true}));
    editor.create(&strong).await.unwrap();
    for policy in [json!({"requireApproval": false}), json!({"requireApproval": null}), Value::Null] {
        let weakened = editor.edit_pipeline("orders", json!({"spec": {"replayPolicy": policy}})).await;
        assert_eq!(weakened.err().as_ref(), Some(&refusal));
    }
    editor.delete_pipeline("orders").await;
    for policy in [json!({}), json!({"requireApproval": false}), Value::Null] {
        assert_eq!(editor.create(&pipeline("orders", &policy)).await.err().as_ref(), Some(&refusal));
    }
    editor.create(&strong).await.unwrap();

    // After a guard has weakened the policy, an editor may edit other fields. A new policy must meet the floor.
    guard.edit_pipeline("orders", json!({"spec": {"replayPolicy": null}})).await.unwrap();
    editor.edit_pipeline("orders", json!({"spec": {"retry": {"delays": ["1s"]}}})).await.unwrap();
    let other = json!({"spec": {"replayPolicy": {"maxRate": 5}}});
    assert_eq!(editor.edit_pipeline("orders", other).await.err(), Some(refusal));
    editor
        .edit_pipeline("orders", json!({"spec": {"replayPolicy": {"requireApproval": true}}}))
        .await
        .unwrap();
    place.leave().await;
}

#[tokio::test]
async fn namespace_without_a_floor_uses_the_cluster_floor_if_set() {
    let place = Place::new("nofloor").await;
    let editor = place.person(EDITOR, &["redrive-pipeline-editor"]).await;
    let anything = json!({"allowBody": true, "maxRate": 100_000, "allowedTargets": ["Discard"]});
    editor.try_create(&pipeline("orders", &anything)).await.unwrap();
    place.leave().await;

    let (from, to) = (
        r#"{"expression":"''","name":"clusterFloor"}"#,
        r#"{"expression":"'maxRate=50'","name":"clusterFloor"}"#,
    );
    let place = Place::with("clusterfloor", from, to).await;
    let editor = place.person(EDITOR, &["redrive-pipeline-editor"]).await;
    let found = editor.try_create(&pipeline("orders", &anything)).await;
    assert_eq!(found.err(), Some(weaker(&place.namespace, "set maxRate to 50 at most")));
    // The namespace's own floor replaces it.
    let (editor, _) = under_floor(&place, 0, "audit=BestEffort").await;
    editor.try_create(&pipeline("orders", &anything)).await.unwrap();
    place.leave().await;
}

#[tokio::test]
async fn replay_topic_needs_the_verb_guard_if_the_floor_forbids_other_queues() {
    let place = Place::new("replay-topic").await;
    let (editor, guard) = under_floor(&place, 0, "allowedTargets=WorkQueue|Quarantine|ParkingLot").await;
    let refusal = weaker(&format!("{}-0", place.namespace), "leave out broker.kafka.replayTopic");
    let with_topic = |name: &str| json!({"spec": {"broker": {"kafka": {"replayTopic": name}}}});
    let created = editor.create(&merged(&base("kafka"), &with_topic("payroll"))).await;
    assert_eq!(created.err().as_ref(), Some(&refusal));
    editor.create(&base("kafka")).await.unwrap();
    guard.edit_pipeline("orders", with_topic("orders-retry")).await.unwrap();
    editor.edit_pipeline("orders", json!({"spec": {"replayPolicy": {"maxRate": 5}}})).await.unwrap();
    assert_eq!(editor.edit_pipeline("orders", with_topic("payroll")).await.err(), Some(refusal));
    place.leave().await;
}
