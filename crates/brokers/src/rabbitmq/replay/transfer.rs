//! The checks right before a run, and the sessions that follow them.

use std::sync::Arc;

use futures::future::BoxFuture;
use redrive_dead_letter::message::Outgoing;
use redrive_replay::engine::TargetObservation;
use redrive_replay::exits::{OutgoingMessages, RunDepth};
use redrive_replay::plan::facts::QueueKind;
use redrive_replay::plan::full_queue::is_safe_from_head;
use redrive_replay::plan::settings::RunSettings;
use redrive_topology::finding_code::FindingCode;

use super::exit_check::ExitCheck;
use super::plan_check::{ObjectCheck, needs_routing_keys};
use super::replay_exchange::ReplayExchange;
use super::replayed_queue::ReplayedQueue;
use super::session::{Session, SessionSettings};
use crate::interface::{
    BrokerError, CountedQueue, ExitWatch, PlanCheck, ScanError, SessionOutput, TargetCheck, TargetReport,
    Transfer, TransferFacts, TransferSession,
};
use crate::rabbitmq::{Management, ReadingConnection, amqp, convert};

pub(crate) struct AmqpTransfer {
    facts: TransferFacts,
    sessions: SessionSettings,
    /// The queue whose depth and consumers the run checks.
    target: Option<String>,
    exits: Option<ExitCheck>,
}

impl AmqpTransfer {
    pub(in crate::rabbitmq) async fn prepare(
        from: ReplayedQueue,
        management: &Management,
        settings: &RunSettings,
    ) -> Result<Self, ScanError> {
        let ReplayedQueue { endpoint, guard, vhost, .. } = &from;
        let connection =
            ReadingConnection::for_checks(endpoint, guard, vhost, "redrive start of a replay").await?;
        let reader = from.preflight(management, &connection);
        let overview = management.overview().await?;
        let found = management.read_facts(&overview, &from, &connection, false).await?;
        let mut read_facts = found.map(|(facts, _)| facts).unwrap_or_default();
        // The statistics are too old for a queue that drops messages when it is full.
        if read_facts.max_length.or(read_facts.max_bytes).is_some()
            && let Some(counted) = amqp::declared(&connection, endpoint, vhost, &from.queue).await?
        {
            read_facts.messages = counted.ready.into();
            read_facts.has_other_consumers = counted.consumers > 0;
        }
        let check = ObjectCheck::read(reader, &overview.facts, &read_facts, settings, false).await?;
        if let Some(problem) = &check.routing_key_problem {
            tracing::warn!("{problem}");
        }
        let needs_routing_keys = needs_routing_keys(settings, reader).await?;
        // The exits that depend on a message are checked when it is read.
        let exits = check.watch_target(OutgoingMessages::default()).await?.map(ExitCheck::new);
        let has_route_back = exits.as_ref().is_some_and(|check| {
            check.watch.current().exits.iter().any(|exit| exit.code == FindingCode::OriginFills)
        });
        let facts = TransferFacts {
            subject: None,
            appends_requeued: check
                .objects
                .from_queue
                .as_ref()
                .is_none_or(|queue| queue.kind != QueueKind::Classic),
            full_queue: check.full_queue_risk(has_route_back),
            is_safe_from_head: is_safe_from_head(&read_facts, settings.edits_messages()),
            refusal: check
                .refusal()
                .or_else(|| check.routing_key_problem.clone().filter(|_| needs_routing_keys)),

            routes: check.facts().routes.clone(),
            queues: reader.with_routes(&settings.criteria.queues, &settings.from).await?,
            max_header_size: check.objects.frame_max,
            consumer_timeout: check.objects.consumer_timeout(),
            channels: connection.consumer_channels(),
            replay_exchange: match needs_routing_keys {
                true => settings.replay_exchange.clone(),
                false => check.facts().replay_exchange.clone(),
            },
        };
        let mut sessions = SessionSettings::new(from.clone(), management.clone());
        let target = settings.target.only_queue(&facts.routes);
        sessions.consumer_timeout = check.objects.takes_timeout().then_some(settings.limits.deadline);
        sessions.target = exits.as_ref().map(|check| check.watch.clone());
        sessions.appends_requeued = facts.appends_requeued;
        let can_be_bypassed = facts.replay_exchange.clone().filter(|_| !needs_routing_keys);
        sessions.replay_exchange = ReplayExchange::new(can_be_bypassed, &settings.target);
        Ok(Self { facts, sessions, target, exits })
    }
}

impl TargetCheck for AmqpTransfer {
    fn check_target<'a>(
        &'a self,
        session: &'a dyn TransferSession,
        run: RunDepth,
    ) -> BoxFuture<'a, Result<TargetReport, BrokerError>> {
        Box::pin(async move {
            let mut report = TargetReport::default();
            let mut max_unfinished = None;
            if let Some(name) = &self.target {
                let counted = session.count_queue(name).await?;
                if let (CountedQueue::Counted(depth), Some(exits)) = (&counted, &self.exits) {
                    max_unfinished = exits.watch.max_unfinished(name, *depth);
                }
                report.target = Some(counted.into_target_state(name));
            }
            if let Some(exits) = &self.exits {
                report.observation =
                    Some(TargetObservation { max_unfinished, ..exits.observe(session, run).await? });
            }
            Ok(report)
        })
    }
}

impl Transfer for AmqpTransfer {
    fn facts(&self) -> &TransferFacts {
        &self.facts
    }

    fn exits(&self) -> Option<&dyn ExitWatch> {
        Some(&self.exits.as_ref()?.watch)
    }

    fn can_publish(&self, message: &Outgoing) -> bool {
        self.sessions.size_limit.takes(message.body.len())
            && convert::is_short(&message.exchange)
            && convert::is_short(&message.routing_key)
            && convert::fits_short_strings(&message.properties)
    }

    fn connect(&self, output: SessionOutput) -> BoxFuture<'_, Result<Arc<dyn TransferSession>, BrokerError>> {
        Box::pin(async move {
            Ok(Arc::new(Session::open(self.sessions.clone(), output).await?) as Arc<dyn TransferSession>)
        })
    }
}
