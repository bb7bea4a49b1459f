//! Reads a stream from its beginning to its current end. AMQP has no marker for the end.

use std::time::Duration;

use futures::StreamExt as _;
use lapin::Channel;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicQosOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::amqp::{self, declare_passively};
use super::convert;
use super::http::REQUEST_TIMEOUT;
use super::reading::{Deliveries, MessageSink, ReadingConnection, skipping};

/// The maximum number of unacknowledged messages.
const PREFETCH: u16 = 500;

/// The time without a delivery after which the reader checks whether the stream has ended.
const SILENCE: Duration = Duration::from_secs(2);

/// How long a delivery may still arrive after the reply to that check.
const AFTERWARDS: Duration = Duration::from_millis(500);

/// Why a stream can't be read.
#[derive(Debug, thiserror::Error)]
pub(super) enum StreamReadError {
    #[error("{0:?} is not a valid queue name")]
    InvalidName(String),
    #[error("the stream {0:?} can't be read: {1}")]
    Channel(String, #[source] lapin::Error),
    #[error("the stream {0:?} ended the read")]
    Ended(String),
    #[error("the stream {0:?} ended the read: {1}")]
    Closed(String, #[source] lapin::Error),
    #[error("the broker does not answer within {REQUEST_TIMEOUT:?}")]
    Timeout,
}

/// Passes up to `most` messages of a stream to `sink`, oldest first. With a `filter` the broker skips messages that
/// can't match, but may deliver some that don't.
pub(super) async fn read(
    connection: &ReadingConnection,
    stream: &str,
    filter: Option<String>,
    most: u64,
    stop: &CancellationToken,
    sink: &mut impl MessageSink,
) -> Result<(), StreamReadError> {
    let unread = |error| StreamReadError::Channel(stream.to_owned(), error);
    let name = ShortString::try_new(stream).map_err(|_| StreamReadError::InvalidName(stream.to_owned()))?;
    let channel = amqp::open_channel(connection).await.map_err(unread)?;
    let mut consumer = consume(connection, &channel, name.clone(), filter).await.map_err(unread)?;
    for _ in (0..most).take_while(|_| !stop.is_cancelled()) {
        let Some(delivery) = next(&channel, &name, &mut consumer).await? else { break };
        let delivery = delivery.map_err(unread)?;
        let tag = delivery.delivery_tag;
        sink.take(convert::message(delivery)).await;
        // On a stream an acknowledgement removes nothing, and only grants credit.
        channel.basic_ack(tag, BasicAckOptions::default()).await.map_err(unread)?;
    }
    skipping(&mut consumer, channel.close(200, "OK".into())).await.map_err(unread)
}

async fn consume(
    connection: &ReadingConnection,
    channel: &Channel,
    name: ShortString,
    filter: Option<String>,
) -> lapin::Result<Deliveries> {
    channel.basic_qos(PREFETCH, BasicQosOptions::default()).await?;
    let mut arguments = FieldTable::default();
    arguments.insert("x-stream-offset".into(), AMQPValue::LongString("first".into()));
    if let Some(filter) = filter {
        arguments.insert("x-stream-filter".into(), AMQPValue::LongString(filter.into()));
    }
    connection.consume(channel, name, "".into(), arguments).await
}

/// The next message; `None` at the end. A busy broker delivers nothing either, but then also delays its reply to a
/// passive declaration: the channel's process reads the stream (`rabbit_stream_queue`).
async fn next(
    channel: &Channel,
    stream: &ShortString,
    consumer: &mut Deliveries,
) -> Result<Option<lapin::Result<Delivery>>, StreamReadError> {
    let ended = || StreamReadError::Ended(stream.to_string());
    let end = async {
        sleep(SILENCE).await;
        let answer = timeout(REQUEST_TIMEOUT, declare_passively(channel, stream.clone())).await;
        let answer = answer.map_err(|_| StreamReadError::Timeout)?;
        answer.map_err(|error| StreamReadError::Closed(stream.to_string(), error))?;
        sleep(AFTERWARDS).await;
        Ok(None)
    };
    tokio::select! {
        biased;
        next = consumer.next() => next.ok_or_else(ended).map(Some),
        end = end => end,
    }
}
