//! The reading connection: consumers with manual acknowledgements.

use std::sync::Arc;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use lapin::Channel;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicCancelOptions, BasicQosOptions, ChannelFlowOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use parking_lot::{Mutex, MutexGuard};
use redrive_replay::engine::Tag;
use tokio::sync::mpsc;
use tokio::time::{Instant, sleep, sleep_until};

use super::read_check::HighestDeliveryCount;
use super::recent_acks::RecentAcks;
use crate::brokers::interface::{ReadCommand, SessionEnded, SessionOutput};
use crate::brokers::rabbitmq::reading::{CONSUMER_TAG_PREFIX, Deliveries};
use crate::brokers::rabbitmq::{ReadingConnection, amqp, convert};

/// How long a quorum queue may take to apply individual acknowledgements. The channel replies before that, and
/// meanwhile buffers the commands above its limit.
const SINGLE_ACK_DELAY: Duration = Duration::from_millis(20);

/// The maximum number of deliveries in one batch for the classifier.
const MAX_BATCH: usize = 128;

/// How long a busy task waits for more messages before it wakes the next task. With one wake-up for each message the
/// threads would spend more time on switching than on work.
pub(super) const BATCH_DELAY: Duration = Duration::from_millis(1);

/// The channels of one session, each with one consumer. Cloning shares them.
#[derive(Clone, Default)]
pub(super) struct Channels(Arc<Mutex<Vec<OpenChannel>>>);

struct OpenChannel {
    channel: Channel,
    /// Whether something was acknowledged since the last flush.
    acked: bool,
    /// Whether a message was acknowledged without `multiple` since the last flush.
    has_single_acks: bool,
    recent_acks: RecentAcks,
}

impl Channels {
    fn lock(&self) -> MutexGuard<'_, Vec<OpenChannel>> {
        self.0.lock()
    }

    fn get(&self, number: u16) -> Option<Channel> {
        self.lock().get(usize::from(number)).map(|open| open.channel.clone())
    }

    /// Forgets the channels of the previous pass.
    async fn begin_pass(&self) {
        self.wait_for_buffered_acks().await;
        self.lock().clear();
    }

    fn push(&self, channel: Channel) {
        self.lock().push(OpenChannel {
            channel,
            acked: false,
            has_single_acks: false,
            recent_acks: RecentAcks::default(),
        });
    }

    /// Queues an acknowledgement. Whether it arrived is known after [`Channels::flush`].
    pub(super) fn ack(&self, number: u16, delivery: u64, multiple: bool) {
        if let Some(open) = self.lock().get_mut(usize::from(number)) {
            open.acked = true;
            open.has_single_acks |= !multiple;
            if !multiple {
                open.recent_acks.record(Instant::now());
            }
            let _ = open.channel.basic_ack(delivery, BasicAckOptions { multiple }).now_or_never();
        }
    }

    /// Waits until the broker has handled all earlier acknowledgements: a channel handles commands in order.
    pub(super) async fn flush(&self) -> lapin::Result<()> {
        let acked: Vec<(Channel, bool)> = {
            let mut open = self.lock();
            let acked = open.iter_mut().filter_map(|open| {
                let has_single_acks = std::mem::take(&mut open.has_single_acks);
                std::mem::take(&mut open.acked).then(|| (open.channel.clone(), has_single_acks))
            });
            acked.collect()
        };
        let has_single_acks = acked.iter().any(|(_, has_single_acks)| *has_single_acks);
        for (channel, _) in &acked {
            channel.channel_flow(ChannelFlowOptions { active: true }).await?;
        }
        if has_single_acks {
            sleep(SINGLE_ACK_DELAY).await;
            for (channel, _) in acked.iter().filter(|(_, has_single_acks)| *has_single_acks) {
                channel.channel_flow(ChannelFlowOptions { active: true }).await?;
            }
        }
        Ok(())
    }

    /// Call it before a channel or its connection closes.
    pub(super) async fn wait_for_buffered_acks(&self) {
        let until = self.lock().iter().filter_map(|open| open.recent_acks.buffered_until()).max();
        if let Some(until) = until.filter(|until| *until > Instant::now()) {
            tracing::debug!("waiting for the queue to apply a burst of acknowledgements");
            sleep_until(until).await;
        }
    }

    /// Requeues the messages of a channel by closing it. A quorum queue without a delivery limit puts the messages of a
    /// closed channel at its head, in order, but nacked messages at its tail.
    pub(super) async fn close(&self, number: u16) -> lapin::Result<()> {
        match self.get(number) {
            Some(channel) => channel.close(200, "OK".into()).await,
            None => Ok(()),
        }
    }
}

/// The task that consumes.
pub(super) struct ReaderTask {
    pub(super) connection: Arc<ReadingConnection>,
    pub(super) channels: Channels,
    pub(super) queue: ShortString,
    /// The consumer timeout to request, if the broker allows setting it.
    pub(super) consumer_timeout: Option<Duration>,
    pub(super) delivery_count: HighestDeliveryCount,
    pub(super) output: SessionOutput,
}

struct ActiveConsumer {
    consumer: Deliveries,
    channel: u16,
    pass: u32,
}

impl ActiveConsumer {
    /// The next message; `None` once the consumer has ended.
    ///
    /// # Errors
    /// If the consumer has failed.
    async fn next(&mut self) -> Result<Option<Delivery>, ReadingEnd> {
        Ok(self.consumer.next().await.transpose()?)
    }

    fn tag(&self, delivery: &Delivery) -> Tag {
        Tag { pass: self.pass, channel: self.channel, number: delivery.delivery_tag }
    }

    /// Takes the messages that have arrived, up to one batch of the classifier.
    fn drain_deliveries(&mut self, messages: &mut Vec<(Tag, Delivery)>) {
        while messages.len() < MAX_BATCH {
            let Some(Ok(Some(delivery))) = self.next().now_or_never() else { return };
            messages.push((self.tag(&delivery), delivery));
        }
    }
}

/// Why reading ended.
#[derive(Debug, thiserror::Error)]
pub(super) enum ReadingEnd {
    #[error("the driver needs no more messages")]
    Unwanted,
    #[error("the broker has cancelled the consumer")]
    Lost,
    #[error("the consumer's channel has failed: {0}")]
    Failed(#[from] lapin::Error),
}

impl From<SessionEnded> for ReadingEnd {
    fn from(_: SessionEnded) -> Self {
        Self::Unwanted
    }
}

impl ReaderTask {
    /// Executes read commands until their channel is closed or the read is interrupted.
    pub(super) async fn run(&self, mut commands: mpsc::Receiver<ReadCommand>) -> ReadingEnd {
        let mut active: Option<ActiveConsumer> = None;
        loop {
            let done = tokio::select! {
                biased;
                command = commands.recv() => match command {
                    Some(command) => self.handle_command(command, &mut active).await,
                    None => Err(ReadingEnd::Unwanted),
                },
                next = next(&mut active) => match (next, &mut active) {
                    (Ok(Some(delivery)), Some(active)) => self.forward(delivery, active).await,
                    (Err(end), _) => Err(end),
                    _ => Err(ReadingEnd::Lost),
                },
            };
            if let Err(gone) = done {
                return gone;
            }
        }
    }

    async fn handle_command(
        &self,
        command: ReadCommand,
        active: &mut Option<ActiveConsumer>,
    ) -> Result<(), ReadingEnd> {
        let had_consumer = active.is_some();
        if let Some(before) = active.take() {
            self.cancel(before).await?;
        }
        match command {
            ReadCommand::Cancel if had_consumer => self.output.confirm_cancellation().await?,
            ReadCommand::Cancel => {}
            ReadCommand::Consume { pass, channel, prefetch } => {
                let consumer = self.consume(channel, pass, prefetch).await?;
                *active = Some(ActiveConsumer { consumer, channel, pass });
            }
        }
        Ok(())
    }

    /// Cancels a consumer and forwards its remaining deliveries.
    async fn cancel(&self, mut active: ActiveConsumer) -> Result<(), ReadingEnd> {
        let channel = self.channels.get(active.channel).ok_or(ReadingEnd::Lost)?;
        let tag = active.consumer.tag().ok_or(ReadingEnd::Lost)?;
        let cancel = async { Ok(channel.basic_cancel(tag, BasicCancelOptions::default()).await?) };
        let rest = async {
            while let Some(delivery) = active.next().await? {
                self.forward(delivery, &mut active).await?;
            }
            Ok::<_, ReadingEnd>(())
        };
        futures::try_join!(cancel, rest)?;
        Ok(())
    }

    async fn consume(&self, number: u16, pass: u32, prefetch: u16) -> Result<Deliveries, ReadingEnd> {
        if number == 0 {
            self.channels.begin_pass().await;
        }
        let channel = amqp::open_channel(&self.connection).await?;
        self.channels.push(channel.clone());
        channel.basic_qos(prefetch, BasicQosOptions::default()).await?;
        let mut arguments = FieldTable::default();
        if let Some(time) = self.consumer_timeout {
            let millis = i64::try_from(time.as_millis()).unwrap_or(i64::MAX);
            arguments.insert("x-consumer-timeout".into(), AMQPValue::LongLongInt(millis));
        }
        let tag = format!("{CONSUMER_TAG_PREFIX}{pass}.{number}");
        Ok(self.connection.consume(&channel, self.queue.clone(), tag.into(), arguments).await?)
    }

    /// Forwards a delivery together with those that arrive shortly after it: one wake-up for all.
    async fn forward(&self, first: Delivery, active: &mut ActiveConsumer) -> Result<(), ReadingEnd> {
        let mut messages = Vec::with_capacity(MAX_BATCH);
        messages.push((active.tag(&first), first));
        active.drain_deliveries(&mut messages);
        if messages.len() < MAX_BATCH {
            sleep(BATCH_DELAY).await;
            active.drain_deliveries(&mut messages);
        }
        let convert = |(tag, delivery)| {
            let message = convert::message(delivery);
            self.delivery_count.record(&message);
            (tag, message)
        };
        Ok(self.output.deliver(messages.into_iter().map(convert).collect()).await?)
    }
}

async fn next(active: &mut Option<ActiveConsumer>) -> Result<Option<Delivery>, ReadingEnd> {
    match active {
        Some(active) => active.next().await,
        None => std::future::pending().await,
    }
}
