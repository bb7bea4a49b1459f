//! Errors, attempts and cause ids.

use redrive_dead_letter::cause::Cause;
use redrive_dead_letter::failure;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_replay::settings::KeptReason;
use rstest::rstest;

use super::*;

#[rstest]
#[case("celery", "rejected", Some(4))]
#[case("dramatiq", "InvalidOrder", Some(3))]
#[case("kicks", "InvalidOrder", Some(3))]
#[case("laravel", "rejected", Some(3))]
#[case("rabbitkit", "InvalidOrder", Some(3))]
#[case("rascal", "error without a type", Some(3))]
#[case("spring-cloud-stream", "InvalidOrder", None)]
#[case("spring-republish", "error without a type", None)]
#[case("symfony", r"App\InvalidOrder", Some(4))]
#[case("symfony-json", r"App\InvalidOrder", Some(4))]
#[case("watermill", "error without a type", None)]
fn a_recorded_error_is_the_cause_and_its_released_id_still_selects(
    #[case] name: &str,
    #[case] summary: &str,
    #[case] attempts: Option<u64>,
) {
    let (dead_letter, queues) = (recorded(name), PipelineQueues::default());
    let message = message(&dead_letter);
    let cause = Cause::read(&message, FailureContext::built_in(&queues));
    assert!(cause.summary().ends_with(summary), "{cause:?}");
    assert_eq!(
        FrameworkTable::BUILT_IN.error_message(&message).as_deref(),
        (summary != "rejected").then_some("can't handle bad-01")
    );
    assert_eq!(FailureContext::built_in(&queues).attempts(&message), attempts);
    for id in [&json!(cause.id()), &dead_letter["releasedCause"]] {
        moved(queues.clone(), &json!({"select": {"causes": [id]}}), &dead_letter);
    }
    let mut other = classifier(queues, &json!({"select": {"causes": ["bbbbbbbbbb"]}}));
    assert_eq!(decide(&mut other, message), MessageDecision::Leave(KeptReason::NotSelected));
}

#[rstest]
#[case(easynetq("{}", &json!({})), json!({"x-error-type": "System.AggregateException", "x-error-message": "no stock"}))]
#[case(
    json!({"headers": {"rbs2-error-details": "no stock: Shop.NoStockException: no stock\n   at Shop.Handle()"}}),
    json!({"x-error-message": "no stock: Shop.NoStockException: no stock"}),
)]
fn a_corrected_error_type_keeps_its_released_id(#[case] dead_letter: Value, #[case] released: Value) {
    assert_eq!(
        FrameworkTable::BUILT_IN.error_type(&message(&dead_letter)).as_deref(),
        Some("Shop.NoStockException")
    );
    let id =
        Cause::read(&message(&json!({"headers": released})), FailureContext::built_in(&external("orders")))
            .id();
    moved(external("orders"), &json!({"select": {"causes": [id]}}), &dead_letter);
}

#[test]
fn symfony_records_the_time_of_the_failure_in_its_body() {
    let body = include_str!("recorded/references.txt").lines().next();
    assert_eq!(FrameworkTable::BUILT_IN.failure_time(&message(&json!({"body": body}))), Some(1_767_312_000));
}

#[test]
fn sneakers_retry_info_is_error_text_and_not_a_failure_header() {
    assert!(
        FrameworkTable::BUILT_IN.is_error_text("retry_info")
            && !FrameworkTable::BUILT_IN.is_failure_header("retry_info")
    );
}

#[rstest]
#[case(json!({"x-original-group": "billing", "x-original-channel": "order.placed"}), Some("billing.order.placed"))]
#[case(json!({"x-original-group": "billing"}), None)]
fn moleculer_names_its_work_queue_in_two_headers(#[case] headers: Value, #[case] queue: Option<&str>) {
    let failure = failure::Failure::read(
        &message(&json!({"headers": headers})),
        FailureContext::built_in(&PipelineQueues::default()),
    );
    assert_eq!(failure.queue.as_deref(), queue);
}

#[test]
fn masstransit_has_a_message_type_and_its_released_id_still_selects() {
    let queues = external("orders");
    let dead_letter = json!({"headers": {"MT-Fault-MessageType": "Shop.Order"}});
    let cause = Cause::read(&message(&dead_letter), FailureContext::built_in(&queues));
    assert!(matches!(cause, Cause::Unreported { message_type: Some(name), .. } if name == "Shop.Order"));
    let released = Cause::read(&Message::default(), FailureContext::built_in(&queues)).id();
    moved(queues, &json!({"select": {"causes": [released]}}), &dead_letter);
}
