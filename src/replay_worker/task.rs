//! Converts a replay and its pipeline to one run of the engine.

use std::collections::{BTreeMap, BTreeSet};

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::controls::in_force;
use super::input::WorkerInput;
use super::plan::{build_classifier, check_again, run};
use crate::api::{DlqReplay, QueueRole, ReplayRun, RetryMode, RetryPipeline};
use crate::broker::replay::queue_read::ScanError;
use crate::broker::replay::returns::ReturnTracker;
use crate::broker::replay::{self, Assignment, Journal, ReplayControls, ReplayedQueue, RunReport};
use crate::broker::{BrokerError, Management, ObjectNames};
use crate::replay::outcome::{Checkpoint, ReplayOutcome, RunEnd};
use crate::replay::returns::ReturnCriteria;
use crate::replay::run::{ReadResources, ReplayTarget, RunFence};
use crate::topology::read_safety::ReaderOptions;

/// One run, ready to be driven.
#[derive(Clone)]
pub(super) struct ReplayTask {
    pub(super) from: ReplayedQueue,
    pub(super) returns: ReturnTracker,
    /// The depths of the other failure queues before the run. Only the run's first worker knows them.
    pub(super) depths_before: BTreeMap<String, u64>,
    pub(super) reader: ReaderOptions,
    run: ReplayRun,
    checkpoint: Option<Checkpoint>,
    planned: Option<RunFence>,
    /// The queues that the target reached when the plan was made.
    routes: Vec<String>,
    /// The queues in which moved messages wait for their consumers, including retry queues.
    draining: BTreeSet<String>,
    frame_max: u32,
    target_capacity: Option<u64>,
    sets_consumer_timeout: bool,
    needs_routing_keys: bool,
}

impl ReplayTask {
    /// The queues in which moved messages can be dead letters again.
    pub(super) fn failure_queues(&self) -> impl Iterator<Item = ReplayedQueue> {
        let queues = self.run.failure_queues.iter().filter(|queue| !self.draining.contains(*queue));
        queues.map(|queue| ReplayedQueue { queue: queue.clone(), ..self.from.clone() })
    }

    pub(super) async fn read_depths_before(&mut self, management: &Management) {
        let others = self.failure_queues().map(|other| other.queue).filter(|queue| *queue != self.from.queue);
        for queue in others.collect::<Vec<_>>() {
            let found = management.queue_totals(&self.from.vhost, &queue).await.ok().flatten();
            self.depths_before
                .extend(found.and_then(|found| Some((queue, found.totals.messages?.unsigned_abs()))));
        }
    }

    /// The ready and unacknowledged messages of the target and its retry queues. `None` if the broker does not report
    /// them.
    pub(super) async fn target_depth(&self, management: &Management) -> Option<u64> {
        let names = ObjectNames { queues: self.draining.clone(), ..ObjectNames::default() };
        let observed = management.read_objects(&self.from.vhost, &names).await.ok()?;
        observed.queues.values().map(|queue| u64::try_from(queue.totals.messages?).ok()).sum()
    }

    /// The one queue that messages reach, where it is known.
    pub(super) fn target_queue(&self) -> Option<String> {
        match (&self.run.target, self.routes.as_slice()) {
            (ReplayTarget::Queue(name), _) | (_, [name]) => Some(name.clone()),
            _ => None,
        }
    }

    /// Where messages go that were replayed too often.
    pub(super) fn replay_limit_queue(&self) -> Option<String> {
        self.run.rewriting.replay_limit_queue.clone()
    }
}

/// The run that a replay and its pipeline describe, or all that is wrong with them.
pub(super) fn new_task(
    replay: &DlqReplay,
    pipeline: &RetryPipeline,
    work: &WorkerInput,
    checkpoint: Option<Checkpoint>,
) -> Result<ReplayTask, String> {
    let mut replay = replay.clone();
    let policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
    replay.spec = in_force(&replay.spec, &policy);
    let mut run = run(&replay, pipeline).map_err(|problems| problems.join("; "))?;
    let status = replay.status.clone().unwrap_or_default();
    run.limits.messages = replay.message_limit().map(|most| most.max(0).unsigned_abs());
    run.limits.unselected = replay.unselected().unsigned_abs();
    let plan = status.plan.as_ref();
    let mean_size = plan.and_then(|plan| plan.matching_bytes?.checked_div(plan.matching)).unwrap_or_default();
    run.limits.resources =
        ReadResources { mean_size: mean_size.unsigned_abs(), ..ReadResources::with_memory(work.memory) };
    let planned = plan.map(|plan| RunFence {
        count: plan.in_queue.max(0).unsigned_abs(),
        time: plan.made.0.as_millisecond().max(0).unsigned_abs(),
    });
    let routes = plan.map(|plan| plan.routes.clone()).unwrap_or_default();
    let (endpoint, guard) = (work.endpoint.clone(), work.guard.clone());
    let from =
        ReplayedQueue { endpoint, guard, vhost: pipeline.spec.vhost().to_owned(), queue: run.from.clone() };
    let draining = draining_queues(&run, &routes, pipeline);
    let criteria = ReturnCriteria {
        request: run.rewriting.request.clone(),
        queues: run.criteria.queues.clone(),
        may_drop_headers: matches!(pipeline.spec.mode(), RetryMode::Application | RetryMode::None),
    };
    Ok(ReplayTask {
        returns: ReturnTracker::new(criteria, run.limits.scan),
        depths_before: BTreeMap::new(),
        from,
        reader: pipeline.spec.reader_options(),
        run,
        checkpoint,
        planned,
        routes,
        draining,
        frame_max: 0,
        target_capacity: None,
        sets_consumer_timeout: false,
        needs_routing_keys: false,
    })
}

fn draining_queues(run: &ReplayRun, routes: &[String], pipeline: &RetryPipeline) -> BTreeSet<String> {
    let work_queue = &pipeline.spec.source.queue.name;
    let mut queues: BTreeSet<String> = routes.iter().cloned().collect();
    if queues.contains(work_queue) || matches!(run.target, ReplayTarget::Origin { .. }) {
        let listed = pipeline.status.iter().flat_map(|status| &status.queues);
        let retry_queues = listed.filter(|queue| queue.role == QueueRole::Retry).map(|queue| &queue.name);
        queues.extend(retry_queues.chain([work_queue]).cloned());
    }
    queues
}

impl ReplayTask {
    /// Repeats the preflight checks, and returns what forbids the start. A run that has started continues.
    ///
    /// # Errors
    /// Every error of a connection.
    pub(super) async fn check(&mut self, management: &Management) -> Result<Option<String>, ScanError> {
        let checked = check_again(&self.run, &self.routes, management, &self.from, self.reader).await?;
        self.returns.criteria.queues = checked.queues.clone();
        self.run.criteria.queues = checked.queues;
        self.target_capacity = checked.target_capacity;
        self.frame_max = checked.frame_max;
        self.needs_routing_keys = checked.needs_routing_keys;
        self.sets_consumer_timeout = checked.sets_consumer_timeout;
        self.run.limits.resources.channels = checked.channels;
        self.run.limits.consumer_timeout = checked.consumer_timeout;
        self.run.replay_exchange = checked.replay_exchange;
        Ok(checked.danger.filter(|_| self.checkpoint.is_none()))
    }
}

/// Drives a run.
///
/// # Errors
/// As [`replay::run`].
pub(super) async fn drive(
    task: ReplayTask,
    controls: watch::Receiver<ReplayControls>,
    reports: watch::Sender<RunReport>,
    journal: impl Journal,
    stop: CancellationToken,
) -> Result<RunEnd, BrokerError> {
    let classifier = match build_classifier(&task.run, task.frame_max) {
        Ok(classifier) => classifier,
        Err(why) => return Ok(RunEnd::Finished(ReplayOutcome::Failed(why))),
    };
    let watched = task.target_queue();
    let ReplayTask { from, run, checkpoint, planned, sets_consumer_timeout, needs_routing_keys, .. } = task;
    let request = run.rewriting.request;
    let assignment = Assignment {
        from,
        target: run.target,
        // The driver bypasses this exchange if it disappears.
        replay_exchange: run.replay_exchange.filter(|_| !needs_routing_keys),
        classifier,
        limits: run.limits,
        checkpoint,
        planned,
        watched,
        sets_consumer_timeout,
        request,
    };
    replay::run_with_tracker(assignment, task.returns, task.target_capacity, controls, reports, journal, stop)
        .await
}
