use jiff::Timestamp;
use proptest::prelude::*;
use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::compatibility::ConsumerPreparation;
use redrive_dead_letter::edit::{JsonPatch, MessageEdit};
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::{FrameworkColumn, FrameworkTable};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::body::{Compression, base64_text};
use redrive_dead_letter::payload::table;
use redrive_dead_letter::payload::*;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::sqs::format::{Arn, ReceivedMessage};
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::export::ExportRules;
use redrive_replay::inspection::key::KeyLocation;
use redrive_replay::inspection::search::{SearchableText, TextSearch};
use redrive_replay::selection::parsed::ParsedMessage;
use redrive_replay::selection::{CompiledSelection, Criteria, Expression};
use redrive_replay::settings::RunFence;
use rstest::rstest;
use serde_json::{Value, json};

const TABLE: &FrameworkTable = FrameworkTable::BUILT_IN;

/// One sample for each row. `JSON`, `STRING`, `BASE64` and `GZIP` stand for the content.
const SNS: &str = r#"{"Type":"Notification", "TopicArn":"arn:aws:sns:eu-west-1:1:sales","Message":STRING}"#;
const CELERY: &str = r#"{"body": "BASE64", "content-type": "application/json", "headers": {"task": "bill", "retries": 3}, "properties": {"body_encoding": "base64"}}"#;
const MASSTRANSIT: &str = r#"{"messageType":["urn:message:Shop:Bill"],"message":JSON,"messageId":"m"}"#;
const S3: &str = r#"["software.amazon.payloadoffloading.PayloadS3Pointer",{"s3Key":"k"}]"#;
const OLD_S3: &str = r#"["com.amazon.sqs.javamessaging.MessageS3Pointer",{"s3Key":"k"}]"#;
const SAMPLES: [&str; 10] = [
    SNS,
    CELERY,
    MASSTRANSIT,
    r#"{"Records":[{"EventSource":"aws:sns","Sns":{"Message":STRING}}]}"#,
    r#"{"requestContext":{"functionArn":"arn:aws:lambda:eu-west-1:1:function:f"},"requestPayload":JSON}"#,
    r#"{"BasicProperties":{},"Message":STRING}"#,
    r#"{"basicProperties":{},"message":STRING}"#,
    r#"{"error":"e","num_attempts":1,"failed_at":"","payload":"GZIP"}"#,
    "BASE64",
    "GZIP",
];

fn wrap(content: &str, sample: &str) -> String {
    let forms = [
        ("JSON", content.to_owned()),
        ("STRING", json!(content).to_string()),
        ("BASE64", base64_text::encode(content.as_bytes())),
        ("GZIP", base64_text::encode(&Compression::Gzip.compress(content.as_bytes()).unwrap())),
    ];
    let (place, form) = forms.iter().find(|(place, _)| sample.contains(place)).unwrap();
    sample.replace(place, form)
}

/// Only JSON is put into bare Base64 or into a JSON field.
fn nest(content: &str, samples: &[&str]) -> Message {
    let fits =
        |inner: &str, sample: &str| inner.starts_with('{') || !sample.contains("JSON") && sample != "BASE64";
    message(&samples.iter().fold(content.to_owned(), |inner, sample| {
        if fits(&inner, sample) { wrap(&inner, sample) } else { inner }
    }))
}

fn message(body: &str) -> Message {
    let queue = Arn::parse("arn:aws:sqs:eu-west-1:111122223333:dlq").unwrap();
    ReceivedMessage { body: body.to_owned(), ..ReceivedMessage::default() }.into_message(&queue)
}

fn evaluate(expression: &str, message: &Message) -> Option<bool> {
    Expression::new(expression, true).unwrap().evaluate(message).ok()
}

fn patched(mut message: Message, patch: &Value) -> Option<String> {
    let patch = Some(JsonPatch::parse(&patch.to_string()).unwrap());
    MessageEdit { patch, ..MessageEdit::default() }.apply(&mut message).ok()?;
    String::from_utf8(message.body).ok()
}

fn observe(message: &Message, wanted: &str) -> String {
    let context = FailureContext { queues: &PipelineQueues::default(), frameworks: TABLE };
    let rules = ExportRules { headers: None, with_bodies: true };
    let key = KeyLocation::Body("/order/id".to_owned()).read(message, context, &rules);
    let found =
        TextSearch::new(wanted).unwrap().find(&SearchableText::of(message, context, &rules, usize::MAX));
    let expressions = [
        r#"bodyType("/currency") == "missing""#,
        "body.currency == 'EUR'",
        "has(body.currency)",
        "body.contains('EUR')",
        "size(body) % 2 == 0",
    ];
    format!("{key:?} {found:?} {:?}", expressions.map(|expression| evaluate(expression, message)))
}

#[test]
fn every_row_has_a_sample() {
    let bodies = SAMPLES.map(|sample| wrap("{}", sample));
    let found = Vec::from_iter(
        bodies
            .iter()
            .map(String::as_str)
            .chain([S3, OLD_S3])
            .filter_map(|body| table::find_row(body.as_bytes())),
    );
    for row in table::ENVELOPES {
        assert!(found.iter().any(|one| std::ptr::eq(*one, row)), "{}", row.name);
    }
}

proptest! {
    #[test]
    fn wrapping_changes_no_key_match_or_edit(
        id in r#"o[a-zü😀"\\/]{1,9}"#,
        currency in prop::option::of("EUR|USD"),
        samples in prop::collection::vec(prop::sample::select(&SAMPLES[..]), 1..4),
    ) {
        let currency = currency.map(|name| format!(r#", "currency": "{name}""#)).unwrap_or_default();
        let order = format!(r#"{{"order": {{"id": {}, "total": 1.10}}{currency}}}"#, json!(id));
        prop_assert_eq!(observe(&nest(&order, &samples), &id), observe(&message(&order), &id));
        let patch = json!([
            {"op": "add", "path": "/country", "value": id},
            {"op": "move", "from": "/currency", "path": "/order/currency"},
        ]);
        let wanted = patched(message(&order), &patch).map(|order| nest(&order, &samples).body);
        prop_assert_eq!(patched(nest(&order, &samples), &patch).map(Vec::from), wanted);
    }
}

/// The ways in which producers write the same JSON. Some of them hide it from Redrive.
const ENCODINGS: [fn(&str) -> String; 6] = [
    str::to_owned,
    escape_non_ascii,
    |order| order.replace('/', r"\/"),
    |order| json!(escape_non_ascii(order)).to_string(),
    |order| json!({"event": escape_non_ascii(order)}).to_string(),
    |order| json!(base64_text::encode(order.as_bytes())).to_string(),
];

fn escape_non_ascii(json: &str) -> String {
    let escape = |unit: u16| match u8::try_from(unit) {
        Ok(byte) if byte.is_ascii() => char::from(byte).to_string(),
        _ => format!("\\u{unit:04x}"),
    };
    json.encode_utf16().map(escape).collect()
}

fn is_found(message: &Message, wanted: &str) -> bool {
    let context = FailureContext { queues: &PipelineQueues::default(), frameworks: TABLE };
    let rules = ExportRules { headers: None, with_bodies: true };
    TextSearch::new(wanted).unwrap().find(&SearchableText::of(message, context, &rules, usize::MAX)).is_some()
}

proptest! {
    #[test]
    fn expression_finds_what_a_search_finds_and_never_denies_what_the_payload_has(
        city in r#"K[ö😀/"][a-zö😀/"]{4,8}"#,
        encode in prop::sample::select(&ENCODINGS[..]),
        samples in prop::collection::vec(prop::sample::select(&SAMPLES[..]), 0..3),
    ) {
        let body = encode(&json!({"city": city}).to_string());
        let message = nest(&body, &samples);
        let literal = json!(city);
        let wanted = is_found(&message, &city).then_some(true);
        prop_assert_eq!(evaluate(&format!("body.contains({literal})"), &message), wanted);
        prop_assert_eq!(evaluate(&format!("!string(body).contains({literal})"), &message), wanted.map(|_| false));
        if !body.starts_with(r#"{"event""#) {
            for expression in ["bodyType('/city') != 'string'", "!has(body.city)"] {
                prop_assert_ne!(evaluate(expression, &message), Some(true), "{}", expression);
            }
        }
    }
}

#[rstest]
#[case::undeclared_latin_1(b"{\"city\": \"K\xf6ln\"}", "body.contains('Köln')", None)]
#[case::written_escape(br#""K\u00f6ln""#, r"body.contains('Köln') && body.contains('\\u00f6')", Some(true))]
#[case::size_of_two_readings(
    br#""K\u00f6ln""#,
    r"body.contains('Köln') && body.contains('\\u00f6') && size(body) > 15",
    None
)]
#[case::string_in_binary(b"\x0a\x04Bonn\x10\x01", "body.contains('Bonn')", Some(true))]
#[case::binary(b"\x0a\x04Bonn\x10\x01", "!body.contains('Köln')", None)]
#[case::field_of_binary(b"\x0a\x04Bonn\x10\x01", "bodyType('/city') != 'string'", None)]
#[case::type_of_binary(b"\x0a\x04Bonn\x10\x01", "bodyType('') == 'invalid'", None)]
#[case::type_of_base64(b"eyJjaXR5IjoiQm9ubiJ9", "bodyType('') == 'invalid'", None)]
#[case::type_of_cut_json(b"{\"city", "bodyType('') == 'invalid'", Some(true))]
#[case::base64(b"eyJjaXR5IjoiQm9ubiJ9", "!body.contains('Bonn')", None)]
fn body_without_an_envelope_is_read_as_a_search_reads_it(
    #[case] body: &[u8],
    #[case] expression: &str,
    #[case] matches: Option<bool>,
) {
    assert_eq!(evaluate(expression, &Message { body: body.to_vec(), ..Message::default() }), matches);
}

#[rstest]
#[case(SNS, "body.TopicArn.endsWith('sales') && body.n == 1")]
#[case(SNS, "body.Type == 'Notification' && bodyString('/Message/Type') == 'Order'")]
#[case(SNS, "body.Message.contains('Order') && bodyType('/Message') == 'string'")]
#[case(SNS, "body.contains('sales')")]
#[case(SNS, r#"body.contains('sales') && body.contains('"n":1')"#)]
#[case(MASSTRANSIT, "body.message.n == 1 && bodyType('/message/n') == 'number' && 'messageId' in body")]
fn expression_can_name_the_envelope(#[case] sample: &str, #[case] expression: &str) {
    assert_eq!(evaluate(expression, &nest(r#"{"n":1,"Type":"Order"}"#, &[sample])), Some(true));
}

#[test]
fn patch_can_name_the_envelope() {
    let patch = json!([
        {"op": "copy", "from": "/messageId", "path": "/message/n"},
        {"op": "replace", "path": "/messageId", "value": "new"},
    ]);
    let wanted = wrap(r#"{"n":"m"}"#, &MASSTRANSIT.replace("\"m\"", "\"new\""));
    assert_eq!(patched(nest(r#"{"n":1}"#, &[MASSTRANSIT]), &patch), Some(wanted));
}

#[rstest]
#[case::damaged(CELERY.replace("BASE64", "!"))]
#[case::pickled(CELERY.replace("BASE64", "gASVAQAAAAAAAAB9Lg=="))]
#[case::missing(SNS.replace("STRING", "null"))]
#[case::elsewhere(wrap(S3, SNS))]
#[case::older_pointer(OLD_S3.to_owned())]
fn unopened_payload_never_matches(#[case] body: String) {
    for expression in
        ["bodyType('/currency') != 'string'", "!body.contains('currency')", "!has(body.currency)"]
    {
        assert_eq!(evaluate(expression, &message(&body)), None, "{expression}");
    }
}

#[rstest]
#[case("ExtendedPayloadSize", None)]
#[case("SQSLargePayloadSize", None)]
#[case("size", Some(true))]
fn attribute_of_an_extended_client_marks_any_body_as_a_pointer(
    #[case] name: &str,
    #[case] matches: Option<bool>,
) {
    let mut message = message(r#"{"s3BucketName":"b","s3Key":"k"}"#);
    message.properties.headers.get_or_insert_default().insert(name.to_owned(), "400000".into());
    assert_eq!(evaluate("bodyType('/currency') == 'missing'", &message), matches);
}

#[rstest]
#[case("bodyType('/currency') == 'missing'", None)]
#[case("bodyType('/curency') == 'missing'", Some("PathNotFound"))]
#[case("!has(body.curency)", Some("PathNotFound"))]
#[case("body.Type != 'Order'", Some("PathInEnvelope"))]
fn selection_warns_of_a_path_that_misses_the_payload(#[case] expression: &str, #[case] check: Option<&str>) {
    let criteria = Criteria { expression: Some(expression.to_owned()), ..Criteria::default() };
    let mut selection = CompiledSelection::new(criteria, true).unwrap();
    for message in [r#"{"Type":"Order"}"#, r#"{"currency":"EUR"}"#].map(|order| nest(order, &[SNS])) {
        selection
            .select_next(&ParsedMessage::new(&message), RunFence { count: 2, time: Timestamp::UNIX_EPOCH });
    }
    assert_eq!(selection.warnings(BrokerWords::COMMON).first().map(|warning| warning.code.as_str()), check);
}

/// `None` if the message stays.
fn prepared(mut message: Message, frameworks: &FrameworkTable) -> Option<Vec<u8>> {
    let context = FailureContext { queues: &PipelineQueues::default(), frameworks };
    ConsumerPreparation { context, keep_expiration: false, now: Timestamp::UNIX_EPOCH }
        .prepare(&mut message)
        .is_none()
        .then_some(message.body)
}

#[test]
fn replay_resets_the_retries_of_celery_inside_base64() {
    let fresh = nest("[]", &[&CELERY.replace(": 3", ": 0"), "BASE64"]);
    assert_eq!(prepared(nest("[]", &[CELERY, "BASE64"]), TABLE), Some(fresh.body));
}

#[rstest]
#[case("JSON", true)]
#[case("STRING", true)]
#[case("\"BASE64\"", true)]
#[case("null,\"other\":JSON", false)]
#[case("\"AAEC\",\"other\":JSON", false)]
fn users_row_reads_and_removes_a_wrapper(#[case] content: &str, #[case] is_exact: bool) {
    let row = [(FrameworkColumn::ErrorMessage, "/error/text".to_owned())];
    let frameworks = &FrameworkTable::with_row(row.into()).with_payload(Some("/event"));
    let event = r#"{"event": "paid", "total": 1.10}"#;
    let wrapper = nest(event, &[&format!(r#"{{"error":{{"text":"declined"}},"event":{content}}}"#)]);
    assert_eq!(frameworks.error_message(&wrapper).as_deref(), Some("declined"));
    assert_eq!(prepared(wrapper, frameworks), is_exact.then(|| event.into()));
    let ordinary = r#"{"error":{"text":null},"event":{}}"#;
    assert_eq!(prepared(message(ordinary), frameworks), Some(ordinary.into()));
}

#[rstest]
#[case::undeclared_utf_16(|json: &str| json.encode_utf16().flat_map(u16::to_le_bytes).collect(), None)]
#[case::utf_8_declared_as_utf_16(|json: &str| json.into(), Some("utf-16"))]
fn wrapper_that_is_not_read_keeps_its_cause_and_stays(
    #[case] encode: fn(&str) -> Vec<u8>,
    #[case] declared: Option<&str>,
) {
    let row = [(FrameworkColumn::ErrorMessage, "/error".to_owned())];
    let frameworks = &FrameworkTable::with_row(row.into()).with_payload(Some("/event"));
    let context = FailureContext { queues: &PipelineQueues::default(), frameworks };
    let json = r#"{"error":"no stock in Köln","event":{}}"#;
    let plain = Message { body: json.into(), ..Message::default() };
    let mut wrapper = Message { body: encode(json), ..Message::default() };
    wrapper.properties.content_encoding = declared.map(str::to_owned);
    assert_eq!(Cause::read(&wrapper, context).id(), Cause::read(&plain, context).id());
    assert_eq!(prepared(wrapper, frameworks), None);
}

#[rstest]
#[case::latin_1(b"{\"error\":\"x\",\"event\":[\"K\xf6ln\"]}", Some(r#"["Köln"]"#))]
#[case::utf_8(r#"{"error":"x","event":["Köln"]}"#.as_bytes(), None)]
fn wrapper_declared_as_latin_1_never_gives_a_damaged_payload(
    #[case] body: &[u8],
    #[case] published: Option<&str>,
) {
    let row = [(FrameworkColumn::ErrorMessage, "/error".to_owned())];
    let frameworks = &FrameworkTable::with_row(row.into()).with_payload(Some("/event"));
    let mut wrapper = Message { body: body.into(), ..Message::default() };
    wrapper.properties.content_encoding = Some("ISO-8859-1".to_owned());
    assert_eq!(prepared(wrapper, frameworks), published.map(Into::into));
}

#[rstest]
#[case(json!({"op": "move", "from": "/message", "path": ""}), r#"{"requestId":1}"#)]
#[case(json!({"op": "move", "from": "/message", "path": "/data"}), r#""m","data":{"requestId":1}}"#)]
#[case(json!({"op": "add", "path": "/requestId", "value": 2}), r#"1},"messageId":"m","requestId":2}"#)]
#[case(json!({"op": "replace", "path": "", "value": {"messageType": ["urn:message:B"]}}), r#"B"]}"#)]
fn patch_can_restructure_the_envelope(#[case] operation: Value, #[case] end: &str) {
    let body = patched(nest(r#"{"requestId":1}"#, &[MASSTRANSIT]), &json!([operation])).unwrap();
    assert!(body.ends_with(end), "{body}");
}

#[test]
fn patch_from_an_editor_changes_only_the_payload() {
    let message = nest(r#"{"Type":"Ordr"}"#, &[SNS]);
    let written =
        r#"[{"op":"replace","path":"/Type","value":"Order"},{"op":"add","path":"/Subject","value":1}]"#;
    let patch = Payload::open(&message, TABLE).envelope_fields().redirect(written).unwrap();
    assert_eq!(patched(message, &patch.parse().unwrap()), Some(wrap(r#"{"Type":"Order","Subject":1}"#, SNS)));
}

#[test]
fn field_of_the_envelope_does_not_make_text_an_empty_object() {
    assert_eq!(
        evaluate("body.Type == 'Notification' && !has(body.currency)", &message(&wrap("<currency/>", SNS))),
        None
    );
}

#[test]
fn wrapper_without_an_error_text_is_known_by_its_other_fields() {
    let row = [
        (FrameworkColumn::ErrorMessage, "/error/text".to_owned()),
        (FrameworkColumn::WorkQueue, "/from".to_owned()),
    ];
    let frameworks = &FrameworkTable::with_row(row.into()).with_payload(Some("/event"));
    assert_eq!(
        prepared(message(r#"{"error":{},"from":"orders","event":[1]}"#), frameworks),
        Some("[1]".into())
    );
}
