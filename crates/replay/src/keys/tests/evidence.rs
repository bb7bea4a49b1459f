//! Topics whose offsets alone would lead to a wrong conclusion, and dead letters that differ from their records.

use redrive_dead_letter::kafka::record::NewRecord;

use super::*;

fn unknown(why: UnknownReason) -> KeyState {
    KeyState::Unknown(why)
}

/// The key and the value that a replay publishes for each selected dead letter, or `None` if it stays.
fn published(topics: &Topics) -> Vec<Option<String>> {
    let (key_records, _) = topics.read();
    let publish = |mut message: Message| {
        match key_records.content(&message) {
            ReplayContent::DeadLetter => {}
            ReplayContent::FailedRecord(record) => record.apply_to(&mut message),
            ReplayContent::Incompatible(_) | ReplayContent::Postponed(_) => return None,
        }
        let NewRecord { key, value, .. } =
            NewRecord::from_parts(message.origin, message.properties, message.body);
        let text = |bytes: Option<Vec<u8>>| String::from_utf8(bytes.unwrap_or_default()).unwrap();
        Some(format!("{}={}", text(key), text(value)))
    };
    topics.selected.iter().cloned().map(publish).collect()
}

fn without_key(record: &Record) -> Record {
    Record { key: None, ..record.clone() }
}

#[test]
fn record_behind_an_open_transaction_makes_its_key_unknown_unless_it_is_an_earlier_copy() {
    let work = vec![record("a", 0), record("b", 1), record("b", 2), record("c", 3)];
    let topics = Topics {
        selected: [0, 2, 3].map(|offset| failed(&work[offset], offset as i64)).into(),
        pending: vec![record("other", 4), record("a", 5), copy_of(&work[1], 1, 6)],
        work,
        ..Topics::default()
    };

    assert_eq!(
        topics.states(),
        [unknown(UnknownReason::OpenTransaction), KeyState::Current, KeyState::Current]
    );
}

#[test]
fn copy_behind_an_open_transaction_and_a_newer_record_counts_as_an_overwrite() {
    let work = vec![record("a", 0), record("b", 1)];
    let selected = vec![failed(&work[0], 0), failed(&work[1], 1)];
    let pending = [record("a", 3), copy_of(&work[0], 1, 4), copy_of(&work[1], 1, 5), record("b", 6)];
    let (mut key_records, _) = Topics { selected, work, ..Topics::default() }.read();

    let pending = pending.iter().filter_map(|one| key_records.to_pending(TOPIC, one)).collect();
    key_records.set_pending(TOPIC, pending);

    assert_eq!(key_records.overwritten_records(), [RecordPosition { partition: 0, offset: 3 }]);
}

/// The dead letters name the offsets from 2,000 on.
#[rstest]
#[case::higher(2_010)]
#[case::lower(10)]
fn record_with_a_shifted_offset_is_found_by_its_key_and_value(
    #[case] start: usize,
    #[values(1_000, 3_000)] others: i64,
) {
    let mut work = Vec::from_iter((0..others.max(start as i64 + 5)).map(|offset| record("other", offset)));
    let records = [("a", "1"), ("b", "1"), ("c", "1"), ("c", "2"), ("b", "2")];
    for ((key, value), offset) in records.into_iter().zip(start..) {
        work[offset] = valued(key, value, offset as i64);
    }
    let named =
        records[..4].iter().zip(0..).map(|((key, value), id)| failed(&valued(key, value, 2_000 + id), id));

    let states = Topics { selected: named.collect(), work, ..Topics::default() }.states();

    let position = RecordPosition { partition: 0, offset: start as i64 + 4 };
    let newer = NewerRecord { position, timestamp: position.offset, is_tombstone: false };
    let expected = [
        KeyState::Current,
        KeyState::Outdated(newer),
        unknown(UnknownReason::OtherRecord),
        KeyState::Current,
    ];
    assert_eq!(states, expected);
}

#[test]
fn failure_with_another_key_does_not_hide_the_successor_at_its_offset() {
    let work = vec![record("a", 0), record("a", 1)];
    let selected = vec![failed(&work[0], 0), failed(&record("b", 1), 1)];

    let states = Topics { selected, work, ..Topics::default() }.states();

    assert!(matches!(states[0], KeyState::Outdated(_)), "{states:?}");
}

#[rstest]
#[case::with_its_headers(true, KeyState::Current)]
#[case::without_them(false, unknown(UnknownReason::Resent))]
fn resent_dead_letter_outdates_only_itself(#[case] keeps_headers: bool, #[case] of_successor: KeyState) {
    let mut work = vec![valued("a", "old", 0), valued("a", "new", 1), valued("a", "old", 2)];
    let selected = vec![failed(&work[0], 0), failed(&work[1], 1)];
    if keeps_headers {
        let Message { origin, properties, body, .. } = selected[0].clone();
        work[2].headers = NewRecord::from_parts(origin, properties, body).headers;
    }

    let states = Topics { selected, work, ..Topics::default() }.states();

    assert!(matches!(states[0], KeyState::Outdated(_)), "{states:?}");
    assert_eq!(states[1], of_successor);
}

#[rstest]
#[case::left_behind(false, unknown(UnknownReason::OtherGroup))]
#[case::replayed_too(true, KeyState::Current)]
fn later_dead_letter_must_move_too_if_other_groups_get_the_records(
    #[case] moves: bool,
    #[case] state: KeyState,
) {
    let work = vec![valued("a", "old", 0), valued("a", "new", 1)];
    let mut selected = vec![failed(&work[0], 0), failed(&work[1], 1)];
    let unselected = selected.split_off(if moves { 2 } else { 1 });

    let topics = Topics { selected, unselected, work, has_other_groups: true, ..Topics::default() };

    assert_eq!(topics.states()[0], state);
}

#[test]
fn dead_letter_without_its_key_gets_that_of_its_record() {
    let work = vec![valued("a", "1", 0), valued("b", "1", 1), valued("a", "2", 2), valued("b", "2", 3)];
    let selected = [0, 1, 3].map(|offset| failed(&without_key(&work[offset]), offset as i64)).into();

    let topics = Topics { selected, work, ..Topics::default() };

    assert_eq!(topics.successors(), [Some(2), None, None]);
    assert_eq!(published(&topics), ["a=1", "b=1", "b=2"].map(|text| Some(text.to_owned())));
}

#[rstest]
#[case::same_key(valued("a", "part", 0), valued("a", "whole", 0), "a=whole")]
#[case::other_key(valued("a", "part", 0), valued("b", "whole", 0), "a=part")]
#[case::recreated_topic(valued("a", "part", 0), Record { timestamp: 70_000, ..valued("a", "whole", 0) }, "a=part")]
#[case::no_key(without_key(&valued("", r#"{"id":1}"#, 0)), without_key(&valued("", r#"{"id":1,"a":2}"#, 0)), r#"={"id":1,"a":2}"#)]
#[case::no_key_and_other_value(without_key(&valued("", r#"{"id":1}"#, 0)), without_key(&valued("", r#"{"id":2}"#, 0)), r#"={"id":1}"#)]
fn record_replaces_its_dead_letter_only_if_it_is_the_one_that_has_failed(
    #[case] written: Record,
    #[case] at_offset: Record,
    #[case] expected: &str,
) {
    let topics = Topics { selected: vec![failed(&written, 0)], work: vec![at_offset], ..Topics::default() };

    assert_eq!(published(&topics), [Some(expected.to_owned())]);
}

#[rstest]
#[case::contradicted(r#"{"id":2}"#, false, None)]
#[case::corrected_and_restored(r#"{"id":1,"currency":"EUR"}"#, true, Some(r#"a={"id":1,"currency":"EUR"}"#))]
fn record_with_the_same_key_does_not_replace_every_dead_letter(
    #[case] value: &str,
    #[case] is_restored: bool,
    #[case] expected: Option<&str>,
) {
    let mut written = valued("a", value, 0);
    if is_restored {
        written = with_headers(written, [("x-redrive-arrival-timestamp", b"1")]);
    }
    let work = vec![valued("a", r#"{"id":1}"#, 0)];

    let topics = Topics { selected: vec![failed(&written, 0)], work, ..Topics::default() };

    assert_eq!(published(&topics), [expected.map(str::to_owned)]);
}

#[test]
fn edited_record_that_fails_again_keeps_its_edit() {
    let first = valued("a", "wrong", 0);
    let edited = Record { value: Some("corrected".into()), ..copy_of(&first, 1, 1) };
    let written = Record { value: Some("correc".into()), ..edited.clone() };

    let topics =
        Topics { selected: vec![failed(&written, 1)], work: vec![first, edited], ..Topics::default() };

    assert_eq!(published(&topics), [Some("a=corrected".to_owned())]);
    assert_eq!(topics.successors(), [None]);
}

#[test]
fn base64_dead_letter_stays_if_its_record_is_gone() {
    let base64 = |key, offset| with_headers(valued(key, r#""eyJpZCI6""#, offset), [("__TypeId__", b"[B")]);
    let selected = vec![failed(&base64("a", 0), 0), failed(&base64("b", 1), 1)];

    let topics = Topics { selected, work: vec![valued("b", r#"{"id":"#, 1)], ..Topics::default() };

    assert_eq!(published(&topics), [None, Some(r#"b={"id":"#.to_owned())]);
}

#[test]
fn successor_that_has_failed_twice_supersedes_nothing_although_its_earlier_dead_letters_have_expired() {
    let [own, newer] = [0, 1].map(|offset| record("a", offset));
    let work = vec![own.clone(), newer.clone(), copy_of(&newer, 1, 2), copy_of(&newer, 2, 3)];
    let selected = vec![failed(&own, 0), failed(&work[3], 3)];

    assert_eq!(Topics { selected, work, ..Topics::default() }.successors(), [None, None]);
}

#[test]
fn record_above_the_limit_is_not_held() {
    let work = vec![record("a", 0)];
    let letter = failed(&work[0], 0);
    let topics = Topics {
        unselected: vec![letter.clone()],
        work,
        selector: OutdatedSelector::Undecided,
        ..Topics::default()
    };

    assert_eq!(topics.read().0.treatment(&letter), Treatment::LeaveOut);
}

#[test]
fn copies_have_one_position_one_value_and_one_group() {
    let work = vec![record("a", 0)];
    let other_value = failed(&valued("a", "other", 0), 3);
    let selected =
        vec![failed(&work[0], 0), failed(&work[0], 1), failed_in("shipping", &work[0], 2), other_value];
    let topics = Topics { selected, work, ..Topics::default() };

    let (key_records, _) = topics.read();

    let are_copies = Vec::from_iter(topics.selected.iter().map(|one| key_records.is_further_copy(one)));
    assert_eq!(are_copies, [false, true, false, false]);
}

#[rstest]
#[case(OutdatedSelector::Undecided, [Treatment::Take, Treatment::Hold, Treatment::Hold])]
#[case(OutdatedSelector::States, [Treatment::Take, Treatment::LeaveOut, Treatment::Hold])]
#[case(OutdatedSelector::Exclude, [Treatment::Take, Treatment::LeaveOut, Treatment::LeaveOut])]
#[case(OutdatedSelector::Only, [Treatment::LeaveOut, Treatment::Take, Treatment::LeaveOut])]
#[case(OutdatedSelector::Include, [Treatment::Take; 3])]
fn selector_treats_a_current_an_outdated_and_an_unknown_record(
    #[case] selector: OutdatedSelector,
    #[case] expected: [Treatment; 3],
) {
    let work = vec![record("a", 1), record("b", 2), record("b", 3)];
    let selected = vec![failed(&work[0], 0), failed(&work[1], 1), failed(&record("expired", 0), 2)];
    let topics = Topics { selected, work, selector, ..Topics::default() };

    let (key_records, _) = topics.read();

    assert_eq!(Vec::from_iter(topics.selected.iter().map(|one| key_records.treatment(one))), expected);
}
