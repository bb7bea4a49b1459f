//! Adds what the history of the keys shows to a plan.

use redrive_replay::keys::OutdatedSelector;
use redrive_replay::plan::counts::SelectionCounter;
use redrive_replay::plan::key_findings::KeyFindings;
use redrive_replay::plan::settings::RunSettings;
use redrive_resources::{PlannedKeys, ReplayOperation};
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;

use super::findings::insert_by_severity;

/// Neither the order nor newer records concern a discard, unless it selects by them.
pub fn needs_key_records(run: &RunSettings) -> bool {
    ReplayOperation::of(run) == ReplayOperation::Replay || run.outdated != OutdatedSelector::Include
}

pub(super) fn key_findings<'a>(counter: &'a SelectionCounter, run: &RunSettings) -> Option<KeyFindings<'a>> {
    let (counts, selector) = counter.key_counts()?;
    Some(KeyFindings {
        counts,
        selector,
        names: run.names,
        is_replay: ReplayOperation::of(run) == ReplayOperation::Replay,
    })
}

/// A compacted target loses nothing by a record that is not outdated.
pub(super) fn revise_compacted_target(found: &mut [Finding], keys: &KeyFindings<'_>, routes: &[String]) {
    let is_refusal = |finding: &&mut Finding| {
        finding.code == FindingCode::TargetCompacted && finding.severity == Severity::Error
    };
    if let ([topic], Some(refusal)) = (routes, found.iter_mut().find(is_refusal))
        && let Some(revised) = keys.check_compacted_target(topic)
    {
        *refusal = revised;
    }
}

pub(super) fn add_key_findings(findings: &mut Vec<Finding>, keys: &KeyFindings<'_>) {
    for finding in keys.list().into_iter().rev() {
        insert_by_severity(findings, finding);
    }
}

pub(super) fn to_planned_keys(keys: &KeyFindings<'_>) -> PlannedKeys {
    let positive = |count: u64| (count > 0).then(|| count.cast_signed());
    PlannedKeys {
        outdated: keys.counts.outdated.cast_signed(),
        unknown: keys.counts.unknown().cast_signed(),
        following: keys.counts.following.cast_signed(),
        traced: keys.counts.traced.cast_signed(),
        keyed: Some(keys.counts.keyed.cast_signed()),
        copies: positive(keys.counts.copies),
        differing: positive(keys.counts.differing + keys.counts.damaged),
    }
}
