//! One scan of a queue serves all its pages. It runs in the background, and pages show it while it grows.

mod error;
mod following;
mod memory;
#[cfg(test)]
mod tests;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use futures::future::join_all;
use jiff::{SignedDuration, Timestamp};
use kube::ResourceExt;
use parking_lot::{Mutex, MutexGuard};
use redrive_brokers::interface::{Capabilities, LedgerState, MessageVisitor};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::Message;
use redrive_replay::inspection::coverage::ReadCoverage;
use redrive_replay::inspection::fill_level::FillLevel;
use redrive_replay::inspection::key::KeyLocation;
use redrive_resources::conditions::ReplayReason;
use redrive_resources::{DlqReplay, ReplayFrom, RetryPipeline};
use redrive_topology::statistics::STATISTICS_DELAY;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

pub(super) use self::error::QueueScanError;
use self::following::ScanTrigger;
use self::memory::ScanUse;
use super::index::MessageIndex;
use super::team::{QueueAccess, ScanLimits};
use crate::actions::access::cluster::Connected;
use crate::actions::access::leased_read::{BILLED_COUNT_PAUSE, permit_read};
use crate::actions::access::port_forward::ReachedBroker;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::access::{credentials, list};
use crate::actions::error::ActionError;
use crate::actions::overview::{CauseReader, PARALLEL_READS, pause_after};
use crate::actions::read::expiry::NextExpiry;
use crate::actions::read::retries::ApplicationRetries;

/// The maximum number of messages that a scan reads. It exceeds what an index holds, because a partial read can reorder
/// a quorum queue.
const SCAN_LIMIT: u64 = 1_000_000;
/// The maximum memory that earlier scans keep when the local console reads a queue.
const MAX_KEPT_BYTES: usize = 16 << 20;
/// The same during the automatic read of a small queue, which must not drop the large scan of another page.
const MAX_FOLLOWED_BYTES: usize = 144 << 20;
const MAX_SCANS: usize = 64;
/// The time without a request after which a scan counts as idle.
const IDLE_AFTER: SignedDuration = SignedDuration::from_mins(5);
/// The delay before a page retries a scan that failed before it read any message.
const RETRY_DELAY: SignedDuration = SignedDuration::from_secs(30);
/// The minimum interval between two reads of the queue depths and the replays.
const CHECK_INTERVAL: SignedDuration = SignedDuration::from_secs(3);
/// How long a page waits for that check.
const CHECK_TIMEOUT: std::time::Duration = std::time::Duration::from_secs(1);

/// Why a scan may no longer show what is in its queue.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum QueueChange {
    /// The name of a replay that has run since the scan, and has not ended.
    OpenReplay(String),
    /// A replay has ended, or has made its last move.
    EndedReplay,
    Depth {
        before: u64,
        now: u64,
    },
    /// The broker reports no depth.
    Unknown,
}

impl QueueChange {
    /// The change that a replay has caused since the scan. An open replay takes precedence, because it prevents or
    /// outdates a new scan.
    fn by_replays(replays: &[DlqReplay], scanned: Timestamp) -> Option<Self> {
        let has_moved = |replay: &DlqReplay| {
            let checkpoint =
                replay.progress().and_then(|progress| progress.checkpoint().last_checkpoint.as_ref());
            checkpoint.is_some_and(|time| time.0 > scanned)
        };
        let is_active = |replay: &&DlqReplay| {
            let is_running = matches!(replay.phase(), Some(ReplayReason::Running | ReplayReason::Canary));
            !replay.awaits_results() && (is_running || replay.summary().is_none() && has_moved(replay))
        };
        let has_ended = |replay: &DlqReplay| match replay.summary() {
            Some(summary) => replay.progress().is_some() && summary.finished.0 > scanned,
            None => replay.awaits_results() && has_moved(replay),
        };
        let open = replays.iter().find(is_active).map(|replay| Self::OpenReplay(replay.name_any()));
        open.or_else(|| replays.iter().any(has_ended).then_some(Self::EndedReplay))
    }
}

/// Where a queue and its rules come from.
#[derive(Clone)]
pub(super) enum QueueSource {
    Pipeline {
        cluster: Arc<Connected>,
        pipeline: Arc<RetryPipeline>,
        from: ReplayFrom,
        access: QueueAccess,
    },
    Broker {
        broker: Arc<ReachedBroker>,
        vhost: String,
        queue: String,
        allows_unknown: bool,
        frameworks: FrameworkTable,
        key: Option<KeyLocation>,
    },
}

impl QueueSource {
    pub(super) fn pipeline(&self) -> Option<&RetryPipeline> {
        if let Self::Pipeline { pipeline, .. } = self { Some(pipeline) } else { None }
    }

    pub(super) fn access(&self) -> &QueueAccess {
        if let Self::Pipeline { access, .. } = self { access } else { &QueueAccess::Local }
    }

    pub(super) fn capabilities(&self) -> Capabilities {
        match self {
            Self::Pipeline { pipeline, .. } => pipeline.spec.broker.capabilities(),
            Self::Broker { broker, .. } => broker.endpoint.capabilities(),
        }
    }

    /// Fails while a replay without an adaptive pace reads the queue.
    pub(super) async fn open(&self) -> Result<(ReadableQueue, Arc<ReachedBroker>), QueueScanError> {
        match self {
            Self::Broker { broker, vhost, queue, allows_unknown, frameworks, key } => {
                let mut queue = ReadableQueue::without_pipeline(vhost.clone(), queue.clone());
                queue.reader.allows_unknown = *allows_unknown;
                queue.frameworks = frameworks.clone();
                queue.key.clone_from(key);
                Ok((queue, broker.clone()))
            }
            Self::Pipeline { access: QueueAccess::Refused(why), .. } => {
                Err(ActionError::Forbidden(why.clone()).into())
            }
            Self::Pipeline { cluster, pipeline, from, access } => {
                let queue = ReadableQueue::of_pipeline(cluster, pipeline, from).await?;
                if let QueueAccess::Granted(grant) = access {
                    let (queue, broker) = grant.open(queue).await?;
                    return Ok((queue, Arc::new(broker)));
                }
                let endpoint =
                    credentials::of_broker(cluster, pipeline, &pipeline.spec.broker_for_replays()).await?;
                Ok((queue, Arc::new(ReachedBroker::through(cluster, endpoint).await?)))
            }
        }
    }

    /// Whether both sources can share a scan. An edit of a pipeline can change what may be shown.
    pub(super) fn is_same(&self, other: &Self) -> bool {
        let version =
            |pipeline: &RetryPipeline| (pipeline.metadata.uid.clone(), pipeline.metadata.generation);
        match (self, other) {
            (
                Self::Pipeline { pipeline, from, access: QueueAccess::Local, .. },
                Self::Pipeline { pipeline: other, from: other_from, access: QueueAccess::Local, .. },
            ) => version(pipeline) == version(other) && from == other_from,
            (Self::Broker { vhost, queue, .. }, Self::Broker { vhost: other_vhost, queue: other, .. }) => {
                (vhost, queue) == (other_vhost, other)
            }
            _ => self.access().scope().is_some_and(|scope| Some(scope) == other.access().scope()),
        }
    }

    /// The pipeline's replays, including the automatic replays that its status omits.
    async fn replays(&self) -> Vec<DlqReplay> {
        let Self::Pipeline { cluster, pipeline, .. } = self else { return Vec::new() };
        let mut replays = list::in_namespace::<DlqReplay>(cluster).await.unwrap_or_default();
        replays.retain(|replay| replay.spec.pipeline_ref.name == pipeline.name_any());
        replays
    }

    fn was_replayed_since(&self, time: Timestamp) -> bool {
        self.pipeline()
            .and_then(|pipeline| pipeline.status.as_ref()?.last_replay.as_ref())
            .is_some_and(|last| last.0 > time)
    }
}

/// Why pages still show a scan although a newer one was started.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum NextScan {
    Waiting,
    Failed(QueueScanError),
}

/// What a scan has found so far.
#[derive(Default)]
pub(super) struct ScanProgress {
    /// `None` before the first read, and after a failure.
    pub(super) index: Option<MessageIndex>,
    /// The ready messages at the start.
    pub(super) in_queue: u64,
    /// Unknown until the scan has succeeded.
    pub(super) coverage: ReadCoverage,
    /// Whether the scan reads without the queue's lock.
    pub(super) is_unlocked: bool,
    pub(super) ledger: Option<LedgerState>,
    pub(super) next_expiry: Option<NextExpiry>,
    /// For how long the read waits for hidden messages, once it does.
    pub(super) hidden_wait: Option<std::time::Duration>,
    /// Set if a leased read could not release all messages.
    pub(super) release_warning: Option<String>,
    /// `None` while the scan runs.
    pub(super) result: Option<Result<(), QueueScanError>>,
    /// The messages in the pipeline's queues, including those that a reader holds; empty if the broker doesn't answer.
    pub(super) depths: BTreeMap<String, i64>,
    pub(super) change: Option<QueueChange>,
    pub(super) next: Option<NextScan>,
    /// The end of a sentence about the queue, if the console does not read it again by itself.
    pub(super) why_not_followed: Option<&'static str>,
    /// The earliest time at which the budget allows an automatic read.
    pub(super) next_read: Option<Timestamp>,
    /// The start of the read, or the last time at which the queue was seen unchanged.
    pub(super) known_until: Timestamp,
    /// Whether messages can arrive without a change of the depth.
    hides_arrivals: bool,
    pub(super) room: FillLevel,
    /// Whether repeated reads would use up a delivery limit.
    pub(super) has_limited_reads: bool,
    application_retries: ApplicationRetries,
    /// The scan that pages show until this one starts reading, which a replay can delay for hours. An automatic read
    /// keeps it until its end, if both fit into memory.
    previous: Option<Arc<QueueScan>>,
    pub(super) is_outdated: bool,
    can_serve_overview: bool,
    /// The team console does not repeat the scan before this time.
    not_before: Option<Timestamp>,
    /// When a page last requested the scan.
    used: Option<Timestamp>,
    checked: Option<Timestamp>,
    /// When a page retries the failed scan. If `None`, only the user can retry it.
    retry: Option<Timestamp>,
    broker: Option<Arc<ReachedBroker>>,
}

impl ScanProgress {
    /// Whether its rows are about to change.
    pub(super) fn is_pending(&self) -> bool {
        self.result.is_none() || self.next == Some(NextScan::Waiting)
    }

    /// Whether the queue has no scan, and gets one only on request.
    pub(super) fn awaits_request(&self) -> bool {
        matches!(self.result, Some(Err(QueueScanError::Unrequested(_))))
    }

    /// The earliest time of the next scan, if that is still ahead.
    pub(super) fn postponed_until(&self, now: Timestamp) -> Option<Timestamp> {
        self.not_before.filter(|time| now < *time)
    }

    fn previous_bytes(&self) -> usize {
        self.previous
            .as_ref()
            .and_then(|scan| Some(scan.progress().index.as_ref()?.bytes()))
            .unwrap_or_default()
    }

    fn is_idle(&self, now: Timestamp) -> bool {
        self.used.is_some_and(|used| now.duration_since(used) >= IDLE_AFTER)
    }

    fn depth_change(&self) -> Option<QueueChange> {
        let index = self.index.as_ref().filter(|_| self.result.is_some())?;
        let Some(depth) = self.depths.get(&index.queue.name) else { return Some(QueueChange::Unknown) };
        let before = if self.coverage.missed() > 0 {
            index.read + self.coverage.missed_in_queue()
        } else {
            self.in_queue.max(index.read)
        };
        let now = depth.unsigned_abs();
        (before != now).then_some(QueueChange::Depth { before, now })
    }

    /// Whether the scan has no rows with which pages could keep working.
    fn needs_repeat(&self, now: Timestamp) -> bool {
        self.is_outdated
            || self.retry.is_some_and(|retry| retry <= now)
            || self.index.is_some()
                && matches!(
                    self.change,
                    Some(QueueChange::EndedReplay | QueueChange::Depth { before: 0, .. })
                )
    }
}

pub(super) struct QueueScan {
    pub(super) started: Timestamp,
    source: QueueSource,
    trigger: ScanTrigger,
    progress: Mutex<ScanProgress>,
}

impl QueueScan {
    fn new(
        source: QueueSource,
        started: Timestamp,
        last: Option<&Arc<Self>>,
        trigger: ScanTrigger,
    ) -> Arc<Self> {
        let has_rows =
            |scan: &Arc<Self>| scan.progress().index.as_ref().is_some_and(|index| !index.rows.is_empty());
        let previous = last.map(Self::shown).filter(has_rows);
        if let Some(previous) = &previous {
            previous.progress().next = (trigger != ScanTrigger::DepthChange).then_some(NextScan::Waiting);
        }
        Arc::new(Self {
            started,
            source,
            trigger,
            progress: Mutex::new(ScanProgress { previous, ..ScanProgress::default() }),
        })
    }

    /// A scan that has not started, and is not shared.
    fn refused(source: &QueueSource, why: QueueScanError) -> Arc<Self> {
        let scan = Self::new(source.clone(), Timestamp::now(), None, ScanTrigger::Page);
        scan.end(Err(why), None);
        scan
    }

    fn shown(self: &Arc<Self>) -> Arc<Self> {
        self.progress().previous.clone().unwrap_or_else(|| self.clone())
    }

    /// Why the next scan starts now, if it does.
    fn next_trigger(
        self: &Arc<Self>,
        is_requested: bool,
        is_outdated: bool,
        now: Timestamp,
    ) -> Option<ScanTrigger> {
        let is_automatic = self.trigger == ScanTrigger::DepthChange;
        // Changes are recorded in the scan that pages show.
        let is_outdated =
            is_outdated || is_automatic && self.shown().progress().change == Some(QueueChange::EndedReplay);
        let progress = self.progress();
        if progress.result.is_none() || progress.postponed_until(now).is_some() {
            None
        } else if is_requested {
            Some(ScanTrigger::Request)
        } else if is_outdated || progress.is_outdated {
            Some(ScanTrigger::Page)
        } else if progress.needs_repeat(now) {
            Some(if is_automatic { ScanTrigger::DepthChange } else { ScanTrigger::Page })
        } else {
            progress.needs_following(now).then_some(ScanTrigger::DepthChange)
        }
    }

    fn memory_use(self: &Arc<Self>, now: Timestamp) -> (ScanUse, usize) {
        let progress = self.progress();
        let usage = match (&progress.result, &progress.index) {
            (None, Some(index)) => return (ScanUse::Reading, index.max_bytes + progress.previous_bytes()),
            (None, None) => ScanUse::Waiting,
            _ if progress.is_idle(now) => ScanUse::Idle,
            _ => ScanUse::Shown,
        };
        drop(progress);
        (usage, self.shown().progress().index.as_ref().map_or(0, MessageIndex::bytes))
    }

    pub(super) fn progress(&self) -> MutexGuard<'_, ScanProgress> {
        self.progress.lock()
    }

    /// The id that action URLs include, so that an old URL never selects the messages of another scan.
    pub(super) fn id(&self) -> i64 {
        self.started.as_millisecond()
    }

    /// Reads the depths and the replays, unless they are recent. A response that arrives too late is used by later
    /// pages. `source` is the current request's, because the user who started the scan may have lost their permissions.
    pub(super) async fn check_for_changes(self: &Arc<Self>, source: QueueSource) {
        let scan = self.clone();
        let now = Timestamp::now();
        let broker = {
            let mut progress = self.progress();
            let is_billed = source.capabilities().has_leased_reads;
            let interval = if is_billed { BILLED_COUNT_PAUSE } else { CHECK_INTERVAL.unsigned_abs() };
            let is_due = progress.checked.is_none_or(|time| time <= now - interval);
            let Some(broker) = progress.broker.clone().filter(|_| is_due) else { return };
            // No other check is due until this one has ended.
            progress.checked = Some(Timestamp::MAX);
            broker
        };
        let check = tokio::spawn(async move {
            let (depths, retries, replays) = tokio::join!(
                scan.read_depths(&broker),
                scan.read_application_retries(&broker),
                source.replays()
            );
            let mut progress = scan.progress();
            progress.depths = depths.unwrap_or_default();
            progress.application_retries = retries;
            progress.checked = Some(Timestamp::now());
            let by_depth = progress.depth_change().filter(|_| now >= scan.started + STATISTICS_DELAY);
            progress.change = QueueChange::by_replays(&replays, scan.started).or(by_depth);
            progress.confirm_unchanged(scan.started, now);
        });
        let _ = tokio::time::timeout(CHECK_TIMEOUT, check).await;
    }

    async fn read_application_retries(&self, broker: &ReachedBroker) -> ApplicationRetries {
        let mut retries = self.progress().application_retries.clone();
        let client = broker.client();
        match &self.source {
            QueueSource::Broker { vhost, queue, .. } => retries.refresh(&*client, vhost, queue, None).await,
            QueueSource::Pipeline { pipeline, .. } => {
                let spec = &pipeline.spec;
                retries.refresh(&*client, spec.vhost(), &spec.dead_letter_name(), Some(pipeline)).await;
            }
        }
        retries
    }

    async fn read_depths(&self, broker: &ReachedBroker) -> Option<BTreeMap<String, i64>> {
        let (vhost, queues) = match &self.source {
            QueueSource::Broker { vhost, queue, .. } => (vhost.as_str(), BTreeSet::from([queue.clone()])),
            QueueSource::Pipeline { pipeline, .. } => {
                let listed =
                    pipeline.status.iter().flat_map(|status| &status.queues).map(|queue| queue.name.clone());
                // The status of a new pipeline lists no queues yet.
                let scanned = self.progress().index.as_ref().map(|index| index.queue.name.clone());
                (pipeline.spec.vhost(), listed.chain(scanned).collect())
            }
        };
        let broker = &*broker.client();
        let reads = queues.into_iter().map(|queue| async move {
            let depth = broker.count_messages(vhost, &queue).await.ok()??;
            Some((queue, depth.cast_signed()))
        });
        Some(join_all(reads).await.into_iter().flatten().collect())
    }

    /// Reads the queue. If reading has a side effect, it does so only if the user has requested it.
    async fn read(self: &Arc<Self>, scans: &Scans) -> Result<(), QueueScanError> {
        let (mut queue, broker) =
            scans.stop.run_until_cancelled(self.source.open()).await.ok_or(QueueScanError::Stopped)??;
        self.progress().broker = Some(broker.clone());
        queue.is_requested = self.trigger == ScanTrigger::Request;
        if self.trigger == ScanTrigger::DepthChange {
            queue.reader.is_periodic = true;
            // The reads of other queues wait meanwhile.
            queue.lock_timeout = CHECK_INTERVAL.unsigned_abs();
        }
        let open = queue.open_with_routes(&*broker.client(), "redrive console", &scans.stop).await;
        let mut open = open.map_err(|error| match self.source.pipeline() {
            Some(_) => QueueScanError::Broker(broker.explain(error)),
            None => QueueScanError::Broker(broker.explain_scan(&error, false)),
        })?;
        let waiting = self.clone();
        open.on_wait(Box::new(move |wait| waiting.progress().hidden_wait = Some(wait)));
        // The index needs the number of messages in advance. The read reports an error again.
        let _ = scans.stop.run_until_cancelled(open.count_ready()).await;
        let state = open.state().unwrap_or_default();
        if let Some(why) = self.trigger.refusal(state, open.has_lock()) {
            open.close().await;
            return Err(QueueScanError::SideEffect(why));
        }
        let ledger = broker.client().storage().ledger(&queue.name).await.unwrap_or_default();
        let began = std::time::Instant::now();
        let pipeline =
            self.source.pipeline().filter(|pipeline| CauseReader::can_share(pipeline, &queue.name, &*open));
        let queues = queue.queues.clone();
        scans.admit(self, self.new_index(queue, state.ready.unwrap_or_default()));
        {
            let mut progress = self.progress();
            progress.in_queue = state.ready.unwrap_or_default();
            progress.ledger = ledger;
            progress.is_unlocked = !open.has_lock();
            progress.why_not_followed = ScanTrigger::DepthChange.refusal(state, open.has_lock());
            progress.known_until = Timestamp::now();
            progress.room = state.room;
            progress.has_limited_reads = state.has_limited_reads;
            progress.hides_arrivals = state.may_push_out || state.consumers > Some(0);
        }
        let coverage = match scans.overview.as_ref().zip(pipeline) {
            Some((overview, pipeline)) => {
                overview.share_read(pipeline, &*open, queues, SCAN_LIMIT, IndexWriter(self.clone())).await
            }
            None => open.scan(SCAN_LIMIT, &scans.stop, IndexWriter(self.clone())).await.map(|scan| {
                if self.source.capabilities().has_leased_reads {
                    self.progress().end_leased_read(&scan, state);
                }
                scan.coverage
            }),
        };
        open.close().await;
        let mut progress = self.progress();
        progress.next_read =
            Some(Timestamp::now() + pause_after(began.elapsed(), CHECK_INTERVAL.unsigned_abs()));
        progress.coverage = coverage.map_err(|error| QueueScanError::Broker(error.to_string()))?;
        progress.can_serve_overview = pipeline.is_some();
        Ok(())
    }

    /// The index for `ready` messages. Drops the previous scan, unless an automatic read has memory for both.
    fn new_index(&self, queue: ReadableQueue, ready: u64) -> MessageIndex {
        let mut index = MessageIndex::new(queue, self.started);
        let mut progress = self.progress();
        if let Some(previous) = progress.previous.take().filter(|_| self.trigger == ScanTrigger::DepthChange)
            && let Some(old) = &previous.progress().index
        {
            index.arrivals = old.arrivals.continued(old.rows.iter().map(|row| row.fingerprint), self.id());
            let expected_bytes = old.bytes() as u64 * ready.max(old.read) / old.read.max(1);
            progress.previous = (expected_bytes <= MAX_KEPT_BYTES as u64).then(|| previous.clone());
        }
        index
    }

    fn end(&self, result: Result<(), QueueScanError>, limits: Option<ScanLimits>) {
        let progress = &mut *self.progress();
        progress.not_before =
            limits.filter(|_| progress.index.is_some()).map(|limits| Timestamp::now() + limits.interval);
        let has_read = progress.index.as_ref().is_some_and(|index| index.read > 0);
        progress.retry = (result.is_err() && !has_read).then(|| Timestamp::now() + RETRY_DELAY);
        progress.index.take_if(|_| result.is_err());
        if let Some(index) = &mut progress.index {
            let has_all_rows = index.rows.len() as u64 + index.of_other_queues >= index.read;
            index.is_complete = has_all_rows && progress.coverage.is_complete();
            index.finish();
        }
        progress.limit_following(Timestamp::now());
        if let Some(previous) = progress.previous.take_if(|_| result.is_ok()) {
            progress.depths.clone_from(&previous.progress().depths);
            progress.application_retries.clone_from(&previous.progress().application_retries);
        }
        if let Some(previous) = &progress.previous {
            previous.progress().next = result.clone().err().map(NextScan::Failed);
        }
        progress.result = Some(result);
    }
}

/// Adds the messages to the index of a scan, which pages read meanwhile.
struct IndexWriter(Arc<QueueScan>);

impl MessageVisitor for IndexWriter {
    fn visit(&mut self, message: Message) {
        if let Some(index) = &mut self.0.progress().index {
            index.add(message);
        }
    }
}

/// The scans of the queues that were shown last.
pub(super) struct Scans {
    /// Most recently used first.
    recent: Mutex<Vec<Arc<QueueScan>>>,
    /// The permits for scans.
    pub(super) turn: Arc<Semaphore>,
    /// The permits for exports, edit previews and story searches. They are separate, so that a slow download delays no
    /// scan of another queue.
    pub(super) other_turns: Arc<Semaphore>,
    /// `None` in the local console.
    limits: Option<ScanLimits>,
    /// The reader of the team console's first page, with which scans share their reads.
    pub(super) overview: Option<CauseReader>,
    /// Reads run as tracked tasks, because dropping one with its request would reorder the queue.
    pub(super) reads: TaskTracker,
    pub(super) stop: CancellationToken,
}

impl Scans {
    pub(super) fn new(stop: CancellationToken, limits: Option<ScanLimits>) -> Self {
        let others = if limits.is_some() { PARALLEL_READS } else { Semaphore::MAX_PERMITS };
        Self {
            recent: Mutex::default(),
            turn: Arc::new(Semaphore::new(PARALLEL_READS)),
            other_turns: Arc::new(Semaphore::new(others)),
            limits,
            overview: None,
            reads: TaskTracker::new(),
            stop,
        }
    }

    /// The last scan of a queue, without starting one.
    pub(super) fn last(&self, source: &QueueSource) -> Option<Arc<QueueScan>> {
        self.lock().iter().find(|scan| scan.source.is_same(source)).map(QueueScan::shown)
    }

    /// The last scan of a queue. A new one starts if the user requests it, if a replay has ended since, if the
    /// depth has changed, or some time after a failure. A leased read starts only on request.
    pub(super) fn current(self: &Arc<Self>, source: &QueueSource, is_requested: bool) -> Arc<QueueScan> {
        if let Some(why) = source.access().refusal() {
            return QueueScan::refused(source, ActionError::Forbidden(why.to_owned()).into());
        }
        let mut recent = self.lock();
        let now = Timestamp::now();
        let next_trigger = |scan: &Arc<QueueScan>| {
            // The team console runs for weeks, and a link in an alert must not show the scan of the previous incident.
            let is_abandoned = self.limits.is_some() && scan.progress().is_idle(now);
            scan.next_trigger(is_requested, is_abandoned || source.was_replayed_since(scan.started), now)
                .filter(|trigger| *trigger != ScanTrigger::DepthChange || self.reserve_read(scan))
        };
        let last = recent
            .iter()
            .position(|scan| scan.source.is_same(source))
            .map(|position| recent.remove(position));
        let trigger = match permit_read(source.capabilities(), is_requested) {
            Ok(()) => last.as_ref().and_then(next_trigger),
            Err(_) if last.is_some() => None,
            Err(refusal) => return QueueScan::refused(source, refusal.into()),
        };
        let scan = last.clone().filter(|_| trigger.is_none()).unwrap_or_else(|| {
            let first = if is_requested { ScanTrigger::Request } else { ScanTrigger::Page };
            let scan = QueueScan::new(source.clone(), now, last.as_ref(), trigger.unwrap_or(first));
            let running = scan.clone();
            let scans = self.clone();
            self.reads.spawn(async move {
                let _turn = scans.turn.acquire().await;
                running.end(running.read(&scans).await, scans.limits);
            });
            scan
        });
        recent.insert(0, scan.clone());
        scan.progress().used = Some(now);
        // A scan that has not ended still needs memory.
        let first_excess = recent.len().min(MAX_SCANS);
        recent.extract_if(first_excess.., |scan| scan.progress().result.is_some()).for_each(drop);
        scan.shown()
    }

    /// Whether an automatic read may follow `last`. It waits for the pause after a read of the first page.
    fn reserve_read(&self, last: &QueueScan) -> bool {
        let overview = self.overview.as_ref().filter(|_| last.progress().can_serve_overview);
        overview
            .zip(last.source.pipeline())
            .is_none_or(|(overview, pipeline)| overview.reserve_read(pipeline))
    }

    /// The queues without a pipeline that have rows, most recently used first.
    pub(super) fn opened_queues(&self) -> Vec<QueueSource> {
        let has_index = |scan: &&Arc<QueueScan>| {
            scan.source.pipeline().is_none()
                && scan.shown().progress().index.as_ref().is_some_and(|index| index.read > 0)
        };
        self.lock().iter().filter(has_index).map(|scan| scan.source.clone()).collect()
    }

    /// As [`Self::current`], after a check for changes.
    pub(super) async fn follow(self: &Arc<Self>, source: &QueueSource) -> Arc<QueueScan> {
        if let Some(last) = self.last(source) {
            last.check_for_changes(source.clone()).await;
        }
        self.current(source, false)
    }

    /// Makes the next page read the queue again, or offer that if reads need a request.
    pub(super) fn mark_outdated(&self, source: &QueueSource) {
        if let Some(scan) = self.lock().iter().find(|scan| scan.source.is_same(source)) {
            scan.progress().is_outdated = true;
        }
    }

    /// Gives a scan its index, and drops other indexes to make room.
    fn admit(&self, scan: &Arc<QueueScan>, mut index: MessageIndex) {
        let recent = self.lock();
        let now = Timestamp::now();
        let kept_bytes = scan.progress().previous_bytes();
        if let Some(limits) = self.limits {
            let others: Vec<_> = recent.iter().filter(|other| !Arc::ptr_eq(other, scan)).collect();
            let (limit, dropped) = memory::allot(
                limits.bytes.saturating_sub(kept_bytes),
                &Vec::from_iter(others.iter().map(|other| other.memory_use(now))),
            );
            index.max_bytes = limit;
            for other in dropped.into_iter().map(|position| others[position].shown()) {
                let mut progress = other.progress();
                if progress.index.take().is_some() {
                    progress.result = Some(Err(match permit_read(other.source.capabilities(), false) {
                        Ok(()) => QueueScanError::EvictedUntilNextRead,
                        Err(_) => QueueScanError::EvictedUntilRequest,
                    }));
                    progress.is_outdated = true;
                }
            }
        } else {
            Self::free_memory(&recent, if kept_bytes == 0 { MAX_KEPT_BYTES } else { MAX_FOLLOWED_BYTES });
        }
        scan.progress().index = Some(index);
    }

    /// Drops the indexes beyond `max_bytes`. Their pages don't rescan automatically, or two pages would keep
    /// evicting each other's index.
    fn free_memory(recent: &[Arc<QueueScan>], max_bytes: usize) {
        let mut bytes = 0;
        for scan in recent.iter().map(QueueScan::shown) {
            let mut progress = scan.progress();
            bytes += progress.index.as_ref().map_or(0, MessageIndex::bytes);
            if progress.index.take_if(|_| bytes > max_bytes).is_some() {
                progress.result = Some(Err(QueueScanError::EvictedUntilRequest));
            }
        }
    }

    /// Waits for the reads that `stop` has cancelled.
    pub(super) async fn finish(&self) {
        self.reads.close();
        self.reads.wait().await;
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Arc<QueueScan>>> {
        self.recent.lock()
    }
}
