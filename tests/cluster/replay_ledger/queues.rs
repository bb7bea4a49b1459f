//! The test's publisher and consumer, and its reads of the queues.

use std::fmt;
use std::sync::{Arc, Mutex};

use futures::StreamExt;
use lapin::options::{BasicConsumeOptions, BasicRejectOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{BasicProperties, Channel, Confirmation, Connection, Consumer};
use redrive_brokers::address_guard::AddressGuard;
use redrive_brokers::rabbitmq::amqp;
use redrive_brokers::rabbitmq::replay::lock;
use tokio::sync::Notify;
use tokio::time::timeout;

use crate::support::amqp::endpoint;
use crate::support::replays::{DLQ, SOURCE};
use crate::support::world::World;
use crate::support::{PATIENCE, eventually};

pub(super) const PARKING_LOT: &str = "orders.queue.dlq.parking";

/// A message without the broker's delivery counters. Its body is `NUMBER/ERROR/TENANT`.
#[derive(Clone, PartialEq)]
pub(super) struct Letter {
    pub(super) body: String,
    pub(super) properties: BasicProperties,
}

impl Letter {
    fn from_delivery(delivery: &lapin::message::Delivery) -> Self {
        let mut headers = delivery.properties.headers().clone().unwrap_or_default().inner().clone();
        headers.retain(|name, _| !["x-delivery-count", "x-acquired-count"].contains(&name.as_str()));
        let properties = delivery.properties.clone().with_headers(headers.into());
        Self { body: String::from_utf8(delivery.data.clone()).unwrap(), properties }
    }

    fn header(&self, name: &str) -> Option<&AMQPValue> {
        self.properties.headers().as_ref()?.inner().get(name)
    }

    fn count(&self, name: &str) -> i64 {
        self.header(name).and_then(AMQPValue::as_long_long_int).unwrap_or(0)
    }

    pub(super) fn replays(&self) -> i64 {
        self.count("x-redrive-replay-count")
    }

    /// The replays that count towards `maxReplaysPerMessage`.
    pub(super) fn limited_replays(&self) -> i64 {
        self.replays() - self.count("x-redrive-recovery-count") - self.count("x-redrive-test-count")
    }

    /// The time of the last failure, in seconds since 1970.
    pub(super) fn failed_at(&self) -> Option<i64> {
        let death = || {
            let last = self.header("x-death")?.as_array()?.as_slice().first()?.as_field_table()?;
            i64::try_from(last.inner().get("time")?.as_timestamp()?).ok()
        };
        death().max(self.header("x-error-time").and_then(AMQPValue::as_long_long_int))
    }

    /// Whether the consumer rejects it even after a replay.
    pub(super) fn is_poison(&self) -> bool {
        self.body.ends_with("poison")
    }
}

impl fmt::Debug for Letter {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}+{}", self.body, self.replays())
    }
}

/// The messages in the DLQ, in the parking lot and at the consumer.
#[derive(Clone, Debug, Default)]
pub(super) struct Contents {
    pub(super) dead_letters: Vec<Letter>,
    pub(super) parked: Vec<Letter>,
    /// All replayed messages that the consumer has received.
    pub(super) consumed: Vec<Letter>,
}

impl Contents {
    pub(super) fn of(&self, queue: &str) -> &[Letter] {
        match queue {
            DLQ => &self.dead_letters,
            PARKING_LOT => &self.parked,
            _ => &self.consumed,
        }
    }
}

#[derive(Default)]
struct ConsumerState {
    consumed: Mutex<Vec<Letter>>,
    /// Notified by a message without a body, which marks the end of the work queue.
    at_end: Notify,
}

pub(super) struct Queues<'a> {
    world: &'a World,
    connection: Connection,
    channel: Channel,
    consumer: Arc<ConsumerState>,
}

impl<'a> Queues<'a> {
    pub(super) async fn connect(world: &'a World) -> Self {
        let guard = AddressGuard::new(true, []);
        let connection = amqp::connect(&endpoint(world), &guard, &world.vhost, "ledger").await.unwrap();
        let channel = connection.create_channel().await.unwrap();
        channel.confirm_select(Default::default()).await.unwrap();
        let consumer = Arc::default();
        tokio::spawn(consume(subscribe(&channel, SOURCE).await, Arc::clone(&consumer)));
        Self { world, connection, channel, consumer }
    }

    pub(super) async fn publish(&self, queue: &str, letter: &Letter) {
        let (body, properties) = (letter.body.as_bytes(), letter.properties.clone());
        let sent = self.channel.basic_publish("".into(), queue.into(), Default::default(), body, properties);
        assert_eq!(sent.await.unwrap().await.unwrap(), Confirmation::Ack(None));
    }

    /// A number that grows with each message that a worker publishes to this target.
    pub(super) async fn count_published(&self, target: &str) -> usize {
        match target {
            SOURCE => self.consumer.consumed.lock().unwrap().len(),
            _ => self.count_ready(target).await,
        }
    }

    async fn count_ready(&self, queue: &str) -> usize {
        let options = QueueDeclareOptions { passive: true, ..QueueDeclareOptions::default() };
        let declared = self.channel.queue_declare(queue.into(), options, FieldTable::default());
        declared.await.unwrap().message_count() as usize
    }

    /// Keeps surveys and plans from reading the queue, until the end of the next [`Self::read`].
    pub(super) async fn lock(&self, queue: &str) {
        let (endpoint, vhost) = (endpoint(self.world), &self.world.vhost);
        eventually("the test has the lock", async || {
            lock::acquire(&self.connection, &endpoint, vhost, queue).await.map_err(|error| error.to_string())
        })
        .await;
    }

    pub(super) async fn read(&self) -> Contents {
        self.publish(SOURCE, &Letter { body: String::new(), properties: BasicProperties::default() }).await;
        timeout(PATIENCE, self.consumer.at_end.notified()).await.expect("the consumer is alive");
        let consumed = self.consumer.consumed.lock().unwrap().clone();
        let (dead_letters, parked) = tokio::join!(self.read_queue(DLQ), self.read_queue(PARKING_LOT));
        Contents { dead_letters, parked, consumed }
    }

    /// One consumer holds all messages, so they return in their order.
    async fn read_queue(&self, queue: &str) -> Vec<Letter> {
        self.lock(queue).await;
        let count = self.count_ready(queue).await;
        let channel = self.connection.create_channel().await.unwrap();
        let mut consumer = subscribe(&channel, queue).await;
        let letters = consumer.by_ref().take(count).map(|delivery| Letter::from_delivery(&delivery.unwrap()));
        let letters = timeout(PATIENCE, letters.collect()).await.expect("no other client reads the queue");
        channel.close(200, "OK".into()).await.unwrap();
        eventually("the messages are requeued", async || {
            let ready = self.count_ready(queue).await;
            if ready >= count { Ok(()) } else { Err(format!("{ready} of {count}")) }
        })
        .await;
        lock::unlock(&self.connection, queue).await;
        letters
    }
}

async fn subscribe(channel: &Channel, queue: &str) -> Consumer {
    let options = BasicConsumeOptions::default();
    channel.basic_consume(queue.into(), "".into(), options, FieldTable::default()).await.unwrap()
}

/// Rejects new messages and poison, and accepts all other replayed messages.
async fn consume(mut deliveries: Consumer, state: Arc<ConsumerState>) -> lapin::Result<()> {
    while let Some(delivery) = deliveries.next().await.transpose()? {
        let letter = Letter::from_delivery(&delivery);
        if letter.body.is_empty() || (letter.replays() > 0 && !letter.is_poison()) {
            delivery.acker.ack(Default::default()).await?;
        } else {
            delivery.acker.reject(BasicRejectOptions { requeue: false }).await?;
        }
        if letter.body.is_empty() {
            state.at_end.notify_one();
        } else if letter.replays() > 0 {
            state.consumed.lock().unwrap().push(letter);
        }
    }
    Ok(())
}
