//! The result of a replay by cause, as text.

use crate::actions::replay::result_view::{ResultRow, ResultView};
use crate::cli::render::escape::clean;
use crate::cli::render::table::table;
use crate::cli::render::units::number;

/// The widest error in the table. Its end tells more than its package.
const ERROR_COLUMNS: usize = 28;

pub(super) fn answer_line(view: &ResultView) -> String {
    clean(&view.answer(number)) + "\n"
}

/// The table, and below it the new errors and the reasons for staying.
pub(super) fn result_table(view: &ResultView) -> String {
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
        if let Some(why) = row.why_stayed() {
            out += &format!("  {}: {} stayed ({why})\n", clean(name), number(row.stayed));
        }
    }
    out + "\n"
}

fn to_cells(row: &ResultRow) -> [String; 7] {
    let error = clean(&row.summary);
    let short = error.rsplit('.').find(|part| !part.is_empty()).filter(|_| error.len() > ERROR_COLUMNS);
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
