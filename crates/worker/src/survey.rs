//! Counts the causes of a whole queue, for the operator's surveys and the overview.

use redrive_brokers::interface::{CoveredScan, DeadLetterQueue, MessageVisitor, ScanError};
use redrive_dead_letter::cause::message_statistics::MessageStatistics;
use redrive_dead_letter::failure::FailureContext;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::Message;
use redrive_dead_letter::pipeline_queues::PipelineQueues;
use redrive_replay::inspection::coverage::{CoverageGap, ReadCoverage};
use redrive_replay::selection::log_scope::LogScope;
use tokio_util::sync::CancellationToken;

use super::clock;

/// The largest queue that is read. `docs/reference/benchmarks.md` has the cost for the broker.
pub const MAX_MESSAGES: u64 = 20_000;
const MAX_MEBIBYTES: i64 = 128;
const SAMPLE_MESSAGES: u64 = 2_000;
const SAMPLE_BYTES: u64 = 16 << 20;

pub struct SurveyCounter {
    queues: PipelineQueues,
    pub frameworks: FrameworkTable,
    pub statistics: MessageStatistics,
    /// Excludes the messages of other work queues.
    pub messages: u64,
    /// Messages whose work queue is unknown.
    pub unknown: u64,
}

/// Counts all messages of these queues. Of a large queue it reads a sample, if that keeps the queue's order.
pub async fn count_causes(
    dlq: &dyn DeadLetterQueue,
    bytes: Option<i64>,
    queues: &PipelineQueues,
    frameworks: FrameworkTable,
    stop: &CancellationToken,
) -> Result<CoveredScan<SurveyCounter>, ScanError> {
    let counter = SurveyCounter::new(dlq.with_routes(queues).await?, frameworks);
    let ready = dlq.count_ready().await?;
    let Some(ready) = ready.filter(|_| is_large(ready, bytes)) else {
        return scan_small_queue(dlq, bytes, counter, stop).await;
    };
    let mean_size = bytes.unwrap_or_default().unsigned_abs() / ready.max(1);
    let size = (SAMPLE_BYTES / mean_size.max(1)).clamp(1, SAMPLE_MESSAGES);
    let newest = dlq.end_offsets().and_then(|end| dlq.seek(&LogScope::newest(end, size)));
    let sampled = match &newest {
        Some(view) => view.scan(2 * MAX_MESSAGES, stop, counter).await?,
        None if dlq.permits_partial_read() => dlq.scan(size, stop, counter).await?,
        None => return Err(too_large()),
    };
    let gap = CoverageGap::Sample {
        unread: ready.saturating_sub(sampled.counts.read),
        is_newest: newest.is_some(),
    };
    Ok(CoveredScan { coverage: ReadCoverage::Partial(vec![gap]), ..sampled })
}

fn is_large(ready: Option<u64>, bytes: Option<i64>) -> bool {
    ready > Some(MAX_MESSAGES) || bytes > Some(MAX_MEBIBYTES << 20)
}

fn too_large() -> ScanError {
    ScanError::Unsafe(format!(
        "the queue has more than {MAX_MESSAGES} messages or {MAX_MEBIBYTES} MiB: use redrive inspect"
    ))
}

/// Refuses a large queue, because a partial read can reorder it. `bytes` is the queue's size.
pub async fn scan_small_queue(
    dlq: &dyn DeadLetterQueue,
    bytes: Option<i64>,
    counter: SurveyCounter,
    stop: &CancellationToken,
) -> Result<CoveredScan<SurveyCounter>, ScanError> {
    if is_large(dlq.count_ready().await?, bytes) {
        return Err(too_large());
    }
    dlq.scan(2 * MAX_MESSAGES, stop, counter).await
}

impl SurveyCounter {
    /// `queues` must include the routes.
    pub fn new(queues: PipelineQueues, frameworks: FrameworkTable) -> Self {
        let context = FailureContext { queues: &queues, frameworks: &frameworks };
        let statistics = MessageStatistics::for_queue(context, &[], clock::now());
        Self { queues, frameworks, statistics, messages: 0, unknown: 0 }
    }
}

impl MessageVisitor for SurveyCounter {
    fn visit(&mut self, mut message: Message) {
        self.queues.remove_foreign_headers(&mut message);
        let context = FailureContext { queues: &self.queues, frameworks: &self.frameworks };
        if !context.is_hidden(&message) {
            self.messages += 1;
            self.unknown += u64::from(context.has_unknown_queue(&message));
            self.statistics.add(self.statistics.values(&message));
        }
    }
}
