//! The lock on a replayed queue: an exclusive queue that lives as long as the reading connection.
//!
//! It prevents a second replay of the same queue from any cluster. It also proves that the messages of a crashed
//! worker were requeued, since closing that worker's connection releases both.

use std::time::Duration;

use lapin::options::{QueueDeclareOptions, QueueDeleteOptions};
use lapin::types::FieldTable;
use lapin::{Connection, ErrorKind};
pub(super) use redrive_topology::names::replay_lock as name;
use tokio::time::{Instant, sleep, timeout};

use super::replayed_queue::ReplayedQueue;
use crate::interface::{BrokerError, LockPolicy, OpenOptions};
use crate::rabbitmq::http::REQUEST_TIMEOUT;
use crate::rabbitmq::{Endpoint, Management, amqp};

/// The reply code if the queue is exclusive to another connection.
const RESOURCE_LOCKED: u16 = 405;
/// Shorter than the gap between two rounds of a replay.
const RETRY_INTERVAL: Duration = Duration::from_millis(250);

/// Tries to take the lock, and returns whether this connection has it. Idempotent.
async fn take(connection: &Connection, queue: &str) -> lapin::Result<bool> {
    let channel = amqp::open_channel(connection).await?;
    let options = QueueDeclareOptions { exclusive: true, ..QueueDeclareOptions::default() };
    match channel.queue_declare(name(queue).into(), options, FieldTable::default()).await {
        Ok(_) => channel.close(200, "OK".into()).await.map(|()| true),
        Err(error) if is_locked(&error) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Deletes the lock queue. After a closed connection the broker would delete it only a moment later.
async fn release(connection: &Connection, queue: &str) -> lapin::Result<()> {
    let channel = amqp::open_channel(connection).await?;
    channel.queue_delete(name(queue).into(), QueueDeleteOptions::default()).await?;
    Ok(())
}

/// Takes the lock, within the request timeout. It is held until the connection closes.
///
/// # Errors
/// [`BrokerError::InUse`] if another reader in any cluster has it, and connection errors.
pub async fn acquire(
    connection: &Connection,
    endpoint: &Endpoint,
    vhost: &str,
    queue: &str,
) -> Result<(), BrokerError> {
    match timeout(REQUEST_TIMEOUT, take(connection, queue)).await {
        Ok(Ok(true)) => Ok(()),
        Ok(Ok(false)) => Err(BrokerError::InUse {
            action: format!("read the queue {queue:?} during another replay, plan or inspection"),
        }),
        Ok(Err(error)) => Err(amqp::classify_error(endpoint, vhost, &format!("lock queue {queue:?}"), error)),
        Err(_) => Err(amqp::late(endpoint)),
    }
}

/// As [`acquire`], but waits up to `wait` for another reader.
pub(super) async fn acquire_within(
    connection: &Connection,
    from: &ReplayedQueue,
    management: &Management,
    wait: Duration,
) -> Result<(), BrokerError> {
    let began = Instant::now();
    loop {
        match acquire(connection, &from.endpoint, &from.vhost, &from.queue).await {
            Err(BrokerError::InUse { .. }) if began.elapsed() < wait => {
                tracing::debug!(queue = from.queue, "waiting for the lock of another reader");
                sleep(RETRY_INTERVAL).await;
            }
            Err(error) => {
                return Err(match from.explain_by_cluster(management, error).await {
                    error @ BrokerError::InUse { .. } => {
                        explain_stale_lock(from, management).await.unwrap_or(error)
                    }
                    error => error,
                });
            }
            Ok(()) => return Ok(()),
        }
    }
}

/// The broker keeps the lock of a reader whose node has stopped, and may keep that reader's messages too.
async fn explain_stale_lock(from: &ReplayedQueue, management: &Management) -> Option<BrokerError> {
    let outage = management.outages(&from.vhost).await.remove(&name(&from.queue))?;
    let reason = format!(
        "a reader has left its lock on the {}, which is down: start that node, or remove it with rabbitmqctl \
         forget_cluster_node",
        outage.name_nodes()
    );
    Some(BrokerError::NodeDown { action: format!("read the queue {:?}", from.queue), reason })
}

/// As [`acquire_within`]. Returns false if the user may not take the lock, and the policy permits that.
pub(super) async fn acquire_by_policy(
    connection: &Connection,
    from: &ReplayedQueue,
    management: &Management,
    options: OpenOptions<'_>,
) -> Result<bool, BrokerError> {
    match acquire_within(connection, from, management, options.lock_wait).await {
        Err(error @ BrokerError::Forbidden { .. }) if options.lock_policy == LockPolicy::IfPermitted => {
            tracing::info!(%error, "continuing without the lock");
            Ok(false)
        }
        locked => locked.map(|()| true),
    }
}

/// Releases the lock immediately; closing the connection would release it a moment later. A failure is only logged,
/// since the connection is about to close anyway.
pub async fn unlock(connection: &Connection, queue: &str) {
    let released = timeout(REQUEST_TIMEOUT, release(connection, queue)).await;
    if !matches!(released, Ok(Ok(()))) {
        tracing::debug!(?released, queue, "the lock is released only with its connection");
    }
}

fn is_locked(error: &lapin::Error) -> bool {
    matches!(error.kind(), ErrorKind::ProtocolError(reply) if reply.get_id() == RESOURCE_LOCKED)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lock_name_is_stable_distinct_per_queue_and_of_fixed_length() {
        assert_eq!(name("orders.dlq"), name("orders.dlq"));
        assert_ne!(name("orders.dlq"), name("orders.dlq2"));
        assert_eq!(name(&"x".repeat(255)).len(), "redrive.lock.".len() + 32);
    }
}
