//! The part of a run's periodic check that concerns the exits of its target.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;

use super::queue_counter::QueueCounter;
use super::target_watch::TargetWatch;
use crate::broker::BrokerError;
use crate::replay::engine::TargetObservation;
use crate::replay::exits::{QueueDepths, RunDepth, TargetPermit};

/// The minimum interval between two counts of the application's delay queues.
const DELAY_QUEUE_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone)]
pub(super) struct TargetCheck {
    pub(super) watch: TargetWatch,
    delay_queues: Arc<Mutex<DelayQueueCounts>>,
}

#[derive(Default)]
struct DelayQueueCounts {
    /// The queues that had messages before the first move. Their growth says nothing about the moved ones.
    busy: Option<BTreeSet<String>>,
    /// The time of the last count, and the messages in the other queues.
    last: Option<(Instant, u64)>,
}

impl TargetCheck {
    pub(super) fn new(watch: TargetWatch) -> Self {
        Self { watch, delay_queues: Arc::default() }
    }

    pub(super) async fn observe(
        &self,
        counter: &QueueCounter,
        run: RunDepth,
    ) -> Result<TargetObservation, BrokerError> {
        let exits = match self.watch.current_exits().await {
            Ok(exits) => exits,
            Err(error) => {
                let permit =
                    TargetPermit::Unsafe(format!("the settings of the target can't be read: {error}"));
                return Ok(TargetObservation { permit, delayed: None });
            }
        };
        let depths = count(counter, exits.counted_queues()).await?;
        let permit = self.watch.permit(&depths, run);
        let delayed = self.count_delayed(counter, exits.delay_queues).await?;
        Ok(TargetObservation { permit, delayed: Some(delayed) })
    }

    async fn count_delayed(
        &self,
        counter: &QueueCounter,
        queues: BTreeSet<String>,
    ) -> Result<u64, BrokerError> {
        let mut counts = self.delay_queues.lock().await;
        if let Some((_, delayed)) = counts.last.filter(|(time, _)| time.elapsed() < DELAY_QUEUE_INTERVAL) {
            return Ok(delayed);
        }
        let depths = count(counter, queues).await?;
        let with_messages =
            || depths.iter().filter(|(_, depth)| depth.ready > 0).map(|(name, _)| name.clone());
        let busy = counts.busy.get_or_insert_with(|| with_messages().collect());
        let delayed =
            depths.iter().filter(|(name, _)| !busy.contains(*name)).map(|(_, depth)| depth.ready).sum();
        counts.last = Some((Instant::now(), delayed));
        Ok(delayed)
    }
}

async fn count(counter: &QueueCounter, queues: BTreeSet<String>) -> Result<QueueDepths, BrokerError> {
    let mut depths = QueueDepths::new();
    for queue in queues {
        if let Some(depth) = counter.depth(&queue).await? {
            depths.insert(queue, depth);
        }
    }
    Ok(depths)
}
