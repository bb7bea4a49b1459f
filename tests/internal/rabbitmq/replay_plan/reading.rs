//! Reading a queue and requeuing every message.

use std::time::Duration;

use lapin::BasicProperties;
use lapin::options::{BasicConsumeOptions, BasicPublishOptions, BasicQosOptions};
use lapin::types::FieldTable;
use redrive_brokers::interface::ScanError;
use redrive_brokers::rabbitmq::replay::queue_read::QueueRead;
use redrive_brokers::rabbitmq::{amqp, convert};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::id::replay_id;
use redrive_replay::settings::ReplayTarget;
use redrive_topology::model::QueueType;
use rstest::rstest;

use super::facts::observe;
use crate::internal_tests::rabbitmq::readable_queue::{body, fill, properties, readable};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::*;

/// More than the first portion.
const MANY: usize = 350;

pub(crate) async fn examine(
    v: &Vhost,
    queue: &str,
    most: u64,
    mut each: impl FnMut(Message),
) -> Result<u64, ScanError> {
    let endpoint = v.version.endpoint();
    let facts = observe(v, queue, &ReplayTarget::Discard).await;
    let hold = facts.takes_timeout().then_some(Duration::from_secs(3_600));
    let connection = redrive_brokers::rabbitmq::ReadingConnection::open(&endpoint, &guard(), &v.name, "plan")
        .await
        .unwrap();
    let (connection, vhost, stop) = (&connection, &v.name, &Default::default());
    let read = QueueRead {
        connection,
        endpoint: &endpoint,
        vhost,
        queue,
        limit: most,
        consumer_timeout: hold,
        appends_requeued: true,
        stop,
    };
    let result = read.run_counted(None, &mut each).await.map(|counts| counts.read);
    // The broker may have closed the connection with an error.
    let _ = connection.close(200, "OK".into()).await;
    result
}

/// Consumes all messages of a queue and returns them in order.
async fn drain(v: &Vhost, queue: &str) -> Vec<Message> {
    let mut messages = Vec::new();
    while let Some(delivery) = v.take(queue).await {
        let tag = delivery.acker;
        messages.push(convert::message(lapin::message::Delivery { acker: tag.clone(), ..delivery }));
        tag.ack(lapin::options::BasicAckOptions::default()).await.unwrap();
    }
    messages
}

/// The message without its redelivered flag and delivery counters, which a read may change.
fn lasting(mut message: Message) -> Message {
    message.redelivered = false;
    if let Some(headers) = &mut message.properties.headers {
        headers.remove("x-delivery-count");
        headers.remove("x-acquired-count");
    }
    message
}

#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test]
async fn read_keeps_the_order_bodies_properties_and_depth(
    #[case] version: Version,
    #[values(QueueType::Quorum, QueueType::Classic)] kind: QueueType,
) {
    in_vhost(version, "examine", async |v| {
        readable(&v, "q", kind).await;
        fill(&v, "q", MANY).await;
        let mut reads = Vec::new();
        for _ in 0..2 {
            let mut seen = Vec::new();
            let count = examine(&v, "q", u64::MAX, |message| seen.push(message)).await.unwrap();
            assert_eq!(count, MANY as u64);
            assert_eq!(v.ready("q").await, u32::try_from(MANY).unwrap());
            reads.push(seen);
        }
        let ids = |read: &[Message]| -> Vec<String> {
            read.iter().map(|message| replay_id("run", message)).collect()
        };
        assert_eq!(ids(&reads[0]), ids(&reads[1]), "a message keeps its id although it was read before");
        let left: Vec<Message> = drain(&v, "q").await.into_iter().map(lasting).collect();
        assert_eq!(left.len(), MANY);
        for (number, message) in left.iter().enumerate() {
            assert_eq!(message.body, body(number), "in order");
            assert_eq!(message.properties, convert::properties(&properties(number)));
        }
        let first: Vec<Message> = reads.swap_remove(0).into_iter().map(lasting).collect();
        assert_eq!(first, left);
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn a_scan_that_ends_early_leaves_the_order_as_it_was(
    #[values(V43, V40)] version: Version,
    #[values(QueueType::Quorum, QueueType::Classic)] kind: QueueType,
) {
    in_vhost(version, "scan", async |v| {
        readable(&v, "q", kind).await;
        fill(&v, "q", 250).await;
        let mut seen = 0;
        let count = examine(&v, "q", 130, |message| {
            assert_eq!(message.body, body(seen));
            seen += 1;
        });
        assert_eq!(count.await.unwrap(), 130);
        assert_eq!(seen, 130);
        v.wait_ready("q", 250).await;
        let left = drain(&v, "q").await;
        assert_eq!(left.len(), 250);
        for (number, message) in left.into_iter().enumerate() {
            assert_eq!(message.body, body(number), "in order");
        }
    })
    .await;
}

/// T1 and T2: without a delivery limit, neither repeated nor aborted reads destroy a message.
#[rstest]
#[case::on_4_3(V43)]
#[case::differs_on_4_0(V40)]
#[tokio::test]
async fn messages_survive_repeated_and_aborted_reads(#[case] version: Version) {
    in_vhost(version, "again", async |v| {
        readable(&v, "q", QueueType::Quorum).await;
        fill(&v, "q", 3).await;
        for _ in 0..25 {
            assert_eq!(examine(&v, "q", u64::MAX, |_| {}).await.unwrap(), 3);
        }
        let endpoint = version.endpoint();
        let connection = amqp::connect(&endpoint, &guard(), &v.name, "broken").await.unwrap();
        let channel = connection.create_channel().await.unwrap();
        let consumer = channel
            .basic_consume("q".into(), "".into(), BasicConsumeOptions::default(), FieldTable::default())
            .await
            .unwrap();
        eventually("all are held", async || v.ready("q").await == 0).await;
        drop((consumer, channel, connection));
        v.wait_ready("q", 3).await;
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn read_of_an_empty_or_missing_queue_ends_immediately(#[values(V43, V40)] version: Version) {
    in_vhost(version, "empty", async |v| {
        readable(&v, "q", QueueType::Quorum).await;
        assert_eq!(examine(&v, "q", u64::MAX, |_| panic!("nothing is there")).await.unwrap(), 0);
        let gone = examine(&v, "gone", u64::MAX, |_| {}).await;
        assert!(matches!(gone, Err(ScanError::Ended { .. })), "{gone:?}");
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn read_reports_the_exclusive_consumer_of_another_client(#[values(V43, V40)] version: Version) {
    in_vhost(version, "exclusive", async |v| {
        readable(&v, "q", QueueType::Classic).await;
        fill(&v, "q", 2).await;
        // Its prefetch of one keeps the second message ready.
        v.channel.basic_qos(1, BasicQosOptions::default()).await.unwrap();
        let options = BasicConsumeOptions { exclusive: true, ..BasicConsumeOptions::default() };
        let _consumer =
            v.channel.basic_consume("q".into(), "mine".into(), options, FieldTable::default()).await.unwrap();
        v.wait_ready("q", 1).await;
        let refused = examine(&v, "q", u64::MAX, |_| {}).await;
        assert!(matches!(refused, Err(ScanError::Exclusive { .. })), "{refused:?}");
    })
    .await;
}

/// The broker's internal batching shows only with thousands of messages.
#[rstest]
#[tokio::test]
async fn two_reads_keep_the_order_of_thousands_of_messages(#[values(V43, V40)] version: Version) {
    const THOUSANDS: usize = 12_000;
    in_vhost(version, "thousands", async |v| {
        readable(&v, "q", QueueType::Quorum).await;
        let mut confirms = Vec::new();
        for number in 0..THOUSANDS {
            let persistent = BasicProperties::default().with_delivery_mode(2);
            let (options, body) = (BasicPublishOptions::default(), body(number));
            let publish = v.channel.basic_publish("".into(), "q".into(), options, &body, persistent);
            confirms.push(publish.await.unwrap());
        }
        for confirm in confirms {
            confirm.await.unwrap();
        }
        v.wait_ready("q", u32::try_from(THOUSANDS).unwrap()).await;
        for _ in 0..2 {
            let mut seen = 0;
            let count = examine(&v, "q", u64::MAX, |message| {
                assert_eq!(message.body, body(seen), "in order");
                seen += 1;
            });
            assert_eq!(count.await.unwrap(), THOUSANDS as u64);
        }
    })
    .await;
}

#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn read_includes_messages_that_new_ones_overtake(
    #[values(V43, V40)] version: Version,
    #[values(QueueType::Classic, QueueType::Quorum)] kind: QueueType,
) {
    in_vhost(version, "overtaken", async |v| {
        let v = &v;
        match kind {
            QueueType::Classic => v.queue("dlq", kind, [("x-max-priority", 9.into())]).await,
            _ => readable(v, "dlq", kind).await,
        }
        fill(v, "dlq", 30).await;
        let (mut old, mut new) = (0, 0);
        let publish = async || {
            let urgent = BasicProperties::default().with_priority(9);
            let sent =
                v.channel.basic_publish("".into(), "dlq".into(), BasicPublishOptions::default(), b"", urgent);
            sent.await.unwrap().await.unwrap();
        };
        let each = |message: Message| match message.properties.priority {
            Some(9) => new += 1,
            _ => {
                old += 1;
                tokio::task::block_in_place(|| tokio::runtime::Handle::current().block_on(publish()));
            }
        };
        examine(v, "dlq", 1_000, each).await.unwrap();
        assert!(old == 30 && new >= 10, "{old} old and {new} new messages");
    })
    .await;
}
