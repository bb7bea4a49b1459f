//! The messages that the plan of an automatic replay leaves out. Only the operator knows them, so the plan must be exact.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use kube::ResourceExt;
use parking_lot::Mutex;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_replay::selection::schedule::{AttemptsByKey, RecoveryContext};
use redrive_resources::{DlqReplay, RetryPipeline};

use super::decoded;
use crate::controller::Context;
use crate::controller::api_server::WriteError;

type MessageSet = Arc<HashSet<Fingerprint>>;

/// What the task of recovery knows of the dead letters of one pipeline.
#[derive(Clone, Default)]
pub(crate) struct RecoveryMemory {
    /// The undated messages that were in the DLQ before recovery watched it.
    pub(crate) old_undated: Option<MessageSet>,
    pub(crate) attempts: Arc<AttemptsByKey>,
}

impl RecoveryMemory {
    pub(crate) fn apply_to(self, context: &mut RecoveryContext) {
        context.old_undated = self.old_undated.or(context.old_undated.take());
        context.remembered = self.attempts;
    }
}

/// By the pipeline's UID.
#[derive(Default)]
pub(crate) struct RecoveryMemories(Mutex<HashMap<String, RecoveryMemory>>);

impl RecoveryMemories {
    pub(crate) fn set(&self, pipeline: &str, memory: RecoveryMemory) {
        self.0.lock().insert(pipeline.to_owned(), memory);
    }

    pub(crate) fn remove(&self, pipeline: &str) {
        self.0.lock().remove(pipeline);
    }

    pub(super) fn get(&self, pipeline: &RetryPipeline) -> RecoveryMemory {
        pipeline.uid().and_then(|uid| self.0.lock().get(&uid).cloned()).unwrap_or_default()
    }
}

/// The planned messages of the pipeline's replays that are paused, await approval or were rejected.
pub(crate) async fn withheld_messages(
    pipeline: &RetryPipeline,
    context: &Context,
) -> Result<MessageSet, WriteError> {
    let is_own = |replay: &DlqReplay| {
        replay.namespace() == pipeline.namespace() && replay.spec.pipeline_ref.name == pipeline.name_any()
    };
    let stored = context.replays.all();
    let mut withheld = HashSet::new();
    for replay in decoded(&stored) {
        if replay.withholds_messages()
            && is_own(replay)
            && let Some(planned) = context.replays.stored_plans.load(replay).await?
        {
            withheld.extend(planned.within(replay.message_limit().map(i64::unsigned_abs)));
        }
    }
    Ok(Arc::new(withheld))
}
