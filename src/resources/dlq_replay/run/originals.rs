//! Which runs keep the originals of their messages, and in which queue.

use redrive_replay::plan::settings::RunSettings;
use redrive_topology::pipeline::Pipeline;
use redrive_topology::validate::Problem;

use super::places;
use crate::resources::{ReplayOperation, ReplayPolicy, rules};

/// The field of a replay to which a problem with `replayPolicy.keepOriginals` is attributed.
pub(in crate::resources::dlq_replay) const KEEP_ORIGINALS_FIELD: &str = "pipelineRef";

/// Chooses the queue for the originals, if the run needs one. A message that is set aside is its own copy.
pub(super) fn choose_originals_queue(
    run: &mut RunSettings,
    pipeline: &Pipeline,
    policy: &ReplayPolicy,
) -> Result<(), Problem> {
    let field = if run.edits_messages() {
        "to.edited"
    } else if policy.keep_originals && ReplayOperation::of(run) != ReplayOperation::SetAside {
        KEEP_ORIGINALS_FIELD
    } else {
        return Ok(());
    };
    let problem = |message: String| Problem { field: field.to_owned(), message };
    if policy.keep_originals && policy.originals_queue.is_none() {
        return Err(problem(rules::KEEP_ORIGINALS_NEEDS_QUEUE.to_owned()));
    }
    let queue = places::originals_queue(&run.from, pipeline, policy).map_err(problem)?;
    let edit = run.edit.get_or_insert_default();
    edit.uses_parking_lot = pipeline.spec.dead_letter.parking_lot && queue == pipeline.names().parking_lot();
    edit.originals_queue = Some(queue);
    Ok(())
}
