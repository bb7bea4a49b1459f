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
    /// The last count of the delay queues, and its time.
    delayed: Arc<Mutex<Option<(Instant, u64)>>>,
}

impl TargetCheck {
    pub(super) fn new(watch: TargetWatch) -> Self {
        Self { watch, delayed: Arc::default() }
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
        let mut last = self.delayed.lock().await;
        let delayed = match *last {
            Some((time, delayed)) if time.elapsed() < DELAY_QUEUE_INTERVAL => delayed,
            _ => {
                let depths = count(counter, exits.delay_queues).await?;
                last.insert((Instant::now(), depths.values().map(|depth| depth.ready).sum())).1
            }
        };
        Ok(TargetObservation { permit, delayed: Some(delayed) })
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
