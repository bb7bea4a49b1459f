//! Delivers the messages of one pass.

use std::collections::HashMap;
use std::sync::Arc;

use redrive_dead_letter::message::Message;
use redrive_dead_letter::sqs::format::is_fifo;
use redrive_replay::engine::DrainedRead;
use redrive_replay::inspection::coverage::LeaseGap;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::order::GroupPosition;
use crate::channel::EmulatedChannel;
use crate::interface::{ScanError, SessionOutput};
use crate::sqs::leases::{IdHash, Leases};
use crate::sqs::reader::{MAX_LEASES, ReadStep, Reader};

#[derive(Clone, Copy, Debug)]
pub(super) struct Delivery {
    pub(super) id: IdHash,
    /// `None` on a standard queue, whose groups have no order.
    pub(super) position: Option<GroupPosition>,
}

pub(super) type SharedChannel = watch::Sender<EmulatedChannel<Delivery>>;

/// It ignores errors of its output: a driver that has ended drops the session.
pub(super) struct PassConsumer {
    leases: Arc<Leases>,
    channel: SharedChannel,
    output: SessionOutput,
    delivered: u64,
    delivered_by_group: HashMap<IdHash, u64>,
}

impl PassConsumer {
    pub(super) fn new(leases: Arc<Leases>, channel: SharedChannel, output: SessionOutput) -> Self {
        Self { leases, channel, output, delivered: 0, delivered_by_group: HashMap::new() }
    }

    pub(super) async fn run(mut self, cancel: CancellationToken) -> Result<(), ScanError> {
        cancel.run_until_cancelled(self.deliver_all()).await.transpose()?;
        cancel.cancelled().await;
        let _ = self.output.confirm_cancellation().await;
        // If the engine acknowledges all its messages, it requeues nothing, and undelivered ones would stay hidden.
        self.wait_for_acknowledgements(self.delivered).await;
        self.leases.release().await;
        Ok(())
    }

    async fn deliver_all(&mut self) -> Result<(), ScanError> {
        let mut reader = Reader::start(self.leases.clone(), MAX_LEASES).await?;
        loop {
            let acknowledged = *self.leases.acknowledged().borrow();
            let drained = match reader.next().await? {
                ReadStep::Messages(messages) => {
                    self.deliver(messages).await;
                    continue;
                }
                ReadStep::Waiting => {
                    tracing::info!(queue = self.leases.queue, "waiting for messages that may be hidden");
                    continue;
                }
                ReadStep::Full => DrainedRead { after_acks: Some(acknowledged), is_complete: false },
                ReadStep::Drained(gaps) => DrainedRead {
                    after_acks: reader.settings.is_fifo.then_some(reader.acknowledged),
                    is_complete: gaps.iter().all(|gap| matches!(gap, LeaseGap::BehindGroup(_))),
                },
            };
            let _ = self.output.report_drained(drained).await;
            match drained.after_acks {
                Some(acknowledged) => self.wait_for_acknowledgements(acknowledged + 1).await,
                // Moved messages can come back until the engine cancels the consumer.
                None => reader.poll_again(),
            }
        }
    }

    async fn wait_for_acknowledgements(&self, expected: u64) {
        let _ = self.leases.acknowledged().wait_for(|count| *count >= expected).await;
    }

    async fn deliver(&mut self, mut messages: Vec<Message>) {
        let channel = self.channel.clone();
        while !messages.is_empty() {
            let _ = channel.subscribe().wait_for(|channel| channel.credit() > 0).await;
            let mut batch = Vec::new();
            channel.send_modify(|channel| {
                for message in messages.drain(..channel.credit().min(messages.len())) {
                    batch.push((channel.deliver(self.identify(&message)), message));
                }
            });
            let count = batch.len() as u64;
            let _ = self.output.deliver(batch).await;
            self.delivered += count;
        }
    }

    fn identify(&mut self, message: &Message) -> Delivery {
        let sqs = message.origin.sqs().expect("the reader has made the message");
        let position = sqs.group.as_ref().filter(|_| is_fifo(&self.leases.queue)).map(|group| {
            // Groups of different source queues have no common order.
            let group = IdHash::of(&format!("{group} {}", sqs.source_arn.as_deref().unwrap_or_default()));
            let count = self.delivered_by_group.entry(group).or_default();
            *count += 1;
            GroupPosition { group, index: *count - 1 }
        });
        Delivery { id: IdHash::of(message.properties.message_id.as_deref().unwrap_or_default()), position }
    }
}
