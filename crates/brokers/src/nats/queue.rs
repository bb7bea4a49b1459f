//! A dead-letter queue that is open for reading. A read takes no claim.

use std::sync::Arc;

use futures::future::{BoxFuture, ready};
use redrive_dead_letter::broker_rules::SubjectRoute;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_dead_letter::vhost_routes::VhostRoutes;
use redrive_replay::inspection::coverage::ReadCounts;
use redrive_replay::plan::settings::RunSettings;
use tokio_util::sync::CancellationToken;

use super::dead_letters::{CollectedStream, DeadLetterStream};
use super::discovery::list_subject_routes;
use super::plan_check::NatsPlanCheck;
use super::reader::SequenceReader;
use crate::interface::{
    BrokerError, DeadLetterQueue, PlanCheck, QueueState, QueueSurroundings, ReadResult, ScanError, ScanSink,
    unless_missing,
};

const NANOS_PER_MILLISECOND: i64 = 1_000_000;

/// All its reads end at the message that was the last when it was opened.
pub(super) struct NatsQueue {
    stream: DeadLetterStream,
    name: String,
    /// `None` if the queue does not exist.
    opened: Option<CollectedStream>,
}

impl NatsQueue {
    pub(super) async fn open(stream: DeadLetterStream) -> Result<Box<dyn DeadLetterQueue>, BrokerError> {
        let opened = unless_missing(stream.collect_and_describe().await)?;
        Ok(Box::new(Self { name: stream.queue(), stream, opened }))
    }

    async fn list_routes(&self) -> Result<Vec<SubjectRoute>, BrokerError> {
        match self.stream.consumer {
            Some(_) => Ok(Vec::new()),
            None => list_subject_routes(&self.stream).await,
        }
    }

    fn attribute(&self, queues: &PipelineQueues, by_subject: Vec<SubjectRoute>) -> PipelineQueues {
        let routes =
            VhostRoutes::without_exchanges(&self.name, self.stream.routes()).with_subjects(by_subject);
        PipelineQueues { routes: Some(Arc::new(routes)), ..queues.clone() }
    }

    async fn read_messages(&self, limit: u64, sink: &mut dyn ScanSink) -> Result<ReadResult, ScanError> {
        let CollectedStream { info, gap } =
            self.opened.as_ref().ok_or_else(|| ScanError::Missing { queue: self.name.clone() })?;
        let mut reader = SequenceReader::new(&info.state, 0);
        let mut counts = ReadCounts { ready_at_start: info.state.messages, ..ReadCounts::default() };
        loop {
            let batch = reader.read_batch(&self.stream, limit - counts.read).await?;
            if batch.is_empty() {
                break;
            }
            for stored in batch {
                sink.take(self.stream.to_message(stored)).await;
                counts.read += 1;
            }
        }
        // A recreated stream has other messages at the same sequences.
        if self.stream.find().await?.is_none_or(|now| now.created != info.created) {
            return Err(ScanError::Ended { queue: self.name.clone() });
        }
        if counts.read == limit {
            counts.ready_at_limit = counts.ready_at_start.saturating_sub(limit);
        }
        let mut result = ReadResult::of_free_read(counts);
        if let Some(gap) = gap {
            result.coverage = result.coverage.with_gap(*gap);
        }
        Ok(result)
    }
}

impl DeadLetterQueue for NatsQueue {
    fn permits_partial_read(&self) -> bool {
        true
    }

    fn name(&self) -> &str {
        &self.name
    }

    fn state(&self) -> Option<QueueState> {
        let opened = self.opened.as_ref()?;
        let max_age = opened.info.config.max_age;
        Some(QueueState {
            ready: Some(opened.info.state.messages),
            consumers: Some(0),
            retention: (max_age > 0).then_some(max_age / NANOS_PER_MILLISECOND),
            room: opened.usage().room(),
            ..QueueState::default()
        })
    }

    fn size(&self) -> BoxFuture<'_, Result<Option<i64>, BrokerError>> {
        Box::pin(ready(Ok(self.opened.as_ref().and_then(|opened| opened.usage().bytes))))
    }

    fn with_routes<'a>(
        &'a self,
        queues: &'a PipelineQueues,
    ) -> BoxFuture<'a, Result<PipelineQueues, BrokerError>> {
        Box::pin(async move { Ok(self.attribute(queues, self.list_routes().await?)) })
    }

    fn surroundings(&self) -> BoxFuture<'_, Result<QueueSurroundings, BrokerError>> {
        Box::pin(async move {
            let routes = self.list_routes().await?;
            let consumers = routes.iter().map(|route| route.work_queue.clone());
            Ok(QueueSurroundings {
                other_queues: consumers.chain(self.stream.routes().work_queues).collect(),
                attribution: self.attribute(&PipelineQueues::default(), routes),
                owner: self.opened.as_ref().and_then(CollectedStream::owner),
                ..QueueSurroundings::default()
            })
        })
    }

    fn check<'a>(
        &'a self,
        settings: &'a RunSettings,
        _: bool,
    ) -> BoxFuture<'a, Result<Box<dyn PlanCheck + 'a>, ScanError>> {
        Box::pin(async move {
            let check = NatsPlanCheck::read(&self.stream.client, settings, self.count_ready().await?).await?;
            Ok(Box::new(check) as Box<dyn PlanCheck>)
        })
    }

    fn read<'a>(
        &'a self,
        limit: u64,
        stop: &'a CancellationToken,
        sink: &'a mut dyn ScanSink,
    ) -> BoxFuture<'a, Result<ReadResult, ScanError>> {
        Box::pin(async move {
            stop.run_until_cancelled(self.read_messages(limit, sink)).await.ok_or(ScanError::Cancelled)?
        })
    }

    fn has_lock(&self) -> bool {
        true
    }

    fn max_header_size(&self) -> u32 {
        0
    }

    fn delivery_count(&self) -> i64 {
        0
    }
}
