//! Findings about the messages.

use redrive_dead_letter::words::BrokerWords;
use redrive_topology::finding::Finding;
use redrive_topology::finding_code::FindingCode;

use super::super::counts::SelectionCounts;
use super::{PlannedRead, RequestedRun, describe_superseded};
use crate::settings::KeptReason;
use crate::settings::setting_names::{NamedSetting, SettingNames};

/// Bytes that a replay may add to the headers, names included: ids and counts, and the origin
/// with up to three names of 255 bytes.
const ADDED: usize = 1_536;

pub(super) fn check(
    read: PlannedRead,
    asked: &RequestedRun,
    counts: &SelectionCounts,
    names: SettingNames,
    found: &mut Vec<Finding>,
) {
    let words = read.broker.capabilities().words;
    let unmovable = counts.left.get(&KeptReason::Unmovable).copied().unwrap_or_default();
    // An earlier finding has the exact reason, if that is known.
    if found.iter().all(|finding| finding.code != FindingCode::Unmovable) {
        warn(found, FindingCode::Unmovable, unmovable, read.broker.sentences().unmovable, words);
    }
    check_selected(asked, counts, names, found, words);
    check_compatibility(counts, names, found, words);
    check_edit(counts, found, words);
    check_unselected(read, counts, names, found);
    check_room(read, counts, found);
    let ready = read.ready.unwrap_or_default();
    if counts.examined >= asked.scan_limit && ready > counts.examined {
        let message = format!(
            "only the first {} of {ready} {messages} were read, and all numbers of the plan refer to these: raise {} to read more",
            counts.examined,
            names.name(NamedSetting::SCAN_LIMIT),
            messages = words.messages
        );
        found.push(Finding::warning(FindingCode::ScanLimit, message));
    }
    if !read.is_discard && counts.stale_replies > 0 {
        let message = format!(
            "some {} expect a reply on a closed channel: they are moved, but the reply reaches no client",
            words.messages
        );
        found.push(Finding::info(FindingCode::StaleReplyTo, message));
    }
    let types = &counts.histogram.error_types;
    if counts.matching > 0 && types.values.is_empty() {
        let page = read.broker.sentences().error_guide;
        let message = format!(
            "no {message} has an error type, so {messages} can't be selected by it: {page} shows how a consumer reports one",
            messages = words.messages,
            message = words.message
        );
        found.push(Finding::info(FindingCode::NoErrorTypes, message));
    }
}

fn check_selected(
    asked: &RequestedRun,
    counts: &SelectionCounts,
    names: SettingNames,
    found: &mut Vec<Finding>,
    words: BrokerWords,
) {
    let left = |left: KeptReason| counts.left.get(&left).copied().unwrap_or_default();
    let mut count = |check, count, message: &str| warn(found, check, count, message, words);
    count(
        FindingCode::UnknownOrigin,
        left(KeptReason::UnknownOrigin),
        &format!(
            "have no known origin, or one that is not an exchange of the pipeline: they stay in the {}, so use to.workQueue for them",
            words.queue
        ),
    );
    let (max_replays, remedy) = describe_replay_limit(names);
    count(
        FindingCode::TooManyReplays,
        left(KeptReason::TooManyReplays),
        &format!("have reached {max_replays} and stay in the {}: {remedy}", words.queue),
    );
    count(
        FindingCode::ReplayLimit,
        counts.over_limit,
        &format!("have reached {max_replays}: they move to the quarantine replay-limit"),
    );
    count(
        FindingCode::CollidingIds,
        counts.colliding,
        &format!(
            "have the same replay id as another {}, as they are identical: consumers that drop known ids drop them",
            words.message
        ),
    );
    count(
        FindingCode::QueueAssumed,
        counts.assumed_own,
        &format!(
            "name no {queue} in which they have failed, and count as this pipeline's: if other applications publish to this dead-letter {queue} too, select yours by causes",
            queue = words.queue
        ),
    );
    let kept = if asked.keep_expiration { counts.expiring } else { 0 };
    let expiration = names.name(NamedSetting::EXPIRATION);
    let drop_expiration = match names {
        SettingNames::Fields => format!("use {expiration} Drop"),
        SettingNames::Flags | SettingNames::Form(_) => format!("leave out {expiration}"),
    };
    count(
        FindingCode::ExpirationKept,
        kept,
        &format!(
            "keep their own time to live, and expire if no consumer takes them in that time: {drop_expiration}, or start the consumers first"
        ),
    );
}

/// The name of the limit, and how to raise it. The findings of a `DlqReplay` appear in kubectl, commands and the console.
fn describe_replay_limit(names: SettingNames) -> (String, String) {
    let setting = NamedSetting::MAX_REPLAYS;
    match names {
        SettingNames::Fields => (
            names.name(setting),
            format!(
                "raise that limit in a new replay ({}, or \"Replay again\" in the console's form)",
                setting.flag
            ),
        ),
        SettingNames::Flags => (names.name(setting), "raise that limit".to_owned()),
        SettingNames::Form(_) => {
            ("the limit of replays".to_owned(), "choose \"Replay again\" in the form".to_owned())
        }
    }
}

fn check_compatibility(
    counts: &SelectionCounts,
    names: SettingNames,
    found: &mut Vec<Finding>,
    words: BrokerWords,
) {
    let setting = names.name(NamedSetting::ALLOW_INCOMPATIBLE);
    let allow = match names {
        SettingNames::Fields => format!("set {setting} ({})", NamedSetting::ALLOW_INCOMPATIBLE.flag),
        SettingNames::Flags | SettingNames::Form(_) => format!("add {setting}"),
    };
    let (check, result) = match counts.left.contains_key(&KeptReason::Incompatible) {
        true => (
            FindingCode::Incompatible,
            format!("they stay in the {}; to move them anyway, {allow}", words.queue),
        ),
        false => (FindingCode::IncompatibleAllowed, format!("they move, as {setting} permits")),
    };
    for ((name, why), count) in &counts.incompatible {
        warn(found, check, *count, &format!("({name}) {}: {result}", why.explanation()), words);
    }
}

fn check_edit(counts: &SelectionCounts, found: &mut Vec<Finding>, words: BrokerWords) {
    let reasons = counts.left.iter().filter_map(|(why, count)| match why {
        KeptReason::EditNotApplicable(why) => Some(format!("{why} ({count} in all)")),
        _ => None,
    });
    let reasons = Vec::from_iter(reasons).join("; ");
    if !reasons.is_empty() {
        found.push(Finding::warning(
            FindingCode::EditNotApplicable,
            format!(
                "some {messages} can't be edited, and stay in the {queue}: {reasons}",
                queue = words.queue,
                messages = words.messages
            ),
        ));
    }
}

/// Messages that the selection leaves although its author may expect them to move.
fn check_unselected(
    read: PlannedRead,
    counts: &SelectionCounts,
    names: SettingNames,
    found: &mut Vec<Finding>,
) {
    let words = read.broker.capabilities().words;
    let explains_age = found.iter().any(|finding| finding.code == FindingCode::UnknownAge);
    let mut count = |check, count, message: &str| warn(found, check, count, message, words);
    count(
        FindingCode::OtherQueues,
        counts.left.get(&KeptReason::OtherQueue).copied().unwrap_or_default(),
        &format!(
            "have failed in a {queue} other than the pipeline's {work_queue}, and stay: replay them with their own pipeline, or name their {queue} in {}",
            names.name(NamedSetting::FIRST_DEATH_QUEUES),
            queue = words.queue,
            work_queue = words.work_queue
        ),
    );
    count(
        FindingCode::Superseded,
        counts.left.get(&KeptReason::Superseded).copied().unwrap_or_default(),
        &describe_superseded(words),
    );
    if !explains_age {
        count(FindingCode::UnknownAge, counts.unjudged.without_time, &describe_unknown_age(names));
    }
    count(
        FindingCode::UnknownReason,
        counts.unjudged.without_death,
        &format!(
            "were published to this {queue}, and have no dead-letter reason or {queue}, so they are not selected: select them by their error type",
            queue = words.queue
        ),
    );
    let by_key = if read.broker.capabilities().has_routing_keys { "routingKeys or " } else { "" };
    count(
        FindingCode::UnknownQueue,
        counts.unjudged.without_queue,
        &format!(
            "have an unknown {work_queue}, and stay because other {queues} share this dead-letter {queue}: select yours by {by_key}messageIds",
            queue = words.queue,
            queues = words.queues,
            work_queue = words.work_queue
        ),
    );
    let expression = names.name(NamedSetting::EXPRESSION);
    let error = counts.unjudged.first_error.as_deref().unwrap_or_default();
    count(
        FindingCode::ExpressionFailed,
        counts.unjudged.failed,
        &format!("make {expression} fail and are not selected; the first error: {error}"),
    );
}

fn describe_unknown_age(names: SettingNames) -> String {
    let older_than = names.short_name(NamedSetting::OLDER_THAN);
    let newer_than = names.short_name(NamedSetting::NEWER_THAN);
    let failed_after = names.short_name(NamedSetting::FAILED_AFTER);
    let failed_before = names.short_name(NamedSetting::FAILED_BEFORE);
    format!(
        "have no time of failure and no timestamp, so their age is unknown and they are not selected: select them without {older_than}, {newer_than}, {failed_after} and {failed_before}"
    )
}

fn warn(found: &mut Vec<Finding>, code: FindingCode, count: u64, message: &str, words: BrokerWords) {
    if count > 0 {
        found.push(Finding::warning(code, format!("some {} {message} ({count} in all)", words.messages)));
    }
}

/// Warns if the headers that a replay adds may not fit into the header frame.
fn check_room(read: PlannedRead, counts: &SelectionCounts, found: &mut Vec<Finding>) {
    let words = read.broker.capabilities().words;
    let most = read.max_header_size as usize;
    if most == 0 || read.is_discard || counts.largest_headers + ADDED <= most {
        return;
    }
    let message = format!(
        "the largest headers take {} of the {most} bytes of a frame: {messages} without room for the origin headers move without them",
        counts.largest_headers,
        messages = words.messages
    );
    found.push(Finding::warning(FindingCode::HeadersRoom, message));
}
