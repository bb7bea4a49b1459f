//! Searches the places that know about messages which have left a queue, and tells the story of each match.
//!
//! No place is required. One that can't be read is named with the reason, and the others are still searched.

mod audit;
mod collector;
mod files;
#[cfg(any(test, fuzzing))]
pub(crate) mod fuzz;
mod newer_records;
mod queues;

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use redrive_brokers::interface::{Broker, RecordStream};
use redrive_replay::inspection::search::TextSearch;
use redrive_replay::inspection::story::{MessageStory, StoryEvidence, StoryState};
use redrive_resources::MessageKey;
use serde::Serialize;
use tokio_util::sync::CancellationToken;

pub(crate) use self::audit::AuditStreamGap;
use self::collector::StoryCollector;
pub(crate) use self::collector::add_copy;
use super::retries::unsearched_retries;
use crate::actions::access::cluster::Connected;
use crate::actions::access::readable_queue::ReadableQueue;
pub(crate) use crate::actions::replay::direct_replay::earlier_files::default_directories;

/// The time for each place.
const TIME_LIMIT: Duration = Duration::from_secs(20);
/// With more matches in the queue itself, a search is not about one message, and no other place is read.
pub(crate) const MAX_WAITING_MATCHES: u64 = 20;

/// A message must match both.
#[derive(Clone, PartialEq)]
pub(crate) struct StoryQuery {
    pub(crate) message_id: Option<String>,
    pub(crate) search: Option<TextSearch>,
}

pub(crate) struct StorySearch<'a> {
    pub(crate) query: StoryQuery,
    /// The queue that the caller has searched. Its rules for hidden data apply to all places.
    pub(crate) queue: &'a ReadableQueue,
    pub(crate) broker: &'a dyn Broker,
    /// The cluster of the queue's pipeline.
    pub(crate) cluster: Option<&'a Connected>,
    /// The operator's audit stream, or why it is not read.
    pub(crate) audit_stream: Result<Arc<dyn RecordStream>, AuditStreamGap>,
    /// The directories with the archives and audit files of replays without a cluster.
    pub(crate) directories: Vec<PathBuf>,
    /// The maximum number of messages to read from each queue.
    pub(crate) scan_limit: u64,
    pub(crate) stop: &'a CancellationToken,
}

#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct StoryReport {
    pub(crate) stories: Vec<MessageStory>,
    pub(crate) searched: Vec<String>,
    /// The places that may have further evidence, each with its reason.
    pub(crate) not_searched: Vec<String>,
    /// Whether a move of a known replay has no record among the searched ones.
    #[serde(skip)]
    pub(crate) lacks_records: bool,
}

type SharedCollector = Arc<Mutex<StoryCollector>>;

impl StorySearch<'_> {
    /// `evidence` has the copies in the searched queue. Cancel it with `stop`: dropping the future can reorder a queue.
    pub(crate) async fn run(self, evidence: StoryEvidence) -> StoryReport {
        let collector = Arc::new(Mutex::new(StoryCollector::new(self.query.clone(), evidence)));
        collector.lock().report.searched.push(self.queue.name.clone());
        let replays = self.list_replays(&collector).await;
        self.search_settled(&collector).await;
        self.search_other_queues(replays.as_deref(), &collector).await;
        let retry_queues = self.search_retry_queues(&collector).await;
        self.search_files(&collector).await;
        if let Some(replays) = replays {
            self.search_audit_records(replays, &collector).await;
        }
        self.read_ledger(&collector).await;
        Box::pin(self.search_newer_records(&collector)).await;
        let words = self.broker.capabilities().words;
        let mut report = collector.lock().take_report(&self.queue.name, words);
        report.not_searched.extend(self.describe_unkept());
        for story in report.stories.iter_mut().filter(|story| story.state == StoryState::Waiting) {
            if story.queues.iter().all(|queue| retry_queues.contains(queue)) {
                story.state = StoryState::Retrying;
            }
        }
        if report.stories.iter().any(|story| story.state == StoryState::Replayed) {
            report.not_searched.extend(self.queue.pipeline.as_deref().and_then(unsearched_retries));
        }
        report
    }

    /// A search for content can't match an audit record, except by a key that the pipeline records.
    fn describe_unkept(&self) -> Option<String> {
        let spec = &self.queue.pipeline.as_ref()?.spec;
        let search = self.query.search.as_ref()?;
        let is_kept = self.broker.capabilities().has_ledger
            || spec.replay_policy.as_ref().is_none_or(|policy| policy.keeps_originals());
        if is_kept {
            return None;
        }
        let remedy = match (spec.message_key.as_ref(), self.queue.wanted_key(search)) {
            (Some(_), Some(_)) if spec.audited_key().is_some() => return None,
            (Some(MessageKey::Body(name) | MessageKey::Header(name)), Some(_)) => {
                format!("search for the message id, or add {name} to replayPolicy.auditHeaders")
            }
            _ => "search for the message id, or remove replayPolicy.keepOriginals".to_owned(),
        };
        Some(format!(
            "the content of replayed and discarded messages, which the pipeline does not keep ({remedy})"
        ))
    }
}

fn describe_time_limit(limit: Duration) -> String {
    format!("the read was stopped after {} seconds", limit.as_secs())
}

impl StoryReport {
    /// `gaps` are the reasons why a part of the place was not searched.
    fn add_searched(&mut self, place: String, gaps: &[String]) {
        if !gaps.is_empty() {
            self.not_searched.push(format!("a part of {place} ({})", gaps.join("; ")));
        }
        self.searched.push(place);
    }

    /// The report for a search that is too broad.
    pub(crate) fn of_many_matches(queue: &ReadableQueue, messages: &str) -> Self {
        let name = &queue.name;
        Self {
            searched: vec![name.clone()],
            not_searched: vec![format!(
                "{messages} that have left {name} (narrow the search to {MAX_WAITING_MATCHES} matches)"
            )],
            ..Self::default()
        }
    }
}

#[cfg(test)]
mod tests {
    use redrive_resources::RetryPipeline;
    use serde_json::json;

    use super::*;
    use crate::internal_tests::memory_broker::MemoryBroker;

    #[tokio::test]
    async fn unreached_cluster_is_named_as_not_searched() {
        let spec =
            json!({"broker": {"secretRef": {"name": "rabbit"}}, "source": {"queue": {"name": "orders"}}});
        let pipeline = Some(RetryPipeline::new("orders", serde_json::from_value(spec).unwrap()).into());
        let queue =
            ReadableQueue { pipeline, ..ReadableQueue::without_pipeline("/".to_owned(), "dead".to_owned()) };
        let broker = MemoryBroker::default();
        let search = StorySearch {
            query: StoryQuery { message_id: Some("4711".to_owned()), search: None },
            queue: &queue,
            broker: &broker,
            cluster: None,
            audit_stream: Err(AuditStreamGap::NoCluster),
            directories: Vec::new(),
            scan_limit: 100,
            stop: &CancellationToken::new(),
        };

        let report = search.run(StoryEvidence::new(broker.capabilities())).await;

        let gap = "the DlqReplays and their audit records (the cluster was not reached)";
        assert!(report.not_searched.iter().any(|place| place == gap), "{report:?}");
    }
}
