#![allow(clippy::unwrap_used)] // a test fails by panicking

use std::collections::BTreeMap;

use proptest::prelude::*;
use redrive_dead_letter::framework::{FrameworkColumn, FrameworkTable};
use redrive_dead_letter::kafka::record::{Record, RecordHeader, RecordOrigin, RecordPosition};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use rstest::rstest;

use super::*;

mod evidence;

const TOPIC: &str = "orders";

fn with_headers<const N: usize>(mut record: Record, headers: [(&str, &[u8]); N]) -> Record {
    record.headers.extend(
        headers.map(|(name, value)| RecordHeader { name: name.to_owned(), value: Some(value.to_vec()) }),
    );
    record
}

/// Its timestamp is its offset.
fn record(key: &str, offset: i64) -> Record {
    Record {
        offset,
        timestamp: offset,
        key: Some(key.into()),
        value: Some(b"{}".to_vec()),
        ..Record::default()
    }
}

fn valued(key: &str, value: &str, offset: i64) -> Record {
    Record { value: Some(value.into()), ..record(key, offset) }
}

fn copy_of(first: &Record, replay: u8, offset: i64) -> Record {
    let position = format!("{TOPIC}:{}:{}", first.partition, first.offset);
    let headers: [(&str, &[u8]); 3] = [
        ("x-redrive-replayed-to", TOPIC.as_bytes()),
        ("x-redrive-origin-position", position.as_bytes()),
        ("x-redrive-replay-count", &[b'0' + replay]),
    ];
    with_headers(Record { offset, timestamp: offset, ..first.clone() }, headers)
}

fn failed_in(group: &str, failed: &Record, id: i64) -> Message {
    let headers: [(&str, &[u8]); 5] = [
        ("kafka_dlt-exception-fqcn", b"shop.Timeout"),
        ("kafka_dlt-original-topic", TOPIC.as_bytes()),
        ("kafka_dlt-original-partition", &failed.partition.to_be_bytes()),
        ("kafka_dlt-original-offset", &failed.offset.to_be_bytes()),
        ("kafka_dlt-original-consumer-group", group.as_bytes()),
    ];
    with_headers(Record { partition: 0, offset: id, ..failed.clone() }, headers).into_message("dlt", "")
}

fn failed(record: &Record, id: i64) -> Message {
    failed_in("billing", record, id)
}

#[derive(Default)]
struct Topics {
    selected: Vec<Message>,
    delayed: Vec<Message>,
    unselected: Vec<Message>,
    settled: Vec<Message>,
    work: Vec<Record>,
    /// The number of chunks after which the read ends.
    limit: Option<usize>,
    failure_gap: Option<UnknownReason>,
    selector: OutdatedSelector,
    has_other_groups: bool,
    /// The records behind an open transaction.
    pending: Vec<Record>,
    max_letters: Option<usize>,
}

impl Topics {
    fn add_letters(&self, letters: &mut KeyedLetters) {
        self.selected
            .iter()
            .for_each(|one| letters.add(one.clone(), |one| LetterRole::Selected(Fingerprint::of(one))));
        self.delayed.iter().for_each(|one| letters.add(one.clone(), |_| LetterRole::Delayed));
        self.unselected.iter().for_each(|one| letters.add(one.clone(), |_| LetterRole::Other));
    }

    /// Also returns how many records it has read.
    fn read(&self) -> (KeyRecords, usize) {
        let mut letters = KeyedLetters::new(FrameworkTable::default(), TOPIC);
        letters.sample.max_letters = self.max_letters.unwrap_or(usize::MAX);
        self.add_letters(&mut letters);
        if letters.needs_second_read() {
            self.add_letters(&mut letters);
        }
        let mut key_records = KeyRecords::new(letters, self.selector);
        let mut ranges = BTreeMap::new();
        for record in &self.work {
            ranges.entry(record.partition).or_insert(record.offset..0).end = record.offset + 1;
        }
        key_records.open_work_topic(TOPIC, &ranges);
        self.settled.iter().for_each(|one| key_records.add_failure(one, false));
        key_records.end_failures(self.failure_gap);
        let mut read = 0;
        for _ in 0..self.limit.unwrap_or(100) {
            for range in key_records.coverage.older_ranges() {
                let chunk = self
                    .work
                    .iter()
                    .filter(|one| one.partition == range.partition && range.offsets.contains(&one.offset));
                chunk.clone().for_each(|one| key_records.add_record(TOPIC, one));
                read += chunk.clone().count();
                key_records.coverage.on_read(&range, chunk.map(|one| one.timestamp).max());
            }
            if key_records.next_read() == NextRead::Again {
                key_records.open_work_topic(TOPIC, &ranges);
                key_records.end_failures(None);
            }
        }
        key_records.has_other_groups = self.has_other_groups;
        let pending = self.pending.iter().filter_map(|one| key_records.to_pending(TOPIC, one)).collect();
        key_records.set_pending(TOPIC, pending);
        key_records.end_read();
        (key_records, read)
    }

    fn states(&self) -> Vec<KeyState> {
        let (key_records, _) = self.read();
        self.selected.iter().map(|one| key_records.state(one).unwrap()).collect()
    }

    /// The offset of each selected record's successor.
    fn successors(&self) -> Vec<Option<i64>> {
        let to_offset = |state| match state {
            KeyState::Current => None,
            KeyState::Outdated(newer) => Some(newer.position.offset),
            KeyState::Unknown(why) => panic!("{why:?}"),
        };
        self.states().into_iter().map(to_offset).collect()
    }

    fn counts(&self) -> KeyCounts {
        let (key_records, _) = self.read();
        let mut counts = KeyCounts::default();
        self.selected.iter().for_each(|one| counts.add(one, &key_records, Some(TOPIC)));
        counts
    }
}

#[test]
fn first_later_record_or_tombstone_of_the_key_supersedes() {
    let tombstone = Record { value: None, ..record("b", 5) };
    let work = vec![
        record("c", 0),
        record("a", 1),
        record("b", 2),
        record("c", 3),
        record("a", 4),
        tombstone,
        record("a", 6),
    ];
    let selected = [1, 2, 3].map(|offset| failed(&work[offset], offset as i64)).into();

    assert_eq!(Topics { selected, work, ..Topics::default() }.successors(), [Some(4), Some(5), None]);
}

#[test]
fn later_record_that_has_failed_in_the_same_group_supersedes_nothing() {
    let work = Vec::from_iter(
        ["a", "b", "c", "d", "a", "b", "c", "d"]
            .into_iter()
            .zip(0..)
            .map(|(key, offset)| record(key, offset)),
    );
    let topics = Topics {
        selected: (0..4).map(|offset| failed(&work[offset], offset as i64)).collect(),
        unselected: vec![failed(&work[4], 4), failed_in("shipping", &work[7], 7)],
        settled: vec![failed(&work[5], 5), failed_in("billing-retry-1000", &work[6], 6)],
        work,
        ..Topics::default()
    };

    assert_eq!(topics.successors(), [None, None, None, Some(7)]);
}

#[test]
fn failure_in_another_group_does_not_count_even_if_that_group_is_selected() {
    let work = vec![record("a", 0), record("a", 1)];
    let selected = vec![failed(&work[0], 0), failed_in("shipping", &work[1], 1)];

    assert_eq!(Topics { selected, work, ..Topics::default() }.successors(), [Some(1), None]);
}

#[test]
fn replayed_copy_counts_at_its_first_position_and_only_if_it_has_not_failed() {
    let [older, own, newer] = [0, 1, 2].map(|offset| record("a", offset));
    let mut topics = Topics {
        selected: vec![failed(&copy_of(&own, 1, 4), 3), failed(&copy_of(&newer, 1, 5), 4)],
        settled: vec![failed(&older, 0), failed(&own, 1), failed(&newer, 2)],
        work: vec![
            older.clone(),
            own.clone(),
            newer.clone(),
            copy_of(&older, 1, 3),
            copy_of(&own, 1, 4),
            copy_of(&newer, 1, 5),
        ],
        ..Topics::default()
    };
    assert_eq!(topics.successors(), [None, None]);

    topics.settled.extend(topics.selected.pop());
    topics.work.push(copy_of(&newer, 2, 6));
    assert_eq!(topics.successors(), [Some(2)]);
}

/// The second replay of each record names its first copy as the origin.
#[test]
fn copies_lead_to_the_first_position_if_the_writer_drops_their_headers() {
    let [older, own] = [0, 1].map(|offset| record("a", offset));
    let [failed_older, failed_own, failed_again] = [2, 3, 5].map(|offset| record("a", offset));
    let mut topics = Topics {
        selected: vec![failed(&failed_again, 4)],
        settled: vec![failed(&older, 0), failed(&own, 1), failed(&failed_older, 2), failed(&failed_own, 3)],
        work: vec![
            older.clone(),
            own.clone(),
            copy_of(&older, 1, 2),
            copy_of(&own, 1, 3),
            copy_of(&failed_older, 1, 4),
            copy_of(&failed_own, 1, 5),
        ],
        ..Topics::default()
    };
    assert_eq!((topics.successors(), topics.counts().traced), (vec![None], 1));

    topics.work.push(record("a", 6));
    assert_eq!(topics.successors(), [Some(6)]);
}

#[rstest]
#[case("tenant\"7", r#""tenant\"7""#)]
#[case("\0\0\0*", "0x0000002a")]
fn example_shows_a_binary_key_in_hexadecimal(#[case] key: &str, #[case] shown: &str) {
    let work = vec![record(key, 0), record(key, 1)];

    let counts = Topics { selected: vec![failed(&work[0], 0)], work, ..Topics::default() }.counts();

    assert_eq!(counts.examples[0].key.as_deref(), Some(shown));
}

#[test]
fn record_with_the_headers_of_another_topics_replay_is_an_ordinary_record() {
    let inherited: [(&str, &[u8]); 3] = [
        ("x-redrive-replayed-to", b"carts"),
        ("x-redrive-origin-position", b"carts:0:0"),
        ("x-redrive-replay-count", b"1"),
    ];
    let work = Vec::from([7, 8].map(|offset| with_headers(record("a", offset), inherited)));

    assert_eq!(
        Topics { selected: vec![failed(&work[0], 0)], work, ..Topics::default() }.successors(),
        [Some(8)]
    );
}

#[rstest]
#[case::expired(vec![record("b", 6)], UnknownReason::Expired)]
#[case::compacted(vec![record("b", 4), record("b", 6)], UnknownReason::Expired)]
#[case::recreated(vec![record("b", 5)], UnknownReason::OtherRecord)]
#[case::beyond_the_end(vec![valued("a", "other", 0)], UnknownReason::Expired)]
#[case::moved(vec![record("a", 5), Record { partition: 1, timestamp: 6, ..record("a", 0) }], UnknownReason::MovedKey)]
#[case::dropped_headers(vec![copy_of(&record("a", 1), 1, 5)], UnknownReason::Expired)]
#[case::copy_of_itself(vec![copy_of(&record("a", 5), 1, 5)], UnknownReason::NoFirstPosition)]
#[case::released_replay(
    vec![record("a", 5), with_headers(record("a", 6), [("x-redrive-work-queue", b"orders"), ("x-redrive-replay-count", b"1")])],
    UnknownReason::NoFirstPosition
)]
fn record_is_unknown_unless_the_topic_rules_out_a_successor(
    #[case] work: Vec<Record>,
    #[case] why: UnknownReason,
) {
    let topics = Topics { selected: vec![failed(&record("a", 5), 0)], work, ..Topics::default() };

    assert_eq!(topics.states(), [KeyState::Unknown(why)]);
    assert!(
        ![OutdatedSelector::Exclude, OutdatedSelector::Only]
            .iter()
            .any(|one| one.takes(KeyState::Unknown(why)))
    );
}

#[test]
fn earlier_record_of_the_key_in_another_partition_does_not_matter() {
    let work = vec![record("a", 5), Record { partition: 1, timestamp: 4, ..record("a", 9) }];

    assert_eq!(
        Topics { selected: vec![failed(&work[0], 0)], work, ..Topics::default() }.successors(),
        [None]
    );
}

#[test]
fn later_record_of_the_key_in_another_partition_matters_even_if_it_has_failed() {
    let work = vec![record("a", 5), Record { partition: 1, timestamp: 6, ..record("a", 0) }];
    let selected = vec![failed(&work[0], 0), failed(&work[1], 1)];

    let states = Topics { selected, work, ..Topics::default() }.states();

    assert_eq!(states, [KeyState::Unknown(UnknownReason::MovedKey), KeyState::Current]);
}

#[test]
fn successor_is_uncertain_if_some_failures_were_not_read() {
    let work = vec![record("a", 0), record("b", 1), record("a", 2)];
    let selected = vec![failed(&work[0], 0), failed(&work[1], 1)];
    let topics = Topics { selected, work, failure_gap: Some(UnknownReason::ReadLimit), ..Topics::default() };

    assert_eq!(topics.states(), [KeyState::Unknown(UnknownReason::ReadLimit), KeyState::Current]);
}

#[test]
fn read_that_ends_at_its_limit_leaves_only_old_records_unknown() {
    let work = Vec::from_iter((0..5_000).map(|offset| record(&offset.to_string(), offset)));
    let selected = vec![failed(&work[10], 0), failed(&work[4_900], 1)];
    let mut topics = Topics { selected, work, limit: Some(3), ..Topics::default() };
    assert_eq!(topics.states(), [KeyState::Unknown(UnknownReason::ReadLimit), KeyState::Current]);

    topics.limit = None;
    topics.unselected = vec![topics.selected.remove(0)];
    assert!(topics.read().1 <= 512, "an unselected record needs no read");
}

#[test]
fn plan_counts_copies_and_records_that_leave_an_earlier_one_behind() {
    let work = vec![record("a", 0), record("a", 1), record("b", 2), record("c", 3), record("c", 4)];
    let topics = Topics {
        selected: vec![failed(&work[1], 1), failed(&work[2], 2), failed(&work[2], 3), failed(&work[3], 4)],
        unselected: vec![failed(&work[0], 0), failed(&work[4], 5)],
        work,
        ..Topics::default()
    };

    let KeyCounts { selected, overtaking, copies, outdated, .. } = topics.counts();

    assert_eq!([selected, overtaking, copies, outdated], [4, 1, 1, 0]);
}

#[rstest]
#[case(OutdatedSelector::Include, true)]
#[case(OutdatedSelector::Exclude, false)]
fn delayed_record_holds_back_its_successors_unless_it_is_left_out(
    #[case] selector: OutdatedSelector,
    #[case] waits: bool,
) {
    let work = vec![record("a", 0), record("a", 1), record("a", 2)];
    let later = failed(&work[2], 0);
    let topics = Topics {
        selected: vec![later.clone()],
        delayed: vec![failed(&work[0], 1)],
        work,
        selector,
        ..Topics::default()
    };

    assert_eq!(topics.read().0.is_behind_delayed(&later), waits);
}

#[test]
fn records_without_an_offset_follow_their_first_arrival_and_not_their_timestamps() {
    let letter = |id, timestamp| Record { timestamp, ..record("a", id) };
    let headers: [(&str, &[u8]); 3] = [
        ("x-redrive-replayed-to", b"orders"),
        ("x-redrive-origin-arrival", b"0:0"),
        ("x-redrive-replay-count", b"1"),
    ];
    let selected = [letter(1, 30), letter(2, 20), with_headers(letter(3, 40), headers)];
    let selected = Vec::from(selected.map(|one| one.into_message("dlt", "")));
    let expected = [2, 0, 1].map(|index| Fingerprint::of(&selected[index]));

    let [sequence] =
        Topics { selected, ..Topics::default() }.read().0.to_sequences(false).try_into().unwrap();

    assert_eq!((sequence.records, sequence.is_in_topic_order), (expected.into(), false));
}

#[test]
fn records_of_one_key_in_different_partitions_have_no_order() {
    let selected =
        Vec::from([0, 1].map(|partition| failed(&Record { partition, ..record("a", 0) }, partition.into())));

    assert_eq!(Topics { selected, ..Topics::default() }.read().0.to_sequences(false), []);
}

#[rstest]
#[case::cloud_stream([("x-exception-fqcn", &b"E"[..]), ("x-original-partition", &[0, 0, 0, 2]), ("x-original-offset", &[0, 0, 0, 0, 0, 0, 1, 4])])]
#[case::connect([("__connect.errors.topic", &b"t"[..]), ("__connect.errors.partition", b"2"), ("__connect.errors.offset", b"260")])]
#[case::streams([("__streams.errors.topic", &b"t"[..]), ("__streams.errors.partition", b"2"), ("__streams.errors.offset", b"260")])]
#[case::quarkus([("dead-letter-topic", &b"t"[..]), ("dead-letter-partition", b"2"), ("dead-letter-offset", b"260")])]
#[case::karafka([("source_consumer_group", &b"g"[..]), ("source_partition", b"2"), ("source_offset", b"260")])]
#[case::django([("DEAD_LETTER_MESSAGE_TOPIC", &b"t"[..]), ("DEAD_LETTER_MESSAGE_PARTITION", b"2"), ("DEAD_LETTER_MESSAGE_OFFSET", b"260")])]
#[case::users_row([("error", &b"E"[..]), ("src.part", b"2"), ("src.offset", b"260")])]
fn first_position_is_read_from_each_writer(#[case] headers: [(&str, &[u8]); 3]) {
    let row = [
        (FrameworkColumn::Partition, "src.part".to_owned()),
        (FrameworkColumn::Offset, "src.offset".to_owned()),
    ];
    let message = with_headers(record("a", 0), headers).into_message("dlt", "");

    let origin = RecordOrigin::of(&message, &FrameworkTable::with_row(row.into()));

    assert_eq!(origin.first.unwrap().position, RecordPosition { partition: 2, offset: 260 });
}

#[test]
fn record_that_its_application_has_repeated_keeps_the_position_of_its_first_failure() {
    let first = failed(&record("a", 3), 0);
    let headers =
        redrive_dead_letter::kafka::record::NewRecord::from_parts(first.origin, first.properties, first.body)
            .headers;
    let again = failed(&Record { headers, ..record("a", 9) }, 1);

    let RecordOrigin { first, last, .. } = RecordOrigin::of(&again, FrameworkTable::BUILT_IN);

    assert_eq!([first, last].map(|one| one.unwrap().position.offset), [3, 9]);
}

proptest! {
    #[test]
    fn outdated_records_are_exactly_those_with_a_later_success(log in prop::collection::vec((0..8_u8, any::<bool>()), 1..400)) {
        let work = Vec::from_iter(log.iter().zip(0..).map(|((key, _), offset)| record(&key.to_string(), offset)));
        let failing = Vec::from_iter((0..log.len()).filter(|offset| log[*offset].1));
        let expected = Vec::from_iter(failing.iter().map(|offset| log[*offset..].contains(&(log[*offset].0, false))));
        let selected = failing.iter().map(|offset| failed(&work[*offset], *offset as i64)).collect();

        let successors = Topics { selected, work, ..Topics::default() }.successors();

        prop_assert_eq!(Vec::from_iter(successors.iter().map(Option::is_some)), expected);
    }

    #[test]
    fn passes_admit_each_present_record_once_and_in_order(
        topic in Just(Vec::from_iter(0..30_u8)).prop_shuffle(),
        missing in 0..10_usize,
    ) {
        let mut remaining = topic[missing..].to_vec();
        let mut order = PassOrder::new([Vec::from_iter(0..15), Vec::from_iter(15..30)]);
        let mut admitted = Vec::new();

        loop {
            admitted.extend(remaining.extract_if(.., |record| order.admit(record)));
            if !order.complete_pass() {
                break;
            }
        }

        let (first, second): (Vec<u8>, Vec<u8>) = admitted.iter().partition(|record| **record < 15);
        prop_assert!(remaining.is_empty() && first.is_sorted() && second.is_sorted(), "{admitted:?}");
    }
}

/// Two records for each of 500 keys, and room for 100 dead letters. All first records have failed.
fn large_topics() -> (Topics, Vec<Message>) {
    let work = Vec::from_iter((0..1_000).map(|offset| record(&(offset % 500).to_string(), offset)));
    let letters = Vec::from_iter(work[..500].iter().map(|one| failed(one, one.offset)));
    (Topics { work, max_letters: Some(100), ..Topics::default() }, letters)
}

#[test]
fn small_selection_of_a_large_topic_is_checked_completely() {
    let (topics, mut unselected) = large_topics();
    let selected = unselected.split_off(450);

    let topics = Topics { selected, unselected, ..topics };

    assert_eq!(topics.successors(), Vec::from_iter((950..1_000).map(Some)));
    assert_eq!(topics.read().0.letters.letters.len(), 50);
}

#[test]
fn large_selection_is_checked_in_part_and_the_rest_is_unknown() {
    let (topics, selected) = large_topics();

    let counts = Topics { selected, ..topics }.counts();

    assert!((25..=100).contains(&counts.outdated), "{counts:?}");
    assert_eq!(counts.outdated + counts.unknown(), 500);
}

#[test]
fn large_selection_keeps_every_key_that_is_out_of_order() {
    let (topics, _) = large_topics();
    let after_a_test = topics.work[20..].iter().chain(&topics.work[..20]);
    let selected = after_a_test.zip(0..).map(|(record, id)| failed(record, id)).collect();

    let sequences = Topics { selected, ..topics }.read().0.to_sequences(false);

    assert_eq!(sequences.iter().filter(|sequence| !sequence.is_in_topic_order).count(), 20);
}
