//! What a shell completes from the cluster.

use std::process::Command;

use serde_json::json;

use crate::support::eventually;
use crate::support::world::World;

#[tokio::test]
async fn a_shell_completes_the_names_of_pipelines_in_the_namespace_that_is_typed() {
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

/// Asks as the script of `redrive completion bash` does.
async fn completed(typed: &[&str]) -> Vec<String> {
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(["--", "redrive"]).args(typed).arg("o");
    let index = (typed.len() + 1).to_string();
    command.envs([("REDRIVE_COMPLETE", "bash"), ("_CLAP_COMPLETE_INDEX", &index), ("_CLAP_IFS", "\n")]);
    let output = tokio::task::spawn_blocking(move || command.output()).await.unwrap().unwrap();
    String::from_utf8(output.stdout).unwrap().split_whitespace().map(str::to_owned).collect()
}
