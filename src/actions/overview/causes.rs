//! The causes of a pipeline's dead letters, from a read of its DLQ or from the operator's survey.
//!
//! No user has asked for these reads, and a script may repeat them without end. So their rules are stricter than those
//! of `redrive inspect`.
//!
//! A cause without an error shows its routing key and message type. The operator's causes omit both, as do those of a
//! shared DLQ with messages of an unknown work queue. A `DlqReplay`'s plan adds only the routing key, and only where
//! causes would look alike.

pub(super) mod free_read;
mod shared_read;

use std::cmp::Reverse;
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use redrive_brokers::interface::{CoveredScan, DeadLetterQueue, OpenOptions, ScanError};
use redrive_dead_letter::cause::activity::{CauseActivity, CauseEvidence};
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::pipeline_queues::DeadLetterQueueUse;
use redrive_replay::inspection::fill_level::FillLevel;
use redrive_resources::{DeadLetterSurvey, RetryPipeline, timestamp};
use redrive_topology::read_safety::ReaderOptions;
use redrive_worker::clock::now;
use redrive_worker::survey::{SurveyCounter, count_causes};
use tokio::sync::Semaphore;
use tokio::time::{Instant, timeout};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::cache::{AnswerCache, CachedAnswer, OverviewAttempt};
use super::rows::{CauseLine, CauseList, DataAge};
use super::watched_broker::{REQUEST_PAUSE, SETTINGS_AGE};
use crate::actions::access::leased_read::{UnrequestedRead, permit_read};
use crate::actions::access::port_forward::ReachedBroker;

pub(crate) const MAX_CAUSES: usize = 10;
/// More than one, so that a long read delays no other queue.
pub(crate) const PARALLEL_READS: usize = 2;
const OPEN_TIMEOUT: Duration = Duration::from_secs(10);
/// An unchanged depth can hide messages that have replaced others.
const MAX_READ_AGE: SignedDuration = SignedDuration::from_mins(5);

/// Why the causes of a pipeline are not current.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum CauseReadError {
    #[error("the queue is read only on request, unless deadLetter.survey is true")]
    NotSurveyed,
    #[error("the pipeline is not Ready")]
    NotReady,
    #[error("the Secret names another host for messages, which is contacted only on request")]
    OtherHost,
    #[error("a replay needs the queue")]
    Replay,
    #[error("only the first {0} pipelines with dead letters are read")]
    TooMany(usize),
    #[error("the first read is still running")]
    Pending,
    #[error("the broker has not opened the queue in time")]
    Timeout,
    #[error("the queue has consumers, whose messages a read would delay")]
    Consumers,
    #[error("repeated reads would use up the queue's delivery limit")]
    DeliveryLimit,
    #[error("the broker has not reported the size of the queue")]
    UnknownSize,
    #[error(transparent)]
    Unrequested(#[from] UnrequestedRead),
    #[error(transparent)]
    Scan(Box<ScanError>),
}

impl From<ScanError> for CauseReadError {
    fn from(error: ScanError) -> Self {
        Self::Scan(Box::new(error))
    }
}

impl CauseReadError {
    fn can_pass(&self) -> bool {
        match self {
            Self::Scan(error) => error.can_pass(),
            other => !matches!(other, Self::Consumers | Self::DeliveryLimit),
        }
    }
}

/// One successful read.
pub(super) struct CauseRead {
    pub(super) time: Timestamp,
    /// Includes the messages of other work queues.
    pub(super) depth: u64,
    pub(super) room: FillLevel,
    messages: u64,
    is_complete: bool,
    oldest: Option<Timestamp>,
    causes: Vec<(CauseLine, CauseEvidence)>,
}

impl CauseRead {
    fn new(scan: &CoveredScan<SurveyCounter>, time: Timestamp, room: FillLevel, is_shared: bool) -> Self {
        let SurveyCounter { statistics, messages, .. } = &scan.visitor;
        // A message of an unknown work queue can be another tenant's.
        let shows_properties = !is_shared || scan.visitor.unknown == 0;
        let is_complete = scan.coverage.is_complete();
        let summaries = statistics.all_causes();
        let mut causes =
            Vec::from_iter(statistics.cause_rows().into_iter().zip(summaries).map(|(mut row, summary)| {
                let ids = std::slice::from_ref(&row.id);
                let evidence = CauseEvidence {
                    times: statistics.dead_letter_times(ids),
                    count: row.count,
                    is_complete: is_complete && statistics.has_failure_times(ids),
                    read: time,
                };
                if !shows_properties {
                    summary.cause.summary().clone_into(&mut row.summary);
                }
                row.text = row.text.filter(|_| scan.visitor.unknown == 0);
                (CauseLine::new(row, *messages, CauseActivity::of(&evidence, time)), evidence)
            }));
        // The largest cause is always kept.
        if let Some(others) = causes.get_mut(1..) {
            others.sort_by_key(|(line, _)| urgency(line));
        }
        causes.truncate(MAX_CAUSES);
        causes.shrink_to_fit();
        let oldest =
            statistics.histogram().oldest.filter(|_| !scan.coverage.skips_oldest()).and_then(timestamp);
        Self { time, depth: scan.counts.read, room, messages: *messages, is_complete, oldest, causes }
    }

    /// `unchanged_until` is the time of the last count, if the queue has not changed since the read.
    pub(super) fn to_list(&self, unchanged_until: Option<Timestamp>, now: Timestamp) -> CauseList {
        let read = unchanged_until.map_or(self.time, |time| time.clamp(self.time, self.time + MAX_READ_AGE));
        let mut causes = Vec::from_iter(self.causes.iter().map(|(line, evidence)| CauseLine {
            activity: CauseActivity::of(&CauseEvidence { read, ..*evidence }, now),
            ..line.clone()
        }));
        causes.sort_by_key(urgency);
        let age =
            if unchanged_until.is_some() { DataAge::of_answer(read, now) } else { DataAge::Earlier(read) };
        CauseList {
            age,
            messages: self.messages,
            missing: 0,
            next_expiry: None,
            is_complete: self.is_complete,
            oldest: self.oldest,
            causes,
        }
    }
}

pub(crate) fn urgency(line: &CauseLine) -> Reverse<(bool, bool, u64)> {
    Reverse((line.activity == CauseActivity::New, line.activity.is_failing(), line.row.count))
}

/// A status has no error text, and neither the first failure of a cause nor its last.
pub(super) fn list_of_survey(survey: &DeadLetterSurvey) -> Option<CauseList> {
    let messages = survey.messages?.unsigned_abs();
    let causes = survey.causes.iter().map(|one| {
        let row = CauseRow {
            id: one.id.clone(),
            summary: one.summary.clone(),
            count: one.count.unsigned_abs(),
            ..CauseRow::default()
        };
        CauseLine::new(row, messages, CauseActivity::Unknown)
    });
    Some(CauseList {
        age: DataAge::Earlier(survey.surveyed.0),
        messages,
        missing: 0,
        next_expiry: None,
        is_complete: survey.incomplete.is_none(),
        oldest: survey.oldest.as_ref().map(|time| time.0),
        causes: causes.collect(),
    })
}

struct CauseReadOutcome {
    /// A failure keeps the read before it.
    last: Option<Arc<CauseRead>>,
    error: Option<CauseReadError>,
    /// How long it has waited for the reads of other queues.
    waited: Duration,
}

/// The UID and the generation of a pipeline.
type PipelineVersion = (Option<String>, Option<i64>);

fn version_of(pipeline: &RetryPipeline) -> PipelineVersion {
    (pipeline.metadata.uid.clone(), pipeline.metadata.generation)
}

#[derive(Clone)]
pub(crate) struct CauseReader {
    outcomes: AnswerCache<PipelineVersion, CauseReadOutcome>,
    pub(super) turns: Arc<Semaphore>,
    /// Dropping a read can reorder its queue, so the process waits for them.
    pub(super) reads: TaskTracker,
    stop: CancellationToken,
}

impl CauseReader {
    pub(super) fn new(stop: CancellationToken, min_pause: Duration) -> Self {
        let mut outcomes = AnswerCache::new(min_pause.max(REQUEST_PAUSE));
        outcomes.idle_time = |outcome: &CauseReadOutcome| outcome.waited;
        Self { outcomes, turns: Arc::new(Semaphore::new(PARALLEL_READS)), reads: TaskTracker::new(), stop }
    }

    pub(super) fn last(&self, pipeline: &RetryPipeline) -> Option<Arc<CauseRead>> {
        self.outcomes.peek(&version_of(pipeline))?.value.last.clone()
    }

    /// Starts a read, unless the last one began after `changed`. Returns the result of the last one.
    pub(super) fn refresh(
        &self,
        pipeline: &Arc<RetryPipeline>,
        broker: &Arc<ReachedBroker>,
        changed: Timestamp,
        attempt: &OverviewAttempt,
    ) -> Result<(), CauseReadError> {
        let is_outdated = |outcome: &CachedAnswer<CauseReadOutcome>| match &outcome.value {
            CauseReadOutcome { error: Some(error), .. } => {
                error.can_pass() || outcome.is_older_than(SETTINGS_AGE)
            }
            CauseReadOutcome { last, .. } => last.as_ref().is_none_or(|read| {
                let max_age = if read.is_complete { MAX_READ_AGE } else { SETTINGS_AGE };
                read.time < changed || outcome.is_older_than(max_age)
            }),
        };
        let last = self.last(pipeline);
        let read = read_queue(pipeline.clone(), broker.clone(), self.stop.clone());
        let turns = self.turns.clone();
        let request = self.reads.track_future(async move {
            let began = Instant::now();
            let _turn = turns.acquire().await;
            let waited = began.elapsed();
            match read.await {
                Ok(read) => CauseReadOutcome { last: Some(Arc::new(read)), error: None, waited },
                Err(error) => CauseReadOutcome { last, error: Some(error), waited },
            }
        });
        let outcome = self.outcomes.get(version_of(pipeline), attempt, is_outdated, request);
        outcome.ok_or(CauseReadError::Pending)?.value.error.clone().map_or(Ok(()), Err)
    }
}

/// Requires the queue's lock, and never waits for it.
async fn read_queue(
    pipeline: Arc<RetryPipeline>,
    broker: Arc<ReachedBroker>,
    stop: CancellationToken,
) -> Result<CauseRead, CauseReadError> {
    let client = broker.client();
    permit_read(client.capabilities(), false)?;
    let name = pipeline.spec.dead_letter_name();
    let reader = ReaderOptions { is_periodic: true, ..pipeline.spec.reader_options() };
    let open = client.open(pipeline.spec.vhost(), &name, OpenOptions::new("redrive status", reader));
    let open = stop.run_until_cancelled(timeout(OPEN_TIMEOUT, open)).await.ok_or(ScanError::Cancelled)?;
    let dlq = open.map_err(|_| CauseReadError::Timeout)?.map_err(ScanError::from)?;
    let result = scan(&*dlq, &pipeline, &stop).await;
    dlq.close().await;
    result
}

async fn scan(
    dlq: &dyn DeadLetterQueue,
    pipeline: &RetryPipeline,
    stop: &CancellationToken,
) -> Result<CauseRead, CauseReadError> {
    if dlq.state().is_some_and(|state| state.consumers != Some(0)) {
        return Err(CauseReadError::Consumers);
    }
    if dlq.state().is_some_and(|state| state.has_limited_reads) {
        return Err(CauseReadError::DeliveryLimit);
    }
    let bytes = dlq.size().await.map_err(ScanError::from)?.ok_or(CauseReadError::UnknownSize)?;
    let queues = pipeline.spec.to_queues(&pipeline.to_pipeline().map_err(|_| CauseReadError::NotReady)?);
    let time = now();
    let scan = count_causes(dlq, Some(bytes), &queues, pipeline.frameworks(), stop).await?;
    let is_shared = queues.dead_letter_queue == DeadLetterQueueUse::ExternalShared;
    Ok(CauseRead::new(&scan, time, dlq.state().unwrap_or_default().room, is_shared))
}
