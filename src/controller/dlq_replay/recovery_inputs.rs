//! The messages that the plan of an automatic replay leaves out. Only the operator knows them, so the plan must be exact.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use kube::ResourceExt;
use parking_lot::Mutex;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_resources::{DlqReplay, RetryPipeline};

use super::decoded;
use crate::controller::Context;
use crate::controller::api_server::WriteError;

type MessageSet = Arc<HashSet<Fingerprint>>;

/// The undated messages that were in each DLQ before recovery watched it, by the pipeline's UID.
#[derive(Default)]
pub(crate) struct OldUndatedMessages(Mutex<HashMap<String, MessageSet>>);

impl OldUndatedMessages {
    pub(crate) fn set(&self, pipeline: &str, messages: Option<MessageSet>) {
        let mut all = self.0.lock();
        match messages {
            Some(messages) => all.insert(pipeline.to_owned(), messages),
            None => all.remove(pipeline),
        };
    }

    pub(super) fn get(&self, pipeline: &RetryPipeline) -> Option<MessageSet> {
        self.0.lock().get(&pipeline.uid()?).cloned()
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
