//! Plan, progress and summary of a replay as text.
//!
//! Producers choose the values of headers, so control characters in them are escaped.

use std::fmt::Write as _;
use std::io::IsTerminal;
use std::sync::LazyLock;

use jiff::Timestamp;
use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::cause::UNTYPED_ERROR;
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_dead_letter::words::BrokerWords;
use redrive_replay::plan::counts::MAX_PLANNED_VARIANTS;
use redrive_resources::conditions::{ReplayReason, cut};
use redrive_resources::{
    Bucket, CauseCount, DlqReplay, Histogram, ReplayFrom, ReplayOperation, ReplayPlan, ReplayProgress,
    ReplaySummary, ReplayTo, StoredFinding,
};
use redrive_topology::finding::Severity;
use redrive_topology::formatting;
use redrive_topology::remedy_command::RemedyCommand;
use regex::Regex;
use textwrap::WordSeparator;
use textwrap::core::Word;

use super::settings::settings;
use crate::actions::replay::cause_rows::planned_rows;
use crate::actions::replay::edit_examples::describe_edit;
use crate::actions::replay::replay_result::result_figures;
use crate::cli::render::cause_cells::cause_table;
pub(in crate::cli) use crate::cli::render::escape::{clean, is_invisible, lines};
use crate::cli::render::suggested_command::SuggestedCommand;
pub(in crate::cli) use crate::cli::render::units::number;
use crate::cli::render::wrap::{WIDTH, at_spaces, fill};

/// The maximum number of values in one section of the histogram.
const SHOWN: usize = 10;

/// The start of a wrapped line after the first.
const INDENT: &str = "    ";

/// Name, source, target, requester and justification of a replay.
pub(in crate::cli) fn head(replay: &DlqReplay, capabilities: Capabilities) -> String {
    let spec = &replay.spec;
    let meta = &replay.metadata;
    let mut out = match meta.namespace.as_deref() {
        Some(namespace) => format!("{namespace}/{}", meta.name.as_deref().unwrap_or_default()),
        None => meta.name.clone().unwrap_or_default(),
    };
    let _ = writeln!(
        out,
        ": {} of {} to {}{}",
        source(&spec.from()),
        clean(&spec.pipeline_ref.name),
        target(&replay.shown_target(), capabilities),
        if spec.dry_run { ", a dry run" } else { "" },
    );
    let by = spec.requested_by.as_deref().unwrap_or("an unknown user");
    let _ = writeln!(out, "requested by {}: {}", clean(by), clean(&spec.justification));
    out
}

fn source(from: &ReplayFrom) -> String {
    match from {
        ReplayFrom::DeadLetter {} => "dead letters".to_owned(),
        ReplayFrom::Quarantine(one) => format!("quarantine {}", one.category),
        ReplayFrom::ParkingLot {} => "the parking lot".to_owned(),
        ReplayFrom::Originals(undone) => format!("the originals of {}", clean(&undone.of)),
        ReplayFrom::Queue(queue) => format!("queue {}", clean(&queue.name)),
    }
}

fn target(to: &ReplayTo, capabilities: Capabilities) -> String {
    let words = capabilities.words;
    match to {
        ReplayTo::WorkQueue {} => format!("the {}", words.work_queue),
        ReplayTo::Origin {} => "their original exchanges".to_owned(),
        ReplayTo::Quarantine(one) => format!("quarantine {}", one.category),
        ReplayTo::ParkingLot {} => "the parking lot".to_owned(),
        ReplayTo::DeadLetter {} => "the dead letters".to_owned(),
        ReplayTo::Queue(queue) if capabilities.kind.is_function(&queue.name) => clean(&queue.name),
        ReplayTo::Queue(queue) => format!("{} {}", words.queue, clean(&queue.name)),
        ReplayTo::Exchange(exchange) => {
            format!("exchange {} with key {:?}", clean(&exchange.name), exchange.routing_key)
        }
        ReplayTo::Discard {} => format!("be {}", words.deleted),
        ReplayTo::Edited(_) => "their target".to_owned(),
    }
}

/// The maximum number of messages that a replay moves.
pub(in crate::cli) fn most(replay: &DlqReplay, plan: &ReplayPlan) -> i64 {
    let limit = replay.spec.select.as_ref().and_then(|select| select.limit);
    let approved = replay.spec.approval.as_ref().map(|approval| approval.max_messages);
    limit.into_iter().chain(approved).fold(plan.max_messages(), i64::min)
}

/// The operation of these plans with their messages, including those that their groups hide.
pub(super) fn planned_action(
    operation: ReplayOperation,
    plans: &[(&DlqReplay, &ReplayPlan)],
    capabilities: Capabilities,
) -> String {
    let seen = plans.iter().map(|(replay, plan)| most(replay, plan).min(plan.movable())).sum();
    let mut open = plans.iter().filter(|(replay, plan)| may_move_unseen(replay, plan));
    let rest = match open.next().map(|(replay, _)| replay.message_limit()) {
        None => "",
        Some(None) => " and the unseen rest of their groups",
        Some(Some(_)) => " and the unseen rest of their groups, up to the limit",
    };
    action(operation, seen, capabilities) + rest
}

fn may_move_unseen(replay: &DlqReplay, plan: &ReplayPlan) -> bool {
    plan.has_unseen_messages() && replay.message_limit().is_none_or(|limit| limit > plan.matching)
}

/// An operation with its number of messages: `delete 5 messages`.
pub(in crate::cli) fn action(
    operation: ReplayOperation,
    messages: i64,
    capabilities: Capabilities,
) -> String {
    let words = capabilities.words;
    let noun = if messages == 1 { words.message } else { words.messages };
    let effect = match operation {
        ReplayOperation::Discard if capabilities.has_ledger => " without erasing anything",
        _ => "",
    };
    format!("{} {} {noun}{effect}", operation.verb(words), number(messages))
}

/// Such as `no message was moved`.
pub(super) fn nothing_done(operation: ReplayOperation, words: BrokerWords) -> String {
    format!("no {} was {}", words.message, operation.participle(words))
}

/// The plan of a replay, as `redrive replay` and `redrive approve` print it.
/// It has the texts and times of the `known` causes.
pub(crate) fn plan_with_causes(
    replay: &DlqReplay,
    plan: &ReplayPlan,
    known: &[CauseRow],
    capabilities: Capabilities,
) -> String {
    plan_at(replay, plan, known, Timestamp::now(), capabilities)
}

/// One line for each variant of a cause that has several.
pub(super) fn variants(plan: &ReplayPlan, cause: &CauseRow) -> Vec<String> {
    let to_line = |Bucket { value, count }| cut(&format!("{}  {}", number(count), clean(&value)), WIDTH - 2);
    variant_buckets(plan, cause).into_iter().map(to_line).collect()
}

/// The variants of a cause that has several, and the rest of its messages.
fn variant_buckets(plan: &ReplayPlan, cause: &CauseRow) -> Vec<Bucket> {
    let listed = plan.variants_of(&cause.id).take(MAX_PLANNED_VARIANTS).map(|variant| Bucket {
        value: format!("{}  {}", variant.id, variant.description()).trim_end().to_owned(),
        count: variant.count,
    });
    let mut rows: Vec<_> = listed.collect();
    let rest = cause.count.cast_signed() - rows.iter().map(|row| row.count).sum::<i64>();
    if !rows.is_empty() && rest > 0 {
        rows.push(Bucket { value: "other variants".to_owned(), count: rest });
    }
    rows
}

/// Suggests `redrive inspect` for the error texts, which a status omits because they can contain personal data.
pub(super) fn error_text_hint(replay: &DlqReplay) -> Option<String> {
    let is_untyped = |cause: &CauseCount| cause.summary == UNTYPED_ERROR;
    replay.plan().filter(|plan| !plan.variants.is_empty() || plan.causes.iter().any(is_untyped))?;
    let command = SuggestedCommand::new(&["inspect", &replay.spec.pipeline_ref.name])
        .with([("-n", replay.metadata.namespace.as_ref()?)]);
    (replay.spec.from() == ReplayFrom::DeadLetter {}).then(|| format!("See the error texts: {command}\n"))
}

pub(super) fn dry_run(operation: ReplayOperation, words: BrokerWords) -> String {
    format!("This is a dry run: {}.\n", nothing_done(operation, words))
}

/// The operation, with the numbers that the plan knows.
fn planned_counts(replay: &DlqReplay, plan: &ReplayPlan, capabilities: Capabilities) -> String {
    let words = capabilities.words;
    let operation = replay.spec.operation();
    let mut out = String::new();
    if plan.is_uncounted() {
        row(&mut out, "Operation", operation.verb(words));
        if plan.in_queue > 0 {
            row(&mut out, &format!("In the {}", words.queue), &number(plan.in_queue));
        }
        row(&mut out, "Selected", "not counted, because a check has failed");
        return out;
    }
    let most = most(replay, plan);
    row(&mut out, "Operation", &planned_action(operation, &[(replay, plan)], capabilities));
    row(&mut out, &format!("In the {}", words.queue), &number(plan.in_queue));
    let limited = match operation {
        _ if most >= plan.matching => String::new(),
        ReplayOperation::Replay => format!(", of which {} move", number(most)),
        _ => format!(", of which {} will be {}", number(most), operation.participle(words)),
    };
    let bound = if plan.has_unseen_messages() { "at least " } else { "" };
    row(&mut out, "Selected", &format!("{bound}{}{limited}", number(plan.matching)));
    out
}

pub(super) fn overview(replay: &DlqReplay, plan: &ReplayPlan, capabilities: Capabilities) -> String {
    let operation = replay.spec.operation();
    let mut out = format!("{}\n{}", head(replay, capabilities), planned_counts(replay, plan, capabilities));
    duration_row(&mut out, replay, plan, capabilities);
    if !matches!(operation, ReplayOperation::Discard | ReplayOperation::Undo) {
        row(&mut out, "Reaches", &routes(plan, capabilities.words));
    }
    for (index, statement) in replay.spec.edit().into_iter().flat_map(describe_edit).enumerate() {
        row(&mut out, if index == 0 { "Edit" } else { "" }, &clean(&statement));
    }
    out
}

pub(super) fn duration_row(
    out: &mut String,
    replay: &DlqReplay,
    plan: &ReplayPlan,
    capabilities: Capabilities,
) {
    let Some(expected) = plan.expected_duration else { return };
    // With leased reads, the replay guard also reads the queue, and waits for a backlog of the target.
    let may_take_longer = replay.spec.is_adaptive() || capabilities.has_leased_reads;
    let (name, bound) = if may_take_longer { ("Takes", "at least ") } else { ("Takes about", "") };
    row(out, name, &format!("{bound}{}", formatting::span(expected.as_millis())));
}

fn plan_at(
    replay: &DlqReplay,
    plan: &ReplayPlan,
    known: &[CauseRow],
    now: Timestamp,
    capabilities: Capabilities,
) -> String {
    let operation = replay.spec.operation();
    let mut out = overview(replay, plan, capabilities);
    if plan.colliding_ids > 0 {
        row(
            &mut out,
            "Same id",
            &format!("{}, which consumers can't tell apart by their id", number(plan.colliding_ids)),
        );
    }
    for (name, parts) in settings(replay, capabilities) {
        for (index, part) in parts.iter().enumerate() {
            row(&mut out, if index == 0 { &name } else { "" }, &clean(part));
        }
    }
    row(&mut out, "Plan", &clean(&plan.hash));
    row(&mut out, "Plan age", &age(plan.made.0, now));
    scope(&mut out, replay, plan, capabilities.words);
    let causes = planned_rows(plan, known);
    if known.is_empty() {
        let to_bucket = |cause: &CauseRow| Bucket {
            value: format!("{}  {}", cause.id, cause.summary),
            count: cause.count.cast_signed(),
        };
        buckets(&mut out, "cause", &Vec::from_iter(causes.iter().map(to_bucket)), capabilities);
    } else if !causes.is_empty() {
        let _ = write!(out, "\nBy cause\n{}", cause_table(&causes, |_| Vec::new(), now, capabilities.words));
    }
    for cause in causes.iter().take(SHOWN) {
        let name = format!("variant of {}", clean(&cause.id));
        buckets(&mut out, &name, &variant_buckets(plan, cause), capabilities);
    }
    out.extend(error_text_hint(replay));
    if let Some(found) = &plan.histogram {
        histogram(&mut out, found, capabilities);
    }
    if !plan.findings.is_empty() {
        out.push_str("\nFindings\n");
        finding_lines(&mut out, &plan.findings, operation);
    }
    out
}

fn age(made: Timestamp, now: Timestamp) -> String {
    match now.duration_since(made).as_mins() {
        ..=0 => "under 1m".to_owned(),
        minutes => format!("{}, made at {made}", formatting::span(minutes * 60_000)),
    }
}

/// Which messages the plan covers. The plan of an older operator is neither exact nor has a cut-off.
fn scope(out: &mut String, replay: &DlqReplay, plan: &ReplayPlan, words: BrokerWords) {
    match (&plan.exact, &plan.cut_off) {
        (Some(_), _) => {
            row(out, "Scope", &format!("exact: the plan names its {}, and covers no others", words.messages))
        }
        (_, Some(time)) if plan.moves_groups() => row(
            out,
            "Scope",
            &format!("groups: their {messages} that arrived up to {}", time.0, messages = words.messages),
        ),
        (_, Some(time)) => row(
            out,
            "Scope",
            &format!("cut-off: matching {messages} that failed up to {}", time.0, messages = words.messages),
        ),
        (None, None) => return,
    }
    let is_binding = plan.for_review || replay.spec.approval.is_some() || replay.admission().is_some();
    if !is_binding && !replay.spec.dry_run && replay.spec.operation() != ReplayOperation::Discard {
        row(out, "", "without an approval, a delayed start makes a new plan");
    }
}

pub(super) fn row(out: &mut String, name: &str, text: &str) {
    let _ = writeln!(out, "{:<14}{text}", name);
}

pub(super) fn routes(plan: &ReplayPlan, words: BrokerWords) -> String {
    if plan.routes.is_empty() {
        return match plan.route_count {
            0 => format!("no known {}", words.queue),
            count => format!("{count} queues"),
        };
    }
    let mut text = plan.routes.iter().map(|queue| clean(queue)).collect::<Vec<_>>().join(", ");
    let more = usize::try_from(plan.route_count).unwrap_or(0).saturating_sub(plan.routes.len());
    if more > 0 {
        let _ = write!(text, " and {more} more");
    }
    text
}

/// Counts of the selected messages by several properties, each with its most frequent values.
fn histogram(out: &mut String, found: &Histogram, capabilities: Capabilities) {
    let reasons = (capabilities.kind != BrokerKind::Sqs).then_some(("reason", &found.reasons));
    let others = [("error type", &found.error_types), ("origin", &found.origins), ("age", &found.ages)];
    for (name, values) in reasons.into_iter().chain(others).filter(|(_, values)| values.len() > 1) {
        buckets(out, name, values, capabilities);
    }
    for header in &found.headers {
        buckets(out, &format!("header {}", clean(&header.name)), &header.values, capabilities);
    }
}

/// Appends a histogram section with the most frequent values and their counts.
pub(in crate::cli) fn buckets(out: &mut String, name: &str, values: &[Bucket], capabilities: Capabilities) {
    // An origin is an exchange with a routing key, or a subject.
    let name = match name {
        "origin" if capabilities.has_exchanges => name,
        "origin" if capabilities.has_routing_keys => capabilities.words.key,
        "origin" => return,
        _ => name,
    };
    if values.is_empty() {
        return;
    }
    let _ = writeln!(out, "\nBy {name}");
    let (without, values): (Vec<_>, Vec<_>) = values.iter().partition(|bucket| bucket.value == Bucket::NONE);
    let (shown, rest) = values.split_at(values.len().min(SHOWN));
    let rest =
        Bucket { value: Bucket::ALL_OTHERS.to_owned(), count: rest.iter().map(|bucket| bucket.count).sum() };
    let rows: Vec<&Bucket> =
        shown.iter().copied().chain((rest.count > 0).then_some(&rest)).chain(without).collect();
    let width = rows.iter().map(|bucket| number(bucket.count).len()).max().unwrap_or(0);
    for bucket in rows {
        let _ = writeln!(out, "  {:>width$}  {}", number(bucket.count), clean(&bucket.value));
    }
}

pub(super) fn finding_lines(out: &mut String, found: &[StoredFinding], operation: ReplayOperation) {
    let mut sorted: Vec<&StoredFinding> = found.iter().collect();
    sorted.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    for finding in sorted {
        let mark = match finding.severity {
            Severity::Info => "  - ",
            Severity::Warning => "  ! warning: ",
            Severity::Error => &format!("  ! the {} can't start: ", operation.noun()),
        };
        // A wrapped command can't be pasted.
        let message = clean(&finding.message);
        let (prose, command) = RemedyCommand::split_message(&message);
        paragraph(out, mark, &format!("{prose} [{}]", clean(finding.code.as_str())));
        if let Some(command) = command {
            let _ = writeln!(out, "    {command}");
        }
    }
}

/// Appends wrapped text whose first line starts with `mark`.
pub(in crate::cli) fn paragraph(out: &mut String, mark: &str, text: &str) {
    fill(out, mark, INDENT, text);
}

/// Wraps long lines. Commands stay on one line, so that they can be pasted.
pub(super) fn wrap(text: &str) -> String {
    static WORDS: LazyLock<Regex> = LazyLock::new(|| {
        Regex::new(r"^redrive .*|(?:`[^`]*`|rabbitmqctl .*|kubectl patch .*|[^ ])+ *")
            .expect("a valid pattern")
    });
    let words =
        WordSeparator::Custom(|line| Box::new(WORDS.find_iter(line).map(|word| Word::from(word.as_str()))));
    let mut out = String::new();
    for line in text.lines() {
        let (indent, rest) = line.split_at(line.len() - line.trim_start().len());
        let options = at_spaces(WIDTH).word_separator(words).initial_indent(indent).subsequent_indent(INDENT);
        let _ = writeln!(out, "{}", textwrap::fill(rest, options));
    }
    out
}

/// Wraps the text for a terminal. Scripts get whole lines.
pub(super) fn wrap_for(stream: &impl IsTerminal, text: String) -> String {
    if stream.is_terminal() { wrap(&text) } else { text }
}

/// Whether the replay is running.
pub(in crate::cli) fn is_moving(replay: &DlqReplay) -> bool {
    replay.phase() == Some(ReplayReason::Running)
}

/// The warnings of a replay's plan.
pub(super) fn warnings(replay: &DlqReplay) -> impl Iterator<Item = String> {
    let findings = replay.status.iter().flat_map(|status| &status.plan).flat_map(|plan| &plan.findings);
    findings.filter(|finding| finding.severity == Severity::Warning).map(|finding| clean(&finding.message))
}

/// The phase with its reason, such as `Paused: 12 of the last 50 failed again`.
pub(in crate::cli) fn phase(replay: &DlqReplay) -> String {
    clean(&replay.describe_phase())
}

/// The progress in one line.
pub(in crate::cli) fn progress(replay: &DlqReplay, progress: &ReplayProgress, words: BrokerWords) -> String {
    let plan = replay.status.as_ref().and_then(|status| status.plan.as_ref());
    let of = plan
        .filter(|plan| !may_move_unseen(replay, plan))
        .map(|plan| format!(" of {}", number(most(replay, plan))))
        .unwrap_or_default();
    let done = replay.spec.operation().participle(words);
    let mut text = format!("{}{of} {done}, {} read", number(progress.replayed), number(progress.examined));
    if progress.failed > 0 {
        let _ = write!(text, ", {} failed", number(progress.failed));
    }
    if progress.skipped > 0 {
        let _ = write!(text, ", {} skipped", number(progress.skipped));
    }
    if let Some(count) = progress.disappeared {
        let _ = write!(text, ", {} disappeared", number(count));
    }
    if let Some(count) = progress.returned.filter(|count| *count > 0) {
        let _ = write!(text, ", {} failed again", number(count));
    }
    if progress.beyond_fence > 0 {
        let _ = write!(text, ", up to {} that arrived after the start", number(progress.beyond_fence));
    }
    if let Some(rate) = &progress.rate {
        let _ = write!(text, ", {}/s", clean(rate));
    }
    if let Some(eta) = progress.eta {
        let _ = write!(text, ", {} left", formatting::span(eta.as_millis()));
    }
    text
}

pub(super) fn result_line(ended: &ReplaySummary) -> String {
    format!("{}: {}\n", ended.result, lines(&ended.message))
}

/// All counts of a result.
pub(super) fn figures(replay: &DlqReplay, ended: &ReplaySummary, words: BrokerWords) -> String {
    let figures = result_figures(replay, ended, number, words);
    if figures.is_empty() {
        return String::new();
    }
    let mut out = "\n".to_owned();
    for figure in figures {
        row(&mut out, &figure.label, &number(figure.count));
        figure.details.iter().for_each(|detail| row(&mut out, "", &format!("- {}", detail)));
    }
    let progress = replay.progress();
    if let Some(count) = progress.map(|progress| progress.beyond_fence).filter(|count| *count > 0) {
        row(&mut out, "Newer", &format!("up to {}, which arrived after the start", number(count)));
    }
    out += &unmovable_messages(replay, words);
    if let Some(started) = &ended.started {
        let took = ended.finished.0.duration_since(started.0).as_millis();
        row(&mut out, "Took", &formatting::span(i64::try_from(took).unwrap_or(i64::MAX)));
    }
    out
}

pub(super) fn unmovable_messages(replay: &DlqReplay, words: BrokerWords) -> String {
    let to_line = |message: &String| {
        format!("can't be published again, and stays in the {}: {}\n", words.queue, clean(message))
    };
    replay.progress().into_iter().flat_map(|progress| &progress.unmovable_messages).map(to_line).collect()
}

#[cfg(test)]
mod tests;
