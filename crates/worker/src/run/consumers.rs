//! Reads how far the consumers of a part have got.

use futures::future::try_join_all;
use redrive_brokers::interface::{BrokerError, unless_missing};
use redrive_replay::evidence::{ConsumerSample, Evidence};
use redrive_replay::recovery::adaptive::TargetSample;
use redrive_replay::results::progress::{ConsumerProgress, ProgressSample, QueuePosition};

use super::task::{ReplayTask, log_unknown_depth};

impl ReplayTask {
    /// If an earlier worker has moved messages, the queues no longer show what they had before. In a target with a TTL
    /// these are few, and the pace needs the number of the live messages.
    pub(super) async fn begin_evidence(&self, has_moved: bool) -> Evidence {
        let has_ttl = self.exits().is_some_and(|exits| exits.current().paces_expiry());
        let before = if has_moved && !has_ttl { None } else { self.read_sample().await.ok().flatten() };
        let progress = ConsumerProgress::new(before.unwrap_or_default(), self.failure_time());
        Evidence::new(if has_moved { progress.after_earlier_moves() } else { progress })
    }

    pub(super) async fn sample_consumers(&self) -> ConsumerSample {
        let error = match self.read_sample().await {
            Ok(Some(sample)) => return ConsumerSample::Read(sample),
            Ok(None) => {
                return ConsumerSample::Unreadable(
                    "the broker does not report the depth of the target".to_owned(),
                );
            }
            Err(error) => error,
        };
        tracing::debug!(%error, "the moved messages can't be followed");
        let why = format!("the depth of the target can't be read: {error}");
        match error {
            BrokerError::NotFound { .. } => ConsumerSample::TargetMissing(why),
            _ => ConsumerSample::Unreadable(why),
        }
    }

    /// `None` if a queue can't be counted for now.
    async fn read_sample(&self) -> Result<Option<ProgressSample>, BrokerError> {
        let Some(target) = self.followed_queue() else { return Ok(Some(ProgressSample::default())) };
        let target = self.read_position(&target).await?;
        let names = self.retry_queues();
        let reads = Vec::from_iter(names.iter().map(|queue| self.read_retry_queue(queue)));
        let retry_queues: Option<Vec<_>> = try_join_all(reads).await?.into_iter().collect();
        Ok(target.zip(retry_queues).map(|(target, retry_queues)| ProgressSample { target, retry_queues }))
    }

    async fn read_retry_queue(&self, queue: &str) -> Result<Option<QueuePosition>, BrokerError> {
        Ok(unless_missing(self.read_position(queue).await)?.unwrap_or(Some(QueuePosition::empty())))
    }

    async fn read_position(&self, queue: &str) -> Result<Option<QueuePosition>, BrokerError> {
        let read = match self.transfer().and_then(|transfer| transfer.read_position(queue)) {
            Some(read) => read.await.map(Some),
            None => self.plan.broker.read_position(&self.plan.run.vhost, queue).await,
        };
        match read {
            Err(BrokerError::Forbidden { .. }) => Ok(Some(QueuePosition::default())),
            read => read,
        }
    }

    /// The ready and unacknowledged messages of the target and its retry queues. `None` if the broker does not report
    /// them.
    pub(super) async fn target_depth(&self) -> Option<u64> {
        let queues = &self.draining | &self.delay_queues();
        self.plan.broker.count_all(&self.plan.run.vhost, &queues).await.inspect_err(log_unknown_depth).ok()?
    }

    /// The depth, and the backlog of the queues that moved messages reach first. If any read fails, the depth is unknown.
    pub(super) async fn sample_load(&self) -> TargetSample {
        let mut target = TargetSample::default();
        target.counts.depth = self.target_depth().await;
        for queue in &self.draining {
            if self.plan.retry_queues.contains(queue) {
                continue;
            }
            let read = self.plan.broker.read_activity(&self.plan.run.vhost, queue).await;
            let Ok(activity) = read.inspect_err(log_unknown_depth) else { return TargetSample::default() };
            target.held += activity.held;
            target.counts.ready += activity.ready;
            target.counts.delivered += activity.delivered;
        }
        target
    }
}
