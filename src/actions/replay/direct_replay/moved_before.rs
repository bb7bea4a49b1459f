//! The history of a queue without a pipeline: what the files of earlier replays show to have moved.

use std::time::Duration;

use redrive_replay::selection::unmatched::{MovedNames, UnmatchedNames};
use redrive_resources::ReplayOperation;
use redrive_worker::audit::{AuditRecord, AuditedResult};
use serde::Deserialize;
use tokio::task::spawn_blocking;

use super::earlier_files::{EarlierFiles, ReplayFiles, default_directories};
use crate::actions::access::readable_queue::ReadableQueue;

const TIME_LIMIT: Duration = Duration::from_secs(10);

/// Only the lines of an archive have causes.
#[derive(Deserialize)]
struct ArchivedCause {
    cause: Option<String>,
    variant: Option<String>,
}

/// Those of the `unmatched` names whose messages have moved with the same operation.
pub(super) async fn find_moved(
    unmatched: &UnmatchedNames,
    operation: ReplayOperation,
    queue: &ReadableQueue,
    broker_id: impl Future<Output = Option<String>>,
) -> MovedNames {
    let wanted = MovedNames::from_iter(unmatched.names().cloned());
    if wanted.is_empty() {
        return wanted;
    }
    let mut files = EarlierFiles::new(queue.clone(), broker_id.await, TIME_LIMIT);
    let search = move || {
        let mut missing = wanted.clone();
        for replay in files.find_replays(&default_directories()).iter().rev() {
            if !missing.is_empty()
                && is_discard(&replay.first_record) == (operation == ReplayOperation::Discard)
            {
                remove_moved(&mut missing, replay, &mut files);
            }
        }
        &wanted - &missing
    };
    spawn_blocking(search).await.unwrap_or_default()
}

fn is_discard(record: &AuditRecord) -> bool {
    record.outcome == AuditedResult::Discarded
}

fn remove_moved(missing: &mut MovedNames, replay: &ReplayFiles, files: &mut EarlierFiles) {
    let mut remove = |names: [Option<String>; 2]| {
        for name in names.iter().flatten() {
            missing.remove(name);
        }
    };
    files.read_records(&replay.audit_file, |record| remove([record.message_id, record.fingerprint]));
    for archive in &replay.archives {
        files.read_lines(archive, |line| {
            serde_json::from_slice(line)
                .map(|ArchivedCause { cause, variant }| remove([cause, variant]))
                .is_ok()
        });
    }
}
