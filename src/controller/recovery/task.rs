//! The recovery of one pipeline: reads the facts, and carries out the decision.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::authentication::v1::SelfSubjectReview;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use kube::{Api, ResourceExt};
use redrive_brokers::interface::{BrokerError, ScanError};
use redrive_replay::run::ReplayStage;
use redrive_replay::settings::thresholds::TICK;
use redrive_resources::{DlqReplay, RetryPipeline};
use redrive_worker::clock;
use serde_json::json;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::count::{CountRequest, CountedDeadLetters, count};
use super::decision::RecoveryStep;
use super::report;
use super::sampling::{PipelineSample, PipelineSampler, SampleTurns};
use super::state::PipelineRecovery;
use crate::controller::Context;
use crate::controller::api_server::{WriteError, written};
use crate::controller::dlq_identity::{DlqIdentity, needs_queue};
use crate::controller::dlq_replay::{recovery_inputs, resolve};
use crate::controller::pipeline_name::PipelineName;
use crate::controller::retry_pipeline::{current, uid};

type CountResult = Result<CountedDeadLetters, ScanError>;

/// The number of DLQ reads by a replay whose tests fail.
const READS_PER_TEST: u32 = 5;
/// How many DLQs are read in parallel.
const PARALLEL_COUNTS: usize = 2;

/// Limits that all tasks share.
pub(super) struct RecoveryLimits {
    samples: SampleTurns,
    counts: Semaphore,
}

impl Default for RecoveryLimits {
    fn default() -> Self {
        Self { samples: SampleTurns::default(), counts: Semaphore::new(PARALLEL_COUNTS) }
    }
}

pub(super) struct RecoveryTask {
    context: Arc<Context>,
    limits: Arc<RecoveryLimits>,
    shutdown: CancellationToken,
    name: PipelineName,
    uid: String,
    api: Api<DlqReplay>,
    sampler: PipelineSampler,
    state: PipelineRecovery,
    count: Option<(JoinHandle<CountResult>, CancellationToken)>,
}

impl RecoveryTask {
    pub(super) fn new(
        pipeline: &RetryPipeline,
        context: Arc<Context>,
        limits: Arc<RecoveryLimits>,
        shutdown: CancellationToken,
    ) -> Self {
        let replays = stored_replays(pipeline, &context);
        Self {
            api: Api::namespaced(context.client.clone(), &pipeline.namespace().unwrap_or_default()),
            context,
            limits,
            shutdown,
            name: PipelineName::of(pipeline),
            uid: uid(pipeline),
            sampler: PipelineSampler::default(),
            state: PipelineRecovery::new(pipeline, &Vec::from_iter(&replays), clock::now()),
            count: None,
        }
    }

    /// Returns at the shutdown, or when the pipeline or its rule is gone.
    pub(super) async fn run(mut self) {
        let shutdown = self.shutdown.clone();
        while let Some(pipeline) = self.stored() {
            let pass = async {
                if let Err(error) = self.pass(&pipeline).await {
                    tracing::info!(pipeline = ?self.name, %error, "a step of recovery failed, and is retried");
                }
                sleep(if self.count.is_some() { TICK } else { self.state.interval(&pipeline) }).await;
            };
            if shutdown.run_until_cancelled(pass).await.is_none() {
                break;
            }
        }
        self.stop_count().await;
        self.context.replays.recovery_memories.remove(&self.uid);
    }

    fn stored(&self) -> Option<Arc<RetryPipeline>> {
        let pipeline = self.context.store.get(&self.name.reference())?.0.as_ref().ok()?.0.clone();
        let is_recovered = pipeline.spec.recovery.is_some() || pipeline.recovery_status().is_some();
        (is_recovered && uid(&pipeline) == self.uid).then_some(pipeline)
    }

    async fn pass(&mut self, seen: &RetryPipeline) -> Result<(), WriteError> {
        // Recovery waits for the pipeline's first reconciliation.
        if seen.reported_status().is_none() {
            return Ok(());
        }
        let sample = self.sample(seen).await;
        self.state.on_sample(sample, clock::now());
        let pipeline = current(self.stored().ok_or(WriteError::Gone)?, &self.context).await?;
        let replays = self.replays(&pipeline).await?;
        let replays = Vec::from_iter(&replays);
        if self.state.notice_changes(&pipeline, &replays, clock::now()) {
            self.stop_count().await;
        }
        self.collect_count().await;
        self.context.replays.recovery_memories.set(&self.uid, self.state.memory());
        let has_budget = self.context.budget_of(&self.uid).is_none_or(|budget| budget.may_survey());
        self.state.timing.set_budget(has_budget);
        let consumers = self.context.consumer_verdicts.get(&self.uid);
        let (step, status) = self.state.next_step(&pipeline, &replays, consumers, clock::now());
        if let Some(status) = status.as_ref().filter(|status| pipeline.recovery_status() != Some(status)) {
            tracing::info!(
                pipeline = ?self.name,
                reason = status.reason,
                breaker = ?status.circuit_breaker.as_ref().map(|breaker| breaker.state),
                recent_successes = self.state.timing.recent_successes(),
                rate_limit = status.rate_limit,
                count = ?self.state.timing.count(),
                "the status of recovery changes"
            );
        }
        report::save(&pipeline, status.as_ref(), &self.context).await?;
        self.execute(step, pipeline).await
    }

    async fn sample(&mut self, pipeline: &RetryPipeline) -> Result<Option<PipelineSample>, BrokerError> {
        self.limits.samples.wait(pipeline).await;
        let Some(broker) = self.context.observer_of(&self.uid) else { return Ok(None) };
        let Some(effective) = pipeline.status.as_ref().and_then(|status| status.effective.as_ref()) else {
            return Ok(None);
        };
        self.sampler.sample(pipeline, &effective.dead_letter.name, &*broker).await
    }

    /// A replay that was just created is read from the API server, because the store may lack it.
    async fn replays(&self, pipeline: &RetryPipeline) -> Result<Vec<DlqReplay>, WriteError> {
        let mut replays = stored_replays(pipeline, &self.context);
        if let Some(name) =
            self.state.open_replay().filter(|name| !replays.iter().any(|one| one.name_any() == *name))
        {
            replays.extend(written(self.api.get_opt(name)).await?.filter(|replay| is_own(replay, pipeline)));
        }
        Ok(replays)
    }

    async fn execute(&mut self, step: RecoveryStep, pipeline: Arc<RetryPipeline>) -> Result<(), WriteError> {
        match step {
            RecoveryStep::Wait => {}
            RecoveryStep::StandBack => self.stop_count().await,
            RecoveryStep::Count => self.start_count(pipeline).await?,
            RecoveryStep::Create(replay) => {
                let now = clock::now();
                self.charge_reads(self.state.timing.read_time() * READS_PER_TEST);
                match written(self.create(*replay)).await {
                    Ok(created) => self.state.on_created(created.name_any(), now),
                    Err(error) => self.state.on_failed_creation(&error, error.is_forbidden(), clock::now()),
                }
            }
            RecoveryStep::Cancel(name) => {
                let cancel = Patch::Merge(json!({"spec": {"cancel": true}}));
                written(self.api.patch(&name, &PatchParams::default(), &cancel)).await?;
            }
            RecoveryStep::Delete(name) => {
                drop(written(self.api.delete(&name, &DeleteParams::default())).await?)
            }
        }
        Ok(())
    }

    /// Reads beyond the budget are not charged, or an outage would stop the surveys long after its end.
    fn charge_reads(&self, took: Duration) {
        if let Some(budget) = self.context.budget_of(&self.uid).filter(|budget| budget.may_survey()) {
            budget.charge_survey(took);
        }
    }

    /// Creates the replay with the operator as its requester, which the admission policies require.
    async fn create(&self, mut replay: DlqReplay) -> Result<DlqReplay, kube::Error> {
        let reviews = Api::all(self.context.client.clone());
        let params = PostParams::default();
        let review = reviews.create(&params, &SelfSubjectReview::default()).await?;
        replay.spec.requested_by = review.status.and_then(|status| status.user_info?.username);
        self.api.create(&params, &replay).await
    }

    /// Counts in a task of its own, so that the circuit breaker keeps getting samples.
    async fn start_count(&mut self, pipeline: Arc<RetryPipeline>) -> Result<(), WriteError> {
        if self.count.is_some() {
            return Ok(());
        }
        let Some(mut request) = self.state.begin_count(clock::now()) else { return Ok(()) };
        request.withheld = recovery_inputs::withheld_messages(&pipeline, &self.context).await?;
        let context = self.context.clone();
        let limits = self.limits.clone();
        let stop = self.shutdown.child_token();
        let token = stop.clone();
        let read = async move {
            let _turn = stop.run_until_cancelled(limits.counts.acquire()).await;
            open_and_count(&pipeline, request, &context, &stop).await
        };
        self.count = Some((tokio::spawn(read), token));
        Ok(())
    }

    async fn collect_count(&mut self) {
        let Some((task, _)) = self.count.take_if(|(task, _)| task.is_finished()) else { return };
        let result = task.await.unwrap_or_else(|panic| Err(ScanError::Failed(panic.to_string())));
        if let Ok(counted) = &result {
            self.charge_reads(counted.took);
        }
        self.state.on_count(result, clock::now());
    }

    /// Waits until the scan has requeued its messages in their order.
    async fn stop_count(&mut self) {
        if let Some((task, stop)) = &mut self.count {
            stop.cancel();
            let _ = task.await;
        }
        self.count = None;
    }
}

async fn open_and_count(
    pipeline: &RetryPipeline,
    request: CountRequest,
    context: &Context,
    stop: &CancellationToken,
) -> CountResult {
    let open = resolve::open_dlq(pipeline, context, "redrive recovery");
    let dlq = stop.run_until_cancelled(open).await.ok_or(ScanError::Cancelled)??;
    context.survey_times.begin(&uid(pipeline));
    let result = count(pipeline, &*dlq, request, stop).await;
    context.delivery_counts.record(pipeline, dlq.delivery_count());
    dlq.close().await;
    context.survey_times.end(&uid(pipeline), Duration::ZERO);
    result
}

/// Whether a replay is an automatic, an open or a rejected one of the pipeline.
fn is_own(replay: &DlqReplay, pipeline: &RetryPipeline) -> bool {
    pipeline.metadata.name.as_ref() == Some(&replay.spec.pipeline_ref.name)
        && replay.metadata.namespace == pipeline.metadata.namespace
        && (replay.is_automatic() || replay.summary().is_none() || replay.is_rejected())
}

/// The pipeline's own replays, and users' replays of a shared DLQ.
fn stored_replays(pipeline: &RetryPipeline, context: &Context) -> Vec<DlqReplay> {
    let sharing = match pipeline.spec.has_external_dlq() {
        true => DlqIdentity::of(pipeline).pipelines(&context.store),
        false => Vec::new(),
    };
    let matters = |replay: &&DlqReplay| {
        let has_released_queue = replay.stage().is_some_and(ReplayStage::has_released_queue);
        is_own(replay, pipeline)
            || (!replay.is_automatic() && !has_released_queue && needs_queue(replay, &sharing))
    };
    context.replays.all().iter().filter_map(|one| one.0.as_ref().ok()).filter(matters).cloned().collect()
}
