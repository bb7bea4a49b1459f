//! kubectl, on the tests' cluster.

#![allow(dead_code, unreachable_pub, clippy::unwrap_used, reason = "for tests only")]

use std::process::{Command, Output};

use redrive_testkit::test_cluster;
use serde_json::Value;

use super::command::feed;

/// Runs kubectl with this standard input.
pub fn run(arguments: &[&str], input: &str) -> Output {
    let mut command = Command::new("kubectl");
    command.env("KUBECONFIG", test_cluster::kubeconfig());
    feed(command.args(arguments).current_dir(env!("CARGO_MANIFEST_DIR")), input)
}

/// Returns the standard output, and panics if kubectl fails.
pub fn say(arguments: &[&str]) -> String {
    say_to(arguments, "")
}

pub fn say_to(arguments: &[&str], input: &str) -> String {
    let output = run(arguments, input);
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "kubectl {arguments:?}: {errors}");
    String::from_utf8(output.stdout).unwrap()
}

/// Returns the standard error, which is empty after a success without warnings.
pub fn complaint(arguments: &[&str], input: &str) -> String {
    String::from_utf8(run(arguments, input).stderr).unwrap()
}

/// Whether an object exists.
pub fn is_there(arguments: &[&str]) -> bool {
    !say(&[&["get", "--ignore-not-found", "--output=name"], arguments].concat()).is_empty()
}

pub fn get(arguments: &[&str]) -> Value {
    serde_json::from_str(&say(&[&["get", "--output=json"], arguments].concat())).unwrap()
}

/// Whether the API server has mutating admission policies (1.36 and newer), which fill in a replay's requester.
pub fn knows_mutating_policies() -> bool {
    let served = say(&["get", "--raw", "/apis/admissionregistration.k8s.io/v1"]);
    served.contains("\"mutatingadmissionpolicies\"")
}
