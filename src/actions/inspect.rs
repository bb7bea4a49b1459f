//! Shows the messages in a queue of dead letters without removing any.

mod report;
mod sample;

use std::sync::Arc;

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;
use kube::api::ListParams;
use tokio_util::sync::CancellationToken;

pub(crate) use self::report::{CountsBy, InspectReport};
pub(crate) use self::sample::MessageSample;
use super::cluster::Connected;
use super::error::ActionError;
use crate::api::conditions::ReplayReason;
use crate::api::{DlqReplay, ReplayFrom, RetryPipeline};
use crate::broker::replay::ReplayedQueue;
use crate::broker::replay::queue_read::ScanError;
use crate::broker::replay::scanner::{LockPolicy, MessageVisitor, Scanner};
use crate::broker::{AddressGuard, Endpoint};
use crate::replay::death;
use crate::replay::message::Message;
use crate::replay::pipeline_queues::PipelineQueues;
use crate::replay::plan::facts::QueueKind;
use crate::replay::statistics::MessageStatistics;

/// What to inspect.
pub(crate) struct InspectRequest {
    pub(crate) from: ReplayFrom,
    /// The maximum number of messages to read.
    pub(crate) scan_limit: u64,
    /// The number of messages to show one by one.
    pub(crate) samples: usize,
    pub(crate) with_bodies: bool,
}

/// Why a queue can't be inspected.
#[derive(Debug, thiserror::Error)]
pub(crate) enum InspectError {
    /// The pipeline does not permit bodies.
    #[error("the pipeline's replayPolicy.allowBody is false")]
    BodiesNotAllowed,
    /// The pipeline has no such queue.
    #[error("{0}")]
    NoSuchQueue(String),
    /// The pipeline or its replays don't permit it, or can't be read.
    #[error(transparent)]
    Cluster(#[from] ActionError),
}

/// A request that its pipeline permits.
pub(crate) struct Inspection {
    pub(crate) pipeline: RetryPipeline,
    request: InspectRequest,
    queue: String,
    queues: PipelineQueues,
    /// The headers that may be shown.
    headers: Vec<String>,
}

impl Inspection {
    /// Checks a request against the pipeline and its replays.
    pub(crate) async fn prepare(
        cluster: &Connected,
        pipeline: &str,
        request: InspectRequest,
    ) -> Result<Self, InspectError> {
        let pipeline = cluster.api::<RetryPipeline>().get(pipeline).await.map_err(ActionError::from)?;
        let policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
        if request.with_bodies && !policy.allow_body {
            return Err(InspectError::BodiesNotAllowed);
        }
        let checked = pipeline.to_pipeline().map_err(|problems| {
            let texts: Vec<String> = problems.iter().map(ToString::to_string).collect();
            ActionError::Invalid(format!("the pipeline's spec is invalid: {}", texts.join("; ")))
        })?;
        let listed = pipeline.dead_letter_queues();
        let queue = request.from.queue(&checked, &listed).map_err(InspectError::NoSuchQueue)?;
        // The lock on the broker excludes all other readers, but some users may not take it.
        let is_reading = |replay: &DlqReplay| {
            replay.spec.pipeline_ref.name == pipeline.name_any()
                && matches!(replay.phase(), Some(ReplayReason::Running | ReplayReason::Canary))
                && replay.spec.from().queue(&checked, &listed).as_ref() == Ok(&queue)
        };
        let replays =
            cluster.api::<DlqReplay>().list(&ListParams::default()).await.map_err(ActionError::from)?;
        if let Some(replay) = replays.into_iter().find(is_reading) {
            let (replay, pipeline) = (replay.name_any(), pipeline.name_any());
            return Err(ActionError::Conflict(format!(
                "the replay {replay} is reading the dead letters of {pipeline}: wait until it has ended, suspend it, or read its status.plan"
            ))
            .into());
        }
        Ok(Self {
            pipeline,
            request,
            queue,
            queues: PipelineQueues::of(&checked),
            headers: policy.audit_headers,
        })
    }

    /// Scans the queue. `stop` cancels the scan without reordering the queue.
    pub(crate) async fn run(
        &self,
        endpoint: Arc<Endpoint>,
        guard: AddressGuard,
        stop: &CancellationToken,
    ) -> Result<InspectReport, ScanError> {
        let from = ReplayedQueue {
            endpoint,
            guard,
            vhost: self.pipeline.spec.vhost().to_owned(),
            queue: self.queue.clone(),
        };
        let scanner = Scanner::open(&from, "redrive inspect", LockPolicy::IfPermitted).await?;
        let now = Timestamp::now().as_millisecond().unsigned_abs();
        let queue = scanner.queue.as_ref().filter(|queue| queue.kind != QueueKind::Stream);
        let (messages, is_unlocked) =
            (queue.and_then(|queue| queue.ready), queue.is_some() && !scanner.has_lock);
        let counter = InspectionCounter {
            statistics: MessageStatistics::new(self.queues.clone(), &self.headers, now),
            queues: self.queues.clone(),
            headers: self.headers.clone(),
            samples: self.request.samples,
            with_bodies: self.request.with_bodies,
            now,
            report: InspectReport { queue: from.queue, messages, is_unlocked, ..InspectReport::default() },
        };
        let counter = scanner.scan(self.request.scan_limit, stop, counter).await;
        scanner.close().await;
        counter.map(|counter| counter.report.with_counts(&counter.statistics.histogram()))
    }
}

/// Counts messages, and keeps the permitted parts of the first ones.
struct InspectionCounter {
    statistics: MessageStatistics,
    queues: PipelineQueues,
    headers: Vec<String>,
    samples: usize,
    with_bodies: bool,
    now: u64,
    report: InspectReport,
}

impl MessageVisitor for InspectionCounter {
    fn visit(&mut self, mut message: Message) {
        self.queues.remove_foreign_headers(&mut message);
        self.report.read += 1;
        if self.report.oldest.len() < self.samples {
            self.report.oldest.push(MessageSample::new(
                &message,
                &self.queues,
                &self.headers,
                self.with_bodies,
            ));
        }
        if death::is_after(&message, self.now) {
            self.report.later += 1;
        } else {
            self.statistics.add(self.statistics.values(&message));
        }
    }
}
