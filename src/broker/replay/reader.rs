//! The reading connection: consumers under manual acknowledgement.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use futures::{FutureExt, StreamExt};
use lapin::Channel;
use lapin::message::Delivery;
use lapin::options::{BasicAckOptions, BasicCancelOptions, BasicQosOptions, ChannelFlowOptions};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use tokio::sync::{Semaphore, mpsc};
use tokio::time::sleep;

use super::LINGER;
use super::classification::ClassifierInput;
use crate::broker::ReadingConnection;
use crate::broker::reading::Deliveries;
use crate::replay::engine::Tag;
use crate::replay::run::RunFence;

/// How long a quorum queue may take to carry out single acknowledgements. Its channel answers
/// before that is so, and keeps what is above its limit of commands until then.
const CARRIED_OUT: Duration = Duration::from_millis(20);

/// The most deliveries in one batch for the classifier.
const AT_ONCE: usize = 128;

/// The most bytes of bodies between the reader and the engine. A larger batch is admitted alone.
pub(super) const UNCLASSIFIED_BYTES: u32 = 4 << 20;

/// Commands for the reading task.
#[derive(Debug)]
pub(super) enum ReaderCommand {
    /// Consume with this number, after cancelling the consumer before.
    Consume { pass: u32, channel: u16, prefetch: u16, fence: RunFence },
    /// Cancel the consumer.
    Cancel,
}

/// What the reading task brings.
#[derive(Debug)]
pub(super) enum ReaderOutput {
    /// Messages of one consumer, ascending.
    Messages(Vec<(Tag, Delivery)>),
    /// The consumer is cancelled, and all its deliveries precede this signal.
    Cancelled,
}

/// The channels of one session, each with one consumer. Cloning shares them.
#[derive(Clone, Default)]
pub(super) struct Channels(Arc<Mutex<Vec<OpenChannel>>>);

struct OpenChannel {
    channel: Channel,
    /// Whether something was acknowledged since the last flush.
    acked: bool,
    /// Whether messages were acknowledged one by one since then.
    singly: bool,
}

impl Channels {
    fn lock(&self) -> MutexGuard<'_, Vec<OpenChannel>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn get(&self, number: u16) -> Option<Channel> {
        self.lock().get(usize::from(number)).map(|open| open.channel.clone())
    }

    /// Forgets those of an earlier pass.
    fn begin_pass(&self) {
        self.lock().clear();
    }

    fn push(&self, channel: Channel) {
        self.lock().push(OpenChannel { channel, acked: false, singly: false });
    }

    /// Queues an acknowledgement. Whether it arrived is known after [`Channels::flush`].
    pub(super) fn ack(&self, number: u16, delivery: u64, multiple: bool) {
        if let Some(open) = self.lock().get_mut(usize::from(number)) {
            open.acked = true;
            open.singly |= !multiple;
            let _ = open.channel.basic_ack(delivery, BasicAckOptions { multiple }).now_or_never();
        }
    }

    /// Waits until the broker has handled what was acknowledged before: a channel answers in
    /// order.
    pub(super) async fn flush(&self) -> lapin::Result<()> {
        let acked: Vec<(Channel, bool)> = {
            let mut open = self.lock();
            let acked = open.iter_mut().filter_map(|open| {
                let singly = std::mem::take(&mut open.singly);
                std::mem::take(&mut open.acked).then(|| (open.channel.clone(), singly))
            });
            acked.collect()
        };
        let singly = acked.iter().any(|(_, singly)| *singly);
        for (channel, _) in &acked {
            channel.channel_flow(ChannelFlowOptions { active: true }).await?;
        }
        if singly {
            sleep(CARRIED_OUT).await;
            for (channel, _) in acked.iter().filter(|(_, singly)| *singly) {
                channel.channel_flow(ChannelFlowOptions { active: true }).await?;
            }
        }
        Ok(())
    }

    /// Returns what a channel holds by closing it. A `basic.nack` would do so too, but a quorum
    /// queue without a delivery limit puts what is nacked at its end, and what a closed
    /// channel held at its front, ascending.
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
    /// The consumer timeout in milliseconds, if the broker allows setting it.
    pub(super) consumer_timeout: Option<u64>,
    pub(super) session: u32,
    pub(super) cases: mpsc::Sender<ClassifierInput>,
    /// A permit for each of [`UNCLASSIFIED_BYTES`].
    pub(super) memory: Arc<Semaphore>,
}

struct ActiveConsumer {
    consumer: Deliveries,
    channel: u16,
    pass: u32,
    fence: RunFence,
}

impl ActiveConsumer {
    /// The next message; none once the consumer has ended.
    ///
    /// # Errors
    /// Where it did not end, but broke.
    async fn next(&mut self) -> Result<Option<Delivery>, ReadingEnd> {
        Ok(self.consumer.next().await.transpose()?)
    }

    fn tag(&self, delivery: &Delivery) -> Tag {
        Tag { pass: self.pass, channel: self.channel, number: delivery.delivery_tag }
    }

    /// Takes the messages that have arrived, up to one batch of the classifier.
    fn drain_deliveries(&mut self, messages: &mut Vec<(Tag, Delivery)>) {
        while messages.len() < AT_ONCE {
            let Some(Ok(Some(delivery))) = self.next().now_or_never() else { return };
            messages.push((self.tag(&delivery), delivery));
        }
    }
}

/// Why reading ended.
#[derive(Debug)]
pub(super) enum ReadingEnd {
    /// The driver does not want more.
    Unwanted,
    /// The consumer, its channel or the connection is gone.
    Lost,
}

impl From<lapin::Error> for ReadingEnd {
    fn from(_: lapin::Error) -> Self {
        Self::Lost
    }
}

impl ReaderTask {
    /// Executes read commands until their channel is closed or the read is interrupted.
    pub(super) async fn run(self, mut orders: mpsc::Receiver<ReaderCommand>) -> ReadingEnd {
        let mut active: Option<ActiveConsumer> = None;
        loop {
            let done = tokio::select! {
                biased;
                order = orders.recv() => match order {
                    Some(order) => self.handle_command(order, &mut active).await,
                    None => Err(ReadingEnd::Unwanted),
                },
                next = next(&mut active) => match (next, &mut active) {
                    (Ok(Some(delivery)), Some(active)) => self.bring(delivery, active).await,
                    // Cancelled by the broker, or worse.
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
        order: ReaderCommand,
        active: &mut Option<ActiveConsumer>,
    ) -> Result<(), ReadingEnd> {
        let fence = match active.take() {
            Some(before) => Some(self.cancel(before).await?),
            None => None,
        };
        match order {
            ReaderCommand::Cancel => match fence {
                Some(fence) => self.send(fence, ReaderOutput::Cancelled).await,
                None => Ok(()),
            },
            ReaderCommand::Consume { pass, channel, prefetch, fence } => {
                let consumer = self.consume(channel, pass, prefetch).await?;
                *active = Some(ActiveConsumer { consumer, channel, pass, fence });
                Ok(())
            }
        }
    }

    /// Cancels a consumer and brings what it still got.
    async fn cancel(&self, mut active: ActiveConsumer) -> Result<RunFence, ReadingEnd> {
        let channel = self.channels.get(active.channel).ok_or(ReadingEnd::Lost)?;
        let tag = active.consumer.tag().ok_or(ReadingEnd::Lost)?;
        let cancel = async { Ok(channel.basic_cancel(tag, BasicCancelOptions::default()).await?) };
        let rest = async {
            while let Some(delivery) = active.next().await? {
                self.bring(delivery, &mut active).await?;
            }
            Ok::<_, ReadingEnd>(())
        };
        futures::try_join!(cancel, rest)?;
        Ok(active.fence)
    }

    async fn consume(&self, number: u16, pass: u32, prefetch: u16) -> Result<Deliveries, ReadingEnd> {
        if number == 0 {
            self.channels.begin_pass();
        }
        let channel = self.connection.create_channel().await?;
        self.channels.push(channel.clone());
        channel.basic_qos(prefetch, BasicQosOptions::default()).await?;
        let mut arguments = FieldTable::default();
        if let Some(millis) = self.consumer_timeout {
            let millis = i64::try_from(millis).unwrap_or(i64::MAX);
            arguments.insert("x-consumer-timeout".into(), AMQPValue::LongLongInt(millis));
        }
        let tag = format!("redrive.{pass}.{number}");
        Ok(self.connection.consume(&channel, self.queue.clone(), tag.into(), arguments).await?)
    }

    /// Forwards a delivery together with those that arrive shortly after it: one wake-up for all.
    async fn bring(&self, first: Delivery, active: &mut ActiveConsumer) -> Result<(), ReadingEnd> {
        let mut messages = Vec::with_capacity(AT_ONCE);
        messages.push((active.tag(&first), first));
        active.drain_deliveries(&mut messages);
        if messages.len() < AT_ONCE {
            sleep(LINGER).await;
            active.drain_deliveries(&mut messages);
        }
        self.send(active.fence, ReaderOutput::Messages(messages)).await
    }

    async fn send(&self, fence: RunFence, brought: ReaderOutput) -> Result<(), ReadingEnd> {
        let bytes = match &brought {
            ReaderOutput::Messages(messages) => {
                messages.iter().map(|(_, delivery)| delivery.data.len()).sum()
            }
            ReaderOutput::Cancelled => 0_usize,
        };
        let bytes = u32::try_from(bytes).unwrap_or(u32::MAX).min(UNCLASSIFIED_BYTES);
        let memory = self.memory.clone().acquire_many_owned(bytes).await.map_err(|_| ReadingEnd::Unwanted)?;
        let case = ClassifierInput { session: self.session, fence, brought, memory };
        self.cases.send(case).await.map_err(|_| ReadingEnd::Unwanted)
    }
}

async fn next(active: &mut Option<ActiveConsumer>) -> Result<Option<Delivery>, ReadingEnd> {
    match active {
        Some(active) => active.next().await,
        None => std::future::pending().await,
    }
}
