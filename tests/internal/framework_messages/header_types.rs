//! Redrive's headers have the types that the consumer accepts, and mean the same in both forms.

use std::time::Duration;

use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::origin::{OriginWitness, origin};
use redrive_dead_letter::rewrite::{header, replays};
use redrive_replay::selection::classifier::was_moved_by;
use redrive_replay::selection::schedule::{
    MessageSchedule, MessageScheduler, RecoveryContext, RecoverySchedule, recoveries,
};
use rstest::rstest;

use super::*;

/// A rejected message with the headers of earlier replays, in the released types.
fn replayed_before(marker: &str) -> Value {
    json!({"headers": {
        marker: "1",
        "x-redrive-replay-count": 2, "x-redrive-recovery-count": 1, "x-redrive-excused-count": 1,
        "x-redrive-replayed-at": 5, "x-delivery-count": 1, "x-acquired-count": 2,
        "x-death": [{
            "queue": "orders", "reason": "rejected", "exchange": "shop", "count": 1, "time": 1_899_999_000,
            "routing-keys": ["order.placed", "a\",b"],
        }],
    }})
}

fn to_dead_letter(Outgoing { properties, body, .. }: Outgoing) -> Message {
    Message { properties, body, ..Message::default() }
}

fn replay_again(dead_letter: Message) -> Outgoing {
    match decide(&mut classifier(external("orders"), &json!({})), dead_letter) {
        MessageDecision::Publish { message, .. } => *message,
        other => panic!("{other:?}"),
    }
}

#[rstest]
#[case("_watermill_message_uuid")]
#[case::renamed_id("topic_poisoned")]
fn watermill_gets_only_string_headers(#[case] marker: &str) {
    let replayed = moved(external("orders"), &json!({}), &replayed_before(marker));
    let headers = replayed.properties.headers.unwrap();
    assert!(headers.values().all(|value| matches!(value, HeaderValue::Text(_))), "{headers:?}");
    assert_eq!(headers["x-redrive-replay-count"], "3".into());
    assert_eq!(headers["x-redrive-origin-time"], "1899999000".into());
    assert_eq!(headers["x-redrive-origin-keys"], r#"["order.placed","a\",b"]"#.into());
}

#[rstest]
#[case::strings("_watermill_message_uuid")]
#[case::released_types("tenant")]
fn both_forms_give_the_same_counts_origin_and_schedule(#[case] marker: &str) {
    let returned = to_dead_letter(moved(external("orders"), &json!({}), &replayed_before(marker)));
    assert_eq!((replays(&returned), recoveries(&returned)), (3, 1));
    assert!(was_moved_by(&returned, "shop/r", FENCE));
    let found = origin(&returned).unwrap();
    assert_eq!((found.witness, found.routing_key.as_str()), (OriginWitness::Redrive, "order.placed"));

    // Its one automatic replay was excused, so that the first delay applies.
    let delays = vec![Duration::from_secs(60)];
    let recovery = RecoverySchedule { delays, others_succeed: false, has_quarantine: false };
    let context = &RecoveryContext::default();
    let scheduler = MessageScheduler {
        rule: &recovery,
        frameworks: FrameworkTable::BUILT_IN,
        criteria: &Criteria::default(),
        context,
        now: FENCE.time,
    };
    let schedule = scheduler.schedule(&returned).unwrap();
    assert_eq!(schedule, MessageSchedule::Later(FENCE.time + Duration::from_mins(1)));
}

#[test]
fn replay_limit_applies_to_counts_that_are_strings() {
    let dead_letter = json!({"headers": {"_watermill_message_uuid": "1", header::COUNT: "3"}});
    assert!(moved(external("orders"), &json!({}), &dead_letter).routing_key.ends_with("replay-limit"));
}

#[test]
fn other_consumers_get_the_released_types_after_a_replay_with_strings() {
    let [after_strings, after_types] = ["_watermill_message_uuid", "tenant"].map(|marker| {
        let mut returned = to_dead_letter(moved(external("orders"), &json!({}), &replayed_before(marker)));
        let headers = returned.properties.headers.as_mut().unwrap();
        headers.retain(|name, _| name != marker && name != header::REQUEST);
        let mut headers = replay_again(returned).properties.headers.unwrap();
        headers.remove(header::ID);
        headers
    });
    assert_eq!(after_strings, after_types);
    assert_eq!(after_types[header::COUNT], HeaderValue::I64(4));
    assert_eq!(after_types["x-redrive-origin-time"], HeaderValue::Timestamp(1_899_999_000));
}
