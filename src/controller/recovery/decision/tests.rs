//! Tables of facts and the step that follows from them.

use std::time::Duration;

use redrive_brokers::interface::BrokerError;
use redrive_replay::recovery::count::RecoveryCount;
use redrive_replay::recovery::traffic::{TrafficSample, TrafficSamples};
use rstest::rstest;
use serde_json::{Value, json};

use super::*;
use crate::controller::consumer_verdicts::LastConsumerCheck;
use crate::controller::dlq_replay::refusal;
use crate::controller::recovery::breaker::prevents_draining;
use crate::controller::recovery::count::CountedDeadLetters;
use crate::controller::recovery::sampling::PipelineSample;
use crate::controller::recovery::state::PipelineRecovery;

const NOW: Timestamp = Timestamp::constant(1_800_000_000, 0);
const TIME: &str = "2027-01-15T08:00:00Z";
const NAME: &str = "orders-recovery-20270115-080000";

fn patched<T: serde::de::DeserializeOwned>(mut object: Value, patch: &Value) -> T {
    json_patch::merge(&mut object, patch);
    serde_json::from_value(object).unwrap()
}

fn pipeline(patch: &Value) -> RetryPipeline {
    let ready = json!({
        "type": "Ready", "status": "True", "reason": "Reconciled", "message": "", "lastTransitionTime": TIME,
        "observedGeneration": 1,
    });
    let object = json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "RetryPipeline",
        "metadata": {"name": "orders", "namespace": "shop", "generation": 1, "uid": "u"},
        "spec": {"broker": {"secretRef": {"name": "s"}}, "source": {"queue": {"name": "q"}}, "recovery": {}},
        "status": {"conditions": [ready]},
    });
    patched(object, patch)
}

/// The state while consumers succeed, after a count of nine messages.
fn after_count(
    pipeline: &RetryPipeline,
    published_per_second: f64,
    count: RecoveryCount,
) -> PipelineRecovery {
    let mut state = PipelineRecovery::new(pipeline, &[], NOW);
    state.timing = RecoveryTiming::default();
    let given_up = [(GiveUpReason::UnknownAge, count.given_up)].into();
    let census = DeadLetterCensus { count, given_up, ..DeadLetterCensus::default() };
    state.on_count(
        Ok(CountedDeadLetters { census, ..CountedDeadLetters::default() }),
        NOW - Duration::from_secs(10),
    );
    for (time, count) in [(NOW - Duration::from_secs(10), 0), (NOW, 50)] {
        let counters =
            TrafficSample { time, delivered: count, acknowledged: count, held: 0, dead_letters: 9 };
        state.on_sample(Ok(Some(PipelineSample { counters, published_per_second, retrying: None })), time);
    }
    state
}

const SEVEN_DUE: RecoveryCount = RecoveryCount { depth: 9, due: 7, given_up: 2, next_due: None };

/// The decision while consumers succeed and seven messages are due.
fn decided(pipeline: &RetryPipeline, replays: &[DlqReplay]) -> (RecoveryStep, Option<RecoveryStatus>) {
    after_count(pipeline, 0.0, SEVEN_DUE).next_step(
        pipeline,
        &Vec::from_iter(replays),
        LastConsumerCheck::Pending,
        NOW,
    )
}

fn describe((step, status): (RecoveryStep, Option<RecoveryStatus>)) -> String {
    let step = format!("{step:?}");
    let status = status.map_or("none".to_owned(), |status| format!("{:?} {}", status.state, status.reason));
    format!("{}: {status}", step.split('(').next().unwrap())
}

/// The replay that the default rule creates, and the pipeline that has announced it, each with a merge patch.
fn recovering(replay: &Value, change: &Value) -> (DlqReplay, RetryPipeline) {
    let (RecoveryStep::Create(created), status) = decided(&pipeline(&json!({})), &[]) else {
        panic!("no replay")
    };
    let announced = json!(pipeline(&json!({"status": {"recovery": status}})));
    (patched(json!(created), replay), patched(announced, change))
}

fn admitted() -> Value {
    json!({"status": {"admission": {"by": "Recovery", "time": TIME}}})
}

fn automatic_in_phase(phase: &str) -> DlqReplay {
    let condition = json!({"type": "Succeeded", "status": "Unknown", "reason": phase, "message": "", "lastTransitionTime": TIME});
    recovering(&patched(admitted(), &json!({"status": {"conditions": [condition]}})), &json!({})).0
}

fn ended() -> Value {
    json!({"status": {"summary": {
        "result": "Completed", "message": "", "finished": TIME, "matched": 0, "replayed": 0, "failed": 0, "skipped": 0,
        "duplicatesPossible": 0,
    }}})
}

fn of_user(patch: &Value) -> DlqReplay {
    patched(json!(DlqReplay::new("mine", redrive_resources::DlqReplaySpec::default())), patch)
}

#[rstest]
#[case::due(json!({}), "Create: Replaying MessagesDue")]
#[case::no_rule(json!({"spec": {"recovery": null}}), "StandBack: none")]
#[case::suspended(json!({"spec": {"suspend": true}}), "StandBack: Blocked Suspended")]
#[case::edited(json!({"metadata": {"generation": 2}}), "StandBack: Blocked PipelineNotReady")]
#[case::forced(json!({"spec": {"recovery": {"circuitBreaker": {"mode": "ForceOpen"}}}}), "StandBack: Blocked ForcedOpen")]
#[case::no_cel(json!({"spec": {"recovery": {"select": {"expression": "a b"}}}}), "StandBack: Blocked InvalidRule")]
#[case::two_ages(json!({"spec": {"recovery": {"includeUnknownAge": true, "select": {"newerThan": "1h"}}}}), "StandBack: Blocked InvalidRule")]
#[case::empty_filter(json!({"spec": {"recovery": {"select": {"causes": []}}}}), "StandBack: Blocked InvalidRule")]
fn a_replay_is_created_only_for_a_valid_rule_of_a_ready_pipeline(
    #[case] change: Value,
    #[case] expected: &str,
) {
    assert_eq!(describe(decided(&pipeline(&change), &[])), expected);
}

#[rstest]
#[case::unchanged(json!({}), "Wait: Replaying MessagesDue")]
#[case::breaker_added(json!({"spec": {"recovery": {"circuitBreaker": {}}}}), "Wait: Replaying MessagesDue")]
#[case::suspended(json!({"spec": {"suspend": true}}), "Wait: Blocked Suspended")]
#[case::edited(json!({"spec": {"recovery": {"delays": ["1h"]}}}), "Cancel: Replaying MessagesDue")]
#[case::removed(json!({"spec": {"recovery": null}}), "Cancel: Replaying MessagesDue")]
#[case::forced(json!({"spec": {"recovery": {"circuitBreaker": {"mode": "ForceOpen"}}}}), "Cancel: Replaying MessagesDue")]
fn running_replay_is_cancelled_if_its_rule_changes(#[case] change: Value, #[case] expected: &str) {
    let (replay, pipeline) = recovering(&admitted(), &change);
    assert_eq!(describe(decided(&pipeline, &[replay])), expected);
}

#[test]
fn a_replay_of_a_user_has_priority_until_it_ends() {
    let (automatic, pipeline) = recovering(&admitted(), &json!({}));
    let paused: DlqReplay = patched(json!(of_user(&admitted())), &json!({"spec": {"suspend": true}}));
    assert_eq!(decided(&pipeline, &[automatic, paused.clone()]).0, RecoveryStep::Cancel(NAME.to_owned()));
    assert_eq!(describe(decided(&pipeline, &[paused])), "StandBack: Blocked ManualReplay");
    assert_eq!(describe(decided(&pipeline, &[of_user(&ended())])), "Create: Replaying MessagesDue");
}

#[test]
fn first_read_reports_its_error_immediately_and_an_empty_dlq_is_watched_anyway() {
    let pipeline = pipeline(&json!({}));
    let mut state = PipelineRecovery::new(&pipeline, &[], NOW);
    let empty =
        PipelineSample { counters: TrafficSample::default(), published_per_second: 0.0, retrying: None };
    state.on_sample(Ok(Some(empty)), NOW);
    assert!(state.begin_count(NOW).is_some());
    let error =
        BrokerError::Unreachable { address: "mq".to_owned(), why: "connection refused", source: None };
    state.on_count(Err(error.into()), NOW);
    let status = state.next_step(&pipeline, &[], LastConsumerCheck::Pending, NOW).1.unwrap();
    assert_eq!(status.reason, UNREADABLE);
    assert_eq!(status.undated.unwrap().count, 0);
}

#[test]
fn replay_of_a_shared_dlq_blocks_recovery_with_the_name_of_its_pipeline() {
    let (_, pipeline) = recovering(&admitted(), &json!({}));
    let mut manual = of_user(&admitted());
    manual.spec.pipeline_ref.name = "mails".to_owned();
    let message = decided(&pipeline, &[manual]).1.unwrap().message;
    assert!(message.contains("of the pipeline mails reads the same DLQ"), "{message}");
}

#[rstest]
#[case::being_planned(json!({}), false, false)]
#[case::dry_run(json!({"dryRun": true}), true, false)]
#[case::unstarted(json!({"suspend": true}), true, false)]
#[case::scheduled(json!({"notBefore": "2030-01-01T00:00:00Z"}), true, false)]
#[case::ready_to_start(json!({}), true, true)]
fn automatic_replay_yields_only_to_a_replay_that_can_start(
    #[case] spec: Value,
    #[case] has_plan: bool,
    #[case] yields: bool,
) {
    let (automatic, pipeline) = recovering(&admitted(), &json!({}));
    let plan = has_plan.then(|| json!({"hash": "h", "made": TIME, "inSource": 1, "matching": 1, "routeCount": 1, "collidingIds": 0}));
    let phase = json!({"type": "Succeeded", "status": "Unknown", "reason": "Scheduled", "message": "", "lastTransitionTime": TIME});
    let manual = of_user(&json!({"spec": spec, "status": {"plan": plan, "conditions": [phase]}}));
    assert_eq!(decided(&pipeline, &[automatic, manual]).0 != RecoveryStep::Wait, yields);
}

#[rstest]
#[case::replay(json!({}), false)]
#[case::discard(json!({"to": {"discard": {}}}), true)]
#[case::edit(json!({"to": {"edited": {"removeHeaders": ["a"]}}}), true)]
#[case::unstarted(json!({"to": {"discard": {}}, "suspend": true}), false)]
#[case::of_another_queue(json!({"to": {"discard": {}}, "from": {"parkingLot": {}}}), false)]
fn recovery_waits_for_the_approval_of_a_discard_or_an_edit_without_an_exact_plan(
    #[case] spec: Value,
    #[case] waits: bool,
) {
    let (_, pipeline) = recovering(&admitted(), &json!({}));
    let phase = json!({"type": "Succeeded", "status": "Unknown", "reason": "AwaitingApproval", "message": "", "lastTransitionTime": TIME});
    let manual = of_user(&json!({"spec": spec, "status": {"conditions": [phase]}}));
    assert_eq!(decided(&pipeline, &[manual]).0 == RecoveryStep::StandBack, waits);
}

#[rstest]
#[case::usual_traffic(json!({}), 40)]
#[case::pace(json!({"recovery": {"pace": {"messagesPerSecond": 3}}}), 3)]
#[case::max_rate(json!({"replayPolicy": {"maxRate": 25}}), 25)]
fn rate_limit_follows_the_traffic_within_the_configured_limits(#[case] spec: Value, #[case] expected: i32) {
    let pipeline = pipeline(&json!({"spec": spec}));
    let decision =
        after_count(&pipeline, 20.0, SEVEN_DUE).next_step(&pipeline, &[], LastConsumerCheck::Pending, NOW);
    let (RecoveryStep::Create(replay), Some(status)) = decision else { panic!("no replay") };
    assert_eq!((replay.spec.rate(), status.rate_limit), (Some(expected), Some(expected)));
}

#[rstest]
#[case::default_limit(json!({}), json!({}), 3)]
#[case::same_pace(json!({"messagesPerSecond": 50, "ramp": {"from": 5, "factor": 2, "every": "1s"}}), json!({"pace": 50}), 3)]
#[case::lowered_pace(json!({"messagesPerSecond": 40}), json!({"pace": 50}), 3)]
#[case::raised_pace(json!({"messagesPerSecond": 60}), json!({"pace": 50}), 60)]
#[case::expired(json!({}), json!({"until": TIME}), 10)]
fn overload_limits_replays_until_it_expires_or_the_pace_is_raised(
    #[case] pace: Value,
    #[case] change: Value,
    #[case] expected: i32,
) {
    let overload: Value = patched(json!({"rate": 6, "limit": 3, "until": "2030-01-01T00:00:00Z"}), &change);
    let status = json!({"state": "Idle", "reason": "", "message": "", "overload": overload});
    let mut pipeline =
        pipeline(&json!({"spec": {"recovery": {"pace": pace}}, "status": {"recovery": status}}));
    let (RecoveryStep::Create(replay), status) = decided(&pipeline, &[]) else { panic!("no replay") };
    pipeline.status.as_mut().unwrap().recovery = status;
    assert_eq!(replay.spec.rate(), Some(expected));
    assert!(replay.follows_rule(&pipeline) && replay.to_settings(&pipeline).is_ok());
}

#[test]
fn slow_read_is_repeated_later_without_a_budget() {
    let mut traffic = TrafficSamples::default();
    let mut timing = RecoveryTiming::default();
    timing.restart(true, NOW);
    timing.on_count(SEVEN_DUE, Duration::from_secs(4), NOW);
    for time in [NOW - Duration::from_secs(10), NOW] {
        traffic.add(TrafficSample { time, dead_letters: 9, ..TrafficSample::default() });
    }
    timing.observe(&traffic);
    for (has_budget, pause) in [(false, 200), (true, 10)] {
        timing.set_budget(has_budget);
        assert_eq!(
            timing.decide(Duration::from_secs(300), NOW),
            RecoveryAction::Wait(NOW + Duration::from_secs(pause))
        );
    }
}

#[rstest]
#[case::announced(json!({}), true)]
#[case::suspended(json!({"spec": {"suspend": true}}), true)]
#[case::another_name(json!({"metadata": {"name": "forged"}}), false)]
#[case::faster(json!({"spec": {"pace": {"messagesPerSecond": 11}}}), false)]
#[case::unguarded(json!({"spec": {"guard": null}}), false)]
#[case::elsewhere(json!({"spec": {"to": {"parkingLot": {}}}}), false)]
#[case::without_delays(json!({"spec": {"recovery": {"delays": ["1ms"]}}}), false)]
fn only_the_announced_replay_needs_no_approval(#[case] change: Value, #[case] is_accepted: bool) {
    let (replay, pipeline) = recovering(&change, &json!({}));
    assert_eq!(refusal::recovery(&replay, &pipeline).is_none(), is_accepted);
}

#[rstest]
#[case::ready(json!({}), vec![], false)]
#[case::edited(json!({"metadata": {"generation": 2}}), vec![], false)]
#[case::invalid(json!({"spec": {"recovery": {"select": {"causes": []}}}}), vec![], true)]
#[case::planning(json!({}), vec![of_user(&json!({}))], false)]
#[case::started(json!({}), vec![of_user(&admitted())], true)]
#[case::moving(json!({}), vec![automatic_in_phase("Running")], false)]
#[case::testing(json!({}), vec![automatic_in_phase("Canary")], false)]
#[case::worker_can_not_start(json!({}), vec![automatic_in_phase("Paused")], true)]
fn breaker_is_kept_closed_only_by_a_lasting_block(
    #[case] change: Value,
    #[case] replays: Vec<DlqReplay>,
    #[case] expected: bool,
) {
    let pipeline = pipeline(&change);
    let status = decided(&pipeline, &replays).1.unwrap();
    assert_eq!(prevents_draining(&pipeline, &status, &Vec::from_iter(&replays)), expected);
}

#[rstest]
#[case::current(9, NOW + Duration::from_millis(1), Some(0))]
#[case::new_dead_letter(8, NOW + Duration::from_millis(1), None)]
#[case::delay_has_passed(9, NOW, None)]
fn due_is_absent_if_the_count_is_outdated(
    #[case] depth: u64,
    #[case] next_due: Timestamp,
    #[case] expected: Option<i64>,
) {
    let pipeline = pipeline(&json!({}));
    let mut state =
        after_count(&pipeline, 0.0, RecoveryCount { depth, due: 0, given_up: 0, next_due: Some(next_due) });
    assert_eq!(state.next_step(&pipeline, &[], LastConsumerCheck::Pending, NOW).1.unwrap().due, expected);
}

#[test]
fn a_copy_of_an_earlier_replay_is_not_announced_again() {
    let (copy, pipeline) =
        recovering(&json!({}), &json!({"status": {"recovery": {"state": "Idle", "validUntil": null}}}));
    assert!(refusal::recovery(&copy, &pipeline).is_some());
    assert_eq!(decided(&pipeline, &[copy]).1.as_ref(), pipeline.recovery_status());
}

#[test]
fn acknowledgements_prove_no_success_in_mode_application() {
    for (mode, others_succeed) in [("Broker", true), ("Application", false)] {
        let (step, _) = decided(&pipeline(&json!({"spec": {"retry": {"mode": mode}}})), &[]);
        let RecoveryStep::Create(replay) = step else { panic!("{step:?}") };
        assert_eq!(replay.spec.recovery.unwrap().others_succeed, others_succeed);
    }
}

#[test]
fn quarantined_messages_count_as_given_up() {
    let queue = json!({"role": "Quarantine", "name": "q.dlq.quarantine.replay-limit", "ready": 3});
    let status = decided(&pipeline(&json!({"status": {"queues": [queue]}})), &[]).1.unwrap();
    assert_eq!((status.due, status.given_up), (Some(7), Some(5)));
}

#[test]
fn only_the_last_ten_replays_are_kept() {
    let finished = |number: usize| {
        let mut patch = ended();
        patch["metadata"] = json!({"name": format!("r{number}"), "creationTimestamp": format!("2027-01-01T00:00:{number:02}Z")});
        recovering(&patch, &json!({})).0
    };
    let replays: Vec<DlqReplay> = (0..11).rev().map(finished).chain([of_user(&ended())]).collect();
    let replays: Vec<&DlqReplay> = replays.iter().collect();
    assert_eq!(delete_oldest(&replays), RecoveryStep::Delete("r0".to_owned()));
    assert_eq!(delete_oldest(&replays[1..]), RecoveryStep::Wait);
}

#[test]
fn the_longest_pipeline_name_gives_a_valid_name() {
    let (step, _) = decided(&pipeline(&json!({"metadata": {"name": "a".repeat(63)}})), &[]);
    assert!(matches!(step, RecoveryStep::Create(replay) if replay.name_any().len() == 63));
    assert_ne!(name_prefix(&"a".repeat(63)), name_prefix(&"a".repeat(62)));
}

#[test]
fn a_replay_that_can_not_start_is_cancelled() {
    let (replay, pipeline) = recovering(&json!({}), &json!({"spec": {"suspend": true}}));
    assert_eq!(decided(&pipeline, &[replay]).0, RecoveryStep::Cancel(NAME.to_owned()));
}
