//! The only cluster that tests and benchmarks may use: the one that `hack/dev env` has exported. They replace CRDs and
//! delete roles, and `KUBECONFIG` or `~/.kube/config` may name a cluster in production.

use std::process::Command;

const VARIABLE: &str = "REDRIVE_TEST_KUBECONFIG";

/// The path of the cluster's kubeconfig. Call it before anything uses a cluster: without one, the test fails.
pub fn kubeconfig() -> String {
    select_kubeconfig(|name| std::env::var(name).ok()).unwrap_or_else(|problem| {
        panic!("{problem}: start a cluster with `hack/dev up`, and run `eval \"$(hack/dev env)\"`")
    })
}

/// Child processes inherit `KUBECONFIG`, so it must name the same file.
pub fn select_kubeconfig(variable: impl Fn(&str) -> Option<String>) -> Result<String, String> {
    let path = variable(VARIABLE).filter(|path| !path.is_empty());
    let path = path.ok_or_else(|| format!("{VARIABLE} is not set"))?;
    if variable("KUBECONFIG").as_ref() != Some(&path) {
        return Err(format!("KUBECONFIG differs from {VARIABLE}"));
    }
    Ok(path)
}

/// Gives a command the tests' cluster or none, even in a pod. For commands that also run in tests without a cluster.
pub fn isolate(command: &mut Command) -> &mut Command {
    let path = select_kubeconfig(|name| std::env::var(name).ok());
    command
        .env("KUBECONFIG", path.as_deref().unwrap_or("no-kubeconfig"))
        .env_remove("KUBERNETES_SERVICE_HOST")
}
