//! The report of an inspection as text. Its strings are already escaped.

use std::fmt::Write as _;

use crate::actions::inspect::{CountsBy, InspectReport, MessageSample};
use crate::cli::replay::text::{buckets, number};

pub(super) fn report(report: &InspectReport) -> String {
    let (queue, read) = (&report.queue, count(report.read));
    let mut out = match report.messages {
        Some(1) => format!("{queue}: 1 message, {read} read\n"),
        Some(messages) => format!("{queue}: {} messages, {read} of them read\n", count(messages)),
        None => format!("{queue}: a stream, {read} messages read\n"),
    };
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

fn sample(out: &mut String, position: u64, message: &MessageSample) {
    let _ = writeln!(out, "  {position}. {}", message.id.as_deref().unwrap_or("without an id"));
    let mut row = |name: &str, text: &str| {
        let _ = writeln!(out, "       {name:<12} {text}");
    };
    if let Some(origin) = &message.origin {
        row("from", &format!("{:?} with key {:?}", origin.exchange, origin.routing_key));
    }
    let reason = message.reason.as_deref().unwrap_or("published here by a client");
    let first = message.first_queue.as_ref().map(|queue| format!(", first in {queue}")).unwrap_or_default();
    let since = message.since.map(|since| format!(", at {since} or later")).unwrap_or_default();
    row("dead letter", &format!("{reason}{first}{since}"));
    message.error_type.iter().for_each(|error| row("error", error));
    message.headers.iter().for_each(|(name, value)| row(name, value));
    message.body.iter().for_each(|body| row("body", body));
}

fn count(messages: u64) -> String {
    number(i64::try_from(messages).unwrap_or(i64::MAX))
}
