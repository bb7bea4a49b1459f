//! The golden files of the chart. `defaults.yaml` has the whole output, except for copies of other files. Each other
//! values file has only its differences.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::fs;

use similar::TextDiff;

use crate::chart::check_fresh;
use crate::chart::rendered::{documents, rendered, without_source};
use crate::helm::CHART;

/// The unchanged lines around each change.
const CONTEXT_LINES: usize = 2;

/// An object that a golden file has already shown.
struct ShownObject {
    values_file: String,
    name: String,
    document: String,
}

#[test]
fn each_values_file_renders_its_golden_file() {
    let mut files = rendered();
    assert!(files.len() >= 15, "{:?}", files.keys());
    let by_default = comparable_documents(&files.remove("defaults").unwrap());
    let whole = by_default.values().map(|document| format!("{}---\n", without_copied_spec(document)));
    check_fresh("tests/golden/chart/defaults.yaml", &String::from_iter(whole));

    let to_shown = |(name, document)| ShownObject { values_file: "defaults".to_owned(), name, document };
    let mut shown = Vec::from_iter(by_default.clone().into_iter().map(to_shown));
    for (values_file, text) in files {
        let found = comparable_documents(&text);
        let mut golden = String::new();
        for name in by_default.keys().filter(|name| !found.contains_key(*name)) {
            writeln!(golden, "=== {name}: absent").unwrap();
        }
        for (name, document) in found {
            match by_default.get(&name) {
                Some(default) if *default == document => {}
                Some(default) => write!(golden, "=== {name}\n{}", changes(default, &document)).unwrap(),
                None => {
                    golden += &describe_added(&name, &document, &shown);
                    shown.push(ShownObject { values_file: values_file.clone(), name, document });
                }
            }
        }
        check_fresh(&format!("tests/golden/chart/{values_file}.diff"), &golden);
    }
}

/// An object that the defaults lack, as its differences from the most similar object of its kind if they are shorter.
fn describe_added(name: &str, document: &str, shown: &[ShownObject]) -> String {
    let kind = |name: &str| name.trim_start_matches("Cluster").split(' ').next().map(str::to_owned);
    let relative = shown.iter().filter(|other| kind(&other.name) == kind(name)).map(|other| {
        let changes = changes(&other.document, document);
        format!("=== {name}: added, like {} in {}\n{changes}", other.name, other.values_file)
    });
    let whole = format!("=== {name}: added\n{}", changes("", &without_copied_spec(document)));
    std::iter::once(whole).chain(relative).min_by_key(|text| text.lines().count()).unwrap()
}

/// A unified diff without line numbers, which an unrelated change of the defaults would shift.
fn changes(before: &str, after: &str) -> String {
    let diff = TextDiff::from_lines(before, after);
    let mut text = String::new();
    for hunk in diff.grouped_ops(CONTEXT_LINES) {
        text += "@@\n";
        for line in hunk.iter().flat_map(|operation| diff.iter_changes(operation)) {
            writeln!(text, "{}", format!("{}{line}", line.tag()).trim_end()).unwrap();
        }
    }
    text
}

fn comparable_documents(rendered: &str) -> BTreeMap<String, String> {
    let comparable = |(name, document)| (name, without_dashboards(without_source(document)) + "\n");
    documents(rendered).into_iter().map(comparable).collect()
}

/// Checks that each dashboard is a copy of its file, and keeps only its name.
fn without_dashboards(document: String) -> String {
    let Some((head, data)) =
        document.split_once("\ndata:\n").filter(|(head, _)| head.contains("-dashboard-"))
    else {
        return document;
    };
    let data: BTreeMap<String, String> = serde_yaml::from_str(data).unwrap();
    for (name, dashboard) in &data {
        let source = fs::read_to_string(format!("{CHART}/dashboards/{name}")).unwrap();
        assert!(dashboard == source.trim_end(), "{name} differs from its file");
    }
    format!("{head}\n# data: the files {:?}", data.keys())
}

/// The document without a spec that is a copy from `crds/` or `admission/`.
fn without_copied_spec(document: &str) -> String {
    let copied = ["kind: CustomResourceDefinition", "kind: ValidatingAdmissionPolicy"];
    match document.split_once("\nspec:\n") {
        Some((head, _)) if head.lines().any(|line| copied.contains(&line)) => {
            format!("{head}\n# spec: that of the file\n")
        }
        _ => document.to_owned(),
    }
}
