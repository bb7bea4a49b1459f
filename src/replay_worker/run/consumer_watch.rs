//! Reads how far consumers have got, and keeps the [`ConsumerProgress`] of a worker.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use futures::future::try_join_all;
use redrive_replay::results::progress::{
    ConsumerProgress, FailureTime, FinishedMessages, ProgressSample, QueuePosition,
};
use tokio::sync::Mutex;
use tokio::time::Instant;

use crate::brokers::interface::{Broker, BrokerError, Transfer, unless_missing};

pub(super) const MIN_SAMPLE_INTERVAL: Duration = Duration::from_millis(500);
const MAX_SAMPLE_INTERVAL: Duration = Duration::from_secs(2);

/// Late counts are read this often within their delay.
const SAMPLES_PER_DELAY: u32 = 12;

/// A slow broker is read less often, so that the reads take a fifth of the time.
const PAUSE_PER_READ_TIME: u32 = 4;

/// The queues in which a moved message can be until its result is known.
#[derive(Clone)]
pub(super) struct FollowedQueues {
    pub(super) broker: Arc<dyn Broker>,
    pub(super) transfer: Arc<dyn Transfer>,
    pub(super) vhost: String,
    /// `None` if the messages reach several queues, and none is the work queue.
    pub(super) target: Option<String>,
    pub(super) retry_queues: BTreeSet<String>,
}

impl FollowedQueues {
    /// `None` if a queue can't be counted for now.
    async fn read_sample(&self) -> Result<Option<ProgressSample>, BrokerError> {
        let Some(target) = &self.target else { return Ok(Some(ProgressSample::default())) };
        let target = self.read_position(target).await?;
        let reads = Vec::from_iter(self.retry_queues.iter().map(|queue| self.read_retry_queue(queue)));
        let retry_queues: Option<Vec<_>> = try_join_all(reads).await?.into_iter().collect();
        Ok(target.zip(retry_queues).map(|(target, retry_queues)| ProgressSample { target, retry_queues }))
    }

    async fn read_retry_queue(&self, queue: &str) -> Result<Option<QueuePosition>, BrokerError> {
        Ok(unless_missing(self.read_position(queue).await)?.unwrap_or(Some(QueuePosition::empty())))
    }

    async fn read_position(&self, queue: &str) -> Result<Option<QueuePosition>, BrokerError> {
        let read = match self.transfer.read_position(queue) {
            Some(read) => read.await.map(Some),
            None => self.broker.read_position(&self.vhost, queue).await,
        };
        match read {
            Err(BrokerError::Forbidden { .. }) => Ok(Some(QueuePosition::default())),
            read => read,
        }
    }
}

#[derive(Clone, Debug, Default)]
pub(super) struct ConsumerReport {
    pub(super) finished: FinishedMessages,
    /// Includes the messages that wait for a retry.
    pub(super) tried: u64,
    /// How long consumers have not come closer to the last moved message.
    pub(super) standstill: Duration,
    /// Why the last read has shown nothing.
    pub(super) problem: Option<String>,
    pub(super) is_target_missing: bool,
    /// The messages that have left the target without a delivery.
    pub(super) undelivered: u64,
    /// Whether the broker has yet to count the deliveries of the finished messages.
    pub(super) awaits_deliveries: bool,
}

pub(super) struct ConsumerWatch {
    queues: FollowedQueues,
    began: Instant,
    state: Mutex<SampledProgress>,
}

struct SampledProgress {
    progress: ConsumerProgress,
    report: ConsumerReport,
    next_sample: Instant,
}

impl ConsumerWatch {
    /// If an earlier worker has moved messages, the queues no longer show what they had before.
    pub(super) async fn start(queues: FollowedQueues, failure_time: FailureTime, has_moved: bool) -> Self {
        let before = if has_moved { None } else { queues.read_sample().await.ok().flatten() };
        let progress = ConsumerProgress::new(before.unwrap_or_default(), failure_time);
        let began = Instant::now();
        let state = SampledProgress { progress, report: ConsumerReport::default(), next_sample: began };
        Self { queues, began, state: Mutex::new(state) }
    }

    /// Another watch of the target alone, for the first attempts of the messages that move from now on.
    pub(super) async fn start_without_retries(&self) -> Self {
        let queues = FollowedQueues { retry_queues: BTreeSet::new(), ..self.queues.clone() };
        Self::start(queues, FailureTime::default(), false).await
    }

    pub(super) fn has_retry_queues(&self) -> bool {
        !self.queues.retry_queues.is_empty()
    }

    /// Reads the queues if a sample is due. The target must have confirmed all `moved` messages.
    pub(super) async fn observe(&self, moved: u64) -> ConsumerReport {
        let state = &mut *self.state.lock().await;
        let asked = Instant::now();
        let is_known = state.report.finished.certain >= moved && !state.report.awaits_deliveries;
        if asked < state.next_sample || is_known {
            return state.report.clone();
        }
        let now = asked - self.began;
        let mut interval = MAX_SAMPLE_INTERVAL;
        let read = self.queues.read_sample().await;
        let is_target_missing = matches!(read, Err(BrokerError::NotFound { .. }));
        let problem = match read {
            Ok(Some(sample)) => {
                state.progress.record(moved, &sample, now);
                interval = (sample.target.delay / SAMPLES_PER_DELAY).clamp(MIN_SAMPLE_INTERVAL, interval);
                sample
                    .target
                    .is_hidden()
                    .then(|| "the broker does not show the consumers' progress".to_owned())
            }
            Ok(None) => Some("the broker does not report the depth of the target".to_owned()),
            Err(error) => Some(format!("the depth of the target can't be read: {error}")),
        };
        if let Some(why) = problem.as_ref().filter(|_| problem != state.report.problem) {
            tracing::info!(why, "the moved messages can't be followed");
        }
        state.next_sample = asked + interval.max(asked.elapsed() * (PAUSE_PER_READ_TIME + 1));
        state.report = ConsumerReport {
            finished: state.progress.finished(),
            tried: state.progress.tried().max(state.progress.finished().presumed),
            standstill: now.saturating_sub(state.progress.last_advance()),
            undelivered: state.progress.undelivered(),
            awaits_deliveries: state.progress.awaits_deliveries(),
            problem,
            is_target_missing,
        };
        state.report.clone()
    }
}
