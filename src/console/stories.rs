//! Searches for the stories of messages in the background. Only a user's request starts a search: the updates of its page
//! get the same result.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use parking_lot::Mutex;
use redrive_replay::inspection::story::{CopyPlace, MessageCopy, StoryEvidence};
use tokio::time::sleep;

use super::filter::{FilterError, MessageFilter};
use super::index::{MessageIndex, MessageRow};
use super::scans::{QueueScanError, QueueSource, Scans};
use super::team::QueueAccess;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::read::story::{
    AuditStreamGap, MAX_WAITING_MATCHES, StoryQuery, StoryReport, StorySearch, default_directories,
};

const MAX_READS: usize = 16;
const SCAN_LIMIT: u64 = 100_000;
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// Without JavaScript, a page reloads itself until it has its result.
const MIN_RESULT_LIFETIME: SignedDuration = SignedDuration::from_secs(4);

pub(super) struct StoryRead {
    source: QueueSource,
    query: StoryQuery,
    result: OnceLock<StoryResult>,
}

pub(super) struct StoryResult {
    pub(super) ended: Timestamp,
    /// The report, or why there is none.
    pub(super) report: Result<StoryReport, StorySearchError>,
}

#[derive(Debug, thiserror::Error)]
pub(super) enum StorySearchError {
    #[error("it was cancelled")]
    Cancelled,
    /// Has the broker's word for a queue.
    #[error("the {0} itself was not read")]
    Unread(&'static str),
    #[error(transparent)]
    Filter(FilterError),
    #[error(transparent)]
    Open(#[from] QueueScanError),
}

/// The recent searches, newest first.
#[derive(Default)]
pub(super) struct StoryReads(Mutex<Vec<Arc<StoryRead>>>);

/// `None` unless the filter searches the dead-letter queue for a valid text or an id.
fn to_query(filter: &MessageFilter) -> Option<StoryQuery> {
    let message_id = Some(filter.id.clone()).filter(|id| !id.is_empty());
    let search = filter.text_search().ok()?;
    let is_search = message_id.is_some() || search.is_some();
    (is_search && filter.from.is_empty()).then_some(StoryQuery { message_id, search })
}

impl StoryReads {
    /// The last search for this filter. Users share it only if they see the same data.
    pub(super) fn find(&self, source: &QueueSource, filter: &MessageFilter) -> Option<Arc<StoryRead>> {
        let query = to_query(filter)?;
        self.0.lock().iter().find(|read| read.source.is_same(source) && read.query == query).cloned()
    }

    /// Starts a search, unless the same one is running, or has just ended and no read of the queue has begun since.
    pub(super) fn request(&self, scans: &Arc<Scans>, source: &QueueSource, filter: &MessageFilter) {
        let Some(query) = to_query(filter).filter(|_| source.access().refusal().is_none()) else { return };
        let mut recent = self.0.lock();
        if let Some(position) =
            recent.iter().position(|read| read.source.is_same(source) && read.query == query)
        {
            let is_old = |result: &StoryResult| {
                Timestamp::now().duration_since(result.ended) > MIN_RESULT_LIFETIME
                    || scans.last(source).is_some_and(|scan| scan.started > result.ended)
            };
            if !recent[position].result().is_some_and(is_old) {
                return;
            }
            recent.remove(position);
        }
        let read = Arc::new(StoryRead { source: source.clone(), query, result: OnceLock::new() });
        recent.insert(0, read.clone());
        recent.truncate(MAX_READS);
        let filter = MessageFilter {
            text: filter.text.clone(),
            whole: filter.whole,
            id: filter.id.clone(),
            ..filter.cleared()
        };
        let shared = scans.clone();
        scans.reads.spawn(async move {
            let report = Box::pin(read.run(&shared, &filter)).await;
            read.result.get_or_init(|| StoryResult { ended: Timestamp::now(), report });
        });
    }
}

impl StoryRead {
    /// `None` while it runs.
    pub(super) fn result(&self) -> Option<&StoryResult> {
        self.result.get()
    }

    async fn run(
        self: &Arc<Self>,
        scans: &Scans,
        filter: &MessageFilter,
    ) -> Result<StoryReport, StorySearchError> {
        let (queue, evidence) = loop {
            match self.read_index(scans, filter) {
                Some(read) => break read?,
                None if scans.stop.is_cancelled() || self.is_forgotten() => {
                    return Err(StorySearchError::Cancelled);
                }
                None => sleep(POLL_INTERVAL).await,
            }
        };
        let Some(evidence) = evidence else {
            return Ok(StoryReport::of_many_matches(&queue, self.source.capabilities().words.messages));
        };
        let _turn = scans.other_turns.acquire().await;
        let opened =
            scans.stop.run_until_cancelled(self.source.open()).await.filter(|_| !self.is_forgotten());
        let (queue, broker) = opened.ok_or(StorySearchError::Cancelled)??;
        let is_local = matches!(self.source.access(), QueueAccess::Local);
        let search = StorySearch {
            query: self.query.clone(),
            queue: &queue,
            broker: &*broker.client(),
            cluster: if let QueueSource::Pipeline { cluster, .. } = &self.source {
                Some(cluster)
            } else {
                None
            },
            audit_stream: Err(AuditStreamGap::Console),
            directories: if is_local { default_directories() } else { Vec::new() },
            scan_limit: SCAN_LIMIT,
            stop: &scans.stop,
        };
        Ok(search.run(evidence).await)
    }

    /// Whether newer searches have replaced it, so that no page can show its result.
    fn is_forgotten(self: &Arc<Self>) -> bool {
        Arc::strong_count(self) == 1
    }

    /// `None` while the queue is read. The evidence is missing if too many rows match.
    fn read_index(
        &self,
        scans: &Scans,
        filter: &MessageFilter,
    ) -> Option<Result<(ReadableQueue, Option<StoryEvidence>), StorySearchError>> {
        let unread = || Some(Err(StorySearchError::Unread(self.source.capabilities().words.queue)));
        let Some(scan) = scans.last(&self.source) else { return unread() };
        let progress = scan.progress();
        if progress.is_pending() {
            return None;
        }
        let Some(index) = &progress.index else { return unread() };
        let rows = filter.rows(index, Timestamp::now()).map_err(StorySearchError::Filter);
        Some(rows.map(|rows| {
            let positions = Vec::from_iter(rows.into_iter().map(|(position, _)| position));
            let is_narrow = positions.len() as u64 <= MAX_WAITING_MATCHES;
            (index.queue.clone(), is_narrow.then(|| self.to_evidence(index, scan.started, &positions)))
        }))
    }

    fn to_evidence(&self, index: &MessageIndex, read: Timestamp, matches: &[usize]) -> StoryEvidence {
        let mut evidence = StoryEvidence::new(self.source.capabilities());
        evidence.set_earlier_read(index.queue.name.clone(), read);
        for (position, row) in index.rows.iter().enumerate() {
            evidence.add_copy(matches.contains(&position), row.trail.is_some(), || to_copy(index, row));
        }
        evidence
    }
}

fn to_copy(index: &MessageIndex, row: &MessageRow) -> MessageCopy {
    let listed = index.to_listed(row);
    MessageCopy {
        place: CopyPlace::Queue(index.queue.name.clone()),
        fingerprint: row.fingerprint,
        id: listed.id,
        key: listed.key,
        error: listed.error.lines().next().unwrap_or_default().to_owned(),
        failed: row.time,
        trail: row.trail.as_deref().cloned().unwrap_or_default(),
    }
}
