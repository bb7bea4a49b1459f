use redrive_dead_letter::pipeline_queues::PipelineQueues;
use rstest::rstest;
use serde_json::json;

use super::*;

const ALL: ExportRules = ExportRules { headers: None, with_bodies: true };

fn message(body: &[u8]) -> Message {
    Message { body: body.to_vec(), ..Message::default() }
}

fn read(location: &str, message: &Message, rules: &ExportRules) -> Result<String, SearchGaps> {
    let location: KeyLocation = location.parse().unwrap();
    location.read(message, FailureContext::built_in(&PipelineQueues::default()), rules)
}

#[rstest]
#[case(br#"{"id": 4711 }"#, Some("4711"))]
#[case(br#" {"id": "47\u00311"}"#, Some("4711"))]
#[case(br#"{"id": 4711.0}"#, Some("4711"))]
#[case(br#"{"id": "4711.0"}"#, Some("4711.0"))]
#[case(br#"{"id": 123456789012345678901234567891}"#, Some("123456789012345678901234567891"))]
#[case::message_pack(b"\x81\xa2id\xcf\xff\xff\xff\xff\xff\xff\xff\xfe", Some("18446744073709551614"))]
#[case::undeclared_latin_1(b"{\"id\": \"K\xf6ln\"}", None)]
#[case(br#"{"customer": {"id": 4711}}"#, None)]
#[case(br#"{"id": [4711]}"#, None)]
#[case(br#"{"id": null}"#, None)]
#[case(br#"{"id": ""}"#, None)]
#[case(br#"{"id": 4711"#, None)]
fn key_is_the_string_or_number_at_the_pointer(#[case] body: &[u8], #[case] key: Option<&str>) {
    assert_eq!(read("/id", &message(body), &ALL).ok().as_deref(), key);
}

#[test]
fn long_value_counts_as_missing() {
    let body = json!({"id": "7".repeat(MAX_KEY_BYTES + 1)}).to_string();
    assert_eq!(read("/id", &message(body.as_bytes()), &ALL).unwrap_err().missing_keys, 1);
}

#[rstest]
fn key_is_read_only_if_it_is_visible(
    #[values("/id", "header:id")] location: &str,
    #[values(HeaderValue::I64(7), "7".into(), HeaderValue::Bytes(b"7".to_vec()))] header: HeaderValue,
) {
    let mut order = message(br#"{"id": 7}"#);
    order.properties.headers = Some([("id".to_owned(), header)].into());
    assert_eq!(read(location, &order, &ALL).unwrap(), "7");
    let hidden = ExportRules { headers: Some(Vec::new()), with_bodies: false };
    assert_eq!(read(location, &order, &hidden), read(location, &message(b""), &hidden));
}

#[rstest]
fn key_in_an_envelope_is_hidden_with_the_body(#[values("/id", "header:id")] location: &str) {
    let body = json!({"Message": r#"{"id": "a-7"}"#, "BasicProperties": {"Headers": {"id": "a-7"}}});
    let mut envelope = message(body.to_string().as_bytes());
    envelope.properties.kind = Some("EasyNetQ.SystemMessages.Error, EasyNetQ".to_owned());
    assert_eq!(read(location, &envelope, &ALL).unwrap(), "a-7");
    assert!(read(location, &envelope, &ExportRules { headers: None, with_bodies: false }).is_err());
}

#[rstest]
#[case("orderId=4711", "4711", Some(true))]
#[case("ORDERID = \"4711\"", "4711", Some(true))]
#[case("/data/orderId=YQ==", "YQ==", Some(true))]
#[case("orderId=39399ABB-B1CF-4711-8D91-2A981C4B0C75", "39399abb-b1cf-4711-8d91-2a981c4b0c75", Some(true))]
#[case("orderId=4711", "47110", Some(false))]
#[case("orderId=4711", "4711-2", Some(false))]
#[case("orderId=aB", "Ab", Some(false))]
#[case::unset_variable("orderId=", "4711", Some(false))]
#[case("orderIds=4711", "4711", None)]
#[case("tenant=acme", "acme", None)]
#[case("ääää=1", "1", None)]
fn only_a_search_with_the_name_compares_keys(
    #[case] search: &str,
    #[case] key: &str,
    #[case] is_match: Option<bool>,
) {
    let location: KeyLocation = "/data/orderId".parse().unwrap();
    assert_eq!(location.parse_search(search).map(|wanted| wanted.matches(key)), is_match);
}

#[rstest]
#[case("body:/order/id", Ok("id"))]
#[case("/0/0", Ok("/0/0"))]
#[case("header:order-id", Ok("order-id"))]
#[case("orderId", Err(KeyLocationError::Notation))]
#[case("/orderId/", Err(KeyLocationError::Pointer))]
#[case("/a~b", Err(KeyLocationError::Pointer))]
#[case("header:", Err(KeyLocationError::HeaderName))]
#[case("header:x-death", Err(KeyLocationError::ManagedHeader))]
fn flag_gives_a_name_or_is_refused(#[case] flag: &str, #[case] name: Result<&str, KeyLocationError>) {
    assert_eq!(flag.parse::<KeyLocation>().map(|location| location.name()), name.map(str::to_owned));
}

#[test]
fn record_key_is_the_default_on_a_log_and_is_hidden_with_the_body() {
    let location = KeyLocation::or_default(None, Capabilities::KAFKA).unwrap();
    let read = |key: &[u8], with_bodies| {
        let record =
            redrive_dead_letter::kafka::record::Record { key: Some(key.to_vec()), ..Default::default() };
        let queues = PipelineQueues::default();
        let rules = ExportRules { headers: None, with_bodies };
        location.read(&record.into_message("dlt", "id"), FailureContext::built_in(&queues), &rules)
    };
    assert_eq!(location.label(&read(b"order-17", true).unwrap()), "key=order-17");
    assert!(location.parse_search("key=order-17").is_some_and(|wanted| wanted.matches("order-17")));
    assert_eq!(read(b"order-17", false).unwrap_err().hidden_bodies, 1);
    assert_eq!(read(&17_u64.to_be_bytes(), true).unwrap_err().missing_keys, 1);
    assert_eq!(KeyLocation::or_default(None, Capabilities::RABBITMQ), None);
}
