//! `helm upgrade` from the last release, with its own chart and binary, while that release moves messages.

use std::collections::BTreeSet;
use std::process::Command;

use futures::StreamExt;
use kube::api::ListParams;
use serde_json::json;
use tokio::task::JoinHandle;

use crate::e2e::release::Release;
use crate::e2e::{MESSAGES, begin_replay, end_replay, in_queue, let_go, next_pod, node, turn};
use crate::support::amqp::{Wire, id, numbered};
use crate::support::replays::{DLQ, moved};
use crate::support::world::{World, is_ready};
use crate::support::{eventually, kubectl};

const RECOVERED: &str = "payments.queue";
const RECOVERED_DLQ: &str = "payments.queue.dlq";

/// Lets messages fail, and waits until an automatic replay moves them. The consumer ends when it has handled all.
async fn begin_recovery(world: &World) -> JoinHandle<()> {
    world.create_ready("payments", json!({"retry": {"mode": "None", "delays": null}})).await;
    let wire = Wire::open(world).await;
    wire.publish("", RECOVERED, numbered(0..MESSAGES)).await;
    while let Some(delivery) = wire.poll(RECOVERED).await.unwrap() {
        delivery.acker.reject(Default::default()).await.unwrap();
    }
    let consumer = tokio::spawn(async move {
        let (mut deliveries, mut handled) = (wire.deliveries(RECOVERED).await, BTreeSet::new());
        while handled.len() < MESSAGES {
            let delivery = deliveries.next().await.unwrap().unwrap();
            handled.insert(id(&delivery));
            delivery.acker.ack(Default::default()).await.unwrap();
        }
    });
    let rule = json!({"delays": ["1s"], "pace": {"messagesPerSecond": 1, "batch": 1}});
    world.edit("payments", json!({"recovery": rule})).await;
    until_recovered(world, 1).await;
    consumer
}

/// Waits until automatic replays have moved at least `least` messages, and returns their number.
async fn until_recovered(world: &World, least: usize) -> usize {
    let automatic = ListParams::default().labels("redrive.dev/recovery-of=payments");
    eventually("automatic replays move messages", async || {
        let replays = world.replays().list(&automatic).await.unwrap();
        let count = usize::try_from(replays.iter().map(moved).sum::<i64>()).unwrap();
        let pipeline = world.get("payments").await;
        let reason = pipeline.recovery_status().map(|status| (&status.reason, &status.message));
        if count >= least { Ok(count) } else { Err(format!("{count}: {reason:?}")) }
    })
    .await
}

/// Waits until the history of `orders` has these replays, each as `NAME=RESULT`.
async fn until_history_has(world: &World, wanted: &str) {
    let format = r#"jsonpath={range .spec.replays[*]}{.name}={.result}{" "}{end}"#;
    eventually("the history has the replays of both versions", async || {
        let found = kubectl::say(&["get", "replayhistory", "orders", "-n", &world.namespace, "-o", format]);
        if found.trim() == wanted { Ok(()) } else { Err(found) }
    })
    .await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pipelines_replays_and_recovery_of_the_last_release_survive_the_upgrade() {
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
    let consumer = begin_recovery(&world).await;
    let before = begin_replay(&world, "running").await;
    // The lowest pace, because an upgrade can take minutes on a busy machine.
    world.edit_replay("running", json!({"pace": {"messagesPerSecond": 1, "batch": 1}})).await;

    // Without a release build both images have the same tag, and only the annotation replaces the pod.
    release.upgrade(&format!("{},podAnnotations.version=new", node::image().values()));
    next_pod(&world, "controller", Some(&old_operator)).await;
    release.is_available().await;
    assert!(in_queue(&world).await < before + MESSAGES, "the replay has ended before the upgrade");
    assert!(until_recovered(&world, 1).await < MESSAGES, "the recovery has ended before the upgrade");
    assert!(!kubectl::say(&["get", "roles", "-n", &world.namespace, "-o", "name"]).contains("worker-leases"));
    let duplicates = end_replay(&world, "running", before).await;
    println!("the replay that ran during the upgrade: {duplicates} duplicates possible");

    // The finished replay must not take these messages, and a worker of the new version does.
    let before = begin_replay(&world, "new").await;
    end_replay(&world, "new", before).await;
    assert_eq!(world.until_phase("finished", "Completed").await.status.unwrap().summary, finished);
    world.until_messages(&[(DLQ, 0)]).await;
    until_history_has(&world, "finished=Completed running=Completed new=Completed").await;
    for (name, _) in pipelines {
        world.edit(name, json!({"owner": {"team": "upgraded"}})).await;
        world.ready(name).await;
        world.assert_no_event(name, "Drift").await;
    }

    until_recovered(&world, MESSAGES).await;
    world.until_messages(&[(RECOVERED_DLQ, 0)]).await;
    eventually("each message is handled", async || {
        consumer.is_finished().then_some(()).ok_or_else(String::new)
    })
    .await;
    consumer.await.unwrap();

    release.uninstall();
    assert!(is_ready(&world.get("orders").await));
    let_go(&world);
    world.leave().await;
}
