//! An AMQP client that publishes and consumes in a test's vhost.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use futures::StreamExt;
use futures::stream::SelectAll;
use lapin::message::Delivery;
use lapin::options::{
    BasicConsumeOptions, BasicPublishOptions, BasicQosOptions, BasicRejectOptions, ConfirmSelectOptions,
    QueueBindOptions,
};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, Connection};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::connection::EndpointParts;
use redrive_brokers::rabbitmq::{Endpoint, amqp};
use tokio::time::timeout;

use super::eventually;
use super::world::World;

/// The number of messages that are published before their confirms are awaited.
const AT_ONCE: usize = 1_000;

/// A connection to a vhost.
pub(crate) struct Wire {
    endpoint: Endpoint,
    vhost: String,
    connection: Connection,
    channel: Channel,
}

/// A consumer that rejects every message until it is stopped or the test ends.
pub(crate) struct Failing {
    rejected: Arc<AtomicUsize>,
    connection: Connection,
}

impl Failing {
    /// The number of messages rejected so far.
    pub(crate) fn rejected(&self) -> usize {
        self.rejected.load(Ordering::SeqCst)
    }

    /// Closes its connection.
    pub(crate) async fn stop(self) {
        self.connection.close(200, "done".into()).await.unwrap();
    }
}

impl Wire {
    pub(crate) async fn open(world: &World) -> Self {
        let (endpoint, vhost) = (endpoint(world), world.vhost.clone());
        let connection = connect(&endpoint, &vhost).await;
        let channel = connection.create_channel().await.unwrap();
        channel.confirm_select(ConfirmSelectOptions::default()).await.unwrap();
        Self { endpoint, vhost, connection, channel }
    }

    /// Closes the connection, which requeues its unacknowledged messages.
    pub(crate) async fn close(self) {
        self.connection.close(200, "done".into()).await.unwrap();
    }

    /// Publishes messages and asserts that each is routed and confirmed.
    pub(crate) async fn publish(&self, exchange: &str, key: &str, messages: Vec<BasicProperties>) {
        self.publish_with_body(exchange, key, messages, &[b'x'; 1_024]).await;
    }

    pub(crate) async fn publish_with_body(
        &self,
        exchange: &str,
        key: &str,
        messages: Vec<BasicProperties>,
        body: &[u8],
    ) {
        let options = BasicPublishOptions { mandatory: true, ..BasicPublishOptions::default() };
        for chunk in messages.chunks(AT_ONCE) {
            let sent = chunk.iter().map(|properties| {
                self.channel.basic_publish(exchange.into(), key.into(), options, body, properties.clone())
            });
            for confirm in futures::future::join_all(sent).await {
                assert_eq!(confirm.unwrap().await.unwrap(), Confirmation::Ack(None), "{exchange} {key}");
            }
        }
    }

    /// Redeclares an existing binding `times` times, as applications do when they start.
    pub(crate) async fn bind_again(&self, exchange: &str, queue: &str, key: &str, times: usize) {
        for _ in 0..times {
            let options = QueueBindOptions::default();
            let bound = self.channel.queue_bind(
                queue.into(),
                exchange.into(),
                key.into(),
                options,
                FieldTable::default(),
            );
            bound.await.unwrap();
        }
    }

    /// The current number of ready messages.
    pub(crate) async fn ready(&self, queue: &str) -> usize {
        let count = amqp::ready_count(&self.connection, &self.endpoint, &self.vhost, queue).await;
        usize::try_from(count.unwrap().unwrap()).unwrap()
    }

    /// Consumes and returns all ready messages.
    pub(crate) async fn drain(&self, queue: &str) -> Vec<Delivery> {
        let count = self.ready(queue).await;
        let channel = self.connection.create_channel().await.unwrap();
        let options = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
        let consumer = channel.basic_consume(queue.into(), "".into(), options, FieldTable::default());
        // lapin cancels a dropped consumer in the background, which fails a channel that is closing.
        let mut consumer = consumer.await.unwrap();
        let taken: Vec<_> = consumer.by_ref().take(count).collect().await;
        channel.close(200, "OK".into()).await.unwrap();
        taken.into_iter().map(|delivery| delivery.unwrap()).collect()
    }

    /// Consumes from the queues until `messages` distinct message ids have arrived.
    pub(crate) async fn collect(&self, queues: &[&str], messages: usize) {
        let channel = self.connection.create_channel().await.unwrap();
        let mut deliveries = SelectAll::new();
        for queue in queues {
            let options = BasicConsumeOptions { no_ack: true, ..BasicConsumeOptions::default() };
            let consumer = channel.basic_consume((*queue).into(), "".into(), options, FieldTable::default());
            deliveries.push(consumer.await.unwrap());
        }
        let mut found = BTreeSet::new();
        eventually(&format!("{messages} messages in {queues:?}"), async || {
            while found.len() < messages
                && let Ok(Some(delivery)) = timeout(Duration::from_secs(1), deliveries.next()).await
            {
                found.insert(id(&delivery.unwrap()));
            }
            if found.len() >= messages { Ok(()) } else { Err(format!("{}", found.len())) }
        })
        .await;
    }

    /// Consumes all ready messages and groups the copies by message id.
    pub(crate) async fn copies(&self, queue: &str) -> Copies {
        let mut copies: BTreeMap<String, Vec<Option<String>>> = BTreeMap::new();
        for delivery in self.drain(queue).await {
            copies.entry(id(&delivery)).or_default().push(header(&delivery, "x-redrive-replay-id"));
        }
        Copies(copies)
    }

    /// Starts an auto-ack consumer on a new connection. It runs until that connection is closed.
    pub(crate) async fn succeed(&self, queue: &str) -> Connection {
        self.consume(queue, true).await
    }

    /// Like [`Self::succeed`], but leaves all messages unacknowledged.
    pub(crate) async fn keep(&self, queue: &str) -> Connection {
        self.consume(queue, false).await
    }

    async fn consume(&self, queue: &str, no_ack: bool) -> Connection {
        let connection = connect(&self.endpoint, &self.vhost).await;
        let channel = connection.create_channel().await.unwrap();
        let options = BasicConsumeOptions { no_ack, ..BasicConsumeOptions::default() };
        let consumer = channel.basic_consume(queue.into(), "".into(), options, FieldTable::default());
        let mut deliveries = consumer.await.unwrap();
        tokio::spawn(async move {
            let _channel = channel;
            while let Some(Ok(_)) = deliveries.next().await {}
        });
        connection
    }

    /// Starts a consumer whose messages the test must acknowledge or reject.
    pub(crate) async fn deliveries(&self, queue: &str) -> lapin::Consumer {
        let options = BasicConsumeOptions::default();
        self.channel.basic_consume(queue.into(), "".into(), options, FieldTable::default()).await.unwrap()
    }

    /// Polls with `basic.get`. The test must acknowledge or reject the message.
    pub(crate) async fn poll(&self, queue: &str) -> lapin::Result<Option<Delivery>> {
        Ok(self.channel.basic_get(queue.into(), Default::default()).await?.map(|message| message.delivery))
    }

    /// Starts a consumer on a new connection that rejects every message without requeueing.
    pub(crate) async fn fail(&self, queue: &str) -> Failing {
        let connection = connect(&self.endpoint, &self.vhost).await;
        let channel = connection.create_channel().await.unwrap();
        channel.basic_qos(100, BasicQosOptions::default()).await.unwrap();
        let options = BasicConsumeOptions::default();
        let consumer = channel.basic_consume(queue.into(), "".into(), options, FieldTable::default());
        let mut deliveries = consumer.await.unwrap();
        let rejected = Arc::new(AtomicUsize::new(0));
        let count = Arc::clone(&rejected);
        tokio::spawn(async move {
            let _channel = channel;
            while let Some(Ok(delivery)) = deliveries.next().await {
                if delivery.acker.reject(BasicRejectOptions { requeue: false }).await.is_err() {
                    return;
                }
                count.fetch_add(1, Ordering::SeqCst);
            }
        });
        Failing { rejected, connection }
    }
}

/// The replay ids of all copies of each message, by message id.
pub(crate) struct Copies(BTreeMap<String, Vec<Option<String>>>);

impl Copies {
    /// The distinct message ids.
    pub(crate) fn ids(&self) -> BTreeSet<String> {
        self.0.keys().cloned().collect()
    }

    /// The ids in `0..messages` that are missing.
    pub(crate) fn lost(&self, messages: usize) -> Vec<usize> {
        (0..messages).filter(|number| !self.0.contains_key(&number.to_string())).collect()
    }

    /// The number of duplicates.
    pub(crate) fn doubled(&self) -> usize {
        self.0.values().map(|copies| copies.len() - 1).sum()
    }

    /// Asserts that all copies of a message have the same replay id, and that none lacks it.
    pub(crate) fn assert_alike(&self) {
        for (message, copies) in &self.0 {
            let alike = copies.iter().all(|id| id.is_some() && *id == copies[0]);
            assert!(alike, "copies of {message}: {copies:?}");
        }
    }
}

/// The endpoint of the world's broker, with the administrator's credentials.
pub(crate) fn endpoint(world: &World) -> Endpoint {
    let broker = &world.broker;
    let uri = format!("http://{}", broker.address);
    let parts = EndpointParts {
        uri: &uri,
        amqp_uri: Some(&broker.amqp),
        username: &broker.user,
        password: &broker.password,
        ..EndpointParts::default()
    };
    Endpoint::new(parts).unwrap()
}

async fn connect(endpoint: &Endpoint, vhost: &str) -> Connection {
    amqp::connect(endpoint, &AddressGuard::new(true, []), vhost, "test").await.unwrap()
}

/// The properties of persistent messages with numbers as their ids.
pub(crate) fn numbered(numbers: std::ops::Range<usize>) -> Vec<BasicProperties> {
    let one = |number: usize| {
        BasicProperties::default().with_delivery_mode(2).with_message_id(number.to_string().into())
    };
    numbers.map(one).collect()
}

/// Like [`numbered`], with an `x-death` time later than the start of any replay.
pub(crate) fn died_later(numbers: std::ops::Range<usize>) -> Vec<BasicProperties> {
    let (mut death, mut headers) = (FieldTable::default(), FieldTable::default());
    death.insert("time".into(), AMQPValue::Timestamp(u32::MAX.into()));
    headers.insert("x-death".into(), AMQPValue::FieldArray(vec![AMQPValue::FieldTable(death)].into()));
    numbered(numbers).into_iter().map(|properties| properties.with_headers(headers.clone())).collect()
}

pub(crate) fn id(delivery: &Delivery) -> String {
    delivery.properties.message_id().as_ref().map(ToString::to_string).unwrap_or_default()
}

/// A header's value as a string.
pub(crate) fn header(delivery: &Delivery, name: &str) -> Option<String> {
    match delivery.properties.headers().as_ref()?.inner().get(name)? {
        AMQPValue::LongString(text) => Some(text.to_string()),
        other => Some(format!("{other:?}")),
    }
}
