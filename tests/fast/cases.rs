//! Every documented failure and threat has a test, and every test that a page names exists.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The pages that refer to tests by name.
const PAGES: [&str; 4] =
    ["tests/cases/README.md", "tests/failure-modes.md", "tests/threats.md", "tests/broker-facts.md"];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).to_path_buf()
}

fn read(below: &str) -> String {
    fs::read_to_string(root().join(below)).unwrap_or_else(|error| panic!("{below}: {error}"))
}

/// The test references in a text: code spans of the form `file.rs: function`.
fn tests_in(text: &str) -> Vec<(String, String)> {
    let quoted = text.split('`').skip(1).step_by(2);
    let named = quoted.filter_map(|quoted| quoted.split_once(".rs: "));
    named.map(|(file, name)| (format!("{file}.rs"), name.to_owned())).collect()
}

/// Whether the source defines this function with a test attribute.
fn is_test(source: &str, name: &str) -> bool {
    let Some(start) = source.find(&format!("fn {name}(")) else { return false };
    let before = &source[..start];
    let attributes = before.rfind("\n\n").map_or(before, |end| &before[end..]);
    ["#[test]", "#[tokio::test", "#[rstest]"].iter().any(|attribute| attributes.contains(attribute))
}

/// The rows of the tables whose header has a column with this name.
fn rows_with<'a>(page: &'a str, column: &str) -> Vec<&'a str> {
    let tables = page.split("\n\n").filter(|paragraph| paragraph.starts_with('|')).map(str::lines);
    let has_column = |header: &str| header.contains(&format!("| {column} |"));
    let tables = tables.filter(|table| table.clone().next().is_some_and(has_column));
    tables.flat_map(|table| table.skip(2)).collect()
}

#[test]
fn every_documented_failure_and_threat_has_a_row_in_the_test_tables() {
    let pages = [
        ("docs/operate/failure-modes.md", "failure", "tests/failure-modes.md"),
        ("docs/security.md", "threat", "tests/threats.md"),
    ];
    for (manual, column, tests) in pages {
        let first_cells = |page: &str, column: &str| -> BTreeSet<String> {
            rows_with(&read(page), column)
                .iter()
                .map(|row| row.split('|').nth(1).unwrap().to_owned())
                .collect()
        };
        let (documented, tested) = (first_cells(manual, column), first_cells(tests, "test"));
        let unmatched: Vec<_> = documented.symmetric_difference(&tested).collect();
        assert!(unmatched.is_empty(), "only in {manual} or {tests}: {unmatched:#?}");
    }
}

#[test]
fn every_failure_threat_and_fact_names_a_test() {
    let pages = [("tests/failure-modes.md", 60), ("tests/threats.md", 40), ("tests/broker-facts.md", 20)];
    for (page, least) in pages {
        let text = read(page);
        let rows = rows_with(&text, "test");
        assert!(rows.len() >= least, "{page}: {} rows are found", rows.len());
        for row in rows {
            let last = row.trim_end_matches('|').rsplit('|').next().unwrap_or_default();
            assert!(!tests_in(last).is_empty(), "{page}: {row}");
        }
    }
}

#[test]
fn every_test_that_is_named_exists() {
    let named: Vec<_> = PAGES.iter().flat_map(|page| tests_in(&read(page))).collect();
    assert!(named.len() > 300, "{} names are found", named.len());
    let missing: Vec<String> = named
        .iter()
        .filter(|(file, name)| !fs::read_to_string(root().join(file)).is_ok_and(|text| is_test(&text, name)))
        .map(|(file, name)| format!("{file}: {name}"))
        .collect();
    assert!(missing.is_empty(), "not there: {missing:#?}");
}
