//! The checks right before and during a run, and its sessions.

use std::sync::Arc;
use std::time::Duration;

use futures::future::BoxFuture;
use parking_lot::Mutex;
use redrive_dead_letter::message::Outgoing;
use redrive_replay::engine::{TargetObservation, TargetQueueState};
use redrive_replay::exits::{RunDepth, TargetPermit};
use redrive_replay::nats::target::ConsumerTarget;
use redrive_replay::plan::settings::RunSettings;
use tokio::time::Instant;

use super::client::NatsClient;
use super::plan_check::NatsPlanCheck;
use super::session::NatsSessionSetup;
use super::target_watch::{ConsumerLookup, NatsTargetReader};
use crate::interface::{
    BrokerError, ExitWatch, SessionOutput, TargetCheck, TargetReport, Transfer, TransferFacts,
    TransferSession,
};
use crate::polled_target::{PolledWatch, REFRESH_INTERVAL};

pub(super) struct NatsTransfer {
    setup: NatsSessionSetup,
    facts: TransferFacts,
    /// `None` for a discard and an undo.
    watch: Option<PolledWatch<NatsTargetReader>>,
    /// False if the consumer was unknown at the start, so that `setup` may lack its replay subject.
    has_target: bool,
    /// A client is invisible between two pulls.
    client_seen_at: Mutex<Option<Instant>>,
}

impl NatsTransfer {
    pub(super) async fn prepare(client: NatsClient, settings: &RunSettings) -> Result<Self, BrokerError> {
        let check = NatsPlanCheck::read(&client, settings, None).await?;
        let target = check.watch.as_ref().and_then(|watch| watch.reader.first());
        let replay_subject = target.and_then(|target| target.context.replay_subject.clone());
        Ok(Self {
            setup: NatsSessionSetup::new(&client, settings, replay_subject)?,
            facts: check.to_transfer_facts(settings),
            has_target: target.is_some(),
            watch: check.watch,
            client_seen_at: Mutex::default(),
        })
    }

    fn to_target_state(&self, target: &ConsumerTarget, earlier: Option<&ConsumerTarget>) -> TargetQueueState {
        let mut seen_at = self.client_seen_at.lock();
        if target.has_client(earlier.unwrap_or(target)) {
            *seen_at = Some(Instant::now());
        }
        let has_client = seen_at.is_some_and(|time| time.elapsed() < REFRESH_INTERVAL + target.busy_time());
        TargetQueueState { ready: target.consumer.num_pending, consumers: has_client.into() }
    }
}

fn observe_consumer(watch: &PolledWatch<NatsTargetReader>, target: &ConsumerTarget) -> TargetObservation {
    let permit = match (watch.current().to_permit(), target.describe_pause()) {
        (TargetPermit::Allows(_), None) => target.room_permit(&watch.query, &watch.reader.subjects()),
        (TargetPermit::Allows(_), Some(why)) => TargetPermit::Unsafe(why),
        (refusal, _) => refusal,
    };
    let uncollected = target.context.blocked_advisories + target.context.uncollected.as_ref().unwrap_or(&0);
    TargetObservation { uncollected: Some(uncollected), ..TargetObservation::new(permit) }
}

impl TargetCheck for NatsTransfer {
    fn check_target<'a>(
        &'a self,
        _: &'a dyn TransferSession,
        run: RunDepth,
    ) -> BoxFuture<'a, Result<TargetReport, BrokerError>> {
        Box::pin(async move {
            let Some(watch) = &self.watch else { return Ok(TargetReport::default()) };
            let earlier = watch.target().and_then(ConsumerLookup::found);
            // The room of a stream must be counted after the moves of `run`.
            watch.refresh().await?;
            let Some(target) = watch.target().and_then(ConsumerLookup::found).filter(|_| self.has_target)
            else {
                let permit = match self.has_target {
                    true => watch.current().to_permit(),
                    false => TargetPermit::End(self.facts.refusal.clone().unwrap_or_default()),
                };
                return Ok(TargetReport { target: None, observation: Some(TargetObservation::new(permit)) });
            };
            let overflow = target.describe_overflow(&watch.reader.subjects());
            if let Some(cause) = overflow.filter(|_| run.moved > 0) {
                watch.add_unverified(cause);
            }
            let state = self.to_target_state(&target, earlier.as_deref());
            let observation = observe_consumer(watch, &target);
            Ok(TargetReport { target: Some(state), observation: Some(observation) })
        })
    }
}

impl Transfer for NatsTransfer {
    fn facts(&self) -> &TransferFacts {
        &self.facts
    }

    fn exits(&self) -> Option<&dyn ExitWatch> {
        Some(self.watch.as_ref()?)
    }

    fn failure_time(&self) -> Option<Duration> {
        self.watch.as_ref()?.target()?.found()?.failure_time()
    }

    fn can_publish(&self, message: &Outgoing) -> bool {
        self.watch.as_ref().is_none_or(|watch| watch.reader.admit(message).is_some())
    }

    fn connect(&self, output: SessionOutput) -> BoxFuture<'_, Result<Arc<dyn TransferSession>, BrokerError>> {
        Box::pin(async move { Ok(self.setup.connect(output)) })
    }
}
