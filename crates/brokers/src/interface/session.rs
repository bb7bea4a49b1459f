//! The connections of a transfer, from their opening to their loss.
//!
//! The engine reads in portions. Each portion is a *channel*: a consumer that holds at most `prefetch` unacknowledged
//! messages, and numbers its deliveries from 1. A broker without channels emulates them by counting.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_dead_letter::message::{Message, Outgoing};
use redrive_replay::engine::{DrainedRead, Tag, TargetQueueState};
use redrive_replay::exits::QueueDepth;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, mpsc};

use super::error::BrokerError;
use super::queue::DeadLetterQueue;
use super::scan_error::ScanError;

/// The maximum size of the bodies that wait for their classification. A larger batch is admitted alone.
const UNCLASSIFIED_BYTES: u32 = 4 << 20;

/// The capacity of a channel between two tasks, in batches or signals.
const CHANNEL_CAPACITY: usize = 16;

/// When a session ends in any way, the broker requeues its unacknowledged messages and releases its lock.
pub trait TransferSession: Send + Sync {
    /// Takes the lock on the replayed queue, or keeps it, and checks that a read is still safe.
    fn lock(&self, wait: Duration) -> BoxFuture<'_, Result<(), ScanError>>;

    fn unlock(&self) -> BoxFuture<'_, ()>;

    /// The ready messages of the replayed queue, once there are at least `expected`, or after `wait`. A leased
    /// queue answers immediately with an estimate, which includes hidden messages.
    ///
    /// # Errors
    /// [`BrokerError::NotFound`] if the queue does not exist.
    fn count_ready(&self, expected: u64, wait: Duration) -> BoxFuture<'_, Result<u64, BrokerError>>;

    /// Counts any queue of the vhost, even if the user has no permission on it.
    fn count_queue<'a>(&'a self, queue: &'a str) -> BoxFuture<'a, Result<CountedQueue, BrokerError>>;

    /// Starts or cancels a consumer. Its messages arrive through [`SessionOutput::deliver`].
    fn read(&self, command: ReadCommand) -> Result<(), SessionEnded>;

    /// Publishes after all earlier messages. The result arrives as [`SessionSignal::Published`].
    fn publish(&self, tag: Tag, message: Arc<PendingPublish>) -> Result<(), SessionEnded>;

    /// Takes back the publishes that the session has held back so far. They are never sent, and get no result.
    fn withdraw(&self) -> Vec<Tag> {
        Vec::new()
    }

    /// Removes a delivery from the replayed queue; with `multiple`, also all earlier ones of its channel.
    fn acknowledge(&self, channel: u16, number: u64, multiple: bool);

    /// Returns when all earlier acknowledgements are durable or count as [unproven](Self::unproven_acks), and these
    /// channels' messages are ready again, in order. A flush with channels ends a pass, and leaves none unproven.
    fn flush(&self, requeues: Vec<Requeue>) -> BoxFuture<'_, Result<(), BrokerError>>;

    /// The flushed messages that can still return to the queue if the session ends.
    fn unproven_acks(&self) -> u64 {
        0
    }

    /// The replayed queue under this session's lock, for a scan between two passes. Drop it instead of closing it.
    fn open_queue(&self) -> BoxFuture<'_, Result<Box<dyn DeadLetterQueue>, BrokerError>>;

    fn close(&self) -> BoxFuture<'_, ()>;
}

/// A session or its driver takes no more input.
#[derive(Debug)]
pub struct SessionEnded;

#[derive(Clone, Copy, Debug)]
pub enum ReadCommand {
    /// Cancels the previous consumer, and starts one on a new channel. Each pass numbers its channels from 0.
    /// Messages of the previous channel can still be acknowledged, which must not cause a delivery on that channel.
    Consume { pass: u32, channel: u16, prefetch: u16 },
    /// Cancels the consumer. [`SessionOutput::confirm_cancellation`] follows its last delivery.
    Cancel,
}

/// The unacknowledged messages of one channel.
#[derive(Clone, Copy, Debug)]
pub struct Requeue {
    pub channel: u16,
    pub messages: u64,
}

pub enum CountedQueue {
    Counted(QueueDepth),
    Missing,
    /// Its node is down, or the statistics lack it.
    Unknown,
}

impl CountedQueue {
    /// A target that can't be counted is treated as having no consumer.
    pub fn into_target_state(self, name: &str) -> TargetQueueState {
        match self {
            Self::Counted(QueueDepth { ready, consumers, .. }) => TargetQueueState { ready, consumers },
            Self::Missing => TargetQueueState::MISSING,
            Self::Unknown => {
                tracing::warn!(
                    queue = name,
                    "the target can't be counted, and is treated as having no consumer"
                );
                TargetQueueState { ready: 0, consumers: 0 }
            }
        }
    }
}

/// A message that is kept until the result of its publish is known.
#[derive(Debug)]
pub struct PendingPublish {
    pub message: Outgoing,
    pub replay_id: String,
}

/// The broker's answer to a publish.
#[derive(Debug)]
pub enum Published {
    Confirmed(Tag),
    /// As `Confirmed`, with the id that the broker has given to the new message or to the invocation.
    #[cfg_attr(not(feature = "sqs"), allow(dead_code))]
    Sent(Tag, String),
    /// As `Confirmed`, after this number of earlier copies that consumers may have got too.
    #[cfg_attr(not(feature = "kafka"), allow(dead_code))]
    Repeated(Tag, u32),
    Unroutable(Tag),
    /// With the message, which is published again later.
    Refused(Tag, Arc<PendingPublish>),
    /// As `Refused`, but the message may have arrived.
    InDoubt(Tag, Arc<PendingPublish>),
}

/// Everything that a session reports, except deliveries.
#[derive(Debug)]
pub enum SessionSignal {
    /// The broker takes no publishes for now.
    Blocked,
    Unblocked,
    /// A call is slow, as under a quota. The session has its own time limit for it.
    StillWaiting,
    Lost,
    /// As `Lost`, because the run has held a message for longer than this.
    ConsumerTimeout(Duration),
    /// As `Lost`, because the broker refuses publishes until an administrator permits them.
    Refused(BrokerError),
    /// As `Lost`, for a reason that does not pass.
    Failed(String),
    /// As `Failed`, and the pending flush is known to have removed no message.
    FlushRefused(String),
    Published(Vec<Published>),
}

impl From<ScanError> for SessionSignal {
    fn from(error: ScanError) -> Self {
        match error {
            ScanError::Broker(error) if error.is_transient() => Self::Lost,
            ScanError::Broker(error) if error.can_pass() => Self::Refused(error),
            lasting => Self::Failed(lasting.to_string()),
        }
    }
}

/// The output of a consumer.
#[derive(Debug)]
pub enum Delivered {
    /// Messages in their order, with the memory that is reserved for them.
    Messages(Vec<(Tag, Message)>, OwnedSemaphorePermit),
    /// The consumer is cancelled, and all its deliveries precede this.
    Cancelled,
    /// A leased queue has no more messages for this pass. All its deliveries so far precede this.
    Drained(DrainedRead),
}

/// The receiving ends of all sessions of a run. Each item comes with the number of its session.
pub struct SessionInbox {
    pub deliveries: mpsc::Receiver<(u32, Delivered)>,
    pub signals: mpsc::Receiver<(u32, SessionSignal)>,
}

/// Where one session reports. Its methods wait while the driver is behind.
#[derive(Clone)]
pub struct SessionOutput {
    pub number: u32,
    deliveries: mpsc::Sender<(u32, Delivered)>,
    signals: mpsc::Sender<(u32, SessionSignal)>,
    /// A permit for each of [`UNCLASSIFIED_BYTES`].
    memory: Arc<Semaphore>,
}

impl SessionOutput {
    /// The output from which each session gets its own by [`Self::next`].
    pub fn with_inbox() -> (Self, SessionInbox) {
        let (deliveries, delivered) = mpsc::channel(CHANNEL_CAPACITY);
        let (signals, signalled) = mpsc::channel(CHANNEL_CAPACITY);
        let memory = Arc::new(Semaphore::new(UNCLASSIFIED_BYTES as usize));
        (
            Self { number: 0, deliveries, signals, memory },
            SessionInbox { deliveries: delivered, signals: signalled },
        )
    }

    /// The output of the next session. The first has the number 1.
    pub fn for_next_session(&mut self) -> Self {
        self.number += 1;
        self.clone()
    }

    pub async fn deliver(&self, messages: Vec<(Tag, Message)>) -> Result<(), SessionEnded> {
        let bytes: usize = messages.iter().map(|(_, message)| message.body.len()).sum();
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX).min(UNCLASSIFIED_BYTES);
        let memory = self.memory.clone().acquire_many_owned(bytes).await.map_err(|_| SessionEnded)?;
        self.deliveries
            .send((self.number, Delivered::Messages(messages, memory)))
            .await
            .map_err(|_| SessionEnded)
    }

    pub async fn confirm_cancellation(&self) -> Result<(), SessionEnded> {
        self.deliveries.send((self.number, Delivered::Cancelled)).await.map_err(|_| SessionEnded)
    }

    #[cfg_attr(not(feature = "sqs"), allow(dead_code))]
    pub(crate) async fn report_drained(&self, read: DrainedRead) -> Result<(), SessionEnded> {
        self.deliveries.send((self.number, Delivered::Drained(read))).await.map_err(|_| SessionEnded)
    }

    pub async fn signal(&self, signal: SessionSignal) -> Result<(), SessionEnded> {
        self.signals.send((self.number, signal)).await.map_err(|_| SessionEnded)
    }
}
