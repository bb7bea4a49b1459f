//! The stream with the dead letters of one consumer, or an application's own stream of dead letters.

use redrive_dead_letter::message::Message;
use redrive_dead_letter::nats::format::ORIGINALS_QUEUE_SUFFIX;
use redrive_dead_letter::nats::format::desired::OWNER_KEY;
use redrive_dead_letter::nats::format::{ConsumerName, StoredMessage, StreamInfo, check_name};
use redrive_replay::inspection::coverage::CoverageGap;
use redrive_replay::inspection::fill_level::QueueUsage;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayTarget;
use redrive_topology::routes::roles::{QueueRoutes, RouteRole};

use super::client::NatsClient;
use super::collector::NatsCollector;
use crate::interface::{BrokerError, DeadLetterCollector, PipelineOwner, unless_missing};

#[derive(Clone)]
pub(super) struct DeadLetterStream {
    pub(super) client: NatsClient,
    /// `None` for an application's own stream.
    pub(super) consumer: Option<ConsumerName>,
    pub(super) name: String,
    /// Whether it is the stream with the kept originals of that consumer's dead letters.
    pub(super) has_originals: bool,
    collector: NatsCollector,
}

/// The stream after the reported failures were collected, as far as that was possible.
pub(super) struct CollectedStream {
    pub(super) info: StreamInfo,
    pub(super) gap: Option<CoverageGap>,
}

impl DeadLetterStream {
    pub(super) fn of_queue(collector: &NatsCollector, queue: &str) -> Result<Self, BrokerError> {
        let dlq = queue.strip_suffix(ORIGINALS_QUEUE_SUFFIX).filter(|dlq| dlq.contains('/'));
        let to_name =
            if dlq.is_some() { ConsumerName::originals_stream } else { ConsumerName::dead_letter_stream };
        let parsed = if queue.contains('/') {
            ConsumerName::from_queue(dlq.unwrap_or(queue)).map(Some)
        } else {
            check_name(queue).map(|()| None)
        };
        let consumer = parsed.map_err(|why| missing_queue(queue, &why.to_string()))?;
        Ok(Self {
            client: collector.client.clone(),
            name: consumer.as_ref().map_or_else(|| queue.to_owned(), to_name),
            has_originals: dlq.is_some(),
            consumer,
            collector: collector.clone(),
        })
    }

    /// Its name in the interface of the brokers.
    pub(super) fn queue(&self) -> String {
        let suffix = if self.has_originals { ORIGINALS_QUEUE_SUFFIX } else { "" };
        self.consumer.as_ref().map_or_else(|| self.name.clone(), ConsumerName::queue) + suffix
    }

    pub(super) fn to_message(&self, stored: StoredMessage) -> Message {
        match &self.consumer {
            Some(consumer) if self.has_originals => {
                StoredMessage { subject: consumer.to_dead_letter_subject(&stored.subject), ..stored }
                    .into_message(consumer)
            }
            Some(consumer) => stored.into_message(consumer),
            None => stored.into_application_message(),
        }
    }

    /// `None` if the stream is missing, or does not have the owner that its name implies.
    pub(super) async fn find(&self) -> Result<Option<StreamInfo>, BrokerError> {
        let info = self.client.stream_info(&self.name).await?;
        Ok(info.filter(|info| match self.consumer {
            Some(_) => info.config.metadata.contains_key(OWNER_KEY),
            None => info.config.is_of_application(),
        }))
    }

    pub(super) async fn describe(&self) -> Result<StreamInfo, BrokerError> {
        let why = match self.consumer {
            Some(_) if self.has_originals => "no replay has kept an original yet",
            Some(_) => "no pipeline has declared it: apply a RetryPipeline for this consumer",
            None => "no application has a stream of this name",
        };
        self.find().await?.ok_or_else(|| missing_queue(&self.queue(), why))
    }

    /// Returns whether all failures that were reported before the call are collected.
    pub(super) async fn collect(&self) -> Result<bool, BrokerError> {
        if self.consumer.is_none() || self.has_originals {
            return Ok(true);
        }
        let obstacle = self.collector.collect(&self.queue()).await;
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
        let counts = self.collector.counts(&self.queue()).await;
        let waiting = counts.ok().map(|counts| counts.waiting_advisories);
        (waiting != Some(0)).then_some(CoverageGap::Uncollected(waiting))
    }

    /// The consumer to which a run replays, if the messages of this stream may go there.
    pub(super) fn target_of(&self, settings: &RunSettings) -> Option<ConsumerName> {
        let ReplayTarget::Queue(name) = &settings.target else { return None };
        let target = ConsumerName::from_work_queue(name).ok()?;
        (self.consumer.as_ref().is_none_or(|own| *own == target) && target.stream() != self.name)
            .then_some(target)
    }

    /// The dead-letter stream to which an undo returns the originals of this stream.
    pub(super) fn undo_target(&self) -> Option<Self> {
        let name = self.consumer.as_ref().filter(|_| self.has_originals)?.dead_letter_stream();
        Some(Self { name, has_originals: false, ..self.clone() })
    }

    pub(super) fn routes(&self) -> QueueRoutes {
        let work_queues = Vec::from_iter(self.consumer.as_ref().map(ConsumerName::work_queue));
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
