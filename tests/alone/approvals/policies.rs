//! `admission/`, installed as docs/reference/approvals.md says.

use k8s_openapi::apimachinery::pkg::apis::meta::v1::Time;
use k8s_openapi::jiff::Timestamp;
use kube::Client;
use redrive::controller::dlq_replay::verifiability::verify;

use crate::support::{eventually, kubectl};

/// Deletes the installed roles and policies on drop.
pub(crate) struct Policies(());

impl Policies {
    /// The roles, without the policies.
    pub(crate) fn roles_alone() -> Self {
        let policies = Self(());
        // Removes the leftovers of a killed test.
        remove();
        kubectl::say(&["apply", "-f", "admission/roles.yaml"]);
        policies
    }

    /// Installs all policies that this Kubernetes version supports, and waits until they are enforced.
    pub(crate) async fn install(client: &Client, roles: Self) -> Self {
        for_all("apply");
        eventually("the policies are in effect", async || {
            let verdict = verify(client).await.map_err(|error| error.to_string())?;
            let is_in_effect = verdict.was_enforced_at(&Time(Timestamp::now()));
            if is_in_effect { Ok(()) } else { Err(verdict.to_string()) }
        })
        .await;
        roles
    }
}

impl Drop for Policies {
    fn drop(&mut self) {
        remove();
    }
}

fn remove() {
    for_all("delete");
}

/// Runs `apply` or `delete` for `admission/`. Skips the mutating policy unless the API server supports it (1.36 or
/// later).
fn for_all(command: &str) {
    let knows_all = kubectl::knows_mutating_policies();
    let files = std::fs::read_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/admission")).unwrap();
    let files = files.map(|file| format!("--filename={}", file.unwrap().path().display()));
    let files: Vec<_> = files.filter(|file| knows_all || !file.ends_with("/replay-requester.yaml")).collect();
    let ignore: &[&str] = if command == "delete" { &["--ignore-not-found"] } else { &[] };
    let files: Vec<&str> = files.iter().map(String::as_str).collect();
    kubectl::say(&[&[command], ignore, &files].concat());
}
