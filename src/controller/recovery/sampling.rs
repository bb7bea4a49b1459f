//! Reads the counters of a pipeline's queues, at a limited rate for each broker.

use std::collections::HashMap;
use std::time::Duration;

use parking_lot::Mutex;
use redrive_brokers::interface::{BrokerError, QueueObserver};
use redrive_replay::recovery::traffic::TrafficSample;
use redrive_replay::settings::thresholds::STATISTICS_INTERVAL;
use redrive_resources::{QueueRole, RetryPipeline};
use redrive_worker::clock;
use tokio::time::{Instant, sleep_until};

/// The minimum time between two samples on one broker.
const SAMPLE_SPACING: Duration = Duration::from_millis(50);

/// When each broker may be sampled next, by its id.
#[derive(Debug, Default)]
pub(super) struct SampleTurns(Mutex<HashMap<Option<String>, Instant>>);

impl SampleTurns {
    /// Waits for the pipeline's turn.
    pub(super) async fn wait(&self, pipeline: &RetryPipeline) {
        let broker = pipeline.status.as_ref().and_then(|status| status.broker_id.clone());
        let turn = {
            let mut turns = self.0.lock();
            let now = Instant::now();
            let next = turns.entry(broker).or_insert(now);
            std::mem::replace(next, now.max(*next) + SAMPLE_SPACING)
        };
        sleep_until(turn).await;
    }
}

/// One read of a pipeline's queues.
#[derive(Clone, Copy, Debug)]
pub(crate) struct PipelineSample {
    pub(super) counters: TrafficSample,
    pub(super) published_per_second: f64,
    /// The messages in the retry queues. Only the circuit breaker needs them.
    pub(super) retrying: Option<u64>,
}

/// Samples one pipeline, and remembers the last count of its retry queues.
#[derive(Debug, Default)]
pub(crate) struct PipelineSampler {
    /// The time of the count, and the work queue's deliveries at that time.
    read: Option<(Instant, u64)>,
    retrying: Option<u64>,
}

impl PipelineSampler {
    /// `None` while the broker reports no depth of the DLQ.
    pub(crate) async fn sample(
        &mut self,
        pipeline: &RetryPipeline,
        dlq: &str,
        broker: &dyn QueueObserver,
    ) -> Result<Option<PipelineSample>, BrokerError> {
        let vhost = pipeline.spec.vhost();
        let activity = broker.read_activity(vhost, &pipeline.spec.source.queue.name).await?;
        let Some(dead_letters) = broker.count_messages(vhost, dlq).await? else { return Ok(None) };
        let counters = TrafficSample {
            time: clock::now(),
            delivered: activity.delivered,
            acknowledged: activity.acknowledged,
            held: activity.held,
            dead_letters,
        };
        match pipeline.spec.breaker_mode() {
            Some(_) => self.count_retries(activity.delivered, pipeline, broker).await,
            None => *self = Self::default(),
        }
        Ok(Some(PipelineSample {
            counters,
            published_per_second: activity.published_per_second,
            retrying: self.retrying,
        }))
    }

    /// Reads the retry queues once for each update of the broker's statistics.
    async fn count_retries(&mut self, delivered: u64, pipeline: &RetryPipeline, broker: &dyn QueueObserver) {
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
        *self = Self { read: Some((Instant::now(), delivered)), retrying: total };
    }
}
