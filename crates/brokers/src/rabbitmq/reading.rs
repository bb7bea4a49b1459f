//! A connection that consumes in bounded memory, whatever the prefetch and the size of the messages.

use std::ops::Deref;
use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::task::{Context, Poll, Waker};

use futures::{Stream, StreamExt};
use lapin::message::Delivery;
use lapin::options::BasicConsumeOptions;
use lapin::types::{FieldTable, ShortString};
use lapin::uri::AMQPQueryString;
use lapin::{Channel, Connection, Consumer};
use redrive_dead_letter::message::Message;

use super::backpressure::Backpressure;
use super::frame_margin::BrokerFrameMax;
use super::{Endpoint, amqp};
use crate::address_guard::AddressGuard;
use crate::interface::BrokerError;

/// Distinguishes Redrive's consumers from those of applications.
pub(super) const CONSUMER_TAG_PREFIX: &str = "redrive.";

/// Channels reserved for passive declarations and the lock.
const OTHER_CHANNELS: u16 = 4;

/// A connection with one consumer at a time. It must not publish bodies (see `frame_margin`).
pub struct ReadingConnection {
    connection: Arc<Connection>,
    frame_max: BrokerFrameMax,
    backpressure: Backpressure,
}

impl ReadingConnection {
    /// Connects to a vhost.
    ///
    /// # Errors
    /// As [`amqp::connect`].
    pub async fn open(
        endpoint: &Endpoint,
        guard: &AddressGuard,
        vhost: &str,
        name: &str,
    ) -> Result<Self, BrokerError> {
        Self::open_with(endpoint, guard, vhost, name, AMQPQueryString::default()).await
    }

    /// A connection that reports the broker's limits, and saves the 10 MiB of buffers that deliveries would need.
    pub(crate) async fn for_checks(
        endpoint: &Endpoint,
        guard: &AddressGuard,
        vhost: &str,
        name: &str,
    ) -> Result<Self, BrokerError> {
        let query = AMQPQueryString { frame_max: Some(amqp::SMALL_FRAME), ..AMQPQueryString::default() };
        Self::open_with(endpoint, guard, vhost, name, query).await
    }

    async fn open_with(
        endpoint: &Endpoint,
        guard: &AddressGuard,
        vhost: &str,
        name: &str,
        query: AMQPQueryString,
    ) -> Result<Self, BrokerError> {
        let backpressure = Backpressure::default();
        let frame_max = BrokerFrameMax::default();
        let reading = Some((backpressure.clone(), frame_max.clone()));
        let connection = amqp::connect_with(endpoint, guard, vhost, name, query, reading).await?;
        Ok(Self { connection: Arc::new(connection), frame_max, backpressure })
    }

    /// The largest frame that the broker accepts.
    pub fn frame_max(&self) -> u32 {
        self.frame_max.get().copied().unwrap_or_else(|| self.configuration().frame_max())
    }

    /// How many channels may hold messages, by the broker's `channel_max`.
    pub(crate) fn consumer_channels(&self) -> u16 {
        self.configuration().channel_max().saturating_sub(OTHER_CHANNELS).max(1)
    }

    /// Consumes on a channel of this connection, with manual acknowledgements. An empty tag is generated.
    pub(super) async fn consume(
        &self,
        channel: &Channel,
        queue: ShortString,
        tag: ShortString,
        arguments: FieldTable,
    ) -> lapin::Result<Deliveries> {
        static NEXT_CONSUMER: AtomicU64 = AtomicU64::new(0);
        let tag = match tag.as_str() {
            "" => {
                format!("{CONSUMER_TAG_PREFIX}read.{}", NEXT_CONSUMER.fetch_add(1, Ordering::Relaxed)).into()
            }
            _ => tag,
        };
        let mut deliveries = Deliveries { consumer: None, backpressure: self.backpressure.clone() };
        self.backpressure.allow_more(Waker::noop());
        deliveries.consumer =
            Some(channel.basic_consume(queue, tag, BasicConsumeOptions::default(), arguments).await?);
        Ok(deliveries)
    }
}

/// lapin keeps a connection open while a consumer has a delegate, as dropped [`Deliveries`] do. A dropped read would
/// then hold its messages and its lock until the process ends.
impl Drop for ReadingConnection {
    fn drop(&mut self) {
        if self.connection.status().connected()
            && let Ok(runtime) = tokio::runtime::Handle::try_current()
        {
            let connection = self.connection.clone();
            runtime.spawn(async move { amqp::close(&connection).await });
        }
    }
}

impl Deref for ReadingConnection {
    type Target = Connection;

    fn deref(&self) -> &Connection {
        &self.connection
    }
}

/// The deliveries of a consumer. Keep polling it while waiting for any reply on its connection: the reply may be queued
/// behind deliveries.
pub(super) struct Deliveries {
    /// `None` once the consumer has ended.
    consumer: Option<Consumer>,
    backpressure: Backpressure,
}

impl Deliveries {
    /// The consumer tag; `None` once the consumer has ended.
    pub(super) fn tag(&self) -> Option<ShortString> {
        self.consumer.as_ref().map(Consumer::tag)
    }
}

impl Stream for Deliveries {
    type Item = lapin::Result<Delivery>;

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        let Some(consumer) = &mut self.consumer else { return Poll::Ready(None) };
        let next = consumer.poll_next_unpin(context);
        match next {
            Poll::Pending => self.backpressure.allow_more(context.waker()),
            Poll::Ready(Some(Ok(_))) => {}
            Poll::Ready(Some(Err(_)) | None) => {
                self.consumer = None;
                self.backpressure.lift();
            }
        }
        next
    }
}

impl Drop for Deliveries {
    fn drop(&mut self) {
        // Drops deliveries in flight, which lapin would buffer until the broker confirms the cancellation.
        if let Some(consumer) = &self.consumer {
            consumer.set_delegate(|_| async {});
        }
        self.backpressure.lift();
    }
}

/// Receives the messages of a read. A slow sink slows down the read.
pub trait MessageSink {
    /// Takes the next message.
    fn take(&mut self, message: Message) -> impl Future<Output = ()>;
}

impl<F: FnMut(Message)> MessageSink for F {
    async fn take(&mut self, message: Message) {
        self(message);
    }
}

/// Waits for a response, and drops the deliveries that arrive before it. They remain unacknowledged.
pub(super) async fn skipping<T>(
    deliveries: &mut (impl Stream + Unpin),
    answer: impl Future<Output = T>,
) -> T {
    let skip = async {
        while deliveries.next().await.is_some() {}
        std::future::pending().await
    };
    tokio::select! {
        answer = answer => answer,
        never = skip => never,
    }
}
