//! Every alert is tested firing and not firing, and has a severity, a duration and a next step.

use std::collections::{BTreeMap, BTreeSet};

use fancy_regex::Regex;
use serde_json::{Value, json};

use crate::promtool;
use crate::rules::expression::series;
use crate::rules::{array, path, rules, text, yaml};

/// The alert files. Each has its tests in a file of the same name in this directory.
const FILES: [&str; 2] = ["alerts.yaml", "broker-alerts.yaml"];

pub(super) fn alerts() -> impl Iterator<Item = Value> {
    FILES.into_iter().flat_map(rules)
}

fn name(alert: &Value) -> String {
    text(&alert["alert"]).to_owned()
}

/// What the tests expect of an alert: its labels for each firing case, and the number of silent cases.
#[derive(Default)]
struct Expected {
    firing: Vec<BTreeSet<String>>,
    silent: usize,
}

fn expected() -> BTreeMap<String, Expected> {
    let asked = Regex::new(r#"^ALERTS\{alertname="(\w+)",alertstate="firing"\}$"#).unwrap();
    let mut found: BTreeMap<String, Expected> = BTreeMap::new();
    for file in FILES {
        let tests = yaml(&format!("tests/fast/rules/{file}"));
        for one in array(&tests["tests"]).flat_map(|test| array(&test["promql_expr_test"])) {
            let Some(asked) = asked.captures(text(&one["expr"])).unwrap() else { continue };
            let expected = found.entry(asked[1].to_owned()).or_default();
            let samples: Vec<_> = array(&one["exp_samples"]).collect();
            expected.silent += usize::from(samples.is_empty());
            expected.firing.extend(samples.iter().map(|sample| series(text(&sample["labels"])).1));
        }
    }
    found
}

#[test]
fn promtool_accepts_all_rules() {
    for file in ["recording.yaml", "alerts.yaml", "broker-alerts.yaml"] {
        promtool::run(
            &["check", "rules", path(&format!("charts/redrive/rules/{file}")).to_str().unwrap()],
            "",
        );
    }
}

/// The rules that the queries name, directly or through other rules, in their original order.
fn needed_rules<'a>(all: &'a [Value], queries: &Value) -> Vec<&'a Value> {
    if queries.to_string().contains("alertname!") {
        // A query about all other alerts.
        return all.iter().collect();
    }
    let mut needed: Vec<&Value> = Vec::new();
    loop {
        let expressions: String =
            array(queries).chain(needed.iter().copied()).map(|one| text(&one["expr"])).collect();
        let is_named =
            |rule: &&Value| expressions.contains(text(rule.get("alert").unwrap_or(&rule["record"])));
        let named: Vec<_> = all.iter().filter(is_named).collect();
        if named.len() == needed.len() {
            return named;
        }
        needed = named;
    }
}

/// promtool evaluates every rule in every minute, so each case gets only the rules that it needs.
#[test]
fn alerts_fire_when_they_should_and_only_then() {
    let all: Vec<Value> = rules("recording.yaml").into_iter().chain(alerts()).collect();
    let mut arguments = vec!["test".to_owned(), "rules".to_owned()];
    for file in FILES {
        for (number, case) in array(&yaml(&format!("tests/fast/rules/{file}"))["tests"]).enumerate() {
            let write = |kind: &str, content: Value| {
                let written = format!("{}/{kind}-{number}-{file}", env!("CARGO_TARGET_TMPDIR"));
                std::fs::write(&written, content.to_string()).unwrap();
                written
            };
            let needed = needed_rules(&all, &case["promql_expr_test"]);
            let rule_file = write("rules", json!({"groups": [{"name": "needed", "rules": needed}]}));
            arguments.push(write(
                "case",
                json!({"rule_files": [rule_file], "evaluation_interval": "1m", "tests": [case]}),
            ));
        }
    }
    promtool::run(&arguments.iter().map(String::as_str).collect::<Vec<_>>(), "");
}

#[test]
fn every_alert_is_tested_firing_and_silent() {
    let expected = expected();
    for alert in alerts() {
        let name = name(&alert);
        let tests = expected.get(&name).unwrap_or_else(|| panic!("{name} has no test"));
        assert!(!tests.firing.is_empty(), "no test sees {name} fire");
        assert!(tests.silent > 0, "no test sees {name} silent");
    }
    let known: BTreeSet<_> = alerts().map(|alert| name(&alert)).collect();
    assert_eq!(known.len(), alerts().count(), "an alert's name is used twice");
    let unknown: Vec<_> = expected.keys().filter(|name| !known.contains(*name)).collect();
    assert!(unknown.is_empty(), "tests of alerts that are not there: {unknown:?}");
}

#[test]
fn every_alert_has_a_severity_a_duration_and_a_next_step() {
    // Skips labels that are arguments of `or`, because they may be missing.
    let label = Regex::new(r"\{\{ \$labels\.(\w+)").unwrap();
    let expected = expected();
    for alert in alerts() {
        let name = name(&alert);
        let severity = text(&alert["labels"]["severity"]);
        assert!(["critical", "warning", "info"].contains(&severity), "{name}: {severity}");
        assert!(alert["for"].is_string(), "{name} has no duration");
        let annotations = &alert["annotations"];
        for key in ["summary", "description"] {
            let words = text(&annotations[key]);
            // Impact and first action take two sentences.
            assert!(key == "summary" || words.matches(". ").count() >= 1, "{name}: {words}");
            for used in label.captures_iter(words) {
                let used = used.unwrap()[1].to_owned();
                let everywhere = expected[&name].firing.iter().all(|labels| labels.contains(&used));
                assert!(everywhere, "{name}: {key} names the label {used}, which it does not have");
            }
        }
    }
}
