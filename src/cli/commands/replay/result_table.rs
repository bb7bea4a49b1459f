//! The result of a replay by cause, as text.

use crate::actions::replay::result_view::{ResultRow, ResultView};
use crate::cli::render::escape::clean;
use crate::cli::render::table::table;
use crate::cli::render::units::number;

/// The widest error in the table.
const ERROR_COLUMNS: usize = 28;

pub(super) fn answer_line(view: &ResultView) -> String {
    clean(&view.answer(number)) + "\n"
}

/// The table, and below it the new errors. Empty for a single cause, whose row would repeat the sentence.
pub(super) fn result_table(view: &ResultView) -> String {
    if view.rows.len() == 1 {
        return String::new();
    }
    let finished = view.finished_label().to_uppercase();
    let heading =
        ["CAUSE", "SELECTED", &finished, "FAILED AGAIN", "NOT KNOWN", "STAYED", "ERROR"].map(str::to_owned);
    let rows = Vec::from_iter([heading].into_iter().chain(view.rows.iter().map(to_cells)));
    let mut out = format!("\n{}", table(&rows, 1..6));
    for row in &view.rows {
        let name = row.id.as_deref().unwrap_or("others");
        for error in &row.errors {
            let count = number(error.count);
            let summary = clean(&error.summary);
            out +=
                &format!("  {}: {count} failed again with {summary} ({})\n", clean(name), clean(&error.id));
        }
    }
    out
}

fn to_cells(row: &ResultRow) -> [String; 7] {
    let error = clean(&row.summary);
    // The end of a long type name tells more than its package.
    let is_long_type = error.len() > ERROR_COLUMNS && !error.contains(' ');
    let short = error.rsplit('.').find(|part| !part.is_empty()).filter(|_| is_long_type);
    [
        clean(row.id.as_deref().unwrap_or("others")),
        number(row.selected),
        number(row.finished),
        number(row.failed_again),
        number(row.unknown),
        number(row.stayed),
        console::truncate_str(short.unwrap_or(&error), ERROR_COLUMNS, "…").into_owned(),
    ]
}
