//! Refuses a restore if the queue could drop its messages, for example at a length limit.

use std::time::Duration;

use redrive_brokers::interface::{QueueLock, QueueRoom};
use redrive_replay::exits::{
    ExitEffect, ExitQuery, MessageSize, OutgoingMessages, RunDepth, TargetExit, TargetPermit,
};
use redrive_replay::settings::setting_names::SettingNames;
use redrive_resources::AcceptedLoss;
use tokio::time::{Instant, sleep};

use super::error::RestoreError;
use super::messages::RestoreTotals;
use crate::actions::access::readable_queue::ReadableQueue;

/// Until the statistics have caught up, a size can be unknown, or restored messages can count twice.
const MAX_WAIT_FOR_ROOM: Duration = Duration::from_secs(20);

/// The exits of the queue, while the restore has its lock.
pub(super) struct RestoreTarget<'a> {
    queue: &'a str,
    room: Box<dyn QueueRoom + 'a>,
}

impl<'a> RestoreTarget<'a> {
    /// Reads the exits with statistics that cover the queue's present messages.
    pub(super) async fn read(
        target: &'a ReadableQueue,
        lock: &'a dyn QueueLock,
        totals: RestoreTotals,
        accepted: &[AcceptedLoss],
    ) -> Result<Self, RestoreError> {
        let ReadableQueue { vhost, name: queue, .. } = target;
        let accepted = accepted.iter().map(|loss| (*loss).into()).collect();
        let query = ExitQuery { accepted, names: SettingNames::Flags, ..ExitQuery::for_storage(queue) };
        let messages = OutgoingMessages::for_queue(queue, mean_size(totals));
        let missing = || RestoreError::MissingQueue { vhost: vhost.clone(), queue: queue.clone() };
        Ok(Self { queue, room: lock.watch_room(query, messages).await?.ok_or_else(missing)? })
    }

    /// The exits that don't forbid the restore, but can take its messages.
    pub(super) fn warnings(&self) -> Vec<String> {
        let exits = self.room.exits().exits.into_iter();
        let is_open =
            |exit: &TargetExit| matches!(exit.effect, ExitEffect::Unverified | ExitEffect::Accepted);
        exits.filter(is_open).map(|exit| exit.cause).collect()
    }

    /// Runs before every batch. All remaining messages must fit. `totals` includes that batch.
    pub(super) async fn check(&self, restored: u64, totals: RestoreTotals) -> Result<(), RestoreError> {
        let remaining = totals.messages;
        let messages = OutgoingMessages::for_queue(self.queue, mean_size(totals));
        let until = Instant::now() + MAX_WAIT_FOR_ROOM;
        loop {
            let run = RunDepth { moved: restored, ..RunDepth::default() };
            let may_wait = Instant::now() < until;
            match self.room.permit(messages.clone(), run).await? {
                TargetPermit::Allows(allowance) if allowance >= remaining => return Ok(()),
                TargetPermit::Unmeasured(_) if may_wait => {}
                TargetPermit::Allows(_) | TargetPermit::Wait(_) | TargetPermit::Blocked(_)
                    if may_wait && restored > 0 => {}
                TargetPermit::Allows(_) | TargetPermit::Wait(_) | TargetPermit::Blocked(_) => {
                    let limit = self.room.describe_limit();
                    return Err(RestoreError::NoRoom { added: remaining, limit });
                }
                TargetPermit::Unmeasured(why) | TargetPermit::Unsafe(why) | TargetPermit::End(why) => {
                    return Err(RestoreError::Exit(why));
                }
            }
            tracing::info!(restored, remaining, "waiting for current statistics of the queue");
            sleep(Duration::from_secs(1)).await;
        }
    }
}

fn mean_size(totals: RestoreTotals) -> MessageSize {
    let mean = |bytes: u64| bytes.div_ceil(totals.messages.max(1));
    MessageSize { body: mean(totals.body_bytes), with_headers: mean(totals.body_bytes + totals.header_bytes) }
}
