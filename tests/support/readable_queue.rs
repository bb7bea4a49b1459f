//! A queue that may be read, with messages that have headers of many types.

#![allow(dead_code, reason = "each test binary uses its own part")]

use lapin::BasicProperties;
use lapin::options::BasicPublishOptions;
use lapin::types::{AMQPValue, DecimalValue, FieldArray, FieldTable};
use redrive_topology::model::QueueType;

use super::support::Vhost;

/// Declares a queue that may be read: a quorum queue without a delivery limit, or a classic one.
pub(crate) async fn readable(v: &Vhost, name: &str, kind: QueueType) {
    match kind {
        QueueType::Quorum => v.queue(name, kind, [("x-delivery-limit", (-1).into())]).await,
        _ => v.queue(name, kind, []).await,
    }
}

pub(crate) fn properties(number: usize) -> BasicProperties {
    let mut headers = FieldTable::default();
    headers.insert("number".into(), AMQPValue::LongLongInt(i64::try_from(number).unwrap()));
    headers.insert("unsigned".into(), AMQPValue::LongUInt(4_000_000_000));
    headers.insert("small".into(), AMQPValue::ShortShortInt(-8));
    headers.insert("float".into(), AMQPValue::Double(-1.5));
    headers.insert("decimal".into(), AMQPValue::DecimalValue(DecimalValue { scale: 2, value: 1_234 }));
    headers.insert("void".into(), AMQPValue::Void);
    headers.insert("bytes".into(), AMQPValue::ByteArray(vec![0_u8, 255].into()));
    headers.insert("when".into(), AMQPValue::Timestamp(1_700_000_000));
    let list = vec![AMQPValue::Boolean(true), AMQPValue::LongString("two".into())];
    headers.insert("list".into(), AMQPValue::FieldArray(FieldArray::from(list)));
    BasicProperties::default()
        .with_headers(headers)
        .with_delivery_mode(2)
        .with_message_id(format!("m-{number}").into())
        .with_correlation_id("c".into())
}

pub(crate) fn body(number: usize) -> Vec<u8> {
    let mut body = number.to_string().into_bytes();
    body.extend([0xFF, 0x00]);
    body
}

pub(crate) async fn fill(v: &Vhost, queue: &str, count: usize) {
    for number in 0..count {
        let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
        let body = body(number);
        let publish = v.channel.basic_publish("".into(), queue.into(), options, &body, properties(number));
        publish.await.unwrap().await.unwrap();
    }
    v.wait_ready(queue, u32::try_from(count).unwrap()).await;
}
