//! The report of an inspection as text. Its strings are already escaped.

use std::fmt::{Display, Write as _};

use crate::actions::inspect::{CauseReport, CountsBy, InspectReport, MessageSample};
use crate::cli::replay::text::{buckets, number};
use crate::cli::suggested_command::{SuggestedCommand, TERMINAL_COLUMNS};

/// The causes that are shown one by one.
const MAX_CAUSES: usize = 10;
/// The same in the short output, and how many of them get more than one line.
const MAX_SHORT_CAUSES: usize = 6;
const MAX_DETAILED_SHORT_CAUSES: usize = 2;

pub(super) fn report(report: &InspectReport, client: &SuggestedCommand, is_short: bool) -> String {
    let (queue, read) = (&report.queue, count(report.read));
    let mut out = match report.messages {
        Some(1) => format!("{queue}: 1 message, {read} read\n"),
        Some(messages) => format!("{queue}: {} messages, {read} of them read\n", count(messages)),
        None => format!("{queue}: a stream, {read} messages read\n"),
    };
    if report.with_other_ids > 0 {
        let _ = writeln!(out, "{} not shown: they have other ids", count(report.with_other_ids));
    }
    if report.of_other_queues > 0 {
        let others = count(report.of_other_queues);
        let _ = writeln!(out, "{others} not shown: they have failed in other queues");
    }
    if report.work_queue_unknown > 0 {
        let unknown = count(report.work_queue_unknown);
        let _ = writeln!(
            out,
            "{unknown} with work queue unknown: a replay moves them only with --routing-key, --message-id or --fingerprint"
        );
    }
    if let Some(largest) = report.causes.first() {
        causes(&mut out, report, is_short);
        if largest.routing_key.is_some() {
            out += "\nConsumers can report why a message has failed. To print the code:\n";
            out += &client.to_block();
        }
    }
    for CountsBy { by, at_least, values } in &report.counts {
        buckets(&mut out, &format!("{by}{}", if *at_least { " (at least)" } else { "" }), values);
    }
    if report.later > 0 {
        let _ = writeln!(
            out,
            "\n{} not counted: dead-lettered since the command started, or by a broker whose clock is ahead",
            count(report.later)
        );
    }
    if !report.oldest.is_empty() {
        out.push_str("\nThe oldest messages\n");
    }
    for (position, message) in (1..).zip(&report.oldest) {
        sample(&mut out, position, message);
    }
    out
}

fn causes(out: &mut String, report: &InspectReport, is_short: bool) {
    out.push_str(if report.causes_at_least { "\nCauses (at least)\n" } else { "\nCauses\n" });
    let shown =
        &report.causes[..report.causes.len().min(if is_short { MAX_SHORT_CAUSES } else { MAX_CAUSES })];
    for (position, one) in shown.iter().enumerate() {
        let mut lines = cause_lines(one);
        if is_short {
            lines.truncate(if position < MAX_DETAILED_SHORT_CAUSES { usize::MAX } else { 1 });
            lines = lines
                .iter()
                .map(|line| console::truncate_str(line, TERMINAL_COLUMNS, "…").into_owned())
                .collect();
        } else {
            lines.extend(one.replay_command.iter().map(|command| cause_row("replay", command)));
        }
        let gap = if is_short && position > MAX_DETAILED_SHORT_CAUSES { "" } else { "\n" };
        let _ = writeln!(out, "{gap}{}", lines.join("\n"));
    }
    let rest = report.counted() - shown.iter().map(|one| one.count).sum::<u64>();
    if rest > 0 {
        let _ = writeln!(out, "\n  {} more with other causes", count(rest));
    }
}

fn cause_lines(cause: &CauseReport) -> Vec<String> {
    let CauseReport { id, summary, example, .. } = cause;
    let share = if cause.share < 0.005 { "<1".to_owned() } else { format!("{:.0}", cause.share * 100.0) };
    let pattern = cause.pattern.as_ref().map(|pattern| format!(": {pattern}"));
    let key = cause.routing_key.as_ref().map(|key| format!(", routing key \"{key}\""));
    let message_type = cause.message_type.as_ref().map(|name| format!(", type {name}"));
    let details: String = [pattern, key, message_type].into_iter().flatten().collect();
    let head = format!("  {id}  {} ({share}%)  {summary}{details}", count(cause.count));
    let example: Vec<&str> =
        [&example.message_id, &example.error_message].into_iter().flatten().map(String::as_str).collect();
    let rows = [
        ("failed", range(cause.first_failure, cause.last_failure)),
        ("attempts", range(cause.min_attempts, cause.max_attempts)),
        ("example", (!example.is_empty()).then(|| example.join(": "))),
    ];
    let shared = cause.distinguished_by.iter().map(|shared| {
        ("typical", Some(format!("{} = {} ({} of them)", shared.name, shared.value, count(shared.count))))
    });
    let rows = rows.into_iter().chain(shared).filter_map(|(name, text)| Some(cause_row(name, &text?)));
    [head].into_iter().chain(rows).collect()
}

fn cause_row(name: &str, text: &str) -> String {
    format!("      {name:<9} {text}")
}

fn range<T: Display + PartialEq>(first: Option<T>, last: Option<T>) -> Option<String> {
    let (first, last) = first.zip(last)?;
    Some(if first == last { first.to_string() } else { format!("{first} to {last}") })
}

fn sample(out: &mut String, position: u64, message: &MessageSample) {
    let _ = writeln!(out, "  {position}. {}", message.id.as_deref().unwrap_or("without an id"));
    let mut row = |name: &str, text: &str| {
        let _ = writeln!(out, "       {name:<12} {text}");
    };
    row("fingerprint", &message.fingerprint);
    if let Some(origin) = &message.origin {
        row("from", &format!("{:?} with key {:?}", origin.exchange, origin.routing_key));
    }
    let reason = message.reason.as_deref().unwrap_or("published here by a client");
    let first = message.first_queue.as_ref().map(|queue| format!(", first in {queue}")).unwrap_or_default();
    let since = message.since.map(|since| format!(", at {since} or later")).unwrap_or_default();
    row("dead letter", &format!("{reason}{first}{since}"));
    if message.work_queue_unknown {
        row("work queue", "unknown");
    }
    message.error_type.iter().for_each(|error| row("error", error));
    message.headers.iter().for_each(|(name, value)| row(name, value));
    message.body.iter().for_each(|body| row("body", body));
}

fn count(messages: u64) -> String {
    number(i64::try_from(messages).unwrap_or(i64::MAX))
}
