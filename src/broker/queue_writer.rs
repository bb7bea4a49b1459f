//! Publishes batches of messages to one queue through the default exchange, mandatory and confirmed.

use futures::future::try_join_all;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::ShortString;
use lapin::{BasicProperties, Channel, Confirmation, Connection};
use tokio::time::timeout;

use super::error::BrokerError;
use super::moving::PATIENCE;
use super::replay::ReplayedQueue;
use super::{amqp, convert};

/// Why a batch is not completely in the queue.
#[derive(Debug, thiserror::Error)]
pub(crate) enum QueueWriteError {
    #[error(transparent)]
    Broker(#[from] BrokerError),
    /// The queue has the first `accepted` messages. With `is_exact` it has none of the others.
    #[error("the queue refuses messages: check its length limit and its nodes")]
    Refused { accepted: usize, is_exact: bool },
    #[error("the queue was deleted")]
    Deleted,
    #[error("the broker does not confirm messages: check whether it has a memory or disk alarm")]
    Stalled,
}

pub(crate) struct QueueWriter<'a> {
    target: &'a ReplayedQueue,
    name: ShortString,
    connection: Connection,
    channel: Channel,
}

impl<'a> QueueWriter<'a> {
    /// Connects. The broker shows the connection as `command`.
    pub(crate) async fn open(target: &'a ReplayedQueue, command: &str) -> Result<Self, BrokerError> {
        let ReplayedQueue { endpoint, guard, vhost, queue } = target;
        let connection = amqp::connect(endpoint, guard, vhost, command).await?;
        let open = async {
            let channel = amqp::open_channel(&connection).await?;
            channel.confirm_select(ConfirmSelectOptions::default()).await.map(|()| channel)
        };
        let channel = timeout(PATIENCE, open).await.map_err(|_| amqp::late(endpoint))?;
        let channel = channel.map_err(|error| amqp::classify_error(endpoint, vhost, "publish", error))?;
        Ok(Self { target, name: convert::short(queue.clone()).unwrap_or_default(), connection, channel })
    }

    pub(crate) fn connection(&self) -> &Connection {
        &self.connection
    }

    /// The maximum size of a message's properties.
    pub(crate) fn frame_max(&self) -> usize {
        self.connection.configuration().frame_max() as usize
    }

    /// The exact number of ready messages.
    pub(crate) async fn count(&self) -> Result<u32, BrokerError> {
        let ReplayedQueue { endpoint, vhost, queue, .. } = self.target;
        Ok(amqp::ready_count(&self.connection, endpoint, vhost, queue).await?.unwrap_or_default())
    }

    /// Publishes in order, and waits for all confirms.
    pub(crate) async fn write(&self, batch: Vec<(BasicProperties, Vec<u8>)>) -> Result<(), QueueWriteError> {
        let ReplayedQueue { endpoint, vhost, queue, .. } = self.target;
        let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
        let publish = async {
            let mut confirms = Vec::new();
            for (properties, body) in batch {
                match self
                    .channel
                    .basic_publish("".into(), self.name.clone(), options, &body, properties)
                    .await
                {
                    Ok(confirm) => confirms.push(confirm),
                    // Only the earlier publishes get the reason why the broker has closed the channel.
                    Err(error) => return try_join_all(confirms).await.and(Err(error)),
                }
            }
            try_join_all(confirms).await
        };
        let confirms = timeout(PATIENCE, publish).await.map_err(|_| QueueWriteError::Stalled)?;
        let verb = format!("publish to queue {queue:?}");
        let confirms = confirms.map_err(|error| amqp::classify_error(endpoint, vhost, &verb, error))?;
        if confirms.iter().any(|confirm| matches!(confirm, Confirmation::Ack(Some(_)))) {
            return Err(QueueWriteError::Deleted);
        }
        let Some(accepted) = confirms.iter().position(|confirm| !confirm.is_ack()) else { return Ok(()) };
        Err(QueueWriteError::Refused {
            accepted,
            is_exact: !confirms[accepted..].iter().any(Confirmation::is_ack),
        })
    }

    pub(crate) async fn close(self) {
        amqp::close(&self.connection).await;
    }
}
