//! Runs the replay of a scenario, and keeps what a user could have seen of it.

use std::collections::BTreeSet;
use std::fmt;
use std::time::Duration;

use redrive_dead_letter::message::{Message, Outgoing};
use redrive_replay::selection::schedule::RecoverySchedule;
use redrive_resources::{ProgressOutcome, ReplayProgress};
use redrive_topology::finding::Severity;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use super::application::{Application, ConsumerRecord, WARM_UP};
use super::scenario::{Disturbance, Mode, Scenario};
use crate::internal_tests::harness::{
    BrokerFixture, DLQ, MemoryFixture, TestDirectReplay, TestReplay, WORK_QUEUE, order,
};
use crate::internal_tests::memory_broker::ConsumerVerdict;

const OTHER_WORK_QUEUE: &str = "invoices";
/// The step of the worker's storage at which it is killed. Some messages have moved by then.
const KILL_STEP: u64 = 9;

pub(super) struct SimulatedReplay {
    pub(super) scenario: Scenario,
    pub(super) outcome: ProgressOutcome,
    pub(super) progress: ReplayProgress,
    /// Each progress that was saved.
    pub(super) history: Vec<ReplayProgress>,
    /// At the end of the replay.
    pub(super) record: ConsumerRecord,
    /// The replayed messages that have neither succeeded nor been purged, and are gone once all copies have expired.
    pub(super) lost: BTreeSet<u32>,
    pub(super) took: Duration,
    /// The time from the last acknowledgement of a moved message to the result.
    pub(super) idled: Duration,
    pub(super) plan_has_error: bool,
}

impl SimulatedReplay {
    pub(super) fn run(scenario: Scenario) -> Self {
        let runtime =
            tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build().unwrap();
        let replay = runtime.block_on(Box::pin(simulate(scenario)));
        println!("{replay}");
        replay
    }

    pub(super) fn succeeded(&self) -> i64 {
        self.record.succeeded.len() as i64
    }

    pub(super) fn failed(&self) -> i64 {
        self.record.failed.len() as i64
    }

    pub(super) fn was_paused_for_failures(&self) -> bool {
        self.history.iter().any(|progress| progress.next_test.is_some())
    }

    pub(super) fn says(&self, text: &str) -> bool {
        self.outcome.message.contains(text)
    }
}

impl fmt::Display for SimulatedReplay {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(out, "{:?}", self.scenario)?;
        let (moved, succeeded, failed) = (self.progress.replayed, self.succeeded(), self.failed());
        let (took, idled) = (self.took.as_secs(), self.idled.as_secs());
        writeln!(
            out,
            "  {moved} moved, {succeeded} succeeded, {failed} failed, took {took}s, idled {idled}s"
        )?;
        let waits =
            BTreeSet::from_iter(self.history.iter().filter_map(|progress| progress.message.as_deref()));
        writeln!(out, "  {:?}", Vec::from_iter(waits.iter().take(8)))?;
        writeln!(out, "  {:?}", self.progress.causes)?;
        write!(out, "  {}: {}", self.outcome.result, self.outcome.message)
    }
}

async fn simulate(scenario: Scenario) -> SimulatedReplay {
    let fixture = MemoryFixture::new();
    fixture.dead_letter((0..scenario.dead_letters).map(to_dead_letter).collect()).await;
    let application = Application::start(&scenario, &fixture.broker);
    sleep(WARM_UP).await;
    let began = Instant::now();
    let (history, plan_has_error) = match scenario.mode {
        Mode::Joint => (Box::pin(run_joint(&scenario, &fixture)).await, false),
        _ => Box::pin(run_alone(&scenario, &fixture)).await,
    };
    let progress = history.last().unwrap().clone();
    let record = application.record.lock().unwrap().clone();
    let took = began.elapsed();
    let idled = record.last_acknowledgement.unwrap_or(began).elapsed();
    if scenario.has_ttl() {
        sleep(Duration::from_secs(601)).await;
    }
    let kept = application.kept_messages();
    let ConsumerRecord { succeeded, purged, .. } = application.record.lock().unwrap().clone();
    let is_lost =
        |number: &u32| !succeeded.contains_key(number) && !purged.contains(number) && !kept.contains(number);
    SimulatedReplay {
        lost: (0..scenario.dead_letters).filter(is_lost).collect(),
        outcome: progress.outcome.clone().unwrap(),
        scenario,
        progress,
        history,
        record,
        took,
        idled,
        plan_has_error,
    }
}

fn to_dead_letter(number: u32) -> Message {
    let mut message = order(number);
    let headers = [("x-error-type", Scenario::cause_of(number)), ("incident", "1")];
    message.properties.headers = Some(headers.map(|(name, value)| (name.to_owned(), value.into())).into());
    message
}

fn to_spec(scenario: &Scenario) -> Value {
    let ramp = scenario.has_ramp.then(|| json!({"from": 2, "every": "5s", "factor": 2}));
    let adaptive = matches!(scenario.mode, Mode::Adaptive | Mode::Recovery).then_some(true);
    json!({
        "select": {"headers": {"incident": "1"}},
        "pace": {"messagesPerSecond": scenario.rate, "ramp": ramp},
        "adaptivePace": adaptive,
        "guard": null,
    })
}

/// Returns the saved progresses, and whether the plan has an error.
async fn run_alone(scenario: &Scenario, fixture: &MemoryFixture) -> (Vec<ReplayProgress>, bool) {
    let mut spec = to_spec(scenario);
    spec["to"] = json!({"queue": {"name": scenario.target}});
    let mut settings = TestReplay::to_settings(&*fixture.client(), fixture, &spec);
    if scenario.mode == Mode::Recovery {
        let delays = vec![Duration::from_secs(60)];
        settings.criteria.recovery =
            Some(RecoverySchedule { delays, others_succeed: false, has_quarantine: false });
    }
    let replay = TestReplay::plan_run(fixture.client(), settings).await.unwrap();
    if scenario.disturbance == Disturbance::Kill {
        replay.kill_at(KILL_STEP).await;
    }
    replay.finish().await;
    let has_error = replay.plan.shown.findings.iter().any(|finding| finding.severity == Severity::Error);
    (replay.storage.history.lock().unwrap().clone(), has_error)
}

async fn run_joint(scenario: &Scenario, fixture: &MemoryFixture) -> Vec<ReplayProgress> {
    let broker = &fixture.broker;
    broker.declare(OTHER_WORK_QUEUE, Some(DLQ));
    let _consumer = broker.consume(OTHER_WORK_QUEUE, |_| ConsumerVerdict::Acknowledge);
    for number in 1_000_000..1_000_020 {
        let Message { origin, exchange, properties, body, .. } = to_dead_letter(number);
        let routing_key = OTHER_WORK_QUEUE.to_owned();
        broker.dead_letter(OTHER_WORK_QUEUE, Outgoing { origin, exchange, routing_key, properties, body });
    }
    let mut parts = TestDirectReplay::plan(fixture.client(), "", &to_spec(scenario)).await.run().await;
    assert_eq!(parts[OTHER_WORK_QUEUE].summary.stayed, Some(0), "{scenario:?}");
    parts.remove(WORK_QUEUE).unwrap().history
}
