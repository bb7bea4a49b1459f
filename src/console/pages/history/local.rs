//! The rows of the history without a cluster: one for each audit file on this machine that is about the console's broker.

use redrive_resources::{ReplayOperation, Time};
use redrive_worker::audit::AuditedResult;
use serde_json::json;

use super::HistoryRow;
use crate::actions::replay::direct_replay::earlier_files::{ReplayFiles, default_directories};
use crate::console::state::Console;

/// The newest first.
pub(super) async fn rows(console: &Console) -> Vec<HistoryRow> {
    let broker_id = console.broker_id().await;
    let list = move || {
        let is_own = |files: &ReplayFiles| {
            files
                .first_record
                .about
                .broker_id
                .as_ref()
                .zip(broker_id.as_ref())
                .is_none_or(|(recorded, own)| recorded == own)
        };
        Vec::from_iter(
            ReplayFiles::list(&default_directories())
                .into_iter()
                .rev()
                .filter(is_own)
                .map(|files| (files.count_records().ok(), files)),
        )
    };
    let listed = tokio::task::spawn_blocking(list).await.unwrap_or_default();
    listed.into_iter().map(|(count, files)| to_row(&files, count.unwrap_or(1), console)).collect()
}

fn to_row(files: &ReplayFiles, count: usize, console: &Console) -> HistoryRow {
    let record = &files.first_record;
    let about = &record.about;
    let is_logged = console.capabilities().has_ledger && record.outcome != AuditedResult::Restored;
    let is_undoable = (is_logged || !files.archives.is_empty()) && console.own_replays().is_ok();
    HistoryRow {
        namespace: about.vhost.clone(),
        name: files.name().to_owned(),
        pipeline: about.queue.clone(),
        created: record.time.parse().ok().map(Time),
        requested_by: about.requested_by.clone(),
        justification: Some(about.justification.clone()),
        moved: count as i64,
        undo_in: is_undoable.then(|| console.queue_path(&about.vhost, &about.queue)),
        deleted: true,
        operation: Some(match record.outcome {
            AuditedResult::Replayed | AuditedResult::Quarantined => ReplayOperation::Replay,
            AuditedResult::SetAside => ReplayOperation::SetAside,
            AuditedResult::Discarded => ReplayOperation::Discard,
            AuditedResult::Restored => ReplayOperation::Undo,
        }),
        edit: record.edit.as_ref().map(|_| json!({})),
        ..HistoryRow::default()
    }
}
