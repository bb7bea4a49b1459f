//! Adds the progress of consumers to a broker's check of the target.

use std::collections::BTreeMap;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_replay::count::Count;
use redrive_replay::engine::ConsumerEvidence;
use redrive_replay::exits::{ExitEffect, ExitKind, RunDepth};
use redrive_replay::plan::duration::leaves_no_time_to_wait;
use redrive_replay::results::returns::EarlierMessages;
use redrive_replay::settings::RunFence;
use tokio::sync::{Mutex, OnceCell};
use tokio::time::Instant;
use tokio_util::sync::CancellationToken;

use super::Worker;
use super::consumer_watch::{ConsumerReport, ConsumerWatch, FollowedQueues, MIN_SAMPLE_INTERVAL};
use super::supervise::ReplaySupervision;
use super::task::LOCK_WAIT;
use crate::brokers::interface::{
    Broker, BrokerError, CountedQueue, OpenOptions, ScanError, TargetCheck, TargetReport, Transfer,
    TransferSession,
};
use crate::replay_worker::report::progress::Progress;
use crate::replay_worker::transfer::ReturnTracker;

pub(super) struct EvidenceCheck {
    pub(super) consumers: ConsumerWatch,
    /// The moved messages at the time when the deadline left no more time for evidence.
    pub(super) out_of_time: OnceLock<u64>,
    /// Follows the confirmed messages in a target with a TTL, which may not count as moved yet.
    first_attempts: OnceCell<ConsumerWatch>,
    transfer: Arc<dyn Transfer>,
    progress: Arc<Progress>,
    supervision: Arc<ReplaySupervision>,
    elsewhere: OtherFailureQueues,
    total: u64,
    deadline: Duration,
    /// The rounds of an adaptive pace wait for the evidence themselves.
    is_adaptive: bool,
}

/// The queues for dead letters, except the replayed one.
struct OtherFailureQueues {
    broker: Arc<dyn Broker>,
    vhost: String,
    options: OpenOptions<'static>,
    returns: ReturnTracker,
    earlier: BTreeMap<String, EarlierMessages>,
    growth: Mutex<FailureQueueGrowth>,
}

#[derive(Default)]
struct FailureQueueGrowth {
    depths: BTreeMap<String, u64>,
    arrived: BTreeMap<String, u64>,
    /// When the queues were counted, and the finished messages by then.
    counted: Option<(Instant, u64)>,
}

impl EvidenceCheck {
    pub(super) async fn start(worker: &Worker, transfer: Arc<dyn Transfer>, has_moved: bool) -> Self {
        let task = &worker.task;
        let run = &task.plan.run;
        if has_moved {
            transfer.resume();
        }
        let queues = FollowedQueues {
            broker: task.plan.broker.clone(),
            transfer: transfer.clone(),
            vhost: run.vhost.clone(),
            target: task.followed_queue(),
            retry_queues: task.retry_queues(),
        };
        Self {
            consumers: ConsumerWatch::start(queues, run.failure_time, has_moved).await,
            out_of_time: OnceLock::new(),
            first_attempts: OnceCell::new(),
            transfer,
            progress: worker.progress.clone(),
            supervision: worker.supervision.clone(),
            elsewhere: OtherFailureQueues {
                broker: task.plan.broker.clone(),
                vhost: run.vhost.clone(),
                options: OpenOptions { lock_wait: LOCK_WAIT, ..task.check_options() },
                returns: task.returns.clone(),
                // Only a user may cause the read of another leased queue.
                earlier: if task.is_leased() { BTreeMap::new() } else { task.depths_before.clone() },
                growth: Mutex::default(),
            },
            total: task.plan.total().unsigned_abs(),
            deadline: run.limits.deadline,
            is_adaptive: run.is_adaptive,
        }
    }

    async fn read_evidence(
        &self,
        session: &dyn TransferSession,
    ) -> Result<Option<ConsumerEvidence>, BrokerError> {
        let moved = self.progress.update(|progress| progress.replayed).unsigned_abs();
        let controls = self.supervision.controls.borrow().clone();
        if controls.guard.wait_for_returns.is_zero() && !self.is_adaptive {
            return Ok(None);
        }
        let finished = self.consumers.observe(moved).await.finished.presumed;
        if self.is_adaptive || !controls.guard.waits_for_evidence() {
            return Ok(None);
        }
        if let Some(time_left) = self.progress.time_left(self.deadline)
            && leaves_no_time_to_wait(
                self.total.saturating_sub(moved),
                &controls.pace,
                time_left,
                self.deadline,
            )
            && self.keeps_failures()
        {
            self.out_of_time.get_or_init(|| moved);
        }
        Ok(Some(ConsumerEvidence {
            finished,
            arrived_elsewhere: self.elsewhere.count_arrivals(session, finished).await?,
            is_out_of_time: self.out_of_time.get().is_some(),
        }))
    }

    /// A TTL needs this report even if the replay guard waits for no evidence.
    async fn read_first_attempts(&self, run: RunDepth) -> ConsumerReport {
        if !self.transfer.exits().is_some_and(|exits| exits.current().paces_expiry()) {
            return ConsumerReport::default();
        }
        let watch = self.first_attempts.get_or_init(|| self.consumers.start_without_retries()).await;
        watch.observe(run.confirmed).await
    }

    fn keeps_failures(&self) -> bool {
        let exits = self.transfer.exits().map(|exits| exits.current().exits).unwrap_or_default();
        !exits.iter().any(|exit| {
            matches!(exit.kind, ExitKind::Rejection | ExitKind::AutoAcknowledgement)
                && matches!(exit.effect, ExitEffect::Drops | ExitEffect::Accepted)
        })
    }
}

impl TargetCheck for EvidenceCheck {
    fn check_target<'a>(
        &'a self,
        session: &'a dyn TransferSession,
        run: RunDepth,
    ) -> BoxFuture<'a, Result<TargetReport, BrokerError>> {
        Box::pin(async move {
            // The permit comes last, because it must be current.
            let evidence = self.read_evidence(session).await?;
            let attempts = self.read_first_attempts(run).await;
            let untried = run.confirmed.saturating_sub(attempts.tried);
            let run = RunDepth { tried: run.moved.saturating_sub(untried), ..run };
            let mut report = self.transfer.check_target(session, run).await?;
            if let Some(observation) = &mut report.observation {
                observation.consumers = evidence;
                if let Some(expiry) = &mut observation.expiry {
                    expiry.has_finished_all = attempts.finished.presumed >= run.confirmed;
                }
            }
            Ok(report)
        })
    }

    fn count_returns_elsewhere<'a>(
        &'a self,
        fence: RunFence,
        stop: &'a CancellationToken,
    ) -> BoxFuture<'a, Result<Count, ScanError>> {
        Box::pin(self.elsewhere.count_returns(fence, stop))
    }
}

impl OtherFailureQueues {
    /// The result includes the failures among the `finished` messages.
    async fn count_arrivals(&self, session: &dyn TransferSession, finished: u64) -> Result<u64, BrokerError> {
        let growth = &mut *self.growth.lock().await;
        if growth.counted.is_none_or(|(time, then)| then < finished || time.elapsed() >= MIN_SAMPLE_INTERVAL)
        {
            for queue in self.earlier.keys() {
                let CountedQueue::Counted(depth) = session.count_queue(queue).await? else { continue };
                if let Some(last) = growth.depths.insert(queue.clone(), depth.ready)
                    && depth.ready > last
                {
                    *growth.arrived.entry(queue.clone()).or_default() += depth.ready - last;
                }
            }
            growth.counted = Some((Instant::now(), finished));
        }
        Ok(growth.arrived.values().sum())
    }

    /// Reads only the queues that have grown.
    async fn count_returns(&self, fence: RunFence, stop: &CancellationToken) -> Result<Count, ScanError> {
        let grown = Vec::from_iter(self.growth.lock().await.arrived.keys().cloned());
        let mut total = Count::Complete(0);
        for name in grown {
            let queue = self.broker.open(&self.vhost, &name, self.options).await?;
            let observed = self.returns.observe(&*queue, fence, self.earlier[&name], stop).await;
            queue.close().await;
            total = total + observed?.returned;
        }
        Ok(total)
    }
}
