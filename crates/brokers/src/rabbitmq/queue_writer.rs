//! Publishes batches of messages to one queue, mandatory and confirmed.

use futures::future::BoxFuture;
use lapin::options::{BasicPublishOptions, ConfirmSelectOptions};
use lapin::types::ShortString;
use lapin::{Channel, Confirmation, Connection};
use redrive_dead_letter::message::{Properties, size};
use tokio::time::{Instant, timeout, timeout_at};

use super::moving::PATIENCE;
use super::replay::ReplayedQueue;
use super::{amqp, convert};
use crate::interface::{
    AppendedMessage, BatchReceipt, BrokerError, QueueWriteError, QueueWriter, UnpublishableMessage,
    WriteOutcome,
};

pub(super) struct ConfirmedWriter {
    target: ReplayedQueue,
    /// Empty for the default exchange.
    exchange: ShortString,
    name: ShortString,
    connection: Connection,
    channel: Channel,
    /// The size of the largest body that the broker has confirmed.
    largest_body: usize,
}

impl ConfirmedWriter {
    /// Connects. The broker shows the connection as `command`.
    pub(super) async fn open(target: ReplayedQueue, command: &str) -> Result<Self, BrokerError> {
        let ReplayedQueue { endpoint, guard, vhost, queue } = &target;
        let connection = amqp::connect(endpoint, guard, vhost, command).await?;
        let open = async {
            let channel = amqp::open_channel(&connection).await?;
            channel.confirm_select(ConfirmSelectOptions::default()).await.map(|()| channel)
        };
        let channel = timeout(PATIENCE, open).await.map_err(|_| amqp::late(endpoint))?;
        let channel = channel.map_err(|error| amqp::classify_error(endpoint, vhost, "publish", error))?;
        let name = convert::short(queue.clone()).unwrap_or_default();
        Ok(Self { target, exchange: ShortString::default(), name, connection, channel, largest_body: 0 })
    }

    /// Publishes to an exchange that leads only to the queue.
    pub(super) fn through(self, exchange: String) -> Self {
        Self { exchange: convert::short(exchange).unwrap_or_default(), ..self }
    }

    /// Collects every confirm that arrives, including those after an error.
    async fn write_group(
        &self,
        messages: &[AppendedMessage],
        outcomes: &mut [WriteOutcome],
    ) -> Result<(), QueueWriteError> {
        let deadline = Instant::now() + PATIENCE;
        let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
        let mut confirms = Vec::new();
        let mut published = Ok(());
        for (message, outcome) in messages.iter().zip(outcomes.iter_mut()) {
            *outcome = WriteOutcome::InDoubt;
            let publish = async {
                let properties = convert::copy_properties(&message.properties).map_err(amqp::too_long)?;
                self.channel
                    .basic_publish(
                        self.exchange.clone(),
                        self.name.clone(),
                        options,
                        &message.body,
                        properties,
                    )
                    .await
            };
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
        let ReplayedQueue { endpoint, vhost, queue, .. } = &self.target;
        let answer = timeout_at(deadline, call).await.map_err(|_| QueueWriteError::Stalled)?;
        answer.map_err(|error| match amqp::reply(&error) {
            Some((_, reason)) if reason.starts_with("PRECONDITION_FAILED - message size ") => {
                QueueWriteError::LargeBody
            }
            _ => amqp::classify_error(endpoint, vhost, &format!("publish to queue {queue:?}"), error).into(),
        })
    }
}

impl QueueWriter for ConfirmedWriter {
    fn user(&self) -> &str {
        &self.target.endpoint.credentials.username
    }

    fn check(&self, properties: &Properties) -> Result<(), UnpublishableMessage> {
        let frame_max = self.connection.configuration().frame_max() as usize;
        if size::header_frame(properties) > frame_max {
            return Err(UnpublishableMessage::LargeHeaders(frame_max));
        }
        if properties.expiration.as_ref().is_some_and(|milliseconds| milliseconds.parse::<u64>().is_err()) {
            return Err(UnpublishableMessage::InvalidExpiration);
        }
        if !convert::fits_short_strings(properties) {
            return Err(UnpublishableMessage::LongString);
        }
        Ok(())
    }

    /// The broker does not announce its `max_message_size`. It closes the channel for a larger body, and drops the
    /// confirms that are still due. A body that is larger than all before it therefore waits for the earlier confirms.
    fn append<'a>(&'a mut self, batch: &'a [AppendedMessage]) -> BoxFuture<'a, BatchReceipt> {
        Box::pin(async move {
            let mut outcomes = vec![WriteOutcome::Absent; batch.len()];
            let mut start = 0;
            while let Some(first) = batch.get(start) {
                let largest_body = self.largest_body.max(first.body.len());
                let length = batch[start..].iter().take_while(|next| next.body.len() <= largest_body).count();
                let group = start..start + length;
                if let Err(error) =
                    self.write_group(&batch[group.clone()], &mut outcomes[group.clone()]).await
                {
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
        })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(async move {
            amqp::close(&self.connection).await;
        })
    }
}
