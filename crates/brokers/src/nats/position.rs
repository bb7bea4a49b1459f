//! How far the clients of a consumer have got.

use redrive_dead_letter::nats::format::ConsumerName;
use redrive_replay::results::progress::{QueueOrder, QueuePosition};

use super::client::NatsClient;
use super::discovery::describe_consumer;
use crate::interface::BrokerError;

pub(super) async fn read_position(client: &NatsClient, queue: &str) -> Result<QueuePosition, BrokerError> {
    let Ok(name) = ConsumerName::from_work_queue(queue) else { return Ok(QueuePosition::default()) };
    let stream = client.stream_info(name.stream()).await?;
    let consumer = describe_consumer(client, &name).await?;
    let order = QueueOrder::Sequences {
        acknowledged: consumer.ack_floor.stream_seq,
        delivered: consumer.delivered.stream_seq,
        stored: stream.map_or(u64::MAX, |stream| stream.state.last_seq),
    };
    Ok(QueuePosition {
        ready: consumer.num_pending,
        held: consumer.num_ack_pending,
        order,
        ..QueuePosition::default()
    })
}

/// The server counts only waiting clients. A busy one holds messages, or has taken them all.
pub(super) async fn has_client(client: &NatsClient, queue: &str) -> Result<bool, BrokerError> {
    let Ok(name) = ConsumerName::from_work_queue(queue) else { return Ok(false) };
    let consumer = describe_consumer(client, &name).await?;
    Ok(consumer.num_waiting > 0
        || consumer.push_bound
        || consumer.num_ack_pending > 0
        || consumer.num_pending == 0)
}
