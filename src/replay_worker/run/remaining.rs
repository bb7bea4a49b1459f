//! Reads the queue at the end of a run, to find the planned messages that have not moved.

use std::time::Duration;

use redrive_replay::message::Message;
use redrive_replay::settings::RunFence;
use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{RETRY_DELAY, Worker, WorkerGroup};
use crate::brokers::interface::{DeadLetterQueue, MessageVisitor, OpenOptions, ScanError};
use crate::replay_worker::plan::WorkerPlan;
use crate::replay_worker::report::accounting::{FoundMessages, RemainingMessages, account};
use crate::replay_worker::transfer::SharedChecklist;
use crate::resources::{ProgressState, StayReason};

/// How long the last reads wait for the broker or another reader, and how long they may delay a cancellation.
const GRACE_PERIOD: Duration = Duration::from_secs(15);

impl MessageVisitor for Vec<RemainingMessages> {
    fn visit(&mut self, message: Message) {
        RemainingMessages::add_to_its_plan(self, message);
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
            fence: worker.progress.checkpoint_so_far()?.fence,
        })
    }

    fn account(&self, found: FoundMessages) {
        let limit = self.worker.task.plan.total();
        let has_routes = self.worker.task.plan.broker.capabilities().has_exchanges;
        self.worker.progress.update(|progress| {
            // The engine knows a record that its topic has rejected as unroutable.
            if !has_routes {
                progress.unmovable += std::mem::take(&mut progress.unroutable);
            }
            account(self.planned, limit, found, progress);
        });
    }
}

impl WorkerGroup<'_> {
    /// Accounts for the messages of exact plans. Returns false if that needed a read, which has failed.
    pub(super) async fn account_for_plans(self, stop: &CancellationToken) -> bool {
        let words = self.capabilities().words;
        let mut incomplete = Vec::new();
        for run in self.0.iter().copied().filter_map(ExactRun::of) {
            if run.worker.progress.update(|progress| progress.moved()) >= run.planned {
                run.account(FoundMessages::default());
                continue;
            }
            run.worker.progress.update(|progress| {
                progress.state = Some(ProgressState::Running);
                progress.queue_released = false;
                progress.message = Some(format!(
                    "counting the planned {messages} that are still in the {queue}",
                    queue = words.queue,
                    messages = words.messages
                ));
                progress.rate = None;
                progress.eta = None;
                progress.next_test = None;
            });
            incomplete.push(run);
        }
        match find_remaining(&incomplete, stop).await {
            Ok(found) => incomplete.iter().zip(found).for_each(|(run, found)| run.account(found)),
            Err(error) => {
                tracing::warn!(%error, "the remaining messages can't be read");
                incomplete.iter().for_each(|run| run.account(FoundMessages::default()));
                return false;
            }
        }
        true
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
            let classifier = run.worker.task.classifier(queue.max_header_size())?;
            remaining.push(RemainingMessages::new(&run.checklist.lock(), classifier, run.fence));
        }
        let mut is_complete = true;
        if queue.state().is_some() {
            let scan = queue.scan(limit, stop, remaining).await?;
            is_complete =
                queue.count_ready().await? <= Some(limit) && !scan.coverage.may_miss_held_messages();
            remaining = scan.visitor;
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
    /// Accounts for an exact plan without another read of its leased queue. The messages that the last pass has not
    /// seen get the reason `unseen`, because any reader can hide them.
    pub(super) fn account_by_last_pass(&self, unseen: StayReason) {
        let Some(run) = ExactRun::of(self) else { return };
        let above_limit = self.task.plan.limit().map_or(0, |limit| (run.planned - limit).max(0));
        let found =
            FoundMessages::in_last_pass(&run.checklist.lock(), &run.checklist.unmoved(), above_limit, unseen);
        run.account(found);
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
    pub(super) async fn count_missing_by_depth(&self) {
        let Some(mut checkpoint) =
            self.progress.checkpoint_so_far().filter(|_| self.task.checklist.is_none())
        else {
            return;
        };
        let WorkerPlan { broker, run, .. } = &self.task.plan;
        let count = broker.count_remaining(&run.vhost, &run.from, checkpoint.expected_in_queue());
        match timeout(GRACE_PERIOD, count).await {
            Ok(Ok(ready)) => {
                checkpoint.count_missing(ready);
                self.progress.set_counts(&checkpoint.counts);
            }
            Ok(Err(error)) => tracing::warn!(%error, "the remaining messages can't be counted"),
            Err(error) => tracing::warn!(%error, "the remaining messages can't be counted in time"),
        }
    }
}
