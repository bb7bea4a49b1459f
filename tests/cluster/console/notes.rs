//! Notes on causes. `tests/console/notes.mjs` has what the users do.

use serde_json::json;

use super::{browse, console};
use crate::support::kubectl;
use crate::support::world::World;

#[tokio::test]
async fn concurrent_edits_of_notes_lose_nothing_and_a_viewer_reads_none() {
    let world = World::with_dead_letters("console-notes", json!({}), 3).await;
    let namespace = &*format!("--namespace={}", world.namespace);
    kubectl::say(&[
        "create",
        "role",
        "notes",
        namespace,
        "--verb=get,create,update",
        "--resource=causenotesets.redrive.dev",
    ]);
    kubectl::say(&["create", "rolebinding", "notes", namespace, "--role=notes", "--user=writer@example.com"]);
    let writer = console(&world, "writer", &["get", "list", "create"]).await;
    let viewer = console(&world, "viewer", &["get", "list"]).await;

    browse("notes", &[&writer.word, &viewer.word]).await;
    let [set, pipeline] =
        ["causenotesets.redrive.dev", "rp"].map(|kind| kubectl::get(&[kind, "orders", namespace]));
    assert_eq!(set["metadata"]["ownerReferences"][0]["uid"], pipeline["metadata"]["uid"]);
    world.leave().await;
}
