//! Plans a replay: finds out what it would do, without moving anything.

mod facts;
mod failing_causes;
pub(super) mod findings;
mod keys;
mod undo;
mod worker_plan;

use std::collections::HashSet;
use std::sync::Arc;

use jiff::Timestamp;
use redrive_brokers::interface::{
    CoveredScan, DeadLetterQueue, MessageVisitor, OpenOptions, PlanCheck, PlanFacts, ScanError,
};
use redrive_dead_letter::message::Message;
use redrive_dead_letter::message::fingerprint::Fingerprint;
use redrive_dead_letter::rewrite::Wire;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::coverage::ReadCoverage;
use redrive_replay::keys::SharedKeyRecords;
use redrive_replay::plan::counts::SelectionCounter;
use redrive_replay::plan::duration::guard_waits;
use redrive_replay::plan::messages::{MAX_EXACT_PLAN, PlannedMessages};
use redrive_replay::plan::preflight::{PlannedRead, with_message_findings};
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::plan::{self, PlannedReplay};
use redrive_replay::selection::classifier::ReplayClassifier;
use redrive_replay::selection::log_scope::LogScope;
use redrive_replay::selection::message_groups::GroupScope;
use redrive_replay::selection::{CompiledSelection, ExpressionError};
use redrive_replay::settings::{ReplayTarget, RunFence};
use redrive_resources::{Duration, MAX_PLAN_ITEMS, ReplayOperation, ReplayPlan, Time};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;
use tokio_util::sync::CancellationToken;

use self::facts::collect_facts;
use self::failing_causes::check_failing_causes;
pub use self::findings::describe_kept_originals;
use self::findings::{
    add_route_findings, check_adaptive_reach, check_assumed_origin, check_coverage, check_deadline,
    check_ordered_groups, check_originals, estimated_depth_finding,
};
pub use self::keys::needs_key_records;
use self::keys::{add_key_findings, key_findings, revise_compacted_target, to_planned_keys};
pub use self::undo::find_excluded_originals;
pub use self::worker_plan::WorkerPlan;
use super::clock;
use super::keys::{KeyRecordRead, scan_in_key_order};

/// The room for findings that are added to those of the preflight checks.
const LATER_FINDINGS: usize = 8;

/// A plan, with its fingerprints if it is exact.
#[derive(Clone, Debug, PartialEq)]
pub struct NewPlan {
    pub shown: ReplayPlan,
    pub messages: Option<Arc<PlannedMessages>>,
}

/// What the read of a plan has found.
pub struct CountedSelection {
    pub counter: SelectionCounter,
    pub coverage: ReadCoverage,
}

/// Counts the selection, without the messages of other replays.
struct PlanVisitor {
    counter: SelectionCounter,
    withheld: Arc<HashSet<Fingerprint>>,
}

impl MessageVisitor for PlanVisitor {
    fn visit(&mut self, message: Message) {
        match !self.withheld.is_empty() && self.withheld.contains(&Fingerprint::of(&message)) {
            true => self.counter.add_withheld(),
            false => self.counter.add(message),
        }
    }
}

/// How a plan opens its queue.
pub fn open_options(run: &RunSettings) -> OpenOptions<'static> {
    OpenOptions::new("redrive plan of a replay", run.reader)
}

/// Checks all objects that the run touches, and scans the queue unless a finding forbids that. `stop` cancels the scan
/// without reordering the queue.
pub async fn make_plan(
    queue: &dyn DeadLetterQueue,
    run: &RunSettings,
    stop: &CancellationToken,
    words: BrokerWords,
) -> Result<NewPlan, ScanError> {
    let whole = queue;
    let named = seek_selection(whole, run);
    let queue = named.as_deref().unwrap_or(whole);
    let check = queue.check(run, false).await?;
    let now = clock::now();
    let made = plan_time(now);
    let mut counted = None;
    if !check.facts().is_refused {
        // Recovery has just found messages that are due by the exact time.
        let as_of = if run.criteria.recovery.is_some() { now } else { made };
        counted = Some(count_selection(queue, whole, run, check.facts(), as_of, stop).await?);
    }
    complete_plan(queue, run, &*check, counted, made, words).await
}

/// The records that the selection names by their position. `None` if the plan must read the whole queue.
pub fn seek_selection(queue: &dyn DeadLetterQueue, run: &RunSettings) -> Option<Box<dyn DeadLetterQueue>> {
    queue.seek(&LogScope::of_selection(&run.criteria, queue.end_offsets()?)?)
}

/// The time of a plan whose read begins `now`. The status keeps whole seconds.
pub fn plan_time(now: Timestamp) -> Timestamp {
    Timestamp::from_second(now.as_second()).unwrap_or(now)
}

/// `queue` can be a part of the `whole` topic.
async fn count_selection(
    queue: &dyn DeadLetterQueue,
    whole: &dyn DeadLetterQueue,
    run: &RunSettings,
    facts: &PlanFacts,
    as_of: Timestamp,
    stop: &CancellationToken,
) -> Result<CountedSelection, ScanError> {
    let mut run = RunSettings { replay_exchange: facts.replay_exchange.clone(), ..run.clone() };
    run.recovery.ledger_start = queue.history_since();
    run.criteria.queues = queue.with_routes(&run.criteria.queues).await?;
    let fence = RunFence::at(facts.ready.unwrap_or_default(), as_of);
    let mut key_records = None;
    if needs_key_records(&run) {
        let classifier = build_classifier(&run, queue.max_header_size())?;
        key_records = KeyRecordRead::of_selection(&run, classifier, fence).run(whole, stop).await?;
    }
    let counter = build_counter(&run, queue.max_header_size(), fence, key_records.clone())?
        .with_capacity(MAX_EXACT_PLAN.max(run.criteria.fingerprints.len()));
    let visitor = PlanVisitor { counter, withheld: run.withheld };
    let CoveredScan { mut visitor, coverage, .. } =
        scan_in_key_order(queue, key_records.as_ref(), run.limits.scan, stop, visitor).await?;
    visitor.counter.cover_long_groups(&run.criteria, run.limits.messages);
    Ok(CountedSelection { counter: visitor.counter, coverage })
}

/// Joins the broker's check and the result of the read, which is missing if the check forbids the run.
pub async fn complete_plan(
    queue: &dyn DeadLetterQueue,
    run: &RunSettings,
    check: &dyn PlanCheck,
    counted: Option<CountedSelection>,
    made: Timestamp,
    words: BrokerWords,
) -> Result<NewPlan, ScanError> {
    let counts = counted.as_ref().map(|counted| counted.counter.counts());
    let outgoing = counted.as_ref().map(|counted| counted.counter.outgoing().clone()).unwrap_or_default();
    let mut found = check.findings(counts.as_ref(), &outgoing).await?;
    let movable = counts.as_ref().filter(|_| counted.as_ref().is_some_and(|all| all.counter.movable() > 0));
    let failing = movable.and_then(|counts| check_failing_causes(run, &counts.histogram.causes, made, words));
    let PlanFacts { ready, routes, .. } = check.facts();
    let is_discard = run.target == ReplayTarget::Discard;
    found.hashed.extend(counted.iter().flat_map(|counted| check_selection(&counted.counter, run, *ready)));
    let keys = counted.as_ref().and_then(|counted| key_findings(&counted.counter, run));
    keys.iter().for_each(|keys| revise_compacted_target(&mut found.hashed, keys, routes));
    let read = PlannedRead {
        broker: counted.as_ref().map(|counted| counted.counter.broker).unwrap_or_default(),
        ready: *ready,
        max_header_size: queue.max_header_size(),
        is_discard,
    };
    let hashed = with_message_findings(found.hashed, read, run.asked, counts.as_ref(), run.names);
    let RunSettings { immutable, pace, guard, asked, limits, .. } = run;
    let input = plan::PlanInput { spec: immutable, pace, guard, asked: *asked, limit: limits.messages };
    let mut planned = PlannedReplay::with_findings(&input, *ready, routes.clone(), hashed, counts);
    let findings = &mut planned.findings;
    findings.retain(|finding| is_shown(finding.code, run));
    keys.iter().for_each(|keys| add_key_findings(findings, keys));
    if let Some(counted) = &counted {
        add_route_findings(findings, &counted.counter, &run.from);
        findings.extend(counted.counter.selection_findings());
    }
    let unmatched = counted.as_ref().map(|counted| counted.counter.unmatched()).unwrap_or_default();
    findings.splice(..0, unmatched.findings(&run.moved_before, planned.in_queue == 0, words));
    findings.splice(..0, check_originals(run, routes, words));
    // A log that seeks reads only the named records, and those that arrive later.
    let to_read = queue.ready().unwrap_or(u64::MAX).min(planned.in_queue);
    findings.splice(..0, check_adaptive_reach(run, to_read, words));
    findings.extend(failing);
    findings.extend(queue.is_depth_estimated().then(|| estimated_depth_finding(words)));
    let exits = found.exits.as_deref();
    let facts = collect_facts(run, &planned, check.facts(), exits, &unmatched, found.may_lose_messages);
    planned.findings.truncate(MAX_PLAN_ITEMS - LATER_FINDINGS);
    let replaced =
        found.routing_key_problem.map(|why| Finding::warning(FindingCode::RoutingKeyReplaced, why));
    planned.findings.extend(replaced);
    let mut shown = ReplayPlan {
        settings_hash: Some(settings_hash(run)),
        framework_hash: run.frameworks.custom_hash(),
        operation: Some(ReplayOperation::of(run)),
        is_edit: run.edits_messages(),
        made: Time(made),
        end_offsets: queue.end_offsets().map(Into::into),
        keys: keys.as_ref().map(to_planned_keys),
        stored_facts: Some(facts),
        ..planned.into()
    };
    if is_discard {
        shown.colliding_ids = 0;
    }
    Ok(match counted {
        Some(counted) => bind_plan(shown, counted, run, check, words),
        None => NewPlan { shown, messages: None },
    })
}

/// Adds the duration and the gaps of the read, and binds the plan to its messages or groups.
fn bind_plan(
    mut shown: ReplayPlan,
    CountedSelection { counter, coverage }: CountedSelection,
    run: &RunSettings,
    check: &dyn PlanCheck,
    words: BrokerWords,
) -> NewPlan {
    shown.expected_duration =
        shown.expected_duration.map(|paced| add_guard_waits(paced, run, check, &counter));
    shown.add_findings(check_deadline(run, &shown, words));
    shown.add_findings(check_coverage(&coverage, &shown, words));
    if let Some(names) = counter.groups.planned_names() {
        let groups = counter.groups.to_stored_list();
        shown.bind_to_groups(&groups, &names);
        return NewPlan { shown, messages: Some(Arc::new(groups)) };
    }
    let messages = counter.planned_messages(run.limits.messages);
    shown.bind_to(messages.as_ref(), words);
    NewPlan { shown, messages: messages.map(Arc::new) }
}

/// The hash includes the hidden findings too, so that approvals stay valid across an upgrade.
fn is_shown(code: FindingCode, run: &RunSettings) -> bool {
    match code {
        FindingCode::KeyOrder => false,
        // These replays start a consumer, instead of waiting for one.
        FindingCode::TargetNoConsumers => run.criteria.recovery.is_none() && !run.wakes_consumers,
        // A discard writes no ids.
        FindingCode::CollidingIds => run.target != ReplayTarget::Discard && run.undone_replay.is_none(),
        _ => true,
    }
}

fn add_guard_waits(
    paced: Duration,
    run: &RunSettings,
    check: &dyn PlanCheck,
    counter: &SelectionCounter,
) -> Duration {
    // A leased queue tests only if failures can return to it.
    let is_untested = counter.broker.capabilities().has_leased_reads && check.failure_time().is_none();
    if is_untested || ReplayOperation::of(run) != ReplayOperation::Replay {
        return paced;
    }
    let groups = counter.groups.count_planned();
    let units = if groups > 0 { groups } else { counter.movable() };
    let units = (units as u64).min(run.limits.messages.unwrap_or(u64::MAX));
    let waits = guard_waits(units, &run.pace, &run.guard, counter.broker);
    Duration::from_secs((paced.to_std() + waits).as_secs().cast_signed())
}

fn check_selection(counter: &SelectionCounter, run: &RunSettings, ready: Option<u64>) -> Vec<Finding> {
    let mut findings = counter.findings(ready, &run.criteria, run.names);
    findings.extend(counter.check_settings(&run.target, run.edit.as_ref(), &run.rewriting));
    findings.extend(check_assumed_origin(counter, run));
    findings.extend(check_ordered_groups(counter, run));
    findings.extend(counter.partial_discard_finding(run.limits.messages));
    findings
}

/// A hash of the pace and the replay guard of a run.
pub fn settings_hash(run: &RunSettings) -> String {
    plan::hash::hash("", &run.pace, &run.guard, &[], &[])
}

pub fn build_counter(
    run: &RunSettings,
    max_header_size: u32,
    fence: RunFence,
    key_records: Option<SharedKeyRecords>,
) -> Result<SelectionCounter, ExpressionError> {
    let classifier = build_classifier(run, max_header_size)?.with_key_records(key_records);
    Ok(SelectionCounter::new(classifier, fence, &run.audit_headers))
}

pub fn build_classifier(
    run: &RunSettings,
    max_header_size: u32,
) -> Result<ReplayClassifier, ExpressionError> {
    let selection =
        CompiledSelection::new(run.criteria.clone(), run.allow_body)?.with_frameworks(run.frameworks.clone());
    let wire = Wire { frame_max: max_header_size, max_body: None };
    let clock = Box::new(clock::now);
    let classifier = ReplayClassifier::new(selection, run.target.clone(), run.rewriting.clone(), wire, clock);
    let groups = run.planned.groups.as_ref().map(|list| GroupScope {
        groups: list.to_groups(),
        work_queue: run.requires_work_queue.then(|| run.rewriting.work_queue.clone()),
    });
    Ok(classifier
        .in_groups(groups)
        .through(run.replay_exchange.clone())
        .with_compatibility(run.compatibility)
        .ending_at(run.planned.end_offsets.clone())
        .with_recovery(run.recovery.clone())
        .with_edit(run.edit.clone())
        .with_originals(run.originals.clone(), run.kept_for.clone()))
}
