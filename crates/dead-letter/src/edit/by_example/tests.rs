use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use rstest::rstest;
use serde_json::Value;

use super::*;
use crate::edit::JsonPatch;

const STAYS: &str = "stays";

fn apply(patch: &ExamplePatch, body: &str) -> String {
    let Some(text) = patch.to_text() else { return body.to_owned() };
    let has_conflict = patch.conflicts.iter().any(|conflict| conflict.applies_to(body.as_bytes()));
    match JsonPatch::parse(&text).unwrap().apply(body.as_bytes()) {
        Ok(patched) if !has_conflict => String::from_utf8(patched).unwrap(),
        _ => STAYS.to_owned(),
    }
}

/// The example before and after, and another message before and after, with single quotes.
fn assert_edit(bodies: [&str; 4], other_values: OtherValues) {
    let [before, after, other, wanted] = bodies.map(|body| body.replace('\'', "\""));
    let patch = ExamplePatch::new(&before, &after, other_values, EqualValues::MovedOrCopied).unwrap();
    assert_eq!(apply(&patch, &other), wanted, "{patch:?}");
}

#[rstest]
#[case::corrected(["{'n':1,'c':'EUT'}", "{'n':1,'c':'EUR'}", "{'n':2,'c':'EUT'}", "{'n':2,'c':'EUR'}"])]
#[case::other_value(["{'c':'EUT'}", "{'c':'EUR'}", "{'c':'USD'}", STAYS])]
#[case::other_type(["{'n':'12'}", "{'n':12}", "{'n':'13'}", STAYS])]
#[case::renamed(["{'a':1}", "{'b':1}", "{'a':1.10}", "{'b':1.10}"])]
#[case::new_name_is_taken(["{'a':1}", "{'b':1}", "{'a':2,'b':3}", STAYS])]
#[case::renamed_and_corrected(["{'a':'EUT'}", "{'b':'EUR'}", "{'a':'USD'}", STAYS])]
#[case::renamed_over_a_field(["{'a':5,'b':0}", "{'b':5}", "{'a':6,'b':0}", STAYS])]
#[case::moved_into_a_list(["{'a':5,'b':[]}", "{'b':[5]}", "{'a':6,'b':[]}", STAYS])]
#[case::wrapped(["{'a':1,'b':1}", "{'o':{'a':1,'b':1}}", "{'a':2,'b':3}", "{'o':{'a':2,'b':3}}"])]
#[case::unwrapped(["{'o':{'a':1}}", "{'a':1}", "{'o':{'a':2}}", "{'a':2}"])]
#[case::unwrapping_would_drop_a_field(["{'o':{'a':1}}", "{'a':1}", "{'o':{'a':2,'b':3}}", STAYS])]
#[case::copied(["{'a':4711}", "{'a':4711,'b':4711}", "{'a':4712}", "{'a':4712,'b':4712}"])]
#[case::filled(["{'a':4711,'b':null}", "{'a':4711,'b':4711}", "{'a':4712,'b':null}", "{'a':4712,'b':4712}"])]
#[case::added(["{'a':1}", "{'a':1,'b':1}", "{'a':2}", "{'a':2,'b':1}"])]
#[case::added_field_exists(["{}", "{'c':'EUR'}", "{'c':'USD'}", STAYS])]
#[case::removed(["{'a':1,'c':'x'}", "{'c':'y'}", "{'a':2,'c':'x'}", "{'c':'y'}"])]
#[case::other_item(["[1,2]", "[2]", "[3,2]", STAYS])]
#[case::appended(["[1]", "[1,9]", "[2,3]", "[2,3,9]"])]
#[case::renamed_in_items(["[{'a':1},{'a':1}]", "[{'b':1},{'b':1}]", "[{'a':2},{'a':3}]", "[{'b':2},{'b':3}]"])]
#[case::longer_list(["[{'a':1}]", "[{'b':1}]", "[{'a':2},{'a':3}]", STAYS])]
fn other_messages_keep_their_own_values(#[case] bodies: [&str; 4]) {
    assert_edit(bodies, OtherValues::Keep);
}

#[rstest]
#[case(["{'c':'EUT'}", "{'c':'EUR'}", "{'c':'USD'}", "{'c':'EUR'}"])]
#[case(["{}", "{'c':'EUR'}", "{'c':'USD'}", "{'c':'EUR'}"])]
#[case(["{'a':1}", "{'b':1}", "{'a':2}", "{'b':2}"])]
fn only_constants_overwrite_on_request(#[case] bodies: [&str; 4]) {
    assert_edit(bodies, OtherValues::Overwrite);
}

#[rstest]
#[case(r#"{"net":5,"gross":5}"#, r#"{"a":5,"b":5}"#)]
#[case(r#"{"payed":true}"#, r#"{"fixed":true,"paid":true}"#)]
fn unclear_rename_is_refused(#[case] before: &str, #[case] after: &str) {
    let result = ExamplePatch::new(before, after, OtherValues::Keep, EqualValues::MovedOrCopied);
    assert!(matches!(result, Err(ExampleError::UnclearOrigin(_))), "{result:?}");
}

#[test]
fn value_of_a_removed_field_is_not_in_the_patch() {
    let patch = ExamplePatch::new(
        r#"{"card":"secret"}"#,
        r#"{"v":2}"#,
        OtherValues::Keep,
        EqualValues::MovedOrCopied,
    );
    assert!(!patch.unwrap().to_text().unwrap().contains("secret"));
}

#[test]
fn equal_values_are_constants_on_request() {
    let patch = ExamplePatch::new(
        r#"{"a":100,"debug":true}"#,
        r#"{"a":100,"b":100,"ok":true}"#,
        OtherValues::Overwrite,
        EqualValues::Coincidence,
    );
    assert_eq!(apply(&patch.unwrap(), r#"{"a":7,"debug":false}"#), r#"{"a":7,"b":100,"ok":true}"#);
}

fn documents() -> impl Strategy<Value = Value> {
    let leaf = prop_oneof![Just(Value::Null), (98..103).prop_map(Value::from)];
    let value = leaf.prop_recursive(2, 12, 3, |inner| {
        prop_oneof![
            vec(inner.clone(), 0..4).prop_map(Value::from),
            btree_map("[a/~]?", inner, 0..3).prop_map(|fields| json!(fields)),
        ]
    });
    btree_map("[abc]", value, 0..4).prop_map(|fields| json!(fields))
}

proptest! {
    #[test]
    fn example_becomes_exactly_what_the_user_wrote(before in documents(), after in documents()) {
        if let Ok(patch) = ExamplePatch::new(&format!("{before:#}"), &after.to_string(), OtherValues::Keep, EqualValues::MovedOrCopied) {
            let patched = serde_json::from_str::<Value>(&apply(&patch, &before.to_string()));
            prop_assert_eq!(patched.ok(), Some(after), "{:?}", patch);
        }
    }
}
