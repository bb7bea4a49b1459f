//! Records with keys, and a consumer that keeps the last value of each key. Redrive must never make an older value the last.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use redrive_dead_letter::kafka::record::{NewRecord, Record, RecordHeader};
use redrive_dead_letter::message::Message;
use redrive_replay::selection::schedule::RecoverySchedule;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{ProgressOutcome, StayReason};
use rstest::rstest;
use serde_json::{Value, json};
use tokio::time::sleep;

use super::scenario::{Mode, choose};
use crate::internal_tests::harness::{BrokerFixture, DLQ, MemoryFixture, TestReplay, WORK_QUEUE};
use crate::internal_tests::memory_broker::MemoryBroker;

const KEYS: u32 = 12;
const VERSIONS: u32 = 3;

type Fault = Box<dyn Fn(u32, u32) -> bool + Send>;

struct ConsumerState {
    /// Whether a key's record with this version fails.
    fault: Fault,
    /// The versions that have succeeded, in their order.
    applied: BTreeMap<u32, Vec<u32>>,
}

struct Shop {
    fixture: MemoryFixture,
    state: Arc<Mutex<ConsumerState>>,
}

fn to_message(key: Vec<u8>, value: Vec<u8>, headers: Vec<RecordHeader>) -> Message {
    Record { key: Some(key), value: Some(value), headers, ..Record::default() }.into_message("", "")
}

/// As Spring Kafka writes it. The versions of a key have different causes.
fn to_dead_letter(failed: Message, version: u32) -> Message {
    let offset = failed.origin.kafka().unwrap().position.offset;
    let NewRecord { key, value, mut headers } =
        NewRecord::from_parts(failed.origin, failed.properties, failed.body);
    let error = ["shop.Timeout", "shop.Conflict"][version as usize % 2];
    let added: [(&str, &[u8]); 4] = [
        ("exception-fqcn", error.as_bytes()),
        ("original-topic", WORK_QUEUE.as_bytes()),
        ("original-partition", &[0; 4]),
        ("original-offset", &offset.to_be_bytes()),
    ];
    headers.extend(added.map(|(name, value)| RecordHeader {
        name: format!("kafka_dlt-{name}"),
        value: Some(value.to_vec()),
    }));
    to_message(key.unwrap(), value.unwrap(), headers)
}

fn parse(bytes: &[u8]) -> u32 {
    str::from_utf8(bytes).unwrap().parse().unwrap()
}

async fn consume(broker: MemoryBroker, state: Arc<Mutex<ConsumerState>>, job: Duration) {
    let consumer = broker.open_consumer(WORK_QUEUE).unwrap();
    while let Ok(held) = consumer.receive().await {
        sleep(job).await;
        let key = parse(held.message.origin.ordering_key().unwrap());
        let version = parse(&held.message.body);
        let mut state = state.lock().unwrap();
        match (state.fault)(key, version) {
            true => broker.publish(DLQ, to_dead_letter(held.message.clone(), version)),
            false => state.applied.entry(key).or_default().push(version),
        }
        consumer.acknowledge(&held).unwrap();
    }
}

impl Shop {
    /// Each key has had all its versions, and all have failed.
    async fn after_outage(job: Duration) -> Self {
        let fixture = MemoryFixture::new();
        let broker = &fixture.broker;
        [WORK_QUEUE, DLQ].into_iter().for_each(|queue| broker.keep_records(queue));
        broker.count_offsets(WORK_QUEUE, 1);
        let state =
            Arc::new(Mutex::new(ConsumerState { fault: Box::new(|_, _| true), applied: BTreeMap::new() }));
        tokio::spawn(consume(broker.clone(), state.clone(), job));
        let shop = Self { fixture, state };
        (0..VERSIONS).for_each(|version| (0..KEYS).for_each(|key| shop.produce(key, version)));
        shop.drain().await;
        shop
    }

    fn produce(&self, key: u32, version: u32) {
        let message = to_message(key.to_string().into(), version.to_string().into(), Vec::new());
        self.fixture.broker.publish(WORK_QUEUE, message);
    }

    async fn drain(&self) {
        while !self.fixture.broker.messages(WORK_QUEUE).is_empty() {
            sleep(Duration::from_secs(1)).await;
        }
    }

    fn set_fault(&self, fault: impl Fn(u32, u32) -> bool + Send + 'static) {
        self.state.lock().unwrap().fault = Box::new(fault);
    }

    async fn plan(&self, mode: Mode, changes: Value) -> TestReplay {
        let canary = (mode == Mode::Plain).then(|| json!({"after": "5s", "tries": 2}));
        let mut spec = json!({
            "adaptivePace": mode != Mode::Plain,
            "pace": {"messagesPerSecond": 20},
            "guard": {"requireConsumers": null, "waitForReturns": null, "canary": canary},
            "maxReplaysPerMessage": 100,
            "to": {"queue": {"name": WORK_QUEUE}},
        });
        json_patch::merge(&mut spec, &changes);
        let mut settings = TestReplay::to_settings(&*self.fixture.client(), &self.fixture, &spec);
        if mode == Mode::Recovery {
            let delays = vec![Duration::from_secs(600); 10];
            settings.criteria.recovery =
                Some(RecoverySchedule { delays, others_succeed: false, has_quarantine: false });
        }
        TestReplay::plan_run(self.fixture.client(), settings).await.unwrap()
    }

    async fn replay(&self, mode: Mode, changes: Value) -> ProgressOutcome {
        let outcome = self.plan(mode, changes).await.finish().await;
        self.drain().await;
        println!("{}: {}", outcome.result, outcome.message);
        outcome
    }

    fn applied(&self) -> BTreeMap<u32, Vec<u32>> {
        self.state.lock().unwrap().applied.clone()
    }

    /// A killed worker can repeat records, but the first success of each version must be in order, and the last must stay.
    #[track_caller]
    fn assert_all_applied_in_order(&self) {
        let applied = self.applied();
        assert_eq!(applied.len(), KEYS as usize, "{applied:?}");
        for versions in applied.values() {
            let firsts = (0..VERSIONS).map(|wanted| versions.iter().position(|version| *version == wanted));
            assert!(firsts.clone().all(|first| first.is_some()) && firsts.is_sorted(), "{applied:?}");
            assert_eq!(versions.last(), Some(&(VERSIONS - 1)), "{applied:?}");
        }
    }
}

/// Tests during the outage reorder the dead letters. The seed chooses their sizes, the consumer's speed, and a kill.
#[rstest]
#[tokio::test(start_paused = true)]
async fn keys_end_with_their_newest_value_after_failed_tests(
    #[values(Mode::Plain, Mode::Adaptive, Mode::Recovery)] mode: Mode,
    #[values(1, 2, 3, 4)] seed: u64,
) {
    let shop = Shop::after_outage(Duration::from_millis(choose(seed, "job", &[1, 50, 1_000]))).await;
    for test in 0..choose(seed, "tests", &[1, 2, 3]) {
        shop.replay(Mode::Plain, json!({"select": {"limit": choose(seed, test, &[3, 7, 17])}})).await;
    }
    shop.replay(mode, json!({})).await;
    sleep(Duration::from_secs(700)).await;

    shop.set_fault(|_, _| false);
    shop.replay(mode, json!({"select": {"limit": choose(seed, "limit", &[5, 13, 20])}})).await;
    let rest = shop.plan(mode, json!({})).await;
    rest.kill_at(choose(seed, "kill", &[5, 9, u64::MAX])).await;
    let outcome = rest.finish().await;
    shop.drain().await;

    assert_eq!(outcome.result, ReplayReason::Completed, "{}", outcome.message);
    shop.assert_all_applied_in_order();
}

#[rstest]
#[tokio::test(start_paused = true)]
async fn later_records_wait_while_the_first_of_their_key_fails(
    #[values(Mode::Adaptive, Mode::Recovery)] mode: Mode,
    #[values(1, 3_000)] job: u64,
) {
    let shop = Shop::after_outage(Duration::from_millis(job)).await;
    shop.set_fault(|key, version| key % 4 == 0 && version == 0);

    let outcome = shop.replay(mode, json!({})).await;

    assert!(outcome.message.contains("wait for an earlier record with their key"), "{}", outcome.message);
    let others = (0..KEYS).filter(|key| key % 4 != 0).map(|key| (key, Vec::from_iter(0..VERSIONS)));
    assert_eq!(shop.applied(), others.collect());

    shop.set_fault(|_, _| false);
    if mode == Mode::Recovery {
        let before_the_delay = shop.plan(mode, json!({})).await;
        assert_eq!(before_the_delay.plan.shown.matching, 0);
        sleep(Duration::from_secs(700)).await;
    }
    shop.replay(mode, json!({})).await;
    shop.assert_all_applied_in_order();
}

/// The next worker finds only one record of such a key in the plan.
#[rstest]
#[tokio::test(start_paused = true)]
async fn last_record_of_a_key_waits_for_a_failure_of_an_earlier_worker(
    #[values(Mode::Adaptive, Mode::Recovery)] mode: Mode,
) {
    for step in (1..).step_by(5) {
        let shop = Shop::after_outage(Duration::from_millis(1)).await;
        shop.set_fault(|key, version| key == 0 && version == 1);
        let replay = shop.plan(mode, json!({})).await;

        let was_killed = replay.kill_at(step).await;
        shop.drain().await;
        replay.finish().await;
        shop.drain().await;

        let applied = shop.applied();
        assert_eq!(applied[&0].last(), Some(&0), "after a kill at step {step}: {applied:?}");
        if !was_killed {
            break;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn recovery_waits_for_an_earlier_record_that_is_too_young_for_its_selection() {
    let shop = Shop::after_outage(Duration::from_millis(1)).await;
    let select = json!({"select": {"olderThan": "20m"}});
    sleep(Duration::from_secs(1_300)).await;
    shop.set_fault(|key, version| key == 0 && version == 0);
    shop.replay(Mode::Recovery, select.clone()).await;

    shop.set_fault(|_, _| false);
    for _ in 0..2 {
        sleep(Duration::from_secs(700)).await;
        shop.replay(Mode::Recovery, select.clone()).await;
    }

    shop.assert_all_applied_in_order();
}

#[tokio::test(start_paused = true)]
async fn discard_leaves_records_whose_successor_has_failed_since_the_plan() {
    let shop = Shop::after_outage(Duration::from_secs(60)).await;
    shop.produce(0, 9);
    let discard =
        json!({"select": {"outdated": "Only"}, "to": {"queue": null, "discard": {}}, "guard": null});
    let replay = shop.plan(Mode::Plain, discard).await;
    assert_eq!(replay.plan.shown.matching, i64::from(VERSIONS));
    shop.drain().await;

    replay.finish().await;

    let [stayed] = replay.progress().stayed_because.try_into().unwrap();
    assert_eq!((stayed.reason, stayed.count), (StayReason::Outdated, VERSIONS.into()));
}

#[rstest]
#[tokio::test(start_paused = true)]
async fn record_that_becomes_outdated_during_the_run_stays(
    #[values(Mode::Plain, Mode::Adaptive)] mode: Mode,
) {
    let shop = Shop::after_outage(Duration::from_millis(1)).await;
    shop.set_fault(|_, _| false);
    shop.produce(0, 9);
    let replay =
        shop.plan(mode, json!({"select": {"outdated": "Exclude"}, "pace": {"messagesPerSecond": 1}})).await;
    assert_eq!(replay.plan.shown.matching, i64::from((KEYS - 1) * VERSIONS));

    let outcome = replay
        .finish_while(async {
            replay.wait_for(|progress| progress.replayed > 0).await;
            (1..KEYS).for_each(|key| shop.produce(key, 9));
        })
        .await;
    shop.drain().await;

    let overwritten = shop.applied().into_values().filter(|versions| versions.last() != Some(&9)).count();
    assert!(
        overwritten <= 1,
        "only a record that moves before the next check can overwrite: {:?}",
        shop.applied()
    );
    let progress = replay.progress();
    let [stayed] = progress.stayed_because.try_into().unwrap();
    assert_eq!(
        (stayed.reason, stayed.count),
        (StayReason::Outdated, replay.plan.shown.matching - progress.replayed)
    );
    assert_eq!(outcome.result, ReplayReason::CompletedWithFailures);
}

#[tokio::test(start_paused = true)]
async fn result_counts_the_records_that_became_outdated_after_the_last_check() {
    let shop = Shop::after_outage(Duration::from_millis(1)).await;
    shop.set_fault(|_, _| false);
    let spec = json!({
        "select": {"outdated": "Exclude"},
        "pace": {"messagesPerSecond": 50},
        "guard": {"waitForReturns": "0s"},
    });
    let replay = shop.plan(Mode::Plain, spec).await;

    let outcome = replay
        .finish_while(async {
            for key in 0..KEYS {
                while shop.applied().get(&key).is_none_or(|versions| versions.len() < 2) {
                    sleep(Duration::from_millis(10)).await;
                }
                shop.produce(key, 9);
            }
        })
        .await;
    shop.drain().await;

    let after_newest = |versions: &Vec<u32>| versions.iter().rev().take_while(|one| **one != 9).count();
    let late: usize = shop.applied().values().map(after_newest).sum();
    assert!(late > 0, "{:?}", shop.applied());
    assert_eq!(replay.progress().replayed_outdated, Some(late as i64), "{:?}", shop.applied());
    assert_eq!(outcome.result, ReplayReason::CompletedWithFailures);
    assert!(outcome.message.contains(&format!("{late} became outdated")), "{}", outcome.message);
}

#[rstest]
#[tokio::test(start_paused = true)]
async fn outdated_records_stay_by_default_and_the_replay_is_no_success(
    #[values(Mode::Plain, Mode::Adaptive, Mode::Recovery)] mode: Mode,
) {
    let shop = Shop::after_outage(Duration::from_millis(1)).await;
    shop.set_fault(|_, _| false);
    shop.produce(3, 9);
    let replay = shop.plan(mode, json!({})).await;

    let outcome = replay.finish().await;
    shop.drain().await;

    let expected = (0..KEYS).map(|key| (key, if key == 3 { vec![9] } else { Vec::from_iter(0..VERSIONS) }));
    assert_eq!(shop.applied(), expected.collect());
    let [stayed] = replay.progress().stayed_because.try_into().unwrap();
    assert_eq!((stayed.reason, stayed.count), (StayReason::MayOverwrite, VERSIONS.into()));
    assert_eq!(outcome.result, ReplayReason::CompletedWithFailures);
}

#[rstest]
#[tokio::test(start_paused = true)]
async fn copies_of_a_record_reach_the_consumer_once(
    #[values(Mode::Plain, Mode::Adaptive, Mode::Recovery)] mode: Mode,
) {
    let shop = Shop::after_outage(Duration::from_millis(1)).await;
    shop.set_fault(|_, _| false);
    let broker = &shop.fixture.broker;
    broker.messages(DLQ).into_iter().for_each(|copy| broker.publish(DLQ, copy));

    let outcome = shop.replay(mode, json!({})).await;

    assert_eq!(shop.applied(), (0..KEYS).map(|key| (key, Vec::from_iter(0..VERSIONS))).collect());
    assert_eq!((outcome.result, broker.messages(DLQ).len()), (ReplayReason::Completed, 0));
}
