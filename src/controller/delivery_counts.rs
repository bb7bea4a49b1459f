//! The highest delivery count that surveys and recovery have seen in each DLQ. With it they can refuse a queue without
//! using another delivery.

use std::collections::HashMap;
use std::time::{Duration, Instant};

use parking_lot::{Mutex, MutexGuard};
use redrive_resources::RetryPipeline;

/// The time after which one read checks whether the message with the highest count has left the queue.
const RETENTION: Duration = Duration::from_secs(7 * 24 * 3_600);

/// The highest count and its time, by the pipeline's UID.
type CountsByPipeline = HashMap<Option<String>, (i64, Instant)>;

#[derive(Debug, Default)]
pub(crate) struct DeliveryCounts(Mutex<CountsByPipeline>);

impl DeliveryCounts {
    pub(super) fn get(&self, pipeline: &RetryPipeline) -> i64 {
        self.current().get(&pipeline.metadata.uid).map_or(0, |(count, _)| *count)
    }

    /// Ignores the 0 of a refused read.
    pub(super) fn record(&self, pipeline: &RetryPipeline, count: i64) {
        if count > 0 {
            self.current().insert(pipeline.metadata.uid.clone(), (count, Instant::now()));
        }
    }

    fn current(&self) -> MutexGuard<'_, CountsByPipeline> {
        let mut counts = self.0.lock();
        counts.retain(|_, (_, seen)| seen.elapsed() < RETENTION);
        counts
    }
}
