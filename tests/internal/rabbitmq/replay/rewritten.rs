//! The properties and headers of a replayed message at its target.

use std::collections::BTreeSet;

use lapin::BasicProperties;
use lapin::options::{BasicConsumeOptions, BasicPublishOptions, BasicRejectOptions, ConfirmSelectOptions};
use lapin::types::FieldTable;
use redrive_brokers::rabbitmq::{amqp, convert};
use redrive_dead_letter::message::death::deaths;
use redrive_dead_letter::message::{HeaderValue, Message, Properties};
use redrive_dead_letter::origin;
use redrive_dead_letter::rewrite::header;
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_replay::exits::ExitKind;
use redrive_replay::selection::classifier::{MessageClassifier, ReplayClassifier};
use redrive_replay::settings::{MessageDecision, RunFence};
use redrive_topology::model::QueueType;
use rstest::rstest;
use serde_json::json;

use super::asked::{Asked, every_type, numbered, put, take_all};
use super::lab::{Start, nothing_held};
use crate::internal_tests::rabbitmq::replay_queues::{DLQ, WORK, queues};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::{Vhost, encode, guard, in_vhost, throughout};

/// The headers that a replay adds to every message.
const ADDED: [&str; 6] =
    [header::WORK_QUEUE, header::ID, header::COUNT, header::AT, header::REQUEST, header::ON_FAILURE];

fn ids(messages: &[Message]) -> Vec<&str> {
    messages.iter().filter_map(|message| message.properties.message_id.as_deref()).collect()
}

/// Declares a work queue that dead-letters to the DLQ.
async fn dying(vhost: &Vhost) {
    vhost.queue(DLQ, QueueType::Quorum, [("x-delivery-limit", (-1i64).into())]).await;
    let to_dlq = [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", DLQ.into())];
    vhost.queue(WORK, QueueType::Quorum, to_dlq).await;
}

/// All 14 properties, as an application may set them.
fn every_property(user: &str) -> BasicProperties {
    BasicProperties::default()
        .with_content_type("application/json".into())
        .with_content_encoding("identity".into())
        .with_headers(every_type())
        .with_delivery_mode(1)
        .with_priority(7)
        .with_correlation_id("correlation".into())
        .with_reply_to("answers".into())
        .with_expiration("600000".into())
        .with_message_id("0".into())
        .with_timestamp(1_700_000_000)
        .with_type("order".into())
        .with_user_id(user.into())
        .with_app_id("shop".into())
        .with_cluster_id("reserved".into())
}

/// Asserts that the message arrived as published, except for the headers in `ADDED` and `added`, the delivery mode, the
/// user id and the expiration.
fn same_but(arrived: &Message, published: &BasicProperties, added: &[&str]) {
    let before = convert::properties(published);
    let mut headers = arrived.properties.headers.clone().unwrap();
    for name in ADDED.iter().chain(added) {
        assert!(headers.remove(*name).is_some(), "{name} is missing");
    }
    assert_eq!(Some(&headers), before.headers.as_ref());
    let changed = Properties {
        headers: arrived.properties.headers.clone(),
        delivery_mode: Some(2),
        user_id: None,
        expiration: None,
        ..before
    };
    assert_eq!(arrived.properties, changed);
}

/// T30
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn every_property_and_header_type_survives_a_replay(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-types", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        let user = vhost.version.endpoint().credentials.username.clone();
        let published = every_property(&user);
        put(&vhost.channel, DLQ, published.clone(), &[0xFF, 0x00, b'{']).await;
        vhost.wait_ready(DLQ, 1).await;
        let (outcome, counts) = Asked::all().go(&vhost).finishes().await;
        assert_eq!((outcome, counts.replayed), (ReplayOutcome::Completed, 1));
        let arrived = take_all(&vhost, WORK).await.remove(0);
        same_but(&arrived, &published, &[origin::header::USER_ID]);
        assert_eq!(
            arrived.properties.header(origin::header::USER_ID),
            Some(&HeaderValue::from(user.as_str()))
        );
        assert_eq!(arrived.body, [0xFF, 0x00, b'{']);
    })
    .await;
}

/// T30, for a message that the broker has dead-lettered.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replayed_dead_letter_equals_the_original_plus_origin_headers(#[values(V43, V40)] version: Version) {
    use redrive_dead_letter::origin::header::{EXCHANGE, KEYS, QUEUE, REASON, TIME};
    in_vhost(version, "replay-died", async |vhost| {
        dying(&vhost).await;
        vhost.queue("fresh", QueueType::Quorum, []).await;
        let published = numbered(0).with_headers(every_type()).with_priority(3);
        put(&vhost.channel, WORK, published.clone(), b"body").await;
        vhost.reject(WORK).await;
        vhost.wait_ready(DLQ, 1).await;
        let mut asked = Asked::all();
        asked.target = redrive_replay::settings::ReplayTarget::Queue("fresh".to_owned());
        assert_eq!(asked.go(&vhost).finishes().await.0, ReplayOutcome::Completed);
        let arrived = take_all(&vhost, "fresh").await.remove(0);
        same_but(&arrived, &published, &[QUEUE, EXCHANGE, KEYS, REASON, TIME]);
        for (name, value) in [(QUEUE, WORK), (EXCHANGE, ""), (REASON, "rejected")] {
            assert_eq!(arrived.properties.header(name), Some(&HeaderValue::from(value)), "{name}");
        }
        assert_eq!(arrived.properties.header(KEYS), Some(&HeaderValue::Array(vec![HeaderValue::from(WORK)])));
    })
    .await;
}

/// Publishes as another user, who sets `user_id`.
async fn put_as(vhost: &Vhost, user: &str, properties: BasicProperties) {
    let body = json!({"password": "secret", "tags": ""});
    assert_eq!(vhost.raw("PUT", &format!("/users/{user}"), Some(body)).await.0, 201);
    let rights = json!({"configure": "", "write": ".*", "read": ""});
    let path = format!("/permissions/{}/{user}", encode(&vhost.name));
    assert_eq!(vhost.raw("PUT", &path, Some(rights)).await.0, 201);
    let endpoint = vhost.version.endpoint_as(user, "secret");
    let connection = amqp::connect(&endpoint, &guard(), &vhost.name, "somebody else").await.unwrap();
    let channel = connection.create_channel().await.unwrap();
    channel.confirm_select(ConfirmSelectOptions::default()).await.unwrap();
    put(&channel, DLQ, properties.with_user_id(user.into()), b"body").await;
    connection.close(200, "OK".into()).await.unwrap();
    assert_eq!(vhost.raw("DELETE", &format!("/users/{user}"), None).await.0, 204);
}

/// The error with which the broker closes the channel on this publish.
async fn refused_with(vhost: &Vhost, properties: BasicProperties) -> String {
    let channel = vhost.connection.create_channel().await.unwrap();
    channel.confirm_select(ConfirmSelectOptions::default()).await.unwrap();
    let options = BasicPublishOptions::default();
    let confirm = channel.basic_publish("".into(), WORK.into(), options, b"body", properties).await.unwrap();
    confirm.await.unwrap_err().to_string()
}

/// T5: a message with another user's `user_id` is replayed with that value in a header instead.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn message_with_another_user_id_is_replayed_with_the_id_in_a_header(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "replay-user", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        let user = format!("app-{}-{:?}", std::process::id(), vhost.version);
        for number in 1..=10 {
            match number {
                6 => put_as(&vhost, &user, numbered(number)).await,
                _ => put(&vhost.channel, DLQ, numbered(number), b"body").await,
            }
        }
        vhost.wait_ready(DLQ, 10).await;
        // Publishing the message unchanged would close the channel.
        let refusal = refused_with(&vhost, numbered(6).with_user_id(user.as_str().into())).await;
        assert!(refusal.contains("user_id"), "{refusal}");
        let (outcome, counts) = Asked::all().go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        assert_eq!((counts.replayed, counts.duplicates_possible), (10, 0));
        nothing_held(&vhost, DLQ, 0).await;
        let moved = take_all(&vhost, WORK).await;
        let expected: Vec<String> = (1..=10).map(|number| number.to_string()).collect();
        assert_eq!(ids(&moved), expected);
        let kept: Vec<_> =
            moved.iter().map(|message| message.properties.header(origin::header::USER_ID)).collect();
        let sixth = HeaderValue::from(user.as_str());
        assert_eq!(kept, (1..=10).map(|number| (number == 6).then_some(&sixth)).collect::<Vec<_>>());
        assert!(moved.iter().all(|message| message.properties.user_id.is_none()));
    })
    .await;
}

/// Replays one message with a short TTL, and returns that TTL in milliseconds. If the message expires before it is
/// read, repeats with twice the TTL.
async fn move_what_expires(vhost: &Vhost, keep: bool) -> u32 {
    for doubled in 0..10 {
        let millis = 300_u32 << doubled;
        put(&vhost.channel, DLQ, numbered(0).with_expiration(millis.to_string().into()), b"body").await;
        let mut asked = Asked::all();
        asked.rewriting.keep_expiration = keep;
        let mut start = Start::all(50);
        if keep {
            start.accepted_losses.insert(ExitKind::Expiry);
        }
        let (outcome, counts) = asked.go_as(start, vhost).finishes().await;
        if counts.replayed == 1 {
            assert_eq!(outcome, ReplayOutcome::Completed);
            return millis;
        }
    }
    panic!("it was gone every time before it was read");
}

/// T6: a replay removes the per-message TTL, unless it is set to keep it.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replay_removes_the_expiration_unless_it_is_set_to_keep_it(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-expires", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        let millis = move_what_expires(&vhost, false).await;
        let longer = f64::from(millis) / 1e3 + 2.0;
        throughout(longer, "it waits", async || vhost.ready(WORK).await == 1).await;
        assert_eq!(take_all(&vhost, WORK).await[0].properties.expiration, None);
        move_what_expires(&vhost, true).await;
        vhost.wait_ready(WORK, 0).await;
    })
    .await;
}

/// T9: Redrive counts replays although `x-death` restarts, and moves a message over the limit to another queue.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn message_over_max_replays_is_quarantined_although_x_death_restarts(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "replay-thrice", async |vhost| {
        dying(&vhost).await;
        vhost.queue("aside", QueueType::Quorum, []).await;
        put(&vhost.channel, WORK, numbered(0), b"body").await;
        for round in 1..=3_u64 {
            let failed = vhost.wait(WORK).await;
            failed.acker.reject(BasicRejectOptions { requeue: false }).await.unwrap();
            vhost.wait_ready(DLQ, 1).await;
            let mut asked = Asked::all();
            asked.rewriting.max_replays = 2;
            asked.rewriting.replay_limit_queue = Some("aside".to_owned());
            asked.rewriting.request = format!("shop/run-{round}");
            let (classifier, target) = (Watched::new(asked.classifier()), asked.target.clone());
            let seen = classifier.deaths.clone();
            let (outcome, counts) = Start::all(50).go_by(&vhost, classifier, target).finishes().await;
            assert_eq!(outcome, ReplayOutcome::Completed);
            assert_eq!(*seen.lock().unwrap(), [1], "the broker's count in round {round}");
            let expected = if round < 3 { (1, 0) } else { (0, 1) };
            assert_eq!((counts.replayed, counts.quarantined), expected, "round {round}");
        }
        let aside = take_all(&vhost, "aside").await.remove(0);
        assert_eq!(aside.properties.header(header::COUNT), Some(&HeaderValue::I64(2)));
        assert_eq!((vhost.ready(WORK).await, vhost.ready(DLQ).await), (0, 0));
    })
    .await;
}

/// A classifier that records the sum of the counts in each message's `x-death`.
struct Watched {
    classifier: ReplayClassifier,
    deaths: std::sync::Arc<std::sync::Mutex<Vec<u64>>>,
}

impl Watched {
    fn new(classifier: ReplayClassifier) -> Self {
        Self { classifier, deaths: std::sync::Arc::default() }
    }
}

impl MessageClassifier for Watched {
    fn classify(&mut self, message: Message, fence: RunFence) -> MessageDecision {
        assert_eq!(deaths(&message).first.and_then(|first| first.queue).as_deref(), Some(WORK));
        let Some(HeaderValue::Array(entries)) = message.properties.header("x-death") else {
            panic!("{message:?}")
        };
        let count = |entry: &HeaderValue| match entry {
            HeaderValue::Table(entry) => entry["count"].as_count().unwrap(),
            other => panic!("{other:?}"),
        };
        self.deaths.lock().unwrap().push(entries.iter().map(count).sum());
        self.classifier.classify(message, fence)
    }
}

/// A classifier that first sets the direct reply-to address on message 1.
struct Edited(ReplayClassifier);

impl MessageClassifier for Edited {
    fn classify(&mut self, mut message: Message, fence: RunFence) -> MessageDecision {
        if message.properties.message_id.as_deref() == Some("1") {
            message.properties.reply_to = Some("amq.rabbitmq.reply-to".to_owned());
        }
        self.0.classify(message, fence)
    }
}

/// T32: the broker never stores a message with this address, so the classifier injects it.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn message_with_the_direct_reply_to_address_stays_in_the_dlq(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-reply", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        for number in 0..4 {
            put(&vhost.channel, DLQ, numbered(number), b"body").await;
        }
        vhost.wait_ready(DLQ, 4).await;
        let refusal = refused_with(&vhost, numbered(1).with_reply_to("amq.rabbitmq.reply-to".into())).await;
        assert!(refusal.contains("fast reply consumer does not exist"), "{refusal}");
        let asked = Asked::all();
        let worker = Start::all(50).go_by(&vhost, Edited(asked.classifier()), asked.target);
        let (outcome, counts) = worker.finishes().await;
        assert_eq!(outcome, ReplayOutcome::CompletedWithFailures);
        // A publish that closed the channel would make other messages possible duplicates.
        assert_eq!((counts.replayed, counts.unmovable, counts.duplicates_possible), (3, 1, 0));
        assert_eq!(counts.unmovable_messages, ["1"]);
        nothing_held(&vhost, DLQ, 1).await;
        assert_eq!(ids(&take_all(&vhost, DLQ).await), ["1"]);
        assert_eq!(ids(&take_all(&vhost, WORK).await), ["0", "2", "3"]);
    })
    .await;
}

/// T32: the address that the broker stores when an application uses direct reply-to.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn stored_reply_to_address_is_replayed_unchanged(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-stored-reply", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        let options = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
        let channel = vhost.connection.create_channel().await.unwrap();
        channel.confirm_select(ConfirmSelectOptions::default()).await.unwrap();
        let answers = "amq.rabbitmq.reply-to";
        let consumer = channel.basic_consume(answers.into(), "".into(), options, FieldTable::default()).await;
        put(&channel, DLQ, numbered(0).with_reply_to(answers.into()), b"body").await;
        put(&channel, DLQ, numbered(1).with_reply_to("answers".into()), b"body").await;
        channel.close(200, "OK".into()).await.unwrap();
        drop(consumer);
        vhost.wait_ready(DLQ, 2).await;
        let before = examined(&vhost).await;
        assert!(before.iter().any(|address| address.starts_with("amq.rabbitmq.reply-to.")), "{before:?}");
        let (outcome, counts) = Asked::all().go(&vhost).finishes().await;
        assert_eq!((outcome, counts.replayed), (ReplayOutcome::Completed, 2));
        let after = take_all(&vhost, WORK).await;
        let after: BTreeSet<String> = after.into_iter().filter_map(|one| one.properties.reply_to).collect();
        assert_eq!(after, before);
    })
    .await;
}

/// The `reply_to` addresses of the messages in the DLQ, which are requeued afterwards.
async fn examined(vhost: &Vhost) -> BTreeSet<String> {
    let channel = vhost.connection.create_channel().await.unwrap();
    let mut addresses = BTreeSet::new();
    for _ in 0..vhost.ready(DLQ).await {
        let options = lapin::options::BasicGetOptions { no_ack: false };
        let got = channel.basic_get(DLQ.into(), options).await.unwrap().unwrap();
        addresses.insert(convert::properties(&got.delivery.properties).reply_to.unwrap());
    }
    channel.close(200, "OK".into()).await.unwrap();
    vhost.wait_ready(DLQ, u32::try_from(addresses.len()).unwrap()).await;
    addresses
}
