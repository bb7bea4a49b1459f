//! A replay worker's transfer, and its in-memory journal.

use std::collections::BTreeSet;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Duration;

use futures::StreamExt;
use futures::future::BoxFuture;
use lapin::options::BasicConsumeOptions;
use lapin::types::FieldTable;
use redrive_brokers::interface::{BrokerError, ScanError, Transfer};
use redrive_brokers::rabbitmq::amqp;
use redrive_dead_letter::message::{HeaderValue, Message, Outgoing};
use redrive_dead_letter::rewrite::header;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::engine::outcome::{Checkpoint, Counts, ReplayOutcome, RunEnd};
use redrive_replay::engine::{EngineOptions, ReadExtent};
use redrive_replay::evidence::Evidence;
use redrive_replay::exits::ExitKind;
use redrive_replay::plan::messages::{PlanChecklist, PlannedMessages};
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::policy::PartFacts;
use redrive_replay::results::returns::ReturnCriteria;
use redrive_replay::run::{Part, PartState, Run};
use redrive_replay::selection::classifier::MessageClassifier;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_replay::settings::{
    KeptReason, Limits, MessageDecision, ReplayControls, ReplayTarget, RunCanary, RunFence, RunGuard, RunPace,
};
use redrive_worker::clock;
use redrive_worker::transfer::{
    AuditedFields, JournalError, MovedMessage, ReturnTracker, RunSteering, RunTransfer, SharedChecklist,
    TransferJournal, TransferPart, drive,
};
use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;

use super::report::{ReportingHost, RunReport};
use crate::internal_tests::rabbitmq::client::{broker, run_settings};
use crate::internal_tests::rabbitmq::replay_queues::{DLQ, WORK};
use crate::internal_tests::rabbitmq::support::{PATIENCE, Version, Vhost, eventually, guard};

/// The replay's name in the header `header::REQUEST`.
pub(crate) const REQUEST: &str = "shop/run";

/// Which messages move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Pick {
    All,
    Odd,
    None,
}

struct ByNumber {
    pick: Pick,
    to: (String, String),
}

impl MessageClassifier for ByNumber {
    fn classify(&mut self, message: Message, fence: RunFence) -> MessageDecision {
        let id = message.properties.message_id.clone().unwrap();
        let number: usize = id.parse().unwrap();
        let wanted = match self.pick {
            Pick::All => true,
            Pick::Odd => number % 2 == 1,
            Pick::None => false,
        };
        if !wanted {
            return MessageDecision::Leave(KeptReason::NotSelected);
        }
        let mut properties = message.properties;
        let mut headers = properties.headers.take().unwrap_or_default();
        headers.retain(|name, _| !name.starts_with("x-death") && !name.starts_with("x-first-death"));
        headers.insert(header::ID.to_owned(), HeaderValue::from(id.as_str()));
        headers.insert(header::REQUEST.to_owned(), HeaderValue::from(REQUEST));
        let now = i64::try_from(std::time::UNIX_EPOCH.elapsed().unwrap().as_millis()).unwrap();
        headers.insert(header::AT.to_owned(), HeaderValue::I64(now.max(fence.time.as_millisecond())));
        properties.headers = Some(headers);
        let (exchange, routing_key) = self.to.clone();
        let message = Box::new(Outgoing {
            origin: message.origin,
            exchange,
            routing_key,
            properties,
            body: message.body,
        });
        MessageDecision::Publish { message, over_limit: false }
    }
}

/// An in-memory journal that outlives a worker.
#[derive(Clone, Default)]
pub(crate) struct Memory {
    pub(crate) entries: Arc<Mutex<Vec<MovedMessage>>>,
    pub(crate) checkpoints: Arc<Mutex<Vec<Checkpoint>>>,
    pub(crate) fails: Arc<AtomicBool>,
}

impl TransferJournal for Memory {
    fn record(&self, entries: Vec<MovedMessage>) -> BoxFuture<'_, Result<(), JournalError>> {
        Box::pin(async move {
            if self.fails.load(Ordering::SeqCst) {
                return Err("no room".into());
            }
            self.entries.lock().unwrap().extend(entries);
            Ok(())
        })
    }

    fn checkpoint(&self, checkpoint: Checkpoint) -> BoxFuture<'_, Result<(), JournalError>> {
        Box::pin(async move {
            self.checkpoints.lock().unwrap().push(checkpoint);
            Ok(())
        })
    }
}

impl Memory {
    pub(crate) fn last(&self) -> Option<Checkpoint> {
        self.checkpoints.lock().unwrap().last().cloned()
    }

    pub(crate) fn recorded(&self) -> usize {
        self.entries.lock().unwrap().len()
    }
}

/// The settings of a replay before its start. Each test overrides the settings that it covers.
pub(crate) struct Start {
    pub(crate) pick: Pick,
    pub(crate) to: (String, String),
    pub(crate) controls: ReplayControls,
    pub(crate) limits: Limits,
    pub(crate) memory: Memory,
    /// The messages of an exact plan.
    pub(crate) planned: Option<Arc<PlannedMessages>>,
    pub(crate) accepted_losses: BTreeSet<ExitKind>,
    /// The timeout that the consumer sets if the broker permits that. A replay worker sets its deadline.
    pub(crate) own_consumer_timeout: Option<Duration>,
}

impl Start {
    /// Replays every message to the work queue at full speed, with guards that never trip.
    pub(crate) fn all(window: u32) -> Self {
        Self {
            pick: Pick::All,
            to: (String::new(), WORK.to_owned()),
            controls: ReplayControls {
                pace: RunPace {
                    per_second: 100_000,
                    batch: 100_000,
                    pause: Duration::ZERO,
                    ramp: None,
                    window,
                },
                guard: RunGuard {
                    stop_on_return_percent: 100,
                    sample: 100_000,
                    min_returns: 100_000,
                    canary: RunCanary { messages: 5, after: Duration::from_secs(1), tries: 1 },
                    pause_above_target_depth: None,
                    require_consumers: false,
                    max_unroutable: 1,
                    wait_for_returns: Duration::ZERO,
                },
                pause: None,
                cancel: false,
            },
            limits: Limits {
                messages: None,
                scan: 1_000_000,
                deadline: Duration::from_secs(3_600),
                consumer_timeout: None,
                unselected: 0,
                resources: Default::default(),
            },
            memory: Memory::default(),
            planned: None,
            accepted_losses: BTreeSet::new(),
            own_consumer_timeout: None,
        }
    }

    pub(crate) fn picking(mut self, pick: Pick) -> Self {
        self.pick = pick;
        self
    }

    pub(crate) fn paced(mut self, per_second: u32, batch: u32) -> Self {
        self.controls.pace.per_second = per_second;
        self.controls.pace.batch = batch;
        self
    }

    pub(crate) fn go(self, vhost: &Vhost) -> Worker {
        let (exchange, routing_key) = self.to.clone();
        let classifier = ByNumber { pick: self.pick, to: self.to.clone() };
        let target = if exchange.is_empty() {
            ReplayTarget::Queue(routing_key)
        } else {
            ReplayTarget::Exchange { name: exchange, routing_key }
        };
        self.go_by(vhost, classifier, target)
    }

    /// Starts the replay with a custom classifier, which decides where messages go. Unlike a replay worker, it
    /// starts even if the broker's checks refuse the run, so that a test can provoke the failure that they prevent.
    pub(crate) fn go_by(
        self,
        vhost: &Vhost,
        classifier: impl MessageClassifier,
        target: ReplayTarget,
    ) -> Worker {
        let broker = broker(vhost);
        let settings = self.to_settings(vhost, target);
        let memory = self.memory.clone();
        let (controls, ordered) = watch::channel(self.controls.clone());
        let (reports, reported) = watch::channel(RunReport::default());
        let stop = CancellationToken::new();
        let steering = RunSteering { controls: ordered, test_requests: Arc::default(), stop: stop.clone() };
        let task = tokio::spawn(async move {
            let transfer = broker.prepare_transfer(&settings).await.unwrap();
            self.run(transfer, Box::new(classifier), steering, reports).await
        });
        Worker { controls, reports: reported, stop, task, memory }
    }

    fn to_settings(&self, vhost: &Vhost, target: ReplayTarget) -> RunSettings {
        let deadline = self.own_consumer_timeout.unwrap_or(self.limits.deadline);
        RunSettings {
            pace: self.controls.pace.clone(),
            guard: self.controls.guard.clone(),
            limits: Limits { deadline, ..self.limits.clone() },
            accepted_losses: self.accepted_losses.clone(),
            ..run_settings(vhost, DLQ, target)
        }
    }

    /// The consumer timeout remains the test's, so that the broker's own timeout can be provoked.
    async fn run(
        mut self,
        transfer: Arc<dyn Transfer>,
        classifier: Box<dyn MessageClassifier>,
        steering: RunSteering,
        reports: watch::Sender<RunReport>,
    ) -> Result<RunEnd, BrokerError> {
        self.limits.resources.channels = transfer.facts().channels;
        let queues = transfer.facts().queues.clone();
        let criteria = ReturnCriteria {
            request: REQUEST.to_owned(),
            queues,
            frameworks: Default::default(),
            may_drop_headers: false,
            earlier_records: None,
        };
        let planned = self.planned.as_ref().map(|planned| planned.count());
        let checklist = self.planned.map(|planned| PlanChecklist::new(&planned, self.limits.messages, &[]));
        let extent = if checklist.is_some() { ReadExtent::WholeQueue } else { ReadExtent::AtStart };
        let returns =
            ReturnTracker::new(criteria, self.limits.scan, SettingNames::Fields, BrokerWords::COMMON);
        let facts =
            PartFacts { planned, reaches_consumers: true, needs_permit: true, ..PartFacts::default() };
        let part = Part::new(
            facts,
            Evidence::default(),
            PartState { checkpoint: self.memory.last(), ..PartState::default() },
        );
        let options = EngineOptions { extent, planned, ..EngineOptions::default() };
        let run = Run::new(vec![part], options, self.limits, self.controls, clock::now());
        let transfer = RunTransfer {
            parts: vec![TransferPart::new(
                transfer,
                classifier,
                returns,
                checklist.map(SharedChecklist::new),
                Vec::new(),
                None,
            )],
            queue: DLQ.to_owned(),
            takes_turns: false,
            audited: Some(AuditedFields::default()),
            journal: Some(&self.memory),
            keeper: None,
        };
        let driven = drive(run, transfer, &ReportingHost(reports), steering).await;
        match (driven.parts[0].end(), driven.failure) {
            (Some(end @ RunEnd::Finished(_)), _) => Ok(end.clone()),
            (_, Some(ScanError::Broker(error))) => Err(error),
            _ => Ok(RunEnd::Interrupted),
        }
    }
}

/// A running replay worker.
pub(crate) struct Worker {
    pub(crate) controls: watch::Sender<ReplayControls>,
    pub(crate) reports: watch::Receiver<RunReport>,
    pub(crate) stop: CancellationToken,
    pub(crate) task: JoinHandle<Result<RunEnd, BrokerError>>,
    pub(crate) memory: Memory,
}

impl Worker {
    pub(crate) fn counts(&self) -> Counts {
        self.reports.borrow().counts.clone()
    }

    /// Waits until a report meets `condition`.
    pub(crate) async fn shows(&mut self, what: &str, condition: impl FnMut(&RunReport) -> bool) {
        let wait = tokio::time::timeout(PATIENCE, self.reports.wait_for(condition));
        let shown = wait.await.map(|shown| shown.is_ok());
        match shown {
            Ok(shown) => assert!(shown, "it ended before it showed {what}: {:?}", self.reports.borrow()),
            Err(_) => panic!("it does not show {what}: {:?}", self.reports.borrow()),
        }
    }

    /// Waits for the run to end. Fails if its counts don't change for `PATIENCE`.
    pub(crate) async fn ends(mut self) -> (RunEnd, Counts) {
        let mut before = None;
        let ended = loop {
            let counts = self.counts();
            assert!(before.as_ref() != Some(&counts), "it does not end: {:?}", self.reports.borrow());
            match tokio::time::timeout(PATIENCE, &mut self.task).await {
                Ok(ended) => break ended,
                Err(_) => before = Some(counts),
            }
        };
        (ended.unwrap().unwrap(), self.counts())
    }

    pub(crate) async fn finishes(self) -> (ReplayOutcome, Counts) {
        match self.ends().await {
            (RunEnd::Finished(outcome), counts) => (outcome, counts),
            (RunEnd::Interrupted, _) => panic!("it was interrupted"),
        }
    }

    /// Aborts the worker: its connections close without settling any message.
    pub(crate) async fn dies(self) -> Memory {
        self.task.abort();
        let _ = self.task.await;
        self.memory
    }
}

/// Waits until `total` messages of a queue are ready, which shows that none is unacknowledged.
pub(crate) async fn nothing_held(vhost: &Vhost, queue: &str, total: u32) {
    eventually(&format!("{total} ready in {queue}"), async || vhost.ready(queue).await == total).await;
}

/// A consumer that rejects whatever it gets, for as long as its connection lives.
pub(crate) async fn failing_consumer(vhost: &Vhost) -> lapin::Connection {
    let endpoint = vhost.version.endpoint();
    let connection = amqp::connect(&endpoint, &guard(), &vhost.name, "fails").await.unwrap();
    let channel = connection.create_channel().await.unwrap();
    channel.basic_qos(200, lapin::options::BasicQosOptions::default()).await.unwrap();
    let options = BasicConsumeOptions::default();
    let mut consumer =
        channel.basic_consume(WORK.into(), "".into(), options, FieldTable::default()).await.unwrap();
    tokio::spawn(async move {
        let _channel = channel;
        while let Some(Ok(delivery)) = consumer.next().await {
            let options = lapin::options::BasicRejectOptions { requeue: false };
            if delivery.acker.reject(options).await.is_err() {
                return;
            }
        }
    });
    connection
}

/// Runs `rabbitmqctl` on the development cluster's broker.
fn rabbitmqctl(version: Version, arguments: &[&str]) {
    let dev = std::env::var("REDRIVE_DEV").expect("REDRIVE_DEV: eval \"$(hack/dev env)\"");
    let output =
        Command::new(dev).args(["broker", "ctl", version.series()]).args(arguments).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
}

/// A changed setting of a running broker, restored on drop.
pub(crate) struct Setting {
    version: Version,
    back: Vec<String>,
}

impl Setting {
    /// `to` and `back` are Erlang expressions.
    pub(crate) fn change(version: Version, to: &str, back: &str) -> Self {
        Self::by(version, &["eval", to], &["eval", back])
    }

    /// `to` and `back` are arguments of `rabbitmqctl`.
    pub(crate) fn by(version: Version, to: &[&str], back: &[&str]) -> Self {
        let back = back.iter().map(|&part| part.to_owned()).collect();
        // Created first, so that the setting is restored even if the change fails halfway.
        let setting = Self { version, back };
        rabbitmqctl(version, to);
        setting
    }
}

impl Drop for Setting {
    fn drop(&mut self) {
        let back: Vec<&str> = self.back.iter().map(String::as_str).collect();
        rabbitmqctl(self.version, &back);
    }
}

/// The number of consumer timeouts that the broker has logged for this vhost.
pub(crate) fn consumer_timeouts(vhost: &Vhost) -> usize {
    let dev = std::env::var("REDRIVE_DEV").expect("REDRIVE_DEV: eval \"$(hack/dev env)\"");
    let output =
        Command::new(dev).args(["logs", &format!("broker-{}", vhost.version.series())]).output().unwrap();
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let place = format!("in vhost '{}' has timed out", vhost.name);
    String::from_utf8_lossy(&output.stdout).lines().filter(|line| line.contains(&place)).count()
}
