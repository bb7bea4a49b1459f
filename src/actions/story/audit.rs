//! The places in a cluster: the pipeline's `DlqReplay`s, and their audit records in statuses and in the audit stream.

use std::time::Instant;

use kube::ResourceExt;
use redrive_replay::inspection::story::{StoryActor, StoryEventKind};
use redrive_topology::names::counted;
use tokio::task::spawn_blocking;
use tokio::time::timeout;

use super::{SharedCollector, StorySearch, TIME_LIMIT, describe_time_limit};
use crate::actions::error::ActionError;
use crate::actions::list;
use crate::actions::readable_queue::ReadableQueue;
use crate::brokers::interface::{ALL_KEYS, RecordStream};
use crate::replay_worker::audit::{AuditRecord, stored_records};
use crate::resources::{AdmittedBy, DlqReplay, ReplayOperation};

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

impl StorySearch<'_> {
    /// The replays of the pipeline, the oldest first. `None` without a pipeline, or if they can't be listed.
    pub(super) async fn list_replays(&self, collector: &SharedCollector) -> Option<Vec<DlqReplay>> {
        let pipeline = self.queue.pipeline.as_ref()?.name_any();
        let report_gap = |why: &dyn std::fmt::Display| {
            collector
                .lock()
                .report
                .not_searched
                .push(format!("the DlqReplays and their audit records ({why})"));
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
        let needs_stream = replays.iter().any(crate::actions::audit::needs_stream);
        let has_stream = match &self.audit_stream {
            Ok(stream) => self.search_stream(&**stream, collector).await,
            Err(why) => {
                let gap = needs_stream.then(|| format!("the audit stream ({why})"));
                collector.lock().report.not_searched.extend(gap);
                false
            }
        };
        let queue = self.queue.clone();
        let shared = collector.clone();
        let place = format!("the audit records of {}", counted(replays.len(), "DlqReplay"));
        let gaps = spawn_blocking(move || search_statuses(&replays, &queue, has_stream, &shared)).await;
        let gaps = gaps.unwrap_or_else(|error| vec![error.to_string()]);
        let mut collector = collector.lock();
        collector.report.lacks_records = !gaps.is_empty();
        collector.report.add_searched(place, &gaps);
        if !has_stream && !needs_stream {
            collector.report.not_searched.push("the audit records of any deleted DlqReplay".to_owned());
        }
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
            Some(Err(_)) | None => report.add_searched(place, &[describe_time_limit()]),
        }
        matches!(read, Some(Ok(Ok(()))))
    }
}

/// Returns why the search is incomplete.
fn search_statuses(
    replays: &[DlqReplay],
    queue: &ReadableQueue,
    has_stream: bool,
    collector: &SharedCollector,
) -> Vec<String> {
    let deadline = Instant::now() + TIME_LIMIT;
    let mut missing = 0;
    for replay in replays {
        if let Some(created) = replay.creation_timestamp() {
            collector.lock().evidence.add_replay(created.0, to_kind(replay), to_actor(replay));
        }
        let Some(progress) = replay.progress() else { continue };
        let mut found = if has_stream { progress.audited.unwrap_or_default() } else { 0 };
        for record in progress.audit_records.iter().flat_map(|stored| stored_records(&stored.0)) {
            if Instant::now() >= deadline {
                return vec![describe_time_limit()];
            }
            collector.lock().add_record(queue, &record);
            found += 1;
        }
        missing += (progress.moved() + progress.uncounted.unwrap_or_default() - found).max(0);
    }
    Vec::from_iter((missing > 0).then(|| format!("their statuses lack {}", counted(missing, "record"))))
}

fn to_kind(replay: &DlqReplay) -> StoryEventKind {
    match replay.spec.operation() {
        ReplayOperation::Replay if replay.spec.edit().is_some() => StoryEventKind::Edited,
        ReplayOperation::Replay => StoryEventKind::Replayed,
        ReplayOperation::SetAside => StoryEventKind::SetAside,
        ReplayOperation::Discard => StoryEventKind::Discarded,
    }
}

fn to_actor(replay: &DlqReplay) -> StoryActor {
    let is_approved = replay.admission().is_some_and(|admission| admission.by == AdmittedBy::Approval);
    let approval = replay.spec.approval.as_ref().filter(|_| is_approved);
    StoryActor {
        replay: Some(format!("{}/{}", replay.namespace().unwrap_or_default(), replay.name_any())),
        requested_by: replay.spec.requested_by.clone(),
        approved_by: approval.map(|approval| approval.approved_by.clone()),
        justification: Some(replay.spec.justification.clone()),
    }
}
