//! Tables as plain text.

use std::fmt::Write as _;
use std::ops::Range;

use console::{Alignment, measure_text_width, pad_str};

/// Aligns the columns of `numbers` to the right, and all others to the left.
pub(in crate::cli) fn table<const N: usize>(rows: &[[String; N]], numbers: Range<usize>) -> String {
    let width = |column: usize| rows.iter().map(|row| measure_text_width(&row[column])).max().unwrap_or(0);
    let widths: [usize; N] = std::array::from_fn(width);
    let mut out = String::new();
    for row in rows {
        let cells: [_; N] = std::array::from_fn(|column| {
            let alignment = if numbers.contains(&column) { Alignment::Right } else { Alignment::Left };
            pad_str(&row[column], widths[column], alignment, None)
        });
        let _ = writeln!(out, "{}", cells.join("  ").trim_end());
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wide_characters_take_two_columns() {
        let rows = [["订单", "1"], ["order", "20"]].map(|row| row.map(str::to_owned));
        assert_eq!(table(&rows, 1..2), "订单    1\norder  20\n");
    }
}
