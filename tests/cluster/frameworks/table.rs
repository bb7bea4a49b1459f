//! The table of `docs/reference/frameworks.md`, whose results come from these tests.

use std::fs;
use std::path::PathBuf;

/// A column that holds a result, counted from 0.
#[derive(Clone, Copy)]
pub(super) enum Column {
    Without = 3,
    With = 4,
}

/// Fails unless the row of a framework has this result. With `UPDATE_DOCS=1` it is written instead.
pub(super) fn assert_says(framework: &str, column: Column, result: &str) {
    let path = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("docs/reference/frameworks.md");
    // Other tests may write their rows at the same time.
    let file = fs::File::open(&path).unwrap();
    file.lock().unwrap();
    let page = fs::read_to_string(&path).unwrap();
    let start = format!("| `{framework}` |");
    let row = page.lines().find(|line| line.starts_with(&start));
    let row = row.unwrap_or_else(|| panic!("docs/reference/frameworks.md has no row for {framework}"));
    let mut cells: Vec<&str> = row.trim_matches('|').split('|').map(str::trim).collect();
    let said = std::mem::replace(&mut cells[column as usize], result);
    if std::env::var_os("UPDATE_DOCS").is_some() {
        fs::write(path, page.replace(row, &format!("| {} |", cells.join(" | ")))).unwrap();
    } else {
        assert_eq!(said, result, "{framework}: UPDATE_DOCS=1 writes it");
    }
}
