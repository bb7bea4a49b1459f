//! Reads the examples of an edit once for each plan, however often its page is updated.

use std::sync::{Arc, OnceLock};

use kube::ResourceExt;
use parking_lot::Mutex;
use redrive_resources::{DlqReplay, RetryPipeline};

use super::scans::{QueueSource, Scans};
use super::team::ReadScope;
use crate::actions::access::cluster::Connected;
use crate::actions::access::readable_queue::ReadableQueue;
use crate::actions::replay::edit_examples::{EditExample, read_examples, scan_examples};

const MAX_READS: usize = 32;

/// Empty while the queue is read.
pub(super) type EditRead = Arc<OnceLock<Result<Vec<EditExample>, String>>>;

#[derive(PartialEq, Eq)]
struct EditReadKey {
    replay: String,
    plan: String,
    /// An edit of the pipeline can change what may be shown.
    pipeline_generation: Option<i64>,
    /// `None` in the local console.
    scope: Option<ReadScope>,
}

/// The recent reads, newest first.
#[derive(Default)]
pub(super) struct EditReads(Mutex<Vec<(EditReadKey, EditRead)>>);

impl EditReads {
    /// Starts no read after the replay has started, because the first messages are then gone. The team console reads
    /// through `granted`, and the local console with the user's own access to the Secret. A requested read needs
    /// `granted` in both.
    pub(super) async fn of_replay(
        &self,
        scans: &Scans,
        cluster: &Connected,
        replay: &DlqReplay,
        granted: Option<QueueSource>,
        is_requested: bool,
    ) -> Option<EditRead> {
        let plan = replay.spec.edit().and(replay.plan())?.hash.clone();
        let pipeline = cluster.api::<RetryPipeline>().get_metadata(&replay.spec.pipeline_ref.name).await;
        let pipeline_generation = pipeline.ok().and_then(|pipeline| pipeline.metadata.generation);
        let scope = granted.as_ref().and_then(|source| source.access().scope().cloned());
        let key = EditReadKey { replay: replay.uid()?, plan, pipeline_generation, scope };
        let mut recent = self.0.lock();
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
        let result = read.clone();
        let replay = replay.clone();
        let stop = scans.stop.clone();
        let turns = scans.other_turns.clone();
        scans.reads.spawn(async move {
            let _turn = turns.acquire().await;
            let read = async {
                let Some(source @ QueueSource::Pipeline { pipeline, .. }) = &granted else {
                    return read_examples(&cluster, &replay, &stop).await;
                };
                let (queue, broker) = stop
                    .run_until_cancelled(source.open())
                    .await
                    .ok_or("interrupted")?
                    .map_err(|error| error.to_string())?;
                scan_examples(&replay, pipeline, ReadableQueue { is_requested, ..queue }, &broker, &stop)
                    .await
            };
            result.set(Box::pin(read).await)
        });
        Some(read)
    }

    pub(super) fn forget_failures(&self, replay: &DlqReplay) {
        self.0.lock().retain(|(key, read)| {
            Some(&key.replay) != replay.metadata.uid.as_ref() || !matches!(read.get(), Some(Err(_)))
        });
    }
}
