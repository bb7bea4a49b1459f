//! The checks and the reads that a run requests.

use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt;
use futures::future::try_join_all;
use redrive_brokers::interface::{BrokerError, CountedQueue, ScanError, TransferSession};
use redrive_replay::count::Count;
use redrive_replay::engine::CommandNumber;
use redrive_replay::run::{
    CheckedTarget, CountedReturns, ReturnQuery, RunEvent, RunObservation, TargetQuery,
};
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::{Driver, FinishedTask};
use crate::transfer::RunHost;
use crate::transfer::opening::lock_again;
use crate::transfer::part::PartTracking;
use crate::transfer::returns::{ReturnTracker, left_in_queue};

/// How long a finished run waits for its cancelled scan. A pod has 30 seconds to terminate.
const SCAN_END_TIMEOUT: Duration = Duration::from_secs(15);

impl<'a> Driver<'a> {
    pub(super) fn check_queues(&mut self, number: CommandNumber, queries: Vec<TargetQuery>) {
        let parts =
            Vec::from_iter(queries.into_iter().map(|query| (self.tracked[query.part].clone(), query)));
        self.spawn_in_session(|link| async move {
            let ready = link.count_ready(0, Duration::ZERO).await?;
            let checks = Vec::from_iter(parts.iter().map(|(part, query)| check_target(part, &*link, query)));
            Ok(RunEvent::QueuesChecked { number, ready, targets: try_join_all(checks).await? })
        });
    }

    pub(super) fn observe(&mut self, observation: RunObservation) {
        let host = self.host;
        let findings = self.surveyed.0.clone();
        if let RunObservation::Survey(_) = observation {
            return self.begin_scan(|stop| async move {
                Ok(vec![host.observe(observation, findings, stop).await?])
            });
        }
        let observe = host.observe(observation, findings, CancellationToken::new());
        self.tasks.push(observe.map(FinishedTask::Observed).boxed());
    }

    pub(super) fn count_returns(&mut self, queries: Vec<ReturnQuery>) {
        let link = self.session.as_ref().map(|session| session.link.clone());
        let parts =
            Vec::from_iter(queries.into_iter().map(|query| (self.tracked[query.part].clone(), query)));
        let needs_lock = std::mem::take(&mut self.is_unlocked);
        let host = self.host;
        self.begin_scan(|stop| async move {
            let Some(link) = link else { return Ok(vec![RunEvent::ReturnsCounted(None)]) };
            Ok(count_in_session(&*link, needs_lock, &parts, host, &stop).await.unwrap_or_else(|error| {
                tracing::warn!(%error, "the messages that failed again can't be counted");
                let unknown = CountedReturns::of(Count::unknown(error.to_string()));
                vec![RunEvent::ReturnsCounted(Some(vec![unknown; parts.len()]))]
            }))
        });
    }

    /// The scan begins when earlier sessions have released the lock.
    fn begin_scan<F>(&mut self, scan: impl FnOnce(CancellationToken) -> F)
    where
        F: Future<Output = Result<Vec<RunEvent>, ScanError>> + Send + 'a,
    {
        let stop = self.scan.insert(CancellationToken::new()).clone();
        let released = self.opening.released();
        let scan = Box::pin(scan(stop.clone()));
        let scan = async move {
            tokio::select! {
                result = released.then(|()| scan) => result,
                () = stop.cancelled().then(|()| sleep(SCAN_END_TIMEOUT)) => {
                    tracing::warn!("a read of the queue has not ended in time: the queue may be reordered");
                    Err(ScanError::Cancelled)
                }
            }
        };
        self.tasks.push(scan.map(FinishedTask::Scanned).boxed());
    }

    pub(super) fn on_scanned(&mut self, result: Result<Vec<RunEvent>, ScanError>) {
        self.scan = None;
        if self.is_disconnecting {
            return self.disconnect();
        }
        while let Ok(items) = self.surveyed.1.try_recv() {
            self.delayed.push(RunEvent::Surveyed(items));
        }
        match result {
            // An error in a session that is still open would recur.
            Ok(events) if self.session.is_none() && events.iter().any(is_incomplete_count) => {
                self.step([RunEvent::ReturnsCounted(None)])
            }
            Ok(events) => self.step(events),
            Err(ScanError::Cancelled) => self.step([RunEvent::Tick]),
            Err(ScanError::Unsafe(why)) => self.step([RunEvent::SurveyRefused(why)]),
            Err(error) => self.give_up(error),
        }
    }
}

fn is_incomplete_count(event: &RunEvent) -> bool {
    matches!(event, RunEvent::ReturnsCounted(Some(counts)) if counts.iter().any(|count| count.returned.gap().is_some()))
}

/// The permit comes last, because it must be current.
async fn check_target(
    part: &PartTracking,
    session: &dyn TransferSession,
    query: &TargetQuery,
) -> Result<CheckedTarget, BrokerError> {
    let mut other_queues = Vec::new();
    for queue in part.other_queues.iter().filter(|_| query.counts_other_queues) {
        if let CountedQueue::Counted(depth) = session.count_queue(queue).await? {
            other_queues.push((queue.clone(), depth.ready));
        }
    }
    if let Some(key_records) = &part.key_records {
        key_records.update().await?;
    }
    let report = part.transfer.check_target(session, query.depth).await?;
    let exits = part.transfer.exits().map(|exits| exits.current()).unwrap_or_default();
    Ok(CheckedTarget {
        report,
        loses_failures: exits.loses_failures(),
        drops_rejections: exits.drops_rejections(),
        needs_progress: exits.paces_expiry(),
        other_queues,
    })
}

async fn count_in_session(
    session: &dyn TransferSession,
    needs_lock: bool,
    parts: &[(Arc<PartTracking>, ReturnQuery)],
    host: &dyn RunHost,
    stop: &CancellationToken,
) -> Result<Vec<RunEvent>, ScanError> {
    if needs_lock {
        stop.run_until_cancelled(lock_again(session)).await.ok_or(ScanError::Cancelled)??;
    }
    let searches =
        Vec::from_iter(parts.iter().map(|(part, query)| (&part.returns, query.fence, left_in_queue(query))));
    let observed = ReturnTracker::observe_all(&*session.open_queue().await?, &searches, stop).await?;
    let mut publishes = Vec::new();
    let mut counts = Vec::new();
    for (observed, (_, query)) in observed.into_iter().zip(parts) {
        publishes.extend(observed.publishes);
        let returned = observed.returned + host.count_returns_elsewhere(query, stop).await?;
        counts.push(CountedReturns { returned, suspected: observed.suspected });
    }
    Ok(vec![RunEvent::ReturnsSeen(publishes), RunEvent::ReturnsCounted(Some(counts))])
}
