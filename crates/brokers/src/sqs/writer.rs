//! Sends the messages of a restore to one queue.

use futures::future::BoxFuture;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::sqs::format::queue_settings::QueueSettings;
use redrive_dead_letter::sqs::format::{MAX_MESSAGE_BYTES, NewMessage, SendRefusal, SendTarget, is_fifo};
use redrive_replay::exits::ExitQuery;

use super::client::{EntryError, SqsClient, unique_id};
use super::target_watch::TargetWatch;
use crate::interface::{
    AppendedMessage, BatchReceipt, BrokerError, ContentRefusal, QueueRoom, QueueWriteError, QueueWriter,
    WriteOutcome,
};
use crate::unneeded_lock::OpeningRoom;

const LOSES_OWN_HEADERS: &str = "the message has no room for Redrive's attribute, so it loses its source queue and \
its replay count: a replay may need --to";

/// Applies even if the queue reports no messages, because its count can be a minute old.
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

    fn prepare(&self, message: &AppendedMessage) -> Result<NewMessage, ContentRefusal> {
        let max_bytes = self.queue.max_message_size.unwrap_or(MAX_MESSAGE_BYTES);
        let target = SendTarget { is_fifo: self.queue.is_fifo, max_bytes };
        let message =
            NewMessage::from_parts(&message.origin, &message.properties, message.body.clone(), target)?;
        // SQS remembers an id for five minutes, even after a delete. With one that derives from the export, it would
        // confirm a second restore and drop it.
        Ok(NewMessage { deduplication_id: target.is_fifo.then(unique_id), ..message })
    }
}

impl QueueWriter for SqsWriter {
    fn user(&self) -> &str {
        &self.user
    }

    fn check_content(&self, message: &AppendedMessage) -> Result<Option<&'static str>, ContentRefusal> {
        Ok(self.prepare(message)?.omits_own_headers.then_some(LOSES_OWN_HEADERS))
    }

    fn warning(&self, exported: &Message) -> Option<&'static str> {
        if self.queue.is_fifo {
            return Some(FOLLOWS_NEWER_MESSAGES);
        }
        is_fifo(&exported.origin.sqs()?.queue_arn)
            .then_some("the message is from a FIFO queue, and a standard queue does not keep its order")
    }

    fn append<'a>(&'a mut self, batch: &'a [AppendedMessage]) -> BoxFuture<'a, BatchReceipt> {
        Box::pin(async move {
            let messages: Vec<_> = match batch.iter().map(|message| self.prepare(message)).collect() {
                Ok(messages) => messages,
                Err(why) => {
                    return BatchReceipt::from_results(batch, [Err((WriteOutcome::Absent, why.into()))]);
                }
            };
            let results = self.client.send(&self.queue.name, &messages).await;
            let action = format!("send to queue {:?}", self.queue.name);
            let results =
                results.into_iter().map(|sent| sent.map(drop).map_err(|error| to_failure(error, &action)));
            BatchReceipt::from_results(batch, results)
        })
    }
}

fn to_failure(error: EntryError, action: &str) -> (WriteOutcome, QueueWriteError) {
    let outcome = match error {
        EntryError::InDoubt(_) => WriteOutcome::InDoubt,
        EntryError::Rejected { .. } | EntryError::Failed(_) => WriteOutcome::Absent,
    };
    match error.into_broker_error(action) {
        BrokerError::NotFound { .. } => (outcome, QueueWriteError::Deleted),
        error => (outcome, error.into()),
    }
}

/// A writer needs no lock: a queue has no length limit, so new messages can't push out those of a reader.
pub(super) fn open_room(client: SqsClient, query: ExitQuery) -> OpeningRoom {
    Box::pin(async move {
        // The writer has found the queue, and its next send shows a deletion.
        Ok(Some(Box::new(TargetWatch::open(client, query).await?) as Box<dyn QueueRoom>))
    })
}

impl From<SendRefusal> for ContentRefusal {
    fn from(refusal: SendRefusal) -> Self {
        Self(Box::new(refusal))
    }
}
