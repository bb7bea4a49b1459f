//! A broker that is stopped and restarted.

use std::time::Duration;

use serde_json::json;

use crate::outages::parts::{Part, alone, check_whole, in_the_middle_of_an_apply};
use crate::support::world::{World, verdict};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn declaration_resumes_after_a_broker_restart() {
    let _alone = alone();
    let mut world = World::new("brokerstop").await;
    let names = in_the_middle_of_an_apply(&mut world).await;
    let broker = Part::BROKER_43;
    broker.stop();
    world.proxy.release();
    for name in &names {
        world.until_reason(name, "BrokerUnreachable").await;
    }
    world.proxy.heal();
    broker.start();
    check_whole(&world, &names).await;
    world.leave().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn operator_waits_for_a_broker_that_is_down_at_startup() {
    let _alone = alone();
    let mut world = World::on("40", "brokerkill").await;
    world.settings.release_after = Duration::from_secs(600);
    // The Secret names the broker instead of the proxy, so that the operator gets a refused connection.
    let mut secret = world.secret();
    secret.insert("uri", format!("http://{}", world.broker.address));
    world.write_secret(&secret).await;
    world.start();
    world.create_ready("old", json!({})).await;
    world.create_ready("obsolete", json!({"deletionPolicy": "Delete"})).await;
    world.stop().await;
    let broker = Part::BROKER_40;
    broker.kill();
    world.delete("obsolete").await;
    world.create(world.manifest("new", json!({}))).await;
    world.start();
    for name in ["old", "new"] {
        let pipeline = world.until_reason(name, "BrokerUnreachable").await;
        assert_eq!(verdict(&pipeline, "Stalled"), "False Progressing");
    }
    world
        .until("obsolete", "waits for the broker", |pipeline| {
            verdict(pipeline, "Ready") == "False BrokerUnreachable"
        })
        .await;
    broker.start();
    world.ready("new").await;
    let old = world.ready("old").await;
    assert!(old.status.unwrap().drift.is_none(), "a restart loses nothing");
    world.until_gone("obsolete").await;
    let queues = world.broker.names("queues", &world.vhost).await;
    assert!(!queues.iter().any(|queue| queue.starts_with("obsolete")), "{queues:#?}");
    world.leave().await;
}

/// A deletion waits at most `release_after`, and then removes the finalizer. The orphaned objects are reported, and are
/// unchanged when the broker is back.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn deletion_during_a_broker_outage_orphans_the_objects() {
    let _alone = alone();
    let mut world = World::on("40", "brokergone").await;
    world.settings.release_after = Duration::from_secs(6);
    let mut secret = world.secret();
    secret.insert("uri", format!("http://{}", world.broker.address));
    world.write_secret(&secret).await;
    world.start();
    let policies = [("keep", "Retain"), ("careful", "DeleteIfEmpty"), ("whole", "Delete")];
    for (name, policy) in policies {
        world.create_ready(name, json!({"deletionPolicy": policy})).await;
    }
    let before = world.broker.contents(&world.vhost).await;
    // A killed node can lose its last write, which must not be one of the pipelines'.
    world.broker.put(&["vhosts", &world.vhost], json!({"description": "about to be killed"})).await;
    let broker = Part::BROKER_40;
    broker.kill();
    for (name, _) in policies {
        world.delete(name).await;
    }
    for (name, _) in policies {
        world.until_gone(name).await;
        let event = world.until_event(name, "Orphaned").await;
        assert!(event.contains(&format!("queue {name}.queue")), "{event}");
    }
    broker.start();
    // The sleep gives a deletion that wrongly continues time to show. It also avoids a bug of 4.0.5: deleting a queue
    // just as it gets its leader crashes its dead-letter worker, and a few such crashes stop the workers' supervisor.
    // The node then refuses queues with at-least-once dead-lettering until it is restarted.
    tokio::time::sleep(Duration::from_secs(10)).await;
    let after = world.broker.contents(&world.vhost).await;
    let gone: Vec<_> = before.iter().filter(|line| !after.contains(line)).collect();
    let new: Vec<_> = after.iter().filter(|line| !before.contains(line)).collect();
    assert!(gone.is_empty() && new.is_empty(), "gone: {gone:#?}, new: {new:#?}");
    world.leave().await;
}
