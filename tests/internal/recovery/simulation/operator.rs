//! Plays the API server and the controller of replays. All decisions, reads, plans and workers are the real ones.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use kube::ResourceExt;
use redrive_brokers::interface::{Broker, OpenOptions};
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_resources::{BreakerState, DlqReplay, RecoveryStatus, RetryPipeline, Time};
use redrive_worker::clock;
use serde_json::{from_value, json};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::scenario::{DLQ, Event, WORK_QUEUE};
use super::service::Service;
use crate::controller::consumer_verdicts::LastConsumerCheck;
use crate::controller::recovery::count::count;
use crate::controller::recovery::decision::RecoveryStep;
use crate::controller::recovery::sampling::PipelineSampler;
use crate::controller::recovery::state::PipelineRecovery;
use crate::internal_tests::harness::{TestReplay, to_spec};

/// The time for a plan and the start of a Job.
const START_TIME: Duration = Duration::from_secs(3);

/// What users have seen of one pipeline.
#[derive(Default)]
pub(super) struct OperatorLog {
    /// Each status with its second.
    pub statuses: Vec<(u64, RecoveryStatus)>,
    pub replays: u64,
    /// The replays for which recovery has claimed that other messages succeed.
    pub replays_among_successes: u64,
    pub counts: u64,
    /// How often a new process has found the status marked as out of date.
    pub stale_statuses: u64,
}

pub(super) struct Operator {
    service: Arc<Service>,
    pipeline: RetryPipeline,
    state: PipelineRecovery,
    sampler: PipelineSampler,
    last_replay: Option<DlqReplay>,
    worker: Option<Arc<TestReplay>>,
    discard: Option<DlqReplay>,
    withheld: Arc<HashSet<Fingerprint>>,
    fails_creation: bool,
    log: OperatorLog,
}

impl Operator {
    pub(super) fn new(service: Arc<Service>) -> Self {
        let pipeline = service.scenario.to_pipeline();
        Self {
            state: PipelineRecovery::new(&pipeline, &[], clock::now()),
            service,
            pipeline,
            sampler: PipelineSampler::default(),
            last_replay: None,
            worker: None,
            discard: None,
            withheld: Arc::default(),
            fails_creation: false,
            log: OperatorLog::default(),
        }
    }

    pub(super) async fn run(mut self) -> OperatorLog {
        let scenario = self.service.scenario.clone();
        let mut events = scenario.events.iter().peekable();
        while self.service.second() < scenario.outage_end() + scenario.runs_on {
            while let Some((_, event)) = events.next_if(|(time, _)| *time <= self.service.second()) {
                self.handle(*event).await;
            }
            let interval = self.pass().await;
            sleep(interval).await;
            assert!(!self.is_status_stale(), "{:?}", self.log.statuses.last());
        }
        self.log
    }

    fn is_status_stale(&self) -> bool {
        self.pipeline.recovery_status().is_some_and(|status| status.staleness(clock::now()).is_some())
    }

    /// Returns the time until the next pass.
    async fn pass(&mut self) -> Duration {
        self.copy_progress();
        let now = clock::now();
        self.state.on_sample(self.sampler.sample(&self.pipeline, DLQ, &self.service.broker).await, now);
        let replays = Vec::from_iter(self.last_replay.iter().chain(&self.discard));
        self.state.notice_changes(&self.pipeline, &replays, now);
        let (step, status) =
            self.state.next_step(&self.pipeline, &replays, LastConsumerCheck::Done(None), now);
        self.save(status.unwrap());
        match step {
            RecoveryStep::Count => {
                self.count().await;
                return Duration::from_secs(1);
            }
            RecoveryStep::Create(replay) => self.create(*replay).await,
            RecoveryStep::Cancel(_) => {
                self.last_replay.as_mut().unwrap().spec.cancel = true;
                self.worker.as_ref().unwrap().cancel();
            }
            _ => {}
        }
        self.state.interval(&self.pipeline)
    }

    fn save(&mut self, status: RecoveryStatus) {
        if self.pipeline.recovery_status() == Some(&status) {
            return;
        }
        let is_open =
            status.circuit_breaker.as_ref().is_some_and(|breaker| breaker.state == BreakerState::Open);
        self.service.pauses_retries.store(is_open, Ordering::Relaxed);
        println!(
            "{} {}, due {:?}, breaker open: {is_open}",
            self.service.second(),
            status.reason,
            status.due
        );
        self.log.statuses.push((self.service.second(), status.clone()));
        self.pipeline.status.as_mut().unwrap().recovery = Some(status);
    }

    async fn count(&mut self) {
        let Some(mut request) = self.state.begin_count(clock::now()) else { return };
        request.withheld = self.withheld.clone();
        let read = async {
            let dlq =
                self.service.broker.open("", DLQ, OpenOptions::new("count", Default::default())).await?;
            count(&self.pipeline, &*dlq, request, &CancellationToken::new()).await
        };
        self.state.on_count(read.await, clock::now());
        self.log.counts += 1;
    }

    async fn create(&mut self, mut replay: DlqReplay) {
        if std::mem::take(&mut self.fails_creation) {
            return self.state.on_failed_creation(&"timeout", false, clock::now());
        }
        self.state.on_created(replay.name_any(), clock::now());
        replay.metadata.uid = Some(self.log.replays.to_string());
        let mut planned = self.plan(&replay).await;
        planned.retry_queues = self.pipeline.retry_queues_of(&replay.spec);
        let status =
            json!({"plan": planned.plan.shown, "admission": {"by": "Recovery", "time": Time(clock::now())}});
        replay.status = Some(from_value(status).unwrap());
        let worker = self.worker.insert(Arc::new(planned)).clone();
        tokio::task::spawn_local(async move {
            sleep(START_TIME).await;
            worker.finish().await
        });
        self.log.replays_among_successes += u64::from(replay.spec.recovery.as_ref().unwrap().others_succeed);
        self.last_replay = Some(replay);
        self.log.replays += 1;
    }

    /// Waits for a broker that is down.
    async fn plan(&self, replay: &DlqReplay) -> TestReplay {
        let mut run = replay.to_settings(&self.pipeline).unwrap();
        run.withheld = self.withheld.clone();
        run.recovery.old_undated = None;
        self.state.memory().apply_to(&mut run.recovery);
        loop {
            match TestReplay::plan_run(Arc::new(self.service.broker.clone()), run.clone()).await {
                Err(error) if error.can_pass() => sleep(START_TIME).await,
                planned => return planned.unwrap(),
            }
        }
    }

    fn copy_progress(&mut self) {
        let Some((worker, replay)) = self.worker.as_ref().zip(self.last_replay.as_mut()) else { return };
        let status = replay.status.as_mut().unwrap();
        let progress = status.progress.insert(worker.progress());
        let Some(outcome) = &progress.outcome else { return };
        println!(
            "{} moved {}, harmful rate {:?}: {}",
            self.service.second(),
            progress.replayed,
            progress.harmful_rate,
            outcome.message
        );
        let summary = json!({
            "result": outcome.result, "message": outcome.message, "finished": Time(clock::now()),
            "matched": 0, "replayed": progress.replayed, "failed": 0, "skipped": 0, "duplicatesPossible": 0,
        });
        status.summary = Some(from_value(summary).unwrap());
        self.worker = None;
    }

    async fn handle(&mut self, event: Event) {
        let service = self.service.clone();
        match event {
            Event::Batch(count) => (0..count).for_each(|_| service.publish(false)),
            Event::GoodDeadLetters(count) => (0..count).for_each(|_| service.add_dead_letter(false)),
            Event::PoisonDeadLetters(count) => (0..count).for_each(|_| service.add_dead_letter(true)),
            Event::OperatorStops(seconds) => {
                sleep(Duration::from_secs(seconds)).await;
                self.log.stale_statuses += u64::from(self.is_status_stale());
                self.state =
                    PipelineRecovery::new(&self.pipeline, &Vec::from_iter(&self.last_replay), clock::now());
            }
            Event::BrokerStops(seconds) => {
                service.broker.set_down(true);
                service.broker.reset_counters(WORK_QUEUE);
                tokio::spawn(async move {
                    sleep(Duration::from_secs(seconds)).await;
                    service.broker.set_down(false);
                });
            }
            Event::ApiError => self.fails_creation = true,
            Event::DiscardRequested(count) => self.request_discard(count).await,
            Event::DiscardCancelled => {
                self.discard = None;
                self.withheld = Arc::default();
            }
        }
    }

    async fn request_discard(&mut self, count: usize) {
        let mut discard = DlqReplay::new("mine", to_spec(&json!({"pace": null})));
        let plan = self.plan(&discard).await.plan;
        discard.spec = to_spec(&json!({"to": {"discard": {}}}));
        let phase = json!({
            "type": "Succeeded", "status": "Unknown", "reason": "AwaitingApproval", "message": "",
            "lastTransitionTime": Time(clock::now()),
        });
        discard.status = Some(from_value(json!({"plan": plan.shown, "conditions": [phase]})).unwrap());
        self.withheld = Arc::new(plan.messages.unwrap().within(None).take(count).collect());
        self.discard = Some(discard);
    }
}
