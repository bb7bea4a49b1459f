//! The causes of queues without a pipeline, on a broker whose reads are free.

use std::cmp::Reverse;
use std::sync::Arc;

use redrive_brokers::interface::Broker;
use redrive_dead_letter::framework::FrameworkTable;
use redrive_topology::routes::notes::list_names;
use redrive_worker::clock::now;
use redrive_worker::survey::SurveyCounter;
use tokio_util::sync::CancellationToken;

use super::{CauseRead, CauseReadError};
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::overview::cache::{AnswerCache, CachedAnswer, OverviewAttempt};
use crate::actions::overview::rows::{CauseList, DeadLetterOverview, OmissionReasons, QueueOverviewRow};
use crate::actions::overview::watched_broker::{REQUEST_PAUSE, SETTINGS_AGE};

/// An overview reads only the fullest queues, and only their first messages.
const MAX_QUEUES: usize = 10;
const MAX_MESSAGES: u64 = 20_000;

struct CountedRead {
    /// The queue's count when the read was requested.
    depth: Option<u64>,
    result: Result<CauseRead, CauseReadError>,
}

pub(in crate::actions::overview) struct FreeCauseReader {
    pub(in crate::actions::overview) frameworks: FrameworkTable,
    /// By vhost and queue.
    reads: AnswerCache<(String, String), CountedRead>,
    stop: CancellationToken,
}

impl FreeCauseReader {
    pub(in crate::actions::overview) fn new(stop: CancellationToken) -> Self {
        Self { frameworks: FrameworkTable::default(), reads: AnswerCache::new(REQUEST_PAUSE), stop }
    }

    pub(in crate::actions::overview) fn add_causes(
        &self,
        broker: &Arc<dyn Broker>,
        attempt: &OverviewAttempt,
        overview: &mut DeadLetterOverview,
    ) {
        let mut rows = Vec::from_iter(overview.queues.iter_mut());
        rows.retain(|row| row.queue.routes.role.keeps_messages() && row.queue.messages != Some(0));
        // A count can also be missing because the broker has not answered yet.
        rows.retain(|row| row.queue.messages.is_some() || overview.unlisted.is_empty());
        let uncounted =
            list_names(rows.iter().filter(|row| row.queue.messages.is_none()).map(|row| &row.queue.name));
        if !uncounted.is_empty() && broker.capabilities().has_ledger {
            overview.omissions.push(format!(
                "Not counted: {uncounted}. A count needs Read on the topic and on its ledger. Without the ledger, causes include replayed records."));
        }
        rows.sort_by_key(|row| Reverse(row.queue.messages));
        let mut reasons = OmissionReasons::default();
        for row in rows.into_iter().take(MAX_QUEUES) {
            match self.causes(broker, row, attempt) {
                Ok(causes) => row.causes = Some(causes),
                Err(why) => reasons.add(row.queue.name.clone(), why.to_string()),
            }
        }
        overview.omissions.extend(reasons.to_sentences("No current causes for"));
    }

    fn causes(
        &self,
        broker: &Arc<dyn Broker>,
        row: &QueueOverviewRow,
        attempt: &OverviewAttempt,
    ) -> Result<CauseList, CauseReadError> {
        let depth = row.queue.messages.map(i64::unsigned_abs);
        let mut queue = ReadableQueue::without_pipeline(row.queue.vhost.clone(), row.queue.name.clone());
        queue.frameworks = self.frameworks.clone();
        let key = (queue.vhost.clone(), queue.name.clone());
        let read = read_causes(broker.clone(), queue, self.stop.clone());
        let request = async move { CountedRead { depth, result: read.await } };
        let is_outdated = |last: &CachedAnswer<CountedRead>| {
            last.value.depth != depth || last.value.result.is_err() || last.is_older_than(SETTINGS_AGE)
        };
        let answer = self.reads.get(key, attempt, is_outdated, request).ok_or(CauseReadError::Pending)?;
        let read = answer.value.result.as_ref().map_err(Clone::clone)?;
        let mut causes = read
            .to_list(row.age.time().filter(|_| depth.is_some() && answer.value.depth == depth), attempt.now);
        causes.compare_depths(read.depth, depth.unwrap_or(read.depth));
        if row.may_hide_failures() {
            causes.allow_for_hidden_failures();
        }
        Ok(causes)
    }
}

async fn read_causes(
    broker: Arc<dyn Broker>,
    mut queue: ReadableQueue,
    stop: CancellationToken,
) -> Result<CauseRead, CauseReadError> {
    let time = now();
    let open = queue.open_with_routes(&*broker, "redrive status", &stop).await?;
    let room = open.state().unwrap_or_default().room;
    let scan = open.scan(MAX_MESSAGES, &stop, SurveyCounter::new(queue.queues, queue.frameworks)).await;
    open.close().await;
    Ok(CauseRead::new(&scan?, time, room, false))
}
