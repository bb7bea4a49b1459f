//! Whole outages against the rules that the chart renders: who is paged, when, and with which link.

use std::fs;
use std::ops::Range;

use serde_json::{Value, json};

use super::outage_model::{Pipeline, Recovery, input_series};
use super::{array, path};
use crate::helm::{Helm, objects};
use crate::promtool;

const CHECKOUT: &str = r#"alertname="RedriveOutage",owner="checkout""#;

#[derive(Default)]
struct Incident<'a> {
    pipelines: &'a [Pipeline],
    restart: Range<usize>,
    minutes: usize,
    /// Further arguments for Helm.
    values: &'a [&'a str],
    /// All critical alerts, each with the minutes in which it fires without a gap.
    pages: &'a [(&'a str, Range<usize>)],
    /// Warnings that fire at some time.
    warnings: &'a [&'a str],
    /// promtool's `alert_rule_test`.
    annotations: &'a [Value],
}

impl Incident<'_> {
    fn expectations(&self) -> Vec<Value> {
        let expect = |query: String, samples: Value| json!({"expr": query, "eval_time": format!("{}m", self.minutes), "exp_samples": samples});
        let pages = |query: &str, value: fn(&Range<usize>) -> usize| {
            let samples = self
                .pages
                .iter()
                .map(|(labels, minutes)| json!({"labels": format!("{{{labels}}}"), "value": value(minutes)}));
            let times = r#"timestamp(ALERTS{severity="critical",alertstate="firing"})[4h:1m]"#;
            expect(
                format!("sum without (severity, alertstate) ({})", query.replace("TIMES", times)),
                samples.collect(),
            )
        };
        let mut all = vec![
            pages("min_over_time(TIMES) / 60", |minutes| minutes.start),
            pages("max_over_time(TIMES) / 60 + 1", |minutes| minutes.end),
            pages("count_over_time(TIMES)", Range::len),
        ];
        for name in self.warnings {
            let query =
                format!(r#"max(max_over_time(ALERTS{{alertname="{name}",alertstate="firing"}}[4h]))"#);
            all.push(expect(query, json!([{"labels": "{}", "value": 1}])));
        }
        all
    }

    fn check(&self, name: &str) {
        let values = [
            "--values=charts/redrive/ci/team-console.yaml",
            "--set=prometheusRule.enabled=true,prometheusRule.runbookBaseUrl=https://wiki.example.com/runbooks/",
            "--show-only=templates/prometheusrule.yaml",
        ];
        let rules = objects(&Helm::Four.template(&[&values, self.values].concat()))[0]["spec"].clone();
        let file = |kind| path(env!("CARGO_TARGET_TMPDIR")).join(format!("incident-{name}-{kind}.json"));
        let test = json!({
            "rule_files": [file("rules")],
            "evaluation_interval": "1m",
            // Alerts are evaluated before the recording rules that they read, which gives the longest delays.
            "group_eval_order": array(&rules["groups"]).map(|group| &group["name"]).collect::<Vec<_>>(),
            "tests": [{
                "interval": "1m",
                "input_series": input_series(self.pipelines, &self.restart, self.minutes),
                "promql_expr_test": self.expectations(),
                "alert_rule_test": self.annotations,
            }],
        });
        fs::write(file("rules"), rules.to_string()).unwrap();
        fs::write(file("test"), test.to_string()).unwrap();
        promtool::run(&["test", "rules", file("test").to_str().unwrap()], "");
    }
}

fn owned_by(owner: &'static str, recovery: Recovery, outage: Range<usize>) -> Pipeline {
    Pipeline { owner, ..Pipeline::new(owner, recovery, outage) }
}

/// The expected page for the team `checkout` at this minute, whose worst pipeline is `p0`.
fn page(minute: usize, pipelines: &str, error_type: &str, cause: &str) -> Value {
    json!({"alertname": "RedriveOutage", "eval_time": format!("{minute}m"), "exp_alerts": [{
        "exp_labels": {"owner": "checkout", "severity": "critical"},
        "exp_annotations": {
            "summary": "Outage in the pipelines of checkout",
            "description": format!("Messages are not processed in {pipelines}. Run `redrive status -n shop` to find out why."),
            "top_cause": format!("{error_type} ({cause})"),
            "console_url": format!("https://redrive.example.com/pipelines/shop/p0/causes/{cause}"),
            "runbook_url": "https://wiki.example.com/runbooks/outage.md#redriveoutage",
        },
    }]})
}

#[test]
fn outages_that_retries_or_recovery_resolve_page_no_one() {
    Incident {
        pipelines: &[
            owned_by("three-minutes", Recovery::Off, 5..8),
            owned_by("last-retry", Recovery::Off, 5..17),
            owned_by("half-an-hour", Recovery::On, 5..35),
            owned_by("breaker", Recovery::WithBreaker, 5..35),
        ],
        restart: 55..58,
        minutes: 100,
        warnings: &["RedriveRetryStorm", "RedriveBudgetBurnsFast", "RedriveOutageUnresolved"],
        ..Incident::default()
    }
    .check("resolved");
}

#[test]
fn ten_pipelines_page_once_despite_a_new_cause_a_restart_and_scaling_to_zero() {
    let pipeline = |number: usize| Pipeline {
        messages_per_second: 2.0,
        second_cause: 52,
        without_consumers: 70..80,
        ..Pipeline::new(&format!("p{number}"), Recovery::On, 5 + 2 * number..80)
    };
    Incident {
        pipelines: &(0..10).map(pipeline).collect::<Vec<_>>(),
        restart: 58..62,
        minutes: 110,
        pages: &[(CHECKOUT, 51..109)],
        warnings: &["RedriveSourceWithoutConsumers"],
        annotations: &[page(51, "shop/p0", "Timeout", "c1"), page(53, "shop/p0, shop/p1", "Refused", "c2")],
        ..Incident::default()
    }
    .check("ten");
}

#[test]
fn each_team_is_paged_once_for_an_outage_that_needs_it() {
    Incident {
        pipelines: &[
            // RedriveDlqGrowing ends long before RedriveOutageUnresolved fires.
            owned_by("no-recovery", Recovery::Off, 5..20),
            owned_by("blocked", Recovery::Blocked, 5..30),
            owned_by("given-up", Recovery::GivesUp, 5..30),
            owned_by("breaker", Recovery::WithBreaker, 5..99),
            Pipeline { messages_per_second: 0.2, ..owned_by("quiet", Recovery::Off, 5..99) },
            Pipeline { owner: "", ..Pipeline::new("a", Recovery::Off, 5..20) },
            Pipeline { owner: "", namespace: "mail", ..Pipeline::new("b", Recovery::Off, 15..99) },
        ],
        minutes: 59,
        pages: &[
            (r#"alertname="RedriveOutage",owner="no-recovery""#, 25..60),
            (r#"alertname="RedriveOutage",owner="blocked""#, 25..60),
            (r#"alertname="RedriveOutage",owner="given-up""#, 51..60),
            (r#"alertname="RedriveOutage",owner="breaker""#, 38..60),
            (r#"alertname="RedriveOutage",owner="quiet""#, 52..60),
            (r#"alertname="RedriveOutage",resource_namespace="shop""#, 25..60),
            (r#"alertname="RedriveOutage",resource_namespace="mail""#, 35..60),
        ],
        warnings: &["RedriveRecoveryBlocked", "RedriveMessagesGivenUp", "RedriveRetriesPaused"],
        ..Incident::default()
    }
    .check("teams");
}

#[test]
fn lasting_warning_does_not_prevent_one_page_for_the_next_outage() {
    let mut pipelines = vec![
        Pipeline { without_consumers: 0..999, ..Pipeline::new("idle", Recovery::Off, 0..0) },
        // Pipelines without an owner are paged by namespace.
        Pipeline { owner: "", without_consumers: 0..999, ..Pipeline::new("a", Recovery::Off, 0..0) },
        Pipeline { owner: "", without_consumers: 100..999, ..Pipeline::new("b", Recovery::Off, 0..0) },
        // The first outage of another team.
        Pipeline { without_consumers: 100..999, ..owned_by("billing", Recovery::Off, 0..0) },
    ];
    let failing = |number: usize| Pipeline::new(&format!("p{number}"), Recovery::Off, 60 + 2 * number..999);
    pipelines.extend((0..5).map(failing));
    let annotations = json!({"alertname": "RedriveNewOutage", "eval_time": "82m", "exp_alerts": [{
        "exp_labels": {"owner": "checkout", "severity": "critical"},
        "exp_annotations": {
            "summary": "New outage in the pipelines of checkout",
            "description": "Messages are no longer processed in shop/p1, shop/p0. RedriveOutage was already \
                firing for an earlier problem. Run `redrive status -n shop` to find out why.",
            "console_url": "https://redrive.example.com/pipelines/shop/p1",
            "runbook_url": "https://wiki.example.com/runbooks/outage.md#redrivenewoutage",
        },
    }]});
    for preset in ["All", "Essential"] {
        Incident {
            pipelines: &pipelines,
            values: &[&format!("--set=prometheusRule.preset={preset}")],
            restart: 115..118,
            minutes: 139,
            pages: &[
                (CHECKOUT, 7..140),
                (r#"alertname="RedriveNewOutage",owner="checkout""#, 80..132),
                (r#"alertname="RedriveOutage",resource_namespace="shop""#, 7..140),
                (r#"alertname="RedriveNewOutage",resource_namespace="shop""#, 107..140),
                (r#"alertname="RedriveOutage",owner="billing""#, 107..140),
            ],
            annotations: std::slice::from_ref(&annotations),
            ..Incident::default()
        }
        .check(&format!("lasting-{preset}"));
    }
}

#[test]
fn page_keeps_its_cause_beyond_the_survey_limit_and_outlasts_the_operator() {
    Incident {
        pipelines: &[Pipeline::new("p0", Recovery::WithBreaker, 5..200)],
        restart: 42..75,
        minutes: 109,
        pages: &[(CHECKOUT, 38..110), (r#"alertname="RedriveOperatorDown""#, 47..75)],
        annotations: &[page(40, "shop/p0", "Timeout", "c1")],
        ..Incident::default()
    }
    .check("operator");
}

#[test]
fn threshold_and_severity_of_a_warning_apply_to_the_page() {
    Incident {
        pipelines: &[
            Pipeline::new("orders", Recovery::Off, 0..99),
            Pipeline { messages_per_second: 2.0, ..owned_by("below", Recovery::Off, 0..99) },
            Pipeline { without_consumers: 0..99, ..owned_by("stopped", Recovery::Off, 0..0) },
        ],
        values: &[
            "--set=prometheusRule.alerts.RedriveDlqGrowing.threshold=5",
            "--set=prometheusRule.alerts.RedriveSourceWithoutConsumers.severity=warning",
        ],
        minutes: 29,
        pages: &[(CHECKOUT, 22..30)],
        warnings: &["RedriveSourceWithoutConsumers"],
        ..Incident::default()
    }
    .check("values");
}

#[test]
fn alerts_that_were_split_off_inherit_values_unless_they_have_an_entry() {
    let labels = |values: &str| {
        let values = format!(r#"--set-json=prometheusRule={{"enabled":true,{values}}}"#);
        let rendered = objects(&Helm::Four.template(&[&values, "--show-only=templates/prometheusrule.yaml"]));
        ["RedriveConsumersLoseMessages", "RedriveOutageUnresolved"].map(|name| {
            let mut rules = array(&rendered[0]["spec"]["groups"]).flat_map(|group| array(&group["rules"]));
            rules.find(|rule| rule["alert"] == name).map(|rule| rule["labels"].clone())
        })
    };
    let inherited = r#""disabled":["RedriveConsumerMistake"],
        "alerts":{"RedriveDlqGrowing":{"severity":"info","labels":{"team":"a"}}}"#;
    assert_eq!(labels(inherited), [None, Some(json!({"severity": "info", "team": "a"}))]);
    let own_entry = r#""disabled":["RedriveConsumerMistake"],
        "alerts":{"RedriveConsumersLoseMessages":{"enabled":true},"RedriveDlqGrowing":{"enabled":false}}"#;
    assert_eq!(labels(own_entry), [Some(json!({"severity": "critical"})), None]);
}
