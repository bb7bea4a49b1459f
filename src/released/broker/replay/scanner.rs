//! Reads a queue without changing it.

use redrive_replay::message::Message;
use redrive_replay::released::selection::SelectionCounter;
use redrive_topology::read_safety::ReaderOptions;
use tokio_util::sync::CancellationToken;

use crate::brokers::interface::{BrokerError, DeadLetterQueue, OpenOptions, ScanError};
pub use crate::brokers::interface::{LockPolicy, MessageVisitor};
use crate::brokers::rabbitmq::Management;
use crate::brokers::rabbitmq::replay::ReplayedQueue;
pub use crate::brokers::rabbitmq::replay::scanner::{CONSUMER_TIMEOUT, Scanner};

impl Scanner {
    /// Connects, and takes the lock. The broker shows the connection as `name`.
    ///
    /// # Errors
    /// [`BrokerError::InUse`] if another reader has the lock, and connection errors.
    #[deprecated = "it ignores the reader's options"]
    pub async fn open(from: &ReplayedQueue, name: &str, policy: LockPolicy) -> Result<Self, BrokerError> {
        let options = OpenOptions { lock_policy: policy, ..OpenOptions::new(name, ReaderOptions::default()) };
        Self::connect(from, &Management::new(&from.endpoint, from.guard.clone())?, options).await
    }

    /// The largest frame that the broker accepts.
    #[must_use]
    pub fn frame_max(&self) -> u32 {
        self.max_header_size()
    }

    /// The size of all bodies in the queue, if the broker keeps statistics.
    ///
    /// # Errors
    /// Connection errors.
    pub async fn bytes(&self) -> Result<Option<i64>, BrokerError> {
        self.size().await
    }

    /// Passes at most `limit` messages to the visitor, and returns it when all messages are requeued. To cancel the
    /// scan use `stop`: dropping the future can reorder the queue.
    ///
    /// # Errors
    /// [`ScanError`].
    #[deprecated = "its result does not show whether the scan was complete"]
    pub async fn scan<V: MessageVisitor>(
        &self,
        limit: u64,
        stop: &CancellationToken,
        visitor: V,
    ) -> Result<V, ScanError> {
        Ok(<dyn DeadLetterQueue>::scan(self, limit, stop, visitor).await?.visitor)
    }

    /// Releases the lock, and closes the connection.
    pub async fn close(self) {
        DeadLetterQueue::close(Box::new(self)).await;
    }
}

impl MessageVisitor for SelectionCounter {
    fn visit(&mut self, message: Message) {
        self.add(message);
    }
}
