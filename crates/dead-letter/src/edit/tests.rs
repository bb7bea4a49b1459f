#![allow(clippy::unwrap_used)] // a test fails by panicking

use proptest::prelude::*;
use serde_json::{Value, json};

use super::*;
use crate::message::body;
use crate::rewrite::STRIPPED;

fn patch(operations: &str) -> MessageEdit {
    MessageEdit {
        patch: Some(JsonPatch::parse(&format!("[{operations}]")).unwrap()),
        ..MessageEdit::default()
    }
}

fn message(body: impl Into<Vec<u8>>) -> Message {
    Message { body: body.into(), ..Message::default() }
}

fn patched(body: &str, operations: &str) -> Result<String, EditFailure> {
    patch(operations)
        .preview(&message(body), FrameworkTable::BUILT_IN, false)
        .map(|shown| String::from_utf8(shown.after.body).unwrap())
}

const SET_A: &str = r#"{"op": "replace", "path": "/a", "value": 2}"#;

#[test]
fn patch_keeps_all_other_bytes() {
    let body = "\u{feff} {\"z\" : 123456789012345678901234567890,\r\n\t\"\\u0061\": [ 1.50, 1E999 ], \"s\": \"\\/é\\ud800\", \"s\": -0 }\n";
    for (operation, old, new) in [
        (
            r#"{"op": "replace", "path": "/a/0", "value": 99999999999999999999.10}"#,
            "1.50",
            "99999999999999999999.10",
        ),
        (r#"{"op": "add", "path": "/\"~1~01", "value": null}"#, "-0", r#"-0,"\"/~1":null"#),
        (r#"{"op": "remove", "path": "/a/1"}"#, ", 1E999", ""),
        (r#"{"op": "remove", "path": "/a/1", "comment": "too large"}"#, ", 1E999", ""),
        (r#"{"op": "move", "from": "/a/0", "path": "/a/-"}"#, "1.50, 1E999", "1E999,1.50"),
    ] {
        assert_eq!(patched(body, operation), Ok(body.replace(old, new)));
    }
}

#[test]
fn test_operation_compares_numbers_exactly() {
    for (body, value, is_equal) in [
        ("100000000000000000001", "100000000000000000000", false),
        ("[1.50, -0, 0.01, 100]", "[15e-1,0.0,1E-2,1e+2]", true),
        ("-1", "1", false),
        ("10", "1", false),
        (r#"{"b": "\u0061", "a": 1}"#, r#"{"a":1,"b":"a"}"#, true),
    ] {
        let result = patched(body, &format!(r#"{{"op": "test", "path": "", "value": {value}}}"#));
        assert_eq!(result.err(), (!is_equal).then_some(EditFailure::TestFailed(1)), "{body}");
    }
}

#[test]
fn patch_that_does_not_apply_reports_the_reason() {
    let doubling = [r#"{"op": "copy", "from": "", "path": "/-"}"#; 100].join(",");
    for (body, operations, why) in [
        (r#"{"a": 1} {}"#.to_owned(), SET_A, EditFailure::NotJson),
        (r#"{"A": 1}"#.to_owned(), SET_A, EditFailure::MissingPath(1)),
        (r#"{"a": 1, "a": 1}"#.to_owned(), SET_A, EditFailure::DuplicateName(1)),
        ("[".repeat(100_000) + &"]".repeat(100_000), &doubling, EditFailure::TooLarge),
    ] {
        assert_eq!(patched(&body, operations), Err(why));
    }
}

#[test]
fn compressed_body_keeps_its_format() {
    for start in [&[0x1f, 0x8b, 8][..], &[0x78, 0x9c], &[0xab], &[0x28, 0xb5, 0x2f, 0xfd]] {
        let mut message = message(body::Compression::of_compressed(start).compress(br#"{"a": 1}"#).unwrap());
        message.properties.content_encoding = Some("gzip:UTF-8".to_owned());
        patch(SET_A).apply(&mut message).unwrap();
        assert!(message.body.starts_with(start));
        assert_eq!(&*body::decoded(&message).unwrap(), br#"{"a": 2}"#);
        message.properties.content_encoding = Some("lz4".to_owned());
        assert_eq!(patch(SET_A).apply(&mut message), Err(EditFailure::Undecodable));
    }
}

#[test]
fn patch_applies_to_a_body_whose_compression_is_not_declared() {
    let zstd = |json: &str| body::Compression::Zstd.compress(json.as_bytes()).unwrap();
    let mut message = message(zstd(r#"{"a": 1}"#));
    patch(SET_A).apply(&mut message).unwrap();
    assert_eq!(message.body, zstd(r#"{"a": 2}"#));
}

#[test]
fn patch_applies_to_the_message_in_an_error_envelope() {
    let mut envelope = message(json!({"Message": r#"{"a": 1}"#, "BasicProperties": {}}).to_string());
    envelope.properties.kind = Some("EasyNetQ.SystemMessages.Error".to_owned());
    assert_eq!(
        patch(SET_A).preview(&envelope, FrameworkTable::BUILT_IN, false).unwrap().after.body,
        br#"{"a": 2}"#
    );
}

#[test]
fn signed_body_changes_only_together_with_its_signature() {
    let mut signed = message(r#"{"a": 1}"#);
    let mut edit = patch(SET_A);
    signed.properties.headers = Some([("x-signature".to_owned(), "abc".into())].into());
    assert_eq!(edit.apply(&mut signed), Err(EditFailure::Signed));
    edit.headers.insert("x-signature".to_owned(), None);
    assert_eq!(edit.apply(&mut signed), Ok(()));
}

#[test]
fn existing_header_keeps_its_type() {
    for (value, wanted) in [("2", Ok(HeaderValue::I16(2))), ("70000", Err(EditFailure::HeaderType))] {
        let mut message = message("not JSON");
        message.properties.headers = Some([("v".to_owned(), HeaderValue::I16(1))].into());
        let edit = MessageEdit {
            headers: [("v".to_owned(), Some(value.to_owned()))].into(),
            ..MessageEdit::default()
        };
        assert_eq!(
            edit.apply(&mut message).map(|()| message.properties.header("v").unwrap().clone()),
            wanted
        );
        assert_eq!(edit.to_record(&message, &message, None).original_body_sha256, None);
    }
}

#[test]
fn headers_that_a_replay_removes_are_protected() {
    assert!(STRIPPED.into_iter().chain(["x-retry-count"]).all(is_protected_header));
    assert!(!["cc", "x-tenant"].into_iter().any(is_protected_header));
}

fn any_json() -> impl Strategy<Value = Value> {
    let leaf = prop::sample::select(vec![json!(null), json!(1), json!(true), json!("],\":{")]);
    leaf.prop_recursive(3, 12, 3, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::vec(("[a01]", inner), 0..4).prop_map(Value::from_iter),
        ]
    })
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(2_000))]

    #[test]
    fn patch_gives_the_same_result_as_the_json_patch_crate(
        mut document in any_json(),
        op in "add|remove|replace|move|copy|test",
        path in "(/[a01-]){0,2}",
        from in "(/[a01]){1,2}",
        value in any_json(),
    ) {
        let written = match op.as_str() {
            "remove" => json!([{"op": op, "path": path}]),
            "move" | "copy" => json!([{"op": op, "path": path, "from": from}]),
            _ => json!([{"op": op, "path": path, "value": value}]),
        };
        let own = JsonPatch::parse(&written.to_string()).ok();
        let own = own.and_then(|patch| patch.apply(format!("{document:#}").as_bytes()).ok());
        let other: json_patch::Patch = serde_json::from_value(written).unwrap();
        let other = json_patch::patch(&mut document, &other).ok().map(|()| document);
        prop_assert_eq!(own.map(|body| serde_json::from_slice::<Value>(&body).unwrap()), other);
    }
}
