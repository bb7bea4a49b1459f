//! The watch of all pipelines: which changes trigger a reconciliation, and which fields the store keeps.

use std::collections::hash_map::DefaultHasher;
use std::hash::{Hash, Hasher};

use futures::{Stream, TryStreamExt};
use kube::runtime::reflector::store::Writer;
use kube::runtime::{PredicateConfig, WatchStreamExt, watcher};
use kube::{Api, Resource};
use tokio::sync::mpsc;

use crate::controller::GuardedPipeline;
use crate::controller::watching::{self, ListedNamespaces};

/// The pipelines whose trigger fields have changed. Deleted pipelines are sent to `gone`.
pub(crate) fn watch_pipelines(
    apis: Vec<Api<GuardedPipeline>>,
    writer: Writer<GuardedPipeline>,
    gone: mpsc::Sender<GuardedPipeline>,
    listed: ListedNamespaces,
) -> impl Stream<Item = Result<GuardedPipeline, watcher::Error>> + Send {
    watching::watch(apis, writer.as_reader(), &listed)
        .modify(drop_unused_metadata)
        .reflect(writer)
        // Runs after the store has removed the pipeline, so that no reconciliation registers it again.
        .inspect_ok(move |event| {
            if let watcher::Event::Delete(object) = event {
                // Only a trigger: if the queue is full, the next poll removes the pipeline.
                let _ = gone.try_send(object.clone());
            }
        })
        .applied_objects()
        .predicate_filter(hash_trigger_fields, PredicateConfig::default())
}

/// Drops metadata that the operator never reads and that can be as large as the rest of the resource.
fn drop_unused_metadata(object: &mut GuardedPipeline) {
    let metadata = object.meta_mut();
    metadata.managed_fields = None;
    if let Some(annotations) = &mut metadata.annotations {
        annotations.remove("kubectl.kubernetes.io/last-applied-configuration");
    }
}

/// The parts of a pipeline that trigger a reconciliation: of the status only the circuit breaker's decision.
fn hash_trigger_fields(object: &GuardedPipeline) -> Option<u64> {
    let meta = object.meta();
    let mut hasher = DefaultHasher::new();
    meta.generation.hash(&mut hasher);
    meta.deletion_timestamp.is_some().hash(&mut hasher);
    meta.finalizers.hash(&mut hasher);
    object.0.as_ref().is_ok_and(|pipeline| pipeline.should_pause_retries()).hash(&mut hasher);
    let ours = meta.annotations.iter().flatten().filter(|(key, _)| key.starts_with("redrive.dev/"));
    ours.for_each(|annotation| annotation.hash(&mut hasher));
    Some(hasher.finish())
}
