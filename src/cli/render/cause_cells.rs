//! The row of a cause in a table.

use jiff::Timestamp;
use redrive_dead_letter::cause::row::CauseRow;
use redrive_dead_letter::words::BrokerWords;

use super::escape::clean;
use super::table::table;
use super::units;

/// `redrive inspect --details` shows longer errors whole.
const ERROR_COLUMNS: usize = 60;

/// Why retrying messages have a row of their own.
pub(in crate::cli) const RETRYING: &str = "cause not known yet";

/// `below` returns the lines under the row of a cause.
pub(in crate::cli) fn cause_table(
    rows: &[CauseRow],
    below: impl Fn(&CauseRow) -> Vec<String>,
    now: Timestamp,
    words: BrokerWords,
) -> String {
    let head =
        ["CAUSE", &words.messages.to_uppercase(), "FIRST SEEN", "LAST SEEN", "ERROR"].map(str::to_owned);
    let cells = Vec::from_iter([head].into_iter().chain(rows.iter().map(|row| cause_cells(row, now))));
    let details = [Vec::new()].into_iter().chain(rows.iter().map(below));
    let mut out = String::new();
    for (line, details) in table(&cells, 1..2).lines().zip(details) {
        out.extend([line, "\n"]);
        out.extend(details.iter().map(|detail| format!("  {detail}\n")));
    }
    out
}

/// The id, the count, first seen, last seen, and the error.
pub(in crate::cli) fn cause_cells(row: &CauseRow, now: Timestamp) -> [String; 5] {
    let [first_seen, last_seen] = row.period.to_cells(now);
    // The text tells more than the package of a qualified type.
    let mut short = row.clone();
    if let Some((_, name)) = row.summary.rsplit_once('.').filter(|_| row.text.is_some()) {
        name.clone_into(&mut short.summary);
    }
    let error = clean(&short.error());
    let error = match row.text {
        Some(_) => console::truncate_str(&error, ERROR_COLUMNS, "…").into_owned(),
        None => error,
    };
    [clean(&row.id), units::count(row.count as f64), first_seen, last_seen, error]
}
