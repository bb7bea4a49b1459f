//! Reads the audit records of a replay, from the audit stream and from its `AuditRecordSet`s, and the histories of pipelines.

use kube::ResourceExt;
use kube::api::ListParams;
use redrive_brokers::interface::RecordStream;
use redrive_resources::annotations::RECORDS_OF_REPLAY;
use redrive_resources::audit_record_set::AuditRecordSet;
use redrive_resources::replay_history::{FinishedReplay, ReplayHistory};
use redrive_resources::{DlqReplay, ReplayProgress};
use redrive_worker::audit::records_of_set;
use redrive_worker::audit::{AuditRecord, read_stream, stored_records};
use serde::Serialize;

use crate::actions::access::cluster::Connected;
use crate::actions::access::list;
use crate::actions::error::ActionError;

const SETS_PER_PAGE: u32 = 32;

/// How complete the records of a replay are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct AuditCoverage {
    /// The records that were found.
    pub(crate) records: usize,
    /// Messages that have left the queue and have no record. 0 if the replay no longer exists.
    pub(crate) missing: usize,
}

/// Whether any records of the replay were written to the audit stream.
pub(crate) fn needs_stream(replay: &DlqReplay) -> bool {
    progress(Some(replay)).is_some_and(|progress| progress.audited > Some(0))
}

fn progress(replay: Option<&DlqReplay>) -> Option<&ReplayProgress> {
    replay?.status.as_ref()?.progress.as_ref()
}

/// Passes the records of the sets with this label to `visit`, those of each replay the oldest first.
pub(crate) async fn read_record_sets(
    cluster: &Connected,
    (label, value): (&str, &str),
    mut visit: impl FnMut(&AuditRecord) + Send,
) -> Result<(), ActionError> {
    let mut page = ListParams::default().labels(&format!("{label}={value}")).limit(SETS_PER_PAGE);
    loop {
        let sets = match cluster.api::<AuditRecordSet>().list(&page).await {
            // The CRDs of earlier versions lack this kind.
            Err(kube::Error::Api(status)) if status.is_not_found() => return Ok(()),
            sets => sets?,
        };
        for set in &sets {
            records_of_set(set).for_each(|record| visit(&record));
            tokio::task::yield_now().await;
        }
        page.continue_token = sets.metadata.continue_.filter(|token| !token.is_empty());
        if page.continue_token.is_none() {
            return Ok(());
        }
    }
}

/// Passes each record to `visit`, including those of earlier replays of the same name: first those in the stream, then
/// those in the status of an earlier version's replay, then those in the cluster's sets.
pub(crate) async fn read_records(
    cluster: Option<&Connected>,
    namespace: &str,
    name: &str,
    replay: Option<&DlqReplay>,
    stream: Option<&dyn RecordStream>,
    mut visit: impl FnMut(&AuditRecord) + Send,
) -> Result<AuditCoverage, ActionError> {
    let uid = replay.and_then(|replay| replay.metadata.uid.as_ref());
    let mut records = 0;
    let mut own = 0;
    let mut count = |record: &AuditRecord| {
        records += 1;
        own += usize::from(uid == Some(&record.about.run.uid));
        visit(record);
    };
    if let Some(stream) = stream {
        let read = read_stream(stream, namespace, name, &mut count).await;
        read.map_err(|error| ActionError::Unavailable(error.to_string()))?;
    }
    let progress = progress(replay);
    let stored = progress.and_then(|progress| progress.audit_records.as_ref());
    stored.into_iter().flat_map(|stored| stored_records(&stored.0)).for_each(|record| count(&record));
    if let Some(cluster) = cluster {
        let read = read_record_sets(cluster, (RECORDS_OF_REPLAY, name), &mut count).await;
        // With a stream, the sets have only what it has refused, and `missing` counts those records.
        read.or_else(|error| if stream.is_some() { Ok(()) } else { Err(error) })?;
    }
    let gone = progress.map_or(0, |progress| progress.moved() + progress.uncounted.unwrap_or_default());
    Ok(AuditCoverage { records, missing: usize::try_from(gone).unwrap_or_default().saturating_sub(own) })
}

/// A finished replay with the names of its history.
#[derive(Debug, Serialize)]
pub(crate) struct RecordedReplay {
    pub(crate) namespace: String,
    pub(crate) pipeline: String,
    #[serde(flatten)]
    pub(crate) replay: FinishedReplay,
}

impl RecordedReplay {
    /// The replays of these histories, the oldest first.
    pub(crate) fn all(histories: Vec<ReplayHistory>) -> Vec<Self> {
        let mut all = Vec::new();
        for history in histories {
            let namespace = history.namespace().unwrap_or_default();
            let pipeline = history.name_any();
            let to_recorded =
                |replay| Self { namespace: namespace.clone(), pipeline: pipeline.clone(), replay };
            all.extend(history.spec.replays.into_iter().map(to_recorded));
        }
        all.sort_by_key(|recorded| recorded.replay.time());
        all
    }
}

/// The finished replays of all pipelines in the current namespace, the oldest first.
pub(crate) async fn read_histories(cluster: &Connected) -> Result<Vec<RecordedReplay>, ActionError> {
    Ok(RecordedReplay::all(list::in_namespace(cluster).await?))
}

/// The pipeline of a replay, even if its `DlqReplay` was deleted.
pub(crate) async fn find_pipeline_of(cluster: &Connected, name: &str) -> Result<Option<String>, ActionError> {
    if let Some(replay) = cluster.api::<DlqReplay>().get_opt(name).await? {
        return Ok(Some(replay.spec.pipeline_ref.name));
    }
    Ok(read_histories(cluster)
        .await?
        .into_iter()
        .rfind(|recorded| recorded.replay.name == name)
        .map(|recorded| recorded.pipeline))
}
