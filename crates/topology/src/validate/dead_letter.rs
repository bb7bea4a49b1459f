//! The DLQ and its quarantine categories.

use super::super::model::{Arg, QueueType};
use super::super::names;
use super::super::pipeline::REPLAY_LIMIT_CATEGORY;
use super::super::problem::Problems;
use super::super::spec::{Mode, PipelineSpec, QuarantineSpec};
use super::MAX_TTL;

/// The broker's reasons for dead-lettering, as in `x-death`.
const REASONS: [&str; 4] = ["rejected", "expired", "maxlen", "delivery_limit"];

pub(super) fn check(spec: &PipelineSpec, problems: &mut Problems) {
    let dead_letter = &spec.dead_letter;
    problems.check_range("deadLetter.retention", dead_letter.retention, 1, MAX_TTL, "ms");
    problems.check_range("deadLetter.maxLength", dead_letter.max_length, 1, i64::MAX, "messages");
    let loses_when_full = spec.source.kind == QueueType::Classic || dead_letter.kind == QueueType::Classic;
    if dead_letter.max_length.is_some() && loses_when_full {
        problems.add(
            "deadLetter.maxLength",
            "classic queues lose messages while the DLQ is full: remove maxLength, or use quorum queues",
        );
    }
    if let Some(token) =
        ["{attempt}", "{delay}"].into_iter().find(|token| dead_letter.template.contains(token))
    {
        problems.add(
            "deadLetter.name",
            format!("has {token}, but all retry queues share one DLQ: use {{queue}} alone"),
        );
    }
    let mut refuse = |why: &str| problems.add("deadLetter.additionalQueues", why);
    if !dead_letter.additional_queues.is_empty() && !dead_letter.is_external {
        refuse("needs ownership External: use quarantine for queues that Redrive declares");
    }
    for name in dead_letter.additional_queues.iter().filter(|name| !name.contains("{queue}")) {
        refuse(&format!(
            "{name:?} must be named after its work queue: write {{queue}} in it, or make it the main DLQ"
        ));
    }
    for (index, category) in dead_letter.quarantine.iter().enumerate() {
        check_category(spec, index, category, problems);
    }
}

fn check_category(spec: &PipelineSpec, index: usize, category: &QuarantineSpec, problems: &mut Problems) {
    let field = format!("deadLetter.quarantine[{index}]");
    let name = &category.name;
    if name == REPLAY_LIMIT_CATEGORY {
        problems.add(&field, "the category replay-limit is reserved for replays: use another name");
    }
    if !is_category(name) {
        problems.add(
            &field,
            format!("category {name:?}: use 1 to 40 of a-z, 0-9 and '-', not starting with '-'"),
        );
    }
    if spec.dead_letter.quarantine[..index].iter().any(|other| other.name == *name) {
        problems.add(&field, format!("category {name:?} is listed twice: merge the two"));
    }
    if category.reasons.is_empty() && category.headers.is_empty() {
        problems.add(&field, "has neither reasons nor headers and would match everything: add one");
    }
    for reason in category.reasons.iter().filter(|reason| !REASONS.contains(&reason.as_str())) {
        problems.add(&field, format!("the broker has no reason {reason:?}: use {}", REASONS.join(", ")));
    }
    if spec.mode == Mode::Broker
        && category.headers.is_empty()
        && category.reasons.iter().any(|r| r == "rejected")
    {
        problems.add(
            &field,
            "matches every rejected message, so that none would be retried: add headers, or use mode None",
        );
    }
    for (header, value) in &category.headers {
        let reserved = header == "x-match" || header.starts_with("x-last-death-");
        if reserved {
            problems
                .add(&field, format!("the header {header:?} is set by Redrive or the broker: use reasons"));
        } else if header.is_empty() || header.len() > names::MAX_NAME_BYTES {
            problems.add(&field, format!("the header {header:?} has {} bytes: write 1 to 255", header.len()));
        }
        if matches!(value, Arg::Other(_)) {
            problems
                .add(&field, format!("the header {header:?} is not a string, integer or boolean: use one"));
        }
    }
}

fn is_category(name: &str) -> bool {
    let allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    (1..=40).contains(&name.len()) && name.bytes().all(allowed) && !name.starts_with('-')
}
