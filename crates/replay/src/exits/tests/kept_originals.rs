//! The engine and the monitor of a target that drops expired messages, with one consumer whose prefetch is one.

use std::collections::{BTreeSet, VecDeque};

use super::*;
use crate::engine::outcome::{ReplayOutcome, RunEnd};
use crate::engine::{
    Engine, EngineCommand, EngineEvent, EngineOptions, MessageAction, Setup, Tag, TargetObservation,
};
use crate::run::{Limits, ReplayControls, RunCanary, RunGuard, RunPace};

const DEAD_LETTERS: u64 = 200;
const STEP: Duration = Duration::from_millis(50);
const QUICK_JOB: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, Debug)]
struct Workload {
    ttl: u64,
    /// The job time of the second half of the dead letters.
    later_job: Duration,
    /// A live message replaces each one that is taken.
    live_backlog: usize,
    /// Whether the worker is stopped when the second half begins.
    hands_over: bool,
}

struct WaitingMessage {
    since: Duration,
    /// `None` for a live message.
    id: Option<u64>,
}

struct ExpiringRun {
    load: Workload,
    engine: Engine,
    monitor: TargetMonitor,
    now: Duration,
    dead_letters: BTreeSet<u64>,
    /// The ids of the current pass, by delivery tag.
    delivered: Vec<u64>,
    target: VecDeque<WaitingMessage>,
    busy_until: Duration,
    deliveries: u64,
    taken: BTreeSet<u64>,
    end: Option<RunEnd>,
}

fn start_engine() -> Engine {
    let controls = ReplayControls {
        pace: RunPace { per_second: 100, batch: 100, pause: Duration::ZERO, ramp: None, window: 100 },
        guard: RunGuard {
            stop_on_return_percent: 20,
            sample: 50,
            min_returns: 5,
            canary: RunCanary { messages: 5, after: Duration::from_secs(60), tries: 3 },
            pause_above_target_depth: None,
            require_consumers: true,
            max_unroutable: 10,
            wait_for_returns: Duration::ZERO,
        },
        pause: None,
        cancel: false,
    };
    let limits = Limits {
        messages: None,
        scan: u64::MAX,
        deadline: Duration::from_hours(1),
        consumer_timeout: Some(Duration::from_mins(30)),
        unselected: 0,
        resources: Default::default(),
    };
    let options = EngineOptions { needs_permit: true, ..EngineOptions::default() };
    Engine::start(Setup { controls, limits, planned: None, checkpoint: None }, options, Duration::ZERO)
}

impl Workload {
    fn to_replay(self) -> Replay {
        Replay::to(json!({"x-message-ttl": self.ttl * 1_000}))
    }

    fn run(self) -> ExpiringRun {
        let mut run = ExpiringRun {
            load: self,
            engine: start_engine(),
            monitor: self.to_replay().monitor(),
            now: Duration::ZERO,
            dead_letters: (0..DEAD_LETTERS).collect(),
            delivered: Vec::new(),
            target: VecDeque::new(),
            busy_until: Duration::ZERO,
            deliveries: 0,
            taken: BTreeSet::new(),
            end: None,
        };
        while run.end.is_none() {
            run.now += STEP;
            run.consume();
            let stops = self.hands_over && run.taken.contains(&(DEAD_LETTERS / 2));
            let mut events = vec![if stops { EngineEvent::Stop } else { EngineEvent::Tick }];
            while !events.is_empty() {
                let commands = run.engine.step(events, run.now);
                events = commands.into_iter().flat_map(|command| run.execute(command)).collect();
            }
        }
        run
    }
}

impl ExpiringRun {
    fn consume(&mut self) {
        if self.target.iter().filter(|message| message.id.is_none()).count() < self.load.live_backlog {
            self.target.push_back(WaitingMessage { since: self.now, id: None });
        }
        self.target.retain(|message| self.now < message.since + Duration::from_secs(self.load.ttl));
        if let Some(message) = self.target.pop_front_if(|_| self.busy_until <= self.now) {
            let is_later = message.id >= Some(DEAD_LETTERS / 2);
            self.busy_until = self.now + if is_later { self.load.later_job } else { QUICK_JOB };
            self.deliveries += 1;
            assert!(message.id.is_none_or(|id| self.taken.insert(id)), "a message is delivered twice");
        }
        if self.now.as_millis().is_multiple_of(5_000) {
            let statistics = QueueStatistics {
                handled: Some(self.deliveries - self.in_work()),
                unacknowledged: Some(self.in_work()),
                ..QueueStatistics::default()
            };
            self.monitor.replace_vhost(self.load.to_replay().reporting("work", statistics).vhost(), self.now);
        }
    }

    fn in_work(&self) -> u64 {
        u64::from(self.now < self.busy_until)
    }

    fn check_target(&mut self) -> TargetObservation {
        let depth = QueueDepth { ready: self.target.len() as u64, consumers: 1, is_delayed: false };
        let depths = [("work".to_owned(), depth)].into();
        let is_own_job = self.taken.contains(&(DEAD_LETTERS / 2)) && self.busy_until > self.now + QUICK_JOB;
        let run =
            RunDepth { tried: self.taken.len() as u64 - u64::from(is_own_job), ..self.engine.run_depth() };
        let permit = self.monitor.permit(&depths, run, self.now);
        TargetObservation { expiring: self.monitor.expiring(&depths), ..TargetObservation::new(permit) }
    }

    fn execute(&mut self, command: EngineCommand) -> Vec<EngineEvent> {
        let answer = match command {
            EngineCommand::Open { .. } => EngineEvent::Opened { ready: self.dead_letters.len() as u64 },
            EngineCommand::Consume { pass, channel, .. } => {
                self.delivered = self.dead_letters.iter().copied().collect();
                let read = |number| EngineEvent::Read {
                    tag: Tag { pass, channel, number },
                    bytes: 1,
                    decision: MessageAction::Publish { over_limit: false },
                };
                return (1..=self.delivered.len() as u64).map(read).collect();
            }
            EngineCommand::Publish(tag) => {
                let id = Some(self.delivered[tag.number as usize - 1]);
                self.target.push_back(WaitingMessage { since: self.now, id });
                EngineEvent::Confirmed(tag)
            }
            EngineCommand::Ack { number, multiple, .. } => {
                let first = if multiple { 0 } else { number as usize - 1 };
                self.dead_letters.retain(|id| !self.delivered[first..number as usize].contains(id));
                return Vec::new();
            }
            EngineCommand::CheckQueues(number) => {
                let observation = self.check_target();
                self.engine.observe_target(observation);
                let ready = (self.dead_letters.len() as u64).saturating_sub(self.engine.run_depth().held);
                EngineEvent::QueuesChecked { number, ready, target: None }
            }
            EngineCommand::Cancel => EngineEvent::Cancelled,
            EngineCommand::Record(number, _) => EngineEvent::Recorded(number),
            EngineCommand::Flush(number) => EngineEvent::Flushed(number),
            EngineCommand::Checkpoint(number, _) => EngineEvent::Checkpointed(number),
            EngineCommand::End(end) => {
                self.end = Some(end);
                return Vec::new();
            }
            EngineCommand::Forget(_) | EngineCommand::Requeue { .. } | EngineCommand::Unlock => {
                return Vec::new();
            }
            EngineCommand::CountReturns { .. } | EngineCommand::Close => panic!("unexpected: {command:?}"),
        };
        vec![answer]
    }
}

#[rstest]
fn message_behind_slower_jobs_is_taken_or_remains_a_dead_letter(
    #[values(5, 20, 120)] ttl: u64,
    #[values(0, 4)] live_backlog: usize,
    #[values(false, true)] hands_over: bool,
) {
    for later_job in [3, 15, 100_000].map(Duration::from_secs) {
        let mut run = Workload { ttl, later_job, live_backlog, hands_over }.run();
        for _ in 0..ttl * 20 {
            run.now += STEP;
            run.consume();
        }
        assert_eq!(run.taken.union(&run.dead_letters).count() as u64, DEAD_LETTERS, "{:?}", run.load);
        let duplicates = run.taken.intersection(&run.dead_letters).count() as u64;
        assert!(duplicates <= run.engine.counts().duplicates_possible, "{:?}", run.load);
    }
}

#[rstest]
fn steady_consumer_gets_each_message_once(
    #[values(5, 20, 120)] ttl: u64,
    #[values(0, 4)] live_backlog: usize,
) {
    let run = Workload { ttl, later_job: QUICK_JOB, live_backlog, hands_over: false }.run();
    assert_eq!(run.end, Some(RunEnd::Finished(ReplayOutcome::Completed)));
    assert_eq!(run.taken.len() as u64, DEAD_LETTERS);
    assert_eq!(run.engine.counts().duplicates_possible, 0);
    assert!(
        run.now < QUICK_JOB * run.deliveries as u32 * 2,
        "the consumer was idle for half of {:?}",
        run.now
    );
}

#[test]
fn handover_waits_for_a_steady_consumer_and_duplicates_nothing() {
    let run = Workload { ttl: 600, later_job: QUICK_JOB, live_backlog: 0, hands_over: true }.run();
    assert_eq!(run.end, Some(RunEnd::Interrupted));
    assert_eq!(run.engine.counts().duplicates_possible, 0);
}
