//! What recovery does with one message.

use std::time::Duration;

use jiff::Timestamp;
use redrive_dead_letter::message::{HeaderTable, HeaderValue, Message};
use rstest::rstest;
use serde_json::{Value, json};

use super::{HOUR, MINUTE, Replay, SECOND, START, count, failed, pipeline, with_quarantine};

fn dead_letter() -> Message {
    failed(Message::default(), "Timeout", START)
}

fn dead_for(reason: &str) -> Message {
    let text = |name: &str, value: &str| (name.to_owned(), HeaderValue::from(value));
    let death = HeaderTable::from([text("queue", "orders"), text("reason", reason)]);
    with_header("x-death", HeaderValue::Array(vec![HeaderValue::Table(death)]))
}

fn with_header(name: &str, value: HeaderValue) -> Message {
    let mut message = dead_letter();
    message.properties.headers.get_or_insert_default().insert(name.to_owned(), value);
    message
}

fn asks_for_a_direct_reply() -> Message {
    let mut message = dead_letter();
    message.properties.reply_to = Some("amq.rabbitmq.reply-to".to_owned());
    message
}

/// The message after automatic replays, a day apart, that have failed with these errors.
fn after(errors: &[&str], others_succeed: bool) -> (Message, Timestamp) {
    errors.iter().fold((dead_letter(), START), |(message, time), error| {
        let now = time + 24 * HOUR;
        let (replayed, _) =
            Replay::new(&pipeline(&json!({})), Some(others_succeed), now).take(&message).unwrap();
        (failed(replayed, error, now), now)
    })
}

#[rstest]
#[case::rejected(dead_for("rejected"), json!({}), 0, (1, 0))]
#[case::published_by_its_consumer(dead_letter(), json!({}), 0, (1, 0))]
#[case::without_a_time(Message::default(), json!({}), 0, (0, 1))]
#[case::requeued_too_often(dead_for("delivery_limit"), json!({}), 0, (0, 1))]
#[case::crashing_and_selected(dead_for("delivery_limit"), json!({"reasons": ["delivery_limit"]}), 0, (1, 0))]
#[case::expired(dead_for("expired"), json!({}), 0, (0, 0))]
#[case::dropped(dead_for("maxlen"), json!({}), 0, (0, 0))]
#[case::expired_and_selected(dead_for("expired"), json!({"reasons": ["expired"]}), 0, (1, 0))]
#[case::permanent_error(with_header("x-opt-redrive", "dead".into()), json!({}), 0, (0, 0))]
#[case::two_days_old(dead_letter(), json!({}), 48, (1, 0))]
#[case::older(dead_letter(), json!({}), 49, (0, 1))]
#[case::older_and_selected(dead_letter(), json!({"newerThan": "7d"}), 49, (1, 0))]
#[case::another_cause(dead_letter(), json!({"causes": ["bbbbbbbbbb"]}), 0, (0, 0))]
#[case::replayed_and_selected_no_more(after(&["Other"], false).0, json!({"headers": {"x-error-type": "Timeout"}}), 30, (0, 1))]
#[case::unmovable(asks_for_a_direct_reply(), json!({}), 0, (0, 1))]
#[case::absurd_count(with_header("x-redrive-recovery-count", HeaderValue::I64(i64::MAX)), json!({}), 0, (0, 1))]
fn count_and_replay_agree_on_which_messages_are_due(
    #[case] message: Message,
    #[case] select: Value,
    #[case] hours: u32,
    #[case] due_and_given_up: (u64, u64),
) {
    let (spec, now) = (pipeline(&json!({"recovery": {"select": select}})), START + hours * HOUR);
    let counted = count(&spec, [&message], now);
    assert_eq!((counted.due, counted.given_up), due_and_given_up);
    assert_eq!(Replay::new(&spec, Some(false), now).take(&message).is_some(), counted.due == 1);
}

#[rstest]
#[case::unknown_age(Message::default(), json!({"recovery": {"includeUnknownAge": true}}))]
#[case::native_retries(dead_for("delivery_limit"), json!({"retry": {"mode": "Native", "native": {"min": "1s", "max": "3s", "attempts": 3}}}))]
fn message_that_is_given_up_by_default_is_due_if_the_pipeline_asks_for_it(
    #[case] message: Message,
    #[case] spec: Value,
) {
    assert_eq!(count(&pipeline(&spec), [&message], START).due, 1);
    assert!(Replay::new(&pipeline(&spec), Some(false), START).take(&message).is_some());
}

#[test]
fn message_that_a_released_version_has_marked_as_poison_stays_given_up() {
    let (mut message, time) = after(&["Timeout"; 3], true);
    let mark = message.properties.headers.as_mut().unwrap().get_mut("x-redrive-same-cause").unwrap();
    *mark = mark.as_text().unwrap().replace("/2", "/3").as_str().into();
    assert_eq!(count(&pipeline(&json!({})), [&message], time + 24 * HOUR).given_up, 1);
}

#[test]
fn message_that_is_too_young_for_the_selection_becomes_due_later() {
    let spec = pipeline(&json!({"recovery": {"select": {"olderThan": "10m"}}}));
    let due = count(&spec, [&dead_letter()], START).next_due.unwrap();
    assert_eq!(due, START + 10 * MINUTE + Duration::from_millis(1));
    assert_eq!(count(&spec, [&dead_letter()], due).due, 1);
}

#[rstest]
#[case::after_all_delays(&["Timeout"; 6], true, true)]
#[case::with_a_delay_left(&["Timeout"; 5], true, false)]
#[case::during_an_outage(&["Timeout"; 6], false, false)]
#[case::with_another_cause(&["Timeout", "Timeout", "Timeout", "Timeout", "Invalid", "Invalid"], true, false)]
fn message_is_poison_only_if_it_repeats_one_cause_while_others_succeed(
    #[case] errors: &[&str],
    #[case] others_succeed: bool,
    #[case] is_poison: bool,
) {
    let (message, time) = after(errors, others_succeed);
    assert_eq!(count(&pipeline(&json!({})), [&message], time).given_up == 1, errors.len() == 6);
    let moved = Replay::new(&pipeline(&with_quarantine()), Some(false), time + SECOND).take(&message);
    assert_eq!(moved.map(|(_, is_quarantined)| is_quarantined), is_poison.then_some(true));
}

#[test]
fn a_user_can_replay_what_recovery_has_given_up() {
    let (spec, (mut message, mut time)) = (pipeline(&json!({})), after(&["Timeout"; 6], false));
    assert_eq!(count(&spec, [&message], time).given_up, 1);
    for _ in 0..3 {
        time += HOUR;
        message = Replay::new(&spec, None, time).take(&message).expect("within maxReplaysPerMessage").0;
    }
    assert!(Replay::new(&spec, None, time + HOUR).take(&message).is_none());
}

#[test]
fn a_message_that_a_user_has_replayed_waits_for_the_first_delay() {
    let spec = pipeline(&json!({}));
    let (message, _) = Replay::new(&spec, None, START).take(&dead_letter()).unwrap();
    assert_eq!(count(&spec, [&message], START + MINUTE).next_due, Some(START + 5 * MINUTE));
}

#[test]
fn early_repeat_costs_no_attempt_and_is_granted_once() {
    let spec = pipeline(&json!({}));
    let (mut message, since) = after(&["Timeout"], true);
    let mut now = since;
    while let Some((replayed, _)) = Replay::excusing(&spec, since, now + MINUTE).take(&message) {
        now += MINUTE;
        message = failed(replayed, "Timeout", now);
    }
    assert_eq!(now, since + MINUTE);
    assert_eq!(count(&spec, [&message], now).next_due, Some(now + 5 * MINUTE));
}

#[test]
fn last_attempt_is_repeated_only_directly_after_its_replay() {
    let (message, time) = after(&["Timeout"; 6], true);
    let moved = Replay::excusing(&pipeline(&with_quarantine()), time, time + MINUTE).take(&message);
    assert_eq!(moved.map(|(_, is_quarantined)| is_quarantined), Some(false));
    let later =
        Replay::excusing(&pipeline(&with_quarantine()), time + Duration::from_millis(1), time + MINUTE)
            .take(&message);
    assert_eq!(later.map(|(_, is_quarantined)| is_quarantined), Some(true));
}

#[test]
fn twenty_excused_returns_of_a_released_version_cost_no_attempt() {
    let (mut message, time) = after(&["Timeout"], true);
    let headers = message.properties.headers.as_mut().unwrap();
    headers.insert("x-redrive-recovery-count".to_owned(), HeaderValue::I64(21));
    headers.insert("x-redrive-excused-count".to_owned(), HeaderValue::I64(20));
    assert_eq!(count(&pipeline(&json!({})), [&message], time).next_due, Some(time + 5 * MINUTE));
}
