use std::collections::BTreeSet;

use jiff::Timestamp;
use proptest::prelude::*;
use redrive_dead_letter::cause::{Cause, CauseVariant};
use redrive_dead_letter::edit::{EditFailure, JsonPatch, MessageEdit};
use redrive_dead_letter::failure::{Failure, FailureContext};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::nats::format::*;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::rewrite::Wire;
use redrive_dead_letter::rewriting::{FailureHandling, Rewriting};
use redrive_dead_letter::{origin, relocate};
use redrive_replay::inspection::export::{ExportReader, ExportRules, ExportedMessage};
use redrive_replay::results::returns::{EarlierMessages, MovedKeys, ReturnCounter, ReturnCriteria};
use redrive_replay::return_key::ReturnKey;
use redrive_replay::selection::classifier::{MessageClassifier, ReplayClassifier};
use redrive_replay::selection::{CompiledSelection, Criteria, SelectionAnswer};
use redrive_replay::settings::{KeptReason, MessageDecision, ReplayTarget, RunFence};
use rstest::rstest;

const TERMINATED: &[u8] = include_bytes!("../../../../../tests/fuzz/seeds/advisories/terminated");
const EXHAUSTED: &[u8] = include_bytes!("../../../../../tests/fuzz/seeds/advisories/exhausted");
const TABLE: &FrameworkTable = FrameworkTable::BUILT_IN;
const MAX_BYTES: usize = 100_000;
const BEFORE: NatsTime = NatsTime(1_767_312_000_123_456_789);
const FENCE: RunFence = RunFence { count: 9, time: Timestamp::constant(1_767_400_000, 0) };
const AFTER: NatsTime = NatsTime(1_767_500_000_000_000_000);

fn billing() -> ConsumerName {
    ConsumerName::new("ORDERS", "billing").unwrap()
}

/// `headers` is `NAME=VALUE NAME=VALUE`.
fn order(headers: &str) -> NewStreamMessage {
    let mut message =
        NewStreamMessage { subject: "orders.created".to_owned(), body: b"{}".into(), ..Default::default() };
    for (name, value) in headers.split(' ').filter_map(|pair| pair.split_once('=')) {
        message.headers.push(name, value).unwrap();
    }
    message
}

fn collect(
    failed: NewStreamMessage,
    reason: Option<&str>,
    max_bytes: usize,
) -> Result<NewStreamMessage, PublishRefusal> {
    let advisory = Advisory::parse(if reason.is_some() { TERMINATED } else { EXHAUSTED }).unwrap();
    let advisory = Advisory { reason: reason.map(str::to_owned), ..advisory };
    NewStreamMessage::collected(&billing(), failed.into_stored(7, BEFORE), &advisory, max_bytes)
}

fn read(copy: NewStreamMessage, time: NatsTime) -> Message {
    copy.into_stored(1, time).into_message(&billing())
}

fn exhaust(failed: NewStreamMessage, time: NatsTime) -> Message {
    read(collect(failed, None, MAX_BYTES).unwrap(), time)
}

fn terminate(failed: NewStreamMessage, reason: &str) -> Message {
    read(collect(failed, Some(reason), MAX_BYTES).unwrap(), BEFORE)
}

fn own_copy(failed: NewStreamMessage, time: NatsTime) -> Message {
    let subject = format!("redrive.dlq.ORDERS.billing.failed.1.on.{}", failed.subject);
    read(NewStreamMessage { subject, ..failed }, time)
}

fn replay_in(
    run: &str,
    message: &Message,
    edit: Option<MessageEdit>,
) -> Result<NewStreamMessage, KeptReason> {
    let rewriting = Rewriting {
        request: format!("shop/{run}"),
        work_queue: billing().work_queue(),
        run: run.to_owned(),
        on_failure: FailureHandling::Retry,
        keep_expiration: false,
        idempotency: None,
        max_replays: 3,
        replay_limit_queue: None,
    };
    let selection = CompiledSelection::new(Criteria::default(), false).unwrap();
    let wire = Wire { frame_max: 0, max_body: Some(MAX_BYTES as u64) };
    let target = ReplayTarget::Queue(billing().work_queue());
    let classifier = ReplayClassifier::new(selection, target, rewriting, wire, Box::new(|| FENCE.time));
    match classifier.with_edit(edit).classify(message.clone(), FENCE) {
        MessageDecision::Publish { message, .. } => Ok(NewStreamMessage::replayed(
            &message.origin,
            &message.properties,
            message.body,
            None,
            BEFORE,
            MAX_BYTES,
        )
        .unwrap()),
        MessageDecision::Leave(reason) => Err(reason),
        other => panic!("{other:?}"),
    }
}

fn replay(message: &Message) -> NewStreamMessage {
    replay_in("first", message, None).unwrap()
}

fn set_header(name: &str, value: &str) -> Option<MessageEdit> {
    Some(MessageEdit {
        headers: [(name.to_owned(), Some(value.to_owned()))].into(),
        ..MessageEdit::default()
    })
}

fn export(message: &Message, headers: Option<Vec<String>>) -> String {
    let rules = ExportRules { headers, with_bodies: true };
    let line = ExportedMessage::of_variant(message.clone(), &CauseVariant::default(), &rules, TABLE);
    serde_json::to_string(&line.with_fingerprint(Fingerprint::of(message))).unwrap()
}

fn restore(message: &Message) -> NewStreamMessage {
    let parsed = ExportReader::new(1, false).read_line(export(message, None).as_bytes()).unwrap().message;
    let properties = relocate::restore(&parsed, "ORDERS/billing", "user");
    NewStreamMessage::restored(&billing(), 1, &parsed.origin, &properties, parsed.body, MAX_BYTES).unwrap()
}

fn summary(message: &Message) -> String {
    Cause::read(message, FailureContext::built_in(&PipelineQueues::default())).summary_with_key()
}

fn application_headers(message: &NewStreamMessage) -> Vec<(&str, &str)> {
    let is_kept = |name: &str| !name.starts_with("Nats-") && !name.starts_with("x-redrive-");
    let mut headers: Vec<_> = message.headers.iter().filter(|(name, _)| is_kept(name)).collect();
    headers.sort_by_key(|(name, _)| *name);
    headers
}

fn server_headers(message: &NewStreamMessage) -> Vec<&str> {
    message.headers.iter().map(|(name, _)| name).filter(|name| name.contains("Nats-")).collect()
}

fn any_order() -> impl Strategy<Value = NewStreamMessage> {
    let names =
        "[ab]|CC|x-death|content-type|Nats-(Msg-Id|Rollup)|Redrive-(Failure|Term-Reason|Original-a_b)";
    let headers = prop::collection::vec((names, "[ -~é\t]{0,6}"), 0..8);
    (headers, any::<Vec<u8>>()).prop_map(|(headers, body)| {
        let mut message = NewStreamMessage { body, ..order("") };
        headers.iter().for_each(|(name, value)| message.headers.push(name, value).unwrap());
        message
    })
}

proptest! {
    #[test]
    fn restore_and_replay_keep_the_content_and_instruct_no_server(failed in any_order(), reason in "(?s).{1,20}") {
        for letter in [terminate(failed.clone(), &reason), own_copy(failed.clone(), BEFORE)] {
            let restored = restore(&letter);
            prop_assert!(server_headers(&restored).is_empty());
            prop_assert_eq!(&read(restored, BEFORE), &letter);
            let replayed = replay(&letter);
            prop_assert_eq!(server_headers(&replayed), ["Nats-Msg-Id"]);
            prop_assert_eq!(application_headers(&replayed), application_headers(&failed));
            prop_assert_eq!((&replayed.subject, &replayed.body), (&failed.subject, &failed.body));
        }
    }

    #[test]
    fn reason_never_makes_a_copy_too_large(reason in "[a\u{0}\r\n\"😀]{0,200}", room in 0..400_usize) {
        let max_bytes = collect(order(""), None, MAX_BYTES).unwrap().size() + room;
        prop_assert!(collect(order(""), Some(&reason), max_bytes).unwrap().size() <= max_bytes);
    }
}

#[test]
fn copy_has_the_same_format_in_every_version() {
    let copy = collect(order("Nats-Rollup=all a=1"), Some("no\r\nNats-TTL: 1s"), MAX_BYTES).unwrap();
    assert_eq!(copy.subject, "redrive.dlq.ORDERS.billing.collected.7.1767312000123456789");
    assert_eq!(server_headers(&copy), ["Nats-Expected-Last-Subject-Sequence", "Nats-Msg-Id"]);
    assert_eq!(copy.headers.get("Redrive-Original-Nats_Rollup"), Some("all"));
    assert_eq!(copy.headers.get("Redrive-Term-Reason"), Some(r#""no\r\nNats-TTL: 1s""#));
    let wanted = serde_json::json!({
        "subject": "orders.created",
        "failedAt": "2026-01-02T00:00:05.5Z",
        "reason": "terminated",
        "streamSequence": 7,
        "publishedAt": "2026-01-02T00:00:00.123456789Z",
        "deliveries": 3,
    });
    assert_eq!(serde_json::from_str(copy.headers.get("Redrive-Failure").unwrap()).ok(), Some(wanted));
}

#[rstest]
#[case::go("no stock", "", "", "error without a type")]
#[case::node("RangeError: no stock", "\n    at take (/app/stock.js:1:2)", "", "RangeError")]
#[case::python(
    "Traceback (most recent call last):",
    "\n  File \"a.py\", line 1",
    "\nKeyError: no stock",
    "KeyError"
)]
fn reason_of_term_is_the_error_even_if_it_is_shortened(
    #[case] start: &str,
    #[case] frame: &str,
    #[case] end: &str,
    #[case] wanted: &str,
    #[values(1, 10_000)] frames: usize,
) {
    let reason = [start, &frame.repeat(frames), end].concat();
    let letter = terminate(replay(&terminate(order(""), "EarlierError: other")), &reason);
    assert_eq!(summary(&letter), wanted);
    assert_eq!(TABLE.error_message(&letter).as_deref(), Some("no stock"));
    assert_eq!(TABLE.stack_trace(&letter) == Some(reason.as_str().into()), reason.len() < 60_000);
    assert!(restore(&letter).headers.size() < 1 << 16);
}

#[test]
fn reason_is_error_text_that_a_restricted_export_keeps() {
    assert!(TABLE.is_error_text(TERM_REASON));
    let line = export(&terminate(order("token=secret token=secret"), "no stock"), Some(Vec::new()));
    assert!(line.contains("no stock") && !line.contains("secret"), "{line}");
}

#[test]
fn headers_of_a_producer_change_neither_origin_nor_error() {
    let headers = r#"Redrive-Failure={"subject":"other","failedAt":"2020-01-01T00:00:00Z"} Redrive-Term-Reason="other" x-error-type=Other x-error-queue=other x-redrive-origin-exchange= x-redrive-origin-keys=["other"] x-redrive-arrival-exchange= x-redrive-arrival-key=other x-redrive-origin-subject=other x-last-death-queue=other"#;
    let queues = PipelineQueues::default();
    let context = FailureContext::built_in(&queues);
    let collected = exhaust(order(headers), BEFORE);
    assert_eq!(summary(&collected), r#"max_deliver, subject "orders.created""#);
    assert_eq!(
        (context.attempts(&collected), TABLE.failure_time(&collected)),
        (Some(3), Some(1_767_312_005))
    );
    for letter in [collected, own_copy(order(headers), BEFORE)] {
        assert_eq!(Failure::read(&letter, context).queue.as_deref(), Some("ORDERS.billing"));
        assert_eq!(context.return_queue(&letter).as_deref(), Some("ORDERS.billing"));
        assert_eq!(origin::origin(&letter).unwrap().routing_key, "orders.created");
        let replayed = replay(&letter);
        assert_eq!(replayed.subject, "orders.created");
        assert_eq!(replayed.headers.get("x-redrive-origin-subject"), Some("orders.created"));
    }
}

#[test]
fn own_copy_has_its_error_until_it_is_replayed() {
    let letter = own_copy(order(r#"x-error-type=Timeout x-error-stack="a\nb" tenant=7"#), BEFORE);
    assert_eq!(summary(&letter), "Timeout");
    assert_eq!(summary(&own_copy(order(""), BEFORE)), "no error recorded");
    assert_eq!(TABLE.stack_trace(&letter), Some("a\nb".into()));
    assert_eq!(TABLE.failure_time(&letter), Some(BEFORE.seconds()));
    assert_eq!(application_headers(&replay(&letter)), [("tenant", "7")]);
}

#[test]
fn only_a_repeat_of_the_same_replay_has_the_same_id() {
    let id = |message: NewStreamMessage| message.headers.get("Nats-Msg-Id").unwrap().to_owned();
    let failed = order("Nats-Msg-Id=order-1 a=1 a=2");
    let letter = exhaust(failed.clone(), BEFORE);
    assert_eq!(id(replay(&letter)), id(replay_in("second", &letter, None).unwrap()));
    let second = replay_in("second", &exhaust(replay(&letter), AFTER), None).unwrap();
    assert_eq!(second.headers.get("x-redrive-origin-message-id"), Some("order-1"));
    let patch = JsonPatch::parse(r#"[{"op":"add","path":"/a","value":1}]"#).ok();
    let all = [
        failed,
        replay(&letter),
        second,
        replay(&restore(&letter).into_stored(2, BEFORE).into_message(&billing())),
        replay_in("first", &letter, set_header("a", "")).unwrap(),
        replay_in("first", &letter, Some(MessageEdit { patch, ..MessageEdit::default() })).unwrap(),
        NewStreamMessage::replayed(
            &letter.origin,
            &letter.properties,
            letter.body.clone(),
            Some("again"),
            BEFORE,
            MAX_BYTES,
        )
        .unwrap(),
        NewStreamMessage::replayed(
            &letter.origin,
            &letter.properties,
            letter.body.clone(),
            Some("again"),
            AFTER,
            MAX_BYTES,
        )
        .unwrap(),
    ];
    assert_eq!(all.len(), BTreeSet::from(all.map(id)).len());
}

#[rstest]
#[case("Nats-Rollup", "all")]
#[case("a", "1\r\nNats-Rollup: all")]
#[case("a b", "1")]
#[case(TERM_REASON, "other")]
fn edit_with_a_header_that_would_not_arrive_leaves_the_message(#[case] name: &str, #[case] value: &str) {
    let result = replay_in("first", &exhaust(order(""), BEFORE), set_header(name, value));
    assert_eq!(result, Err(KeptReason::EditNotApplicable(EditFailure::HeaderType)));
}

#[rstest]
fn dead_letter_with_an_unsafe_subject_stays(
    #[values("", "a b", "a\r\nb", "a.*", "a..b", "a\u{fffd}", "$JS.API.INFO")] subject: &str,
) {
    let letter = own_copy(NewStreamMessage { subject: subject.to_owned(), ..order("") }, BEFORE);
    assert_eq!(replay_in("first", &letter, None), Err(KeptReason::Unmovable));
}

#[test]
fn message_without_room_for_the_added_headers_stays() {
    let large = NewStreamMessage { body: vec![0; MAX_BYTES - 50], ..order("") };
    assert!(matches!(collect(large.clone(), None, MAX_BYTES), Err(PublishRefusal::TooLarge { .. })));
    assert_eq!(replay_in("first", &own_copy(large, BEFORE), None), Err(KeptReason::Unmovable));
}

#[rstest]
#[case(b"NATS/1.0\r\na: \xff\r\n\r\n")]
#[case(b"NATS/1.0\r\na: 1\nb: 2\r\n\r\n")]
#[case(b"NATS/1.0\r\n: 1\r\n\r\n")]
#[case(b"NATS/1.0 503\r\n\r\n")]
fn message_with_an_unreadable_block_is_neither_copied_nor_replayed(#[case] block: &[u8]) {
    let subject = "redrive.dlq.ORDERS.billing.failed.1.on.orders.created".to_owned();
    let stored = StoredMessage { subject, headers: block.to_vec(), ..StoredMessage::default() };
    let advisory = Advisory::parse(EXHAUSTED).unwrap();
    let copy = NewStreamMessage::collected(&billing(), stored.clone(), &advisory, MAX_BYTES);
    assert_eq!(copy, Err(PublishRefusal::Headers));
    assert_eq!(replay_in("first", &stored.into_message(&billing()), None), Err(KeptReason::Unmovable));
}

#[rstest]
#[case(r#""exchange":"""#, r#""exchange":"orders""#)]
#[case(r#""messageId":"1""#, r#""messageId":"2""#)]
#[case(r#""headers":{"#, r#""headers":{"":"a","#)]
fn edited_line_with_a_part_that_a_restore_would_drop_is_refused(#[case] old: &str, #[case] new: &str) {
    let line = export(&exhaust(order("Nats-Msg-Id=1"), BEFORE), None).replace(old, new);
    let error = ExportReader::new(1, false).allowing_edits(true).read_line(line.as_bytes()).unwrap_err();
    assert!(error.to_string().contains("a NATS message"), "{error}");
}

#[rstest]
#[case("orders.>", SelectionAnswer::Yes)]
#[case("*.created", SelectionAnswer::Yes)]
#[case("orders.created.>", SelectionAnswer::No)]
fn selection_by_subject_has_the_wildcards_of_nats(#[case] filter: &str, #[case] wanted: SelectionAnswer) {
    let criteria = Criteria { routing_keys: [filter.to_owned()].into(), ..Criteria::default() };
    assert_eq!(
        CompiledSelection::new(criteria, false).unwrap().answer(&exhaust(order(""), BEFORE), FENCE),
        wanted
    );
}

#[test]
fn returns_are_known_by_their_headers_and_own_copies_also_by_their_body() {
    let letter = exhaust(order("Nats-Msg-Id=1"), BEFORE);
    let count = |found: Message| {
        let criteria = ReturnCriteria {
            request: "shop/first".to_owned(),
            queues: PipelineQueues::default(),
            frameworks: TABLE.clone(),
            may_drop_headers: true,
            earlier_records: None,
        };
        let mut moved = MovedKeys::default();
        moved.record(ReturnKey::of(&letter), FENCE.time, &criteria);
        let earlier = EarlierMessages { count: 1, were_read: true, may_include_returns: false };
        let mut counter = ReturnCounter::new(criteria, &moved, FENCE, earlier);
        counter.add(found);
        (counter.returned, counter.unidentified)
    };
    assert_eq!(count(exhaust(replay(&letter), AFTER)), (1, 0));
    assert_eq!(count(exhaust(order(""), AFTER)), (0, 0));
    assert_eq!(count(own_copy(order(""), AFTER)), (1, 0));
    assert_eq!(count(own_copy(order(""), BEFORE)), (0, 0));
    assert_eq!(count(own_copy(NewStreamMessage { body: b"other".into(), ..order("") }, AFTER)), (0, 1));
}
