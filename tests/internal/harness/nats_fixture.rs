use std::ops::Range;
use std::sync::Arc;

use async_nats::ConnectOptions;
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::interface::{Broker, CollectorSpec};
use redrive_brokers::nats::Nats as NatsBroker;
use redrive_brokers::nats::endpoint::NatsEndpoint;
use redrive_brokers::term::Term;
use redrive_dead_letter::message::Message;
use redrive_testkit::nats::{Answer, Nats, TestMessage};
use serde_json::{Value, json};

use super::fixture::{BrokerFixture, DLQ, ROUTING_KEY};
use super::wait_until;
use crate::internal_tests::memory_broker::ConsumerVerdict;

const USERS: &str = r#"
    no_auth_user: admin
    authorization: {users: [
        {user: admin, password: admin}
        {user: observer, password: observer, permissions: {publish: {deny: ["$JS.API.STREAM.MSG.GET.*"]}}}
    ]}
"#;

/// A stream with the retention `limits`, and a consumer that delivers each message twice.
///
/// Unlike other fixtures it calls the interface, because only Redrive's collector declares and fills the DLQ.
pub(crate) struct NatsFixture {
    pub(crate) nats: Nats,
    broker: Arc<dyn Broker>,
}

fn to_message(received: &TestMessage) -> Message {
    Message { body: received.body.clone(), ..Message::default() }
}

impl NatsFixture {
    pub(crate) const STREAM: &str = "ORDERS";
    pub(crate) const CONSUMER: &str = "billing";
    pub(crate) const DLQ_STREAM: &str = "REDRIVE_DLQ_ORDERS_billing";

    pub(crate) async fn new() -> Self {
        Self::declare(Nats::start_with(USERS, ConnectOptions::new()).await, 1).await
    }

    pub(crate) async fn declare(nats: Nats, replicas: u32) -> Self {
        nats.create_stream(Self::STREAM, json!({"subjects": [ROUTING_KEY], "num_replicas": replicas})).await;
        nats.create_consumer(Self::STREAM, Self::CONSUMER, json!({"max_deliver": 2})).await;
        let fixture = Self { broker: Self::client_at(&nats.url()), nats };
        fixture.apply_pipeline().await;
        fixture
    }

    pub(crate) async fn apply_pipeline(&self) {
        let spec = CollectorSpec {
            queue: self.dlq_name().to_owned(),
            owner: "test/shop/orders".to_owned(),
            ..CollectorSpec::default()
        };
        let declared =
            self.broker.storage().collector().unwrap().declare(&spec, &Term::unlimited()).await.unwrap();
        assert_eq!(declared.blockers, []);
    }

    pub(crate) fn client_at(url: &str) -> Arc<dyn Broker> {
        NatsBroker::client(NatsEndpoint::from_url(url).unwrap(), AddressGuard::new(true, []))
    }

    /// Returns when the messages are in the DLQ.
    pub(crate) async fn fail(&self, messages: &[TestMessage]) {
        let expected = self.count_ready(DLQ).await + messages.len() as u64;
        self.nats.fail(Self::STREAM, Self::CONSUMER, messages, Answer::term("rejected")).await;
        wait_until("the messages are collected", async || self.count_ready(DLQ).await == expected).await;
    }

    pub(crate) async fn take_replayed(&self) -> Vec<TestMessage> {
        self.nats.take(Self::STREAM, Self::CONSUMER).await
    }

    async fn collect(&self) {
        assert_eq!(self.broker.storage().collector().unwrap().collect(self.dlq_name()).await.unwrap(), None);
    }
}

impl BrokerFixture for NatsFixture {
    fn client(&self) -> Arc<dyn Broker> {
        Self::client_at(&self.nats.url())
    }

    async fn client_without_read_permission(&self) -> Arc<dyn Broker> {
        Self::client_at(&format!("nats://observer:observer@127.0.0.1:{}", self.nats.port()))
    }

    fn vhost(&self) -> &'static str {
        ""
    }

    fn dlq_name(&self) -> &'static str {
        "ORDERS/billing"
    }

    fn work_queue_name(&self) -> &'static str {
        "ORDERS.billing"
    }

    async fn publish(&self, numbers: Range<u32>) {
        let messages =
            Vec::from_iter(numbers.map(|number| TestMessage::new(ROUTING_KEY, number.to_string())));
        self.nats.publish(&messages).await;
    }

    async fn finish_next(&self, finished: u32) -> u32 {
        self.nats.terminate_next_raw(Self::STREAM, Self::CONSUMER).await;
        finished
    }

    async fn dead_letter(&self, messages: Vec<Message>) {
        let to_published = |message: Message| TestMessage {
            headers: Vec::from_iter(message.properties.message_id.map(|id| ("Nats-Msg-Id".to_owned(), id))),
            ..TestMessage::new(ROUTING_KEY, message.body)
        };
        self.fail(&Vec::from_iter(messages.into_iter().map(to_published))).await;
    }

    async fn count_ready(&self, queue: &str) -> u64 {
        if queue != DLQ {
            return self.nats.consumer_info(Self::STREAM, Self::CONSUMER).await["num_pending"]
                .as_u64()
                .unwrap();
        }
        self.collect().await;
        self.nats.count(Self::DLQ_STREAM).await
    }

    async fn take_ready(&self, queue: &str) -> Vec<Message> {
        if queue != DLQ {
            return self.take_replayed().await.iter().map(to_message).collect();
        }
        self.collect().await;
        let stored = self.nats.messages(Self::DLQ_STREAM).await;
        self.nats.api(&format!("STREAM.PURGE.{}", Self::DLQ_STREAM), Value::Null).await;
        stored.iter().map(to_message).collect()
    }

    /// The claim of a replay is a consumer, which the server deletes after a while.
    async fn expire_leases(&self) {
        let claim = format!("CONSUMER.DELETE.{}.redrive-replay", Self::DLQ_STREAM);
        let _ = self.nats.try_api(&claim, Value::Null).await;
    }

    async fn consume(
        &self,
        mut handle: impl FnMut(&Message) -> ConsumerVerdict + Send + 'static,
    ) -> impl Sized {
        let answer = move |received: &TestMessage| match handle(&to_message(received)) {
            ConsumerVerdict::Acknowledge => Answer::Ack,
            ConsumerVerdict::Reject => Answer::Nak,
        };
        self.nats.consume(Self::STREAM, Self::CONSUMER, answer).await
    }
}
