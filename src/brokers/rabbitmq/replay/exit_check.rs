//! The part of a run's periodic check that concerns the exits of its target.

use std::collections::BTreeSet;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;

use super::target_watch::TargetWatch;
use crate::brokers::interface::{BrokerError, CountedQueue, TransferSession};
use crate::replay::engine::TargetObservation;
use crate::replay::exits::{DelayQueueCounts, QueueDepths, RunDepth, TargetPermit};

/// The minimum interval between two counts of the application's delay queues.
const DELAY_QUEUE_INTERVAL: Duration = Duration::from_millis(250);

pub(super) struct ExitCheck {
    pub(super) watch: TargetWatch,
    delay_queues: Mutex<DelayQueueCheck>,
}

#[derive(Default)]
struct DelayQueueCheck {
    counts: DelayQueueCounts,
    counted_at: Option<Instant>,
}

impl ExitCheck {
    pub(super) fn new(watch: TargetWatch) -> Self {
        Self { watch, delay_queues: Mutex::default() }
    }

    pub(super) async fn observe(
        &self,
        session: &dyn TransferSession,
        run: RunDepth,
    ) -> Result<TargetObservation, BrokerError> {
        let exits = match self.watch.current_exits().await {
            Ok(exits) => exits,
            // Only a new worker gets new credentials, and RabbitMQ 4.0 keeps the connections of an expired token open.
            Err(error @ BrokerError::Unauthorized { .. }) => return Err(error),
            Err(error) => {
                let permit =
                    TargetPermit::Unsafe(format!("the settings of the target can't be read: {error}"));
                return Ok(TargetObservation::new(permit, None));
            }
        };
        let depths = count_queues(session, &exits.counted_queues()).await?;
        let permit = self.watch.permit(&depths, run);
        let delayed = self.count_delayed(session, &exits.delay_queues).await?;
        Ok(TargetObservation::new(permit, delayed))
    }

    async fn count_delayed(
        &self,
        session: &dyn TransferSession,
        queues: &BTreeSet<String>,
    ) -> Result<Option<u64>, BrokerError> {
        let mut check = self.delay_queues.lock().await;
        if check.counted_at.is_none_or(|time| time.elapsed() >= DELAY_QUEUE_INTERVAL) {
            check.counts.update(queues, &count_queues(session, queues).await?);
            check.counted_at = Some(Instant::now());
        }
        Ok(check.counts.delayed())
    }
}

/// The counts of the queues that exist and can be counted.
async fn count_queues(
    session: &dyn TransferSession,
    queues: &BTreeSet<String>,
) -> Result<QueueDepths, BrokerError> {
    let mut depths = QueueDepths::new();
    for queue in queues {
        if let CountedQueue::Counted(depth) = session.count_queue(queue).await? {
            depths.insert(queue.clone(), depth);
        }
    }
    Ok(depths)
}
