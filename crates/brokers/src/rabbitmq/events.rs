//! Broker events: the changes that the plugin `rabbitmq_event_exchange` reports.
//!
//! Guarantees: a burst of events takes bounded memory on both sides. The broker keeps the newest [`KEPT`] events, in a
//! queue that is deleted with the connection, and no more than [`PREFETCH`] are in flight. [`ReceivedEvents::complete`]
//! reports whether events may have been dropped.
//!
//! Only events of queues, exchanges, bindings, policies and vhosts are consumed; `topology::changes` interprets them.
//! The exchange shows all vhosts to any user who may read it, so the caller must choose the credentials with care.

use std::time::Duration;

use futures::{FutureExt, StreamExt};
use lapin::message::Delivery;
use lapin::options::{
    BasicAckOptions, BasicConsumeOptions, BasicQosOptions, QueueBindOptions, QueueDeclareOptions,
};
use lapin::types::{AMQPValue, FieldTable, ShortString};
use lapin::{Channel, Connection, Consumer};
use redrive_topology::changes::{BrokerChange, BrokerEvent};
use redrive_topology::model::{Args, Binding, Destination};
use tokio::time::timeout;

use super::amqp::{self, classify_error, code, late, reply};
use super::connection::Endpoint;
use super::http::REQUEST_TIMEOUT;
use crate::address_guard::AddressGuard;
use crate::interface::BrokerError;

/// The exchange of the plugin.
pub const EXCHANGE: &str = "amq.rabbitmq.event";

/// The maximum length of the event queue. The broker drops the oldest events.
pub const KEPT: u32 = 5_000;

/// The maximum number of unacknowledged events.
pub const PREFETCH: u16 = 256;

/// The routing keys to bind. `binding.*` comes first, so that the event of the second binding proves that the broker
/// publishes events. Setting an operator policy emits `policy.set`, but clearing it has its own key.
const KEYS: [&str; 6] =
    ["binding.*", "queue.*", "exchange.*", "policy.*", "operator.policy.cleared", "vhost.*"];

/// The number of events between two checks of the queue's depth. A queue that was full is still more than half full by
/// then.
const ASKED: u32 = KEPT / 4;

/// If no event arrives for this long, none is queued on the broker.
const PAUSE: Duration = Duration::from_millis(200);

/// The first event arrives within this time, even from a busy broker.
const FIRST_EVENT: Duration = Duration::from_secs(10);

/// The user name in events that the broker itself caused.
const INTERNAL_USER: &str = "rmq-internal";

/// Why no events can be consumed from a broker.
#[derive(Clone, Debug, thiserror::Error)]
pub enum EventsError {
    /// The plugin is not enabled, or has its exchange in another vhost.
    #[error(
        "the broker has no exchange amq.rabbitmq.event in the vhost {vhost:?}: enable the plugin rabbitmq_event_exchange"
    )]
    NoExchange {
        /// The vhost that was checked.
        vhost: String,
    },
    /// The user may not consume events.
    #[error(
        "the user {user:?} may not consume the broker's events: give it configure and write on ^amq\\.gen- and read on ^amq\\.(gen-|rabbitmq\\.event$) in the vhost {vhost:?}"
    )]
    Forbidden {
        /// The user.
        user: String,
        /// The vhost in which the user needs the permissions.
        vhost: String,
    },
    /// RabbitMQ publishes events only while it knows of a binding, and can miss it if two clients bind at the same
    /// moment.
    #[error(
        "the broker's exchange amq.rabbitmq.event has bindings, but publishes no events: docs/operate/broker-settings.md, known bugs of RabbitMQ, explains how to start it again"
    )]
    NotPublished,
    /// There is no connection.
    #[error(transparent)]
    Broker(#[from] BrokerError),
}

/// A batch of broker events.
#[derive(Clone, Debug)]
pub struct ReceivedEvents {
    /// The events, oldest first.
    pub events: Vec<BrokerEvent>,
    /// `false` if earlier events may have been dropped.
    pub complete: bool,
}

/// A consumer of a broker's events.
pub struct EventConsumer {
    channel: Channel,
    consumer: Consumer,
    queue: ShortString,
    /// Events received since the last check of the queue's depth.
    unasked: u32,
    /// Whether the queue was so deep that events may have been dropped.
    was_full: bool,
    endpoint: Endpoint,
    vhost: String,
    /// Closes when it is dropped.
    _connection: Connection,
}

impl EventConsumer {
    /// Connects and begins to consume. Every later change is received as an event.
    ///
    /// # Errors
    /// [`EventsError`]; each request may take 30 seconds.
    pub async fn open(endpoint: &Endpoint, guard: &AddressGuard, vhost: &str) -> Result<Self, EventsError> {
        let explained = |error: BrokerError| match error {
            BrokerError::Forbidden { .. } => forbidden(endpoint, vhost),
            error => EventsError::Broker(error),
        };
        let connection = amqp::connect_small(endpoint, guard, vhost, "redrive events", amqp::EVENT_FRAME)
            .await
            .map_err(explained)?;
        let begin = async {
            let channel = amqp::open_channel(&connection).await?;
            let queue = declare(&channel).await?;
            bind(&channel, &queue).await?;
            channel.basic_qos(PREFETCH, BasicQosOptions::default()).await?;
            let options = BasicConsumeOptions { exclusive: true, ..BasicConsumeOptions::default() };
            let consumer =
                channel.basic_consume(queue.clone(), "".into(), options, FieldTable::default()).await?;
            Ok((channel, consumer, queue))
        };
        let (channel, consumer, queue) = answered(endpoint, vhost, begin).await?;
        let mut events = Self {
            channel,
            consumer,
            queue,
            unasked: 0,
            was_full: false,
            endpoint: endpoint.clone(),
            vhost: vhost.to_owned(),
            _connection: connection,
        };
        let first =
            timeout(FIRST_EVENT, events.consumer.next()).await.map_err(|_| EventsError::NotPublished)?;
        // This event is acknowledged together with the next batch.
        events.delivered(first)?;
        Ok(events)
    }

    /// Waits for the next event, and returns it with any others that have arrived. Cancel-safe.
    ///
    /// # Errors
    /// [`EventsError::Broker`] once the connection is lost.
    pub async fn next(&mut self) -> Result<ReceivedEvents, EventsError> {
        if self.unasked >= ASKED {
            self.was_full |= self.waiting().await? >= KEPT / 2;
            self.unasked = 0;
        }
        let first = match timeout(PAUSE, self.consumer.next()).await {
            Ok(next) => next,
            Err(_) if std::mem::take(&mut self.was_full) => {
                return Ok(ReceivedEvents { events: Vec::new(), complete: false });
            }
            Err(_) => self.consumer.next().await,
        };
        let mut delivery = self.delivered(first)?;
        let mut received = ReceivedEvents { events: Vec::new(), complete: true };
        let mut taken = 1_u16;
        received.events.extend(read(&delivery));
        while taken < PREFETCH / 2
            && let Some(next) = self.consumer.next().now_or_never()
        {
            delivery = self.delivered(next)?;
            received.events.extend(read(&delivery));
            taken += 1;
        }
        self.unasked += u32::from(taken);
        // One acknowledgement covers the batch. A failure shows up at the next delivery.
        let all = BasicAckOptions { multiple: true };
        let _ = self.channel.basic_ack(delivery.delivery_tag, all).now_or_never();
        Ok(received)
    }

    /// Checks that events still arrive: disabling the plugin deletes the exchange, and with it this connection's
    /// bindings, without a notification.
    ///
    /// # Errors
    /// [`EventsError`], if events no longer arrive.
    pub async fn check(&self) -> Result<(), EventsError> {
        answered(&self.endpoint, &self.vhost, bind(&self.channel, &self.queue)).await
    }

    /// The number of ready messages in the event queue.
    async fn waiting(&self) -> Result<u32, EventsError> {
        let ask = amqp::declare_passively(&self.channel, self.queue.clone());
        Ok(answered(&self.endpoint, &self.vhost, ask).await?.ready)
    }

    fn delivered(&self, next: Option<lapin::Result<Delivery>>) -> Result<Delivery, EventsError> {
        match next {
            Some(Ok(delivery)) => Ok(delivery),
            Some(Err(error)) => {
                Err(classify_error(&self.endpoint, &self.vhost, "consume events", error).into())
            }
            // The queue was deleted, or the node that it was on has stopped.
            None => Err(EventsError::Broker(BrokerError::Unreachable {
                address: self.endpoint.amqp.to_string(),
                why: "the consumer of events has ended",
                source: None,
            })),
        }
    }
}

fn forbidden(endpoint: &Endpoint, vhost: &str) -> EventsError {
    EventsError::Forbidden { user: endpoint.credentials.username.clone(), vhost: vhost.to_owned() }
}

async fn answered<T>(
    endpoint: &Endpoint,
    vhost: &str,
    work: impl Future<Output = lapin::Result<T>>,
) -> Result<T, EventsError> {
    match timeout(REQUEST_TIMEOUT, work).await {
        Ok(Ok(answer)) => Ok(answer),
        Ok(Err(error)) => match reply(&error) {
            Some((code::NOT_FOUND, _)) => Err(EventsError::NoExchange { vhost: vhost.to_owned() }),
            Some((code::ACCESS_REFUSED, _)) => Err(forbidden(endpoint, vhost)),
            _ => Err(classify_error(endpoint, vhost, "consume events", error).into()),
        },
        Err(_) => Err(late(endpoint).into()),
    }
}

/// Declares a queue that is exclusive to this connection and deleted with it. On overflow, messages are dropped
/// from its head.
async fn declare(channel: &Channel) -> lapin::Result<ShortString> {
    let options =
        QueueDeclareOptions { exclusive: true, auto_delete: true, ..QueueDeclareOptions::default() };
    let mut arguments = FieldTable::default();
    arguments.insert("x-max-length".into(), AMQPValue::LongLongInt(KEPT.into()));
    arguments.insert("x-overflow".into(), AMQPValue::LongString("drop-head".into()));
    Ok(channel.queue_declare("".into(), options, arguments).await?.name().clone())
}

/// Binds the event queue. This also checks that the exchange exists: a passive declaration would need configure
/// permission on 4.2.6 and 4.3.0.
async fn bind(channel: &Channel, queue: &ShortString) -> lapin::Result<()> {
    for key in KEYS {
        let options = QueueBindOptions::default();
        channel
            .queue_bind(queue.clone(), EXCHANGE.into(), key.into(), options, FieldTable::default())
            .await?;
    }
    Ok(())
}

fn read(delivery: &Delivery) -> Option<BrokerEvent> {
    let headers = delivery.properties.headers().as_ref()?;
    parse_event(delivery.routing_key.as_str(), headers)
}

/// The change that an event reports; `None` for other kinds of events.
pub(super) fn parse_event(key: &str, headers: &FieldTable) -> Option<BrokerEvent> {
    let change = match key {
        "queue.created" => BrokerChange::Declared(Destination::Queue(text(headers, "name")?)),
        "queue.deleted" => BrokerChange::Deleted(Destination::Queue(text(headers, "name")?)),
        "exchange.created" => BrokerChange::Declared(Destination::Exchange(text(headers, "name")?)),
        "exchange.deleted" => BrokerChange::Deleted(Destination::Exchange(text(headers, "name")?)),
        "binding.created" => BrokerChange::Bound(binding(headers)?),
        "binding.deleted" => BrokerChange::Unbound(binding(headers)?),
        "policy.set" => BrokerChange::PolicySet(text(headers, "name")?),
        "policy.cleared" | "operator.policy.cleared" => BrokerChange::PolicyCleared(text(headers, "name")?),
        "vhost.created" | "vhost.deleted" | "vhost.up" | "vhost.down" => BrokerChange::Vhost,
        _ => return None,
    };
    let place = if change == BrokerChange::Vhost { "name" } else { "vhost" };
    let by = text(headers, "user_who_performed_action").filter(|user| user != INTERNAL_USER);
    Some(BrokerEvent { vhost: text(headers, place)?, change, by })
}

/// Omits the arguments: their format in an event depends on the broker's version and settings.
fn binding(headers: &FieldTable) -> Option<Binding> {
    let name = text(headers, "destination_name")?;
    let destination = match text(headers, "destination_kind")?.as_str() {
        "queue" => Destination::Queue(name),
        _ => Destination::Exchange(name),
    };
    Some(Binding {
        source: text(headers, "source_name")?,
        destination,
        routing_key: text(headers, "routing_key")?,
        arguments: Args::new(),
    })
}

/// A field's string value. With `event_exchange.protocol = amqp_1_0` the field is named `x-opt-…`.
fn text(headers: &FieldTable, field: &str) -> Option<String> {
    let fields = headers.inner();
    let value = fields.get(field).or_else(|| {
        let annotation = format!("x-opt-{}", field.replace('_', "-"));
        fields.get(annotation.as_str())
    })?;
    match value {
        AMQPValue::LongString(text) => Some(String::from_utf8_lossy(text.as_bytes()).into_owned()),
        AMQPValue::ShortString(text) => Some(text.to_string()),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn headers(fields: &[(&str, &str)]) -> FieldTable {
        let mut headers = FieldTable::default();
        for (field, value) in fields {
            headers.insert((*field).into(), AMQPValue::LongString((*value).into()));
        }
        headers.insert("timestamp_in_ms".into(), AMQPValue::LongLongInt(1));
        headers
    }

    #[test]
    fn event_parses_the_same_with_amqp_0_9_1_and_1_0_field_names() {
        let classic = headers(&[("name", "q"), ("vhost", "/"), ("user_who_performed_action", "eve")]);
        let modern =
            headers(&[("x-opt-name", "q"), ("x-opt-vhost", "/"), ("x-opt-user-who-performed-action", "eve")]);
        let event = parse_event("queue.deleted", &classic).unwrap();
        assert_eq!(Some(&event), parse_event("queue.deleted", &modern).as_ref());
        let change = BrokerChange::Deleted(Destination::Queue("q".to_owned()));
        assert_eq!(event, BrokerEvent { vhost: "/".to_owned(), change, by: Some("eve".to_owned()) });
    }

    #[test]
    fn vhost_event_uses_the_name_field_and_omits_the_internal_user() {
        let fields = headers(&[("name", "shop"), ("user_who_performed_action", INTERNAL_USER)]);
        let event = parse_event("vhost.down", &fields).unwrap();
        assert_eq!(event, BrokerEvent { vhost: "shop".to_owned(), change: BrokerChange::Vhost, by: None });
    }

    #[test]
    fn unknown_or_incomplete_event_is_ignored() {
        let fields = headers(&[("name", "q"), ("vhost", "/")]);
        assert_eq!(parse_event("queue.policy.updated", &fields), None);
        assert_eq!(parse_event("binding.created", &fields), None);
        assert_eq!(parse_event("queue.deleted", &FieldTable::default()), None);
    }
}
