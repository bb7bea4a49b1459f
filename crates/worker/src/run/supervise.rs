//! Turns the directives of a store into the controls of the run.

use std::sync::{Arc, OnceLock};

use futures::StreamExt;
use futures::stream::BoxStream;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayControls;
use redrive_resources::conditions::ReplayReason;
use tokio::sync::{Notify, watch};
use tokio_util::sync::CancellationToken;

use crate::store::{Directive, RequestedEnd};

/// The current controls of a worker.
pub(super) struct ReplaySupervision {
    pub(super) controls: watch::Sender<ReplayControls>,
    pub(super) test_requests: Arc<Notify>,
    /// Cancelled once the run is to end permanently.
    pub(super) ended: CancellationToken,
    requested_end: OnceLock<RequestedEnd>,
}

impl ReplaySupervision {
    pub(super) fn new(run: &RunSettings, first: Option<Directive>) -> Self {
        let planned = run.initial_controls();
        let controls = watch::Sender::new(planned.clone());
        let supervision = Self {
            controls,
            test_requests: Default::default(),
            ended: Default::default(),
            requested_end: Default::default(),
        };
        supervision.apply(first.unwrap_or(Directive::Go(planned)));
        supervision
    }

    /// Applies directives until it is dropped.
    pub(super) async fn follow<T>(&self, mut directives: BoxStream<'_, Directive>) -> T {
        while let Some(Some(directive)) = self.ended.run_until_cancelled(directives.next()).await {
            self.apply(directive);
        }
        std::future::pending().await
    }

    fn apply(&self, directive: Directive) {
        match directive {
            Directive::Go(next) => {
                if *self.controls.borrow() != next {
                    tracing::info!(?next, "the controls have changed");
                    self.controls.send_replace(next);
                }
            }
            Directive::TestNow => self.test_requests.notify_one(),
            Directive::End(end) => {
                tracing::info!(why = end.why, "the run has to end");
                self.requested_end.get_or_init(|| end);
                self.controls.send_modify(|controls| controls.cancel = true);
                self.ended.cancel();
            }
        }
    }

    /// Every requested end except a cancellation withdraws the permission to read the queue.
    pub(super) fn permits_reads(&self) -> bool {
        self.requested_end.get().is_none_or(|end| end.reason == ReplayReason::Cancelled)
    }

    /// The request to end the run, if there is one.
    pub(super) fn requested_end(&self) -> Option<RequestedEnd> {
        self.requested_end.get().cloned()
    }
}
