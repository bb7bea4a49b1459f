//! Reads the counters of a pipeline's queues, at a limited rate for each broker.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::{Instant, sleep_until};

use crate::api::{QueueRole, RetryPipeline};
use crate::brokers::interface::{BrokerError, QueueObserver};
use crate::replay::recovery::signs::UsualTraffic;
use crate::replay::recovery::traffic::TrafficSample;
use crate::replay_worker::clock::epoch_millis;

/// The minimum time between two samples on one broker.
const SAMPLE_SPACING: Duration = Duration::from_millis(50);

/// The broker updates its counters at this interval.
pub(super) const STATISTICS_INTERVAL: Duration = Duration::from_secs(5);

/// When each broker may be sampled next, by its id.
#[derive(Debug, Default)]
pub(super) struct SampleTurns(Mutex<HashMap<Option<String>, Instant>>);

impl SampleTurns {
    /// Waits for the pipeline's turn.
    pub(super) async fn wait(&self, pipeline: &RetryPipeline) {
        let broker = pipeline.status.as_ref().and_then(|status| status.broker_id.clone());
        let turn = {
            let mut turns = self.0.lock().unwrap_or_else(PoisonError::into_inner);
            let now = Instant::now();
            let next = turns.entry(broker).or_insert(now);
            std::mem::replace(next, now.max(*next) + SAMPLE_SPACING)
        };
        sleep_until(turn).await;
    }
}

/// `None` while the broker reports no depth of the DLQ.
pub(super) async fn sample(
    pipeline: &RetryPipeline,
    broker: &dyn QueueObserver,
    usual: &mut UsualTraffic,
) -> Result<Option<TrafficSample>, BrokerError> {
    let effective = pipeline.status.as_ref().and_then(|status| status.effective.as_ref());
    let Some(dlq) = effective.map(|effective| &effective.dead_letter.name) else { return Ok(None) };
    let vhost = pipeline.spec.vhost();
    let activity = broker.read_activity(vhost, &pipeline.spec.source.queue.name).await?;
    usual.add(activity.published_per_second, epoch_millis());
    Ok(broker.count_messages(vhost, dlq).await?.map(|depth| TrafficSample {
        time: epoch_millis(),
        delivered: activity.delivered,
        acknowledged: activity.acknowledged,
        held: activity.held,
        dead_letters: depth,
    }))
}

/// The last count of the messages in a pipeline's retry queues.
#[derive(Debug, Default)]
pub(super) struct RetryDepth {
    /// The time of the count, and the work queue's deliveries at that time.
    read: Option<(Instant, u64)>,
    pub(super) messages: Option<u64>,
}

impl RetryDepth {
    /// Reads the queues once for each update of the broker's statistics.
    pub(super) async fn refresh(
        &mut self,
        delivered: u64,
        pipeline: &RetryPipeline,
        broker: &dyn QueueObserver,
    ) {
        if self.read.is_some_and(|(time, before)| before == delivered && time.elapsed() < STATISTICS_INTERVAL)
        {
            return;
        }
        let queues = pipeline.status.iter().flat_map(|status| &status.queues);
        let mut total = Some(0);
        for queue in queues.filter(|queue| queue.role == QueueRole::Retry) {
            let depth = broker.count_messages(pipeline.spec.vhost(), &queue.name).await;
            let depth = depth.inspect_err(|error| tracing::debug!(%error, "a retry queue can't be counted"));
            total = total.zip(depth.ok().flatten()).map(|(total, depth)| total + depth);
        }
        *self = Self { read: Some((Instant::now(), delivered)), messages: total };
    }
}
