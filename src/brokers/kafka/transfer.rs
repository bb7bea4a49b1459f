//! The checks right before and during a run, and its sessions.

use std::sync::{Arc, OnceLock};
use std::time::Duration;

use futures::future::BoxFuture;
use redrive_replay::engine::{TargetObservation, TargetQueueState};
use redrive_replay::exits::RunDepth;
use redrive_replay::kafka::record::{record_size, smallest_size};
use redrive_replay::message::Outgoing;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::selection::end_offsets::EndOffsets;
use redrive_replay::selection::log_scope::LogScope;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::cluster_view::ClusterView;
use super::context::OtherTopics;
use super::placement::RecordedPartitions;
use super::plan_check::KafkaPlanCheck;
use super::session::{KafkaSession, SessionSetup};
use super::target_watch::TopicWatch;
use crate::brokers::interface::{
    BrokerError, CountedQueue, ExitWatch, SessionOutput, TargetCheck, TargetReport, Transfer, TransferFacts,
    TransferSession,
};

/// A run checks its target after each batch, but consumers commit their offsets much less often.
const LAG_INTERVAL: Duration = Duration::from_millis(500);

pub(super) struct KafkaTransfer {
    cluster: Arc<ClusterView>,
    facts: TransferFacts,
    replay: String,
    from: String,
    end_offsets: Option<EndOffsets>,
    scope: Option<LogScope>,
    has_exact_plan: bool,
    first_ledger_id: Arc<OnceLock<String>>,
    /// `None` for a discard.
    target: Option<String>,
    watch: Option<TopicWatch>,
    last_lag: Mutex<Option<LagSample>>,
}

#[derive(Clone, Copy)]
struct LagSample {
    read_at: Instant,
    /// The records that the run had moved by then.
    moved: u64,
    /// `None` if ACLs hide the group. The plan has reported that the run then waits for no consumer.
    target: Option<TargetQueueState>,
}

impl KafkaTransfer {
    pub(super) async fn prepare(
        cluster: Arc<ClusterView>,
        settings: &RunSettings,
    ) -> Result<Self, BrokerError> {
        let check = KafkaPlanCheck::read(&cluster, settings, None).await?;
        let mut facts = check.to_transfer_facts(settings);
        // A ledger that was deleted since the plan must stay missing, so that the next replay asks for a start time.
        let had_ledger = settings.end_offsets.as_ref().is_some_and(|planned| planned.ledger_id.is_some());
        if facts.refusal.is_none() && !had_ledger {
            // The broker reports the user's ACLs on the ledger only once it exists.
            facts.refusal = cluster.dead_letter_topic(&settings.from).create_ledger().await?.refusal();
        }
        Ok(Self {
            cluster,
            replay: settings.rewriting.request.clone(),
            from: settings.from.clone(),
            end_offsets: settings.end_offsets.clone(),
            scope: settings.log_scope(),
            has_exact_plan: settings.has_exact_plan,
            first_ledger_id: Arc::default(),
            target: settings.target.only_queue(&facts.routes),
            watch: check.watch,
            last_lag: Mutex::default(),
            facts,
        })
    }

    async fn sample_lag(&self, session: &dyn TransferSession, moved: u64) -> Result<LagSample, BrokerError> {
        let mut last = self.last_lag.lock().await;
        if let Some(recent) = last.filter(|last| last.read_at.elapsed() < LAG_INTERVAL) {
            return Ok(recent);
        }
        let mut target = None;
        if let Some(name) = &self.target {
            target = match session.count_queue(name).await? {
                CountedQueue::Unknown => None,
                counted => Some(counted.into_target_state(name)),
            };
        }
        Ok(*last.insert(LagSample { read_at: Instant::now(), moved, target }))
    }
}

impl TargetCheck for KafkaTransfer {
    fn check_target<'a>(
        &'a self,
        session: &'a dyn TransferSession,
        run: RunDepth,
    ) -> BoxFuture<'a, Result<TargetReport, BrokerError>> {
        Box::pin(async move {
            let Some(watch) = &self.watch else { return Ok(TargetReport::default()) };
            let LagSample { mut target, moved, .. } = self.sample_lag(session, run.moved).await?;
            if let Some(target) = &mut target {
                target.ready = target.ready.saturating_add(run.moved.saturating_sub(moved));
            }
            let permit = watch.current_permit().await?;
            Ok(TargetReport { target, observation: Some(TargetObservation::new(permit)) })
        })
    }
}

impl Transfer for KafkaTransfer {
    fn facts(&self) -> &TransferFacts {
        &self.facts
    }

    fn exits(&self) -> Option<&dyn ExitWatch> {
        Some(self.watch.as_ref()?)
    }

    fn can_publish(&self, message: &Outgoing) -> bool {
        let limit = self.watch.as_ref().and_then(|watch| watch.max_record_size(&message.routing_key));
        limit.is_none_or(|limit| {
            record_size(&message.properties, message.body.len()) as u64 <= limit
                || smallest_size(&message.properties, &message.body) as u64 <= limit
        })
    }

    fn connect(&self, output: SessionOutput) -> BoxFuture<'_, Result<Arc<dyn TransferSession>, BrokerError>> {
        let setup = SessionSetup {
            replay: self.replay.clone(),
            topic: self.cluster.dead_letter_topic(&self.from),
            context: Arc::new(OtherTopics(self.cluster.clone())),
            placement: Arc::new(RecordedPartitions::new(self.cluster.client.clone())),
            end_offsets: self.end_offsets.clone(),
            scope: self.scope.clone(),
            has_exact_plan: self.has_exact_plan,
            first_ledger_id: self.first_ledger_id.clone(),
        };
        Box::pin(KafkaSession::connect(setup, output))
    }
}
