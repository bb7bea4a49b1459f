//! The packaged chart and the manifest for `kubectl apply` follow the repository in Cargo.toml.

use std::fs;
use std::process::Command;

use rstest::rstest;

use crate::command::Ended;
use crate::helm::{Helm, objects};

/// A copy of the scripts and the chart, with another repository.
struct Checkout(String);

impl Checkout {
    fn of(repository: &str) -> Self {
        let (process, thread) = (std::process::id(), std::thread::current().id());
        let directory = format!("{}/packaged-{process}-{thread:?}", env!("CARGO_TARGET_TMPDIR"));
        fs::create_dir_all(&directory).unwrap();
        assert!(Command::new("cp").args(["-r", "hack", "charts", &directory]).status().unwrap().success());
        let package = format!("version = \"1.2.3\"\nrepository = \"https://github.com/{repository}\"\n");
        fs::write(format!("{directory}/Cargo.toml"), package).unwrap();
        Self(directory)
    }

    /// `workflow` is the repository whose workflow runs the script, or empty.
    fn run(&self, script: &str, argument: &str, workflow: &str) -> Ended {
        let mut command = Command::new(format!("{}/hack/{script}", self.0));
        command.arg(argument).env("GITHUB_REPOSITORY", workflow).env_remove("REDRIVE_REGISTRY");
        command.output().unwrap().into()
    }

    /// Returns the manifest.
    fn package(&self, workflow: &str) -> String {
        let ended = self.run("chart", &self.0, workflow);
        assert_eq!(ended.code, 0, "{}", ended.err);
        fs::read_to_string(format!("{}/redrive.yaml", self.0)).unwrap()
    }
}

impl Drop for Checkout {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

#[test]
fn image_and_links_follow_the_repository() {
    let checkout = Checkout::of("Acme/Retries");
    let manifest = checkout.package("");
    let chart = format!("{}/redrive-chart-1.2.3.tgz", checkout.0);
    let rendered = Helm::Four.say(&["template", "redrive", &chart, "--set=prometheusRule.enabled=true"]);
    assert!(rendered.contains("runbook_url: https://github.com/Acme/Retries/blob/"));
    for text in [&manifest, &rendered] {
        assert_eq!(text.matches("ghcr.io/acme/retries:1.2.3").count(), 2, "the operator and its workers");
        assert!(text.contains("imagePullPolicy: IfNotPresent"));
    }
    for text in [manifest, rendered, Helm::Four.say(&["show", "all", &chart])] {
        assert_eq!(text.lines().find(|line| line.contains("redrive/redrive")), None);
    }
}

#[rstest]
#[case("", "Never")]
#[case("acme/redrive", "Never")]
#[case("redrive/redrive", "IfNotPresent")]
fn placeholder_is_pulled_only_if_its_owner_releases_it(#[case] workflow: &str, #[case] policy: &str) {
    assert!(
        Checkout::of("redrive/redrive").package(workflow).contains(&format!("imagePullPolicy: {policy}"))
    );
}

#[rstest]
#[case("Acme/Retries", "Acme/Retries", "")]
#[case("acme/retries", "fork/retries", "write https://github.com/fork/retries")]
#[case("redrive/redrive", "", "write https://github.com/OWNER/NAME")]
#[case("acme/retries.git", "", "write https://github.com/OWNER/NAME")]
fn publishing_needs_the_repository_of_the_workflow(
    #[case] repository: &str,
    #[case] workflow: &str,
    #[case] error: &str,
) {
    let ended = Checkout::of(repository).run("publish", "--check", workflow);
    assert!((ended.code == 0) == error.is_empty() && ended.err.contains(error), "{}", ended.err);
}

#[test]
fn manifest_is_complete_and_fits_a_client_side_apply() {
    // kubectl copies each object into an annotation.
    const MAX_ANNOTATION_BYTES: usize = 256 * 1024;
    let all = objects(&Checkout::of("acme/retries").package(""));
    assert_eq!(all[0]["kind"], "Namespace");
    for kind in
        ["CustomResourceDefinition", "ValidatingAdmissionPolicyBinding", "ClusterRoleBinding", "Deployment"]
    {
        assert!(all.iter().any(|object| object["kind"] == kind), "{kind}");
    }
    for object in all {
        let metadata = object["metadata"].to_string();
        assert!(object.to_string().len() < MAX_ANNOTATION_BYTES * 9 / 10, "{metadata}");
        assert!(!metadata.to_lowercase().contains("helm"), "{metadata}");
        assert_ne!(object["kind"], "MutatingAdmissionPolicy");
    }
}
