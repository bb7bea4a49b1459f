use std::sync::mpsc;

use redrive_brokers::interface::{AppendedMessage, WriteOutcome};
use redrive_dead_letter::message::body::Compression;
use redrive_dead_letter::message::{HeaderTable, HeaderValue, Message, Properties};
use redrive_dead_letter::relocate;
use redrive_replay::inspection::export::{ExportReader, ExportedMessage};
use redrive_resources::Selection;
use serde_json::json;
use tokio_util::sync::CancellationToken;

use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::read::export::MessageExport;
use crate::internal_tests::harness::{BrokerFixture, DLQ, ROUTING_KEY, TestReplay, WORK_QUEUE};

fn message_with_every_type() -> Message {
    let headers = [
        ("bool", HeaderValue::Bool(true)),
        ("i8", HeaderValue::I8(-8)),
        ("i16", HeaderValue::I16(-16)),
        ("i32", HeaderValue::I32(-32)),
        ("i64", HeaderValue::I64(i64::MIN)),
        ("f32", HeaderValue::F32(0.1)),
        ("f64", HeaderValue::F64(1e300)),
        ("decimal", HeaderValue::Decimal { scale: 2, value: 1999 }),
        ("text", HeaderValue::Text("größe".into())),
        ("time", HeaderValue::Timestamp(1_700_000_000)),
        ("bytes", HeaderValue::Bytes(vec![0, 255])),
        ("void", HeaderValue::Void),
        ("array", HeaderValue::Array(vec![HeaderValue::I8(1), "two".into()])),
        ("table", HeaderValue::Table(HeaderTable::from([("inner".to_owned(), HeaderValue::I16(3))]))),
    ];
    let properties = Properties {
        headers: Some(headers.into_iter().map(|(name, value)| (name.to_owned(), value)).collect()),
        content_type: Some("application/octet-stream".to_owned()),
        correlation_id: Some("checkout-7".to_owned()),
        message_id: Some("order-7".to_owned()),
        delivery_mode: Some(2),
        timestamp: Some(1_700_000_001),
        ..Properties::default()
    };
    Message { properties, body: (0..=255).collect(), ..Message::default() }
}

/// Compares everything except the headers that the broker and Redrive add.
fn assert_unchanged(mut received: Message) {
    received.properties.headers.as_mut().unwrap().retain(|name, _| !name.starts_with("x-"));
    let sent = message_with_every_type();
    assert_eq!(received.properties, sent.properties);
    assert_eq!(received.body, sent.body);
}

pub(super) async fn replay_keeps_body_key_and_typed_headers(fixture: &impl BrokerFixture) {
    fixture.dead_letter(vec![message_with_every_type()]).await;
    let exchange = TestReplay::plan(fixture, json!({})).await.replay_exchange();
    let refusal = fixture.client().declare_replay_exchange(fixture.vhost(), &exchange, WORK_QUEUE).await;
    assert_eq!(refusal.unwrap(), None);

    TestReplay::plan(fixture, json!({})).await.finish().await;

    let [received] = fixture.take_ready(WORK_QUEUE).await.try_into().unwrap();
    assert_eq!(received.routing_key, ROUTING_KEY);
    assert_unchanged(received);
}

/// Bodies in which `a` is 1, and others.
fn encoded_bodies(fixture: &impl BrokerFixture) -> ([Vec<u8>; 3], [Vec<u8>; 2]) {
    if !fixture.has_binary_bodies() {
        let selected = ["{ \"a\" : 1 }\r\n", r#"{"\u0061":1}"#, r#"{"z":1.50,"a":1}"#];
        return (selected.map(Vec::from), [r#"{"a":1"#, r#"{"a":2}"#].map(Vec::from));
    }
    let message_pack = b"\x81\xa1a\x01".to_vec();
    let zstd = Compression::Zstd.compress(&message_pack).unwrap();
    let utf_16 = "\u{feff}{\"a\":1}".encode_utf16().flat_map(u16::to_le_bytes).collect();
    let left = [zstd[..8].to_vec(), b"\x81\xa1a\x02".to_vec()];
    let selected = [message_pack, zstd, utf_16];
    (selected, left)
}

pub(super) async fn replay_that_selects_by_decoded_bodies_publishes_the_original_bytes(
    fixture: &impl BrokerFixture,
) {
    let (selected, left) = encoded_bodies(fixture);
    let to_message = |body: &Vec<u8>| Message { body: body.clone(), ..Message::default() };
    fixture.dead_letter(left.iter().chain(&selected).map(to_message).collect()).await;

    TestReplay::plan(fixture, json!({"select": {"expression": "body.a == 1"}})).await.finish().await;

    let bodies =
        async |queue| fixture.comparable(fixture.take_ready(queue).await.into_iter().map(|one| one.body));
    assert_eq!(bodies(WORK_QUEUE).await, fixture.comparable(selected));
    assert_eq!(bodies(DLQ).await, fixture.comparable(left));
}

/// Exports the only dead letter, takes it, and restores it.
pub(super) async fn export_and_restore(fixture: &impl BrokerFixture) {
    let broker = fixture.client();
    let mut queue =
        ReadableQueue::without_pipeline(fixture.vhost().to_owned(), fixture.dlq_name().to_owned());
    queue.is_requested = true;
    let (file, lines) = mpsc::channel();
    let write = move |message: &ExportedMessage| {
        file.send(serde_json::to_vec(message)?).map_err(std::io::Error::other)
    };
    let export = MessageExport::new(&queue, &Selection::default(), write).unwrap();
    export.run(10, &*broker, &CancellationToken::new()).await.unwrap();
    assert_eq!(fixture.take_ready(DLQ).await.len(), 1);

    let message = ExportReader::new(1, false).read_line(&lines.try_recv().unwrap()).unwrap().message;
    let mut writer = broker.open_writer(fixture.vhost(), fixture.dlq_name(), "a test").await.unwrap();
    let properties = relocate::restore(&message, fixture.dlq_name(), writer.user());
    writer.check(&properties).unwrap();
    let receipt =
        writer.append(&[AppendedMessage { origin: message.origin, properties, body: message.body }]).await;
    writer.close().await;
    assert_eq!(receipt.outcomes, [WriteOutcome::Confirmed]);
}

pub(super) async fn restored_export_keeps_body_and_typed_headers(fixture: &impl BrokerFixture) {
    fixture.dead_letter(vec![message_with_every_type()]).await;

    export_and_restore(fixture).await;

    let [restored] = fixture.take_ready(DLQ).await.try_into().unwrap();
    assert_unchanged(restored);
}
