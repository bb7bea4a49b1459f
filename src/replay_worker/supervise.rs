//! Watches the replay and its pipeline for a worker, and turns what changes into controls.

use std::sync::{Arc, OnceLock};

use kube::{Api, Client, ResourceExt};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::controls::{Directive, RequestedEnd, directive};
use super::follow::{WatchedObject, follow};
use crate::api::{DlqReplay, RetryPipeline};
use crate::broker::replay::ReplayControls;

/// The controls for a worker, kept up to date until this is dropped.
pub(super) struct ReplaySupervision {
    pub(super) controls: watch::Receiver<ReplayControls>,
    /// Cancelled once the run is to end permanently.
    pub(super) ended: CancellationToken,
    requested_end: Arc<OnceLock<RequestedEnd>>,
    /// Aborted when dropped.
    _tasks: JoinSet<()>,
}

impl ReplaySupervision {
    /// Starts with the objects that were read. Fails if they already require the run to end.
    pub(super) fn start(
        client: &Client,
        replay: &Arc<DlqReplay>,
        pipeline: Option<&Arc<RetryPipeline>>,
        has_stream: bool,
    ) -> Result<Self, RequestedEnd> {
        let first = match directive(Some(replay), pipeline.map(Arc::as_ref), has_stream) {
            Directive::Go(controls) => controls,
            Directive::End(requested_end) => return Err(requested_end),
        };
        let namespace = replay.namespace().unwrap_or_default();
        let (seen_replay, replays) = watch::channel(Some(replay.clone()));
        let (seen_pipeline, pipelines) = watch::channel(pipeline.cloned());
        let (sender, controls) = watch::channel(first);
        let requested_end = Arc::new(OnceLock::new());
        let ended = CancellationToken::new();
        let mut tasks = JoinSet::new();
        let api: Api<DlqReplay> = Api::namespaced(client.clone(), &namespace);
        tasks.spawn(follow(api, replay.name_any(), replay.uid(), seen_replay));
        let api: Api<RetryPipeline> = Api::namespaced(client.clone(), &namespace);
        let uid = pipeline.and_then(|pipeline| pipeline.uid());
        tasks.spawn(follow(api, replay.spec.pipeline_ref.name.clone(), uid, seen_pipeline));
        let (slot, token) = (requested_end.clone(), ended.clone());
        tasks.spawn(async move {
            if let Some(end) = update_controls(replays, pipelines, has_stream, &sender).await {
                let _ = slot.set(end);
                sender.send_modify(|controls| controls.cancel = true);
                token.cancel();
                // Keeps the channel open: the engine still reads its last controls.
                sender.closed().await;
            }
        });
        Ok(Self { controls, ended, requested_end, _tasks: tasks })
    }

    /// Why the run has to end, if it has.
    pub(super) fn requested_end(&self) -> Option<RequestedEnd> {
        self.requested_end.get().cloned()
    }
}

/// Sends controls whenever they change, until the run is to end.
async fn update_controls(
    mut replays: watch::Receiver<WatchedObject<DlqReplay>>,
    mut pipelines: watch::Receiver<WatchedObject<RetryPipeline>>,
    has_stream: bool,
    controls: &watch::Sender<ReplayControls>,
) -> Option<RequestedEnd> {
    loop {
        let (replay, pipeline) = (replays.borrow_and_update().clone(), pipelines.borrow_and_update().clone());
        match directive(replay.as_deref(), pipeline.as_deref(), has_stream) {
            Directive::Go(next) => drop(controls.send_if_modified(|controls| {
                let changed = *controls != next;
                if changed {
                    tracing::info!(?next, "the controls have changed");
                    *controls = next;
                }
                changed
            })),
            Directive::End(requested_end) => return Some(requested_end),
        }
        let changed = tokio::select! {
            changed = replays.changed() => changed,
            changed = pipelines.changed() => changed,
        };
        if changed.is_err() {
            return None;
        }
    }
}
