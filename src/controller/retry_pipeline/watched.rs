//! Answers the vhost workers' queries about pipelines from the watch's store.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use kube::ResourceExt;
use kube::runtime::reflector::Store;
use redrive_resources::conditions::{PipelineCondition, PipelineReason};
use redrive_resources::{ChosenQueueType, Ownership, QueueProblemKind, QueueRole, RetryMode, RetryPipeline};
use redrive_topology::ownership::ExistingPipelines;

use super::cleanup::is_about_to_delete;
use super::conditions::reported_mistake;
use crate::controller::GuardedPipeline;
use crate::controller::pipeline_name::PipelineName;
use crate::controller::vhost::{Pipelines, ReportedProblems, WatchedQueues};
use crate::controller::watching::ListedNamespaces;

/// The pipelines that are watched.
pub(crate) struct WatchedPipelines {
    pub(crate) store: Store<GuardedPipeline>,
    /// The namespaces whose pipelines are known; `None` if all are watched.
    pub(crate) namespaces: Option<ListedNamespaces>,
}

impl WatchedPipelines {
    fn with<T>(&self, name: &PipelineName, read: impl FnOnce(&RetryPipeline) -> Option<T>) -> Option<T> {
        let object = self.store.get(&name.reference())?;
        object.0.as_ref().ok().and_then(|pipeline| read(pipeline))
    }
}

impl Pipelines for WatchedPipelines {
    fn existing(&self) -> Option<ExistingPipelines> {
        let is_listed = self.store.wait_until_ready().now_or_never().is_some_and(|listed| listed.is_ok());
        let name = |object: Arc<GuardedPipeline>| [object.namespace().unwrap_or_default(), object.name_any()];
        is_listed.then(|| ExistingPipelines {
            namespaces: self.namespaces.as_ref().map(ListedNamespaces::names),
            names: self.store.state().into_iter().map(name).collect(),
        })
    }

    fn watched_queues(&self, pipeline: &PipelineName) -> Option<WatchedQueues> {
        self.with(pipeline, |object| Some(watched_queues(object)))
    }

    fn reported_problems(&self, pipeline: &PipelineName) -> Option<ReportedProblems> {
        self.with(pipeline, reported_problems)
    }

    fn is_at_rest(&self, pipeline: &PipelineName) -> bool {
        self.with(pipeline, |object| Some(is_at_rest(object))).unwrap_or_default()
    }

    fn deletes_soon(&self, pipeline: &PipelineName) -> bool {
        self.with(pipeline, |object| Some(is_about_to_delete(object))).unwrap_or_default()
    }
}

/// Whether the status reports that the spec is applied, and that no repair, migration or check is pending.
fn is_at_rest(object: &RetryPipeline) -> bool {
    let Some(status) = &object.status else { return false };
    let has = |condition: PipelineCondition, wanted: &str| {
        let mut conditions = status.conditions.iter();
        conditions.any(|found| found.type_ == condition.as_str() && found.status == wanted)
    };
    status.applied_generation == object.metadata.generation
        && object.metadata.deletion_timestamp.is_none()
        && has(PipelineCondition::Ready, "True")
        && has(PipelineCondition::Drifted, "False")
        && has(PipelineCondition::Reconciling, "False")
        && status.conditions.iter().all(|found| found.reason != PipelineReason::Migrating.as_str())
        && !has(PipelineCondition::Stalled, "True")
        && !has(PipelineCondition::ConsumersHealthy, "False")
        && object.should_pause_retries() == object.has_paused_retries()
        && status.pending_plan.is_none()
        && status.drift_detection.is_some()
}

fn watched_queues(object: &RetryPipeline) -> WatchedQueues {
    let status = object.reported_status();
    let queues = status.iter().flat_map(|status| &status.queues);
    let retry_queues = queues.filter(|queue| queue.role == QueueRole::Retry);
    let effective = status.and_then(|status| status.effective.as_ref());
    let delays = effective.iter().flat_map(|effective| &effective.delays);
    let delays = delays.filter_map(|delay| u64::try_from(delay.as_millis()).ok());
    let mode = object.spec.mode();
    WatchedQueues {
        work_queue: object.spec.source.queue.name.clone(),
        has_status: status.is_some(),
        retry_queues: retry_queues.map(|queue| queue.name.clone()).collect(),
        delays: delays.map(Duration::from_millis).collect(),
        has_tiers: matches!(mode, RetryMode::Broker | RetryMode::Application),
        has_external_dlq: object.spec.has_external_dlq(),
        is_native: mode == RetryMode::Native,
        is_quorum: object.resolved_spec().source.queue.queue_type() == ChosenQueueType::Quorum,
        is_shared: object.spec.source.ownership() == Ownership::Shared,
    }
}

fn reported_problems(object: &RetryPipeline) -> Option<ReportedProblems> {
    let status = object.reported_status()?;
    let consumers = reported_mistake(object).map(|mistake| (object.spec.source.queue.name.clone(), mistake));
    Some(ReportedProblems {
        stuck: status.queues_with(QueueProblemKind::Stuck),
        unavailable: status.queues_with(QueueProblemKind::Unavailable),
        consumers,
    })
}
