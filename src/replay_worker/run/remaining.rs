//! Reads the queue at the end of a run, to find the planned messages that have not moved.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{RETRY_DELAY, Worker};
use crate::api::ProgressState;
use crate::brokers::interface::{DeadLetterQueue, MessageVisitor, OpenOptions, ScanError};
use crate::replay::message::Message;
use crate::replay::run::RunFence;
use crate::replay_worker::plan::WorkerPlan;
use crate::replay_worker::report::accounting::{FoundMessages, RemainingMessages, account};
use crate::replay_worker::transfer::SharedChecklist;

/// How long the last reads wait for the broker or another reader, and how long they may delay a cancellation.
const GRACE_PERIOD: Duration = Duration::from_secs(15);

impl MessageVisitor for RemainingMessages {
    fn visit(&mut self, message: Message) {
        self.add(message);
    }
}

impl Worker<'_> {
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
        Ok(stop.run_until_cancelled(open).await.ok_or(ScanError::Cancelled)??)
    }

    /// Accounts for the messages of an exact plan. Returns false if that needed a read, which has failed.
    pub(super) async fn account_for_plan(&self, stop: &CancellationToken) -> bool {
        let (Some(exact), Some(checklist), Some(checkpoint)) =
            (&self.task.plan.shown.exact, &self.task.checklist, self.progress.checkpoint_so_far())
        else {
            return true;
        };
        let mut found = Ok(Default::default());
        if self.progress.update(|progress| progress.moved()) < exact.messages {
            self.progress.update(|progress| {
                progress.state = Some(ProgressState::Running);
                progress.message =
                    Some("counting the planned messages that are still in the queue".to_owned());
                progress.rate = None;
                progress.eta = None;
                progress.next_test = None;
            });
            found = self.find_remaining(checklist, checkpoint.fence, stop).await;
        }
        let found =
            found.inspect_err(|error| tracing::warn!(%error, "the remaining messages can't be read")).ok();
        let is_read = found.is_some();
        self.progress.update(|progress| {
            account(exact.messages, self.task.plan.total(), found.unwrap_or_default(), progress)
        });
        is_read
    }

    async fn find_remaining(
        &self,
        checklist: &SharedChecklist,
        fence: RunFence,
        stop: &CancellationToken,
    ) -> Result<FoundMessages, ScanError> {
        let limit = self.task.plan.run.limits.scan;
        let queue = self.open_queue(&self.task.plan.run.from, stop).await?;
        let scan = async {
            if queue.state().is_none() {
                return Ok(FoundMessages { is_complete: true, ..FoundMessages::default() });
            }
            let classifier = self.task.classifier(queue.max_header_size())?;
            let remaining = RemainingMessages::new(&checklist.lock(), classifier, fence);
            let scan = queue.scan(limit, stop, remaining).await?;
            let is_complete = queue.ready() <= Some(limit) && !scan.coverage.may_miss_held_messages();
            Ok(FoundMessages { by_reason: scan.visitor.by_reason, is_complete })
        };
        let found = scan.await;
        queue.close().await;
        found
    }

    /// As [`Self::account_for_plan`]. Without an exact plan, only the depth of the queue shows missing messages.
    pub(super) async fn count_remaining(&self, stop: &CancellationToken) {
        self.account_for_plan(stop).await;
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
