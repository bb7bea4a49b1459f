//! Deletes moved messages from the dead-letter queue.
//!
//! The server has no conditional delete, and a stream that returns from a backup gives its sequences to other messages.
//! A message is therefore purged by its unique subject, which is safe however late the request arrives.

use futures::future::try_join_all;
use redrive_dead_letter::nats::format::{DeadLetterAuthor, NatsTime, StoredMessage};

use crate::interface::BrokerError;
use crate::nats::claim::StreamClaim;
use crate::nats::client::NatsError;
use crate::nats::dead_letters::DeadLetterStream;
use crate::nats::reader::max_parallel_reads;

pub(super) struct StreamEntry {
    pub(super) sequence: u64,
    time: NatsTime,
    bytes: u64,
    subject: String,
}

impl StreamEntry {
    pub(super) fn of(stored: &StoredMessage) -> Self {
        Self {
            sequence: stored.sequence,
            time: stored.time,
            bytes: (stored.headers.len() + stored.body.len()) as u64,
            subject: stored.subject.clone(),
        }
    }

    pub(super) async fn delete(&self, stream: &DeadLetterStream) -> Result<(), NatsError> {
        let DeadLetterStream { client, name, .. } = stream;
        if let Some(filter) = self.find_filter(stream).await? {
            client.purge(name, &filter, Some(self.sequence + 1)).await?;
        } else if client.get_message(name, self.sequence).await?.is_some_and(|stored| self.is(&stored)) {
            client.delete_message(name, self.sequence).await?;
        }
        Ok(())
    }

    /// A filter that matches no earlier message. A copy has none if its consumer has reused an id.
    async fn find_filter(&self, stream: &DeadLetterStream) -> Result<Option<String>, NatsError> {
        let DeadLetterStream { client, name, consumer, .. } = stream;
        let Some(consumer) = consumer else { return Ok(None) };
        if stream.has_originals {
            return Ok(Some(self.subject.clone()));
        }
        match consumer.find_author(&self.subject) {
            DeadLetterAuthor::Redrive => Ok(Some(self.subject.clone())),
            DeadLetterAuthor::Consumer { id, .. } => {
                let Some(filter) = consumer.own_copy_filter(id) else { return Ok(None) };
                let first = client.next_message(name, 1, &filter).await?;
                Ok(first.is_some_and(|first| self.is(&first)).then_some(filter))
            }
            DeadLetterAuthor::Unknown => Ok(None),
        }
    }

    fn is(&self, stored: &StoredMessage) -> bool {
        stored.sequence == self.sequence && stored.time == self.time
    }
}

pub(super) async fn delete_all(
    stream: &DeadLetterStream,
    claim: &StreamClaim,
    entries: &[StreamEntry],
) -> Result<(), BrokerError> {
    let largest = entries.iter().map(|entry| entry.bytes).max().unwrap_or_default();
    for chunk in entries.chunks(max_parallel_reads(largest) as usize) {
        claim.check().await?;
        try_join_all(chunk.iter().map(|entry| entry.delete(stream))).await?;
    }
    Ok(())
}

/// Deletes a message that can't exist, in both ways. A run that may not delete would copy a window with each attempt.
pub(super) async fn check_permissions(stream: &DeadLetterStream) -> Result<(), BrokerError> {
    let DeadLetterStream { client, name, consumer, .. } = stream;
    client.delete_message(name, 0).await?;
    if let Some(consumer) = consumer {
        client.purge(name, &consumer.own_subject("claim"), Some(2)).await?;
    }
    Ok(())
}
