//! The depths that the console reads between its scans.

use std::process::Command;

use redrive_testkit::plain_console::Console;
use serde_json::json;

use crate::support::eventually;
use crate::support::replays::DLQ;
use crate::support::world::World;

/// Behind a balancer, most of these go to a node that doesn't lead the queue.
const DEPTH_READS: usize = 6;

#[tokio::test]
async fn unchanged_queue_keeps_its_depth_whichever_node_answers() {
    let mut world = World::with_dead_letters("console-depths", json!({}), 70).await;
    world.until_messages(&[(DLQ, 70)]).await;
    world.stop().await;
    let mut command = Command::new(env!("CARGO_BIN_EXE_redrive"));
    command.args(["console", "-n", &world.namespace]);
    let console = Console::spawn(command).await;
    let path = format!("/pipelines/{}/orders", world.namespace);
    console.page_with(&path, "70 messages read").await;

    world.proxy.forget();
    let of_dlq = format!("/queues/{}/{DLQ}?", world.vhost);
    eventually("the console reads the depth again", async || {
        let page = console.page_with(&path, "70 messages read").await;
        assert!(!page.contains(" fewer") && !page.contains("may be out of date"), "{page}");
        let reads = world.proxy.seen().iter().filter(|request| request.path.contains(&of_dlq)).count();
        if reads >= DEPTH_READS { Ok(()) } else { Err(format!("{reads} reads")) }
    })
    .await;
    world.leave().await;
}
