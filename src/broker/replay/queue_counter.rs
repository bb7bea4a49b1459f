//! How many messages are ready, in the origin queue and in the target.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use lapin::Channel;
use lapin::options::BasicGetOptions;
use tokio::sync::Mutex;
use tokio::time::{Instant, sleep};

use super::reader::Channels;
use super::session::ask;
use super::{ReplaySource, convert, lock};
use crate::broker::amqp::{self, PassiveDeclaration};
use crate::broker::{BrokerError, Management, ReadingConnection};
use crate::replay::engine::TargetQueueState;

/// How long the broker may take to put back what a lost connection held.
const PUT_BACK: Duration = Duration::from_secs(10);
/// How often it is asked for that.
const ASK_EACH: Duration = Duration::from_millis(10);

/// How many messages a queue that no replay reads has ready; 0 if it was deleted. Waits some seconds for `expected` ones.
pub(crate) async fn count_remaining(site: &ReplaySource, expected: u64) -> Result<u64, BrokerError> {
    let ReplaySource { endpoint, guard, vhost, queue } = site;
    let connection =
        Arc::new(ReadingConnection::open(endpoint, guard, vhost, "redrive end of a replay").await?);
    lock::acquire(&connection, endpoint, vhost, queue).await?;
    let counted = QueueCounter::new(connection.clone(), site.clone(), None).proven(expected).await;
    lock::unlock(&connection, queue).await;
    match counted {
        Err(BrokerError::NotFound { .. }) => Ok(0),
        counted => counted,
    }
}

/// Counts by passive declarations, on a channel of its own: a missing queue closes it.
pub(super) struct QueueCounter {
    connection: Arc<ReadingConnection>,
    channel: Mutex<Option<Channel>>,
    site: ReplaySource,
    target: Option<String>,
    /// Counts the target once the broker has refused its passive declaration.
    management: OnceLock<Management>,
}

impl QueueCounter {
    pub(super) fn new(
        connection: Arc<ReadingConnection>,
        site: ReplaySource,
        target: Option<String>,
    ) -> Self {
        Self { connection, channel: Mutex::new(None), site, target, management: OnceLock::new() }
    }

    /// Ready messages in the origin queue, once there are at least `expected`, or after ten seconds: the broker may
    /// take a moment to requeue held messages.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] where there is no such queue, and every error of a
    /// connection.
    pub(super) async fn settled(&self, expected: u64) -> Result<u64, BrokerError> {
        let until = Instant::now() + PUT_BACK;
        loop {
            let ready = self.origin().await?;
            if ready >= expected || Instant::now() >= until {
                return Ok(ready);
            }
            sleep(ASK_EACH).await;
        }
    }

    /// As [`Self::settled`], but a queue that is unexpectedly empty must also answer a read: a quorum queue without a
    /// leader counts no messages.
    ///
    /// # Errors
    /// As above.
    async fn proven(&self, expected: u64) -> Result<u64, BrokerError> {
        let ready = self.settled(expected).await?;
        if ready > 0 || expected == 0 {
            return Ok(ready);
        }
        let read = async {
            let channel = self.connection.create_channel().await?;
            let first =
                channel.basic_get(self.site.queue.as_str().into(), BasicGetOptions::default()).await?;
            channel.close(200, "OK".into()).await?;
            Ok(first.map_or(0, |first| u64::from(first.message_count) + 1))
        };
        ask(&self.site, &format!("read the queue {:?}", self.site.queue), read).await
    }

    /// Requeues the messages of one channel after the other: the next only once the broker counts those of the
    /// previous one, so that they are queued in this order.
    ///
    /// # Errors
    /// As above.
    pub(super) async fn give_back(
        &self,
        channels: &Channels,
        returns: Vec<(u16, u64)>,
    ) -> Result<(), BrokerError> {
        for (channel, messages) in returns {
            let before = self.origin().await?;
            ask(&self.site, "return messages", channels.close(channel)).await?;
            self.settled(before + messages).await?;
        }
        Ok(())
    }

    /// Ready messages in the origin queue, and the state of the target queue, if known.
    ///
    /// # Errors
    /// As above.
    pub(super) async fn count_queues(&self) -> Result<(u64, Option<TargetQueueState>), BrokerError> {
        let ready = self.origin().await?;
        let Some(target) = &self.target else { return Ok((ready, None)) };
        let (ready_there, consumers) = self.count_target(target).await?;
        Ok((ready, Some(TargetQueueState { ready: ready_there, consumers })))
    }

    async fn count_target(&self, target: &str) -> Result<(u64, u64), BrokerError> {
        let management = match self.management.get() {
            Some(management) => management,
            None => match self.count(target).await {
                // Its node is down.
                Err(BrokerError::Refused { status: amqp::code::NOT_FOUND, .. }) => return Ok((0, 0)),
                Err(BrokerError::Forbidden { .. }) => {
                    let management = Management::new(&self.site.endpoint, self.site.guard.clone())?;
                    self.management.get_or_init(|| management)
                }
                counted => return Ok(counted?.unwrap_or_default()),
            },
        };
        let counted = management.listed_counts(&self.site.vhost, target).await?;
        Ok(counted.map_or((0, 0), |counted| (counted.ready.into(), counted.consumers.into())))
    }

    async fn origin(&self) -> Result<u64, BrokerError> {
        let queue = &self.site.queue;
        let found = self.count(queue).await?;
        let missing = || BrokerError::NotFound {
            action: format!("count the queue {queue:?}"),
            reason: format!("there is no queue {queue:?} in vhost {:?}", self.site.vhost),
        };
        found.map(|(ready, _)| ready).ok_or_else(missing)
    }

    async fn count(&self, queue: &str) -> Result<Option<(u64, u64)>, BrokerError> {
        let Ok(name) = convert::short(queue.to_owned()) else { return Ok(None) };
        let mut kept = self.channel.lock().await;
        let verb = format!("count the queue {queue:?}");
        let counted = ask(&self.site, &verb, async {
            let channel = match kept.take() {
                Some(channel) => channel,
                None => self.connection.create_channel().await?,
            };
            match amqp::count(&channel, name).await {
                Ok(PassiveDeclaration { ready, consumers }) => {
                    *kept = Some(channel);
                    Ok(Some((ready.into(), consumers.into())))
                }
                Err(error) if is_missing(&error) => Ok(None),
                Err(error) => Err(error),
            }
        });
        counted.await
    }
}

/// A classic queue whose node is down has the same code and another text (`rabbit_amqqueue:absent/2`).
fn is_missing(error: &lapin::Error) -> bool {
    amqp::reply(error)
        .is_some_and(|(code, text)| code == amqp::code::NOT_FOUND && text.starts_with("NOT_FOUND - no queue"))
}
