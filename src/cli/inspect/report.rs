//! What `redrive inspect` prints, as text or for programs.

use std::fmt::Write as _;

use serde::Serialize;

use super::read::InspectedMessages;
use super::sample::MessageSample;
use crate::api::Bucket;
use crate::cli::replay::text;
use crate::replay::plan::sketch::TopValues;
use crate::replay::plan::survey::Summary;
use crate::replay::run::KeptReason;

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct InspectReport {
    queue: String,
    /// Missing for a stream, which has no such count.
    #[serde(skip_serializing_if = "Option::is_none")]
    messages: Option<u64>,
    read: u64,
    /// Messages that were read and not counted: dead-lettered since the command started, or by a broker whose clock
    /// is ahead.
    later: u64,
    counts: Vec<CountsBy>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    oldest: Vec<MessageSample>,
}

/// How many messages have which value.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct CountsBy {
    by: String,
    /// Whether there were too many values to count each exactly.
    at_least: bool,
    values: Vec<Bucket>,
}

impl InspectReport {
    pub(super) fn new(found: InspectedMessages) -> Self {
        let InspectedMessages { queue, ready, summary, samples } = found;
        Self {
            queue,
            messages: ready,
            read: summary.examined,
            later: summary.left.get(&KeptReason::BehindFence).copied().unwrap_or_default(),
            counts: counts(&summary),
            oldest: samples,
        }
    }

    pub(super) fn text(&self) -> String {
        let (queue, read) = (text::clean(&self.queue), count(self.read));
        let mut out = match self.messages {
            Some(1) => format!("{queue}: 1 message, {read} read\n"),
            Some(messages) => format!("{queue}: {} messages, {read} of them read\n", count(messages)),
            None => format!("{queue}: a stream, {read} messages read\n"),
        };
        for CountsBy { by, at_least, values } in &self.counts {
            let note = if *at_least { " (at least)" } else { "" };
            text::buckets(&mut out, &format!("{}{note}", text::clean(by)), values);
        }
        if self.later > 0 {
            let _ = writeln!(
                out,
                "\n{} not counted: dead-lettered since the command started, or by a broker whose clock is ahead",
                count(self.later)
            );
        }
        if !self.oldest.is_empty() {
            out.push_str("\nThe oldest messages\n");
        }
        for (number, sample) in (1..).zip(&self.oldest) {
            out.push_str(&sample.text(number));
        }
        out
    }
}

fn counts(summary: &Summary) -> Vec<CountsBy> {
    let found = &summary.histogram;
    let fixed = found.parts().into_iter().map(|(by, top)| (by.to_owned(), top));
    let headers = found.headers.iter().map(|(name, top)| (format!("header {name}"), top));
    let has_values = |(_, top): &(String, &TopValues)| !top.values.is_empty();
    let counts = |(by, top): (String, &TopValues)| CountsBy {
        by,
        at_least: top.lower_bounds,
        values: values(top, summary.matching),
    };
    fixed.chain(headers).filter(has_values).map(counts).collect()
}

/// The values of `all` messages, with those that have another one or none.
fn values(top: &TopValues, all: u64) -> Vec<Bucket> {
    let bucket = |value: &str, count: u64| Bucket {
        // JSON doesn't escape all characters that change a terminal.
        value: text::clean(value),
        count: i64::try_from(count).unwrap_or(i64::MAX),
    };
    let shown: u64 = top.values.iter().map(|one| one.count).sum();
    let without = all.saturating_sub(shown + top.other);
    let rest = [("all others", top.other), ("(none)", without)];
    let rest = rest.into_iter().filter(|(_, count)| *count > 0);
    top.values
        .iter()
        .map(|one| (one.value.as_str(), one.count))
        .chain(rest)
        .map(|(value, count)| bucket(value, count))
        .collect()
}

fn count(number: u64) -> String {
    text::number(i64::try_from(number).unwrap_or(i64::MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::replay::plan::sketch::ValueCount;

    #[test]
    fn messages_without_a_value_are_counted_too() {
        let top = TopValues {
            values: vec![ValueCount { value: "SchemaError".to_owned(), count: 3 }],
            other: 2,
            lower_bounds: false,
        };
        let found: Vec<(String, i64)> =
            values(&top, 9).into_iter().map(|one| (one.value, one.count)).collect();
        let wanted = [("SchemaError", 3), ("all others", 2), ("(none)", 4)];
        assert_eq!(found, wanted.map(|(value, count)| (value.to_owned(), count)));
    }
}
