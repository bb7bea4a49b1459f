//! Watches the replay and its pipeline for a worker, and turns what changes into orders.

use std::sync::{Arc, OnceLock};

use kube::{Api, Client, ResourceExt};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio_util::sync::CancellationToken;

use super::follow::{WatchedObject, follow};
use super::orders::{Directive, OrderedEnd, directive};
use crate::api::{DlqReplay, RetryPipeline};
use crate::broker::replay::ReplayControls;

/// The orders for a worker, kept up to date until this is dropped.
pub(super) struct ReplaySupervision {
    pub(super) orders: watch::Receiver<ReplayControls>,
    /// Cancelled once the run is to end permanently.
    pub(super) ended: CancellationToken,
    requested_end: Arc<OnceLock<OrderedEnd>>,
    /// Aborted when dropped.
    _tasks: JoinSet<()>,
}

impl ReplaySupervision {
    /// Starts with the objects that were read. Fails if they already order the run to end.
    pub(super) fn start(
        client: &Client,
        replay: &Arc<DlqReplay>,
        pipeline: Option<&Arc<RetryPipeline>>,
        has_trail: bool,
    ) -> Result<Self, OrderedEnd> {
        let first = match directive(Some(replay), pipeline.map(Arc::as_ref), has_trail) {
            Directive::Go(orders) => orders,
            Directive::End(requested_end) => return Err(requested_end),
        };
        let namespace = replay.namespace().unwrap_or_default();
        let (seen_replay, replays) = watch::channel(Some(replay.clone()));
        let (seen_pipeline, pipelines) = watch::channel(pipeline.cloned());
        let (sender, orders) = watch::channel(first);
        let requested_end = Arc::new(OnceLock::new());
        let ended = CancellationToken::new();
        let mut tasks = JoinSet::new();
        let api: Api<DlqReplay> = Api::namespaced(client.clone(), &namespace);
        tasks.spawn(follow(api, replay.name_any(), replay.uid(), seen_replay));
        let api: Api<RetryPipeline> = Api::namespaced(client.clone(), &namespace);
        let uid = pipeline.and_then(|pipeline| pipeline.uid());
        tasks.spawn(follow(api, replay.spec.pipeline_ref.name.clone(), uid, seen_pipeline));
        let (said, token) = (requested_end.clone(), ended.clone());
        tasks.spawn(async move {
            if let Some(end) = give_orders(replays, pipelines, has_trail, &sender).await {
                let _ = said.set(end);
                sender.send_modify(|orders| orders.cancel = true);
                token.cancel();
                // Keeps the channel open: the engine still reads its last orders.
                sender.closed().await;
            }
        });
        Ok(Self { orders, ended, requested_end, _tasks: tasks })
    }

    /// Why the run was ordered to end, if it was.
    pub(super) fn requested_end(&self) -> Option<OrderedEnd> {
        self.requested_end.get().cloned()
    }
}

/// Sends orders whenever they change, until the run is to end.
async fn give_orders(
    mut replays: watch::Receiver<WatchedObject<DlqReplay>>,
    mut pipelines: watch::Receiver<WatchedObject<RetryPipeline>>,
    has_trail: bool,
    orders: &watch::Sender<ReplayControls>,
) -> Option<OrderedEnd> {
    loop {
        let (replay, pipeline) = (replays.borrow_and_update().clone(), pipelines.borrow_and_update().clone());
        match directive(replay.as_deref(), pipeline.as_deref(), has_trail) {
            Directive::Go(next) => drop(orders.send_if_modified(|orders| {
                let changed = *orders != next;
                if changed {
                    tracing::info!(?next, "the orders have changed");
                    *orders = next;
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
