use redrive_dead_letter::cause::{Cause, CauseVariant};
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::framework::{FrameworkColumn, FrameworkTable};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::missing_target::MissingTarget::{self, *};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::relocate;
use redrive_dead_letter::sqs::format::{NewMessage, ReceivedMessage, invocation_id, return_target};
use redrive_replay::inspection::export::ExportReader;
use redrive_replay::inspection::key::KeyLocation;
use redrive_replay::inspection::search::{SearchableText, TextSearch};
use rstest::rstest;

use crate::formats::sqs_messages::{
    EVERYTHING, ORDERS, SENT_AT, STANDARD, TABLE, deliver, export, read, received, replay, set_aside,
};

const DESTINATION: &str = include_str!("../../../../../tests/fuzz/seeds/envelopes/lambda-destination");
const POINTER: &str = include_str!("../../../../../tests/fuzz/seeds/envelopes/lambda-stream");
const NOTIFICATION: &str = include_str!("../../../../../tests/fuzz/seeds/envelopes/sns");
const PAYLOAD: &str = r#"{"b": 1.10, "a":"\u00fc"}"#;
const COPY: &str = "x-error-type=StockError x-error-message=gone x-error-queue=bills";
const LAMBDA: &str = "RequestID=request-1 ErrorCode/Number=200 ErrorMessage=gone";
const RULE: &str =
    "RULE_ARN=r TARGET_ARN=arn:aws:sqs:HOME:bills ERROR_CODE=THROTTLING ERROR_MESSAGE=slow RETRY_ATTEMPTS=2";
const SCHEDULE: &str =
    "SCHEDULE_ARN=arn:aws:scheduler:HOME:schedule/a/b TARGET_ARN=arn:aws:sqs:HOME:bills ERROR_CODE=Denied";

fn moved(received: ReceivedMessage) -> ReceivedMessage {
    ReceivedMessage { source_arn: Some(ORDERS.to_owned()), ..received }
}

fn cause(message: &Message) -> Cause {
    Cause::read(message, FailureContext::built_in(&PipelineQueues::default()))
}

fn restore(message: &Message) -> Message {
    let line = ExportReader::new(1, false).read_line(export(message, &EVERYTHING).as_bytes()).unwrap();
    let properties = relocate::restore(&line.message, "orders-dlq", "");
    read(deliver(
        NewMessage::from_parts(&line.message.origin, &properties, line.message.body, STANDARD).unwrap(),
    ))
}

#[rstest]
#[case::policy(moved(received("", "a")), "maxReceiveCount, from orders", Ok("orders"))]
#[case::copy(received(COPY, NOTIFICATION), "StockError", Ok("bills"))]
#[case::copy_without_queue(received("x-error-type=E", "a"), "E", Err(Unrecorded))]
#[case::own_error_code(received("ErrorCode=7 ERROR_CODE=7", "a"), "no error recorded", Err(Unrecorded))]
#[case::destination(received("", DESTINATION), "StockError", Ok("function:bill"))]
#[case::no_response(received("", &DESTINATION.replace("responsePayload", "x")), "RetriesExhausted", Ok("function:bill"))]
#[case::success(received("", &DESTINATION.replace("RetriesExhausted", "Success")), "no error recorded", Err(Unrecorded))]
#[case::lambda(received(LAMBDA, DESTINATION), "error without a type", Err(UnnamedFunction))]
#[case::rule(received(RULE, "{}"), "THROTTLING", Ok("bills"))]
#[case::schedule(received(SCHEDULE, "{}"), "Denied", Err(ScheduledCall))]
#[case::sns(received("", NOTIFICATION), "no error recorded, type SNS topic sales", Err(Subscription))]
#[case::raw_sns(received("RequestID=r ErrorCode=Denied ErrorMessage=no", "a"), "Denied", Err(Subscription))]
#[case::pointer(received("", POINTER), "RetryAttemptsExhausted", Err(StreamPointer))]
fn cause_target_and_time_survive_restoring_and_setting_aside(
    #[case] dead_letter: ReceivedMessage,
    #[case] summary: &str,
    #[case] target: Result<&str, MissingTarget>,
) {
    let original = read(dead_letter);
    let parked = read(deliver(set_aside(original.clone())));
    for message in [&original, &restore(&original), &parked, &restore(&parked)] {
        assert_eq!(cause(message).summary_with_properties(), summary);
        assert_eq!(cause(message), cause(&original));
        assert_eq!(return_target(message, TABLE), target.map(str::to_owned));
        assert_eq!(TABLE.recorded_time(message), TABLE.recorded_time(&original));
        assert_eq!(message.body, original.body);
    }
}

#[rstest]
#[case("arn:aws:sqs:HOME:bills.fifo", Ok("bills.fifo"))]
#[case("https://sqs.eu-west-1.amazonaws.com/111111111111/bills", Ok("bills"))]
#[case("arn:aws:lambda:HOME:function:bill:live", Ok("function:bill:live"))]
#[case("https://sqs.eu-west-1.amazonaws.com/222222222222/orders", Err(NotLocal))]
#[case("arn:aws:sqs:eu-west-1:222222222222:orders", Err(NotLocal))]
#[case("arn:aws:sqs:us-east-1:111111111111:orders", Err(NotLocal))]
#[case("arn:aws-cn:sqs:HOME:orders", Err(NotLocal))]
#[case("arn:aws:sns:HOME:orders", Err(Unsupported))]
#[case("arn:aws:sqs:HOME:function:bill", Err(Unsupported))]
#[case("arn:aws:lambda:HOME:function:222222222222:function:bill", Err(Unsupported))]
#[case("shop/orders", Err(Unsupported))]
fn only_local_queues_and_functions_are_targets(
    #[case] place: &str,
    #[case] target: Result<&str, MissingTarget>,
) {
    let message = read(received(&format!("x-error-queue={place}"), "{}"));
    assert_eq!(return_target(&message, TABLE), target.map(str::to_owned));
    let queues = PipelineQueues { work_queue: Some("orders".to_owned()), ..PipelineQueues::default() };
    assert!(Failure::read(&message, FailureContext::built_in(&queues)).is_foreign(&queues));
}

#[test]
fn send_time_is_a_failure_time_only_if_the_writer_has_sent_the_message() {
    let by_policy = read(moved(received("x-error-time=1700000000 failed-at=1700000000", "a")));
    assert_eq!(TABLE.failure_time(&by_policy), None);
    assert_eq!(TABLE.failure_time(&restore(&by_policy)), None);
    assert_eq!(TABLE.recorded_time(&read(received("", "a"))), None);
    assert_eq!(TABLE.recorded_time(&read(received(RULE, "a"))), Some(SENT_AT / 1_000));
    assert_eq!(TABLE.recorded_time(&read(received("", DESTINATION))), Some(1_767_348_000));
}

#[test]
fn lambda_records_attempts_frames_and_the_request() {
    let message = read(received("", DESTINATION));
    assert_eq!(FailureContext::built_in(&PipelineQueues::default()).attempts(&message), Some(3));
    assert_eq!(TABLE.error_message(&message).unwrap(), "gone");
    assert!(
        format!("{:?}", CauseVariant::read(&message, &cause(&message), FrameworkTable::BUILT_IN))
            .contains("reserve (app.py)")
    );
    for message in [message, read(received(LAMBDA, "{}"))] {
        assert_eq!(invocation_id(&message).unwrap(), "request-1");
    }
}

#[rstest]
#[case::destination("", DESTINATION, "function:bill", Some(PAYLOAD))]
#[case::null("", &DESTINATION.replace(PAYLOAD, "null"), "function:bill", Some("null"))]
#[case::nested("", &DESTINATION.replace(PAYLOAD, DESTINATION), "function:bill", Some(DESTINATION))]
#[case::lambda(LAMBDA, DESTINATION, "function:bill", Some(DESTINATION))]
#[case::not_json(LAMBDA, "a", "function:bill", None)]
#[case::rule(RULE, PAYLOAD, "function:bill", Some(PAYLOAD))]
#[case::sns("", NOTIFICATION, "orders", Some(NOTIFICATION))]
#[case::copy_to_function(COPY, "{}", "function:bill", None)]
#[case::pointer("", POINTER, "orders", None)]
#[case::pointer_to_function("", POINTER, "function:bill", None)]
#[case::schedule(SCHEDULE, "{}", "bills", None)]
fn replay_sends_the_failed_payload_or_nothing(
    #[case] attributes: &str,
    #[case] body: &str,
    #[case] target: &str,
    #[case] wanted: Option<&str>,
) {
    assert_eq!(replay(read(received(attributes, body)), target).map(|sent| sent.body).as_deref(), wanted);
}

#[rstest]
fn redrive_policy_overrides_the_marks_of_earlier_failures(
    #[values(COPY, LAMBDA, RULE, r#"x-redrive={"source-arn":"arn:aws:sqs:HOME:bills"}"#, "from=bills")]
    attributes: &str,
) {
    let table = FrameworkTable::with_row([(FrameworkColumn::WorkQueue, "from".to_owned())].into());
    for body in [DESTINATION, POINTER, NOTIFICATION] {
        let message = restore(&read(moved(received(attributes, body))));
        assert_eq!(cause(&message).source_queue(), Some("orders"));
        assert_eq!(return_target(&message, &table).unwrap(), "orders");
        assert_eq!(replay(message, "orders").unwrap().body, body);
    }
}

#[test]
fn replayed_message_has_no_record_of_its_failure() {
    let written = [COPY, LAMBDA, RULE].map(|attributes| received(attributes, "{}"));
    for dead_letter in written.into_iter().chain([moved(received("", "{}"))]) {
        let sent = replay(restore(&read(dead_letter)), "orders").unwrap();
        assert_eq!(Vec::from_iter(sent.attributes.keys()), ["x-redrive"]);

        let mut copy = deliver(sent);
        let copied_at = copy.sent_at.unwrap() / 1_000;
        copy.attributes.extend(received("x-error-type=Later", "").attributes);
        let message = read(copy);
        assert_eq!(cause(&message), Cause::Error { error_type: Some("Later".to_owned()), pattern: None });
        assert_eq!(return_target(&message, TABLE), Err(Unrecorded));
        assert_eq!(TABLE.recorded_time(&message), Some(copied_at));
    }
}

#[test]
fn restored_message_of_another_pipeline_stays_foreign_without_its_replay_headers() {
    let mut message = restore(&read(moved(received(r#"x-redrive={"work-queue":"orders"}"#, "a"))));
    let queues = PipelineQueues { work_queue: Some("bills".to_owned()), ..PipelineQueues::default() };
    queues.remove_foreign_headers(&mut message);
    assert!(Failure::read(&message, FailureContext::built_in(&queues)).is_foreign(&queues));
}

#[test]
fn searches_and_keys_look_inside_a_notification_unless_the_body_is_hidden() {
    let queues = PipelineQueues::default();
    let context = FailureContext::built_in(&queues);
    let search = TextSearch::new(r#""name":"müller""#).unwrap();
    let mut rules = EVERYTHING;
    for message in [received("", NOTIFICATION), moved(received("", NOTIFICATION))].map(read) {
        for with_bodies in [true, false] {
            rules.with_bodies = with_bodies;
            assert_eq!(
                search.find(&SearchableText::of(&message, context, &rules, 1_000)).is_some(),
                with_bodies
            );
            let key = KeyLocation::Body("/name".to_owned()).read(&message, context, &rules);
            assert_eq!(key.ok().as_deref(), with_bodies.then_some("Müller"));
        }
    }
}

#[test]
fn notification_reaches_a_function_as_the_event_of_sns() {
    let sent = replay(read(received("", NOTIFICATION)), "function:mail").unwrap();
    let [event, notification]: [serde_json::Value; 2] =
        [&sent.body, NOTIFICATION].map(|text| serde_json::from_str(text).unwrap());
    assert_eq!(event["Records"][0]["Sns"]["Message"], notification["Message"]);
}

#[test]
fn fault_of_masstransit_returns_to_its_endpoint_without_the_fault() {
    let fault = "own=1 MT-Reason=fault MT-Fault-Message=declined MT-Fault-InputAddress=amazonsqs://eu-west-1/bills?durable=true";
    let message = read(received(fault, NOTIFICATION));
    assert_eq!(TABLE.error_message(&message).as_deref(), Some("declined"));
    assert_eq!(return_target(&message, TABLE).as_deref(), Ok("bills"));
    assert_eq!(
        Vec::from_iter(replay(message, "bills").unwrap().attributes.into_keys()),
        ["own", "x-redrive"]
    );
}
