//! If replays need approval, enabling or loosening recovery needs the verb `guard`.

use redrive_resources::annotations::REPLAY_FLOOR;
use serde_json::{Value, json};

use crate::admission::place::{Place, pipeline};

const REFUSAL: &str = "ask a user who has the guard verb on retrypipelines to add or loosen the rule";

fn with_rule(name: &str, policy: &Value, rule: &Value) -> Value {
    let mut object = pipeline(name, policy);
    object["spec"]["recovery"] = rule.clone();
    object
}

fn is_accepted(answer: Result<Value, String>) -> bool {
    answer.inspect_err(|refusal| assert!(refusal.contains(REFUSAL), "{refusal}")).is_ok()
}

#[tokio::test]
async fn enabling_recovery_needs_the_verb_guard_if_replays_need_approval() {
    let place = Place::new("rule-on").await;
    let rows = [
        (None, json!({}), true),
        (None, json!({"requireApproval": true}), false),
        (None, json!({"messagesWithoutApproval": 1_000}), false),
        (Some("maxRate=100, requireApproval=false"), json!({}), true),
        (Some("maxRate=100,requireApproval=true"), json!({}), false),
        (Some("messagesWithoutApproval=5"), json!({}), false),
        (Some("requireAproval=true"), json!({}), false),
    ];
    for (number, (floor, policy, is_free)) in rows.into_iter().enumerate() {
        let namespace = format!("{}-{number}", place.namespace);
        place.add_namespace(&namespace, &floor.map_or(json!({}), |floor| json!({REPLAY_FLOOR: floor}))).await;
        let editor = place.person_in(&namespace, "editor@example.com", &["redrive-pipeline-editor"]).await;
        let guard = place.person_in(&namespace, "guard@example.com", &["redrive-pipeline-guard"]).await;
        if floor.is_none() {
            assert_eq!(
                is_accepted(editor.try_create(&with_rule("new", &policy, &json!({}))).await),
                is_free,
                "{policy}"
            );
        }
        guard.create(&pipeline("orders", &policy)).await.unwrap();
        let switch_on = || json!({"spec": {"recovery": {}}});
        assert_eq!(
            is_accepted(editor.edit_pipeline("orders", switch_on()).await),
            is_free,
            "{floor:?} {policy}"
        );
        guard.edit_pipeline("orders", switch_on()).await.unwrap();
    }
    place.leave().await;
}

#[tokio::test]
async fn editor_may_only_tighten_the_recovery_rule() {
    let place = Place::new("rule-edit").await;
    let editor = place.person("editor@example.com", &["redrive-pipeline-editor"]).await;
    let guard = place.person("guard@example.com", &["redrive-pipeline-guard"]).await;
    let full = json!({
        "delays": ["1h", "1d"], "select": {"headers": {"tenant": "a"}},
        "pace": {"messagesPerSecond": 20, "pauseBetweenBatches": "1s"},
    });
    let rows = [
        (&full, Value::Null, true),
        (&full, json!({"circuitBreaker": {"mode": "ForceOpen"}}), true),
        (&full, json!({"delays": ["2h", "25h"]}), true),
        (&full, json!({"delays": ["60m"]}), true),
        (&full, json!({"delays": ["1h", "23h"]}), false),
        (&full, json!({"delays": ["1h", "1d", "2d"]}), false),
        (&full, json!({"includeUnknownAge": true}), false),
        (&full, json!({"includeUnknownAge": false}), true),
        (&full, json!({"delays": null}), false),
        (&full, json!({"pace": {"messagesPerSecond": null}}), false),
        (&full, json!({"pace": {"messagesPerSecond": 19}}), true),
        (&full, json!({"pace": {"messagesPerSecond": 21}}), false),
        (&full, json!({"pace": {"pauseBetweenBatches": null}}), false),
        (&full, json!({"select": {"causes": ["kqzmwhtbxb"]}}), true),
        (&full, json!({"select": {"headers": {"tenant": "b"}}}), false),
        (&full, json!({"select": null}), false),
        (&json!({}), json!({"pace": {"messagesPerSecond": 10}}), true),
        (&json!({}), json!({"pace": {"messagesPerSecond": 11}}), false),
        (&json!({}), json!({"circuitBreaker": {}}), true),
        (&json!({}), json!({"select": {"limit": 5}, "delays": ["5m"]}), true),
        (&json!({}), json!({"select": {"reasons": ["expired"]}}), false),
        (&json!({}), json!({"select": {"newerThan": "30d"}}), false),
        (&json!({}), json!({"pace": {"ramp": {"from": 10, "factor": 2, "every": "1s"}}}), false),
    ];
    for (number, (rule, change, is_tighter)) in rows.into_iter().enumerate() {
        let name = format!("p{number}");
        guard.create(&with_rule(&name, &json!({"requireApproval": true}), rule)).await.unwrap();
        let answer = editor.edit_pipeline(&name, json!({"spec": {"recovery": change}})).await;
        assert_eq!(is_accepted(answer), is_tighter, "{change}");
    }
    for (queue, is_same) in [(json!({"retention": "7d"}), true), (json!({"name": "parked"}), false)] {
        assert_eq!(
            is_accepted(editor.edit_pipeline("p1", json!({"spec": {"deadLetter": queue}})).await),
            is_same
        );
    }
    place.leave().await;
}

#[tokio::test]
async fn editor_may_not_redirect_recovery_to_another_topic() {
    let place = Place::new("rule-topic").await;
    let editor = place.person("editor@example.com", &["redrive-pipeline-editor"]).await;
    let guard = place.person("guard@example.com", &["redrive-pipeline-guard"]).await;
    let mut object = pipeline("orders", &json!({}));
    object["spec"] = json!({
        "broker": {"kafka": {"secretRef": {"name": "kafka"}}},
        "source": {"ownership": "External", "queue": {"name": "orders"}},
        "deadLetter": {"ownership": "External", "name": "orders-dlt"},
        "replayPolicy": {"requireApproval": true}, "recovery": {},
    });
    guard.create(&object).await.unwrap();
    let redirect = || json!({"spec": {"broker": {"kafka": {"replayTopic": "other"}}}});
    assert!(!is_accepted(editor.edit_pipeline("orders", redirect()).await));
    guard.edit_pipeline("orders", redirect()).await.unwrap();
    place.leave().await;
}
