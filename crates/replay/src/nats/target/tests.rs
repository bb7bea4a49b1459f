use redrive_dead_letter::nats::outgoing::OutgoingSubjects;
use redrive_topology::finding::Severity;
use rstest::rstest;
use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::*;
use crate::exits::{ExitKind, TargetPermit};

fn patched<T: DeserializeOwned>(mut config: Value, patch: Value) -> T {
    json_patch::merge(&mut config, &patch);
    serde_json::from_value(config).unwrap()
}

fn stream(config: Value) -> StreamInfo {
    StreamInfo { config: patched(json!({"name": "S", "subjects": ["o.>"]}), config), ..StreamInfo::default() }
}

fn consumer(name: &str, config: Value) -> ConsumerInfo {
    let usual = json!({"ack_policy": "explicit", "max_deliver": 3, "ack_wait": 10});
    ConsumerInfo { name: name.to_owned(), config: patched(usual, config), ..ConsumerInfo::default() }
}

struct Replay {
    target: ConsumerTarget,
    query: ExitQuery,
    request: ConsumerRequest,
    subjects: OutgoingSubjects,
}

impl Replay {
    /// Of one message on `o.a`, which takes 100 bytes in its stream.
    fn new(stream_config: Value, consumer_config: Value) -> Self {
        let context = StreamContext {
            application_dlq: None,
            replay_subject: None,
            max_payload: 1_000,
            others: Ok(Vec::new()),
            has_recent_stream: false,
            recent_room: None,
            uncollected: Ok(0),
            blocked_advisories: 0,
            offline_stream: None,
            settled_sequence: None,
        };
        let target = ConsumerTarget {
            name: ConsumerName::from_queue("S/c").unwrap(),
            stream: stream(stream_config),
            consumer: consumer("c", consumer_config),
            subject_counts: None,
            context: Arc::new(context),
        };
        let mut subjects = OutgoingSubjects::default();
        subjects.add("o.a", 63);
        Self { target, query: ExitQuery::for_storage("S.c"), request: ConsumerRequest::default(), subjects }
    }

    fn with_others(consumers: &[ConsumerInfo], streams: &[StreamInfo]) -> Self {
        let mut replay = Self::new(json!({}), json!({}));
        replay.context().others = Ok(list_other_receivers(&replay.target.name, consumers, streams));
        replay
    }

    fn context(&mut self) -> &mut StreamContext {
        Arc::make_mut(&mut self.target.context)
    }

    fn problems(&self) -> String {
        let findings = self.target.findings(&self.query, self.request, &self.subjects);
        let problems = findings.iter().filter(|finding| finding.severity != Severity::Info);
        Vec::from_iter(problems.map(|finding| format!("{:?} {}", finding.severity, finding.code))).join(", ")
    }
}

#[rstest]
#[case(json!({"allow_rollup_hdrs": true, "allow_msg_ttl": true, "allow_atomic": true, "compression": "s2"}), "")]
#[case(json!({"future": {"limit": -1, "on": false}, "sources": [{"name": "T"}]}), "")]
#[case(json!({"future": {"limit": 5}}), "Error TargetUnsupported")]
#[case(json!({"sealed": true}), "Error TargetSealed")]
#[case(json!({"mirror": {"name": "T"}}), "Error TargetIsMirror")]
#[case(json!({"no_ack": true}), "Error TargetUnconfirmed")]
#[case(json!({"allow_msg_counter": true}), "Error TargetCounts")]
#[case(json!({"max_msgs_per_subject": 9}), "Warning TargetDropsHead")]
#[case(json!({"max_msgs_per_subject": 1, "discard": "new", "discard_new_per_subject": true}), "")]
#[case(json!({"subject_transform": {"src": ">", "dest": "x.>"}}), "Error TargetTransforms")]
#[case(json!({"subject_transform": {"src": "o.b", "dest": "x"}}), "")]
#[case(json!({"subject_transform": {"src": "*.*", "dest": "o.{{wildcard(2)}}"}}), "")]
#[case(json!({"subject_transform": {"src": "o.*", "dest": "o.{{left(1,1)}}"}}), "Error TargetTransforms")]
#[case(json!({"subjects": ["o.b"]}), "Error TargetUnroutable")]
#[case(json!({"republish": {"dest": "x.>"}}), "Error TargetFanout")]
#[case(json!({"republish": {"src": "o.b", "dest": "x"}}), "")]
#[case(json!({"max_age": 60_000_000_000_u64}), "Error TargetExpires")]
#[case(json!({"max_age": 3_600_000_000_000_u64}), "")]
#[case(json!({"retention": "interest"}), "Warning FailuresDropped")]
#[case(json!({"storage": "memory"}), "Warning TargetTemporary")]
#[case(json!({"persist_mode": "async"}), "Warning TargetTemporary")]
#[case(json!({"max_msg_size": 62}), "Warning MessagesTooLarge")]
fn stream_permits_a_replay_only_with_safe_settings(#[case] config: Value, #[case] wanted: &str) {
    assert_eq!(Replay::new(config, json!({})).problems(), wanted);
}

#[rstest]
#[case("x.>", "x.o.r", "x.o.a", "")]
#[case("x.>", "o.r", "x.o.a", "Error TargetUnroutable")]
#[case("x.>", "x.o.r", "x.*.r", "Error TargetFanout")]
#[case("{{random(2)}}.>", ">", "x.o.a", "Error TargetTransforms")]
fn replay_subject_is_checked_as_the_stream_stores_it(
    #[case] dest: &str,
    #[case] own_filter: &str,
    #[case] other_filter: &str,
    #[case] wanted: &str,
) {
    let transform = json!({"subject_transform": {"src": ">", "dest": dest}});
    let mut replay = Replay::new(transform, json!({"filter_subject": own_filter}));
    let other = consumer("d", json!({"filter_subject": other_filter}));
    replay.context().others = Ok(list_other_receivers(&replay.target.name, &[other], &[]));
    replay.context().replay_subject = Some("o.r".to_owned());
    assert_eq!(replay.problems(), wanted);
}

#[rstest]
#[case(json!({"filter_subjects": ["o.b", "*.a"]}), "")]
#[case(json!({"filter_subject": "o.b"}), "Error TargetUnroutable")]
#[case(json!({"opt_start_seq": 2}), "Error TargetUnroutable")]
#[case(json!({"ack_policy": "all"}), "Error TargetAckPolicy")]
#[case(json!({"inactive_threshold": 5}), "Warning TargetTemporary")]
#[case(json!({"max_deliver": -1}), "Warning UnlimitedDeliveries")]
fn consumer_must_receive_and_acknowledge_each_message(#[case] config: Value, #[case] wanted: &str) {
    assert_eq!(Replay::new(json!({}), config).problems(), wanted);
}

#[rstest]
#[case(json!({"retention": "interest"}), "Warning FailuresDropped")]
#[case(json!({"retention": "workqueue"}), "Warning FailuresDropped")]
#[case(json!({"retention": "workqueue", "republish": {"src": ">", "dest": "redrive.recent.S.>"}}), "")]
fn keep_terminated_counts_only_if_it_gets_the_messages(#[case] config: Value, #[case] wanted: &str) {
    let mut replay = Replay::new(config, json!({}));
    replay.context().has_recent_stream = true;
    assert_eq!(replay.problems(), wanted);
}

#[rstest]
#[case(json!({}), json!({}), true)]
#[case(json!({"filter_subject": "o.*"}), json!({}), true)]
#[case(json!({"filter_subject": "o.b"}), json!({"mirror": {"name": "S"}}), true)]
#[case(json!({"filter_subject": "o.b"}), json!({"sources": [{"name": "S", "filter_subject": "o.b"}]}), false)]
fn other_receiver_needs_allow_fanout(
    #[case] other: Value,
    #[case] follower: Value,
    #[case] is_reached: bool,
) {
    let mut replay =
        Replay::with_others(&[consumer("c", json!({})), consumer("d", other)], &[stream(follower)]);
    assert_eq!(replay.problems(), if is_reached { "Error TargetFanout" } else { "" });
    replay.request.allows_fanout = true;
    assert_eq!(replay.problems(), "");
}

#[test]
fn fanout_is_found_among_any_number_of_subjects() {
    let mut replay = Replay::with_others(&[consumer("d", json!({"filter_subject": "o.*.paid"}))], &[]);
    for number in 0..2_000 {
        replay.subjects.add(&format!("o.{number}.created"), 1);
    }
    assert_eq!(replay.problems(), "");
    assert!(replay.subjects.add("o.1.paid", 1));
    assert_eq!(replay.problems(), "Error TargetFanout");
}

#[rstest]
#[case("o.replay.c", "")]
#[case("o.replay", "Error TargetFanout")]
#[case("replay", "Error TargetUnroutable")]
fn replay_subject_is_checked_instead_of_the_original(#[case] subject: &str, #[case] wanted: &str) {
    let mut replay = Replay::with_others(&[consumer("d", json!({"filter_subject": "o.*"}))], &[]);
    replay.context().replay_subject = Some(subject.to_owned());
    assert_eq!(replay.problems(), wanted);
}

#[rstest]
fn replay_leaves_a_fifth_of_each_limit_to_producers(
    #[values(
        json!({"max_msgs": 10}),
        json!({"max_bytes": 1_000}),
        json!({"max_msgs": 10, "discard": "new"}),
        json!({"max_msgs": 99, "max_msgs_per_subject": 10})
    )]
    config: Value,
) {
    let mut replay = Replay::new(config, json!({}));
    let permit = |replay: &Replay| replay.target.room_permit(&replay.query, &replay.subjects);
    assert_eq!(permit(&replay), TargetPermit::Allows(8));
    replay.target.stream.state.messages = 8;
    replay.target.stream.state.bytes = 701;
    assert!(matches!(permit(&replay), TargetPermit::Wait(_)));
    assert_eq!(replay.problems(), "Error TargetFull");
    replay.query.accepted.insert(ExitKind::Overflow);
    assert_eq!(permit(&replay), TargetPermit::Allows(u64::MAX));
}

#[rstest]
#[case(json!({"subjects": ["o.>", "p"]}), json!({"filter_subject": "o.>"}), 0)]
#[case(json!({"subjects": ["o.*"]}), json!({}), 1)]
#[case(json!({}), json!({"filter_subject": "o.*"}), 1)]
fn only_narrowed_subjects_pause_a_run(#[case] stream: Value, #[case] consumer: Value, #[case] exits: usize) {
    let first = Replay::new(json!({}), json!({}));
    assert_eq!(Replay::new(stream, consumer).target.list_changes(&first.target, &first.query).len(), exits);
}

#[rstest]
#[case(json!({}), Some(30))]
#[case(json!({"backoff": [1, 4]}), Some(9))]
#[case(json!({"max_deliver": i64::MAX}), Some(i64::MAX.unsigned_abs()))]
#[case(json!({"max_deliver": -1}), None)]
fn failure_time_covers_every_delivery(#[case] config: Value, #[case] nanos: Option<u64>) {
    assert_eq!(Replay::new(json!({}), config).target.failure_time(), nanos.map(Duration::from_nanos));
}

#[rstest]
#[case(json!({}), json!({"max_deliver": -1}))]
#[case(json!({"retention": "interest"}), json!({}))]
fn adaptive_pace_is_refused_if_failures_stay_unseen(#[case] stream: Value, #[case] consumer: Value) {
    let mut replay = Replay::new(stream, consumer);
    replay.query.accepted.insert(ExitKind::Rejection);
    replay.request.is_adaptive = true;
    assert!(replay.problems().ends_with("Error ReturnsUnseen"));
}

#[test]
fn client_that_holds_messages_counts_only_while_it_makes_progress() {
    let mut earlier = Replay::new(json!({}), json!({})).target;
    earlier.consumer.num_ack_pending = 5;
    let mut now = earlier.clone();
    assert!(!now.has_client(&earlier));
    now.consumer.num_ack_pending = 4;
    assert!(now.has_client(&earlier));
}

#[test]
fn replay_is_refused_while_failures_are_not_collected() {
    let mut replay = Replay::new(json!({}), json!({}));
    replay.context().uncollected = Err(StreamContextError::Drifted { stream: "REDRIVE_DLQ_S_c".to_owned() });
    assert_eq!(replay.problems(), "Error FailuresDropped");
}

#[rstest]
#[case::other_subject_is_full("o.other", 10, "Warning TargetDropsHead")]
#[case::own_subject_has_room("o.a", 5, "Warning TargetDropsHead")]
#[case::own_subject_is_full("o.a", 8, "Error TargetFull")]
fn limit_per_subject_counts_only_the_subjects_of_the_run(
    #[case] subject: &str,
    #[case] stored: u64,
    #[case] wanted: &str,
) {
    let mut replay = Replay::new(json!({"max_msgs_per_subject": 10}), json!({}));
    replay.target.stream.state.messages = stored;
    replay.target.subject_counts = Some([(subject.to_owned(), stored)].into());
    for number in 0..50 {
        replay.subjects.add(&format!("o.{number}"), 1);
    }
    assert_eq!(replay.problems(), wanted);
}

#[rstest]
#[case::selected(true, 0)]
#[case::lost_earlier(false, 1)]
fn work_queue_is_refused_once_its_consumer_is_known_to_terminate(
    #[case] is_selected: bool,
    #[case] lost: u64,
) {
    let mut replay = Replay::new(json!({"retention": "workqueue"}), json!({}));
    replay.subjects.has_terminated = is_selected;
    replay.context().uncollected = Ok(lost);
    assert_eq!(replay.problems(), "Error FailuresDropped");
}

#[rstest]
#[case::idle(0, 0, 80)]
#[case::behind(50, 450, 30)]
#[case::stopped(100, 0, 0)]
fn full_stream_has_room_where_all_consumers_have_finished(
    #[case] pending: u64,
    #[case] floor: u64,
    #[case] room: u64,
) {
    let mut replay = Replay::new(json!({"max_msgs": 100}), json!({}));
    replay.target.stream.state = patched(json!({}), json!({"messages": 100, "last_seq": 500}));
    let other = patched(json!({}), json!({"num_pending": pending, "ack_floor": {"stream_seq": floor}}));
    replay.context().settled_sequence = find_settled_sequence(&replay.target.stream, &[other], &[]);

    let permit = replay.target.room_permit(&replay.query, &replay.subjects);

    assert_eq!(if let TargetPermit::Allows(count) = permit { count } else { 0 }, room);
}

#[test]
fn offline_stream_hides_no_known_receiver() {
    let mut replay = Replay::with_others(&[consumer("d", json!({}))], &[]);
    replay.context().offline_stream = Some("T".to_owned());
    assert_eq!(replay.problems(), "Error TargetFanout, Warning StreamOffline");
}

#[rstest]
#[case::collected(0, 0, "")]
#[case::room(5, 10_000, "")]
#[case::full(5, 100, "Error FailuresDropped")]
fn replay_pushes_no_waiting_failure_out_of_the_recent_messages(
    #[case] waiting: u64,
    #[case] free: u64,
    #[case] wanted: &str,
) {
    let mut replay = Replay::new(json!({}), json!({}));
    replay.context().blocked_advisories = waiting;
    replay.context().recent_room = Some(free);
    assert_eq!(replay.problems(), wanted);
}

#[test]
fn small_settled_messages_make_no_room_beside_large_pending_ones() {
    let mut replay = Replay::new(json!({"max_bytes": 10_000}), json!({}));
    replay.target.stream.state = patched(json!({}), json!({"messages": 30, "bytes": 10_000, "last_seq": 30}));
    replay.context().settled_sequence = Some(21);
    assert_eq!(replay.problems(), "Error TargetFull");
}

#[rstest]
#[case::all_compared(100_000, false, "")]
#[case::too_many(100_001, false, "Warning FailuresDropped")]
#[case::repeated(100_001, true, "Error FailuresDropped")]
fn ids_count_as_distinct_only_if_all_were_compared(
    #[case] count: u64,
    #[case] repeats_first: bool,
    #[case] problems: &str,
) {
    let mut replay = Replay::new(json!({}), json!({}));
    replay.context().application_dlq = Some(ApplicationDlq { stream: stream(json!({})), largest_subject: 0 });
    for sequence in 0..count {
        replay.subjects.ids.add(sequence, sequence);
    }
    if repeats_first {
        replay.subjects.ids.add(0_u64, count);
    }
    assert_eq!(replay.problems(), problems);
}
