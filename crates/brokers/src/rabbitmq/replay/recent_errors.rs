//! Reads the queue in which consumers leave a sample of their errors.

use redrive_dead_letter::message::Message;
use redrive_topology::desired::MAX_ERROR_SAMPLES;
use tokio_util::sync::CancellationToken;

use super::lock;
use super::queue_read::QueueRead;
use super::replayed_queue::ReplayedQueue;
use crate::interface::{OpenOptions, ScanError};
use crate::rabbitmq::{Management, ReadingConnection, amqp};

pub(in crate::rabbitmq) async fn read(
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
        limit: MAX_ERROR_SAMPLES.unsigned_abs(),
        consumer_timeout: None,
        appends_requeued: false,
        stop: &CancellationToken::new(),
    };
    let mut samples = Vec::new();
    read.peek(true, &mut |sample| samples.push(sample)).await?;
    Ok(samples)
}
