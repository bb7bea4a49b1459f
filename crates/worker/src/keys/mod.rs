//! The reads for the history of a topic's keys. `redrive_replay::keys` draws the conclusions.

mod logs;
mod ordered_scan;

use std::pin::pin;
use std::sync::Arc;

use parking_lot::Mutex;
use redrive_brokers::interface::{DeadLetterQueue, MessageVisitor, RecordLogs, ScanError};
use redrive_dead_letter::framework::FrameworkTable;
use redrive_dead_letter::message::Message;
use redrive_replay::keys::{
    KeyRecords, KeyedLetters, LetterRole, OutdatedSelector, SharedKeyRecords, UnknownReason,
};
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::selection::classifier::ReplayClassifier;
use redrive_replay::selection::log_scope::LogScope;
use redrive_replay::settings::{ReplayTarget, RunFence};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

pub(crate) use self::logs::KeyRecordUpdates;
use self::logs::{LogReader, TIME_LIMIT};
pub use self::ordered_scan::scan_in_key_order;

/// If there are more dead letters beside the named ones, or more settled ones, they are read only if a selected key has a
/// later record.
const MAX_EAGER_READ: u64 = 2_000;
const MAX_LETTERS_FOR_IDS: u64 = 1_000_000;

type RoleFinder = Arc<Mutex<dyn FnMut(&mut Message) -> LetterRole + Send>>;

pub struct KeyRecordRead {
    pub selector: OutdatedSelector,
    /// Whether to read the work topics even if the selector takes all records.
    pub reads_work_topics: bool,
    /// Whether a compacted target changes the selector, because no user reviews the plan.
    pub protects_compacted: bool,
    /// Whether groups in which the records have not failed get them too.
    pub has_other_groups: bool,
    /// The maximum number of records that move.
    pub limit: Option<u64>,
    pub frameworks: FrameworkTable,
    /// For the dead letters that name no topic.
    pub work_topic: String,
    /// Set if the records move to consumers.
    pub target: Option<String>,
    /// Set if the selection names its records.
    pub ids: Vec<String>,
    pub scan_limit: u64,
    pub find_role: RoleFinder,
}

impl KeyRecordRead {
    /// For a reader that moves nothing. `find_role` may remove headers.
    pub fn new(
        frameworks: FrameworkTable,
        work_topic: Option<&String>,
        scan_limit: u64,
        find_role: impl FnMut(&mut Message) -> LetterRole + Send + 'static,
    ) -> Self {
        Self {
            selector: OutdatedSelector::Include,
            reads_work_topics: true,
            protects_compacted: false,
            has_other_groups: false,
            limit: None,
            frameworks,
            work_topic: work_topic.cloned().unwrap_or_default(),
            target: None,
            ids: Vec::new(),
            scan_limit,
            find_role: Arc::new(Mutex::new(find_role)),
        }
    }

    pub fn of_run(
        run: &RunSettings,
        find_role: impl FnMut(&mut Message) -> LetterRole + Send + 'static,
    ) -> Self {
        let target = match &run.target {
            ReplayTarget::Queue(topic) if !run.compatibility.only_stores => Some(topic),
            _ => None,
        };
        let work_topic = run.criteria.queues.work_queue.as_ref().or(target);
        Self {
            selector: run.outdated,
            protects_compacted: run.criteria.recovery.is_some(),
            has_other_groups: run.asked.allow_fanout && target.is_some(),
            limit: run.limits.messages,
            target: target.filter(|topic| !topic.is_empty()).cloned(),
            ids: run.criteria.message_ids.iter().cloned().collect(),
            ..Self::new(run.frameworks.clone(), work_topic, run.limits.scan, find_role)
        }
    }

    pub fn of_selection(run: &RunSettings, classifier: ReplayClassifier, fence: RunFence) -> Self {
        let withheld = run.withheld.clone();
        Self::of_run(run, move |message| classifier.role_of(message, &withheld, fence))
    }

    /// `queue` is the whole topic. `None` on a broker without keys.
    pub async fn run(
        mut self,
        queue: &dyn DeadLetterQueue,
        stop: &CancellationToken,
    ) -> Result<Option<SharedKeyRecords>, ScanError> {
        let Some(logs) = queue.record_logs().filter(|_| queue.state().is_some()) else { return Ok(None) };
        if let Some(target) = self.target.as_ref().filter(|_| self.protects_compacted)
            && self.selector == OutdatedSelector::Include
            && logs.is_compacted(target).await?
        {
            self.selector = OutdatedSelector::Exclude;
        }
        let is_large = |queue: &dyn DeadLetterQueue| queue.max_messages() > Some(MAX_EAGER_READ);
        let end = queue.end_offsets().filter(|_| !self.ids.is_empty() && is_large(queue));
        let named = end.and_then(|after| queue.seek(&LogScope { ids: self.ids.clone(), after }));
        if named.is_some() || queue.settled(u64::MAX).as_deref().is_some_and(is_large) {
            let key_records = self.read(named.as_deref().unwrap_or(queue), false, &*logs, stop).await?;
            if !key_records.read().has_newer_records() {
                return Ok(Some(key_records));
            }
        }
        if !self.ids.is_empty() {
            self.scan_limit = self.scan_limit.max(MAX_LETTERS_FOR_IDS);
        }
        self.read(queue, true, &*logs, stop).await.map(Some)
    }

    async fn read(
        &self,
        queue: &dyn DeadLetterQueue,
        reads_settled: bool,
        logs: &dyn RecordLogs,
        stop: &CancellationToken,
    ) -> Result<SharedKeyRecords, ScanError> {
        let letters = KeyedLetters::new(self.frameworks.clone(), &self.work_topic);
        let visitor = LetterVisitor { letters, find_role: self.find_role.clone() };
        let mut scan = queue.scan(self.scan_limit, stop, visitor).await?;
        if scan.visitor.letters.needs_second_read() {
            scan = queue.scan(self.scan_limit, stop, scan.visitor).await?;
        }
        let mut gap = (scan.counts.read >= self.scan_limit).then_some(UnknownReason::ReadLimit);
        let mut key_records = KeyRecords::new(scan.visitor.letters, self.selector);
        (key_records.has_other_groups, key_records.limit) = (self.has_other_groups, self.limit);
        let key_records = SharedKeyRecords::new(key_records);
        if self.reads_work_topics || self.selector != OutdatedSelector::Include {
            if let Some(end) = queue.end_offsets() {
                key_records.write().follow_dead_letters(queue.name(), &end.offsets);
            }
            let reader = LogReader { logs, key_records: &key_records };
            let read = async {
                if !reader.open(self.target.as_deref()).await? {
                    return Ok(());
                }
                if reads_settled {
                    gap = gap.or(read_settled(queue, &key_records, stop).await?);
                }
                Ok::<_, ScanError>(reader.read_back(self.target.as_deref(), gap).await?)
            };
            stop.run_until_cancelled(Box::pin(read)).await.ok_or(ScanError::Cancelled)??;
        }
        key_records.write().end_read();
        Ok(key_records)
    }
}

struct LetterVisitor {
    letters: KeyedLetters,
    find_role: RoleFinder,
}

impl MessageVisitor for LetterVisitor {
    fn visit(&mut self, message: Message) {
        self.letters.add(message, &mut *self.find_role.lock());
    }
}

struct FailureVisitor(SharedKeyRecords);

impl MessageVisitor for FailureVisitor {
    fn visit(&mut self, message: Message) {
        self.0.write().add_failure(&message, false);
    }
}

/// A replayed or discarded record has failed too. Returns why some were not read.
async fn read_settled(
    queue: &dyn DeadLetterQueue,
    key_records: &SharedKeyRecords,
    stop: &CancellationToken,
) -> Result<Option<UnknownReason>, ScanError> {
    let Some(settled) = queue.settled(u64::MAX) else { return Ok(None) };
    let stop = stop.child_token();
    let mut scan = pin!(settled.scan(u64::MAX, &stop, FailureVisitor(key_records.clone())));
    if let Ok(scanned) = timeout(TIME_LIMIT, &mut scan).await {
        return scanned.map(|_| None);
    }
    stop.cancel();
    drop(scan.await);
    Ok(Some(UnknownReason::ReadLimit))
}
