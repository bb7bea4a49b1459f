//! Appends the messages of a restore to a dead-letter queue, or originals to their stream.

use futures::future::{BoxFuture, join_all};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::nats::format::{NewStreamMessage, PublishRefusal, StreamConfig};

use super::client::{NatsError, NatsErrorKind, PendingAck};
use super::dead_letters::DeadLetterStream;
use crate::interface::{
    AppendedMessage, BatchReceipt, BrokerError, ContentRefusal, QueueWriteError, QueueWriter, WriteOutcome,
};

type FailedWrite = (WriteOutcome, QueueWriteError);

pub(super) struct NatsWriter {
    stream: DeadLetterStream,
    config: StreamConfig,
    max_bytes: usize,
    user: String,
}

impl NatsWriter {
    pub(super) async fn open(stream: DeadLetterStream) -> Result<Self, BrokerError> {
        let info = stream.describe().await?;
        let max_msg_size = usize::try_from(info.config.max_msg_size).ok().filter(|limit| *limit > 0);
        let max_bytes = stream.client.max_payload().await?.min(max_msg_size.unwrap_or(usize::MAX));
        Ok(Self { config: info.config, max_bytes, user: stream.client.endpoint().user(), stream })
    }

    fn prepare(
        &self,
        message: &AppendedMessage,
        random_id: u128,
    ) -> Result<NewStreamMessage, ContentRefusal> {
        let AppendedMessage { origin, properties, body } = message;
        Ok(match &self.stream.consumer {
            Some(consumer) if self.stream.has_originals => {
                NewStreamMessage::kept(consumer, random_id, origin, properties, body.clone(), self.max_bytes)?
            }
            Some(consumer) => NewStreamMessage::restored(
                consumer,
                random_id,
                origin,
                properties,
                body.clone(),
                self.max_bytes,
            )?,
            None => NewStreamMessage::restored_to_application(
                &self.config,
                origin,
                properties,
                body.clone(),
                self.max_bytes,
            )?,
        })
    }

    async fn start_publish(&self, message: &AppendedMessage) -> Result<PendingAck, QueueWriteError> {
        let message = self.prepare(message, random_id().map_err(BrokerError::from)?)?;
        Ok(self.stream.client.start_publish(&message).await.map_err(BrokerError::from)?)
    }

    async fn confirm(&self, pending: PendingAck) -> Result<(), FailedWrite> {
        let answer = pending.await.map_err(to_failure)?;
        if answer.stream != self.stream.name || answer.duplicate {
            return Err((WriteOutcome::Absent, QueueWriteError::Refused));
        }
        Ok(())
    }
}

pub(super) fn random_id() -> Result<u128, NatsError> {
    let mut bytes = [0; 16];
    getrandom::fill(&mut bytes)
        .map_err(|error| NatsErrorKind::Invalid.because("choose a random subject", &error.to_string()))?;
    Ok(u128::from_le_bytes(bytes))
}

fn to_failure(error: NatsError) -> FailedWrite {
    let may_be_stored = error.kind == NatsErrorKind::Unanswered;
    let outcome = if may_be_stored { WriteOutcome::InDoubt } else { WriteOutcome::Absent };
    (outcome, BrokerError::from(error).into())
}

impl QueueWriter for NatsWriter {
    fn user(&self) -> &str {
        &self.user
    }

    fn check_content(&self, message: &AppendedMessage) -> Result<Option<&'static str>, ContentRefusal> {
        self.prepare(message, 0).map(|_| None)
    }

    fn warning(&self, exported: &Message) -> Option<&'static str> {
        let nats = exported.origin.nats()?;
        let is_foreign = self.stream.consumer.as_ref().is_some_and(|own| nats.work_queue != own.work_queue());
        is_foreign.then_some(
            "the message has failed in another consumer, and a replay would deliver it to this one",
        )
    }

    fn append<'a>(&'a mut self, batch: &'a [AppendedMessage]) -> BoxFuture<'a, BatchReceipt> {
        Box::pin(async move {
            let mut confirms = Vec::new();
            let mut refusal = None;
            for message in batch {
                match self.start_publish(message).await {
                    Ok(pending) => confirms.push(self.confirm(pending)),
                    Err(error) => {
                        refusal = Some(Err((WriteOutcome::Absent, error)));
                        break;
                    }
                }
            }
            BatchReceipt::from_results(batch, join_all(confirms).await.into_iter().chain(refusal))
        })
    }
}

impl From<PublishRefusal> for ContentRefusal {
    fn from(refusal: PublishRefusal) -> Self {
        Self(Box::new(refusal))
    }
}
