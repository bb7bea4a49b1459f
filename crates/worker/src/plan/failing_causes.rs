//! The finding for selected causes that have failed recently. A plan can't know whether a fix has followed.
//!
//! The finding depends on the time, so the hash of a plan leaves it out.

use jiff::Timestamp;
use redrive_dead_letter::cause::CauseSummary;
use redrive_dead_letter::cause::activity::{CauseActivity, CauseEvidence};
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::plan::settings::RunSettings;
use redrive_resources::{CauseCount, ReplayOperation, timestamp};
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

const MAX_NAMES: usize = 3;

/// An edit is meant to remove the cause, and recovery tests each cause itself.
pub(super) fn check_failing_causes(
    run: &RunSettings,
    causes: &[CauseSummary],
    made: Timestamp,
    words: BrokerWords,
) -> Option<Finding> {
    if ReplayOperation::of(run) != ReplayOperation::Replay
        || run.edits_messages()
        || run.criteria.recovery.is_some()
    {
        return None;
    }
    let is_failing = |cause: &&CauseSummary| {
        let evidence =
            CauseEvidence { times: cause.times, count: cause.count, is_complete: false, read: made };
        CauseActivity::of(&evidence, made).is_failing()
    };
    let failing = Vec::from_iter(causes.iter().filter(is_failing).map(CauseCount::from));
    let names = failing.iter().take(MAX_NAMES).map(|cause| format!("{} ({})", cause.summary, cause.id));
    let mut names = Vec::from_iter(names);
    if failing.len() > MAX_NAMES {
        names.push(format!("and {} more", failing.len() - MAX_NAMES));
    }
    let count: i64 = failing.iter().map(|cause| cause.count).sum();
    let times = causes.iter().filter(is_failing).filter_map(|cause| cause.times);
    let last_failure = timestamp(times.map(|(_, last)| last).max()?)?;
    let message = format!(
        "failed as recently as {last_failure}: {}. {} of the selected {} may fail again, unless the cause is fixed",
        names.join(", "),
        describe_count(count.unsigned_abs(), run.limits.messages),
        words.messages
    );
    (count > 0).then(|| Finding::info(FindingCode::StillFailing, message))
}

/// The counts of the causes include the messages beyond the limit.
fn describe_count(failing: u64, limit: Option<u64>) -> String {
    match limit {
        Some(limit) if limit < failing => format!("Up to {limit}"),
        _ => failing.to_string(),
    }
}
