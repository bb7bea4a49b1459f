//! What the tasks of a session send to the classifier and to the driver.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Duration;

use lapin::BasicProperties;
use lapin::message::Delivery;
use lapin::types::ShortString;
use tokio::sync::OwnedSemaphorePermit;

use super::confirms::REPLAY_ID;
use crate::brokers::interface::BrokerError;
use crate::brokers::rabbitmq::convert;
use crate::brokers::rabbitmq::convert::TooLong;
use crate::replay::engine::Tag;
use crate::replay::message::{HeaderValue, Outgoing};
use crate::replay::run::RunFence;

/// How long a busy task waits for more messages before it wakes the next task. With one wake-up for each message the
/// threads would spend more time on switching than on work.
pub(super) const BATCH_DELAY: Duration = Duration::from_millis(1);

/// What the connections report, except deliveries.
#[derive(Debug)]
pub(super) enum SessionSignal {
    Blocked,
    Unblocked,
    Lost,
    /// As `Lost`, because the broker refuses publishes until an administrator permits them.
    Refused(BrokerError),
    /// As `Lost`, with a permanent cause.
    Failed(String),
    Published(Vec<Published>),
}

/// The output of the reading task.
#[derive(Debug)]
pub(super) enum ReaderOutput {
    /// Deliveries of one consumer, in their order.
    Messages(Vec<(Tag, Delivery)>),
    /// The consumer is cancelled, and all its deliveries precede this signal.
    Cancelled,
}

/// The reader's output, with the memory that is reserved for it.
#[derive(Debug)]
pub(super) struct ClassifierInput {
    pub(super) session: u32,
    pub(super) fence: RunFence,
    pub(super) output: ReaderOutput,
    pub(super) memory: OwnedSemaphorePermit,
}

/// A message as it is published, kept until its result is known.
#[derive(Debug)]
pub(super) struct OutgoingPublish {
    pub(super) exchange: ShortString,
    pub(super) routing_key: ShortString,
    pub(super) properties: BasicProperties,
    pub(super) body: Vec<u8>,
    pub(super) id: String,
    /// The copy for the queue of originals, which must be confirmed first.
    pub(super) original: Option<Arc<OutgoingPublish>>,
    /// Whether this is such a copy. A discard publishes nothing else.
    pub(super) is_original: bool,
    /// Set on a confirmed original, so that another attempt does not duplicate it.
    pub(super) is_kept: AtomicBool,
}

impl OutgoingPublish {
    /// Converts a message to lapin's types.
    ///
    /// # Errors
    /// [`TooLong`] if a short string exceeds 255 bytes, or the message has no replay id to match a return by.
    pub(super) fn pack(message: Outgoing) -> Result<Self, TooLong> {
        let id =
            message.properties.header(REPLAY_ID).and_then(HeaderValue::as_text).ok_or(TooLong)?.to_owned();
        Ok(Self {
            exchange: convert::short(message.exchange)?,
            routing_key: convert::short(message.routing_key)?,
            properties: convert::to_properties(message.properties)?,
            body: message.body,
            id,
            original: None,
            is_original: false,
            is_kept: AtomicBool::new(false),
        })
    }
}

/// The broker's answer to a publish.
#[derive(Debug)]
pub(super) enum Published {
    Confirmed(Tag),
    Unroutable(Tag),
    /// With the message, to be published again.
    Refused(Tag, Arc<OutgoingPublish>),
}
