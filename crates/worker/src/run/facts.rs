//! What a run takes from the plan and from the broker's checks. The requested settings stay as they are.

use std::sync::Arc;

use redrive_brokers::interface::TransferFacts;
use redrive_replay::engine::{EngineOptions, ReadExtent};
use redrive_replay::keys::SharedKeyRecords;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::policy::{AdaptiveMode, PartFacts};
use redrive_replay::recovery::adaptive::AdaptiveSettings;
use redrive_replay::results::progress::FailureTime;
use redrive_replay::run::{Part, PartState};
use redrive_replay::selection::ExpressionError;
use redrive_replay::selection::classifier::{PlanScope, ReplayClassifier};
use redrive_replay::settings::{Limits, RunFence, RunGuard};
use redrive_resources::{ReplayOperation, ReplayPlan};
use redrive_topology::finding_code::FindingCode;

use super::leased::to_leased_run;
use super::task::ReplayTask;
use crate::plan::{WorkerPlan, build_classifier};
use crate::transfer::{PlannedCauses, TransferPart};

impl ReplayTask {
    fn transfer_facts(&self) -> Option<&TransferFacts> {
        Some(self.transfer()?.facts())
    }

    fn key_records(&self) -> Option<SharedKeyRecords> {
        Some(self.discovered.key_records.as_ref()?.key_records.clone())
    }

    /// The requested settings with the current routes, as the classifier needs them.
    pub(super) fn effective_settings(&self) -> RunSettings {
        let mut settings = self.plan.run.clone();
        settings.recovery.ledger_start = self.discovered.ledger_start;
        if let Some(facts) = self.transfer_facts() {
            settings.criteria.queues = facts.queues.clone();
            settings.replay_exchange.clone_from(&facts.replay_exchange);
        }
        settings
    }

    pub(super) fn limits(&self) -> Limits {
        let WorkerPlan { run, shown, .. } = &self.plan;
        let mut limits = Limits { unselected: shown.unselected().unsigned_abs(), ..run.limits.clone() };
        let mean_size = shown.matching_bytes.and_then(|bytes| bytes.checked_div(shown.matching));
        limits.resources.mean_size = mean_size.unwrap_or_default().unsigned_abs();
        if let Some(facts) = self.transfer_facts() {
            limits.resources.channels = facts.channels;
            limits.consumer_timeout = facts.consumer_timeout;
        }
        limits
    }

    /// Whether a moved message that fails is retried before it is a dead letter again.
    fn has_retries(&self) -> bool {
        self.plan.has_retries || !self.delay_queues().is_empty()
    }

    pub(super) fn failure_time(&self) -> FailureTime {
        let in_queues = self.exits().filter(|_| self.has_retries()).map(|exits| exits.current().delay);
        let in_target = self.transfer().and_then(|transfer| transfer.failure_time());
        in_queues.into_iter().chain(in_target).fold(self.plan.run.failure_time, FailureTime::with_delay)
    }

    /// `saved` is the state of an earlier worker.
    pub(super) fn to_part_facts(&self, guard: &RunGuard, saved: &PartState) -> PartFacts {
        let WorkerPlan { broker, run, shown, messages, .. } = &self.plan;
        PartFacts {
            total: self.plan.total().unsigned_abs(),
            planned: messages.as_ref().map(|all| all.count()),
            exceeds_scan_limit: shown.finding(FindingCode::ScanLimit).is_some(),
            depth_at_plan: Some(RunFence::at(self.planned_depth(), shown.made.0)),
            reaches_consumers: ReplayOperation::of(run) == ReplayOperation::Replay,
            is_observed: true,
            needs_permit: self.exits().is_some(),
            is_automatic: run.criteria.recovery.is_some(),
            has_failure_queues: !self.failure_queues().is_empty(),
            wakes_consumers: run.wakes_consumers,
            failure_time: self.failure_time(),
            adaptive: run.is_adaptive.then(|| self.to_adaptive_mode()),
            leased: self.is_leased().then(|| to_leased_run(self, guard, saved)),
            key_sequences: Arc::new(self.key_sequences()),
            broker: broker.capabilities().kind,
            names: run.names,
        }
    }

    fn to_adaptive_mode(&self) -> AdaptiveMode {
        let RunSettings { criteria, recovery, .. } = &self.plan.run;
        AdaptiveMode {
            settings: AdaptiveSettings {
                others_succeed: criteria.recovery.as_ref().is_some_and(|rule| rule.others_succeed),
                searches_all: criteria.recovery_scope.searches_all,
                recent_successes: criteria.recovery_scope.recent_successes,
                has_retries: self.has_retries(),
            },
            follows_overload: recovery.follows_overload,
            first_rate_limit: recovery.default_limit,
        }
    }

    /// For a run of `parts`, of which this task's is the first.
    pub(super) fn to_engine_options(&self, parts: &[Part]) -> EngineOptions {
        let WorkerPlan { broker, run, shown, .. } = &self.plan;
        let extent = match (&shown.exact, &shown.cut_off) {
            _ if self.is_leased() => ReadExtent::UntilDrained,
            _ if run.planned.end_offsets.is_some() => ReadExtent::WholeQueue,
            (Some(_), _) => ReadExtent::WholeQueue,
            (None, Some(_)) => ReadExtent::AtPlan,
            (None, None) => ReadExtent::AtStart,
        };
        // The plan has requeued these messages. To read them all would make each round slow, and each pause of a
        // replay that is too large for an exact plan.
        let keeps_order = shown.exact.is_some()
            && !run.is_adaptive
            && self.transfer_facts().is_some_and(|facts| facts.appends_requeued);
        let requeued = match parts {
            [only] => shown.in_queue.unsigned_abs().min(run.limits.scan).saturating_sub(only.moved()),
            _ => run.limits.scan,
        };
        EngineOptions {
            extent,
            depth_at_plan: parts[0].facts().depth_at_plan,
            planned: parts.iter().map(|part| part.facts().planned).sum(),
            requeued: if keeps_order { requeued } else { 0 },

            broker: broker.capabilities().kind,
        }
    }

    /// `max_header_size` replaces that of the transfer.
    pub(super) fn classifier(
        &self,
        max_header_size: Option<u32>,
    ) -> Result<ReplayClassifier, ExpressionError> {
        let ReplayPlan { exact, cut_off, made, .. } = &self.plan.shown;
        let cut_off = cut_off.as_ref().map(|time| PlanScope::CutOff(time.0));
        let scope = exact.as_ref().map(|_| PlanScope::Exact(made.0)).or(cut_off);
        let size = max_header_size.or(self.transfer_facts().map(|facts| facts.max_header_size));
        Ok(build_classifier(&self.effective_settings(), size.unwrap_or_default())?
            .within(scope)
            .with_key_records(self.key_records()))
    }

    /// The worker must have started.
    pub(super) fn to_transfer_part(&self) -> Result<TransferPart, ExpressionError> {
        let transfer = self.discovered.transfer.clone().expect("the worker has started");
        // Only a user may cause the read of another leased queue.
        let other_queues =
            self.discovered.depths_before.keys().filter(|_| !self.is_leased()).cloned().collect();
        let checklist = self.checklist.clone().inspect(|checklist| checklist.lock().rewind());
        let classifier = Box::new(self.classifier(None)?);
        let key_records = self.discovered.key_records.clone();
        Ok(TransferPart::new(
            transfer,
            classifier,
            self.returns.clone(),
            checklist,
            other_queues,
            key_records,
        )
        .with_causes(self.causes()))
    }

    /// Reading the cause of each message takes time, and serves only a result that knows which have failed again.
    fn causes(&self) -> Option<PlannedCauses> {
        let WorkerPlan { run, shown, .. } = &self.plan;
        let has_results =
            ReplayOperation::of(run) == ReplayOperation::Replay && !run.guard.wait_for_returns.is_zero();
        match shown.causes.as_slice() {
            _ if !has_results || shown.has_unseen_messages() => None,
            [] => None,
            [only] if only.count == shown.matching => Some(PlannedCauses::Single),
            causes => Some(PlannedCauses::Several {
                ids: causes.iter().map(|cause| cause.id.clone()).collect(),
                known: Default::default(),
            }),
        }
    }
}
