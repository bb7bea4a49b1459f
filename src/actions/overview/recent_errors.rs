//! The errors of a pipeline's retrying messages, from their queue or else from the operator's last read.

use std::sync::Arc;

use jiff::SignedDuration;
use redrive_dead_letter::cause::row::{CauseRow, SeenPeriod};
use redrive_resources::{RecentCause, RetryPipeline};

use super::cache::{AnswerCache, OverviewAttempt};
use super::watched_broker::REQUEST_PAUSE;
use crate::actions::access::port_forward::ReachedBroker;
use crate::kubernetes::recent_errors::read_recent_errors;

/// By the UID of the pipeline. A failed read has no rows.
pub(super) struct RecentErrorReader(AnswerCache<Option<String>, Vec<CauseRow>>);

impl RecentErrorReader {
    pub(super) fn new() -> Self {
        Self(AnswerCache::new(REQUEST_PAUSE))
    }

    /// `broker` is `None` if the user may not read the pipeline's messages.
    pub(super) fn list(
        &self,
        pipeline: &Arc<RetryPipeline>,
        broker: Option<&Arc<ReachedBroker>>,
        attempt: &OverviewAttempt,
    ) -> Vec<CauseRow> {
        let read = broker.and_then(|broker| {
            let (read, broker) = (pipeline.clone(), broker.clone());
            let request =
                async move { read_recent_errors(&read, &*broker.client()).await.unwrap_or_default() };
            self.0.get(
                pipeline.metadata.uid.clone(),
                attempt,
                |last| last.is_older_than(SignedDuration::ZERO),
                request,
            )
        });
        let rows = read.map(|answer| answer.value.clone()).filter(|rows| !rows.is_empty());
        rows.unwrap_or_else(|| pipeline.recent_causes().iter().map(to_row).collect())
    }
}

fn to_row(cause: &RecentCause) -> CauseRow {
    let period = SeenPeriod { first_seen: Some(cause.since.0), ..SeenPeriod::default() };
    CauseRow { id: cause.id.clone(), summary: cause.summary.clone(), period, ..CauseRow::default() }
}
