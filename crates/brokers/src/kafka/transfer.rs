//! The checks right before and during a run, and its sessions.

use super::ledger::LedgerMove;
use redrive_dead_letter::kept::KeptFor;
use std::sync::{Arc, OnceLock};

use futures::future::BoxFuture;
use redrive_dead_letter::kafka::record::{record_size, smallest_size};
use redrive_dead_letter::message::Outgoing;
use redrive_replay::engine::{TargetObservation, TargetQueueState};
use redrive_replay::exits::{RunDepth, TargetPermit, TargetUse};
use redrive_replay::kafka::topic::TargetRequest;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::results::progress::QueuePosition;
use redrive_replay::selection::end_offsets::EndOffsets;
use redrive_replay::selection::log_scope::LogScope;
use tokio::sync::Mutex;
use tokio::time::Instant;

use super::cluster_view::ClusterView;
use super::context::OtherTopics;
use super::placement::RecordedPartitions;
use super::plan_check::KafkaPlanCheck;
use super::returns::ReturnReader;
use super::session::{KafkaSession, SessionSetup};
use super::target_consumers::{READ_INTERVAL, RiskReport, TargetConsumers};
use super::target_watch::TopicWatch;
use crate::interface::{
    BrokerError, ExitWatch, SessionOutput, TargetCheck, TargetReport, Transfer, TransferFacts,
    TransferSession,
};

pub(super) struct KafkaTransfer {
    cluster: Arc<ClusterView>,
    facts: TransferFacts,
    replay: String,
    kept_for: KeptFor,
    from: String,
    end_offsets: Option<EndOffsets>,
    scope: Option<LogScope>,
    has_exact_plan: bool,
    first_ledger_id: Arc<OnceLock<String>>,
    /// `None` for a discard.
    consumers: Option<Arc<TargetConsumers>>,
    watch: Option<Arc<TopicWatch>>,
    last_lag: Mutex<Option<LagSample>>,
}

#[derive(Clone, Copy)]
struct LagSample {
    read_at: Instant,
    /// Of the watch. It changes with the groups in which the records have failed.
    revision: u64,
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
        let had_ledger =
            settings.planned.end_offsets.as_ref().is_some_and(|planned| planned.ledger_id.is_some());
        if facts.refusal.is_none() && !had_ledger {
            // The broker reports the user's ACLs on the ledger only once it exists.
            facts.refusal = cluster.dead_letter_topic(&settings.from).create_ledger().await?.refusal();
        }
        let watch = check.watch.map(Arc::new);
        let target = settings.target.only_queue(&facts.routes).zip(watch.clone());
        let mut kept_for = settings.kept_for.clone();
        kept_for.requested_by.get_or_insert_with(|| cluster.client.endpoint().user().to_string());
        Ok(Self {
            kept_for,
            consumers: target.map(|(topic, watch)| follow_target(&cluster, settings, topic, watch)),
            cluster,
            replay: settings.rewriting.request.clone(),
            from: settings.from.clone(),
            end_offsets: settings.planned.end_offsets.clone(),
            scope: settings.log_scope(),
            has_exact_plan: settings.planned.is_exact,
            first_ledger_id: Arc::default(),
            watch,
            last_lag: Mutex::default(),
            facts,
        })
    }

    async fn sample_lag(&self, moved: u64, revision: u64) -> Result<LagSample, BrokerError> {
        let mut last = self.last_lag.lock().await;
        if let Some(recent) =
            last.filter(|last| last.read_at.elapsed() < READ_INTERVAL && last.revision == revision)
        {
            return Ok(recent);
        }
        let mut target = None;
        if let Some(consumers) = &self.consumers {
            target = match consumers.read_group().await {
                Err(BrokerError::NotFound { .. }) => Some(TargetQueueState::MISSING),
                // The members of a share group are not counted, and no replay waits for them.
                group => group?.map(|group| TargetQueueState {
                    ready: group.position.lag,
                    consumers: group.members.unwrap_or(1),
                }),
            };
        }
        Ok(*last.insert(LagSample { read_at: Instant::now(), revision, moved, target }))
    }
}

fn follow_target(
    cluster: &ClusterView,
    settings: &RunSettings,
    topic: String,
    watch: Arc<TopicWatch>,
) -> Arc<TargetConsumers> {
    let client = cluster.client.clone();
    let replay = &settings.rewriting.request;
    let is_consumed = watch.query.target_use == TargetUse::Consumption && !cluster.has_dead_letters(&topic);
    let report_risk: RiskReport = Box::new(move |cause| watch.add_unverified(cause));
    let consumers = TargetConsumers::new(
        client.clone(),
        cluster.groups.clone(),
        topic,
        TargetRequest::new(settings, cluster.options.consumer_group.clone()),
        ReturnReader::new(client, settings.from.clone(), replay.clone()),
        is_consumed.then_some(report_risk),
    );
    cluster.targets.insert(replay, consumers)
}

impl TargetCheck for KafkaTransfer {
    fn check_target<'a>(
        &'a self,
        _: &'a dyn TransferSession,
        run: RunDepth,
    ) -> BoxFuture<'a, Result<TargetReport, BrokerError>> {
        Box::pin(async move {
            let Some(watch) = &self.watch else { return Ok(TargetReport::default()) };
            let LagSample { mut target, moved, .. } = self.sample_lag(run.moved, watch.revision()).await?;
            if let Some(target) = &mut target {
                target.ready = target.ready.saturating_add(run.moved.saturating_sub(moved));
            }
            let wait = self.consumers.as_ref().and_then(|consumers| consumers.describe_wait());
            let permit = match (watch.current_permit().await?, wait) {
                (TargetPermit::Allows(_), Some(why)) => TargetPermit::Wait(why),
                (permit, _) => permit,
            };
            Ok(TargetReport { target, observation: Some(TargetObservation::new(permit)) })
        })
    }
}

impl Transfer for KafkaTransfer {
    fn facts(&self) -> &TransferFacts {
        &self.facts
    }

    fn exits(&self) -> Option<&dyn ExitWatch> {
        Some(self.watch.as_deref()?)
    }

    fn resume(&self) {
        if let Some(consumers) = &self.consumers {
            consumers.resume();
        }
    }

    fn read_position<'a>(
        &'a self,
        queue: &'a str,
    ) -> Option<BoxFuture<'a, Result<QueuePosition, BrokerError>>> {
        Some(Box::pin(self.consumers.as_ref()?.read_position(queue)))
    }

    fn can_publish(&self, message: &Outgoing) -> bool {
        let limit = self.watch.as_ref().and_then(|watch| watch.max_record_size(&message.routing_key));
        limit.is_none_or(|limit| {
            record_size(&message.origin, &message.properties, message.body.len()) as u64 <= limit
                || smallest_size(&message.origin, &message.properties, &message.body) as u64 <= limit
        })
    }

    fn connect(&self, output: SessionOutput) -> BoxFuture<'_, Result<Arc<dyn TransferSession>, BrokerError>> {
        let setup = SessionSetup {
            by: LedgerMove {
                time: jiff::Timestamp::now(),
                replay: self.replay.clone(),
                kept_for: self.kept_for.clone(),
            },
            topic: self.cluster.dead_letter_topic(&self.from),
            context: Arc::new(OtherTopics(self.cluster.clone())),
            placement: Arc::new(RecordedPartitions::new(self.cluster.client.clone())),
            targets: self.cluster.targets.clone(),
            end_offsets: self.end_offsets.clone(),
            scope: self.scope.clone(),
            has_exact_plan: self.has_exact_plan,
            first_ledger_id: self.first_ledger_id.clone(),
        };
        Box::pin(KafkaSession::connect(setup, output))
    }
}
