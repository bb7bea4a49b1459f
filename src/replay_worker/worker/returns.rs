//! Waits after the last message, and counts the moved messages that are dead letters again.

use std::time::Duration;

use tokio_util::sync::CancellationToken;

use super::outcome::outcome;
use super::{AGAIN, WorkResult, Worker};
use crate::api::conditions::{ReplayReason, shortened};
use crate::api::{self, ProgressOutcome, ProgressState};
use crate::broker::BrokerError;
use crate::broker::replay::RunReport;
use crate::broker::replay::examine::ExamineError;
use crate::broker::replay::returns::ReturnSearch;
use crate::replay::run::RunFence;

/// How often the messages are counted if the broker doesn't answer.
const ATTEMPTS: usize = 5;

impl Worker<'_> {
    /// Adds to the outcome of a run that has reached its end how many messages came back.
    pub(super) async fn with_returns(
        &self,
        reached: ProgressOutcome,
        searches: &[ReturnSearch],
        report: &RunReport,
        halt: &CancellationToken,
    ) -> WorkResult {
        let guard = self.supervision.orders.borrow().guard.clone();
        let (wait, moved) = (guard.wait_for_returns, report.counts.replayed);
        // A killed worker may have moved messages without counting them.
        let may_have_moved = moved + report.counts.duplicates_possible > 0;
        let Some((fence, search)) =
            report.fence.zip(searches.first()).filter(|_| may_have_moved && !wait.is_zero())
        else {
            return WorkResult::Ended(reached);
        };
        if !guard.require_consumers && !search.may_have_consumers().await.unwrap_or(true) {
            return WorkResult::Ended(reached);
        }
        if self.is_stopped_while_waiting(wait, halt).await {
            return self.stopped(reached);
        }
        let mut attempts = 1;
        let found = loop {
            let found = count(searches, fence).await;
            if !found.has_failed || attempts == ATTEMPTS {
                break found;
            }
            if self.is_over_within(AGAIN, halt).await {
                return self.stopped(reached);
            }
            attempts += 1;
        };
        WorkResult::Ended(match (found.returned, found.unknown) {
            (0, None) => with(reached, &format!("none came back within {}", span(wait))),
            (0, Some(why)) => unknown(reached, &why, found.has_failed),
            (returned, _) => self.returned(reached, returned, moved),
        })
    }

    /// Another worker repeats the wait, unless the run was ordered to end.
    fn stopped(&self, reached: ProgressOutcome) -> WorkResult {
        match self.supervision.requested_end() {
            Some(_) => {
                WorkResult::Ended(unknown(reached, "the replay was ended before they were counted", true))
            }
            None => WorkResult::Interrupted,
        }
    }

    async fn is_stopped_while_waiting(&self, wait: Duration, halt: &CancellationToken) -> bool {
        self.progress.update(|progress| {
            progress.state = Some(ProgressState::Running);
            progress.message =
                Some(format!("all messages have moved; waiting {} for messages that come back", span(wait)));
            (progress.rate, progress.eta) = (None, None);
        });
        tokio::select! {
            is_stopped = self.is_over_within(wait, halt) => is_stopped,
            never = self.write_progress() => never,
        }
    }

    fn returned(&self, reached: ProgressOutcome, returned: u64, moved: u64) -> ProgressOutcome {
        self.progress.update(|progress| progress.returned = i64::try_from(returned).ok());
        let text = format!("{returned} of {} moved messages came back", moved.max(returned));
        if reached.result == ReplayReason::Completed {
            outcome(
                ReplayReason::MessagesReturned,
                &format!("{text}: repair their consumer, then move them with a new replay"),
            )
        } else {
            with(reached, &text)
        }
    }
}

/// The moved messages that were found among the dead letters.
#[derive(Default)]
struct ReturnedMessages {
    returned: u64,
    /// Why a queue was not read.
    unknown: Option<String>,
    /// Whether that was a failure, and no limit or permission that a user has set.
    has_failed: bool,
}

async fn count(searches: &[ReturnSearch], fence: RunFence) -> ReturnedMessages {
    let mut found = ReturnedMessages::default();
    for search in searches {
        match search.count(fence).await {
            Ok(Some(returned)) => found.returned += returned,
            Ok(None) => {
                let (queue, limit) = (&search.site.queue, search.scan_limit);
                found.unknown = Some(format!("{queue} holds more than {limit} messages (select.scanLimit)"));
            }
            Err(ExamineError::Broker(error @ BrokerError::Forbidden { .. })) => {
                found.unknown = Some(error.to_string())
            }
            Err(error) => {
                return ReturnedMessages { unknown: Some(error.to_string()), has_failed: true, ..found };
            }
        }
    }
    found
}

fn unknown(mut reached: ProgressOutcome, why: &str, has_failed: bool) -> ProgressOutcome {
    if has_failed && reached.result == ReplayReason::Completed {
        reached.result = ReplayReason::CompletedWithFailures;
    }
    with(reached, &format!("whether some came back is unknown: {why}"))
}

fn with(reached: ProgressOutcome, text: &str) -> ProgressOutcome {
    let message = shortened(format!("{}; {text}", reached.message));
    ProgressOutcome { message, ..reached }
}

fn span(time: Duration) -> api::Duration {
    api::Duration::from_secs(i64::try_from(time.as_secs()).unwrap_or(i64::MAX))
}
