//! How many messages are ready, in the replayed queue and in the target.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use lapin::Channel;
use lapin::options::{BasicCancelOptions, BasicGetOptions, BasicQosOptions};
use lapin::types::FieldTable;
use redrive_replay::exits::QueueDepth;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::channels::Channels;
use super::lock;
use super::replayed_queue::ReplayedQueue;
use crate::interface::{BrokerError, CountedQueue};
use crate::rabbitmq::amqp::PassiveDeclaration;
use crate::rabbitmq::{Management, ReadingConnection, amqp, convert};

/// How long the broker may take to requeue the unacknowledged messages of a lost connection.
const REQUEUE_TIMEOUT: Duration = Duration::from_secs(10);
/// The interval between two counts while waiting for requeued messages.
pub(super) const COUNT_INTERVAL: Duration = Duration::from_millis(10);

/// The number of ready messages, counted under the lock; 0 if the queue was deleted. Waits some seconds for the count
/// to reach `expected`.
pub(in crate::rabbitmq) async fn count_remaining(
    from: &ReplayedQueue,
    management: &Management,
    expected: u64,
) -> Result<u64, BrokerError> {
    let ReplayedQueue { endpoint, guard, vhost, queue } = from;
    let connection =
        Arc::new(ReadingConnection::open(endpoint, guard, vhost, "redrive end of a replay").await?);
    lock::acquire(&connection, endpoint, vhost, queue).await?;
    let counted =
        QueueCounter::new(connection.clone(), from.clone(), management.clone(), Channels::default())
            .proven(expected)
            .await;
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
    /// Each count of the replayed queue is evidence about their acknowledgements.
    channels: Channels,
}

impl QueueCounter {
    pub(super) fn new(
        connection: Arc<ReadingConnection>,
        from: ReplayedQueue,
        management: Management,
        channels: Channels,
    ) -> Self {
        Self {
            connection,
            channel: Default::default(),
            from,
            management,
            forbidden: Default::default(),
            channels,
        }
    }

    /// Ready messages in the replayed queue, once there are at least `expected`, or after ten seconds: the broker may
    /// take a moment to requeue held messages.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] if the queue does not exist, and connection errors.
    pub(super) async fn settled(&self, expected: u64) -> Result<u64, BrokerError> {
        self.settled_within(expected, REQUEUE_TIMEOUT).await
    }

    pub(super) async fn settled_within(&self, expected: u64, wait: Duration) -> Result<u64, BrokerError> {
        let until = Instant::now() + wait;
        loop {
            let ready = self.count_replayed().await?.ready.into();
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

    /// The counts of the replayed queue; `None` if it has no leader.
    ///
    /// An empty and unused queue has the same counts as one without a leader. A consumer of this session tells them
    /// apart. Any message that it gets in that moment is requeued.
    pub(super) async fn count_with_leader(&self) -> Result<Option<PassiveDeclaration>, BrokerError> {
        let counted = self.count_replayed().await?;
        if has_answered(counted) {
            return Ok(Some(counted));
        }
        let count = async {
            let name = convert::short(self.from.queue.clone()).map_err(amqp::too_long)?;
            let channel = amqp::open_channel(&self.connection).await?;
            channel.basic_qos(1, BasicQosOptions::default()).await?;
            let consumer =
                self.connection.consume(&channel, name.clone(), "".into(), FieldTable::default()).await?;
            let counted = amqp::count(&channel, name).await?;
            if let Some(tag) = consumer.tag() {
                channel.basic_cancel(tag, BasicCancelOptions::default()).await?;
            }
            channel.close(200, "OK".into()).await?;
            Ok(counted.consumers.checked_sub(1).map(|consumers| PassiveDeclaration { consumers, ..counted }))
        };
        self.from.call(&format!("count the queue {:?}", self.from.queue), count).await
    }

    /// Counts a queue on which the user may have no permission.
    pub(super) async fn count_any(&self, queue: &str) -> Result<CountedQueue, BrokerError> {
        let is_forbidden = self.forbidden.lock().await.contains(queue);
        if !is_forbidden {
            match self.count(queue).await {
                Ok(Some(counted)) => return Ok(to_counted_queue(counted, false)),
                Ok(None) => return Ok(CountedQueue::Missing),
                Err(error @ BrokerError::Forbidden { .. }) => {
                    tracing::info!(%error, queue, "counting the queue through the management API");
                    self.forbidden.lock().await.insert(queue.to_owned());
                }
                Err(BrokerError::NodeDown { .. }) => return Ok(CountedQueue::Unknown),
                Err(error) => return Err(error),
            }
        }
        let listed = self.management.listed_counts(&self.from.vhost, queue).await?;
        Ok(listed.map_or(CountedQueue::Unknown, |counted| to_counted_queue(counted, true)))
    }

    async fn count_replayed(&self) -> Result<PassiveDeclaration, BrokerError> {
        let queue = &self.from.queue;
        let found = self.count(queue).await?;
        let missing = || BrokerError::NotFound {
            action: format!("count the queue {queue:?}"),
            reason: format!("there is no queue {queue:?} in vhost {:?}", self.from.vhost),
        };
        let counted = found.ok_or_else(missing)?;
        self.channels.unproven_acks().on_count(has_answered(counted), Instant::now());
        Ok(counted)
    }

    async fn count(&self, queue: &str) -> Result<Option<PassiveDeclaration>, BrokerError> {
        let Ok(name) = convert::short(queue.to_owned()) else { return Ok(None) };
        let mut kept = self.channel.lock().await;
        let verb = format!("count the queue {queue:?}");
        let counted = self.from.call(&verb, async {
            let channel = match kept.take() {
                Some(channel) => channel,
                None => amqp::open_channel(&self.connection).await?,
            };
            match amqp::count(&channel, name).await {
                Ok(counted) => {
                    *kept = Some(channel);
                    Ok(Some(counted))
                }
                Err(error) if amqp::is_missing_queue(&error) => Ok(None),
                Err(error) => Err(error),
            }
        });
        counted.await
    }
}

/// A quorum queue without a leader reports neither messages nor consumers.
fn has_answered(counted: PassiveDeclaration) -> bool {
    counted.ready > 0 || counted.consumers > 0
}

fn to_counted_queue(
    PassiveDeclaration { ready, consumers }: PassiveDeclaration,
    is_delayed: bool,
) -> CountedQueue {
    CountedQueue::Counted(QueueDepth { ready: ready.into(), consumers: consumers.into(), is_delayed })
}
