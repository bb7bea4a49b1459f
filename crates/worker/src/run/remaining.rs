//! Reads the queue at the end of a run, to find the planned messages that have not moved.

use std::time::Duration;

use redrive_brokers::interface::{DeadLetterQueue, MessageVisitor, OpenOptions, ScanError};
use redrive_dead_letter::message::Message;
use redrive_replay::run::{self, RunEvent};
use redrive_replay::settings::RunFence;
use redrive_resources::StayReason;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::host::RunWorkers;
use super::{RETRY_DELAY, Worker};
use crate::plan::WorkerPlan;
use crate::report::accounting::{FoundMessages, RemainingMessages, account};
use crate::transfer::SharedChecklist;

/// How long the last reads wait for the broker or another reader, and how long they may delay a cancellation.
const GRACE_PERIOD: Duration = Duration::from_secs(15);

/// The remaining messages of each plan that shares a read.
struct RemainingOfPlans(Vec<RemainingMessages>);

impl MessageVisitor for RemainingOfPlans {
    fn visit(&mut self, message: Message) {
        RemainingMessages::add_to_its_plan(&mut self.0, message);
    }
}

/// A run with an exact plan that has begun.
struct ExactRun<'a> {
    worker: &'a Worker,
    planned: i64,
    checklist: &'a SharedChecklist,
    fence: RunFence,
}

impl<'a> ExactRun<'a> {
    fn of(worker: &'a Worker) -> Option<Self> {
        Some(Self {
            worker,
            planned: worker.task.plan.shown.exact.as_ref()?.messages,
            checklist: worker.task.checklist.as_ref()?,
            fence: worker.progress.part().checkpoint?.fence,
        })
    }

    fn account(&self, found: FoundMessages) -> run::RemainingMessages {
        let Worker { task, progress, .. } = self.worker;
        // The engine knows a record that its topic has rejected as unroutable.
        progress
            .conclude(|conclusion| conclusion.has_no_routes = !task.plan.broker.capabilities().has_exchanges);
        let mut status = progress.to_status();
        account(self.planned, task.plan.total(), found, &mut status);
        let count = |count: Option<i64>| count.unwrap_or_default().unsigned_abs();
        let disappeared = count(status.disappeared);
        let uncounted = count(status.uncounted);
        progress.conclude(|conclusion| conclusion.stayed = status.stayed_because);
        run::RemainingMessages { disappeared, uncounted, lacks_consumers: false }
    }

    /// Needs no other read of a leased queue. The messages that the last pass has not seen get the reason `unseen`, because
    /// any reader can hide them.
    fn account_by_last_pass(&self, unseen: StayReason) -> run::RemainingMessages {
        let above_limit = self.worker.task.plan.limit().map_or(0, |limit| (self.planned - limit).max(0));
        let found = FoundMessages::in_last_pass(
            &self.checklist.lock(),
            &self.checklist.unmoved(),
            above_limit,
            unseen,
        );
        self.account(found)
    }
}

impl RunWorkers<'_> {
    /// Accounts for the planned messages that have not moved. Several workers share one read.
    pub(super) async fn count_remaining(self, is_early: bool) -> RunEvent {
        let first = self.first();
        let mut parts = Vec::from_iter(self.0.iter().map(|worker| worker.missing_by_engine()));
        let mut incomplete = Vec::new();
        let may_read = !is_early || first.supervision.permits_reads();
        for (index, worker) in self.0.iter().enumerate() {
            let part = worker.progress.part();
            let moved =
                part.checkpoint.as_ref().map_or(0, |last| last.counts.replayed + last.counts.quarantined);
            match ExactRun::of(worker) {
                // An earlier worker has accounted for them, and another replay may have the queue by now.
                _ if !is_early && part.activity.stage == run::ReplayStage::AwaitingResults => {}
                Some(run) if worker.task.is_leased() => {
                    parts[index] = run.account_by_last_pass(if is_early {
                        StayReason::NotReached
                    } else {
                        StayReason::Unchecked
                    })
                }
                Some(run) if moved.cast_signed() >= run.planned => {
                    parts[index] = run.account(FoundMessages::default())
                }
                Some(run) if may_read => incomplete.push((index, run)),
                None if is_early && may_read && !worker.task.is_leased() => {
                    parts[index] = worker.count_missing_by_depth().await.unwrap_or(parts[index])
                }
                _ => {}
            }
        }
        let (indexes, runs): (Vec<_>, Vec<_>) = incomplete.into_iter().unzip();
        let found = first.until_grace_ends(async |stop| find_remaining(&runs, &stop).await).await;
        let is_complete = found.is_ok();
        let found = found.inspect_err(|error| tracing::warn!(%error, "the remaining messages can't be read"));
        let mut found = found.into_iter().flatten();
        for (index, run) in indexes.into_iter().zip(&runs) {
            parts[index] = run.account(found.next().unwrap_or_default());
        }
        for (part, worker) in parts.iter_mut().zip(self.0).filter(|_| !is_early) {
            part.lacks_consumers = worker.lacks_consumers().await;
        }
        RunEvent::RemainingCounted { is_complete, parts }
    }
}

async fn find_remaining(
    runs: &[ExactRun<'_>],
    stop: &CancellationToken,
) -> Result<Vec<FoundMessages>, ScanError> {
    let Some(ExactRun { worker: first, .. }) = runs.first() else { return Ok(Vec::new()) };
    let limit = first.task.plan.run.limits.scan;
    let queue = first.open_queue(&first.task.plan.run.from, stop).await?;
    let scan = async {
        let mut remaining = Vec::new();
        for run in runs {
            let classifier = run.worker.task.classifier(Some(queue.max_header_size()))?;
            remaining.push(RemainingMessages::new(&run.checklist.lock(), classifier, run.fence));
        }
        let mut is_complete = true;
        if queue.state().is_some() {
            let scan = queue.scan(limit, stop, RemainingOfPlans(remaining)).await?;
            is_complete =
                queue.count_ready().await? <= Some(limit) && !scan.coverage.may_miss_held_messages();
            remaining = scan.visitor.0;
        }
        Ok(remaining
            .into_iter()
            .map(|one| FoundMessages {
                by_reason: one.by_reason,
                unseen: (!is_complete).then_some(StayReason::Unchecked),
            })
            .collect())
    };
    let found = scan.await;
    queue.close().await;
    found
}

impl Worker {
    fn missing_by_engine(&self) -> run::RemainingMessages {
        let counts = self.progress.part().checkpoint.map(|last| last.counts).unwrap_or_default();
        run::RemainingMessages {
            disappeared: counts.disappeared,
            uncounted: counts.uncounted,
            lacks_consumers: false,
        }
    }

    /// A replay that requires consumers has waited for them.
    async fn lacks_consumers(&self) -> bool {
        let WorkerPlan { broker, run, shown, .. } = &self.task.plan;
        let guard = self.supervision.controls.borrow().guard.clone();
        let may_lack = !guard.require_consumers && !guard.wait_for_returns.is_zero();
        let Some(target) = run.target.only_queue(&shown.routes).filter(|_| may_lack) else { return false };
        let counted = broker.may_have_consumers(&run.vhost, &target).await;
        !counted.inspect_err(|error| tracing::warn!(%error, "the consumers can't be counted")).unwrap_or(true)
    }

    /// Runs reads with a token that ends them when the worker stops, or shortly after a cancellation.
    pub(super) async fn until_grace_ends<F: Future>(
        &self,
        read: impl FnOnce(CancellationToken) -> F,
    ) -> F::Output {
        let stop = self.stop.child_token();
        let mut read = Box::pin(read(stop.clone()));
        let grace = async {
            self.supervision.ended.cancelled().await;
            sleep(GRACE_PERIOD).await;
        };
        tokio::select! {
            result = &mut read => return result,
            () = grace => stop.cancel(),
        }
        read.await
    }

    /// Opens a queue for a check. Waits some seconds for the broker or another reader.
    pub(super) async fn open_queue(
        &self,
        queue: &str,
        stop: &CancellationToken,
    ) -> Result<Box<dyn DeadLetterQueue>, ScanError> {
        let WorkerPlan { broker, run, .. } = &self.task.plan;
        let options = OpenOptions { lock_wait: GRACE_PERIOD, ..self.task.check_options() };
        let began = Instant::now();
        let open = async {
            loop {
                match broker.open(&run.vhost, queue, options).await {
                    Err(error) if error.is_transient() && began.elapsed() < GRACE_PERIOD => {
                        tracing::info!(%error, "waiting for the queue");
                        sleep(RETRY_DELAY).await;
                    }
                    opened => return opened,
                }
            }
        };
        let open = stop.run_until_cancelled(open).await.ok_or(ScanError::Cancelled)??;
        Ok(self.task.seek(open))
    }

    /// Without an exact plan, only the depth of the queue shows missing messages.
    async fn count_missing_by_depth(&self) -> Option<run::RemainingMessages> {
        let mut checkpoint = self.progress.part().checkpoint?;
        let WorkerPlan { broker, run, .. } = &self.task.plan;
        let count = broker.count_remaining(&run.vhost, &run.from, checkpoint.expected_in_queue());
        let count = timeout(GRACE_PERIOD, count).await;
        let count = count
            .inspect_err(|error| tracing::warn!(%error, "the remaining messages can't be counted in time"));
        let ready = count
            .ok()?
            .inspect_err(|error| tracing::warn!(%error, "the remaining messages can't be counted"));
        checkpoint.count_missing(ready.ok()?);
        let counts = checkpoint.counts;
        Some(run::RemainingMessages {
            disappeared: counts.disappeared,
            uncounted: counts.uncounted,
            lacks_consumers: false,
        })
    }
}
