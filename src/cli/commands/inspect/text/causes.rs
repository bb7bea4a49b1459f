//! The causes of an inspection as text.

use std::fmt::Display;

use console::measure_text_width;
use jiff::Timestamp;
use redrive_dead_letter::cause::activity::describe_age;
use redrive_dead_letter::cause::header_spread::{HeaderSpread, HeaderValueCount};
use redrive_dead_letter::cause::row::{SeenPeriod, describe_percent, percent};
use redrive_topology::formatting::shell_word;

use super::{count, fit};
use crate::actions::read::inspect::{CauseReport, InspectReport, TraitReport, VariantReport};
use crate::cli::render::suggested_command::TERMINAL_COLUMNS;

/// The maximum number of cause rows, and of items in each list under a cause.
const MAX_ROWS: usize = 10;
const MAX_ITEMS: usize = 20;
/// The same limits for the short output.
const MAX_SHORT_ROWS: usize = 6;
const MAX_SHORT_ITEMS: usize = 4;

/// The blocks of lines under a cause, in the order in which they are kept if the screen is too small.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum BlockPriority {
    Period,
    Faults,
    Context,
    Rest,
}

/// `max_lines` is the height limit of the short output, or `None` for the full output.
pub(super) fn describe(report: &InspectReport, max_lines: Option<usize>) -> String {
    let is_short = max_lines.is_some();
    let rows = &report.rows[..report.rows.len().min(if is_short { MAX_SHORT_ROWS } else { MAX_ROWS })];
    let rest = report.counted() - rows.iter().map(|row| row.count).sum::<u64>();
    let mut blocks: Vec<_> = rows.iter().map(|row| blocks(row, is_short, report.time)).collect();
    if let Some(max_lines) = max_lines {
        remove_overflow(&mut blocks, max_lines.saturating_sub(2 + rows.len() + usize::from(rest > 0)));
    }
    let gap = if is_short { "" } else { "\n" };
    let mut out = format!("\nCauses{}\n", if report.causes_at_least { " (at least)" } else { "" });
    for (row, blocks) in rows.iter().zip(blocks) {
        out.extend([gap, &fit(&heading(row, report), is_short), "\n"]);
        out.extend(blocks.iter().flat_map(|(_, lines)| lines).map(|line| fit(line, is_short) + "\n"));
    }
    if rest > 0 {
        out += &format!("{gap}  {} more with other causes\n", count(rest));
    }
    out
}

fn remove_overflow(rows: &mut [Vec<(BlockPriority, Vec<String>)>], mut room: usize) {
    let mut blocks: Vec<_> = rows.iter_mut().flatten().collect();
    blocks.sort_by_key(|(priority, _)| *priority);
    for (_, lines) in blocks {
        match room.checked_sub(lines.len()) {
            Some(left) => room = left,
            None => lines.clear(),
        }
    }
}

fn heading(cause: &CauseReport, report: &InspectReport) -> String {
    let capabilities = report.capabilities;
    let name = if cause.ids.len() > 1 { format!("{} causes", cause.ids.len()) } else { cause.id.clone() };
    let share = describe_percent(percent(cause.count, report.counted()));
    let variants = if cause.variants.is_empty() { "" } else { " in variants" };
    let title = match &cause.pattern {
        // The dead letter of a function has only a text.
        Some(pattern) if cause.error_type.is_none() && capabilities.kind.has_functions() => pattern.clone(),
        Some(pattern) => format!("{}: {pattern}", cause.summary),
        None => cause.summary.clone(),
    };
    let key = cause
        .routing_key
        .as_ref()
        .filter(|_| capabilities.has_routing_keys)
        .map(|key| format!(", {} \"{key}\"", capabilities.words.key));
    let message_type = cause.message_type.as_ref().map(|name| format!(", type {name}"));
    let source = cause.source_queue.as_ref().map(|queue| format!(", from {queue}"));
    let details: String = [key, source, message_type].into_iter().flatten().collect();
    format!("  {name:<10}  {} ({share}){variants}  {title}{details}", count(cause.count))
}

fn period_line(period: SeenPeriod, now: Timestamp) -> Option<String> {
    let (first, last) = period.first_seen.zip(period.last_seen)?;
    let describe = |time: Timestamp| format!("{} {} ({time})", period.verb(), describe_age(time, now));
    Some(match first == last {
        true => format!("      last {}", describe(last)),
        false => format!("      first {}, last {}", describe(first), describe(last)),
    })
}

fn blocks(cause: &CauseReport, is_short: bool, now: Timestamp) -> Vec<(BlockPriority, Vec<String>)> {
    use BlockPriority::{Context, Faults, Period, Rest};
    let max_items = if is_short { MAX_SHORT_ITEMS } else { MAX_ITEMS };
    let example = [&cause.example.message_id, &cause.example.error_message];
    let example: Vec<&str> = example.into_iter().flatten().map(String::as_str).collect();
    let typical = (cause.distinguished_by.iter())
        .map(|shared| format!("{} = {} ({} of them)", shared.name, shared.value, count(shared.count)));
    let trace = cause.trace_url.as_deref().map(|link| whole_or_hint(link, is_short));
    let mut blocks = vec![
        (Period, Vec::from_iter(period_line(cause.period, now))),
        (Period, Vec::from_iter(cause.after_release.iter().map(|text| format!("      first seen {text}")))),
        (
            Context,
            labelled("logs", cause.logs_command.iter().map(|command| whole_or_hint(command, is_short))),
        ),
        (Faults, labelled("variants", variant_lines(cause, max_items, is_short))),
        (Faults, labelled("bodies", trait_lines(&cause.traits, max_items, is_short))),
        (Rest, labelled("attempts", range(cause.min_attempts, cause.max_attempts))),
        (Rest, labelled("example", (!example.is_empty()).then(|| example.join(": ")))),
        (Rest, labelled("typical", typical)),
        (Rest, labelled("replay", cause.replay_command.iter().filter(|_| !is_short))),
        (Context, labelled("trace", trace)),
    ];
    blocks.extend(
        cause.headers.iter().map(|header| (Context, labelled("header", header_lines(header, max_items)))),
    );
    blocks
}

fn variant_lines(cause: &CauseReport, max_items: usize, is_short: bool) -> Vec<String> {
    let mut lines = Vec::new();
    let mut rest = cause.count;
    let width = cause.variants.first().map_or(0, |largest| count(largest.count).len());
    for VariantReport { id, count: messages, label, example, .. } in cause.variants.iter().take(max_items) {
        lines.push(format!("{id}  {:>width$}  {label}", count(*messages)));
        lines.extend(
            example.error_message.iter().filter(|_| !is_short).map(|text| format!("  example: {text}")),
        );
        rest = rest.saturating_sub(*messages);
    }
    if rest > 0 && !lines.is_empty() {
        lines.push(format!("{} more with other variants", count(rest)));
    }
    lines
}

fn trait_lines(traits: &[TraitReport], max_items: usize, is_short: bool) -> Vec<String> {
    let mut lines = Vec::new();
    for one in traits.iter().take(max_items) {
        let finding = format!("{} {}", count(one.count), one.description);
        let flag = format!("--expression {}", shell_word(&one.expression));
        let both = format!("{finding:<29}  {flag}");
        match is_short {
            true if fits(&both) => lines.push(both),
            true => lines.extend([finding, whole_or_hint(&format!("  {flag}"), true)]),
            false => lines.extend([finding, format!("  {}", one.replay_command)]),
        }
    }
    lines.extend((traits.len() > max_items).then(|| "--details shows more traits".to_owned()));
    lines
}

/// The most frequent values and the earliest one, in the order of their first failures.
fn header_lines(header: &HeaderSpread, max_items: usize) -> Vec<String> {
    let by_time = |one: &&HeaderValueCount| (one.first_failure.is_none(), one.first_failure);
    let earliest = header.values.iter().min_by_key(by_time);
    let frequent = header.values.iter().filter(|one| Some(*one) != earliest);
    let mut shown: Vec<&HeaderValueCount> = earliest.into_iter().chain(frequent).collect();
    let other = header.other + shown.iter().skip(max_items).map(|one| one.count).sum::<u64>();
    shown.truncate(max_items);
    shown.sort_by_key(by_time);
    let width = shown.iter().map(|one| count(one.count).len()).max().unwrap_or(0);
    let values = shown.iter().map(|one| {
        let since = one.first_failure.map(|time| format!(" since {time}")).unwrap_or_default();
        format!("{:>width$}{since}  {} = {}", count(one.count), header.name, one.value)
    });
    let rest = [(other, "with another"), (header.without, "without")]
        .into_iter()
        .filter(|(messages, _)| *messages > 0);
    let rest: Vec<String> =
        rest.map(|(messages, words)| format!("{} {words} {}", count(messages), header.name)).collect();
    values.chain((!rest.is_empty()).then(|| rest.join(", "))).collect()
}

/// Replaces a link or a flag that does not fit with a hint, because it is useless if truncated.
fn whole_or_hint(text: &str, is_short: bool) -> String {
    if is_short && !fits(text) { "(see --details)" } else { text }.to_owned()
}

fn fits(text: &str) -> bool {
    labelled("", [text]).iter().all(|line| measure_text_width(line) <= TERMINAL_COLUMNS)
}

fn labelled(label: &str, lines: impl IntoIterator<Item = impl Display>) -> Vec<String> {
    let labels = [label].into_iter().chain(std::iter::repeat(""));
    labels.zip(lines).map(|(label, line)| format!("      {label:<9} {line}")).collect()
}

fn range<T: Display + PartialEq>(first: Option<T>, last: Option<T>) -> Option<String> {
    let (first, last) = first.zip(last)?;
    Some(if first == last { first.to_string() } else { format!("{first} to {last}") })
}
