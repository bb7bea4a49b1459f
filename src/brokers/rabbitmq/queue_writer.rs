//! Publishes batches of messages to one queue through the default exchange, mandatory and confirmed.

use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::ShortString;
use lapin::{BasicProperties, Channel, Confirmation, Connection};
use tokio::time::{Instant, timeout, timeout_at};

use super::moving::PATIENCE;
use super::replay::ReplayedQueue;
use super::{amqp, convert};
use crate::brokers::interface::BrokerError;
use crate::replay::message::Properties;
use crate::replay::size;

/// Why the broker would close the channel for a message.
#[derive(Debug, thiserror::Error)]
pub(crate) enum UnpublishableMessage {
    #[error("the headers exceed the broker's frame_max of {0} bytes: shorten them")]
    LargeHeaders(usize),
    #[error("a property or the name of a header is longer than 255 bytes: shorten it")]
    LongString,
    #[error("the expiration is invalid: write milliseconds as a string, such as \"60000\"")]
    InvalidExpiration,
}

/// Why a batch is not completely in the queue.
#[derive(Debug, thiserror::Error)]
pub(crate) enum QueueWriteError {
    #[error(transparent)]
    Broker(#[from] BrokerError),
    #[error("the queue refuses messages: check its length limit and its nodes")]
    Refused,
    #[error("the body exceeds the broker's max_message_size")]
    LargeBody,
    #[error("the queue was deleted")]
    Deleted,
    #[error("the broker does not confirm messages: check whether it has a memory or disk alarm")]
    Stalled,
}

/// Whether a message of a batch is in the queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WriteOutcome {
    Confirmed,
    /// It was refused, or never published.
    Absent,
    InDoubt,
}

/// The result of a batch.
pub(crate) struct BatchReceipt {
    /// One for each message, in order.
    pub(crate) outcomes: Vec<WriteOutcome>,
    /// The first error; `None` if all messages are confirmed.
    pub(crate) error: Option<QueueWriteError>,
}

/// A message that fits the connection's frames.
pub(crate) struct PreparedMessage {
    properties: BasicProperties,
    body: Vec<u8>,
    pub(crate) header_bytes: usize,
}

impl PreparedMessage {
    pub(crate) fn body_bytes(&self) -> usize {
        self.body.len()
    }
}

pub(crate) struct QueueWriter<'a> {
    target: &'a ReplayedQueue,
    name: ShortString,
    connection: Connection,
    channel: Channel,
    /// The size of the largest body that the broker has confirmed.
    largest_body: usize,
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
        let name = convert::short(queue.clone()).unwrap_or_default();
        Ok(Self { target, name, connection, channel, largest_body: 0 })
    }

    pub(crate) fn prepare(
        &self,
        properties: Properties,
        body: Vec<u8>,
    ) -> Result<PreparedMessage, UnpublishableMessage> {
        let frame_max = self.connection.configuration().frame_max() as usize;
        let header_bytes = size::header_frame(&properties);
        if header_bytes > frame_max {
            return Err(UnpublishableMessage::LargeHeaders(frame_max));
        }
        if properties.expiration.as_ref().is_some_and(|milliseconds| milliseconds.parse::<u64>().is_err()) {
            return Err(UnpublishableMessage::InvalidExpiration);
        }
        let properties = convert::to_properties(properties).map_err(|_| UnpublishableMessage::LongString)?;
        Ok(PreparedMessage { properties, body, header_bytes })
    }

    /// Publishes in order, and waits for all confirms.
    ///
    /// The broker does not announce its `max_message_size`. It closes the channel for a larger body, and drops the
    /// confirms that are still due. A body that is larger than all before it therefore waits for the earlier confirms.
    pub(crate) async fn write(&mut self, batch: &[PreparedMessage]) -> BatchReceipt {
        let mut outcomes = vec![WriteOutcome::Absent; batch.len()];
        let mut start = 0;
        while let Some(first) = batch.get(start) {
            let largest_body = self.largest_body.max(first.body_bytes());
            let length = batch[start..].iter().take_while(|next| next.body_bytes() <= largest_body).count();
            let group = start..start + length;
            if let Err(error) = self.write_group(&batch[group.clone()], &mut outcomes[group.clone()]).await {
                if matches!(error, QueueWriteError::LargeBody) && largest_body > self.largest_body {
                    // The broker has refused the first message and closed the channel, so it has ignored the rest.
                    outcomes[group].fill(WriteOutcome::Absent);
                }
                return BatchReceipt { outcomes, error: Some(error) };
            }
            self.largest_body = largest_body;
            start = group.end;
        }
        BatchReceipt { outcomes, error: None }
    }

    /// Collects every confirm that arrives, including those after an error.
    async fn write_group(
        &self,
        messages: &[PreparedMessage],
        outcomes: &mut [WriteOutcome],
    ) -> Result<(), QueueWriteError> {
        let deadline = Instant::now() + PATIENCE;
        let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
        let mut confirms = Vec::new();
        let mut published = Ok(());
        for (message, outcome) in messages.iter().zip(outcomes.iter_mut()) {
            *outcome = WriteOutcome::InDoubt;
            let properties = message.properties.clone();
            let publish =
                self.channel.basic_publish("".into(), self.name.clone(), options, &message.body, properties);
            match self.call(deadline, publish).await {
                Ok(confirm) => confirms.push(confirm),
                Err(error) => {
                    published = Err(error);
                    break;
                }
            }
        }
        let mut confirmed = Ok(());
        for (confirm, outcome) in confirms.into_iter().zip(outcomes) {
            let result;
            (*outcome, result) = match self.call(deadline, confirm).await {
                Ok(Confirmation::Ack(None)) => (WriteOutcome::Confirmed, Ok(())),
                Ok(Confirmation::Ack(Some(_))) => (WriteOutcome::Absent, Err(QueueWriteError::Deleted)),
                Ok(_) => (WriteOutcome::Absent, Err(QueueWriteError::Refused)),
                Err(error) => (WriteOutcome::InDoubt, Err(error)),
            };
            confirmed = confirmed.and(result);
        }
        // Only the earlier publishes get the reason why the broker has closed the channel.
        confirmed.and(published)
    }

    async fn call<T>(
        &self,
        deadline: Instant,
        call: impl Future<Output = lapin::Result<T>>,
    ) -> Result<T, QueueWriteError> {
        let ReplayedQueue { endpoint, vhost, queue, .. } = self.target;
        let answer = timeout_at(deadline, call).await.map_err(|_| QueueWriteError::Stalled)?;
        answer.map_err(|error| match amqp::reply(&error) {
            Some((_, reason)) if reason.starts_with("PRECONDITION_FAILED - message size ") => {
                QueueWriteError::LargeBody
            }
            _ => amqp::classify_error(endpoint, vhost, &format!("publish to queue {queue:?}"), error).into(),
        })
    }

    pub(crate) async fn close(self) {
        amqp::close(&self.connection).await;
    }
}
