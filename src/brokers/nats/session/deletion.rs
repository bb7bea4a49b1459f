//! Deletes moved messages from the dead-letter queue.
//!
//! The server has no conditional delete, so a stream that Redrive declares again never repeats a sequence. One that is
//! restored from a backup can. The check of the claim finds that, and a collected message is purged by its unique subject.

use futures::future::try_join_all;

use crate::brokers::interface::BrokerError;
use crate::brokers::nats::claim::StreamClaim;
use crate::brokers::nats::client::NatsError;
use crate::brokers::nats::dead_letters::DeadLetterStream;
use crate::replay::nats::{ConsumerName, StoredMessage, is_literal_subject};

/// The deletions that follow one check of the claim.
const PARALLEL_DELETIONS: usize = 128;

pub(super) struct StreamEntry {
    pub(super) sequence: u64,
    own_subject: Option<String>,
}

impl StreamEntry {
    pub(super) fn of(stored: &StoredMessage, consumer: &ConsumerName) -> Self {
        let is_unique = stored.is_collected(consumer) && is_literal_subject(&stored.subject);
        Self { sequence: stored.sequence, own_subject: is_unique.then(|| stored.subject.clone()) }
    }

    pub(super) async fn delete(&self, stream: &DeadLetterStream) -> Result<(), NatsError> {
        let DeadLetterStream { client, name, .. } = stream;
        match &self.own_subject {
            Some(subject) => client.purge(name, subject, Some(self.sequence + 1)).await.map(drop),
            None => client.delete_message(name, self.sequence).await.map(drop),
        }
    }
}

pub(super) async fn delete_all(
    stream: &DeadLetterStream,
    claim: &StreamClaim,
    entries: &[StreamEntry],
) -> Result<(), BrokerError> {
    for chunk in entries.chunks(PARALLEL_DELETIONS) {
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
