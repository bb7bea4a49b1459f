//! Where, why and when a message has failed, as brokers and libraries write it.

use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::{HeaderTable, HeaderValue, Message, Properties};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use rstest::rstest;

/// 2026-01-02T10:00:00Z.
const TIME: u64 = 1_767_348_000;

fn orders() -> PipelineQueues {
    PipelineQueues {
        work_queue: Some("orders".to_owned()),
        retry_queues: vec!["orders.retry.0".to_owned()],
        ..PipelineQueues::default()
    }
}

fn table(pairs: &[(&str, &str)]) -> HeaderTable {
    pairs.iter().map(|(name, value)| ((*name).to_owned(), HeaderValue::from(*value))).collect()
}

/// A message with headers, and with deaths as queue and reason, the newest first.
fn message(headers: &[(&str, &str)], deaths: &[(&str, &str)]) -> Message {
    let mut headers = table(headers);
    if !deaths.is_empty() {
        let entry = |(queue, reason): &(&str, &str)| {
            HeaderValue::Table(table(&[("queue", queue), ("reason", reason)]))
        };
        headers.insert("x-death".to_owned(), HeaderValue::Array(deaths.iter().map(entry).collect()));
    }
    Message {
        properties: Properties { headers: Some(headers), ..Properties::default() },
        ..Message::default()
    }
}

#[rstest]
#[case(&[], &[("orders", "rejected")], Some("rejected"), false)]
#[case::by_its_own_ttl(&[], &[("orders", "expired")], Some("expired"), false)]
#[case::during_a_recreation(&[], &[("orders.moving", "rejected")], Some("rejected"), false)]
#[case::given_up_after_a_delay(&[], &[("orders.retry.0.g2", "expired"), ("orders", "rejected")], None, false)]
#[case::given_up_at_once(&[("x-error-type", "Schema")], &[], None, false)]
#[case(&[], &[("shipping", "rejected")], Some("rejected"), true)]
#[case::similar_name(&[], &[("orders.retry.01", "rejected")], Some("rejected"), true)]
#[case::copied_from_upstream(&[], &[("orders", "rejected"), ("carts", "rejected")], Some("rejected"), false)]
#[case(&[("x-error-type", "Schema")], &[("shipping.retry.0", "expired"), ("shipping", "rejected")], None, true)]
#[case(&[("NServiceBus.FailedQ", "shipping")], &[], None, true)]
#[case(&[("NServiceBus.FailedQ", "orders")], &[], None, false)]
fn failure_reason_and_queue_are_read_from_deaths_and_headers(
    #[case] headers: &[(&str, &str)],
    #[case] deaths: &[(&str, &str)],
    #[case] reason: Option<&str>,
    #[case] is_foreign: bool,
) {
    let failure = Failure::read(&message(headers, deaths), FailureContext::built_in(&orders()));
    assert_eq!(
        (failure.reason.as_deref(), failure.is_foreign(&orders())),
        (reason, is_foreign),
        "{failure:?}"
    );
}

#[rstest]
#[case("MT-Fault-Timestamp", "2026-01-02T10:00:00.1234567Z")]
#[case("NServiceBus.TimeOfFailure", "2026-01-02 10:00:00:123456 Z")]
#[case("failed-at", "2026-01-02T11:00:00.0000000+01:00")]
#[case("timestamp_in_ms", "1767348000123")]
fn failure_time_is_read_from_framework_headers(#[case] name: &str, #[case] value: &str) {
    assert_eq!(FrameworkTable::BUILT_IN.failure_time(&message(&[(name, value)], &[])), Some(TIME));
    assert_eq!(FrameworkTable::BUILT_IN.failure_time(&message(&[(name, "yesterday")], &[])), None);
}

#[rstest]
#[case(TIME, Some(TIME))]
#[case(TIME * 1_000 + 999, Some(TIME))]
#[case(TIME * 1_000_000, Some(TIME))]
#[case(TIME * 1_000_000_000, Some(TIME))]
#[case(0, None)]
fn publisher_timestamp_is_read_in_any_unit(#[case] timestamp: u64, #[case] expected: Option<u64>) {
    let mut message = Message::default();
    message.properties.timestamp = Some(timestamp);
    assert_eq!(FrameworkTable::BUILT_IN.failure_time(&message), expected);
}

#[rstest]
#[case("x-redrive-work-queue", "orders", 3)]
#[case("x-redrive-work-queue", "carts", 1)]
#[case::of_a_released_version("x-redrive-origin-queue", "orders", 3)]
#[case::of_a_released_version("x-redrive-origin-queue", "carts", 1)]
fn headers_of_a_replay_count_only_in_its_pipeline(
    #[case] name: &str,
    #[case] queue: &str,
    #[case] kept: usize,
) {
    let mut message = message(&[(name, queue), ("x-redrive-replay-count", "3"), ("x-tenant-id", "42")], &[]);
    orders().remove_foreign_headers(&mut message);
    assert_eq!(message.properties.headers.unwrap().len(), kept);
}
