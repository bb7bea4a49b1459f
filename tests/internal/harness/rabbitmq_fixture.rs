use std::ops::Range;
use std::panic::AssertUnwindSafe;
use std::sync::Arc;

use futures::{FutureExt, StreamExt};
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicGetOptions, BasicPublishOptions, BasicQosOptions,
    BasicRejectOptions,
};
use lapin::types::FieldTable;
use redrive_brokers::interface::Broker;
use redrive_brokers::rabbitmq::{RabbitMq, convert};
use redrive_dead_letter::message::Message;
use redrive_topology::model::{ApplyTo, QueueType};
use serde_json::json;
use tokio_util::task::AbortOnDropHandle;

use super::fixture::{BrokerFixture, DLQ, EXCHANGE, HoldingFixture, QueueFixture, ROUTING_KEY, WORK_QUEUE};
use super::wait_until;
use crate::internal_tests::memory_broker::ConsumerVerdict;
use crate::internal_tests::rabbitmq::support::{Version, Vhost, encode, guard, in_vhost, open_channel};

pub(crate) struct RabbitMqFixture {
    pub(crate) vhost: Vhost,
}

impl RabbitMqFixture {
    /// Runs a test in its own vhost.
    pub(crate) async fn run(version: Version, test: impl AsyncFnOnce(&Self)) {
        let test = async |vhost: Vhost| {
            vhost.queue(DLQ, QueueType::Quorum, [("x-delivery-limit", (-1).into())]).await;
            let route = [("x-dead-letter-exchange", "".into()), ("x-dead-letter-routing-key", DLQ.into())];
            vhost.queue(WORK_QUEUE, QueueType::Quorum, route).await;
            vhost.exchange(EXCHANGE, "fanout", []).await;
            vhost.bind(EXCHANGE, WORK_QUEUE, "", []).await;
            vhost.assert_spread(WORK_QUEUE, DLQ).await;
            let fixture = Self { vhost };
            let outcome = AssertUnwindSafe(test(&fixture)).catch_unwind().await;
            fixture.vhost.raw("DELETE", &format!("/users/{}", encode(&fixture.vhost.name)), None).await;
            outcome.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
        };
        Box::pin(in_vhost(version, "interface", test)).await;
    }
}

impl BrokerFixture for RabbitMqFixture {
    fn client(&self) -> Arc<dyn Broker> {
        RabbitMq::client(Arc::new(self.vhost.version.endpoint()), guard())
    }

    async fn client_without_read_permission(&self) -> Arc<dyn Broker> {
        let Vhost { name, version, .. } = &self.vhost;
        let user = json!({"password": name, "tags": "management"});
        assert_eq!(self.vhost.raw("PUT", &format!("/users/{}", encode(name)), Some(user)).await.0, 201);
        let path = format!("/permissions/{0}/{0}", encode(name));
        let permissions = json!({"configure": ".*", "write": ".*", "read": ""});
        assert_eq!(self.vhost.raw("PUT", &path, Some(permissions)).await.0, 201);
        RabbitMq::client(Arc::new(version.endpoint_as(name, name)), guard())
    }

    fn vhost(&self) -> &str {
        &self.vhost.name
    }

    async fn publish(&self, numbers: Range<u32>) {
        for _ in numbers {
            self.vhost.publish(EXCHANGE, ROUTING_KEY).await;
        }
    }

    async fn finish_next(&self, finished: u32) -> u32 {
        self.vhost.wait(WORK_QUEUE).await.acker.ack(BasicAckOptions::default()).await.unwrap();
        finished
    }

    async fn dead_letter(&self, messages: Vec<Message>) {
        let expected = self.count_ready(DLQ).await + messages.len() as u64;
        let count = messages.len();
        let mut confirms = Vec::new();
        for Message { properties, body, .. } in messages {
            let properties = convert::to_properties(properties).unwrap();
            let options = BasicPublishOptions::default();
            let publish = self.vhost.channel.basic_publish(
                EXCHANGE.into(),
                ROUTING_KEY.into(),
                options,
                &body,
                properties,
            );
            confirms.push(publish.await.unwrap());
        }
        for confirm in confirms {
            assert!(confirm.await.unwrap().is_ack());
        }
        for _ in 0..count {
            self.vhost.reject(WORK_QUEUE).await;
        }
        wait_until("the dead letters have arrived", async || self.count_ready(DLQ).await == expected).await;
    }

    async fn count_ready(&self, queue: &str) -> u64 {
        self.vhost.ready(queue).await.into()
    }

    async fn take_ready(&self, queue: &str) -> Vec<Message> {
        let mut messages = Vec::new();
        let options = BasicGetOptions { no_ack: true };
        while let Some(taken) = self.vhost.channel.basic_get(queue.into(), options).await.unwrap() {
            messages.push(convert::message(taken.delivery));
        }
        messages
    }

    async fn consume(
        &self,
        mut handle: impl FnMut(&Message) -> ConsumerVerdict + Send + 'static,
    ) -> impl Sized {
        let (connection, channel) = open_channel(self.vhost.version, &self.vhost.name).await;
        channel.basic_qos(1, BasicQosOptions::default()).await.unwrap();
        let options = BasicConsumeOptions::default();
        let consume = channel.basic_consume(WORK_QUEUE.into(), "".into(), options, FieldTable::default());
        let mut consumer = consume.await.unwrap();
        AbortOnDropHandle::new(tokio::spawn(async move {
            let _open = (connection, channel);
            while let Some(Ok(delivery)) = consumer.next().await {
                let acker = delivery.acker.clone();
                match handle(&convert::message(delivery)) {
                    ConsumerVerdict::Acknowledge => acker.ack(BasicAckOptions::default()).await.unwrap(),
                    ConsumerVerdict::Reject => acker.reject(BasicRejectOptions::default()).await.unwrap(),
                };
            }
        }))
    }
}

impl QueueFixture for RabbitMqFixture {
    async fn limit_work_queue(&self, length: u64) {
        let limit = [("max-length", length.cast_signed().into())];
        self.vhost.policy("limit", &format!("^{WORK_QUEUE}$"), ApplyTo::Queues, limit).await;
    }
}

impl HoldingFixture for RabbitMqFixture {
    async fn hold_one(&self, queue: &str) -> impl Sized {
        let (connection, channel) = open_channel(self.vhost.version, &self.vhost.name).await;
        assert!(channel.basic_get(queue.into(), BasicGetOptions::default()).await.unwrap().is_some());
        (connection, channel)
    }
}
