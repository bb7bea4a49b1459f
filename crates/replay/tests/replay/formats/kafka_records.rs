use jiff::Timestamp;
use proptest::prelude::*;
use redrive_dead_letter::cause::{Cause, CauseVariant};
use redrive_dead_letter::compatibility::ConsumerPreparation;
use redrive_dead_letter::edit::MessageEdit;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::{FrameworkColumn, FrameworkTable, RowSuggestion};
use redrive_dead_letter::kafka::record::*;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::message::id::replay_id;
use redrive_dead_letter::message::{Message, MessageOrigin};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::relocate::restore;
use redrive_dead_letter::rewrite::{PublishAddress, Purpose, Wire, replays, rewrite};
use redrive_dead_letter::rewriting::{FailureHandling, Rewriting};
use redrive_dead_letter::time::from_epoch_millis;
use redrive_replay::inspection::export::{ExportReader, ExportRules, ExportedMessage};
use redrive_replay::inspection::search::{SearchableText, TextSearch};
use redrive_replay::results::returns::{EarlierMessages, MovedKeys, ReturnCounter, ReturnCriteria};
use redrive_replay::return_key::ReturnKey;
use redrive_replay::selection::end_offsets::EndOffsets;
use redrive_replay::selection::expression::Expression;
use redrive_replay::settings::RunFence;
use rstest::rstest;

mod last_writer;

const FAILED_AT: i64 = 1_767_312_000_123;
const REPLAYED_AT: i64 = FAILED_AT + 3_600_000;
const EVERYTHING: ExportRules = ExportRules { headers: None, with_bodies: true };
const TABLE: &FrameworkTable = FrameworkTable::BUILT_IN;
const TRACE: &str =
    "a.WrapperException: failed\n\tat a.B.c(B.java:1)\nCaused by: a.StockError: gone\n\tat a.D.e(D.java:2)";

/// Parses `NAME=VALUE NAME=VALUE`.
fn headers(text: &str) -> Vec<RecordHeader> {
    let pairs = text.split(' ').filter_map(|pair| pair.split_once('='));
    pairs
        .map(|(name, value)| RecordHeader {
            name: name.into(),
            value: Some(value.replace("TRACE", TRACE).into()),
        })
        .collect()
}

fn record(text: &str) -> Record {
    Record {
        partition: 1,
        offset: 7,
        timestamp: FAILED_AT,
        key: Some("customer-9".into()),
        value: Some("{}".into()),
        headers: headers(text),
    }
}

fn read(record: Record) -> Message {
    record.into_message("orders-dlt", "topic-id")
}

/// `None` for an unmovable record.
fn replay(message: Message, on_failure: FailureHandling) -> Option<NewRecord> {
    let rewriting = Rewriting {
        request: "shop/run".to_owned(),
        work_queue: "orders".to_owned(),
        run: "uid".to_owned(),
        on_failure,
        keep_expiration: false,
        idempotency: None,
        max_replays: 3,
        replay_limit_queue: None,
    };
    let to = PublishAddress { exchange: "", routing_key: "orders" };
    let wire = Wire { frame_max: 0, max_body: Some(1_000) };
    let outgoing = rewrite(
        message,
        to,
        Purpose::Replay,
        &rewriting,
        wire,
        from_epoch_millis(REPLAYED_AT.cast_unsigned()),
    )
    .ok()?;
    Some(NewRecord::from_parts(outgoing.origin, outgoing.properties, outgoing.body))
}

/// The dead letter that a writer makes of a published record.
fn fail_again(mut published: NewRecord, appended: &str) -> Message {
    published.headers.extend(headers(appended));
    let NewRecord { key, value, headers } = published;
    read(Record { partition: 0, offset: 99, timestamp: REPLAYED_AT + 5_000, key, value, headers })
}

fn export(message: &Message, rules: &ExportRules) -> String {
    let line = ExportedMessage::of_variant(message.clone(), &CauseVariant::default(), rules, TABLE);
    serde_json::to_string(&line.with_fingerprint(Fingerprint::of(message))).unwrap()
}

fn any_record() -> impl Strategy<Value = Record> {
    let bytes = || proptest::option::of(proptest::collection::vec(any::<u8>(), 0..9));
    let names =
        proptest::sample::select(vec!["", "b", "a", "é", "retry_topic-attempts", "kafka_original-offset"]);
    let header = (names, bytes()).prop_map(|(name, value)| RecordHeader { name: name.into(), value });
    (bytes(), bytes(), proptest::collection::vec(header, 0..8), -1..2_i64)
        .prop_map(|(key, value, headers, timestamp)| Record { key, value, headers, timestamp, ..record("") })
}

proptest! {
    #[test]
    fn record_is_unchanged_by_the_conversion_and_an_export(record in any_record()) {
        let message = read(record.clone());
        let line = export(&message, &EVERYTHING);
        let restored = ExportReader::new(1, false).read_line(line.as_bytes()).unwrap().message;
        prop_assert_eq!(&restored, &message);
        let Record { key, value, headers, .. } = record;
        prop_assert_eq!(NewRecord::from_parts(restored.origin, restored.properties, restored.body), NewRecord { key, value, headers });
    }

    #[test]
    fn different_records_have_different_fingerprints(one in any_record(), other in any_record()) {
        let variations = [
            Record { key: other.key, ..one.clone() },
            Record { value: other.value, ..one.clone() },
            Record { timestamp: other.timestamp, ..one.clone() },
            Record { headers: one.headers.iter().rev().cloned().collect(), ..one.clone() },
        ];
        let fingerprint = Fingerprint::of(&read(one.clone()));
        for variation in variations {
            prop_assert_eq!(variation == one, Fingerprint::of(&read(variation.clone())) == fingerprint);
        }
        prop_assert_ne!(Fingerprint::of(&one.into_message("orders-dlt", "recreated")), fingerprint);
    }
}

/// `wanted` has the type, the message, the topic, the partition, the group and the attempts.
#[rstest]
#[case::spring(
    "kafka_dlt-",
    "exception-stacktrace=TRACE original-topic=old original-topic=t original-partition=\0\0\0\x03 original-consumer-group=g",
    "a.StockError gone t 3 g -"
)]
#[case::spring_key("kafka_dlt-", "key-exception-stacktrace=TRACE", "a.StockError gone - - - -")]
#[case::retry_topics(
    "",
    "kafka_exception-stacktrace=TRACE kafka_original-topic=t kafka_original-partition=\0\0\0\x03 kafka_dlt-original-consumer-group=g retry_topic-attempts=\0\0\0\x04",
    "a.StockError gone t 3 g 3"
)]
#[case::connect(
    "__connect.errors.",
    "exception.stacktrace=TRACE topic=t partition=3",
    "a.StockError gone t 3 - -"
)]
#[case::streams("__streams.errors.", "exception=a.Bad message=m topic=t partition=3", "a.Bad m t 3 - -")]
#[case::share_group("__dlq.errors.", "message=m topic=t partition=3 group=g delivery.count=5", "- m t 3 g 5")]
#[case::quarkus("dead-letter-", "exception-class-name=E reason=m topic=t partition=3", "E m t 3 - -")]
#[case::quarkus_twice(
    "dead-letter-",
    "reason=m topic=t partition=3 reason=old cause=older topic=u partition=1",
    "- m t 3 - -"
)]
#[case::quarkus_retries(
    "delayed-retry-",
    "reason=m topic=t_retry_10000 partition=0 reason=old topic=t partition=3 count=0 count=1",
    "- m t 3 - 2"
)]
#[case::cloud_stream(
    "x-",
    "original-topic=t original-partition=\0\0\0\x03 exception-stacktrace=TRACE",
    "a.StockError gone t 3 - -"
)]
#[case::old_karafka("original_", "topic=t partition=3 consumer_group=g attempts=2", "- - t 3 g 2")]
#[case::watermill("", "reason_poisoned=m topic_poisoned=t", "- m t - - -")]
#[case::konsumer("x-", "error-message=m retry-count=2", "- m - - - 3")]
#[case::wolverine(
    "",
    "exception-type=E original-destination=kafka://topic/t original-partition=3",
    "E - t 3 - -"
)]
#[case::karafka("source_", "topic=t partition=3 consumer_group=g attempts=2", "- - t 3 g 2")]
#[case::django("DEAD_LETTER_", "SUMMARY=m MESSAGE_TOPIC=t MESSAGE_PARTITION=3", "- m t 3 - -")]
#[case::arroyo("original_", "partition=3", "- - - 3 - -")]
#[case::laravel("kafka_throwable_", "class_name=E message=m", "E m - - - -")]
fn row_reads_the_headers_of_its_writer(#[case] prefix: &str, #[case] text: &str, #[case] wanted: &str) {
    let mut record = record(text);
    record.headers.iter_mut().for_each(|header| header.name.insert_str(0, prefix));
    let message = read(record);
    let queues = PipelineQueues::default();
    let context = FailureContext::built_in(&queues);
    let source = RecordSource::of(&message.origin, &message.properties);
    assert_eq!(context.return_queue(&message), source.topic);
    let found = [
        TABLE.error_type(&message),
        TABLE.error_message(&message),
        source.topic,
        source.partition.map(|number| number.to_string()),
        source.group,
        context.attempts(&message).map(|number| number.to_string()),
    ];
    assert_eq!(found.map(|part| part.unwrap_or("-".into())).join(" "), wanted);
    let restricted = export(&message, &ExportRules { headers: Some(Vec::new()), with_bodies: false });
    assert!(!restricted.contains("omittedHeaders"), "{restricted}");
}

#[test]
fn headers_of_kafka_writers_stay_application_headers_in_an_amqp_message() {
    let mut bridged = read(record("kafka_dlt-exception-stacktrace=TRACE kafka_dlt-original-topic=t"));
    bridged.origin = MessageOrigin::RabbitMq;
    let plain = Message { routing_key: bridged.routing_key.clone(), ..Message::default() };
    let queues = PipelineQueues::default();
    let context = FailureContext::built_in(&queues);
    assert_eq!(Cause::read(&bridged, context).id(), Cause::read(&plain, context).id());
    assert_eq!(context.return_queue(&bridged), None);
    assert!(!export(&bridged, &ExportRules { headers: Some(Vec::new()), ..EVERYTHING }).contains("gone"));
}

#[test]
fn cause_of_a_record_without_an_error_names_no_routing_key() {
    let cause = Cause::read(
        &read(record("__TypeId__=shop.Order")),
        FailureContext::built_in(&PipelineQueues::default()),
    );
    assert_eq!(cause.summary_with_properties(), "no error recorded, type shop.Order");
}

#[rstest]
#[case("src.partition=1024", Some(1024))]
#[case("src.partition=\0\0\0\x02", Some(2))]
#[case("src.partition=none x-redrive-origin-partition=5", None)]
fn suggested_row_gives_a_replay_its_partition(#[case] text: &str, #[case] wanted: Option<i32>) {
    let mut message = read(record(&format!("src.topic=orders {text}")));
    let mut suggestion = RowSuggestion::default();
    suggestion.add("src.topic", &message, TABLE);
    suggestion.add("src.partition", &message, TABLE);
    let frameworks = &FrameworkTable::with_row(suggestion.row().clone());
    let context = FailureContext { queues: &PipelineQueues::default(), frameworks };
    assert_eq!(context.return_queue(&message).as_deref(), Some("orders"));
    ConsumerPreparation { context, keep_expiration: false, now: Timestamp::UNIX_EPOCH }.prepare(&mut message);
    assert_eq!(RecordSource::of(&message.origin, &message.properties).partition, wanted);
    assert_eq!(message.properties.iter_headers().find(|(name, _)| name.starts_with("src.")), None);
}

#[test]
fn users_row_applies_to_records() {
    use FrameworkColumn::{ErrorType, FailureTime, WorkQueue};
    let row = [(ErrorType, "why".into()), (WorkQueue, "from".into()), (FailureTime, "at".into())];
    let frameworks = &FrameworkTable::with_row(row.into());
    let context = FailureContext { queues: &PipelineQueues::default(), frameworks };
    let message = read(record("why=Old why=Timeout from=orders at=1700000000"));
    assert_eq!(Cause::read(&message, context).summary(), "Timeout");
    assert_eq!(context.return_queue(&message).as_deref(), Some("orders"));
    assert_eq!(frameworks.recorded_time(&message), Some(1_700_000_000));
}

#[rstest]
#[case(FailureHandling::Retry, "")]
#[case(FailureHandling::DeadLetter, "retry_topic-attempts=\0\0\0\x02 retry_topic-attempts=\0\0\0\x03")]
fn replay_removes_the_origin_and_resets_retry_topics_only_for_retries(
    #[case] on_failure: FailureHandling,
    #[case] kept: &str,
) {
    let own = "z=1 CC=boss z=2";
    let failure = "kafka_original-topic=orders kafka_exception-stacktrace=TRACE retry_topic-attempts=\0\0\0\x02 retry_topic-attempts=\0\0\0\x03";
    let mut published = replay(read(record(&format!("{own} {failure}"))), on_failure).unwrap().headers;
    for added in headers(&format!("x-redrive-replay-count=1 x-redrive-origin-timestamp={FAILED_AT}")) {
        assert!(published.contains(&added), "{added:?}");
    }
    published.retain(|header| !header.name.starts_with("x-redrive-"));
    assert_eq!(published, headers(&format!("{own} {kept}")));
}

const UNREADABLE: &str = "own=1 dead-letter-topic=orders deserialization-failure-deserializer=Json \
    deserialization-failure-data=secret deserialization-failure-value-data=secret deserialization-failure-value-data=secret";

#[test]
fn replay_removes_the_bytes_from_which_quarkus_would_write_the_next_dead_letter() {
    let mut published = replay(read(record(UNREADABLE)), FailureHandling::Retry).unwrap().headers;
    published.retain(|header| !header.name.starts_with("x-redrive-"));
    assert_eq!(published, headers("own=1"));
}

#[test]
fn copies_of_the_body_in_headers_are_hidden_with_the_body() {
    let message = read(record(UNREADABLE));
    let queues = PipelineQueues::default();
    let search = TextSearch::new("secret").unwrap();
    for with_bodies in [true, false] {
        let rules = ExportRules { headers: None, with_bodies };
        let text = SearchableText::of(&message, FailureContext::built_in(&queues), &rules, usize::MAX);
        assert_eq!(search.find(&text).is_some(), with_bodies);
        assert_eq!(export(&message, &rules).contains("secret"), with_bodies);
    }
}

#[test]
fn second_failure_has_its_own_cause_and_time() {
    let first =
        "dead-letter-exception-class-name=Outer dead-letter-cause-class-name=First failed-at=1700000000";
    let published = replay(read(record(first)), FailureHandling::Retry).unwrap();
    let second = fail_again(published, "dead-letter-exception-class-name=Second");
    assert_eq!(TABLE.error_type(&second).as_deref(), Some("Second"));
    assert_eq!(TABLE.recorded_time(&second), Some(1_767_315_605));
    assert_eq!(replays(&second), 1);
}

#[test]
fn failure_time_survives_a_restore_and_is_unknown_for_connect() {
    let message = read(record("CC=boss"));
    let properties = restore(&message, "orders-dlt", "");
    let restored = fail_again(NewRecord::from_parts(message.origin, properties, message.body), "");
    assert_eq!(TABLE.recorded_time(&restored), Some(1_767_312_000));
    assert!(restored.properties.header("CC").is_some());
    assert_eq!(TABLE.recorded_time(&read(record("__connect.errors.topic=t"))), None);
}

#[rstest]
#[case::share_group_without_content(Record { key: None, value: None, ..record("__dlq.errors.topic=t") }, false)]
#[case::share_group_with_a_tombstone(Record { value: None, ..record("__dlq.errors.topic=t") }, true)]
#[case::empty(Record { key: None, value: None, ..record("") }, true)]
#[case::altered_name(record("a\u{fffd}=1"), false)]
#[case::large_key(Record { key: Some(vec![0; 800]), ..record("") }, false)]
#[case::large_earlier_header(record(&format!("a={:0800} a=1", 0)), false)]
#[case::large_error(record(&format!("kafka_dlt-exception-message={:0800}", 0)), true)]
fn record_moves_only_if_it_arrives_whole(#[case] record: Record, #[case] moves: bool) {
    assert_eq!(replay(read(record), FailureHandling::Retry).is_some(), moves);
}

#[test]
fn edit_replaces_all_values_of_a_header() {
    let mut message = read(record("a=1 b=1 c=1 a=2 b=2 c=2"));
    let changes = [("a".to_owned(), Some("3".to_owned())), ("b".to_owned(), None)];
    MessageEdit { headers: changes.into(), ..MessageEdit::default() }.apply(&mut message).unwrap();
    assert_eq!(
        NewRecord::from_parts(message.origin, message.properties, message.body).headers,
        headers("c=1 a=3 c=2")
    );
}

fn counter_after_moving(letters: &[Message]) -> ReturnCounter {
    let criteria = ReturnCriteria {
        request: "shop/run".to_owned(),
        queues: PipelineQueues::default(),
        frameworks: TABLE.clone(),
        may_drop_headers: true,
        earlier_records: Some(EndOffsets {
            topic_id: "topic-id".to_owned(),
            ledger_id: None,
            offsets: vec![0, 8],
        }),
    };
    let fence = RunFence { count: 3, time: from_epoch_millis(REPLAYED_AT.cast_unsigned()) };
    let mut moved = MovedKeys::default();
    letters.iter().for_each(|letter| moved.record(ReturnKey::of(letter), fence.time, &criteria));
    let earlier = EarlierMessages { count: 1, were_read: true, may_include_returns: false };
    ReturnCounter::new(criteria, &moved, fence, earlier)
}

#[rstest]
#[case::by_spring("kafka_dlt-original-partition=\0\0\0\x01", Some("other"), 0)]
#[case::by_the_application("x-error-type=Timeout", Some("other"), 1)]
#[case::without_content("__dlq.errors.partition=1", None, 1)]
fn new_record_is_no_possible_return_if_a_framework_has_copied_other_content(
    #[case] text: &str,
    #[case] value: Option<&str>,
    #[case] possible: u64,
) {
    let mut counter = counter_after_moving(&[read(record(""))]);
    counter.add(fail_again(NewRecord { value: value.map(Vec::from), ..NewRecord::default() }, text));
    assert_eq!(counter.observation(None).count_possible_returns(1), possible);
}

#[test]
fn returns_are_counted_in_any_order_even_without_the_replay_headers() {
    let letters = ["a", "b", "c"].map(|key| read(Record { key: Some(key.into()), ..record("") }));
    let mut counter = counter_after_moving(&letters);
    let [with_headers, without_headers, older_copy] = letters;
    counter.add(fail_again(
        NewRecord::from_parts(without_headers.origin, without_headers.properties, without_headers.body),
        "",
    ));
    counter.add(older_copy);
    counter.add(fail_again(replay(with_headers, FailureHandling::Retry).unwrap(), ""));
    assert_eq!((counter.returned, counter.unidentified), (2, 0));
}

#[test]
fn key_is_hidden_with_the_body_and_earlier_values_with_their_header() {
    let message = read(record("token=secret token=secret =secret tenant=first tenant=last"));
    let queues = PipelineQueues::default();
    let searched = |rules| SearchableText::of(&message, FailureContext::built_in(&queues), rules, 100).fields;
    let restricted = ExportRules { headers: Some(vec!["tenant".to_owned()]), with_bodies: false };
    let shown = export(&message, &restricted) + searched(&restricted).as_str();
    assert!(shown.contains("first") && !shown.contains("secret") && !shown.contains("customer-9"), "{shown}");
    assert!(searched(&EVERYTHING).contains("customer-9"));

    let by_key = Expression::new("recordKey == 'customer-9' && size(headers) == 2", true).unwrap();
    assert_eq!(by_key.evaluate(&message), Ok(true));
    assert!(by_key.variables().body && by_key.evaluate(&Message::default()).is_err());
    assert!(Expression::new("recordKey == ''", false).unwrap_err().message.contains("allowBody"));
}

#[test]
fn equal_records_share_a_replay_id_only_at_the_same_position_and_in_the_same_run() {
    let id = replay_id("run", &read(record("")));
    assert_eq!(replay_id("run", &read(record(""))), id);
    assert_ne!(replay_id("other", &read(record(""))), id);
    for other in [
        read(Record { partition: 2, ..record("") }),
        read(Record { offset: 8, ..record("") }),
        read(Record { timestamp: REPLAYED_AT, ..record("") }),
        record("").into_message("orders-dlt", "recreated"),
    ] {
        assert_ne!(replay_id("run", &other), id);
    }
}
