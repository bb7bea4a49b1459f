//! The rules that the chart renders for `prometheusRule.preset`.

use std::collections::BTreeSet;

use fancy_regex::Regex;
use serde_json::{Value, json};

use super::alerts::alerts;
use super::{array, path, read, text};
use crate::helm::{Helm, objects};
use crate::promtool;

/// The spec of the `PrometheusRule` for these values of `prometheusRule`.
fn render(mut values: Value) -> Value {
    values["enabled"] = json!(true);
    let rendered = Helm::Four.template(&[
        "--values=charts/redrive/ci/team-console.yaml",
        &format!("--set-json=prometheusRule={values}"),
        "--show-only=templates/prometheusrule.yaml",
    ]);
    objects(&rendered)[0]["spec"].clone()
}

fn essential() -> Value {
    render(json!({"preset": "Essential"}))
}

fn rules_of(spec: &Value) -> impl Iterator<Item = &Value> {
    array(&spec["groups"]).flat_map(|group| array(&group["rules"]))
}

/// The names of the rules of one kind: `alert` or `record`.
fn names(spec: &Value, kind: &str) -> BTreeSet<String> {
    rules_of(spec).filter_map(|rule| rule[kind].as_str()).map(str::to_owned).collect()
}

fn matches(pattern: &str, content: &str) -> BTreeSet<String> {
    let pattern = Regex::new(pattern).unwrap();
    pattern.find_iter(content).map(|found| found.unwrap().as_str().to_owned()).collect()
}

#[test]
fn chart_renders_all_alerts_by_default() {
    let all: BTreeSet<String> = alerts().map(|alert| text(&alert["alert"]).to_owned()).collect();
    assert_eq!(names(&render(json!({})), "alert"), all);
    // `helm upgrade --reuse-values` from a chart without this value.
    assert_eq!(names(&render(json!({"preset": null})), "alert"), all);
}

#[test]
fn promtool_accepts_the_essential_rules() {
    let file = path(env!("CARGO_TARGET_TMPDIR")).join("essential-rules.json");
    std::fs::write(&file, essential().to_string()).unwrap();
    promtool::run(&["check", "rules", file.to_str().unwrap()], "");
}

#[test]
fn essential_rules_include_all_their_inputs() {
    let spec = essential();
    let rendered = &names(&spec, "alert") | &names(&spec, "record");
    let mut inputs = BTreeSet::new();
    for rule in rules_of(&spec) {
        // Annotations query recording rules too.
        inputs.extend(matches(r"\w+:redrive_\w+:\w+", &rule.to_string()));
        inputs.extend(matches(r"Redrive[A-Z]\w+", text(&rule["expr"])));
    }
    assert!(inputs.contains("RedriveNoLeader") && inputs.contains("pipeline:redrive_top_cause:messages"));
    // The rules select these alerts by their label.
    let warnings = alerts().filter(|alert| alert["labels"]["outage"] == "true");
    inputs.extend(warnings.map(|alert| text(&alert["alert"]).to_owned()));
    let missing: Vec<_> = inputs.difference(&rendered).collect();
    assert!(missing.is_empty(), "{missing:?}");
}

#[test]
fn essential_preset_keeps_every_recording_rule_for_the_dashboards() {
    assert_eq!(names(&essential(), "record"), names(&render(json!({})), "record"));
}

#[test]
fn essential_alerts_are_the_paging_alerts_and_the_documented_ones() {
    let page = read("docs/operate/alerts.md");
    let table = page.split("\n\n").find(|paragraph| paragraph.starts_with("| `Essential` keeps |")).unwrap();
    let mut expected = matches(r"Redrive[A-Z]\w+", table);
    let paging = alerts()
        .filter(|alert| alert["labels"]["severity"] == "critical" || alert["labels"]["outage"] == "true");
    expected.extend(paging.map(|alert| text(&alert["alert"]).to_owned()));
    assert_eq!(names(&essential(), "alert"), expected);
    let counts = format!("{} of the {} alerts", expected.len(), alerts().count());
    assert!(page.contains(&counts), "{counts}");
}

#[test]
fn values_add_alerts_to_the_preset_and_remove_alerts_from_it() {
    let spec = render(json!({
        "preset": "Essential",
        // RedriveNewOutage inherits from RedriveOutage. RedriveReplayStarted is not in the preset.
        "disabled": ["RedriveOutage", "RedriveReplayStarted", "RedriveRetryStorm"],
        "alerts": {
            "RedriveDrift": {"enabled": true},
            "RedriveDlqDeep": {"severity": "critical"},
            "RedriveRetryStorm": {"threshold": 5},
            "RedriveNewCause": {"enabled": false},
            "RedriveDlqNotEmpty": {"enabled": false},
        },
    }));
    let (changed, preset) = (names(&spec, "alert"), names(&essential(), "alert"));
    let added: Vec<_> = changed.difference(&preset).map(String::as_str).collect();
    assert_eq!(added, ["RedriveDlqDeep", "RedriveDrift"]);
    let removed: Vec<_> = preset.difference(&changed).map(String::as_str).collect();
    assert_eq!(removed, ["RedriveDlqNotEmpty", "RedriveNewOutage", "RedriveOutage"]);
}
