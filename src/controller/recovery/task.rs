//! The recovery of one pipeline: reads the facts, and carries out the decision.

use std::sync::Arc;
use std::time::Duration;

use k8s_openapi::api::authentication::v1::SelfSubjectReview;
use kube::api::{DeleteParams, Patch, PatchParams, PostParams};
use kube::{Api, ResourceExt};
use serde_json::json;
use tokio::sync::Semaphore;
use tokio::task::JoinHandle;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::count::{CountResult, count};
use super::decision::{Blockage, RecoveryFacts, RecoveryStep, UNREADABLE, decide};
use super::sampling::{self, RetryDepth, STATISTICS_INTERVAL, SampleTurns};
use super::{breaker, report};
use crate::api::conditions::{ReplayReason, now};
use crate::api::{DlqReplay, RecoveryStatus, RetryPipeline};
use crate::brokers::interface::{BrokerError, ScanError};
use crate::controller::Context;
use crate::controller::api_server::{WriteError, written};
use crate::controller::dlq_identity::{DlqIdentity, needs_queue};
use crate::controller::pipeline_name::PipelineName;
use crate::controller::retry_pipeline::{current, uid};
use crate::replay::recovery::count::RecoveryCount;
use crate::replay::recovery::retry_breaker::RetryBreaker;
use crate::replay::recovery::signs::UsualTraffic;
use crate::replay::recovery::timing::{AttemptResult, RecoveryTiming};
use crate::replay::recovery::traffic::{TrafficHistory, TrafficSample};
use crate::replay::run::to_epoch_millis;
use crate::replay_worker::clock::epoch_millis;

/// The interval with a circuit breaker, and during an outage or its recovery, when every second of delay matters.
const SHORT_INTERVAL: Duration = Duration::from_secs(1);
/// The number of DLQ reads by a replay whose tests fail.
const READS_PER_TEST: u32 = 5;
/// How many DLQs are read in parallel.
const PARALLEL_COUNTS: usize = 2;
/// The time for which a transient failure is not reported, and the delay after a reported failure, in milliseconds.
const RETRY_DELAY: u64 = 60_000;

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
    /// The generation of the pipeline that `timing` and `failure` are for.
    generation: Option<i64>,
    traffic: TrafficHistory,
    usual: UsualTraffic,
    retry_depth: RetryDepth,
    timing: RecoveryTiming,
    breaker: RetryBreaker,
    failure: Option<Blockage>,
    /// Since when all samples have failed; `unread_since` is the same for counts.
    unsampled_since: Option<u64>,
    unread_since: Option<u64>,
    count: Option<(JoinHandle<CountResult>, CancellationToken)>,
    /// The automatic replay whose end was not seen yet.
    replay: Option<String>,
    /// Whether this task, and not a user, has cancelled that replay.
    has_cancelled: bool,
    /// Whether the task has not yet read the replays of an earlier operator process.
    is_new: bool,
}

impl RecoveryTask {
    pub(super) fn new(
        pipeline: &RetryPipeline,
        context: Arc<Context>,
        limits: Arc<RecoveryLimits>,
        shutdown: CancellationToken,
    ) -> Self {
        Self {
            api: Api::namespaced(context.client.clone(), &pipeline.namespace().unwrap_or_default()),
            context,
            limits,
            shutdown,
            name: PipelineName::of(pipeline),
            uid: uid(pipeline),
            generation: pipeline.metadata.generation,
            traffic: TrafficHistory::default(),
            usual: UsualTraffic::default(),
            retry_depth: RetryDepth::default(),
            timing: RecoveryTiming::default(),
            breaker: RetryBreaker::new(epoch_millis()),
            failure: None,
            unsampled_since: None,
            unread_since: None,
            count: None,
            replay: None,
            has_cancelled: false,
            is_new: true,
        }
    }

    /// Returns at the shutdown, or when the pipeline or its rule is gone.
    pub(super) async fn run(mut self) {
        let shutdown = self.shutdown.clone();
        while let Some(pipeline) = self.stored() {
            let has_breaker = pipeline.spec.breaker_mode().is_some();
            let pass = async {
                if let Err(error) = self.pass(pipeline).await {
                    tracing::info!(pipeline = ?self.name, %error, "a step of recovery failed, and is retried");
                }
                let is_busy = self.count.is_some() || self.replay.is_some() || self.timing.is_urgent();
                sleep(if has_breaker || is_busy { SHORT_INTERVAL } else { STATISTICS_INTERVAL }).await;
            };
            if shutdown.run_until_cancelled(pass).await.is_none() {
                break;
            }
        }
        self.stop_count().await;
    }

    fn stored(&self) -> Option<Arc<RetryPipeline>> {
        let pipeline = self.context.store.get(&self.name.reference())?.0.as_ref().ok()?.0.clone();
        let is_recovered = pipeline.spec.recovery.is_some() || pipeline.recovery_status().is_some();
        (is_recovered && uid(&pipeline) == self.uid).then_some(pipeline)
    }

    async fn pass(&mut self, seen: Arc<RetryPipeline>) -> Result<(), WriteError> {
        // Recovery waits for the pipeline's first reconciliation.
        if seen.status.as_ref().is_none_or(|status| status.conditions.is_empty()) {
            return Ok(());
        }
        self.failure.take_if(|failure| failure.until.is_none_or(|until| until <= epoch_millis()));
        let is_sampled = self.sample(&seen).await;
        let pipeline = current(self.stored().ok_or(WriteError::Gone)?, &self.context).await?;
        if std::mem::replace(&mut self.generation, pipeline.metadata.generation) != self.generation {
            self.stand_back().await;
        }
        self.collect_count().await;
        let replays = self.replays(&pipeline).await?;
        let replays: Vec<&DlqReplay> = replays.iter().collect();
        self.track_replay(&replays);
        let open = replays.iter().filter(|replay| replay.summary().is_none() && !replay.spec.suspend);
        let moved = open.filter_map(|replay| Some(replay.progress()?.replayed.unsigned_abs())).max();
        self.usual.skip_replay(moved, epoch_millis());
        self.breaker.set_failed_tests(self.timing.failed_tests(moved, epoch_millis()));
        self.timing
            .set_budget(self.context.vhosts.budget_of(&self.uid).is_none_or(|budget| budget.may_survey()));
        let timing = &self.timing;
        let usual = &self.usual;
        let failure = self.failure.as_ref();
        let (step, status) = decide(&RecoveryFacts {
            pipeline: &pipeline,
            replays: &replays,
            timing,
            usual,
            failure,
            now: epoch_millis(),
        });
        let is_blocked =
            status.as_ref().is_some_and(|status| breaker::prevents_draining(&pipeline, status, &replays));
        let traffic = is_sampled.then_some(&self.traffic);
        let consumers = self.context.consumer_verdicts.get(&self.uid);
        let circuit_breaker =
            breaker::next(&pipeline, &mut self.breaker, traffic, consumers, is_blocked, now());
        let status = status.map(|status| RecoveryStatus { circuit_breaker, ..status });
        if let Some(status) = status.as_ref().filter(|status| pipeline.recovery_status() != Some(status)) {
            tracing::info!(
                pipeline = ?self.name,
                reason = status.reason,
                breaker = ?status.circuit_breaker.as_ref().map(|breaker| breaker.state),
                traffic = ?self.timing.window(),
                excused_since = self.timing.excused_since(),
                rate_limit = status.rate_limit,
                count = ?self.timing.count(),
                "the status of recovery changes"
            );
        }
        report::save(&pipeline, status.as_ref(), &self.context).await?;
        self.execute(step, pipeline).await
    }

    /// Returns whether there is a new sample.
    async fn sample(&mut self, pipeline: &RetryPipeline) -> bool {
        self.limits.samples.wait(pipeline).await;
        let sample = self.read_counters(pipeline).await;
        match &sample {
            Ok(Some(sample)) => self.traffic.add_with_retries(*sample, self.retry_depth.messages),
            Ok(None) => self.traffic = TrafficHistory::default(),
            Err(error) if has_lasted(&mut self.unsampled_since) => {
                self.fail("BrokerError", error.to_string(), None)
            }
            Err(_) => {}
        }
        self.unsampled_since.take_if(|_| sample.is_ok());
        self.timing.observe(&self.traffic);
        matches!(sample, Ok(Some(_)))
    }

    async fn read_counters(
        &mut self,
        pipeline: &RetryPipeline,
    ) -> Result<Option<TrafficSample>, BrokerError> {
        let Some(broker) = self.context.vhosts.client_of(&self.uid) else { return Ok(None) };
        let sample = sampling::sample(pipeline, &broker, &mut self.usual).await?;
        match sample.filter(|_| pipeline.spec.breaker_mode().is_some()) {
            Some(sample) => self.retry_depth.refresh(sample.delivered, pipeline, &broker).await,
            None => self.retry_depth = RetryDepth::default(),
        }
        Ok(sample)
    }

    /// The pipeline's automatic and open replays, and users' replays of a shared DLQ. A replay that was just created is
    /// read from the API server, because the store may lack it.
    async fn replays(&self, pipeline: &RetryPipeline) -> Result<Vec<DlqReplay>, WriteError> {
        let is_own = |replay: &&DlqReplay| {
            pipeline.metadata.name.as_ref() == Some(&replay.spec.pipeline_ref.name)
                && replay.metadata.namespace == pipeline.metadata.namespace
                && (replay.is_automatic() || replay.summary().is_none())
        };
        let sharing = match pipeline.spec.has_external_dlq() {
            true => DlqIdentity::of(pipeline).pipelines(&self.context.store),
            false => Vec::new(),
        };
        let matters = |replay: &&DlqReplay| {
            let has_released_queue = replay.progress().is_some_and(|progress| progress.queue_released);
            is_own(replay) || (!replay.is_automatic() && !has_released_queue && needs_queue(replay, &sharing))
        };
        let stored = self.context.replays.all();
        let mut own: Vec<DlqReplay> =
            stored.iter().filter_map(|one| one.0.as_ref().ok()).filter(matters).cloned().collect();
        if let Some(name) =
            self.replay.as_ref().filter(|name| !own.iter().any(|one| one.name_any() == **name))
        {
            own.extend(written(self.api.get_opt(name)).await?.filter(|replay| is_own(&replay)));
        }
        Ok(own)
    }

    /// Notices the end of an automatic replay.
    fn track_replay(&mut self, replays: &[&DlqReplay]) {
        use ReplayReason::{ApprovalUnverifiable, Cancelled, Failed, PreflightFailed, Unroutable};
        if std::mem::take(&mut self.is_new) {
            self.resume(replays);
        }
        let running = replays.iter().find(|replay| replay.is_automatic() && replay.summary().is_none());
        let before = std::mem::replace(&mut self.replay, running.map(|replay| replay.name_any()));
        let Some(name) = before.filter(|_| self.replay.is_none()) else { return };
        let ended = replays.iter().find(|replay| replay.name_any() == name);
        let summary = ended.and_then(|replay| replay.summary());
        let result = ended.and_then(|replay| result_of(replay));
        tracing::info!(pipeline = ?self.name, replay = name, ?result, "an automatic replay has ended");
        self.timing.on_replay_ended(result.unwrap_or_default(), epoch_millis());
        let has_cancelled = std::mem::take(&mut self.has_cancelled);
        if summary.is_none_or(|summary| summary.result == Cancelled) {
            self.timing.restart(has_cancelled, epoch_millis());
        }
        if let Some(summary) = summary
            && matches!(summary.result, Failed | PreflightFailed | Unroutable | ApprovalUnverifiable)
        {
            let message = format!("the replay {name} ended as {}: {}", summary.result, summary.message);
            self.fail("ReplayFailed", message, Some(5 * RETRY_DELAY));
        }
    }

    fn resume(&mut self, replays: &[&DlqReplay]) {
        let started = replays.iter().filter(|replay| replay.admission().is_some());
        let automatic = started.filter_map(|replay| {
            Some((replay.creation_timestamp()?.0, replay.spec.recovery.as_ref()?, replay))
        });
        if let Some((created, rule, last)) = automatic.max_by_key(|(created, ..)| *created) {
            let excused_since = rule.excused_since.as_ref().map(|time| to_epoch_millis(time.0));
            self.timing.resume(
                to_epoch_millis(created),
                excused_since,
                result_of(last).unwrap_or_default(),
                epoch_millis(),
            );
        }
    }

    /// Records a failure. Without a delay, the next pass retries.
    fn fail(&mut self, reason: &'static str, message: String, delay: Option<u64>) {
        self.failure.get_or_insert(Blockage {
            reason,
            message,
            until: delay.map(|delay| epoch_millis() + delay),
        });
    }

    async fn execute(&mut self, step: RecoveryStep, pipeline: Arc<RetryPipeline>) -> Result<(), WriteError> {
        match step {
            RecoveryStep::Wait => {}
            RecoveryStep::StandBack => self.stand_back().await,
            RecoveryStep::Count => self.start_count(pipeline),
            RecoveryStep::Create(replay) => {
                self.replay = Some(replay.name_any());
                self.timing.on_replay_created(epoch_millis() / 1_000 * 1_000);
                self.charge_reads(self.timing.read_time() * READS_PER_TEST);
                if let Err(error) = written(self.create(*replay)).await {
                    let message = format!("the operator can't create a DlqReplay; check its role: {error}");
                    self.fail("ReplayFailed", message, Some(RETRY_DELAY));
                }
            }
            RecoveryStep::Cancel(name) => {
                self.has_cancelled = true;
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
        if let Some(budget) = self.context.vhosts.budget_of(&self.uid).filter(|budget| budget.may_survey()) {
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

    async fn stand_back(&mut self) {
        self.stop_count().await;
        self.timing.restart(true, epoch_millis());
        self.failure = None;
    }

    /// Counts in a task of its own, so that the circuit breaker keeps getting samples.
    fn start_count(&mut self, pipeline: Arc<RetryPipeline>) {
        if self.count.is_some() {
            return;
        }
        if self.traffic.last().is_some_and(|sample| sample.dead_letters == 0) {
            return self.timing.on_count(RecoveryCount::default(), Duration::ZERO, epoch_millis());
        }
        let context = self.context.clone();
        let limits = self.limits.clone();
        let stop = self.shutdown.child_token();
        let token = stop.clone();
        let excused_since = self.timing.excused_since();
        let read = async move {
            let _turn = stop.run_until_cancelled(limits.counts.acquire()).await;
            count(&pipeline, excused_since, &context, &stop).await
        };
        self.count = Some((tokio::spawn(read), token));
    }

    async fn collect_count(&mut self) {
        let Some((task, _)) = self.count.take_if(|(task, _)| task.is_finished()) else { return };
        let result = task.await.unwrap_or_else(|panic| Err(ScanError::Failed(panic.to_string())));
        self.unread_since.take_if(|_| result.is_ok());
        match result {
            Ok((count, took)) => {
                self.timing.on_count(count, took, epoch_millis());
                self.charge_reads(took);
            }
            Err(ScanError::Cancelled) => {}
            // A transient error, such as a survey that holds the lock for some seconds.
            Err(error) if error.can_pass() && !has_lasted(&mut self.unread_since) => {}
            Err(error) => self.fail(UNREADABLE, error.to_string(), Some(RETRY_DELAY)),
        }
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

fn result_of(replay: &DlqReplay) -> Option<AttemptResult> {
    let progress = replay.progress()?;
    let planned = replay.plan()?.matching;
    let returned = progress.returned.unwrap_or_default();
    let succeeded = progress.replayed - returned - progress.unfinished.unwrap_or_default();
    Some(AttemptResult {
        succeeded: succeeded.max(0).unsigned_abs(),
        returned: returned.unsigned_abs(),
        has_left_messages: progress.moved() + progress.failed + progress.skipped < planned,
    })
}

/// Records a failure, and returns whether failures have lasted long enough to be reported.
fn has_lasted(since: &mut Option<u64>) -> bool {
    epoch_millis().saturating_sub(*since.get_or_insert_with(epoch_millis)) >= RETRY_DELAY
}
