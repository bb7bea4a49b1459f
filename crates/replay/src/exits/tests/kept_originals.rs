//! The engine and the monitor of a target that drops expired messages, with one consumer whose prefetch is one.

use std::collections::{BTreeSet, VecDeque};

use jiff::Timestamp;

use super::*;
use crate::engine::outcome::{ReplayOutcome, RunEnd};
use crate::engine::{
    DeliveredMessage, EngineCommand, EngineEvent, EngineOptions, MessageAction, Tag, TargetObservation,
};
use crate::evidence::{ConsumerSample, Evidence};
use crate::policy::{PartFacts, TargetReport};
use crate::results::progress::{ConsumerProgress, FailureTime, ProgressSample, QueueOrder, QueuePosition};
use crate::run::{CheckedTarget, Part, PartState, Run, RunCommand, RunEvent, RunObservation};
use crate::settings::{Limits, ReplayControls, RunCanary, RunGuard, RunPace};

const DEAD_LETTERS: u64 = 200;
const STEP: Duration = Duration::from_millis(50);
const QUICK_JOB: Duration = Duration::from_millis(150);

#[derive(Clone, Copy, Debug)]
struct Workload {
    ttl: u64,
    /// The job time of the second half of the dead letters.
    later_job: Duration,
    /// A live message replaces each one that is taken.
    live_backlog: usize,
    /// Whether the worker is stopped when the second half begins.
    hands_over: bool,
    later_end: JobEnd,
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum JobEnd {
    Acknowledge,
    Requeue,
    /// The consumer exits, so that the broker requeues its message.
    Exit,
}

#[derive(Clone, Copy)]
struct WaitingMessage {
    /// Fixed when the message arrives.
    expires: Duration,
    /// `None` for a live message.
    id: Option<u64>,
}

struct ExpiringRun {
    load: Workload,
    /// The target's TTL in seconds from 3 seconds after the second half has begun.
    later_ttl: u64,
    second_half_began: Option<Duration>,
    engine: Run,
    monitor: TargetMonitor,
    now: Duration,
    dead_letters: BTreeSet<u64>,
    /// The ids of the current pass, by delivery tag.
    delivered: Vec<u64>,
    ready_dead_letters: u64,
    target: VecDeque<WaitingMessage>,
    busy_until: Duration,
    job: Option<WaitingMessage>,
    consumers: u64,
    counters: QueueStatistics,
    reported_handled: u64,
    taken: BTreeSet<u64>,
    handled: BTreeSet<u64>,
    end: Option<RunEnd>,
}

fn sample(target: QueuePosition) -> ProgressSample {
    ProgressSample { target, retry_queues: Vec::new() }
}

fn start_engine() -> Run {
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
    let facts =
        PartFacts { needs_permit: true, reaches_consumers: true, is_observed: true, ..PartFacts::default() };
    let evidence =
        Evidence::new(ConsumerProgress::new(sample(QueuePosition::empty()), FailureTime::default()));
    let part = Part::new(facts, evidence, PartState::default());
    Run::new(vec![part], EngineOptions::default(), limits, controls, Timestamp::UNIX_EPOCH)
}

fn with_ttl(seconds: u64) -> Replay {
    Replay::to(json!({"x-message-ttl": seconds * 1_000}))
}

impl Workload {
    fn run(self) -> ExpiringRun {
        self.run_with_later_ttl(self.ttl)
    }

    fn run_with_later_ttl(self, later_ttl: u64) -> ExpiringRun {
        let mut run = ExpiringRun {
            load: self,
            later_ttl,
            second_half_began: None,
            engine: start_engine(),
            monitor: with_ttl(self.ttl).monitor(),
            now: Duration::ZERO,
            dead_letters: (0..DEAD_LETTERS).collect(),
            delivered: Vec::new(),
            ready_dead_letters: DEAD_LETTERS,
            target: VecDeque::new(),
            busy_until: Duration::ZERO,
            job: None,
            reported_handled: 0,
            consumers: 1,
            counters: QueueStatistics { handled: Some(0), ..QueueStatistics::default() },
            handled: BTreeSet::new(),
            taken: BTreeSet::new(),
            end: None,
        };
        while run.end.is_none() {
            run.now += STEP;
            run.consume();
            let stops = self.hands_over && run.taken.contains(&(DEAD_LETTERS / 2));
            let mut events = vec![if stops { RunEvent::Stop } else { RunEvent::Tick }];
            while !events.is_empty() {
                let commands = run.engine.step(events, Timestamp::UNIX_EPOCH + run.now);
                events = commands.into_iter().flat_map(|command| run.execute(command)).collect();
            }
        }
        run
    }
}

impl ExpiringRun {
    fn ttl(&self) -> u64 {
        let has_changed =
            self.second_half_began.is_some_and(|time| time + Duration::from_secs(3) <= self.now);
        if has_changed { self.later_ttl } else { self.load.ttl }
    }

    fn enqueue(&mut self, id: Option<u64>) {
        self.target.push_back(WaitingMessage { expires: self.now + Duration::from_secs(self.ttl()), id });
    }

    fn consume(&mut self) {
        if self.target.iter().filter(|message| message.id.is_none()).count() < self.load.live_backlog {
            self.enqueue(None);
        }
        self.end_job();
        self.target.retain(|message| self.now < message.expires);
        if let Some(message) = self.target.pop_front_if(|_| self.job.is_none() && self.consumers > 0) {
            let is_later = message.id >= Some(DEAD_LETTERS / 2);
            if is_later {
                self.second_half_began.get_or_insert(self.now);
            }
            self.busy_until = self.now + if is_later { self.load.later_job } else { QUICK_JOB };
            self.job = Some(message);
            self.counters.delivered += 1;
            self.counters.redelivered += u64::from(message.id.is_some_and(|id| !self.taken.insert(id)));
        }
        if self.now.as_millis().is_multiple_of(2_000) {
            let ready = self.target.len() as u64;
            let held = u64::from(self.job.is_some());
            let handled = self.counters.handled.unwrap_or_default();
            self.counters.handled_per_second =
                (handled - std::mem::replace(&mut self.reported_handled, handled)) as f64 / 2.0;
            let statistics =
                QueueStatistics { ready: Some(ready), unacknowledged: Some(held), ..self.counters.clone() };
            self.monitor.replace_vhost(with_ttl(self.ttl()).reporting("work", statistics).vhost(), self.now);
        }
    }

    fn end_job(&mut self) {
        let Some(message) = self.job.take_if(|_| self.busy_until <= self.now) else { return };
        if message.id < Some(DEAD_LETTERS / 2) || self.load.later_end == JobEnd::Acknowledge {
            *self.counters.handled.get_or_insert(0) += 1;
            assert!(message.id.is_none_or(|id| self.handled.insert(id)), "a message is handled twice");
        } else {
            self.target.push_front(message);
            self.consumers = u64::from(self.load.later_end != JobEnd::Exit);
        }
    }

    fn position(&self) -> QueuePosition {
        let order = QueueOrder::Deliveries(Some(self.counters.delivered));
        QueuePosition {
            ready: self.target.len() as u64,
            held: self.job.is_some().into(),
            order,
            ..QueuePosition::empty()
        }
    }

    fn check_target(&mut self, run: RunDepth) -> CheckedTarget {
        let depth =
            QueueDepth { ready: self.target.len() as u64, consumers: self.consumers, is_delayed: false };
        let depths = [("work".to_owned(), depth)].into();
        let permit = self.monitor.permit(&depths, run, self.now);
        let expiry = self.monitor.check_expiry(&depths, run, self.now);
        let observation = Some(TargetObservation { expiry, ..TargetObservation::new(permit) });
        CheckedTarget {
            report: TargetReport { target: None, observation },
            needs_progress: true,
            ..CheckedTarget::default()
        }
    }

    fn execute(&mut self, command: RunCommand) -> Vec<RunEvent> {
        let answer = match command {
            RunCommand::Engine(command) => {
                return self.transfer(command).into_iter().map(RunEvent::from).collect();
            }
            RunCommand::CheckQueues(number, queries) => {
                let targets = queries.iter().map(|query| self.check_target(query.depth)).collect();
                RunEvent::QueuesChecked { number, ready: self.ready_dead_letters, targets }
            }
            RunCommand::Disconnect => RunEvent::Disconnected,
            RunCommand::Observe(RunObservation::Consumers(part)) => {
                RunEvent::ConsumersSampled { part, sample: ConsumerSample::Read(sample(self.position())) }
            }
            RunCommand::Observe(RunObservation::Remaining { .. }) => {
                RunEvent::RemainingCounted { is_complete: true, parts: vec![Default::default()] }
            }
            RunCommand::Observe(RunObservation::ReleasedQueue(part)) => {
                RunEvent::ReleasedQueueCounted { part, depth: Some(self.ready_dead_letters), problem: None }
            }
            RunCommand::Observe(RunObservation::FinalReturns { .. }) => {
                RunEvent::FinalReturnsCounted(vec![crate::run::CountedReturns::of(
                    crate::count::Count::Complete(0),
                )])
            }
            RunCommand::End => {
                self.end = self.engine.parts()[0].end().cloned();
                return Vec::new();
            }
            RunCommand::CountReturns(_) | RunCommand::Observe(RunObservation::Survey(_)) => {
                panic!("unexpected: {command:?}")
            }
        };
        vec![answer]
    }

    fn transfer(&mut self, command: EngineCommand) -> Vec<EngineEvent> {
        let answer = match command {
            EngineCommand::Open { .. } => EngineEvent::Opened { ready: self.dead_letters.len() as u64 },
            EngineCommand::Consume { pass, channel, .. } => {
                self.ready_dead_letters = 0;
                self.delivered = self.dead_letters.iter().copied().collect();
                let action = MessageAction::Publish { over_limit: false };
                let read = |number| {
                    EngineEvent::Read(DeliveredMessage::new(Tag { pass, channel, number }, 1, action.clone()))
                };
                return (1..=self.delivered.len() as u64).map(read).collect();
            }
            EngineCommand::Publish(tag) => {
                self.enqueue(Some(self.delivered[tag.number as usize - 1]));
                EngineEvent::Confirmed(tag)
            }
            EngineCommand::Ack { number, multiple, .. } => {
                let first = if multiple { 0 } else { number as usize - 1 };
                self.dead_letters.retain(|id| !self.delivered[first..number as usize].contains(id));
                return Vec::new();
            }
            EngineCommand::Cancel => EngineEvent::Cancelled,
            EngineCommand::Record(number, _) => EngineEvent::Recorded(number),
            EngineCommand::Flush(number) => EngineEvent::Flushed(number),
            EngineCommand::Checkpoint(number, _) => EngineEvent::Checkpointed(number),
            EngineCommand::Requeue { messages, .. } => {
                self.ready_dead_letters = messages;
                return Vec::new();
            }
            EngineCommand::Forget(_) | EngineCommand::Unlock => {
                return Vec::new();
            }
            EngineCommand::CheckQueues(_) | EngineCommand::Close => panic!("unexpected: {command:?}"),
        };
        vec![answer]
    }
}

#[rstest]
fn message_is_handled_or_remains_a_dead_letter(
    #[values(5, 20, 120)] ttl: u64,
    #[values(0, 4)] live_backlog: usize,
    #[values(false, true)] hands_over: bool,
    #[values(JobEnd::Acknowledge, JobEnd::Requeue, JobEnd::Exit)] later_end: JobEnd,
) {
    for later_job in [1, 15, 100_000].map(Duration::from_secs) {
        let mut run = Workload { ttl, later_job, live_backlog, hands_over, later_end }.run();
        for _ in 0..ttl * 20 {
            run.now += STEP;
            run.consume();
        }
        assert_eq!(run.handled.union(&run.dead_letters).count() as u64, DEAD_LETTERS, "{:?}", run.load);
        let duplicates = run.handled.intersection(&run.dead_letters).count() as u64;
        assert!(duplicates <= run.engine.counts().duplicates_possible, "{:?}", run.load);
    }
}

#[rstest]
fn steady_consumer_gets_each_message_once(
    #[values(5, 20, 120)] ttl: u64,
    #[values(0, 4)] live_backlog: usize,
) {
    let run = Workload {
        ttl,
        later_job: QUICK_JOB,
        live_backlog,
        hands_over: false,
        later_end: JobEnd::Acknowledge,
    }
    .run();
    assert_eq!(run.end, Some(RunEnd::Finished(ReplayOutcome::Completed)), "{} handled", run.handled.len());
    assert_eq!(run.handled.len() as u64, DEAD_LETTERS);
    assert_eq!(run.engine.counts().duplicates_possible, 0);
    assert!(
        run.now < QUICK_JOB * run.counters.delivered as u32 * 2,
        "the consumer was idle for half of {:?}",
        run.now
    );
}

#[rstest]
fn copies_keep_their_expiry_when_the_ttl_is_raised(#[values(90, 86_400)] later_ttl: u64) {
    let load = Workload {
        ttl: 60,
        later_job: QUICK_JOB,
        live_backlog: 0,
        hands_over: false,
        later_end: JobEnd::Exit,
    };
    let mut run = load.run_with_later_ttl(later_ttl);
    // A consumer returns between the two expiries, or later.
    run.now = run.now.max(run.second_half_began.unwrap() + Duration::from_secs(61));
    run.consume();
    let waiting = run.target.iter().filter_map(|message| message.id);
    let kept = BTreeSet::from_iter(run.handled.union(&run.dead_letters).copied().chain(waiting));
    assert_eq!(kept.len() as u64, DEAD_LETTERS);
}

#[rstest]
fn steady_consumer_gets_each_message_once_when_the_ttl_is_raised(#[values(90, 86_400)] later_ttl: u64) {
    let later_end = JobEnd::Acknowledge;
    let load = Workload { ttl: 60, later_job: QUICK_JOB, live_backlog: 0, hands_over: false, later_end };
    let run = load.run_with_later_ttl(later_ttl);
    assert_eq!(run.end, Some(RunEnd::Finished(ReplayOutcome::Completed)));
    assert_eq!(run.engine.counts().duplicates_possible, 0);
}

#[test]
fn route_for_expired_messages_releases_the_originals_immediately() {
    let run = RunDepth { keeps_originals: true, ..RunDepth::default() };
    let keeps_originals_after = |changed: Replay| {
        let mut monitor = with_ttl(60).monitor();
        monitor.replace_vhost(changed.vhost(), Duration::ZERO);
        monitor.permit(&depths(&[("work", 1)]), run, Duration::ZERO);
        monitor.check_expiry(&depths(&[("work", 1)]), run, Duration::ZERO).is_some()
    };
    assert!(keeps_originals_after(Replay::to(json!({}))));
    assert!(!keeps_originals_after(Replay::ordinary(json!({}))));
    assert!(!keeps_originals_after(Replay::ordinary(json!({"x-message-ttl": 60_000}))));
}

#[test]
fn handover_waits_for_a_steady_consumer_and_duplicates_nothing() {
    let run = Workload {
        ttl: 600,
        later_job: QUICK_JOB,
        live_backlog: 0,
        hands_over: true,
        later_end: JobEnd::Acknowledge,
    }
    .run();
    assert_eq!(run.end, Some(RunEnd::Interrupted));
    assert_eq!(run.engine.counts().duplicates_possible, 0);
}

#[test]
fn lasting_live_backlog_leaves_the_run_a_share_of_the_consumer() {
    let load = Workload {
        ttl: 30,
        later_job: QUICK_JOB,
        live_backlog: 40,
        hands_over: false,
        later_end: JobEnd::Acknowledge,
    };
    let run = load.run();
    assert_eq!(run.end, Some(RunEnd::Finished(ReplayOutcome::Completed)));
    assert!(run.counters.delivered < 10 * DEAD_LETTERS, "{} deliveries", run.counters.delivered);
}
