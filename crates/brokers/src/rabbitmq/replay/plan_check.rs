//! Checks the queues and exchanges that a run touches, for its plan and again before its start.

use futures::future::BoxFuture;
use redrive_replay::exits::TargetExits;
use redrive_replay::exits::{OutgoingMessages, RunDepth, TargetExit};
use redrive_replay::plan::counts::SelectionCounts;
use redrive_replay::plan::exit_findings::exit_findings;
use redrive_replay::plan::facts::PreflightFacts;
use redrive_replay::plan::failure_route::FailureDestination;
use redrive_replay::plan::full_queue::{FullQueueRisk, full_queue_risk};
use redrive_replay::plan::preflight::object_findings;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::ReplayTarget;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::observed::BrokerFacts;
use redrive_topology::read_safety::{ReadFacts, ReadRefusal, read_refusals};

use super::preflight::{PreflightReader, TouchedObjects};
use super::target_watch::TargetWatch;
use crate::interface::{BrokerError, ExitWatch, PlanCheck, PlanFacts, PlanFindings, ScanError};
use crate::rabbitmq::outages;

pub(super) struct ObjectCheck<'a> {
    reader: PreflightReader<'a>,
    broker: &'a BrokerFacts,
    settings: &'a RunSettings,
    pub(super) objects: PreflightFacts,
    read_facts: &'a ReadFacts,
    refusals: Vec<ReadRefusal>,
    /// Why the replay exchange does not work.
    pub(super) routing_key_problem: Option<String>,
    facts: PlanFacts,
}

impl<'a> ObjectCheck<'a> {
    /// A queue that does not answer is an error that can pass, and no finding.
    pub(super) async fn read(
        reader: PreflightReader<'a>,
        broker: &'a BrokerFacts,
        read_facts: &'a ReadFacts,
        settings: &'a RunSettings,
        assumes_exchange: bool,
    ) -> Result<Self, ScanError> {
        let limit_queue = settings.rewriting.replay_limit_queue.as_deref();
        let target = settings.guarded_target();
        let touched = TouchedObjects { from: &settings.from, target: &target, limit_queue };
        let mut objects = reader.facts(broker, touched).await?;
        objects.from_queue.iter_mut().for_each(|queue| queue.correct_unknown_type(read_facts));
        if let Some(queue) = objects.unavailable_queue() {
            return Err(outages::unavailable(queue, &reader.management.outages(reader.vhost).await));
        }
        let routing_key_problem = match (&settings.replay_exchange, &settings.target) {
            (Some(exchange), ReplayTarget::Queue(queue)) if !assumes_exchange => reader
                .replay_exchange_problem(exchange, queue)
                .await?
                .map(|why| describe_lost_keys(queue, &why)),
            _ => None,
        };
        let facts = PlanFacts {
            ready: objects.from_queue.as_ref().and_then(|queue| queue.ready),
            routes: objects.target.routes(),
            is_refused: false,
            subject: None,
            replay_exchange: settings.replay_exchange.clone().filter(|_| routing_key_problem.is_none()),
        };
        let refusals = read_refusals(read_facts, settings.reader);
        let mut check =
            Self { reader, broker, settings, objects, read_facts, refusals, routing_key_problem, facts };
        check.facts.is_refused = check.refusal().is_some();
        Ok(check)
    }

    /// Why the settings of a queue or an exchange forbid the run.
    pub(super) fn refusal(&self) -> Option<String> {
        let found = self.object_findings(Vec::new()).into_iter();
        let errors = found.filter(Finding::is_error);
        errors.map(|finding| finding.message).reduce(|all, next| format!("{all}; {next}"))
    }

    pub(super) fn full_queue_risk(&self, has_route_back: bool) -> Option<FullQueueRisk> {
        let edits_messages = self.settings.edits_messages();
        full_queue_risk(
            self.read_facts,
            &self.objects.target,
            has_route_back,
            edits_messages,
            self.settings.names,
        )
    }

    fn object_findings(&self, exits: Vec<Finding>) -> Vec<Finding> {
        let RunSettings { asked, guard, names, .. } = self.settings;
        object_findings(&self.objects, &self.refusals, exits, *asked, guard, *names)
    }

    /// Reads the exits of the target. `None` for a discard.
    pub(super) async fn watch_target(
        &self,
        messages: OutgoingMessages,
    ) -> Result<Option<TargetWatch>, BrokerError> {
        let Some(query) = self.settings.exit_query() else { return Ok(None) };
        let watch =
            TargetWatch::open(self.reader.management, self.reader.vhost, self.broker, query, messages);
        Box::pin(watch).await.map(Some)
    }

    /// The exits that the plan reports, and their findings.
    async fn check_exits(
        &self,
        messages: &OutgoingMessages,
    ) -> Result<(Vec<TargetExit>, Vec<Finding>), BrokerError> {
        let Some(watch) = self.watch_target(messages.clone()).await? else { return Ok(Default::default()) };
        let mut listed = watch.current();
        if let Some(why) = listed.outages.hold {
            return Err(BrokerError::NodeDown { action: "replay now".to_owned(), reason: why });
        }
        let depths = self.reader.depths(listed.counted_queues()).await?;
        let mut findings = exit_findings(&listed, &watch.permit(&depths, RunDepth::default()));
        let is_reported = |code| match code {
            // Even if no message can move, the start would take an unreported missing route for a change.
            FindingCode::NoDeadLetterExchange => true,
            _ => !messages.is_empty() || messages.has_over_limit,
        };
        findings.retain(|finding| is_reported(finding.code));
        listed.exits.retain(|exit| is_reported(exit.code));
        Ok((listed.exits, findings))
    }
}

impl PlanCheck for ObjectCheck<'_> {
    fn facts(&self) -> &PlanFacts {
        &self.facts
    }

    fn findings<'a>(
        &'a self,
        selected: Option<&'a SelectionCounts>,
        outgoing: &'a OutgoingMessages,
    ) -> BoxFuture<'a, Result<PlanFindings, BrokerError>> {
        Box::pin(async move {
            let selected = selected.filter(|selected| selected.matching > 0);
            let (exits, mut findings) = if selected.is_some() || !outgoing.is_empty() {
                self.check_exits(outgoing).await?
            } else {
                Default::default()
            };
            let has_route_back = findings.iter().any(|finding| finding.code == FindingCode::OriginFills);
            if let Some(selected) = selected
                && let Some(risk) = self.full_queue_risk(has_route_back)
            {
                let skips_messages = selected.left.values().any(|count| *count > 0)
                    || Some(selected.matching) < self.facts.ready
                    || self.settings.is_adaptive;
                findings.extend(risk.to_finding(skips_messages, &self.settings.accepted_losses));
            }
            if let Some(problem) = self.routing_key_problem.as_ref().filter(|_| !outgoing.is_empty())
                && needs_routing_keys(self.settings, self.reader).await?
            {
                let message = format!("a message that fails again would be dropped, because {problem}");
                findings.push(Finding::error(FindingCode::FailuresDropped, message));
            }
            let exits = TargetExits { exits, ..TargetExits::default() };
            Ok(PlanFindings {
                hashed: self.object_findings(findings),
                may_lose_messages: exits.may_lose_messages(),
                exits: Some(exits.exits),

                routing_key_problem: self.routing_key_problem.clone(),
            })
        })
    }
}

/// Whether a message that bypasses the replay exchange would be lost if it fails again. Its routing key would be the
/// name of the work queue, which an application's dead-letter exchange may not route.
pub(super) async fn needs_routing_keys(
    settings: &RunSettings,
    reader: PreflightReader<'_>,
) -> Result<bool, BrokerError> {
    let work_queue = &settings.rewriting.work_queue;
    let goes_to_work_queue = matches!(&settings.target, ReplayTarget::Queue(queue) if queue == work_queue);
    let Some(dlq) = settings.external_dlq.as_ref().filter(|_| goes_to_work_queue) else { return Ok(false) };
    Ok(reader.failure_route(work_queue, dlq).await?.destination(work_queue) == FailureDestination::Dropped)
}

fn describe_lost_keys(queue: &str, why: &str) -> String {
    format!(
        "messages arrive with the routing key {queue:?} instead of their own, which affects consumers that use it: {why}"
    )
}
