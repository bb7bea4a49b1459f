//! One read of a DLQ serves a page of the team console and the overview, so both keep one pause between reads.

use std::sync::Arc;
use std::time::Duration;

use redrive_brokers::interface::{CoveredScan, DeadLetterQueue, MessageVisitor, ScanError};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::pipeline_queues::{DeadLetterQueueUse, PipelineQueues};
use redrive_replay::inspection::coverage::ReadCoverage;
use redrive_resources::RetryPipeline;
use redrive_worker::clock::now;
use redrive_worker::survey::{MAX_MESSAGES, SurveyCounter};

use super::{CauseRead, CauseReadOutcome, CauseReader, version_of};

/// The overview has its own counter, because what a page sees depends on its user's rights.
struct SharedVisitor<V> {
    page: V,
    counter: SurveyCounter,
}

impl<V: MessageVisitor> MessageVisitor for SharedVisitor<V> {
    fn visit(&mut self, message: Message) {
        self.counter.visit(message.clone());
        self.page.visit(message);
    }
}

impl CauseReader {
    /// Whether the overview has a use for a read of this queue. An empty read would only delay its first causes.
    pub(crate) fn can_share(pipeline: &RetryPipeline, name: &str, queue: &dyn DeadLetterQueue) -> bool {
        pipeline.is_surveyed()
            && pipeline.spec.dead_letter_name() == name
            && queue.ready().is_some_and(|ready| (1..=MAX_MESSAGES).contains(&ready))
            && queue.state().is_none_or(|state| state.consumers == Some(0))
    }

    /// Leaves the next read to a page for as long as it keeps asking. Returns whether it may begin.
    pub(crate) fn reserve_read(&self, pipeline: &RetryPipeline) -> bool {
        self.outcomes.reserve(version_of(pipeline))
    }

    /// Reads the DLQ for `page`, and keeps its causes. `queues` must include the routes.
    pub(crate) async fn share_read(
        &self,
        pipeline: &RetryPipeline,
        dlq: &dyn DeadLetterQueue,
        queues: PipelineQueues,
        limit: u64,
        page: impl MessageVisitor,
    ) -> Result<ReadCoverage, ScanError> {
        self.reserve_read(pipeline);
        let time = now();
        let is_shared = queues.dead_letter_queue == DeadLetterQueueUse::ExternalShared;
        let counter = SurveyCounter::new(queues, pipeline.frameworks());
        let scan = dlq.scan(limit, &self.stop, SharedVisitor { page, counter }).await?;
        let scan =
            CoveredScan { visitor: scan.visitor.counter, coverage: scan.coverage, counts: scan.counts };
        let read = CauseRead::new(&scan, time, dlq.state().unwrap_or_default().room, is_shared);
        let outcome = CauseReadOutcome { last: Some(Arc::new(read)), error: None, waited: Duration::ZERO };
        self.outcomes.put(version_of(pipeline), outcome);
        Ok(scan.coverage)
    }
}
