//! Messages with binary bodies, with the headers of other libraries, or with malformed headers.

use lapin::BasicProperties;
use lapin::types::{AMQPValue, FieldArray};
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_replay::engine::outcome::ReplayOutcome;
use redrive_replay::settings::ReplayTarget;
use redrive_topology::model::QueueType;
use rstest::rstest;

use super::asked::{Asked, headers, numbered, put, take_all, text};
use super::lab::{Start, nothing_held};
use crate::internal_tests::rabbitmq::replay_queues::{DLQ, WORK, queues};
use crate::internal_tests::rabbitmq::support::Version::{self, V40, V43};
use crate::internal_tests::rabbitmq::support::{Vhost, in_vhost};

fn ids(messages: &[Message]) -> Vec<&str> {
    messages.iter().filter_map(|message| message.properties.message_id.as_deref()).collect()
}

/// `{"tenant": 42}`, compressed with gzip.
const PACKED: &[u8] = &[
    0x1f, 0x8b, 0x08, 0x00, 0x00, 0x00, 0x00, 0x00, 0x02, 0xff, 0xab, 0x56, 0x2a, 0x49, 0xcd, 0x4b, 0xcc,
    0x2b, 0x51, 0xb2, 0x52, 0x30, 0x31, 0xaa, 0x05, 0x00, 0x2d, 0xd7, 0x10, 0x19, 0x0e, 0x00, 0x00, 0x00,
];

/// T34: binary bodies match no body filter unless they can be decoded, and all are replayed unchanged.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn binary_bodies_match_no_body_filter_and_arrive_unchanged(#[values(V43, V40)] version: Version) {
    const JSON: &[u8] = br#"{"tenant": 42}"#;
    in_vhost(version, "replay-bodies", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        let bodies: [&[u8]; 6] = [PACKED, &[0xC3, 0x28, b'"', 0xFF], b"", JSON, br#"{"tenant": 4"#, &[0; 3]];
        for (number, body) in bodies.iter().enumerate() {
            put(&vhost.channel, DLQ, numbered(number), body).await;
        }
        vhost.wait_ready(DLQ, 6).await;
        let json = Asked::matching(r#"string(body).contains("\"tenant\": 42")"#);
        let (outcome, counts) = json.go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Completed);
        assert_eq!((counts.examined, counts.matched, counts.replayed), (6, 2, 2));
        nothing_held(&vhost, DLQ, 4).await;
        let moved = take_all(&vhost, WORK).await;
        assert_eq!(ids(&moved), ["0", "3"]);
        assert_eq!([moved[0].body.as_slice(), moved[1].body.as_slice()], [PACKED, JSON]);

        // A filter on properties selects messages regardless of their bodies.
        let (outcome, counts) = Asked::matching(r#"properties.messageId != "5""#).go(&vhost).finishes().await;
        assert_eq!((outcome, counts.replayed), (ReplayOutcome::Completed, 3));
        let moved = take_all(&vhost, WORK).await;
        assert_eq!(ids(&moved), ["1", "2", "4"]);
        let expected = [bodies[1], bodies[2], bodies[4]];
        assert_eq!(moved.iter().map(|message| message.body.as_slice()).collect::<Vec<_>>(), expected);
        let left = take_all(&vhost, DLQ).await;
        assert_eq!((ids(&left), left[0].body.as_slice()), (vec!["5"], bodies[5]));
    })
    .await;
}

/// T33: a replay removes the headers of plugins and keeps the trace context.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replay_removes_plugin_headers_and_keeps_trace_headers(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-plugins", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        let trace = "00-4bf92f3577b34da6a3ce929d0e0e4736-00f067aa0ba902b7-01";
        let written = headers([
            ("x-delay", AMQPValue::LongInt(5_000)),
            ("x-deduplication-header", text("order-1")),
            ("traceparent", text(trace)),
            ("tracestate", text("vendor=1")),
        ]);
        put(&vhost.channel, DLQ, numbered(0).with_headers(written), b"body").await;
        vhost.wait_ready(DLQ, 1).await;
        assert_eq!(Asked::all().go(&vhost).finishes().await.0, ReplayOutcome::Completed);
        let arrived = take_all(&vhost, WORK).await.remove(0);
        let header = |name| arrived.properties.header(name);
        assert_eq!((header("x-delay"), header("x-deduplication-header")), (None, None));
        assert_eq!(header("traceparent"), Some(&HeaderValue::from(trace)));
        assert_eq!(header("tracestate"), Some(&HeaderValue::from("vendor=1")));
    })
    .await;
}

/// Declares an exchange that routes some messages and drops the others, like a deduplication exchange. Both confirm a
/// dropped message, and return it if it is mandatory.
async fn choosy(vhost: &Vhost) {
    queues(vhost, QueueType::Quorum).await;
    vhost.exchange("choosy", "headers", []).await;
    vhost.bind("choosy", WORK, "", [("x-match", "all".into()), ("kind", "new".into())]).await;
    for number in 0..100 {
        let kind = if number % 2 == 0 { "new" } else { "known" };
        let properties = numbered(number).with_headers(headers([("kind", text(kind))]));
        put(&vhost.channel, DLQ, properties, b"body").await;
    }
    vhost.wait_ready(DLQ, 100).await;
}

fn to_choosy() -> Asked {
    let target = ReplayTarget::Exchange { name: "choosy".to_owned(), routing_key: "key".to_owned() };
    Asked { target, ..Asked::all() }
}

/// T33: messages that the target exchange can't route are counted as unroutable and left in the DLQ.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn messages_that_the_exchange_drops_are_counted_and_stay_in_the_dlq(
    #[values(V43, V40)] version: Version,
) {
    in_vhost(version, "replay-dropped", async |vhost| {
        choosy(&vhost).await;
        let (outcome, counts) = to_choosy().go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::CompletedWithFailures);
        assert_eq!((counts.replayed, counts.unroutable, counts.duplicates_possible), (50, 50, 0));
        nothing_held(&vhost, DLQ, 50).await;
        let odd: Vec<String> = (1..100).step_by(2).map(|number| number.to_string()).collect();
        assert_eq!(ids(&take_all(&vhost, DLQ).await), odd);
        let even: Vec<String> = (0..100).step_by(2).map(|number| number.to_string()).collect();
        assert_eq!(ids(&take_all(&vhost, WORK).await), even);
        // By default the first unroutable message ends the run.
        choosy(&vhost).await;
        let (outcome, counts) = to_choosy().go_as(Start::all(50), &vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::Unroutable);
        assert!(counts.unroutable >= 1, "{counts:?}");
        let moved = u32::try_from(counts.replayed).unwrap();
        nothing_held(&vhost, DLQ, 100 - moved).await;
        assert_eq!(vhost.ready(WORK).await, moved);
    })
    .await;
}

/// Messages whose origin is recorded by another library, malformed or missing.
fn pasts() -> Vec<(BasicProperties, Vec<u8>)> {
    let list = |value| AMQPValue::FieldArray(FieldArray::from(vec![value]));
    let with = |pairs| numbered(0).with_headers(pairs);
    let spring = headers([
        ("x-original-exchange", text("shop")),
        ("x-original-routingKey", text("spring")),
        ("x-exception-message", text("boom")),
        ("x-exception-stacktrace", text("java.lang.IllegalStateException: boom")),
    ]);
    let masstransit = headers([
        ("MT-Fault-InputAddress", text("rabbitmq://broker/vhost/shop?bind=true")),
        ("MT-Fault-Message", text("boom")),
        ("MT-Reason", text("fault")),
    ]);
    let easynetq = numbered(0).with_type("EasyNetQ.SystemMessages.Error, EasyNetQ".into());
    let envelope = br#"{"RoutingKey":"easynetq","Exchange":"shop","Exception":"boom","Message":"{}"}"#;
    let forged = headers([
        ("x-death", list(AMQPValue::FieldTable(headers([("exchange", AMQPValue::LongInt(1))])))),
        ("x-first-death-exchange", AMQPValue::LongString(vec![0xFF_u8].into())),
    ]);
    let all = vec![
        (with(spring), b"body".to_vec()),
        (with(masstransit), b"body".to_vec()),
        (easynetq.clone(), envelope.to_vec()),
        (easynetq, b"{".to_vec()),
        (with(headers([("x-death", text("orders died"))])), b"body".to_vec()),
        (with(headers([("x-death", list(text("orders")))])), b"body".to_vec()),
        (with(headers([("x-death", AMQPValue::Void)])), b"body".to_vec()),
        (with(forged), b"body".to_vec()),
        (BasicProperties::default(), b"body".to_vec()),
    ];
    let number = |(number, (properties, body)): (usize, (BasicProperties, Vec<u8>))| {
        (properties.with_message_id(number.to_string().into()), body)
    };
    all.into_iter().enumerate().map(number).collect()
}

/// T38: a replay to the origin uses other libraries' headers, and skips messages without a usable origin.
#[rstest]
#[tokio::test(flavor = "multi_thread")]
async fn replay_to_the_origin_skips_messages_without_a_known_origin(#[values(V43, V40)] version: Version) {
    in_vhost(version, "replay-pasts", async |vhost| {
        queues(&vhost, QueueType::Quorum).await;
        vhost.exchange("shop", "topic", []).await;
        vhost.bind("shop", WORK, "#", []).await;
        for (properties, body) in pasts() {
            put(&vhost.channel, DLQ, properties, &body).await;
        }
        vhost.wait_ready(DLQ, 9).await;
        let target = ReplayTarget::Origin { exchanges: vec!["shop".to_owned()] };
        let (outcome, counts) = Asked { target, ..Asked::all() }.go(&vhost).finishes().await;
        assert_eq!(outcome, ReplayOutcome::CompletedWithFailures);
        assert_eq!((counts.examined, counts.replayed, counts.skipped), (9, 2, 7), "{counts:?}");
        let moved = take_all(&vhost, WORK).await;
        let keys: Vec<&str> = moved.iter().map(|message| message.routing_key.as_str()).collect();
        assert_eq!((ids(&moved), keys), (vec!["0", "1"], vec!["spring", ""]));
        nothing_held(&vhost, DLQ, 7).await;
        // A replay to a queue needs no origin, so it moves all but the two incomplete envelopes.
        let (outcome, counts) = Asked::all().go(&vhost).finishes().await;
        assert_eq!((outcome, counts.replayed), (ReplayOutcome::CompletedWithFailures, 5));
        assert_eq!(ids(&take_all(&vhost, WORK).await), ["4", "5", "6", "7", "8"]);
    })
    .await;
}
