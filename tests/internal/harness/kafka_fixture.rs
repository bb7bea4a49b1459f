use std::fs::File;
use std::ops::Range;
use std::sync::Arc;

use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::interface::{Broker, MessageVisitor};
use redrive_brokers::kafka::config::ClientConfig;
use redrive_brokers::kafka::{Kafka as KafkaBroker, KafkaOptions};
use redrive_dead_letter::message::Message;
use redrive_testkit::kafka::{Kafka, Resource, TestRecord, User, pki};
use tokio_util::sync::CancellationToken;

use super::fixture::{BrokerFixture, DLQ, WORK_QUEUE};
use crate::actions::access::readable_queue::ReadableQueue;
use crate::internal_tests::memory_broker::ConsumerVerdict;

/// Topics of one partition, and a user who sees no others.
///
/// Unlike other fixtures it calls the interface, to learn which dead letters the ledger has settled. A new client does
/// that, so the answer comes from the broker.
pub(crate) struct KafkaFixture {
    pub(crate) kafka: Kafka,
    user: User,
    /// Kafka has no vhosts, so tests take turns with the topics.
    _lock: File,
}

struct Collected(Vec<Message>);

impl MessageVisitor for Collected {
    fn visit(&mut self, message: Message) {
        self.0.push(message);
    }
}

impl KafkaFixture {
    pub(crate) async fn new() -> Self {
        let kafka = Kafka::connect();
        let lock =
            File::create(pki("").with_file_name(format!("contract-{}.lock", kafka.address()))).unwrap();
        lock.lock().unwrap();
        let user = kafka.create_user("redrive").await;
        let ledger = format!("{DLQ}.redrive");
        for topic in [WORK_QUEUE, DLQ, &ledger] {
            kafka.delete_topic(topic).await;
            kafka.allow(&user, Resource::Topic(topic), &["ALL"]).await;
        }
        kafka.allow(&user, Resource::AllGroups, &["DESCRIBE"]).await;
        kafka.allow(&user, Resource::Cluster, &["DESCRIBE"]).await;
        kafka.create_topic(WORK_QUEUE, 1, &[]).await;
        kafka.create_topic(DLQ, 1, &[]).await;
        Self { kafka, user, _lock: lock }
    }

    fn client_of(&self, user: &User) -> Arc<dyn Broker> {
        let config = self.kafka.client_config(user);
        let endpoint = ClientConfig::from_file(None, Some(config.path()), &[]).unwrap().endpoint;
        KafkaBroker::client(endpoint, KafkaOptions::default(), AddressGuard::new(true, []))
    }

    fn group(&self) -> String {
        self.kafka.name("billing")
    }

    async fn read_ready(&self, topic: &str) -> Vec<Message> {
        if topic != DLQ {
            let to_message =
                |record: TestRecord| Message { body: record.value.unwrap(), ..Message::default() };
            return self.kafka.records(topic).await.into_iter().map(to_message).collect();
        }
        let stop = CancellationToken::new();
        let queue = ReadableQueue::without_pipeline(String::new(), DLQ.to_owned());
        let queue = queue.open(&*self.client(), "a fixture", &stop).await.unwrap();
        let scan = queue.scan(10_000, &stop, Collected(Vec::new())).await.unwrap();
        queue.close().await;
        scan.visitor.0
    }
}

impl BrokerFixture for KafkaFixture {
    fn client(&self) -> Arc<dyn Broker> {
        self.client_of(&self.user)
    }

    async fn client_without_read_permission(&self) -> Arc<dyn Broker> {
        let user = self.kafka.create_user("observer").await;
        for topic in [WORK_QUEUE, DLQ] {
            self.kafka.allow(&user, Resource::Topic(topic), &["DESCRIBE"]).await;
        }
        self.client_of(&user)
    }

    fn vhost(&self) -> &'static str {
        ""
    }

    async fn publish(&self, numbers: Range<u32>) {
        let records = Vec::from_iter(numbers.map(|number| TestRecord::new(number.to_string())));
        self.kafka.produce(WORK_QUEUE, &records).await;
    }

    async fn finish_next(&self, finished: u32) -> u32 {
        self.kafka.commit(&self.group(), WORK_QUEUE, 0, i64::from(finished) + 1).await;
        finished
    }

    async fn dead_letter(&self, messages: Vec<Message>) {
        let group = self.group();
        let to_record = |message: Message| {
            TestRecord::new(message.body).failed_in_spring(WORK_QUEUE, &group, "shop.Rejected", "rejected")
        };
        self.kafka.produce(DLQ, &Vec::from_iter(messages.into_iter().map(to_record))).await;
    }

    fn message_id(&self, number: u32) -> String {
        format!("0:{number}")
    }

    async fn count_ready(&self, queue: &str) -> u64 {
        self.read_ready(queue).await.len() as u64
    }

    async fn take_ready(&self, queue: &str) -> Vec<Message> {
        const END_OF_PARTITION: i64 = -1;
        let messages = self.read_ready(queue).await;
        self.kafka.delete_records(queue, 0, END_OF_PARTITION).await;
        messages
    }

    /// The consumer is another process, which runs until the fixture is dropped. So `handle` decides in advance, for
    /// each current dead letter.
    async fn consume(
        &self,
        mut handle: impl FnMut(&Message) -> ConsumerVerdict + Send + 'static,
    ) -> impl Sized {
        let mut failing = self.read_ready(DLQ).await;
        failing.retain(|message| matches!(handle(message), ConsumerVerdict::Reject));
        let values =
            Vec::from_iter(failing.into_iter().map(|message| String::from_utf8(message.body).unwrap()));
        self.kafka.consume_failing(&self.group(), WORK_QUEUE, DLQ, &values).await;
    }
}
