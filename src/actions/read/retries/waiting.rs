//! Reads the messages that wait in the retry queues of a DLQ, without delaying their retries.

use std::ops::ControlFlow;
use std::time::Duration;

use redrive_brokers::interface::{Broker, LockPolicy, MAX_PEEK_BYTES, MAX_PEEK_MESSAGES, ScanError};
use redrive_dead_letter::kafka::record::Record;
use redrive_dead_letter::message::Message;
use tokio::time::{Instant, timeout_at};
use tokio_util::sync::CancellationToken;

use super::application::ApplicationRetries;
use super::{needs_routes, retry_queues, sum_depths};
use crate::actions::access::readable_queue::ReadableQueue;

const CONNECTION_NAME: &str = "redrive retries";
/// No further queue is read after this time.
const TIME_LIMIT: Duration = Duration::from_secs(10);
/// Another reader of a retry queue holds its lock only for a moment.
const LOCK_TIMEOUT: Duration = Duration::from_secs(1);

/// What [`read_waiting`] has covered.
#[derive(Debug, Default)]
pub(crate) struct WaitingRead {
    /// The queues that it has read, completely or in part.
    pub(crate) queues: Vec<String>,
    /// The queues or their parts that it has not read, each with its reason.
    pub(crate) gaps: Vec<String>,
}

impl WaitingRead {
    fn add(&mut self, queue: &str, has_more: Result<bool, ScanError>) {
        match has_more {
            Ok(has_more) => {
                self.queues.push(queue.to_owned());
                self.gaps.extend(
                    has_more.then(|| format!("the newest messages in {queue} (the read is bounded)")),
                );
            }
            Err(error) => self.gaps.push(format!("{queue} ({error})")),
        }
    }
}

/// Passes each message to `visit`, with the name of its queue. Reads nothing if no message is known to be retrying.
pub(crate) async fn read_waiting(
    dlq: &ReadableQueue,
    broker: &dyn Broker,
    stop: &CancellationToken,
    visit: &mut (dyn FnMut(&str, Message) + Send),
) -> WaitingRead {
    let mut read = WaitingRead::default();
    let names = match stop.run_until_cancelled(list_queues(dlq, broker)).await {
        Some(Ok(names)) => names,
        Some(Err(gap)) => return WaitingRead { gaps: vec![gap], ..read },
        None => return read,
    };
    let deadline = Instant::now() + TIME_LIMIT;
    for name in names {
        let has_more = match broker.capabilities().has_ledger {
            _ if Instant::now() >= deadline => Err(late()),
            true => {
                timeout_at(deadline, read_topic(dlq, &name, broker, stop, visit)).await.unwrap_or(Err(late()))
            }
            false => read_queue(dlq, &name, broker, stop, visit).await,
        };
        read.add(&name, has_more);
    }
    read
}

fn late() -> ScanError {
    ScanError::Failed(format!("the read was stopped after {} seconds", TIME_LIMIT.as_secs()))
}

/// The depths lag, so it lists all retry queues if any has messages. Messages move from the first to the last.
async fn list_queues(dlq: &ReadableQueue, broker: &dyn Broker) -> Result<Vec<String>, String> {
    let Some(pipeline) = dlq.pipeline.as_deref().filter(|pipeline| !needs_routes(pipeline)) else {
        let mut retries = ApplicationRetries::default();
        retries.refresh(broker, &dlq.vhost, &dlq.name, dlq.pipeline.as_deref()).await;
        let queues = retries.queues.filter(|_| retries.count != Ok(0));
        return Ok(queues.map(|queues| queues.own).unwrap_or_default());
    };
    if pipeline.longest_delay().is_none() {
        return Ok(Vec::new());
    }
    let depths =
        broker.count_queues(&dlq.vhost).await.map_err(|error| format!("the retry queues ({error})"))?;
    let names = retry_queues(pipeline, &depths).ok_or("the retry queues (the broker does not list them)")?;
    let is_empty = sum_depths(names.iter().copied(), &depths) == Ok(0);
    Ok(names.into_iter().filter(|_| !is_empty).cloned().collect())
}

/// Returns whether the queue has more messages.
async fn read_queue(
    dlq: &ReadableQueue,
    name: &str,
    broker: &dyn Broker,
    stop: &CancellationToken,
    visit: &mut (dyn FnMut(&str, Message) + Send),
) -> Result<bool, ScanError> {
    let queue = ReadableQueue {
        name: name.to_owned(),
        lock_policy: LockPolicy::IfPermitted,
        lock_timeout: LOCK_TIMEOUT,
        on_wait: |_| (),
        ..dlq.clone()
    };
    let open = queue.open(broker, CONNECTION_NAME, stop).await?;
    let peeked = open.peek().await;
    open.close().await;
    let peeked = peeked?;
    peeked.messages.into_iter().for_each(|message| visit(name, message));
    Ok(peeked.has_more)
}

/// As [`read_queue`], for the records that the topic's consumers have not committed.
async fn read_topic(
    dlq: &ReadableQueue,
    name: &str,
    broker: &dyn Broker,
    stop: &CancellationToken,
    visit: &mut (dyn FnMut(&str, Message) + Send),
) -> Result<bool, ScanError> {
    let open = dlq.open(broker, CONNECTION_NAME, stop).await?;
    let logs = open.record_logs();
    open.close().await;
    let Some(logs) = logs else { return Ok(false) };
    let (mut count, mut bytes) = (0, 0);
    let mut take = |record: Record| {
        count += 1;
        bytes += record.content_size() as u64;
        visit(name, record.into_message(name, ""));
        if count < MAX_PEEK_MESSAGES && bytes < MAX_PEEK_BYTES {
            ControlFlow::Continue(())
        } else {
            ControlFlow::Break(())
        }
    };
    for range in logs.uncommitted(name).await? {
        if logs.read(&range, &mut take).await?.is_break() {
            return Ok(true);
        }
    }
    Ok(false)
}
