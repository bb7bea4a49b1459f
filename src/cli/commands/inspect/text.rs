//! The report of an inspection as text. Its strings are already escaped.

mod causes;

use std::fmt::Write as _;

use redrive_brokers::interface::Capabilities;
use redrive_dead_letter::framework::{CustomFrameworkRow, FrameworkColumn};
use redrive_dead_letter::message::broker::BrokerKind;
use redrive_topology::formatting::counted;

use super::commands::InspectCommands;
use super::retries;
use crate::actions::access::leased_read::mark_count;
use crate::actions::read::collection::note_label;
use crate::actions::read::inspect::{CauseReport, CountsBy, InspectReport, MessageSample};
use crate::actions::read::retry_report::RetryReport;
use crate::cli::commands::replay::text::{buckets, clean, number, paragraph};
use crate::cli::render::suggested_command::TERMINAL_COLUMNS;

/// The height of the short output, without sample messages.
const SCREEN_LINES: usize = 28;
/// The maximum number of causes in a command of the short output.
const MAX_SHORT_COMMAND_CAUSES: usize = 21;

pub(super) fn report(
    report: &InspectReport,
    retries: Option<&RetryReport>,
    commands: &InspectCommands,
    is_short: bool,
) -> String {
    let capabilities = report.capabilities;
    let mut out = totals(report, retries);
    report.route_notes.iter().for_each(|note| paragraph(&mut out, "Routes: ", note));
    for note in report.collection.iter().flat_map(|collection| &collection.notes) {
        paragraph(&mut out, note_label(note), &note.message);
    }
    if report.search.is_some() {
        return out + &matches(report, commands, is_short);
    }
    out += &not_read(report);
    if report.without_match > 0 {
        let _ =
            writeln!(out, "{} not shown: they have other causes or variants", count(report.without_match));
    }
    if report.later > 0 {
        let later = count(report.later);
        let _ = writeln!(
            out,
            "{later} not counted: dead-lettered since the command started, or by a broker whose clock is ahead"
        );
    }
    let next_step = report
        .rows
        .first()
        .filter(|row| is_short && row.replay_command.is_some())
        .map(|row| next_step(row, commands))
        .unwrap_or_default();
    if !report.rows.is_empty() {
        let advice = advice(report, commands, is_short);
        let used = [&out, &advice, &next_step].iter().map(|text| text.lines().count()).sum();
        out.extend([causes::describe(report, is_short.then(|| SCREEN_LINES.saturating_sub(used))), advice]);
    }
    // Causes don't list the values of headers such as x-error-message, but --show-header can name them.
    let is_listed = |name: &str| report.rows.iter().flat_map(|row| &row.headers).any(|one| one.name == name);
    let is_requested = |counts: &CountsBy| {
        !commands.has_pipeline && counts.header.as_deref().is_some_and(|name| !is_listed(name))
    };
    for CountsBy { by, at_least, values, .. } in
        report.counts.iter().filter(|one| !is_short || is_requested(one))
    {
        buckets(
            &mut out,
            &format!("{by}{}", if *at_least { " (at least)" } else { "" }),
            values,
            capabilities,
        );
    }
    if !report.oldest.is_empty() {
        let order = if capabilities.has_leased_reads {
            "that were read"
        } else {
            &format!("in {} order", capabilities.words.queue)
        };
        out.push_str(&format!("\nThe first {} {order}\n", capabilities.words.messages));
    }
    for (position, message) in (1..).zip(&report.oldest) {
        sample(&mut out, position, message, capabilities);
    }
    out + &next_step
}

fn totals(report: &InspectReport, retries: Option<&RetryReport>) -> String {
    let capabilities = report.capabilities;
    let words = capabilities.words;
    let queue = &report.queue;
    let read = count(report.read);
    let noun = words.message;
    let is_estimate = capabilities.has_leased_reads && !report.coverage.is_complete();
    let mut out = match report.messages {
        Some(1) if !is_estimate => format!("{queue}: 1 {noun}, {read} read\n"),
        Some(messages) => {
            format!("{queue}: {} {noun}s, {read} of them read\n", mark_count(count(messages), is_estimate))
        }
        None => format!("{queue}: a stream, {read} messages read\n"),
    };
    if let Some(retrying) = report.retrying.filter(|count| *count > 0) {
        out += &retries::describe(&count(retrying), retries, report.time);
    }
    if let Some(expiry) = report.next_expiry {
        paragraph(&mut out, "Next expiry: ", &expiry.describe(report.time));
    }
    for (why, counts) in report.without_target.iter().filter(|(_, counts)| !counts.is_empty()) {
        paragraph(
            &mut out,
            &format!("{} without a target: ", count(counts.values().sum())),
            &why.to_string(),
        );
    }
    if !report.superseded.is_empty() {
        let originals = counted(report.superseded.values().sum::<u64>(), "kept original");
        let _ = writeln!(out, "{originals}, which a replay has already edited, moved or discarded");
    }
    if report.with_other_ids > 0 {
        let _ = writeln!(out, "{} not shown: they have other ids", count(report.with_other_ids));
    }
    if report.of_other_queues > 0 {
        let others = count(report.of_other_queues);
        let _ = writeln!(out, "{others} not shown: they have failed in other {}", words.queues);
    }
    if report.work_queue_unknown > 0 {
        let unknown = count(report.work_queue_unknown);
        let by_key = if capabilities.has_exchanges { "--routing-key, " } else { "" };
        out += &format!(
            "{unknown} with {} unknown: a replay needs {by_key}--message-id or --fingerprint\n",
            words.work_queue
        );
    }
    out
}

/// Advice on recovery, and on how to reveal hidden headers, hidden bodies and unreported errors.
fn advice(report: &InspectReport, commands: &InspectCommands, is_short: bool) -> String {
    let mut out = String::new();
    if !report.hidden_headers.is_empty() {
        let remedy = if commands.has_pipeline {
            "list them in replayPolicy.visibleHeaders"
        } else {
            "add --show-header NAME"
        };
        let line = format!("Hidden headers ({remedy}): {}", report.hidden_headers.join(", "));
        let _ = writeln!(out, "{}", fit(&line, is_short));
    }
    if !report.allows_bodies {
        out += "Bodies are hidden. To compare, search and show them, set replayPolicy.allowBody to true.\n";
    }
    let suggested = &report.suggested_framework_headers;
    if !suggested.is_empty() {
        out += &framework_lines(suggested, commands.has_pipeline);
    }
    let is_unreported = report
        .rows
        .first()
        .is_some_and(|largest| largest.routing_key.is_some() || largest.source_queue.is_some());
    if !report.unroutable.is_empty() {
        out += "Bind a queue for the unroutable messages, and replay them with --to origin.\n";
    } else if is_unreported && !suggested.contains_key(&FrameworkColumn::ErrorMessage) {
        out += &reporting_advice(commands, report.capabilities);
    }
    if let Some(note) = &commands.recovery_note {
        paragraph(&mut out, "", note);
    }
    if out.is_empty() { out } else { format!("\n{out}") }
}

fn reporting_advice(commands: &InspectCommands, capabilities: Capabilities) -> String {
    match capabilities.kind.sentences().error_reporting {
        Some(advice) => advice.to_owned(),
        None => {
            let command = commands.client.to_block();
            format!("Consumers can report why a message has failed. To print the code:\n{command}")
        }
    }
}

fn framework_lines(row: &CustomFrameworkRow, has_pipeline: bool) -> String {
    let place = if has_pipeline { "the pipeline's spec" } else { "a file for --framework-headers" };
    let mut out = format!("Some headers seem to record the failure. If they do, add to {place}:\n");
    out += "  frameworkHeaders:\n";
    for (column, header) in row {
        let _ = writeln!(out, "    {}: {header}", column.field());
    }
    out
}

fn next_step(largest: &CauseReport, commands: &InspectCommands) -> String {
    let (noun, ids) = match largest.variants.first() {
        Some(variant) => ("variant", std::slice::from_ref(&variant.id)),
        None => ("cause", largest.ids.as_slice()),
    };
    if ids.len() > MAX_SHORT_COMMAND_CAUSES {
        return "\n--details shows more, including the command that replays each row.\n".to_owned();
    }
    let part = if largest.traits.is_empty() { "" } else { " (a part: add --expression)" };
    let command = commands.replay_cause(largest, ids, None).to_block();
    let step = match commands.recovery_note {
        Some(_) => format!("If recovery leaves the first {noun}, fix and replay it"),
        None => format!("Once you have fixed the first {noun}, replay it"),
    };
    format!("\n--details shows more. {step}{part}:\n{command}")
}

fn matches(report: &InspectReport, commands: &InspectCommands, is_short: bool) -> String {
    let capabilities = report.capabilities;
    let (noun, them) = if report.shown() == 1 { ("match", "it") } else { ("matches", "all matches") };
    let mut out = format!("\n{} {noun}\n", count(report.shown()));
    for (position, message) in (1..).zip(&report.oldest) {
        let Some(matched) = message.matched.as_ref().filter(|_| is_short && message.body.is_none()) else {
            sample(&mut out, position, message, capabilities);
            continue;
        };
        let columns = [
            message.key.clone(),
            Some(message.fingerprint.clone()),
            message.work_queue_unknown.then(|| format!("{} unknown", capabilities.words.work_queue)),
            message.since.map(|time| time.to_string()),
            message.id.clone(),
            message.error_type.clone().or_else(|| message.reason.clone()),
        ];
        let heading: String = columns.iter().flatten().flat_map(|column| ["  ", column]).collect();
        let excerpt = format!("      {}: {}", matched.field, matched.excerpt);
        let _ = writeln!(out, "{}\n{}", fit(&heading, true), fit(&excerpt, true));
    }
    let unlisted = report.shown() - report.oldest.len() as u64;
    if unlisted > 0 {
        let _ = writeln!(out, "  {} more: raise --samples", count(unlisted));
    }
    let replay = commands.replay_matches(report).to_block();
    let discard = commands
        .discard_matches(report)
        .map(|command| format!("To discard {them}:\n{}", command.to_block()))
        .unwrap_or_default();
    let replayed = if commands.groups.is_empty() { them } else { "the whole group of each match" };
    let caveat = if commands.has_only_originals(report) { " nevertheless" } else { "" };
    format!("{out}\n{}To replay {replayed}{caveat}:\n{replay}{discard}", not_searched(report))
}

/// The answer of a search whose matches have all left the queue.
pub(super) fn without_match(report: &InspectReport, stories: &str, places: &str) -> String {
    let words = report.capabilities.words;
    let gaps = if report.search.is_some() { String::new() } else { not_read(report) };
    let read = counted(count(report.read), words.message);
    format!("{}: no match among {read}{}\n{stories}\n{places}{gaps}", report.queue, search_caveat(report))
}

/// Ends the sentence that reports no match, so that it does not pass for the result of a complete search.
pub(super) fn search_caveat(report: &InspectReport) -> String {
    match report.search.as_ref().map(|search| search.not_searched.as_slice()) {
        None | Some([]) => String::new(),
        Some(gaps) => clean(&format!(", but the search has left out {}", gaps.join("; "))),
    }
}

pub(super) fn not_read(report: &InspectReport) -> String {
    let mut out = String::new();
    for gap in &report.not_read {
        paragraph(&mut out, "Incomplete: ", gap);
    }
    out
}

fn not_searched(report: &InspectReport) -> String {
    let mut out = String::new();
    for gap in report.search.iter().flat_map(|search| &search.not_searched) {
        paragraph(&mut out, "Not searched: ", gap);
    }
    out
}

fn fit(line: &str, is_short: bool) -> String {
    if is_short { console::truncate_str(line, TERMINAL_COLUMNS, "…").into_owned() } else { line.to_owned() }
}

fn sample(out: &mut String, position: u64, message: &MessageSample, capabilities: Capabilities) {
    let _ = writeln!(out, "  {position}. {}", message.id.as_deref().unwrap_or("without an id"));
    let mut row = |name: &str, text: &str| {
        let _ = writeln!(out, "       {name:<12} {text}");
    };
    message.key.iter().for_each(|key| row("key", key));
    row("fingerprint", &message.fingerprint);
    message.matched.iter().for_each(|one| row("match", &format!("{}: {}", one.field, one.excerpt)));
    if let Some(origin) = message.origin.as_ref().filter(|_| capabilities.has_exchanges) {
        row("from", &format!("{:?} with key {:?}", origin.exchange, origin.routing_key));
    }
    message.subject.iter().for_each(|subject| row("subject", subject));
    message.stream_sequence.iter().for_each(|sequence| row("sequence", &sequence.to_string()));
    message.message_group.iter().for_each(|group| row("group", group));
    message.sent.iter().for_each(|time| row("sent", &time.to_string()));
    let writer = if capabilities.kind == BrokerKind::Sqs {
        "sent here by a service or the application"
    } else {
        "sent here by the application"
    };
    let reason = message.reason.as_deref().unwrap_or(writer);
    let first = message.first_queue.as_ref().map(|queue| format!(", first in {queue}")).unwrap_or_default();
    let since = message.since.map(|since| format!(", at {since} or later")).unwrap_or_default();
    row("dead letter", &format!("{reason}{first}{since}"));
    if message.work_queue_unknown {
        row(capabilities.words.work_queue, "unknown");
    }
    message.error_type.iter().for_each(|error| row("error", error));
    for (name, value) in &message.headers {
        match message.attribute_types.iter().find(|(typed, _)| typed == name) {
            Some((_, data_type)) => row(name, &format!("{value} ({data_type})")),
            None => row(name, value),
        }
    }
    message.trace_url.iter().for_each(|link| row("trace", link));
    message.record_key.iter().for_each(|key| row("record key", key));
    message.body.iter().for_each(|body| row("body", body));
}

fn count(messages: u64) -> String {
    number(i64::try_from(messages).unwrap_or(i64::MAX))
}
