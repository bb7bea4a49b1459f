//! Adds what the history of the keys shows to a plan.

use redrive_replay::keys::OutdatedSelector;
use redrive_replay::plan::counts::SelectionCounter;
use redrive_replay::plan::key_findings::KeyFindings;
use redrive_replay::plan::preflight::{PreflightFinding, PreflightSeverity};
use redrive_replay::plan::settings::RunSettings;
use redrive_topology::finding_code::FindingCode;

use super::findings::insert_by_severity;
use crate::resources::{Finding, PlannedKeys, ReplayOperation, ReplayPlan};

/// Neither the order nor newer records concern a discard, unless it selects by them.
pub(crate) fn needs_history(run: &RunSettings) -> bool {
    ReplayOperation::of(run) == ReplayOperation::Replay || run.outdated != OutdatedSelector::Include
}

pub(super) fn key_findings<'a>(counter: &'a SelectionCounter, run: &RunSettings) -> Option<KeyFindings<'a>> {
    let (counts, selector) = counter.key_counts()?;
    Some(KeyFindings {
        counts,
        selector,
        names: run.names,
        is_automatic: run.criteria.recovery.is_some(),
        is_replay: ReplayOperation::of(run) == ReplayOperation::Replay,
    })
}

/// A compacted target loses nothing by a record that is not outdated.
pub(super) fn revise_compacted_target(
    found: &mut [PreflightFinding],
    keys: &KeyFindings<'_>,
    routes: &[String],
) {
    let is_refusal = |finding: &&mut PreflightFinding| {
        finding.check == FindingCode::TargetCompacted && finding.severity == PreflightSeverity::Error
    };
    if let ([topic], Some(refusal)) = (routes, found.iter_mut().find(is_refusal))
        && let Some(revised) = keys.check_compacted_target(topic)
    {
        *refusal = revised;
    }
}

pub(super) fn add_keys(shown: &mut ReplayPlan, keys: &KeyFindings<'_>) {
    shown.keys = Some(PlannedKeys {
        outdated: keys.counts.outdated.cast_signed(),
        unknown: keys.counts.unknown().cast_signed(),
        following: keys.counts.following.cast_signed(),
        traced: keys.counts.traced.cast_signed(),
    });
    for finding in keys.list().into_iter().rev() {
        insert_by_severity(&mut shown.findings, Finding::of(&finding));
    }
}
