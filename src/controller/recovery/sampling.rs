//! Reads the counters of a pipeline's queues, at a limited rate for each broker.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::api::{QueueRole, RetryPipeline};
use crate::broker::{BrokerError, Management};
use crate::replay::recovery::traffic::TrafficSample;
use crate::replay_worker::plan::clock;

/// The least time between two samples on one broker.
const SAMPLE_SPACING: Duration = Duration::from_millis(50);

/// When each broker may be sampled next, by its id.
#[derive(Debug, Default)]
pub(super) struct SampleTurns(Mutex<HashMap<Option<String>, Instant>>);

impl SampleTurns {
    /// Waits for the pipeline's turn.
    pub(super) async fn wait(&self, pipeline: &RetryPipeline) {
        let broker = pipeline.status.as_ref().and_then(|status| status.broker_id.clone());
        let turn = {
            let (mut turns, now) = (self.0.lock().unwrap_or_else(PoisonError::into_inner), Instant::now());
            let next = turns.entry(broker).or_insert(now);
            std::mem::replace(next, now.max(*next) + SAMPLE_SPACING)
        };
        sleep_until(turn).await;
    }
}

/// `None` while the broker reports no depth of the DLQ.
pub(super) async fn sample(
    pipeline: &RetryPipeline,
    management: &Management,
) -> Result<Option<TrafficSample>, BrokerError> {
    let effective = pipeline.status.as_ref().and_then(|status| status.effective.as_ref());
    let Some(dlq) = effective.map(|effective| &effective.dead_letter.name) else { return Ok(None) };
    let vhost = pipeline.spec.vhost();
    let counts = management.counts_of(vhost, &pipeline.spec.source.queue.name).await?.unwrap_or_default();
    Ok(management.depth(vhost, dlq).await?.map(|depth| TrafficSample {
        time: clock(),
        delivered: (counts.delivered - counts.without_acknowledgement).unsigned_abs(),
        acknowledged: counts.acknowledged.unsigned_abs(),
        held: counts.held.unsigned_abs(),
        dead_letters: depth.unsigned_abs(),
    }))
}

/// Whether messages wait for a retry. The counters alone can't tell failures from a burst that consumers still hold.
pub(super) async fn has_retries(pipeline: &RetryPipeline, management: &Management) -> bool {
    let queues = pipeline.status.iter().flat_map(|status| &status.queues);
    for queue in queues.filter(|queue| queue.role == QueueRole::Retry) {
        if management.depth(pipeline.spec.vhost(), &queue.name).await.is_ok_and(|depth| depth > Some(0)) {
            return true;
        }
    }
    false
}
