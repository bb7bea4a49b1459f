//! Publishes the records of a session, and notes the offsets of those in a target.
//!
//! A partition in which the target's group has no commit gets a queue. Its first record is confirmed only when consumers
//! can no longer skip it, and the others wait behind it. They all stay dead letters until then, even if the run is killed.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::ready;
use parking_lot::Mutex;
use redrive_dead_letter::kafka::partitioning::partition_of_key;
use redrive_dead_letter::kafka::record::NewRecord;
use redrive_dead_letter::message::Outgoing;
use redrive_replay::engine::Tag;
use redrive_replay::kafka::topic::{CopyId, FirstCopy, FirstCopyStep};
use redrive_replay::results::progress::MAX_JOB_TIME;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep};

use crate::interface::ScanError;
use crate::kafka::client::{ProduceError, RecordProducer};
use crate::kafka::target_consumers::{FollowedTargets, READ_INTERVAL, TargetConsumers};
use crate::log_session::{LogAnswer, PendingAnswer};

/// A healthy consumer starts and commits within this time. After it, the run reports its wait, before the replay guard
/// would report a less specific one.
const SILENT_WAIT: Duration = Duration::from_secs(14);

pub(super) struct TargetPublisher {
    producer: RecordProducer,
    targets: Arc<FollowedTargets>,
    queues: Mutex<PartitionQueues>,
    unsent: UnsentRecords,
}

/// The queued records that are neither first in their partition nor withdrawn.
type UnsentRecords = Arc<Mutex<HashSet<Tag>>>;

#[derive(Default)]
struct PartitionQueues {
    /// By topic and partition. The engine's window limits how many records wait.
    senders: HashMap<(String, i32), mpsc::UnboundedSender<QueuedRecord>>,
    keyless_records: usize,
}

struct QueuedRecord {
    tag: Tag,
    copy: OutgoingCopy,
    answer: oneshot::Sender<PendingAnswer>,
}

struct OutgoingCopy {
    producer: RecordProducer,
    consumers: Arc<TargetConsumers>,
    record: NewRecord,
    id: Option<CopyId>,
}

impl TargetPublisher {
    pub(super) fn new(producer: RecordProducer, targets: Arc<FollowedTargets>) -> Self {
        Self { producer, targets, queues: Mutex::default(), unsent: Arc::default() }
    }

    /// Each partition gets its records in the order of the calls.
    pub(super) async fn publish(&self, tag: Tag, message: Outgoing, partition: Option<i32>) -> PendingAnswer {
        let consumers = self.targets.find(&message);
        let id = CopyId::of(&message.properties);
        let record = NewRecord::from_parts(message.origin, message.properties, message.body);
        let Some(consumers) = consumers else {
            let written = self.producer.enqueue(&message.routing_key, partition, record).await;
            return written.map(|result| to_answer(result.map(|_| LogAnswer::Stored))).boxed();
        };
        let copy = OutgoingCopy { producer: self.producer.clone(), consumers, record, id };
        let partition = partition.or_else(|| self.choose_partition(&copy));
        let Some(queue) = partition.and_then(|partition| self.find_queue(&copy.consumers, partition)) else {
            return copy.publish(partition).await;
        };
        let (answer, answered) = oneshot::channel();
        self.unsent.lock().insert(tag);
        // If the queue has ended, the answer reports that.
        let _ = queue.send(QueuedRecord { tag, copy, answer });
        Box::pin(async move {
            answered.await.map_err(|_| ScanError::Failed("a record was not published".to_owned()))?.await
        })
    }

    pub(super) fn withdraw(&self) -> Vec<Tag> {
        self.unsent.lock().drain().collect()
    }

    /// The producer's own choice would bypass the queues.
    fn choose_partition(&self, copy: &OutgoingCopy) -> Option<i32> {
        let mut queues = self.queues.lock();
        if queues.senders.is_empty() && !copy.consumers.needs_first_copy(None) {
            return None;
        }
        let partitions = copy.consumers.count_partitions();
        let partition = match &copy.record.key {
            Some(key) => partition_of_key(key, partitions),
            None => {
                queues.keyless_records += 1;
                queues.keyless_records.checked_rem(partitions)
            }
        };
        partition?.try_into().ok()
    }

    fn find_queue(
        &self,
        consumers: &TargetConsumers,
        partition: i32,
    ) -> Option<mpsc::UnboundedSender<QueuedRecord>> {
        let mut queues = self.queues.lock();
        let key = (consumers.topic.clone(), partition);
        if !queues.senders.contains_key(&key) && consumers.needs_first_copy(Some(partition)) {
            let (sender, records) = mpsc::unbounded_channel();
            tokio::spawn(publish_queue(partition, records, self.unsent.clone()));
            queues.senders.insert(key.clone(), sender);
        }
        queues.senders.get(&key).cloned()
    }
}

/// Ends with its session, and at the first error.
async fn publish_queue(
    partition: i32,
    mut records: mpsc::UnboundedReceiver<QueuedRecord>,
    unsent: UnsentRecords,
) {
    while let Some(QueuedRecord { tag, copy, mut answer }) = records.recv().await {
        if answer.is_closed() {
            return;
        }
        if !unsent.lock().remove(&tag) {
            let _ = answer.send(ready(Ok(LogAnswer::Withdrawn)).boxed());
            continue;
        }
        if !copy.consumers.needs_first_copy(Some(partition)) {
            let _ = answer.send(copy.publish(Some(partition)).await);
            continue;
        }
        let result = tokio::select! {
            result = Box::pin(copy.publish_first(partition)) => result,
            () = answer.closed() => Err(ScanError::Cancelled),
        };
        copy.consumers.set_overdue(partition, false);
        let has_failed = result.is_err();
        if answer.send(ready(result).boxed()).is_err() || has_failed {
            return;
        }
    }
}

impl OutgoingCopy {
    async fn publish(self, partition: Option<i32>) -> PendingAnswer {
        let Self { producer, consumers, record, id } = self;
        let written = producer.enqueue(&consumers.topic, partition, record).await;
        Box::pin(async move {
            to_answer(written.await.map(|written| {
                consumers.add_copy(written, id);
                LogAnswer::Stored
            }))
        })
    }

    async fn publish_first(&self, partition: i32) -> Result<LogAnswer, ScanError> {
        let Self { producer, consumers, record, id } = self;
        let began = Instant::now();
        let mut copy = None;
        let mut repeats = 0;
        while began.elapsed() < MAX_JOB_TIME {
            consumers.set_overdue(partition, began.elapsed() >= SILENT_WAIT);
            let (step, term) = match consumers.read_group().await {
                Ok(_) => consumers.choose_step(partition, copy, *id),
                Err(error) if error.is_transient() => (FirstCopyStep::Wait, Default::default()),
                Err(error) => return Err(error.into()),
            };
            match step {
                FirstCopyStep::Wait => sleep(READ_INTERVAL / 2).await,
                FirstCopyStep::Confirm => return Ok(LogAnswer::Repeated(repeats)),
                FirstCopyStep::Publish => {
                    let is_last = !consumers.needs_first_copy(Some(partition));
                    repeats += u32::from(copy.is_some());
                    let written =
                        match producer.enqueue(&consumers.topic, Some(partition), record.clone()).await.await
                        {
                            Ok(written) => written,
                            Err(error) => return to_answer(Err(error)),
                        };
                    consumers.add_copy(written, *id);
                    if is_last {
                        return Ok(LogAnswer::Repeated(repeats));
                    }
                    copy = Some(FirstCopy { offset: written.offset.unsigned_abs(), term, repeats });
                }
            }
        }
        Err(ScanError::Failed(consumers.request.describe_missing_commit(&consumers.topic, partition)))
    }
}

fn to_answer(result: Result<LogAnswer, ProduceError>) -> Result<LogAnswer, ScanError> {
    result.or_else(|error| match error {
        ProduceError::Rejected(why) => Ok(LogAnswer::Rejected(why)),
        ProduceError::Broker(error) => Err(ScanError::Broker(error)),
    })
}
