//! The places in a cluster: the pipeline's `DlqReplay`s, and their audit records in `AuditRecordSet`s, statuses and the audit stream.

use crate::actions::replay::audit::read_record_sets;
use redrive_resources::annotations::RECORDS_OF_PIPELINE;
use std::collections::HashMap;
use std::time::Instant;

use kube::ResourceExt;
use redrive_brokers::interface::{ALL_KEYS, RecordStream};
use redrive_replay::inspection::story::{StoryActor, StoryEventKind};
use redrive_resources::replay_history::{FinishedReplay, ReplayHistory, ReplayHistorySpec};
use redrive_resources::{DlqReplay, ReplayOperation, ReplayRecord, RetryPipeline};
use redrive_topology::formatting::counted;
use redrive_worker::audit::{AuditRecord, stored_records};
use tokio::task::{JoinError, spawn_blocking};
use tokio::time::timeout;

use super::{SharedCollector, StorySearch, TIME_LIMIT, describe_time_limit};
use crate::actions::access::list;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::error::ActionError;

/// By the UID of a replay.
type RecordCounts = HashMap<String, i64>;

/// Why a search does not read the audit stream.
#[derive(Debug, thiserror::Error)]
pub(crate) enum AuditStreamGap {
    #[error("the cluster was not reached")]
    NoCluster,
    #[error("only redrive inspect reads it")]
    Console,
    #[error("no installed operator has one")]
    NoStream,
    #[error("{0} installed operators have one: read it with redrive audit")]
    SeveralStreams(usize),
    #[error(transparent)]
    ListOperators(Box<dyn std::error::Error + Send + Sync>),
    #[error(transparent)]
    Secret(#[from] ActionError),
}

/// Why the audit records in statuses were not read to their end.
#[derive(Debug, thiserror::Error)]
enum StatusSearchError {
    #[error("{}", describe_time_limit(TIME_LIMIT))]
    TimeLimit,
    #[error(transparent)]
    Task(#[from] JoinError),
}

impl StorySearch<'_> {
    /// The replays of the pipeline, the oldest first. `None` without a pipeline, or if they can't be listed.
    pub(super) async fn list_replays(&self, collector: &SharedCollector) -> Option<Vec<DlqReplay>> {
        let pipeline = self.queue.pipeline.as_ref()?.name_any();
        let report_gap = |why: &dyn std::fmt::Display| {
            let report = &mut collector.lock().report;
            report.not_searched.push(format!("the DlqReplays and their audit records ({why})"));
            report.lacks_records = true;
        };
        let Some(cluster) = self.cluster else {
            report_gap(&AuditStreamGap::NoCluster);
            return None;
        };
        match list::in_namespace::<DlqReplay>(cluster).await {
            Ok(mut replays) => {
                replays.retain(|replay| replay.spec.pipeline_ref.name == pipeline && !replay.spec.dry_run);
                replays.sort_by_key(ResourceExt::creation_timestamp);
                Some(replays)
            }
            Err(error) => {
                report_gap(&error);
                None
            }
        }
    }

    pub(super) async fn search_audit_records(&self, replays: Vec<DlqReplay>, collector: &SharedCollector) {
        let needs_stream = replays.iter().any(crate::actions::replay::audit::needs_stream);
        let has_stream = match &self.audit_stream {
            Ok(stream) => self.search_stream(&**stream, collector).await,
            Err(why) => {
                let gap = needs_stream.then(|| format!("the audit stream ({why})"));
                collector.lock().report.not_searched.extend(gap);
                false
            }
        };
        let recorded = self.search_record_sets(collector).await;
        self.add_deleted_replays(&replays, has_stream, &recorded, collector).await;
        let queue = self.queue.clone();
        let shared = collector.clone();
        let place = format!("the audit records of {}", counted(replays.len(), "DlqReplay"));
        let searched =
            spawn_blocking(move || search_statuses(&replays, &queue, has_stream, &recorded, &shared)).await;
        let searched = searched.unwrap_or_else(|error| Err(error.into()));
        let mut collector = collector.lock();
        collector.report.lacks_records |= searched.is_err();
        let gap = match searched {
            Ok(0) => None,
            Ok(missing) => Some(format!("{} missing", counted(missing, "record"))),
            Err(error) => Some(error.to_string()),
        };
        collector.report.add_searched(place, gap.as_slice());
    }

    /// Adds the replays that only the pipeline's history has. On a broker with a ledger, that has their moves.
    async fn add_deleted_replays(
        &self,
        existing: &[DlqReplay],
        has_stream: bool,
        in_sets: &RecordCounts,
        collector: &SharedCollector,
    ) {
        let Some((cluster, pipeline)) = self.cluster.zip(self.queue.pipeline.as_ref()) else { return };
        let history = cluster.api::<ReplayHistory>().get_opt(&pipeline.name_any()).await;
        let mut collector = collector.lock();
        let history = history.ok().flatten().map(|history| history.spec);
        let namespace = pipeline.namespace().unwrap_or_default();
        if !has_stream {
            let unknown = only_in_status(pipeline, history.as_ref(), existing);
            if !unknown.is_empty() || history.as_ref().is_none_or(ReplayHistorySpec::is_full) {
                collector.report.not_searched.push("the audit records of any deleted DlqReplay".to_owned());
            }
            for record in unknown.iter().filter(|_| !self.broker.capabilities().has_ledger) {
                let name = format!("{namespace}/{}", record.name);
                collector.check_records(name, Some(record.finished.0), record.moved, 0);
            }
        }
        let is_deleted = |recorded: &FinishedReplay| {
            existing.iter().all(|one| one.metadata.uid.as_ref() != Some(&recorded.uid))
        };
        let mut missing = 0;
        for recorded in history.into_iter().flat_map(|history| history.replays).filter(is_deleted) {
            let name = format!("{namespace}/{}", recorded.name);
            let records = recorded.audited.filter(|_| has_stream).unwrap_or_default()
                + in_sets.get(&recorded.uid).unwrap_or(&0);
            let ended = recorded.finished.as_ref().map(|time| time.0);
            missing += match self.broker.capabilities().has_ledger {
                true => (recorded.removed() - records).max(0),
                false => collector.check_records(name.clone(), ended, recorded.removed(), records),
            };
            let actor = StoryActor {
                replay: Some(name),
                requested_by: recorded.requested_by,
                approved_by: recorded.approved_by,
                justification: Some(recorded.justification),
            };
            collector.evidence.add_replay(
                recorded.created.0,
                to_kind(recorded.operation, recorded.is_edit),
                actor,
            );
        }
        let gap = (missing > 0).then(|| {
            format!(
                "{} of deleted DlqReplays (redrive audit has their summaries)",
                counted(missing, "audit record")
            )
        });
        collector.report.not_searched.extend(gap);
    }

    /// Returns how many records of each replay it has read.
    async fn search_record_sets(&self, collector: &SharedCollector) -> RecordCounts {
        let mut counts = RecordCounts::new();
        let Some((cluster, pipeline)) = self.cluster.zip(self.queue.pipeline.as_ref()) else { return counts };
        let visit = |record: &AuditRecord| {
            *counts.entry(record.about.run.uid.clone()).or_default() += 1;
            collector.lock().add_record(self.queue, record);
        };
        let name = pipeline.name_any();
        let gap =
            match timeout(TIME_LIMIT, read_record_sets(cluster, (RECORDS_OF_PIPELINE, &name), visit)).await {
                Ok(read) => read.err().map(|error| error.to_string()),
                Err(_) => Some(describe_time_limit(TIME_LIMIT)),
            };
        collector.lock().report.not_searched.extend(gap.map(|why| format!("some AuditRecordSets ({why})")));
        counts
    }

    /// Returns whether the stream was read to its end.
    async fn search_stream(&self, stream: &dyn RecordStream, collector: &SharedCollector) -> bool {
        let Some(pipeline) = &self.queue.pipeline else { return false };
        let own = (pipeline.namespace().unwrap_or_default(), pipeline.name_any());
        let mut visit = |encoded: Vec<u8>| {
            if let Ok(record) = serde_json::from_slice::<AuditRecord>(&encoded)
                && (&record.about.pipeline.namespace, &record.about.pipeline.name) == (&own.0, &own.1)
            {
                collector.lock().add_record(self.queue, &record);
            }
        };
        let read =
            self.stop.run_until_cancelled(timeout(TIME_LIMIT, stream.read(ALL_KEYS, &mut visit))).await;
        let place = "the audit stream".to_owned();
        let report = &mut collector.lock().report;
        match &read {
            Some(Ok(Ok(()))) => report.add_searched(place, &[]),
            Some(Ok(Err(error))) => report.not_searched.push(format!("{place} ({error})")),
            Some(Err(_)) | None => report.add_searched(place, &[describe_time_limit(TIME_LIMIT)]),
        }
        matches!(read, Some(Ok(Ok(()))))
    }
}

/// The deleted replays that only the pipeline's status lists, as after an upgrade, or if the history can't be read.
fn only_in_status<'a>(
    pipeline: &'a RetryPipeline,
    history: Option<&ReplayHistorySpec>,
    existing: &[DlqReplay],
) -> Vec<&'a ReplayRecord> {
    let is_known = |name: &String| {
        history.is_some_and(|history| history.replays.iter().any(|one| one.name == *name))
            || existing.iter().any(|one| one.name_any() == *name)
    };
    let listed = pipeline.status.iter().flat_map(|status| &status.replays);
    listed.filter(|record| !is_known(&record.name)).collect()
}

/// Returns how many records are missing.
fn search_statuses(
    replays: &[DlqReplay],
    queue: &ReadableQueue,
    has_stream: bool,
    in_sets: &RecordCounts,
    collector: &SharedCollector,
) -> Result<i64, StatusSearchError> {
    let deadline = Instant::now() + TIME_LIMIT;
    let mut missing = 0;
    for replay in replays {
        if let Some(created) = replay.creation_timestamp() {
            collector.lock().evidence.add_replay(
                created.0,
                to_kind(replay.spec.operation(), replay.spec.edit().is_some()),
                to_actor(replay),
            );
        }
        let Some(progress) = replay.progress() else { continue };
        let mut found = if has_stream { progress.audited.unwrap_or_default() } else { 0 };
        found += replay.uid().and_then(|uid| in_sets.get(&uid)).unwrap_or(&0);
        for record in progress.audit_records.iter().flat_map(|stored| stored_records(&stored.0)) {
            if Instant::now() >= deadline {
                return Err(StatusSearchError::TimeLimit);
            }
            collector.lock().add_record(queue, &record);
            found += 1;
        }
        let moved = progress.moved() + progress.uncounted.unwrap_or_default();
        let ended = replay.summary().map(|summary| summary.finished.0);
        missing += collector.lock().check_records(to_name(replay), ended, moved, found);
    }
    Ok(missing)
}

fn to_kind(operation: ReplayOperation, is_edit: bool) -> StoryEventKind {
    match operation {
        ReplayOperation::Replay if is_edit => StoryEventKind::Edited,
        ReplayOperation::Replay => StoryEventKind::Replayed,
        ReplayOperation::SetAside => StoryEventKind::SetAside,
        ReplayOperation::Undo => StoryEventKind::Restored,
        ReplayOperation::Discard => StoryEventKind::Discarded,
    }
}

fn to_name(replay: &DlqReplay) -> String {
    format!("{}/{}", replay.namespace().unwrap_or_default(), replay.name_any())
}

fn to_actor(replay: &DlqReplay) -> StoryActor {
    StoryActor {
        replay: Some(to_name(replay)),
        requested_by: replay.spec.requested_by.clone(),
        approved_by: replay.approved_by().cloned(),
        justification: Some(replay.spec.justification.clone()),
    }
}
