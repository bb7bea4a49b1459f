use std::collections::BTreeMap;
use std::ops::Range;
use std::sync::{Arc, Mutex};

use redrive_brokers::interface::Broker;
use redrive_brokers::sqs::Sqs as SqsBroker;
use redrive_brokers::sqs::endpoint::SqsEndpoint;
use redrive_dead_letter::message::Message;
use redrive_testkit::sqs::{Faults, REGION, Sqs, TestMessage, User};

use super::fixture::{BrokerFixture, DLQ, HoldingFixture, WORK_QUEUE};
use crate::internal_tests::memory_broker::ConsumerVerdict;

/// Standard queues in an account of their own, with [`Faults::USUAL`].
pub(crate) struct SqsFixture {
    pub(crate) sqs: Sqs,
    /// The ids that SQS has assigned, by body.
    ids: Mutex<BTreeMap<String, String>>,
}

fn to_message(received: &TestMessage) -> Message {
    Message { body: received.body.clone().into_bytes(), ..Message::default() }
}

fn client_of(sqs: &Sqs, user: &User) -> Arc<dyn Broker> {
    SqsBroker::client(SqsEndpoint::for_test(REGION, sqs.endpoint(), &user.access_key, &user.secret_key))
}

impl SqsFixture {
    pub(crate) async fn new() -> Self {
        let sqs = Sqs::connect();
        sqs.create_queue(DLQ, &[]).await;
        sqs.create_source(WORK_QUEUE, DLQ).await;
        sqs.set_faults(Faults::USUAL).await;
        Self { sqs, ids: Mutex::default() }
    }
}

impl BrokerFixture for SqsFixture {
    /// Each client is another user. So a duplicate never reaches a second reader, against which SQS has no means.
    fn client(&self) -> Arc<dyn Broker> {
        client_of(&self.sqs, &self.sqs.other_admin())
    }

    async fn client_without_read_permission(&self) -> Arc<dyn Broker> {
        let user = self.sqs.create_user("observer", &[("sqs:Get*", "*"), ("sqs:List*", "*")]).await;
        client_of(&self.sqs, &user)
    }

    fn vhost(&self) -> &'static str {
        ""
    }

    fn keeps_order(&self) -> bool {
        false
    }

    fn has_binary_bodies(&self) -> bool {
        false
    }

    fn sends_tests_first(&self) -> bool {
        true
    }

    async fn publish(&self, numbers: Range<u32>) {
        self.sqs.send(WORK_QUEUE, &Vec::from_iter(numbers.map(TestMessage::new))).await;
    }

    async fn finish_next(&self, _: u32) -> u32 {
        let held = self.sqs.hold(WORK_QUEUE, 1).await;
        self.sqs.delete(WORK_QUEUE, &held).await;
        held[0].body.parse().unwrap()
    }

    async fn dead_letter(&self, messages: Vec<Message>) {
        let bodies =
            Vec::from_iter(messages.into_iter().map(|message| String::from_utf8(message.body).unwrap()));
        let ids =
            self.sqs.dead_letter(WORK_QUEUE, &Vec::from_iter(bodies.iter().map(TestMessage::new))).await;
        self.ids.lock().unwrap().extend(bodies.into_iter().zip(ids));
    }

    fn message_id(&self, number: u32) -> String {
        self.ids.lock().unwrap()[&number.to_string()].clone()
    }

    async fn count_ready(&self, queue: &str) -> u64 {
        self.sqs.counts(queue).await.visible
    }

    async fn take_ready(&self, queue: &str) -> Vec<Message> {
        self.sqs.take(queue).await.iter().map(to_message).collect()
    }

    async fn expire_leases(&self) {
        self.sqs.expire_leases(DLQ).await;
    }

    async fn consume(
        &self,
        mut handle: impl FnMut(&Message) -> ConsumerVerdict + Send + 'static,
    ) -> impl Sized {
        self.sqs.consume(WORK_QUEUE, move |received| {
            matches!(handle(&to_message(received)), ConsumerVerdict::Acknowledge)
        })
    }
}

impl HoldingFixture for SqsFixture {
    /// Holds order 0, because no message is the first. The lease lasts as long as the fixture.
    async fn hold_one(&self, queue: &str) -> impl Sized {
        let mut others = self.sqs.hold(queue, usize::MAX).await;
        others.retain(|message| message.body != "0");
        self.sqs.release(queue, &others).await;
    }
}
