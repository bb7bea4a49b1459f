//! Counts the moved messages that are dead letters again, without the run's session.

use redrive_brokers::interface::{BrokerError, DeadLetterQueue, OpenOptions, ScanError};
use redrive_replay::count::Count;
use redrive_replay::results::returns::ReturnObservation;
use redrive_replay::run::{CountUrgency, CountedReturns, ReturnQuery, RunEvent};
use tokio_util::sync::CancellationToken;

use super::Worker;
use super::host::RunWorkers;
use super::task::LOCK_WAIT;
use crate::transfer::ReturnTracker;

impl RunWorkers<'_> {
    /// The returns of each query. An error is the reason for another attempt.
    pub(super) async fn count_final_returns(
        self,
        queries: &[ReturnQuery],
        urgency: CountUrgency,
    ) -> Result<Vec<CountedReturns>, ScanError> {
        let first = self.first();
        match urgency {
            CountUrgency::Brief if !first.supervision.permits_reads() => {
                let unread = Count::unknown("the replay may no longer read its queue");
                Ok(vec![CountedReturns::of(unread); queries.len()])
            }
            CountUrgency::Brief => {
                first
                    .until_grace_ends(async |stop| self.count_in_all_queues(queries, urgency, &stop).await)
                    .await
            }
            CountUrgency::CanRepeat | CountUrgency::LastAttempt => {
                self.count_in_all_queues(queries, urgency, &first.stop).await
            }
        }
    }

    async fn count_in_all_queues(
        self,
        queries: &[ReturnQuery],
        urgency: CountUrgency,
        stop: &CancellationToken,
    ) -> Result<Vec<CountedReturns>, ScanError> {
        let first = self.0[queries[0].part];
        let mut counts = vec![CountedReturns::of(Count::Complete(0)); queries.len()];
        for name in first.task.failure_queues() {
            let observed = match self.count_in_queue(&name, queries, stop).await {
                Ok(observed) => observed,
                Err(error) if is_worth_repeating(&error, urgency) => return Err(error),
                Err(error) => {
                    tracing::warn!(%error, "the messages that failed again can't be counted");
                    vec![ReturnObservation::unknown(error.to_string()); queries.len()]
                }
            };
            for ((count, observed), query) in counts.iter_mut().zip(observed).zip(queries) {
                count.suspected += observed.count_possible_returns(query.sent);
                count.returned = count.returned.clone() + observed.returned;
            }
        }
        Ok(counts)
    }

    async fn count_in_queue(
        self,
        name: &str,
        queries: &[ReturnQuery],
        stop: &CancellationToken,
    ) -> Result<Vec<ReturnObservation>, ScanError> {
        let to_search = |query: &ReturnQuery| {
            let task = &self.0[query.part].task;
            (&task.returns, query.fence, task.earlier_messages(name, query))
        };
        let searches = Vec::from_iter(queries.iter().map(to_search));
        let first = self.0[queries[0].part];
        let queue = first.open_queue(name, stop).await?;
        let is_replayed = name == first.task.plan.run.from && !first.task.is_leased();
        let observed = match is_replayed && queries.iter().all(|query| has_no_new_message(&*queue, query)) {
            true => Ok(vec![ReturnObservation::none(); queries.len()]),
            false => ReturnTracker::observe_all(&*queue, &searches, stop).await,
        };
        queue.close().await;
        observed
    }
}

/// Whether the counts of the replayed queue prove that no message has arrived. Its depth is then that of the messages which
/// the run has left, and nothing can have made room for a return. A log needs no such proof: it reads only what is new.
fn has_no_new_message(queue: &dyn DeadLetterQueue, query: &ReturnQuery) -> bool {
    let is_unchanged = queue.state().is_some_and(|state| {
        state.ready == Some(query.left_in_queue)
            && state.consumers == Some(0)
            && state.retention.is_none()
            && !state.may_push_out
    });
    query.has_steady_depth && is_unchanged && queue.end_offsets().is_none() && query.left_in_queue > 0
}

/// A missing permission to read another queue does not keep the replay waiting. A stopped worker hands the count over.
fn is_worth_repeating(error: &ScanError, urgency: CountUrgency) -> bool {
    match (error, urgency) {
        (_, CountUrgency::Brief) | (ScanError::Broker(BrokerError::Forbidden { .. }), _) => false,
        (ScanError::Cancelled, _) => true,
        (error, _) => urgency == CountUrgency::CanRepeat && error.can_pass(),
    }
}

impl Worker {
    pub(super) async fn count_returns_elsewhere(
        &self,
        query: &ReturnQuery,
        stop: &CancellationToken,
    ) -> Result<Count, ScanError> {
        let task = &self.task;
        let options = OpenOptions { lock_wait: LOCK_WAIT, ..task.check_options() };
        let mut total = Count::Complete(0);
        for name in &query.grown_queues {
            let queue = task.plan.broker.open(&task.plan.run.vhost, name, options).await?;
            let observed =
                task.returns.observe(&*queue, query.fence, task.earlier_messages(name, query), stop).await;
            queue.close().await;
            total = total + observed?.returned;
        }
        Ok(total)
    }

    /// Messages that still wait in the target can take an exit that has changed since their move.
    pub(super) async fn count_released_queue(&self, part: usize) -> RunEvent {
        self.record_exits();
        let mut problem = None;
        if let Some(Err(error)) =
            futures::future::OptionFuture::from(self.task.exits().map(|exits| exits.refresh())).await
        {
            problem = Some(format!("the settings of the target can't be read: {error}"));
        }
        RunEvent::ReleasedQueueCounted {
            part,
            depth: self.task.replayed_depth().await.ok().flatten(),
            problem,
        }
    }
}
