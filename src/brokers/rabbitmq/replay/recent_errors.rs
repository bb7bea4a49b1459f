//! Declares and reads the queue in which consumers leave a sample of their errors.
//!
//! It has no ownership marker and is in no inventory. It expires when the operator stops declaring it, and its exchange
//! is deleted with it.

use lapin::options::{ExchangeDeclareOptions, QueueBindOptions, QueueDeclareOptions};
use lapin::types::{AMQPValue, FieldTable};
use lapin::{Connection, ExchangeKind};
use redrive_replay::message::Message;
use tokio_util::sync::CancellationToken;

use super::lock;
use super::queue_read::QueueRead;
use super::replayed_queue::ReplayedQueue;
use crate::brokers::interface::{BrokerError, OpenOptions, ScanError};
use crate::brokers::rabbitmq::{Management, ReadingConnection, amqp, convert};

const MAX_SAMPLES: i64 = 200;
const HOUR_MILLIS: i64 = 3_600_000;
/// RabbitMQ refuses a declaration with other arguments, so a change needs a new name.
const LIMITS: [(&str, i64); 4] = [
    ("x-max-length", MAX_SAMPLES),
    ("x-max-length-bytes", 1 << 20),
    ("x-message-ttl", HOUR_MILLIS),
    ("x-expires", HOUR_MILLIS),
];

pub(in crate::brokers::rabbitmq) async fn declare(errors: &ReplayedQueue) -> Result<(), BrokerError> {
    let ReplayedQueue { endpoint, guard, vhost, queue } = errors;
    let connection =
        amqp::connect_small(endpoint, guard, vhost, "redrive recent errors", amqp::SMALL_FRAME).await?;
    let declared = errors.call(&format!("declare {queue:?}"), declare_objects(&connection, queue)).await;
    amqp::close(&connection).await;
    declared
}

async fn declare_objects(connection: &Connection, name: &str) -> lapin::Result<()> {
    // This exchange does not exist, so no policy can route a dropped sample to a DLQ.
    let nowhere = format!("{name}.x");
    let texts =
        [("x-queue-type", "classic"), ("x-overflow", "drop-head"), ("x-dead-letter-exchange", &nowhere)];
    let mut arguments = FieldTable::default();
    for (key, text) in texts {
        arguments.insert(key.into(), AMQPValue::LongString(text.into()));
    }
    for (key, limit) in LIMITS {
        arguments.insert(key.into(), AMQPValue::LongLongInt(limit));
    }
    let name = convert::short(name.to_owned()).map_err(amqp::too_long)?;
    let channel = amqp::open_channel(connection).await?;
    channel.queue_declare(name.clone(), QueueDeclareOptions::durable(), arguments).await?;
    let options = ExchangeDeclareOptions { durable: true, auto_delete: true, ..Default::default() };
    channel.exchange_declare(name.clone(), ExchangeKind::Fanout, options, FieldTable::default()).await?;
    channel
        .queue_bind(name.clone(), name, "".into(), QueueBindOptions::default(), FieldTable::default())
        .await
}

pub(in crate::brokers::rabbitmq) async fn read(
    errors: &ReplayedQueue,
    management: &Management,
    options: OpenOptions<'_>,
) -> Result<Vec<Message>, ScanError> {
    let ReplayedQueue { endpoint, guard, vhost, queue } = errors;
    let connection = ReadingConnection::open(endpoint, guard, vhost, options.purpose).await?;
    let has_lock = lock::acquire_by_policy(&connection, errors, management, options).await?;
    let samples = peek_samples(errors, &connection).await;
    if has_lock {
        lock::unlock(&connection, queue).await;
    }
    amqp::close(&connection).await;
    samples
}

async fn peek_samples(
    errors: &ReplayedQueue,
    connection: &ReadingConnection,
) -> Result<Vec<Message>, ScanError> {
    let ReplayedQueue { endpoint, vhost, queue, .. } = errors;
    if amqp::ready_count(connection, endpoint, vhost, queue).await?.is_none() {
        return Err(ScanError::Missing { queue: queue.clone() });
    }
    let read = QueueRead {
        connection,
        endpoint,
        vhost,
        queue,
        limit: MAX_SAMPLES.unsigned_abs(),
        consumer_timeout: None,
        appends_requeued: false,
        stop: &CancellationToken::new(),
    };
    let mut samples = Vec::new();
    read.peek(true, &mut |sample| samples.push(sample)).await?;
    Ok(samples)
}
