//! The lock on a queue, for a command that publishes to it.
//!
//! The lock has its own connection. An alarm blocks a connection that publishes, and the broker then does not notice
//! that it closes. Its lock would block the replays that can end the alarm.

use std::time::Duration;

use super::lock;
use super::replayed_queue::ReplayedQueue;
use super::scanner::LockPolicy;
use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::{ReadingConnection, amqp};

pub(crate) struct QueueLock {
    connection: ReadingConnection,
    queue: String,
    /// False only with [`LockPolicy::IfPermitted`].
    pub(crate) is_taken: bool,
}

impl QueueLock {
    /// Connects, and waits up to `wait` for another reader. The broker shows the connection as `name`. Safe to cancel.
    pub(crate) async fn acquire_within(
        target: &ReplayedQueue,
        name: &str,
        policy: LockPolicy,
        wait: Duration,
    ) -> Result<Self, BrokerError> {
        let connection =
            ReadingConnection::open(&target.endpoint, &target.guard, &target.vhost, name).await?;
        let is_taken = match lock::acquire_within(&connection, target, wait).await {
            Ok(()) => true,
            Err(BrokerError::Forbidden { .. }) if policy == LockPolicy::IfPermitted => false,
            Err(error) => {
                amqp::close(&connection).await;
                return Err(error);
            }
        };
        Ok(Self { connection, queue: target.queue.clone(), is_taken })
    }

    /// A connection for counts, which no alarm blocks.
    pub(crate) fn connection(&self) -> &ReadingConnection {
        &self.connection
    }

    /// Whether the lock was lost with its connection.
    pub(crate) fn is_lost(&self) -> bool {
        self.is_taken && !self.connection.status().connected()
    }

    pub(crate) async fn release(self) {
        if self.is_taken {
            lock::unlock(&self.connection, &self.queue).await;
        }
        amqp::close(&self.connection).await;
    }
}
