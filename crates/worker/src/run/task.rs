//! What a worker knows about its broker, its queues and its messages.

use crate::transfer::OriginalsKeeper;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use redrive_brokers::interface::{
    BrokerError, DeadLetterQueue, ExitWatch, LockPolicy, OpenOptions, ScanError, Transfer,
};
use redrive_replay::plan::messages::PlanChecklist;
use redrive_replay::results::returns::{EarlierMessages, ReturnCriteria};
use redrive_replay::run::ReturnQuery;
use redrive_replay::settings::ReplayTarget;
use redrive_resources::ReplayProgress;

use super::start::needs_duplicate_room;
use crate::keys::KeyRecordUpdates;
use crate::plan::WorkerPlan;
use crate::transfer::{ReturnTracker, SharedChecklist, left_in_queue};

/// After this wait for a lock, the broker's statistics include the messages from before it.
pub(super) const LOCK_WAIT: Duration = Duration::from_secs(6);

pub(super) struct ReplayTask {
    pub(super) plan: WorkerPlan,
    pub(super) checklist: Option<SharedChecklist>,
    pub(super) returns: ReturnTracker,
    /// The queues in which moved messages wait for their consumers, including retry queues.
    pub(super) draining: BTreeSet<String>,
    pub(super) discovered: DiscoveredFacts,
}

/// What the broker's checks have found when the worker started.
#[derive(Default)]
pub(super) struct DiscoveredFacts {
    pub(super) transfer: Option<Arc<dyn Transfer>>,
    /// Set if the run keeps originals.
    pub(super) keeper: Option<OriginalsKeeper>,
    /// Since when the ledger has recorded replays. Only an automatic replay needs it.
    pub(super) ledger_start: Option<Timestamp>,
    /// Set if the run must keep the order of keys, or know which records are outdated.
    pub(super) key_records: Option<Arc<KeyRecordUpdates>>,
    /// The contents of the other failure queues.
    pub(super) depths_before: BTreeMap<String, EarlierMessages>,
}

impl ReplayTask {
    pub(super) fn new(plan: WorkerPlan, saved: &ReplayProgress) -> Self {
        let plan = plan.bound();
        let WorkerPlan { run, shown, messages, .. } = &plan;
        let moved = saved.checkpoint().moved_positions.as_ref().map_or(&[][..], |moved| &moved.0);
        let checklist = messages.as_ref().map(|all| {
            PlanChecklist::new(all, run.limits.messages, moved)
                .after_crash(saved.checkpoint().under_way.unsigned_abs())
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
            earlier_records: run.planned.end_offsets.clone(),
        };
        let mut returns =
            ReturnTracker::new(criteria, run.limits.scan, run.names, plan.broker.capabilities().words)
                .unordered(plan.broker.capabilities().has_leased_reads);
        returns.replayed_log = Some(run.from.clone());
        Self {
            plan,
            checklist: checklist.map(SharedChecklist::new),
            returns,
            draining,
            discovered: DiscoveredFacts::default(),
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

    /// Set once the broker has checked the run.
    pub(super) fn transfer(&self) -> Option<&dyn Transfer> {
        self.discovered.transfer.as_deref()
    }

    /// The exits of the target, once they are checked.
    pub(super) fn exits(&self) -> Option<&dyn ExitWatch> {
        self.transfer()?.exits()
    }

    /// The queues in which moved messages can be dead letters again.
    pub(super) fn failure_queues(&self) -> Vec<String> {
        let can_fail = self.plan.run.target != ReplayTarget::Discard && self.plan.run.undone_replay.is_none();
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
    pub(super) fn delay_queues(&self) -> BTreeSet<String> {
        self.exits().map(|exits| exits.current().delay_queues).unwrap_or_default()
    }

    /// The messages of a failure queue that were there before the run.
    pub(super) fn earlier_messages(&self, queue: &str, query: &ReturnQuery) -> EarlierMessages {
        if queue == self.plan.run.from {
            return left_in_queue(query);
        }
        let unknown = EarlierMessages { count: u64::MAX, were_read: false, may_include_returns: true };
        self.discovered.depths_before.get(queue).copied().unwrap_or(unknown)
    }

    pub(super) async fn read_depths_before(&mut self, is_first: bool) {
        let WorkerPlan { broker, run, .. } = &self.plan;
        // Otherwise the plan's offsets apply, and the records since then count as possible returns.
        if is_first
            && run.planned.end_offsets.is_some()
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
            self.discovered.depths_before.extend(depth.map(|depth| (other, earlier(depth))));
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

    async fn read_ledger_start(&self) -> Result<Option<Timestamp>, BrokerError> {
        let WorkerPlan { broker, run, .. } = &self.plan;
        if run.criteria.recovery.is_none() || !broker.capabilities().has_ledger {
            return Ok(None);
        }
        let queue = broker.open(&run.vhost, &run.from, self.check_options()).await?;
        let start = queue.history_since();
        queue.close().await;
        Ok(start)
    }

    /// Lets the broker repeat its checks.
    pub(super) async fn prepare_transfer(&mut self) -> Result<Arc<dyn Transfer>, ScanError> {
        self.discovered.ledger_start = self.read_ledger_start().await?;
        let transfer = self.plan.broker.prepare_transfer(&self.plan.run).await?;
        self.returns.criteria.queues = transfer.facts().queues.clone();
        self.returns.transfer = Some(transfer.clone());
        self.discovered.transfer = Some(transfer.clone());
        self.discovered.keeper =
            OriginalsKeeper::new(&self.plan.run, self.plan.broker.clone(), transfer.clone());
        if let Some(exits) = transfer.exits().filter(|_| needs_duplicate_room(&self.plan, &*transfer)) {
            exits.reserve_duplicate_room();
        }
        Ok(transfer)
    }
}

pub(super) fn log_unknown_depth(error: &BrokerError) {
    tracing::warn!(%error, "the depth of a queue can't be read");
}
