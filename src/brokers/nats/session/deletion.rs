//! Deletes moved messages from the dead-letter queue.
//!
//! The server has no conditional delete, so a stream that Redrive declares again never repeats a sequence. One that is
//! restored from a backup can, and may even contain the claim. A collected message is therefore purged by its unique
//! subject, and any other is deleted only if its sequence still has the same time.

use futures::future::try_join_all;

use crate::brokers::interface::BrokerError;
use crate::brokers::nats::claim::StreamClaim;
use crate::brokers::nats::client::NatsError;
use crate::brokers::nats::dead_letters::DeadLetterStream;
use crate::brokers::nats::reader::max_parallel_reads;
use crate::replay::nats::{ConsumerName, NatsTime, StoredMessage, is_literal_subject};

pub(super) struct StreamEntry {
    pub(super) sequence: u64,
    time: NatsTime,
    bytes: u64,
    own_subject: Option<String>,
}

impl StreamEntry {
    pub(super) fn of(stored: &StoredMessage, consumer: &ConsumerName) -> Self {
        let is_unique = stored.is_collected(consumer) && is_literal_subject(&stored.subject);
        Self {
            sequence: stored.sequence,
            time: stored.time,
            bytes: (stored.headers.len() + stored.body.len()) as u64,
            own_subject: is_unique.then(|| stored.subject.clone()),
        }
    }

    pub(super) async fn delete(&self, stream: &DeadLetterStream) -> Result<(), NatsError> {
        let DeadLetterStream { client, name, .. } = stream;
        if let Some(subject) = &self.own_subject {
            client.purge(name, subject, Some(self.sequence + 1)).await?;
        } else if client.get_message(name, self.sequence).await?.is_some_and(|now| now.time == self.time) {
            client.delete_message(name, self.sequence).await?;
        }
        Ok(())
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
    client.purge(name, &consumer.own_subject("claim"), Some(2)).await?;
    Ok(())
}
