//! The chart's rendered output for each values file.

use std::collections::{BTreeMap, BTreeSet};
use std::fs;
use std::process::Command;

use redrive_testkit::full::{full, sample};
use serde_json::Value;

use crate::command::tool;
use crate::helm::{CHART, HELMS, Helm, name_of, objects, text, value_files};

/// The oldest supported Kubernetes version, and a recent one.
const VERSIONS: [&str; 2] = ["1.33", "1.36"];

/// Custom resource kinds, whose schemas are not part of any Kubernetes version.
const ELSEWHERE: [&str; 2] = ["PrometheusRule", "ServiceMonitor"];

/// Kinds that the oldest supported Kubernetes version lacks.
const YOUNGER: [&str; 2] = ["MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding"];

/// The rendered output of each values file, by its name.
pub(super) fn rendered() -> BTreeMap<String, String> {
    let render = |(name, file): (String, String)| (name, Helm::Four.template(&["--values", &file]));
    value_files().into_iter().map(render).collect()
}

#[test]
fn helm_3_and_4_accept_the_chart_and_render_the_same() {
    for (name, file) in sample("files of values for both versions of Helm", value_files(), 5) {
        for helm in HELMS {
            let output = helm.run(&["lint", "--strict", CHART, "--values", &file]);
            assert!(output.status.success(), "{helm:?} {name}: {}", text(&output.stdout));
        }
        let [three, four] = HELMS.map(|helm| helm.template(&["--values", &file]));
        assert!(three == four, "{name}");
    }
}

/// The rendered YAML documents, by object name.
pub(super) fn documents(rendered: &str) -> BTreeMap<String, &str> {
    let documents = rendered.split("\n---\n").map(str::trim_end).filter(|document| !document.is_empty());
    let named = documents.map(|document| {
        let object: Value = serde_yaml::from_str(document).unwrap();
        (name_of(&object), document)
    });
    named.collect()
}

/// The document without its `# Source` comment, which only the first document of a template has.
pub(super) fn without_source(document: &str) -> String {
    document.lines().filter(|line| !line.starts_with("# Source")).collect::<Vec<_>>().join("\n")
}

#[test]
fn rendered_objects_match_the_kubernetes_schemas() {
    if !full("the chart against the schemas of Kubernetes") {
        return;
    }
    let directory = std::env::temp_dir().join(format!("redrive-rendered-{}", std::process::id()));
    fs::create_dir_all(&directory).unwrap();
    // Most values files change little, so each distinct document is validated only once.
    let mut seen = BTreeSet::new();
    for (name, text) in &rendered() {
        let fresh = documents(text).into_values().filter(|document| seen.insert(without_source(document)));
        let fresh = fresh.collect::<Vec<_>>().join("\n---\n");
        fs::write(directory.join(name), fresh).unwrap();
    }
    let validate = tool("kubernetes-validate");
    for version in VERSIONS {
        let files = fs::read_dir(&directory).unwrap().map(|entry| entry.unwrap().path());
        let output = Command::new(&validate)
            .args(["--strict", "--quiet", "--kubernetes-version", version])
            .args(files)
            .output()
            .unwrap();
        let told = text(&output.stdout) + &text(&output.stderr);
        let is_known = |line: &&str| {
            let kind =
                line.split("for kind ").nth(1).and_then(|rest| rest.split(' ').next()).unwrap_or_default();
            let may_lack = ELSEWHERE.contains(&kind) || version == VERSIONS[0] && YOUNGER.contains(&kind);
            !may_lack || !line.contains("Couldn't find schema")
        };
        let complaints: Vec<_> = told.lines().filter(is_known).collect();
        assert!(output.status.success() && complaints.is_empty(), "{version}: {complaints:#?}");
    }
    fs::remove_dir_all(directory).unwrap();
}

/// The requirements of the `restricted` Pod Security level, and a read-only root filesystem.
#[test]
fn operator_pod_has_a_restricted_security_context() {
    let rendered = objects(&Helm::Four.template(&[]));
    let deployment = rendered.iter().find(|object| object["kind"] == "Deployment").unwrap();
    let pod = &deployment["spec"]["template"]["spec"];
    assert_eq!(pod["securityContext"]["runAsNonRoot"], true);
    assert_eq!(pod["securityContext"]["seccompProfile"]["type"], "RuntimeDefault");
    let container = &pod["containers"][0]["securityContext"];
    assert_eq!(container["readOnlyRootFilesystem"], true);
    assert_eq!(container["allowPrivilegeEscalation"], false);
    assert_eq!(container["capabilities"]["drop"][0], "ALL");
}

#[test]
fn operator_accepts_every_rendered_environment_variable() {
    let output =
        Command::new(env!("CARGO_BIN_EXE_redrive")).args(["controller", "--help-all"]).output().unwrap();
    // A line may end within `[env: NAME=]`.
    let help = text(&output.stdout).split_whitespace().collect::<Vec<_>>().join(" ");
    let mut seen = Vec::new();
    for text in rendered().values() {
        for object in objects(text) {
            let variables = object["spec"]["template"]["spec"]["containers"][0]["env"].as_array().cloned();
            seen.extend(variables.into_iter().flatten().map(|one| one["name"].as_str().unwrap().to_owned()));
        }
    }
    seen.retain(|name| ["REDRIVE_", "OTEL_"].iter().any(|prefix| name.starts_with(prefix)));
    seen.sort();
    seen.dedup();
    assert!(seen.len() >= 22, "the files of values should set every variable once: {seen:?}");
    let unknown: Vec<_> = seen.iter().filter(|name| !help.contains(&format!("[env: {name}="))).collect();
    assert!(unknown.is_empty(), "{unknown:?}");
}

/// The schema must accept the parent chart's condition `enabled` and any `global` values.
#[test]
fn parent_chart_can_enable_the_chart_and_set_any_global_values() {
    let parent = std::env::temp_dir().join(format!("redrive-parent-{}", std::process::id()));
    fs::create_dir_all(&parent).unwrap();
    let dependency = "{name: redrive, version: '*', repository: '', condition: redrive.enabled}";
    let chart = format!("apiVersion: v2\nname: parent\nversion: 1.0.0\ndependencies: [{dependency}]\n");
    fs::write(parent.join("Chart.yaml"), chart).unwrap();
    let values =
        "global: {imageRegistry: mirror.example.com, anything: {goes: true}}\nredrive: {enabled: true}\n";
    fs::write(parent.join("values.yaml"), values).unwrap();
    for helm in HELMS {
        let charts = parent.join("charts");
        helm.say(&["package", CHART, "--destination", charts.to_str().unwrap()]);
        let rendered = helm.say(&["template", "release", parent.to_str().unwrap()]);
        assert!(rendered.contains("image: \"mirror.example.com/redrive/redrive:"), "{helm:?}");
        let off = helm.say(&["template", "release", parent.to_str().unwrap(), "--set=redrive.enabled=false"]);
        assert!(!off.contains("kind: Deployment"), "{helm:?}");
    }
    fs::remove_dir_all(parent).unwrap();
}

fn operator_container(values: &str) -> Value {
    let rendered = objects(&Helm::Four.template(&["--show-only=templates/deployment.yaml", "--set", values]));
    rendered[0]["spec"]["template"]["spec"]["containers"][0].clone()
}

#[rstest::rstest]
#[case("image.tag=dev", "Never")]
#[case("image.pullPolicy=Always", "Always")]
#[case("image.trustPlaceholder=true", "IfNotPresent")]
#[case::reused_defaults_of_an_earlier_chart(
    "image.pullPolicy=IfNotPresent,image.trustPlaceholder=null",
    "Never"
)]
#[case("image.registry=,image.trustPlaceholder=true", "Never")]
#[case("image.registry=", "Never")]
#[case("image.registry=registry.example.com", "IfNotPresent")]
#[case("global.imageRegistry=registry.example.com,image.pullPolicy=Always", "Always")]
fn the_unpublished_image_is_pulled_only_on_request(#[case] values: &str, #[case] policy: &str) {
    assert_eq!(operator_container(values)["imagePullPolicy"], policy);
}

#[rstest::rstest]
#[case("image.tag=dev", None)]
#[case("image.pullPolicy=Always", Some("Always"))]
#[case("image.trustPlaceholder=true", Some("IfNotPresent"))]
#[case("image.pullPolicy=Never,replays.image=registry.example.com/worker:1", None)]
#[case("image.pullPolicy=Always,replays.podTemplate.spec.containers[0].name=proxy", Some("Always"))]
#[case(
    "image.pullPolicy=Always,replays.podTemplate.spec.containers[0].name=worker,\
     replays.podTemplate.spec.containers[0].imagePullPolicy=Never",
    Some("Never")
)]
fn workers_inherit_a_chosen_pull_policy(#[case] values: &str, #[case] policy: Option<&str>) {
    assert_eq!(worker_pod(values)["containers"][0]["imagePullPolicy"].as_str(), policy);
}

#[test]
fn workers_get_pull_secrets_without_the_charts_service_account() {
    let pod = worker_pod("imagePullSecrets={mirror},replays.serviceAccount.create=false");
    assert_eq!(pod["imagePullSecrets"][0]["name"], "mirror");
}

fn worker_pod(values: &str) -> Value {
    let container = operator_container(values);
    let mut variables = container["env"].as_array().unwrap().iter();
    let template = variables.find(|one| one["name"] == "REDRIVE_REPLAY_POD_TEMPLATE").unwrap();
    serde_json::from_str::<Value>(template["value"].as_str().unwrap()).unwrap()["spec"].clone()
}

#[test]
fn workers_inherit_the_operators_scheduling_unless_their_template_replaces_it() {
    let values = [
        "tolerations[0].operator=Exists,priorityClassName=high,podLabels.team=a,podLabels.app\\.kubernetes\\.io/name=b",
        "affinity.nodeAffinity.preferredDuringSchedulingIgnoredDuringExecution[0].weight=1,affinity.podAntiAffinity.a=b",
        "replays.podTemplate.spec.nodeSelector.pool=batch,replays.podTemplate.metadata.annotations.cost=$(A)",
    ];
    let container = operator_container(&values.join(","));
    let variable =
        container["env"].as_array().unwrap().iter().find(|one| one["name"] == "REDRIVE_REPLAY_POD_TEMPLATE");
    let text = variable.unwrap()["value"].as_str().unwrap();
    assert!(!text.contains('$') && text.parse::<redrive::controller::WorkerPodTemplate>().is_ok(), "{text}");
    let expected = serde_json::json!({
        "metadata": {"labels": {"team": "a"}, "annotations": {"cost": "$(A)"}},
        "spec": {
            "tolerations": [{"operator": "Exists"}], "priorityClassName": "high", "nodeSelector": {"pool": "batch"},
            "affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1}]}},
        },
    });
    assert_eq!(serde_json::from_str::<Value>(text).unwrap(), expected);
}

#[test]
fn every_documented_threshold_can_be_changed() {
    let page = include_str!("../../../docs/operate/monitoring.md");
    let table = page.split("\n\n").find(|paragraph| paragraph.contains("| `threshold` |")).unwrap();
    let alerts: Vec<&str> = table.lines().skip(2).map(|row| row.split(['[', ']']).nth(1).unwrap()).collect();
    let values = alerts.iter().map(|alert| format!(",prometheusRule.alerts.{alert}.threshold=4711"));
    let values = format!("--set=prometheusRule.enabled=true{}", values.collect::<String>());
    let rendered = Helm::Four.template(&[&values]);
    assert_eq!(rendered.matches(" 4711").count(), alerts.len());
    let exception = "4711\n            unless on (vhost, queue) redrive_queue_messages";
    assert!(rendered.replace(' ', "").contains(&exception.replace(' ', "")), "{rendered}");
}
