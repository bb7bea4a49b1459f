//! What a worker knows about its broker and its messages, and the transfer that follows from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use redrive_replay::engine::{EngineOptions, PendingTest, ReadExtent, Setup};
use redrive_replay::plan::messages::PlanChecklist;
use redrive_replay::recovery::adaptive::{ReplayRound, TargetSample};
use redrive_replay::results::returns::{EarlierMessages, ReturnCriteria};
use redrive_replay::selection::ExpressionError;
use redrive_replay::selection::classifier::{PlanScope, ReplayClassifier};
use redrive_replay::settings::{Limits, ReplayControls, ReplayTarget, RunFence};

use super::leased::to_leased_run;
use super::round::RoundClassifier;
use super::start::needs_duplicate_room;
use crate::brokers::interface::{
    BrokerError, DeadLetterQueue, ExitWatch, LockPolicy, OpenOptions, ScanError, TargetCheck, Transfer,
};
use crate::replay_worker::plan::{WorkerPlan, build_classifier};
use crate::replay_worker::report::progress::Progress;
use crate::replay_worker::transfer::{
    AuditedFields, ReturnTracker, SharedChecklist, TransferJournal, TransferPart, TransferRun,
};
use crate::resources::{ReplayPlan, ReplayProgress};

/// After this wait for a lock, the broker's statistics include the messages from before it.
pub(super) const LOCK_WAIT: Duration = Duration::from_secs(6);

pub(super) struct ReplayTask {
    pub(super) plan: WorkerPlan,
    pub(super) checklist: Option<SharedChecklist>,
    pub(super) returns: ReturnTracker,
    /// The contents of the other failure queues when this worker started.
    pub(super) depths_before: BTreeMap<String, EarlierMessages>,
    /// The queues in which moved messages wait for their consumers, including retry queues.
    draining: BTreeSet<String>,
    /// Set once the broker has checked the run.
    transfer: Option<Arc<dyn Transfer>>,
}

impl ReplayTask {
    pub(super) fn new(mut plan: WorkerPlan, saved: &ReplayProgress) -> Self {
        plan.take_groups();
        plan.run.planned_routes = plan.to_planned_routes();
        plan.run.end_offsets = plan.shown.end_offsets.clone().map(Into::into);
        plan.run.has_exact_plan = plan.messages.is_some();
        let WorkerPlan { run, shown, messages, .. } = &plan;
        let moved = saved.moved_positions.as_ref().map_or(&[][..], |moved| &moved.0);
        let checklist = messages.as_ref().map(|all| {
            PlanChecklist::new(all, run.limits.messages, moved).after_crash(saved.under_way.unsigned_abs())
        });
        let work_queue = &run.rewriting.work_queue;
        let mut draining = BTreeSet::from_iter(shown.routes.clone());
        if matches!(run.target, ReplayTarget::Origin { .. }) || shown.routes.contains(work_queue) {
            draining.extend(plan.retry_queues.iter().chain([work_queue]).cloned());
        }
        let criteria = ReturnCriteria {
            request: run.rewriting.request.clone(),
            queues: run.criteria.queues.clone(),
            frameworks: run.frameworks.clone(),
            may_drop_headers: plan.may_drop_headers,
            earlier_records: run.end_offsets.clone(),
        };
        let mut returns =
            ReturnTracker::new(criteria, run.limits.scan, run.names, plan.broker.capabilities().words)
                .unordered(plan.broker.capabilities().has_leased_reads);
        returns.replayed_log = Some(run.from.clone());
        Self {
            plan,
            checklist: checklist.map(SharedChecklist::new),
            returns,
            depths_before: BTreeMap::new(),
            draining,
            transfer: None,
        }
    }

    /// The depth at the time of the plan, as the run counts it.
    pub(super) fn planned_depth(&self) -> u64 {
        let WorkerPlan { run, shown, .. } = &self.plan;
        if run.log_scope().is_some() { shown.matching } else { shown.in_queue }.unsigned_abs()
    }

    pub(super) fn is_leased(&self) -> bool {
        self.plan.broker.capabilities().has_leased_reads
    }

    /// The exits of the target, once they are checked.
    pub(super) fn exits(&self) -> Option<&dyn ExitWatch> {
        self.transfer.as_ref()?.exits()
    }

    /// The queues in which moved messages can be dead letters again.
    pub(super) fn failure_queues(&self) -> Vec<String> {
        let can_fail = self.plan.run.target != ReplayTarget::Discard;
        let queues = self.plan.run.failure_queues.iter();
        queues.filter(|queue| can_fail && !self.draining.contains(*queue)).cloned().collect()
    }

    /// The queue whose consumers decide the results. The other queues of a fan-out only get copies.
    pub(super) fn followed_queue(&self) -> Option<String> {
        let WorkerPlan { run, shown, .. } = &self.plan;
        self.draining.get(&run.rewriting.work_queue).cloned().or_else(|| run.target.only_queue(&shown.routes))
    }

    /// The queues that a moved message can enter if it fails.
    pub(super) fn retry_queues(&self) -> BTreeSet<String> {
        let declared = self.plan.retry_queues.iter().filter(|queue| self.draining.contains(*queue));
        declared.cloned().chain(self.delay_queues()).collect()
    }

    /// The application's own queues in which failed messages wait.
    fn delay_queues(&self) -> BTreeSet<String> {
        self.exits().map(|exits| exits.current().delay_queues).unwrap_or_default()
    }

    /// The messages of a failure queue that were there before the run. `left` are those of the replayed queue.
    pub(super) fn earlier_messages(&self, queue: &str, left: EarlierMessages) -> EarlierMessages {
        if queue == self.plan.run.from {
            return left;
        }
        let unknown = EarlierMessages { count: u64::MAX, were_read: false, may_include_returns: true };
        self.depths_before.get(queue).copied().unwrap_or(unknown)
    }

    pub(super) async fn read_depths_before(&mut self, is_first: bool) {
        let WorkerPlan { broker, run, .. } = &self.plan;
        // Otherwise the plan's offsets apply, and the records since then count as possible returns.
        if is_first
            && run.end_offsets.is_some()
            && let Ok(open) = broker.open(&run.vhost, &run.from, self.check_options()).await
        {
            self.returns.criteria.earlier_records = open.end_offsets();
            open.close().await;
        }
        for other in self.failure_queues() {
            if other == self.plan.run.from {
                continue;
            }
            let depth = self.current_depth(&other).await.inspect_err(log_unknown_depth).ok().flatten();
            let earlier = |count| EarlierMessages { count, were_read: false, may_include_returns: !is_first };
            self.depths_before.extend(depth.map(|depth| (other, earlier(depth))));
        }
    }

    /// The broker's statistics lack the messages of the last seconds, so they count only if another reader keeps the
    /// lock.
    async fn current_depth(&self, queue: &str) -> Result<Option<u64>, BrokerError> {
        let WorkerPlan { broker, run, .. } = &self.plan;
        let options = OpenOptions {
            lock_policy: LockPolicy::IfPermitted,
            lock_wait: LOCK_WAIT,
            ..self.check_options()
        };
        if let Ok(open) = broker.open(&run.vhost, queue, options).await {
            let ready = open.ready();
            open.close().await;
            if ready.is_some() {
                return Ok(ready);
            }
        }
        broker.count_messages(&run.vhost, queue).await
    }

    /// Restricts a log to the records that concern the run.
    pub(super) fn seek(&self, queue: Box<dyn DeadLetterQueue>) -> Box<dyn DeadLetterQueue> {
        let scope = self.plan.run.log_scope().filter(|_| queue.name() == self.plan.run.from);
        scope.and_then(|scope| queue.seek(&scope)).unwrap_or(queue)
    }

    /// The depth of the replayed queue, as the run counts it.
    pub(super) async fn replayed_depth(&self) -> Result<Option<u64>, BrokerError> {
        let WorkerPlan { broker, run, .. } = &self.plan;
        if run.log_scope().is_none() {
            return broker.count_messages(&run.vhost, &run.from).await;
        }
        self.seek(broker.open(&run.vhost, &run.from, self.check_options()).await?).count_ready().await
    }

    /// How the worker opens a queue for its checks.
    pub(super) fn check_options(&self) -> OpenOptions<'static> {
        OpenOptions::new("redrive check of a replay", self.plan.run.reader)
    }

    /// The ready and unacknowledged messages of the target and its retry queues. `None` if the broker does not report
    /// them.
    pub(super) async fn target_depth(&self) -> Option<u64> {
        let queues = &self.draining | &self.delay_queues();
        self.plan.broker.count_all(&self.plan.run.vhost, &queues).await.inspect_err(log_unknown_depth).ok()?
    }

    /// The depth, and the backlog of the queues that moved messages reach first. If any read fails, the depth is unknown.
    pub(super) async fn sample_target(&self) -> TargetSample {
        let mut target = TargetSample::default();
        target.counts.depth = self.target_depth().await;
        for queue in &self.draining {
            if self.plan.retry_queues.contains(queue) {
                continue;
            }
            let read = self.plan.broker.read_activity(&self.plan.run.vhost, queue).await;
            let Ok(activity) = read.inspect_err(log_unknown_depth) else { return TargetSample::default() };
            target.held += activity.held;
            target.counts.ready += activity.ready;
            target.counts.delivered += activity.delivered;
        }
        target
    }

    /// Only an automatic replay needs it.
    async fn read_ledger_start(&self) -> Result<Option<jiff::Timestamp>, BrokerError> {
        let WorkerPlan { broker, run, .. } = &self.plan;
        if run.criteria.recovery.is_none() || !broker.capabilities().has_ledger {
            return Ok(None);
        }
        let queue = broker.open(&run.vhost, &run.from, self.check_options()).await?;
        let start = queue.history_since();
        queue.close().await;
        Ok(start)
    }

    /// Lets the broker repeat its checks, and takes over its current routes and limits.
    pub(super) async fn prepare_transfer(&mut self) -> Result<Arc<dyn Transfer>, ScanError> {
        self.plan.run.recovery.ledger_start = self.read_ledger_start().await?;
        let WorkerPlan { broker, run, shown, .. } = &mut self.plan;
        let transfer = broker.prepare_transfer(run).await?;
        let facts = transfer.facts();
        let mean_size = shown.matching_bytes.and_then(|bytes| bytes.checked_div(shown.matching));
        run.limits.resources.mean_size = mean_size.unwrap_or_default().unsigned_abs();
        run.limits.resources.channels = facts.channels;
        run.limits.consumer_timeout = facts.consumer_timeout;
        run.criteria.queues = facts.queues.clone();
        run.replay_exchange.clone_from(&facts.replay_exchange);
        self.returns.criteria.queues = facts.queues.clone();
        self.returns.transfer = Some(transfer.clone());
        self.transfer = Some(transfer.clone());
        if let Some(exits) = transfer.exits().filter(|_| needs_duplicate_room(&self.plan, &*transfer)) {
            exits.reserve_duplicate_room();
        }
        self.plan.has_retries |= !self.delay_queues().is_empty();
        if self.plan.has_retries {
            let delay = self.exits().map(|exits| exits.current().delay).unwrap_or_default();
            self.plan.run.failure_time = self.plan.run.failure_time.with_delay(delay);
        }
        if let Some(time) = transfer.failure_time() {
            self.plan.run.failure_time = self.plan.run.failure_time.with_delay(time);
        }
        Ok(transfer)
    }

    pub(super) fn classifier(&self, max_header_size: u32) -> Result<ReplayClassifier, ExpressionError> {
        let ReplayPlan { exact, cut_off, made, .. } = &self.plan.shown;
        let cut_off = cut_off.as_ref().map(|time| PlanScope::CutOff(time.0));
        let scope = exact.as_ref().map(|_| PlanScope::Exact(made.0)).or(cut_off);
        Ok(build_classifier(&self.plan.run, max_header_size)?.within(scope))
    }

    /// The remaining messages, or those of one round.
    pub(super) fn to_transfer_part(
        &self,
        started: &StartedRun,
        round: Option<&ReplayRound>,
    ) -> Result<TransferPart, ExpressionError> {
        let classifier = self.classifier(started.transfer.facts().max_header_size)?;
        Ok(TransferPart::new(
            started.transfer.clone(),
            Box::new(RoundClassifier::new(classifier, round)),
            self.returns.clone(),
            self.checklist.clone().inspect(|checklist| checklist.lock().rewind()),
        ))
    }

    /// The transfer of all remaining messages, or of those of one round.
    pub(super) fn to_transfer_run(
        &self,
        started: &StartedRun,
        progress: &Progress,
        round: Option<&ReplayRound>,
        controls: ReplayControls,
    ) -> Result<TransferRun, ExpressionError> {
        let WorkerPlan { run, shown, .. } = &self.plan;
        let is_topic = run.end_offsets.is_some();
        let extent = match (&shown.exact, &shown.cut_off) {
            _ if self.is_leased() => ReadExtent::UntilDrained(
                progress
                    .update(|saved| to_leased_run(&self.plan, &*started.transfer, &controls.guard, saved)),
            ),
            _ if is_topic => ReadExtent::WholeQueue,
            (Some(_), _) => ReadExtent::WholeQueue,
            (None, Some(_)) => ReadExtent::AtPlan,
            (None, None) => ReadExtent::AtStart,
        };
        // The plan has requeued these messages. To read them all would make each round slow, and each pause of a
        // replay that is too large for an exact plan.
        let keeps_order =
            shown.exact.is_some() && round.is_none() && started.transfer.facts().appends_requeued;
        let moved = progress.update(|saved| saved.moved()).unsigned_abs();
        let requeued = shown.in_queue.unsigned_abs().min(run.limits.scan).saturating_sub(moved);
        let pending_test = progress.update(|saved| {
            Some(PendingTest {
                at: saved.next_test.as_ref().filter(|_| round.is_none())?.0,
                returned: saved.returned.unwrap_or_default().unsigned_abs(),
            })
        });
        Ok(TransferRun {
            parts: vec![self.to_transfer_part(started, round)?],
            check: started.check.clone(),
            queue: run.from.clone(),
            setup: Setup {
                limits: Limits { unselected: shown.unselected().unsigned_abs(), ..run.limits.clone() },
                controls,
                checkpoint: progress.checkpoint_so_far(),
                planned: Some(RunFence::at(self.planned_depth(), shown.made.0)),
            },
            options: EngineOptions {
                wakes_consumers: run.criteria.recovery.is_some(),
                is_round: round.is_some(),
                extent,
                planned: self.plan.messages.as_ref().map(|all| all.count()),
                requeued: if keeps_order { requeued } else { 0 },
                pending_test,
                originals_queue: run.originals_queue().cloned(),
                broker: self.plan.broker.capabilities().kind,
                names: run.names,
                ..EngineOptions::default()
            },
            audited: Some(AuditedFields::of(run)),
            journal: started.journal.clone(),
        })
    }
}

/// What all transfers of one worker share.
pub(super) struct StartedRun {
    pub(super) transfer: Arc<dyn Transfer>,
    pub(super) check: Arc<dyn TargetCheck>,
    pub(super) journal: Arc<dyn TransferJournal>,
}

fn log_unknown_depth(error: &BrokerError) {
    tracing::warn!(%error, "the depth of a queue can't be read");
}
