//! The part of a run's periodic check that concerns the exits of its target.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use tokio::sync::Mutex;
use tokio::time::Instant;

use super::queue_counter::QueueCounter;
use super::target_watch::TargetWatch;
use crate::brokers::interface::BrokerError;
use crate::replay::engine::TargetObservation;
use crate::replay::exits::{DelayQueueCounts, RunDepth, TargetPermit};

/// The minimum interval between two counts of the application's delay queues.
const DELAY_QUEUE_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Clone)]
pub(super) struct TargetCheck {
    pub(super) watch: TargetWatch,
    delay_queues: Arc<Mutex<DelayQueueCheck>>,
}

#[derive(Default)]
struct DelayQueueCheck {
    counts: DelayQueueCounts,
    counted_at: Option<Instant>,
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
        let depths = counter.depths(&exits.counted_queues()).await?;
        let permit = self.watch.permit(&depths, run);
        let delayed = self.count_delayed(counter, &exits.delay_queues).await?;
        Ok(TargetObservation { permit, delayed })
    }

    async fn count_delayed(
        &self,
        counter: &QueueCounter,
        queues: &BTreeSet<String>,
    ) -> Result<Option<u64>, BrokerError> {
        let mut check = self.delay_queues.lock().await;
        if check.counted_at.is_none_or(|time| time.elapsed() >= DELAY_QUEUE_INTERVAL) {
            check.counts.update(queues, &counter.depths(queues).await?);
            check.counted_at = Some(Instant::now());
        }
        Ok(check.counts.delayed())
    }
}
