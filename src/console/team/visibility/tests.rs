#![allow(clippy::unwrap_used)] // a test fails by panicking

use rstest::rstest;
use serde_json::{Value, json};

use super::*;

const OWN_QUEUE: bool = false;
const SHARED_QUEUE: bool = true;
const PATCH: &str = r#"[{"op": "test", "path": "/card", "value": 1}]"#;

fn spec(mut fields: Value) -> DlqReplaySpec {
    fields["pipelineRef"] = json!({"name": "orders"});
    fields["justification"] = json!("it is fixed");
    serde_json::from_value(fields).unwrap()
}

/// The user sees the header `tenant`.
#[track_caller]
fn assert_refusal(read: &[MessageData], bodies: BodyVisibility, is_shared: bool, expected: Option<&str>) {
    let other_headers = BodyVisibility::HiddenByPipeline;
    let visibility = Visibility { headers: vec!["tenant".to_owned()], other_headers, bodies, is_shared };
    let refusal = read.iter().find_map(|data| visibility.why_hidden(data));
    match expected {
        Some(part) => assert!(refusal.as_ref().is_some_and(|why| why.contains(part)), "{refusal:?}"),
        None => assert_eq!(refusal, None),
    }
}

#[rstest]
#[case::index(json!({"expression": "headers['token'].startsWith('a')"}), "hidden headers")]
#[case::field(json!({"expression": "headers.token < 'm'"}), "hidden headers")]
#[case::loop_over_all(json!({"expression": "headers.exists(headers, size(headers) > 3)"}), "hidden headers")]
#[case::alias(json!({"expression": "[headers].all(all, all.token == 'a')"}), "hidden headers")]
#[case::one_message(json!({"expression": "headers.token == 'a'", "fingerprints": ["b"]}), "hidden headers")]
#[case::selector(json!({"headers": {"tenant": "acme", "token": "a"}}), "the header token")]
#[case::invalid(json!({"expression": "headers.token ==", "fingerprints": ["b"]}), "not valid CEL")]
fn selection_by_a_hidden_header_is_refused_for_plans_exports_and_examples(
    #[case] select: Value,
    #[case] expected: &str,
) {
    let spec = spec(json!({"select": select}));
    let reads = [
        MessageData::read_by_plan(&spec),
        MessageData::read_by_examples(&spec),
        MessageData::read_by_scan(spec.select.as_ref().unwrap()),
    ];
    for read in reads {
        for bodies in [BodyVisibility::Shown, BodyVisibility::HiddenByPipeline] {
            assert_refusal(&read, bodies, OWN_QUEUE, Some(expected));
        }
    }
}

#[test]
fn hidden_header_is_refused_as_idempotency_header() {
    let read = MessageData::read_by_plan(&spec(json!({"idempotency": {"header": "token"}})));
    assert_refusal(&read, BodyVisibility::Shown, OWN_QUEUE, Some("the header token"));
}

#[rstest]
#[case(BodyVisibility::Shown, None)]
#[case(BodyVisibility::HiddenByPipeline, Some("allowBody"))]
#[case(BodyVisibility::HiddenFromUser, Some("read-bodies"))]
fn request_that_reads_bodies_needs_visible_bodies(
    #[case] bodies: BodyVisibility,
    #[case] expected: Option<&str>,
) {
    let inputs = [
        json!({"select": {"expression": "size(body) > 1"}}),
        json!({"select": {"expression": "bodyType('/card') == 'string'"}}),
        json!({"to": {"edited": {"patch": PATCH}}}),
    ];
    for spec in inputs.map(spec) {
        assert_refusal(&MessageData::read_by_plan(&spec), bodies, OWN_QUEUE, expected);
        assert_refusal(&MessageData::read_by_examples(&spec), bodies, OWN_QUEUE, expected);
    }
    let filter = MessageFilter { body: "missing(/card)".to_owned(), ..MessageFilter::default() };
    assert_refusal(&MessageData::read_by_filter(&filter), bodies, OWN_QUEUE, expected);
}

#[rstest]
#[case(json!({"headers": {"tenant": "acme"}}), SHARED_QUEUE)]
#[case(json!({"expression": "properties.type == 'a'"}), SHARED_QUEUE)]
#[case(json!({"expression": "size(body) > 1"}), SHARED_QUEUE)]
#[case(json!({"routingKeys": ["#"]}), OWN_QUEUE)]
#[case(json!({"firstDeathQueues": ["bills"], "fingerprints": ["b"]}), OWN_QUEUE)]
fn selection_that_reads_other_pipelines_is_refused_for_plans_but_not_examples(
    #[case] select: Value,
    #[case] is_shared: bool,
) {
    let spec = spec(json!({"select": select}));
    let shown = BodyVisibility::Shown;
    assert_refusal(&MessageData::read_by_plan(&spec), shown, is_shared, Some("another pipeline"));
    assert_refusal(&MessageData::read_by_examples(&spec), shown, is_shared, None);
}

#[rstest]
#[case(json!({"select": {"headers": {"tenant": "acme"}}}), OWN_QUEUE)]
#[case(json!({"select": {"headers": {"tenant": "acme"}, "fingerprints": ["b"]}}), SHARED_QUEUE)]
#[case(json!({"select": {"expression": "properties.type == 'headers'"}}), OWN_QUEUE)]
#[case(json!({"select": {"causes": ["c"], "messageIds": ["1"], "olderThan": "1h", "limit": 5}}), SHARED_QUEUE)]
#[case(json!({"to": {"edited": {"removeHeaders": ["token"]}}}), SHARED_QUEUE)]
fn plan_that_reads_only_shown_data_is_permitted(#[case] fields: Value, #[case] is_shared: bool) {
    let read = MessageData::read_by_plan(&spec(fields));
    assert_refusal(&read, BodyVisibility::HiddenFromUser, is_shared, None);
}

#[rstest]
fn unnamed_headers_need_the_right_to_read_bodies(#[values(true, false)] may_read_bodies: bool) {
    let bodies = BodyVisibility::new(true, may_read_bodies);
    let visibility = Visibility { headers: Vec::new(), other_headers: bodies, bodies, is_shared: false };
    for data in [MessageData::Header("token".to_owned()), MessageData::AnyHeader] {
        assert_eq!(visibility.why_hidden(&data).is_none(), may_read_bodies);
    }
}
