//! Counts the causes of a whole queue, for the operator's surveys and the overview.

use redrive_replay::cause::message_statistics::MessageStatistics;
use redrive_replay::dead_letter::failure::FailureContext;
use redrive_replay::dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::dead_letter::rewrite::last_replay;
use redrive_replay::framework::FrameworkTable;
use redrive_replay::message::Message;
use tokio_util::sync::CancellationToken;

use super::clock::epoch_millis;
use crate::brokers::interface::{CoveredScan, DeadLetterQueue, MessageVisitor, ScanError};

/// The largest queue that is read. `docs/reference/benchmarks.md` has the cost for the broker.
pub(crate) const MAX_MESSAGES: u64 = 20_000;
const MAX_MEBIBYTES: i64 = 128;

pub(crate) struct SurveyCounter {
    queues: PipelineQueues,
    pub(crate) frameworks: FrameworkTable,
    pub(crate) statistics: MessageStatistics,
    /// Excludes the messages of other work queues.
    pub(crate) messages: u64,
    /// Messages whose work queue is unknown.
    pub(crate) unknown: u64,
    /// Counts only the messages of this replay, which is named as `namespace/name`.
    pub(crate) moved_by: Option<String>,
}

/// As [`scan_small_queue`], for all messages of these queues.
pub(crate) async fn count_causes(
    dlq: &dyn DeadLetterQueue,
    bytes: Option<i64>,
    queues: &PipelineQueues,
    frameworks: FrameworkTable,
    stop: &CancellationToken,
) -> Result<CoveredScan<SurveyCounter>, ScanError> {
    scan_small_queue(dlq, bytes, SurveyCounter::new(dlq.with_routes(queues).await?, frameworks), stop).await
}

/// Refuses a large queue, because a partial read can reorder it. `bytes` is the queue's size.
pub(crate) async fn scan_small_queue(
    dlq: &dyn DeadLetterQueue,
    bytes: Option<i64>,
    counter: SurveyCounter,
    stop: &CancellationToken,
) -> Result<CoveredScan<SurveyCounter>, ScanError> {
    if dlq.count_ready().await? > Some(MAX_MESSAGES) || bytes > Some(MAX_MEBIBYTES << 20) {
        let why = format!(
            "the queue has more than {MAX_MESSAGES} messages or {MAX_MEBIBYTES} MiB: use redrive inspect"
        );
        return Err(ScanError::Unsafe(why));
    }
    dlq.scan(2 * MAX_MESSAGES, stop, counter).await
}

impl SurveyCounter {
    /// `queues` must include the routes.
    pub(crate) fn new(queues: PipelineQueues, frameworks: FrameworkTable) -> Self {
        let context = FailureContext { queues: &queues, frameworks: &frameworks };
        let statistics = MessageStatistics::for_queue(context, &[], epoch_millis());
        Self { queues, frameworks, statistics, messages: 0, unknown: 0, moved_by: None }
    }
}

impl MessageVisitor for SurveyCounter {
    fn visit(&mut self, mut message: Message) {
        self.queues.remove_foreign_headers(&mut message);
        let context = FailureContext { queues: &self.queues, frameworks: &self.frameworks };
        let is_wanted = self.moved_by.is_none() || self.moved_by.as_deref() == last_replay(&message);
        if is_wanted && !context.is_hidden(&message) {
            self.messages += 1;
            self.unknown += u64::from(context.has_unknown_queue(&message));
            self.statistics.add(self.statistics.values(&message));
        }
    }
}
