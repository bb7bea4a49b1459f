//! The checks right before and during a run, and its sessions.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use futures::future::{BoxFuture, ready};
use redrive_dead_letter::message::Outgoing;
use redrive_replay::engine::{TargetObservation, TargetQueueState};
use redrive_replay::exits::RunDepth;
use redrive_replay::plan::settings::RunSettings;

use super::client::SqsClient;
use super::kept_read::KeptRead;
use super::leases::MAX_HOLD;
use super::plan_check::SqsPlanCheck;
use super::queue::add_sources;
use super::session::{SessionSetup, SqsSession};
use crate::interface::{
    BrokerError, ExitWatch, ScanError, SessionOutput, TargetCheck, TargetReport, Transfer, TransferFacts,
    TransferSession,
};

pub(super) struct SqsTransfer {
    setup: SessionSetup,
    facts: TransferFacts,
    /// The messages that the run had moved when the target was last counted.
    moved_at_count: AtomicU64,
}

impl SqsTransfer {
    pub(super) async fn prepare(
        client: SqsClient,
        settings: &RunSettings,
        kept: KeptRead,
    ) -> Result<Self, ScanError> {
        let check = SqsPlanCheck::read(&client, settings).await?;
        let queues = add_sources(&client, &settings.from, &settings.criteria.queues).await?;
        let facts =
            TransferFacts { queues, consumer_timeout: Some(MAX_HOLD), ..check.to_transfer_facts(settings) };
        let watch = check.watch.map(Arc::new);
        let moved = kept.prepare_run(&settings.pace).await;
        let setup = SessionSetup { client, queue: settings.from.clone(), watch, moved, kept };
        Ok(Self { setup, facts, moved_at_count: AtomicU64::default() })
    }
}

impl TargetCheck for SqsTransfer {
    fn check_target<'a>(
        &'a self,
        _: &'a dyn TransferSession,
        run: RunDepth,
    ) -> BoxFuture<'a, Result<TargetReport, BrokerError>> {
        Box::pin(async move {
            let Some(watch) = &self.setup.watch else { return Ok(TargetReport::default()) };
            if watch.is_outdated() {
                self.moved_at_count.store(run.moved, Ordering::Relaxed);
            }
            let permit = watch.current_permit().await?;
            let uncounted = run.moved.saturating_sub(self.moved_at_count.load(Ordering::Relaxed));
            let counts = watch.target().and_then(|target| target.queue()?.counts);
            // SQS does not count consumers, and no replay waits for one.
            let target = counts.map(|counts| TargetQueueState {
                ready: counts.visible.saturating_add(uncounted),
                consumers: 1,
            });
            Ok(TargetReport { target, observation: Some(TargetObservation::new(permit)) })
        })
    }
}

impl Transfer for SqsTransfer {
    fn facts(&self) -> &TransferFacts {
        &self.facts
    }

    fn exits(&self) -> Option<&dyn ExitWatch> {
        Some(self.setup.watch.as_deref()?)
    }

    fn failure_time(&self) -> Option<Duration> {
        self.setup.watch.as_ref()?.failure_time()
    }

    fn can_publish(&self, message: &Outgoing) -> bool {
        self.setup.watch.as_ref().is_some_and(|watch| watch.can_publish(message))
    }

    fn connect(&self, output: SessionOutput) -> BoxFuture<'_, Result<Arc<dyn TransferSession>, BrokerError>> {
        let session: Arc<dyn TransferSession> = Arc::new(SqsSession::new(self.setup.clone(), output));
        Box::pin(ready(Ok(session)))
    }
}
