//! The stream with the dead letters of one consumer.

use redrive_replay::inspection::coverage::CoverageGap;
use redrive_replay::inspection::fill_level::QueueUsage;
use redrive_replay::nats::format::desired::OWNER_KEY;
use redrive_replay::nats::format::{ConsumerName, StreamInfo};
use redrive_topology::routes::roles::{QueueRoutes, RouteRole};

use super::client::NatsClient;
use super::collector::NatsCollector;
use crate::brokers::interface::{BrokerError, DeadLetterCollector, PipelineOwner, unless_missing};

#[derive(Clone)]
pub(super) struct DeadLetterStream {
    pub(super) client: NatsClient,
    pub(super) consumer: ConsumerName,
    pub(super) name: String,
    collector: NatsCollector,
}

/// The stream after the reported failures were collected, as far as that was possible.
pub(super) struct CollectedStream {
    pub(super) info: StreamInfo,
    pub(super) gap: Option<CoverageGap>,
}

impl DeadLetterStream {
    pub(super) fn of_queue(collector: &NatsCollector, queue: &str) -> Result<Self, BrokerError> {
        let consumer =
            ConsumerName::from_queue(queue).map_err(|why| missing_queue(queue, &why.to_string()))?;
        Ok(Self {
            client: collector.client.clone(),
            name: consumer.dead_letter_stream(),
            consumer,
            collector: collector.clone(),
        })
    }

    /// `None` if the stream is missing or has no ownership marker.
    pub(super) async fn find(&self) -> Result<Option<StreamInfo>, BrokerError> {
        let info = self.client.stream_info(&self.name).await?;
        Ok(info.filter(|info| info.config.metadata.contains_key(OWNER_KEY)))
    }

    pub(super) async fn describe(&self) -> Result<StreamInfo, BrokerError> {
        let why = "no pipeline has declared it: apply a RetryPipeline for this consumer";
        self.find().await?.ok_or_else(|| missing_queue(&self.consumer.queue(), why))
    }

    /// Returns whether all failures that were reported before the call are collected.
    pub(super) async fn collect(&self) -> Result<bool, BrokerError> {
        let obstacle = self.collector.collect(&self.consumer.queue()).await;
        Ok(matches!(unless_missing(obstacle)?, Some(None)))
    }

    /// A user who may only read gets a gap while advisories wait.
    pub(super) async fn collect_and_describe(&self) -> Result<CollectedStream, BrokerError> {
        let gap = match self.collect().await {
            Ok(true) => None,
            Err(error) if error.concerns_connection() => return Err(error),
            Ok(false) => self.count_uncollected().await,
            Err(error) => {
                tracing::debug!(%error, "the failures can't be collected");
                self.count_uncollected().await
            }
        };
        Ok(CollectedStream { info: self.describe().await?, gap })
    }

    async fn count_uncollected(&self) -> Option<CoverageGap> {
        let counts = self.collector.counts(&self.consumer.queue()).await;
        let waiting = counts.ok().map(|counts| counts.waiting_advisories);
        (waiting != Some(0)).then_some(CoverageGap::Uncollected(waiting))
    }

    pub(super) fn routes(&self) -> QueueRoutes {
        let work_queues = vec![self.consumer.work_queue()];
        QueueRoutes { role: RouteRole::DeadLetter, work_queues, ..QueueRoutes::default() }
    }
}

impl CollectedStream {
    /// A queue does not count as empty while failures may be waiting.
    pub(super) fn depth(&self) -> Option<u64> {
        Some(self.info.state.messages).filter(|depth| *depth > 0 || self.gap.is_none())
    }

    pub(super) fn usage(&self) -> QueueUsage {
        let StreamInfo { config, state, .. } = &self.info;
        QueueUsage {
            max_length: (config.max_msgs > 0).then_some(config.max_msgs),
            max_bytes: (config.max_bytes > 0).then_some(config.max_bytes),
            messages: state.messages.cast_signed(),
            bytes: Some(state.bytes.cast_signed()),
        }
    }

    /// The operator's pipeline that has declared the stream.
    pub(super) fn owner(&self) -> Option<PipelineOwner> {
        let (scope, name) = self.info.config.metadata.get(OWNER_KEY)?.rsplit_once('/')?;
        let (cluster, namespace) = scope.rsplit_once('/')?;
        (cluster != PipelineOwner::WITHOUT_OPERATOR)
            .then(|| PipelineOwner { namespace: namespace.to_owned(), name: name.to_owned() })
    }
}

fn missing_queue(queue: &str, why: &str) -> BrokerError {
    BrokerError::NotFound { action: format!("find the dead-letter queue {queue:?}"), reason: why.to_owned() }
}
