#![allow(clippy::unwrap_used)] // a test fails by panicking

use std::io::Read;

use proptest::proptest;
use redrive_dead_letter::message::Properties;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use rstest::rstest;

use super::*;

const ALL: ExportRules = ExportRules { headers: None, with_bodies: true };

fn message(body: &[u8]) -> Message {
    let headers = [
        ("tenant", "acme".into()),
        ("parts", HeaderValue::Array(vec![HeaderValue::I32(815), HeaderValue::Bytes(b"nested".to_vec())])),
        ("x-error-stack", "Failed\n at Stock.reserve".into()),
        ("x-error-time", HeaderValue::I64(1_790_009_999)),
    ];
    let headers = Some(headers.into_iter().map(|(name, value)| (name.to_owned(), value)).collect());
    let properties =
        Properties { headers, correlation_id: Some("order-42".to_owned()), ..Properties::default() };
    Message { properties, body: body.to_vec(), ..Message::default() }
}

fn searchable(message: &Message, rules: &ExportRules) -> SearchableText {
    SearchableText::of(message, FailureContext::built_in(&PipelineQueues::default()), rules, 1_000)
}

fn excerpt(body: &[u8], text: &str) -> Option<String> {
    let found = TextSearch::new(text).unwrap().find(&searchable(&message(body), &ALL))?;
    Some(format!("{}: {}[{}]{}", found.field, found.before, found.matched, found.after))
}

#[rstest]
#[case(br#"{"id":4711}"#, " 4711 ", Some(r#"body: {"id":[4711]}"#))]
#[case(br"M\u00fcller \ud83d\ude00\/", "MÜLLER 😀/", Some("body: [Müller 😀/]"))]
#[case::as_written(br"C:\new", r"c:\new", Some(r"body: [C:\new]"))]
#[case::escaped_backslash(br"\\u00fc", "ü", None)]
#[case::broken_escapes(br"\ud83d \u00fc \u12", "ü", Some(r"body: \ud83d [ü] \u12"))]
#[case::undeclared_latin_1(b"K\xf6ln", "köln", None)]
#[case(b"", "42", Some("correlationId: order-[42]"))]
#[case(b"", "tenant=ac", Some("header tenant: [tenant=ac]me"))]
#[case(b"", "815", Some("header parts: parts=[815] nested"))]
#[case(b"", "stock.", Some("stack trace: Failed  at [Stock.]reserve"))]
#[case::name_of_a_field(b"", "correlation", None)]
#[case::time_of_the_failure(b"", "9999", None)]
#[case::no_pattern(b"a", ".*", None)]
fn search_returns_the_matching_field_and_an_excerpt(
    #[case] body: &[u8],
    #[case] text: &str,
    #[case] expected: Option<&str>,
) {
    assert_eq!(excerpt(body, text).as_deref(), expected);
}

#[rstest]
#[case("a47110", "4711", false)]
#[case("47110 order_4711", "4711", true)]
#[case::overlapping("11-1-1", "1-1", true)]
#[case("id:4711", ":4711", true)]
#[case("39399abb-b1cf-4711-8d91-2a981c4b0c75", "4711", false)]
#[case("39399abb-b1cf-4711-8d91-2a981c4b0c75", "39399abb", false)]
#[case("ä39399ABB-B1CF-4711-8D91-2A981C4B0C75", "2a981c4b0c75", false)]
#[case("39399abb-b1cf-4711-8d91-2a981c4b0c75-4711", "4711", true)]
#[case("order-39399abb-b1cf-4711-8d91-2a981c4b0c75", "39399abb-b1cf-4711-8d91-2a981c4b0c75", true)]
#[case::no_uuid("2026-4711-0001", "4711", true)]
fn whole_word_does_not_continue_in_letters_or_digits(
    #[case] body: &str,
    #[case] text: &str,
    #[case] expected: bool,
) {
    assert_eq!(TextSearch::new(text).unwrap().with_whole_word(true).is_match(body.as_bytes(), ""), expected);
}

#[test]
fn hidden_parts_are_counted_and_never_match() {
    let rules = ExportRules { headers: Some(vec!["parts".to_owned()]), with_bodies: false };
    let text = searchable(&message(b"secret"), &rules);
    let found = ["secret", "acme", "nested"].map(|word| TextSearch::new(word).unwrap().find(&text).is_some());
    assert_eq!(found, [false, false, true]);
    assert_eq!(text.gaps, SearchGaps { hidden_bodies: 1, hidden_headers: 1, ..SearchGaps::default() });
}

#[test]
fn undeclared_gzip_is_decoded_or_counted() {
    let plain = "€".repeat(1_000);
    let mut gzip = Vec::new();
    flate2::read::GzEncoder::new(plain.as_bytes(), flate2::Compression::fast())
        .read_to_end(&mut gzip)
        .unwrap();
    assert_eq!(excerpt(&gzip, "€").unwrap(), format!("body: [€]{}…", "€".repeat(40)));
    assert_eq!(searchable(&message(&gzip), &ALL).gaps.cut_bodies, 1);
    assert_eq!(searchable(&message(&gzip[..12]), &ALL).gaps.undecodable_bodies, 1);
}

proptest! {
    #[test]
    fn unescaping_reverses_both_notations_of_json(text in "[\\\\u\"/0d\\x00-\\x1fé😀]{0,20}") {
        assert_eq!(unescape_json(&serde_json::to_string(&text).unwrap()), format!("\"{text}\""));
        assert_eq!(unescape_json(&text.encode_utf16().map(|unit| format!("\\u{unit:04x}")).collect::<String>()), text);
    }
}
