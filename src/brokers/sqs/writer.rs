//! Sends the messages of a restore to one queue.

use futures::future::{BoxFuture, ready};

use super::client::{EntryError, SqsClient, unique_id};
use super::target_watch::TargetWatch;
use crate::brokers::interface::{
    AppendedMessage, BatchReceipt, BrokerError, QueueLock, QueueRoom, QueueWriteError, QueueWriter,
    UnpublishableMessage, WriteOutcome,
};
use crate::replay::exits::{ExitQuery, OutgoingMessages};
use crate::replay::message::{Message, Properties};
use crate::replay::sqs::queue_settings::QueueSettings;
use crate::replay::sqs::{MAX_MESSAGE_BYTES, NewMessage, SendRefusal, SendTarget, SqsView, is_fifo};

const LOSES_OWN_HEADERS: &str = "the message has no room for Redrive's attribute, so it loses its source queue and \
its replay count: a replay may need --to";

/// Also for a count of zero, which can be a minute old.
const FOLLOWS_NEWER_MESSAGES: &str = "if the FIFO queue has newer messages of its group, the message goes behind \
them, and a replay would deliver that group out of order";

pub(super) struct SqsWriter {
    client: SqsClient,
    queue: QueueSettings,
    user: String,
}

impl SqsWriter {
    pub(super) async fn open(client: SqsClient, name: &str) -> Result<Self, BrokerError> {
        Ok(Self { queue: client.describe(name).await?, user: client.user(), client })
    }

    fn prepare(&self, message: &AppendedMessage) -> Result<NewMessage, SendRefusal> {
        let max_bytes = self.queue.max_message_size.unwrap_or(MAX_MESSAGE_BYTES);
        let target = SendTarget { is_fifo: self.queue.is_fifo, max_bytes };
        let message = NewMessage::from_parts(message.properties.clone(), message.body.clone(), target)?;
        // SQS remembers an id for five minutes, even after a delete. With one that derives from the export, it would
        // confirm a second restore and drop it.
        Ok(NewMessage { deduplication_id: target.is_fifo.then(unique_id), ..message })
    }
}

impl QueueWriter for SqsWriter {
    fn user(&self) -> &str {
        &self.user
    }

    fn check(&self, _: &Properties) -> Result<(), UnpublishableMessage> {
        Ok(())
    }

    fn check_content(&self, message: &AppendedMessage) -> Result<Option<&'static str>, SendRefusal> {
        Ok(self.prepare(message)?.omits_own_headers.then_some(LOSES_OWN_HEADERS))
    }

    fn warning(&self, exported: &Message) -> Option<&'static str> {
        if self.queue.is_fifo {
            return Some(FOLLOWS_NEWER_MESSAGES);
        }
        is_fifo(SqsView::of(&exported.properties)?.queue_arn)
            .then_some("the message is from a FIFO queue, and a standard queue does not keep its order")
    }

    fn append<'a>(&'a mut self, batch: &'a [AppendedMessage]) -> BoxFuture<'a, BatchReceipt> {
        Box::pin(async move {
            let messages: Vec<_> = match batch.iter().map(|message| self.prepare(message)).collect() {
                Ok(messages) => messages,
                Err(why) => {
                    let outcomes = vec![WriteOutcome::Absent; batch.len()];
                    return BatchReceipt { outcomes, error: Some(QueueWriteError::Unsendable(why)) };
                }
            };
            let results = self.client.send(&self.queue.name, &messages).await;
            let outcomes = results.iter().map(to_outcome).collect();
            let action = format!("send to queue {:?}", self.queue.name);
            let error = results.into_iter().find_map(Result::err).map(|error| {
                match error.into_broker_error(&action) {
                    BrokerError::NotFound { .. } => QueueWriteError::Deleted,
                    error => error.into(),
                }
            });
            BatchReceipt { outcomes, error }
        })
    }

    fn close(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(ready(()))
    }
}

fn to_outcome(result: &Result<String, EntryError>) -> WriteOutcome {
    match result {
        Ok(_) => WriteOutcome::Confirmed,
        Err(EntryError::InDoubt(_)) => WriteOutcome::InDoubt,
        Err(EntryError::Rejected { .. } | EntryError::Failed(_)) => WriteOutcome::Absent,
    }
}

/// A writer needs no lock: a queue has no length limit, so new messages can't push out those of a reader.
pub(super) struct UnneededLock(pub(super) SqsClient);

impl QueueLock for UnneededLock {
    fn is_taken(&self) -> bool {
        true
    }

    fn is_lost(&self) -> bool {
        false
    }

    fn watch_room<'a>(
        &'a self,
        query: ExitQuery,
        _: OutgoingMessages,
    ) -> BoxFuture<'a, Result<Option<Box<dyn QueueRoom + 'a>>, BrokerError>> {
        Box::pin(async move {
            // The writer has found the queue, and its next send shows a deletion.
            Ok(Some(Box::new(TargetWatch::open(self.0.clone(), query).await?) as Box<dyn QueueRoom>))
        })
    }

    fn release(self: Box<Self>) -> BoxFuture<'static, ()> {
        Box::pin(ready(()))
    }
}
