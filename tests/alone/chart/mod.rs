//! The Helm chart on a real cluster, without its pods: installed, upgraded, rolled back and uninstalled with Helm 3 and
//! 4.
//!
//! CRDs and admission policies are cluster-wide, so nothing else may use the cluster meanwhile:
//! `hack/cargo test --test alone chart::`.

mod accepted;
use crate::support::kubectl;
mod lifecycle;
mod older;

use std::fs::File;
use std::time::Duration;

/// How long the API server may take to apply a change.
const PATIENCE: Duration = Duration::from_secs(240);

/// One test at a time, across processes: each creates cluster-wide objects.
fn turn() -> File {
    let lock = File::create(concat!(env!("CARGO_TARGET_TMPDIR"), "/chart_cluster.lock")).unwrap();
    lock.lock().unwrap();
    lock
}

/// A namespace that is deleted on drop.
struct Namespace(String);

impl Namespace {
    fn new(purpose: &str) -> Self {
        let name = format!("redrive-{purpose}-{}", std::process::id());
        kubectl::say(&["create", "namespace", &name]);
        Self(name)
    }
}

impl Drop for Namespace {
    fn drop(&mut self) {
        kubectl::run(&["delete", "namespace", &self.0, "--wait=false"], "");
    }
}
