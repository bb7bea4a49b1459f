//! Shows the messages in a queue of dead letters without removing any.

mod causes;
mod report;
mod sample;

use k8s_openapi::jiff::Timestamp;
use tokio_util::sync::CancellationToken;

pub(crate) use self::causes::CauseReport;
pub(crate) use self::report::{CountsBy, InspectReport};
pub(crate) use self::sample::MessageSample;
use super::port_forward::ReachedBroker;
use super::readable_queue::ReadableQueue;
use crate::broker::replay::queue_read::ScanError;
use crate::broker::replay::scanner::MessageVisitor;
use crate::replay::cause::Cause;
use crate::replay::fingerprint::Fingerprint;
use crate::replay::message::Message;
use crate::replay::pipeline_queues::PipelineQueues;
use crate::replay::plan::facts::QueueKind;
use crate::replay::statistics::MessageStatistics;
use crate::replay::{death, failure, framework};

const MAX_CAUSES_WITHOUT_QUEUE: usize = 1_000;

/// What to show.
pub(crate) struct InspectRequest {
    /// The maximum number of messages to read.
    pub(crate) scan_limit: u64,
    /// The number of messages to show one by one.
    pub(crate) samples: usize,
    /// Whether to show their bodies, if the queue permits that.
    pub(crate) with_bodies: bool,
    /// Limits the report to the messages with this id.
    pub(crate) message_id: Option<String>,
}

/// Scans the queue. `stop` cancels the scan without reordering the queue.
pub(crate) async fn inspect(
    readable: &ReadableQueue,
    request: InspectRequest,
    broker: &ReachedBroker,
    stop: &CancellationToken,
) -> Result<InspectReport, ScanError> {
    let scanner = readable.open(broker, "redrive inspect", stop).await?;
    let (scanner, queues) = scanner.read_routes(&readable.queues, &readable.name).await?;
    let now = Timestamp::now().as_millisecond().unsigned_abs();
    let queue = scanner.queue.as_ref().filter(|queue| queue.kind != QueueKind::Stream);
    let (messages, is_unlocked) = (queue.and_then(|queue| queue.ready), queue.is_some() && !scanner.has_lock);
    let headers = readable.headers.clone().unwrap_or_default();
    let counter = InspectionCounter {
        statistics: MessageStatistics::new(queues.clone(), &headers, now),
        queues,
        headers,
        samples: request.samples,
        message_id: request.message_id,
        with_bodies: request.with_bodies && readable.allows_bodies,
        now,
        report: InspectReport {
            queue: readable.name.clone(),
            messages,
            is_unlocked,
            ..InspectReport::default()
        },
    };
    let counter = scanner.scan(request.scan_limit, stop, counter).await;
    scanner.close().await;
    counter.map(|counter| counter.report.with_counts(counter.statistics.histogram()))
}

/// Counts messages, and keeps the permitted parts of the first ones.
struct InspectionCounter {
    statistics: MessageStatistics,
    queues: PipelineQueues,
    headers: Vec<String>,
    samples: usize,
    message_id: Option<String>,
    with_bodies: bool,
    now: u64,
    report: InspectReport,
}

impl MessageVisitor for InspectionCounter {
    fn visit(&mut self, mut message: Message) {
        let is_selected = self.message_id.is_none() || self.message_id == message.properties.message_id;
        let sample_fingerprint =
            (is_selected && self.report.oldest.len() < self.samples).then(|| Fingerprint::of(&message));
        self.queues.remove_foreign_headers(&mut message);
        self.report.read += 1;
        // Messages can arrive between the count and the read.
        self.report.messages = self.report.messages.map(|counted| counted.max(self.report.read));
        self.report.redelivery_warning =
            self.report.redelivery_warning.take().or_else(|| framework::redelivery_warning(&message));
        if !is_selected {
            self.report.with_other_ids += 1;
            return;
        }
        if failure::is_hidden(&message, &self.queues) {
            self.report.of_other_queues += 1;
            return;
        }
        self.report.work_queue_unknown += u64::from(failure::has_unknown_queue(&message, &self.queues));
        if let Some(fingerprint) = sample_fingerprint {
            self.report.oldest.push(MessageSample::new(
                &message,
                fingerprint,
                &self.queues,
                &self.headers,
                self.with_bodies,
            ));
        }
        if death::is_after(&message, self.now) {
            self.report.later += 1;
        } else {
            self.statistics.add(self.statistics.values(&message));
            if failure::return_queue(&message, &self.queues).is_none() {
                let (counts, id) =
                    (&mut self.report.without_return_queue, Cause::of(&message, &self.queues).id());
                if counts.len() < MAX_CAUSES_WITHOUT_QUEUE || counts.contains_key(&id) {
                    *counts.entry(id).or_default() += 1;
                }
            }
        }
    }
}
