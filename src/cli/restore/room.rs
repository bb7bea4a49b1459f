//! Refuses a restore for which the queue would drop messages.

use super::error::RestoreError;
use super::messages::RestoreTotals;
use crate::broker::replay::{QueueLock, ReplayedQueue};
use crate::broker::{Management, amqp};

/// The queue of a restore, while the restore has its lock.
pub(super) struct LockedTarget<'a> {
    pub(super) queue: &'a ReplayedQueue,
    pub(super) management: &'a Management,
    pub(super) lock: &'a QueueLock,
}

/// Runs before every batch. `remaining` includes that batch.
pub(super) async fn check_room(
    target: &LockedTarget<'_>,
    remaining: RestoreTotals,
    is_first_batch: bool,
) -> Result<(), RestoreError> {
    if !is_first_batch {
        return Ok(());
    }
    let ReplayedQueue { endpoint, vhost, queue, .. } = target.queue;
    let connection = target.lock.connection();
    let overview = target.management.overview().await?;
    let Some((facts, _)) = target.management.read_facts(&overview, target.queue, connection, true).await?
    else {
        return Err(RestoreError::MissingQueue { vhost: vhost.clone(), queue: queue.clone() });
    };
    let ready = match facts.max_length {
        Some(_) => amqp::ready_count(connection, endpoint, vhost, queue).await?.map(i64::from),
        None => None,
    };
    let bytes = remaining.body_bytes + if facts.counts_header_bytes { remaining.header_bytes } else { 0 };
    let limits = [
        (facts.max_length, ready, remaining.messages, "messages"),
        (facts.max_bytes, facts.bytes, bytes, "bytes"),
    ];
    for (limit, used, added, unit) in limits {
        if let Some(limit) = limit
            && used.is_none_or(|used| used.saturating_add_unsigned(added) > limit)
        {
            return Err(RestoreError::NoRoom { limit, added, unit });
        }
    }
    Ok(())
}
