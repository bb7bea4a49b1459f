use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::message::body::*;
use redrive_dead_letter::message::{Message, Properties};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::inspection::export::ExportRules;
use redrive_replay::inspection::key::KeyLocation;
use redrive_replay::inspection::search::{SearchGaps, SearchableText, TextSearch};
use redrive_replay::selection::expression::Expression;
use rstest::rstest;

const JSON: &str = r#"{"city":"Köln"}"#;
const LATIN_1: &[u8] = b"{\"city\":\"K\xf6ln\"}";
const MESSAGE_PACK: &[u8] = b"\x81\xa4city\xa5K\xc3\xb6ln";
/// The output of the command `zstd`, with a checksum.
const ZSTD: &[u8] = b"\x28\xb5\x2f\xfd\x04\x58\x81\0\0{\"city\":\"K\xc3\xb6ln\"}\xd9\x1c\x1c\xd8";

/// A declaration with a slash is the content type, and any other the content encoding.
fn message(body: impl Into<Vec<u8>>, declared: &str) -> Message {
    let mut message = Message { body: body.into(), ..Message::default() };
    let Properties { content_type, content_encoding, .. } = &mut message.properties;
    *(if declared.contains('/') { content_type } else { content_encoding }) = Some(declared.to_owned());
    message
}

fn utf_16(text: &str, to_bytes: fn(u16) -> [u8; 2]) -> Vec<u8> {
    text.encode_utf16().flat_map(to_bytes).collect()
}

fn zstd(plain: &[u8]) -> Vec<u8> {
    Compression::Zstd.compress(plain).unwrap()
}

fn searchable(message: &Message) -> SearchableText {
    let rules = ExportRules { headers: None, with_bodies: true };
    SearchableText::of(message, FailureContext::built_in(&PipelineQueues::default()), &rules, 1_000)
}

fn read_city(message: &Message) -> Result<String, SearchGaps> {
    let rules = ExportRules { headers: None, with_bodies: true };
    KeyLocation::Body("/city".to_owned()).read(
        message,
        FailureContext::built_in(&PipelineQueues::default()),
        &rules,
    )
}

fn evaluate(source: &str, message: &Message) -> Result<bool, String> {
    Expression::new(source, true).unwrap().evaluate(message)
}

#[rstest]
#[case::message_pack(message(MESSAGE_PACK, "application/x-msgpack"))]
#[case::undeclared_message_pack(message(MESSAGE_PACK, ""))]
#[case::zstd(message(ZSTD, "zstd"))]
#[case::undeclared_zstd(message(ZSTD, ""))]
#[case::message_pack_in_two_frames(message([zstd(&MESSAGE_PACK[..3]), zstd(&MESSAGE_PACK[3..])].concat(), ""))]
#[case::utf_16(message(utf_16(JSON, u16::to_le_bytes), "text/json; Charset=\"UTF-16\""))]
#[case::undeclared_utf_8(message(JSON, ""))]
#[case::utf_8_as_binary(message(JSON, "binary"))]
#[case::encoding_that_is_no_charset(message(JSON, "json"))]
#[case::charset_in_single_quotes(message(LATIN_1, "text/json; charset='ISO-8859-1'"))]
#[case::compression_and_charset(message(zstd(LATIN_1), "zstd:ISO-8859-1"))]
#[case::mark_and_unknown_charset(message(utf_16(&format!("\u{feff}{JSON}"), u16::to_le_bytes), "cp037"))]
#[case::utf_16_with_a_mark(message(utf_16(&format!("\u{feff}{JSON}"), u16::to_be_bytes), "UTF-8"))]
#[case::big_endian_without_a_mark(message(utf_16(JSON, u16::to_be_bytes), "text/json; charset=utf-16be"))]
#[case::latin_1(message(LATIN_1, "ISO-8859-1"))]
#[case::json_declared_as_message_pack(message(JSON, "application/msgpack"))]
fn searches_and_selectors_read_the_same_decoded_body(#[case] message: Message) {
    let text = searchable(&message);
    assert_eq!(text.body, JSON.as_bytes());
    assert_eq!(text.gaps, SearchGaps::default());
    assert_eq!(read_city(&message).unwrap(), "Köln");
    for source in [
        "body.city == 'Köln'",
        "body.contains('Köln')",
        "string(body).contains('Köln')",
        "bodyString('/city') == 'Köln'",
    ] {
        assert_eq!(evaluate(source, &message), Ok(true), "{source}");
    }
}

#[test]
fn size_in_a_selector_counts_the_bytes_before_the_conversion() {
    assert_eq!(evaluate("size(body) == 12", &message(MESSAGE_PACK, "application/msgpack")), Ok(true));
}

#[rstest]
#[case::numbers_as_keys(b"\x82\x02\xc0\xff\xc3", r#"{"2":null,"-1":true}"#)]
#[case::largest_number(b"\xcf\xff\xff\xff\xff\xff\xff\xff\xff", "18446744073709551615")]
#[case::binary(b"\xc4\x02ab", r#""ab""#)]
#[case::seconds(b"\xd6\xff\0\0\0\x3c", r#""1970-01-01T00:01:00Z""#)]
#[case::nanoseconds(b"\xd7\xff\0\0\0\x04\0\0\0\x01", r#""1970-01-01T00:00:01.000000001Z""#)]
#[case::before_1970(b"\xc7\x0c\xff\0\0\0\0\xff\xff\xff\xff\xff\xff\xff\xff", r#""1969-12-31T23:59:59Z""#)]
fn message_pack_values_that_json_lacks_are_converted(#[case] body: &[u8], #[case] json: &str) {
    assert_eq!(
        str::from_utf8(&DecodedBody::of(&message(body, "application/msgpack")).unwrap().bytes),
        Ok(json)
    );
}

#[rstest]
#[case::truncated_zstd(message(&ZSTD[..20], ""), BodyError::Invalid("zstd"))]
#[case::large_zstd(message(zstd(&vec![0; 2 << 20]), ""), BodyError::TooLarge("zstd"))]
#[case::false_length(
    message(b"\xdd\xff\xff\xff\xff", "application/msgpack"),
    BodyError::Invalid("MessagePack")
)]
#[case::two_values(message(MESSAGE_PACK.repeat(2), "application/msgpack"), BodyError::Invalid("MessagePack"))]
#[case::deep(message(vec![0x91; 100_000], "application/msgpack"), BodyError::Invalid("MessagePack"))]
#[case::lz4_inside(
    message(b"\x92\xd4\x62\x05\xc4\x01a", "application/msgpack"),
    BodyError::Unsupported("lz4")
)]
#[case::undeclared_lz4(message(b"\x92\xd4\x62\x05\xc4\x01a", ""), BodyError::Unsupported("lz4"))]
#[case::large_utf_16(message(b"a\0".repeat(2 << 20), "utf-16"), BodyError::TooLarge("UTF-16LE"))]
fn body_that_is_not_decoded_is_counted_and_fails_a_selector(
    #[case] message: Message,
    #[case] error: BodyError,
) {
    assert_eq!(searchable(&message).gaps.undecodable_bodies, 1);
    assert_eq!(evaluate("!body.contains('a')", &message), Err(error.to_string()));
}

#[rstest]
#[case::undeclared_latin_1(message(LATIN_1, ""), BodyError::Malformed("UTF-8"))]
#[case::latin_1_declared_as_utf_8(
    message(LATIN_1, "application/json; charset=utf-8"),
    BodyError::Malformed("UTF-8")
)]
#[case::malformed_after_the_searched_part(message([JSON.repeat(100).as_bytes(), b"\xff"].concat(), ""), BodyError::Malformed("UTF-8"))]
#[case::undeclared_utf_16(message(utf_16(JSON, u16::to_le_bytes), ""), BodyError::Malformed("UTF-8"))]
#[case::charset_only_in_xml(
    message(b"<?xml encoding='latin1'?><city>K\xf6ln</city>", ""),
    BodyError::Malformed("UTF-8")
)]
#[case::pickle(message(b"\x80\x04\x8c\x04city\x94.", "binary"), BodyError::Malformed("UTF-8"))]
#[case::utf_8_declared_as_utf_16(message(r#"{"city":"Bonn"}"#, "utf-16"), BodyError::Malformed("UTF-16LE"))]
#[case::utf_8_that_is_valid_utf_16(
    message(r#"{"city":"Ulm"}"#, "utf-16"),
    BodyError::Mislabelled("UTF-16LE")
)]
#[case::utf_8_declared_as_latin_1(message(JSON, "ISO-8859-1"), BodyError::Mislabelled("windows-1252"))]
#[case::half_a_character(message(b"\xff\xfec\0i", ""), BodyError::Malformed("UTF-16LE"))]
#[case::unknown_in_the_type(message(JSON, "application/json; charset=utf-7"), BodyError::UnknownCharset)]
#[case::ebcdic(message(b"\xc0\x7f\x83\x89\xa3\xa8\x7f", "cp037"), BodyError::Malformed("UTF-8"))]
fn body_that_is_not_text_in_its_charset_matches_no_test_and_no_negation(
    #[case] message: Message,
    #[case] error: BodyError,
) {
    let text = searchable(&message);
    assert_eq!(text.gaps, SearchGaps { undecodable_bodies: 1, ..SearchGaps::default() });
    assert_eq!(TextSearch::new("city").unwrap().find(&text), None);
    assert_eq!(read_city(&message).unwrap_err().missing_keys, 1);
    for test in [
        "body.contains('city')",
        "string(body).contains('city')",
        "has(body.city)",
        "bodyString('/city') == 'Köln'",
        "bodyType('') == 'invalid'",
    ] {
        for source in [test.to_owned(), format!("!({test})")] {
            assert_eq!(evaluate(&source, &message), Err(error.to_string()), "{source}");
        }
    }
}

#[test]
fn binary_body_is_shown_without_its_compression() {
    let text = searchable(&message(zstd(b"\x80\x04city"), ""));
    assert_eq!((text.body.as_slice(), text.compression), (&b"\x80\x04city"[..], Some(Compression::Zstd)));
}

#[test]
fn undeclared_utf_16_of_ascii_text_matches_no_word_and_no_negation() {
    let message = message(utf_16(r#"{"city":"Bonn"}"#, u16::to_le_bytes), "");
    assert_eq!(searchable(&message).gaps.binary_bodies, 1);
    for source in ["body.contains('Bonn')", "!body.contains('Bonn')", "!has(body.city)"] {
        assert!(evaluate(source, &message).is_err(), "{source}");
    }
}

#[rstest]
#[case(r"body.startsWith(b'\x80\x04')", true)]
#[case(r"body.startsWith(b'\x04')", false)]
#[case(r"body.contains(b'EUR')", true)]
#[case(r"body.contains(b'USD')", false)]
#[case(r"body.endsWith(b'\x94.')", true)]
#[case(r"body.endsWith(b'EUR')", false)]
fn body_that_is_not_text_can_be_selected_by_its_bytes(#[case] expression: &str, #[case] is_selected: bool) {
    assert_eq!(evaluate(expression, &message(b"\x80\x04\x8c\x03EUR\x94.", "")), Ok(is_selected));
}

#[rstest]
#[case::protobuf(b"\x08\xe7\x24\x12\x03EUR")]
#[case::pickle(b"\x80\x04\x8c\x03EUR\x94.")]
fn unknown_binary_format_is_counted_and_its_strings_are_searched(#[case] body: &[u8]) {
    let text = searchable(&message(body, "ISO-8859-1"));
    assert_eq!(text.gaps, SearchGaps { binary_bodies: 1, ..SearchGaps::default() });
    assert!(TextSearch::new("eur").unwrap().find(&text).is_some());
}
