//! What a broker with free reads provides for a transfer.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_dead_letter::message::Message;
use redrive_replay::engine::Tag;

use crate::interface::{BrokerError, CountedQueue, DeadLetterQueue, PendingPublish, ScanError};

/// A claim that is not renewed for this long has expired.
pub(crate) const CLAIM_LEASE: Duration = Duration::from_secs(12);
pub(super) const RENEWAL_INTERVAL: Duration = Duration::from_secs(2);

/// How often a session asks again for a claim, or for new messages.
pub(crate) const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// The maximum number of messages in one read, or in one batch of publishes.
pub(super) const BATCH_MESSAGES: usize = 256;

pub(crate) type LogBatch<E> = Vec<(E, Message)>;

/// An error ends the session, and the message counts as a possible duplicate.
pub(crate) type PendingAnswer = BoxFuture<'static, Result<LogAnswer, ScanError>>;

#[derive(Debug)]
pub(crate) enum LogAnswer {
    Stored,
    /// As `Stored`, after this number of earlier copies that consumers may have skipped.
    #[cfg(feature = "kafka")]
    Repeated(u32),
    /// See [`DeadLetterLog::withdraw`].
    #[cfg(feature = "kafka")]
    Withdrawn,
    /// Another attempt would get the same answer, so the message stays a dead letter.
    Rejected(String),
    /// The message is not stored, and is published again later.
    #[cfg(feature = "nats")]
    Deferred(Arc<PendingPublish>),
}

/// The dead letters and the target of one session. A read hides nothing, so the log remembers what it has delivered.
pub(crate) trait DeadLetterLog: Send + Sync + 'static {
    /// The right to settle messages, which one replay has at a time.
    type Claim: Send + Sync;
    /// Identifies a message in order to settle it.
    type Entry: Send + Sync;
    /// The state between the reads of one consumer.
    type Reader: Default + Send;
    /// What a publish must know about the target, because the broker confirms it without checking that.
    type Target: Send + Sync;

    /// Waits for `wait` if another replay is running, and for [`CLAIM_LEASE`] if it was killed.
    fn take_claim(&self, wait: Duration) -> BoxFuture<'_, Result<Self::Claim, ScanError>>;

    fn renew_claim(claim: &Self::Claim) -> BoxFuture<'_, Result<(), ScanError>>;

    fn release_claim(claim: &Self::Claim) -> BoxFuture<'_, Result<(), ScanError>>;

    /// Delivers at most `limit` further messages, and waits if there are none. A cancelled call delivers nothing.
    fn deliver<'a>(
        &'a self,
        claim: &'a Self::Claim,
        reader: &'a mut Self::Reader,
        limit: usize,
    ) -> BoxFuture<'a, Result<LogBatch<Self::Entry>, ScanError>>;

    /// Makes the unsettled messages ready again.
    fn forget_deliveries(&self);

    /// The messages that are neither settled nor delivered.
    fn count_ready<'a>(&'a self, claim: Option<&'a Self::Claim>) -> BoxFuture<'a, Result<u64, BrokerError>>;

    /// Returns when the messages are durably no dead letters any more.
    fn settle<'a>(
        &'a self,
        claim: &'a Self::Claim,
        entries: Vec<Self::Entry>,
    ) -> BoxFuture<'a, Result<(), ScanError>>;

    /// Precedes each batch of publishes.
    fn read_target(&self) -> BoxFuture<'_, Result<Self::Target, BrokerError>>;

    /// Sends a message after those of earlier calls.
    fn start_publish<'a>(
        &'a self,
        target: &'a Self::Target,
        tag: Tag,
        pending: Arc<PendingPublish>,
    ) -> BoxFuture<'a, Result<PendingAnswer, BrokerError>>;

    /// Takes back the messages that are not sent yet.
    fn withdraw(&self) -> Vec<Tag> {
        Vec::new()
    }

    fn count_queue<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>>;

    fn open_queue(&self) -> BoxFuture<'_, Result<Box<dyn DeadLetterQueue>, BrokerError>>;
}
