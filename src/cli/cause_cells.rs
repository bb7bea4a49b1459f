//! The row of a cause in a table.

use jiff::Timestamp;
use redrive_replay::cause::row::CauseRow;

use super::escape::clean;
use super::replay::text::number;

/// `redrive inspect --details` shows longer errors whole.
const ERROR_COLUMNS: usize = 60;

/// Why retrying messages have a row of their own.
pub(super) const RETRYING: &str = "cause not known yet";

/// The id, the count, first seen, last seen, and the error.
pub(super) fn cause_cells(row: &CauseRow, now: Timestamp) -> [String; 5] {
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
    [clean(&row.id), number(row.count.cast_signed()), first_seen, last_seen, error]
}
