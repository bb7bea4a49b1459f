//! Every documented failure and threat has a test that CI runs, and every test that a page or the list names exists.

use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};

/// The pages that refer to tests by name.
const PAGES: [&str; 4] =
    ["tests/cases/README.md", "tests/failure-modes.md", "tests/threats.md", "tests/broker-facts.md"];

/// The tests on real services that CI runs.
const LIST: &str = "tests/real-services.tsv";

/// The folders whose tests all need services.
const SERVICE_FOLDERS: [&str; 7] = [
    "tests/alone/",
    "tests/broker/",
    "tests/cluster/",
    "tests/internal/rabbitmq/",
    "tests/kafka/",
    "tests/nats/",
    "tests/sqs/",
];

const STAGES: [&str; 3] = ["main", "three-nodes", "system"];

/// The kinds of reasons for an entry of the list.
const REASONS: [&str; 5] = ["guarantee", "loss", "failure", "threat", "feature"];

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

/// Whether the source defines this function with a test attribute, or for each framework.
fn is_test(source: &str, name: &str) -> bool {
    if source.contains(&format!("for_each_framework!({name},")) {
        return true;
    }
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

/// The Rust files below a folder, as paths from the repository's root.
fn rust_files(folder: &str) -> Vec<String> {
    let mut files = Vec::new();
    for entry in fs::read_dir(root().join(folder)).unwrap().map(Result::unwrap) {
        let path = format!("{folder}/{}", entry.file_name().to_string_lossy());
        if entry.file_type().unwrap().is_dir() {
            files.extend(rust_files(&path));
        } else if path.ends_with(".rs") {
            files.push(path);
        }
    }
    files
}

/// An entry of the list.
struct ListedTest {
    stage: String,
    /// The end of the test's module path, and its function.
    path: String,
    proves: String,
}

impl ListedTest {
    fn function(&self) -> &str {
        self.path.rsplit("::").next().unwrap()
    }

    fn is_defined_in(&self, file: &str, source: &str) -> bool {
        if !source.contains(self.function()) {
            return false;
        }
        let is_inline = |module: &&str| source.contains(&format!("mod {module} {{"));
        let mut modules = self.path.rsplit("::").skip(1).skip_while(is_inline);
        let mut folders = file.trim_end_matches(".rs").trim_end_matches("/mod").rsplit('/');
        modules.all(|module| folders.next() == Some(module)) && is_test(source, self.function())
    }
}

fn listed_tests() -> Vec<ListedTest> {
    let parse = |line: &str| match line.split('\t').collect::<Vec<_>>()[..] {
        [stage, path, cases, proves] if !cases.is_empty() => {
            ListedTest { stage: stage.to_owned(), path: path.to_owned(), proves: proves.to_owned() }
        }
        _ => panic!("{LIST}: expected stage, test, cases and reason, separated by tabs: {line}"),
    };
    read(LIST).lines().filter(|line| !line.is_empty() && !line.starts_with('#')).map(parse).collect()
}

/// Whether CI runs a test: it needs no service, belongs to the contract suite, or is listed.
fn runs_in_ci(listed: &[ListedTest], file: &str, function: &str) -> bool {
    let needs_entry = SERVICE_FOLDERS.iter().any(|folder| file.starts_with(folder))
        || ["/on_broker", "/on_kafka", "/on_nats", "/on_sqs"].iter().any(|module| file.contains(module));
    !needs_entry
        || listed.iter().any(|test| test.function() == function && test.is_defined_in(file, &read(file)))
}

#[test]
fn every_listed_test_has_a_stage_and_a_reason() {
    let is_reason = |reason: &str| {
        reason.split_once(": ").is_some_and(|(kind, text)| REASONS.contains(&kind) && !text.trim().is_empty())
    };
    for ListedTest { stage, path, proves } in listed_tests() {
        assert!(STAGES.contains(&stage.as_str()), "{path}: the stage must be one of {STAGES:?}");
        assert!(proves.split("; ").all(is_reason), "{path}: write `KIND: text`, with one of {REASONS:?}");
        assert!(
            stage != "system" || !proves.contains("loss: "),
            "{path}: the test of a loss belongs in make test"
        );
    }
}

#[test]
fn every_listed_test_exists() {
    let mut missing = listed_tests();
    assert!(missing.len() > 100, "{} entries are found", missing.len());
    for file in ["crates", "src", "tests"].into_iter().flat_map(rust_files) {
        let source = read(&file);
        missing.retain(|test| !test.is_defined_in(&file, &source));
    }
    let missing: Vec<_> = missing.into_iter().map(|test| test.path).collect();
    assert!(missing.is_empty(), "{LIST} names tests that don't exist: {missing:#?}");
}

#[test]
fn every_failure_and_threat_has_a_test_that_runs_in_ci() {
    let listed = listed_tests();
    for page in ["tests/failure-modes.md", "tests/threats.md"] {
        let text = read(page);
        let mut rows = rows_with(&text, "test");
        rows.retain(|row| !tests_in(row).iter().any(|(file, function)| runs_in_ci(&listed, file, function)));
        assert!(rows.is_empty(), "{page}: add a test of each of these rows to {LIST}: {rows:#?}");
    }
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
