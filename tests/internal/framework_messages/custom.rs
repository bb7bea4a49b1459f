//! A row that a user has described.

use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::time::to_epoch_millis;
use redrive_replay::recovery::count::DeadLetterCensus;
use redrive_replay::settings::KeptReason;
use redrive_resources::FrameworkHeaders;
use rstest::rstest;

use super::*;

fn table() -> FrameworkTable {
    let headers = json!({
        "errorType": "kind", "errorMessage": "why", "stackTrace": "trace", "workQueue": "from", "failureTime": "at",
        "retryCount": "tries",
    });
    serde_json::from_value::<FrameworkHeaders>(headers).unwrap().to_table()
}

fn with_headers(headers: &Value) -> Message {
    message(&json!({"headers": headers}))
}

fn custom_classifier(fields: &Value) -> ReplayClassifier {
    to_classifier(replay_run(fields).with_frameworks(table()).unwrap())
}

#[rstest]
#[case::before_other_rows(json!({"kind": "Jam", "why": "no paper", "x-error-type": "Old"}), Some("Jam"))]
#[case::other_rows_remain(json!({"kind": "", "x-error-type": "Old", "x-error-message": "no paper"}), Some("Old"))]
#[case::code(json!({"kind": 503, "why": "no paper"}), Some("503"))]
#[case::trace(json!({"trace": "shop.JamException: no paper\n\tat a.B.c(B.java:1)"}), Some("shop.JamException"))]
#[case::text_is_no_type(json!({"kind": "no paper"}), None)]
fn error_is_read_from_the_named_headers(#[case] headers: Value, #[case] error_type: Option<&str>) {
    let message = with_headers(&headers);
    assert_eq!(table().error_type(&message).as_deref(), error_type);
    assert_eq!(table().error_message(&message).as_deref(), Some("no paper"));
}

#[rstest]
#[case("2026-01-02T01:00:00+01:00".into())]
#[case(HeaderValue::I64(1_767_312_000_123))]
#[case(HeaderValue::F64(1_767_312_000.5))]
#[case(HeaderValue::Timestamp(1_767_312_000))]
#[case(HeaderValue::Bytes(b"1767312000".into()))]
fn time_is_read_in_each_usual_form(#[case] time: HeaderValue) {
    let mut message = Message::default();
    message.properties.headers = Some([("at".to_owned(), time)].into());
    assert_eq!(table().failure_time(&message), Some(1_767_312_000));
}

#[rstest]
#[case::replay(json!({"workQueue": {}}), false)]
#[case::set_aside(json!({"quarantine": {"category": "crash"}}), true)]
fn counter_gives_the_attempts_and_only_a_replay_removes_it(#[case] to: Value, #[case] is_kept: bool) {
    let message = with_headers(&json!({"tries": 2, "from": "orders"}));
    assert_eq!(
        FailureContext { queues: &external("orders"), frameworks: &table() }.attempts(&message),
        Some(3)
    );
    let decision = decide(&mut custom_classifier(&json!({"to": to})), message);
    let MessageDecision::Publish { message, .. } = decision else { panic!("{decision:?}") };
    assert_eq!(message.properties.header("tries").is_some(), is_kept);
}

#[test]
fn message_of_another_work_queue_stays() {
    let decision = decide(&mut custom_classifier(&json!({})), with_headers(&json!({"from": "mails"})));
    assert_eq!(decision, MessageDecision::Leave(KeptReason::OtherQueue));
}

#[test]
fn message_that_another_work_queue_has_rejected_stays_whatever_its_header_says() {
    let headers =
        json!({"from": "orders", "x-death": [{"queue": "mails", "reason": "rejected", "count": 1}]});
    let decision = decide(&mut custom_classifier(&json!({})), with_headers(&headers));
    assert_eq!(decision, MessageDecision::Leave(KeptReason::OtherQueue));
}

#[test]
fn recovery_takes_the_age_from_the_named_header() {
    let mut classifier = custom_classifier(&json!({"recovery": {"delays": ["1m"], "othersSucceed": false}}));
    let mut census = DeadLetterCensus::default();
    for time in [to_epoch_millis(FENCE.time) - 600_000, 1_000_000_000] {
        census.add(with_headers(&json!({"at": time})), false, None, &mut classifier, FENCE.time);
    }
    assert_eq!((census.count.due, census.count.given_up, census.undated.len()), (1, 1, 0));
}

#[test]
fn plans_and_audit_records_omit_the_error_texts() {
    let audit_headers = ["why", "trace", "kind", "from"].map(str::to_owned).into();
    let run = RunSettings { audit_headers, ..replay_run(&json!({})) };
    assert_eq!(run.with_frameworks(table()).unwrap().audit_headers, ["from"]);
}

#[test]
fn counter_is_refused_as_the_idempotency_header() {
    assert!(replay_run(&json!({"idempotency": {"header": "tries"}})).with_frameworks(table()).is_err());
}

#[test]
fn stored_hash_of_a_row_is_stable() {
    assert_eq!(FrameworkTable::BUILT_IN.custom_hash(), None);
    assert_eq!(table().custom_hash().unwrap(), "20b3d5a963779bf4");
}
