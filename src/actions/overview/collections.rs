//! The failures that the dead-letter queues of an overview lack.

use std::collections::BTreeMap;
use std::sync::Arc;

use redrive_brokers::interface::Broker;
use redrive_resources::conditions::PipelineCondition;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::routes::notes::list_names;
use tokio::sync::Semaphore;

use super::cache::{AnswerCache, OverviewAttempt};
use super::full_name;
use super::rows::{DeadLetterOverview, DroppingQueue, NO_ANSWER, PipelineRow};
use super::watched_broker::{PARALLEL_REQUESTS, REQUEST_PAUSE, in_turn};
use crate::actions::read::collection::{CollectionReport, NoteLevel};

/// The reports of one broker.
pub(super) struct CollectionReader {
    reports: AnswerCache<String, Option<CollectionReport>>,
    turns: Arc<Semaphore>,
}

impl CollectionReader {
    pub(super) fn new() -> Self {
        Self { reports: AnswerCache::new(REQUEST_PAUSE), turns: Arc::new(Semaphore::new(PARALLEL_REQUESTS)) }
    }

    /// `None` on a broker without a collector.
    pub(super) fn report(
        &self,
        broker: Arc<dyn Broker>,
        queue: &str,
        attempt: &OverviewAttempt,
    ) -> Option<CollectionReport> {
        broker.storage().collector()?;
        let name = queue.to_owned();
        let request =
            in_turn(self.turns.clone(), async move { CollectionReport::read(&*broker, &name).await });
        match self.reports.get(queue.to_owned(), attempt, |_| true, request) {
            Some(answer) => answer.value.clone(),
            None => Some(CollectionReport::unknown(NO_ANSWER)),
        }
    }
}

impl PipelineRow {
    /// The operator's counts, and the problems in its conditions.
    pub(crate) fn collection(&self) -> Option<CollectionReport> {
        let mut report = CollectionReport::of_pipeline(&self.pipeline)?;
        let kinds = [PipelineCondition::CollectorHealthy, PipelineCondition::DeadLetterQueueHealthy];
        for condition in &self.pipeline.status.as_ref()?.conditions {
            if condition.status == "False" && kinds.iter().any(|kind| kind.as_str() == condition.type_) {
                report.warn(FindingCode::CollectorUnhealthy, condition.message.clone());
            }
        }
        Some(report)
    }
}

impl DeadLetterOverview {
    /// The notes of all rows, warnings first. Rows with the same note share it.
    pub(crate) fn collection_notes(&self) -> Vec<Finding> {
        let pipelines =
            self.pipelines.iter().filter_map(|row| Some((full_name(&row.pipeline), row.collection()?)));
        let queues =
            self.queues.iter().filter_map(|row| Some((row.queue.name.clone(), row.collection.clone()?)));
        let dropping = self.dropping_queues.iter().map(|DroppingQueue { vhost, name, cause }| {
            let message =
                format!("rejected and expired messages are lost, because {cause} (vhost {vhost:?})");
            (name.clone(), vec![Finding::warning(FindingCode::FailuresDropped, message)])
        });
        let collected = pipelines.chain(queues).map(|(name, report)| (name, report.notes));
        let mut groups = BTreeMap::<_, (Finding, Vec<String>)>::new();
        for (name, notes) in dropping.chain(collected) {
            for note in notes {
                let line = (NoteLevel::of(&note), note.message.clone());
                groups.entry(line).or_insert((note, Vec::new())).1.push(name.clone());
            }
        }
        let with_names = |(note, names): (Finding, Vec<String>)| Finding {
            message: format!("{}: {}", list_names(&names), note.message),
            ..note
        };
        groups.into_values().map(with_names).collect()
    }
}
