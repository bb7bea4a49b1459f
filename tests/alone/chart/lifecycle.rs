//! A Helm release from installation to uninstallation.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use redrive_testkit::full::sample;
use serde_json::json;

use crate::chart::{Namespace, PATIENCE, turn};
use crate::support::helm::{CHART, HELMS, Helm};
use crate::support::kubectl;

const DEFINITIONS: [&str; 5] = [
    "retrypipelines.redrive.dev",
    "dlqreplays.redrive.dev",
    "causenotesets.redrive.dev",
    "replayhistories.redrive.dev",
    "auditrecordsets.redrive.dev",
];

/// A printer column of the RetryPipeline CRD that the simulated earlier chart lacks.
const COLUMN: &str = "Drifted";

/// A copy of the chart that simulates an earlier version.
struct Earlier(PathBuf);

impl Earlier {
    fn new() -> Self {
        let path = std::env::temp_dir().join(format!("redrive-chart-{}", std::process::id()));
        copy(&Path::new(env!("CARGO_MANIFEST_DIR")).join(CHART), &path);
        let chart = path.join("Chart.yaml");
        let text = fs::read_to_string(&chart).unwrap();
        fs::write(&chart, text.replacen("\nversion: ", "\nversion: 0.0.1 # ", 1)).unwrap();
        let definition = path.join("files/crds/redrive.dev_retrypipelines.yaml");
        let mut object: serde_json::Value =
            serde_yaml::from_str(&fs::read_to_string(&definition).unwrap()).unwrap();
        let columns = object["spec"]["versions"][0]["additionalPrinterColumns"].as_array_mut().unwrap();
        columns.retain(|column| column["name"] != COLUMN);
        // The chart finds `spec` by its text, so the layout must match the generated files.
        let text = format!(
            "apiVersion: apiextensions.k8s.io/v1\nkind: CustomResourceDefinition\nmetadata:\n  name: {}\nspec:\n  {}\n",
            DEFINITIONS[0],
            serde_yaml::to_string(&object["spec"]).unwrap().trim_end().replace('\n', "\n  ")
        );
        fs::write(&definition, text).unwrap();
        Self(path)
    }
}

impl Drop for Earlier {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(from).unwrap().map(|entry| entry.unwrap().path()) {
        let target = to.join(entry.file_name().unwrap());
        if entry.is_dir() {
            copy(&entry, &target);
        } else {
            fs::copy(&entry, &target).unwrap();
        }
    }
}

/// A release that is uninstalled on drop, even if the test fails.
struct Release {
    helm: Helm,
    namespace: Namespace,
}

impl Release {
    fn run(&self, arguments: &[&str]) -> String {
        let namespace = format!("--namespace={}", self.namespace.0);
        self.helm.say(&[arguments, &[&namespace]].concat())
    }

    fn port(&self) -> serde_json::Value {
        let service = kubectl::get(&["service", "redrive-metrics", "--namespace", &self.namespace.0]);
        service["spec"]["ports"][0]["port"].clone()
    }
}

impl Drop for Release {
    fn drop(&mut self) {
        let namespace = format!("--namespace={}", self.namespace.0);
        self.helm.run(&["uninstall", "redrive", "--ignore-not-found", &namespace]);
    }
}

fn columns() -> Vec<String> {
    let definition = kubectl::get(&["crd", DEFINITIONS[0]]);
    let columns = definition["spec"]["versions"][0]["additionalPrinterColumns"].as_array().unwrap();
    columns.iter().map(|column| column["name"].as_str().unwrap().to_owned()).collect()
}

/// Waits until a dry run of a replay with a forged requester prints `told` on standard error, or nothing if `told` is
/// empty. A new policy takes effect after a short delay.
fn until_forged_replay_is(told: &str, namespace: &str) {
    let replay = json!({
        "apiVersion": "redrive.dev/v1alpha1", "kind": "DlqReplay",
        "metadata": {"name": "forged", "namespace": namespace},
        "spec": {"pipelineRef": {"name": "orders"}, "justification": "the fix is deployed", "requestedBy": "somebody else"},
    });
    let began = Instant::now();
    loop {
        let found = kubectl::complaint(&["create", "--dry-run=server", "--filename=-"], &replay.to_string());
        if if told.is_empty() { found.is_empty() } else { found.contains(told) } {
            return;
        }
        assert!(began.elapsed() < PATIENCE, "wanted {told:?}, found {found:?}");
        sleep(Duration::from_millis(500));
    }
}

#[test]
fn release_upgrades_rolls_back_and_keeps_crds_and_pipelines_on_uninstall() {
    let _turn = turn();
    let earlier = Earlier::new();
    let earlier = earlier.0.to_str().unwrap();
    for helm in sample("versions of Helm for the life of a release", HELMS.into_iter().rev().collect(), 2) {
        live(helm, earlier);
    }
}

/// Asserts that `redrive version` works for a user with permissions only in the operator's namespace.
fn assert_version_is_shown(namespace: &str) {
    kubectl::say(&["-n", namespace, "create", "role", "see", "--verb=list", "--resource=deployments"]);
    kubectl::say(&["-n", namespace, "create", "rolebinding", "see", "--role=see", "--user=viewer"]);
    let version = |user: &str| {
        let arguments = ["version", "-n", namespace, "--as", user, "-o", "yaml"];
        let output = Command::new(env!("CARGO_BIN_EXE_redrive")).args(arguments).output().unwrap();
        serde_yaml::from_slice::<serde_json::Value>(&output.stdout).unwrap()
    };
    assert!(version("stranger")["error"].is_string());
    let began = Instant::now();
    while version("viewer")["operators"][0]["version"] != env!("CARGO_PKG_VERSION") {
        assert!(began.elapsed() < PATIENCE, "{}", version("viewer"));
    }
}

fn live(helm: Helm, earlier: &str) {
    // Simulates an earlier installation from the plain manifests.
    kubectl::say(&["apply", "--server-side", "--force-conflicts", "--filename=crds/"]);
    for definition in DEFINITIONS {
        kubectl::say(&["wait", "--for=condition=Established", "--timeout=240s", "crd", definition]);
    }
    let release = Release { helm, namespace: Namespace::new(&format!("{helm:?}").to_lowercase()) };
    let namespace = release.namespace.0.as_str();
    let create = ["apply", "--filename=examples/orders.yaml", "--namespace", namespace];
    kubectl::say(&create);

    let take_over: &[&str] = match helm {
        Helm::Three => &["--take-ownership"],
        // Helm 4 uses server-side apply, which conflicts with other field managers.
        Helm::Four => &["--take-ownership", "--force-conflicts"],
    };
    let install = ["install", "redrive", earlier, "--set=replicas=0"];
    let told = release.run(&[&install[..], take_over].concat());
    assert!(told.contains("kubectl -n ") && told.contains("replicas is 0"), "{told}");
    assert!(!columns().contains(&COLUMN.to_owned()));
    until_forged_replay_is("which is not your user name", namespace);
    assert_version_is_shown(namespace);

    release.run(&["upgrade", "redrive", CHART, "--set=replicas=0,metrics.port=9090,admission.mode=Warn"]);
    assert!(columns().contains(&COLUMN.to_owned()), "the definitions come with the release");
    assert_eq!(release.port(), 9090);
    until_forged_replay_is("Warning", namespace);

    release.run(&["upgrade", "redrive", CHART, "--set=replicas=0,admission.mode=Off"]);
    until_forged_replay_is("", namespace);

    release.run(&["rollback", "redrive", "2"]);
    assert_eq!(release.port(), 9090);
    assert!(columns().contains(&COLUMN.to_owned()));
    assert!(kubectl::is_there(&["validatingadmissionpolicy", "replay-identity.redrive.dev"]));
    assert!(kubectl::is_there(&["deployment", "redrive", "--namespace", namespace]));

    let told = release.run(&["uninstall", "redrive"]);
    assert!(told.contains("kept due to the resource policy"), "{told}");
    for gone in [
        &["deployment", "redrive", "--namespace", namespace][..],
        &["role", "redrive-workers", "--namespace", namespace],
        &["clusterrole", "redrive-operator"],
        &["clusterrole", "redrive-approver"],
        &["validatingadmissionpolicy", "replay-identity.redrive.dev"],
    ] {
        assert!(!kubectl::is_there(gone), "{gone:?} stays");
    }
    for definition in DEFINITIONS {
        assert!(kubectl::is_there(&["crd", definition]), "{definition} is gone");
    }
    assert!(
        kubectl::is_there(&["retrypipeline", "orders", "--namespace", namespace]),
        "the pipeline is gone"
    );

    // A reinstallation adopts the CRDs that were kept.
    release.run(&["install", "redrive", CHART, "--set=replicas=0"]);
    kubectl::say(&["delete", "retrypipeline", "orders", "--namespace", namespace]);
}
