//! Reads the audit records of a replay, from the audit stream and from its status, and the histories of pipelines.

use kube::ResourceExt;
use redrive_brokers::interface::RecordStream;
use redrive_resources::replay_history::{FinishedReplay, ReplayHistory};
use redrive_resources::{DlqReplay, ReplayProgress};
use redrive_worker::audit::{AuditRecord, read_stream, stored_records};
use serde::Serialize;

use crate::actions::access::cluster::Connected;
use crate::actions::access::list;
use crate::actions::error::ActionError;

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

/// Passes each record to `visit`: first those in the stream, which include earlier replays of the same name, then those
/// in the status.
pub(crate) async fn read_records(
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
