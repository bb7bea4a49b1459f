//! Reads the queue at the end of a run, to find the planned messages that have not moved.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::accounting::{FoundMessages, RemainingMessages, account};
use super::{RETRY_DELAY, Worker};
use crate::api::ProgressState;
use crate::brokers::interface::ScanError;
use crate::brokers::rabbitmq::replay::scanner::{LockPolicy, MessageVisitor, Scanner};
use crate::brokers::rabbitmq::replay::{ReplayedQueue, SharedChecklist, count_remaining};
use crate::replay::message::Message;
use crate::replay::run::RunFence;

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

    pub(super) async fn open_scanner(
        &self,
        from: &ReplayedQueue,
        stop: &CancellationToken,
    ) -> Result<Scanner, ScanError> {
        let began = Instant::now();
        let open = async {
            loop {
                let name = "redrive check of a replay";
                match Box::pin(Scanner::open_within(from, name, LockPolicy::Required, GRACE_PERIOD)).await {
                    Err(error) if error.is_transient() && began.elapsed() < GRACE_PERIOD => {
                        tracing::info!(%error, "waiting for the queue");
                        sleep(RETRY_DELAY).await;
                    }
                    opened => return opened,
                }
            }
        };
        Ok(stop
            .run_until_cancelled(open)
            .await
            .ok_or(ScanError::Cancelled)??
            .for_reader(self.task.plan.reader))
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
        let from = &self.task.plan.from;
        let limit = self.task.plan.run.limits.scan;
        let scanner = self.open_scanner(from, stop).await?;
        let scan = async {
            let Some(queue) = &scanner.queue else {
                return Ok(FoundMessages { is_complete: true, ..FoundMessages::default() });
            };
            let remaining =
                RemainingMessages::new(&checklist.lock(), self.task.classifier(scanner.frame_max())?, fence);
            let scan = scanner.scan_with_coverage(limit, stop, remaining).await?;
            let is_complete = queue.ready <= Some(limit) && !scan.coverage.may_miss_held_messages();
            Ok(FoundMessages { by_reason: scan.visitor.by_reason, is_complete })
        };
        let found = scan.await;
        scanner.close().await;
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
        match timeout(
            GRACE_PERIOD,
            Box::pin(count_remaining(&self.task.plan.from, checkpoint.expected_in_queue())),
        )
        .await
        {
            Ok(Ok(ready)) => {
                checkpoint.count_missing(ready);
                self.progress.set_counts(&checkpoint.counts);
            }
            Ok(Err(error)) => tracing::warn!(%error, "the remaining messages can't be counted"),
            Err(error) => tracing::warn!(%error, "the remaining messages can't be counted in time"),
        }
    }
}
