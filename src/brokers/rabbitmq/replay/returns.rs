//! Counts the messages of a run that are dead letters again.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use tokio_util::sync::CancellationToken;

use super::scanner::{MessageVisitor, Scanner};
use crate::brokers::interface::ScanError;
use crate::replay::coverage::{CoverageGap, ReadCoverage};
use crate::replay::message::Message;
use crate::replay::outcome::Counts;
use crate::replay::pipeline_queues::PipelineQueues;
use crate::replay::returns::{EarlierMessages, MovedKeys, ReturnCounter, ReturnCriteria, ReturnObservation};
use crate::replay::run::RunFence;

/// Identifies the messages of a run by their headers.
#[derive(Clone)]
pub struct ReturnSearch {
    /// The run as `namespace/name`, which its messages carry in a header.
    pub request: String,
    /// The maximum number of messages to read.
    pub scan_limit: u64,
}

impl ReturnSearch {
    /// How many moved messages are in the scanner's queue; `None` if it holds more than may be read.
    ///
    /// # Errors
    /// [`ScanError`].
    pub async fn count(
        &self,
        scanner: &Scanner,
        fence: RunFence,
        stop: &CancellationToken,
    ) -> Result<Option<u64>, ScanError> {
        let found = self.to_tracker().observe(scanner, fence, EarlierMessages::default(), stop).await?;
        Ok(found.returned.complete())
    }

    pub(super) fn to_tracker(&self) -> ReturnTracker {
        let request = self.request.clone();
        let queues = PipelineQueues::default();
        ReturnTracker::new(ReturnCriteria { request, queues, may_drop_headers: false }, self.scan_limit)
    }
}

/// Remembers the messages that a worker moves, and finds them again. Clones share the remembered messages.
#[derive(Clone)]
pub(crate) struct ReturnTracker {
    pub(crate) criteria: ReturnCriteria,
    /// The maximum number of messages to read.
    pub(crate) scan_limit: u64,
    moved: Arc<Mutex<MovedKeys>>,
}

impl ReturnTracker {
    pub(crate) fn new(criteria: ReturnCriteria, scan_limit: u64) -> Self {
        Self { criteria, scan_limit, moved: Arc::default() }
    }

    pub(super) fn moved(&self) -> MutexGuard<'_, MovedKeys> {
        self.moved.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Why a read of the scanner's queue may have missed returns.
    pub(crate) fn gap(&self, scanner: &Scanner, coverage: &ReadCoverage) -> Option<String> {
        let queue = &scanner.queue.as_ref()?.name;
        // Expired messages don't matter: they leave from the head of a queue, and returns are at its tail.
        let other_client = coverage.may_miss_held_messages().then(|| {
            if coverage.gaps().contains(&CoverageGap::HeldNotReported) {
                format!("the broker does not report whether another client holds messages of {queue}")
            } else {
                format!("another client reads {queue}")
            }
        });
        self.unreachable_end(scanner).or(other_client)
    }

    /// Why a read of the scanner's queue can't reach its end, where the returns are.
    fn unreachable_end(&self, scanner: &Scanner) -> Option<String> {
        let queue = scanner.queue.as_ref()?;
        let limit = self.scan_limit;
        (queue.ready > Some(limit))
            .then(|| format!("{} has more than {limit} messages (select.scanLimit)", queue.name))
    }

    /// Reads the scanner's queue, unless the read can't be complete.
    pub(crate) async fn observe(
        &self,
        scanner: &Scanner,
        fence: RunFence,
        earlier: EarlierMessages,
        stop: &CancellationToken,
    ) -> Result<ReturnObservation, ScanError> {
        if let Some(why) = self.unreachable_end(scanner) {
            return Ok(ReturnObservation::unknown(why));
        }
        let scan = scanner.scan_with_coverage(self.scan_limit, stop, self.counter(fence, earlier)).await?;
        Ok(scan.visitor.observation(self.gap(scanner, &scan.coverage)))
    }

    pub(crate) fn counter(&self, fence: RunFence, earlier: EarlierMessages) -> ReturnCounter {
        ReturnCounter::new(self.criteria.clone(), &self.moved(), fence, earlier)
    }
}

impl MessageVisitor for ReturnCounter {
    fn visit(&mut self, message: Message) {
        self.add(message);
    }
}

/// The messages that a run has left in the replayed queue.
pub(crate) fn left_in_queue(fence: RunFence, counts: &Counts) -> EarlierMessages {
    let removed = counts.replayed + counts.quarantined + counts.disappeared + counts.uncounted;
    EarlierMessages {
        count: fence.count.saturating_sub(removed),
        were_read: true,
        may_include_returns: false,
    }
}
