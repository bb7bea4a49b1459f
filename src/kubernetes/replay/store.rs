//! A `DlqReplay` as the store of its worker: `status.progress`, and controls from its spec and its pipeline.

use std::sync::Arc;

use futures::future::BoxFuture;
use futures::stream::{self, BoxStream};
use futures::{FutureExt, StreamExt};
use kube::api::{Patch, PatchParams};
use kube::{Api, Client, ResourceExt};
use serde_json::json;
use tokio::sync::watch;

use super::controls::{directive, has_open_test_request, requests_test};
use super::follow::follow;
use crate::replay_worker::store::{Directive, ReplayStore, StoreError};
use crate::resources::{DlqReplay, ReplayProgress, RetryPipeline};

/// The field manager of a worker.
const MANAGER: &str = "redrive-worker";

/// The resources as the worker has read them at its start.
pub(super) struct KubernetesStore {
    pub(super) client: Client,
    pub(super) replay: Arc<DlqReplay>,
    pub(super) pipeline: Option<Arc<RetryPipeline>>,
    /// Whether there is a durable audit trail.
    pub(super) has_stream: bool,
}

impl KubernetesStore {
    fn api<K: kube::Resource<Scope = kube::core::NamespaceResourceScope, DynamicType = ()>>(&self) -> Api<K> {
        Api::namespaced(self.client.clone(), &self.replay.namespace().unwrap_or_default())
    }

    pub(super) fn first_directive(&self) -> Directive {
        directive(Some(&self.replay), self.pipeline.as_deref(), self.has_stream)
    }
}

impl ReplayStore for KubernetesStore {
    fn saved_progress(&self) -> ReplayProgress {
        self.replay.progress().cloned().unwrap_or_default()
    }

    fn save_progress<'a>(&'a self, progress: &'a ReplayProgress) -> BoxFuture<'a, Result<(), StoreError>> {
        let name = self.replay.name_any();
        let patch = Patch::Apply(json!({
            "apiVersion": "redrive.dev/v1alpha1",
            "kind": "DlqReplay",
            // The UID keeps a recreated replay from getting this run's progress.
            "metadata": {"name": name, "uid": self.replay.uid()},
            "status": {"progress": progress},
        }));
        let save = async move {
            let saved = self
                .api::<DlqReplay>()
                .patch_status(&name, &PatchParams::apply(MANAGER).force(), &patch)
                .await;
            saved.map(drop).map_err(|error| StoreError(error.into()))
        };
        save.boxed()
    }

    fn directives(&self) -> BoxStream<'static, Directive> {
        let Self { replay, pipeline, .. } = self;
        let has_stream = self.has_stream;
        let (seen_replay, replays) = watch::channel(Some(replay.clone()));
        let (seen_pipeline, pipelines) = watch::channel(pipeline.clone());
        // Both tasks end when the stream is dropped.
        tokio::spawn(follow(self.api(), replay.name_any(), replay.uid(), seen_replay));
        let uid = pipeline.as_ref().and_then(|pipeline| pipeline.uid());
        tokio::spawn(follow(self.api(), replay.spec.pipeline_ref.name.clone(), uid, seen_pipeline));
        let changes = stream::unfold(
            (replays, pipelines, Some(replay.clone())),
            move |(mut replays, mut pipelines, before)| async move {
                tokio::select! {
                    changed = replays.changed() => changed.ok()?,
                    changed = pipelines.changed() => changed.ok()?,
                }
                let replay = replays.borrow_and_update().clone();
                let pipeline = pipelines.borrow_and_update().clone();
                let test = before.zip(replay.as_ref()).filter(|(before, after)| requests_test(before, after));
                let next = [
                    Some(directive(replay.as_deref(), pipeline.as_deref(), has_stream)),
                    test.map(|_| Directive::TestNow),
                ];
                Some((stream::iter(next.into_iter().flatten()), (replays, pipelines, replay)))
            },
        );
        let test = has_open_test_request(replay).then_some(Directive::TestNow);
        stream::iter([self.first_directive()].into_iter().chain(test)).chain(changes.flatten()).boxed()
    }
}
