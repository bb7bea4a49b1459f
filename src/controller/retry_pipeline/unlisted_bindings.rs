//! Restores the unlisted bindings of a queue that was deleted.
//!
//! They are written after the pipeline's topology is complete, so that a binding that the broker refuses blocks no
//! repair. Their routing keys and arguments are kept only in memory. The status records their exchanges, so that Ready
//! names the bindings that can't be restored.

use std::collections::HashMap;

use kube::ResourceExt;
use parking_lot::{Mutex, MutexGuard};
use redrive_resources::conditions::PipelineReason;
use redrive_resources::{DriftPolicy, RetryPipeline, UnlistedBinding};
use redrive_topology::change_list::{ChangeList, Stage, Step};
use redrive_topology::changes::PipelineObjects;
use redrive_topology::desired::Desired;
use redrive_topology::model::Binding;
use redrive_topology::unlisted_bindings::{
    UnlistedRoutes, are_lost, are_marked, bindable_queues, is_bound, route, routes, unlisted,
};
use serde_json::json;

use super::Reconciliation;
use super::obstacle::Obstacle;
use super::state::PipelineState;
use crate::controller::events::EventKind;
use crate::controller::patch_status::{patch_status, set};
use crate::controller::vhost::{VhostError, VhostState};

/// The unlisted bindings of one pipeline.
#[derive(Debug, Default)]
struct KnownBindings {
    /// The bindings at the last comparison that found nothing to repair.
    present: Vec<Binding>,
    /// The bindings that were deleted with their queue and are not restored yet.
    lost: Vec<Binding>,
}

/// The unlisted bindings by the pipeline's UID. Most pipelines have none.
#[derive(Debug, Default)]
pub(crate) struct UnlistedBindings(Mutex<HashMap<String, KnownBindings>>);

impl UnlistedBindings {
    fn lock(&self) -> MutexGuard<'_, HashMap<String, KnownBindings>> {
        self.0.lock()
    }

    /// Records the unlisted bindings of a pipeline that has nothing left to repair.
    fn remember(&self, uid: &str, present: Vec<Binding>) {
        let mut all = self.lock();
        let lost = all.remove(uid).unwrap_or_default().lost;
        if !(present.is_empty() && lost.is_empty()) {
            all.insert(uid.to_owned(), KnownBindings { present, lost });
        }
    }

    /// Marks as lost the bindings of the queues that this change list declares again.
    fn mark_lost(&self, uid: &str, change_list: &ChangeList) {
        if let Some(KnownBindings { present, lost }) = self.lock().get_mut(uid) {
            lost.extend(present.extract_if(.., |binding| are_lost(binding.destination.name(), change_list)));
        }
    }

    fn lost(&self, uid: &str) -> Vec<Binding> {
        self.lock().get(uid).map(|known| known.lost.clone()).unwrap_or_default()
    }

    /// Removes lost bindings that were restored or can't be restored.
    fn forget_lost(&self, uid: &str, bindings: &[Binding]) {
        if let Some(known) = self.lock().get_mut(uid) {
            known.lost.retain(|lost| !bindings.contains(lost));
        }
    }

    pub(super) fn forget(&self, uid: &str) {
        self.lock().remove(uid);
    }
}

/// Whether lost bindings are restored. They are not with `driftPolicy: Report`, or on a cluster of another namespace,
/// whose user could bind more than the owner's grant allows.
fn may_restore(object: &RetryPipeline) -> bool {
    let namespace = object.spec.broker.cluster_namespace();
    let is_own = namespace.is_none() || namespace == object.namespace().as_deref();
    is_own && object.spec.drift_policy() == DriftPolicy::Correct
}

/// The routes that the status records.
pub(super) fn read(object: &RetryPipeline) -> UnlistedRoutes {
    let recorded = object.status.iter().flat_map(|status| &status.unlisted_bindings).cloned();
    recorded.map(|UnlistedBinding { exchange, queue, lost }| ((exchange, queue), lost)).collect()
}

/// The routes as the status records them.
pub(super) fn write(routes: &UnlistedRoutes) -> Vec<UnlistedBinding> {
    routes
        .clone()
        .into_iter()
        .map(|((exchange, queue), lost)| UnlistedBinding { exchange, queue, lost })
        .collect()
}

impl Reconciliation<'_> {
    /// Whether a missing binding means that a user has removed it. While a repair is open or blocked, it may have been
    /// deleted with its queue instead.
    fn has_intact_queues(&self, state: &PipelineState, vhost: &VhostState) -> bool {
        state.is_applied() || (state.complete && are_marked(&self.pipeline.pipeline, &vhost.observed))
    }

    pub(super) fn would_forget_bindings(&self, state: &PipelineState, vhost: &VhostState) -> bool {
        let observed = &vhost.observed;
        let all = self.context.unlisted_bindings.lock();
        let known = all.get(&self.pipeline.pipeline.identity.uid);
        let mut routes = self.unlisted.iter();
        let misses_some = known
            .is_some_and(|known| known.present.iter().any(|one| !observed.has_binding(one)))
            || routes.any(|((exchange, queue), is_lost)| !is_lost && !is_bound(exchange, queue, observed));
        misses_some && self.has_intact_queues(state, vhost)
    }

    pub(super) fn remember_unlisted_bindings(
        &mut self,
        desired: &Desired,
        state: &PipelineState,
        vhost: &VhostState,
    ) {
        if !self.has_intact_queues(state, vhost) {
            return;
        }
        let pipeline = &self.pipeline.pipeline;
        let known = std::mem::take(&mut self.unlisted);
        let present = unlisted(pipeline, desired, &vhost.observed);
        self.unlisted = routes(known, &present, pipeline, &vhost.observed, vhost.only.is_none());
        let restorable = if may_restore(&self.pipeline.object) { present } else { Vec::new() };
        self.context.unlisted_bindings.remember(&pipeline.identity.uid, restorable);
    }

    /// Records which bindings are lost, before the change list removes the evidence by declaring their queue.
    pub(super) async fn record_lost_bindings(&mut self, change_list: &ChangeList) -> Result<(), Obstacle> {
        self.context.unlisted_bindings.mark_lost(&self.pipeline.pipeline.identity.uid, change_list);
        let before = self.unlisted.clone();
        self.unlisted.iter_mut().for_each(|((_, queue), is_lost)| *is_lost |= are_lost(queue, change_list));
        self.record_changed_routes(&before).await
    }

    async fn record_changed_routes(&self, before: &UnlistedRoutes) -> Result<(), Obstacle> {
        if self.unlisted != *before {
            let steps = vec![set("unlistedBindings", &json!(write(&self.unlisted)))];
            let written = patch_status(&self.context.client, &*self.pipeline.object, true, steps, true).await;
            written
                .map_err(|error| Obstacle::Unrecorded(format!("lost bindings can't be recorded: {error}")))?;
        }
        Ok(())
    }

    /// Restores the lost bindings once the topology is complete: in one change list, or in halves if the broker refuses
    /// one.
    pub(super) async fn restore_unlisted_bindings(&mut self) {
        let uid = &self.pipeline.pipeline.identity.uid;
        let is_wanted = |binding: &Binding| {
            may_restore(&self.pipeline.object)
                && bindable_queues(&self.pipeline.pipeline).any(|queue| queue == binding.destination.name())
        };
        let (wanted, unwanted): (Vec<_>, Vec<_>) =
            self.context.unlisted_bindings.lost(uid).into_iter().partition(is_wanted);
        self.context.unlisted_bindings.forget_lost(uid, &unwanted);
        let before = self.unlisted.clone();
        let mut parts = vec![wanted];
        while let Some(mut part) = parts.pop().filter(|part| !part.is_empty()) {
            match self.restore(&part).await {
                Err(VhostError::Broker(error)) if !error.concerns_connection() => {
                    if let [binding] = part.as_slice() {
                        self.report_lost(binding, &error.to_string()).await;
                    } else {
                        parts.push(part.split_off(part.len() / 2));
                        parts.push(part);
                        continue;
                    }
                }
                // The next reconciliation retries.
                Err(_) => break,
                Ok(()) => {
                    for binding in &part {
                        self.unlisted.entry(route(binding)).and_modify(|is_lost| *is_lost = false);
                    }
                }
            }
            self.context.unlisted_bindings.forget_lost(uid, &part);
        }
        // The final status write would miss this change, because it compares with the status from before the loss. If
        // this write fails, the next reconciliation corrects the status.
        let _ = self.record_changed_routes(&before).await;
    }

    async fn restore(&self, bindings: &[Binding]) -> Result<(), VhostError> {
        let pipeline = &self.pipeline.pipeline;
        let Ok(observation) = self.read(true).await else { return Err(VhostError::Stopped) };
        let observed = &observation.state.observed;
        let mut change_list = ChangeList::default();
        for binding in bindings.iter().filter(|binding| !observed.has_binding(binding)) {
            change_list.push(Stage::UserBinding, Step::Bind(binding.clone()));
        }
        if change_list.steps.is_empty() {
            return Ok(());
        }
        let known = PipelineObjects::of(pipeline, &self.inventory);
        observation.declare(change_list, known).await.map(drop)
    }

    async fn report_lost(&self, binding: &Binding, why: &str) {
        let note = format!(
            "binding {binding} was deleted with its queue, and can't be restored: {why}. Bind it again"
        );
        let reason = PipelineReason::DriftFound.as_str();
        self.context
            .events
            .publish(&*self.pipeline.object, EventKind::Warning, reason, "Repair", &note)
            .await;
    }
}
