//! One replay, with the parts that a controller plays: it starts workers, and passes on what users ask for.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use redrive_brokers::interface::{Broker, Capabilities, ScanError};
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayControls;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplaySpec, ProgressOutcome, ReplayProgress, RunName};
use redrive_worker::audit::{AuditSubject, AuditTrail};
use redrive_worker::plan::{NewPlan, make_plan, open_options};
use redrive_worker::store::{Directive, RequestedEnd};
use redrive_worker::{WorkerEnd, WorkerError, WorkerPlan, clock, work};
use serde_json::{Value, json};
use tokio_util::sync::CancellationToken;

use super::fixture::{BrokerFixture, WORK_QUEUE};
use super::storage::{ReplayStorage, WorkerStorage};

/// A spec that moves at full speed, needs no consumer and waits for no returns, unless `changes` say otherwise.
pub(crate) fn to_spec(changes: &Value) -> DlqReplaySpec {
    let mut spec = json!({
        "pipelineRef": {"name": WORK_QUEUE},
        "justification": "a test",
        "pace": {"messagesPerSecond": 100_000},
        "guard": {"requireConsumers": false, "waitForReturns": "0s"},
    });
    json_patch::merge(&mut spec, changes);
    serde_json::from_value(spec).unwrap()
}

pub(crate) struct TestReplay {
    broker: Arc<dyn Broker>,
    run: RunSettings,
    pub(crate) plan: NewPlan,
    admitted: Timestamp,
    /// `None` if moved messages are not retried.
    pub(crate) retry_queues: Option<Vec<String>>,
    pub(crate) storage: Arc<ReplayStorage>,
}

impl TestReplay {
    /// Plans a replay from the DLQ to the work queue. [`to_spec`] explains `changes`.
    pub(crate) async fn plan(fixture: &impl BrokerFixture, changes: Value) -> Self {
        Self::plan_with(fixture.client(), fixture, changes).await.unwrap()
    }

    pub(crate) async fn plan_with(
        broker: Arc<dyn Broker>,
        fixture: &impl BrokerFixture,
        changes: Value,
    ) -> Result<Self, ScanError> {
        let settings = Self::to_settings(&*broker, fixture, &changes);
        Self::plan_run(broker, settings).await
    }

    pub(crate) fn to_settings(
        broker: &dyn Broker,
        fixture: &impl BrokerFixture,
        changes: &Value,
    ) -> RunSettings {
        let uid = format!("{:016x}", getrandom::u64().unwrap());
        let name = RunName { namespace: "shop", name: &uid, uid: &uid };
        let mut settings = to_spec(changes)
            .to_direct_settings(
                name,
                fixture.dlq_name(),
                fixture.work_queue_name(),
                SettingNames::Fields,
                Default::default(),
            )
            .unwrap();
        settings.replay_exchange.take_if(|_| !broker.capabilities().has_exchanges);
        RunSettings { vhost: fixture.vhost().to_owned(), ..settings }
    }

    pub(crate) async fn plan_run(broker: Arc<dyn Broker>, run: RunSettings) -> Result<Self, ScanError> {
        let mut options = open_options(&run);
        options.lock_wait = Duration::from_secs(10);
        let queue = broker.open(&run.vhost, &run.from, options).await?;
        let plan = make_plan(&*queue, &run, &CancellationToken::new(), Capabilities::RABBITMQ.words).await;
        queue.close().await;
        let storage = Arc::new(ReplayStorage::new(Directive::Go(run.initial_controls())));
        Ok(Self { broker, run, plan: plan?, admitted: clock::now(), retry_queues: None, storage })
    }

    /// Makes the workers look for returns in another queue too, as in a pipeline's quarantine.
    pub(crate) fn with_failure_queue(mut self, queue: &str) -> Self {
        self.run.failure_queues.push(queue.to_owned());
        self
    }

    /// Starts one worker after another until the replay has an outcome.
    pub(crate) async fn finish(&self) -> ProgressOutcome {
        loop {
            if let Some(Err(error)) = self.work(&CancellationToken::new(), u64::MAX).await {
                eprintln!("the worker has failed: {error}");
            }
            if let Some(outcome) = self.progress().outcome {
                return outcome;
            }
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    }

    /// Runs the replay to its end, while `user` does something else.
    pub(crate) async fn finish_while(&self, user: impl Future<Output = ()>) -> ProgressOutcome {
        tokio::join!(Box::pin(self.finish()), Box::pin(user)).0
    }

    /// Runs a worker until it is stopped in an orderly way.
    pub(crate) async fn work_until(&self, stop: &CancellationToken) -> Option<WorkerEnd> {
        self.work(stop, u64::MAX).await.map(Result::unwrap)
    }

    /// Runs a worker, and drops it at this step of [`WorkerStorage`]. Returns whether it got that far.
    pub(crate) async fn kill_at(&self, step: u64) -> bool {
        self.work(&CancellationToken::new(), step).await.map(Result::unwrap).is_none()
    }

    /// `None` if the worker was killed.
    async fn work(&self, stop: &CancellationToken, last_step: u64) -> Option<Result<WorkerEnd, WorkerError>> {
        // As in a Job, only the plan knows single messages.
        let mut run = RunSettings { withheld: Arc::default(), ..self.run.clone() };
        run.recovery.old_undated = None;
        let plan = WorkerPlan {
            broker: self.broker.clone(),
            run,
            shown: self.plan.shown.clone(),
            messages: self.plan.messages.clone(),
            broker_id: None,
            retry_queues: self.retry_queues.clone().unwrap_or_default(),
            has_retries: self.retry_queues.is_some(),
            may_drop_headers: true,
            admitted: self.admitted,
        };
        let storage = Arc::new(WorkerStorage::new(self.storage.clone(), last_step));
        let trail = AuditTrail::new(AuditSubject::default(), Some(storage.clone()), true, false);
        let worker = Box::pin(work(plan, storage.clone(), trail, stop));
        storage.killed.run_until_cancelled(worker).await
    }

    /// The exchange through which the messages would keep their routing key.
    pub(crate) fn replay_exchange(&self) -> String {
        self.run.replay_exchange.clone().unwrap()
    }

    pub(crate) fn progress(&self) -> ReplayProgress {
        self.storage.progress.borrow().clone()
    }

    /// Returns the first saved progress that fulfils a condition.
    pub(crate) async fn wait_for(&self, condition: impl Fn(&ReplayProgress) -> bool) -> ReplayProgress {
        let mut saved = self.storage.progress.subscribe();
        let progress = saved.wait_for(|progress| condition(progress) || progress.outcome.is_some()).await;
        let progress = progress.unwrap().clone();
        assert!(condition(&progress), "the replay has ended first: {progress:?}");
        progress
    }

    /// Waits for a pause, and returns its reason.
    pub(crate) async fn wait_for_pause(&self) -> String {
        let progress = self.wait_for(|progress| progress.stage().is_paused()).await;
        progress.message.unwrap()
    }

    /// Applies a change to the first controls.
    pub(crate) fn steer(&self, change: impl FnOnce(&mut ReplayControls)) {
        let mut controls = self.run.initial_controls();
        change(&mut controls);
        self.storage.directive.send_replace(Directive::Go(controls));
    }

    pub(crate) fn cancel(&self) {
        let end = RequestedEnd { reason: ReplayReason::Cancelled, why: "cancelled by the test".to_owned() };
        self.storage.directive.send_replace(Directive::End(end));
    }

    /// The numbers of the messages that have an audit record.
    pub(crate) fn audited(&self) -> BTreeSet<u32> {
        self.audited_ids().iter().map(|id| id.trim_start_matches("order-").parse().unwrap()).collect()
    }

    pub(crate) fn audited_ids(&self) -> BTreeSet<String> {
        let to_id = |record: &Vec<u8>| {
            let record: Value = serde_json::from_slice(record).unwrap();
            let id = record["messageId"].as_str().unwrap_or_else(|| panic!("no message id in {record}"));
            id.to_owned()
        };
        self.storage.audit_records.lock().unwrap().iter().map(to_id).collect()
    }
}
