//! A record returns to where it has failed last, whichever writers have come before.

use redrive_dead_letter::broker_rules::{MissingTarget, missing_target};
use redrive_dead_letter::framework::{FieldLocation, FrameworkFormat, rows_of};
use redrive_dead_letter::message::broker::BrokerKind;

use super::*;

fn writers() -> impl Iterator<Item = &'static FrameworkFormat> {
    rows_of(BrokerKind::Kafka).iter().filter(|row| !row.work_queue.is_empty())
}

/// Adds the headers of a failure in `topic`, which also names its error and its group.
fn write(row: &FrameworkFormat, topic: &str, inherited: Vec<RecordHeader>) -> Vec<RecordHeader> {
    let to_pair = |location: &FieldLocation| match location {
        FieldLocation::Address(name) => format!("{name}=kafka://topic/{topic}"),
        FieldLocation::Header(name) => format!("{name}={topic}"),
        other => panic!("{other:?}"),
    };
    let mut pairs = Vec::from_iter(
        [row.error_type, row.error_message, row.work_queue].into_iter().flatten().map(to_pair),
    );
    if let Some(columns) = row.record {
        pairs.extend(columns.partition.map(|name| format!("{name}={}", topic.len())));
        pairs.extend(columns.groups.last().map(|name| format!("{name}={topic}")));
    }
    let own = headers(&pairs.join(" "));
    if row.name.starts_with("Quarkus") { [own, inherited].concat() } else { [inherited, own].concat() }
}

fn dead_letter(headers: Vec<RecordHeader>, topic: &str) -> Message {
    Record { headers, ..record("") }.into_message(topic, "topic-id")
}

fn describe(message: &Message) -> (Option<String>, RecordSource, Cause, Option<u64>) {
    let context = FailureContext { queues: &PipelineQueues::default(), frameworks: TABLE };
    (
        context.return_queue(message),
        RecordSource::of(&message.origin, &message.properties),
        Cause::read(message, context),
        TABLE.recorded_time(message),
    )
}

#[test]
fn replay_leaves_no_header_of_any_writer() {
    for row in writers() {
        let mut left =
            replay(dead_letter(write(row, "orders", headers("own=1")), "dlt"), FailureHandling::Retry)
                .unwrap()
                .headers;
        left.retain(|header| !header.name.starts_with("x-redrive-"));
        assert_eq!(left, headers("own=1"), "{}", row.name);
    }
}

#[test]
fn inherited_failure_changes_nothing_or_makes_the_record_stay() {
    for (first, last) in writers().flat_map(|first| writers().map(move |last| (first, last))) {
        for topic in ["invoices-dlt", "shared-dlt"] {
            let alone = dead_letter(write(last, "invoices", Vec::new()), topic);
            let message = dead_letter(write(last, "invoices", write(first, "orders", Vec::new())), topic);
            let case = format!("{} after {} in {topic}", last.name, first.name);
            assert_eq!(describe(&alone).0.as_deref(), Some("invoices"), "{case}");
            if missing_target(&message, TABLE) == Some(MissingTarget::AmbiguousWriter) {
                let has_no_order =
                    ["Quarkus", "Watermill", "Wolverine"].iter().any(|name| case.contains(name));
                assert!(has_no_order && topic == "shared-dlt", "{case}");
                assert_eq!(describe(&message).0, None, "{case}");
            } else {
                assert_eq!(describe(&message), describe(&alone), "{case}");
            }
        }
    }
}

#[rstest]
#[case::writer_without_headers("kafka_dlt-original-topic=orders x-redrive-replayed-at=1")]
#[case::origin_only_once("kafka_original-topic=orders x-redrive-replayed-at=1 kafka_exception-message=m")]
#[case::own_code("kafka_dlt-original-topic=orders kafka_dlt-exception-message=m x-error-type=E")]
fn origin_of_an_upstream_failure_is_no_target(#[case] text: &str) {
    assert_eq!(describe(&dead_letter(headers(text), "invoices-dlt")).0, None);
    assert_eq!(describe(&dead_letter(headers(text), "orders-dlt")).0.as_deref(), Some("orders"));
}

#[rstest]
#[case("original_consumer_group=g original_key=acme", Some("acme"))]
#[case("source_consumer_group=g source_key=", None)]
#[case("original_key=acme", Some("customer-9"))]
fn replay_restores_the_key_that_karafka_has_replaced(#[case] text: &str, #[case] key: Option<&str>) {
    assert_eq!(replay(read(record(text)), FailureHandling::Retry).unwrap().key, key.map(Vec::from));
}

#[test]
fn own_headers_of_an_upstream_failure_give_no_topic_and_no_time() {
    let frameworks = &FrameworkTable::with_row([(FrameworkColumn::WorkQueue, "from".to_owned())].into());
    let message = read(record("from=carts failed-at=1700000000 kafka_dlt-original-topic=orders"));
    assert_eq!(redrive_dead_letter::framework::work_queue(&message, frameworks).as_deref(), Some("orders"));
    assert_eq!(frameworks.recorded_time(&message), Some(1_767_312_000));
}
