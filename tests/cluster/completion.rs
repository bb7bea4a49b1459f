//! Shell completion of names from the cluster.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use std::process::Command;

use serde_json::json;

use crate::support::world::World;
use crate::support::{eventually, variable};

#[tokio::test]
async fn shell_completes_pipeline_names_in_the_typed_namespace() {
    let world = World::new("completion").await;
    for name in ["orders", "others", "billing"] {
        world.create(world.manifest(name, json!({}))).await;
    }
    let (namespace, attached) = (world.namespace.as_str(), format!("-n{}", world.namespace));
    for typed in [&["inspect", "-n", namespace][..], &["-n", namespace, "inspect"], &[&attached, "inspect"]] {
        // On a busy machine the cluster may answer later than a shell waits.
        eventually("the shell completes both names", async || {
            let names = completed(typed).await;
            if names == ["orders", "others"] { Ok(()) } else { Err(format!("{typed:?}: {names:?}")) }
        })
        .await;
    }
    world.leave().await;
}

#[tokio::test]
async fn kubectl_completes_names_for_the_plugin() {
    let world = World::new("plugin-completion").await;
    world.create(world.manifest("orders", json!({}))).await;
    let plugin = Path::new(env!("CARGO_BIN_EXE_kubectl-redrive"));
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(&world.namespace);
    let script = folder.join("kubectl_complete-redrive");
    fs::create_dir_all(&folder).unwrap();
    fs::write(&script, Command::new(plugin).args(["completion", "kubectl"]).output().unwrap().stdout)
        .unwrap();
    fs::set_permissions(&script, fs::Permissions::from_mode(0o755)).unwrap();
    let path = format!("{}:{}:{}", folder.display(), plugin.parent().unwrap().display(), variable("PATH"));
    eventually("kubectl completes the name", async || {
        let typed = ["__complete", "redrive", "inspect", "-n", &world.namespace, "o"];
        let output = Command::new("kubectl").args(typed).env("PATH", &path).output().unwrap();
        if output.stdout.starts_with(b"orders\n") { Ok(()) } else { Err(format!("{output:?}")) }
    })
    .await;
    fs::remove_dir_all(folder).unwrap();
    world.leave().await;
}

/// Requests completions as the script of `redrive completion bash` does.
async fn completed(typed: &[&str]) -> Vec<String> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(["--", "redrive"]).args(typed).arg("o");
    let index = (typed.len() + 1).to_string();
    command.envs([("REDRIVE_COMPLETE", "bash"), ("_CLAP_COMPLETE_INDEX", &index), ("_CLAP_IFS", "\n")]);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    String::from_utf8(output.stdout).unwrap().split_whitespace().map(str::to_owned).collect()
}
