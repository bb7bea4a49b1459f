use redrive_dead_letter::capabilities::Capabilities;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::kafka::record::{Record, RecordHeader};
use redrive_dead_letter::kept::{KeptFor, KeptOperation};
use redrive_dead_letter::message::broker::SOURCE_ID;
use redrive_dead_letter::message::{HeaderValue, Message};
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::rewrite::header;

use super::StoryEventKind::{Discarded, Edited, Replayed};
use super::*;

const DLQ: &str = "dead";
const START: u64 = 1_800_000_000;

fn at(seconds: u64) -> Timestamp {
    Timestamp::from_second((START + seconds).cast_signed()).unwrap()
}

fn with(mut message: Message, headers: &[(&str, &str)]) -> Message {
    let headers = headers.iter().map(|(name, value)| ((*name).to_owned(), HeaderValue::from(*value)));
    message.properties.headers.get_or_insert_default().extend(headers);
    message
}

fn millis(seconds: u64) -> String {
    at(seconds).as_millisecond().to_string()
}

fn failed(body: &str, seconds: u64, error: &str) -> Message {
    let message = Message { body: body.into(), ..Message::default() };
    with(message, &[("x-error-type", error), ("x-error-time", &millis(seconds))])
}

fn record(offset: i64, seconds: u64) -> Message {
    let timestamp = at(seconds).as_millisecond();
    let headers = vec![RecordHeader { name: "x-error-type".to_owned(), value: Some(b"Timeout".to_vec()) }];
    Record { offset, timestamp, headers, value: Some(b"order".to_vec()), ..Record::default() }
        .into_message(DLQ, "id")
}

/// The replay id is the name of the replay.
fn replayed(message: Message, replay: &str, seconds: u64, count: &str) -> Message {
    let headers = [
        (header::ID, replay),
        (header::REQUEST, replay),
        (header::AT, &millis(seconds)),
        (header::COUNT, count),
    ];
    with(message, &headers)
}

fn kept(message: Message, replay: &str, seconds: u64) -> Message {
    with(message, &[(header::SET_ASIDE_BY, replay), (header::SET_ASIDE_AT, &millis(seconds))])
}

fn waiting() -> CopyPlace {
    CopyPlace::Queue(DLQ.to_owned())
}

fn add(evidence: &mut StoryEvidence, message: &Message, place: CopyPlace, is_match: bool) {
    let queues = PipelineQueues::default();
    let read =
        || MessageCopy::read(message, Fingerprint::of(message), place, FailureContext::built_in(&queues));
    evidence.add_copy(is_match, CopyTrail::exists(message), read);
}

fn ann(replay: &str) -> StoryActor {
    StoryActor {
        replay: Some(replay.to_owned()),
        requested_by: Some("ann".to_owned()),
        ..StoryActor::default()
    }
}

fn moved(message: &Message, kind: StoryEventKind, replay: &str, seconds: u64) -> RecordedMove {
    RecordedMove {
        kind,
        time: at(seconds),
        actor: ann(replay),
        message_id: message.properties.message_id.clone(),
        fingerprint: Some(Fingerprint::of(message)),
        replay_id: (kind != Discarded).then(|| replay.to_owned()),
        previous_replay_id: message
            .properties
            .header(header::ID)
            .and_then(HeaderValue::as_text)
            .map(str::to_owned),
        key: None,
        error_type: None,
        failed: None,
    }
}

#[track_caller]
fn only_story(evidence: StoryEvidence) -> (MessageStory, Vec<String>) {
    let [story] = evidence.into_stories(DLQ).try_into().unwrap();
    let lines = story.events.iter().map(StoryEvent::describe).collect();
    (story, lines)
}

#[test]
fn message_that_has_only_failed_needs_no_story() {
    let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
    add(&mut evidence, &failed("a", 0, "Timeout"), waiting(), true);
    assert_eq!(evidence.into_stories(DLQ), []);
}

#[test]
fn audit_records_with_the_key_tell_the_story_without_any_copy() {
    let mut message = failed("4711", 0, "Timeout");
    message.properties.message_id = Some("m-1".to_owned());
    let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
    for (kind, replay, error_type, seconds) in
        [(Replayed, "r1", "Timeout", 0), (Discarded, "r2", "KeyError", 20)]
    {
        let recorded = RecordedMove {
            key: Some("orderId=4711".to_owned()),
            error_type: Some(error_type.to_owned()),
            failed: Some(at(seconds)),
            ..moved(&message, kind, replay, seconds + 10)
        };
        evidence.add_move(recorded, true);
    }

    let (story, lines) = only_story(evidence);

    assert_eq!(lines, ["Failed: Timeout", "Replayed by ann", "Failed again: KeyError", "Discarded by ann"]);
    assert_eq!((story.name().as_str(), story.state), ("orderId=4711 (m-1)", StoryState::Discarded));
}

#[test]
fn edited_message_that_no_longer_matches_is_found_to_have_failed_again() {
    let first = failed("4711", 0, "Timeout");
    let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
    add(&mut evidence, &replayed(failed("0815", 10, "KeyError"), "r1", 10, "1"), waiting(), false);
    add(&mut evidence, &replayed(failed("other", 10, "KeyError"), "r2", 10, "1"), waiting(), false);
    add(&mut evidence, &first, CopyPlace::Archive("file".to_owned()), true);
    evidence.add_move(moved(&first, Edited, "r1", 11), false);
    evidence.add_move(moved(&first, Edited, "r1", 12), false);

    let (story, lines) = only_story(evidence);

    assert_eq!(lines, ["Failed: Timeout", "Edited and replayed by ann", "Failed again: KeyError"]);
    assert_eq!((story.describe_state().as_str(), story.undo), ("waits in dead", None));
}

#[test]
fn archive_without_an_audit_record_proves_nothing() {
    let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
    add(&mut evidence, &failed("a", 0, "Timeout"), CopyPlace::Archive("file".to_owned()), true);
    assert_eq!(evidence.into_stories(DLQ), []);
}

#[test]
fn headers_alone_tell_the_last_replay_and_admit_earlier_ones() {
    let message = replayed(failed("a", 20, "Timeout"), "r2", 15, "2");
    let message = with(message, &[("x-redrive-origin-time", &millis(0))]);
    let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
    add(&mut evidence, &message, waiting(), true);
    evidence.add_replay(at(16), Replayed, ann("r2"));

    let (story, lines) = only_story(evidence);

    // The known replay is a later one with the same name.
    assert_eq!(
        lines,
        ["Failed", "Further replays, of which no record was found", "Replayed", "Failed again: Timeout"]
    );
    let times = Vec::from_iter(story.events.iter().map(|event| event.time));
    assert_eq!(times, [Some(at(0)), None, Some(at(15)), Some(at(20))]);
}

#[test]
fn kept_original_is_explained_by_its_replay_and_undoes_only_a_discard() {
    let original = kept(failed("a", 0, "Timeout"), "r1", 5);
    for (kind, state, can_undo) in [
        (Some(Discarded), StoryState::Discarded, true),
        (Some(Replayed), StoryState::Replayed, false),
        (None, StoryState::Removed, false),
    ] {
        let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
        add(&mut evidence, &original, CopyPlace::Originals("kept".to_owned()), true);
        kind.into_iter().for_each(|kind| evidence.add_replay(at(4), kind, ann("r1")));
        let (story, _) = only_story(evidence);
        assert_eq!((story.state, story.undo.is_some()), (state, can_undo));
    }
}

#[test]
fn audit_record_alone_tells_a_move_without_an_undo() {
    let mut message = failed("a", 0, "Timeout");
    message.properties.message_id = Some("m1".to_owned());
    let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
    evidence.add_move(moved(&failed("b", 0, "Timeout"), Discarded, "r1", 5), false);
    evidence.add_move(moved(&message, Discarded, "r1", 5), true);

    let (story, lines) = only_story(evidence);

    assert_eq!(lines, ["Discarded by ann"]);
    assert_eq!((story.name().as_str(), story.undo), ("m1", None));
}

#[test]
fn settled_record_is_joined_with_its_return_without_an_audit_record() {
    let again = with(replayed(record(7, 30), "r1", 20, "1"), &[("x-redrive-origin-timestamp", &millis(0))]);
    let mut evidence = StoryEvidence::new(Capabilities::KAFKA);
    add(&mut evidence, &record(0, 0), CopyPlace::Settled, true);
    add(&mut evidence, &again, CopyPlace::Settled, false);

    let (story, lines) = only_story(evidence);

    let unknown = "Replayed or discarded: no audit record was found";
    assert_eq!(lines, ["Failed: Timeout", "Replayed", "Failed again: Timeout", unknown]);
    assert_eq!(story.undo, None);
}

#[test]
fn discard_is_not_the_last_state_of_a_record_that_was_reopened_and_settled_again() {
    let mut evidence = StoryEvidence::new(Capabilities::KAFKA);
    add(&mut evidence, &record(0, 0), CopyPlace::Settled, true);
    evidence.add_move(moved(&record(0, 0), Discarded, "r1", 5), false);
    assert_eq!(evidence.logged_ids(), ["0:0"]);
    let restore = KeptFor {
        operation: KeptOperation::Undo,
        requested_by: Some("bob".to_owned()),
        approved_by: None,
        justification: "a mistake".to_owned(),
    };
    evidence.add_restore("0:0", at(9), &restore);

    let (story, lines) = only_story(evidence);

    assert_eq!(lines[1..3], ["Discarded by ann", "Restored by bob: a mistake"]);
    assert_eq!(story.state, StoryState::Removed);
}

#[test]
fn failure_precedes_its_discard_even_if_the_producers_clock_is_ahead() {
    let mut evidence = StoryEvidence::new(Capabilities::KAFKA);
    add(&mut evidence, &record(0, 900), CopyPlace::Settled, true);
    evidence.add_move(moved(&record(0, 900), Discarded, "r1", 5), false);
    assert_eq!(only_story(evidence).1, ["Failed: Timeout", "Discarded by ann"]);
}

fn with_id(mut message: Message, id: &str) -> Message {
    message.properties.message_id = Some(id.to_owned());
    message
}

#[test]
fn discard_of_another_message_with_the_same_id_is_no_part_of_the_story() {
    let [discarded, waits] = ["B1", "B2"].map(|body| with_id(failed(body, 0, "Timeout"), "shared"));
    for (has_archive, is_match) in [(false, false), (true, false), (false, true), (true, true)] {
        let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
        add(&mut evidence, &waits, waiting(), true);
        if has_archive {
            add(&mut evidence, &discarded, CopyPlace::Archive("file".to_owned()), is_match);
        }
        evidence.add_move(moved(&discarded, Discarded, "r1", 5), is_match);

        let stories = evidence.into_stories(DLQ);

        let states = Vec::from_iter(stories.iter().map(|story| (story.state, story.undo.is_some())));
        assert_eq!(states, Vec::from_iter(is_match.then_some((StoryState::Discarded, has_archive))));
    }
}

#[test]
fn messages_with_one_id_have_separate_stories_if_one_replay_has_moved_both() {
    let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
    for body in ["B1", "B2"] {
        evidence.add_move(moved(&with_id(failed(body, 0, "Timeout"), "shared"), Discarded, "r1", 5), true);
    }
    assert_eq!(evidence.into_stories(DLQ).len(), 2);
}

#[test]
fn discarded_record_is_not_the_one_with_the_same_content_that_waits() {
    let mut evidence = StoryEvidence::new(Capabilities::KAFKA);
    add(&mut evidence, &record(9, 0), waiting(), true);
    add(&mut evidence, &record(8, 0), CopyPlace::Settled, true);
    evidence.add_move(moved(&record(8, 0), Discarded, "r1", 5), false);

    let (story, _) = only_story(evidence);

    assert_eq!(
        (story.name().as_str(), story.state, story.undo.is_some()),
        ("0:8", StoryState::Discarded, true)
    );
}

#[test]
fn identical_messages_are_counted_and_their_return_is_an_event() {
    let twin = with_id(failed("twin", 0, "Timeout"), "m1");
    let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
    for place in [waiting(), CopyPlace::Archive("file".to_owned()), CopyPlace::Archive("file".to_owned())] {
        add(&mut evidence, &twin, place, true);
    }
    evidence.add_move(moved(&twin, Discarded, "r1", 5), false);

    let (story, lines) = only_story(evidence);

    assert_eq!(story.count, 2);
    assert_eq!(lines[1..], ["Discarded by ann", "Restored, or an identical message has stayed"]);
}

#[test]
fn copy_from_an_earlier_read_does_not_wait_after_its_replay() {
    let message = failed("a", 0, "Timeout");
    for (read, state) in [(4, StoryState::Replayed), (6, StoryState::Waiting)] {
        let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
        evidence.set_earlier_read(DLQ.to_owned(), at(read));
        add(&mut evidence, &message, waiting(), true);
        evidence.add_move(moved(&message, Replayed, "r1", 5), false);
        assert_eq!(evidence.has_moves_after_read(), state == StoryState::Replayed);
        assert_eq!(only_story(evidence).0.state, state);
    }
}

#[test]
fn copy_from_an_earlier_read_does_not_wait_if_the_ledger_lists_it() {
    let mut evidence = StoryEvidence::new(Capabilities::KAFKA);
    evidence.set_earlier_read(DLQ.to_owned(), at(4));
    add(&mut evidence, &record(0, 0), waiting(), true);
    add(&mut evidence, &record(0, 0), CopyPlace::Settled, true);
    assert!(evidence.has_moves_after_read());
    assert_eq!(only_story(evidence).0.state, StoryState::Removed);
}

#[test]
fn broad_search_keeps_a_bounded_number_of_stories_and_reports_that() {
    let mut evidence = StoryEvidence::new(Capabilities::KAFKA);
    for number in 0..2 * MAX_MATCHES as u64 {
        add(&mut evidence, &record(number.cast_signed(), number), CopyPlace::Settled, true);
    }
    assert!(evidence.has_dropped_matches());
    assert_eq!(evidence.into_stories(DLQ).len(), MAX_MATCHES);
}

#[test]
fn audit_records_of_a_message_without_an_id_are_joined_by_its_replay_id() {
    let first = failed("a", 0, "Timeout");
    let again = replayed(failed("a", 20, "Timeout"), "r1", 10, "1");
    let mut evidence = StoryEvidence::new(Capabilities::NATS);
    evidence.add_move(moved(&first, Replayed, "r1", 10), true);
    evidence.add_move(moved(&again, Discarded, "r2", 30), true);
    assert_eq!(only_story(evidence).1, ["Replayed by ann", "Discarded by ann"]);
}

#[test]
fn restored_copy_with_a_new_id_continues_the_story_of_its_source() {
    let first = with_id(failed("a", 0, "Timeout"), "m1");
    let restored = with_id(with(first.clone(), &[(SOURCE_ID, "m1")]), "m2");
    let mut evidence = StoryEvidence::new(Capabilities::SQS);
    for message in [&first, &restored] {
        add(&mut evidence, message, CopyPlace::Archive("file".to_owned()), true);
    }
    evidence.add_move(moved(&first, Discarded, "r1", 5), false);
    evidence.add_move(moved(&restored, Replayed, "r2", 9), false);

    let (story, lines) = only_story(evidence);

    let restore = "Restored, or an identical message has stayed";
    assert_eq!(lines, ["Failed: Timeout", "Discarded by ann", restore, "Replayed by ann"]);
    assert_eq!(story.undo, None);
}

#[test]
fn kept_originals_without_ids_are_joined_with_the_audit_records_of_their_key() {
    let mut evidence = StoryEvidence::new(Capabilities::RABBITMQ);
    let messages = ["a", "b"].map(|body| failed(body, 0, "Timeout"));
    let key = Some("orderId=4711".to_owned());
    let queues = PipelineQueues::default();
    for message in &messages {
        let original = kept(message.clone(), "r1", 5);
        let place = CopyPlace::Originals("kept".to_owned());
        let copy = MessageCopy::read(
            &original,
            Fingerprint::of(&original),
            place,
            FailureContext::built_in(&queues),
        );
        evidence.add_copy(true, true, || MessageCopy { key: key.clone(), ..copy });
    }
    for message in &messages {
        evidence.add_move(RecordedMove { key: key.clone(), ..moved(message, Discarded, "r1", 5) }, true);
    }

    let stories = evidence.into_stories(DLQ);

    let states = Vec::from_iter(stories.iter().map(|story| (story.state, story.undo.is_some())));
    assert_eq!(states, [(StoryState::Discarded, true); 2]);
}

#[test]
fn story_from_incomplete_records_states_no_last_move_as_certain() {
    for state in [StoryState::Replayed, StoryState::SetAside, StoryState::Discarded, StoryState::Removed] {
        let story = |is_incomplete| MessageStory {
            key: None,
            id: None,
            count: 1,
            state,
            is_incomplete,
            queues: Vec::new(),
            events: Vec::new(),
            undo: None,
        };
        assert!(story(true).describe_state().contains("records are missing"), "{state:?}");
        assert!(!story(false).describe_state().contains("records are missing"), "{state:?}");
    }
}
