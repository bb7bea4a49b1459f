//! What a simulation needs beyond the other tests: consumers with a prefetch, delay queues, lagging statistics, offsets.

use std::time::Duration;

use redrive_brokers::interface::{BrokerError, ClientActivity};
use redrive_dead_letter::message::{Message, Outgoing};

use super::MemoryBroker;
use super::application::to_rejected;
use super::state::{Connection, HeldMessage, MemoryQueue};

impl MemoryBroker {
    pub(crate) fn publish(&self, queue: &str, message: Message) {
        let Message { origin, properties, body, .. } = message;
        let outgoing =
            Outgoing { origin, exchange: String::new(), routing_key: queue.to_owned(), properties, body };
        assert!(self.state.change(|state| state.publish(outgoing)), "there is no queue {queue}");
    }

    /// Lets replays find a queue among the routes of their target.
    pub(crate) fn set_delay(&self, name: &str, delay: Duration) {
        self.change_queue(name, |queue| queue.delay = Some(delay));
    }

    /// Only reports the prefetch. The consumers must keep to it.
    pub(crate) fn report_prefetch(&self, name: &str, prefetch: u64) {
        self.change_queue(name, |queue| queue.prefetch = Some(prefetch));
    }

    /// Applies to the messages that arrive from now on.
    pub(crate) fn set_ttl(&self, name: &str, ttl: Duration) {
        self.change_queue(name, |queue| queue.ttl = Some(ttl));
    }

    pub(crate) fn drop_expired(&self, name: &str) {
        self.change_queue(name, MemoryQueue::drop_expired);
    }

    /// Moves the oldest message, as its TTL would.
    pub(crate) fn expire_oldest(&self, from: &str, to: &str) {
        let (_, oldest) = self.change_queue(from, |queue| queue.messages.pop_first()).expect("a message");
        self.publish(to, oldest.message);
    }

    /// RabbitMQ's queues report their depths independently of the channels, which count the deliveries.
    pub(crate) fn report_depth(&self, name: &str) {
        self.change_queue(name, |queue| {
            let ClientActivity { ready, held, .. } = queue.activity();
            queue.statistics = Some(ClientActivity { ready, held, ..queue.statistics.unwrap_or_default() });
        });
    }

    pub(crate) fn report_counters(&self, name: &str, published_per_second: f64) {
        self.change_queue(name, |queue| {
            let ClientActivity { ready, held, .. } = queue.statistics.unwrap_or_default();
            queue.statistics = Some(ClientActivity { ready, held, published_per_second, ..queue.counters });
        });
    }

    /// Shows only committed offsets and the lag, which includes the messages that a consumer holds.
    pub(crate) fn count_offsets(&self, name: &str, per_message: u64) {
        self.change_queue(name, |queue| queue.offsets_per_message = Some(per_message));
    }

    /// A broker with offsets finds a committed record among the new dead letters.
    pub(crate) fn report_late_failure(&self, name: &str) {
        self.change_queue(name, |queue| queue.has_late_failures = true);
    }

    /// Updates the producers' rate by the growth of the end offset, and returns that offset.
    pub(crate) fn report_rate(&self, name: &str, earlier_end: u64, elapsed: Duration) -> u64 {
        self.change_queue(name, |queue| {
            let activity = queue.activity();
            let end = activity.acknowledged + activity.ready;
            queue.counters.published_per_second =
                end.saturating_sub(earlier_end) as f64 / elapsed.as_secs_f64();
            end
        })
    }

    /// Requests for counts time out while messages still move, as on a broker whose management API is overloaded.
    pub(crate) fn hide_counts(&self, hides_counts: bool) {
        self.state.change(|state| state.hides_counts = hides_counts);
    }

    pub(crate) fn reset_counters(&self, name: &str) {
        self.change_queue(name, |queue| queue.counters = ClientActivity::default());
    }

    pub(crate) fn remove_dead_letter_exchange(&self, name: &str) {
        self.change_queue(name, |queue| queue.drops_rejections = true);
    }

    pub(crate) fn open_consumer(&self, queue: &str) -> Result<MemoryConsumer, BrokerError> {
        Ok(MemoryConsumer { connection: self.subscribe(queue)?, queue: queue.to_owned() })
    }

    fn change_queue<T>(&self, name: &str, change: impl FnOnce(&mut MemoryQueue) -> T) -> T {
        self.state.change(|state| change(state.queue_mut(name).expect("a queue")))
    }
}

pub(crate) struct MemoryConsumer {
    connection: Connection,
    queue: String,
}

impl MemoryConsumer {
    /// Waits for a message. It must be the queue's only consumer.
    pub(crate) async fn receive(&self) -> Result<HeldMessage, BrokerError> {
        self.connection.wait_for(|state| state.queues[&self.queue].ready() > 0).await;
        Ok(self.connection.deliver(&self.queue, 1)?.remove(0))
    }

    pub(crate) fn acknowledge(&self, held: &HeldMessage) -> Result<(), BrokerError> {
        self.connection.change(|state| state.queue_mut(&self.queue).map(|queue| queue.acknowledge(held.id)))
    }

    /// Rejects a message of a queue without a dead-letter exchange.
    pub(crate) fn drop_message(&self, held: &HeldMessage) -> Result<(), BrokerError> {
        self.connection
            .change(|state| state.queue_mut(&self.queue).map(|queue| drop(queue.messages.remove(&held.id))))
    }

    /// Rejects a message, which the dead-letter routing leads to `next_queue`.
    pub(crate) fn reject(&self, held: HeldMessage, next_queue: &str) -> Result<(), BrokerError> {
        self.connection.change(|state| {
            state.queue_mut(&self.queue)?.messages.remove(&held.id);
            state.publish(to_rejected(&self.queue, held.message, next_queue.to_owned()));
            Ok(())
        })
    }
}
