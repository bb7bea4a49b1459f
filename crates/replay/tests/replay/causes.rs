//! Causes: the error headers that libraries write, the grouping of messages, and the group ids.

use std::collections::{BTreeMap, BTreeSet};

use jiff::Timestamp;
use redrive_dead_letter::cause::message_statistics::MessageStatistics;
use redrive_dead_letter::cause::{Cause, CauseVariant};
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::{HeaderTable, HeaderValue, Message, Properties};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::inspection::export::{ExportRules, ExportedMessage};
use rstest::rstest;
use serde_json::{Value, json};

fn value(json: &Value) -> HeaderValue {
    match json {
        Value::Object(fields) => {
            HeaderValue::Table(fields.iter().map(|(name, field)| (name.clone(), value(field))).collect())
        }
        Value::Array(items) => HeaderValue::Array(items.iter().map(value).collect()),
        Value::String(text) => text.as_str().into(),
        number => HeaderValue::I64(number.as_i64().unwrap()),
    }
}

fn message(headers: &Value) -> Message {
    let HeaderValue::Table(headers) = value(headers) else { panic!("no object") };
    Message {
        properties: Properties { headers: Some(headers), ..Properties::default() },
        ..Message::default()
    }
}

fn cause(headers: &Value) -> Cause {
    Cause::read(&message(headers), FailureContext::built_in(&PipelineQueues::default()))
}

fn error(error_type: Option<&str>, pattern: &str) -> Cause {
    Cause::Error { error_type: error_type.map(str::to_owned), pattern: Some(pattern.to_owned()) }
}

const TEXT: &str = "Order 4711 not found";
const DOTNET: &str =
    "Shop.NotFound: Order 4711 not found\r\n   at Shop.Handler.Handle() in /src/Handler.cs:line 21";

#[rstest]
#[case::own_headers_and_amqp10_annotations(json!({"x-error-type": "Shop.NotFound", "x-error-message": TEXT}))]
#[case::masstransit(json!({"MT-Fault-ExceptionType": "Shop.NotFound", "MT-Fault-Message": TEXT}))]
#[case::nservicebus(json!({"NServiceBus.ExceptionInfo.ExceptionType": "Shop.NotFound", "NServiceBus.ExceptionInfo.Message": TEXT}))]
#[case::wolverine(json!({"exception-type": "Shop.NotFound", "exception-message": TEXT}))]
#[case::rabbitkit(json!({"x-rabbitkit-error-type": "Shop.NotFound", "x-rabbitkit-error-message": TEXT}))]
#[case::rascal(json!({"rascal": {"error": {"code": "Shop.NotFound", "message": TEXT}}}))]
#[case::rebus_8(json!({"rbs2-error-details": format!("2 unhandled exceptions: 12/26/2026 2:03:11 PM +00:00: {DOTNET}\r\n\r\n")}))]
#[case::rebus_7(json!({"rbs2-error-details": format!("System.AggregateException: 2 unhandled exceptions ({TEXT})\n ---> {DOTNET}\n ---> (Inner Exception #1) {DOTNET}<---")}))]
#[case::spring(json!({
    "x-exception-message": "Listener threw exception",
    "x-exception-stacktrace": format!("a.ListenerExecutionFailedException: failed\n\tat a.B(B.java:1)\nCaused by: Shop.NotFound: {TEXT}\n\tat c.D(D.java:2)\n\t... 9 more"),
}))]
fn libraries_report_the_same_cause(#[case] headers: Value) {
    assert_eq!(cause(&headers), error(Some("Shop.NotFound"), "Order <*> not found"));
}

#[rstest]
#[case("rbs2-error-details", "ann@example.com: unknown customer", None)]
#[case("rbs2-error-details", "Ann: unknown customer", None)]
#[case(
    "x-exception-stacktrace",
    "a.Refused: from ann ---> bob@example.com\n\tat a.B(B.java:1)",
    Some("a.Refused")
)]
#[case("x-exception-stacktrace", "a.Refused: Caused by: Ann.Okafor\n\tat a.B(B.java:1)", Some("a.Refused"))]
#[case(
    "x-exception-stacktrace",
    "a.B: x\n\tat a.B(B.java:1)\nCaused by: StockException: 1 ---> 2",
    Some("StockException")
)]
fn error_message_text_is_never_taken_for_the_error_type(
    #[case] header: &str,
    #[case] text: &str,
    #[case] expected: Option<&str>,
) {
    assert_eq!(cause(&json!({header: text})).summary(), expected.unwrap_or("error without a type"));
}

#[rstest]
#[case::crashes_its_consumer("delivery_limit", 1_767_348_000, "delivery_limit")]
#[case::reported_again("delivery_limit", 1_767_348_200, "Timeout")]
#[case::rejected("rejected", 1_767_348_000, "Timeout")]
fn a_replayed_message_can_have_a_new_cause(
    #[case] reason: &str,
    #[case] reported: u64,
    #[case] summary: &str,
) {
    let headers = json!({
        "x-error-type": "Timeout", "x-error-time": reported, "x-redrive-replayed-at": 1_767_348_100_000_u64,
        "x-death": [{"queue": "q", "reason": reason}],
    });
    assert_eq!(cause(&headers).summary(), summary);
}

#[test]
fn error_is_read_from_an_easynetq_envelope_and_from_a_message_header_alone() {
    let mut envelope =
        Message { body: json!({"Exception": DOTNET}).to_string().into(), ..Message::default() };
    envelope.properties.kind = Some("EasyNetQ.SystemMessages.Error, EasyNetQ".to_owned());
    assert_eq!(
        Cause::read(&envelope, FailureContext::built_in(&PipelineQueues::default())),
        error(Some("Shop.NotFound"), "Order <*> not found")
    );
    let spring = cause(&json!({"x-exception-message": TEXT}));
    assert_eq!((spring.summary(), &spring), ("error without a type", &error(None, "Order <*> not found")));
}

/// Users store ids in manifests and alert routes. Don't change the expected values.
#[rstest]
#[case(
    "order 0b9e6a1c-77d2-4f0e-8a53-5c1f0e9d2b44 of ann@example.com is void",
    "order <*> of <*> is void",
    "djphlrtjnh"
)]
#[case("connect ECONNREFUSED [fe80::abcd:1]:5432", "connect ECONNREFUSED [<*>]:<*>", "mmmcxlfqcs")]
#[case("expired on Tue, 3 Feb 2026 10:00:00.5 +01:00.", "expired on <*>.", "pnctlkkxvw")]
#[case(
    "503 Server Error for url: https://pay.example.com/a?b=c",
    "503 Server Error for url: <*>",
    "tnfdtkcpgg"
)]
#[case("waited 503 ms for cus_NfFrReUfNVxQ", "waited <*> ms for <*>", "ghhxvccdxk")]
#[case(
    "violates constraint \"orders_pkey\"\nDETAIL:  Key (name)=(Ann Lee) exists",
    "violates constraint \"orders_pkey\" DETAIL: Key (name)=<*> exists",
    "ngxqvfswzg"
)]
#[case("can't convert string to float: 'free'", "can't convert string to float: <*>", "jbkvfjjhps")]
#[case("Größe ١٢ ungültig: “", "Größe <*> ungültig: “", "bmkzcggdqx")]
fn patterns_and_ids_stay_the_same(#[case] text: &str, #[case] pattern: &str, #[case] id: &str) {
    let cause = cause(&json!({"x-error-type": "E", "x-error-message": text}));
    assert_eq!((&cause, cause.id().as_str()), (&error(Some("E"), pattern), id));
}

#[test]
fn messages_without_an_error_are_grouped_by_reason_key_and_type() {
    let id = |reason: &str, key: &str, task: &str| {
        let death = json!({"queue": "q", "reason": reason, "exchange": "x", "routing-keys": [key]});
        cause(&json!({"x-death": [death], "task": task})).id()
    };
    assert_eq!(id("rejected", "orders.17.created", "a"), "xmsbwmmggd");
    assert_eq!(id("rejected", "orders.17.created", "a"), id("rejected", "orders.4711.created", "a"));
    let others = [
        id("rejected", "orders.created", "a"),
        id("expired", "orders.created", "a"),
        id("rejected", "orders.paid", "a"),
        id("rejected", "orders.created", "b"),
    ];
    assert_eq!(BTreeSet::from(others).len(), 4);
}

#[rstest]
#[case::rejected(json!({"x-death": [{"queue": "q", "reason": "rejected", "count": 3}]}), Some(3))]
#[case::copied(json!({"x-error-type": "E", "x-death": [{"queue": "r", "reason": "expired", "count": 1}, {"queue": "q", "reason": "rejected", "count": 2}]}), Some(3))]
#[case::masstransit(json!({"MT-Fault-RetryCount": 4}), Some(5))]
#[case::wolverine(json!({"exception-type": "E", "attempts": "3"}), Some(3))]
#[case::unknown(json!({"attempts": "3"}), None)]
fn attempts_are_counted(#[case] headers: Value, #[case] attempts: Option<u64>) {
    assert_eq!(FailureContext::built_in(&PipelineQueues::default()).attempts(&message(&headers)), attempts);
}

/// `docs/reference/benchmarks.md` has these figures.
#[test]
fn real_errors_of_four_languages_form_about_one_group_for_each_cause() {
    let (mut groups, mut causes) = (BTreeMap::<_, BTreeSet<_>>::new(), BTreeMap::<_, BTreeSet<_>>::new());
    for line in include_str!("../../../../tests/causes/errors.jsonl").lines() {
        let sample: Value = line.parse().unwrap();
        let found = cause(&json!({"x-error-type": sample["type"], "x-error-message": sample["message"]}));
        let name = sample["cause"].as_str().unwrap().to_owned();
        groups.entry(found.id()).or_default().insert(name.clone());
        causes.entry(name).or_default().insert(format!("{found:?}"));
    }
    let split: Vec<_> = causes.iter().filter(|(_, groups)| groups.len() > 1).collect();
    let mixed: Vec<_> = groups.values().filter(|causes| causes.len() > 1).collect();
    assert_eq!(
        (causes.len(), groups.len(), split.len(), mixed.len()),
        (87, 95, 4, 2),
        "{split:#?}\n{mixed:#?}"
    );
}

#[test]
fn largest_cause_is_found_when_causes_exceed_the_counter_limit() {
    let queues = PipelineQueues::default();
    let mut statistics = MessageStatistics::for_queue(
        FailureContext::built_in(&queues),
        &["tenant".to_owned()],
        Timestamp::UNIX_EPOCH,
    );
    for number in 0..9_000 {
        let headers = match number % 3 {
            0 => json!({"x-error-type": "Large", "tenant": if number % 300 == 150 { "b" } else { "a" }}),
            _ => json!({"x-error-type": format!("Rare{number}"), "tenant": "b"}),
        };
        statistics.add(statistics.values(&message(&headers)));
    }
    let histogram = statistics.histogram();
    let largest = &histogram.causes[0];
    assert_eq!(
        (largest.cause.summary(), largest.count, histogram.has_uncounted_causes),
        ("Large", 3_000, true)
    );
    let shared: Vec<_> =
        largest.shared_values.iter().map(|shared| (shared.value.as_str(), shared.count)).collect();
    assert_eq!(shared, [("a", 2_970)]);
}

#[test]
fn an_export_keeps_values_that_json_has_no_type_for() {
    let values = [
        HeaderValue::Bytes(b"hi".to_vec()),
        HeaderValue::Text(vec![0xff]),
        HeaderValue::Timestamp(5),
        HeaderValue::Decimal { scale: 2, value: 1_050 },
        HeaderValue::F64(f64::NAN),
        HeaderValue::I64(i64::MIN),
        HeaderValue::Bool(true),
        HeaderValue::from("17"),
        HeaderValue::Void,
    ];
    let mut message = Message { body: vec![0xff, 0], ..Message::default() };
    message.properties.headers =
        Some(HeaderTable::from([("all".to_owned(), HeaderValue::Array(values.to_vec()))]));
    let variant = CauseVariant::read(&message, &error(None, ""), FrameworkTable::BUILT_IN);
    let rules = ExportRules { headers: None, with_bodies: true };
    let line = json!(ExportedMessage::of_variant(message, &variant, &rules, FrameworkTable::BUILT_IN));
    let expected = json!([{"base64": "aGk="}, {"base64": "/w=="}, {"timestamp": 5}, {"decimal": "10.50"}, "NaN", i64::MIN, true, "17", null]);
    assert_eq!((&line["headers"]["all"], &line["body"]), (&expected, &json!({"base64": "/wA="})));
}

proptest::proptest! {
    #[test]
    fn any_text_has_a_cause(text in r#"([ -~\n\té“]|'|"|=|: |---> |Caused by: |://){0,60}"#) {
        for header in ["x-error-message", "rbs2-error-details"] {
            assert!(redrive_dead_letter::cause::is_id(&cause(&json!({header: text})).id()));
        }
    }
}
