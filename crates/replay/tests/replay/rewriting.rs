//! The properties and headers of a moved message, for arbitrary messages.

use std::collections::BTreeSet;

use jiff::Timestamp;
use proptest::prelude::*;
use redrive_dead_letter::message::{
    HeaderTable, HeaderValue, Message, MessageOrigin, Outgoing, Properties, size,
};
use redrive_dead_letter::origin;
use redrive_dead_letter::rewrite::{
    PublishAddress, Purpose, STRIPPED, Unmovable, Wire, header, replays, rewrite,
};
use redrive_dead_letter::rewriting::{FailureHandling, IdempotencyHeader, Rewriting};

/// Some of the frameworks' retry counters, which a replay must remove.
const RETRY_COUNTERS: [&str; 7] = [
    "x-rabbitkit-retry-count",
    "x-retry-count",
    "x-retries",
    "retry-count",
    "MT-Redelivery-Count",
    "NServiceBus.Retries",
    "NServiceBus.FLRetries",
];

const NOW: Timestamp = Timestamp::constant(1_764_460_800, 123_456_789);
const WIRE: Wire = Wire { frame_max: 131_072, max_body: None };
const TO: PublishAddress<'static> = PublishAddress { exchange: "", routing_key: "orders.queue" };

fn rewriting() -> Rewriting {
    Rewriting {
        work_queue: "orders".to_owned(),
        request: "shop/orders-1".into(),
        run: "uid-1".into(),
        on_failure: FailureHandling::DeadLetter,
        keep_expiration: false,
        idempotency: None,
        max_replays: 3,
        replay_limit_queue: None,
    }
}

fn moved(message: Message, rewriting: &Rewriting) -> Result<Outgoing, Unmovable> {
    rewrite(message, TO, Purpose::Replay, rewriting, WIRE, NOW)
}

fn with_headers(headers: impl IntoIterator<Item = (&'static str, HeaderValue)>) -> Message {
    let headers = headers.into_iter().map(|(name, value)| (name.to_owned(), value)).collect();
    Message {
        properties: Properties { headers: Some(headers), ..Properties::default() },
        ..Message::default()
    }
}

fn texts(names: &[&str]) -> Vec<String> {
    names.iter().map(|name| (*name).to_owned()).collect()
}

fn header_value(outgoing: &Outgoing, name: &str) -> Option<HeaderValue> {
    outgoing.properties.header(name).cloned()
}

fn value() -> impl Strategy<Value = HeaderValue> {
    let leaf = prop_oneof![
        any::<bool>().prop_map(HeaderValue::Bool),
        any::<i8>().prop_map(HeaderValue::I8),
        any::<u8>().prop_map(HeaderValue::U8),
        any::<i16>().prop_map(HeaderValue::I16),
        any::<u16>().prop_map(HeaderValue::U16),
        any::<i32>().prop_map(HeaderValue::I32),
        any::<u32>().prop_map(HeaderValue::U32),
        any::<i64>().prop_map(HeaderValue::I64),
        (-1e30_f32..1e30).prop_map(HeaderValue::F32),
        (-1e300..1e300).prop_map(HeaderValue::F64),
        (any::<u8>(), any::<u32>()).prop_map(|(scale, value)| HeaderValue::Decimal { scale, value }),
        prop::collection::vec(any::<u8>(), 0..20).prop_map(HeaderValue::Text),
        prop::collection::vec(any::<u8>(), 0..20).prop_map(HeaderValue::Bytes),
        any::<u64>().prop_map(HeaderValue::Timestamp),
        Just(HeaderValue::Void),
    ];
    leaf.prop_recursive(3, 24, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(HeaderValue::Array),
            prop::collection::btree_map("[a-zé-]{0,8}", inner, 0..4).prop_map(HeaderValue::Table),
        ]
    })
}

/// Header names that a replay treats specially, and random ones.
fn name() -> impl Strategy<Value = String> {
    let ours = [header::ID, header::COUNT, header::AT, header::REQUEST, "x-redrive-work-queue"];
    let origins = [origin::header::QUEUE, origin::header::EXCHANGE, origin::header::KEYS];
    let kept = ["traceparent", "x-tenant-id", "x-deaths"];
    let known = [&STRIPPED[..], &RETRY_COUNTERS[..], &ours[..], &origins[..], &kept[..]].concat();
    prop_oneof![prop::sample::select(texts(&known)), "[a-z-]{1,12}"]
}

fn properties() -> impl Strategy<Value = Properties> {
    let text = || prop::option::of("[ -~é]{0,20}");
    let headers = prop::option::of(prop::collection::btree_map(name(), value(), 0..8));
    let texts = (text(), text(), text(), text(), text(), text(), text(), text());
    let numbers = (prop::option::of(1..=2_u8), prop::option::of(any::<u8>()), prop::option::of(any::<u64>()));
    let expiration = prop::option::of("[0-9]{1,6}");
    (headers, texts, numbers, expiration).prop_map(|(headers, texts, numbers, expiration)| Properties {
        content_type: texts.0,
        content_encoding: texts.1,
        headers,
        delivery_mode: numbers.0,
        priority: numbers.1,
        correlation_id: texts.2,
        reply_to: texts.3,
        expiration,
        message_id: texts.4,
        timestamp: numbers.2,
        kind: texts.5,
        user_id: texts.6,
        app_id: texts.7,
        cluster_id: None,
    })
}

fn message() -> impl Strategy<Value = Message> {
    let body = prop::collection::vec(any::<u8>(), 0..64);
    (properties(), body, any::<bool>()).prop_map(|(properties, body, redelivered)| Message {
        origin: MessageOrigin::RabbitMq,
        exchange: "shop".into(),
        routing_key: "orders.created".into(),
        redelivered,
        properties,
        body,
    })
}

/// Headers that a replay may change or add.
fn touched() -> BTreeSet<String> {
    let ours = [header::ID, header::COUNT, header::AT, header::REQUEST, "x-redrive-work-queue"];
    let origins = origin::header::USER_ID;
    let all = [&STRIPPED[..], &RETRY_COUNTERS[..], &ours[..], &[origins][..]].concat();
    texts(&all).into_iter().collect()
}

/// The origin headers, which a replay adds only if they are missing.
fn kept_origins() -> BTreeSet<String> {
    use origin::header::{EXCHANGE, KEYS, QUEUE, REASON, TIME};
    texts(&[QUEUE, EXCHANGE, KEYS, REASON, TIME]).into_iter().collect()
}

proptest! {
    #[test]
    fn replay_changes_only_the_listed_headers_and_properties(message in message(), keep in any::<bool>()) {
        let rewriting = Rewriting { keep_expiration: keep, ..rewriting() };
        let outgoing = moved(message.clone(), &rewriting).expect("it fits");
        let (touched, origins) = (touched(), kept_origins());
        let before = message.properties.headers.clone().unwrap_or_default();
        let after = outgoing.properties.headers.clone().unwrap_or_default();
        for (name, value) in &before {
            prop_assert!(touched.contains(name) || after.get(name) == Some(value), "{name} changed");
        }
        for name in after.keys() {
            let added = touched.contains(name) || origins.contains(name);
            prop_assert!(added || before.contains_key(name), "{name} came from nowhere");
        }
        let expected = Properties {
            headers: outgoing.properties.headers.clone(),
            delivery_mode: Some(2),
            user_id: None,
            expiration: message.properties.expiration.clone().filter(|_| keep),
            ..message.properties.clone()
        };
        prop_assert_eq!(&outgoing.properties, &expected);
        prop_assert_eq!(&outgoing.body, &message.body);
        prop_assert_eq!((outgoing.exchange.as_str(), outgoing.routing_key.as_str()), ("", "orders.queue"));
    }

    #[test]
    fn stripped_headers_and_retry_counters_are_removed(message in message()) {
        let outgoing = moved(message, &rewriting()).expect("it fits");
        for name in STRIPPED.iter().chain(&RETRY_COUNTERS).filter(|name| **name != header::ON_FAILURE) {
            prop_assert_eq!(header_value(&outgoing, name), None, "{}", name);
        }
        prop_assert_eq!(header_value(&outgoing, header::ON_FAILURE), Some(HeaderValue::from("dead-letter")));
    }

    #[test]
    fn rewritten_headers_fit_any_frame_max(message in message(), frame_max in 64..1_024_u32) {
        let wire = Wire { frame_max, max_body: None };
        let outgoing = rewrite(message, TO, Purpose::Replay, &rewriting(), wire, NOW);
        if let Ok(outgoing) = outgoing {
            prop_assert!(size::header_frame(&outgoing.properties) <= frame_max as usize);
            prop_assert!(outgoing.properties.header(header::ID).is_some());
        }
    }
}

#[test]
fn replay_count_increases_with_each_replay() {
    let first = moved(Message::default(), &rewriting()).expect("moved");
    let back = Message { properties: first.properties, ..Message::default() };
    assert_eq!(replays(&back), 1);
    let second = moved(back, &rewriting()).expect("moved");
    assert_eq!(header_value(&second, header::COUNT), Some(HeaderValue::I64(2)));
    assert_eq!(header_value(&second, header::AT), Some(HeaderValue::I64(1_764_460_800_123)));
    assert_eq!(header_value(&second, header::REQUEST), Some(HeaderValue::from("shop/orders-1")));
}

#[test]
fn move_to_quarantine_keeps_the_replay_count_and_sets_no_on_failure_header() {
    let message = with_headers([(header::COUNT, HeaderValue::I64(3))]);
    let outgoing = rewrite(message, TO, Purpose::Quarantine, &rewriting(), WIRE, NOW).expect("moved");
    assert_eq!(header_value(&outgoing, header::COUNT), Some(HeaderValue::I64(3)));
    assert_eq!(header_value(&outgoing, header::ON_FAILURE), None);
}

#[test]
fn invalid_replay_count_is_read_as_zero() {
    for odd in ["three".into(), "-1".into(), HeaderValue::I64(-1), HeaderValue::Void, HeaderValue::F64(2.0)] {
        assert_eq!(replays(&with_headers([(header::COUNT, odd)])), 0);
    }
}

fn died(exchange: &str) -> (&'static str, HeaderValue) {
    let entry = HeaderTable::from([
        ("queue".to_owned(), HeaderValue::from("orders")),
        ("reason".to_owned(), HeaderValue::from("rejected")),
        ("exchange".to_owned(), HeaderValue::from(exchange)),
        (
            "routing-keys".to_owned(),
            HeaderValue::Array(vec![HeaderValue::from("orders.created"), HeaderValue::from("copy")]),
        ),
        ("time".to_owned(), HeaderValue::Timestamp(77)),
    ]);
    ("x-death", HeaderValue::Array(vec![HeaderValue::Table(entry)]))
}

#[test]
fn first_origin_is_kept_after_further_dead_lettering() {
    let first = moved(with_headers([died("a")]), &rewriting()).expect("moved");
    assert_eq!(header_value(&first, origin::header::EXCHANGE), Some(HeaderValue::from("a")));
    assert_eq!(header_value(&first, origin::header::TIME), Some(HeaderValue::Timestamp(77)));
    let keys = HeaderValue::Array(vec![HeaderValue::from("orders.created"), HeaderValue::from("copy")]);
    assert_eq!(header_value(&first, origin::header::KEYS), Some(keys));
    let mut back = Message { properties: first.properties, ..Message::default() };
    back.properties
        .headers
        .get_or_insert_default()
        .extend([died("b")].map(|(name, value)| (name.to_owned(), value)));
    let second = moved(back, &rewriting()).expect("moved");
    assert_eq!(header_value(&second, origin::header::EXCHANGE), Some(HeaderValue::from("a")));
}

#[test]
fn user_id_property_is_moved_to_a_header() {
    let mut message = Message::default();
    message.properties.user_id = Some("app".into());
    let outgoing = moved(message, &rewriting()).expect("moved");
    assert_eq!(outgoing.properties.user_id, None);
    assert_eq!(header_value(&outgoing, origin::header::USER_ID), Some(HeaderValue::from("app")));
}

#[test]
fn direct_reply_to_is_refused_and_a_resolved_reply_address_is_kept() {
    let mut message = Message::default();
    message.properties.reply_to = Some("amq.rabbitmq.reply-to".into());
    assert_eq!(moved(message.clone(), &rewriting()), Err(Unmovable::DirectReply));
    message.properties.reply_to = Some("amq.rabbitmq.reply-to.g1h2AA.abc==".into());
    let outgoing = moved(message.clone(), &rewriting()).expect("moved");
    assert_eq!(outgoing.properties.reply_to, message.properties.reply_to);
}

#[test]
fn invalid_expiration_is_refused_only_if_it_would_be_kept() {
    let keep = Rewriting { keep_expiration: true, ..rewriting() };
    for (text, fine) in
        [("300", true), ("0", true), ("10s", false), ("", false), ("-1", false), ("315360000001", false)]
    {
        let mut message = Message::default();
        message.properties.expiration = Some(text.into());
        assert_eq!(moved(message.clone(), &keep).is_ok(), fine, "{text}");
        let dropped = moved(message, &rewriting()).expect("moved");
        assert_eq!(dropped.properties.expiration, None);
    }
}

#[test]
fn oversized_headers_and_bodies_are_refused_before_publishing() {
    let message = with_headers([("big", HeaderValue::Text(vec![b'x'; 140_000]))]);
    assert!(matches!(moved(message, &rewriting()), Err(Unmovable::Headers { bytes }) if bytes > 140_000));
    let wire = Wire { frame_max: 0, max_body: Some(3) };
    let message = Message { body: vec![0; 4], ..Message::default() };
    let refused = rewrite(message, TO, Purpose::Replay, &rewriting(), wire, NOW);
    assert_eq!(refused, Err(Unmovable::Body { bytes: 4 }));
}

#[test]
fn origin_headers_are_omitted_if_they_exceed_the_frame() {
    let message = with_headers([died(&"e".repeat(200))]);
    let whole = moved(message.clone(), &rewriting()).expect("moved");
    let bytes = u32::try_from(size::header_frame(&whole.properties)).expect("small");
    let wire = Wire { frame_max: bytes - 1, max_body: None };
    let less = rewrite(message, TO, Purpose::Replay, &rewriting(), wire, NOW).expect("it fits without");
    assert_eq!(header_value(&less, origin::header::EXCHANGE), None);
    assert_eq!(header_value(&less, header::ID), header_value(&whole, header::ID));
}

#[test]
fn idempotency_header_is_generated_only_if_requested_and_missing() {
    let asks = |generate| Rewriting {
        idempotency: Some(IdempotencyHeader { header: "x-deduplication-header".into(), generate }),
        ..rewriting()
    };
    let name = "x-deduplication-header";
    let made = moved(Message::default(), &asks(true)).expect("moved");
    assert_eq!(header_value(&made, name), header_value(&made, header::ID));
    assert_eq!(header_value(&moved(Message::default(), &asks(false)).expect("moved"), name), None);
    let there = with_headers([(name, HeaderValue::from("mine"))]);
    for generate in [true, false] {
        let outgoing = moved(there.clone(), &asks(generate)).expect("moved");
        assert_eq!(header_value(&outgoing, name), Some(HeaderValue::from("mine")));
    }
}
