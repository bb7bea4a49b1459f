//! Which runs keep the originals of their messages, and in which queue.

use std::ops::RangeInclusive;

use redrive_dead_letter::kept::{KeptFor, KeptOperation};
use redrive_replay::plan::settings::RunSettings;
use redrive_topology::names;
use redrive_topology::pipeline::Pipeline;
use redrive_topology::validate::{MAX_TTL, Problem};

use super::places;
use crate::{DlqReplaySpec, Duration, ReplayOperation, ReplayPolicy};

/// The field of a replay to which a problem with `replayPolicy.keepOriginals` is attributed.
pub(in crate::dlq_replay) const KEEP_ORIGINALS_FIELD: &str = "pipelineRef";

/// In milliseconds.
const RETENTIONS: RangeInclusive<i64> = 1_000..=MAX_TTL;

/// Chooses the queue for the originals, if the run needs one. A message that is set aside is its own copy.
pub(super) fn choose_originals_queue(
    run: &mut RunSettings,
    spec: &DlqReplaySpec,
    pipeline: &Pipeline,
    policy: &ReplayPolicy,
) -> Result<(), Problem> {
    let (operation, field) = match ReplayOperation::of(run) {
        _ if run.edits_messages() => (KeptOperation::Edit, "to.edited"),
        ReplayOperation::Replay if policy.keep_originals => (KeptOperation::Replay, KEEP_ORIGINALS_FIELD),
        ReplayOperation::Discard if policy.keep_originals => (KeptOperation::Discard, KEEP_ORIGINALS_FIELD),
        _ => return Ok(()),
    };
    // The original of an edit is the only copy of its content, so it never expires.
    let retention = policy.retention_of_originals().filter(|_| operation != KeptOperation::Edit);
    let queue = match retention {
        Some(retention) => own_queue(pipeline, retention).map_err(|error| error.to_string()),
        None => places::originals_queue(&run.from, pipeline, policy),
    };
    let queue = queue.map_err(|message| Problem { field: field.to_owned(), message })?;
    let edit = run.edit.get_or_insert_default();
    edit.uses_parking_lot = pipeline.spec.dead_letter.parking_lot && queue == pipeline.names().parking_lot();
    edit.originals_queue = Some(queue);
    edit.retention = retention.map(Duration::to_std);
    edit.kept_for = Some(KeptFor {
        operation,
        requested_by: spec.requested_by.clone(),
        approved_by: spec.approval.as_ref().map(|approval| approval.approved_by.clone()),
        justification: spec.justification.clone(),
    });
    Ok(())
}

/// Why Redrive can't declare a queue for a pipeline's originals.
#[derive(Debug, thiserror::Error)]
enum OwnQueueError {
    #[error("replayPolicy.originalsRetention is {0}: write 1s to 3650d")]
    Retention(Duration),
    #[error(
        "the work queue's name is too long for a queue of originals: name one in replayPolicy.originalsQueue"
    )]
    LongName,
}

fn own_queue(pipeline: &Pipeline, retention: Duration) -> Result<String, OwnQueueError> {
    if !RETENTIONS.contains(&retention.as_millis()) {
        return Err(OwnQueueError::Retention(retention));
    }
    let queue = names::originals_queue(&pipeline.spec.source.queue);
    if queue.len() > names::MAX_NAME_BYTES {
        return Err(OwnQueueError::LongName);
    }
    Ok(queue)
}
