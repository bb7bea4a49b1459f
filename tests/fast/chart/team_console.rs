//! The team console in the rendered chart.

use std::fs;
use std::process::Command;

use redrive::controller::dlq_replay::verifiability::policies;
use rstest::rstest;
use serde_json::{Value, json};

use crate::chart::{check_fresh, folder};
use crate::helm::{CHART, HELMS, Helm, name_of, objects};

const VALUES: &str = "--values=charts/redrive/ci/team-console.yaml";

/// `helm upgrade --reuse-values` replaces the chart's defaults with those of the installed release.
#[test]
fn the_chart_renders_the_same_without_the_consoles_defaults() {
    let mut values = objects(&fs::read_to_string(folder(CHART).join("values.yaml")).unwrap()).remove(0);
    values["admission"].as_object_mut().unwrap().remove("teamConsole").unwrap();
    let defaults = serde_yaml::to_string(&values.as_object_mut().unwrap().remove("console")).unwrap();
    let defaults = format!("# Generated from values.yaml by `make chart`.\n{defaults}");
    check_fresh(&format!("{CHART}/files/console-defaults.yaml"), &defaults);

    let copy = std::env::temp_dir().join(format!("redrive-reused-values-{}", std::process::id()));
    assert!(Command::new("cp").arg("-R").arg(folder(CHART)).arg(&copy).status().unwrap().success());
    fs::write(copy.join("values.yaml"), values.to_string()).unwrap();
    for (helm, more) in HELMS.into_iter().zip([VALUES, "--set=prometheusRule.enabled=true"]) {
        let reused = helm.say(&["template", "redrive", copy.to_str().unwrap(), "--namespace=redrive", more]);
        assert!(reused == helm.template(&[more]), "{helm:?} {more}");
    }
    fs::remove_dir_all(copy).unwrap();
}

/// The released operator requires its own variables and rules, and is still the leader when Helm changes the policy.
#[rstest]
#[case::f263f3a(include_str!("../../released/f263f3a/replay-identity.yaml"), false)]
#[case::with_team_console(include_str!("../../released/8379fc7/replay-identity.yaml"), true)]
#[case::with_accounts(include_str!("../../released/3b39ebf/replay-identity.yaml"), true)]
#[case::d0c58ec(include_str!("../../released/d0c58ec/replay-identity.yaml"), true)]
#[case::last(include_str!("../../released/7f8b5ca/replay-identity.yaml"), true)]
fn released_operator_accepts_the_identity_policy(#[case] released: &str, #[case] has_console: bool) {
    let released = policies(&[released]).unwrap().remove(0);
    let console = format!("--set=admission.teamConsole={has_console}");
    let rendered = Helm::Four.template(&["--show-only=templates/admission.yaml", &console]);
    let rendered = policies(&[&rendered]).unwrap();
    let found = rendered.into_iter().find(|policy| policy.metadata.name == released.metadata.name).unwrap();
    let [mut released, mut found] = [released, found].map(|policy| policy.spec.unwrap());
    let rules = found.validations.take().unwrap();
    for wanted in released.validations.take().unwrap() {
        assert!(rules.iter().any(|rule| rule.expression == wanted.expression), "{wanted:?}");
    }
    assert_eq!(found, released);
}

#[test]
fn console_gets_an_identity_on_aws_and_the_cluster_id_only_with_listed_roles() {
    let own = "--set=aws.roleArn=arn:aws:iam::111122223333:role/redrive";
    let listed = "--set=console.awsRoles.shop={arn:aws:iam::444455556666:role/orders}";
    let with_identity = |rendered: &str| {
        let mut accounts = objects(rendered);
        accounts.retain(|object| object["metadata"]["annotations"]["eks.amazonaws.com/role-arn"].is_string());
        accounts.len()
    };
    let without_roles = Helm::Four.template(&[VALUES, own]);
    assert_eq!(with_identity(&without_roles), 2);
    assert!(!without_roles.contains("redrive-console-cluster-id"));
    let with_roles = Helm::Four.template(&[VALUES, own, listed]);
    assert_eq!(with_identity(&with_roles), 3);
    assert!(with_roles.contains("redrive-console-cluster-id") && with_roles.contains("role/orders"));
    let with_id = Helm::Four.template(&[VALUES, listed, "--set=clusterId=production"]);
    assert!(with_id.contains("clusterId: \"production\"") && !with_id.contains("redrive-console-cluster-id"));
}

#[test]
fn selectors_and_routes_separate_the_console_from_the_operator() {
    let route = "--set=console.httpRoute.enabled=true,console.httpRoute.parentRefs[0].name=public";
    let rendered = objects(&Helm::Four.template(&[VALUES, route]));
    let is_console = |object: &Value| object["metadata"]["name"] == "redrive-console";
    for deployment in rendered.iter().filter(|object| object["kind"] == "Deployment") {
        // `redrive check` finds operators by this label.
        assert_eq!(
            deployment["metadata"]["labels"]["app.kubernetes.io/name"],
            deployment["metadata"]["name"]
        );
        let labels = &deployment["spec"]["template"]["metadata"]["labels"];
        for object in rendered.iter().filter(|object| object["metadata"]["name"] != "redrive-replay-worker") {
            let paths = ["/spec/selector/matchLabels", "/spec/podSelector/matchLabels", "/spec/selector"];
            let Some(selector) = paths.iter().find_map(|path| object.pointer(path)) else { continue };
            let selects = selector.as_object().unwrap().iter().all(|(key, value)| labels[key] == *value);
            assert_eq!(selects, is_console(object) == is_console(deployment), "{}", name_of(object));
        }
    }
    let spec =
        |kind: &str| &rendered.iter().find(|one| one["kind"] == kind && is_console(one)).unwrap()["spec"];
    let backend = json!([{"name": "redrive-console", "port": spec("Service")["ports"][0]["port"]}]);
    assert_eq!(spec("HTTPRoute")["rules"][0]["backendRefs"], backend);
    assert_eq!(spec("HTTPRoute")["hostnames"], json!(["redrive.example.com"]));
}

#[rstest]
#[case::default(&[], json!({"request": "1h"}))]
#[case::set(&["--set=console.httpRoute.requestTimeout=5m"], json!({"request": "5m"}))]
#[case::omitted(&["--set=console.httpRoute.requestTimeout=Omit"], Value::Null)]
#[case::gke(&["--api-versions=networking.gke.io/v1/GCPBackendPolicy"], Value::Null)]
fn route_has_a_timeout_unless_the_gateway_refuses_it(#[case] more: &[&str], #[case] expected: Value) {
    let route = "--set=console.httpRoute.enabled=true,console.httpRoute.parentRefs[0].name=public";
    let arguments = [&[VALUES, route, "--show-only=templates/console/network.yaml"], more].concat();
    let rendered = objects(&Helm::Four.template(&arguments));
    let route = rendered.iter().find(|object| object["kind"] == "HTTPRoute").unwrap();
    assert_eq!(route["spec"]["rules"][0]["timeouts"], expected);
}

/// `cluster/console/keycloak.rs` approves a replay with this example.
#[test]
fn example_of_the_installation_page_allows_approvals() {
    let page = fs::read_to_string(folder("docs/install").join("team-console.md")).unwrap();
    let example = page.split("```").find_map(|block| block.strip_prefix("yaml\n")).unwrap();
    let values = format!("--set-json=console={}", objects(example)[0]["console"]);
    let rendered = objects(&Helm::Four.template(&[&values, "--show-only=templates/console/deployment.yaml"]));
    let file = rendered.iter().find_map(|object| object["data"]["console.yaml"].as_str()).unwrap();
    let settings = objects(file).remove(0);
    assert_eq!(settings["approvals"]["names"], "ConsoleOnly");
    for (role, group) in [("requester", "oncall"), ("approver", "leads")] {
        assert!(settings["groups"].as_array().unwrap().contains(&json!(group)));
        assert!(page.contains(&format!("--clusterrole=redrive-{role} --group=redrive:{group}\n")));
    }
}
