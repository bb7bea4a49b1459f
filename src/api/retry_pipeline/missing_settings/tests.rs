use rstest::rstest;

use super::*;
use crate::api::conditions::MAX_MESSAGE;
use crate::api::{DlqReplay, InvalidRun};

fn pipeline(spec: &Value, patch: &Value) -> RetryPipeline {
    let mut object = json!({
        "metadata": {"name": "orders", "namespace": "shop"},
        "spec": {"broker": {"secretRef": {"name": "rabbit"}}, "source": {"queue": {"name": "orders"}}},
    });
    json_patch::merge(&mut object["spec"], spec);
    json_patch::merge(&mut object, patch);
    serde_json::from_value(object).unwrap()
}

fn replay(mut spec: Value) -> DlqReplay {
    json_patch::merge(&mut spec, &json!({"pipelineRef": {"name": "orders"}, "justification": "a test"}));
    DlqReplay::new("one", serde_json::from_value(spec).unwrap())
}

fn restrictive_specs() -> [Value; 4] {
    [
        json!({}),
        json!({"source": {"ownership": "External"}, "deadLetter": {"ownership": "External"}}),
        json!({"replayPolicy": {"allowBody": false, "allowedTargets": [], "visibleHeaders": ["it's"]}}),
        json!({"replayPolicy": {"preset": "OnCall", "allowBody": false, "allowEdit": false, "allowedTargets": []}}),
    ]
}

#[rstest]
#[case(json!({"to": {"discard": {}}, "select": {"expression": "body.id == 1"}}))]
#[case(json!({"to": {"parkingLot": {}}, "pace": {"messagesPerSecond": 500}}))]
#[case(json!({"to": {"edited": {"patch": r#"[{"op": "remove", "path": "/a"}]"#, "target": {"origin": {}}}}}))]
#[case(json!({"to": {"edited": {"removeHeaders": ["a"]}}, "from": {"parkingLot": {}}}))]
fn refused_replay_is_valid_after_one_patch(#[case] request: Value) {
    let replay = replay(request);
    for spec in restrictive_specs() {
        let Err(InvalidRun::Forbidden { missing, .. }) = replay.to_settings(&pipeline(&spec, &json!({})))
        else {
            panic!("{spec} gives no patch");
        };
        replay.to_settings(&pipeline(&spec, &missing.patch)).unwrap();
    }
}

#[test]
fn on_call_patch_allows_every_job() {
    for spec in restrictive_specs() {
        let missing = pipeline(&spec, &json!({})).missing_on_call_settings().unwrap();
        assert_eq!(pipeline(&spec, &missing.patch).forbidden_on_call_jobs(), [""; 0], "{spec}");
    }
    let missing = pipeline(&json!({}), &json!({})).missing_on_call_settings().unwrap();
    assert_eq!(missing.patch, json!({"spec": {"replayPolicy": {"preset": "OnCall"}}}));
}

#[test]
fn patch_with_an_originals_queue_keeps_the_parking_lot_of_the_preset() {
    let spec = json!({"replayPolicy": {"preset": "OnCall"}});
    let missing = pipeline(&spec, &json!({})).missing_settings(&[PolicyNeed::OriginalsQueue]).unwrap();
    assert!(pipeline(&spec, &missing.patch).spec.has_parking_lot());
    assert!(missing.to_string().starts_with(r#"Declare the durable queue "orders.originals""#));
}

#[test]
fn long_refusal_keeps_its_whole_command_in_a_condition() {
    let request = json!({"to": {"discard": {}}, "from": {"queue": {"name": "é".repeat(MAX_MESSAGE)}}});
    let error = replay(request).to_settings(&pipeline(&json!({}), &json!({}))).unwrap_err();
    let message = error.to_condition_message();
    assert!(message.len() <= MAX_MESSAGE && message.ends_with(r#""Discard"]}}}' -n shop"#), "{message}");
}
