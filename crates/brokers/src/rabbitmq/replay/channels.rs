//! The channels that hold a session's messages, and their acknowledgements.
//!
//! Each `basic.ack` would be one Raft command of a quorum queue, and a message behind a held one needs its own. The
//! channels are therefore transactional: at `tx.commit`, the broker passes all acknowledgements to the queue as one
//! command (`rabbit_channel:ack_cons/3`). The queue delivers further messages only after it has applied that command.

use std::sync::Arc;

use futures::FutureExt;
use futures::future::try_join_all;
use lapin::Channel;
use lapin::options::BasicAckOptions;
use parking_lot::{Mutex, MutexGuard};
use tokio::sync::watch;
use tokio::time::{Instant, sleep_until};

use super::recent_acks::RecentAcks;
use super::unproven_acks::UnprovenAcks;

/// The channels of one session. Only the last one can have a consumer. Cloning shares them.
#[derive(Clone, Default)]
pub(super) struct Channels {
    open: Arc<Mutex<Vec<OpenChannel>>>,
    /// The cancellations that are requested, and that the broker has not confirmed.
    cancelling: watch::Sender<u32>,
    unproven_acks: Arc<Mutex<UnprovenAcks>>,
}

struct OpenChannel {
    channel: Channel,
    /// The acknowledged messages since the last commit, at most.
    uncommitted: u64,
    /// All deliveries up to this one are acknowledged.
    acked_prefix: u64,
    has_consumer: bool,
    recent_acks: RecentAcks,
}

impl Channels {
    pub(super) fn get(&self, number: u16) -> Option<Channel> {
        self.open.lock().get(usize::from(number)).map(|open| open.channel.clone())
    }

    /// Forgets the channels of the previous pass.
    pub(super) async fn begin_pass(&self) {
        self.wait_for_buffered_acks().await;
        self.open.lock().clear();
    }

    pub(super) fn push(&self, channel: Channel) {
        self.open.lock().push(OpenChannel {
            channel,
            uncommitted: 0,
            acked_prefix: 0,
            has_consumer: true,
            recent_acks: RecentAcks::default(),
        });
    }

    /// Delays commits until [`Self::on_cancelled`]. They would cause deliveries, which the cancellation would reorder.
    pub(super) fn on_cancel_requested(&self) {
        self.cancelling.send_modify(|count| *count += 1);
    }

    /// A quorum queue confirms a cancellation only after it has applied the consumer's earlier acknowledgements.
    pub(super) fn on_cancelled(&self) {
        if let Some(last) = self.open.lock().last_mut().filter(|last| last.has_consumer) {
            last.has_consumer = false;
            last.recent_acks = RecentAcks::default();
        }
        self.cancelling.send_modify(|count| *count = count.saturating_sub(1));
    }

    /// No cancellation is confirmed any more.
    pub(super) fn on_reader_stopped(&self) {
        self.cancelling.send_replace(0);
    }

    /// Queues an acknowledgement, which takes effect with [`Self::commit`].
    pub(super) fn ack(&self, number: u16, delivery: u64, multiple: bool) {
        if let Some(open) = self.open.lock().get_mut(usize::from(number)) {
            open.uncommitted += match multiple {
                true => delivery.saturating_sub(std::mem::replace(&mut open.acked_prefix, delivery)),
                false => 1,
            };
            let _ = open.channel.basic_ack(delivery, BasicAckOptions { multiple }).now_or_never();
        }
    }

    /// Returns when the broker has passed all earlier acknowledgements to the queue.
    pub(super) async fn commit(&self) -> lapin::Result<()> {
        // The sender outlives the wait.
        let _ = self.cancelling.subscribe().wait_for(|count| *count == 0).await;
        let mut uncommitted = Vec::new();
        let mut messages = 0;
        for open in self.open.lock().iter_mut().filter(|open| open.uncommitted > 0) {
            messages += std::mem::take(&mut open.uncommitted);
            open.recent_acks.record(Instant::now());
            uncommitted.push(open.channel.clone());
        }
        try_join_all(Vec::from_iter(uncommitted.iter().map(Channel::tx_commit))).await?;
        if messages > 0 {
            self.unproven_acks().on_commit(messages, Instant::now());
        }
        Ok(())
    }

    pub(super) fn unproven_acks(&self) -> MutexGuard<'_, UnprovenAcks> {
        self.unproven_acks.lock()
    }

    /// Call it before a channel or its connection closes.
    pub(super) async fn wait_for_buffered_acks(&self) {
        let until = self.open.lock().iter().filter_map(|open| open.recent_acks.buffered_until()).max();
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
