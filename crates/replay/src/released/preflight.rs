//! Plans and findings from `PreflightFacts` alone. Those lack some settings that forbid a read, and the routes that
//! exits need.

use redrive_topology::desired::DEFAULT_DELIVERY_LIMIT;
use redrive_topology::finding_code::FindingCode;
use redrive_topology::names;
use redrive_topology::read_safety::{DeliveryLimit, ReadFacts, ReaderOptions, read_refusals};

use crate::message::broker::BrokerKind;
use crate::plan::counts::SelectionCounts;
use crate::plan::facts::{PreflightFacts, QueueFacts, QueueKind, TargetFacts};
use crate::plan::preflight::{
    PlannedRead, PreflightFinding, PreflightSeverity, RequestedRun, object_findings, with_message_findings,
};
use crate::plan::{PlanInput, PlannedReplay};
use crate::settings::RunGuard;
use crate::settings::setting_names::SettingNames;

/// The finding of a plan that has read only a part of the queue.
pub const SCAN_LIMIT_CHECK: &str = FindingCode::ScanLimit.as_str();

/// The finding of a plan that leaves the dead letters of other queues.
pub const OTHER_QUEUES_CHECK: &str = FindingCode::OtherQueues.as_str();

/// The strictest reader, because the facts don't show whether a full queue can be replayed safely.
const READER: ReaderOptions = ReaderOptions { allows_unknown: false, is_periodic: true };

impl PlannedReplay {
    /// Makes a plan. `summary` is `None` if `facts` alone give an error finding.
    #[deprecated = "its findings lack the exits of the target"]
    #[allow(deprecated, reason = "one wrapper calls another")]
    #[must_use]
    pub fn new(request: &PlanInput<'_>, facts: &PreflightFacts, summary: Option<SelectionCounts>) -> Self {
        let findings = findings(facts, &request.asked, request.guard, summary.as_ref());
        let ready = facts.from_queue.as_ref().and_then(|queue| queue.ready);
        Self::with_findings(request, ready, facts.target.routes(), findings, summary)
    }
}

/// All findings about a run, the most severe first. Without `summary` it checks only the queues and exchanges.
#[deprecated = "its findings lack the exits of the target"]
#[must_use]
pub fn findings(
    facts: &PreflightFacts,
    asked: &RequestedRun,
    guard: &RunGuard,
    summary: Option<&SelectionCounts>,
) -> Vec<PreflightFinding> {
    let queue = facts.from_queue.as_ref();
    let refusals = queue.map(|queue| read_refusals(&to_read_facts(queue), READER));
    let refusals = refusals.unwrap_or_default();
    let found = object_findings(
        facts,
        &refusals,
        limit_warnings(facts, summary),
        *asked,
        guard,
        SettingNames::Fields,
    );
    let read = PlannedRead {
        broker: BrokerKind::RabbitMq,
        ready: queue.and_then(|queue| queue.ready),
        max_header_size: facts.frame_max,
        is_discard: facts.target == TargetFacts::Discard,
    };
    with_message_findings(found, read, *asked, summary, SettingNames::Fields)
}

/// Why reading a queue could delete its messages, or would never end.
#[deprecated = "QueueFacts lacks some dangerous settings: use Scanner, which checks all of them"]
#[must_use]
pub fn danger_of_reading(queue: &QueueFacts) -> Option<String> {
    to_read_facts(queue).refusal(READER)
}

fn to_read_facts(queue: &QueueFacts) -> ReadFacts {
    let deliveries = queue.delivery_limit.unwrap_or(DEFAULT_DELIVERY_LIMIT);
    ReadFacts {
        name: queue.name.clone(),
        is_exclusive: queue.exclusive,
        has_single_active_consumer: queue.single_active_consumer,
        delivery_limit: (queue.kind == QueueKind::Quorum && deliveries >= 0).then(|| DeliveryLimit {
            deliveries,
            is_default: queue.delivery_limit.is_none(),
            remedy: queue.delivery_limit_remedy.clone(),
            ..DeliveryLimit::default()
        }),
        max_length: queue.max_length.filter(|_| !queue.rejects),
        max_bytes: queue.max_length_bytes.filter(|_| !queue.rejects),
        messages: queue.ready.unwrap_or_default().cast_signed(),
        ..ReadFacts::default()
    }
}

fn length_warning(queue: &QueueFacts, summary: Option<&SelectionCounts>) -> Option<PreflightFinding> {
    let name = &queue.name;
    let limit = u64::try_from(queue.max_length.filter(|_| queue.rejects)?).ok()?;
    let ready = queue.ready?;
    if ready >= limit {
        let message = format!(
            "{name:?} is full ({limit} messages) and refuses more: wait until its consumers have made room"
        );
        return Some(PreflightFinding::warning(FindingCode::TargetFull, message));
    }
    let message = format!(
        "{name:?} is limited to {limit} messages, fewer than it would receive: the replay waits whenever it is full, so keep the rate below that of its consumers"
    );
    (ready + summary?.matching > limit).then(|| PreflightFinding::warning(FindingCode::TargetFills, message))
}

fn limit_warnings(facts: &PreflightFacts, summary: Option<&SelectionCounts>) -> Vec<PreflightFinding> {
    let warning = |check, message| PreflightFinding::new(PreflightSeverity::Warning, check, message);
    let mut found =
        Vec::from_iter(facts.target.reached().into_iter().filter_map(|queue| length_warning(queue, summary)));
    for QueueFacts { name, max_length, max_length_bytes, rejects, message_ttl, .. } in facts.target.reached()
    {
        if max_length.or(*max_length_bytes).is_some() && !rejects {
            let message = format!(
                "{name:?} has a limit and drops its oldest messages when it is full: set overflow to reject-publish"
            );
            found.push(warning(FindingCode::TargetDropsHead, message));
        }
        if let Some(ttl) = message_ttl.map(names::duration) {
            let message =
                format!("messages in {name:?} expire after {ttl}: make sure that its consumers keep up");
            found.push(warning(FindingCode::TargetExpires, message));
        }
    }
    found
}
