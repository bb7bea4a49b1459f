use std::sync::atomic::{AtomicUsize, Ordering};

use axum::http::{StatusCode, Uri};
use base64::Engine as _;
use prost_reflect::prost::Message as _;
use prost_reflect::prost_types::Any;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::kafka::record::{Record, RecordHeader};
use redrive_dead_letter::message::body::schema::SchemaFailure::{
    Mismatch, NotAllowed, Refused, TooLarge, Unknown, Unreachable,
};
use redrive_dead_letter::message::body::{BodyError, DecodedBody};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::inspection::export::ExportRules;
use redrive_replay::inspection::search::{SearchableText, TextSearch};
use redrive_replay::selection::expression::Expression;
use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::kafka::config::ClientConfig;

const SHOP: &str = r#"syntax = "proto3"; package shop;
    import "google/protobuf/any.proto"; import "confluent/meta.proto"; import "google/type/date.proto";
    message Order { int64 order_id = 1 [(confluent.field_meta) = { doc: "id" }]; State state = 2; map<string, int32> stock = 3; }
    message Link { Link next = 1; google.protobuf.Any any = 2; message Due { google.type.Date date = 1; } }
    enum State { option allow_alias = true; NEW = 0; PAID = 1; SETTLED = 1; }"#;

fn framed(id: u8, payload: &[u8]) -> Message {
    Record { value: Some([&[0, 0, 0, 0, id], payload].concat()), ..Record::default() }.into_message("t", "id")
}

fn source(schema_type: &str, text: impl ToString) -> SchemaSource {
    SchemaSource {
        schema_type: schema_type.to_owned(),
        text: text.to_string(),
        references: Default::default(),
    }
}

fn body(message: &Message) -> Result<String, SchemaFailure> {
    match DecodedBody::of(message) {
        Ok(body) => Ok(String::from_utf8(body.bytes.into_owned()).unwrap()),
        Err(BodyError::Schema(failure)) => Err(failure),
        Err(other) => panic!("{other}"),
    }
}

fn decode(source: &SchemaSource, payload: &[u8]) -> Result<String, SchemaFailure> {
    let mut message = framed(1, payload);
    schema::mark(&mut message, Ok(compile(source).unwrap()));
    body(&message)
}

fn record_of(field: &Value) -> SchemaSource {
    let fields = json!([{"name": "x", "type": field, "default": "of the wrong type"}]);
    source("AVRO", json!({"type": "record", "name": "Root", "namespace": "shop", "fields": fields}))
}

#[rstest]
#[case(json!({"type": "bytes", "logicalType": "decimal", "scale": 2}), &[4, 7, 207], "19.99")]
#[case(json!({"type": "fixed", "name": "F", "size": 2, "logicalType": "decimal", "scale": 3}), &[255, 251], "-0.005")]
#[case(json!({"type": "long", "logicalType": "timestamp-millis"}), &[2], r#""1970-01-01T00:00:00.001Z""#)]
#[case(json!({"type": "int", "logicalType": "date"}), &[1], r#""1969-12-31""#)]
#[case(json!({"type": "int", "logicalType": "date"}), &[254, 255, 255, 255, 15], "2147483647")]
#[case(json!("float"), &[0, 0, 192, 127], r#""NaN""#)]
#[case(json!("float"), &[205, 204, 204, 61], "0.1")]
#[case(json!("bytes"), &[4, 1, 2], r#""AQI=""#)]
#[case(json!({"type": "array", "items": "boolean"}), &[1, 2, 1, 2, 0, 0], "[true,false]")]
#[case(json!({"type": "map", "values": "long"}), &[2, 2, b'"', 3, 0], r#"{"\"":-2}"#)]
#[case(json!(["null", "Root"]), &[2, 0], r#"{"x":null}"#)]
fn avro_value_is_converted_by_its_schema(#[case] field: Value, #[case] payload: &[u8], #[case] wanted: &str) {
    assert_eq!(decode(&record_of(&field), payload), Ok(format!(r#"{{"x":{wanted}}}"#)));
}

#[rstest]
#[case::deep(json!(["null", "Root"]), &[2; 100_000], TooLarge)]
#[case::endless(json!("Root"), &[], TooLarge)]
#[case::billions_of_nulls(json!({"type": "array", "items": "null"}), &[254, 255, 255, 255, 127], TooLarge)]
#[case::damaged_length(json!("string"), &[254, 255, 255, 255, 127], Mismatch)]
#[case::cut_short(json!("double"), &[1], Mismatch)]
#[case::bytes_left(json!("long"), &[2, 2], Mismatch)]
fn damaged_avro_is_refused(#[case] field: Value, #[case] payload: &[u8], #[case] wanted: SchemaFailure) {
    assert_eq!(decode(&record_of(&field), payload), Err(wanted));
}

#[test]
fn protobuf_schema_can_be_text_or_base64() {
    let file = protox::file::File::from_source("shop.proto", SHOP).unwrap();
    let encoded =
        base64::engine::general_purpose::STANDARD.encode(file.file_descriptor_proto().encode_to_vec());
    for text in [SHOP, &encoded] {
        let schema = source("PROTOBUF", text);
        assert_eq!(decode(&schema, &[0, 8, 42]).unwrap(), r#"{"order_id":42,"state":"NEW","stock":{}}"#);
        assert_eq!(
            decode(&schema, &[4, 2, 0, 10, 2, 24, 9]).unwrap(),
            r#"{"date":{"year":0,"month":0,"day":9}}"#
        );
        assert_eq!(decode(&schema, &[2, 18]), Err(Mismatch));
    }
}

#[rstest]
#[case::messages(false, Mismatch)]
#[case::any(true, TooLarge)]
fn deeply_nested_protobuf_is_refused(#[case] uses_any: bool, #[case] wanted: SchemaFailure) {
    let mut link = Vec::new();
    for _ in 0..3_000 {
        let mut inner = std::mem::take(&mut link);
        if uses_any {
            inner =
                Any { type_url: "type.googleapis.com/shop.Link".to_owned(), value: inner }.encode_to_vec();
        }
        prost_reflect::prost::encoding::bytes::encode(1 + u32::from(uses_any), &inner, &mut link);
    }
    assert_eq!(decode(&source("PROTOBUF", SHOP), &[&[2, 2], link.as_slice()].concat()), Err(wanted));
}

#[test]
fn undecodable_body_matches_nothing_and_keeps_its_fingerprint() {
    let mut message = framed(1, b"gift");
    let fingerprint = Fingerprint::of(&message);
    schema::mark(&mut message, Err(Unknown));
    assert_eq!(Fingerprint::of(&message), fingerprint);
    for text in ["body.contains('gift')", "!body.contains('book')", "!has(body.id)", "size(body) > 0"] {
        assert!(Expression::new(text, true).unwrap().evaluate(&message).is_err(), "{text}");
    }
    let rules = ExportRules { headers: None, with_bodies: true };
    let text = SearchableText::of(&message, FailureContext::built_in(&PipelineQueues::default()), &rules, 99);
    assert_eq!(TextSearch::new("gift").unwrap().find(&text), None);
    assert_eq!(text.gaps.schema_failures, 1);
}

fn answer(path: &str, query: Option<&str>) -> Result<String, StatusCode> {
    let references = json!([{"name": "Money", "subject": "shop/money", "version": 1}]);
    let money = json!({"type": "record", "name": "Money", "fields": [{"name": "cents", "type": "long"}]});
    let answer = match path {
        "/api/schemas/ids/1" if query == Some("subject=refunds-value") => {
            json!({"schema": record_of(&json!("Money")).text, "references": references, "subject": ":.eu:refunds-value"})
        }
        "/api/subjects/:.eu:shop%2Fmoney/versions/1" => {
            json!({"schema": money.to_string().replace("cents", "euros")})
        }
        "/api/schemas/ids/1" => json!({"schema": record_of(&json!("Money")).text, "references": references}),
        "/api/subjects/shop%2Fmoney/versions/1" => {
            json!({"schema": money.to_string(), "references": references})
        }
        "/api/schemas/guids/01010101-0101-0101-0101-010101010101" => {
            json!({"schema": SHOP, "schemaType": "PROTOBUF"})
        }
        "/api/schemas/ids/2" => return Err(StatusCode::FORBIDDEN),
        "/api/schemas/ids/3" => return Err(StatusCode::SERVICE_UNAVAILABLE),
        _ => return Err(StatusCode::NOT_FOUND),
    };
    Ok(answer.to_string())
}

struct MockRegistry {
    reader: SchemaReader,
    requests: Arc<AtomicUsize>,
}

impl MockRegistry {
    async fn start(allow_local: bool) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let requests = Arc::new(AtomicUsize::new(0));
        let counter = requests.clone();
        let router = axum::Router::new().fallback(move |uri: Uri| {
            counter.fetch_add(1, Ordering::SeqCst);
            std::future::ready(answer(uri.path(), uri.query()))
        });
        tokio::spawn(axum::serve(listener, router).into_future());
        let url = format!("http://{address}/api/");
        let endpoint =
            ClientConfig::from_file(Some(&address), None, &[("schema.registry.url", &url)]).unwrap().endpoint;
        Self { reader: SchemaReader::new(&endpoint, &AddressGuard::new(allow_local, [])), requests }
    }

    async fn read(&self, mut message: Message) -> Result<String, SchemaFailure> {
        self.reader.mark(&mut message).await;
        body(&message)
    }
}

#[tokio::test]
async fn reference_without_a_namespace_is_fetched_once() {
    let registry = MockRegistry::start(true).await;
    for _ in 0..3 {
        assert_eq!(registry.read(framed(1, &[84])).await.unwrap(), r#"{"x":{"cents":42}}"#);
    }
    assert_eq!(registry.requests.load(Ordering::SeqCst), 2);
}

#[tokio::test]
async fn header_can_name_the_schema_and_the_type() {
    let id = RecordHeader {
        name: "__value_schema_id".to_owned(),
        value: Some([vec![1; 17], vec![2, 2]].concat()),
    };
    let record = Record { value: Some(vec![10, 0]), headers: vec![id], ..Record::default() };
    let registry = MockRegistry::start(true).await;
    assert_eq!(registry.read(record.into_message("t", "id")).await.unwrap(), r#"{"next":{}}"#);
}

#[tokio::test]
async fn failures_are_remembered_until_the_retry_delay_has_passed() {
    let registry = MockRegistry::start(true).await;
    for (id, wanted) in [(9, Unknown), (9, Unknown), (2, Refused), (3, Unreachable), (1, Unreachable)] {
        assert_eq!(registry.read(framed(id, &[84])).await, Err(wanted));
    }
    assert_eq!(registry.requests.load(Ordering::SeqCst), 6);
    tokio::time::pause();
    tokio::time::advance(RETRY_DELAY).await;
    tokio::time::resume();
    assert!(registry.read(framed(1, &[84])).await.is_ok());
}

#[tokio::test]
async fn registry_at_a_refused_address_gets_no_request() {
    let registry = MockRegistry::start(false).await;
    assert_eq!(registry.read(framed(1, &[84])).await, Err(NotAllowed));
    assert_eq!(registry.requests.load(Ordering::SeqCst), 0);
}

#[tokio::test]
async fn schema_and_its_references_come_from_the_context_of_the_work_topic() {
    let registry = MockRegistry::start(true).await;
    for (topic, wanted) in [("orders", r#"{"x":{"cents":42}}"#), ("refunds", r#"{"x":{"euros":42}}"#)] {
        let origin = RecordHeader { name: "kafka_dlt-original-topic".to_owned(), value: Some(topic.into()) };
        let record =
            Record { value: Some(framed(1, &[84]).body), headers: vec![origin], ..Record::default() };
        assert_eq!(registry.read(record.into_message("dlt", "id")).await.unwrap(), wanted);
    }
}
