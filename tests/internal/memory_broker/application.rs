//! What a test does as the application and as the broker's administrator.

use std::time::Duration;

use redrive_brokers::interface::BrokerError;
use redrive_dead_letter::message::death::deaths;
use redrive_dead_letter::message::{HeaderTable, HeaderValue, Message, Outgoing};
use redrive_worker::clock;
use tokio_util::task::AbortOnDropHandle;

use super::MemoryBroker;
use super::state::{BrokerState, Connection, HeldMessage, MemoryQueue};

/// How long a consumer works on each message.
const HANDLING_TIME: Duration = Duration::from_millis(2);

/// How long a consumer waits before it connects again.
const RECONNECT_DELAY: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ConsumerVerdict {
    Acknowledge,
    /// The message goes to the dead-letter queue, with `x-death`.
    Reject,
}

impl MemoryBroker {
    pub(crate) fn declare(&self, name: &str, dead_letter_queue: Option<&str>) {
        let queue =
            MemoryQueue { dead_letter_queue: dead_letter_queue.map(str::to_owned), ..MemoryQueue::default() };
        self.state.change(|state| state.queues.insert(name.to_owned(), queue));
    }

    pub(crate) fn delete(&self, name: &str) {
        self.state.change(|state| state.queues.remove(name));
    }

    pub(crate) fn set_max_length(&self, name: &str, limit: u64) {
        self.state.change(|state| state.queue_mut(name).expect("a queue").max_length = Some(limit));
    }

    /// A broker that goes down closes all connections, and keeps its messages.
    pub(crate) fn set_down(&self, is_down: bool) {
        self.state.change(|state| {
            state.is_down = is_down;
            for connection in state.connections.clone().into_iter().filter(|_| is_down) {
                state.disconnect(connection);
            }
        });
    }

    /// Routes all messages of an exchange to one queue.
    pub(crate) fn bind(&self, exchange: &str, queue: &str) {
        self.state.change(|state| state.exchanges.insert(exchange.to_owned(), queue.to_owned()));
    }

    /// Adds a dead letter, as if a consumer of this queue had rejected the message.
    pub(crate) fn dead_letter(&self, name: &str, message: Outgoing) {
        self.state.change(|state| dead_letter(state, name, message.into())).expect("a queue");
    }

    pub(crate) fn count_ready(&self, name: &str) -> u64 {
        self.state.0.borrow().queues[name].ready()
    }

    /// The ready and the unacknowledged messages, in their order.
    pub(crate) fn messages(&self, name: &str) -> Vec<Message> {
        self.state.0.borrow().queues[name].messages.values().map(|stored| stored.message.clone()).collect()
    }

    /// Removes the ready messages, and returns them in their order.
    pub(crate) fn take_ready(&self, name: &str) -> Vec<Message> {
        self.state.change(|state| {
            let messages = &mut state.queue_mut(name).expect("a queue").messages;
            messages
                .extract_if(.., |_, stored| stored.holder.is_none())
                .map(|(_, stored)| stored.message)
                .collect()
        })
    }

    /// How often the queue has delivered a message to any reader.
    pub(crate) fn deliveries(&self, name: &str) -> u64 {
        self.state.0.borrow().queues[name].counters.delivered
    }

    /// Adds a consumer that takes no message, until the result is dropped.
    pub(crate) fn add_idle_consumer(&self, name: &str) -> impl Send + use<> {
        self.subscribe(name).expect("a queue")
    }

    /// Holds the first ready message until the result is dropped.
    pub(crate) fn hold_one(&self, name: &str) -> impl Send + use<> {
        let connection = self.connect().expect("the broker is up");
        assert_eq!(connection.deliver(name, 1).expect("a queue").len(), 1);
        connection
    }

    /// Consumes one message at a time until the result is dropped.
    pub(crate) fn consume<F>(&self, name: &str, mut handle: F) -> AbortOnDropHandle<()>
    where
        F: FnMut(&mut Message) -> ConsumerVerdict + Send + 'static,
    {
        let broker = self.clone();
        let name = name.to_owned();
        let mut subscribed = broker.subscribe(&name);
        AbortOnDropHandle::new(tokio::spawn(async move {
            loop {
                while let Ok(connection) = &subscribed
                    && consume_one(connection, &name, &mut handle).await.is_ok()
                {}
                tokio::time::sleep(RECONNECT_DELAY).await;
                subscribed = broker.subscribe(&name);
            }
        }))
    }

    pub(super) fn subscribe(&self, name: &str) -> Result<Connection, BrokerError> {
        let connection = self.connect()?;
        connection.change(|state| Ok(state.queue_mut(name)?.consumers.insert(connection.id)))?;
        Ok(connection)
    }
}

async fn consume_one(
    connection: &Connection,
    name: &str,
    handle: &mut impl FnMut(&mut Message) -> ConsumerVerdict,
) -> Result<(), BrokerError> {
    connection.wait_for(|state| state.queues.get(name).is_none_or(|queue| queue.ready() > 0)).await;
    let Some(HeldMessage { id, mut message }) = connection.deliver(name, 1)?.pop() else { return Ok(()) };
    tokio::time::sleep(HANDLING_TIME).await;
    connection.change(|state| match handle(&mut message) {
        ConsumerVerdict::Acknowledge => state.queue_mut(name).map(|queue| queue.acknowledge(id)),
        ConsumerVerdict::Reject => {
            state.queue_mut(name)?.messages.remove(&id);
            dead_letter(state, name, message)
        }
    })
}

fn dead_letter(state: &mut BrokerState, name: &str, message: Message) -> Result<(), BrokerError> {
    let Some(dlq) = state.queue(name)?.dead_letter_queue.clone() else { return Ok(()) };
    state.publish(to_rejected(name, message, dlq));
    Ok(())
}

/// The message that a consumer of the queue `name` has rejected, addressed to its next queue.
pub(super) fn to_rejected(name: &str, message: Message, next_queue: String) -> Outgoing {
    let earlier: u64 = deaths(&message).entries.iter().map(|death| death.count).sum();
    let Message { origin, exchange, routing_key, mut properties, body, .. } = message;
    let death = HeaderTable::from([
        ("count".to_owned(), HeaderValue::I64(earlier.cast_signed() + 1)),
        ("exchange".to_owned(), exchange.as_str().into()),
        ("queue".to_owned(), name.into()),
        ("reason".to_owned(), "rejected".into()),
        ("routing-keys".to_owned(), HeaderValue::Array(vec![routing_key.as_str().into()])),
        ("time".to_owned(), HeaderValue::Timestamp(clock::now().as_second().unsigned_abs())),
    ]);
    let deaths = HeaderValue::Array(vec![HeaderValue::Table(death)]);
    properties.headers.get_or_insert_default().insert("x-death".to_owned(), deaths);
    Outgoing { origin, exchange: String::new(), routing_key: next_queue, properties, body }
}
