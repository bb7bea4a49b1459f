//! Reads a queue and requeues everything: order, bodies and depth are the same afterwards. `scanner` adds the lock and
//! the safety checks.
//!
//! It consumes without acknowledging, a portion at a time, each with its own consumer and channel. The consumer is
//! cancelled when its portion has arrived. At the end the channels are closed in their [`requeue_order`], each after
//! the broker has requeued the messages of the previous one.
//!
//! `basic.nack` would not keep the order: 4.0.5 puts messages before or behind all others, depending on how many nacks
//! are pending, and 4.3.6 mixes the messages of several consumers once more than a few thousand are pending.
//!
//! Nothing is ever acknowledged. If an error ends the read, closing the connection requeues the held messages.

use std::time::Duration;

use futures::StreamExt;
use lapin::Channel;
use lapin::message::Delivery;
use lapin::options::{BasicCancelOptions, BasicNackOptions, BasicQosOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use redrive_replay::inspection::coverage::ReadCounts;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;

use super::super::http::REQUEST_TIMEOUT;
use super::super::reading::Deliveries;
use super::super::{Endpoint, MessageSink, ReadingConnection, amqp};
use crate::interface::{BrokerError, ScanError};
use crate::rabbitmq::convert;

/// The number of messages in the first portion. Later portions depend on the size of the bodies.
const FIRST_PORTION: u64 = 10;

/// The maximum number of messages in a portion, unless the read would run out of channels.
const MAX_PORTION: u64 = 10_000;

/// The maximum number of channels for one read.
const MAX_CHANNELS: u16 = 1_000;

/// The target size of a portion's bodies in bytes, estimated from the average so far.
const PORTION_BYTES: u64 = 16 << 20;

/// The time without a delivery after which the read checks whether messages are left.
const IDLE_CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// The longest time without a delivery while messages are ready.
const STALL_TIMEOUT: Duration = Duration::from_secs(30);

/// How long requeued messages may take until they are counted as ready.
const REQUEUE_TIMEOUT: Duration = Duration::from_secs(10);

/// The prefetch for messages that arrive while the rest of a queue with priorities is read.
const OVERTAKING_ROOM: u64 = 1_000;

/// How long deliveries may be in transit after the queue has counted no ready messages.
const TRANSIT_TIME: Duration = Duration::from_millis(200);

/// What to read.
#[derive(Clone, Copy)]
pub struct QueueRead<'a> {
    /// A connection into the vhost that nothing else uses for publishing.
    pub connection: &'a ReadingConnection,
    /// The endpoint of that connection.
    pub endpoint: &'a Endpoint,
    /// The vhost.
    pub vhost: &'a str,
    /// The queue.
    pub queue: &'a str,
    /// The maximum number of messages to read.
    pub limit: u64,
    /// The consumer timeout to request, if the broker supports that.
    pub consumer_timeout: Option<Duration>,
    /// Whether requeued messages line up behind earlier requeued ones, as in a quorum queue. A classic queue restores
    /// their positions.
    pub appends_requeued: bool,
    /// Ends the read at the first point at which requeuing keeps the queue's order.
    pub stop: &'a CancellationToken,
}

/// The order in which to close channels, given in the order of their deliveries.
///
/// A classic queue searches each position from its head (`rabbit_variable_queue:requeue_merge/5`). It finds them
/// immediately if the last messages are requeued first, and otherwise takes quadratic time.
pub(super) fn requeue_order<T>(mut channels: Vec<T>, appends_requeued: bool) -> Vec<T> {
    if !appends_requeued {
        channels.reverse();
    }
    channels
}

/// A channel and its unacknowledged messages.
struct HeldChannel {
    channel: Channel,
    messages: u64,
    bytes: u64,
    /// Whether its last message had been requeued before.
    ends_with_requeued: bool,
    has_priorities: bool,
}

impl HeldChannel {
    async fn hold(&mut self, delivery: Delivery, sink: &mut impl MessageSink) {
        self.messages += 1;
        self.bytes += delivery.data.len() as u64;
        self.ends_with_requeued = delivery.redelivered;
        self.has_priorities |= delivery.properties.priority().is_some();
        sink.take(convert::message(delivery)).await;
    }
}

impl QueueRead<'_> {
    /// Passes each message to `sink`, in the queue's order, and requeues them all. It reads as many as were ready at
    /// the start, at most `limit`, or fewer if another consumer took some. If messages have priorities, it reads those
    /// that arrive meanwhile too. `max_length` is set if the queue drops its oldest messages when it is full.
    ///
    /// # Errors
    /// [`ScanError`]; `sink` may have seen a part of the messages by then.
    pub async fn run_counted(
        &self,
        max_length: Option<u32>,
        sink: &mut impl MessageSink,
    ) -> Result<ReadCounts, ScanError> {
        let before = self.ready().await?;
        let wanted = u64::from(before).min(self.limit);
        let mut held = Vec::new();
        let read = self.read(wanted, &mut held, sink).await;
        let count = held.iter().map(|held| held.messages).sum();
        let is_at_limit = read.is_ok() && count >= self.limit;
        let ready_at_limit = if is_at_limit { self.ready().await } else { Ok(0) };
        let mut counting = None;
        let requeued = self.requeue(held, max_length, &mut counting).await;
        if let Err(ScanError::Broker(BrokerError::Unreadable { action })) = read {
            return Err(BrokerError::Unreadable {
                action: format!("{action} after its first {count} messages"),
            }
            .into());
        }
        read?;
        let pushed_out = requeued?;
        let counts = ReadCounts {
            ready_at_start: before.into(),
            read: count,
            ready_at_limit: ready_at_limit?.into(),
            ..ReadCounts::default()
        };
        let expected = counts.ready_at_start - counts.expired_or_taken();
        let ready = self.wait_until_ready(u32::try_from(expected).unwrap_or(before), &mut counting).await?;
        amqp::close_channel(counting).await;
        if self.stop.is_cancelled() {
            return Err(ScanError::Cancelled);
        }
        Ok(ReadCounts {
            missing_after_requeue: expected.saturating_sub(ready.into()).max(pushed_out),
            ..counts
        })
    }

    /// Takes at most `limit` messages in one portion, and requeues them immediately. With `nacks`, the requeue does not
    /// count as a failed delivery. Returns the number of messages that were ready.
    pub(super) async fn peek(&self, nacks: bool, sink: &mut impl MessageSink) -> Result<u64, ScanError> {
        let ready = u64::from(self.ready().await?);
        if ready.min(self.limit) == 0 {
            return Ok(ready);
        }
        // Messages can expire after the count.
        let emptied = async {
            while self.ready().await? > 0 {
                tokio::time::sleep(TRANSIT_TIME).await;
            }
            tokio::time::sleep(TRANSIT_TIME).await;
            Ok(())
        };
        let mut held = Vec::new();
        let HeldChannel { channel, messages, .. } =
            self.portion(&mut held, ready.min(self.limit), emptied, sink).await?;
        if nacks && *messages > 0 {
            // The delivery tags of a new channel count from 1.
            let all = BasicNackOptions { multiple: true, requeue: true };
            self.with_timeout(channel.basic_nack(*messages, all)).await?;
        }
        self.with_timeout(channel.close(200, "OK".into())).await?;
        Ok(ready)
    }

    async fn read(
        &self,
        wanted: u64,
        held: &mut Vec<HeldChannel>,
        sink: &mut impl MessageSink,
    ) -> Result<(), ScanError> {
        let mut read = 0;
        let mut bytes = 0;
        let mut portion = FIRST_PORTION;
        // Each portion takes a channel, so a minimum size keeps huge bodies from exhausting the channels. One channel
        // is reserved for overtaken messages.
        let least = wanted
            .div_ceil(MAX_CHANNELS.min(self.connection.consumer_channels()).saturating_sub(1).max(1).into());
        while read < wanted {
            let most = portion.max(least).min(wanted - read).min(u16::MAX.into());
            let last = self.portion(held, most, std::future::pending(), sink).await?;
            read += last.messages;
            bytes += last.bytes;
            // Unread messages that an earlier reader has requeued would end up in front of those that were read.
            let keeps_order = !(self.appends_requeued && last.ends_with_requeued);
            // A short portion means that another client took the rest.
            if last.messages < most || (self.stop.is_cancelled() && keeps_order) {
                return Ok(());
            }
            portion = (PORTION_BYTES / (bytes / read).max(1)).min(MAX_PORTION);
        }
        if held.iter().any(|held| held.has_priorities) {
            self.read_overtaken(read, held, sink).await
        } else {
            Ok(())
        }
    }

    /// New messages with a higher priority take the place of older ones, so only an empty queue proves that all were read.
    async fn read_overtaken(
        &self,
        mut read: u64,
        held: &mut Vec<HeldChannel>,
        sink: &mut impl MessageSink,
    ) -> Result<(), ScanError> {
        while read < self.limit
            && !self.stop.is_cancelled()
            && let ready @ 1.. = self.ready().await?
        {
            let most = (u64::from(ready) + OVERTAKING_ROOM).min(self.limit - read).min(u16::MAX.into());
            let mut was_empty = false;
            let emptied = async {
                while self.ready().await? > 0 {
                    tokio::time::sleep(TRANSIT_TIME).await;
                }
                was_empty = true;
                tokio::time::sleep(TRANSIT_TIME).await;
                Ok(())
            };
            read += self.portion(held, most, emptied, sink).await?.messages;
            if was_empty {
                break;
            }
        }
        Ok(())
    }

    /// Reads on a new channel until it has `most` messages, which is also the prefetch, or `until` completes.
    async fn portion<'h>(
        &self,
        held: &'h mut Vec<HeldChannel>,
        most: u64,
        until: impl Future<Output = Result<(), ScanError>>,
        sink: &mut impl MessageSink,
    ) -> Result<&'h HeldChannel, ScanError> {
        let channel = self.with_timeout(amqp::open_channel(self.connection)).await?;
        let held = held.push_mut(HeldChannel {
            channel,
            messages: 0,
            bytes: 0,
            ends_with_requeued: false,
            has_priorities: false,
        });
        let mut until = Box::pin(until);
        let channel = &held.channel.clone();
        let prefetch = u16::try_from(most).unwrap_or(u16::MAX);
        let mut consumer = self.consume(channel, prefetch).await?;
        for _ in 0..prefetch {
            let next = tokio::select! {
                biased;
                next = self.next(&mut consumer) => next?,
                ended = &mut until => ended.map(|()| None)?,
            };
            match next {
                Some(delivery) => held.hold(delivery, sink).await,
                None => break,
            }
        }
        let tag = consumer.tag().ok_or_else(|| self.ended())?;
        let cancel = channel.basic_cancel(tag, BasicCancelOptions::default());
        // Deliveries that arrived between the last count and the cancellation.
        let rest = async {
            while let Some(delivery) = consumer.next().await {
                held.hold(delivery.map_err(|error| self.scan_error(error))?, sink).await;
            }
            Ok(())
        };
        futures::try_join!(self.with_timeout(cancel), rest)?;
        Ok(held)
    }

    async fn consume(&self, channel: &Channel, prefetch: u16) -> Result<Deliveries, ScanError> {
        self.with_timeout(channel.basic_qos(prefetch, BasicQosOptions::default())).await?;
        let mut arguments = FieldTable::default();
        if let Some(time) = self.consumer_timeout {
            let millis = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
            arguments.insert("x-consumer-timeout".into(), AMQPValue::LongLongInt(millis));
        }
        // With an empty tag each consumer gets a generated one.
        let tag = ShortString::default();
        let queue = ShortString::try_new(self.queue).map_err(|_| self.ended())?;
        let consume = self.connection.consume(channel, queue, tag, arguments);
        self.with_timeout(consume).await
    }

    /// The next message; `None` once the queue has no ready messages.
    async fn next(&self, consumer: &mut Deliveries) -> Result<Option<Delivery>, ScanError> {
        tokio::select! {
            biased;
            next = consumer.next() => next.ok_or_else(|| self.ended())?.map(Some).map_err(|error| self.scan_error(error)),
            empty = self.wait_until_empty() => empty.map(|()| None),
        }
    }

    async fn wait_until_empty(&self) -> Result<(), ScanError> {
        let start = Instant::now();
        while start.elapsed() <= STALL_TIMEOUT {
            tokio::time::sleep(IDLE_CHECK_INTERVAL).await;
            if self.ready().await? == 0 {
                return Ok(());
            }
        }
        Err(ScanError::Stalled { queue: self.queue.to_owned() })
    }

    /// Each channel's messages are ready again before the next channel is closed. Returns the number of messages for
    /// which new arrivals have left no room. All counts share the channel `counting`, which saves two round trips each.
    async fn requeue(
        &self,
        held: Vec<HeldChannel>,
        max_length: Option<u32>,
        counting: &mut Option<Channel>,
    ) -> Result<u64, ScanError> {
        let mut pushed_out = 0;
        let mut ready = self.ready_over(counting).await?;
        for HeldChannel { channel, messages, .. } in requeue_order(held, self.appends_requeued) {
            let more = u32::try_from(messages).unwrap_or(u32::MAX);
            let expected = ready.saturating_add(more);
            self.with_timeout(channel.close(200, "OK".into())).await?;
            ready = self.wait_until_ready(expected.min(max_length.unwrap_or(u32::MAX)), counting).await?;
            if max_length.is_some() {
                pushed_out += u64::from(expected.saturating_sub(ready));
            }
        }
        Ok(pushed_out)
    }

    /// Waits until `expected` messages are ready, and returns the last count. Times out if another client takes some.
    async fn wait_until_ready(
        &self,
        expected: u32,
        counting: &mut Option<Channel>,
    ) -> Result<u32, ScanError> {
        let start = Instant::now();
        loop {
            let ready = self.ready_over(counting).await?;
            if ready >= expected || start.elapsed() >= REQUEUE_TIMEOUT {
                return Ok(ready);
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    }

    async fn ready(&self) -> Result<u32, ScanError> {
        let ready = amqp::ready_count(self.connection, self.endpoint, self.vhost, self.queue).await?;
        ready.ok_or_else(|| self.ended())
    }

    async fn ready_over(&self, channel: &mut Option<Channel>) -> Result<u32, ScanError> {
        let declared =
            amqp::declared_over(channel, self.connection, self.endpoint, self.vhost, self.queue).await?;
        Ok(declared.ok_or_else(|| self.ended())?.ready)
    }

    async fn with_timeout<T>(&self, call: impl Future<Output = lapin::Result<T>>) -> Result<T, ScanError> {
        match timeout(REQUEST_TIMEOUT, call).await {
            Ok(answer) => answer.map_err(|error| self.scan_error(error)),
            Err(_) => Err(amqp::late(self.endpoint).into()),
        }
    }

    fn ended(&self) -> ScanError {
        ScanError::Ended { queue: self.queue.to_owned() }
    }

    fn scan_error(&self, error: lapin::Error) -> ScanError {
        match amqp::reply(&error) {
            Some((_, text)) if text.contains("exclusive use") => {
                ScanError::Exclusive { queue: self.queue.to_owned() }
            }
            _ if amqp::is_unreadable(&error) => {
                let action = format!("read queue {:?} in vhost {:?}", self.queue, self.vhost);
                BrokerError::Unreadable { action }.into()
            }
            _ => amqp::classify_error(
                self.endpoint,
                self.vhost,
                &format!("read queue {:?}", self.queue),
                error,
            )
            .into(),
        }
    }
}
