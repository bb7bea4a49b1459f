//! The retrying messages of an inspection as text.

use jiff::Timestamp;
use redrive_dead_letter::cause::activity::describe_age;

use crate::actions::read::retry_report::RetryReport;
use crate::cli::commands::replay::text::paragraph;
use crate::cli::render::cause_cells::RETRYING;

/// `count` is the formatted number of all retrying messages.
pub(super) fn describe(count: &str, report: Option<&RetryReport>, now: Timestamp) -> String {
    let has_errors = report.is_some_and(|report| !report.errors.is_empty());
    let mut out =
        if has_errors { format!("{count} retrying\n") } else { format!("{count} retrying, {RETRYING}\n") };
    let Some(report) = report else { return out };
    let mut line = |label: &str, text: &str| paragraph(&mut out, &format!("  {label:<17}  "), text);
    for row in &report.errors {
        let first_seen =
            row.period.first_seen.map(|time| format!(", first seen {}", describe_age(time, now)));
        line("error", &format!("{} ({}){}", row.error(), row.id, first_seen.unwrap_or_default()));
    }
    report.since.iter().for_each(|since| line("since", &format!("{} ({since})", describe_age(*since, now))));
    report.after_release.iter().for_each(|text| line(report.release_label(), text));
    report.list_oldest().iter().for_each(|names| line("oldest", names));
    report.in_common.iter().for_each(|text| line("in common", text));
    report.describe_first_dead_letter(now).iter().for_each(|text| line("first dead letter", text));
    report.not_read.iter().for_each(|gap| line("not read", gap));
    // On one line, so that it can be pasted.
    out.extend(report.logs_command.iter().map(|command| format!("  {:<17}  {command}\n", "logs")));
    out
}
