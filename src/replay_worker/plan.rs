//! Plans a replay: what it would do, found out without moving anything.

use std::sync::Arc;

use k8s_openapi::jiff::Timestamp;
use kube::ResourceExt;

use super::audit::Stream;
use crate::api::conditions::{ReplayReason, cut};
use crate::api::{
    Broker, DlqReplay, Finding, MAX_FINDING, MAX_PLAN_ITEMS, MAX_PLAN_VALUE, QueueRole, ReplayPlan,
    ReplayRun, RetryPipeline, RunName, Severity,
};
use crate::broker::replay::examine::{Examination, ExamineError, HOLD};
use crate::broker::replay::preflight::{PreflightReader, TouchedObjects};
use crate::broker::replay::{ReplaySource, lock};
use crate::broker::{AddressGuard, BrokerError, Endpoint, Management, ReadingConnection};
use crate::replay::classifier::ReplayClassifier;
use crate::replay::plan::facts::PreflightFacts;
use crate::replay::plan::preflight::{self, findings};
use crate::replay::plan::survey::Survey;
use crate::replay::plan::{self, PlannedReplay};
use crate::replay::rewrite::Wire;
use crate::replay::run::{ReplayTarget, RunFence};
use crate::replay::selection::CompiledSelection;
use crate::topology::validate::Problem;

/// What a plan is made from.
pub(crate) struct PlanRequest {
    pub(crate) replay: Arc<DlqReplay>,
    pub(crate) pipeline: Arc<RetryPipeline>,
    pub(crate) endpoint: Arc<Endpoint>,
    pub(crate) guard: AddressGuard,
    /// The audit stream, or why it can't be used. Nothing if the operator has none.
    pub(crate) audit: Option<Result<Stream, String>>,
}

/// Why there is no plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PlanFailure {
    /// The reason that the condition gets.
    pub(crate) reason: ReplayReason,
    /// What is wrong, in sentences.
    pub(crate) message: String,
    /// Whether another attempt may succeed.
    pub(crate) again: bool,
    /// Whether another address or other credentials could help.
    pub(crate) concerns_connection: bool,
}

impl PlanFailure {
    fn for_good(reason: ReplayReason, message: impl Into<String>) -> Self {
        Self { reason, message: message.into(), again: false, concerns_connection: false }
    }

    fn with_connection_source(mut self, pipeline: &RetryPipeline) -> Self {
        if self.concerns_connection {
            let own = pipeline.spec.replay_policy.as_ref().and_then(|policy| policy.secret_ref.clone());
            let broker = own.map_or_else(|| pipeline.spec.broker.clone(), Broker::SecretRef);
            self.message = format!("{} ({})", self.message, broker.connection_source());
        }
        self
    }
}

impl From<BrokerError> for PlanFailure {
    fn from(error: BrokerError) -> Self {
        Self {
            reason: ReplayReason::PreflightFailed,
            message: error.to_string(),
            again: error.is_transient() || error.is_outage(),
            concerns_connection: error.concerns_connection(),
        }
    }
}

impl From<ExamineError> for PlanFailure {
    fn from(error: ExamineError) -> Self {
        match error {
            ExamineError::Broker(error) => error.into(),
            error => Self::for_good(ReplayReason::PreflightFailed, error.to_string()),
        }
    }
}

/// Makes a plan; no other replay reads the queue meanwhile.
pub(crate) async fn make_plan(request: PlanRequest) -> Result<ReplayPlan, PlanFailure> {
    let PlanRequest { replay, pipeline, endpoint, guard, audit } = &request;
    let run = run(replay, pipeline)
        .map_err(|problems| PlanFailure::for_good(ReplayReason::InvalidSpec, problems.join("; ")))?;
    let management = Management::new(endpoint, guard.clone())?;
    let plan = read(&run, &management, endpoint, guard, pipeline.spec.vhost()).await;
    let mut plan = plan.map_err(|failure| failure.with_connection_source(pipeline))?;
    plan.findings.truncate(MAX_PLAN_ITEMS - 1);
    plan.findings.extend(check_audit(audit.as_ref(), guard).await);
    Ok(plan)
}

/// Says if the audit stream takes no records. It is no part of what an approval refers to: it may end.
async fn check_audit(audit: Option<&Result<Stream, String>>, guard: &AddressGuard) -> Option<Finding> {
    let why = match audit? {
        Ok(stream) => stream.check(guard).await.err()?,
        Err(why) => why.clone(),
    };
    let message = format!(
        "the audit stream takes no records ({why}): repair it first, or messages wait (replayPolicy.audit: \
         Required) or move without a durable record"
    );
    let check = ReplayReason::AuditStreamUnavailable.to_string();
    Some(Finding { severity: Severity::Warning, check, message: cut(&message, MAX_FINDING) })
}

/// Checks all objects that the run touches. If no finding forbids it, reads the queue and returns every message.
async fn read(
    run: &ReplayRun,
    management: &Management,
    endpoint: &Endpoint,
    guard: &AddressGuard,
    vhost: &str,
) -> Result<ReplayPlan, PlanFailure> {
    let connection = ReadingConnection::open(endpoint, guard, vhost, "redrive plan of a replay").await?;
    // The lock excludes other replays until this connection closes.
    lock::acquire(&connection, endpoint, vhost, &run.origin).await?;
    let reader = PreflightReader { management, connection: &connection, endpoint, vhost };
    let facts = facts(run, reader).await?;
    let routing_keys = check_routing_keys(run, reader).await?;
    let summary = if dangers(run, &facts).is_some() {
        None
    } else {
        let hold = facts.takes_timeout().then_some(HOLD);
        let (queue, most) = (&run.origin, run.limits.scan);
        let examination = Examination { connection: &connection, endpoint, vhost, queue, most, hold };
        let mut survey = survey(run, &facts)?;
        examination.run(|message| survey.observe(message)).await?;
        Some(survey.summary())
    };
    lock::unlock(&connection, &run.origin).await;
    let request = plan::PlanInput {
        spec: &run.immutable,
        pace: &run.pace,
        guard: &run.guard,
        asked: run.asked,
        limit: run.limits.messages,
        scan: run.limits.scan,
    };
    let mut plan = ReplayPlan::from(PlannedReplay::new(&request, &facts, summary));
    plan.settings_hash = Some(settings_hash(run));
    plan.findings.extend(routing_keys);
    Ok(plan)
}

/// Says if messages can't keep their routing key on the way to the work queue. It is no part of what an approval
/// refers to: it may end.
async fn check_routing_keys(
    run: &ReplayRun,
    reader: PreflightReader<'_>,
) -> Result<Option<Finding>, BrokerError> {
    let (Some(exchange), ReplayTarget::Queue(queue)) = (&run.return_exchange, &run.target) else {
        return Ok(None);
    };
    let Some(why) = reader.return_exchange_problem(exchange, queue).await? else { return Ok(None) };
    let message = format!(
        "messages arrive with the routing key {queue:?} instead of their own, which affects consumers that \
         use it: {why}"
    );
    let check = "RoutingKeyReplaced".to_owned();
    Ok(Some(Finding { severity: Severity::Warning, check, message: cut(&message, MAX_FINDING) }))
}

/// What tells whether a plan was made with the pace and guard of this run.
pub(crate) fn settings_hash(run: &ReplayRun) -> String {
    plan::hash::hash("", &run.pace, &run.guard, &[], &[])
}

async fn facts(run: &ReplayRun, reader: PreflightReader<'_>) -> Result<PreflightFacts, BrokerError> {
    let broker = reader.management.overview().await?.facts;
    let limit_queue = run.rewriting.replay_limit_queue.as_deref();
    reader.facts(&broker, TouchedObjects { origin: &run.origin, target: &run.target, limit_queue }).await
}

/// What forbids a run, whatever the messages are.
fn dangers(run: &ReplayRun, facts: &PreflightFacts) -> Option<String> {
    let found = findings(facts, &run.asked, &run.guard, None);
    let grave = found.iter().filter(|finding| finding.severity == preflight::PreflightSeverity::Error);
    let texts: Vec<&str> = grave.map(|finding| finding.message.as_str()).collect();
    (!texts.is_empty()).then(|| texts.join("; "))
}

/// Repeats the checks right before the first message moves, as hours may have passed since the plan.
///
/// # Errors
/// Every error of a connection.
pub(super) async fn check_again(
    run: &ReplayRun,
    planned: &[String],
    management: &Management,
    site: &ReplaySource,
) -> Result<PreflightResult, BrokerError> {
    let ReplaySource { endpoint, guard, vhost, .. } = site;
    let connection = ReadingConnection::open(endpoint, guard, vhost, "redrive start of a replay").await?;
    let reader = PreflightReader { management, connection: &connection, endpoint, vhost };
    let facts = facts(run, reader).await?;
    let routing_keys = check_routing_keys(run, reader).await?;
    if let Some(finding) = &routing_keys {
        tracing::warn!("{}", finding.message);
    }
    let routes: Vec<String> =
        facts.target.routes().iter().take(MAX_PLAN_ITEMS).map(|route| cut(route, MAX_PLAN_VALUE)).collect();
    let danger = dangers(run, &facts).or_else(|| {
        (routes != planned).then(|| {
            format!(
                "the target reaches other queues than when the plan was made ({} and not {}): make a new replay",
                routes.join(", "),
                planned.join(", ")
            )
        })
    });
    let return_exchange = run.return_exchange.clone().filter(|_| routing_keys.is_none());
    Ok(PreflightResult {
        danger,
        frame_max: facts.frame_max,
        hold: facts.hold(),
        sets_consumer_timeout: facts.takes_timeout(),
        channels: connection.consumer_channels(),
        return_exchange,
    })
}

/// The result of the checks before the start.
pub(super) struct PreflightResult {
    /// What forbids the run by now.
    pub(super) danger: Option<String>,
    /// The largest frame that the broker takes, which bounds a message's headers.
    pub(super) frame_max: u32,
    /// For how long the broker lets messages be held, where the consumer can't say so itself.
    pub(super) hold: Option<std::time::Duration>,
    pub(super) sets_consumer_timeout: bool,
    /// How many channels may hold messages.
    pub(super) channels: u16,
    /// The exchange through which messages keep their routing key, if they can.
    pub(super) return_exchange: Option<String>,
}

fn survey(run: &ReplayRun, facts: &PreflightFacts) -> Result<Survey, PlanFailure> {
    let ready = facts.origin_queue.as_ref().and_then(|queue| queue.ready).unwrap_or_default();
    let fence = RunFence { count: ready, time: clock() };
    let classifier = build_classifier(run, facts.frame_max)
        .map_err(|why| PlanFailure::for_good(ReplayReason::InvalidSpec, why))?;
    Ok(Survey::new(classifier, &run.rewriting.run, fence, &run.audit_headers))
}

/// The classifier of a run.
pub(super) fn build_classifier(run: &ReplayRun, frame_max: u32) -> Result<ReplayClassifier, String> {
    let selection =
        CompiledSelection::new(run.criteria.clone(), run.allow_body).map_err(|error| error.to_string())?;
    let wire = Wire { frame_max, max_body: None };
    let (target, rewriting) = (run.target.clone(), run.rewriting.clone());
    let classifier = ReplayClassifier::new(selection, target, rewriting, wire, Box::new(clock));
    Ok(classifier.through(run.return_exchange.clone()))
}

/// Milliseconds since 1970.
fn clock() -> u64 {
    Timestamp::now().as_millisecond().max(0).unsigned_abs()
}

/// The run that a replay and its pipeline describe, or all that is wrong with them.
pub(crate) fn run(replay: &DlqReplay, pipeline: &RetryPipeline) -> Result<ReplayRun, Vec<String>> {
    let texts = |whose: &str, problems: Vec<Problem>| -> Vec<String> {
        problems.iter().map(|problem| format!("{whose}{problem}")).collect()
    };
    let checked = pipeline.to_pipeline().map_err(|problems| texts("in the pipeline, ", problems))?;
    let policy = pipeline.spec.replay_policy.clone().unwrap_or_default();
    let (namespace, name, uid) =
        (replay.namespace().unwrap_or_default(), replay.name_any(), replay.uid().unwrap_or_default());
    let name = RunName { namespace: &namespace, name: &name, uid: &uid };
    let queues = pipeline.status.iter().flat_map(|status| &status.queues);
    let final_queues = queues.filter(|queue| !matches!(queue.role, QueueRole::Source | QueueRole::Retry));
    let listed: Vec<&str> = final_queues.map(|queue| queue.name.as_str()).collect();
    replay.spec.to_run(name, &checked, &listed, &policy).map_err(|problems| texts("", problems))
}
