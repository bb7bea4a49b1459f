//! The queues of a broker whose reads are leases.

use std::path::Path;

use futures::future::BoxFuture;
use redrive_dead_letter::sqs::format::queue_settings::QueueSettings;
use redrive_topology::finding::Finding;

use super::error::BrokerError;

pub trait LeasedQueues: Send + Sync {
    /// The mistakes in the settings with which the broker dead-letters from or to these queues, each with its queue.
    /// Without names, it checks all queues.
    fn check_queues<'a>(
        &'a self,
        names: &'a [String],
    ) -> BoxFuture<'a, Result<Vec<(String, Finding)>, BrokerError>>;

    /// The settings and counts of a queue with leased reads. `None` if there is no such queue.
    fn queue_settings<'a>(
        &'a self,
        queue: &'a str,
    ) -> BoxFuture<'a, Result<Option<QueueSettings>, BrokerError>>;

    /// The queues whose redrive policy names this queue.
    fn dead_letter_sources<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<Vec<String>, BrokerError>>;

    /// Announces that a transfer from the same queue follows the next read without a wait. A broker with leased reads
    /// may then keep the messages hidden, with copies in `directory`, until [`Self::release_kept_read`].
    fn keep_next_read(&self, directory: &Path);

    fn release_kept_read(&self) -> BoxFuture<'_, ()>;
}
