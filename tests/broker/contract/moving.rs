//! `move_all`: moving messages from one queue to another.

use std::collections::BTreeMap;
use std::ops::Range;
use std::time::Duration;

use futures::StreamExt;
use lapin::BasicProperties;
use lapin::options::{BasicConsumeOptions, BasicPublishOptions, BasicQosOptions};
use lapin::types::{AMQPValue, FieldArray, FieldTable};
use redrive_brokers::rabbitmq::moving::{MoveError, WINDOW, move_all};
use redrive_topology::change_list::Move;
use redrive_topology::model::QueueType;
use rstest::rstest;
use serde_json::json;
use tokio::sync::Notify;
use tokio_util::sync::CancellationToken;

use crate::support::Version::{self, V40, V43};
use crate::support::*;

/// Ten times `WINDOW`.
const MANY: u32 = 1_000;

fn moved() -> Move {
    Move { from: "from".to_owned(), to: "to".to_owned() }
}

async fn go(v: &Vhost, stop: &CancellationToken) -> Result<u64, MoveError> {
    move_all(&v.version.endpoint(), &guard(), &v.name, &moved(), stop).await
}

async fn fill(v: &Vhost, numbers: Range<u32>) {
    let mut confirms = Vec::new();
    for number in numbers {
        let properties = BasicProperties::default().with_delivery_mode(2);
        let (options, body) = (BasicPublishOptions::default(), number.to_be_bytes());
        confirms.push(
            v.channel.basic_publish("".into(), "from".into(), options, &body, properties).await.unwrap(),
        );
    }
    for confirm in confirms {
        confirm.await.unwrap();
    }
}

fn number_in(body: &[u8]) -> u32 {
    u32::from_be_bytes(body.try_into().unwrap())
}

/// Consumes all messages of a queue and returns their numbers in order.
async fn numbers(v: &Vhost, queue: &str) -> Vec<u32> {
    let count = v.ready(queue).await as usize;
    let channel = v.connection.create_channel().await.unwrap();
    channel.basic_qos(1_000, BasicQosOptions::default()).await.unwrap();
    let options = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
    let mut consumer =
        channel.basic_consume(queue.into(), "".into(), options, FieldTable::default()).await.unwrap();
    let mut found = Vec::new();
    while found.len() < count {
        let delivery = consumer.next().await.unwrap().unwrap();
        found.push(number_in(&delivery.data));
    }
    channel.close(200, "OK".into()).await.unwrap();
    found
}

/// Waits until the broker has requeued the messages that a move held.
async fn until_all_are_back(v: &Vhost, count: u32) {
    let are_back = async || v.ready("from").await + v.ready("to").await >= count;
    eventually("what was held is back", are_back).await;
}

/// Asserts that no message is lost and that there are at most `most_doubled` duplicates.
async fn assert_whole(v: &Vhost, count: u32, most_doubled: usize) {
    until_all_are_back(v, count).await;
    let mut found: BTreeMap<u32, usize> = BTreeMap::new();
    for queue in ["from", "to"] {
        for number in numbers(v, queue).await {
            *found.entry(number).or_default() += 1;
        }
    }
    assert_eq!(found.len(), count as usize, "some are lost");
    let doubled: usize = found.values().map(|times| times - 1).sum();
    assert!(doubled <= most_doubled, "{doubled} are doubled");
}

#[rstest]
#[tokio::test]
async fn move_transfers_all_messages_in_order(
    #[values(V43, V40)] version: Version,
    #[values(QueueType::Quorum, QueueType::Classic)] kind: QueueType,
) {
    in_vhost(version, "moves", async |v| {
        v.queue("from", kind, []).await;
        v.queue("to", QueueType::Quorum, []).await;
        fill(&v, 0..MANY).await;
        assert_eq!(go(&v, &CancellationToken::new()).await.unwrap(), u64::from(MANY));
        assert_eq!(v.ready("from").await, 0);
        assert_eq!(numbers(&v, "to").await, (0..MANY).collect::<Vec<_>>());
        assert_eq!(go(&v, &CancellationToken::new()).await.unwrap(), 0, "nothing is left");
    })
    .await;
}

/// The target gains room while publishes are in flight, so it accepts some messages that follow a refused one.
#[rstest]
#[tokio::test]
async fn move_to_an_intermittently_full_target_duplicates_nothing(#[values(V43, V40)] version: Version) {
    in_vhost(version, "full", async |v| {
        v.queue("from", QueueType::Quorum, [("x-delivery-limit", (-1).into())]).await;
        let limits = [("x-max-length", 200i64.into()), ("x-overflow", "reject-publish".into())];
        v.queue("to", QueueType::Quorum, limits).await;
        fill(&v, 0..MANY).await;
        let (mut taken, refused, is_done) = (Vec::new(), Notify::new(), CancellationToken::new());
        let moves = async {
            while let Err(error) = go(&v, &CancellationToken::new()).await {
                assert!(matches!(error, MoveError::NotTaken { .. }), "{error:?}");
                refused.notify_one();
            }
            is_done.cancel();
            refused.notify_one();
        };
        let drain = async {
            while !is_done.is_cancelled() {
                // Consumption starts when a move has hit the full queue, and continues message by message during the
                // next move.
                refused.notified().await;
                for _ in 0..WINDOW {
                    let Some(delivery) = v.take("to").await else { break };
                    taken.push(number_in(&delivery.data));
                    ack(delivery).await;
                }
            }
        };
        tokio::join!(moves, drain);
        taken.extend(numbers(&v, "to").await);
        taken.sort_unstable();
        assert_eq!(taken, (0..MANY).collect::<Vec<_>>());
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn moved_dead_letter_keeps_its_properties_and_is_not_copied_by_cc(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "same", async |v| {
        v.queue("from", QueueType::Quorum, []).await;
        v.queue("to", QueueType::Quorum, []).await;
        v.queue("copy", QueueType::Quorum, []).await;
        let way = [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", "from".into())];
        v.queue("work", QueueType::Quorum, way).await;
        let user = v.version.endpoint().credentials.username;
        let mut headers = FieldTable::default();
        headers.insert("tenant".into(), AMQPValue::LongInt(42));
        let properties = BasicProperties::default()
            .with_headers(headers)
            .with_delivery_mode(2)
            .with_priority(4)
            .with_message_id("m-1".into())
            .with_user_id(user.as_str().into());
        let publish = v.channel.basic_publish(
            "".into(),
            "work".into(),
            BasicPublishOptions::default(),
            b"body",
            properties,
        );
        publish.await.unwrap().await.unwrap();
        v.reject("work").await;
        let dead = v.wait("from").await;
        let mut wanted = dead.properties.headers().clone().unwrap();
        wanted.insert("x-redrive-origin-user-id".into(), AMQPValue::LongString(user.as_str().into()));
        requeue_by_reject(dead).await;
        v.wait_ready("from", 1).await;

        assert_eq!(go(&v, &CancellationToken::new()).await.unwrap(), 1);
        let moved = v.wait("to").await;
        let found = moved.properties.headers().clone().unwrap();
        // The broker's delivery counters may differ.
        let kept = |headers: FieldTable| {
            let counted = ["x-delivery-count", "x-acquired-count"];
            let headers = headers.inner().clone().into_iter();
            headers.filter(|(name, _)| !counted.contains(&name.as_str())).collect::<BTreeMap<_, _>>()
        };
        assert_eq!(kept(found), kept(wanted));
        assert_eq!(header(&moved, "x-last-death-reason").as_deref(), Some("rejected"));
        assert_eq!(moved.properties.message_id().as_ref().unwrap().as_str(), "m-1");
        assert_eq!((*moved.properties.priority(), moved.data.as_slice()), (Some(4), b"body".as_slice()));

        let mut copies = FieldTable::default();
        let keys: FieldArray = vec![AMQPValue::LongString("copy".into())].into();
        copies.insert("CC".into(), AMQPValue::FieldArray(keys));
        v.publish_with("", "from", copies).await;
        v.wait_ready("copy", 1).await;
        assert_eq!(go(&v, &CancellationToken::new()).await.unwrap(), 1);
        v.wait_ready("to", 1).await;
        assert_eq!(v.ready("copy").await, 1, "the copy of before, and no other");
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn move_to_a_full_queue_fails_and_loses_nothing(#[values(V43, V40)] version: Version) {
    in_vhost(version, "full", async |v| {
        v.queue("from", QueueType::Quorum, [("x-delivery-limit", (-1).into())]).await;
        let limit = [("x-max-length", 500.into()), ("x-overflow", "reject-publish".into())];
        v.queue("to", QueueType::Quorum, limit).await;
        fill(&v, 0..MANY).await;
        let error = go(&v, &CancellationToken::new()).await.unwrap_err();
        assert_eq!(error.to_string(), "the queue \"to\" refuses the messages");
        assert_whole(&v, MANY, WINDOW.into()).await;
    })
    .await;
}

/// Adds messages for a move that the test interrupts, and returns the new total. The test repeats a move that ends
/// before its interruption.
async fn fill_more(v: &Vhost, count: u32) -> u32 {
    assert!(count < 40 * MANY, "each move ended before it was interrupted");
    let more = count + 2 * MANY;
    fill(v, count..more).await;
    more
}

/// Waits until the target's message count differs from `before`.
async fn until_some_are_moved(v: &Vhost, before: u32) {
    let moved = async {
        while v.ready("to").await == before {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    };
    tokio::time::timeout(PATIENCE, moved).await.expect("messages move");
}

#[rstest]
#[tokio::test]
async fn stopped_move_duplicates_nothing(#[values(V43, V40)] version: Version) {
    in_vhost(version, "stop", async |v| {
        v.queue("from", QueueType::Quorum, [("x-delivery-limit", (-1).into())]).await;
        v.queue("to", QueueType::Quorum, []).await;
        let (mut count, mut stopped) = (0, 0);
        while stopped < 2 {
            let (before, stop) = (v.ready("to").await, CancellationToken::new());
            count = fill_more(&v, count).await;
            let cancel = async {
                until_some_are_moved(&v, before).await;
                stop.cancel();
            };
            let (moved, ()) = tokio::join!(go(&v, &stop), cancel);
            moved.unwrap();
            until_all_are_back(&v, count).await;
            stopped += u32::from(v.ready("from").await > 0);
        }
        assert_whole(&v, count, 0).await;
    })
    .await;
}

#[rstest]
#[tokio::test]
async fn closed_connection_duplicates_at_most_one_window(#[values(V43, V40)] version: Version) {
    in_vhost(version, "cut", async |v| {
        v.queue("from", QueueType::Quorum, [("x-delivery-limit", (-1).into())]).await;
        v.queue("to", QueueType::Quorum, []).await;
        // A separate user, so that one request closes all connections of the move.
        let user = format!("mover-{}", v.name);
        let path = format!("/users/{}", encode(&user));
        v.raw("PUT", &path, Some(json!({"password": "secret", "tags": ""}))).await;
        let all = json!({"configure": ".*", "write": ".*", "read": ".*"});
        v.raw("PUT", &format!("/permissions/{}/{}", encode(&v.name), encode(&user)), Some(all)).await;
        let endpoint = v.version.endpoint_as(&user, "secret");
        let (guard, stop, way) = (guard(), CancellationToken::new(), moved());
        let mut count = 0;
        loop {
            let before = v.ready("to").await;
            count = fill_more(&v, count).await;
            let cut = async {
                until_some_are_moved(&v, before).await;
                v.raw("DELETE", &format!("/connections/username/{}", encode(&user)), None).await;
            };
            let (moved, ()) = tokio::join!(move_all(&endpoint, &guard, &v.name, &way, &stop), cut);
            until_all_are_back(&v, count).await;
            // An empty source queue means that the connection was closed too late.
            if v.ready("from").await > 0 {
                moved.unwrap_err();
                break;
            }
        }
        v.raw("DELETE", &path, None).await;
        go(&v, &stop).await.unwrap();
        assert_whole(&v, count, WINDOW.into()).await;
    })
    .await;
}
