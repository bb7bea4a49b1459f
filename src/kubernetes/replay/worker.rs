//! Starts a replay worker with the plan and the store that a `DlqReplay` and its pipeline give it.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use kube::{Api, Client, ResourceExt};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::audit_address::AuditAddress;
use redrive_brokers::endpoint::BrokerEndpoint;
use redrive_replay::plan::messages::PlannedMessages;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReadResources;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{
    AuditLevel, DlqReplay, InvalidRun, ProgressOutcome, ReplayOperation, RetryMode, RetryPipeline,
};
use redrive_worker::audit::{AuditSubject, AuditTrail, AuditedResource};
use redrive_worker::store::{Directive, RequestedEnd};
use redrive_worker::{WorkerEnd, WorkerError, WorkerPlan};
use tokio_util::sync::CancellationToken;

use super::controls::{in_force, is_checked_by_operator};
use super::store::KubernetesStore;
use crate::kubernetes::refusal::describe;

/// The maximum number of reads while the worker waits for the operator to check an edit of the pipeline.
const READ_ATTEMPTS: usize = 5;
const READ_INTERVAL: Duration = Duration::from_secs(2);

/// How long a worker that gives up may settle its messages, before it closes its connections.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(15);

/// What a worker is started with.
#[derive(Clone)]
pub(crate) struct WorkerInput {
    pub(crate) client: Client,
    /// The replay's namespace.
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// The worker ignores another replay of the same name.
    pub(crate) uid: String,
    /// The fingerprints of an exact plan.
    pub(crate) messages: Option<Arc<PlannedMessages>>,
    pub(crate) endpoint: BrokerEndpoint,
    pub(crate) guard: AddressGuard,
    pub(crate) stream: Option<AuditAddress>,
    /// Whether audit records go to standard output as well.
    pub(crate) print_records: bool,
    /// The worker's memory limit, in MiB.
    pub(crate) memory: u32,
}

/// Why a worker on Kubernetes failed. Another worker may succeed.
#[derive(Debug, thiserror::Error)]
pub(crate) enum KubernetesWorkerError {
    #[error("the {} can't be read: {}", .0, describe(.1))]
    Unreadable(&'static str, #[source] Box<kube::Error>),
    #[error("the operator has not checked the latest edit of the pipeline yet")]
    NotChecked,
    #[error(transparent)]
    Worker(#[from] WorkerError),
}

/// Why no run can be built from the replay and its pipeline.
#[derive(Debug, thiserror::Error)]
enum WorkerPlanError {
    #[error("the {0} is missing: create a new replay")]
    Missing(&'static str),
    #[error(transparent)]
    Invalid(#[from] InvalidRun),
}

/// Runs a replay until it is over or `stop` is cancelled.
pub(crate) async fn work(
    input: WorkerInput,
    stop: CancellationToken,
) -> Result<WorkerEnd, KubernetesWorkerError> {
    let Some(replay) = input.replay().await? else {
        return Ok(WorkerEnd::Finished(ProgressOutcome::new(
            ReplayReason::Cancelled,
            "the replay was deleted",
        )));
    };
    let pipeline = input.pipeline(&replay).await?;
    let plan = input.plan(&replay, pipeline.as_deref());
    let store = Arc::new(KubernetesStore::new(input.client, replay, pipeline, input.stream.is_some()));
    let end = match (plan, store.first_directive()) {
        (Ok((plan, trail)), _) => return Box::pin(work_while_in_charge(plan, trail, &store, &stop)).await,
        (Err(_), Directive::End(end)) => end,
        (Err(error), _) => RequestedEnd { reason: ReplayReason::Failed, why: error.to_string() },
    };
    Ok(redrive_worker::end_without_run(store, &end, &stop).await?)
}

/// A worker that was replaced, or that can't report, settles its messages and releases the queue. Otherwise its
/// replacement could not take the lock.
async fn work_while_in_charge(
    plan: WorkerPlan,
    trail: AuditTrail,
    store: &Arc<KubernetesStore>,
    stop: &CancellationToken,
) -> Result<WorkerEnd, KubernetesWorkerError> {
    let stop_run = stop.child_token();
    let mut work = Box::pin(redrive_worker::work(plan, store.clone(), trail, &stop_run));
    tokio::select! {
        end = &mut work => return Ok(end?),
        never = store.send_heartbeats() => return never,
        () = store.replaced.cancelled() => {}
        () = store.wait_until_cut_off() => {}
    }
    tracing::warn!("this worker was replaced or can't report, so it releases the queue");
    stop_run.cancel();
    drop(tokio::time::timeout(RELEASE_TIMEOUT, work).await);
    stop.run_until_cancelled(store.report_again()).await;
    Ok(if store.replaced.is_cancelled() || stop.is_cancelled() {
        WorkerEnd::Interrupted
    } else {
        WorkerEnd::Disconnected
    })
}

impl WorkerInput {
    async fn replay(&self) -> Result<Option<Arc<DlqReplay>>, KubernetesWorkerError> {
        let found =
            Api::<DlqReplay>::namespaced(self.client.clone(), &self.namespace).get_opt(&self.name).await;
        let found = found.map_err(|error| KubernetesWorkerError::Unreadable("DlqReplay", error.into()))?;
        Ok(found.filter(|found| found.metadata.uid.as_ref() == Some(&self.uid)).map(Arc::new))
    }

    /// The pipeline, once the operator has checked its current spec.
    async fn pipeline(
        &self,
        replay: &DlqReplay,
    ) -> Result<Option<Arc<RetryPipeline>>, KubernetesWorkerError> {
        let api: Api<RetryPipeline> = Api::namespaced(self.client.clone(), &self.namespace);
        for _ in 0..READ_ATTEMPTS {
            let found = api.get_opt(&replay.spec.pipeline_ref.name).await;
            match found.map_err(|error| KubernetesWorkerError::Unreadable("RetryPipeline", error.into()))? {
                Some(edited) if !is_checked_by_operator(&edited) => {
                    tracing::info!("waiting until the operator has checked the latest edit of the pipeline");
                    tokio::time::sleep(READ_INTERVAL).await;
                }
                found => return Ok(found.map(Arc::new)),
            }
        }
        Err(KubernetesWorkerError::NotChecked)
    }

    fn plan(
        &self,
        replay: &DlqReplay,
        pipeline: Option<&RetryPipeline>,
    ) -> Result<(WorkerPlan, AuditTrail), WorkerPlanError> {
        let pipeline = pipeline.ok_or(WorkerPlanError::Missing("pipeline"))?;
        let mut shown = replay.plan().ok_or(WorkerPlanError::Missing("plan"))?.clone();
        // The approved plan of a released version has neither fingerprints nor a cut-off.
        if shown.exact.is_none() && replay.spec.approval.is_some() {
            shown.cut_off = Some(shown.made.clone());
        }
        let policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
        let mut run =
            DlqReplay { spec: in_force(&replay.spec, &policy), ..replay.clone() }.to_settings(pipeline)?;
        run.limits.messages = replay.message_limit().map(|limit| limit.max(0).unsigned_abs());
        run.limits.resources = ReadResources::with_memory(self.memory);
        let stream = self.stream.as_ref().map(|stream| stream.to_client(&self.guard));
        let about = audit_subject(replay, pipeline, &run);
        let required = policy.audit == Some(AuditLevel::Required);
        let trail = AuditTrail::new(about, stream, required, self.print_records);
        let retry_queues = pipeline.retry_queues_of(&replay.spec);
        let plan = WorkerPlan {
            broker: self.endpoint.client_for(run.undone_replay.as_deref(), self.guard.clone()),
            run,
            messages: self.messages.clone().filter(|_| shown.has_stored_list()),
            shown,
            broker_id: pipeline.status.as_ref().and_then(|status| status.broker_id.clone()),
            has_retries: retry_queues.is_some(),
            retry_queues: retry_queues.unwrap_or_default(),
            may_drop_headers: matches!(pipeline.spec.mode(), RetryMode::Application | RetryMode::None),
            admitted: replay.admission().map_or_else(Timestamp::now, |admission| admission.time.0),
        };
        Ok((plan, trail))
    }
}

fn audit_subject(replay: &DlqReplay, pipeline: &RetryPipeline, run: &RunSettings) -> AuditSubject {
    AuditSubject {
        run: audited(replay),
        pipeline: audited(pipeline),
        broker_id: None,
        vhost: pipeline.spec.vhost().to_owned(),
        queue: run.from.clone(),
        requested_by: replay.spec.requested_by.clone(),
        approved_by: replay.approved_by().cloned(),
        justification: replay.spec.justification.clone(),
        operation: ReplayOperation::of(run),
        headers: run.audit_headers.clone(),
        replay_limit_queue: run.rewriting.replay_limit_queue.clone(),
    }
}

fn audited(resource: &impl ResourceExt) -> AuditedResource {
    let namespace = resource.namespace().unwrap_or_default();
    let uid = resource.uid().unwrap_or_default();
    AuditedResource { namespace, name: resource.name_any(), uid }
}
