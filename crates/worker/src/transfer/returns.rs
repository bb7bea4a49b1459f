//! Counts the messages of a run that are dead letters again.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use parking_lot::{Mutex, MutexGuard};
use redrive_brokers::interface::{DeadLetterQueue, ScanError, Transfer};
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::coverage::{CoverageGap, ReadCoverage};
use redrive_replay::results::returns::{
    EarlierMessages, MovedKeys, ReturnCauses, ReturnCounter, ReturnCriteria, ReturnObservation,
};
use redrive_replay::run::ReturnQuery;
use redrive_replay::selection::log_scope::LogScope;
use redrive_replay::settings::RunFence;
use redrive_replay::settings::setting_names::{NamedSetting, SettingNames};
use tokio_util::sync::CancellationToken;

/// Remembers the messages that a worker moves, and finds them again. Clones share the remembered messages.
#[derive(Clone)]
pub struct ReturnTracker {
    pub criteria: ReturnCriteria,
    /// The maximum number of messages to read.
    pub scan_limit: u64,
    /// The log to which the criteria's end offsets belong. Some brokers have no topic ids that would show it.
    pub replayed_log: Option<String>,
    /// Set once the broker has checked the run.
    pub transfer: Option<Arc<dyn Transfer>>,
    names: SettingNames,
    /// Whether a return can be anywhere in the queue, so that each gap of a read may hide one.
    is_unordered: bool,
    moved: Arc<Mutex<MovedKeys>>,
    /// The moved messages whose originals may still be in the replayed queue.
    possible_leftovers: Arc<AtomicU64>,
    /// What the last read of each queue has found.
    found: Arc<Mutex<BTreeMap<String, ReturnObservation>>>,
    words: BrokerWords,
}

impl ReturnTracker {
    pub fn new(criteria: ReturnCriteria, scan_limit: u64, names: SettingNames, words: BrokerWords) -> Self {
        Self {
            words,
            criteria,
            scan_limit,
            names,
            replayed_log: None,
            transfer: None,
            is_unordered: false,
            moved: Arc::default(),
            possible_leftovers: Arc::default(),
            found: Arc::default(),
        }
    }

    pub(crate) fn unordered(self, is_unordered: bool) -> Self {
        Self { is_unordered, ..self }
    }

    pub(super) fn moved(&self) -> MutexGuard<'_, MovedKeys> {
        self.moved.lock()
    }

    pub(super) fn raise_possible_leftovers(&self, count: u64) {
        self.possible_leftovers.fetch_max(count, Ordering::Relaxed);
    }

    /// Those that the engine has counted as possible duplicates.
    pub fn possible_leftovers(&self) -> u64 {
        self.possible_leftovers.load(Ordering::Relaxed)
    }

    /// Why a read of the queue may have missed returns.
    pub fn gap(&self, queue: &dyn DeadLetterQueue, coverage: &ReadCoverage) -> Option<String> {
        let words = self.words;
        let name = queue.state().map(|_| queue.name())?;
        if self.is_unordered {
            return coverage.describe_gaps(words);
        }
        // Expired messages don't matter: they leave from the head of a queue, and returns are at its tail.
        let other_client = coverage.may_miss_held_messages().then(|| {
            if coverage.gaps().contains(&CoverageGap::HeldNotReported) {
                format!("the broker does not report whether another client holds messages of {name}")
            } else if coverage.gaps().contains(&CoverageGap::OpenTransaction) {
                format!("an open transaction hides the end of {name}")
            } else if coverage.gaps().iter().any(|gap| matches!(gap, CoverageGap::Uncollected(_))) {
                format!("some failures may not be in {name} yet")
            } else {
                format!("another client reads {name}")
            }
        });
        let is_uncounted = coverage.has_reached_scan_limit() && queue.ready().is_none();
        self.unreachable_end(queue)
            .or(other_client)
            .or(coverage.describe_gaps(words).filter(|_| is_uncounted))
    }

    /// Why a read of the queue can't reach its end, where the returns are.
    fn unreachable_end(&self, queue: &dyn DeadLetterQueue) -> Option<String> {
        let limit = self.scan_limit;
        let setting = self.names.name(NamedSetting::SCAN_LIMIT);
        (!self.is_unordered && queue.ready() > Some(limit)).then(|| {
            format!(
                "{} has more than {limit} {messages} ({setting})",
                queue.name(),
                messages = self.words.messages
            )
        })
    }

    /// Reads the queue, unless the read can't be complete.
    pub async fn observe(
        &self,
        queue: &dyn DeadLetterQueue,
        fence: RunFence,
        earlier: EarlierMessages,
        stop: &CancellationToken,
    ) -> Result<ReturnObservation, ScanError> {
        Ok(Self::observe_all(queue, &[(self, fence, earlier)], stop).await?.remove(0))
    }

    /// As [`Self::observe`], with one read for several parts that have the same scan limit.
    pub(crate) async fn observe_all(
        queue: &dyn DeadLetterQueue,
        searches: &[(&Self, RunFence, EarlierMessages)],
        stop: &CancellationToken,
    ) -> Result<Vec<ReturnObservation>, ScanError> {
        let Some((first, ..)) = searches.first() else { return Ok(Vec::new()) };
        let counters = Vec::from_iter(
            searches.iter().map(|(tracker, fence, earlier)| tracker.counter(*fence, *earlier)),
        );
        let observed = first.read(queue, counters, stop).await?;
        for ((tracker, ..), observed) in searches.iter().zip(&observed) {
            tracker.found.lock().insert(queue.name().to_owned(), observed.clone());
        }
        Ok(observed)
    }

    async fn read(
        &self,
        queue: &dyn DeadLetterQueue,
        counters: Vec<ReturnCounter>,
        stop: &CancellationToken,
    ) -> Result<Vec<ReturnObservation>, ScanError> {
        let end = self
            .criteria
            .earlier_records
            .clone()
            .filter(|_| self.replayed_log.as_deref() == Some(queue.name()));
        let later = end.and_then(|end| queue.seek(&LogScope::after(end)));
        let queue = later.as_deref().unwrap_or(queue);
        queue.count_ready().await?;
        if let Some(why) = self.unreachable_end(queue) {
            return Ok(vec![ReturnObservation::unknown(why); counters.len()]);
        }
        let scan = queue.scan(self.scan_limit, stop, counters).await?;
        let gap = self.gap(queue, &scan.coverage);
        Ok(scan.visitor.iter().map(|counter| counter.observation(gap.clone())).collect())
    }

    pub(crate) fn found_leftovers(&self) -> u64 {
        self.found.lock().values().map(|found| found.leftovers).sum()
    }

    /// Why the returns that the last reads have found have failed.
    pub fn causes(&self) -> ReturnCauses {
        let mut all = ReturnCauses::default();
        self.found.lock().values().for_each(|found| all.merge(found.causes.clone()));
        all
    }

    /// As [`Self::causes`], by the index of their earlier cause in the plan, as far as that is known.
    pub(crate) fn causes_by_origin(&self) -> BTreeMap<u8, ReturnCauses> {
        let mut all = BTreeMap::<u8, ReturnCauses>::new();
        for (origin, causes) in self.found.lock().values().flat_map(|found| &found.by_origin) {
            all.entry(*origin).or_default().merge(causes.clone());
        }
        all
    }

    pub fn counter(&self, fence: RunFence, earlier: EarlierMessages) -> ReturnCounter {
        let watch = self.transfer.as_ref().and_then(|transfer| transfer.exits());
        let has_crashed = watch.is_some_and(|watch| watch.may_have_leftovers());
        // A leftover equals a moved message, but has not failed again.
        let expects_leftovers = earlier.were_read && (has_crashed || self.possible_leftovers() > 0);
        let mut counter = ReturnCounter::new(self.criteria.clone(), &self.moved(), fence, earlier);
        if expects_leftovers {
            counter.expect_leftovers();
        }
        counter
    }
}

/// The messages that a run has left in the replayed queue.
pub fn left_in_queue(query: &ReturnQuery) -> EarlierMessages {
    EarlierMessages { count: query.left_in_queue, were_read: true, may_include_returns: false }
}
