//! Findings from given facts, by the same steps as the plan of a replay worker.

use redrive_dead_letter::message::broker::BrokerKind;
use redrive_replay::plan::counts::SelectionCounts;
use redrive_replay::plan::facts::{PreflightFacts, TargetFacts};
use redrive_replay::plan::preflight::{PlannedRead, RequestedRun, object_findings, with_message_findings};
use redrive_replay::settings::RunGuard;
use redrive_replay::settings::setting_names::SettingNames;
use redrive_topology::finding::Finding;
use redrive_topology::read_safety::ReadRefusal;

/// The findings about a run whose target has no exits. `refusals` concern the replayed queue.
pub(super) fn findings_of(
    facts: &PreflightFacts,
    refusals: &[ReadRefusal],
    asked: RequestedRun,
    guard: &RunGuard,
    summary: Option<&SelectionCounts>,
) -> Vec<Finding> {
    let of_objects = object_findings(facts, refusals, Vec::new(), asked, guard, SettingNames::Fields);
    let read = PlannedRead {
        broker: BrokerKind::RabbitMq,
        ready: ready(facts),
        max_header_size: facts.frame_max,
        is_discard: facts.target == TargetFacts::Discard,
    };
    with_message_findings(of_objects, read, asked, summary, SettingNames::Fields)
}

pub(super) fn ready(facts: &PreflightFacts) -> Option<u64> {
    facts.from_queue.as_ref()?.ready
}
