//! A replay without a cluster of a DLQ that many work queues share.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use redrive_dead_letter::message::{Message, Outgoing};
use redrive_resources::conditions::ReplayReason;
use serde_json::{Value, json};
use tokio_util::task::AbortOnDropHandle;

use crate::internal_tests::harness::{
    DLQ, EndedPart, TestDirectReplay, number_of, numbers_of, order, wait_until,
};
use crate::internal_tests::memory_broker::{ConsumerVerdict, MemoryBroker};

const WORK_QUEUES: u32 = 20;
const EACH: u32 = 40;
const MESSAGES: u32 = WORK_QUEUES * EACH;

/// The work queue that a test disturbs.
const ODD_ONE: u32 = 7;

fn work_queue(number: u32) -> String {
    format!("work-{}", number % WORK_QUEUES)
}

fn orders_of(index: u32) -> Vec<u32> {
    (0..MESSAGES).filter(|number| number % WORK_QUEUES == index).collect()
}

/// The dead letters of the work queues alternate, and each work queue has a consumer.
struct SharedQueue {
    broker: MemoryBroker,
    consumers: Vec<AbortOnDropHandle<()>>,
    /// The orders that each consumer has received.
    received: Arc<Mutex<BTreeMap<u32, Vec<u32>>>>,
}

impl SharedQueue {
    fn new(fails: fn(u32) -> bool) -> Self {
        let mut shared =
            Self { broker: MemoryBroker::default(), consumers: Vec::new(), received: Arc::default() };
        shared.broker.declare(DLQ, None);
        for index in 0..WORK_QUEUES {
            shared.broker.declare(&work_queue(index), Some(DLQ));
            let received = shared.received.clone();
            shared.consumers.push(shared.broker.consume(&work_queue(index), move |message| {
                received.lock().unwrap().entry(index).or_default().push(number_of(message));
                if fails(number_of(message)) { ConsumerVerdict::Reject } else { ConsumerVerdict::Acknowledge }
            }));
        }
        (0..MESSAGES).for_each(|number| shared.dead_letter(number));
        shared
    }

    fn dead_letter(&self, number: u32) {
        let Message { origin, exchange, properties, body, .. } = order(number);
        let message = Outgoing { origin, exchange, routing_key: work_queue(number), properties, body };
        self.broker.dead_letter(&work_queue(number), message);
    }

    async fn plan(&self, mut spec: Value) -> TestDirectReplay {
        spec["pace"] = json!({"messagesPerSecond": 100});
        spec["guard"] = json!({"requireConsumers": true, "waitForReturns": "10s"});
        TestDirectReplay::plan(Arc::new(self.broker.clone()), "", &spec).await
    }

    fn received_by(&self, index: u32) -> Vec<u32> {
        self.received.lock().unwrap().get(&index).cloned().unwrap_or_default()
    }

    async fn wait_for_some_moves(&self) {
        wait_until("messages move", async || self.received_by(ODD_ONE).len() >= 5).await;
    }

    /// How often the whole DLQ was read, rounded up.
    fn reads(&self) -> u64 {
        self.broker.deliveries(DLQ).div_ceil(MESSAGES.into())
    }

    /// Each part's count, archive and audit records match what its consumer has received.
    fn assert_accounted(&self, parts: &BTreeMap<String, EndedPart>) {
        for index in 0..WORK_QUEUES {
            let part = &parts[&work_queue(index)];
            let mut moved = self.received_by(index);
            moved.extend(numbers_of(&self.broker.messages(&work_queue(index))));
            assert_eq!(part.summary.replayed, moved.len() as i64, "{:?}", part.summary);
            assert_eq!(part.summary.disappeared, None, "{:?}", part.summary);
            assert_eq!(part.archived, moved);
            assert_eq!(part.audited, moved);
        }
    }

    fn assert_completed(&self, parts: &BTreeMap<String, EndedPart>, except: Option<u32>) {
        self.assert_accounted(parts);
        for index in (0..WORK_QUEUES).filter(|index| Some(*index) != except) {
            let summary = &parts[&work_queue(index)].summary;
            assert_eq!(summary.result, ReplayReason::Completed, "{summary:?}");
            assert_eq!(self.received_by(index), orders_of(index));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn twenty_work_queues_get_their_own_messages_in_two_reads() {
    let shared = SharedQueue::new(|_| false);

    let parts = shared.plan(json!({})).await.run().await;

    shared.assert_completed(&parts, None);
    assert_eq!(shared.reads(), 2);
}

#[tokio::test(start_paused = true)]
async fn plan_leaves_no_file_before_the_user_consents() {
    let replay = SharedQueue::new(|_| false).plan(json!({})).await;

    assert_eq!(std::fs::read_dir(&replay.directory).unwrap().count(), 0);
}

#[tokio::test(start_paused = true)]
async fn limit_applies_to_the_sum_and_the_rest_is_counted_in_shared_reads() {
    let shared = SharedQueue::new(|_| false);

    let parts = shared.plan(json!({"select": {"limit": 50}})).await.run().await;

    shared.assert_accounted(&parts);
    assert_eq!(numbers_of(&shared.broker.messages(DLQ)), Vec::from_iter(50..MESSAGES));
    assert_eq!(parts.values().filter_map(|part| part.summary.stayed).sum::<i64>(), i64::from(MESSAGES) - 50);
    assert_eq!(shared.reads(), 3);
}

#[tokio::test(start_paused = true)]
async fn plan_counts_the_messages_of_work_queues_that_the_limit_leaves_out() {
    let planned = SharedQueue::new(|_| false).plan(json!({"select": {"limit": 18}})).await;

    let note = planned.replay.unplanned.describe_above_limit(Default::default()).unwrap();

    assert!(note.ends_with(&format!("({} in all)", 2 * EACH)), "{note}");
}

#[tokio::test(start_paused = true)]
async fn returned_message_counts_only_for_its_own_work_queue() {
    let shared = SharedQueue::new(|number| number == ODD_ONE);

    let parts = shared.plan(json!({})).await.run().await;

    shared.assert_completed(&parts, Some(ODD_ONE));
    assert_eq!(parts[&work_queue(ODD_ONE)].summary.returned, Some(1));
}

#[tokio::test(start_paused = true)]
async fn consumer_that_fails_everything_stops_only_its_own_part() {
    let shared = SharedQueue::new(|number| number % WORK_QUEUES == ODD_ONE);

    let parts = shared.plan(json!({})).await.run().await;

    shared.assert_completed(&parts, Some(ODD_ONE));
    let summary = &parts[&work_queue(ODD_ONE)].summary;
    assert_eq!(summary.result, ReplayReason::Stopped, "{summary:?}");
    // Ten returns trip the guard within a batch, and three tests of five messages follow.
    assert!((25..=28).contains(&summary.replayed), "{summary:?}");
    assert_eq!(summary.returned, Some(summary.replayed));
    assert!(shared.reads() <= 5, "{}", shared.reads());
}

#[tokio::test(start_paused = true)]
async fn only_healthy_work_queue_does_not_wait_for_the_tests_of_the_others() {
    const HEALTHY: u32 = WORK_QUEUES - 1;
    let shared = SharedQueue::new(|number| number % WORK_QUEUES != HEALTHY);
    let replay = shared.plan(json!({})).await;

    let before_first_test = tokio::time::timeout(Duration::from_mins(2), replay.run()).await;

    assert!(before_first_test.is_err(), "the broken work queues have not paused");
    assert_eq!(shared.received_by(HEALTHY), orders_of(HEALTHY));
}

#[tokio::test(start_paused = true)]
async fn work_queue_with_its_own_pace_does_not_wait_for_the_tests_of_another() {
    let shared = SharedQueue::new(|number| number % WORK_QUEUES == 0);
    shared.broker.set_max_length(&work_queue(ODD_ONE), 20);
    let replay = shared.plan(json!({})).await;

    let before_first_test = tokio::time::timeout(Duration::from_mins(2), replay.run()).await;

    assert!(before_first_test.is_err(), "the broken work queue has not paused");
    assert_eq!(shared.received_by(ODD_ONE), orders_of(ODD_ONE));
}

#[tokio::test(start_paused = true)]
async fn work_queue_that_loses_its_consumer_waits_while_the_others_complete() {
    let shared = SharedQueue::new(|_| false);
    let stop_consumer = async {
        shared.wait_for_some_moves().await;
        shared.consumers[ODD_ONE as usize].abort();
    };

    let parts = tokio::join!(shared.plan(json!({"deadline": "1m"})).await.run(), stop_consumer).0;

    shared.assert_completed(&parts, Some(ODD_ONE));
    let summary = &parts[&work_queue(ODD_ONE)].summary;
    assert_eq!(summary.result, ReplayReason::DeadlineExceeded);
    assert!(summary.replayed <= 8, "{summary:?}");
}

#[tokio::test(start_paused = true)]
async fn other_work_queues_continue_together_if_one_is_deleted() {
    let shared = SharedQueue::new(|_| false);
    let delete = async {
        shared.wait_for_some_moves().await;
        shared.broker.delete(&work_queue(ODD_ONE));
    };

    let mut parts = tokio::join!(shared.plan(json!({"deadline": "1m"})).await.run(), delete).0;

    let deleted = parts.remove(&work_queue(ODD_ONE)).unwrap().summary;
    assert_eq!(deleted.stayed, Some(i64::from(EACH) - deleted.replayed));
    for EndedPart { summary, .. } in parts.values() {
        assert_eq!(summary.result, ReplayReason::Completed);
    }
    assert!(shared.reads() <= 5, "{}", shared.reads());
}

#[tokio::test(start_paused = true)]
async fn work_queue_with_a_length_limit_is_paced_and_drops_nothing() {
    let shared = SharedQueue::new(|_| false);
    shared.consumers[ODD_ONE as usize].abort();
    shared.broker.set_max_length(&work_queue(ODD_ONE), 3);
    let spec = json!({"deadline": "1m", "guard": {"requireConsumers": false, "waitForReturns": "1s"}});

    let parts = TestDirectReplay::plan(Arc::new(shared.broker.clone()), "", &spec).await.run().await;

    shared.assert_completed(&parts, Some(ODD_ONE));
    assert_eq!(parts[&work_queue(ODD_ONE)].archived, orders_of(ODD_ONE)[..3]);
}

#[tokio::test(start_paused = true)]
async fn new_dead_letters_stay_and_pause_no_part() {
    let shared = SharedQueue::new(|_| false);
    let later = MESSAGES..MESSAGES + 100;
    let arrive = async {
        for number in later.clone() {
            tokio::time::sleep(Duration::from_millis(50)).await;
            shared.dead_letter(number);
        }
    };

    let parts = tokio::join!(shared.plan(json!({})).await.run(), arrive).0;

    shared.assert_completed(&parts, None);
    assert_eq!(numbers_of(&shared.broker.messages(DLQ)), Vec::from_iter(later));
    assert!(shared.reads() <= 5, "{}", shared.reads());
}

#[tokio::test(start_paused = true)]
async fn cancellation_accounts_for_all_parts_in_shared_reads() {
    let shared = SharedQueue::new(|_| false);
    let replay = shared.plan(json!({})).await;
    let token = replay.cancel.clone();
    let cancel = async {
        shared.wait_for_some_moves().await;
        token.cancel();
    };

    let parts = tokio::join!(replay.run(), cancel).0;

    shared.assert_accounted(&parts);
    for EndedPart { summary, .. } in parts.values() {
        assert_eq!(summary.result, ReplayReason::Cancelled);
        assert_eq!(summary.stayed, Some(i64::from(EACH) - summary.replayed));
    }
    assert_eq!(shared.reads(), 4);
}

#[tokio::test(start_paused = true)]
async fn time_of_the_other_parts_does_not_count_towards_a_deadline() {
    let shared = SharedQueue::new(|_| false);

    let parts = shared.plan(json!({"deadline": "5s"})).await.run().await;

    shared.assert_completed(&parts, None);
}

#[tokio::test(start_paused = true)]
async fn outage_loses_nothing_and_its_duplicate_counts_for_its_own_part() {
    let shared = SharedQueue::new(|_| false);
    let outage = async {
        shared.wait_for_some_moves().await;
        while shared.broker.messages(&work_queue(ODD_ONE)).is_empty() {
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
        shared.broker.set_down(true);
        tokio::time::sleep(Duration::from_secs(5)).await;
        shared.broker.set_down(false);
    };

    let parts = tokio::join!(shared.plan(json!({})).await.run(), outage).0;

    for index in 0..WORK_QUEUES {
        let part = &parts[&work_queue(index)];
        let mut received = shared.received_by(index);
        assert_eq!(received.len() as i64, i64::from(EACH) + part.summary.duplicates_possible);
        assert_eq!(part.summary.duplicates_possible, i64::from(index == ODD_ONE));
        received.dedup();
        assert_eq!(received, orders_of(index));
        assert_eq!(part.archived, received);
    }
}

#[tokio::test(start_paused = true)]
async fn small_plan_lists_the_messages_of_all_parts_without_another_read() {
    let shared = SharedQueue::new(|_| false);
    let replay = shared.plan(json!({"select": {"limit": 3}})).await;
    assert_eq!(replay.listed_ids(), ["order-0", "order-1", "order-2"]);
    assert_eq!(shared.reads(), 1);
}
