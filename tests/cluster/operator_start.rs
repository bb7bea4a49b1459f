//! The last line of an operator that can't start.

use std::process::Command;

use crate::support::world::World;

async fn last_line(arguments: &[&str]) -> String {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.arg("controller").args(arguments);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    String::from_utf8(output.stderr).unwrap().lines().last().unwrap().to_owned()
}

#[tokio::test]
async fn unreachable_api_server_is_reported_at_startup() {
    let kubeconfig = format!("{}/down-{}.kubeconfig", env!("CARGO_TARGET_TMPDIR"), std::process::id());
    let config = serde_json::json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "down",
        "clusters": [{"name": "down", "cluster": {"server": "http://127.0.0.1:1"}}],
        "contexts": [{"name": "down", "context": {"cluster": "down", "user": ""}}],
    });
    std::fs::write(&kubeconfig, config.to_string()).unwrap();
    let line = last_line(&["--kubeconfig", &kubeconfig]).await;
    let start =
        "error: can't read the CRDs: the API server http://127.0.0.1:1/ can't be reached: Connection refused";
    assert!(line.starts_with(start), "{line}");
    std::fs::remove_file(kubeconfig).unwrap();
}

#[tokio::test]
async fn missing_permission_is_reported_at_startup() {
    let world = World::new("start").await;
    let line = last_line(&["--as", "stranger", "-n", &world.namespace, "--cluster-id", "a"]).await;
    let wanted = format!(
        "error: can't read RetryPipelines: User \"stranger\" cannot list resource \"retrypipelines\" in API group \
         \"redrive.dev\" in the namespace \"{}\"",
        world.namespace
    );
    assert_eq!(line, wanted);
    world.leave().await;
}
