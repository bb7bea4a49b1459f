//! Refuses a restore if the queue could drop its messages, for example at a length limit.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use super::error::RestoreError;
use super::messages::RestoreTotals;
use crate::api::AcceptedLoss;
use crate::brokers::rabbitmq::Management;
use crate::brokers::rabbitmq::replay::preflight::PreflightReader;
use crate::brokers::rabbitmq::replay::{QueueLock, ReplayedQueue, TargetWatch};
use crate::replay::exits::{
    ExitEffect, ExitQuery, MessageSize, OutgoingMessages, RunDepth, TargetExit, TargetPermit,
};

/// The broker collects the statistics of a queue every five seconds.
const STATISTICS_INTERVAL: Duration = Duration::from_secs(6);

/// Until the statistics have caught up, a size can be unknown, or restored messages can count twice.
const MAX_WAIT_FOR_ROOM: Duration = Duration::from_secs(20);

/// The exits of the queue, while the restore has its lock.
pub(super) struct RestoreTarget<'a> {
    queue: &'a str,
    reader: PreflightReader<'a>,
    watch: TargetWatch,
}

impl<'a> RestoreTarget<'a> {
    /// Reads the exits with statistics that cover the queue's present messages.
    pub(super) async fn read(
        target: &'a ReplayedQueue,
        management: &'a Management,
        lock: &'a QueueLock,
        totals: RestoreTotals,
        accepted: &[AcceptedLoss],
    ) -> Result<Self, RestoreError> {
        let ReplayedQueue { endpoint, vhost, queue, .. } = target;
        let reader = PreflightReader { management, connection: lock.connection(), endpoint, vhost };
        let overview = management.overview().await?;
        if management.read_facts(&overview, target, lock.connection(), true).await?.is_none() {
            return Err(RestoreError::MissingQueue { vhost: vhost.clone(), queue: queue.clone() });
        }
        let accepted = accepted.iter().map(|loss| (*loss).into()).collect();
        let query = ExitQuery { accepted, ..ExitQuery::for_storage(queue) };
        let messages = OutgoingMessages::for_queue(queue, mean_size(totals));
        let watch = TargetWatch::open(management, vhost, &overview.facts, query, messages).await?;
        // The statistics may lack the messages that a consumer holds.
        if reader.depths(watch.exits().counted_queues()).await?.values().any(|depth| depth.consumers > 0) {
            sleep(STATISTICS_INTERVAL).await;
            watch.refresh().await?;
        }
        Ok(Self { queue, reader, watch })
    }

    /// The exits that don't forbid the restore, but can take its messages.
    pub(super) fn warnings(&self) -> Vec<String> {
        let exits = self.watch.exits().exits.into_iter();
        let is_open =
            |exit: &TargetExit| matches!(exit.effect, ExitEffect::Unverified | ExitEffect::Accepted);
        exits.filter(is_open).map(|exit| exit.cause).collect()
    }

    /// Runs before every batch. All remaining messages must fit. `totals` includes that batch.
    pub(super) async fn check(&self, restored: u64, totals: RestoreTotals) -> Result<(), RestoreError> {
        let remaining = totals.messages;
        self.watch.replace_messages(OutgoingMessages::for_queue(self.queue, mean_size(totals)));
        let until = Instant::now() + MAX_WAIT_FOR_ROOM;
        loop {
            let exits = self.watch.current_exits().await?;
            let depths = self.reader.depths(exits.counted_queues()).await?;
            let run = RunDepth { moved: restored, ..RunDepth::default() };
            let may_wait = Instant::now() < until;
            match self.watch.permit(&depths, run) {
                TargetPermit::Allows(allowance) if allowance >= remaining => return Ok(()),
                TargetPermit::Unmeasured(_) if may_wait => {}
                TargetPermit::Allows(_) | TargetPermit::Wait(_) if may_wait && restored > 0 => {}
                TargetPermit::Allows(_) | TargetPermit::Wait(_) => {
                    let limit = exits.limiting().map(TargetExit::refusal).unwrap_or_default();
                    return Err(RestoreError::NoRoom { added: remaining, limit });
                }
                TargetPermit::Unmeasured(why) | TargetPermit::Unsafe(why) | TargetPermit::End(why) => {
                    return Err(RestoreError::Exit(why));
                }
            }
            sleep(Duration::from_secs(1)).await;
        }
    }
}

fn mean_size(totals: RestoreTotals) -> MessageSize {
    let mean = |bytes: u64| bytes.div_ceil(totals.messages.max(1));
    MessageSize { body: mean(totals.body_bytes), with_headers: mean(totals.body_bytes + totals.header_bytes) }
}
