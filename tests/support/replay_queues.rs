//! A DLQ with numbered messages, and its work queue.

#![allow(dead_code, reason = "each test binary uses its own part")]

use futures::StreamExt;
use lapin::BasicProperties;
use lapin::options::{BasicConsumeOptions, BasicPublishOptions};
use lapin::types::FieldTable;
use redrive_topology::model::QueueType;

use super::support::Vhost;

pub(crate) const DLQ: &str = "orders.dlq";
pub(crate) const WORK: &str = "orders";

/// Declares the DLQ and the work queue without a delivery limit, as a replay requires.
pub(crate) async fn queues(vhost: &Vhost, dlq: QueueType) {
    match dlq {
        QueueType::Quorum => vhost.queue(DLQ, dlq, [("x-delivery-limit", (-1i64).into())]).await,
        _ => vhost.queue(DLQ, dlq, []).await,
    }
    vhost.queue(WORK, QueueType::Quorum, [("x-delivery-limit", (-1i64).into())]).await;
    vhost.assert_spread(WORK, DLQ).await;
}

/// Publishes `count` numbered messages to a queue.
pub(crate) async fn fill(vhost: &Vhost, queue: &str, count: usize) {
    let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
    let numbers: Vec<usize> = (0..count).collect();
    for chunk in numbers.chunks(1_000) {
        let sent = futures::future::join_all(chunk.iter().map(|number| {
            let properties =
                BasicProperties::default().with_delivery_mode(2).with_message_id(number.to_string().into());
            vhost.channel.basic_publish("".into(), queue.into(), options, b"body", properties)
        }))
        .await;
        for confirm in sent {
            assert!(confirm.unwrap().await.unwrap().is_ack());
        }
    }
    vhost.wait_ready(queue, u32::try_from(count).unwrap()).await;
}

/// Takes everything out of a queue, in its order.
pub(crate) async fn deliveries(vhost: &Vhost, queue: &str) -> Vec<lapin::message::Delivery> {
    let count = vhost.ready(queue).await as usize;
    let channel = vhost.connection.create_channel().await.unwrap();
    let options = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
    let consumer = channel.basic_consume(queue.into(), "".into(), options, FieldTable::default()).await;
    let mut consumer = consumer.unwrap();
    let taken: Vec<_> = consumer.by_ref().take(count).collect().await;
    channel.close(200, "OK".into()).await.unwrap();
    taken.into_iter().map(Result::unwrap).collect()
}

/// Consumes all messages of a queue and returns their numbers in order.
pub(crate) async fn empty(vhost: &Vhost, queue: &str) -> Vec<usize> {
    let number = |delivery: lapin::message::Delivery| {
        delivery.properties.message_id().as_ref().unwrap().as_str().parse().unwrap()
    };
    deliveries(vhost, queue).await.into_iter().map(number).collect()
}
