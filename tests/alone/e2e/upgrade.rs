//! `helm upgrade` from the last release, with its own chart and binary, while that release moves messages.

use std::process::Command;

use serde_json::json;

use crate::e2e::release::Release;
use crate::e2e::{MESSAGES, begin_replay, end_replay, in_queue, let_go, next_pod, node, turn};
use crate::support::replays::DLQ;
use crate::support::world::{World, is_ready};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pipelines_and_replays_of_the_last_release_survive_the_upgrade() {
    let built = Command::new("hack/released").output().unwrap();
    assert!(built.status.success(), "{}", String::from_utf8_lossy(&built.stderr));
    let released = String::from_utf8(built.stdout).unwrap().trim().to_owned();

    let _turn = turn();
    // Builds the new image now: the replay below would end during the build.
    node::image();
    let world = World::new("upgrade").await;
    let old_image = node::image_of(&format!("{released}/redrive"));
    let release = Release::install_chart(&world, &format!("{released}/charts/redrive"), &old_image, &[]);
    let pipelines = [
        ("orders", json!({})),
        ("mails", json!({"retry": {"mode": "Application"}})),
        ("logs", json!({"retry": {"mode": "None", "delays": null}})),
    ];
    for (name, spec) in &pipelines {
        world.create_ready(name, spec.clone()).await;
    }
    let old_operator = next_pod(&world, "controller", None).await;
    let before = begin_replay(&world, "finished").await;
    end_replay(&world, "finished", before).await;
    let finished = world.until_phase("finished", "Completed").await.status.unwrap().summary;
    let before = begin_replay(&world, "running").await;

    release.upgrade(&node::image().values());
    next_pod(&world, "controller", Some(&old_operator)).await;
    release.is_available().await;
    assert!(in_queue(&world).await < before + MESSAGES, "the replay has ended before the upgrade");
    let duplicates = end_replay(&world, "running", before).await;
    println!("the replay that ran during the upgrade: {duplicates} duplicates possible");

    // The finished replay must not take these messages, and a worker of the new version does.
    let before = begin_replay(&world, "new").await;
    end_replay(&world, "new", before).await;
    assert_eq!(world.until_phase("finished", "Completed").await.status.unwrap().summary, finished);
    world.until_messages(&[(DLQ, 0)]).await;
    for (name, _) in pipelines {
        world.edit(name, json!({"owner": {"team": "upgraded"}})).await;
        world.ready(name).await;
        world.assert_no_event(name, "Drift").await;
    }

    release.uninstall();
    assert!(is_ready(&world.get("orders").await));
    let_go(&world);
    world.leave().await;
}
