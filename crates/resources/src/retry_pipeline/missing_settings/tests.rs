use rstest::rstest;

use super::*;
use crate::conditions::MAX_MESSAGE;
use crate::{DlqReplay, InvalidRun};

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
#[case(json!({"to": {"parkingLot": {}}, "select": {"expression": "body.id == 1"}}))]
#[case(json!({"to": {"edited": {"patch": r#"[{"op": "remove", "path": "/a"}]"#, "target": {"origin": {}}}}}))]
#[case(json!({"to": {"edited": {"removeHeaders": ["a"]}}}))]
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
fn replay_to_an_unlisted_queue_is_valid_after_one_patch() {
    let spec = json!({
        "broker": {"secretRef": null, "sqs": {"region": "eu-west-1", "secretRef": {"name": "aws"}}},
        "source": {"ownership": "External"},
        "deadLetter": {"ownership": "External", "name": "orders-dlq"},
    });
    let replay = replay(json!({"to": {"queue": {"name": "repairs"}}}));
    let error = replay.to_settings(&pipeline(&spec, &json!({}))).unwrap_err();
    let InvalidRun::Forbidden { missing, .. } = error else { panic!("{error}") };
    replay.to_settings(&pipeline(&spec, &missing.patch)).unwrap();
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
fn long_refusal_keeps_its_whole_command_in_a_condition() {
    let request = json!({"to": {"origin": {}}, "from": {"queue": {"name": "é".repeat(MAX_MESSAGE)}}});
    let error = replay(request).to_settings(&pipeline(&json!({}), &json!({}))).unwrap_err();
    let message = error.to_condition_message();
    assert!(message.len() <= MAX_MESSAGE && message.ends_with(r#""Origin"]}}}' -n shop"#), "{message}");
}

#[rstest]
#[case("orderId=4711", Some("/orderId"))]
#[case("/order/id = 4711", Some("/order/id"))]
#[case("4711", None)]
#[case("=4711", None)]
#[case("YQ==", None)]
#[case("where id=1", None)]
fn search_for_a_field_adds_a_key_but_replaces_none(#[case] text: &str, #[case] pointer: Option<&str>) {
    let needs = Vec::from_iter(PolicyNeed::key_for(&TextSearch::new(text).unwrap()));
    let patch = |spec| pipeline(&spec, &json!({})).missing_settings(&needs).map(|missing| missing.patch);
    assert_eq!(patch(json!({})), pointer.map(|body| json!({"spec": {"messageKey": {"body": body}}})));
    assert_eq!(patch(json!({"messageKey": {"header": "id"}})), None);
}

#[test]
fn search_for_the_key_of_a_record_needs_no_message_key() {
    let needs = Vec::from_iter(PolicyNeed::key_for(&TextSearch::new("key=order-1").unwrap()));
    let spec = json!({"broker": {"secretRef": null, "kafka": {"secretRef": {"name": "kafka"}}}});
    assert!(pipeline(&spec, &json!({})).missing_settings(&needs).is_none());
}

#[rstest]
#[case::unreadable("True", "all match", Some("the remedy"))]
#[case::not_ready("False", "the remedy", None)]
fn refusal_names_the_obstacle_in_the_status(
    #[case] status: &str,
    #[case] message: &str,
    #[case] unreadable: Option<&str>,
) {
    let ready = json!({
        "type": "Ready", "status": status, "reason": "Any", "message": message,
        "lastTransitionTime": "2026-11-29T22:00:00Z",
    });
    let pipeline =
        pipeline(&json!({}), &json!({"status": {"conditions": [ready], "unreadable": unreadable}}));
    let text = replay(json!({"to": {"origin": {}}})).to_settings(&pipeline).unwrap_err().to_string();
    assert!(text.contains(" the remedy\n") && text.ends_with("-n shop"), "{text}");
}

#[test]
fn patch_says_if_its_edits_need_no_approval() {
    let pipeline = pipeline(&json!({}), &json!({}));
    assert!(pipeline.missing_settings(&[PolicyNeed::Edit]).unwrap().to_string().contains("no more approval"));
    assert_eq!(pipeline.missing_on_call_settings().unwrap().approval_note(), None);
}
