use super::*;

const QUEUE: &str = "orders";

/// The figures of a work queue: deliveries, redeliveries, messages that are held, that wait for a retry, that were
/// requeued, that were given back, and the consumers.
type WorkQueueFigures = (i64, i64, i64, i64, i64, i64, &'static [&'static str]);

fn consumer(id: &str) -> Consumer {
    Consumer {
        id: id.to_owned(),
        user: "shop".to_owned(),
        acknowledges: id != "auto",
        prefetch: 10,
        is_amqp10: id == "0",
    }
}

fn queue((delivered, redelivered, held, retrying, delayed, given_back, ids): &WorkQueueFigures) -> WorkQueue {
    let counts = QueueCounts {
        acknowledged: 0,
        delivered: *delivered,
        redelivered: *redelivered,
        without_acknowledgement: if ids.contains(&"auto") { *delivered } else { 0 },
        messages: *held + *delayed + *given_back,
        held: *held,
        delayed: *delayed,
        given_back: *given_back,
    };
    let delays = [5, 30, 120].map(Duration::from_secs).into();
    WorkQueue { counts, retrying: *retrying, delays, is_native: false, is_quorum: true }
}

/// The mistake after each observation, 15 seconds apart.
fn mistakes_of(history: ConsumerSamples, observed: &[WorkQueueFigures]) -> Vec<Option<ConsumerMistake>> {
    let mistake = |verdict| match verdict {
        Some(ConsumerVerdict::Mistake(mistake)) => Some(mistake),
        _ => None,
    };
    verdicts_of(history, observed).into_iter().map(mistake).collect()
}

fn verdicts(observed: &[WorkQueueFigures]) -> Vec<Option<ConsumerVerdict>> {
    verdicts_of(ConsumerSamples::default(), observed)
}

fn verdicts_of(mut history: ConsumerSamples, observed: &[WorkQueueFigures]) -> Vec<Option<ConsumerVerdict>> {
    let mut found = Vec::new();
    for (now, observation) in (0..).step_by(15).zip(observed) {
        let queues = BTreeMap::from([(QUEUE.to_owned(), queue(observation))]);
        let read = |name: String| (name, observation.6.iter().map(|id| consumer(id)).collect());
        let consumers = history.suspects(&queues).into_iter().map(read).collect();
        history.observe(Duration::from_secs(now), &queues, &consumers);
        found.push(history.verdicts().get(QUEUE).copied());
    }
    found
}

fn mistakes(observed: &[WorkQueueFigures]) -> Vec<Option<ConsumerMistake>> {
    mistakes_of(ConsumerSamples::default(), observed)
}

#[test]
fn retries_are_no_mistake_however_many_there_are() {
    // All 1,000 messages fail, and are redelivered together.
    let observed: &[WorkQueueFigures] = &[
        (0, 0, 0, 0, 0, 0, &["a"]),
        (1_000, 0, 0, 1_000, 0, 0, &["a"]),
        (2_000, 1_000, 0, 1_000, 0, 0, &["a"]),
        (2_000, 1_000, 0, 1_000, 0, 0, &["a"]),
        (3_000, 2_000, 0, 1_000, 0, 0, &["a"]),
        (4_000, 3_000, 10, 0, 0, 0, &["a"]),
    ];
    assert_eq!(mistakes(observed), [None; 6]);
}

#[test]
fn requeue_loop_is_reported_until_its_consumers_are_gone() {
    use ConsumerMistake::Requeueing;
    let observed: &[WorkQueueFigures] = &[
        (1_000, 980, 5, 0, 0, 0, &["a", "b"]),
        (11_000, 10_980, 5, 0, 0, 0, &["a", "b"]),
        (21_000, 20_980, 5, 0, 0, 0, &["a", "b"]),
        (21_000, 20_980, 0, 0, 0, 0, &["a", "b"]),
        (21_020, 20_985, 0, 0, 0, 0, &["b", "c"]),
        (21_040, 20_985, 0, 0, 0, 0, &["c", "d"]),
    ];
    let requeueing = Some(Requeueing);
    assert_eq!(mistakes(observed), [None, None, requeueing, requeueing, requeueing, None]);
    // A restarted operator restores the mistake from the status.
    let mut history = ConsumerSamples::default();
    history.restore(QUEUE, Requeueing);
    assert_eq!(mistakes_of(history, &observed[3..]), [requeueing, requeueing, None]);
}

#[test]
fn requeues_delayed_by_a_policy_are_reported() {
    let observed: &[WorkQueueFigures] = &[
        (1_000, 3, 5, 0, 0, 0, &["a"]),
        (2_000, 18, 5, 0, 1, 0, &["a"]),
        (3_000, 33, 5, 0, 1, 0, &["a"]),
        (4_000, 48, 5, 0, 1, 0, &["a"]),
    ];
    assert_eq!(
        mistakes(observed),
        [None, None, Some(ConsumerMistake::Requeueing), Some(ConsumerMistake::Requeueing)]
    );
}

#[test]
fn requeues_that_the_delivery_limit_has_ended_are_reported_as_well() {
    let observed: &[WorkQueueFigures] =
        &[(0, 0, 0, 0, 0, 0, &["a"]), (330, 310, 0, 0, 0, 0, &["a"]), (330, 310, 0, 0, 0, 0, &["a"])];
    assert_eq!(mistakes(observed), [None, None, Some(ConsumerMistake::Requeueing)]);
}

#[test]
fn a_rollout_is_no_mistake() {
    let observed: &[WorkQueueFigures] = &[
        (1_000, 2, 20, 0, 0, 0, &["a", "b", "c"]),
        (2_000, 12, 20, 0, 0, 5, &["b", "c", "d"]),
        (3_000, 22, 20, 0, 0, 5, &["c", "d", "e"]),
        (4_000, 32, 20, 0, 0, 5, &["d", "e", "f"]),
        (5_000, 32, 20, 0, 0, 0, &["d", "e", "f"]),
    ];
    assert_eq!(mistakes(observed), [None; 5]);
}

#[test]
fn reconnecting_consumers_are_reported_as_crashing_until_one_stays_connected() {
    let observed: &[WorkQueueFigures] = &[
        (20, 5, 10, 0, 0, 0, &["a"]),
        (40, 25, 0, 0, 0, 10, &[]),
        (60, 45, 0, 0, 0, 10, &[]),
        (80, 65, 10, 0, 0, 0, &["c"]),
        (100, 85, 10, 0, 0, 0, &["d"]),
        (120, 85, 0, 0, 0, 0, &["d"]),
        (140, 85, 0, 0, 0, 0, &["d"]),
    ];
    let crashing = Some(ConsumerMistake::Crashing);
    assert_eq!(mistakes(observed), [None, None, crashing, crashing, crashing, None, None]);
    // A single restart and manual `basic.get` calls are no crashes.
    let by_hand: &[WorkQueueFigures] = &[
        (20, 5, 0, 0, 0, 10, &[]),
        (20, 25, 0, 0, 0, 10, &[]),
        (20, 45, 0, 0, 0, 10, &[]),
        (40, 65, 10, 0, 0, 0, &["a"]),
        (59, 65, 0, 0, 0, 0, &["a"]),
    ];
    assert_eq!(mistakes(by_hand), [None; 5]);
}

#[test]
fn crash_report_ends_when_consumers_are_absent_longer_than_a_restart() {
    let mut observed: Vec<WorkQueueFigures> = vec![(20, 5, 10, 0, 0, 0, &["a"]), (40, 25, 0, 0, 0, 10, &[])];
    observed.resize(26, (60, 45, 0, 0, 0, 10, &[]));
    let found = mistakes(&observed);
    assert_eq!(found[22], Some(ConsumerMistake::Crashing), "after five minutes");
    assert_eq!(found[25], None);
    observed[3] = (60, 45, 0, 0, 0, 0, &[]);
    assert_eq!(mistakes(&observed)[2..4], [Some(ConsumerMistake::Crashing), None], "the queue is empty");
}

/// In each round the consumer handles 20 messages, of which 5 are retried twice within seconds, and stops.
#[test]
fn consumer_that_scales_to_zero_is_not_reported_as_crashing() {
    let round = |number: i64| (30 * number, 10 * number, 0, 0, 0, 0, [].as_slice());
    assert_eq!(verdicts(&(1..11).map(round).collect::<Vec<_>>()), [None; 10]);
}

#[test]
fn reconnecting_consumers_are_inconclusive_during_retries() {
    let observed: &[WorkQueueFigures] = &[
        (20, 5, 10, 0, 0, 0, &["a"]),
        (40, 15, 10, 0, 0, 0, &["b"]),
        (60, 25, 10, 0, 0, 0, &["c"]),
        (80, 35, 10, 0, 0, 0, &["c"]),
    ];
    let unknown = Some(ConsumerVerdict::Unknown(BlindSpot::ShortLivedConsumers));
    assert_eq!(verdicts(observed), [None, None, unknown, None]);
}

/// The broker counts no deliveries to AMQP 1.0 consumers.
#[test]
fn amqp_10_consumers_are_inconclusive() {
    let unknown = Some(ConsumerVerdict::Unknown(BlindSpot::Amqp10));
    let slow: WorkQueueFigures = (0, 0, 10, 0, 0, 0, &["0"]);
    assert_eq!(verdicts(&[slow; 12])[1..], [unknown; 11]);
    let crashed: WorkQueueFigures = (0, 0, 0, 0, 0, 10, &[]);
    let other_protocol: WorkQueueFigures = (10, 10, 0, 0, 0, 0, &["a"]);
    let uncounted = Some(ConsumerVerdict::Unknown(BlindSpot::UncountedDeliveries));
    assert_eq!(verdicts(&[crashed, crashed, other_protocol]), [uncounted, uncounted, None]);
}

#[test]
fn automatic_acknowledgement_is_reported_immediately() {
    let observed: &[WorkQueueFigures] =
        &[(20, 0, 0, 0, 0, 0, &["auto"]), (40, 0, 0, 0, 0, 0, &["auto"]), (40, 0, 0, 0, 0, 0, &["a"])];
    let automatic = Some(ConsumerMistake::AutoAcknowledging);
    assert_eq!(mistakes(observed), [automatic, automatic, None]);
}

/// The broker collects the deliveries and the consumers separately.
#[test]
fn automatic_acknowledgement_is_reported_if_its_consumer_is_listed_after_its_deliveries() {
    let idle = BTreeMap::from([(QUEUE.to_owned(), queue(&(0, 0, 0, 0, 0, 0, &[])))]);
    let delivered = BTreeMap::from([(QUEUE.to_owned(), queue(&(20, 0, 0, 0, 0, 0, &["auto"])))]);
    let observe = |history: &mut ConsumerSamples, seconds, listed: &[Consumer]| {
        let consumers =
            history.suspects(&delivered).into_iter().map(|name| (name, listed.to_vec())).collect();
        history.observe(Duration::from_secs(seconds), &delivered, &consumers);
    };
    let mut known = ConsumerSamples::default();
    known.observe(Duration::ZERO, &idle, &BTreeMap::new());
    for mut history in [ConsumerSamples::default(), known] {
        observe(&mut history, 15, &[]);
        let mut without_consumer = history.clone();

        observe(&mut history, 30, &[consumer("auto")]);
        let automatic = ConsumerVerdict::Mistake(ConsumerMistake::AutoAcknowledging);
        assert_eq!(history.verdicts().get(QUEUE), Some(&automatic));

        observe(&mut without_consumer, 30, &[]);
        assert!(without_consumer.suspects(&delivered).is_empty(), "the consumers are read only once more");
    }
}

#[test]
fn unsettled_messages_are_reported_after_a_delay_and_a_slow_handler_only_once() {
    let held: WorkQueueFigures = (10, 0, 10, 0, 0, 0, &["a"]);
    let not_settling = Some(ConsumerMistake::NotSettling);
    assert_eq!(mistakes(&[held; 5]), [None, None, None, None, not_settling]);
    let settled: WorkQueueFigures = (19, 0, 10, 0, 0, 0, &["a"]);
    let slow = [vec![held; 5], vec![settled; 7]].concat();
    assert_eq!(mistakes(&slow)[5..], [None; 7]);
    // Each of many workers may take long for its one message.
    let workers: WorkQueueFigures = (3, 0, 3, 0, 0, 0, &["a", "b", "c"]);
    assert_eq!(mistakes(&[workers; 8]), [None; 8]);
    // Messages are rejected and others fetched, so the unacknowledged count is constant.
    let rejecting = |number: i64| (10 * number, 0, 10, 5 * number, 0, 0, ["a"].as_slice());
    assert_eq!(mistakes(&(1..9).map(rejecting).collect::<Vec<_>>()), [None; 8]);
}

#[test]
fn suspect_queues_are_read_in_turn() {
    let mut history = ConsumerSamples::default();
    let at = |number: i64| {
        let one = queue(&(10 * number, 9 * number, 3, 0, 0, 0, &[]));
        BTreeMap::from([("a".to_owned(), one.clone()), ("b".to_owned(), one)])
    };
    history.observe(Duration::ZERO, &at(1), &BTreeMap::new());
    for round in 1..5_u32 {
        let queues = at(i64::from(round) + 1);
        let first = history.suspects(&queues).remove(0);
        assert_eq!(first, if round % 2 == 1 { "a" } else { "b" }, "they take turns");
        let consumers = BTreeMap::from([(first, vec![consumer("x")])]);
        history.observe(Duration::from_secs(15 * u64::from(round)), &queues, &consumers);
    }
}
