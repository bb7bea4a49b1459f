//! The findings that the hash of a plan leaves out, and that no broker words itself.

use redrive_dead_letter::words::BrokerWords;
use redrive_replay::inspection::coverage::{CoverageGap, LeaseGap, ReadCoverage};
use redrive_replay::originals::describe_problem;
use redrive_replay::plan::counts::SelectionCounter;
use redrive_replay::plan::settings::RunSettings;
use redrive_replay::settings::KeptReason;
use redrive_replay::settings::setting_names::{NamedSetting, SettingNames};
use redrive_resources::{ReplayOperation, ReplayPlan, StoredOriginals};
use redrive_topology::finding::{Finding, Severity};
use redrive_topology::finding_code::FindingCode;
use redrive_topology::formatting;

/// A finding for the messages that the read has missed, or may have. The scan limit has its own finding.
pub(super) fn check_coverage(
    coverage: &ReadCoverage,
    shown: &ReplayPlan,
    words: BrokerWords,
) -> Option<Finding> {
    let is_unreported = |gap: &&CoverageGap| match gap {
        CoverageGap::Leased(LeaseGap::BehindGroup(_)) => !shown.has_unseen_messages(),
        CoverageGap::BeyondScanLimit(_) => false,
        _ => true,
    };
    let message = Vec::from_iter(
        coverage.gaps().iter().filter(is_unreported).map(|gap| gap.describe(SettingNames::Flags, words)),
    )
    .join("; ");
    (!message.is_empty()).then(|| Finding::warning(FindingCode::ReadIncomplete, message))
}

/// The rounds of an adaptive replay depend on the returned messages, which are at the end of the queue.
pub(super) fn check_adaptive_reach(run: &RunSettings, in_queue: u64, words: BrokerWords) -> Option<Finding> {
    let BrokerWords { queue, messages, .. } = words;
    let message = format!(
        "an adaptive replay must read the whole {queue} to see the {messages} that fail again: raise {} above {in_queue}",
        run.names.name(NamedSetting::SCAN_LIMIT)
    );
    (run.is_adaptive && in_queue > run.limits.scan)
        .then(|| Finding::error(FindingCode::ReturnsUnseen, message))
}

/// Recovery needs no warning, because its next replay continues.
pub(super) fn check_deadline(run: &RunSettings, shown: &ReplayPlan, words: BrokerWords) -> Option<Finding> {
    let expected = shown.expected_duration?.to_std();
    (run.has_own_deadline && expected > run.limits.deadline && run.criteria.recovery.is_none()).then(|| {
        Finding::warning(
            FindingCode::DeadlineTooShort,
            format!(
                "the deadline ends the replay before all {} have moved: set {} to {}, or raise the rate",
                words.messages,
                run.names.name(NamedSetting::DEADLINE),
                shown.sufficient_deadline()
            ),
        )
    })
}

/// Adds the notes about the routes of the replayed queue, each before the other findings of its severity.
pub(super) fn add_route_findings(findings: &mut Vec<Finding>, counter: &SelectionCounter, queue: &str) {
    for finding in counter.route_notes(queue) {
        insert_by_severity(findings, finding);
    }
}

/// Inserts a warning or a note before the others of its severity.
pub(super) fn insert_by_severity(findings: &mut Vec<Finding>, finding: Finding) {
    let position =
        findings.iter().position(|other| [finding.severity, Severity::Info].contains(&other.severity));
    findings.insert(position.unwrap_or(findings.len()), finding);
}

/// Names the queue that keeps the originals of an edit. The finding is an error if the target reaches that queue.
pub(crate) fn check_originals(run: &RunSettings, routes: &[String], words: BrokerWords) -> Option<Finding> {
    if let Some(place) = run.originals.as_ref().filter(|place| routes.contains(&place.queue)) {
        let problem = format!("is also the target: correct {}", run.names.full_name(NamedSetting::TO));
        return Some(Finding::error(FindingCode::OriginalsQueue, describe_problem(place, &problem)));
    }
    // Without a cluster, the archive has them.
    let queue = run.originals_queue().or((run.names == SettingNames::Fields).then_some(&run.from))?;
    let message = format!("the {} are edited, and {queue:?} keeps their originals", words.messages);
    run.edits_messages().then(|| Finding::info(FindingCode::Edit, message))
}

pub fn describe_kept_originals(originals: &StoredOriginals, words: BrokerWords) -> String {
    let StoredOriginals { queue, retention, .. } = originals;
    let retention = retention.map(|time| format!(" for {}", formatting::duration(time.as_millis())));
    format!("{queue:?} keeps the originals of the {}{}", words.messages, retention.unwrap_or_default())
}

/// Why the run must end: its plan names a queue for the originals that the pipeline no longer uses.
pub(crate) fn check_planned_originals(
    run: &RunSettings,
    shown: &ReplayPlan,
    words: BrokerWords,
) -> Option<String> {
    let planned = shown.facts().originals.clone()?;
    let changed = match StoredOriginals::of(run, planned.is_required) {
        Some(current) if current == planned => return None,
        Some(current) if current.queue == planned.queue => "originalsRetention",
        Some(_) => "originalsQueue",
        None => "keepOriginals",
    };
    Some(format!(
        "the plan reports that {}, but replayPolicy.{changed} has changed since: make a new replay",
        describe_kept_originals(&planned, words)
    ))
}

/// Routes don't show the applications that publish their own dead letters, so only the messages show a shared queue.
pub(super) fn check_assumed_origin(counter: &SelectionCounter, run: &RunSettings) -> Option<Finding> {
    let broker = counter.broker.capabilities();
    let counts = counter.counts();
    let criteria = &run.criteria;
    let selects_own = !criteria.causes.is_empty()
        || !criteria.message_ids.is_empty()
        || !criteria.fingerprints.is_empty()
        || !criteria.headers.is_empty()
        || !criteria.routing_keys.is_empty()
        || criteria.expression.is_some();
    let is_shared = counts.left.contains_key(&KeptReason::OtherQueue);
    let message = format!(
        "other {} share this dead-letter {}, and some {} don't record where they have failed: select yours by causes, \
         headers or an expression",
        broker.words.queues, broker.words.queue, broker.words.messages
    );
    (is_shared && counts.assumed_own > 0 && !selects_own)
        .then(|| Finding::error(FindingCode::QueueAssumed, message))
}

/// A FIFO queue deletes each handled message, so no read shows whether a group has continued after its dead letters.
pub(super) fn check_ordered_groups(counter: &SelectionCounter, run: &RunSettings) -> Option<Finding> {
    let is_undecided = ReplayOperation::of(run) == ReplayOperation::Replay && !run.outdated.takes_all();
    let groups = Some(counter.groups.count_planned()).filter(|count| *count > 0 && is_undecided)?;
    let include = match run.names {
        SettingNames::Fields => {
            "select.outdated: Include (--outdated include), or replayPolicy.messagesAre: Events"
        }
        SettingNames::Flags => "--outdated include",
        SettingNames::Form(_) => "\"replay all\"",
    };
    let (by_group, discard) = match run.names {
        SettingNames::Flags => (" (--message-group)", " (--to discard)"),
        SettingNames::Fields | SettingNames::Form(_) => ("", ""),
    };
    let message = format!(
        "the selected messages of {} stay, because consumers may have handled later messages of their group, whose data a \
         replay could overwrite: if every message counts, use {include}. If only the last one counts, do that only for \
         the groups that you have checked{by_group}, and discard the others{discard}",
        formatting::counted(groups, "group")
    );
    Some(Finding::error(FindingCode::OutdatedHeld, message))
}

pub(super) fn estimated_depth_finding(words: BrokerWords) -> Finding {
    let message = format!(
        "only the named {} were read, so the count of the {} is an upper bound",
        words.messages, words.queue
    );
    Finding::info(FindingCode::DepthEstimated, message)
}
