//! The input of a worker, and the run of the engine that follows from it.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

use super::plan::{
    PreflightResult, build_classifier, check_again, check_planned_originals, reaches_work_queue,
};
use super::progress::Progress;
use super::round::RoundClassifier;
use crate::api::{AcceptedLoss, ReplayPlan, ReplayProgress, ReplayRun};
use crate::brokers::interface::{BrokerError, ScanError};
use crate::brokers::rabbitmq::replay::returns::ReturnTracker;
use crate::brokers::rabbitmq::replay::scanner::{LockPolicy, Scanner};
use crate::brokers::rabbitmq::replay::{
    Assignment, Journal, ReplayedQueue, RunOptions, RunReport, SharedChecklist, TargetWatch,
};
use crate::brokers::rabbitmq::{Management, ObjectNames, replay};
use crate::replay::adaptive::{ReplayRound, TargetCounts};
use crate::replay::classifier::{PlanScope, ReplayClassifier};
use crate::replay::engine::{EngineOptions, PendingTest, ReadExtent};
use crate::replay::outcome::{ReplayOutcome, RunEnd};
use crate::replay::plan::messages::{PlanChecklist, PlannedMessages};
use crate::replay::returns::{EarlierMessages, ReturnCriteria};
use crate::replay::run::{Limits, ReplayControls, ReplayTarget, RunFence};
use crate::replay::selection::ExpressionError;
use crate::topology::read_safety::ReaderOptions;

/// After this wait for a lock, the broker's statistics include the messages from before it.
const LOCK_WAIT: Duration = Duration::from_secs(6);

/// Everything about a replay that does not change while a worker runs.
pub(crate) struct WorkerPlan {
    pub(crate) from: ReplayedQueue,
    pub(crate) reader: ReaderOptions,
    /// The settings, with the limit of messages that is in force.
    pub(crate) run: ReplayRun,
    pub(crate) accepted_losses: Vec<AcceptedLoss>,
    /// The plan as users have seen it.
    pub(crate) shown: ReplayPlan,
    /// The fingerprints of an exact plan. The worker compares them with the digest in `shown`.
    pub(crate) messages: Option<Arc<PlannedMessages>>,
    /// The broker that has the queues, if it is known.
    pub(crate) broker_id: Option<String>,
    pub(crate) retry_queues: Vec<String>,
    /// Whether a moved message that fails is retried before it is a dead letter again.
    pub(crate) has_retries: bool,
    /// Whether the application handles failures itself, and may drop Redrive's headers.
    pub(crate) may_drop_headers: bool,
    /// The deadline counts from this time until the first message moves.
    pub(crate) admitted: Timestamp,
}

impl WorkerPlan {
    /// Whether `messages` match the digest in the plan.
    pub(super) fn is_intact(&self) -> bool {
        self.shown.exact.as_ref().map(|exact| exact.digest.clone())
            == self.messages.as_ref().map(|all| all.digest())
    }

    pub(super) fn limit(&self) -> Option<i64> {
        self.run.limits.messages.map(u64::cast_signed)
    }

    /// How many messages there are to move.
    pub(super) fn total(&self) -> i64 {
        self.shown.matching.min(self.limit().unwrap_or(i64::MAX))
    }
}

/// How a worker steers one run of the engine.
pub(super) struct EngineSteering<'a> {
    pub(super) round: Option<&'a ReplayRound>,
    pub(super) controls: watch::Receiver<ReplayControls>,
    pub(super) test_requests: Arc<Notify>,
    pub(super) stop: CancellationToken,
}

/// A plan, with what its worker learns about the broker and the messages.
pub(super) struct ReplayTask {
    pub(super) plan: WorkerPlan,
    pub(super) checklist: Option<SharedChecklist>,
    pub(super) returns: ReturnTracker,
    /// The contents of the other failure queues when this worker started.
    depths_before: BTreeMap<String, EarlierMessages>,
    /// The queues in which moved messages wait for their consumers, including retry queues.
    draining: BTreeSet<String>,
    /// The exits of the target, once they are checked.
    pub(super) target: Option<TargetWatch>,
}

impl ReplayTask {
    pub(super) fn new(plan: WorkerPlan, saved: &ReplayProgress) -> Self {
        let WorkerPlan { run, shown, messages, .. } = &plan;
        let moved = saved.moved_positions.as_ref().map_or(&[][..], |moved| &moved.0);
        let checklist = messages.as_ref().map(|all| {
            PlanChecklist::new(all, run.limits.messages, moved).after_crash(saved.under_way.unsigned_abs())
        });
        let work_queue = &run.rewriting.work_queue;
        let mut draining = BTreeSet::from_iter(shown.routes.clone());
        if reaches_work_queue(run, &shown.routes) {
            draining.extend(plan.retry_queues.iter().chain([work_queue]).cloned());
        }
        let criteria = ReturnCriteria {
            request: run.rewriting.request.clone(),
            queues: run.criteria.queues.clone(),
            may_drop_headers: plan.may_drop_headers,
        };
        let returns = ReturnTracker::new(criteria, run.limits.scan);
        Self {
            plan,
            checklist: checklist.map(SharedChecklist::new),
            returns,
            depths_before: BTreeMap::new(),
            draining,
            target: None,
        }
    }

    /// The queues in which moved messages can be dead letters again.
    pub(super) fn failure_queues(&self) -> impl Iterator<Item = ReplayedQueue> {
        let can_fail = self.plan.run.target != ReplayTarget::Discard;
        let queues = self
            .plan
            .run
            .failure_queues
            .iter()
            .filter(move |queue| can_fail && !self.draining.contains(*queue));
        queues.map(|queue| ReplayedQueue { queue: queue.clone(), ..self.plan.from.clone() })
    }

    /// The application's own queues in which failed messages wait.
    pub(super) fn delay_queues(&self) -> BTreeSet<String> {
        self.target.as_ref().map(|target| target.exits().delay_queues).unwrap_or_default()
    }

    /// The messages of a failure queue that were there before the run. `left` are those of the replayed queue.
    pub(super) fn earlier_messages(&self, queue: &ReplayedQueue, left: EarlierMessages) -> EarlierMessages {
        let unknown = EarlierMessages { count: u64::MAX, were_read: false, may_include_returns: true };
        let other = self.depths_before.get(&queue.queue).copied().unwrap_or(unknown);
        if queue.queue == self.plan.from.queue { left } else { other }
    }

    pub(super) async fn read_depths_before(&mut self, management: &Management, is_first: bool) {
        let others = self.failure_queues().filter(|other| other.queue != self.plan.from.queue);
        for other in others.collect::<Vec<_>>() {
            let depth = current_depth(&other, management).await.inspect_err(log_unknown_depth).ok().flatten();
            let earlier = |count| EarlierMessages { count, were_read: false, may_include_returns: !is_first };
            self.depths_before.extend(depth.map(|depth| (other.queue, earlier(depth))));
        }
    }

    /// The ready and unacknowledged messages of the target and its retry queues. `None` if the broker does not report
    /// them.
    pub(super) async fn target_depth(&self, management: &Management) -> Option<u64> {
        self.depth_of(&self.draining | &self.delay_queues(), management).await
    }

    pub(super) async fn depth_of(&self, queues: BTreeSet<String>, management: &Management) -> Option<u64> {
        let names = ObjectNames { queues, ..ObjectNames::default() };
        let observed = management
            .read_objects(&self.plan.from.vhost, &names)
            .await
            .inspect_err(log_unknown_depth)
            .ok()?;
        observed.queues.values().map(|queue| u64::try_from(queue.totals.messages?).ok()).sum()
    }

    /// The depth, and the backlog of the queues that moved messages reach first.
    pub(super) async fn target_counts(&self, management: &Management) -> TargetCounts {
        let mut target =
            TargetCounts { depth: self.target_depth(management).await, ..TargetCounts::default() };
        for queue in self.draining.iter().filter(|queue| !self.plan.retry_queues.contains(queue)) {
            let read = management.deliveries_of(&self.plan.from.vhost, queue).await;
            let (counts, _) = read.inspect_err(log_unknown_depth).unwrap_or_default();
            target.ready += (counts.messages - counts.held).max(0).unsigned_abs();
            target.delivered += counts.delivered.unsigned_abs();
        }
        target
    }

    /// The one queue that messages reach, where it is known.
    pub(super) fn target_queue(&self) -> Option<String> {
        match (&self.plan.run.target, self.plan.shown.routes.as_slice()) {
            (ReplayTarget::Queue(name), _) | (_, [name]) => Some(name.clone()),
            _ => None,
        }
    }

    /// Repeats the preflight checks, and applies the current routes and limits of the broker.
    ///
    /// # Errors
    /// Connection errors.
    pub(super) async fn check(&mut self, management: &Management) -> Result<PreflightResult, ScanError> {
        let WorkerPlan { run, accepted_losses, shown, from, reader, .. } = &mut self.plan;
        let mean_size = shown.matching_bytes.and_then(|bytes| bytes.checked_div(shown.matching));
        run.limits.resources.mean_size = mean_size.unwrap_or_default().unsigned_abs();
        let mut checked = check_again(run, accepted_losses, &shown.routes, management, from, *reader).await?;
        checked.originals_danger = checked.originals_danger.or_else(|| check_planned_originals(run, shown));
        self.returns.criteria.queues = checked.queues.clone();
        run.criteria.queues = checked.queues.clone();
        run.limits.resources.channels = checked.channels;
        run.limits.consumer_timeout = checked.consumer_timeout;
        run.replay_exchange.clone_from(&checked.replay_exchange);
        self.target.clone_from(&checked.target);
        self.plan.has_retries |= !self.delay_queues().is_empty();
        Ok(checked)
    }

    pub(super) fn classifier(&self, frame_max: u32) -> Result<ReplayClassifier, ExpressionError> {
        let ReplayPlan { exact, cut_off, made, .. } = &self.plan.shown;
        let cut_off = cut_off.as_ref().map(|time| PlanScope::CutOff(time.0));
        let scope = exact.as_ref().map(|_| PlanScope::Exact(made.0)).or(cut_off);
        Ok(build_classifier(&self.plan.run, frame_max)?.within(scope))
    }

    /// Drives the engine.
    ///
    /// # Errors
    /// As [`replay::run`].
    pub(super) async fn drive(
        &self,
        checked: &PreflightResult,
        progress: &Progress,
        EngineSteering { round, controls, test_requests, stop }: EngineSteering<'_>,
        reports: watch::Sender<RunReport>,
        journal: impl Journal,
    ) -> Result<RunEnd, BrokerError> {
        let classifier = match self.classifier(checked.frame_max) {
            Ok(classifier) => RoundClassifier::new(classifier, round, self.target.clone()),
            Err(error) => return Ok(RunEnd::Finished(ReplayOutcome::Failed(error.to_string()))),
        };
        let WorkerPlan { from, run, shown, .. } = &self.plan;
        let checkpoint = progress.checkpoint_so_far();
        let extent = match (&shown.exact, &shown.cut_off) {
            (Some(_), _) => ReadExtent::WholeQueue,
            (None, Some(_)) => ReadExtent::AtPlan,
            (None, None) => ReadExtent::AtStart,
        };
        let assignment = Assignment {
            from: from.clone(),
            target: run.target.clone(),
            // The driver bypasses this exchange if it disappears.
            replay_exchange: run.replay_exchange.clone().filter(|_| !checked.needs_routing_keys),
            classifier,
            limits: Limits { unselected: shown.unselected().unsigned_abs(), ..run.limits.clone() },
            checkpoint,
            planned: Some(RunFence::at(shown.in_queue.unsigned_abs(), shown.made.0)),
            watched: self.target_queue(),
            sets_consumer_timeout: checked.sets_consumer_timeout,
            request: run.rewriting.request.clone(),
        };
        let pending_test = progress.update(|saved| {
            Some(PendingTest {
                at: saved.next_test.as_ref().filter(|_| round.is_none())?.0,
                returned: saved.returned.unwrap_or_default().unsigned_abs(),
            })
        });
        let options = RunOptions {
            engine: EngineOptions {
                needs_permit: self.target.is_some(),
                wakes_consumers: run.criteria.recovery.is_some(),
                is_round: round.is_some(),
                extent,
                pending_test,
            },
            returns: self.returns.clone(),
            checklist: self.checklist.clone().inspect(|checklist| checklist.lock().rewind()),
            audit_headers: Some(run.audit_headers.clone()),
            test_requests,
            target: self.target.clone(),
        };
        replay::run_with(assignment, options, controls, reports, journal, stop).await
    }
}

/// The depth of a queue, counted under its lock. The statistics lag by some seconds, so they are only the fallback if
/// another reader keeps the lock.
async fn current_depth(queue: &ReplayedQueue, management: &Management) -> Result<Option<u64>, BrokerError> {
    let open = Scanner::open_within(queue, "redrive check of a replay", LockPolicy::IfPermitted, LOCK_WAIT);
    if let Ok(scanner) = Box::pin(open).await {
        let ready = scanner.queue.as_ref().and_then(|queue| queue.ready);
        scanner.close().await;
        if ready.is_some() {
            return Ok(ready);
        }
    }
    let found = management.queue_totals(&queue.vhost, &queue.queue).await?;
    Ok(found.and_then(|found| found.totals.messages).map(i64::unsigned_abs))
}

fn log_unknown_depth(error: &BrokerError) {
    tracing::warn!(%error, "the depth of a queue can't be read");
}
