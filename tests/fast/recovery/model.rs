//! Days of simulated time with the default rule. The timing, the count and the classifier are the real ones; the
//! broker, the consumer and the replay's guard are a model.

use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;
use std::time::Duration;

use redrive::api::RetryPipelineSpec;
use redrive::replay::message::Message;
use redrive::replay::recovery::timing::{RecoveryAction, RecoveryTiming};
use redrive::replay::recovery::traffic::{TrafficHistory, TrafficSample};
use rstest::rstest;

use super::{HOUR, MINUTE, Replay, SECOND, START, count, failed, pipeline, with_quarantine};

const TICK: u64 = 5 * SECOND;
const DELAYS: [u64; 5] = [5 * MINUTE, 30 * MINUTE, 2 * HOUR, 8 * HOUR, 24 * HOUR];
/// A new message is delivered so often before it is a dead letter.
const ATTEMPTS: u64 = 5;

struct Running {
    replay: Replay,
    unread: usize,
    /// The guard stops the replay after so many more failures in a row.
    patience: u64,
    failures: u64,
}

struct Model {
    spec: RetryPipelineSpec,
    /// Since the start.
    time: u64,
    outage: Range<u64>,
    counters: TrafficSample,
    traffic: TrafficHistory,
    timing: RecoveryTiming,
    dlq: VecDeque<Message>,
    quarantined: Vec<u64>,
    running: Option<Running>,
    published: u64,
    handled: u64,
    /// The start of each replay that has moved a message, by its id.
    moves: BTreeMap<String, Vec<u64>>,
    replays: Vec<u64>,
    reads: u64,
}

impl Model {
    fn new(outage: Range<u64>) -> Self {
        let (counters, traffic, timing, dlq, quarantined, running, moves, replays) = Default::default();
        let spec = pipeline(&with_quarantine());
        let (time, published, handled, reads) = (0, 0, 0, 0);
        Self {
            spec,
            time,
            outage,
            counters,
            traffic,
            timing,
            dlq,
            quarantined,
            running,
            published,
            handled,
            moves,
            replays,
            reads,
        }
    }

    /// `kind` is `good`, `poison`, or `other` for a tenant that the outage does not concern.
    fn publish(&mut self, kind: &str, messages: u64) {
        for _ in 0..messages {
            self.published += 1;
            let mut message = Message::default();
            message.properties.message_id = Some(format!("{kind}-{}", self.published));
            self.deliver(message, ATTEMPTS);
        }
    }

    fn deliver(&mut self, message: Message, attempts: u64) -> bool {
        let id = message.properties.message_id.as_deref().unwrap();
        let error = match id.split('-').next() {
            Some("poison") => "Invalid",
            Some("good") if self.outage.contains(&self.time) => "Timeout",
            _ => {
                self.counters.delivered += 1;
                self.counters.acknowledged += 1;
                self.handled += 1;
                return true;
            }
        };
        self.counters.delivered += attempts;
        self.dlq.push_back(failed(message, error, START + self.time));
        false
    }

    /// Moves up to ten messages a second.
    fn continue_replay(&mut self, mut running: Running) {
        let mut moved = 0;
        while moved < 50 && running.unread > 0 && running.failures < running.patience {
            running.unread -= 1;
            let message = self.dlq.pop_front().unwrap();
            match running.replay.take(&message) {
                None => self.dlq.push_back(message),
                Some((_, true)) => self.quarantined.push(self.time),
                Some((message, false)) => {
                    let times = self.moves.entry(message.properties.message_id.clone().unwrap()).or_default();
                    times.push(*self.replays.last().unwrap());
                    running.failures = if self.deliver(message, 1) { 0 } else { running.failures + 1 };
                    moved += 1;
                }
            }
        }
        if moved > 0 {
            self.running = Some(running);
        } else {
            self.timing.restart(running.unread > 0, START + self.time);
        }
    }

    fn decide(&mut self) {
        let now = START + self.time;
        match self.timing.decide(Duration::from_millis(DELAYS[0]), now) {
            RecoveryAction::Count => {
                self.reads += 1;
                self.timing.on_count(count(&self.spec, &self.dlq, now), Duration::ZERO, now);
                self.decide();
            }
            RecoveryAction::Replay { others_succeed } => {
                let replay = Replay::new(&self.spec, Some(others_succeed), now);
                let patience = if others_succeed { 200 } else { 25 };
                self.running = Some(Running { replay, unread: self.dlq.len(), patience, failures: 0 });
                self.replays.push(self.time);
            }
            _ => {}
        }
    }

    fn sample(&mut self) {
        let dead_letters = self.dlq.len() as u64;
        self.traffic.add(TrafficSample { time: START + self.time, dead_letters, ..self.counters });
        self.timing.observe(&self.traffic);
    }

    /// Calls `each_tick` for the traffic.
    fn run_until(&mut self, end: u64, mut each_tick: impl FnMut(&mut Self)) {
        while self.time < end {
            self.time += TICK;
            each_tick(self);
            self.sample();
            match self.running.take() {
                Some(running) => self.continue_replay(running),
                None => self.decide(),
            }
        }
        assert_eq!(self.published, self.handled + (self.dlq.len() + self.quarantined.len()) as u64);
        for (id, times) in &self.moves {
            assert!(times.len() <= DELAYS.len() + 1, "{id}: {times:?}");
            assert!(
                times.windows(2).zip(DELAYS).all(|(two, delay)| two[1] - two[0] >= delay),
                "{id}: {times:?}"
            );
        }
    }

    fn reaction(&self) -> u64 {
        self.replays.iter().find(|time| **time >= self.outage.end).unwrap() - self.outage.end
    }
}

#[test]
fn a_week_without_failures_needs_no_replay_and_one_count() {
    let mut model = Model::new(0..0);
    model.run_until(7 * 24 * HOUR, |model| model.publish("good", 1));
    assert_eq!((model.replays.len(), model.reads), (0, 1));
}

#[rstest]
#[case::short(45 * SECOND, 100, 0)]
#[case::long(3 * HOUR + 30 * MINUTE, 2, 3)]
fn an_outage_is_tested_hourly_and_recovered_within_a_minute(
    #[case] length: u64,
    #[case] per_tick: u64,
    #[case] tests: usize,
) {
    let mut model = Model::new(MINUTE..MINUTE + length);
    model.run_until(MINUTE + length - TICK, |model| model.publish("good", per_tick));
    assert_eq!(model.replays.len(), tests);
    model.run_until(length + 3 * HOUR, |model| model.publish("good", per_tick.min(2)));
    assert!(model.reaction() <= MINUTE, "{:?}", model.replays);
    assert_eq!((model.dlq.len(), model.quarantined.len()), (0, 0));
}

#[test]
fn a_second_outage_soon_after_the_first_is_recovered_as_fast() {
    let mut model = Model::new(MINUTE..2 * MINUTE);
    model.run_until(3 * MINUTE, |model| model.publish("good", 3));
    model.outage = 3 * MINUTE + 10 * SECOND..4 * MINUTE;
    model.run_until(6 * MINUTE, |model| model.publish("good", 3));
    assert!(model.reaction() <= MINUTE && model.dlq.is_empty(), "{:?}", model.replays);
}

#[rstest]
#[case::without_restarts(u64::MAX)]
#[case::with_restarts(17 * MINUTE)]
fn an_outage_of_34_hours_with_little_traffic_is_survived(#[case] restart_every: u64) {
    let mut model = Model::new(0..34 * HOUR);
    model.run_until(3 * 24 * HOUR, |model| {
        model.publish("good", u64::from(model.time % HOUR == TICK));
        if model.time % restart_every == 0 {
            (model.timing, model.traffic) = Default::default();
        }
    });
    assert_eq!((model.dlq.len(), model.quarantined.len()), (0, 0));
    assert!(model.moves.values().any(|times| times.len() == DELAYS.len() + 1));
}

#[test]
fn after_a_longer_outage_messages_are_given_up_and_no_longer_read() {
    let mut model = Model::new(0..36 * HOUR);
    model.publish("good", 6);
    model.run_until(34 * HOUR + 30 * MINUTE, |_| ());
    assert_eq!(model.timing.count().unwrap().given_up, 0);
    model.run_until(35 * HOUR, |_| ());
    let before = (model.reads, model.replays.len());
    model.run_until(4 * 24 * HOUR, |_| ());
    assert_eq!((model.timing.count().unwrap().given_up, model.dlq.len()), (6, 6));
    assert_eq!((model.reads, model.replays.len()), before);
}

#[test]
fn poison_is_quarantined_after_its_last_delay() {
    let mut model = Model::new(0..0);
    model.publish("poison", 2);
    model.run_until(2 * 24 * HOUR, |model| model.publish("good", 2));
    assert!(model.moves.values().all(|times| times.len() == DELAYS.len() + 1), "{:?}", model.moves);
    assert!(model.quarantined.len() == 2 && model.quarantined[1] < 35 * HOUR, "{:?}", model.quarantined);
}

#[test]
fn single_failures_are_batched() {
    let mut model = Model::new(0..0);
    model.run_until(6 * HOUR, |model| {
        model.publish("good", 20);
        model.publish("poison", u64::from(model.time % MINUTE == 0));
    });
    assert!(
        model.replays.len() <= 6 * 12 && model.moves.len() > 350,
        "{} {}",
        model.replays.len(),
        model.moves.len()
    );
}

#[test]
fn messages_of_a_tenant_too_small_to_show_as_an_outage_are_not_given_up() {
    let mut model = Model::new(0..4 * HOUR);
    model.publish("good", 2);
    model.run_until(12 * HOUR, |model| model.publish("other", 8));
    assert_eq!((model.dlq.len(), model.quarantined.len()), (0, 0));
}

#[test]
fn the_messages_of_a_failing_tenant_are_no_poison() {
    let mut model = Model::new(0..4 * HOUR);
    model.run_until(8 * HOUR, |model| {
        model.publish("good", 2);
        model.publish("other", 8);
    });
    assert_eq!((model.dlq.len(), model.quarantined.len()), (0, 0));
}

#[test]
fn good_messages_dont_wait_for_the_delays_of_poison_before_them() {
    let mut model = Model::new(0..MINUTE);
    model.publish("poison", 500);
    model.run_until(5 * MINUTE, |model| model.publish("good", 10));
    assert_eq!(model.dlq.len(), 500);
    assert!(
        model.dlq.iter().all(|message| message.properties.message_id.as_ref().unwrap().starts_with("poison"))
    );
}

#[test]
fn the_usual_poison_of_a_busy_pipeline_is_no_outage() {
    let mut model = Model::new(10 * MINUTE..11 * MINUTE);
    model.run_until(HOUR, |model| {
        model.publish("good", 60);
        model.publish("poison", 2);
    });
    assert!(model.moves.values().any(|times| times.len() == 3));
    assert!(
        model.dlq.iter().all(|message| message.properties.message_id.as_ref().unwrap().starts_with("poison"))
    );
}

#[test]
fn an_outage_that_begins_and_ends_during_a_replay_is_recovered_as_fast() {
    let mut model = Model::new(20 * SECOND..MINUTE);
    model.publish("poison", 1);
    model.run_until(15 * SECOND, |model| model.publish("good", 100));
    let mut running = model.running.take().unwrap();
    // It waits for returns until the outage is over.
    while model.time < 80 * SECOND {
        model.time += TICK;
        model.publish("good", 100);
        model.sample();
    }
    running.unread = 0;
    model.continue_replay(running);
    model.run_until(3 * MINUTE, |model| model.publish("good", 100));
    assert!(model.replays.len() > 1 && model.reaction() <= MINUTE, "{:?}", model.replays);
}
