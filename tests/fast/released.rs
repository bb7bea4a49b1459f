//! Everything that earlier releases offered still exists: fields, flags, environment variables, chart values, metrics,
//! alerts and Rust paths.
//!
//! `tests/released/` has a folder for each released commit.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::path::Path;
use std::process::Command;

use redrive::api::crds;
use serde_json::Value;

fn read(below: &str) -> String {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(below);
    fs::read_to_string(&path).unwrap_or_else(|error| panic!("{}: {error}", path.display()))
}

/// The lines of a file in all releases that have it.
fn released(file: &str) -> Vec<String> {
    let folders = fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/released")).unwrap();
    let paths = folders.map(|folder| folder.unwrap().path().join(file)).filter(|path| path.exists());
    let text: Vec<String> = paths.map(|path| fs::read_to_string(path).unwrap()).collect();
    let lines: BTreeSet<&str> = text.iter().flat_map(|text| text.lines()).collect();
    assert!(lines.len() > 20, "{file} has {} lines", lines.len());
    lines.into_iter().map(str::to_owned).collect()
}

fn assert_none(what: &str, missing: &[String]) {
    assert!(missing.is_empty(), "{what} that were released are gone: {missing:#?}");
}

/// The type and the allowed values of every field below a schema, by its path.
fn fields(path: &str, schema: &Value, found: &mut BTreeMap<String, (String, BTreeSet<String>)>) {
    for (name, field) in schema["properties"].as_object().into_iter().flatten() {
        let path = if path.ends_with(' ') { format!("{path}{name}") } else { format!("{path}.{name}") };
        let values = field["enum"].as_array().into_iter().flatten();
        let values = values.filter_map(Value::as_str).map(str::to_owned).collect();
        found.insert(path.clone(), (field["type"].as_str().unwrap_or_default().to_owned(), values));
        fields(&path, field, found);
        fields(&format!("{path}[]"), &field["items"], found);
    }
}

#[test]
fn every_released_field_keeps_its_type_and_enum_values() {
    let mut found = BTreeMap::new();
    for crd in crds::all() {
        let kind = &crd.spec.names.kind;
        for version in &crd.spec.versions {
            let schema = serde_json::to_value(version).unwrap()["schema"]["openAPIV3Schema"].clone();
            fields(&format!("{kind} {} ", version.name), &schema, &mut found);
        }
    }
    let is_kept = |line: &String| {
        let mut columns = line.split('\t');
        let (path, kind) = (columns.next().unwrap(), columns.next().unwrap());
        let values = columns.next().unwrap_or_default().split(',').filter(|value| !value.is_empty());
        found.get(path).is_some_and(|(type_, allowed)| {
            let mut values = values;
            type_ == kind && (allowed.is_empty() || values.all(|value| allowed.contains(value)))
        })
    };
    let missing: Vec<String> = released("crd-fields.tsv").into_iter().filter(|line| !is_kept(line)).collect();
    assert_none("fields", &missing);
}

fn help(subcommand: &str) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_redrive")).args([subcommand, "--help-all"]).output();
    let output = output.expect("the program runs");
    // A line may end within `[env: NAME=]`.
    String::from_utf8(output.stdout).expect("text").split_whitespace().collect::<Vec<_>>().join(" ")
}

#[test]
fn every_flag_is_accepted() {
    let mut texts: BTreeMap<String, String> = BTreeMap::new();
    let mut is_known = |line: &String| {
        let (subcommand, flag) = line.split_once(' ').unwrap();
        let text = texts.entry(subcommand.to_owned()).or_insert_with(|| help(subcommand));
        text.split(|c: char| c.is_whitespace() || ",[]".contains(c)).any(|word| word == flag)
    };
    let missing: Vec<String> = released("flags.txt").into_iter().filter(|line| !is_known(line)).collect();
    assert_none("flags", &missing);
}

#[test]
fn every_variable_is_read() {
    let text = help("controller");
    let missing: Vec<String> = released("variables.txt")
        .into_iter()
        .filter(|name| !text.contains(&format!("[env: {name}")))
        .collect();
    assert_none("variables", &missing);
}

/// Whether there is a value at a dotted path. A key may itself contain dots.
#[cfg(feature = "service-tests")]
fn exists(values: &Value, path: &str) -> bool {
    let below = |at: usize| values.get(&path[..at]).is_some_and(|inner| exists(inner, &path[at + 1..]));
    values.get(path).is_some() || path.match_indices('.').any(|(at, _)| below(at))
}

#[cfg(feature = "service-tests")]
#[test]
fn every_value_of_the_chart_is_accepted() {
    let values: Value = serde_yaml::from_str(&read("charts/redrive/values.yaml")).unwrap();
    // A number without a default is missing from values.yaml, so this checks that the chart renders it.
    let is_rendered = |path: &str| {
        crate::helm::Helm::Four.template(&["--set", &format!("{path}=765432")]).contains(": 765432")
    };
    let missing: Vec<String> = released("chart-values.txt")
        .into_iter()
        .filter(|path| !exists(&values, path) && !is_rendered(path))
        .collect();
    assert_none("values", &missing);
}

#[test]
fn every_metric_is_documented() {
    let page = read("docs/reference/metrics.md");
    let missing: Vec<String> = released("metrics.txt")
        .into_iter()
        .filter(|name| !page.contains(name.trim_end_matches("_total")))
        .collect();
    assert_none("metrics", &missing);
}

#[test]
fn every_alert_has_a_rule() {
    let rules = read("charts/redrive/rules/alerts.yaml") + &read("charts/redrive/rules/broker-alerts.yaml");
    let mut missing = released("alerts.txt");
    missing.retain(|name| !rules.contains(&format!("alert: {name}\n")));
    assert_none("alerts", &missing);
}

#[allow(unused, deprecated, clippy::all, reason = "generated, and only compiled")]
mod api {
    fn any<T>() -> T {
        unreachable!()
    }

    mod of_3b39ebf {
        use super::any;

        include!("../released/3b39ebf/api.rs");
    }

    mod of_d0c58ec {
        use super::any;

        include!("../released/d0c58ec/api.rs");
    }
}

/// Paths of edcfc26 that f263f3a has removed without a successor.
const REMOVED_PATHS: [&str; 3] =
    ["replay::classifier::Failures", "replay::death::Class", "replay::death::class"];

#[test]
fn every_rust_path_is_imported() {
    let imports = released("api.rs");
    let mut missing = released("rust-paths.txt");
    missing.retain(|path| !imports.contains(&format!("use redrive::{path} as _;")));
    assert_eq!(missing, REMOVED_PATHS, "no api.rs has the other paths");
}
