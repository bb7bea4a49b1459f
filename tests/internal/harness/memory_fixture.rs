use std::future::ready;
use std::ops::Range;
use std::sync::Arc;

use redrive_brokers::interface::Broker;
use redrive_dead_letter::message::{Message, Outgoing};

use super::fixture::{BrokerFixture, DLQ, EXCHANGE, HoldingFixture, QueueFixture, ROUTING_KEY, WORK_QUEUE};
use crate::internal_tests::memory_broker::{ConsumerVerdict, MemoryBroker};

pub(crate) struct MemoryFixture {
    pub(crate) broker: MemoryBroker,
}

impl MemoryFixture {
    pub(crate) fn new() -> Self {
        let broker = MemoryBroker::default();
        broker.declare(DLQ, None);
        broker.declare(WORK_QUEUE, Some(DLQ));
        broker.bind(EXCHANGE, WORK_QUEUE);
        Self { broker }
    }
}

impl BrokerFixture for MemoryFixture {
    fn client(&self) -> Arc<dyn Broker> {
        Arc::new(self.broker.clone())
    }

    fn client_without_read_permission(&self) -> impl Future<Output = Arc<dyn Broker>> {
        ready(Arc::new(self.broker.without_read_permission()) as Arc<dyn Broker>)
    }

    fn vhost(&self) -> &'static str {
        ""
    }

    async fn publish(&self, numbers: Range<u32>) {
        for message in super::orders(numbers) {
            self.broker.publish(WORK_QUEUE, message);
            tokio::task::yield_now().await;
        }
    }

    async fn finish_next(&self, _: u32) -> u32 {
        let consumer = self.broker.open_consumer(WORK_QUEUE).unwrap();
        let held = consumer.receive().await.unwrap();
        consumer.acknowledge(&held).unwrap();
        super::number_of(&held.message)
    }

    async fn dead_letter(&self, messages: Vec<Message>) {
        for Message { origin, properties, body, .. } in messages {
            let exchange = EXCHANGE.to_owned();
            let routing_key = ROUTING_KEY.to_owned();
            self.broker.dead_letter(WORK_QUEUE, Outgoing { origin, exchange, routing_key, properties, body });
            tokio::task::yield_now().await;
        }
    }

    fn count_ready(&self, queue: &str) -> impl Future<Output = u64> {
        ready(self.broker.count_ready(queue))
    }

    fn take_ready(&self, queue: &str) -> impl Future<Output = Vec<Message>> {
        ready(self.broker.take_ready(queue))
    }

    fn consume(
        &self,
        mut handle: impl FnMut(&Message) -> ConsumerVerdict + Send + 'static,
    ) -> impl Future<Output = impl Sized> {
        ready(self.broker.consume(WORK_QUEUE, move |message| handle(message)))
    }
}

impl QueueFixture for MemoryFixture {
    fn limit_work_queue(&self, length: u64) -> impl Future<Output = ()> {
        self.broker.set_max_length(WORK_QUEUE, length);
        ready(())
    }
}

impl HoldingFixture for MemoryFixture {
    fn hold_one(&self, queue: &str) -> impl Future<Output = impl Sized> {
        ready(self.broker.hold_one(queue))
    }
}
