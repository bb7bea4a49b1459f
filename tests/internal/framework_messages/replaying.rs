//! The retry state that a replay resets, and the messages that it leaves in the queue.

use redrive_dead_letter::compatibility::Incompatibility;
use redrive_replay::plan::counts::SelectionCounter;
use redrive_replay::settings::KeptReason;
use rstest::rstest;

use super::*;

const MASSTRANSIT: &str = "application/vnd.masstransit+json";
const PAST: &str = "2020-01-02T10:00:00+00:00";

fn replayed(dead_letter: &Value) -> Outgoing {
    moved(external(dead_letter["workQueue"].as_str().unwrap_or("orders")), &json!({}), dead_letter)
}

fn body(message: &Outgoing) -> &str {
    str::from_utf8(&message.body).unwrap()
}

/// A line of `references.txt`. PHP has written both lines of each pair.
fn php(line: usize) -> &'static str {
    include_str!("recorded/references.txt").lines().nth(line).unwrap()
}

fn signed(mut dead_letter: Value) -> Value {
    dead_letter["headers"]["Body-Sign"] = json!("0af1");
    dead_letter
}

#[rstest]
#[case("celery", "\"retries\"", "celery")]
#[case("dramatiq", "\"retries\":2", "default")]
#[case("kicks", "retry_info", "orders")]
#[case("laravel", "\"attempts\"", "orders")]
#[case("rabbitkit", "retry-count", "order.placed")]
#[case("rascal", "republished", "orders")]
#[case("spring-cloud-stream", "retry-count", "orders")]
#[case("symfony", "SentToFailureTransportStamp", "orders")]
#[case("symfony-json", "SentToFailureTransportStamp", "orders")]
fn a_recorded_message_loses_its_retry_state_and_the_key_of_its_delay_queue(
    #[case] name: &str,
    #[case] state: &str,
    #[case] key: &str,
) {
    let (before, after) = (message(&recorded(name)), replayed(&recorded(name)));
    let has_state = |properties: &Properties, body: &[u8]| {
        format!("{properties:?}{}", String::from_utf8_lossy(body)).contains(state)
    };
    assert!(has_state(&before.properties, &before.body) && !has_state(&after.properties, &after.body));
    assert_eq!(after.routing_key, key);
}

#[rstest]
#[case(json!({"task": "t", "expires": PAST}), "expires", false)]
#[case(json!({"expires": PAST}), "expires", true)]
#[case(json!({"rbs2-delivery-count": "6"}), "rbs2-delivery-count", false)]
#[case(json!({"NServiceBus.Retries.Timestamp": PAST}), "NServiceBus.Retries.Timestamp", false)]
#[case(json!({"wolverine-protocol-version": "1.0", "deliver-by": PAST}), "deliver-by", false)]
#[case(json!({"attempts": 3}), "attempts", true)]
#[case(json!({"retry_info": "of the application"}), "retry_info", true)]
fn a_header_is_removed_only_from_the_messages_of_its_framework(
    #[case] headers: Value,
    #[case] name: &str,
    #[case] is_kept: bool,
) {
    assert_eq!(replayed(&json!({"headers": headers})).properties.header(name).is_some(), is_kept);
}

#[test]
fn retry_count_reset_keeps_all_other_json_bytes_and_application_bodies() {
    let text = |count: u8| {
        format!(
            r#"{{ "message": {{"z": 1.10, "a": "\u00fc", "headers": {{"MT-Redelivery-Count": 7}}}}, "headers" : {{"MT-Redelivery-Count":  {count} }} }}"#
        )
    };
    for (content_type, count) in [(MASSTRANSIT, 0), ("application/json", 3)] {
        let dead_letter =
            json!({"contentType": content_type, "headers": {"MT-Redelivery-Count": 3}, "body": text(3)});
        assert_eq!(body(&replayed(&dead_letter)), text(count));
    }
}

#[rstest]
#[case::escaped(0)]
#[case::base64(2)]
fn a_symfony_body_becomes_what_php_writes_without_the_stamps(#[case] line: usize) {
    assert_eq!(body(&replayed(&json!({"body": php(line)}))), php(line + 1));
    assert_eq!(body(&replayed(&signed(json!({"body": php(line + 1)})))), php(line + 1));
}

#[rstest]
#[case::plain(json!("acme shop"))]
#[case::system_text_json(json!("YWNtZSBzaG9w"))]
#[case::json_net(json!({"$type": "System.Byte[], mscorlib", "$value": "YWNtZSBzaG9w"}))]
#[case::typed(json!({"Type": 14, "Value": "YWNtZSBzaG9w"}))]
fn easynetq_error_envelope_is_unwrapped(#[case] tenant: Value) {
    let message = replayed(&easynetq(r#"{"id": 1}"#, &json!({"tenant": tenant})));
    let Properties { kind, correlation_id, priority, .. } = &message.properties;
    assert_eq!((body(&message), message.routing_key.as_str()), (r#"{"id": 1}"#, "order.placed"));
    assert_eq!(
        (kind.as_deref(), correlation_id.as_deref(), *priority),
        (Some("Shop.Order, Shop"), Some("c-1"), None)
    );
    assert_eq!(message.properties.header("tenant"), Some(&"acme shop".into()));
}

#[test]
fn sneakers_replay_restores_the_wrapped_properties_and_body() {
    let properties = json!({"content_type": "application/json", "timestamp": "2026-01-02 01:00:00 +0100", "headers": {"tenant": 7}});
    let info = json!([{"num_attempts": 3, "properties": properties}, ["error", "earlier"]]);
    let Outgoing { properties, .. } = replayed(&json!({"headers": {"retry_info": info.to_string()}}));
    assert_eq!(
        (properties.content_type.as_deref(), properties.timestamp),
        (Some("application/json"), Some(1_767_312_000))
    );
    assert_eq!(properties.header("tenant"), Some(&HeaderValue::I64(7)));
    let old = r#"{"error":"reject","num_attempts":3,"failed_at":"2020-01-02T10:00:00Z","payload":"am9i\n"}"#;
    assert_eq!(body(&replayed(&json!({"body": old}))), "job");
}

#[test]
fn replays_are_counted_across_envelopes() {
    let after = |count: u8| replayed(&easynetq("{}", &json!({"x-redrive-replay-count": count})));
    assert_eq!(after(1).properties.header("x-redrive-replay-count"), Some(&HeaderValue::I64(2)));
    assert!(after(3).routing_key.ends_with("replay-limit"));
}

#[rstest]
#[case(easynetq("{}", &json!({})))]
#[case(signed(recorded("symfony")))]
fn a_move_to_quarantine_keeps_the_body(#[case] dead_letter: Value) {
    let message =
        moved(external("orders"), &json!({"to": {"quarantine": {"category": "crash"}}}), &dead_letter);
    assert_eq!(body(&message), dead_letter["body"]);
}

#[rstest]
#[case(signed(recorded("symfony")), Incompatibility::Signed)]
#[case(signed(recorded("symfony-json")), Incompatibility::Signed)]
#[case::cut_off(json!({"body": &php(0)[..200]}), Incompatibility::UneditableBody)]
#[case::refers_to_a_stamp(json!({"body": php(0).replace("r:4;", "r:8;")}), Incompatibility::UneditableBody)]
#[case::own_serialization(json!({"body": php(0).replace("N;", r#"C:1:\"A\":2:{N;}"#)}), Incompatibility::UneditableBody)]
#[case(json!({"contentType": "application/vnd.masstransit.v2+aes", "headers": {"MT-Redelivery-Count": 3}}), Incompatibility::UneditableBody)]
#[case::binary(easynetq("\u{fffd}", &json!({})), Incompatibility::Envelope)]
#[case::number_without_a_type(easynetq("{}", &json!({"tenant": 7})), Incompatibility::Envelope)]
#[case(json!({"headers": {"x-rabbitkit-sign-timestamp": "1"}}), Incompatibility::SignatureExpired)]
#[case(json!({"headers": {"task": "t", "expires": PAST}}), Incompatibility::DeadlinePassed)]
#[case(json!({"headers": {"laravel": {}}, "body": r#"{"retryUntil":1577959200}"#}), Incompatibility::RetriesOver)]
#[case(json!({"headers": {"task": "t", "x-death": [{"queue": "orders", "reason": "expired"}]}}), Incompatibility::FailureNotKept)]
#[case(json!({"replyTo": "/exchanges/replies/shop"}), Incompatibility::Amqp10Field)]
#[case(json!({"headers": {"x-message-id": "7".repeat(256)}}), Incompatibility::Amqp10Field)]
fn an_incompatible_message_moves_only_if_the_replay_allows_it(
    #[case] dead_letter: Value,
    #[case] why: Incompatibility,
) {
    for is_allowed in [false, true] {
        let classifier =
            classifier(external("orders"), &json!({"expiration": "Keep", "allowIncompatible": is_allowed}));
        let mut counter = SelectionCounter::new(classifier, FENCE, &[]);
        counter.add(message(&dead_letter));
        counter.add(Message::default());
        let counts = counter.counts();
        assert_eq!(counts.left.get(&KeptReason::Incompatible), (!is_allowed).then_some(&1));
        assert_eq!(
            counts.incompatible.iter().map(|((_, why), count)| (*why, *count)).collect::<Vec<_>>(),
            [(why, 1)]
        );
    }
}

#[test]
fn a_signed_body_is_never_edited() {
    let message =
        moved(external("orders"), &json!({"allowIncompatible": true}), &signed(json!({"body": php(0)})));
    assert_eq!(body(&message), php(0));
}

#[test]
fn hashed_spec_includes_allow_incompatible_only_if_it_is_set() {
    for allow_incompatible in [false, true] {
        let hashed = DlqReplaySpec { allow_incompatible, ..DlqReplaySpec::default() }.immutable();
        assert_eq!(hashed.contains("allowIncompatible"), allow_incompatible);
    }
}

#[test]
fn taskiq_counter_is_reset_in_a_json_body_and_any_other_body_stays() {
    let task = |body: &str| json!({"headers": {"task_name": "t", "_retries": "2"}, "body": body});
    let after = replayed(&task(r#"{"labels": {"_retries": "2"}, "labels_types": {"_retries": 2}}"#));
    assert_eq!(body(&after), r#"{"labels": {"_retries": 0}, "labels_types": {"_retries": 2}}"#);
    let decision = decide(&mut classifier(external("orders"), &json!({})), message(&task("pickled")));
    assert_eq!(decision, MessageDecision::Leave(KeptReason::Incompatible));
}
