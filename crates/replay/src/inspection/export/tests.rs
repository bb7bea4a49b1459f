use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::{HeaderValue, Properties};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use rstest::rstest;

use super::*;

fn to_line(message: &Message) -> String {
    let cause = Cause::read(message, FailureContext::built_in(&PipelineQueues::default()));
    let variant = CauseVariant::read(message, &cause, FrameworkTable::BUILT_IN);
    let rules = ExportRules { headers: None, with_bodies: true };
    let exported = ExportedMessage::of_variant(message.clone(), &variant, &rules, FrameworkTable::BUILT_IN);
    serde_json::to_string(&exported.with_fingerprint(Fingerprint::of(message))).expect("JSON")
}

#[rstest]
#[case::can_be_restored(true)]
#[case::without_its_body(false)]
fn only_a_line_with_a_body_has_the_secrets_of_its_error(#[case] with_bodies: bool) {
    let mut message = Message::default();
    let headers = ["x-error-message", "x-error-stack"];
    message.properties.headers =
        Some(headers.map(|name| (name.to_owned(), "postgres://shop:Hunter2@db".into())).into());
    let cause = Cause::read(&message, FailureContext::built_in(&PipelineQueues::default()));
    let variant = CauseVariant::read(&message, &cause, FrameworkTable::BUILT_IN);
    let rules = ExportRules { headers: Some(Vec::new()), with_bodies };

    let exported = ExportedMessage::of_variant(message, &variant, &rules, FrameworkTable::BUILT_IN);

    let line = serde_json::to_string(&exported).expect("JSON");
    assert_eq!(line.matches("postgres://shop:").count(), 2);
    assert_eq!(line.contains("Hunter2"), with_bodies);
}

fn read_line(line: &[u8]) -> Result<(Message, bool), read::ExportLineError> {
    ExportReader::new(1, false).read_line(line).map(|line| (line.message, line.has_types))
}

fn any_value() -> impl Strategy<Value = HeaderValue> {
    let scalar = prop_oneof![
        any::<bool>().prop_map(HeaderValue::Bool),
        any::<i8>().prop_map(HeaderValue::I8),
        any::<u8>().prop_map(HeaderValue::U8),
        any::<i16>().prop_map(HeaderValue::I16),
        any::<u16>().prop_map(HeaderValue::U16),
        any::<i32>().prop_map(HeaderValue::I32),
        any::<u32>().prop_map(HeaderValue::U32),
        any::<i64>().prop_map(HeaderValue::I64),
        proptest::num::f32::ANY.prop_map(HeaderValue::F32),
        proptest::num::f64::ANY.prop_map(HeaderValue::F64),
        any::<(u8, u32)>().prop_map(|(scale, value)| HeaderValue::Decimal { scale, value }),
        "NaN|1.5|aGk=|.*".prop_map(|text| HeaderValue::from(text.as_str())),
        any::<Vec<u8>>().prop_map(HeaderValue::Text),
        any::<Vec<u8>>().prop_map(HeaderValue::Bytes),
        any::<u64>().prop_map(HeaderValue::Timestamp),
        Just(HeaderValue::Void),
    ];
    scalar.prop_recursive(3, 12, 3, |inner| {
        prop_oneof![
            vec(inner.clone(), 0..4).prop_map(HeaderValue::Array),
            btree_map("base64|timestamp|decimal|.?", inner, 0..3).prop_map(HeaderValue::Table),
        ]
    })
}

proptest! {
    #[test]
    fn line_keeps_every_byte_and_type(
        headers in proptest::option::of(btree_map(".{0,3}", any_value(), 0..12)),
        texts: [Option<String>; 10],
        numbers: (Option<u8>, Option<u8>, Option<u64>),
        body: Vec<u8>,
    ) {
        let (delivery_mode, priority, timestamp) = numbers;
        let [
            content_type, content_encoding, correlation_id, reply_to, expiration, message_id, kind, user_id, app_id,
            cluster_id,
        ] = texts;
        let properties = Properties {
            content_type, content_encoding, headers, delivery_mode, priority, correlation_id, reply_to, expiration,
            message_id, timestamp, kind, user_id, app_id, cluster_id,
        };
        let message = Message { properties, body, ..Message::default() };
        let read = read_line(to_line(&message).as_bytes()).expect("a whole message");
        // As strings, NaN equals itself, and the two zeros differ.
        assert_eq!(format!("{read:?}"), format!("{:?}", (message, true)));
    }
}

#[test]
fn headers_deeper_than_the_limit_of_serde_json_are_read() {
    let deep = (0..150).fold(HeaderValue::I8(1), |inner, _| HeaderValue::Array(vec![inner]));
    let mut message = Message::default();
    message.properties.headers = Some([("deep".to_owned(), deep)].into());
    assert_eq!(read_line(to_line(&message).as_bytes()).expect("a whole message").0, message);
}

#[rstest]
#[case::no_body(r#","body":"hi""#, "", "has no body")]
#[case::omitted(r#""body":"#, r#""omittedHeaders":["tenant"],"body":"#, "lacks the headers tenant")]
#[case::cut_off(r#"hi"}"#, "h", "ends inside a message")]
#[case::edited(r#""hi""#, r#""hello""#, "add --allow-edited")]
#[case::body_as_json(r#""hi""#, r#"{"id":1}"#, "write a string")]
#[case::overflow(r#""n":1"#, r#""n":300"#, r#""n" does not fit"#)]
#[case::misspelt(r#""properties":{"#, r#""properties":{"messageID":"1""#, "unknown field `messageID`")]
fn incomplete_line_is_refused(#[case] from: &str, #[case] to: &str, #[case] reason: &str) {
    let mut message = Message { body: b"hi".to_vec(), ..Message::default() };
    message.properties.headers = Some([("n".to_owned(), HeaderValue::I8(1))].into());
    let error = read_line(to_line(&message).replace(from, to).as_bytes()).expect_err("a refusal");
    assert!(error.to_string().contains(reason), "{error}");
}

#[rstest]
#[case::export(include_str!("../../../../../tests/released/8379fc7/export.jsonl"), LineIntegrity::Unchanged)]
#[case::archive(include_str!("../../../../../tests/released/8379fc7/discard.archive.jsonl"), LineIntegrity::Unchanged)]
#[case::edit(include_str!("../../../../../tests/released/8379fc7/edit.archive.jsonl"), LineIntegrity::Unchanged)]
#[case::first_format(include_str!("../../../../../tests/released/f263f3a/export.jsonl"), LineIntegrity::WithoutFingerprint)]
fn released_export_passes_the_integrity_check(#[case] file: &str, #[case] integrity: LineIntegrity) {
    let mut reader = ExportReader::new(1, false);
    for line in file.lines() {
        assert_eq!(reader.read_line(line.as_bytes()).expect("a whole message").integrity, integrity);
    }
    reader.check_end().expect("a whole file");
}

#[rstest]
#[case::rounded(&[("123456789", "123456800")], "Err(Rounded)")]
#[case::exponent(&[("1790000000123456789", "1.79e+18")], "Err(Rounded)")]
#[case::header(&[("123456789", "123456788")], "Err(Changed)")]
#[case::body_of_the_same_size(&[(r#""hi""#, r#""ho""#)], "Err(Changed)")]
#[case::marked_as_edited(&[(r#""bodyBytes":2,"body":"hi""#, r#""body":"hello""#)], "Ok(Changed)")]
#[case::marked_and_rounded(&[(r#""bodyBytes":2,"#, ""), ("123456789", "123456800")], "Err(Rounded)")]
#[case::reformatted(&[("2.0", "2"), (",", ", ")], "Ok(Unchanged)")]
fn changed_line_is_refused_unless_edits_are_allowed(#[case] edits: &[(&str, &str)], #[case] expected: &str) {
    let mut message = Message { body: b"hi".to_vec(), ..Message::default() };
    let values = vec![HeaderValue::I64(1_790_000_000_123_456_789), HeaderValue::F64(2.0)];
    message.properties.headers = Some([("ids".to_owned(), HeaderValue::Array(values))].into());
    let line = edits.iter().fold(to_line(&message), |line, (from, to)| line.replace(from, to));
    let read = |allows_edits| {
        let mut reader = ExportReader::new(1, false).allowing_edits(allows_edits);
        reader.read_line(line.as_bytes()).map(|line| line.integrity)
    };
    assert_eq!(format!("{:?}", read(false)), expected);
    assert!(read(true).is_ok());
}

#[test]
fn unchanged_line_with_an_unusual_nan_is_accepted() {
    let mut message = Message::default();
    let nan_of_go = HeaderValue::F64(f64::from_bits(0x7FF8_0000_0000_0001));
    message.properties.headers = Some([("ratio".to_owned(), nan_of_go)].into());
    let line = ExportReader::new(1, false).read_line(to_line(&message).as_bytes()).expect("a whole message");
    assert_eq!(line.integrity, LineIntegrity::HasNan);
}

#[test]
fn floats_are_exported_with_a_decimal_point_and_no_extra_digits() {
    let floats = vec![HeaderValue::F64(1.0), HeaderValue::F32(1.0), HeaderValue::F32(0.1)];
    assert_eq!(json!(write::ExportedHeader(&HeaderValue::Array(floats))).to_string(), "[1.0,1.0,0.1]");
}

/// The lines are from an export of three messages.
#[rstest]
#[case::concatenated(1, &[1, 2, 3, 1, 2, 3], "Ok(())")]
#[case::continued(2, &[2, 3], "Ok(())")]
#[case::no_end(1, &[1, 2], "MissingEnd(2)")]
#[case::continued_without_end(2, &[2], "MissingEnd(2)")]
#[case::no_start(1, &[2, 3], "expected: 1, found: 2")]
#[case::gap(1, &[1, 3], "expected: 2, found: 3")]
#[case::appended_after_a_kill(1, &[1, 1, 2, 3], "expected: 2, found: 1")]
fn missing_lines_are_refused_unless_allowed(#[case] first: u64, #[case] lines: &[u64], #[case] result: &str) {
    let read = |allows_partial| {
        let mut reader = ExportReader::new(first, allows_partial);
        for number in lines {
            let fields = format!(r#"{{"sequence":{number},"last":{},"#, *number == 3);
            reader.read_line(to_line(&Message::default()).replacen('{', &fields, 1).as_bytes())?;
        }
        reader.check_end()
    };
    assert!(format!("{:?}", read(false)).contains(result), "{:?}", read(false));
    assert!(read(true).is_ok());
}
