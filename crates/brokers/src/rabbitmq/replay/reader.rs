//! The reading connection: consumers with manual acknowledgements.

use std::sync::Arc;
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use lapin::Channel;
use lapin::message::Delivery;
use lapin::options::{BasicCancelOptions, BasicQosOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use redrive_replay::engine::Tag;
use tokio::sync::mpsc;
use tokio::time::sleep;

use super::channels::Channels;
use super::read_check::HighestDeliveryCount;
use crate::interface::{ReadCommand, SessionEnded, SessionOutput};
use crate::rabbitmq::reading::{CONSUMER_TAG_PREFIX, Deliveries};
use crate::rabbitmq::{ReadingConnection, amqp, convert};

/// The maximum number of deliveries in one batch for the classifier.
const MAX_BATCH: usize = 128;

/// How long a busy task waits for more messages before it wakes the next task. With one wake-up for each message the
/// threads would spend more time on switching than on work.
pub(super) const BATCH_DELAY: Duration = Duration::from_millis(1);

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
        let previous = active.take();
        let had_consumer = previous.is_some();
        let cancel = async {
            if let Some(previous) = previous {
                self.cancel(previous).await?;
            }
            self.channels.on_cancelled();
            Ok::<_, ReadingEnd>(())
        };
        match command {
            ReadCommand::Cancel => {
                cancel.await?;
                if had_consumer {
                    self.output.confirm_cancellation().await?;
                }
            }
            ReadCommand::Consume { pass, channel: number, prefetch } => {
                let ((), channel) = futures::try_join!(cancel, self.open_channel(prefetch))?;
                let consumer = self.consume(channel, number, pass).await?;
                *active = Some(ActiveConsumer { consumer, channel: number, pass });
            }
        }
        Ok(())
    }

    async fn open_channel(&self, prefetch: u16) -> Result<Channel, ReadingEnd> {
        let channel = amqp::open_channel(&self.connection).await?;
        futures::try_join!(channel.tx_select(), channel.basic_qos(prefetch, BasicQosOptions::default()))?;
        Ok(channel)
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

    async fn consume(&self, channel: Channel, number: u16, pass: u32) -> Result<Deliveries, ReadingEnd> {
        if number == 0 {
            self.channels.begin_pass().await;
        }
        self.channels.push(channel.clone());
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
