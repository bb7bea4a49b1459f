//! Reconciles a `RetryPipeline`.
//!
//! [`reconcile_pipeline`] shows all steps from an edited resource to its status: bring the resource up to date,
//! [`declare`] its topology (resolve, validate, read the vhost, compare, record, write), and report. A pipeline on
//! another broker than RabbitMQ has no topology, and continues in [`polled`].

mod applied;
mod changes;
mod cleanup;
mod compare;
mod conditions;
mod connections;
mod drift;
mod finalizer;
mod freshness;
mod inventory;
mod obstacle;
mod open_drift;
mod own_objects;
mod polled;
mod prepared;
mod queue_requests;
mod removal;
mod replaced_broker;
mod report;
mod resolve;
mod secret_grants;
mod state;
mod takeover;
mod unlisted_bindings;
mod update_status;
mod watched;

use std::collections::BTreeSet;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

pub(crate) use changes::watch_pipelines;
pub(crate) use cleanup::deleted;
pub(crate) use connections::run as watch_connections;
pub(crate) use freshness::{LastWritten, current};
use kube::runtime::controller::Action;
use kube::{Resource, ResourceExt};
pub(crate) use queue_requests::QueueRequests;
use redrive_brokers::rabbitmq::Endpoint;
use redrive_resources::RetryPipeline;
use redrive_topology::changes::PipelineObjects;
use redrive_topology::desired::Desired;
use redrive_topology::ownership::Inventory;
use redrive_topology::unlisted_bindings::UnlistedRoutes;
pub(crate) use report::{DriftNumbers, Reported};
pub(crate) use resolve::{ResolveError, check_also, fresh_endpoint, replay_endpoint};
use tokio_util::task::AbortOnDropHandle;
use tracing::Instrument as _;
pub(crate) use unlisted_bindings::UnlistedBindings;
pub(crate) use watched::WatchedPipelines;

use self::compare::{Comparison, PendingWrite, compare, compare_and_prove};
use self::obstacle::Obstacle;
use self::own_objects::{holds_for_vhost, own_objects};
use self::prepared::PreparedPipeline;
use self::state::{DetectedDrift, PipelineState};
use super::api_server::WriteError;
use super::dlq_identity::DlqIdentity;
use super::events::EventKind;
use super::pipeline_name::PipelineName;
use super::vhost::{Observation, OwnObjects, VhostError, VhostReader, VhostState};
use super::{Context, GuardedPipeline, backoff};
use crate::ops::metrics::ReconcileResult;

/// The maximum number of write rounds. A pipeline needs fewer: build, switch over, remove.
const MOST_WRITES: usize = 5;

/// Reconciles one pipeline. Every failure ends in a condition and a later attempt, so there is no error to return.
pub(crate) async fn reconcile(
    object: Arc<GuardedPipeline>,
    context: Arc<Context>,
) -> Result<Action, Infallible> {
    match &object.0 {
        Ok(pipeline) => {
            // kube polls all reconciliations of a controller whenever one of them is woken. With a thousand in
            // parallel, that is cheap only if each runs in its own task.
            let task = reconcile_and_count(pipeline.0.clone(), context).in_current_span();
            let reconciled = AbortOnDropHandle::new(tokio::spawn(task)).await;
            Ok(reconciled.unwrap_or_else(|panic| {
                tracing::error!(%panic, name = pipeline.name_any(), "a reconciliation has failed; it is tried again");
                Action::requeue(backoff::SLOW_RECHECK)
            }))
        }
        Err(invalid) => {
            tracing::error!(
                namespace = invalid.metadata.namespace,
                name = invalid.metadata.name,
                error = invalid.error,
                "a RetryPipeline can't be read: apply the CRDs of this version, or correct it"
            );
            Ok(Action::await_change())
        }
    }
}

async fn reconcile_and_count(pipeline: Arc<RetryPipeline>, context: Arc<Context>) -> Action {
    let reconciled = reconcile_pipeline(pipeline.clone(), &context);
    let reconciled = context.reconciles.count(super::KIND, reconciled, ended).await;
    if is_gone(&pipeline, &context) {
        // The pipeline was deleted meanwhile, and nothing else would remove the state that this reconciliation has
        // stored.
        report::forget(&pipeline, &context);
    }
    let (Ok(action) | Err(action)) = reconciled;
    action
}

fn is_gone(object: &RetryPipeline, context: &Context) -> bool {
    let known = context.store.get(&PipelineName::of(object).reference());
    known.is_none_or(|known| known.meta().uid != object.metadata.uid)
}

/// Never called: [`reconcile`] has no error.
pub(crate) fn on_error(_: Arc<GuardedPipeline>, error: &Infallible, _: Arc<Context>) -> Action {
    match *error {}
}

/// When to reconcile again; an error if the pipeline is blocked.
type Reconciled = Result<Action, Action>;

/// The result of a reconciliation for metrics.
fn ended(reconciled: &Reconciled) -> ReconcileResult {
    match reconciled {
        Err(_) => ReconcileResult::Error,
        Ok(action) if *action == Action::await_change() => ReconcileResult::Success,
        Ok(_) => ReconcileResult::RequeueAfter,
    }
}

/// Each stage is boxed: a thousand reconciliations may wait for the broker in parallel, and a waiting one does not need
/// the memory of later stages.
async fn reconcile_pipeline(object: Arc<RetryPipeline>, context: &Context) -> Reconciled {
    if object.metadata.deletion_timestamp.is_some() {
        Box::pin(resume_retries(&object, context)).await;
        return Ok(Box::pin(cleanup::run(object, context)).await);
    }
    let object = match Box::pin(bring_up_to_date(object.clone(), context)).await {
        Ok(object) => object,
        Err(WriteError::Gone) => return Ok(Action::await_change()),
        Err(error) => return Err(retry_later(&object, context, &error)),
    };
    let reported = if object.spec.suspend {
        Box::pin(report::report_suspended(&object, context)).await.map(|()| Ok(Action::await_change()))
    } else if !object.spec.broker.has_topology() {
        Box::pin(polled::reconcile(&object, context)).await
    } else {
        let mut inventory = None;
        match Box::pin(declare(&object, &mut inventory, context)).await {
            Ok((pipeline, state)) => Box::pin(report_result(&pipeline, &state, context)).await,
            Err(obstacle) => Box::pin(report_failure(&object, &obstacle, inventory.as_ref(), context)).await,
        }
    };
    reported.unwrap_or_else(|error| Err(retry_later(&object, context, &error)))
}

/// Restores the routes to the retry queues of a deleted pipeline that keeps its objects. It tries once, because a
/// deletion must end.
async fn resume_retries(object: &Arc<RetryPipeline>, context: &Context) {
    let may_be_paused = object.has_paused_retries() || object.spec.breaker_mode().is_some();
    if may_be_paused && !object.spec.cleans_up() && finalizer::has(object) {
        let declared = Box::pin(declare(object, &mut None, context)).await;
        if declared.map_or(object.has_paused_retries(), |(_, state)| state.has_paused_retries) {
            let note =
                "rejected messages still skip the retry queues: create the pipeline again to resume retries";
            context.events.publish(&**object, EventKind::Warning, "RetriesPaused", "Delete", note).await;
        }
    }
}

/// The resource with the operator's last writes, its finalizer, a status that belongs to the current broker, and the
/// queue of originals in its inventory if a replay has requested that.
async fn bring_up_to_date(
    object: Arc<RetryPipeline>,
    context: &Context,
) -> Result<Arc<RetryPipeline>, WriteError> {
    let object = freshness::current(object, context).await?;
    // A suspended pipeline has a finalizer as well: its deletion still proceeds.
    let object = finalizer::ensure(object, context).await?;
    if object.spec.suspend || !object.spec.broker.has_topology() {
        return Ok(object);
    }
    let object = replaced_broker::forget_replaced_broker(object, context).await?;
    Box::pin(queue_requests::declare_if_requested(object, context)).await
}

/// Declares the topology of a pipeline, or repairs it. `inventory` receives the objects that exist so far, even on
/// failure.
async fn declare(
    object: &Arc<RetryPipeline>,
    inventory: &mut Option<Inventory>,
    context: &Context,
) -> Result<(Arc<PreparedPipeline>, PipelineState), Obstacle> {
    let generation = object.metadata.generation.unwrap_or_default();
    context.convergence.begin(&uid(object), generation, applied::is_settled(object));
    let broker = Box::pin(resolve::find(object, context)).await?;
    let pipeline = PreparedPipeline::new(object.clone(), &context.cluster).map_err(Obstacle::Invalid)?;
    broker.check_rights(object, &pipeline.pipeline, context)?;
    broker.record_events_source(object, &broker.endpoint, context);
    let mut reconciliation = Reconciliation {
        inventory: pipeline.inventory.clone(),
        pipeline: Arc::new(pipeline),
        endpoint: broker.endpoint.clone(),
        drift: Vec::new(),
        unlisted: unlisted_bindings::read(object),
        context,
    };
    let mut result = Box::pin(reconciliation.run()).await;
    if result.as_ref().is_err_and(Obstacle::concerns_connection) {
        // The address, password or CA certificate may have been replaced: read them again.
        let fresh = Box::pin(resolve::fresh_endpoint(object, context)).await?;
        if fresh.fingerprint() != reconciliation.endpoint.fingerprint() {
            broker.record_events_source(object, &fresh, context);
            reconciliation.endpoint = fresh;
            result = Box::pin(reconciliation.run()).await;
        }
    }
    if result.as_ref().is_ok_and(PipelineState::is_applied) {
        Box::pin(reconciliation.restore_unlisted_bindings()).await;
    }
    *inventory = Some(reconciliation.inventory);
    let detection =
        context.broker_events.detection(&reconciliation.endpoint.base_url(), broker.cluster.is_some());
    let unlisted = unlisted_bindings::write(&reconciliation.unlisted);
    let stretched_interval =
        context.vhosts.budget_of(&uid(object)).and_then(|budget| budget.stretched_interval());
    let state = PipelineState {
        detection,
        stretched_interval,
        unlisted,
        broker_address_hash: Some(reconciliation.endpoint.address_hash()),
        cluster_uid: broker.cluster_uid(),
        ..result?
    };
    Ok((reconciliation.pipeline, state))
}

/// The state of one reconciliation of a pipeline.
struct Reconciliation<'a> {
    pipeline: Arc<PreparedPipeline>,
    endpoint: Arc<Endpoint>,
    /// The objects that exist so far.
    inventory: Inventory,
    /// The drift that was repaired or reported so far.
    drift: Vec<DetectedDrift>,
    unlisted: UnlistedRoutes,
    context: &'a Context,
}

impl Reconciliation<'_> {
    /// Reads the vhost, compares, records and writes, until nothing is left to write.
    async fn run(&mut self) -> Result<PipelineState, Obstacle> {
        for round in 0..MOST_WRITES {
            // While a queue is being deleted, the broker's list can contain its ownership marker but lack its other
            // bindings.
            let needs_second_read = |this: &Self, state: &PipelineState, vhost: &VhostState| {
                round == 0 && this.would_forget_bindings(state, vhost)
            };
            let (observation, comparison) = Box::pin(self.observe_with_source_type()).await?;
            drift::add_drift(&mut self.drift, &comparison.drift);
            if !comparison.writes {
                if needs_second_read(self, &comparison.state, &observation.state) {
                    continue;
                }
                return Ok(self.finish(comparison.diff.desired, comparison.state, &observation.state));
            }
            let PendingWrite { intended, change_list, inventory } = comparison.into_write(&self.inventory);
            Box::pin(self.record_lost_bindings(&change_list)).await?;
            Box::pin(self.record(intended)).await?;
            let known = PipelineObjects::of(&self.pipeline.pipeline, &inventory);
            let previous = takeover::previous_owner(&self.pipeline.object, &change_list);
            // The expected state does not reflect deletions.
            let deletes = change_list.deletes();
            self.context.reported.begin_repair(&self.pipeline.object, &self.drift);
            let expected = observation.declare(change_list, known).await?;
            if let Some(previous) = previous {
                Box::pin(takeover::report(&self.pipeline.object, previous, self.context)).await;
            }
            self.inventory = inventory;
            let comparison = self.compare(&expected);
            if comparison.is_final() && !deletes && !needs_second_read(self, &comparison.state, &expected) {
                return Ok(self.finish(comparison.diff.desired, comparison.state, &expected));
            }
        }
        Err(Obstacle::Vhost(VhostError::Raced("the pipeline".to_owned())))
    }

    /// As [`Self::observe`], and repeats it if the existing work queue decides the pipeline's queue type.
    async fn observe_with_source_type(&mut self) -> Result<(Observation, Box<Comparison>), Obstacle> {
        let (observation, comparison) = Box::pin(self.observe()).await?;
        let Some(pipeline) = self.pipeline.for_existing_source(&observation.state.observed) else {
            return Ok((observation, comparison));
        };
        drop((observation, comparison));
        self.pipeline = Arc::new(pipeline);
        Box::pin(self.observe()).await
    }

    /// Reads the vhost and compares. The pipeline's own objects are enough for most edits; otherwise the whole vhost is
    /// read.
    async fn observe(&self) -> Result<(Observation, Box<Comparison>), Obstacle> {
        let mut observation = self.read(true).await?;
        let Some(names) = &observation.state.only else { return Box::pin(self.prove(observation)).await };
        let comparison = Box::new(self.compare(&observation.state));
        if holds_for_vhost(&comparison, &self.inventory, names)
            && Box::pin(comparison.verify_leaders(&mut observation)).await?
        {
            return Ok((observation, comparison));
        }
        drop((observation, comparison));
        let observation = self.read(false).await?;
        Box::pin(self.prove(observation)).await
    }

    async fn read(&self, own_objects_first: bool) -> Result<Observation, Obstacle> {
        let PreparedPipeline { object, pipeline, .. } = &*self.pipeline;
        let prepared = self.pipeline.clone();
        let reader = VhostReader {
            uid: pipeline.identity.uid.clone(),
            name: PipelineName::of(object),
            claim: Some((self.pipeline.claim(), pipeline.claimed_queues().collect())),
            known: PipelineObjects::of(pipeline, &self.inventory),
            // Any queue of the vhost may share an External DLQ.
            own_objects: (own_objects_first && !pipeline.spec.dead_letter.is_external).then(|| {
                let own: OwnObjects = Box::new(move |facts| own_objects(&prepared, facts));
                own
            }),
            is_settled: self.pipeline.settled,
            is_changed: pipeline.requested_queue.is_some()
                || object.status.as_ref().and_then(|status| status.observed_generation)
                    != object.metadata.generation,
            deletes: false,
        };
        let observation = self.context.vhosts.observe(&self.endpoint, object.spec.vhost(), reader).await?;
        match changed_broker(object, observation.state.broker.id.as_ref()) {
            Some(obstacle) => Err(obstacle),
            None => Ok(observation),
        }
    }

    async fn prove(&self, mut observation: Observation) -> Result<(Observation, Box<Comparison>), Obstacle> {
        let claims = &self.context.claims;
        let comparison = compare_and_prove(&self.pipeline, &self.inventory, &mut observation, claims).await?;
        Ok((observation, Box::new(comparison)))
    }

    fn compare(&self, state: &VhostState) -> Comparison {
        compare(&self.pipeline, &self.inventory, &BTreeSet::new(), state, &self.context.claims)
    }

    /// Records the intended objects in the status, before the first write on the broker.
    async fn record(&mut self, intended: Inventory) -> Result<(), Obstacle> {
        if intended != self.inventory {
            let recorded =
                update_status::record_inventory(&self.context.client, &self.pipeline.object, &intended);
            recorded.await.map_err(Obstacle::Unrecorded)?;
            self.inventory = intended;
        }
        Ok(())
    }

    fn finish(&mut self, desired: Desired, state: PipelineState, vhost: &VhostState) -> PipelineState {
        let VhostState { observed, activity, .. } = vhost;
        let pipeline = &self.pipeline.pipeline;
        self.context.queue_metrics.record(pipeline, &desired, observed, activity);
        self.remember_unlisted_bindings(&desired, &state, vhost);
        let mut drift = std::mem::take(&mut self.drift);
        // Blocked drift is taken from the last comparison only.
        drift.extend(state.drift);
        let has_other_pipeline = || {
            let dlq = DlqIdentity::on(state.broker_id.as_deref(), &self.pipeline.object);
            dlq.pipelines(&self.context.store).iter().any(|other| uid(other) != uid(&self.pipeline.object))
        };
        let shares_dlq = state.shares_dlq || (state.is_external && has_other_pipeline());
        PipelineState { drift, shares_dlq, ..state }
    }
}

/// Reports the state of a pipeline whose vhost was read.
async fn report_result(
    pipeline: &PreparedPipeline,
    state: &PipelineState,
    context: &Context,
) -> Result<Reconciled, WriteError> {
    let object = &pipeline.object;
    context.backoff.reset(&uid(object));
    report::report_state(object, &pipeline.pipeline, state, context).await?;
    if state.is_applied() {
        context.convergence.end(&uid(object));
    }
    let next = match state.migrates() {
        true => Action::requeue(context.settings.proof_interval + Duration::from_secs(1)),
        false => Action::await_change(),
    };
    Ok(Ok(next))
}

/// Reports the obstacle, and schedules a retry.
async fn report_failure(
    object: &RetryPipeline,
    obstacle: &Obstacle,
    inventory: Option<&Inventory>,
    context: &Context,
) -> Result<Reconciled, WriteError> {
    if obstacle.parks() {
        leave_vhost(&uid(object), context);
    }
    let permanent = obstacle.stalls(object, context.settings.poll_interval, jiff::Timestamp::now());
    let wait =
        if permanent { backoff::jittered(backoff::SLOW_RECHECK) } else { context.backoff.next(&uid(object)) };
    report::report_obstacle(object, obstacle, permanent, inventory, context).await?;
    Ok(Err(Action::requeue(wait)))
}

/// The obstacle if a pipeline was on another broker before.
fn changed_broker(object: &RetryPipeline, found: Option<&String>) -> Option<Obstacle> {
    let recorded = object.status.as_ref()?.broker_id.as_ref()?;
    let found = found?;
    let changed = || Obstacle::BrokerChanged { recorded: recorded.clone(), found: found.clone() };
    (recorded != found).then(changed)
}

/// Removes a pipeline from its vhost worker, and drops the state that depends on the vhost.
fn leave_vhost(uid: &str, context: &Context) {
    context.vhosts.forget(uid);
    context.pipeline_clients.forget(uid);
    context.collector_tasks.stop(uid);
    context.queue_metrics.forget(uid);
    context.survey_times.forget(uid);
    context.unlisted_bindings.forget(uid);
    context.event_sources.forget(uid);
}

pub(crate) fn uid(object: &RetryPipeline) -> String {
    object.uid().unwrap_or_default()
}

/// The backoff key of a deletion: failures before the deletion must not delay its retries.
fn deletion_backoff_key(object: &RetryPipeline) -> String {
    format!("{} deletion", uid(object))
}

/// Requeues the whole reconciliation after a failed write to the API server.
fn retry_later(object: &RetryPipeline, context: &Context, error: &WriteError) -> Action {
    tracing::warn!(namespace = object.namespace(), name = object.name_any(), %error, "trying again later");
    Action::requeue(context.backoff.next(&uid(object)))
}
