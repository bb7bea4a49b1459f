//! Plans a replay: determines what it would do, without moving anything.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use tokio_util::sync::CancellationToken;

use super::exits::{check_exits, watch_target};
use crate::api::conditions::cut;
use crate::api::{
    AcceptedLoss, Finding, MAX_FINDING, MAX_PLAN_ITEMS, MAX_PLAN_VALUE, ReplayPlan, ReplayRun, Severity, Time,
};
use crate::brokers::interface::{BrokerError, ScanError};
use crate::brokers::rabbitmq::replay::preflight::{PreflightReader, TouchedObjects};
use crate::brokers::rabbitmq::replay::scanner::{CoveredScan, LockPolicy, MessageVisitor, Scanner};
use crate::brokers::rabbitmq::replay::{ReplayedQueue, TargetWatch};
use crate::brokers::rabbitmq::{Management, ReadingConnection};
use crate::replay::classifier::ReplayClassifier;
use crate::replay::coverage::{CoverageGap, ReadCoverage};
use crate::replay::exits::{ORIGINALS_CHECK, OutgoingMessages, TargetExit};
use crate::replay::message::Message;
use crate::replay::pipeline_queues::PipelineQueues;
use crate::replay::plan;
use crate::replay::plan::counts::SelectionCounter;
use crate::replay::plan::facts::PreflightFacts;
use crate::replay::plan::failure_route::{FailureDestination, FailureRoute};
use crate::replay::plan::messages::PlannedMessages;
use crate::replay::plan::preflight::{COLLIDING_IDS_CHECK, NO_CONSUMER_CHECK, findings_with};
use crate::replay::plan::{PlannedReplay, preflight};
use crate::replay::rewrite::Wire;
use crate::replay::run::{ReplayTarget, RunFence, to_epoch_millis};
use crate::replay::selection::{CompiledSelection, ExpressionError};
use crate::topology::observed::BrokerFacts;
use crate::topology::read_safety::{ReadFacts, ReadRefusal, ReaderOptions, read_refusals};

/// The room for findings that are added to those of the preflight checks.
const LATER_FINDINGS: usize = 6;

/// The finding for messages that the plan's read has missed. The plan's hash leaves it out, because the cause can be
/// temporary.
pub(crate) const INCOMPLETE_READ_CHECK: &str = "ReadIncomplete";

const ORIGINALS_KEPT_CHECK: &str = "OriginalsKept";

/// A plan, with its fingerprints if it is exact.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct NewPlan {
    pub(crate) shown: ReplayPlan,
    pub(crate) messages: Option<Arc<PlannedMessages>>,
}

impl MessageVisitor for SelectionCounter {
    fn visit(&mut self, message: Message) {
        self.add(message);
    }
}

/// Makes a plan while it has the lock on the queue. `stop` cancels it without reordering the queue.
pub(crate) async fn make_plan(
    run: &ReplayRun,
    accepted: &[AcceptedLoss],
    from: &ReplayedQueue,
    locked: Option<Scanner>,
    reader: ReaderOptions,
    stop: &CancellationToken,
) -> Result<NewPlan, ScanError> {
    let scanner = match locked {
        Some(scanner) => scanner,
        None => Scanner::open(from, "redrive plan of a replay", LockPolicy::Required).await?,
    };
    let scanner = scanner.for_reader(reader);
    let plan = Box::pin(plan_with(&scanner, run, accepted, false, stop)).await;
    scanner.close().await;
    plan
}

/// Checks all objects that the run touches, and scans the queue unless a finding forbids that. With
/// `assumes_exchange`, the caller declares the replay exchange before the run starts.
pub(crate) async fn plan_with(
    scanner: &Scanner,
    run: &ReplayRun,
    accepted: &[AcceptedLoss],
    assumes_exchange: bool,
    stop: &CancellationToken,
) -> Result<NewPlan, ScanError> {
    let refusals = scanner.refusals();
    let facts = facts(run, &scanner.broker, scanner.read_facts(), scanner.preflight()).await?;
    let routing_keys =
        if assumes_exchange { None } else { check_routing_keys(run, scanner.preflight()).await? };
    let now = Timestamp::now();
    // The status keeps whole seconds. Recovery has just found messages that are due by the exact time.
    let made = Timestamp::from_second(now.as_second()).unwrap_or(now);
    let as_of = if run.criteria.recovery.is_some() { now } else { made };
    let scan = match dangers(run, &facts, &refusals) {
        Some(_) => None,
        None => {
            let mut run = ReplayRun {
                replay_exchange: run.replay_exchange.clone().filter(|_| routing_keys.is_none()),
                ..run.clone()
            };
            run.criteria.queues = scanner.preflight().with_routes(&run.criteria.queues, &run.from).await?;
            Some(count_selection(scanner, &run, &facts, as_of, stop).await?)
        }
    };
    let (counter, coverage) = scan.map(|scan| (scan.visitor, scan.coverage)).unzip();
    let outgoing = counter.as_ref().map(SelectionCounter::outgoing).cloned().unwrap_or_default();
    let exits = Box::pin(check_exits(run, accepted, &outgoing, &scanner.broker, scanner.preflight())).await?;
    let ReplayRun { immutable, pace, guard, asked, limits, .. } = run;
    let input = plan::PlanInput { spec: immutable, pace, guard, asked: *asked, limit: limits.messages };
    let counts = counter.as_ref().map(SelectionCounter::counts);
    let mut shown = ReplayPlan {
        settings_hash: Some(settings_hash(run)),
        operation: Some(run.operation()),
        made: Time(made),
        ..PlannedReplay::with_refusals(&input, &facts, &refusals, exits, counts).into()
    };
    // Recovery does not wait for a consumer.
    shown.findings.retain(|finding| run.criteria.recovery.is_none() || finding.check != NO_CONSUMER_CHECK);
    // A discard writes no ids. The hash includes the finding, so that approvals stay valid across an upgrade.
    if run.target == ReplayTarget::Discard {
        shown.findings.retain(|finding| finding.check != COLLIDING_IDS_CHECK);
        shown.colliding_ids = 0;
    }
    shown.findings.splice(..0, check_originals(run, &facts, scanner.preflight()).await?);
    shown.findings.splice(..0, check_adaptive_reach(run, shown.in_queue.unsigned_abs()));
    shown.findings.truncate(MAX_PLAN_ITEMS - LATER_FINDINGS);
    shown.findings.extend(routing_keys);
    shown.findings.extend(coverage.as_ref().and_then(check_coverage));
    let Some(counter) = counter else { return Ok(NewPlan { shown, messages: None }) };
    let messages = counter.planned_messages(limits.messages);
    shown.bind_to(messages.as_ref());
    Ok(NewPlan { shown, messages: messages.map(Arc::new) })
}

async fn count_selection(
    scanner: &Scanner,
    run: &ReplayRun,
    facts: &PreflightFacts,
    made: Timestamp,
    stop: &CancellationToken,
) -> Result<CoveredScan<SelectionCounter>, ScanError> {
    let ready = facts.from_queue.as_ref().and_then(|queue| queue.ready).unwrap_or_default();
    let classifier = build_classifier(run, facts.frame_max)?;
    let fence = RunFence::at(ready, made);
    let counter = SelectionCounter::new(classifier, &run.rewriting.run, fence, &run.audit_headers);
    scanner.scan_with_coverage(run.limits.scan, stop, counter).await
}

pub(super) fn reaches_work_queue(run: &ReplayRun, routes: &[String]) -> bool {
    matches!(run.target, ReplayTarget::Origin { .. }) || routes.contains(&run.rewriting.work_queue)
}

/// A finding for missed messages. The scan limit and other consumers have their own findings.
fn check_coverage(coverage: &ReadCoverage) -> Option<Finding> {
    let is_unreported =
        |gap: &&CoverageGap| matches!(gap, CoverageGap::Held(_) | CoverageGap::ExpiredOrTaken(_));
    let message =
        Vec::from_iter(coverage.gaps().iter().filter(is_unreported).map(ToString::to_string)).join("; ");
    (!message.is_empty()).then(|| Finding {
        severity: Severity::Warning,
        check: INCOMPLETE_READ_CHECK.to_owned(),
        message,
    })
}

/// The rounds of an adaptive replay depend on the returned messages, which are at the end of the queue.
fn check_adaptive_reach(run: &ReplayRun, in_queue: u64) -> Option<Finding> {
    (run.is_adaptive && in_queue > run.limits.scan).then(|| Finding {
        severity: Severity::Error,
        check: "ReturnsUnseen".to_owned(),
        message: format!(
            "an adaptive replay must read the whole queue to see the messages that fail again: raise select.scanLimit above {in_queue}"
        ),
    })
}

/// The route of messages that fail again in the work queue, if an application is responsible for it.
async fn failure_route(
    run: &ReplayRun,
    facts: &PreflightFacts,
    reader: PreflightReader<'_>,
) -> Result<Option<FailureRoute>, BrokerError> {
    match run.external_dlq.as_ref().filter(|_| reaches_work_queue(run, &facts.target.routes())) {
        Some(dlq) => reader.failure_route(&run.rewriting.work_queue, dlq).await.map(Some),
        None => Ok(None),
    }
}

/// A finding if messages can't keep their routing key. The plan's hash leaves it out, because the cause can be
/// temporary.
async fn check_routing_keys(
    run: &ReplayRun,
    reader: PreflightReader<'_>,
) -> Result<Option<Finding>, BrokerError> {
    let (Some(exchange), ReplayTarget::Queue(queue)) = (&run.replay_exchange, &run.target) else {
        return Ok(None);
    };
    let Some(why) = reader.replay_exchange_problem(exchange, queue).await? else { return Ok(None) };
    let message = format!(
        "messages arrive with the routing key {queue:?} instead of their own, which affects consumers that \
         use it: {why}"
    );
    let check = "RoutingKeyReplaced".to_owned();
    Ok(Some(Finding { severity: Severity::Warning, check, message: cut(&message, MAX_FINDING) }))
}

/// Names the queue that keeps the originals. The finding is an error if that queue may lose them.
async fn check_originals(
    run: &ReplayRun,
    facts: &PreflightFacts,
    reader: PreflightReader<'_>,
) -> Result<Option<Finding>, BrokerError> {
    let Some(queue) = run.originals_queue() else { return Ok(None) };
    let is_target = facts.target.routes().contains(queue).then_some("is also the target: correct spec.to");
    let is_own = run.edit.as_ref().is_some_and(|edit| edit.uses_parking_lot);
    let problem = reader.originals_queue_problem(queue, is_own).await?;
    let (severity, check, message) = match problem.or(is_target) {
        Some(why) => {
            (Severity::Error, ORIGINALS_CHECK, format!("the queue for the originals, {queue:?}, {why}"))
        }
        None if run.edits_messages() => {
            (Severity::Info, "Edit", format!("the messages are edited, and {queue:?} keeps their originals"))
        }
        None => (Severity::Info, ORIGINALS_KEPT_CHECK, describe_kept_originals(queue)),
    };
    Ok(Some(Finding { severity, check: check.to_owned(), message: cut(&message, MAX_FINDING) }))
}

fn describe_kept_originals(queue: &str) -> String {
    cut(&format!("{queue:?} keeps the originals of the messages"), MAX_FINDING)
}

/// Why the run must end: its plan names a queue for the originals that the pipeline no longer uses.
pub(super) fn check_planned_originals(run: &ReplayRun, shown: &ReplayPlan) -> Option<String> {
    let planned = shown.finding(ORIGINALS_KEPT_CHECK)?;
    let is_planned_queue =
        run.originals_queue().is_some_and(|queue| describe_kept_originals(queue) == planned);
    let changed = if run.keeps_originals() { "originalsQueue" } else { "keepOriginals" };
    (!is_planned_queue).then(|| {
        format!(
            "the plan reports that {planned}, but replayPolicy.{changed} has changed since: make a new replay"
        )
    })
}

/// A hash of the pace and the replay guard of a run.
pub(crate) fn settings_hash(run: &ReplayRun) -> String {
    plan::hash::hash("", &run.pace, &run.guard, &[], &[])
}

/// Reads the preflight facts. An unavailable queue is a transient error, not a finding.
async fn facts(
    run: &ReplayRun,
    broker: &BrokerFacts,
    read_facts: &ReadFacts,
    reader: PreflightReader<'_>,
) -> Result<PreflightFacts, ScanError> {
    let limit_queue = run.rewriting.replay_limit_queue.as_deref();
    let mut facts =
        reader.facts(broker, TouchedObjects { from: &run.from, target: &run.target, limit_queue }).await?;
    facts.from_queue.iter_mut().for_each(|queue| queue.correct_unknown_type(read_facts));
    match facts.unavailable_queue() {
        Some(queue) => Err(ScanError::Unavailable { queue: queue.to_owned() }),
        None => Ok(facts),
    }
}

/// The error findings that don't depend on the messages, as one string.
fn dangers(run: &ReplayRun, facts: &PreflightFacts, refusals: &[ReadRefusal]) -> Option<String> {
    let found = findings_with(facts, refusals, Vec::new(), &run.asked, &run.guard, None);
    let grave = found.iter().filter(|finding| finding.severity == preflight::PreflightSeverity::Error);
    let texts: Vec<&str> = grave.map(|finding| finding.message.as_str()).collect();
    (!texts.is_empty()).then(|| texts.join("; "))
}

/// Repeats the checks right before the first message moves, as hours may have passed since the plan.
///
/// # Errors
/// Connection errors.
pub(super) async fn check_again(
    run: &ReplayRun,
    accepted: &[AcceptedLoss],
    planned: &[String],
    management: &Management,
    from: &ReplayedQueue,
    options: ReaderOptions,
) -> Result<PreflightResult, ScanError> {
    let ReplayedQueue { endpoint, guard, vhost, .. } = from;
    let connection =
        ReadingConnection::for_checks(endpoint, guard, vhost, "redrive start of a replay").await?;
    let reader = PreflightReader { management, connection: &connection, endpoint, vhost };
    let overview = management.overview().await?;
    let (read_facts, _) =
        management.read_facts(&overview, from, &connection, false).await?.unwrap_or_default();
    let facts = facts(run, &overview.facts, &read_facts, reader).await?;
    let routing_keys = check_routing_keys(run, reader).await?;
    if let Some(finding) = &routing_keys {
        tracing::warn!("{}", finding.message);
    }
    let routes: Vec<String> =
        facts.target.routes().iter().take(MAX_PLAN_ITEMS).map(|route| cut(route, MAX_PLAN_VALUE)).collect();
    let danger = dangers(run, &facts, &read_refusals(&read_facts, options)).or_else(|| {
        (routes != planned).then(|| {
            format!(
                "the target reaches different queues than when the plan was made ({} and not {}): make a new replay",
                routes.join(", "),
                planned.join(", ")
            )
        })
    });
    // Without the exchange, messages get the name of the work queue as their routing key.
    let needs_routing_keys = matches!(run.target, ReplayTarget::Queue(_))
        && failure_route(run, &facts, reader)
            .await?
            .is_some_and(|route| route.destination(&run.rewriting.work_queue) == FailureDestination::Dropped);
    let replay_exchange =
        run.replay_exchange.clone().filter(|_| routing_keys.is_none() || needs_routing_keys);
    let danger =
        danger.or_else(|| routing_keys.filter(|_| needs_routing_keys).map(|finding| finding.message));
    // The exits that depend on a message are checked when it is read.
    let watch = watch_target(run, accepted, OutgoingMessages::default(), &overview.facts, reader);
    let target = Box::pin(watch).await?;
    let danger = danger.or_else(|| {
        target
            .as_ref()?
            .exits()
            .dropping()
            .filter(|exit| exit.check != ORIGINALS_CHECK)
            .map(TargetExit::refusal)
    });
    let originals = check_originals(run, &facts, reader).await?;
    Ok(PreflightResult {
        danger,
        originals_danger: originals.filter(|one| one.severity == Severity::Error).map(|one| one.message),
        target,
        queues: reader.with_routes(&run.criteria.queues, &run.from).await?,
        frame_max: facts.frame_max,
        consumer_timeout: facts.consumer_timeout(),
        sets_consumer_timeout: facts.takes_timeout(),
        channels: connection.consumer_channels(),
        replay_exchange,
        needs_routing_keys,
    })
}

/// The result of the checks before the start.
pub(super) struct PreflightResult {
    /// Why the run may no longer start.
    pub(super) danger: Option<String>,
    /// Why the originals may be lost. This also ends a run that has started.
    pub(super) originals_danger: Option<String>,
    /// The exits of the target; `None` for a discard that keeps no originals.
    pub(super) target: Option<TargetWatch>,
    /// The pipeline's queues, with the current routes.
    pub(super) queues: PipelineQueues,
    /// The largest frame that the broker accepts, which bounds a message's headers.
    pub(super) frame_max: u32,
    /// The broker's consumer timeout, if the consumer can't set its own.
    pub(super) consumer_timeout: Option<Duration>,
    pub(super) sets_consumer_timeout: bool,
    /// How many channels may hold messages.
    pub(super) channels: u16,
    /// The exchange through which messages keep their routing key, if they can.
    pub(super) replay_exchange: Option<String>,
    /// Whether a message that bypasses that exchange would be lost if it fails again.
    pub(super) needs_routing_keys: bool,
}

/// The classifier of a run.
pub(crate) fn build_classifier(run: &ReplayRun, frame_max: u32) -> Result<ReplayClassifier, ExpressionError> {
    let selection = CompiledSelection::new(run.criteria.clone(), run.allow_body)?;
    let wire = Wire { frame_max, max_body: None };
    let target = run.target.clone();
    let rewriting = run.rewriting.clone();
    let classifier = ReplayClassifier::new(selection, target, rewriting, wire, Box::new(clock));
    Ok(classifier
        .through(run.replay_exchange.clone())
        .with_compatibility(run.compatibility)
        .with_edit(run.edit.clone()))
}

/// Milliseconds since 1970.
pub(crate) fn clock() -> u64 {
    to_epoch_millis(Timestamp::now())
}
