//! Reads the examples of an edit once for each plan, however often its page is updated.

use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use kube::ResourceExt;

use super::scans::Scans;
use crate::actions::cluster::Connected;
use crate::actions::edit_examples::{EditExample, read_examples};
use crate::api::{DlqReplay, RetryPipeline};

const MAX_READS: usize = 32;

/// Empty while the queue is read.
pub(super) type EditRead = Arc<OnceLock<Result<Vec<EditExample>, String>>>;

#[derive(PartialEq, Eq)]
struct EditReadKey {
    replay: String,
    plan: String,
    /// An edit of the pipeline can change what may be shown.
    pipeline_generation: Option<i64>,
}

/// The newest is the first.
#[derive(Default)]
pub(super) struct EditReads(Mutex<Vec<(EditReadKey, EditRead)>>);

impl EditReads {
    /// No read starts after the replay has, because the first messages are then gone.
    pub(super) async fn of_replay(
        &self,
        scans: &Scans,
        cluster: &Connected,
        replay: &DlqReplay,
    ) -> Option<EditRead> {
        let plan = replay.spec.edit().and(replay.plan())?.hash.clone();
        let pipeline = cluster.api::<RetryPipeline>().get_metadata(&replay.spec.pipeline_ref.name).await;
        let pipeline_generation = pipeline.ok().and_then(|pipeline| pipeline.metadata.generation);
        let key = EditReadKey { replay: replay.uid()?, plan, pipeline_generation };
        let mut recent = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((_, read)) = recent.iter().find(|(known, _)| *known == key) {
            return Some(read.clone());
        }
        if !replay.spec.dry_run && (replay.admission().is_some() || replay.summary().is_some()) {
            return None;
        }
        let read = EditRead::default();
        recent.insert(0, (key, read.clone()));
        recent.truncate(MAX_READS);
        let cluster = Connected { client: cluster.client.clone(), namespace: cluster.namespace.clone() };
        let (result, replay, stop) = (read.clone(), replay.clone(), scans.stop.clone());
        scans.reads.spawn(async move { result.set(Box::pin(read_examples(&cluster, &replay, &stop)).await) });
        Some(read)
    }

    pub(super) fn forget_failures(&self) {
        self.0
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .retain(|(_, read)| !matches!(read.get(), Some(Err(_))));
    }
}
