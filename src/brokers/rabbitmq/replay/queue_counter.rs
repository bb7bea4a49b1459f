//! How many messages are ready, in the replayed queue and in the target.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use lapin::Channel;
use lapin::options::BasicGetOptions;
use redrive_replay::exits::QueueDepth;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::channels::Channels;
use super::lock;
use super::replayed_queue::ReplayedQueue;
use crate::brokers::interface::{BrokerError, CountedQueue, Requeue};
use crate::brokers::rabbitmq::amqp::PassiveDeclaration;
use crate::brokers::rabbitmq::{Management, ReadingConnection, amqp, convert};

/// How long the broker may take to requeue the unacknowledged messages of a lost connection.
const REQUEUE_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval between two counts while waiting for requeued messages.
const COUNT_INTERVAL: Duration = Duration::from_millis(10);

/// The number of ready messages, counted under the lock; 0 if the queue was deleted. Waits some seconds for the count
/// to reach `expected`.
pub(in crate::brokers::rabbitmq) async fn count_remaining(
    from: &ReplayedQueue,
    management: &Management,
    expected: u64,
) -> Result<u64, BrokerError> {
    let ReplayedQueue { endpoint, guard, vhost, queue } = from;
    let connection =
        Arc::new(ReadingConnection::open(endpoint, guard, vhost, "redrive end of a replay").await?);
    lock::acquire(&connection, endpoint, vhost, queue).await?;
    let counted =
        QueueCounter::new(connection.clone(), from.clone(), management.clone()).proven(expected).await;
    lock::unlock(&connection, queue).await;
    match counted {
        Err(BrokerError::NotFound { .. }) => Ok(0),
        counted => counted,
    }
}

/// Counts by passive declarations, on a dedicated channel, because a missing queue closes the channel.
pub(super) struct QueueCounter {
    connection: Arc<ReadingConnection>,
    channel: Mutex<Option<Channel>>,
    from: ReplayedQueue,
    /// Counts the queues whose passive declaration the broker has refused.
    management: Management,
    forbidden: Mutex<BTreeSet<String>>,
}

impl QueueCounter {
    pub(super) fn new(
        connection: Arc<ReadingConnection>,
        from: ReplayedQueue,
        management: Management,
    ) -> Self {
        Self { connection, channel: Default::default(), from, management, forbidden: Default::default() }
    }

    /// Ready messages in the replayed queue, once there are at least `expected`, or after ten seconds: the broker may
    /// take a moment to requeue held messages.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] if the queue does not exist, and connection errors.
    async fn settled(&self, expected: u64) -> Result<u64, BrokerError> {
        self.settled_within(expected, REQUEUE_TIMEOUT).await
    }

    pub(super) async fn settled_within(&self, expected: u64, wait: Duration) -> Result<u64, BrokerError> {
        let until = Instant::now() + wait;
        loop {
            let ready = self.ready().await?;
            if ready >= expected {
                return Ok(ready);
            }
            if Instant::now() >= until {
                tracing::info!(ready, expected, waited = ?wait, "the queue has fewer messages than expected");
                return Ok(ready);
            }
            sleep(COUNT_INTERVAL).await;
        }
    }

    /// As [`Self::settled`], but an unexpected count of 0 is verified with `basic.get`: a quorum queue without a leader
    /// also reports 0.
    async fn proven(&self, expected: u64) -> Result<u64, BrokerError> {
        let ready = self.settled(expected).await?;
        if ready > 0 || expected == 0 {
            return Ok(ready);
        }
        let read = async {
            let channel = amqp::open_channel(&self.connection).await?;
            let first =
                channel.basic_get(self.from.queue.as_str().into(), BasicGetOptions::default()).await?;
            channel.close(200, "OK".into()).await?;
            Ok(first.map_or(0, |first| u64::from(first.message_count) + 1))
        };
        self.from.call(&format!("read the queue {:?}", self.from.queue), read).await
    }

    /// Requeues the messages channel by channel. To keep their order, a channel is closed only once the messages of the
    /// previous one are ready.
    ///
    /// # Errors
    /// As [`Self::settled`].
    pub(super) async fn requeue(&self, channels: &Channels, held: Vec<Requeue>) -> Result<(), BrokerError> {
        if held.is_empty() {
            return Ok(());
        }
        channels.wait_for_buffered_acks().await;
        let mut ready = self.ready().await?;
        for Requeue { channel, messages } in held {
            self.from.call("requeue messages", channels.close(channel)).await?;
            ready = self.settled(ready + messages).await?;
        }
        Ok(())
    }

    /// Counts a queue on which the user may have no permission.
    pub(super) async fn count_any(&self, queue: &str) -> Result<CountedQueue, BrokerError> {
        let is_forbidden = self.forbidden.lock().await.contains(queue);
        if !is_forbidden {
            match self.count(queue).await {
                Ok(Some((ready, consumers))) => {
                    return Ok(CountedQueue::Counted(QueueDepth { ready, consumers, is_delayed: false }));
                }
                Ok(None) => return Ok(CountedQueue::Missing),
                Err(error @ BrokerError::Forbidden { .. }) => {
                    tracing::info!(%error, queue, "counting the queue through the management API");
                    self.forbidden.lock().await.insert(queue.to_owned());
                }
                Err(error) if error.is_node_down() => return Ok(CountedQueue::Unknown),
                Err(error) => return Err(error),
            }
        }
        let listed = self.management.listed_counts(&self.from.vhost, queue).await?;
        Ok(listed.map_or(CountedQueue::Unknown, |PassiveDeclaration { ready, consumers }| {
            CountedQueue::Counted(QueueDepth {
                ready: ready.into(),
                consumers: consumers.into(),
                is_delayed: true,
            })
        }))
    }

    async fn ready(&self) -> Result<u64, BrokerError> {
        let queue = &self.from.queue;
        let found = self.count(queue).await?;
        let missing = || BrokerError::NotFound {
            action: format!("count the queue {queue:?}"),
            reason: format!("there is no queue {queue:?} in vhost {:?}", self.from.vhost),
        };
        found.map(|(ready, _)| ready).ok_or_else(missing)
    }

    async fn count(&self, queue: &str) -> Result<Option<(u64, u64)>, BrokerError> {
        let Ok(name) = convert::short(queue.to_owned()) else { return Ok(None) };
        let mut kept = self.channel.lock().await;
        let verb = format!("count the queue {queue:?}");
        let counted = self.from.call(&verb, async {
            let channel = match kept.take() {
                Some(channel) => channel,
                None => amqp::open_channel(&self.connection).await?,
            };
            match amqp::count(&channel, name).await {
                Ok(PassiveDeclaration { ready, consumers }) => {
                    *kept = Some(channel);
                    Ok(Some((ready.into(), consumers.into())))
                }
                Err(error) if amqp::is_missing_queue(&error) => Ok(None),
                Err(error) => Err(error),
            }
        });
        counted.await
    }
}
