//! What a test needs from a broker besides the interface.

use std::ops::Range;
use std::sync::Arc;

use redrive_brokers::interface::Broker;
use redrive_dead_letter::message::{Message, Properties};

use crate::internal_tests::memory_broker::ConsumerVerdict;

pub(crate) const WORK_QUEUE: &str = "orders";
pub(crate) const DLQ: &str = "orders-dead";
pub(crate) const ROUTING_KEY: &str = "order.created";

/// The exchange to which the application publishes.
pub(super) const EXCHANGE: &str = "shop";

/// A broker on which [`WORK_QUEUE`] dead-letters to [`DLQ`]. The methods act as another program would: none of them
/// calls the interface.
pub(crate) trait BrokerFixture {
    fn client(&self) -> Arc<dyn Broker>;

    /// A client whose user may see the queues, but not read them.
    async fn client_without_read_permission(&self) -> Arc<dyn Broker>;

    fn vhost(&self) -> &str;

    /// The name of [`DLQ`] in the interface. The fixture's own methods take the constant.
    fn dlq_name(&self) -> &'static str {
        DLQ
    }

    /// The name of [`WORK_QUEUE`] in the interface.
    fn work_queue_name(&self) -> &'static str {
        WORK_QUEUE
    }

    fn keeps_order(&self) -> bool {
        true
    }

    fn has_binary_bodies(&self) -> bool {
        true
    }

    /// Whether the replay guard judges five test messages before it sends the others.
    fn sends_tests_first(&self) -> bool {
        false
    }

    /// Sorts the items if the broker keeps no order, so that a comparison ignores it.
    fn comparable<T: Ord>(&self, items: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut items = Vec::from_iter(items);
        if !self.keeps_order() {
            items.sort();
        }
        items
    }

    /// Publishes each message with [`ROUTING_KEY`], rejects it, and returns when it is in the DLQ.
    async fn dead_letter(&self, messages: Vec<Message>);

    /// Publishes orders to the work queue.
    async fn publish(&self, numbers: Range<u32>);

    /// Finishes one message of the work queue after `finished` others, and returns its number.
    async fn finish_next(&self, finished: u32) -> u32;

    /// The id of an [`order`], if the orders were dead-lettered by number, from 0.
    fn message_id(&self, number: u32) -> String {
        format!("order-{number}")
    }

    async fn count_ready(&self, queue: &str) -> u64;

    /// Removes the ready messages, and returns them in their order.
    async fn take_ready(&self, queue: &str) -> Vec<Message>;

    /// Removes the ready orders, and returns their [`Self::comparable`] numbers.
    async fn take_numbers(&self, queue: &str) -> Vec<u32> {
        self.comparable(numbers_of(&self.take_ready(queue).await))
    }

    /// Skips the time until the broker frees the messages of a killed reader.
    async fn expire_leases(&self) {}

    /// Consumes from the work queue until the result is dropped.
    async fn consume(&self, handle: impl FnMut(&Message) -> ConsumerVerdict + Send + 'static) -> impl Sized;
}

/// A broker with length limits, locks and counters of deliveries.
pub(crate) trait QueueFixture: HoldingFixture {
    /// Makes the work queue drop its oldest messages beyond this length.
    async fn limit_work_queue(&self, length: u64);
}

/// A broker that gives each message to one reader at a time, unlike a log.
pub(crate) trait HoldingFixture: BrokerFixture {
    /// Holds the first ready message until the result is dropped.
    async fn hold_one(&self, queue: &str) -> impl Sized;
}

/// A message whose body is its number.
pub(crate) fn order(number: u32) -> Message {
    let properties = Properties {
        message_id: Some(format!("order-{number}")),
        delivery_mode: Some(2),
        ..Properties::default()
    };
    Message { properties, body: number.to_string().into_bytes(), ..Message::default() }
}

pub(crate) fn orders(numbers: Range<u32>) -> Vec<Message> {
    numbers.map(order).collect()
}

pub(crate) fn number_of(message: &Message) -> u32 {
    str::from_utf8(&message.body).unwrap().parse().unwrap()
}

pub(crate) fn numbers_of(messages: &[Message]) -> Vec<u32> {
    messages.iter().map(number_of).collect()
}
