//! The lock on a queue, for a command that publishes to it.
//!
//! The lock has its own connection. An alarm blocks a connection that publishes, and the broker then does not notice
//! that it closes. Its lock would block the replays that can end the alarm.

use futures::future::BoxFuture;
use redrive_replay::exits::{ExitQuery, OutgoingMessages, RunDepth, TargetExits, TargetPermit};
use redrive_topology::statistics::STATISTICS_DELAY;
use tokio::time::sleep;

use super::lock;
use super::preflight::PreflightReader;
use super::replayed_queue::ReplayedQueue;
use super::target_watch::TargetWatch;
use crate::interface::{BrokerError, ExitWatch, OpenOptions, QueueLock, QueueRoom};
use crate::rabbitmq::{Management, ReadingConnection, amqp};

pub(in crate::rabbitmq) struct WriterLock {
    target: ReplayedQueue,
    management: Management,
    /// It also counts the queue, because no alarm blocks it.
    connection: ReadingConnection,
    is_taken: bool,
}

impl WriterLock {
    pub(in crate::rabbitmq) async fn acquire(
        target: ReplayedQueue,
        management: &Management,
        options: OpenOptions<'_>,
    ) -> Result<Self, BrokerError> {
        let connection =
            ReadingConnection::open(&target.endpoint, &target.guard, &target.vhost, options.purpose).await?;
        match lock::acquire_by_policy(&connection, &target, management, options).await {
            Ok(is_taken) => Ok(Self { target, management: management.clone(), connection, is_taken }),
            Err(error) => {
                amqp::close(&connection).await;
                Err(error)
            }
        }
    }
}

impl QueueLock for WriterLock {
    fn is_taken(&self) -> bool {
        self.is_taken
    }

    fn is_lost(&self) -> bool {
        self.is_taken && !self.connection.status().connected()
    }

    fn watch_room<'a>(
        &'a self,
        query: ExitQuery,
        messages: OutgoingMessages,
    ) -> BoxFuture<'a, Result<Option<Box<dyn QueueRoom + 'a>>, BrokerError>> {
        Box::pin(async move {
            let Self { target, management, connection, .. } = self;
            let reader = target.preflight(management, connection);
            let overview = management.overview().await?;
            if management.read_facts(&overview, target, connection, true).await?.is_none() {
                return Ok(None);
            }
            let watch =
                TargetWatch::open(management, &target.vhost, &overview.facts, query, messages).await?;
            let depths = reader.depths(watch.current().counted_queues()).await?;
            if depths.values().any(|depth| depth.consumers > 0) {
                tracing::info!(delay = ?STATISTICS_DELAY, "waiting for statistics of the messages that consumers hold");
                sleep(STATISTICS_DELAY).await;
                watch.refresh().await?;
            }
            Ok(Some(Box::new(WatchedRoom { reader, watch }) as Box<dyn QueueRoom>))
        })
    }

    fn release(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            if self.is_taken {
                lock::unlock(&self.connection, &self.target.queue).await;
            }
            amqp::close(&self.connection).await;
        })
    }
}

struct WatchedRoom<'a> {
    reader: PreflightReader<'a>,
    watch: TargetWatch,
}

impl QueueRoom for WatchedRoom<'_> {
    fn exits(&self) -> TargetExits {
        self.watch.current()
    }

    fn permit(
        &self,
        messages: OutgoingMessages,
        run: RunDepth,
    ) -> BoxFuture<'_, Result<TargetPermit, BrokerError>> {
        Box::pin(async move {
            self.watch.replace_messages(messages);
            let exits = self.watch.current_exits().await?;
            let depths = self.reader.depths(exits.counted_queues()).await?;
            Ok(self.watch.permit(&depths, run))
        })
    }
}
