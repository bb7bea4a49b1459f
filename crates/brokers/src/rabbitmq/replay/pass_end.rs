//! The end of a pass: closes its channels without losing their acknowledgements, and requeues the held messages.

use std::time::Duration;

use tokio::time::{Instant, sleep, timeout};

use super::channels::Channels;
use super::queue_counter::{COUNT_INTERVAL, QueueCounter};
use super::replayed_queue::ReplayedQueue;
use super::unproven_acks::UnprovenAcks;
use crate::interface::{BrokerError, Requeue};
use crate::rabbitmq::amqp;

/// How long the queue may take to elect a leader. A pod has 30 seconds to terminate.
const ELECTION_TIMEOUT: Duration = Duration::from_secs(15);

pub(super) struct PassEnd<'a> {
    pub(super) from: &'a ReplayedQueue,
    pub(super) channels: &'a Channels,
    pub(super) counter: &'a QueueCounter,
}

impl PassEnd<'_> {
    /// Requeues the messages channel by channel. To keep their order, a channel is closed only once the messages of the
    /// previous one are ready.
    ///
    /// # Errors
    /// If acknowledgements may be lost, [`BrokerError::NotFound`] if the queue does not exist, and connection errors.
    pub(super) async fn requeue(&self, held: Vec<Requeue>) -> Result<(), BrokerError> {
        self.channels.wait_for_buffered_acks().await;
        let requeued: u64 = held.iter().map(|one| one.messages).sum();
        let mut ready = self.wait_for_queue(requeued > 0).await?;
        let expected = ready + requeued;
        self.channels.unproven_acks().on_close();
        for Requeue { channel, messages } in held {
            self.from.call("requeue messages", self.channels.close(channel)).await?;
            ready = self.counter.settled(ready + messages).await?;
        }
        let has_lost_leader = !self.channels.unproven_acks().is_stable(Instant::now());
        if has_lost_leader && self.has_unproven_acks() && self.wait_for_queue(false).await? > expected {
            let action = format!("acknowledge messages of {:?}", self.from.queue);
            return Err(BrokerError::NodeDown { action, reason: "the queue has lost its leader".to_owned() });
        }
        *self.channels.unproven_acks() = UnprovenAcks::default();
        Ok(())
    }

    fn has_unproven_acks(&self) -> bool {
        self.channels.unproven_acks().count() > 0
    }

    /// The ready messages, once the queue has all acknowledgements of the open channels.
    ///
    /// A quorum queue counts a consumer for each channel with unacknowledged messages, so zero consumers are a proof. If
    /// the session `is_holding` other messages, a lasting leader suffices: it gets the close after the acknowledgements.
    async fn wait_for_queue(&self, is_holding: bool) -> Result<u64, BrokerError> {
        if !self.has_unproven_acks() {
            return self.counter.settled(0).await;
        }
        let wait = async {
            loop {
                if let Some(counted) = self.counter.count_with_leader().await? {
                    let mut acks = self.channels.unproven_acks();
                    if counted.consumers == 0 {
                        acks.on_applied();
                        return Ok(counted.ready.into());
                    }
                    if acks.is_stable(Instant::now()) && (is_holding || !acks.has_pending()) {
                        return Ok(counted.ready.into());
                    }
                }
                sleep(COUNT_INTERVAL).await;
            }
        };
        timeout(ELECTION_TIMEOUT, wait).await.unwrap_or_else(|_| Err(amqp::late(&self.from.endpoint)))
    }
}
