//! From the resources to one run of the engine.

use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::WorkerInput;
use super::orders::in_force;
use super::plan::{build_classifier, check_again, run};
use crate::api::{DlqReplay, ReplayRun, RetryPipeline};
use crate::broker::replay::returns::ReturnSearch;
use crate::broker::replay::{self, Assignment, Journal, ReplayControls, ReplaySource, RunReport};
use crate::broker::{BrokerError, Management};
use crate::replay::outcome::{Checkpoint, ReplayOutcome, RunEnd};
use crate::replay::run::{ReadResources, ReplayTarget, RunFence};

/// One run, ready to be driven.
pub(super) struct ReplayTask {
    pub(super) site: ReplaySource,
    run: ReplayRun,
    checkpoint: Option<Checkpoint>,
    planned: Option<RunFence>,
    /// The queues that the target reached when the plan was made.
    routes: Vec<String>,
    frame_max: u32,
    sets_consumer_timeout: bool,
}

impl ReplayTask {
    /// Where to look for moved messages that fail again.
    pub(super) fn return_searches(&self) -> Vec<ReturnSearch> {
        let target = self.target_queue();
        let is_target = |queue: &String| target.as_ref() == Some(queue) || self.routes.contains(queue);
        let search = |queue: &String| {
            let site = ReplaySource { queue: queue.clone(), ..self.site.clone() };
            let request = self.run.rewriting.request.clone();
            ReturnSearch::new(site, target.clone(), request, &self.run.limits, self.sets_consumer_timeout)
        };
        self.run.failure_queues.iter().filter(|queue| !is_target(queue)).map(search).collect()
    }

    /// The one queue that messages reach, where it is known.
    fn target_queue(&self) -> Option<String> {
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
pub(super) fn task(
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
        count: plan.in_source.max(0).unsigned_abs(),
        time: plan.made.0.as_millisecond().max(0).unsigned_abs(),
    });
    let routes = plan.map(|plan| plan.routes.clone()).unwrap_or_default();
    let (endpoint, guard) = (work.endpoint.clone(), work.guard.clone());
    let site =
        ReplaySource { endpoint, guard, vhost: pipeline.spec.vhost().to_owned(), queue: run.origin.clone() };
    Ok(ReplayTask { site, run, checkpoint, planned, routes, frame_max: 0, sets_consumer_timeout: false })
}

impl ReplayTask {
    /// Checks once more what the run touches; a danger is what keeps it from starting. A run that
    /// has started continues, and guards itself.
    ///
    /// # Errors
    /// Every error of a connection.
    pub(super) async fn check(&mut self, management: &Management) -> Result<Option<String>, BrokerError> {
        let checked = check_again(&self.run, &self.routes, management, &self.site).await?;
        self.frame_max = checked.frame_max;
        self.sets_consumer_timeout = checked.sets_consumer_timeout;
        self.run.limits.resources.channels = checked.channels;
        self.run.limits.hold = checked.hold;
        self.run.return_exchange = checked.return_exchange;
        Ok(checked.danger.filter(|_| self.checkpoint.is_none()))
    }
}

/// Drives a run.
///
/// # Errors
/// As [`replay::run`].
pub(super) async fn drive(
    task: ReplayTask,
    orders: watch::Receiver<ReplayControls>,
    reports: watch::Sender<RunReport>,
    journal: impl Journal,
    stop: CancellationToken,
) -> Result<RunEnd, BrokerError> {
    let classifier = match build_classifier(&task.run, task.frame_max) {
        Ok(classifier) => classifier,
        Err(why) => return Ok(RunEnd::Finished(ReplayOutcome::Failed(why))),
    };
    let watched = task.target_queue();
    let ReplayTask { site, run, checkpoint, planned, sets_consumer_timeout, .. } = task;
    let request = run.rewriting.request;
    let assignment = Assignment {
        site,
        target: run.target,
        return_exchange: run.return_exchange,
        classifier,
        limits: run.limits,
        checkpoint,
        planned,
        watched,
        sets_consumer_timeout,
        request,
    };
    replay::run(assignment, orders, reports, journal, stop).await
}
